use super::*;
use crate::whole_body::response_json;

fn facts(waiting: &[(&str, &str)]) -> ReadinessFacts {
    ReadinessFacts {
        waiting: waiting.iter().map(|(part, reason)| ((*part).to_owned(), (*reason).to_owned())).collect(),
        free_bytes: Some(basics::GIB),
        floor_bytes: DiskFloor::NEW_TELEMETRY.0,
        is_bucket_failing: false,
        is_clickhouse_behind: false,
        is_replaying: true,
        replayed_entries: 40,
        replay_entries: 100,
    }
}

#[test]
fn a_collector_that_replays_takes_requests_and_says_that_responses_are_not_whole() {
    let response = respond(&facts(&[]));
    assert_eq!(response.status(), 200);
    let want = json!({
        "status": "degraded",
        "degraded": { "replay": "the write-ahead log is still being replayed; query results are incomplete until it finishes" },
        "replay": { "is_replaying": true, "replayed_entries": 40, "entries": 100 },
    });
    assert_eq!(response_json(response), want);
}

#[test]
fn a_disk_without_room_is_reported_before_the_first_request_is_refused() {
    let status = |free_bytes| response_json(respond(&ReadinessFacts { is_replaying: false, free_bytes, ..facts(&[]) }));
    let full = status(Some(3 * MIB));
    assert_eq!(full["status"], "degraded");
    assert!(full["degraded"]["disk"].as_str().unwrap().starts_with("only 3 MiB free"), "{full}");
    assert_eq!(status(Some(DiskFloor::NEW_TELEMETRY.0))["status"], "ready");
    assert_eq!(status(None)["status"], "ready");
}

#[test]
fn whoever_waits_hears_for_what_and_when_to_ask_again() {
    let response = respond(&facts(&[("collector", "stopping"), ("wal", "disk_full: no room")]));
    assert_eq!(response.status(), 503);
    assert_eq!(response.headers().get(RETRY_AFTER).unwrap(), "1");
    let body = response_json(response);
    assert_eq!(body["waiting_for"], json!({ "collector": "stopping", "wal": "disk_full: no room" }));
    assert_eq!(body["replay"]["entries"], 100);
}
