//! Collectors on real ClickHouse servers: the same results as the embedded store, and nothing lost or doubled in outages.

mod collectors;
mod contract;
#[path = "../../collector/query/executor/src/tests/language_page/examples.rs"]
mod examples;
mod faults;
#[path = "../../collector/query/executor/src/tests/fixture.rs"]
#[expect(dead_code, reason = "each crate uses a part of the shared test fixture")]
mod fixture;
mod moving;
mod operation;
mod promql_scripts;
mod rules;
mod same_results;

use crate::calls::ask;
use crate::demo::run;
use crate::endings::start_ready;
use serde_json::Value;
use std::net::SocketAddr;
use std::path::Path;
use testkit::DEADLINE;
use testkit::clickhouse::{CLUSTER, ClickHouse, ClickHouseNode};
use testkit::http_client::get;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// ClickHouse, and the directories of its collectors.
struct Fleet {
    clickhouse: ClickHouse,
    dir: tempfile::TempDir,
}

impl Fleet {
    fn of_one_server() -> Fleet {
        let dir = tempfile::tempdir().unwrap();
        Fleet { clickhouse: ClickHouse::start(dir.path(), 1).unwrap(), dir }
    }

    fn of_three_shards() -> Fleet {
        let dir = tempfile::tempdir().unwrap();
        Fleet { clickhouse: three_shards(dir.path()), dir }
    }

    /// The first letter of the name chooses the server.
    fn plan(&self, name: &str) -> ProcessPlan {
        let nodes = &self.clickhouse.nodes;
        plan_of(self.dir.path(), name, nodes[usize::from(name.as_bytes()[0] - b'a') % nodes.len()].http)
    }

    /// Starts a collector, or starts it again on its old disk.
    #[track_caller]
    fn start(&self, name: &str) -> OutriggerProcess {
        start_ready(&self.plan(name))
    }

    /// Starts the servers that are not running.
    fn revive(&mut self) {
        self.clickhouse.nodes.iter_mut().for_each(|node| node.run().unwrap());
    }
}

/// What the other collectors call this one.
fn name_of(process: &OutriggerProcess) -> String {
    testkit::eventually("the collector lists itself", || {
        let listed = ask(process, "/api/v1/collectors")["collectors"].take();
        Some(listed.as_array()?.iter().find(|one| one["is_self"] == true)?["name"].as_str()?.to_owned())
    })
}

/// Starts three shards, and gives them the tables that the command prints.
fn three_shards(dir: &Path) -> ClickHouse {
    let cluster = ClickHouse::start(dir, 3).unwrap();
    cluster.nodes.iter().for_each(|node| create_tables(node, CLUSTER));
    cluster
}

fn create_tables(node: &ClickHouseNode, cluster: &str) {
    let schema = run(&format!("outrigger data clickhouse-schema --cluster {cluster}"));
    schema.split_terminator(";\n").for_each(|sql| drop(node.sql(sql).unwrap()));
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
