//! What is kept comes back as it was sent, and has a limit.

use super::*;
use basics::OsDisk;

fn store(dir: &Path) -> RefusedStore {
    RefusedStore::open(Arc::new(OsDisk), dir.join("central-logs.refused"), Telemetry::Logs)
}

fn request(position: u64, format: Format, coding: Coding, body: &'static [u8]) -> SentRequest {
    SentRequest { position, tenant: TenantId::DEFAULT, format, coding, body: Bytes::from_static(body) }
}

fn kept(position: u64, refused_at_s: i64, body_bytes: u64) -> KeptMetadata {
    let refused_at = Timestamp(refused_at_s * 1_000_000_000);
    KeptMetadata { position, tenant: "shop".to_owned(), refused_at, reason: "400 Bad Request".to_owned(), body_bytes }
}

#[test]
fn a_refused_request_comes_back_after_a_restart_as_it_was_sent() {
    let dir = tempfile::tempdir().unwrap();
    let sent = [
        request(9, Format::Json, Coding::Identity, b"{\"resourceLogs\":[]}\r\n\r\n"),
        request(10, Format::Protobuf, Coding::Gzip, b"\x00\r\n\r\n\xff"),
        request(11, Format::RemoteWrite, Coding::Snappy, b"\x00"),
    ];
    let mut first = store(dir.path());
    for request in &sent {
        first.keep(request, kept(request.position, 7, request.body.len() as u64)).unwrap();
    }
    let mut second = store(dir.path());
    assert_eq!(second.kept(), first.kept());
    for request in &sent {
        assert_eq!(&second.request(request.position).unwrap(), request);
    }
    second.forget(10);
    assert_eq!(store(dir.path()).kept().iter().map(|kept| kept.position).collect::<Vec<_>>(), [9, 11]);
}

#[test]
fn a_reason_cannot_forge_a_header() {
    let dir = tempfile::tempdir().unwrap();
    let reason = "400 no\r\noutrigger-tenant: other\r\n\r\nbody".to_owned();
    let body = request(1, Format::Json, Coding::Identity, b"{}");
    store(dir.path()).keep(&body, KeptMetadata { reason, ..kept(1, 7, 2) }).unwrap();
    let found = store(dir.path());
    let found = found.kept().front().unwrap();
    assert_eq!((found.tenant.as_str(), found.reason.as_str()), ("shop", "400 no outrigger-tenant: other body"));
}

#[test]
fn a_damaged_file_is_neither_sent_nor_removed() {
    let dir = tempfile::tempdir().unwrap();
    let mut first = store(dir.path());
    first.keep(&request(5, Format::Json, Coding::Identity, b"{\"a\":1}"), kept(5, 7, 7)).unwrap();
    let path = first.path(5);
    let mut bytes = std::fs::read(&path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    std::fs::write(&path, bytes).unwrap();
    assert!(first.request(5).is_err());
    assert!(store(dir.path()).kept().is_empty() && path.exists());
}

#[test]
fn the_oldest_expire_by_age_and_by_bytes_and_are_counted() {
    let dir = tempfile::tempdir().unwrap();
    let mut store = store(dir.path());
    let old = i64::try_from(KEPT_FOR.as_secs()).unwrap();
    for (position, time, bytes) in [(1, 0, 1), (2, 10, KEPT_BYTES_MAX), (3, 20, 1)] {
        store.keep(&request(position, Format::Json, Coding::Identity, b"{}"), kept(position, time, bytes)).unwrap();
    }
    store.expire(Timestamp((old + 5) * 1_000_000_000));
    assert_eq!(store.kept().iter().map(|kept| kept.position).collect::<Vec<_>>(), [3], "one too old, one too much");
    assert_eq!(store.expired(), 2);
    assert!(!store.path(1).exists() && store.path(3).exists());
}
