//! Incidents reach a receiver without any rule.

use super::silences::{command, read};
use super::*;

/// Sends a request a second of each service for the last ten minutes. Those of the last two fail.
pub(crate) fn send_failures(process: &OutriggerProcess, services: &[&str]) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let export = |(number, service): (u64, &&str)| {
        let span = |ago: u64| {
            let start = (now - Duration::from_secs(ago)).as_nanos();
            json!({ "traceId": format!("{:032x}", number * 1_000 + ago), "spanId": format!("{ago:016x}"), "name": "POST /", "kind": 2,
                    "startTimeUnixNano": start.to_string(), "endTimeUnixNano": (start + 5_000_000).to_string(),
                    "status": { "code": if ago <= 120 { 2 } else { 0 } } })
        };
        let attributes = json!([{ "key": "service.name", "value": { "stringValue": service } }]);
        json!({ "resource": { "attributes": attributes }, "scopeSpans": [{ "spans": (1..=600).map(span).collect::<Value>() }] })
    };
    let body = json!({ "resourceSpans": (0..).zip(services).map(export).collect::<Value>() }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response = connection.request("POST", "/v1/traces", &[("content-type", "application/json")], body.as_bytes());
    assert_eq!(response.unwrap().status, 200);
}

fn open_incidents(process: &OutriggerProcess) -> Vec<Value> {
    let found = read(process.web, "/api/v1/findings");
    found["incidents"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|incident| incident["is_open"] == true)
        .map(|incident| incident["id"].clone())
        .collect()
}

/// The service and the state of each incident in the history, sorted.
fn listed_states(process: &OutriggerProcess) -> Vec<String> {
    let list = read(process.web, "/api/v1/incidents");
    let describe = |incident: &Value| {
        let silenced = if incident["silence"].is_null() { "" } else { " silenced" };
        format!("{} {}{silenced}", incident["service"].as_str().unwrap(), incident["state"].as_str().unwrap())
    };
    let mut states: Vec<String> = list["incidents"].as_array().unwrap().iter().map(describe).collect();
    states.sort();
    states
}

#[test]
fn an_incident_is_sent_once_unless_it_is_silenced_survives_a_kill_and_is_resolved() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let collector_yaml = format!("  rules: {}\n", json!({ "webhooks": [format!("http://{hook}")] }));
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) }.with_fast_timers();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    command(
        &process,
        &["silence", "add", "Incident", "service=mail", "--for", "1h", "--reason", "known", "--by", "mina"],
    );
    send_failures(&process, &["mail", "pay"]);

    let message = received.recv_timeout(DEADLINE).unwrap();
    let [alert] = &message["alerts"].as_array().unwrap()[..] else { panic!("{message:#}") };
    let labels = &alert["labels"];
    let link = alert["generatorURL"].as_str().unwrap();
    assert_eq!(json!([alert["status"], labels["service"], labels["severity"]]), json!(["firing", "pay", "critical"]));
    assert_eq!(alert["annotations"]["summary"], "pay: 100% errors in POST /");
    assert!(link.starts_with(&format!("http://{}/ui/incident/pay?", process.web)), "{link}");
    let open = open_incidents(&process);
    assert!(open.len() == 2 && open.contains(&labels["incident"]), "{open:?}");

    let id = labels["incident"].as_str().unwrap();
    command(&process, &["incident", "ack", id, "--by", "mina"]);
    command(&process, &["incident", "note", id, "rolling back", "--by", "jun"]);

    process.kill().unwrap();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    eventually("the incidents are still open", || (open_incidents(&process) == open).then_some(()));
    assert_eq!(listed_states(&process), ["mail open silenced", "pay acknowledged"]);
    // The receiver knows of this incident, so it hears of its end despite a silence.
    command(&process, &["incident", "silence", id, "--for", "1h", "--reason", "known", "--by", "mina"]);
    command(&process, &["incident", "close", id, "--by", "mina"]);
    // The kill may have come before the first message was noted as sent.
    let resolved = std::iter::repeat_with(|| received.recv_timeout(DEADLINE).unwrap())
        .take(2)
        .find(|alert| alert["status"] == "resolved");
    let resolved = &resolved.unwrap()["alerts"][0];
    assert_eq!(resolved["labels"], *labels);
    assert_eq!(resolved["annotations"]["summary"], "pay: 100% errors in POST / (closed without a recovery)");
    assert_eq!(open_incidents(&process).len(), 1);
    assert_eq!(read(process.web, "/api/v1/alerting")["open_incidents"], 1);
    assert_eq!(listed_states(&process), ["mail open silenced", "pay closed"]);
    let shown = command(&process, &["incident", "list", id]);
    for line in ["acknowledged by mina\n", "note by jun\n    rolling back\n", "closed by mina"] {
        assert!(shown.contains(line), "{shown}");
    }
}

/// Sends StatefulSets that have restarted every minute for the last 20, each with its namespace and name.
fn send_crash_loops(process: &OutriggerProcess, workloads: &[(&str, String)]) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    let attribute = |key: &str, value: &str| json!({ "key": key, "value": { "stringValue": value } });
    let mut desired = Vec::new();
    let mut restarts = Vec::new();
    for (namespace, name) in workloads {
        let of_set = [attribute("namespace", namespace), attribute("statefulset", name)];
        let of_pod = [of_set[0].clone(), attribute("pod", &format!("{name}-0")), attribute("container", "app")];
        for minute in 0..=20 {
            let nanos = (now - Duration::from_secs(60 * (20 - minute))).as_nanos().to_string();
            desired.push(json!({ "timeUnixNano": nanos, "asInt": "1", "attributes": of_set }));
            restarts.push(json!({ "timeUnixNano": nanos, "asInt": minute.to_string(), "attributes": of_pod }));
        }
    }
    let metrics = [("kube_statefulset_replicas", desired), ("kube_pod_container_status_restarts_total", restarts)]
        .map(|(name, points)| json!({ "name": name, "gauge": { "dataPoints": points } }));
    let body = json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] }).to_string();
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    let response =
        connection.request("POST", "/v1/metrics", &[("content-type", "application/json")], body.as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text());
}

#[test]
fn a_crash_loop_in_production_is_sent_while_more_than_a_hundred_in_dev_are_open() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let collector_yaml = format!("  rules: {{ webhooks: [\"http://{hook}\"] }}\n");
    let plan = ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(dir.path()) }.with_fast_timers();
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let mut firing = std::collections::BTreeSet::new();
    let in_dev = Vec::from_iter((0..120).map(|number| ("dev", format!("app{number}"))));
    for (workloads, count) in [(in_dev, 120), (vec![("production", "payment".to_owned())], 121)] {
        send_crash_loops(&process, &workloads);
        while firing.len() < count {
            for alert in received.recv_timeout(DEADLINE).unwrap()["alerts"].as_array().unwrap() {
                assert_eq!(alert["status"], "firing", "{alert}");
                firing.insert(alert["labels"]["service"].as_str().unwrap().to_owned());
            }
        }
    }
    assert!(firing.contains("payment"), "{firing:?}");
}
