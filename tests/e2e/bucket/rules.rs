//! One collector evaluates rules for all, and what is saved at one holds on all.

use super::answers::{gauge, post};
use super::{Fleet, ask, eventually, send_json, start};
use crate::endings::{PATIENCE, stopped_cleanly};
use crate::rules::webhook;
use serde_json::json;
use std::fs;
use testkit::outrigger_process::OutriggerProcess;

const RULES: &str = "groups: [{ name: shop, interval: 1s, rules: [{ alert: QueueLong, expr: 'queue_length > 10' }] }]";
const EVALUATES: &str = "this collector evaluates rules for all";

fn firing(process: &OutriggerProcess) -> usize {
    let alerts = ask(process, "/api/v1/alerts")["data"]["alerts"].take();
    alerts.as_array().unwrap().iter().filter(|alert| alert["state"] == "firing").count()
}

#[test]
fn an_alert_is_notified_once_and_the_other_collector_takes_the_rules_over() {
    let fleet = Fleet::new();
    let rules = fleet.dir.path().join("rules.yml");
    fs::write(&rules, RULES).unwrap();
    // A webhook each shows who has sent a notification.
    let start_with_webhook = |name| {
        let ((hook, heard), mut plan) = (webhook(0), fleet.plan(name, ""));
        let settings = json!({ "files": [rules], "webhooks": [format!("http://{hook}/")] });
        plan.collector_yaml.push_str(&format!("  rules: {settings}\n"));
        (start(&plan), heard)
    };
    let (a, from_a) = start_with_webhook("a");
    eventually(&a, "taken the rules", || a.printed().contains(EVALUATES));
    let ((b, from_b), reader) = (start_with_webhook("b"), fleet.start_reader("reader"));
    send_json(&b, "/v1/metrics", &gauge("queue.length", "shop", 17));
    let fired = from_a.recv_timeout(PATIENCE).unwrap();
    assert_eq!(fired["status"], "firing");
    for process in [&a, &b, &reader] {
        eventually(process, "shown the alert", || firing(process) == 1);
    }
    assert!(!b.printed().contains(EVALUATES) && from_b.try_recv().is_err(), "{}", b.printed());

    stopped_cleanly(a);
    eventually(&b, "taken the rules over", || b.printed().contains(EVALUATES));
    assert_eq!(firing(&b), 1);
    send_json(&b, "/v1/metrics", &gauge("queue.length", "shop", 3));
    // As after a restart, the alert may be sent again, but it is still the same alert.
    let mut told = std::iter::repeat_with(|| from_b.recv_timeout(PATIENCE).unwrap()).take(3);
    let ended = told.find(|told| told["status"] == "resolved").unwrap();
    assert_eq!(ended["alerts"][0]["startsAt"], fired["alerts"][0]["startsAt"]);
    eventually(&reader, "shown the end of the alert", || firing(&reader) == 0);
    stopped_cleanly(reader);
}

#[test]
fn views_silences_and_rules_that_are_saved_at_one_collector_hold_on_all() {
    let fleet = Fleet::new();
    let (a, b, reader) = (fleet.start("a", ""), fleet.start("b", ""), fleet.start_reader("reader"));
    post(&a, "/api/v1/views", &json!({ "name": "first", "path": "/ui/logs?q=first" }));
    post(&b, "/api/v1/views", &json!({ "name": "second", "path": "/ui/logs?q=second" }));
    let matchers = json!([{ "name": "alertname", "value": "Fails" }]);
    post(&a, "/api/v1/silences/add", &json!({ "matchers": matchers, "for": "1h", "reason": "known", "by": "mina" }));
    let rule = json!({ "name": "Fails", "signal": "logs", "q": "declined", "above": 0, "window_minutes": 60 });
    post(&b, "/api/v1/rules/saved/add", &rule);
    for process in [&a, &b, &reader] {
        eventually(process, "shown all that was saved", || {
            ask(process, "/api/v1/views")["views"].as_array().unwrap().len() == 2
                && ask(process, "/api/v1/silences")["silences"][0]["reason"] == "known"
                && ask(process, "/api/v1/rules/saved")["yaml"].to_string().contains("Fails")
        });
    }
}
