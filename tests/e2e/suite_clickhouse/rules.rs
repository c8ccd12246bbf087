//! One collector evaluates rules for all, and what is saved at one holds on all.

use super::{Fleet, process_name};
use crate::calls::{ask, eventually, gauge, post, send_json};
use crate::endings::{start_ready, stopped_cleanly};
use crate::rules::incidents::send_failures;
use crate::rules::slos::{budgets, send_requests};
use crate::rules::webhook;
use serde_json::{Value, json};
use std::fs;
use std::sync::mpsc::Receiver;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::outrigger_process::OutriggerProcess;

const RULES: &str = "groups: [{ name: shop, interval: 1s, rules: [{ alert: QueueLong, expr: 'queue_length > 10' }] }]";
const EVALUATES: &str = "this collector now evaluates rules for all collectors";

fn firing(process: &OutriggerProcess) -> usize {
    let alerts = ask(process, "/api/v1/alerts")["data"]["alerts"].take();
    alerts.as_array().unwrap().iter().filter(|alert| alert["state"] == "firing").count()
}

/// Starts a collector with a webhook of its own, which shows who has sent a notification.
fn start_with_webhook(fleet: &Fleet, name: &str) -> (OutriggerProcess, Receiver<Value>) {
    let rules = fleet.dir.path().join(format!("rules-of-{name}.yml"));
    fs::write(&rules, RULES).unwrap();
    let (hook, heard) = webhook(0);
    let mut plan = fleet.plan(name);
    let settings = json!({ "files": [rules], "webhooks": [format!("http://{hook}/")] });
    plan.collector_yaml.push_str(&format!("  rules: {settings}\n"));
    (start_ready(&plan), heard)
}

/// The alerts that a webhook has got since the last call, such as `firing shop`.
fn notified(webhook: &Receiver<Value>) -> Vec<String> {
    let alerts = webhook.try_iter().flat_map(|told| told["alerts"].as_array().unwrap().clone());
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    alerts.map(|alert| format!("{} {}", text(&alert["status"]), text(&alert["labels"]["job"]))).collect()
}

#[test]
#[ignore = "suite clickhouse"]
fn a_dead_holder_of_the_rules_is_replaced_by_one_collector_that_keeps_the_silences() {
    let fleet = Fleet::for_three_shards();
    let (a, from_a) = start_with_webhook(&fleet, "a");
    eventually(&a, "taken the rules", || a.printed().contains(EVALUATES));
    let [(b, from_b), (c, from_c)] = ["b", "c"].map(|name| start_with_webhook(&fleet, name));
    let matchers = json!([{ "name": "job", "value": "silenced" }]);
    post(&b, "/api/v1/silences/add", &json!({ "matchers": matchers, "for": "1h", "reason": "known", "by": "mina" }));
    eventually(&a, "shown the silence", || ask(&a, "/api/v1/silences")["silences"][0]["reason"] == "known");
    let set_length = |service, length| send_json(&c, "/v1/metrics", &gauge("queue.length", service, length));
    // The silenced alert fires no later than the other.
    for service in ["silenced", "early"] {
        set_length(service, 17);
    }
    let mut told = Vec::new();
    eventually(&a, "notified", || {
        told.extend(notified(&from_a));
        !told.is_empty()
    });
    eventually(&b, "shown both alerts", || firing(&b) == 2);
    assert_eq!(told, ["firing early"]);

    assert!(notified(&from_a).iter().all(|told| told == "firing early"));
    assert_eq!([notified(&from_b), notified(&from_c)].concat(), [""; 0]);

    // An alert begins while no collector evaluates.
    a.kill().unwrap();
    set_length("late", 17);
    let mut told = [Vec::new(), Vec::new()];
    let mut has_heard = |wanted: &str| {
        for (told, webhook) in told.iter_mut().zip([&from_b, &from_c]) {
            told.extend(notified(webhook));
        }
        told.concat().iter().any(|told| told == wanted)
    };
    eventually(&b, "notified of the new alert", || has_heard("firing late"));
    // While a collector is missing, no alert resolves.
    let _back = fleet.start("a");
    set_length("late", 3);
    eventually(&b, "notified of its end", || has_heard("resolved late"));
    assert!(told.iter().any(Vec::is_empty), "both collectors have notified: {told:?}");
    // As after a restart, the alert that fired before may be sent again.
    let updates: Vec<String> = told.concat().into_iter().filter(|told| told != "firing early").collect();
    assert_eq!(updates, ["firing late", "resolved late"]);
}

#[test]
#[ignore = "suite clickhouse"]
fn with_a_dead_shard_new_alerts_on_metrics_fire_and_none_resolves() {
    let mut fleet = Fleet::for_three_shards();
    let (a, from_a) = start_with_webhook(&fleet, "a");
    send_json(&a, "/v1/metrics", &gauge("queue.length", "early", 17));
    eventually(&a, "notified", || notified(&from_a) == ["firing early"]);
    let stored = "SELECT count() FROM outrigger.metrics WHERE MetricName = 'queue_length'";
    eventually(&a, "stored the sample", || fleet.clickhouse.nodes[0].sql(stored).unwrap() == "1");
    fleet.clickhouse.nodes[1].kill();
    for (service, length) in [("early", 3), ("late", 17)] {
        send_json(&a, "/v1/metrics", &gauge("queue.length", service, length));
    }
    eventually(&a, "notified of the new alert", || notified(&from_a).iter().any(|told| told == "firing late"));
    assert_eq!(firing(&a), 2);
    fleet.clickhouse.nodes[1].run().unwrap();
    eventually(&a, "resolved the first alert", || firing(&a) == 1);
}

#[test]
#[ignore = "suite clickhouse"]
fn an_alert_is_notified_once_and_the_other_collector_takes_the_rules_over() {
    let fleet = Fleet::for_one_server();
    let (a, from_a) = start_with_webhook(&fleet, "a");
    eventually(&a, "taken the rules", || a.printed().contains(EVALUATES));
    let (b, from_b) = start_with_webhook(&fleet, "b");
    send_json(&b, "/v1/metrics", &gauge("queue.length", "shop", 17));
    let fired = from_a.recv_timeout(DEADLINE).unwrap();
    assert_eq!(fired["status"], "firing");
    for process in [&a, &b] {
        eventually(process, "shown the alert", || firing(process) == 1);
    }
    assert!(!b.printed().contains(EVALUATES) && from_b.try_recv().is_err(), "{}", b.printed());

    stopped_cleanly(a);
    eventually(&b, "taken the rules over", || b.printed().contains(EVALUATES));
    assert_eq!(firing(&b), 1);
    send_json(&b, "/v1/metrics", &gauge("queue.length", "shop", 3));
    // As after a restart, the alert may be sent again, but it is still the same alert.
    let mut told = std::iter::repeat_with(|| from_b.recv_timeout(DEADLINE).unwrap()).take(3);
    let ended = told.find(|told| told["status"] == "resolved").unwrap();
    assert_eq!(ended["alerts"][0]["startsAt"], fired["alerts"][0]["startsAt"]);
}

#[test]
#[ignore = "suite clickhouse"]
fn views_silences_and_rules_that_are_saved_at_one_collector_hold_on_all() {
    let fleet = Fleet::for_one_server();
    let a = fleet.start("a");
    let b = fleet.start("b");
    post(&a, "/api/v1/views", &json!({ "name": "first", "path": "/ui/logs?q=first" }));
    post(&b, "/api/v1/views", &json!({ "name": "second", "path": "/ui/logs?q=second" }));
    let matchers = json!([{ "name": "alertname", "value": "Fails" }]);
    post(&a, "/api/v1/silences/add", &json!({ "matchers": matchers, "for": "1h", "reason": "known", "by": "mina" }));
    let rule = json!({ "name": "Fails", "signal": "logs", "q": "declined", "above": 0, "window_minutes": 60 });
    post(&b, "/api/v1/rules/saved/add", &rule);
    let panel = json!({ "title": "Errors", "language": "logs", "kind": "volume", "query": "level:error" });
    for process in [&a, &b] {
        post(process, "/api/v1/dashboards/pin", &json!({ "name": "Shop", "panel": panel }));
    }
    post(&a, "/api/v1/exceptions/ignore", &json!({ "id": "00000000000000ab", "service": "pay", "title": "KeyError" }));
    for process in [&a, &b] {
        eventually(process, "shown all that was saved", || {
            ask(process, "/api/v1/views")["views"].as_array().unwrap().len() == 2
                && ask(process, "/api/v1/dashboards")["dashboards"][0]["panels"] == 2
                && ask(process, "/api/v1/exceptions?state=ignored")["absent"][0]["title"] == "KeyError"
                && ask(process, "/api/v1/silences")["silences"][0]["reason"] == "known"
                && ask(process, "/api/v1/rules/saved")["yaml"].to_string().contains("Fails")
        });
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn an_incident_has_one_timeline_on_all_collectors() {
    let fleet = Fleet::for_one_server();
    let [a, b] = ["a", "b"].map(|name| start_ready(&fleet.plan(name).with_fast_timers()));
    send_failures(&a, &["pay"]);
    for process in [&a, &b] {
        eventually(process, "shown the incident", || ask(process, "/api/v1/incidents")["open"] == 1);
    }
    let id = &ask(&a, "/api/v1/incidents")["incidents"][0]["id"];
    post(&a, "/api/v1/incidents/acknowledge", &json!({ "id": id, "by": "mina" }));
    post(&b, "/api/v1/incidents/note", &json!({ "id": id, "text": "rolling back" }));
    post(&a, "/api/v1/incidents/close", &json!({ "id": id }));
    for process in [&a, &b] {
        eventually(process, "shown the whole timeline", || {
            let list = ask(process, "/api/v1/incidents");
            let events = list["incidents"][0]["events"].as_array().unwrap();
            events.iter().map(|event| &event["kind"]).eq(["opened", "acknowledged", "note", "closed"])
        });
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn an_slo_counts_the_requests_of_all_collectors_and_burns_on_all() {
    let fleet = Fleet::for_one_server();
    let [a, b] = ["a", "b"].map(|name| {
        let mut plan = fleet.plan(name);
        plan.collector_yaml.push_str("  rules: { interval: 1s }\n");
        start_ready(&plan)
    });
    for (process, minutes, bad) in [(&a, 3_000, 0), (&b, 20, 0), (&a, 4, 0), (&a, 2, 60)] {
        send_requests(process, Duration::from_secs(minutes * 60), bad);
    }
    post(&b, "/api/v1/slos/add", &json!({ "service": "shop", "objective": 99, "latency": "300ms" }));
    for process in [&a, &b] {
        eventually(process, "shown the SLO", || {
            budgets(process) == json!(["shop-latency-300ms fast_burn 60/400 -1400"])
        });
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn a_collector_says_who_sends_its_alerts_and_that_its_rule_files_differ() {
    let fleet = Fleet::for_one_server();
    let always = "groups: [{ name: shop, interval: 1s, rules: [{ alert: Always, expr: 'vector(1)' }] }]";
    let start_with = |name: &str, rules: &str| {
        let mut plan = fleet.plan(name);
        fs::write(plan.work_dir.join("rules.yml"), rules).unwrap();
        plan.collector_yaml.push_str("  rules: { files: [rules.yml] }\n");
        start_ready(&plan)
    };
    let opened_alert = |process: &OutriggerProcess| {
        let listed = ask(process, "/api/v1/alerting")["alerts"][0]["id"].clone();
        ask(process, &format!("/api/v1/alerting?open={}", listed.as_str().unwrap_or_default()))["alerts"][0].clone()
    };
    let a = start_with("a", always);
    eventually(&a, "shown its deliveries", || opened_alert(&a)["deliveries"] == json!([]));
    let b = start_with("b", &always.replace("Always", "Never"));
    eventually(&b, "named the sender", || opened_alert(&b)["sent_by"] == process_name(&a));
    assert!(opened_alert(&b)["deliveries"].is_null() && opened_alert(&a)["sent_by"].is_null());
    let problems = |process| ask(process, "/api/v1/alerting")["problems"].to_string();
    eventually(&b, "warned", || {
        problems(&b).contains("differ") && b.printed().contains("this collector's rule files differ")
    });
    assert_eq!(problems(&a), "[]");
    fs::write(fleet.plan("b").work_dir.join("rules.yml"), always).unwrap();
    eventually(&b, "ended the warning", || problems(&b) == "[]");
}
