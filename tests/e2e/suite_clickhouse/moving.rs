//! `outrigger data move-to-clickhouse` takes the parts of a data directory there, also when it is interrupted.

use super::{Fleet, build_plan};
use crate::calls::{ask, count, eventually, gauge, post, send_json, send_logs, value};
use crate::endings::{all_spans, start_ready, stopped_cleanly};
use serde_json::json;
use std::process::Command;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use tests::senders::{History, LoadPlan, Senders};

#[test]
#[ignore = "suite clickhouse"]
fn an_interrupted_move_is_continued_and_another_collector_finds_all_once() {
    let fleet = Fleet::for_one_server();
    let node = &fleet.clickhouse.nodes[0];
    let plan = fleet.plan("a");
    let collector_yaml = "  traces: { head_age: 1s }\n".to_owned();
    let embedded = ProcessPlan { collector_yaml, ..plan.clone() }.with_small_heads();
    let process = start_ready(&embedded);
    send_logs(&process, &["order sealed", "order deleted"]);
    send_json(&process, "/v1/metrics", &gauge("visitors", "shop", 42));
    let name = "sealed".to_owned();
    let pause = Duration::ZERO;
    let load = LoadPlan { name, senders: 1, records_per_request: 5, requests_max: 1, pause };
    Senders::start_spans(process.otlp_http, &load, &History::default()).join();
    let has_parts = |signal: &str| plan.data_dir.join(signal).join("parts").read_dir().is_ok_and(|all| all.count() > 0);
    eventually(&process, "sealed", || has_parts("logs") && has_parts("spans"));
    post(&process, "/api/v1/logs/delete", &json!({ "q": "order deleted" }));
    post(&process, "/api/v1/views", &json!({ "name": "orders", "path": "/ui/logs?q=order" }));
    let sealed = |process: &OutriggerProcess| {
        ["logs/search?q=sealed", "spans/search?q="]
            .map(|path| ask(process, &format!("/api/v1/{path}&since=30d"))["records"].to_string())
    };
    let before = sealed(&process);
    assert!(before[0].contains(r#""order sealed""#) && before[1].contains("load.id"), "{before:?}");
    stopped_cleanly(process);
    let process = start_ready(&ProcessPlan { collector_yaml: String::new(), ..plan.clone() });
    send_logs(&process, &["order unsealed", "order deleted"]);
    assert_eq!(post(&process, "/api/v1/logs/delete", &json!({ "q": "order deleted" }))["deleted"], 1);
    process.kill().unwrap();

    let mut other = start_ready(&build_plan(fleet.dir.path(), "other", node.http));
    let config = fleet.dir.path().join("move.yaml");
    std::fs::write(&config, format!("collector:\n{}", plan.collector_yaml)).unwrap();
    let run = || {
        let mut command = Command::new(binary_path());
        command.args(["data", "move-to-clickhouse", "--config"]).args([&config, &plan.data_dir]).output().unwrap()
    };
    // The rows of the spans arrive, and their commit does not.
    node.sql("ALTER TABLE outrigger.commits ADD CONSTRAINT fails CHECK signal != 'spans' OR tenant != 'default'")
        .unwrap();
    let failed = run();
    assert!(
        !failed.status.success() && String::from_utf8_lossy(&failed.stderr).contains("repeat the command"),
        "{failed:?}"
    );
    let refusal = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap_err().to_string();
    assert!(refusal.contains("move-to-clickhouse"), "{refusal}");
    node.sql("ALTER TABLE outrigger.commits DROP CONSTRAINT fails").unwrap();
    for _ in 0..2 {
        let moved = run();
        assert!(moved.status.success(), "{moved:?}");
    }
    assert!(!["logs", "spans", "metrics"].into_iter().any(has_parts));

    let mut moved = start_ready(&plan);
    for process in [&mut other, &mut moved] {
        eventually(process, "found the records", || count(process, "order") == 2);
        assert_eq!(sealed(process), before);
        assert_eq!((count(process, "deleted"), all_spans(process).len()), (0, 5));
        assert_eq!(["visitors", "count_over_time(visitors[1h])"].map(|query| value(process, None, query)), ["42", "1"]);
        eventually(process, "shown the view", || ask(process, "/api/v1/views")["views"][0]["name"] == "orders");
    }
    node.sql("OPTIMIZE TABLE outrigger.logs FINAL").unwrap();
    assert_eq!(node.sql("SELECT count() FROM outrigger.logs WHERE body = 'order deleted'").unwrap(), "0");
}
