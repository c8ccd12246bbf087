//! What an operator meets: errors at the start, a change of store, the live tail, and queries that are given up.

use super::{Fleet, build_plan, create_tables, json, start_servers};
use crate::calls::{ask, gauge, post, send_json, value};
use crate::dashboards::{CLICKHOUSE_ROW, evaluate, panel_queries};
use crate::demo::run;
use crate::endings::{start_ready, stopped_cleanly};
use crate::ways_in::found;
use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually, reserve_address};
use tests::environment::repository;
use tests::prometheus::Prometheus;
use tests::senders::{History, LoadPlan, Senders};

#[track_caller]
fn check_refused(plan: &ProcessPlan, want: &str) {
    let error = OutriggerProcess::start_accepting(plan, DEADLINE).unwrap_err().to_string();
    assert!(error.contains(want), "{error}");
}

/// Adds keys to `collector.clickhouse`.
pub(super) fn with_keys(plan: ProcessPlan, more: &str) -> ProcessPlan {
    ProcessPlan { collector_yaml: plan.collector_yaml.replace(" }", &format!(", {more} }}")), ..plan }
}

fn replica(address: SocketAddr) -> String {
    format!("<replica><host>{}</host><port>{}</port></replica>", address.ip(), address.port())
}

fn send(process: &OutriggerProcess, line: &str) {
    run(&format!("echo '{line}' | outrigger send --service shop --url http://{} -", process.web));
}

#[test]
#[ignore = "suite clickhouse"]
fn a_wrong_setting_is_explained_at_the_start() {
    let dir = tempfile::tempdir().unwrap();
    let cluster = start_servers(dir.path(), 2);
    let node = &cluster.nodes[0];
    check_refused(&build_plan(dir.path(), "a", reserve_address().unwrap()), "check collector.clickhouse.url");
    check_refused(&build_plan(dir.path(), "a", node.native), "is not the HTTP interface of ClickHouse");
    check_refused(&build_plan(dir.path(), "a", node.http), "clickhouse-schema --cluster shards");
    let with = |more: &str| with_keys(build_plan(dir.path(), "a", node.http), more);
    check_refused(&with("user: nobody"), "has refused the user \"nobody\"");
    check_refused(&with("password_file: /no/such/file"), "cannot read collector.clickhouse.password_file");
    node.sql("CREATE DATABASE later")
        .and_then(|_| node.sql("CREATE VIEW later.schema_version AS SELECT toUInt32(9) AS version, '' AS cluster"))
        .unwrap();
    check_refused(&with("database: later"), "have version 9");
}

#[test]
#[ignore = "suite clickhouse"]
fn the_grants_of_the_guide_are_enough_and_a_missing_one_is_named() {
    let guide = fs::read_to_string(repository().join("docs/operations/clickhouse.md")).unwrap();
    let table = guide.split_once("| Grant | For |").unwrap().1.split_once("\n\n").unwrap().0;
    let grants: String =
        table.split('`').skip(1).step_by(2).map(|grant| format!("<query>GRANT {grant}</query>")).collect();
    for start in [Fleet::for_one_server, Fleet::for_three_shards] {
        let mut fleet = start();
        let user = |name: &str, grants: &str| {
            format!("<{name}><password>s3:cret</password><grants>{grants}</grants></{name}>")
        };
        let users = user("granted", &grants) + &user("guest", "<query>GRANT SELECT ON system.clusters</query>");
        let users = format!("<profiles><default/></profiles><users><default><password/></default>{users}</users>");
        fleet.clickhouse.nodes[0].restart_with(&format!("<users_config>config.xml</users_config>{users}")).unwrap();
        let plan = |user: &str, password: &str| {
            let file = fleet.dir.path().join("password");
            fs::write(&file, format!("{password}\n")).unwrap();
            with_keys(fleet.plan(&format!("as-{user}")), &format!("user: {user}, password_file: {}", file.display()))
        };
        check_refused(&plan("granted", "wrong"), "has refused the user \"granted\"");
        check_refused(&plan("guest", "s3:cret"), "lacks a right");
        let process = start_ready(&plan("granted", "s3:cret"));
        send(&process, "order placed");
        send_json(&process, "/v1/metrics", &gauge("visitors", "shop", 42));
        let name = "calls".to_owned();
        let pause = std::time::Duration::ZERO;
        let load = LoadPlan { name, senders: 1, records_per_request: 5, requests_max: 1, pause };
        Senders::start_spans(process.otlp_http, &load, &History::default()).join();
        post(&process, "/api/v1/views", &serde_json::json!({ "name": "orders", "path": "/ui/logs" }));
        assert_eq!(post(&process, "/api/v1/logs/delete", &serde_json::json!({ "q": "order" }))["deleted"], 1);
        assert_eq!(value(&process, None, "visitors"), "42");
        assert!(ask(&process, "/api/v1/services/graph?since=30d")["cut_short"].is_null());
        assert!(!process.printed().contains("lacks a right"), "{}", process.printed());
        stopped_cleanly(process);
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn replicas_that_would_double_or_miss_records_are_refused() {
    let mut fleet = Fleet::for_one_server();
    let [reachable, other] = [fleet.clickhouse.nodes[0].native, reserve_address().unwrap()].map(replica);
    let pair = format!("<shard><internal_replication>true</internal_replication>{reachable}{other}</shard>");
    let cases = [
        ("twice", format!("<shard>{reachable}{other}</shard>"), "set internal_replication to true"),
        ("uneven", format!("{pair}<shard>{other}</shard>"), "the same number of replicas"),
        ("plain", pair, "clickhouse-schema --replicated"),
    ];
    let clusters: String = cases.iter().map(|(name, shards, _)| format!("<{name}>{shards}</{name}>")).collect();
    fleet.clickhouse.nodes[0].restart_with(&format!("<remote_servers>{clusters}</remote_servers>")).unwrap();
    for (name, _, want) in cases {
        create_tables(&fleet.clickhouse.nodes[0], name);
        check_refused(&fleet.plan("a"), want);
        fleet.clickhouse.nodes[0].sql("DROP DATABASE outrigger SYNC").unwrap();
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn a_server_that_reaches_none_of_its_shards_does_not_look_empty() {
    let [mut front, mut shard] = [Fleet::for_one_server(), Fleet::for_one_server()];
    let cluster = format!(
        "<remote_servers><far><shard>{}</shard></far></remote_servers>",
        replica(shard.clickhouse.nodes[0].native)
    );
    for fleet in [&mut shard, &mut front] {
        fleet.clickhouse.nodes[0].restart_with(&cluster).unwrap();
        create_tables(&fleet.clickhouse.nodes[0], "far");
    }
    let process = front.start("a");
    send(&process, "order placed");
    found(&process, "order", 1);
    shard.clickhouse.nodes[0].kill();
    eventually("the collector says that it cannot read the commits", || {
        let result = ask(&process, "/api/v1/logs/search?q=order");
        assert!(result["cut_short"].is_string(), "{result}");
        process.printed().contains("cannot read the commits")
    });
}

#[test]
#[ignore = "suite clickhouse"]
fn a_collector_keeps_its_earlier_records_and_its_tail_shows_those_of_others() {
    let dir = tempfile::tempdir().unwrap();
    let clickhouse = start_servers(dir.path(), 1);
    let [plan, other] = ["first", "other"].map(|name| build_plan(dir.path(), name, clickhouse.nodes[0].http));
    let embedded = ProcessPlan { collector_yaml: String::new(), ..plan.clone() };
    let process = start_ready(&embedded.clone().with_small_heads());
    send(&process, "order sealed");
    eventually("all records are in parts", || {
        let ingest = json(process.web, "/api/v1/ingest");
        let of_logs = ingest["accounts"].as_array().unwrap().iter().filter(|account| account["signal"] == "logs");
        ingest["parts"]["records"] == of_logs.map(|account| account["received"].as_u64().unwrap()).sum::<u64>()
    });
    process.kill().unwrap();
    let process = start_ready(&embedded);
    send(&process, "order unsealed");
    process.kill().unwrap();

    let first = start_ready(&plan);
    found(&first, "order", 2);
    let mut tail = TcpStream::connect(first.web).unwrap();
    tail.set_read_timeout(Some(DEADLINE)).unwrap();
    write!(tail, "GET /api/v1/logs/tail?q=order HTTP/1.1\r\nhost: {}\r\n\r\n", first.web).unwrap();
    let mut lines = BufReader::new(tail).lines().map(Result::unwrap);
    lines.find(|line| line.starts_with("event:") || line.starts_with("id:")).unwrap();
    let other = start_ready(&other);
    for line in ["order one", "order two"] {
        send(&other, line);
        assert!(lines.find(|line| line.contains("order ")).unwrap().contains(line));
    }
    found(&other, "order", 3);
    let mut panels = panel_queries(&repository().join("dashboards/collector.json"));
    panels.retain(|query| query.row == CLICKHOUSE_ROW);
    assert_eq!(panels.len(), 5);
    for query in &panels {
        drop(evaluate(&Prometheus::at(first.web, Some("_self")), query));
    }
    stopped_cleanly(first);
    stopped_cleanly(other);
    check_refused(&embedded, "set collector.clickhouse.url");
}

#[test]
#[ignore = "suite clickhouse"]
fn a_query_whose_caller_has_gone_is_cancelled_in_clickhouse() {
    let dir = tempfile::tempdir().unwrap();
    let clickhouse = start_servers(dir.path(), 1);
    let node = &clickhouse.nodes[0];
    let mut plan = build_plan(dir.path(), "collector", clickhouse.nodes[0].http);
    plan.collector_yaml += "  query: { timeout: 5m }\n";
    let process = start_ready(&plan);
    send(&process, "order placed");
    found(&process, "order", 1);
    node.sql("RENAME TABLE outrigger.logs TO outrigger.stored").unwrap();
    node.sql("CREATE VIEW outrigger.logs AS SELECT stored.* FROM system.numbers, outrigger.stored").unwrap();
    let running =
        || node.sql("SELECT count() FROM system.processes WHERE query LIKE 'SELECT time, sequence%'").unwrap();

    let mut caller = TcpStream::connect(process.web).unwrap();
    write!(caller, "GET /api/v1/logs/search?since=1h HTTP/1.1\r\nhost: {}\r\n\r\n", process.web).unwrap();
    eventually("the query runs in ClickHouse", || running() == "1");
    drop(caller);
    eventually("the query has ended in ClickHouse", || running() == "0");
}

#[test]
#[ignore = "suite clickhouse"]
fn the_tables_and_the_position_file_of_version_1_are_read() {
    let dir = tempfile::tempdir().unwrap();
    let sample = repository().join("tests/formats/clickhouse-1");
    let clickhouse = start_servers(dir.path(), 1);
    let node = &clickhouse.nodes[0];
    let tables = fs::read_to_string(sample.join("tables.sql")).unwrap();
    for sql in tables.split_terminator(";\n") {
        node.sql(sql).unwrap();
    }
    let process = start_ready(&build_plan(dir.path(), "reader", node.http));
    for (signal, query, body) in [("logs", "결제 code=402", "결제 declined"), ("spans", "duration>200ms", "POST /pay")]
    {
        let query = percent_encoded(&format!("{query} service=shop trace_id=0af7651916cd43dd8448eb211c80319c"));
        let target = format!("/api/v1/{signal}/search?start=1798660000&end=1798660001&q={query}");
        eventually(body, || json(process.web, &target)["records"].to_string().contains(body));
    }
    let read = |target: &str| json(process.web, target).to_string();
    assert!(!read("/api/v1/logs/search?start=1798660000&end=1798660001").contains("결제 deleted"));
    for (query, value) in [("visitors", "42"), ("histogram_sum(wait)", "9")] {
        assert!(
            read(&format!("/api/v1/query?time=1798660001&query={query}")).contains(&format!(",\"{value}\"]")),
            "{query}"
        );
    }
    eventually("the tables are upgraded", || {
        node.sql("SELECT version, revision FROM outrigger.schema_version").is_ok_and(|row| row == "1\t2")
    });
    eventually("the view is shown", || read("/api/v1/views").contains("/ui/logs?q=declined"));
    stopped_cleanly(process);

    // The position is beyond the end of an empty log.
    let plan = build_plan(dir.path(), "restored", node.http);
    fs::create_dir_all(plan.data_dir.join("clickhouse")).unwrap();
    fs::copy(sample.join("position"), plan.data_dir.join("clickhouse/logs")).unwrap();
    check_refused(&plan, "has this collector's records up to position 3,");
}

#[test]
#[ignore = "suite clickhouse"]
fn a_data_directory_from_a_backup_is_refused_until_it_starts_as_a_new_collector() {
    let fleet = Fleet::for_one_server();
    let plan = fleet.plan("a");
    let backup = fleet.dir.path().join("backup");
    let store = |line: &str| {
        let process = start_ready(&plan);
        send(&process, line);
        stopped_cleanly(process);
    };
    store("order first");
    run(&format!("cp -a {} {}", plan.data_dir.display(), backup.display()));
    store("order second");
    fs::remove_dir_all(&plan.data_dir).and_then(|()| fs::rename(&backup, &plan.data_dir)).unwrap();
    check_refused(&plan, "delete the file collector-id and the directory clickhouse");

    fs::remove_file(plan.data_dir.join("collector-id"))
        .and_then(|()| fs::remove_dir_all(plan.data_dir.join("clickhouse")))
        .unwrap();
    store("order third");
    found(&fleet.start("b"), "order", 3);
}

#[test]
#[ignore = "suite clickhouse"]
fn a_restart_with_a_smaller_memory_budget_stores_every_acknowledged_sample() {
    let mut fleet = Fleet::for_one_server();
    let process = fleet.start("a");
    fleet.clickhouse.nodes[0].kill();
    let time = crate::calls::now_ns().to_string();
    for first in (0..60_000).step_by(2_000) {
        let points = Vec::from_iter((first..first + 2_000).map(|id| {
            let attributes = serde_json::json!([{ "key": "id", "value": { "stringValue": format!("{id:0>200}") } }]);
            serde_json::json!({ "timeUnixNano": time, "asInt": "1", "attributes": attributes })
        }));
        let metrics = serde_json::json!([{ "name": "visitors", "gauge": { "dataPoints": points } }]);
        let request = serde_json::json!({ "resourceMetrics": [{ "scopeMetrics": [{ "metrics": metrics }] }] });
        send_json(&process, "/v1/metrics", &request);
    }
    process.kill().unwrap();
    fleet.clickhouse.nodes[0].run().unwrap();
    let _process = start_ready(&ProcessPlan { more_yaml: "memory: { budget: 64MiB }\n".to_owned(), ..fleet.plan("a") });
    eventually("each sample is stored once", || {
        let count =
            fleet.clickhouse.nodes[0].sql("SELECT count() FROM outrigger.metrics WHERE MetricName = 'visitors'");
        count.map_err(|error| error.to_string()).and_then(|count| if count == "60000" { Ok(()) } else { Err(count) })
    });
}

#[test]
#[ignore = "suite clickhouse"]
fn the_live_tail_of_the_web_ui_shows_every_line_once() {
    let fleet = Fleet::for_one_server();
    crate::page::check_live_tail(Some(&fleet.clickhouse.nodes[0].url()));
}
