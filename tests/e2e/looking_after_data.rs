//! What an operator does to data: deletes by query, makes and restores backups, makes damaged indexes anew.

use crate::endings::{balanced, kept_whole, stopped_cleanly};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::time::Duration;
use testkit::api_client::search_all;
use testkit::http_client::{HttpConnection, get};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{DEADLINE, eventually};
use tests::senders::{History, LoadPlan, Senders, start_time};

fn run(arguments: &[&str]) -> Output {
    let mut command = Command::new(binary_path());
    command.args(arguments).stdin(Stdio::null()).env_remove("OUTRIGGER_TOKEN_FILE").env_remove("OUTRIGGER_CONFIG");
    command.output().unwrap()
}

#[track_caller]
fn printed(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout.clone()).unwrap()
}

fn send(process: &OutriggerProcess, bodies: &[String]) {
    let nanos = start_time().0;
    let records: Vec<String> = bodies
        .iter()
        .map(|body| format!(r#"{{"timeUnixNano":"{nanos}","severityNumber":9,"body":{{"stringValue":"{body}"}}}}"#))
        .collect();
    let request = format!(r#"{{"resourceLogs":[{{"scopeLogs":[{{"logRecords":[{}]}}]}}]}}"#, records.join(","));
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    let response = connection.request("POST", "/v1/logs", &headers, request.as_bytes()).unwrap();
    assert_eq!(response.status, 200);
    balanced(process);
}

fn count(process: &OutriggerProcess, query: &str) -> usize {
    let found = search_all(process.web, query).unwrap();
    assert_eq!(found.cut_short, None);
    found.records.len()
}

fn sealed_records(process: &OutriggerProcess) -> u64 {
    get(process.web, "/api/v1/ingest", DEADLINE).unwrap().json().unwrap()["parts"]["records"].as_u64().unwrap_or(0)
}

fn start(dir: &Path) -> OutriggerProcess {
    OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir).with_small_heads(), DEADLINE).unwrap()
}

fn data_dir(dir: &Path) -> PathBuf {
    ProcessPlan::in_dir(dir).data_dir
}

/// Names of users and what they do, each in `times` records.
fn user_records(user: &str, times: usize) -> Vec<String> {
    (0..times).map(|time| format!("user {user} asks for page {time}")).collect()
}

#[test]
fn deleted_records_stay_deleted_through_a_kill_and_the_delete_is_in_the_log() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path());
    let url = format!("http://{}", process.web);
    send(&process, &user_records("anna", 300));
    send(&process, &user_records("bob", 200));
    let dry = printed(&run(&["delete", "logs", "anna", "--dry-run", "--url", &url]));
    assert!(dry.starts_with("300 records matched, from ") && dry.ends_with("nothing was deleted\n"), "{dry}");
    let unsure = run(&["delete", "logs", "anna", "--url", &url]);
    assert_eq!(unsure.status.code(), Some(64), "nothing goes without a word: {unsure:?}");
    assert_eq!(count(&process, "anna"), 300);
    let done = printed(&run(&["delete", "logs", "anna", "--yes", "--url", &url]));
    assert_eq!(done, "300 records deleted\n");
    assert_eq!((count(&process, "anna"), count(&process, "bob")), (0, 200));
    let log = process.printed();
    let line = log.lines().find(|line| line.contains("records deleted")).unwrap_or_else(|| panic!("{log}"));
    for part in ["default", "anonymous", "anna", "300"] {
        assert!(line.contains(part), "{line}");
    }
    process.kill().unwrap();
    let mut process = start(dir.path());
    process.wait_replayed(DEADLINE).unwrap();
    assert_eq!((count(&process, "anna"), count(&process, "bob")), (0, 200));
    send(&process, &user_records("anna", 1));
    assert_eq!(count(&process, "anna"), 1, "what comes later is not hidden");
    assert_eq!(balanced(&process).stored, 501, "what was stored stays counted");
    stopped_cleanly(process);
}

/// A gauge and an exponential histogram with an exemplar, for each of some users.
fn send_metrics(process: &OutriggerProcess, users: &[&str]) {
    let nanos = start_time().0.to_string();
    let point = |user: &str, mut point: Value| {
        point["attributes"] = json!([{ "key": "user", "value": { "stringValue": user } }]);
        point["timeUnixNano"] = json!(nanos);
        point
    };
    let exemplar = json!({ "asDouble": 1.5, "timeUnixNano": nanos, "traceId": "a".repeat(32) });
    let histogram = json!({ "count": 1, "positive": { "bucketCounts": [1] }, "exemplars": [exemplar] });
    let metrics = users.iter().flat_map(|user| {
        let histogram = json!({ "aggregationTemporality": 2, "dataPoints": [point(user, histogram.clone())] });
        [
            json!({ "name": format!("visits_of_{user}"), "gauge": { "dataPoints": [point(user, json!({ "asInt": 3 }))] } }),
            json!({ "name": "page.wait", "exponentialHistogram": histogram }),
        ]
    });
    let request = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics.collect::<Vec<_>>() }] }] });
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let headers = [("content-type", "application/json")];
    assert_eq!(
        connection.request("POST", "/v1/metrics", &headers, request.to_string().as_bytes()).unwrap().status,
        200
    );
}

#[test]
fn deleted_series_stay_deleted_through_a_kill_and_leave_the_disk() {
    let dir = tempfile::tempdir().unwrap();
    let process = start(dir.path());
    let delete =
        |selector, what| run(&["delete", "metrics", selector, what, "--url", &format!("http://{}", process.web)]);
    let admin = |process: &OutriggerProcess, call: &str| {
        let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
        connection.request("POST", &format!("/api/v1/admin/tsdb/{call}"), &[], &[]).unwrap().status
    };
    let check_shown = |process: &OutriggerProcess, wanted: [bool; 3]| {
        for path in [
            "/api/v1/query?query=page_wait_count",
            "/api/v1/query_exemplars?query=page_wait_bucket",
            "/api/v1/query_exemplars?query=%7B%22page.wait_bucket%22%7D",
            "/api/v1/label/user/values",
            "/api/v1/label/__name__/values",
            "/api/v1/names?q=visits",
            "/metrics/fleet",
        ] {
            let text = get(process.web, path, DEADLINE).unwrap().text();
            assert_eq!(["anna", "bob", "carl"].map(|user| text.contains(user)), wanted, "{path}: {text}");
        }
    };
    send_metrics(&process, &["anna", "bob", "carl"]);
    assert!(printed(&delete("{user='anna'}", "--dry-run")).ends_with("\n2 series matched; nothing was deleted\n"));
    let computed = delete("page_wait_bucket", "--yes");
    assert_eq!(printed(&computed), "0 series deleted\n");
    assert!(String::from_utf8_lossy(&computed.stderr).ends_with("delete page_wait\n"), "{computed:?}");
    assert_eq!(admin(&process, "delete_series?match[]=page_wait_sum"), 400);
    assert_eq!(admin(&process, "delete_series?match[]=page_wait&end=1000"), 204);
    check_shown(&process, [true; 3]);
    assert_eq!(printed(&delete("{user='anna'}", "--yes")), "2 series deleted\n");
    // These samples are only in the write-ahead log and in memory when they are deleted.
    send_metrics(&process, &["carl"]);
    assert_eq!(admin(&process, "delete_series?match[]=visits_of_carl&match[]=%7Buser=~%22c.*%22%7D"), 204);
    check_shown(&process, [false, true, false]);
    assert!(process.printed().lines().any(|line| line.contains("series deleted") && line.contains("anna")));
    process.kill().unwrap();

    let mut process = start(dir.path());
    process.wait_replayed(DEADLINE).unwrap();
    check_shown(&process, [false, true, false]);
    assert_eq!(admin(&process, "clean_tombstones"), 204);
    let tombstones = data_dir(dir.path()).join("metrics/tombstones");
    eventually("the tombstones are gone", || fs::read_dir(&tombstones).unwrap().next().is_none());
    check_shown(&process, [false, true, false]);
    send_metrics(&process, &["anna"]);
    stopped_cleanly(process);
    let process = start(dir.path());
    check_shown(&process, [true, true, false]);
    stopped_cleanly(process);
}

#[test]
fn a_backup_of_data_that_nobody_uses_has_all_of_it() {
    let dir = tempfile::tempdir().unwrap();
    let history = History::default();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let load = LoadPlan {
        name: "once".to_owned(),
        senders: 2,
        records_per_request: 10,
        requests_max: 20,
        pause: Duration::ZERO,
    };
    Senders::start(process.otlp_http, &load, &history).join();
    // Killed: much of it is in the write-ahead log alone.
    process.kill().unwrap();
    let data = data_dir(dir.path());
    let to = dir.path().join("backup-2");
    printed(&run(&["data", "backup", to.to_str().unwrap(), "--data-dir", data.to_str().unwrap()]));
    fs::remove_dir_all(&data).unwrap();
    let mut plan = ProcessPlan::in_dir(dir.path());
    plan.data_dir = to;
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    kept_whole(&mut process, &history.so_far());
    stopped_cleanly(process);
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn a_backup_of_a_process_under_load_has_all_that_was_acknowledged_before_it_began() {
        let dir = tempfile::tempdir().unwrap();
        let process = start(dir.path());
        let load = |name: &str| LoadPlan {
            name: name.to_owned(),
            senders: 2,
            records_per_request: 10,
            requests_max: u64::MAX,
            pause: Duration::from_millis(2),
        };
        let history = History::default();
        let senders = Senders::start(process.otlp_http, &load("before"), &history);
        history.wait_for_more(21);
        eventually("some records are in parts", || sealed_records(&process) > 0);
        senders.stop();
        let before = history.so_far();
        assert!(before.len() > 20, "too little was sent to prove anything");
        // Others go on while the backup is made.
        let others = History::default();
        let senders = Senders::start(process.otlp_http, &load("during"), &others);
        let to = dir.path().join("backup-1");
        let data = data_dir(dir.path());
        let url = format!("http://{}", process.web);
        let data = data.to_str().unwrap();
        let to_text = to.to_str().unwrap();
        let arguments = ["data", "backup", to_text, "--data-dir", data, "--url", &url];
        let told = printed(&run(&arguments));
        assert!(told.starts_with("backed up ") && told.contains("--data-dir"), "{told}");
        senders.stop();
        let again = run(&arguments);
        assert_eq!(again.status.code(), Some(64), "what is there is not written over: {again:?}");
        assert!(fs::read_dir(Path::new(data).join("backups")).unwrap().next().is_none(), "it was moved away");
        let collector_of = |process: &OutriggerProcess| {
            let page = testkit::http_client::get(process.web, "/api/v1/logs/search?limit=1", DEADLINE)
                .unwrap()
                .json()
                .unwrap();
            page["records"][0]["id"].as_str().unwrap().rsplit('_').next().unwrap().to_owned()
        };
        let collector = collector_of(&process);
        process.kill().unwrap();
        fs::remove_dir_all(data).unwrap();
        let checked = printed(&run(&["data", "check", to_text]));
        assert!(checked.contains("all checksums match"), "{checked}");
        let mut plan = ProcessPlan::in_dir(dir.path());
        plan.data_dir = to.clone();
        let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        process.wait_replayed(DEADLINE).unwrap();
        let found = search_all(process.web, "").unwrap();
        let kept = tests::oracle::check_kept(&before, &found.records);
        println!("{kept}; {} records in the backup", found.records.len());
        // What others sent meanwhile may be there too.
        assert!(kept.acknowledged > 100 && [kept.lost, kept.doubled, kept.altered] == [0; 3], "{kept}");
        assert_eq!(collector_of(&process), collector, "records keep their ids");
        // It is a data directory like any other: what comes is kept beside what was restored.
        send(&process, &user_records("carol", 3));
        assert_eq!(count(&process, "carol"), 3);
        process.kill().unwrap();
        let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        process.wait_replayed(DEADLINE).unwrap();
        assert_eq!(count(&process, "carol"), 3);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite proofs"]
    fn damaged_indexes_are_made_anew_and_the_responses_are_as_before() {
        let dir = tempfile::tempdir().unwrap();
        let process = start(dir.path());
        let records: Vec<String> = (0..200).flat_map(|user| user_records(&format!("anna{user}"), 50)).collect();
        for request in records.chunks(500) {
            send(&process, request);
        }
        let all = count(&process, "");
        let some = count(&process, "anna7");
        assert_eq!((all, some), (10_000, 50));
        let parts = data_dir(dir.path()).join("logs/parts");
        let is_there = || fs::read_dir(&parts).unwrap().any(|part| part.unwrap().path().join("index").exists());
        eventually("the records are in parts with an index", || sealed_records(&process) >= 10_000 && is_there());
        stopped_cleanly(process);
        let data = data_dir(dir.path());
        let mut indexes: Vec<PathBuf> = fs::read_dir(data.join("logs/parts"))
            .unwrap()
            .map(|part| part.unwrap().path().join("index"))
            .filter(|index| index.exists())
            .collect();
        indexes.sort();
        assert!(!indexes.is_empty(), "small heads are sealed soon");
        let (first, others) = indexes.split_first().unwrap();
        fs::remove_file(first).unwrap();
        for other in others {
            let mut bytes = fs::read(other).unwrap();
            let middle = bytes.len() / 2;
            bytes[middle] ^= 0x10;
            fs::write(other, bytes).unwrap();
        }
        let data = data.to_str().unwrap();
        let checked = run(&["data", "check", data]);
        assert_eq!(checked.status.code(), Some(65), "{checked:?}");
        let told = printed(&run(&["data", "rebuild-index", data]));
        assert!(told.contains(&format!("{} rebuilt", indexes.len())), "{told}");
        assert!(printed(&run(&["data", "check", data])).contains("all checksums match"));
        let mut process = start(dir.path());
        process.wait_replayed(DEADLINE).unwrap();
        assert_eq!((count(&process, ""), count(&process, "anna7")), (all, some));
        let metrics = get(process.web, "/metrics", DEADLINE).unwrap().text();
        assert!(metrics.contains("outrigger_damaged_index_parts{signal=\"logs\"} 0"), "{metrics}");
        let refused = run(&["data", "rebuild-index", data]);
        assert!(!refused.status.success(), "a process uses it: {refused:?}");
        stopped_cleanly(process);
    }
}
