//! A fleet with sidecars: each service is one node, each call one edge, and what its proxies did is shown apart.

use crate::endings::stopped_cleanly;
use crate::traces::{ask, printed, start};
use serde_json::{Value, json};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, percent_encoded};
use testkit::outrigger_process::OutriggerProcess;
use tests::mesh::Mesh;

const GATEWAY: &str = "istio-ingressgateway";
const SERVER: u8 = 2;
const CLIENT: u8 = 3;

/// Generated spans, as a collector passes them on from Zipkin: the resource has nothing but a name.
#[derive(Default)]
struct Spans(Vec<Value>);

/// A span and the trace that it is in.
#[derive(Clone, Copy)]
struct Parent {
    trace: usize,
    span: usize,
    start: Duration,
    took: Duration,
}

impl Spans {
    fn begin(&self, ago: Duration) -> Parent {
        let start = SystemTime::now().duration_since(UNIX_EPOCH).unwrap() - ago;
        Parent { trace: self.0.len() + 1, span: 0, start, took: Duration::from_secs(1) }
    }

    /// `resource` and `tags` are pairs of keys and values.
    fn add(
        &mut self,
        parent: Parent,
        resource: &[(&str, &str)],
        kind: u8,
        name: &str,
        tags: &[(&str, &str)],
    ) -> Parent {
        let step = Duration::from_millis(1);
        let this_span =
            Parent { span: self.0.len() + 1, start: parent.start + step, took: parent.took - 2 * step, ..parent };
        let attributes = |pairs: &[(&str, &str)]| -> Vec<Value> {
            pairs.iter().map(|(key, value)| json!({ "key": key, "value": { "stringValue": value } })).collect()
        };
        let span = json!({
            "traceId": format!("{:032x}", this_span.trace), "spanId": format!("{:016x}", this_span.span), "parentSpanId": format!("{:016x}", parent.span),
            "name": name, "kind": kind, "attributes": attributes(tags),
            "startTimeUnixNano": this_span.start.as_nanos().to_string(), "endTimeUnixNano": (this_span.start + this_span.took).as_nanos().to_string(),
        });
        self.0.push(json!({ "resource": { "attributes": attributes(resource) }, "scopeSpans": [{ "spans": [span] }] }));
        this_span
    }

    /// Adds the span of a proxy that sends no more than it must.
    fn add_proxy(&mut self, parent: Parent, sender: &str, kind: u8, callee: &str) -> Parent {
        let name = format!("{callee}.shop.svc.cluster.local:80/*");
        self.add(parent, &[("service.name", sender)], kind, &name, &[("component", "proxy")])
    }

    fn send(self, process: &mut OutriggerProcess) {
        let body = json!({ "resourceSpans": self.0 }).to_string();
        let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
        let response =
            connection.request("POST", "/v1/traces", &[("content-type", "application/json")], body.as_bytes());
        assert_eq!(response.unwrap().status, 200);
        wait_for(process, "spans", self.0.len());
    }
}

#[track_caller]
fn wait_for(process: &mut OutriggerProcess, signal: &str, count: usize) {
    let web = process.web;
    process
        .wait_until("stored all that was sent", DEADLINE, || {
            let accounts = testkit::api_client::ledger(web, None)?;
            Ok(accounts.iter().any(|account| {
                account.tenant == "default" && account.signal == signal && account.stored >= count as u64
            }))
        })
        .unwrap_or_else(|error| panic!("{error}"));
}

/// Each node or edge as `name requests/errors`, with what its proxy retried and refused.
fn lines(graph: &Value, list: &str) -> Vec<String> {
    graph[list]
        .as_array()
        .unwrap()
        .iter()
        .map(|row| {
            let names: Vec<&str> = ["name", "from", "to"].iter().filter_map(|key| row[key].as_str()).collect();
            let mut line = format!("{} {}/{}", names.join(" > "), row["requests"], row["errors"]);
            let proxy = &row["proxy"];
            if proxy["retries"].as_u64().is_some_and(|retries| retries > 0) {
                line += &format!(" retries={}", proxy["retries"]);
            }
            for refused in proxy["refused"].as_array().into_iter().flatten() {
                line += &format!(" {}={}", refused["reason"].as_str().unwrap(), refused["requests"]);
            }
            line + if proxy["is_only_source"] == true { " (sidecar only)" } else { "" }
        })
        .collect()
}

#[track_caller]
fn count(process: &OutriggerProcess, signal: &str, query: &str) -> u64 {
    let query = percent_encoded(&format!("{query} | stats count()"));
    ask(process, &format!("/api/v1/{signal}/query?since=10m&q={query}"))["matched"].as_u64().unwrap()
}

#[test]
fn sixty_services_with_sidecars_and_a_gateway_are_61_nodes() {
    let dir = tempfile::tempdir().unwrap();
    let mut process = start(dir.path());
    // `cart` is in two namespaces.
    let service = |number: usize| match number {
        58 => ("cart".to_owned(), "admin"),
        59 => ("cart".to_owned(), "shop"),
        _ => (format!("service-{number:02}"), "shop"),
    };
    let mut spans = Spans::default();
    for first in (0..60).step_by(6) {
        let mut call =
            spans.add_proxy(spans.begin(Duration::from_mins(1)), "istio-ingressgateway.istio-system", CLIENT, "any");
        for number in first..first + 6 {
            let (name, namespace) = service(number);
            let of_istio = format!("{name}.{namespace}");
            let has_sdk = number % 3 != 0;
            let is_last = number == first + 5;
            let of_linkerd = [
                ("service.name", "linkerd-proxy"),
                ("linkerd.io/proxy-deployment", &name),
                ("linkerd.io/workload-ns", namespace),
            ];
            let of_envoy = format!("{name}-sidecar");
            let through_sidecar = |spans: &mut Spans, parent: Parent, kind: u8| match first {
                0 => {
                    let tags = [("direction", if kind == SERVER { "inbound" } else { "outbound" })];
                    let request = spans.add(parent, &of_linkerd, SERVER, "/", &tags);
                    spans.add(request, &of_linkerd, CLIENT, "/", &tags)
                }
                6 => spans.add_proxy(parent, &of_envoy, kind, "any"),
                _ => spans.add_proxy(parent, &of_istio, kind, "any"),
            };
            let sdk = [
                ("service.name", "unknown_service:java"),
                ("k8s.deployment.name", &name),
                ("k8s.namespace.name", namespace),
            ];
            call = through_sidecar(&mut spans, call, SERVER);
            for kind in [SERVER, CLIENT].into_iter().filter(|kind| has_sdk && (*kind == SERVER || !is_last)) {
                call = spans.add(call, &sdk, kind, "GET", &[]);
            }
            if !is_last {
                call = through_sidecar(&mut spans, call, CLIENT);
            }
        }
    }
    spans.send(&mut process);

    let label = |number: usize| match service(number) {
        (name, namespace) if name == "cart" => format!("cart.{namespace}"),
        (name, _) => name,
    };
    let graph = ask(&process, "/api/v1/services/graph");
    let mut nodes: Vec<String> = (0..60)
        .map(|number| format!("{} 1/0{}", label(number), if number.is_multiple_of(3) { " (sidecar only)" } else { "" }))
        .chain([format!("{GATEWAY} 10/0")])
        .collect();
    nodes.sort();
    assert_eq!(lines(&graph, "nodes"), nodes);
    let caller = |number: usize| if number.is_multiple_of(6) { GATEWAY.to_owned() } else { label(number - 1) };
    let mut edges: Vec<String> = (0..60).map(|number| format!("{} > {} 1/0", caller(number), label(number))).collect();
    edges.sort();
    assert_eq!(lines(&graph, "edges"), edges);

    assert_eq!(
        ["cart.admin", "cart.shop", "cart"].map(|name| count(&process, "spans", &format!("service={name}"))),
        [4, 2, 6]
    );
    let values = ask(&process, "/api/v1/spans/field-values?field=service&q=service%3Dcart");
    assert_eq!(values["values"], json!([{ "count": 4, "value": "cart.admin" }, { "count": 2, "value": "cart.shop" }]));
    assert_eq!(ask(&process, "/api/services")["data"].as_array().unwrap().len(), 61);
    let found = ask(&process, "/api/traces?service=cart.admin");
    let processes = found["data"][0]["processes"].as_object().unwrap();
    assert!(processes.values().any(|process| process["serviceName"] == "cart.admin"), "{found}");
    let trace = printed(&process, &["trace", found["data"][0]["traceID"].as_str().unwrap(), "--journey"]);
    assert!(trace.contains(" cart.admin: GET") && trace.contains(" cart.shop: GET"), "{trace}");
    stopped_cleanly(process);
}

mod suite_sdks {
    use super::*;

    #[test]
    #[ignore = "suite sdks"]
    fn real_envoys_with_the_names_of_istio_are_a_layer_of_their_services() {
        let dir = tempfile::tempdir().unwrap();
        let mut process = start(dir.path());
        // Findings need a calm time to compare with.
        let mut calm = Spans::default();
        for minutes in 15..115 {
            let gateway = calm.add_proxy(
                calm.begin(Duration::from_mins(minutes)),
                "istio-ingressgateway.istio-system",
                SERVER,
                "stock",
            );
            calm.add_proxy(gateway, "stock.shop", SERVER, "stock");
        }
        let mut spans = calm.0.len();
        let mut access_lines = 0;
        calm.send(&mut process);

        let mesh = Mesh::start(dir.path(), &process);
        for (times, path, status, spans_each, lines_each) in [
            (5, "/checkout/cart/9", 200, 9, 4),
            (2, "/checkout/cart/stock/flaky", 200, 8, 5),
            (3, "/checkout/cart/stock/full", 502, 6, 3),
            (4, "/checkout/cart/stock/none", 502, 6, 3),
            (1, "/checkout/cart/stock/limited", 502, 7, 4),
            (1, "/stock/flaky", 200, 5, 3),
            (20, "/stock/broken", 500, 3, 2),
            (2, "/stock/secret", 403, 3, 2),
            (1, "/nowhere", 404, 1, 1),
        ] {
            for _ in 0..times {
                assert_eq!(mesh.get(path, status == 403), status, "{path}");
            }
            spans += times * spans_each;
            access_lines += times * lines_each;
        }
        wait_for(&mut process, "spans", spans);
        // Each SDK logs two records for a request.
        wait_for(&mut process, "logs", access_lines + 2 * (15 + 5));

        let graph = ask(&process, "/api/v1/services/graph?since=10m");
        let nodes = [
            "cart 5/0",
            "checkout 15/8 retries=2 circuit_breaker=3 no_healthy_host=4",
            "istio-ingressgateway 39/28 retries=1 no_route=1",
            "stock 29/23 rate_limit=1 unauthorised=2 (sidecar only)",
            "postgresql/carts 5/0",
        ];
        assert_eq!(lines(&graph, "nodes"), nodes);
        let edges = [
            "cart > postgresql/carts 5/0",
            "checkout > cart 5/0",
            "checkout > stock 10/8 retries=2 circuit_breaker=3 rate_limit=1 no_healthy_host=4",
            "istio-ingressgateway > checkout 15/8",
            "istio-ingressgateway > stock 23/22 retries=1 unauthorised=2",
        ];
        assert_eq!(lines(&graph, "edges"), edges);
        assert!(graph["nodes"][0]["proxy"]["p50_nano"].as_i64().unwrap() > 0, "{graph}");

        let logs = [("checkout", "inbound"), ("checkout", "outbound"), ("stock.shop", "inbound"), (GATEWAY, "gateway")];
        let logs =
            logs.map(|(service, role)| count(&process, "logs", &format!("service={service} outrigger.proxy={role}")));
        assert_eq!(logs, [15, 15, 29, 39]);
        assert_eq!(count(&process, "spans", "service=stock service.name=stock.shop"), 29, "the sent name stays");

        let services = printed(&process, &["services", "--since", "10m"]);
        for words in [
            "2 retries; 3 refused: circuit breaker open; 4 refused: no healthy host",
            "2 refused: not authorised; only its sidecar",
        ] {
            assert!(services.contains(words), "{services}");
        }
        let refused = ask(&process, "/api/v1/traces/search?q=outrigger.proxy.refusal%3Dcircuit_breaker");
        let id = refused["traces"][0]["trace_id"].as_str().unwrap();
        let trace = printed(&process, &["trace", id]);
        assert!(
            trace.contains("! checkout [sidecar out] ") && trace.contains("refused by the proxy: circuit breaker open"),
            "{trace}"
        );
        let journey = printed(&process, &["trace", id, "--journey"]);
        let steps: Vec<&str> = journey.lines().skip(1).filter(|line| !line.is_empty()).collect();
        assert!(
            steps.len() == 3
                && steps[1].contains("checkout: GET /checkout")
                && steps[2].contains("circuit breaker open"),
            "{journey}"
        );

        let findings = printed(&process, &["findings"]);
        let told: Vec<&str> = findings
            .lines()
            .filter(|line| line.contains(" has been failing since ") || line.contains(" failed from "))
            .collect();
        assert!(told.len() == 1 && told[0].starts_with("stock "), "{findings}");
        assert!(findings.contains("23 of 29 failed; previously 0 of "), "{findings}");

        // The series from spans agree, once the sidecar of `stock` has waited in vain for a span of its service.
        let query = |text: &str| format!("/api/v1/query?query={}", percent_encoded(text));
        let web = process.web;
        for (series, want) in [
            (r#"traces_spanmetrics_calls_total{service="stock",span_kind="SPAN_KIND_SERVER"}"#, "29"),
            (r#"traces_spanmetrics_calls_total{service="checkout",span_kind="SPAN_KIND_SERVER"}"#, "15"),
            (r#"traces_service_graph_request_total{client="checkout",server="stock"}"#, "10"),
            ("traces_service_graph_request_total", "58"),
            ("traces_proxy_retries_total", "3"),
            ("traces_proxy_refusals_total", "11"),
        ] {
            // The spans of the calm time count before the graph's ten minutes.
            let path = query(&format!("sum({series}) - (sum({series} offset 10m) or vector(0))"));
            process
                .wait_until("counted the spans", DEADLINE, || {
                    Ok(testkit::http_client::get(web, &path, DEADLINE)?.json().unwrap()["data"]["result"][0]["value"]
                        [1]
                        == want)
                })
                .unwrap_or_else(|error| panic!("{series} is not {want}: {error}"));
        }
        mesh.stop();
        stopped_cleanly(process);
    }
}
