use super::message::message_for_sender;
use super::*;
use crate::ledger::RefuseReason;
use crate::limits::MESSAGE_BYTES_MAX;
use crate::quota::{Quota, QuotaSettings};
use crate::tests::{DAY, NOW, Reply, Setup, Shop, TENANT, bad_record, encoded, record};
use basics::Allowance;
use basics::{ErrorClass, KIB, MIB};
use codecs::CodecError;
use codecs::otlp::records::{RejectReason, Rejection, Validation};
use opentelemetry_proto::tonic::common::v1::{AnyValue, any_value};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use std::num::NonZeroU64;
use std::time::Duration;
use testkit::faulty_disk::{Call, Fault};
use wal::WalError;

fn at(time: Timestamp) -> LogRecord {
    LogRecord { time_unix_nano: time.0.cast_unsigned(), ..record("timed") }
}

#[test]
fn a_sender_hears_yes_only_after_the_sync() {
    let mut shop = Shop::open(Setup::default());
    let reply = shop.send(vec![record("one"), record("two")]);
    assert!(reply.is_open(), "nothing is durable yet");
    assert_eq!((shop.account().received, shop.log.queued_requests()), (0, 0));
    let syncs = shop.setup.disk.calls().iter().filter(|call| **call == Call::Sync).count();
    shop.sync();
    assert!(shop.setup.disk.calls().iter().filter(|call| **call == Call::Sync).count() > syncs);
    assert_eq!(reply.receipt(), Receipt { received: 2, rejected: 0, message: String::new(), ..Receipt::default() });
    assert_eq!((shop.account().in_flight, shop.account().stored), (2, 0));
    shop.feed();
    assert_eq!((shop.account().in_flight, shop.account().stored), (0, 2));
    assert_eq!(shop.bodies(), ["one", "two"]);
}

#[test]
fn a_bad_record_is_rejected_alone_with_its_reason_and_its_place() {
    let mut shop = Shop::open(Setup::default());
    let receipt = shop.deliver(vec![record("first"), bad_record(), record("third")]);
    assert_eq!((receipt.received, receipt.rejected), (3, 1));
    assert_eq!(
        receipt.message,
        "1 of 3 records rejected: time is older than the retention period (expected nanoseconds since 1970) (record 1)"
    );
    assert_eq!(shop.bodies(), ["first", "third"]);
    assert_eq!(shop.account().rejected, [("too_old", 1)].into());
}

#[test]
fn an_invalid_id_costs_nothing_but_itself_and_its_sender_is_reported() {
    let mut shop = Shop::open(Setup::default());
    let text = b"4bf92f3577b34da6a3ce929d0e0e4736".to_vec();
    let receipt = shop.deliver(vec![LogRecord { trace_id: text, span_id: vec![1; 3], ..record("payment lost") }]);
    assert_eq!((receipt.received, receipt.rejected), (1, 0));
    let told = |what| receipt.message.contains(what);
    assert!(
        told("trace ids that are not 16 bytes or 32 hexadecimal digits (records stored without them): 1")
            && told("span ids that are not 8 bytes or 16 hexadecimal digits (records stored without them): 1"),
        "{receipt:?}"
    );
    let reply = shop.send_json(
        r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"traceId":"0x1","body":{"stringValue":"as json"}}]}]}]}"#,
    );
    shop.sync();
    shop.feed();
    assert!(
        reply
            .receipt()
            .message
            .contains("trace ids that are not 16 bytes or 32 hexadecimal digits (records stored without them): 1")
    );
    assert_eq!(shop.bodies(), ["payment lost", "as json"]);
}

#[test]
fn a_value_that_cannot_be_read_is_reported_and_its_record_and_neighbours_are_stored() {
    let mut shop = Shop::open(Setup::default());
    let reply = shop.send_json(
        r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"body":{"stringValue":"neighbour"}},
           {"body":{"stringValue":"api_request"},"attributes":[{"key":"cost_usd","value":{"doubleValue":{}}}]}]}]}]}"#,
    );
    shop.sync();
    shop.feed();
    let receipt = reply.receipt();
    assert_eq!((receipt.received, receipt.rejected), (2, 0));
    assert!(receipt.message.contains("invalid values: 1 (first in field doubleValue)"), "{receipt:?}");
    assert_eq!(shop.bodies(), ["neighbour", "api_request"]);
    let reply = shop.send_json(r#"{"message":"Incoming request"}"#);
    assert!(reply.receipt().message.contains("no log record was found: field message is not an OTLP field"));
}

#[test]
fn reasons_are_reported_one_by_one_with_the_first_few_places() {
    let shop = Shop::open(Setup::default());
    let mut records: Vec<LogRecord> = (0..7).map(|_| bad_record()).collect();
    records.push(LogRecord { time_unix_nano: u64::MAX, ..record("") });
    let message = shop.send(records).receipt().message;
    assert!(message.contains("7 of 8 records rejected: time is older"), "{message}");
    assert!(message.contains("(record 0, 1, 2, 3, 4, ...)"), "{message}");
    assert!(message.contains("1 of 8 records rejected: time is beyond") && message.contains("(record 7)"), "{message}");
}

#[test]
fn a_request_with_nothing_to_store_is_answered_at_once_and_leaves_no_entry() {
    let mut shop = Shop::open(Setup::default());
    assert_eq!(
        shop.send(vec![]).receipt(),
        Receipt { received: 0, rejected: 0, message: String::new(), ..Receipt::default() }
    );
    assert_eq!(shop.send(vec![bad_record(), bad_record()]).receipt().rejected, 2);
    shop.sync();
    assert_eq!(shop.wal.stats().entries, 0);
    assert_eq!((shop.account().received, shop.account().in_flight), (2, 0));
    assert_eq!(shop.budget.used_bytes(), 0);
}

#[test]
fn what_cannot_be_read_is_refused_beside_the_ledger_and_gives_its_memory_back() {
    let shop = Shop::open(Setup::default());
    let broken = shop.admit(shop.request(Format::Protobuf, Coding::Identity, vec![0x0a, 0x7f]));
    assert_eq!(broken.error().class(), ErrorClass::Invalid);
    assert!(matches!(shop.send_json("[").error(), IngestError::Wire(CodecError::Json { .. })));
    let account = shop.account();
    assert_eq!(account.received, 0);
    assert_eq!((account.refused["malformed"].requests, account.refused["malformed"].bytes), (2, 3));
    assert_eq!(shop.budget.used_bytes(), 0);
}

#[test]
fn more_records_than_a_request_may_hold_are_too_large() {
    let shop = Shop::open(Setup::default());
    let too_many = vec![LogRecord::default(); RECORDS_MAX as usize + 1];
    assert_eq!(shop.send(too_many).error().class(), ErrorClass::TooLarge);
    assert_eq!(shop.account().refused["too_large"].requests, 1);
    assert_eq!(shop.budget.used_bytes(), 0);
}

#[test]
fn memory_for_the_records_is_taken_before_the_log_has_them() {
    let mut shop = Shop::open(Setup::default());
    let plain = encoded(vec![record(&"x".repeat(10_000)); 10]);
    let length = plain.len() as u64;
    let reply = shop.admit(shop.request(Format::Protobuf, Coding::Identity, plain));
    let reserved = shop.budget.used_bytes();
    assert!(reserved >= length + 100_000, "body and decoded records: {reserved}");
    shop.sync();
    assert_eq!(shop.budget.used_bytes(), reserved, "until the store has them");
    shop.feed();
    reply.receipt();
    let stats = shop.store.stats();
    assert_eq!((shop.budget.used_bytes(), stats.uncharged_bytes), (stats.memory_bytes, 0), "the body is gone");
}

#[test]
fn a_request_that_can_never_fit_is_too_large_and_one_that_may_fit_later_is_not() {
    // While it is decoded, a request of one long record takes about seven times its length.
    let mut shop = Shop::open(Setup { memory_bytes: 1_200 * KIB, ..Setup::default() });
    let records = |bytes: usize| vec![record(&"x".repeat(bytes))];
    let error = shop.send(records(250_000)).error();
    assert!(matches!(error, IngestError::TooLargeForBudget { .. }), "{error}");
    assert_eq!((error.class(), error.refuse_reason()), (ErrorClass::TooLarge, RefuseReason::TooLarge));

    let others = shop.budget.try_reserve(600 * KIB).unwrap();
    let error = shop.send(records(120_000)).error();
    assert!(matches!(error, IngestError::Memory { .. }), "{error}");
    assert_eq!((error.class(), error.refuse_reason()), (ErrorClass::Overloaded, RefuseReason::Memory));
    assert_eq!(shop.budget.used_bytes(), 600 * KIB, "given back");
    drop(others);
    assert_eq!(shop.deliver(records(120_000)).rejected, 0);
    assert_eq!(shop.account().refused.len(), 2);
}

#[test]
fn the_request_limit_is_never_above_a_share_of_the_budget() {
    assert_eq!(Shop::open(Setup { memory_bytes: 8 * MIB, ..Setup::default() }).ingest.request_bytes_max(), 2 * MIB);
    assert_eq!(Shop::open(Setup::default()).ingest.request_bytes_max(), 64 * MIB);
}

#[test]
fn positions_follow_the_order_of_admission_and_ordinals_count_what_is_rejected() {
    let mut shop = Shop::open(Setup::default());
    let replies = [
        shop.send(vec![record("a"), bad_record(), record("b")]),
        shop.send(vec![record("c")]),
        shop.send_json(
            r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"5"},{"body":{"stringValue":"d"}}]}]}]}"#,
        ),
    ];
    shop.sync();
    shop.feed();
    for reply in &replies {
        drop(reply.receipt());
    }
    let want = [(1 << 20, "a"), (1 << 20 | 2, "b"), (2 << 20, "c"), (3 << 20 | 1, "d")];
    assert_eq!(shop.stored(), want.map(|(sequence, body)| (sequence, body.to_owned())));
}

#[test]
fn times_are_judged_by_retention_and_clock() {
    let setup = Setup {
        settings: IngestSettings { retention: DAY, ahead_max: Duration::from_secs(60), ..IngestSettings::default() },
        ..Setup::default()
    };
    let mut shop = Shop::open(setup);
    let second = Duration::from_secs(1);
    let receipt = shop.deliver(vec![
        at(NOW.saturating_sub(DAY)),
        at(NOW.saturating_sub(DAY + second)),
        at(NOW.saturating_add(Duration::from_secs(60))),
        at(NOW.saturating_add(Duration::from_secs(61))),
        at(Timestamp(0)),
    ]);
    assert_eq!(receipt.rejected, 2);
    assert_eq!(shop.account().rejected, [("clock_ahead", 1), ("too_old", 1)].into());
    assert_eq!(shop.account().stored, 3, "a record without a time is of now");
}

#[test]
fn oddities_are_reported_although_everything_is_taken() {
    let shop = Shop::open(Setup::default());
    let odd = LogRecord {
        severity_number: 99,
        body: Some(AnyValue { value: Some(any_value::Value::StringValueStrindex(3)) }),
        ..record("")
    };
    let reply = shop.send(vec![odd]);
    let mut shop = shop;
    shop.sync();
    let receipt = reply.receipt();
    assert_eq!(receipt.rejected, 0);
    assert!(
        receipt.message.contains("string indexes outside of profiles (ignored): 1")
            && receipt.message.contains("or the nearest number): 1"),
        "{receipt:?}"
    );

    let reply = shop.send_json(r#"{"resource_logs":[]}"#);
    assert!(reply.receipt().message.contains("resource_logs"));
}

#[test]
fn half_a_surrogate_pair_is_reported_although_its_record_is_taken() {
    let mut shop = Shop::open(Setup::default());
    let reply = shop.send_json(
        r#"{"resourceLogs":[{"scopeLogs":[{"logRecords":[
            {"body":{"stringValue":"half \ud83d"}},{"body":{"stringValue":"whole \ud83d\ude00"}}]}]}]}"#,
    );
    shop.sync();
    shop.feed();
    let want = "strings with an unpaired surrogate (replaced by U+FFFD): 1";
    assert_eq!(reply.receipt(), Receipt { received: 2, rejected: 0, message: want.to_owned(), ..Receipt::default() });
    assert_eq!(shop.bodies(), ["half \u{fffd}", "whole \u{1f600}"]);
}

/// The log's writer thread records the verdict, and all senders wait for that thread.
#[test]
fn the_verdict_that_is_booked_is_one_sum_a_reason_however_many_records_are_rejected() {
    let shop = Shop::open(Setup::default());
    let mut records = vec![LogRecord { time_unix_nano: 5, ..LogRecord::default() }; 10_000];
    records.extend(vec![LogRecord { time_unix_nano: u64::MAX, ..LogRecord::default() }; 5_000]);
    records.push(record("good"));
    let request = shop.request(Format::Protobuf, Coding::Identity, encoded(records));
    let prepared = shop.ingest.prepare(request, Protocol::Otlp, NOW).unwrap();
    let sums: Vec<_> = prepared.sums.rejected.clone().into_iter().collect();
    assert_eq!(sums, [("time_unreadable", 5_000), ("too_old", 10_000)]);
}

#[test]
fn a_full_log_refuses_and_takes_again_what_is_trimmed() {
    let mut shop = Shop::open(Setup { wal_bytes: 512 * KIB, ..Setup::default() });
    let long = || vec![record(&"x".repeat(60_000))];
    let mut taken = 0;
    let error = loop {
        let reply = shop.send(long());
        shop.sync();
        match reply.take() {
            Ok(_) => taken += 1,
            Err(error) => break error,
        }
        assert!(taken < 100, "the log has a budget");
    };
    shop.feed();
    assert_eq!((error.class(), error.refuse_reason()), (ErrorClass::Overloaded, RefuseReason::LogFull));
    assert_eq!(shop.log.view().limit_bytes, 512 * KIB);
    let message = error.to_string();
    assert!(message.contains("log is full") && message.contains("raise collector.wal.budget"), "{message}");
    let account = shop.account();
    assert_eq!((account.stored, account.refused["log_full"].requests), (taken, 1));
    assert_eq!(shop.budget.used_bytes() + shop.store.stats().uncharged_bytes, shop.store.stats().memory_bytes);
    shop.wal.trim(wal::Position(taken + 1)).unwrap();
    assert_eq!(shop.deliver(long()).received, 1);
}

#[test]
fn a_disk_that_is_full_is_told_from_one_that_is_broken() {
    for (fault, reason, condition) in
        [(Fault::Enospc, RefuseReason::LogFull, "disk_full"), (Fault::Eio, RefuseReason::ReadOnly, "read_only")]
    {
        let mut shop = Shop::open(Setup::default());
        assert_eq!(shop.deliver(vec![record("before")]).received, 1);
        shop.setup.disk.fail_from(shop.setup.disk.call_count(), fault);
        let reply = shop.send(vec![record("held back")]);
        shop.sync();
        let error = reply.error();
        assert_eq!((error.class(), error.refuse_reason()), (ErrorClass::Unavailable, reason), "{fault:?}: {error:?}");
        assert_eq!(shop.log.view().condition, condition);
        assert_eq!(
            shop.send(vec![record("turned away")]).error().refuse_reason(),
            reason,
            "without waiting for the disk"
        );
        assert_eq!(shop.account().refused[reason.name()].requests, 2);
        assert_eq!(shop.account().received, 1);
        shop.setup.disk.fail_no_more();
        shop.wal_writer.probe();
        assert!(shop.log.view().is_ok());
        shop.deliver(vec![record("again")]);
        assert_eq!(shop.bodies(), ["before", "again"]);
        let stats = shop.store.stats();
        assert_eq!(shop.budget.used_bytes() + stats.uncharged_bytes, stats.memory_bytes, "refused memory came back");
    }
}

#[test]
fn a_collector_that_stops_refuses_and_finishes_what_it_took() {
    let mut shop = Shop::open(Setup::default());
    let taken = shop.send(vec![record("taken")]);
    shop.ingest.log().stop_admission();
    let error = shop.send(vec![record("late")]).error();
    assert!(matches!(error, IngestError::Stopping));
    assert_eq!((error.class(), error.refuse_reason()), (ErrorClass::Overloaded, RefuseReason::Stopping));
    shop.sync();
    shop.wal.close();
    shop.feed();
    taken.receipt();
    assert_eq!(shop.bodies(), ["taken"]);
    assert_eq!(IngestError::from(WalError::Closed).refuse_reason(), RefuseReason::Stopping);
}

#[test]
fn a_response_about_a_request_is_never_longer_than_its_limit() {
    let validation = Validation {
        received: 262_144,
        rejected: (0..72)
            .map(|ordinal| Rejection { ordinal, reason: RejectReason::ALL[ordinal as usize % RejectReason::ALL.len()] })
            .collect(),
        ..Validation::default()
    };
    let endless = "é".repeat(10_000);
    let message = message_for_sender(Telemetry::Logs, &validation, &[endless]);
    assert!((MESSAGE_BYTES_MAX - 1..=MESSAGE_BYTES_MAX).contains(&message.len()));
    for reason in RejectReason::ALL {
        assert!(message.contains(reason.message()), "{}", reason.name());
    }
}

#[test]
fn tenants_have_accounts_of_their_own() {
    let mut shop = Shop::open(Setup::default());
    shop.deliver(vec![record("mine")]);
    let other = TenantId(17);
    let request = IngestRequest {
        tenant: other,
        ..shop.request(Format::Protobuf, Coding::Gzip, encoded(vec![record("theirs")]))
    };
    let reply = shop.admit(request);
    shop.sync();
    shop.feed();
    reply.receipt();
    let view = shop.ingest.ledger().view();
    assert_eq!((view[&(TENANT, Telemetry::Logs)].stored, view[&(other, Telemetry::Logs)].stored), (1, 1));
    assert_eq!(shop.bodies(), ["mine"]);
}

/// A pipeline that lets each tenant send this many bytes a second, and as many at once.
fn setup_with_quota(bytes_per_second: u64) -> Setup {
    let per_second = NonZeroU64::new(bytes_per_second).unwrap();
    let each_tenant = Quota { bytes: Some(Allowance { per_second, burst: bytes_per_second }), records: None };
    let quotas = QuotaSettings { each_tenant, ..QuotaSettings::default() };
    let base = Setup::default();
    Setup { settings: IngestSettings { quotas, ..base.settings.clone() }, ..base }
}

#[test]
fn a_tenant_over_its_quota_is_refused_whole_beside_the_ledger_and_taken_after_the_wait() {
    let records = || vec![record("one"), bad_record()];
    let length = encoded(records()).len() as u64;
    // One request a second.
    let mut shop = Shop::open(setup_with_quota(length));
    assert_eq!(shop.deliver(records()).received, 2);
    shop.clock.pass(Duration::from_millis(250));
    let used = shop.budget.used_bytes();
    let entries = shop.wal.stats().entries;
    let reply = shop.send(records());
    let error = reply.error();
    assert_eq!((error.class(), error.refuse_reason()), (ErrorClass::Quota, RefuseReason::Quota));
    let IngestError::Quota(over) = error else { panic!("{error}") };
    assert_eq!(over.wait(), Duration::from_millis(750));
    shop.sync();
    shop.feed();
    assert_eq!((shop.budget.used_bytes(), shop.wal.stats().entries), (used, entries), "nothing of it is kept");
    let account = shop.account();
    assert_eq!((account.received, account.stored, account.in_flight), (2, 1, 0));
    assert_eq!((account.refused["quota"].requests, account.refused["quota"].bytes), (1, length));
    assert_eq!(account.rejected, [("too_old", 1)].into(), "no record of a refused request is counted");

    shop.clock.pass(over.wait() - Duration::from_nanos(1));
    assert!(matches!(shop.send(records()).error(), IngestError::Quota(_)));
    shop.clock.pass(Duration::from_nanos(1));
    assert_eq!(shop.deliver(records()).received, 2);
    assert_eq!(shop.bodies(), ["one", "one"]);
}

#[test]
fn what_a_quota_counts_is_the_body_decompressed_whatever_its_coding_and_format() {
    let text = "x".repeat(5_000);
    // Without a time, so that none is a retry.
    let plain = encoded(vec![LogRecord { time_unix_nano: 0, ..record(&text) }]);
    let json =
        format!(r#"{{"resourceLogs":[{{"scopeLogs":[{{"logRecords":[{{"body":{{"stringValue":"{text}"}}}}]}}]}}]}}"#);
    for (format, coding, body) in [
        (Format::Protobuf, Coding::Identity, plain.clone()),
        (Format::Protobuf, Coding::Gzip, plain.clone()),
        (Format::Protobuf, Coding::Zstd, plain),
        (Format::Json, Coding::Gzip, json.into_bytes()),
    ] {
        let length = body.len() as u64;
        let shop = Shop::open(setup_with_quota(2 * length));
        let replies = [(); 3].map(|()| shop.admit(shop.request(format, coding, body.clone())));
        let are_open = replies.each_ref().map(Reply::is_open);
        assert_eq!(are_open, [true, true, false], "{format:?} {coding:?}");
        assert_eq!(shop.account().refused["quota"].bytes, length);
    }
}

#[test]
fn the_tenants_do_not_pay_for_each_other_and_our_own_telemetry_pays_nothing() {
    let plain = || encoded(vec![record("one")]);
    let mut shop = Shop::open(setup_with_quota(plain().len() as u64));
    let send =
        |tenant| shop.admit(IngestRequest { tenant, ..shop.request(Format::Protobuf, Coding::Identity, plain()) });
    let loud: Vec<_> = (0..5).map(|_| send(TENANT)).collect();
    let quiet = send(TenantId(17));
    let self_sends: Vec<_> = (0..5).map(|_| send(TenantId::SELF)).collect();
    shop.sync();
    shop.feed();
    assert_eq!(loud.iter().filter(|reply| reply.take().is_ok()).count(), 1);
    quiet.receipt();
    for reply in &self_sends {
        drop(reply.receipt());
    }
    assert_eq!(shop.account().refused["quota"].requests, 4);
    assert!(shop.ingest.ledger().view()[&(TenantId::SELF, Telemetry::Logs)].refused.is_empty());
}

#[test]
fn what_the_log_could_not_take_is_not_charged() {
    let mut shop = Shop::open(setup_with_quota(encoded(vec![record("again")]).len() as u64));
    assert_eq!(shop.deliver(vec![record("first")]).received, 1);
    shop.clock.pass(Duration::from_secs(1));
    shop.setup.disk.fail_from(shop.setup.disk.call_count(), Fault::Eio);
    let reply = shop.send(vec![record("again")]);
    shop.sync();
    assert_eq!(reply.error().refuse_reason(), RefuseReason::ReadOnly, "refused by the writer of the log");
    for _ in 0..3 {
        let error = shop.send(vec![record("again")]).error();
        assert_eq!(error.refuse_reason(), RefuseReason::ReadOnly, "refused at once, and not for the quota");
    }
    shop.setup.disk.fail_no_more();
    shop.wal_writer.probe();
    assert_eq!(shop.deliver(vec![record("again")]).received, 1);
    assert_eq!(shop.bodies(), ["first", "again"]);
}

#[test]
fn what_was_acknowledged_is_replayed_whatever_the_quota_is_afterwards() {
    let mut shop = Shop::open(Setup::default());
    for number in 0..5 {
        shop.deliver(vec![record(&format!("record {number}")), bad_record()]);
    }
    let bodies = shop.bodies();
    let mut shop = shop.crash_into(|setup| setup.settings.quotas = setup_with_quota(1).settings.quotas);
    assert_eq!(shop.replay().records, 5);
    assert_eq!(shop.bodies(), bodies);
    let account = shop.account();
    assert_eq!((account.received, account.stored, account.refused.len()), (10, 5, 0));
    // And it has used up nothing: what comes in finds its bucket full.
    assert_eq!(shop.deliver(vec![record("new")]).received, 1);
    assert!(matches!(shop.send(vec![record("newer")]).error(), IngestError::Quota(_)));
}

#[test]
fn a_large_request_leaves_the_last_memory_to_small_ones() {
    let mut shop = Shop::open(Setup { memory_bytes: 4_000 * KIB, ..Setup::default() });
    let _others = shop.budget.try_reserve(3_600 * KIB).unwrap();
    let error = shop.send(vec![record(&"x".repeat(120_000))]).error();
    assert!(matches!(error, IngestError::Memory { .. }), "{error}");
    assert_eq!(shop.deliver(vec![record("small")]).received, 1);
}

#[test]
fn senders_wait_for_a_seal_only_while_memory_is_short() {
    let mut shop = Shop::open(Setup::default());
    let store =
        RecordStore::open(model::Signal::Logs, Arc::new(shop.setup.disk.clone()), std::path::Path::new("/data/logs"));
    let store = Arc::new(store.unwrap());
    shop.ingest = Arc::new(
        shop.ingest.sibling(Telemetry::Logs, shop.ingest.retention().clone()).paced_by(store.clone(), 128 * MIB),
    );
    shop.log_writer = crate::StoreWriter::new(shop.log.clone()).with_records(shop.ingest.clone(), store.clone());
    shop.deliver(vec![record("one")]);
    let leave_free = |bytes: u64| shop.budget.try_reserve(shop.budget.free_bytes() - bytes).unwrap();
    let enough = shop.budget.limit_bytes() / HOLD_BACK_SHARE_OF_BUDGET;

    let held = leave_free(enough - 1);
    assert!(!shop.ingest.is_store_behind(), "no seal would free memory");
    assert!(store.freeze());
    assert!(shop.ingest.is_store_behind());
    drop(held);
    let held = leave_free(enough);
    assert!(!shop.ingest.is_store_behind(), "there is enough memory beside the seal");
    drop(held);

    let _held = leave_free(enough - 1);
    shop.setup.disk.fail_from(shop.setup.disk.call_count(), Fault::Eio);
    assert!(store.seal().is_err());
    assert!(!shop.ingest.is_store_behind(), "waiting for a broken disk does not help");
}

#[test]
fn an_access_log_that_fits_the_memory_is_never_refused_for_its_spans() {
    let line = r#"{"path":"/a","status":200,"request_time":0.01,"upstream_addr":"pay:80"}"#;
    let mut left_out = 0;
    for count in (100..=1_200).step_by(100) {
        let setup = || Setup { memory_bytes: 3 * MIB, ..Setup::default() };
        let fits_alone = {
            let mut alone = Shop::open(setup());
            let reply = alone.send(vec![record(line); count]);
            alone.sync();
            reply.take().is_ok()
        };
        let mut shop = Shop::open(setup());
        shop.ingest.derive_spans_into(Arc::new(shop.ingest.sibling(Telemetry::Spans, RetentionRules::uniform(DAY))));
        let reply = shop.send(vec![record(line); count]);
        shop.sync();
        assert_eq!(reply.take().is_ok(), fits_alone, "{count} lines");
        if fits_alone {
            let spans = &shop.ingest.ledger().view()[&(TENANT, Telemetry::Spans)];
            assert_eq!(spans.received == count as u64, spans.refused.is_empty(), "{count} lines: {spans:?}");
            left_out += spans.refused.len();
        }
    }
    assert!(left_out > 0);

    let mut retried = 0;
    for count in (100..=700).step_by(100) {
        let mut shop = Shop::open(Setup { memory_bytes: 3 * MIB, ..Setup::default() });
        shop.ingest.derive_spans_into(Arc::new(shop.ingest.sibling(Telemetry::Spans, RetentionRules::uniform(DAY))));
        let _others = shop.budget.try_reserve(1_500 * KIB).unwrap();
        let reply = shop.send(vec![record(line); count]);
        shop.sync();
        match reply.take() {
            Ok(_) => assert_eq!(shop.ingest.ledger().view()[&(TENANT, Telemetry::Spans)].received, count as u64),
            Err(error) => retried += usize::from(error.class().is_retryable()),
        }
    }
    assert!(retried > 0, "a passing shortage costs no spans");
}
