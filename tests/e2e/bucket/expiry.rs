//! Data leaves the bucket only through its owner: by retention, by deletes, and when an adopted collector has expired.

use super::damage::{log_parts, sealing_plan};
use super::owner::{local_parts, printed};
use super::queries::{finds, gauge, logs_at, now_ns, post, sees, send_logs};
use super::{Fleet, ask, count, eventually, send_json, start};
use crate::endings::{all_spans, stopped_cleanly};
use serde_json::json;
use std::fs;
use std::time::Duration;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::s3::Requests;
use tests::senders::{History, LoadPlan, Senders};

const CLEAN_UP: &str = "delete_after: 1s";
const DAY_NS: u128 = 86_400_000_000_000;

/// Makes the clock of a process jump, by writing an offset such as `+40d` to the file `clock` beside its configuration.
fn with_settable_clock(mut plan: ProcessPlan) -> ProcessPlan {
    let library = tests::environment::faketime_library();
    set_clock(&plan, "+0");
    plan.wrapper.extend([
        format!("LD_PRELOAD={}", library.display()),
        format!("FAKETIME_TIMESTAMP_FILE={}", plan.work_dir.join("clock").display()),
        "FAKETIME_CACHE_DURATION=1".to_owned(),
        "FAKETIME_DONT_FAKE_MONOTONIC=1".to_owned(),
    ]);
    plan
}

fn set_clock(plan: &ProcessPlan, offset: &str) {
    fs::write(plan.work_dir.join("next-clock"), offset).unwrap();
    fs::rename(plan.work_dir.join("next-clock"), plan.work_dir.join("clock")).unwrap();
}

/// Fails if the process with this key has deleted anything of the collector `owner`.
#[track_caller]
fn has_deleted_nothing(fleet: &Fleet, client: &str, owner: &str) {
    let deletes = Requests::of(client).method("DELETE").about(&format!("collectors/{owner}/"));
    assert_eq!(fleet.bucket.seen(&deletes), []);
}

mod suite_bucket {
    use super::*;

    #[test]
    fn each_collector_expires_its_own_evicted_parts_once_and_for_all() {
        let fleet = Fleet::new();
        let plan = |name| sealing_plan(&fleet, name, "local_size: 1B, delete_after: 1s");
        let [a, b] = ["a", "b"].map(|name| {
            let (process, old) = (start(&plan(name)), format!("old of {name}"));
            send_json(&process, "/v1/logs", &logs_at([(now_ns() - 5 * DAY_NS, &*old), (now_ns(), "new")]));
            eventually(&process, "evicted both parts", || {
                log_parts(&fleet, name).len() == 2 && local_parts(&fleet, name) == 0
            });
            process
        });
        let reader = fleet.start_reader("reader");
        finds(&reader, "service=shop", 4);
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
        [&a, &b, &reader].into_iter().for_each(|process| finds(process, "old", 1));
        assert_eq!((count(&a, "\"old of b\""), log_parts(&fleet, "b").len()), (1, 2));
        let b = shorten(b, "b");
        for process in [&a, &b, &reader] {
            finds(process, "old", 0);
            assert_eq!(count(process, "new"), 2);
        }
        assert_eq!([&a, &b].map(|process| process.printed().matches("parts expired").count()), [1, 1]);
        has_deleted_nothing(&fleet, "a", "b");
        has_deleted_nothing(&fleet, "b", "a");
    }

    #[test]
    fn a_clock_that_jumps_expires_only_what_its_collector_owns_or_has_adopted() {
        let fleet = Fleet::new();
        let plan = with_settable_clock(sealing_plan(&fleet, "jumps", CLEAN_UP));
        let [running, stopped] = ["running", "stopped"].map(|name| start(&sealing_plan(&fleet, name, CLEAN_UP)));
        let jumps = start(&plan);
        for (process, name) in [(&running, "running"), (&jumps, "jumps")] {
            send_logs(process, &[name]);
            eventually(process, "sealed", || log_parts(&fleet, name).len() == 1);
        }
        // Series that are counted from records would get a sample at the adoption, and expire only one retention later.
        send_json(&stopped, "/v1/metrics", &gauge("visitors", "shop", 42));
        let has_gauge = || ask(&running, "/api/v1/query?query=visitors")["data"]["result"][0].is_object();
        eventually(&running, "shown the gauge", has_gauge);
        stopped_cleanly(stopped);
        sees(&jumps, "stopped", "stopped");

        set_clock(&plan, "+40d");
        let seconds = |process: &_| ask(process, "/api/v1/query?query=time()")["data"]["result"][0].as_f64().unwrap();
        eventually(&jumps, "jumped", || seconds(&jumps) > seconds(&running) + 39.0 * 86_400.0);
        // To this clock the other collector has been silent for weeks.
        let adopt = |name, host: &OutriggerProcess| {
            fleet.run(&["data", "adopt", name, "--url", &format!("http://{}", host.web)])
        };
        let (name, pause) = ("busy".to_owned(), Duration::from_millis(200));
        let load = LoadPlan { name, senders: 1, records_per_request: 1, requests_max: u64::MAX, pause };
        let busy = Senders::start_spans(running.otlp_http, &load, &History::default());
        let refused = adopt("running", &jumps);
        busy.stop();
        assert!(String::from_utf8_lossy(&refused.stderr).contains("running is running"), "{refused:?}");
        // Retention is applied at the start, and then only once a minute.
        stopped_cleanly(jumps);
        let jumps = start(&plan);
        eventually(&jumps, "expired its own part", || log_parts(&fleet, "jumps").is_empty());
        finds(&running, "running OR jumps", 1);
        assert!(has_gauge());
        ["running", "stopped"].into_iter().for_each(|owner| has_deleted_nothing(&fleet, "jumps", owner));

        printed(&adopt("stopped", &jumps));
        eventually(&jumps, "removed the folder", || fleet.bucket.keys("fleet/collectors/stopped/").is_empty());
        eventually(&jumps, "removed the directory", || !fleet.data_dir("jumps").join("adopted/stopped").exists());
        eventually(&running, "lost the gauge", || !has_gauge());
        finds(&running, "running", 1);
        eventually(&running, "forgotten the name", || {
            !ask(&running, "/api/v1/collectors").to_string().contains("\"name\":\"stopped\"")
        });
        has_deleted_nothing(&fleet, "jumps", "running");
    }

    #[test]
    fn a_delete_covers_the_spans_of_all_collectors_in_memory_and_in_evicted_parts() {
        let fleet = Fleet::new();
        let mut plan = fleet.plan("b", "local_size: 1B");
        plan.collector_yaml.push_str("  traces: { head_age: 1s }\n");
        let (mut a, mut b) = (fleet.start("a", ""), start(&plan));
        for (process, name) in [(&a, "gone-a"), (&b, "gone-b"), (&a, "kept-a"), (&b, "kept-b")] {
            let (name, pause) = (name.to_owned(), Duration::ZERO);
            let plan = LoadPlan { name, senders: 1, records_per_request: 3, requests_max: 1, pause };
            Senders::start_spans(process.otlp_http, &plan, &History::default()).join();
        }
        eventually(&b, "evicted its spans", || {
            let is_uploaded = !fleet.bucket.keys("fleet/collectors/b/files/spans-").is_empty();
            let mut parts = fs::read_dir(fleet.data_dir("b").join("spans/parts")).unwrap();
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
        assert_eq!(all_spans(&mut a).len(), 6);
        shows(&mut b, &["kept-a", "kept-b"]);

        // The delete survives the loss of the owner's disk.
        stopped_cleanly(b);
        fleet.lose_disk("b");
        shows(&mut start(&plan), &["kept-a", "kept-b"]);
        shows(&mut fleet.start_reader("reader"), &["kept-a", "kept-b"]);
    }
}
