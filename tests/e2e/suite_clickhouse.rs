//! Logs and spans in real ClickHouse servers: the same results as the embedded store, and nothing lost or doubled in outages.

mod contract;
#[path = "../../collector/query/executor/src/tests/language_page/examples.rs"]
mod examples;
mod faults;
#[path = "../../collector/query/executor/src/tests/fixture.rs"]
#[expect(dead_code, reason = "each crate uses a part of the shared test fixture")]
mod fixture;
mod operation;
mod same_results;

use crate::demo::run;
use serde_json::Value;
use std::net::SocketAddr;
use std::path::Path;
use testkit::DEADLINE;
use testkit::clickhouse::{CLUSTER, ClickHouse};
use testkit::http_client::get;
use testkit::outrigger_process::ProcessPlan;

/// Starts three shards, and gives them the tables that the command prints.
fn three_shards(dir: &Path) -> ClickHouse {
    let cluster = ClickHouse::start(dir, 3).unwrap();
    let schema = run(&format!("outrigger data clickhouse-schema --cluster {CLUSTER}"));
    for node in &cluster.nodes {
        schema.split_terminator(";\n").for_each(|sql| drop(node.sql(sql).unwrap()));
    }
    cluster
}

/// A collector in a directory of this name that stores at this address.
fn plan_of(dir: &Path, name: &str, clickhouse: SocketAddr) -> ProcessPlan {
    std::fs::create_dir_all(dir.join(name)).unwrap();
    let collector_yaml = format!("  clickhouse: {{ url: \"http://{clickhouse}\" }}\n");
    ProcessPlan { collector_yaml, ..ProcessPlan::in_dir(&dir.join(name)) }
}

#[track_caller]
fn json(web: SocketAddr, target: &str) -> Value {
    let response = get(web, target, DEADLINE).unwrap();
    assert_eq!(response.status, 200, "{target}: {}", response.text());
    response.json().unwrap()
}
