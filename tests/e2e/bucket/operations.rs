//! What an operator sees of a bucket: its dashboard, warnings about settings that differ, and documents of an earlier version.

use super::queries::post;
use super::{Fleet, ask, eventually, start};
use crate::dashboards::{BUCKET_ROW, evaluate, panel_queries};
use crate::endings::stopped_cleanly;
use serde_json::{Value, json};
use std::fs;
use testkit::outrigger_process::OutriggerProcess;
use tests::environment::repository;
use tests::prometheus::Prometheus;

const RULES: &str = "groups: [{ name: shop, interval: 1s, rules: [{ alert: Always, expr: 'vector(1)' }] }]";

fn start_with_rules(fleet: &Fleet, name: &str, rules: &str) -> OutriggerProcess {
    let mut plan = fleet.plan(name, "");
    fs::write(plan.work_dir.join("rules.yml"), rules).unwrap();
    plan.collector_yaml.push_str("  rules: { files: [rules.yml] }\n");
    start(&plan)
}

/// The first alert, as the web UI gets it when it is opened.
fn opened_alert(process: &OutriggerProcess) -> Value {
    let listed = ask(process, "/api/v1/alerting")["alerts"][0]["id"].clone();
    ask(process, &format!("/api/v1/alerting?open={}", listed.as_str().unwrap_or_default()))["alerts"][0].clone()
}

mod suite_bucket {
    use super::*;

    #[test]
    fn a_collector_says_who_sends_its_alerts_and_that_its_rule_files_differ_and_fills_its_dashboard() {
        let fleet = Fleet::new();
        let a = start_with_rules(&fleet, "a", RULES);
        eventually(&a, "shown its deliveries", || opened_alert(&a)["deliveries"] == json!([]));
        let b = start_with_rules(&fleet, "b", &RULES.replace("Always", "Never"));
        eventually(&b, "named the sender", || opened_alert(&b)["sent_by"] == "a");
        assert!(opened_alert(&b)["deliveries"].is_null() && opened_alert(&a)["sent_by"].is_null());
        let problems = |process| ask(process, "/api/v1/alerting")["problems"].to_string();
        eventually(&b, "warned", || {
            problems(&b).contains("differ") && b.printed().contains("this collector's rule files differ")
        });
        assert_eq!(problems(&a), "[]");
        fs::write(fleet.machine("b").work_dir.join("rules.yml"), RULES).unwrap();

        let mut panels = panel_queries(&repository().join("dashboards/collector.json"));
        panels.retain(|query| query.row == BUCKET_ROW);
        assert!(panels.len() >= 6);
        panels.iter().for_each(|query| drop(evaluate(&Prometheus::at(b.web, Some("_self")), query)));
        eventually(&b, "ended the warning", || problems(&b) == "[]");
    }

    #[test]
    fn an_adoption_that_would_expire_data_earlier_must_be_forced() {
        let fleet = Fleet::new();
        let mut plan = fleet.plan("a", "");
        plan.collector_yaml.push_str("  traces: { retention_rules: [{ tenants: [bank], retention: 400d }] }\n");
        let (old, host) = (start(&plan), fleet.start("b", ""));
        eventually(&old, "published", || old.printed().contains("publishing to the bucket"));
        assert!(old.printed().contains("name in bucket   a "), "{}", old.printed());
        stopped_cleanly(old);
        let url = format!("http://{}", host.web);
        let refused = fleet.run(&["data", "adopt", "a", "--url", &url]);
        let said = String::from_utf8_lossy(&refused.stderr);
        assert!(
            !refused.status.success() && said.contains("has a shorter or smaller retention for spans than a"),
            "{said}"
        );
        let forced = fleet.run(&["data", "adopt", "a", "--force", "--url", &url]);
        assert!(forced.status.success(), "{forced:?}");
    }

    /// `UPDATE_EXPECT=1` writes the samples if they are missing.
    #[test]
    fn the_shared_documents_of_version_1_are_read() {
        let sample = |document: &str| repository().join(format!("tests/formats/bucket-1/shared-{document}"));
        let documents = ["views", "saved-rules", "alerts"];
        let shows_all = |process: &OutriggerProcess| {
            eventually(process, "shown the view, the saved rule and the alert", || {
                ask(process, "/api/v1/views")["views"][0]["path"] == "/ui/logs?q=declined"
                    && ask(process, "/api/v1/rules/saved")["yaml"].to_string().contains("Declined")
                    && ask(process, "/api/v1/alerting")["alerts"][0]["name"] == "Always"
            });
        };
        if std::env::var_os("UPDATE_EXPECT").is_some() && !sample("alerts").exists() {
            let fleet = Fleet::new();
            let a = start_with_rules(&fleet, "a", RULES);
            post(&a, "/api/v1/views", &json!({ "name": "declined", "path": "/ui/logs?q=declined" }));
            let rule =
                json!({ "name": "Declined", "signal": "logs", "q": "declined", "above": 0, "window_minutes": 60 });
            post(&a, "/api/v1/rules/saved/add", &rule);
            shows_all(&fleet.start_reader("reader"));
            for document in documents {
                let newest = fleet.bucket.keys(&format!("fleet/shared/{document}/")).pop().unwrap();
                fs::write(sample(document), fleet.bucket.object(&newest).unwrap()).unwrap();
            }
        }
        let fleet = Fleet::new();
        for document in documents {
            fleet
                .bucket
                .put(&format!("fleet/shared/{document}/0000000000000001"), &fs::read(sample(document)).unwrap());
        }
        shows_all(&fleet.start_reader("reader"));
    }
}
