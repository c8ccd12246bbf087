//! Data leaves the bucket only through its owner: by retention, and by deletes.

use super::damage::{log_parts, sealing_plan};
use super::owner::{local_parts, restored};
use super::{Fleet, start};
use crate::calls::{count, eventually, logs_at, now_ns, post, send_json};
use crate::endings::{all_spans, stopped_cleanly};
use serde_json::json;
use std::fs;
use std::time::Duration;
use testkit::s3::Requests;
use tests::senders::{History, LoadPlan, Senders};

const DAY_NS: u128 = 86_400_000_000_000;

mod suite_bucket {
    use super::*;

    #[test]
    #[ignore = "suite bucket"]
    fn each_collector_expires_its_own_evicted_parts_once_and_for_all() {
        let fleet = Fleet::new();
        let plan = |name| sealing_plan(&fleet, name, "local_size: 1B, delete_after: 1s");
        let [a, b] = ["a", "b"].map(|name| {
            let process = start(&plan(name));
            let old = format!("old of {name}");
            send_json(&process, "/v1/logs", &logs_at([(now_ns() - 5 * DAY_NS, &*old), (now_ns(), "new")]));
            eventually(&process, "evicted both parts", || {
                log_parts(&fleet, name).len() == 2 && local_parts(&fleet, name) == 0
            });
            process
        });
        assert_eq!([&a, &b].map(|process| count(process, "service=shop")), [2, 2]);
        // Retention is applied at the start, and then only once a minute.
        let shorten = |process, name| {
            stopped_cleanly(process);
            let mut plan = plan(name);
            plan.collector_yaml = plan.collector_yaml.replace("logs: {", "logs: { retention: 2d,");
            let process = start(&plan);
            eventually(&process, "deleted the old part", || log_parts(&fleet, name).len() == 1);
            process
        };
        let a = shorten(a, "a");
        assert_eq!((count(&a, "old"), count(&b, "old"), log_parts(&fleet, "b").len()), (0, 1, 2));
        let b = shorten(b, "b");
        assert_eq!(count(&b, "old"), 0);
        assert_eq!([&a, &b].map(|process| count(process, "new")), [1, 1]);
        assert_eq!([&a, &b].map(|process| process.printed().matches("parts expired").count()), [1, 1]);
        assert_eq!(fleet.bucket.seen(&Requests::from_client("a").about("collectors/b/")), []);
    }

    #[test]
    #[ignore = "suite bucket"]
    fn a_delete_covers_evicted_parts_and_survives_the_loss_of_the_disk() {
        let fleet = Fleet::new();
        let mut plan = fleet.plan("a", "local_size: 1B");
        plan.collector_yaml.push_str("  traces: { head_age: 1s }\n");
        let mut a = start(&plan);
        for name in ["gone-a", "gone-b", "kept-a", "kept-b"] {
            let name = name.to_owned();
            let pause = Duration::ZERO;
            let plan = LoadPlan { name, senders: 1, records_per_request: 3, requests_max: 1, pause };
            Senders::start_spans(a.otlp_http, &plan, &History::default()).join();
        }
        eventually(&a, "evicted its spans", || {
            let is_uploaded = !fleet.bucket.keys("fleet/collectors/a/files/spans-").is_empty();
            let mut parts = fs::read_dir(fleet.data_dir("a").join("spans/parts")).unwrap();
            is_uploaded && parts.all(|part| !part.unwrap().path().join("records.parquet").exists())
        });
        let shows = |process: &mut _, wanted: &[&str]| {
            testkit::eventually(&format!("the process shows the spans of {wanted:?}"), || {
                let spans = all_spans(process);
                let mut ids: Vec<&str> =
                    spans.iter().map(|span| &span["attributes"]["load.id"].as_str().unwrap()[..6]).collect();
                ids.sort_unstable();
                let is_shown = ids == wanted.iter().flat_map(|id| [*id; 3]).collect::<Vec<_>>();
                is_shown.then_some(()).ok_or_else(|| ids.join(" "))
            });
        };
        shows(&mut a, &["gone-a", "gone-b", "kept-a", "kept-b"]);
        assert_eq!(post(&a, "/api/v1/spans/delete", &json!({ "q": "load.id:gone*" }))["deleted"], 6);
        shows(&mut a, &["kept-a", "kept-b"]);
        stopped_cleanly(a);
        shows(&mut restored(&fleet), &["kept-a", "kept-b"]);
    }
}
