//! Collectors on real ClickHouse servers: the same results as the embedded store, and nothing lost or doubled in outages.

mod collectors;
mod contract;
#[path = "../../collector/query/executor/src/tests/language_page/examples.rs"]
mod examples;
mod faults;
mod gateways;
mod messages;
mod moving;
mod operation;
mod other_servers;
mod promql_scripts;
mod pushdown;
mod rollups;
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
use tests::environment::is_soak;

/// On small tables, compiling a query and spreading it over threads cost more than they save.
const FRUGAL: [&str; 5] = [
    "--compile_expressions=0",
    "--compile_aggregate_expressions=0",
    "--compile_sort_description=0",
    "--log_processors_profiles=0",
    "--max_threads=1",
];
/// The configuration of a server that logs its statements.
const QUERY_LOG: &str = "<query_log><database>system</database><table>query_log</table></query_log>";

/// ClickHouse, and the directories of its collectors.
struct Fleet {
    clickhouse: ClickHouse,
    dir: tempfile::TempDir,
}

impl Fleet {
    fn for_one_server() -> Fleet {
        let dir = tempfile::tempdir().unwrap();
        Fleet { clickhouse: start_servers(dir.path(), 1), dir }
    }

    fn for_three_shards() -> Fleet {
        let dir = tempfile::tempdir().unwrap();
        Fleet { clickhouse: three_shards(dir.path()), dir }
    }

    /// The first letter of the name chooses the server.
    fn plan(&self, name: &str) -> ProcessPlan {
        let nodes = &self.clickhouse.nodes;
        build_plan(self.dir.path(), name, nodes[usize::from(name.as_bytes()[0] - b'a') % nodes.len()].http)
    }

    /// Starts a collector, or starts it again on its old disk.
    #[track_caller]
    fn start(&self, name: &str) -> OutriggerProcess {
        start_ready(&self.plan(name))
    }
}

/// What the other collectors call this one.
fn process_name(process: &OutriggerProcess) -> String {
    testkit::eventually("the collector lists itself", || {
        let listed = ask(process, "/api/v1/collectors")["collectors"].take();
        Some(listed.as_array()?.iter().find(|entry| entry["is_self"] == true)?["name"].as_str()?.to_owned())
    })
}

/// Starts servers that use as little CPU time as possible. A soak runs them with their own defaults.
fn start_servers(dir: &Path, count: usize) -> ClickHouse {
    let settings: &[&str] = if is_soak() { &[] } else { &FRUGAL };
    ClickHouse::start_with(dir, count, settings).unwrap()
}

/// Starts three shards, and gives them the tables that the command prints.
fn three_shards(dir: &Path) -> ClickHouse {
    let cluster = start_servers(dir, 3);
    for node in &cluster.nodes {
        create_tables(node, CLUSTER);
    }
    cluster
}

fn create_tables(node: &ClickHouseNode, cluster: &str) {
    let schema = run(&format!("outrigger data clickhouse-schema --cluster {cluster}"));
    for sql in schema.split_terminator(";\n") {
        node.sql(sql).unwrap();
    }
}

/// A collector in a directory of this name that stores at this address.
fn build_plan(dir: &Path, name: &str, clickhouse: SocketAddr) -> ProcessPlan {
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
