//! What a collector acknowledged survives in the bucket: kills, cut links, lost disks, adoption and eviction.

use super::{Fleet, start};
use crate::calls::{ask, count, eventually, post, send_json};
use crate::endings::{all_spans, balanced, stopped_cleanly};
use serde_json::json;
use std::fs;
use std::process::Output;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::log_load::LogLoad;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::s3::{Lie, Requests};
use tests::environment::{is_soak, rounds};
use tests::object_store::Store;
use tests::oracle::check_kept;
use tests::senders::{History, LoadPlan, Outcome, Senders, start_time};

const WAIT: &str = "wait: true";
const WAIT_AND_CLEAN_UP: &str = "wait: true, delete_after: 1s";
/// The pause between the requests of a light load.
const PAUSE: Duration = Duration::from_millis(20);

#[track_caller]
pub(super) fn printed(output: &Output) -> String {
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Starts a process that must end by itself with an error, and returns what it printed.
#[track_caller]
fn ends_with_error(mut process: OutriggerProcess) -> String {
    let status = process.wait_end(DEADLINE).unwrap_or_else(|error| panic!("{error}"));
    assert!(!status.success(), "{}", process.printed());
    process.printed()
}

/// Waits for some more acknowledged requests, so that the load is under way.
#[track_caller]
fn wait_for_yeses(fleet: &Fleet, process: &OutriggerProcess) {
    let wanted = fleet.history.acknowledged_count() + 6;
    eventually(process, "acknowledged requests", || fleet.history.acknowledged_count() >= wanted);
}

pub(super) fn dir(fleet: &Fleet<impl Store>, machine: &str) -> String {
    fleet.data_dir(machine).display().to_string()
}

/// Starts one request to a collector whose link is cut, and waits until that has stored it.
#[track_caller]
fn send_unpublished(fleet: &Fleet, process: &OutriggerProcess) -> Senders {
    let before = balanced(process).stored;
    let sender = fleet.load(process, 1, Duration::ZERO);
    eventually(process, "stored the request", || balanced(process).stored > before);
    sender
}

/// Restores a collector into the empty data directory of a machine, without waiting to see whether it runs.
#[track_caller]
pub(super) fn adopt_into(fleet: &Fleet<impl Store>, name: &str, machine: &str) {
    let url = fleet.url();
    let into = dir(fleet, machine);
    let adopted = fleet.run(&["data", "adopt", name, "--force", "--bucket", &url, "--data-dir", &into]);
    printed(&adopted);
    assert!(!String::from_utf8_lossy(&adopted.stderr).contains("could not be read"), "{adopted:?}");
}

/// Starts what the bucket has of the collector `a` on a new machine. A process that still runs loses the name.
#[track_caller]
pub(super) fn restored(fleet: &Fleet) -> OutriggerProcess {
    adopt_into(fleet, "a", "restored");
    start(&fleet.plan_on("restored", "a", ""))
}

/// Waits until the collector `a` has nothing left to upload, stops it, and restores it on a new machine.
#[track_caller]
fn published_and_restored(fleet: &Fleet, owner: OutriggerProcess) -> OutriggerProcess {
    // A part counts only once the publisher has noticed it.
    std::thread::sleep(Duration::from_secs(1));
    eventually(&owner, "published all", || {
        let metrics = testkit::http_client::get(owner.web, "/metrics", DEADLINE).unwrap().text();
        let backlog = metrics.lines().filter(|line| line.starts_with("outrigger_unpublished_bytes"));
        backlog.map(|line| line.ends_with(" 0")).reduce(|all, is_zero| all && is_zero).unwrap()
    });
    stopped_cleanly(owner);
    printed(&fleet.run(&["data", "adopt", "a", "--bucket", &fleet.url(), "--data-dir", &dir(fleet, "restored")]));
    start(&fleet.plan_on("restored", "a", ""))
}

/// The plan of the collector `a` on a machine, which seals records and deletes objects within seconds.
fn hasty_plan(fleet: &Fleet, machine: &str) -> ProcessPlan {
    let mut plan = fleet.plan_on(machine, "a", WAIT_AND_CLEAN_UP).with_small_heads();
    plan.collector_yaml.push_str("  traces: { head_size: 1MiB, head_age: 1s }\n");
    plan
}

fn newest_log_object(fleet: &Fleet) -> String {
    fleet.bucket.keys("fleet/collectors/a/log/").pop().unwrap()
}

/// Restarts the collector `a` until it has deleted the log object `old`. That is kept until all signals in it are sealed, and only
/// a stop seals metrics early.
#[track_caller]
fn restart_and_clean_up(
    fleet: &Fleet,
    mut process: OutriggerProcess,
    plan: &ProcessPlan,
    old: &str,
) -> OutriggerProcess {
    let has_spans = || !fleet.bucket.keys("fleet/collectors/a/files/spans-").is_empty();
    eventually(&process, "uploaded parts", || has_spans() && has_uploaded_logs(fleet, "a"));
    for seconds in [4, 8, 16, 32] {
        stopped_cleanly(process);
        process = start(plan);
        let is_deleted = || Ok(fleet.bucket.object(old).is_none());
        if process.wait_until("deleted it", Duration::from_secs(seconds), is_deleted).is_ok() {
            return process;
        }
    }
    panic!("{old} is never deleted\n{}", process.printed());
}

/// True when the bucket has a part of the collector's logs.
pub(super) fn has_uploaded_logs(fleet: &Fleet, name: &str) -> bool {
    fleet.bucket.keys(&format!("fleet/collectors/{name}/files/logs-")).iter().any(|key| key.ends_with(".parquet"))
}

/// Sends one trace and one gauge, and returns the history of the trace.
fn send_trace_and_gauge(process: &OutriggerProcess) -> History {
    let plan = LoadPlan { name: "trace".to_owned(), senders: 1, records_per_request: 5, requests_max: 1, pause: PAUSE };
    let history = History::default();
    Senders::start_spans(process.otlp_http, &plan, &history).join();
    assert_eq!(history.acknowledged_count(), 1, "{}", process.printed());
    let point = json!({ "asInt": 42, "timeUnixNano": start_time().0.to_string() });
    let metrics = json!([{ "name": "visitors", "gauge": { "dataPoints": [point] } }]);
    send_json(process, "/v1/metrics", &json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] }));
    history
}

#[track_caller]
fn shows_trace_and_gauge(process: &mut OutriggerProcess, trace: &History) {
    eventually(process, "shown the gauge", || {
        ask(process, "/api/v1/query?query=sum(visitors)")["data"]["result"][0]["value"][1] == "42"
    });
    let kept = check_kept(&trace.so_far(), &all_spans(process));
    assert!(kept.is_whole(), "{kept}\n{}", process.printed());
}

/// The number of parts of logs that have files on a machine's disk.
pub(super) fn local_parts(fleet: &Fleet, machine: &str) -> usize {
    let parts = fs::read_dir(fleet.data_dir(machine).join("logs/parts")).unwrap();
    parts.filter(|part| part.as_ref().unwrap().path().join("records.parquet").exists()).count()
}

mod suite_bucket {
    use super::*;

    #[test]
    #[ignore = "suite bucket"]
    fn a_collector_is_restored_from_its_parts_with_its_views() {
        let fleet = Fleet::new();
        let plan = hasty_plan(&fleet, "a");
        let owner = start(&plan);
        fleet.send(&owner, 3);
        let trace = send_trace_and_gauge(&owner);
        post(&owner, "/api/v1/views", &json!({ "name": "declined", "path": "/ui/logs?q=declined" }));
        stopped_cleanly(restart_and_clean_up(&fleet, owner, &plan, &newest_log_object(&fleet)));
        fleet.lose_disk("a");

        let mut owner = restored(&fleet);
        fleet.shows_all(&owner);
        shows_trace_and_gauge(&mut owner, &trace);
        eventually(&owner, "shown the view", || ask(&owner, "/api/v1/views")["views"][0]["name"] == "declined");
    }

    #[test]
    #[ignore = "suite bucket"]
    fn every_yes_is_found_once_after_kills_a_cut_link_and_a_lost_disk() {
        let fleet = Fleet::new();
        let plan = fleet.plan("a", WAIT_AND_CLEAN_UP).with_small_heads();
        let mut owner = start(&plan);
        for _ in 0..rounds(2, 30) {
            let load = fleet.load(&owner, u64::MAX, PAUSE);
            wait_for_yeses(&fleet, &owner);
            owner.kill().unwrap();
            load.stop();
            owner = start(&plan);
        }

        // The disk is lost with a request that cannot have reached the bucket.
        fleet.cut("a");
        let late = send_unpublished(&fleet, &owner);
        owner.kill().unwrap();
        late.stop();
        let owner = restored(&fleet);
        fleet.send(&owner, 2);
        fleet.shows_all(&owner);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn an_idle_collector_does_not_read_the_bucket() {
        let fleet = Fleet::new();
        let owner = fleet.start("a", WAIT);
        fleet.send(&owner, 1);
        let seen = |methods: &[&str]| {
            fleet
                .bucket
                .seen(&Requests::from_client("a"))
                .iter()
                .filter(|seen| methods.contains(&&*seen.method))
                .count()
        };
        let wait_for_heartbeat = || {
            let before = seen(&["PUT"]);
            std::thread::sleep(Duration::from_secs(5));
            eventually(&owner, "written a heartbeat", || seen(&["PUT"]) > before);
        };
        wait_for_heartbeat();
        let before = seen(&["GET", "LIST", "HEAD"]);
        wait_for_heartbeat();
        assert_eq!(seen(&["GET", "LIST", "HEAD"]), before, "{:?}", fleet.bucket.seen(&Requests::from_client("a")));
    }

    #[test]
    #[ignore = "suite bucket"]
    fn lost_replies_and_the_clean_up_of_old_objects_lose_and_double_nothing() {
        let fleet = Fleet::new();
        let plan = hasty_plan(&fleet, "a");
        let owner = start(&plan);
        let trace = send_trace_and_gauge(&owner);
        fleet.send(&owner, 2);
        let owner = restart_and_clean_up(&fleet, owner, &plan, &newest_log_object(&fleet));
        let load = fleet.load(&owner, u64::MAX, PAUSE);
        for lie in
            [Lie::LoseReply, Lie::Twice, Lie::Late, Lie::Refuse(503, "SlowDown"), Lie::Refuse(409, "OperationAborted")]
        {
            fleet.bucket.lie_to(Requests::from_client("a").method("PUT").about("collectors/").next(2), lie);
            wait_for_yeses(&fleet, &owner);
            fleet.bucket.apply_late();
        }
        let states = || fleet.bucket.keys("fleet/collectors/a/state/");
        let oldest = states().remove(0);
        eventually(&owner, "deleted an old state", || !states().contains(&oldest) && has_uploaded_logs(&fleet, "a"));
        owner.kill().unwrap();
        load.stop();
        // A start on an empty disk adopts too, but first watches the dead collector for a quarter of a minute.
        if !is_soak() {
            adopt_into(&fleet, "a", "second");
        }
        let mut second = start(&fleet.plan_on("second", "a", WAIT));
        fleet.shows_all(&second);
        shows_trace_and_gauge(&mut second, &trace);
        stopped_cleanly(second);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn a_request_that_is_repeated_gets_its_yes_only_from_the_bucket_and_is_stored_once() {
        let fleet = Fleet::new();
        let owner = fleet.start("a", WAIT);
        fleet.send(&owner, 1);
        let request = LogLoad::new("repeated", 1, start_time()).request(10);
        let send = || {
            let mut connection = HttpConnection::connect(owner.otlp_http, DEADLINE).unwrap();
            connection
                .request("POST", "/v1/logs", &[("content-type", "application/x-protobuf")], &request.body)
                .unwrap()
                .status
        };
        fleet.cut("a");
        assert_eq!([send(), send()], [503, 503]);
        fleet.repair("a");
        eventually(&owner, "said yes", || send() == 200);
        owner.kill().unwrap();
        let owner = restored(&fleet);
        eventually(&owner, "shown both requests once", || count(&owner, "") == 20);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn data_from_before_the_bucket_is_uploaded() {
        let fleet = Fleet::new();
        let alone = start(&fleet.machine("a"));
        fleet.send(&alone, 3);
        let trace = send_trace_and_gauge(&alone);
        stopped_cleanly(alone);
        let owner = fleet.start("a", WAIT);
        fleet.send(&owner, 1);
        stopped_cleanly(owner);

        // So is what it took in between two starts with the bucket.
        let alone = start(&fleet.machine("a"));
        fleet.send(&alone, 2);
        stopped_cleanly(alone);
        let owner = fleet.start("a", WAIT);
        fleet.send(&owner, 1);
        let mut owner = published_and_restored(&fleet, owner);
        fleet.shows_all(&owner);
        shows_trace_and_gauge(&mut owner, &trace);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn a_collector_works_while_the_bucket_is_away_and_publishes_all_when_it_is_back() {
        let fleet = Fleet::new();
        let plan = fleet.plan("a", "").with_small_heads();
        let owner = start(&plan);
        fleet.send(&owner, 2);
        fleet.cut("a");
        fleet.send(&owner, 2);
        eventually(&owner, "sealed", || local_parts(&fleet, "a") > 0);
        owner.kill().unwrap();
        let owner = start(&plan);
        fleet.send(&owner, 2);
        fleet.shows_all(&owner);
        fleet.repair("a");
        fleet.shows_all(&published_and_restored(&fleet, owner));
    }

    #[test]
    #[ignore = "suite bucket"]
    fn a_log_that_fills_while_the_bucket_is_silent_refuses_senders_until_it_is_published() {
        let fleet = Fleet::new();
        let mut plan = fleet.plan("a", "").with_small_heads();
        plan.collector_yaml.push_str("  wal: { segment_size: 1MiB, budget: 16MiB }\n");
        let owner = start(&plan);
        let mut number = 0;
        let mut send = || {
            number += 1;
            let body = json!({ "stringValue": format!("large {number}") });
            let record = json!({ "timeUnixNano": start_time().0.to_string(), "body": body });
            let request = json!({ "resourceLogs": [{ "scopeLogs": [{ "logRecords": [record] }] }] });
            // The log keeps a request as it arrived, so spaces fill it at little cost.
            let request = format!("{request}{}", " ".repeat(500_000));
            let mut connection = HttpConnection::connect(owner.otlp_http, DEADLINE).unwrap();
            connection
                .request("POST", "/v1/logs", &[("content-type", "application/json")], request.as_bytes())
                .unwrap()
                .status
        };
        fleet.bucket.lie_to(Requests::from_client("a"), Lie::Silent);
        let taken = (0..100).take_while(|_| send() == 200).count();
        assert!((10..40).contains(&taken), "{taken}\n{}", owner.printed());
        eventually(&owner, "sealed", || local_parts(&fleet, "a") > 0);
        assert_eq!(send(), 503, "a seal does not free what is unpublished");
        let metrics = testkit::http_client::get(owner.web, "/metrics", DEADLINE).unwrap().text();
        let used = metrics.lines().find_map(|line| line.strip_prefix("outrigger_wal_used_bytes ")).unwrap();
        assert!(used.parse::<usize>().unwrap() > taken * 500_000, "a seal has freed what is unpublished: {used}");
        fleet.repair("a");
        eventually(&owner, "taken a request again", || send() == 200);
        let owner = published_and_restored(&fleet, owner);
        eventually(&owner, "shown every record once", || count(&owner, "large") == taken + 1);
        fleet.bucket.lie_to(Requests::from_client("restored"), Lie::Silent);
        stopped_cleanly(owner);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn a_second_process_of_one_name_is_refused_and_one_that_lost_its_name_says_no_more_yes() {
        let fleet = Fleet::new();
        let first = fleet.start("a", WAIT);
        fleet.send(&first, 2);
        let trace = send_trace_and_gauge(&first);
        let second = hasty_plan(&fleet, "second");
        let said = ends_with_error(OutriggerProcess::start(&second).unwrap());
        assert!(said.contains("a is running and publishes to the bucket"), "{said}");
        fleet.send(&first, 1);
        let old = newest_log_object(&fleet);

        // The first does not learn that it was replaced until its link is back, when the log has long moved on.
        fleet.cut("a");
        adopt_into(&fleet, "a", "second");
        let mut second = restart_and_clean_up(&fleet, start(&second), &second, &old);
        let late = send_unpublished(&fleet, &first);
        fleet.repair("a");
        late.join();
        assert_ne!(fleet.history.so_far().last().unwrap().outcome, Outcome::Acknowledged);
        let said = ends_with_error(first);
        assert!(said.contains("another process has taken over the name a"), "{said}");
        let said = ends_with_error(OutriggerProcess::start(&fleet.plan("a", WAIT)).unwrap());
        assert!(said.contains("this data directory is older than what a has published"), "{said}");
        fleet.send(&second, 1);
        fleet.shows_all(&second);
        shows_trace_and_gauge(&mut second, &trace);
        stopped_cleanly(second);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn an_empty_disk_continues_from_the_bucket_under_the_old_name() {
        let fleet = Fleet::new();
        let owner = fleet.start("a", "");
        fleet.send(&owner, 3);
        let trace = send_trace_and_gauge(&owner);
        stopped_cleanly(owner);
        fleet.lose_disk("a");
        let mut owner = fleet.start("a", "");
        fleet.send(&owner, 1);
        fleet.shows_all(&owner);
        shows_trace_and_gauge(&mut owner, &trace);
        stopped_cleanly(owner);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn evicted_parts_are_searched_through_a_restart_and_data_fetch_brings_them_back() {
        let fleet = Fleet::new();
        let plan = fleet.plan("a", "local_size: 1B").with_small_heads();
        let owner = start(&plan);
        fleet.send(&owner, 5);
        eventually(&owner, "evicted a part", || has_uploaded_logs(&fleet, "a") && local_parts(&fleet, "a") == 0);
        fleet.shows_all(&owner);
        let backup = dir(&fleet, "backup");
        let url = format!("http://{}", owner.web);
        let backed_up = fleet.run(&["data", "backup", &backup, "--data-dir", &dir(&fleet, "a"), "--url", &url]);
        assert!(String::from_utf8_lossy(&backed_up.stderr).contains("only in the bucket"), "{backed_up:?}");
        printed(&fleet.run(&["data", "fetch", &backup, "--bucket", &fleet.url()]));
        fleet.shows_all(&start(&fleet.machine("backup")));
        owner.kill().unwrap();
        let owner = start(&plan);
        fleet.shows_all(&owner);
        stopped_cleanly(owner);

        let alone = fleet.machine("a");
        let said = ends_with_error(OutriggerProcess::start(&alone).unwrap());
        assert!(said.contains("outrigger data fetch"), "{said}");
        for command in ["check", "rebuild-index"] {
            let said = printed(&fleet.run(&["data", command, &dir(&fleet, "a")]));
            assert!(said.contains("only in the bucket"), "{said}");
        }
        printed(&fleet.run(&["data", "fetch", &dir(&fleet, "a"), "--bucket", &fleet.url()]));
        fleet.cut("a");
        let owner = start(&alone);
        fleet.shows_all(&owner);
        stopped_cleanly(owner);
    }
}
