//! What a restart finds: the same records, the same verdicts, the same sequences.

use super::harness::{Harness, JSON, PROTOBUF, Setup, caller, encoded, encoded_request, gzip, post, record, request};
use basics::Clock;
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use pipeline::IngestSettings;
use prost::Message;
use serde_json::Value;
use service::{Caller, SystemClock};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use testkit::eventually_async;
use testkit::faulty_disk::{FaultyDisk, UnsyncedFate};

const DAY: Duration = Duration::from_secs(86_400);

fn days_ago(days: u32) -> u64 {
    SystemClock::new().now().saturating_sub(days * DAY).0.cast_unsigned()
}

async fn send(
    collector: &Harness,
    records: Vec<LogRecord>,
) -> opentelemetry_proto::tonic::collector::logs::v1::ExportLogsServiceResponse {
    let response = collector.post(&[("content-type", PROTOBUF)], encoded_request(records)).await;
    assert_eq!(response.status, 200);
    response.protobuf()
}

/// Every record as the API shows it, newest first.
async fn everything(collector: &Harness) -> Vec<Value> {
    collector.wait_until_stored().await;
    let (status, mut response) = collector.get("/api/v1/logs/search?start=0&limit=5000").await;
    assert_eq!((status.as_u16(), &response["next"]), (200, &Value::Null));
    response["records"].as_array_mut().map(std::mem::take).unwrap()
}

/// Requests of every format and coding, with bad records among the good ones.
async fn send_variously(collector: &Harness) {
    let bad = LogRecord { time_unix_nano: 5, ..record("bad") };
    send(collector, vec![record("first"), bad.clone(), record("third")]).await;
    let protobuf = encoded_request(vec![bad, record("compressed")]);
    let json = br#"{"resourceLogs":[{"scopeLogs":[{"scope":{"name":"s"},"logRecords":[
        {"timeUnixNano":"5"},{"body":{"kvlistValue":{"values":[{"key":"as","value":{"stringValue":"json"}}]}},"severityNumber":13}]}]}]}"#;
    for (kind, body) in [(PROTOBUF, &protobuf[..]), (JSON, &json[..])] {
        for (coding, packed) in
            [("identity", body.to_vec()), ("gzip", gzip(body)), ("zstd", zstd::encode_all(body, 3).unwrap())]
        {
            let response = collector.post(&[("content-type", kind), ("content-encoding", coding)], packed).await;
            assert_eq!(response.status, 200, "{kind} {coding}");
        }
    }
    let mut message = request(vec![LogRecord { time_unix_nano: days_ago(1), ..record("other scope") }]);
    message.resource_logs[0].scope_logs[0].schema_url = "https://example.com/1".to_owned();
    assert_eq!(collector.export(&message.encode_to_vec(), None).await.grpc_status(), "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_collector_finds_everything_again_as_it_was() {
    let collector = Harness::start();
    send_variously(&collector).await;
    let before = everything(&collector).await;
    let mut account = collector.account().await;
    assert_eq!((before.len(), &account["stored"], &account["received"]), (9, &9.into(), &16.into()));
    let collector = Harness::open(collector.stop());
    assert_eq!(everything(&collector).await, before, "times, sequences, streams and values");
    // The write-ahead log does not say by which protocol a request came.
    account["received_by_protocol"] = serde_json::json!({});
    account["since_startup"] = serde_json::json!({ "received": 0, "stored": 0, "rejected": 0, "dropped": 0 });
    assert_eq!(collector.account().await, account, "rejected records stay rejected");
    send(&collector, vec![record("afterwards")]).await;
    let collector = Harness::open(collector.stop());
    assert_eq!(everything(&collector).await.len(), 10);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_killed_collector_finds_everything_again() {
    let collector = Harness::start();
    send_variously(&collector).await;
    let before = everything(&collector).await;
    // What the process would leave if it were killed now; it goes on beside it.
    let copy = collector.setup().copied();
    send(&collector, vec![record("not in the copy")]).await;
    let other = Harness::open(copy);
    assert_eq!(everything(&other).await, before);
}

/// Sends until told to end, and notes what was acknowledged before it was noted.
async fn send_until(collector: &Harness, name: &str, is_over: &AtomicBool, acknowledged: &Mutex<Vec<String>>) {
    let mut number = 0;
    while !is_over.load(Ordering::Acquire) {
        let body = format!("{name} {number}");
        send(collector, vec![record(&body)]).await;
        acknowledged.lock().unwrap().push(body);
        number += 1;
    }
}

fn times_found(found: &[Value]) -> BTreeMap<String, u32> {
    let mut times = BTreeMap::new();
    for record in found {
        *times.entry(record["body"].as_str().unwrap().to_owned()).or_default() += 1;
    }
    times
}

/// Under load, takes what a crash would leave at some moments, and opens each: all that was acknowledged before the
/// moment is there once, nothing is there twice.
async fn check_crashes(collector: &Harness, moments: u32, leave: impl Fn(u32) -> Setup) {
    let is_over = AtomicBool::new(false);
    let acknowledged = Mutex::new(Vec::new());
    let senders = async {
        tokio::join!(
            send_until(collector, "a", &is_over, &acknowledged),
            send_until(collector, "b", &is_over, &acknowledged),
            send_until(collector, "c", &is_over, &acknowledged),
        )
    };
    let crashes = async {
        let mut left = Vec::new();
        for moment in 0..moments {
            let goal = usize::try_from(moment + 1).unwrap() * 30;
            eventually_async("more is acknowledged", async || acknowledged.lock().unwrap().len() >= goal).await;
            let before = acknowledged.lock().unwrap().clone();
            left.push((before, leave(moment)));
        }
        is_over.store(true, Ordering::Release);
        left
    };
    let (_, left) = tokio::join!(senders, crashes);
    for (before, setup) in left {
        let other = Harness::open(setup);
        let times = times_found(&everything(&other).await);
        for body in &before {
            assert_eq!(times.get(body), Some(&1), "{body}, acknowledged before the crash");
        }
        assert!(times.values().all(|count| *count == 1), "{times:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_kill_in_the_middle_of_requests_loses_and_doubles_nothing() {
    let collector = Harness::start();
    let setup = collector.setup();
    check_crashes(&collector, 4, |_| setup.copied()).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_power_cut_in_the_middle_of_requests_loses_and_doubles_nothing() {
    let disk = FaultyDisk::new(3);
    let collector = Harness::open(Setup::on(&disk));
    check_crashes(&collector, 9, |moment| {
        let copy = disk.copy();
        copy.cut_power([UnsyncedFate::Lost, UnsyncedFate::Kept, UnsyncedFate::ByLot][moment as usize % 3]);
        Setup::on(&copy)
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn another_retention_does_not_change_a_verdict() {
    let old = || LogRecord { time_unix_nano: days_ago(10), ..record("ten days old") };
    let collector = Harness::start();
    assert_eq!(send(&collector, vec![old(), record("new")]).await.partial_success, None);
    let too_old = LogRecord { time_unix_nano: days_ago(60), ..record("two months old") };
    assert_eq!(
        send(&collector, vec![too_old.clone(), record("new")]).await.partial_success.unwrap().rejected_log_records,
        1
    );
    collector.wait_until_stored().await;
    let setup = collector.stop();
    let shorter = IngestSettings { retention: DAY, ..IngestSettings::default() };
    let collector = Harness::open(Setup { ingest: shorter, ..setup });
    assert_eq!(collector.found("old").await, ["ten days old"], "what was taken is kept");
    assert_eq!(send(&collector, vec![old(), record("new")]).await.partial_success.unwrap().rejected_log_records, 1);
    collector.wait_until_stored().await;
    let setup = collector.stop();
    let longer = IngestSettings { retention: 100 * DAY, ..IngestSettings::default() };
    let collector = Harness::open(Setup { ingest: longer, ..setup });
    assert_eq!(collector.found("old").await, ["ten days old"], "what was rejected stays rejected");
    assert_eq!(collector.account().await["rejected"], serde_json::json!({ "too_old": 2 }));
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> =
        std::fs::read_dir(dir.join("wal")).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_entry_is_counted_and_the_others_are_served() {
    let collector = Harness::start();
    for number in 0..40 {
        send(&collector, vec![record(&format!("entry {number:02}"))]).await;
    }
    collector.wait_until_stored().await;
    let setup = collector.stop();
    let mut is_damaged = false;
    for path in segments(setup.dir()) {
        let mut bytes = std::fs::read(&path).unwrap_or_default();
        if let Some(index) = bytes.windows(8).position(|bytes| bytes == b"entry 17") {
            bytes[index + 7] ^= 1;
            std::fs::write(&path, bytes).unwrap();
            is_damaged = true;
        }
    }
    assert!(is_damaged);
    let collector = Harness::open(setup);
    let times = times_found(&everything(&collector).await);
    assert_eq!(times.len(), 39);
    assert!(!times.contains_key("entry 17") && !times.contains_key("entry 16 "), "{times:?}");
    let (_, page) = collector.get("/api/v1/ingest").await;
    assert_eq!(page["wal"]["lost_entries"], 1, "{page}");
    assert!(page["wal"]["quarantined_bytes"].as_u64().unwrap() > 0, "{page}");
    send(&collector, vec![record("goes on")]).await;
    let collector = Harness::open(collector.stop());
    assert_eq!(everything(&collector).await.len(), 40);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_that_was_interrupted_begins_anew() {
    let collector = Harness::start();
    send_variously(&collector).await;
    let before = everything(&collector).await;
    let collector = Harness::open_held(collector.stop());
    send(&collector, vec![record("taken before the replay")]).await;
    let collector = Harness::open(collector.stop());
    let after = everything(&collector).await;
    assert_eq!(after.len(), before.len() + 1);
    assert_eq!(after.iter().filter(|record| before.contains(record)).count(), before.len());
}

#[tokio::test(flavor = "multi_thread")]
async fn tenants_find_their_own_again() {
    let collector = Harness::start();
    let names = ["shop", "team-a", "zoo"];
    let tenant = |name: &str| Caller { tenant: name.parse().unwrap(), ..caller() };
    for name in names {
        let body = encoded_request(vec![record(&format!("of {name}"))]);
        let sent = collector.otlp_as(Some(tenant(name)), post("/v1/logs", &[("content-type", PROTOBUF)], body)).await;
        assert_eq!(sent.status, 200);
    }
    collector.wait_until_stored().await;
    let collector = Harness::open(collector.stop());
    collector.wait_until_stored().await;
    for name in names {
        let (_, response) = collector.get_as(tenant(name), &format!("/api/v1/logs/search?q={}", encoded("of"))).await;
        assert_eq!(response["records"].as_array().unwrap().len(), 1);
        assert_eq!(response["records"][0]["body"], format!("of {name}"));
    }
}

mod suite_proofs {
    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "suite proofs"]
    async fn what_filled_the_memory_is_found_again() {
        let collector = Harness::with_memory(16 * basics::MIB);
        let taken = AtomicU64::new(0);
        loop {
            // Small requests, whose estimate is the furthest from what they take.
            let body = format!("number {}", taken.load(Ordering::Relaxed));
            let filler = LogRecord { severity_text: "x".repeat(20_000), ..record(&body) };
            let response = collector.post(&[("content-type", PROTOBUF)], encoded_request(vec![filler])).await;
            if response.status != 200 {
                break;
            }
            taken.fetch_add(1, Ordering::Relaxed);
        }
        let taken = taken.into_inner();
        assert!(taken > 100, "{taken}");
        let collector = Harness::open(collector.stop());
        collector.wait_until_stored().await;
        assert_eq!(collector.account().await["stored"], taken);
    }
}

/// Lines that each stage of admission leaves alone or changes.
const STAGED_LINES: [&str; 9] = [
    "2027-01-15 16:59:00,123 ERROR no card\njava.lang.IllegalStateException: no\n\tat a.B.c(B.java:1)",
    r#"10.0.0.7 - kim [15/Jan/2027:07:59:00 +0000] "GET /pay?token=abcdefgh12345678 HTTP/1.1" 503 19"#,
    r#"{"level":"warn","msg":"slow","order":7,"password":"hunter2"}"#,
    r#"{"level":"info","msg":"paid","order":8,"kind":"parsed"}"#,
    "level=info msg=health",
    "login with password=hunter2",
    "결제 완료 7",
    "07:59:00|till|E|order 7",
    "",
];

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_gives_the_records_that_admission_gave_whatever_its_stages_changed() {
    const RULES: [&str; 4] = [
        "{ name: drop, query: health, steps: [drop: true] }",
        "{ name: json, query: parsed, steps: [parse: json] }",
        r"{ name: till, query: 'NOT level:*', steps: [parse: 'regex /till.(?<level>\w+)/'] }",
        "{ name: idle, query: absent, steps: [drop: true] }",
    ];
    for chosen in [0b0000, 0b1000, 0b0001, 0b0110, 0b1111] {
        let rules: Vec<_> = (0..RULES.len()).filter(|bit| chosen >> bit & 1 == 1).map(|bit| RULES[bit]).collect();
        let setup = Setup::default();
        let rules = ingest_rules::parse_rules(&format!("rules: [{}]", rules.join(", ")), &|_| true).unwrap();
        setup.ingest.rules.replace(rules);
        let collector = Harness::open(setup);
        // Every seventeenth subset of the lines, in both codings, and at times beside a rejected record.
        for subset in (1..1_usize << STAGED_LINES.len()).step_by(17) {
            let lines = (0..STAGED_LINES.len()).filter(|bit| subset >> bit & 1 == 1);
            let mut records: Vec<_> = lines.map(|bit| record(STAGED_LINES[bit])).collect();
            if subset % 3 == 0 {
                records.insert(0, LogRecord { time_unix_nano: 5, ..record(STAGED_LINES[1]) });
            }
            let body = encoded_request(records);
            let (coding, body) = if subset % 2 == 0 { ("gzip", gzip(&body)) } else { ("identity", body) };
            assert_eq!(
                collector.post(&[("content-type", PROTOBUF), ("content-encoding", coding)], body).await.status,
                200
            );
        }
        let admitted = everything(&collector).await;
        assert!(admitted.len() > 100);
        assert_eq!(everything(&Harness::open(collector.setup().copied())).await, admitted, "rules {chosen:b}");
    }
}
