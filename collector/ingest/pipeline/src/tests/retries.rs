//! A request that is sent again is answered as the first time, and its records are there once.

use super::{NOW, Reply, Setup, Shop, TENANT, bad_record, encoded, record};
use crate::limits::RETRY_WINDOW;
use crate::{Format, IngestError, IngestRequest, RefuseReason};
use basics::TenantId;
use codecs::inflate::Coding;
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use std::time::Duration;
use testkit::faulty_disk::Fault;
use wal::Position;

/// Sends the same bytes as before.
fn again(shop: &Shop, body: &[u8]) -> Reply {
    shop.admit(shop.request(Format::Protobuf, Coding::Identity, body.to_vec()))
}

fn finish(shop: &mut Shop) {
    shop.sync();
    shop.feed();
}

#[test]
fn a_retry_is_answered_as_the_first_time_and_stored_once() {
    let mut shop = Shop::open(Setup::default());
    let body = encoded(vec![record("paid"), bad_record(), LogRecord { trace_id: vec![1; 3], ..record("odd") }]);
    let first = again(&shop, &body);
    finish(&mut shop);
    let first = first.receipt();
    assert_eq!((first.received, first.rejected), (3, 1));
    assert_eq!(again(&shop, &body).receipt(), first, "at once, without the disk");
    // Compressed, it is the same request.
    assert_eq!(shop.admit(shop.request(Format::Protobuf, Coding::Gzip, body.clone())).receipt(), first);
    finish(&mut shop);
    assert_eq!((shop.wal.stats().entries, shop.bodies().len()), (1, 2));
    let account = shop.account();
    assert_eq!((account.received, account.retries), (3, 2));

    let other =
        IngestRequest { tenant: TenantId(17), ..shop.request(Format::Protobuf, Coding::Identity, body.clone()) };
    let other = shop.admit(other);
    finish(&mut shop);
    other.receipt();
    assert_eq!(shop.wal.stats().entries, 2, "another tenant's is another request");
    shop.clock.set(NOW.saturating_add(RETRY_WINDOW + Duration::from_secs(1)));
    let late = again(&shop, &body);
    finish(&mut shop);
    late.receipt();
    assert_eq!(shop.bodies().len(), 4, "after ten minutes it is a new one");
}

#[test]
fn a_retry_during_the_sync_waits_for_the_first_response() {
    let mut shop = Shop::open(Setup::default());
    let body = encoded(vec![record("once")]);
    let replies = [(); 3].map(|()| again(&shop, &body));
    assert!(replies.iter().all(Reply::is_open));
    finish(&mut shop);
    for reply in &replies {
        assert_eq!(reply.receipt().received, 1);
    }
    assert_eq!(shop.bodies(), ["once"]);
    assert_eq!(shop.account().retries, 2);

    shop.setup.disk.fail_from(shop.setup.disk.call_count(), Fault::Eio);
    let body = encoded(vec![record("refused")]);
    let replies = [(); 2].map(|()| again(&shop, &body));
    finish(&mut shop);
    assert!(matches!(replies[0].error(), IngestError::Log(_)));
    let error = replies[1].error();
    assert!(error.class().is_retryable() && error.refuse_reason() == RefuseReason::ReadOnly, "{error}");
    shop.setup.disk.fail_no_more();
    shop.wal_writer.probe();
    let reply = again(&shop, &body);
    finish(&mut shop);
    reply.receipt();
    assert_eq!(shop.bodies(), ["once", "refused"]);
}

#[test]
fn a_record_without_a_time_is_never_taken_for_a_retry() {
    let mut shop = Shop::open(Setup::default());
    let body = encoded(vec![record("timed"), LogRecord { time_unix_nano: 0, ..record("untimed") }]);
    let replies = [(); 2].map(|()| again(&shop, &body));
    finish(&mut shop);
    for reply in &replies {
        drop(reply.receipt());
    }
    let hello = r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"hello"}}]}]}]}"#;
    for _ in 0..2 {
        let reply = shop.send_json(hello);
        finish(&mut shop);
        reply.receipt();
    }
    assert_eq!(shop.bodies(), ["timed", "untimed", "timed", "untimed", "hello", "hello"]);
    let shop = shop.crash();
    assert_eq!(shop.replay().records, 6);
    // One that was only observed has a time.
    let mut shop = Shop::open(Setup::default());
    let observed = LogRecord { time_unix_nano: 0, observed_time_unix_nano: NOW.0.cast_unsigned(), ..record("seen") };
    let body = encoded(vec![observed]);
    let replies = [(); 2].map(|()| again(&shop, &body));
    finish(&mut shop);
    for reply in &replies {
        drop(reply.receipt());
    }
    assert_eq!(shop.bodies(), ["seen"]);
}

#[test]
fn a_retry_after_a_restart_is_stored_once_whether_it_comes_before_or_behind_the_replay() {
    let mut shop = Shop::open(Setup::default());
    let bodies = ["a", "b"].map(|text| encoded(vec![record(text), bad_record()]));
    // The responses are lost with the process.
    for body in &bodies {
        drop(again(&shop, body));
    }
    finish(&mut shop);

    let mut shop = shop.crash();
    let early = again(&shop, &bodies[0]);
    let new = shop.send(vec![record("new")]);
    shop.sync();
    assert_eq!(early.receipt().rejected, 1);
    new.receipt();
    let view = shop.ingest.ledger().view().remove(&(TENANT, crate::Telemetry::Logs)).unwrap();
    assert_eq!((view.received, view.maybe_duplicate), (0, 3), "nobody knows yet");
    shop.replay();
    shop.feed();
    assert_eq!(again(&shop, &bodies[1]).receipt().rejected, 1);
    assert_eq!(again(&shop, &bodies[0]).receipt().rejected, 1);
    finish(&mut shop);
    let stored = shop.stored();
    assert_eq!(shop.bodies(), ["a", "b", "new"]);
    let account = shop.account();
    assert_eq!((account.received, account.maybe_duplicate, account.retries), (5, 0, 3));

    // The log holds the first request twice now, and the next start must not store the second one.
    let mut shop = shop.crash();
    shop.clock.set(NOW.saturating_add(100 * RETRY_WINDOW));
    shop.replay();
    assert_eq!(shop.stored(), stored);
    shop.ingest.consumer().release(Position(2)).unwrap();
    finish(&mut shop);
    let shop = shop.crash();
    shop.replay();
    assert_eq!(shop.bodies(), ["b", "new"], "the repeat stays one although nobody knows any more of what");
}

#[test]
fn a_retry_of_a_request_that_the_log_has_forgotten_is_known_from_the_file() {
    let mut shop = Shop::open(Setup::default());
    let body = encoded(vec![record("sealed"), LogRecord { span_id: vec![1; 3], ..record("odd") }]);
    let first = again(&shop, &body);
    finish(&mut shop);
    let first = first.receipt();
    // As a seal does.
    shop.ingest.consumer().release(Position(2)).unwrap();

    for _ in 0..2 {
        let mut next = shop.crash();
        next.replay();
        assert_eq!(again(&next, &body).receipt(), first);
        finish(&mut next);
        assert_eq!(next.bodies(), Vec::<String>::new(), "it is in parts, which this shop has none of");
        shop = next;
    }
    // Without the file it is stored a second time: this is what the file is for.
    let shop = shop.crash_into(|setup| basics::Disk::remove_file(&setup.disk, "/data/retries".as_ref()).unwrap());
    shop.replay();
    assert!(again(&shop, &body).is_open());
}
