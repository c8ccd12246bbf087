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
    let mut alerts: Vec<String> = message["alerts"]
        .as_array()
        .unwrap()
        .iter()
        .map(|alert| format!("{} {}", alert["labels"]["over"], alert["status"]))
        .collect();
    alerts.sort();
    format!("{} {}: {}", message["groupLabels"]["alertname"], message["status"], alerts.join(", ")).replace('"', "")
}

fn plan(dir: &Path, rule_file: &str, mut rules: Value) -> ProcessPlan {
    fs::write(dir.join("rules.yml"), rule_file).unwrap();
    rules["files"] = json!([dir.join("rules.yml")]);
    ProcessPlan { collector_yaml: format!("  rules: {rules}\n"), ..ProcessPlan::in_dir(dir) }
}

#[test]
fn a_restart_repeats_neither_a_firing_alert_nor_its_end() {
    let dir = tempfile::tempdir().unwrap();
    let (hook, received) = webhook(0);
    let (chat, chatted) = webhook(0);
    let chats = json!([{ "format": "discord", "url": format!("http://{chat}") }]);
    let plan =
        plan(dir.path(), RULES, json!({ "webhooks": [format!("http://{hook}")], "chats": chats })).with_fast_timers();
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
    use std::collections::BTreeSet;

    /// With it the rules resend their alerts every two seconds. It also divides Outrigger's `repeat_interval`.
    const SPEEDUP: u32 = 30;

    /// Outrigger and an Alertmanager that it sends its alerts to, each with a webhook behind the same route.
    struct SideBySide {
        process: OutriggerProcess,
        _alertmanager: ExternalProcess,
        alertmanager_address: SocketAddr,
        ours: mpsc::Receiver<Value>,
        theirs: mpsc::Receiver<Value>,
        /// The fingerprints of the alerts whose end Alertmanager has sent.
        ended: BTreeSet<String>,
    }

    impl SideBySide {
        fn start(dir: &Path, rule_file: &str, mut route: Value, repeat_seconds: u32) -> SideBySide {
            route["repeat_interval"] = format!("{repeat_seconds}s").into();
            let (hook, ours) = webhook(0);
            let (other, theirs) = webhook(0);
            let receivers = json!([{ "name": "hook", "webhook_configs": [{ "url": format!("http://{other}") }] }]);
            let mut config = json!({ "route": route, "receivers": receivers });
            config["route"]["receiver"] = "hook".into();
            fs::write(dir.join("alertmanager.yml"), config.to_string()).unwrap();
            let (running, address) = alertmanager(dir);
            route["repeat_interval"] = format!("{}s", repeat_seconds * SPEEDUP).into();
            let rules = json!({
                "webhooks": [format!("http://{hook}")],
                "webhook_route": route,
                "alertmanagers": [format!("http://{address}")],
            });
            let plan = ProcessPlan { timer_speedup: SPEEDUP, ..plan(dir, rule_file, rules) };
            let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
            let ended = BTreeSet::new();
            SideBySide { process, _alertmanager: running, alertmanager_address: address, ours, theirs, ended }
        }

        /// Checks the next messages of both webhooks.
        #[track_caller]
        fn expect(&mut self, wanted: &[&str]) {
            let ours = next_messages(&self.ours, wanted.len());
            let mut theirs = next_messages(&self.theirs, wanted.len());
            for ((ours, theirs), wanted) in ours.iter().zip(&mut theirs).zip(wanted) {
                // Alertmanager repeats a resolution that was resent to it just before a message of its group.
                let alerts = theirs["alerts"].as_array_mut().unwrap();
                let count = alerts.len();
                alerts
                    .retain(|alert| alert["status"] == "firing" || self.ended.insert(alert["fingerprint"].to_string()));
                let common = (alerts.len() == count).then_some("commonLabels");
                assert_eq!([summary(ours), summary(theirs)], [*wanted; 2]);
                for key in ["version", "groupKey", "groupLabels", "truncatedAlerts"].into_iter().chain(common) {
                    assert_eq!(ours[key], theirs[key], "{key}");
                }
            }
        }

        /// When Alertmanager last received the one alert that fires.
        fn last_update(&self) -> Value {
            let mut alerts = get(self.alertmanager_address, "/api/v2/alerts", DEADLINE).unwrap().json().unwrap();
            alerts[0]["updatedAt"].take()
        }
    }

    fn next_messages(received: &mpsc::Receiver<Value>, count: usize) -> Vec<Value> {
        let mut messages: Vec<Value> = (0..count).map(|_| received.recv_timeout(DEADLINE).unwrap()).collect();
        messages.sort_by_key(summary);
        messages
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn a_webhook_gets_the_messages_that_alertmanager_sends_for_the_same_alerts() {
        let dir = tempfile::tempdir().unwrap();
        let route = json!({ "group_by": ["alertname"], "group_wait": "3s", "group_interval": "3s" });
        let mut both = SideBySide::start(dir.path(), RULES, route, 3_600);
        send(&both.process, 35);
        both.expect(&["Full firing: 30 firing", "Long firing: 10 firing, 20 firing"]);
        send(&both.process, 15);
        both.expect(&["Full resolved: 30 resolved", "Long firing: 10 firing, 20 resolved"]);
        // The rules resend all three every two seconds. Three resends outlast `group_interval`, so one that was passed on
        // would come before the last message.
        for _ in 0..3 {
            let before = both.last_update();
            eventually("the alert is resent", || both.last_update() != before);
        }
        send(&both.process, 0);
        both.expect(&["Long resolved: 10 resolved"]);
    }

    #[test]
    #[ignore = "suite prometheus"]
    fn reminders_come_as_from_alertmanager_and_do_not_wait_for_a_resend() {
        let dir = tempfile::tempdir().unwrap();
        // The rule is evaluated only once, so it never resends its alert.
        let rule = json!({ "alert": "Long", "expr": "vector(1)", "labels": { "over": "10" } });
        let rule_file = json!({ "groups": [{ "name": "shop", "interval": "1h", "rules": [rule] }] });
        let route = json!({ "group_by": ["alertname"], "group_wait": "1s", "group_interval": "1s" });
        let mut both = SideBySide::start(dir.path(), &rule_file.to_string(), route, 3);
        both.expect(&["Long firing: 10 firing"]);
        // Discard the reminders that came during a slow start.
        while both.ours.try_recv().is_ok() || both.theirs.try_recv().is_ok() {}
        let begun = Instant::now();
        for _ in 0..3 {
            assert_eq!(summary(&both.ours.recv_timeout(DEADLINE).unwrap()), "Long firing: 10 firing");
        }
        // Three reminders span two intervals, less the time that the first was under way. At one for each
        // `group_interval` they would take at most three seconds.
        assert!(begun.elapsed() >= Duration::from_secs(4), "the reminders are early: {:?}", begun.elapsed());
        // A busy machine slows both senders, so Alertmanager is the measure for lateness.
        let their_count = both.theirs.try_iter().count();
        assert!((1..=6).contains(&their_count), "Alertmanager has sent {their_count} reminders meanwhile");
    }
}
