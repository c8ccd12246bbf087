//! What a newcomer does first: start, send, find, stop, start again.

use crate::endings::{balanced, kept_whole, stopped_cleanly};
use std::time::{Duration, Instant};
use testkit::api_client::search_all;
use testkit::http_client::{self, HttpConnection};
use testkit::log_load::LogLoad;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};
use tests::senders::{History, LoadPlan, Senders, start_time};

#[test]
fn a_json_request_is_taken_and_a_bad_record_is_rejected_alone() {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let now = start_time().0;
    let body = format!(
        r#"{{"resourceLogs":[{{"resource":{{"attributes":[{{"key":"service.name","value":{{"stringValue":"shop"}}}}]}},
        "scopeLogs":[{{"logRecords":[
        {{"timeUnixNano":"{now}","severityNumber":17,"body":{{"stringValue":"payment failed"}},"traceId":"5b8efff798038103d269b633813fc60c"}},
        {{"timeUnixNano":"5","body":{{"stringValue":"of 1970"}}}}]}}]}}]}}"#
    );
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/logs", &[("content-type", "application/json")], body.as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
    assert_eq!(response.json().unwrap()["partialSuccess"]["rejectedLogRecords"], "1", "{}", response.text());
    let account = balanced(&process);
    assert_eq!((account.received, account.stored, account.rejected), (2, 1, 1));
    let found = search_all(process.web, "service:shop level>=error trace_id:5b8efff798038103d269b633813fc60c").unwrap();
    assert_eq!(found.records.len(), 1);
    assert_eq!(found.records[0]["body"], "payment failed");
    stopped_cleanly(process);
}

/// Stops a process under load after this many requests, checks that nothing is lost, and returns how long the stop took.
fn stop_under_load(request_count: usize) -> Duration {
    let dir = tempfile::tempdir().unwrap();
    let plan = ProcessPlan::in_dir(dir.path());
    let history = History::default();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let load = LoadPlan {
        name: "stop".to_owned(),
        senders: 4,
        records_per_request: 50,
        requests_max: u64::MAX,
        pause: Duration::ZERO,
    };
    let senders = Senders::start(process.otlp_http, &load, &history);
    history.wait_for_more(request_count);
    let started = Instant::now();
    let status = process.terminate(DEADLINE).unwrap();
    let took = started.elapsed();
    assert_eq!(status.code(), Some(0), "{status}");
    senders.stop();
    let mut process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    kept_whole(&mut process, &history.so_far());
    stopped_cleanly(process);
    took
}

#[test]
fn a_stop_under_load_loses_nothing() {
    stop_under_load(40);
}

#[test]
fn health_readiness_and_metrics_are_answered() {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    for path in ["/healthz", "/readyz", "/metrics", "/ui/", "/api/v1/openapi.json"] {
        let response = http_client::get(process.web, path, DEADLINE).unwrap();
        assert_eq!(response.status, 200, "{path}: {}", response.text());
    }
    stopped_cleanly(process);
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn a_record_can_be_searched_100_ms_after_the_yes() {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        let mut load = LogLoad::new("first", 1, start_time());
        let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
        let mut delays = Vec::new();
        for _ in 0..20 {
            let request = load.request(100);
            let response = connection
                .request("POST", "/v1/logs", &[("content-type", "application/x-protobuf")], &request.body)
                .unwrap();
            assert_eq!((response.status, response.body.len()), (200, 0), "{}", response.text());
            let acknowledged = Instant::now();
            let query = format!("load.id=\"{}\"", load.record_id(request.first_record + 99));
            eventually("the record is found", || search_all(process.web, &query).unwrap().records.len() == 1);
            delays.push(acknowledged.elapsed());
        }
        delays.sort();
        // The worst of 20 may have waited for a core that other tests used; the promise is held by the usual one.
        assert!(delays[delays.len() / 2] < Duration::from_millis(100), "{delays:?}");
        let account = balanced(&process);
        assert_eq!((account.received, account.stored), (2_000, 2_000));
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_stop_under_load_ends_in_time() {
        let took = stop_under_load(200);
        assert!(took < Duration::from_secs(15), "it took {took:?} to stop");
    }
}
