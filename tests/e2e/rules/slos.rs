//! SLOs of the configuration and of the API: their budgets, their alerts and their rules.

use super::silences::{call, command, each, plan, read, wait_for};
use super::webhook;
use crate::calls::send_json;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::Command;
use std::time::{Duration, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, binary_path};

const HOUR: Duration = Duration::from_secs(3_600);

/// Sends 100 requests to `shop` that ended this long ago. The first `bad` of them fail, and take 310 ms instead of 290 ms.
/// Each makes a call that fails, which is no request.
pub(crate) fn send_requests(process: &OutriggerProcess, ago: Duration, bad: u64) {
    let end = UNIX_EPOCH.elapsed().unwrap() - ago;
    let mut spans = Vec::new();
    for number in 0..100 {
        let start = end - Duration::from_millis(if number < bad { 310 } else { 290 });
        let request = json!({
            "traceId": format!("{:016x}{number:016x}", end.as_micros()), "spanId": "0000000000000001",
            "name": "POST /orders", "kind": 2, "status": { "code": if number < bad { 2 } else { 0 } },
            "startTimeUnixNano": start.as_nanos().to_string(), "endTimeUnixNano": end.as_nanos().to_string(),
        });
        let mut call = request.clone();
        call["parentSpanId"] = call["spanId"].take();
        call["spanId"] = json!("0000000000000002");
        call["kind"] = json!(3);
        call["status"] = json!({ "code": 2 });
        spans.extend([request, call]);
    }
    let resource = json!({ "attributes": [{ "key": "service.name", "value": { "stringValue": "shop" } }] });
    let body = json!({ "resourceSpans": [{ "resource": resource, "scopeSpans": [{ "spans": spans }] }] });
    send_json(process, "/v1/traces", &body);
}

/// Each SLO as `NAME STATE BAD/REQUESTS REMAINING`.
pub(crate) fn budgets(process: &OutriggerProcess) -> Value {
    each(&read(process.web, "/api/v1/slos")["slos"], |slo| {
        let figure = |name: &str| slo["budget"][name].as_f64().map_or("-".to_owned(), |value| format!("{value:.0}"));
        let [name, state] = ["name", "state"].map(|key| slo[key].as_str().unwrap());
        format!("{name} {state} {}/{} {}", figure("bad_requests"), figure("requests"), figure("remaining"))
    })
}

#[test]
fn slos_count_stored_requests_alert_on_an_outage_and_survive_a_kill() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let mut plan = plan(dir.path(), json!({ "webhooks": [format!("http://{hook}")], "notify_incidents": false }));
    plan.collector_yaml.push_str("  slos: [{ service: shop, objective: 99 }, { service: idle, objective: 99.9 }]\n");
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    for (ago, bad) in [(10 * 24 * HOUR, 1), (5 * HOUR, 0), (HOUR / 2, 0), (HOUR / 15, 0)] {
        send_requests(&process, ago, bad);
    }
    let name = command(&process, &["slo", "add", "shop", "99.5", "--route", "POST /orders", "--latency", "300ms"]);
    assert_eq!(name, "shop-post-orders-latency-300ms");
    let idle = "idle-availability no_requests -/- -";
    wait_for(&json!([idle, "shop-availability ok 1/400 75", format!("{name} ok 1/400 50")]), || budgets(&process));
    assert!(command(&process, &["slo", "list"]).contains("only since"));
    let chart = read(process.web, "/api/v1/slos/budget?name=shop-availability");
    let remaining = chart["remaining"].as_array().unwrap();
    assert_eq!([&remaining[0], &remaining[1], remaining.last().unwrap()], [100.0, 75.0, 75.0]);

    // The saved SLO and the configured one are evaluated by different threads.
    send_requests(&process, HOUR / 30, 100);
    let mut paged = BTreeSet::new();
    while paged.len() < 2 {
        let message = received.recv_timeout(DEADLINE).unwrap();
        let pages = message["alerts"].as_array().unwrap().iter().filter(|it| it["labels"]["severity"] == "critical");
        paged.extend(pages.map(|alert| alert["labels"]["slo"].to_string()));
    }
    process.kill().unwrap();

    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let burning = json!([idle, "shop-availability fast_burn 101/500 -1920", format!("{name} fast_burn 101/500 -3940")]);
    wait_for(&burning, || budgets(&process));
    assert_eq!(read(process.web, "/api/v1/slos")["slos"][0]["name"], name, "the worst comes first");
    let exported = dir.path().join("exported.yml");
    std::fs::write(&exported, command(&process, &["slo", "rules"])).unwrap();
    let checked = Command::new(binary_path()).arg("check").arg(&exported).output().unwrap();
    assert!(String::from_utf8_lossy(&checked.stdout).contains("valid rules: 39"), "{checked:?}");

    assert_eq!(call(process.web, None, "/api/v1/slos/remove", &json!({ "name": "shop-availability" })).0, 400);
    command(&process, &["slo", "remove", &name]);
    let mut alerts = std::iter::repeat_with(|| received.recv_timeout(DEADLINE).unwrap())
        .flat_map(|message| message["alerts"].as_array().unwrap().clone());
    assert_eq!(alerts.find(|alert| alert["status"] == "resolved").unwrap()["labels"]["slo"], name);
}
