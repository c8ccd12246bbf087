//! Each collector answers for all: searches, tails, traces, PromQL and deletes.

use super::{Fleet, build_plan, process_name};
use crate::calls::*;
use crate::endings::{all_spans, start_ready, stopped_cleanly};
use crate::tokens::{new_token, write_tokens};
use clickhouse_store::{Insert, Run};
use model::{CollectorId, Signal, SpanKind};
use query_testkit::{new_logs, record};
use record_store::RetentionRules;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};
use testkit::DEADLINE;
use testkit::http_client::{get, percent_encoded};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::wire::Wire;
use tests::senders::{History, LoadPlan, Senders};

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";

#[test]
#[ignore = "suite clickhouse"]
fn pages_tails_and_traces_cover_both_collectors() {
    let fleet = Fleet::for_one_server();
    let both = [fleet.start("a"), fleet.start("b")];
    let mut tail = TcpStream::connect(both[0].web).unwrap();
    tail.set_read_timeout(Some(DEADLINE)).unwrap();
    tail.write_all(b"GET /api/v1/logs/tail?q=service%3Dshop HTTP/1.0\r\nhost: localhost\r\n\r\n").unwrap();
    let mut events = BufReader::new(tail).lines().map(Result::unwrap);
    assert!(events.any(|line| line == "event: begin"));

    // Both have records of the same times, so the cursor must also tell the collectors apart.
    let time = now_ns();
    let mut sent = Vec::new();
    for (process, name) in both.iter().zip(["a", "b"]) {
        let bodies: Vec<String> = (0..10).map(|number| format!("{name}{number}")).collect();
        send_json(process, "/v1/logs", &logs_at((0..).zip(&bodies).map(|(index, body)| (time + index / 4, &**body))));
        sent.extend(bodies);
    }
    for process in &both {
        finds(process, "service=shop", 20);
    }
    let search = "/api/v1/logs/search?q=service%3Dshop";
    let mut paged = Vec::new();
    let mut cursor = String::new();
    for process in both.iter().cycle().take(20) {
        let page = ask(process, &format!("{search}&limit=3{cursor}"));
        paged.extend(bodies(&page));
        let Some(next) = page["next"].as_str() else { break };
        cursor = format!("&cursor={}", percent_encoded(next));
    }
    assert_eq!(paged, bodies(&ask(&both[1], search)));
    paged.sort();
    assert_eq!(paged, sent);

    let begun = Instant::now();
    let data = events.take_while(|_| begun.elapsed() < DEADLINE);
    let data = data.filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data: ")?).ok());
    let mut tailed: Vec<String> =
        data.filter_map(|record| Some(record["body"].as_str()?.to_owned())).take(20).collect();
    tailed.sort();
    assert_eq!(tailed, sent);

    for (process, (id, parent)) in both.iter().zip([("00000000000000a1", ""), ("00000000000000b1", "00000000000000a1")])
    {
        let begin = now_ns().to_string();
        let end = (now_ns() + 1000).to_string();
        let span = json!({ "traceId": TRACE, "spanId": id, "parentSpanId": parent, "name": "pay", "kind": 2,
            "startTimeUnixNano": begin, "endTimeUnixNano": end });
        let spans = json!([{ "resource": resource("till"), "scopeSpans": [{ "spans": [span] }] }]);
        send_json(process, "/v1/traces", &json!({ "resourceSpans": spans }));
    }
    for process in &both {
        eventually(process, "shown both spans", || {
            get(process.web, &format!("/api/v1/traces/{TRACE}"), DEADLINE).unwrap().json().unwrap()["spans"]
                .as_array()
                .map(Vec::len)
                == Some(2)
        });
        let calls = "sum(traces_spanmetrics_calls_total{service=\"till\"})";
        eventually(process, "counted both spans", || value(process, None, calls) == "2");
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn promql_covers_both_collectors_and_keeps_tenants_apart() {
    let fleet = Fleet::for_one_server();
    let [shop, bank] = ["shop", "bank"].map(|name| new_token(name, "ingest,query", &[name]));
    let file = fleet.dir.path().join("tokens.yaml");
    write_tokens(&file, &[&shop, &bank]);
    let [a, b] = ["a", "b"].map(|name| {
        let more_yaml = format!("security: {{ token_file: {} }}\n", json!(file));
        let process = OutriggerProcess::start(&ProcessPlan { more_yaml, ..fleet.plan(name) }).unwrap();
        eventually(&process, "become ready", || {
            get(process.web, "/readyz", DEADLINE).is_ok_and(|response| response.status == 200)
        });
        process
    });
    let send = |process: &OutriggerProcess, token, service, length: u32| {
        call_as(process.otlp_http, Some(token), "/v1/metrics", &gauge("queue.length", service, length));
        call_as(process.otlp_http, Some(token), "/v1/logs", &logs_at([(now_ns(), &*length.to_string())]));
    };
    send(&a, &shop, "one", 1);
    send(&a, &bank, "one", 10);
    send(&b, &bank, "two", 20);
    send(&b, &shop, "two", 2);
    for process in [&a, &b] {
        for (token, sum, newest_first) in [(&shop, "3", ["2", "1"]), (&bank, "30", ["20", "10"])] {
            eventually(process, "summed both", || value(process, Some(token), "sum(queue_length)") == sum);
            let search = || call_as(process.web, Some(token), "/api/v1/logs/search", &Value::Null);
            eventually(process, "found the records of one tenant", || bodies(&search()) == newest_first);
        }
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn a_request_that_is_repeated_at_the_other_collector_is_found_once() {
    let fleet = Fleet::for_three_shards();
    let wire = Wire::to(fleet.clickhouse.nodes[1].http).unwrap();
    let a = fleet.start("a");
    let b = start_ready(&build_plan(fleet.dir.path(), "b", wire.address));
    let [seen, unseen] = ["seen", "hidden"].map(|body| logs_at([(now_ns(), body)]));
    send_json(&a, "/v1/logs", &seen);
    finds(&b, "seen", 1);
    send_json(&b, "/v1/logs", &seen);
    // Here the first copy is the later one in ClickHouse.
    wire.silence();
    send_json(&b, "/v1/logs", &unseen);
    send_json(&a, "/v1/logs", &unseen);
    eventually(&a, "stored its copy", || count(&a, "hidden") == 1);
    wire.restore();
    for process in [&a, &b] {
        send_logs(process, &["last"]);
    }
    for process in [&a, &b] {
        finds(process, "last", 2);
        assert_eq!([count(process, "seen"), count(process, "hidden")], [1, 1]);
    }
}

#[test]
#[ignore = "suite clickhouse"]
fn a_request_that_two_collectors_write_at_the_same_time_is_found_once() {
    let fleet = Fleet::for_three_shards();
    let client = super::contract::cluster_client(&fleet.clickhouse);
    let tenant = "default".parse().unwrap();
    let rules = RetentionRules::uniform(super::contract::KEEP);
    let write = async |collector: u32, position: u64, delay: Duration| {
        let mut insert = Insert::new(Signal::Logs, CollectorId(collector));
        let run = Run::random();
        let (resolved, _) = new_logs(position, &[record("paid")], None).resolve(Signal::Logs);
        insert.add(&tenant, resolved, &rules.for_name(None));
        insert.identify_request(&tenant, position.into(), crate::ways_in::now());
        tokio::time::sleep(delay).await;
        let dropped = insert.drop_retries(&client, run, Duration::from_secs(600)).await.unwrap();
        insert.send(&client, run).await.unwrap();
        // The third collector dies before its commit.
        if collector != 3 {
            insert.commit(run, position + 1).publish(&client).await.unwrap();
        }
        dropped
    };
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        for position in 0..12 {
            let [first, second] = if position % 2 == 0 { [1, 2] } else { [2, 1] };
            let delay = Duration::from_millis(position / 2 * 20);
            let dropped = tokio::join!(write(first, position, Duration::ZERO), write(second, position, delay));
            assert_eq!(dropped.0 + dropped.1, 1, "with a delay of {delay:?}");
        }
        write(3, 12, Duration::ZERO).await;
        write(4, 12, Duration::ZERO).await;
    });
    assert_eq!(fleet.clickhouse.nodes[1].sql("SELECT count() FROM outrigger.otel_logs").unwrap(), "13");
}

#[test]
#[ignore = "suite clickhouse"]
fn an_ingestion_rule_that_one_collector_saves_applies_on_the_other() {
    let fleet = Fleet::for_one_server();
    let [a, b] = ["a", "b"].map(|name| fleet.start(name));
    let has_rule = || ask(&b, "/api/v1/ingest").to_string().contains(r#""name":"noise""#);
    send_logs(&b, &["heartbeat"]);
    let rules = json!({ "rules": "rules: [{ name: noise, query: heartbeat, steps: [drop] }]" });
    let id = post(&a, "/api/v1/ingest/rules/saved/add", &rules)["id"].take();
    eventually(&b, "put the rule into effect", has_rule);
    send_logs(&b, &["heartbeat", "paid"]);
    finds(&a, "paid", 1);
    assert_eq!(count(&a, "heartbeat"), 1);
    post(&a, "/api/v1/ingest/rules/saved/remove", &json!({ "id": id }));
    eventually(&b, "dropped the rule", || !has_rule());
    stopped_cleanly(a);
    stopped_cleanly(b);
}

#[test]
#[ignore = "suite clickhouse"]
fn a_killed_collector_is_named_as_missing_and_a_stopped_one_is_not() {
    let fleet = Fleet::for_one_server();
    let [a, killed, stopped] = ["a", "killed", "stopped"].map(|name| fleet.start(name));
    send_logs(&killed, &["kept"]);
    finds(&a, "kept", 1);
    send_logs(&stopped, &["kept"]);
    stopped_cleanly(stopped);
    finds(&a, "kept", 2);
    let name = process_name(&killed);
    killed.kill().unwrap();
    sees(&a, &name, "behind");
    eventually(&a, "named only the killed collector", || missing(&a) == json!([name]));
    assert_eq!(count(&a, "kept"), 2);
    assert!(ask(&a, "/api/v1/query?query=up")["warnings"].to_string().contains(&name));
    let rule = json!({ "name": "Fails", "signal": "logs", "q": "declined", "above": 0, "window_minutes": 60 });
    post(&a, "/api/v1/rules/saved/add", &rule);
    let health = || ask(&a, "/api/v1/rules")["data"]["groups"][0]["rules"][0]["lastError"].to_string();
    eventually(&a, "said that the rule lacks data", || {
        health().contains(&format!("{name} may be missing: alerts will not resolve"))
    });
    for list in ["services", "operations?service=shop", "traces?query.service_name=shop"] {
        let response = ask(&a, &format!("/api/v3/{list}"));
        assert!(response["warnings"].to_string().contains(&name) && response["error"].is_null(), "{response}");
    }
    eventually(&a, "said that names are missing", || ask(&a, "/api/v1/names?q=shop")["cut_short"] == "missing");
    let mut tail = TcpStream::connect(a.web).unwrap();
    tail.set_read_timeout(Some(DEADLINE)).unwrap();
    tail.write_all(b"GET /api/v1/logs/tail?q=none HTTP/1.0\r\nhost: localhost\r\n\r\n").unwrap();
    let begun = Instant::now();
    let mut lines = BufReader::new(tail).lines().map(Result::unwrap).take_while(|_| begun.elapsed() < DEADLINE);
    assert!(lines.any(|line| line == "event: missing") && lines.next().unwrap().contains(&name));
    let mut socket = TcpStream::connect(a.web).unwrap();
    socket.set_read_timeout(Some(DEADLINE)).unwrap();
    let request = "GET /loki/api/v1/tail?query=%7B%7D HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\n\
        upgrade: websocket\r\nsec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\nsec-websocket-version: 13\r\n\r\n";
    socket.write_all(request.as_bytes()).unwrap();
    let bytes = std::io::Read::bytes(BufReader::new(socket)).map(Result::unwrap);
    let mut bytes = bytes.take_while(|_| begun.elapsed() < DEADLINE);
    let mut heard = Vec::new();
    while !heard.ends_with(format!(r#"{{"streams":[],"warnings":["data from collector {name}"#).as_bytes()) {
        heard.push(bytes.next().expect("Loki's tail names the collector"));
    }
    let _back = fleet.start("killed");
    finds(&a, "kept", 2);
    assert!(lines.any(|line| line == r#"data: {"missing":[]}"#));
}

#[test]
#[ignore = "suite clickhouse"]
fn deletes_hold_on_all_collectors_and_leave_the_shards() {
    let mut fleet = Fleet::for_three_shards();
    let mut a = fleet.start("a");
    let b = fleet.start("b");
    for (process, service, length) in [(&a, "one", 1), (&b, "two", 2)] {
        send_logs(process, &["gone", "kept"]);
        for name in ["gone", "kept"] {
            send_json(process, "/v1/metrics", &gauge(name, service, length));
            let name = format!("{name}-{service}");
            let pause = Duration::ZERO;
            let plan = LoadPlan { name, senders: 1, records_per_request: 3, requests_max: 1, pause };
            Senders::start_spans(process.otlp_http, &plan, &History::default()).join();
        }
    }
    // Without a pause: a delete covers all that was acknowledged before it.
    assert_eq!(post(&a, "/api/v1/logs/delete", &json!({ "q": "service=shop gone" }))["deleted"], 2);
    assert_eq!(post(&b, "/api/v1/spans/delete", &json!({ "q": "load.id:gone*" }))["deleted"], 6);
    assert_eq!(post(&a, "/api/v1/metrics/delete", &json!({ "q": "gone" }))["deleted"], 2);
    let sums = |process: &OutriggerProcess| ["sum(gone)", "sum(kept)"].map(|query| value(process, None, query));
    for process in [&a, &b] {
        assert_eq!((count(process, "service=shop"), sums(process)), (2, ["".to_owned(), "3".to_owned()]));
        let counted = format!("/api/v1/logs/query?q={}", percent_encoded("service=shop | stats count()"));
        assert_eq!(ask(process, &counted)["rows"], json!([[2]]));
    }
    assert_eq!(all_spans(&mut a).len(), 6);
    let sql = |sql: &str| fleet.clickhouse.nodes[2].sql(sql).unwrap();
    assert_eq!(sql("SELECT count() FROM outrigger.otel_logs WHERE Tenant = 'default'"), "2");
    assert_eq!(sql("SELECT count() FROM outrigger.otel_traces WHERE Tenant = 'default'"), "6");
    assert_eq!(sql("SELECT sum(Value) FROM outrigger.metrics WHERE MetricName IN ('gone', 'kept')"), "3");

    // What arrives later stays.
    b.kill().unwrap();
    let b = fleet.start("b");
    send_logs(&b, &["gone"]);
    send_json(&b, "/v1/metrics", &gauge("gone", "two", 7));
    finds(&a, "service=shop", 3);
    eventually(&a, "shown the later sample", || sums(&a) == ["7", "3"]);

    // A sum over two of three shards would look right.
    fleet.clickhouse.nodes[2].kill();
    let response = get(a.web, "/api/v1/query?query=sum(kept)", DEADLINE).unwrap();
    assert!(response.status == 503 && response.text().contains("ClickHouse"), "{}", response.text());
}

#[test]
#[ignore = "suite clickhouse"]
fn totals_that_another_collector_has_deleted_are_not_written_again() {
    let fleet = Fleet::for_one_server();
    let [a, running, stopped] = ["a", "running", "stopped"].map(|name| fleet.start(name));
    let total = |service: &str| value(&a, None, &format!("sum(log_records_total{{service=\"{service}\"}})"));
    let send = |process: &OutriggerProcess, service: &str| {
        let mut request = logs_at([(now_ns(), "paid")]);
        request["resourceLogs"][0]["resource"] = resource(service);
        send_json(process, "/v1/logs", &request);
    };
    for process in [&running, &stopped] {
        for service in ["gone", "kept"] {
            send(process, service);
        }
    }
    stopped_cleanly(stopped);
    eventually(&a, "counted the records", || total("gone") == "2");
    send(&running, "gone");
    assert_eq!(post(&a, "/api/v1/metrics/delete", &json!({ "q": "{service=\"gone\"}" }))["deleted"], 2);
    let restarted = fleet.start("stopped");
    for process in [&running, &restarted] {
        send(process, "kept");
    }
    eventually(&a, "later totals, without the deleted ones", || total("kept") == "4" && total("gone").is_empty());
}

#[test]
#[ignore = "suite clickhouse"]
fn on_one_server_deleted_rows_are_removed() {
    let fleet = Fleet::for_one_server();
    let a = fleet.start("a");
    send_logs(&a, &["secret", "kept"]);
    send_json(&a, "/v1/metrics", &gauge("secret", "shop", 1));
    assert_eq!(post(&a, "/api/v1/logs/delete", &json!({ "q": "secret" }))["deleted"], 1);
    assert_eq!(post(&a, "/api/v1/metrics/delete", &json!({ "q": "secret" }))["deleted"], 1);
    let sql = |sql: &str| fleet.clickhouse.nodes[0].sql(sql).unwrap();
    eventually(&a, "had the rows removed", || {
        sql("SELECT body FROM outrigger.logs WHERE tenant = 'default'") == "kept"
            && sql("SELECT count() FROM outrigger.samples WHERE name = 'secret'") == "0"
    });
    let guide =
        std::fs::read_to_string(tests::environment::repository().join("docs/operations/clickhouse.md")).unwrap();
    let finished = guide.lines().find(|line| line.contains("FROM system.mutations")).unwrap();
    eventually(&a, "only deletes that the guide's statement lists as finished", || {
        sql(&format!("SELECT count() FROM outrigger.deleted WHERE toString(run) NOT IN ({finished})")) == "0"
    });
}

#[test]
#[ignore = "suite clickhouse"]
fn deltas_and_spans_count_once_however_they_are_spread_and_through_kills() {
    let fleet = Fleet::for_one_server();
    let mut a = fleet.start("a");
    let b = fleet.start("b");
    let mut sent = 0;
    let mut send = |process: &OutriggerProcess| {
        sent += 1;
        let start = (now_ns() - 1_000_000).to_string();
        let end = now_ns().to_string();
        let point = json!({ "asInt": "1", "startTimeUnixNano": start, "timeUnixNano": end });
        let sum = json!({ "aggregationTemporality": 1, "isMonotonic": true, "dataPoints": [point] });
        let scopes = json!([{ "metrics": [{ "name": "orders", "sum": sum }] }]);
        send_json(
            process,
            "/v1/metrics",
            &json!({ "resourceMetrics": [{ "resource": resource("till"), "scopeMetrics": scopes }] }),
        );
        let span = json!({ "traceId": TRACE, "spanId": format!("{sent:016x}"), "name": "pay", "kind": 2,
            "startTimeUnixNano": start, "endTimeUnixNano": end });
        let spans = json!([{ "resource": resource("till"), "scopeSpans": [{ "spans": [span] }] }]);
        send_json(process, "/v1/traces", &json!({ "resourceSpans": spans }));
        sent.to_string()
    };
    // The kills come before the totals are in ClickHouse, and after.
    for is_stored in [false, true, false] {
        send(&b);
        let all = send(&a);
        let totals =
            || ["sum(orders_total)", "sum(traces_spanmetrics_calls_total)"].map(|query| value(&b, None, query));
        let shown = || {
            testkit::eventually(&format!("both totals are {all}"), || {
                let totals = totals();
                totals.iter().all(|total| *total == all).then_some(()).ok_or_else(|| totals.join(", "))
            })
        };
        if is_stored {
            shown();
        }
        a.kill().unwrap();
        a = fleet.start("a");
        shown();
    }
    stopped_cleanly(a);
    stopped_cleanly(b);
}

#[test]
#[ignore = "suite clickhouse"]
fn calls_count_once_when_their_spans_go_to_different_collectors() {
    // The first collector waits for more spans than one parameter holds.
    const TRACES: u128 = 1_500;
    let fleet = Fleet::for_three_shards();
    let a = fleet.start("a");
    let b = fleet.start("b");
    let start = now_ns();
    let send = |process: &OutriggerProcess, service: &str, kind: SpanKind, [id, parent, link]: [u8; 3]| {
        let span = |trace: u128| {
            let (key, text) =
                if kind.number() > 3 { ("messaging.system", "kafka") } else { ("server.address", "10.0.0.7") };
            // A consumer with a link has a trace of its own, mostly on another shard.
            let [this_trace, linked] = [trace + u128::from(link) * TRACES, trace].map(|trace| format!("{trace:032x}"));
            json!({
                "traceId": this_trace, "spanId": format!("{id:016x}"), "parentSpanId": format!("{parent:016x}"), "name": "work",
                "kind": kind.number(), "startTimeUnixNano": start.to_string(),
                "endTimeUnixNano": (start + 125_000_000 * u128::from(id)).to_string(),
                "attributes": [{ "key": key, "value": { "stringValue": text } }],
                "links": Vec::from_iter((link > 0).then(|| json!({ "traceId": linked, "spanId": format!("{link:016x}") }))),
            })
        };
        let scopes = json!([{ "spans": Vec::from_iter((1..=TRACES).map(span)) }]);
        send_json(
            process,
            "/v1/traces",
            &json!({ "resourceSpans": [{ "resource": resource(service), "scopeSpans": scopes }] }),
        );
    };
    send(&b, "edge", SpanKind::Server, [1, 0, 0]);
    send(&a, "web", SpanKind::Server, [2, 1, 0]);
    send(&b, "cart", SpanKind::Server, [4, 3, 0]);
    send(&a, "web", SpanKind::Client, [3, 2, 0]);
    send(&a, "web", SpanKind::Producer, [5, 2, 0]);
    send(&b, "mail", SpanKind::Consumer, [6, 0, 5]);
    // Each collector counts this call last, when all others have stopped waiting.
    send(&a, "cron", SpanKind::Producer, [7, 0, 0]);
    send(&b, "cron", SpanKind::Producer, [8, 0, 0]);

    let has_edges = |from_cron: u128| {
        let query = percent_encoded("sum by (client, server) (traces_service_graph_request_total)");
        let edges = [("cron", "kafka", from_cron), ("edge", "web", 1), ("web", "cart", 1), ("web", "mail", 1)];
        let want =
            edges.map(|(client, server, count)| json!([client, server, (count * TRACES).to_string()]).to_string());
        testkit::eventually("each call is counted once", || {
            let result = ask(&b, &format!("/api/v1/query?query={query}"))["data"]["result"].take();
            let edge = |value: &Value| {
                json!([value["metric"]["client"], value["metric"]["server"], value["value"][1]]).to_string()
            };
            let mut got = Vec::from_iter(result.as_array().unwrap().iter().map(edge));
            got.sort();
            if got == want { Ok(()) } else { Err(got.join(" ")) }
        });
    };
    has_edges(2);
    let mean = |side: &str| format!("histogram_avg(traces_service_graph_request_{side}_seconds{{server=\"cart\"}})");
    assert_eq!(["client", "server"].map(|side| value(&b, None, &mean(side))), ["0.375", "0.5"]);
    // The replay must reach the same totals.
    a.kill().unwrap();
    let a = fleet.start("a");
    send(&a, "cron", SpanKind::Producer, [9, 0, 0]);
    has_edges(3);
    stopped_cleanly(a);
    stopped_cleanly(b);
}

#[test]
#[ignore = "suite clickhouse"]
fn the_graph_pairs_spans_whose_ids_count_up() {
    let fleet = Fleet::for_one_server();
    let process = fleet.start("a");
    let began = now_ns() - 60_000_000_000;
    let mut services = Vec::new();
    for trace in 1..=900_u64 {
        let client = format!("{:016x}", 3 * trace);
        let server = format!("{:016x}", 3 * trace + 1);
        for (side, kind, id, parent) in [("caller", 3, &*client, ""), ("callee", 2, &*server, &*client)] {
            let span = json!({ "traceId": format!("{trace:032x}"), "spanId": id, "parentSpanId": parent, "name": "pay", "kind": kind,
                "startTimeUnixNano": began.to_string(), "endTimeUnixNano": (began + 1000).to_string() });
            let resource = resource(&format!("{side}-{}", trace % 4));
            services.push(json!({ "resource": resource, "scopeSpans": [{ "spans": [span] }] }));
        }
    }
    send_json(&process, "/v1/traces", &json!({ "resourceSpans": services }));
    let calls = testkit::eventually("the graph has edges", || {
        let graph = ask(&process, "/api/v1/services/graph?since=1h");
        let edges = graph["edges"].as_array().unwrap();
        let mut calls =
            Vec::from_iter(edges.iter().map(|edge| json!([edge["from"], edge["to"], edge["requests"]]).to_string()));
        calls.sort();
        (!calls.is_empty()).then_some(calls)
    });
    let want = [0, 1, 2, 3].map(|pair| json!([format!("caller-{pair}"), format!("callee-{pair}"), 225]).to_string());
    assert_eq!(calls, want);
}

#[test]
#[ignore = "suite clickhouse"]
fn a_new_metric_is_found_after_many_queries_for_it_have_found_nothing() {
    let fleet = Fleet::for_one_server();
    let [a, b] = ["a", "b"].map(|name| fleet.start(name));
    send_json(&a, "/v1/metrics", &gauge("first", "shop", 1));
    eventually(&b, "found the first metric", || value(&b, None, "sum(first)") == "1");
    let any = "sum(m1 or m2 or m3 or m4 or m5 or m6 or late or vector(0))";
    for _ in 0..2 {
        assert_eq!(value(&b, None, any), "0");
    }
    send_json(&a, "/v1/metrics", &gauge("late", "shop", 7));
    eventually(&b, "found the new metric", || value(&b, None, "sum(late)") == "7");
}
