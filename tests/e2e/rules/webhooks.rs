//! What a webhook is told, and when: across restarts, and beside Debian's Alertmanager.

use super::*;

/// One alert for each threshold that the queue exceeds. The first two share their name.
const RULES: &str = r"
groups:
  - name: shop
    interval: 1s
    rules:
      - { alert: Long, expr: queue_length > 10, labels: { over: '10' } }
      - { alert: Long, expr: queue_length > 20, labels: { over: '20' } }
      - { alert: Full, expr: queue_length > 30, labels: { over: '30' } }
";

/// The group and status of a message, and the status of each of its alerts.
fn summary(message: &Value) -> String {
    let shown = |alert: &Value| format!("{} {}", alert["labels"]["over"], alert["status"]);
    let mut alerts: Vec<String> = message["alerts"].as_array().unwrap().iter().map(shown).collect();
    alerts.sort();
    format!("{} {}: {}", message["groupLabels"]["alertname"], message["status"], alerts.join(", ")).replace('"', "")
}

fn plan(dir: &Path, mut rules: Value) -> ProcessPlan {
    fs::write(dir.join("rules.yml"), RULES).unwrap();
    rules["files"] = json!([dir.join("rules.yml")]);
    ProcessPlan { collector_yaml: format!("  rules: {rules}\n"), ..ProcessPlan::in_dir(dir) }
}

#[test]
fn a_restart_repeats_neither_a_firing_alert_nor_its_end() {
    let dir = tempfile::tempdir().unwrap();
    let ((hook, received), (chat, chatted)) = (webhook(0), webhook(0));
    let chats = json!([{ "format": "discord", "url": format!("http://{chat}") }]);
    let plan = plan(dir.path(), json!({ "webhooks": [format!("http://{hook}")], "chats": chats }));
    for (length, wanted) in [
        (15, "Long firing: 10 firing"),
        (25, "Long firing: 10 firing, 20 firing"),
        (15, "Long firing: 10 firing, 20 resolved"),
        (0, "Long resolved: 10 resolved"),
        (15, "Long firing: 10 firing"),
    ] {
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        let is_evaluated =
            || get(process.web, "/api/v1/rules", DEADLINE).unwrap().text().matches(r#""health":"ok""#).count() == 3;
        eventually("the rules have run", || is_evaluated().then_some(()));
        send(&process, length);
        assert_eq!(summary(&received.recv_timeout(DEADLINE).unwrap()), wanted);
        chatted.recv_timeout(DEADLINE).unwrap();
        assert!(process.terminate(DEADLINE).unwrap().success());
        assert_eq!((received.try_recv().ok(), chatted.try_recv().ok()), (None, None));
    }
}

mod suite_prometheus {
    use super::*;

    #[test]
    fn a_webhook_gets_the_messages_that_alertmanager_sends_for_the_same_alerts() {
        let dir = tempfile::tempdir().unwrap();
        let ((own, ours), (other, theirs)) = (webhook(0), webhook(0));
        let route =
            json!({ "group_by": ["alertname"], "group_wait": "3s", "group_interval": "3s", "repeat_interval": "90s" });
        let receivers = json!([{ "name": "hook", "webhook_configs": [{ "url": format!("http://{other}") }] }]);
        let mut config = json!({ "route": route, "receivers": receivers });
        config["route"]["receiver"] = "hook".into();
        fs::write(dir.path().join("alertmanager.yml"), config.to_string()).unwrap();
        let (_manager, manager) = alertmanager(dir.path());
        let rules = json!({ "webhooks": [format!("http://{own}")], "webhook_route": route, "alertmanagers": [format!("http://{manager}")] });
        let process = OutriggerProcess::start_accepting(&plan(dir.path(), rules), DEADLINE).unwrap();
        let mut ended = std::collections::BTreeSet::new();
        let mut expect = |wanted: &[&str]| {
            let [ours, mut theirs] = [&ours, &theirs].map(|received| {
                let mut messages: Vec<Value> =
                    wanted.iter().map(|_| received.recv_timeout(DEADLINE).unwrap()).collect();
                messages.sort_by_key(summary);
                messages
            });
            for ((ours, theirs), wanted) in ours.iter().zip(&mut theirs).zip(wanted) {
                // Alertmanager repeats a resolution that was resent to it just before a message of its group.
                let alerts = theirs["alerts"].as_array_mut().unwrap();
                let count = alerts.len();
                alerts.retain(|alert| alert["status"] == "firing" || ended.insert(alert["fingerprint"].to_string()));
                let common = (alerts.len() == count).then_some("commonLabels");
                assert_eq!([summary(ours), summary(theirs)], [*wanted; 2]);
                for key in ["version", "groupKey", "groupLabels", "truncatedAlerts"].into_iter().chain(common) {
                    assert_eq!(ours[key], theirs[key], "{key}");
                }
            }
        };
        send(&process, 35);
        expect(&["Full firing: 30 firing", "Long firing: 10 firing, 20 firing"]);
        send(&process, 15);
        expect(&["Full resolved: 30 resolved", "Long firing: 10 firing, 20 resolved"]);
        // The rules resend all three after a minute, which neither passes on. The reminder comes later.
        let begun = Instant::now();
        assert_eq!((ours.recv_timeout(Duration::from_secs(80)).ok(), theirs.try_recv().ok()), (None, None));
        expect(&["Long firing: 10 firing"]);
        assert!(begun.elapsed() < Duration::from_secs(110), "{:?}", begun.elapsed());
        send(&process, 0);
        expect(&["Long resolved: 10 resolved"]);
    }
}
