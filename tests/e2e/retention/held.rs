//! No start deletes data: not one without the configuration, not one on a backup, and not one with a wrong clock.

use crate::calls::{ask, logs_at, now_ns, post, resource, send_json};
use crate::endings::start_ready;
use serde_json::json;
use std::process::Command;
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};

const DAY_NS: u128 = 86_400_000_000_000;
const A_YEAR: &str = "  logs: { retention: 1y }\n  metrics: { retention: 1y }\n";

fn plan(dir: &tempfile::TempDir, collector_yaml: &str) -> ProcessPlan {
    ProcessPlan { collector_yaml: collector_yaml.to_owned(), timer_speedup: 100, ..ProcessPlan::in_dir(dir.path()) }
}

/// Stores a record and a sample of each age in days, in parts. Returns the directory of the backup that seals them.
fn store(process: &OutriggerProcess, ages: &[u128]) -> String {
    for age in ages {
        let time = now_ns() - age * DAY_NS;
        send_json(process, "/v1/logs", &logs_at([(time, "kept")]));
        let metric =
            json!({ "name": "kept", "gauge": { "dataPoints": [{ "timeUnixNano": time.to_string(), "asInt": "1" }] } });
        let metrics = json!([{ "resource": resource("shop"), "scopeMetrics": [{ "metrics": [metric] }] }]);
        send_json(process, "/v1/metrics", &json!({ "resourceMetrics": metrics }));
    }
    post(process, "/api/v1/backup", &json!({}))["directory"].as_str().unwrap().to_owned()
}

/// The number of those records, and of those samples.
fn stored(process: &OutriggerProcess) -> (usize, usize) {
    let logs = ask(process, "/api/v1/logs/search?since=1000d&q=kept");
    let samples = ask(process, "/api/v1/query?query=kept%5B1000d%5D");
    (logs["records"].as_array().unwrap().len(), samples["data"]["result"][0]["values"].as_array().map_or(0, Vec::len))
}

/// Starts a process, and stops it once maintenance has run a few rounds. Returns what it printed.
fn run_for_a_while(plan: &ProcessPlan) -> String {
    let process = start_ready(&ProcessPlan {
        collector_yaml: format!("{}  traces: {{ head_age: 1s }}\n", plan.collector_yaml),
        ..plan.clone()
    });
    let earlier = process.printed().matches("written to parts signal=spans").count();
    let now = now_ns().to_string();
    let span = json!({ "name": "tick", "traceId": format!("{now:0>32}"), "spanId": "00f067aa0ba902b7", "startTimeUnixNano": now, "endTimeUnixNano": now });
    send_json(&process, "/v1/traces", &json!({ "resourceSpans": [{ "scopeSpans": [{ "spans": [span] }] }] }));
    testkit::eventually("maintenance has sealed", || {
        process.printed().matches("written to parts signal=spans").count() > earlier
    });
    let printed = process.printed();
    assert!(process.terminate(DEADLINE).unwrap().success());
    printed
}

fn command(process: &OutriggerProcess, words: &[&str]) -> String {
    let output =
        Command::new(binary_path()).args(words).args(["--url", &format!("http://{}", process.web)]).output().unwrap();
    String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
}

#[track_caller]
fn wait_for(process: &OutriggerProcess, wanted: (usize, usize)) {
    testkit::eventually("the data has expired", || {
        let found = stored(process);
        if found == wanted { Ok(()) } else { Err(format!("{found:?}\n{}", process.printed())) }
    });
}

#[test]
fn a_directory_and_its_backup_remember_the_retention_until_a_setting_shortens_it() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&plan(&dir, A_YEAR));
    // Only the memory protects the younger one, which is not far older than the default.
    let backup = store(&process, &[100, 31]);
    process.kill().unwrap();

    let unset = plan(&dir, "");
    for data_dir in [unset.data_dir.clone(), unset.data_dir.join(backup)] {
        let unset = ProcessPlan { data_dir, ..unset.clone() };
        let printed = run_for_a_while(&unset);
        let process = start_ready(&unset);
        assert_eq!(stored(&process), (2, 2));
        assert!(printed.contains("Retention: logs are kept for 365d, as the data directory remembers"), "{printed}");
        assert_eq!(ask(&process, "/api/v1/expiry"), json!({ "held": [] }));
    }

    let process = start_ready(&plan(&dir, "  logs: { retention: 40d }\n"));
    wait_for(&process, (1, 2));
    let printed = process.printed();
    assert!(printed.contains("Retention: the configured retention removes up to"), "{printed}");
    assert!(!printed.contains("of metrics from"), "{printed}");
}

#[test]
fn remembered_rules_go_on_keeping_their_records() {
    let dir = tempfile::tempdir().unwrap();
    let rules = "  logs: { retention_rules: [{ services: [shop], retention: 1y }] }\n";
    let process = start_ready(&plan(&dir, rules));
    send_json(&process, "/v1/logs", &logs_at([(now_ns() - 100 * DAY_NS, "kept")]));
    store(&process, &[1]);
    process.kill().unwrap();
    run_for_a_while(&plan(&dir, "  logs: { retention: 7d }\n"));
    assert_eq!(stored(&start_ready(&plan(&dir, ""))), (2, 1));
    wait_for(&start_ready(&plan(&dir, "  logs: { retention_rules: [] }\n")), (1, 1));
}

#[test]
fn records_that_are_still_in_memory_are_listed_before_they_are_removed() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&plan(&dir, "  logs: { retention: 1y, head_age: 1d }\n"));
    send_json(&process, "/v1/logs", &logs_at([(now_ns() - 100 * DAY_NS, "kept")]));
    process.kill().unwrap();
    let unset = plan(&dir, "  logs: { head_age: 1d }\n");
    std::fs::remove_file(unset.data_dir.join("retention")).unwrap();

    let process = start_ready(&unset);
    let listed = command(&process, &["data", "confirm-expiry"]);
    assert!(listed.contains("of logs from"), "{listed}");
    process.kill().unwrap();

    let process = start_ready(&plan(&dir, "  logs: { retention: 50d, head_age: 1d }\n"));
    testkit::eventually("the removal is logged", || process.printed().contains("the configured retention removes"));
}

#[test]
fn a_directory_that_remembers_nothing_keeps_old_data_until_a_setting_or_a_command_confirms() {
    let dir = tempfile::tempdir().unwrap();
    let process = start_ready(&plan(&dir, A_YEAR));
    store(&process, &[100, 1]);
    process.kill().unwrap();
    let unset = plan(&dir, "");
    basics::ignore_error(std::fs::remove_file(unset.data_dir.join("retention")), "this is what an upgrade finds");

    let printed = run_for_a_while(&unset);
    let process = start_ready(&unset);
    assert_eq!(stored(&process), (2, 2));
    assert!(printed.contains("WARN") && printed.contains("far older than the default; set the retention"), "{printed}");
    assert!(command(&process, &["doctor"]).contains("far older than the default"));
    assert!(command(&process, &["data", "confirm-expiry"]).contains("nothing was removed; add --yes"));
    process.kill().unwrap();

    let process = start_ready(&plan(&dir, "  metrics: { retention: 30d }\n"));
    wait_for(&process, (2, 1));
    assert!(command(&process, &["data", "confirm-expiry", "--yes"]).contains("of logs from"));
    wait_for(&process, (1, 1));
    assert!(command(&process, &["data", "confirm-expiry"]).contains("no data is kept beyond its retention"));
}

mod suite_faults {
    use super::*;
    use testkit::http_client::{HttpConnection, get};
    use tests::environment::faketime_library;

    fn ahead(days: u32, plan: ProcessPlan) -> ProcessPlan {
        let preload = format!("LD_PRELOAD={}", faketime_library().display());
        let wrapper = ["env", &format!("FAKETIME=+{days}d"), "FAKETIME_DONT_FAKE_MONOTONIC=1", &preload];
        ProcessPlan { wrapper: wrapper.map(str::to_owned).into(), ..plan }
    }

    fn add_dead_letter(process: &OutriggerProcess, topic: &str, settings: &str) {
        let mut queue = HttpConnection::connect(process.queue_http(), DEADLINE).unwrap();
        let mut call = |method: &str, path: &str, body: &str| {
            let path = format!("/api/v1/queue/topics/{topic}/{path}");
            queue.request(method, &path, &[], body.as_bytes()).unwrap().json().unwrap()
        };
        call("PUT", "subscriptions/billing", settings);
        call("POST", "messages", "order");
        let receipt = call("POST", "subscriptions/billing/pull", "{}")["messages"][0]["receipt"].clone();
        let settled = call(
            "POST",
            "subscriptions/billing/settle",
            &json!([{ "receipt": receipt, "action": "reject" }]).to_string(),
        );
        assert_eq!(settled["results"][0]["result"], "done");
    }

    /// Waits for a pass of the queue's maintenance, which drops a dead letter beyond its size limit.
    fn dead_letters_after_maintenance(process: &OutriggerProcess) -> u64 {
        let dead_letters = |topic: &str| {
            let path = format!("/api/v1/queue/topics/{topic}/subscriptions/billing");
            get(process.queue_http(), &path, DEADLINE).unwrap().json().unwrap()["dead_letters"].as_u64().unwrap()
        };
        add_dead_letter(process, "probe", r#"{"dead_letter_max_bytes": 1}"#);
        testkit::eventually("maintenance has run", || dead_letters("probe") == 0);
        dead_letters("orders")
    }

    #[test]
    #[ignore = "suite faults"]
    fn starts_with_the_clock_a_year_ahead_delete_nothing_until_a_command_confirms() {
        let dir = tempfile::tempdir().unwrap();
        // With rules, merges remove records too.
        let right = plan(&dir, "  logs: { retention_rules: [{ services: [audit], retention: 2y }] }\n");
        let process = start_ready(&right);
        store(&process, &[7, 1]);
        add_dead_letter(&process, "orders", "{}");
        assert!(process.terminate(DEADLINE).unwrap().success());

        // Earlier builds did not write this file.
        std::fs::remove_file(dir.path().join("data/queue/expiry-clock")).unwrap();

        let wrong = ahead(365, right.clone());
        for plan in [&wrong, &wrong, &right, &wrong] {
            let process = start_ready(plan);
            assert_eq!((dead_letters_after_maintenance(&process), stored(&process)), (1, (2, 2)));
            assert!(process.terminate(DEADLINE).unwrap().success());
        }

        let process = start_ready(&wrong);
        let printed = process.printed();
        assert!(printed.contains("because the clock has jumped by 365d"), "{printed}");
        assert!(
            get(process.web, "/metrics", DEADLINE)
                .unwrap()
                .text()
                .contains("outrigger_expiry_held_bytes{signal=\"logs\"}")
        );
        command(&process, &["data", "confirm-expiry", "--yes"]);
        wait_for(&process, (0, 0));
    }
}
