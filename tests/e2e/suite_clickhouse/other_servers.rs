//! Servers that other people have configured, and change while collectors run.

use super::operation::with_keys;
use super::{Fleet, QUERY_LOG, build_plan, json, process_name};
use crate::calls::{finds, gauge, send_json, send_logs, value};
use crate::endings::{start_ready, stopped_cleanly};
use serde_json::{Value, json};
use std::net::SocketAddr;
use std::process::Command;
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use testkit::{eventually, reserve_address};
use tests::real_input::ExternalProcess;

/// Sends lines that hardly compress.
fn send_numbered(process: &OutriggerProcess, count: usize) {
    let mut random = fastrand::Rng::with_seed(1);
    let lines = Vec::from_iter((0..count).map(|number| format!("n={number} id={:x}", random.u128(..))));
    send_logs(process, &Vec::from_iter(lines.iter().map(String::as_str)));
}

fn query(process: &OutriggerProcess, text: &str) -> Value {
    json(process.web, &format!("/api/v1/logs/query?q={}", percent_encoded(text)))
}

#[test]
#[ignore = "suite clickhouse"]
fn no_profile_gives_a_silently_short_result() {
    let profiles = [
        "<max_result_rows>100</max_result_rows><result_overflow_mode>break</result_overflow_mode><max_block_size>100</max_block_size>",
        "<max_rows_to_group_by>100</max_rows_to_group_by><group_by_overflow_mode>any</group_by_overflow_mode>\
         <max_block_size>100</max_block_size>",
        "<limit>100</limit><use_query_cache>1</use_query_cache><aggregate_functions_null_for_empty>1</aggregate_functions_null_for_empty>",
        "<max_execution_time>5</max_execution_time><max_memory_usage>900000000</max_memory_usage><constraints>\
         <max_execution_time><max>5</max></max_execution_time><max_memory_usage><readonly/></max_memory_usage></constraints>",
    ];
    let mut definitions = String::new();
    let mut users = String::new();
    for (number, profile) in profiles.iter().enumerate() {
        definitions += &format!("<p{number}>{profile}</p{number}>");
        users += &format!("<u{number}><password/><profile>p{number}</profile></u{number}>");
    }
    let mut fleet = Fleet::for_one_server();
    let users =
        format!("<profiles><default/>{definitions}</profiles><users><default><password/></default>{users}</users>");
    fleet.clickhouse.nodes[0].restart_with(&format!("<users_config>config.xml</users_config>{users}")).unwrap();
    for (number, profile) in profiles.iter().enumerate() {
        let process = start_ready(&with_keys(
            fleet.plan(&format!("a{number}")),
            &format!("user: u{number}, database: d{number}"),
        ));
        send_numbered(&process, 2_000);
        send_json(&process, "/v1/metrics", &gauge("visitors", "shop", 42));
        eventually(profile, || query(&process, "* | stats count()")["rows"] == json!([[2_000]]));
        for text in ["* | parse logfmt | stats count_distinct(n)", "* | stats count_distinct(body.n)"] {
            let response = query(&process, text);
            let is_marked = profile.contains("overflow") && response["cut_short"].is_string();
            assert!(is_marked || response["rows"] == json!([[2_000]]), "{profile}: {response}");
        }
        let stored = format!("SELECT count() FROM d{number}.metrics WHERE MetricName = 'visitors'");
        eventually("the sample is stored", || fleet.clickhouse.nodes[0].sql(&stored).unwrap() == "1");
        assert_eq!(value(&process, None, "visitors"), "42");
    }
}

/// Starts a proxy in front of ClickHouse that refuses bodies over 40 KiB.
fn limiting_proxy(fleet: &Fleet, address: SocketAddr) -> ExternalProcess {
    let dir = fleet.dir.path();
    let folders =
        ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|kind| format!("{kind}_temp_path {kind};")).concat();
    let config = format!(
        "daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {folders} \
         server {{ listen {address}; client_max_body_size 40k; location / {{ proxy_pass {}; }} }} }}",
        fleet.clickhouse.nodes[0].url()
    );
    std::fs::write(dir.join("nginx.conf"), config).unwrap();
    let mut command = Command::new("nginx");
    command.args(["-e", "stderr", "-c", "nginx.conf", "-p"]).arg(dir);
    ExternalProcess::start("nginx", command, address, dir)
}

#[test]
#[ignore = "suite clickhouse"]
fn a_move_splits_its_inserts_for_a_proxy_with_a_size_limit() {
    let fleet = Fleet::for_one_server();
    let address = reserve_address().unwrap();
    let proxy = limiting_proxy(&fleet, address);
    let plan = build_plan(fleet.dir.path(), "a", address);
    let embedded = start_ready(&ProcessPlan { collector_yaml: String::new(), ..plan.clone() }.with_small_heads());
    send_numbered(&embedded, 8_000);
    eventually("the lines are sealed", || embedded.printed().contains("records written to parts"));
    stopped_cleanly(embedded);
    let config = fleet.dir.path().join("move.yaml");
    std::fs::write(&config, format!("collector:\n{}", plan.collector_yaml)).unwrap();
    let mut command = Command::new(binary_path());
    let moved = command.args(["data", "move-to-clickhouse", "--config"]).args([&config, &plan.data_dir]).output();
    assert!(moved.as_ref().unwrap().status.success() && proxy.printed().contains("too large body"), "{moved:?}");
    let process = start_ready(&plan);
    eventually("each line is stored once", || {
        query(&process, "* | stats count(), count_distinct(body.n)")["rows"] == json!([[8_000, 8_000]])
    });
}

#[test]
#[ignore = "suite clickhouse"]
fn inserts_are_split_for_a_proxy_with_a_size_limit() {
    let fleet = Fleet::for_one_server();
    let address = reserve_address().unwrap();
    let proxy = limiting_proxy(&fleet, address);
    let process = start_ready(&build_plan(fleet.dir.path(), "a", address));
    send_numbered(&process, 8_000);
    eventually("each line is stored once", || {
        query(&process, "* | stats count(), count_distinct(body.n)")["rows"] == json!([[8_000, 8_000]])
    });
    assert!(proxy.printed().contains("too large body"));
}

#[test]
#[ignore = "suite clickhouse"]
fn added_columns_and_emptied_tables_are_survived() {
    let fleet = Fleet::for_one_server();
    let node = &fleet.clickhouse.nodes[0];
    let process = fleet.start("a");
    let tables =
        node.sql("SELECT name FROM system.tables WHERE database = 'outrigger' AND engine LIKE '%MergeTree'").unwrap();
    for (round, change) in (0..).zip(["ALTER TABLE {} ADD COLUMN team String DEFAULT 'ops' FIRST", "TRUNCATE TABLE {}"])
    {
        for table in tables.lines() {
            node.sql(&change.replace("{}", &format!("outrigger.{table}"))).unwrap();
        }
        send_logs(&process, &[&format!("round{round}")]);
        send_json(&process, "/v1/metrics", &gauge("visitors", "shop", round));
        finds(&process, &format!("service:* round{round}"), 1);
        eventually("the sample has its labels", || {
            node.sql("SELECT Value FROM outrigger.metrics WHERE MetricName = 'visitors'").unwrap() == round.to_string()
        });
    }
    node.sql("TRUNCATE TABLE outrigger.streams").unwrap();
    let reader = fleet.start("b");
    eventually("a record without its stream is shown, and marked", || {
        let response = json(reader.web, "/api/v1/logs/search?q=round1");
        response["cut_short"].is_string() && response["records"][0].is_object()
    });
}

#[test]
#[ignore = "suite clickhouse"]
fn a_shard_that_refuses_writes_leaves_the_rows_of_one_attempt_on_the_others() {
    let fleet = Fleet::for_three_shards();
    let node = &fleet.clickhouse.nodes[1];
    let process = fleet.start("a");
    send_numbered(&process, 1);
    finds(&process, "*", 1);
    let tables = ["outrigger.logs_local", "outrigger.deleted_local"];
    for table in tables {
        node.sql(&format!("ALTER TABLE {table} ADD CONSTRAINT is_full CHECK 0")).unwrap();
    }
    send_numbered(&process, 30);
    let refusals = "SELECT sum(value) >= 6 FROM system.errors WHERE name = 'VIOLATED_CONSTRAINT'";
    eventually("the collector has tried several times", || node.sql(refusals).unwrap() == "1");
    let runs = node.sql("SELECT uniqExact(run) FROM outrigger.logs WHERE tenant = 'default'").unwrap();
    assert_eq!(runs, "1");
    for table in tables {
        node.sql(&format!("ALTER TABLE {table} DROP CONSTRAINT is_full")).unwrap();
    }
    finds(&process, "*", 31);
}

#[test]
#[ignore = "suite clickhouse"]
fn a_shard_without_the_earlier_commits_hides_nothing_from_its_collector() {
    let mut fleet = Fleet::for_three_shards();
    fleet.clickhouse.nodes[1].restart_with(QUERY_LOG).unwrap();
    let node = &fleet.clickhouse.nodes[1];
    let [writer, reader] = ["a", "b"].map(|name| fleet.start(name));
    send_logs(&writer, &["early"]);
    finds(&reader, "early", 1);
    eventually("most reads of commits stay on one server", || {
        // Queries are what makes a collector read only the commits.
        query(&reader, "early | stats count()");
        node.sql("SYSTEM FLUSH LOGS").unwrap();
        let reads =
            "FROM system.query_log WHERE is_initial_query AND startsWith(query, 'SELECT tenant, signal, collector')";
        node.sql(&format!("SELECT countIf(query LIKE '%commits_local%') > count() / 2 {reads}")).unwrap() == "1"
    });
    // A shard that has just been added looks like this.
    node.sql("TRUNCATE TABLE outrigger.commits_local").unwrap();
    for round in 0..5 {
        send_logs(&writer, &[&format!("round{round}")]);
        eventually("the new record is found", || {
            assert_eq!(query(&reader, "early | stats count()")["rows"], json!([[1]]));
            query(&reader, &format!("round{round} | stats count()"))["rows"] == json!([[1]])
        });
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn an_unreadable_table_of_descriptions_does_not_hide_the_other_collectors() {
    let fleet = Fleet::for_one_server();
    let first = fleet.start("a");
    fleet.clickhouse.nodes[0].sql("DROP TABLE outrigger.descriptions").unwrap();
    let second = fleet.start("b");
    let name = process_name(&second);
    eventually("the new collector is listed as live", || {
        let listed = json(first.web, "/api/v1/collectors")["collectors"].take();
        listed.as_array().unwrap().iter().any(|entry| entry["name"] == *name && entry["state"] == "live")
    });
}
