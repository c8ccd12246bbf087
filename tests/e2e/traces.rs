//! Traces of real senders: an Envoy as gateway, a Python service behind it, a Node service behind that, which asks a
//! database. What an operator asks finds the span that was slow and the one that failed.

use crate::endings::{balanced, balanced_spans, stopped_cleanly};
use serde_json::Value;
use std::path::Path;
use std::process::Command;
use testkit::DEADLINE;
use testkit::http_client::get;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan, binary_path};
use tests::real_input::{Encoding, Fleet};

pub(crate) fn start(dir: &Path) -> OutriggerProcess {
    OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir), DEADLINE).unwrap()
}

#[track_caller]
pub(crate) fn ask(process: &OutriggerProcess, path: &str) -> Value {
    let response = get(process.web, path, DEADLINE).unwrap();
    assert_eq!(response.status, 200, "{path}: {}", response.text());
    response.json().unwrap()
}

/// What a command prints in a terminal.
#[track_caller]
pub(crate) fn printed(process: &OutriggerProcess, arguments: &[&str]) -> String {
    let mut command = Command::new(binary_path());
    command.args(arguments).args(["--url", &format!("http://{}", process.web)]);
    let output = command.env_remove("OUTRIGGER_TOKEN_FILE").env_remove("OUTRIGGER_CONFIG").output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Waits until as many spans and log records have come.
#[track_caller]
fn wait_stored(process: &mut OutriggerProcess, spans: u64, logs: u64) {
    let web = process.web;
    process
        .wait_until("stored all that the services sent", DEADLINE, || {
            let accounts = testkit::api_client::ledger(web, None)?;
            let stored = |signal: &str| {
                accounts
                    .iter()
                    .find(|account| account.tenant == "default" && account.signal == signal)
                    .map_or(0, |account| account.stored)
            };
            Ok(stored("spans") >= spans && stored("logs") >= logs)
        })
        .unwrap_or_else(|error| panic!("{error}"));
    assert_eq!((balanced_spans(process).received, balanced(process).received), (spans, logs));
}

/// `service name` of a span.
fn title(span: &Value) -> String {
    format!("{} {}", span["service"].as_str().unwrap_or("?"), span["name"].as_str().unwrap_or("?"))
}

/// The spans from the root on, each the only child of the one before it.
#[track_caller]
fn chain(spans: &[Value]) -> Vec<&Value> {
    let mut chain: Vec<&Value> = Vec::new();
    let mut parent = &Value::Null;
    while chain.len() < spans.len() {
        let children: Vec<&Value> = spans.iter().filter(|span| &span["parent_span_id"] == parent).collect();
        assert_eq!(children.len(), 1, "children of {parent} in {spans:#?}");
        parent = &children[0]["span_id"];
        chain.push(children[0]);
    }
    chain
}

#[track_caller]
fn check_whole(python: Encoding, node: Encoding) {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start(dir.path());
    let fleet = Fleet::start(dir.path(), &process, python, node);
    assert_eq!(fleet.gateway.get_untraced("/checkout/7/cart/9").status, 200);
    wait_stored(&mut process, 6, 5);

    let found = ask(&process, "/api/v1/traces/search?q=service:cart");
    let id = found["traces"][0]["trace_id"].as_str().unwrap().to_owned();
    let trace = ask(&process, &format!("/api/v1/traces/{id}"));
    let compact = ask(&process, &format!("/api/v1/traces/{id}?compact=true"));
    let sources = compact["sources"].as_array().unwrap();
    assert!(sources.len() <= 3, "three services, each with one resource and scope: {sources:?}");
    for (span, whole) in compact["spans"].as_array().unwrap().iter().zip(trace["spans"].as_array().unwrap()) {
        let source = &sources[usize::try_from(span["source"].as_u64().unwrap()).unwrap()];
        assert_eq!((&source["resource"], &source["scope"]), (&whole["resource"], &whole["scope"]));
        assert!(span["resource"].is_null(), "{span}");
    }
    let chain = chain(trace["spans"].as_array().unwrap());
    let steps: Vec<(String, &str)> = chain.iter().map(|span| (title(span), span["kind"].as_str().unwrap())).collect();
    let wanted = [
        ("edge ingress", "server"),
        ("edge router checkout egress", "client"),
        ("checkout GET /checkout", "server"),
        ("checkout GET", "client"),
        ("cart GET /cart", "server"),
        ("cart SELECT articles", "client"),
    ];
    assert_eq!(steps, wanted.map(|(title, kind)| (title.to_owned(), kind)));
    let summary = &trace["trace"];
    assert_eq!((&summary["spans"], &summary["root"]["service"]), (&6.into(), &"edge".into()), "{summary}");

    // Each record hangs on the span that it was logged in.
    let logs = trace["logs"].as_array().unwrap();
    let logs_of = |span: &Value| logs.iter().filter(|log| log["span_id"] == span["span_id"]).count();
    let counts: Vec<usize> = chain.iter().map(|span| logs_of(span)).collect();
    assert_eq!((counts.as_slice(), logs.len()), ([1, 0, 2, 0, 2, 0].as_slice(), 5), "{logs:#?}");

    fleet.stop();
    let account = balanced_spans(&process);
    assert_eq!((account.received, account.stored), (6, 6), "{account:?}");
    stopped_cleanly(process);
}

mod suite_sdks {
    use super::*;

    #[test]
    #[ignore = "suite sdks"]
    fn a_request_is_one_trace_from_the_gateway_to_the_database_over_grpc_and_json() {
        check_whole(Encoding::Grpc, Encoding::HttpJson);
    }

    #[test]
    #[ignore = "suite sdks"]
    fn a_request_is_one_trace_from_the_gateway_to_the_database_over_protobuf() {
        check_whole(Encoding::HttpProtobuf, Encoding::HttpProtobuf);
    }

    #[test]
    #[ignore = "suite sdks"]
    fn a_slow_database_and_an_error_two_services_down_are_found_by_name() {
        let dir = tempfile::tempdir().unwrap();
        let mut process = start(dir.path());
        let fleet = Fleet::start(dir.path(), &process, Encoding::Grpc, Encoding::HttpJson);
        for (path, status) in [("7/cart/9", 200), ("8/cart/slow/1", 200), ("9/cart/broken/1", 502), ("10/cart/3", 200)]
        {
            assert_eq!(fleet.gateway.get_untraced(&format!("/checkout/{path}")).status, status, "{path}");
        }
        // The broken one does not reach the database.
        wait_stored(&mut process, 6 * 4 - 1, 5 * 4);

        let slow =
            printed(&process, &["traces", "db.system.name=postgresql duration>200ms | fields service, name, duration"]);
        let rows: Vec<&str> = slow.lines().skip(1).collect();
        assert!(rows.len() == 1 && rows[0].starts_with("cart     SELECT articles  2"), "{slow}");

        let failed = ask(&process, "/api/v1/traces/search?q=status:error");
        let ids: Vec<&str> =
            failed["traces"].as_array().unwrap().iter().filter_map(|t| t["trace_id"].as_str()).collect();
        assert_eq!(ids.len(), 1, "{failed}");
        let listed = printed(&process, &["traces", "status:error"]);
        assert!(listed.lines().count() == 2 && listed.contains(ids[0]), "{listed}");
        let drawn = printed(&process, &["trace", ids[0]]);
        let marked: Vec<&str> = drawn.lines().map(str::trim_start).filter(|line| line.starts_with("! ")).collect();
        assert_eq!(marked.len(), 5, "{drawn}");
        assert!(marked[4].starts_with("! cart GET /cart "), "the innermost is where it began: {drawn}");
        assert!(drawn.contains("the cart has no price for article a-17"), "{drawn}");
        let thrown =
            printed(&process, &["traces", "events.attributes.exception.type:TypeError | fields service, name"]);
        assert_eq!(thrown.lines().nth(1).map(str::trim_end), Some("cart     GET /cart"), "{thrown}");

        // Who calls whom, down to the database; the failure shows on the way to the cart and not behind it.
        let graph = ask(&process, "/api/v1/services/graph");
        let edges = graph["edges"].as_array().unwrap().iter();
        let edges: Vec<_> =
            edges.map(|edge| (&edge["from"], &edge["to"], &edge["requests"], &edge["errors"])).collect();
        let wanted = [("cart", "postgresql/carts", 3, 0), ("checkout", "cart", 4, 1), ("edge", "checkout", 4, 1)];
        let wanted = wanted.map(|(from, to, requests, errors)| {
            (Value::from(from), Value::from(to), Value::from(requests), Value::from(errors))
        });
        assert_eq!(edges, wanted.each_ref().map(|(from, to, requests, errors)| (from, to, requests, errors)));
        let nodes = graph["nodes"].as_array().unwrap();
        assert!(nodes.iter().any(|node| node["name"] == "postgresql/carts" && node["kind"] == "database"), "{nodes:?}");

        fleet.stop();
        stopped_cleanly(process);
    }
}
