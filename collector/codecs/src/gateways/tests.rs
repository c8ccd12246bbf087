//! The spans and lines of Spring Cloud Gateway, Envoy, Traefik, nginx and HAProxy are shortened from what these programs have sent.
//! Those of Kong, APISIX, Istio, ingress-nginx and AWS are written after their documented formats.

use super::{Gateways, annotate, charge};
use crate::limits::{ATTRIBUTES_MAX, GATEWAY_SPANS_LAPSE, RECORDS_MAX, ROUTES_MAX};
use crate::normalize::normalize_unmasked;
use crate::otlp::records::{RecordLimits, decode, validate};
use crate::otlp_json::to_protobuf;
use basics::{TenantId, Timestamp};
use model::{DecodedRecords, Signal, SpanStatus, ValueKind};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use testkit::allocation::measure;

const NOW: Timestamp = Timestamp(1_799_143_200_000_000_000);
const MILLISECOND: i64 = 1_000_000;
const MICROMETER: &str = "org.springframework.boot";
const NETTY: &str = "io.opentelemetry.netty-4.1";
const REACTOR: &str = "io.opentelemetry.reactor-netty-1.0";
const TRAEFIK: &str = "github.com/traefik/traefik";

struct Collector {
    gateways: Gateways,
    /// Its name, and further attributes of its resource.
    service: &'static str,
    now: Timestamp,
}

/// From `key=value key=value`.
fn attributes(text: &str) -> Vec<Value> {
    let pairs = text.split_whitespace().map(|pair| pair.split_once('=').unwrap());
    pairs.map(|(key, value)| json!({ "key": key, "value": { "stringValue": value } })).collect()
}

fn decoded(signal: Signal, request: &Value) -> DecodedRecords {
    let limits = RecordLimits {
        signal: signal.into(),
        records_max: RECORDS_MAX,
        record_bytes_max: 1 << 20,
        attributes_max: ATTRIBUTES_MAX,
        depth_max: 8,
        oldest: Timestamp(0),
        newest: Timestamp::MAX,
    };
    let mut message = Vec::new();
    to_protobuf(request.to_string().as_bytes(), &limits, &mut message).unwrap();
    let validation = validate(&message, &limits, NOW).unwrap();
    let message = normalize_unmasked(&message, &validation, &limits, NOW).map_or(message, |(changed, _)| changed);
    decode(signal, &message, &[]).unwrap()
}

/// Each span that a gateway's attributes were given to, as their values. Times are in milliseconds.
fn shown(batch: &DecodedRecords) -> Vec<String> {
    let rows = &batch.attributes;
    let mut all = Vec::new();
    for (row, status) in batch.spans.status.iter().enumerate() {
        let mut words = Vec::new();
        for name in ["route", "outcome", "upstream", "client", "upstream_time_ns", "uncounted"] {
            let entry =
                rows.entries(row).find(|entry| *rows.keys[rows.key[*entry] as usize] == format!("outrigger.{name}"));
            words.extend(entry.map(|entry| match rows.kind[entry] {
                ValueKind::Int => format!("{}ms", rows.bits[entry].cast_signed() / MILLISECOND),
                _ => rows.text.get(entry).to_owned(),
            }));
        }
        if !words.is_empty() {
            words.extend((*status == SpanStatus::Error.number()).then(|| "failed".to_owned()));
            all.push(words.join(" "));
        }
    }
    all
}

impl Collector {
    fn new(service: &'static str) -> Collector {
        Collector { gateways: Gateways::new(Some("X-Client-Id")), service, now: NOW }
    }

    fn resource(&self) -> Value {
        json!({ "attributes": attributes(&format!("service.name={}", self.service)) })
    }

    /// Each span is its scope, and `KIND ID PARENT NAME attributes`. A server span takes 10 ms, and any other 8.
    fn spans(&self, spans: &[(&str, &str)]) -> Vec<String> {
        let scopes = spans.iter().map(|(scope, span)| {
            let [kind, id, parent, name, rest] = span.splitn(5, ' ').collect::<Vec<_>>()[..] else { panic!("{span}") };
            let span = json!({
                "traceId": format!("{:032}", 7), "spanId": format!("{id:0>16}"), "parentSpanId": format!("{parent:0>16}"),
                "name": name.replace('+', " "), "attributes": attributes(rest),
                "kind": 1 + ["internal", "server", "client"].iter().position(|known| *known == kind).unwrap(),
                "startTimeUnixNano": self.now.0 - MILLISECOND * if kind == "server" { 10 } else { 8 }, "endTimeUnixNano": self.now.0,
                "status": { "code": if rest.contains("sent=error") { 2 } else { 0 } },
            });
            json!({ "scope": { "name": scope }, "spans": [span] })
        });
        let request =
            json!({ "resourceSpans": [{ "resource": self.resource(), "scopeSpans": scopes.collect::<Vec<_>>() }] });
        let mut batch = decoded(Signal::Spans, &request);
        let notes = self.gateways.read_spans(TenantId(1), &batch, self.now);
        let charged = log_parser::charged_bytes(&batch) + charge(&batch, &notes);
        annotate(&mut batch, &notes);
        assert!(log_parser::charged_bytes(&batch) <= charged);
        shown(&batch)
    }

    fn lines(&self, lines: &[&str]) -> Vec<String> {
        let records = lines.iter().map(|line| json!({ "timeUnixNano": self.now.0, "body": { "stringValue": line } }));
        let scopes = json!([{ "logRecords": records.collect::<Vec<_>>() }]);
        let batch =
            decoded(Signal::Logs, &json!({ "resourceLogs": [{ "resource": self.resource(), "scopeLogs": scopes }] }));
        let Some(requests) = self.gateways.read_logs(TenantId(1), &batch, self.now, &|_| Vec::new()) else {
            return Vec::new();
        };
        let mut message = Vec::with_capacity(requests.bytes_max());
        let ((), taken) =
            measure(|| requests.write(&|row| 7 ^ row as u128, &(Timestamp::MIN..=Timestamp::MAX), &mut message));
        assert_eq!(taken.held_bytes, 0, "the request has outgrown its announced length");
        let spans = decode(Signal::Spans, &message, &[]).unwrap();
        assert_eq!(spans.trace_id.iter().collect::<BTreeSet<_>>().len(), spans.len());
        shown(&spans)
    }
}

/// Checks the spans of each request in one export, and again with an export for each span.
#[track_caller]
fn check_spans(requests: &[(&[(&str, &str)], &str)]) {
    let whole = Collector::new("shop");
    let cut = Collector::new("shop");
    for (spans, wanted) in requests {
        assert_eq!(whole.spans(spans).last().map_or("", String::as_str), *wanted, "{spans:?}");
        let shown: Vec<String> = spans.iter().flat_map(|span| cut.spans(&[*span])).collect();
        assert_eq!(shown.last().map_or("", String::as_str), *wanted, "cut: {spans:?}");
    }
}

#[track_caller]
fn check_lines(lines: &[(&str, &str)]) {
    let collector = Collector::new("shop");
    for (line, wanted) in lines {
        assert_eq!(collector.lines(&[line]).concat(), *wanted, "{line}");
    }
}

#[test]
fn micrometer_has_the_route_only_in_the_attempt_and_a_refused_request_takes_that_of_its_path() {
    let attempt = |parent: u8, status: &str| {
        let route = "spring.cloud.gateway.route.id=pay spring.cloud.gateway.route.uri=lb://billing";
        format!("client {parent}1 {parent} HTTP+GET {route} http.uri=http://shop/pay/7 http.status_code={status}")
    };
    let request = |id: u8, rest: &str| format!("server {id} 0 http+get http.url=/pay/{id} {rest}");
    let answered = |status: &str| format!("uri=UNKNOWN outcome=UNKNOWN status={status}");
    let fallback = "uri=/fallback outcome=SUCCESS status=200";
    let limited = format!("{} http.request.header.x-client-id=crawler", answered("429"));
    let redis = "client 41 4 evalsha db.system=redis";
    check_spans(&[
        (&[(MICROMETER, &attempt(1, "200")), (MICROMETER, &request(1, &answered("200")))], "pay served billing 8ms"),
        (
            &[(MICROMETER, &attempt(2, "500")), (MICROMETER, &request(2, &answered("500")))],
            "pay upstream_failed billing 8ms failed",
        ),
        (
            &[(MICROMETER, &attempt(3, "UNKNOWN")), (MICROMETER, &request(3, &answered("500")))],
            "pay upstream_unreachable billing 8ms failed",
        ),
        (&[(MICROMETER, redis), (MICROMETER, &request(4, &limited))], "pay rate_limited billing crawler"),
        (&[(MICROMETER, &attempt(5, "500")), (MICROMETER, &request(5, fallback))], "pay fallback billing 8ms"),
        (&[(MICROMETER, &request(6, fallback))], "pay breaker_open billing"),
        (&[(MICROMETER, &request(7, &answered("503")))], "pay breaker_open billing failed"),
        (
            &[(MICROMETER, &request(8, &format!("{} exception=NotFoundException", answered("503"))))],
            "pay upstream_unreachable billing failed",
        ),
        (&[(MICROMETER, &request(9, &answered("UNKNOWN")))], "pay client_gave_up billing"),
        (&[(MICROMETER, &request(10, &answered("500")))], "pay gateway_failed failed"),
        (
            &[(MICROMETER, "server 20 0 http+get http.url=/x.php uri=/** outcome=CLIENT_ERROR status=404")],
            "(no route) no_route",
        ),
        (
            &[(
                MICROMETER,
                "server 22 0 http+get http.url=/actuator/health uri=/actuator/health outcome=SUCCESS status=200",
            )],
            "/actuator/health served",
        ),
        (&[(MICROMETER, "server 23 0 http+get http.url=/old uri=/new outcome=SUCCESS status=200")], "/old served"),
    ]);
}

#[test]
fn the_java_agent_names_the_route_and_a_closed_connection_is_no_failure() {
    let attempt = |parent: u8, rest: &str| format!("client {parent}1 {parent} GET server.address=pay.shop {rest}");
    let request =
        |id: u8, rest: &str| format!("server {id} 0 GET+pay url.path=/pay/7 client.address=10.0.0.7 http.route={rest}");
    let ok = "http.response.status_code=200";
    let collector = Collector::new("shop");
    let check = |spans: &[(&str, &str)], wanted: &str| assert_eq!(collector.spans(spans).last().unwrap(), wanted);
    check(
        &[(REACTOR, &attempt(1, ok)), (NETTY, &request(1, &format!("pay {ok}")))],
        "pay served pay.shop 10.0.0.7 8ms",
    );
    check(
        &[(REACTOR, &attempt(2, ok)), (NETTY, &request(2, "pay error.type=_OTHER"))],
        "pay served pay.shop 10.0.0.7 8ms",
    );
    check(
        &[(REACTOR, &attempt(3, "error.type=cancelled")), (NETTY, &request(3, "pay error.type=_OTHER"))],
        "pay client_gave_up pay.shop 10.0.0.7 8ms",
    );
    check(&[(NETTY, &request(4, &format!("/fallback {ok}")))], "pay breaker_open pay.shop 10.0.0.7");
}

#[test]
fn an_ordinary_service_is_no_gateway() {
    let spans = [
        (REACTOR, "client 2 1 GET server.address=pay"),
        (NETTY, "server 1 0 GET+/cart http.route=/cart url.path=/cart"),
    ];
    assert_eq!(Collector::new("gateway").spans(&spans), [""; 0]);
    check_lines(&[
        (r#"10.0.0.7 - - [09/Jan/2027:10:00:00 +0000] "GET /pay/7 HTTP/1.1" 200 2 "-" "curl" 0.020"#, ""),
        (r#"{"msg":"called","path":"/pay/7","status":200,"duration":20,"upstream":"pay"}"#, ""),
    ]);
}

#[test]
fn envoy_traefik_and_kong_give_routes_and_outcomes() {
    let envoy = |rest: &str| {
        format!("server 1 0 ingress component=proxy node_id=router~1~gw.shop~x http.url=http://shop/pay/7?a {rest}")
    };
    let to_pay = |rest: &str| envoy(&format!("upstream_cluster=outbound|80||pay.shop http.status_code={rest}"));
    check_spans(&[
        (&[("envoy", &to_pay("200 response_flags=- peer.address=10.0.0.7"))], "pay.shop served pay.shop 10.0.0.7"),
        (&[("envoy", &to_pay("502 response_flags=- route_name=checkout"))], "checkout upstream_failed pay.shop failed"),
        (&[("envoy", &to_pay("503 response_flags=URX,UF"))], "pay.shop upstream_unreachable pay.shop failed"),
        (&[("envoy", &to_pay("503 response_flags=UO"))], "pay.shop breaker_open pay.shop failed"),
        (&[("envoy", &to_pay("0 response_flags=DC error=true"))], "pay.shop client_gave_up pay.shop"),
    ]);
    let traefik =
        |id: u8, status: u16| format!("server {id} 0 GET url.path=/pay/{id} http.response.status_code={status}");
    let proxied = |id: u8, status: u16| {
        format!("client {id}1 {id}2 ReverseProxy server.address=10.0.0.9 http.response.status_code={status}")
    };
    let router = |id: u8| format!("internal {id}2 {id} Router traefik.router.name=pay@file");
    check_spans(&[
        (
            &[(TRAEFIK, &proxied(1, 502)), (TRAEFIK, &router(1)), (TRAEFIK, &traefik(1, 502))],
            "pay@file upstream_unreachable 10.0.0.9 8ms failed",
        ),
        (&[(TRAEFIK, &traefik(2, 503))], "pay@file breaker_open 10.0.0.9 failed"),
        (&[(TRAEFIK, &traefik(3, 401))], "pay@file unauthorised 10.0.0.9"),
    ]);
    let kong = [
        ("kong-internal", "client 2 1 kong.balancer net.peer.name=pay"),
        ("kong-internal", "server 1 0 kong http.route=/pay http.status_code=500"),
    ];
    assert_eq!(Collector::new("kong").spans(&kong), ["/pay failed", "/pay upstream_failed pay 8ms failed"]);
}

#[test]
fn lines_of_text_give_routes_and_outcomes() {
    let nginx = |path: &str, status: u16, rest: &str| {
        format!(
            r#"10.0.0.7 - - [09/Jan/2027:10:00:00 +0000] "GET {path} HTTP/1.1" {status} 2 "-" "-" request_time=0.022 {rest}"#
        )
    };
    let passed_on = r#"proxy_host="pay" upstream_status="502, 200" upstream_response_time="0.001, 0.020""#;
    check_lines(&[
        (&nginx("/pay/7?a=1", 200, passed_on), "/pay/{id} served pay 10.0.0.7 21ms"),
        (&nginx("/pay/8", 504, passed_on), "/pay/{id} upstream_unreachable pay 10.0.0.7 21ms failed"),
        (&nginx("/pay/9", 503, r#"proxy_host="-" http_x_client_id="crawler""#), "/pay/{id} rate_limited pay crawler"),
        (&nginx("/pay/9", 499, r#"http_x_client_id="[masked]""#), "/pay/{id} client_gave_up pay 10.0.0.7"),
        (&nginx("/x.php", 404, ""), "(no route) no_route 10.0.0.7"),
    ]);
    let haproxy = |rest: &str| {
        format!(
            r#"10.0.0.7:4 [09/Jan/2027:10:00:00.104] web {rest} 1/1/0/0/0 0/0 "GET /pay/7 HTTP/1.1" x_client_id="shop-1""#
        )
    };
    check_lines(&[
        (&haproxy("web/<NOSRV> -1/-1/-1/-1/0 503 217 - - SC--"), "(no route) no_route shop-1"),
        (&haproxy("pay/pay1 0/0/0/8/9 502 57 - - ----"), "pay upstream_failed pay shop-1 8ms failed"),
        (&haproxy("pay/pay1 0/0/0/-1/3005 504 198 - - sH--"), "pay upstream_unreachable pay shop-1 failed"),
        (&haproxy("pay/<NOSRV> 0/-1/-1/-1/0 429 225 - - PR--"), "pay rate_limited pay shop-1"),
    ]);
    let istio = r#"[2027-01-05T10:00:00.409Z] "GET /pay/7 HTTP/1.1" 200 - via_upstream - "-" 0 91 30 28 "-" "curl" "id" "shop" "10.0.0.9:80" outbound|80||pay.shop 10.0.0.2:1 10.0.0.2:80 10.0.0.7:5 - checkout"#;
    check_lines(&[
        (istio, "checkout served pay.shop 10.0.0.7 28ms"),
        (&istio.replace("outbound|80||pay.shop", "inbound|80||"), ""),
    ]);
    let others = [
        (
            r#"10.0.0.7 - - [05/Jan/2027:10:00:00 +0000] shop "GET /pay/7 HTTP/1.1" 502 229 0.004 "-" "curl" 10.0.0.9:80 502 0.003 "http://shop""#,
            "/pay/{id} upstream_unreachable 10.0.0.9:80 10.0.0.7 3ms failed",
        ),
        (
            r#"10.0.0.7 - - [05/Jan/2027:10:00:00 +0000] "GET /pay/7 HTTP/1.1" 200 2 "-" "-" 95 "pay@file" "http://10.0.0.9:80" 12ms"#,
            "pay@file served 10.0.0.9:80 10.0.0.7",
        ),
        (
            r#"https 2027-01-05T10:00:00.186641Z app/web/50dc 10.0.0.7:2817 10.0.0.9:80 0.000 0.012 0.001 500 500 34 366 "GET https://shop:443/pay/7 HTTP/1.1" "curl" - - arn:aws:elasticloadbalancing:ap-northeast-2:1:targetgroup/pay/73e2"#,
            "pay upstream_failed pay 10.0.0.7 12ms failed",
        ),
    ];
    for line in others {
        check_lines(&[line]);
    }
    let netty = r#"2027-01-05T10:00:00.409Z INFO 1 --- [ctor-http-nio-2] reactor.netty.http.server.AccessLog : 10.0.0.7 - - [05/Jan/2027:10:00:00 +0000] "GET /pay/7 HTTP/1.1" 500 157 12"#;
    assert_eq!(Collector::new("api-gateway").lines(&[netty]), ["/pay/{id} upstream_failed 10.0.0.7 failed"]);
}

#[test]
fn lines_of_json_give_routes_and_outcomes_also_within_a_wrapper() {
    let lines = [
        (
            r#"{"duration":22,"path":"/pay/7","response_code":200,"response_flags":"-","route_name":null,"upstream_cluster":"pay","upstream_service_time":"12","downstream_remote_address":"[::1]:43600"}"#,
            "/pay/{id} served pay ::1 12ms",
        ),
        (
            r#"{"ClientHost":"10.0.0.7","DownstreamStatus":502,"Duration":9000000,"OriginDuration":8000000,"RequestPath":"/pay/7","RouterName":"pay@file","ServiceName":"billing@file","request_X-Client-Id":"shop-1"}"#,
            "pay@file upstream_unreachable billing shop-1 8ms failed",
        ),
        (
            r#"{"request":{"uri":"/pay/7","headers":{"x-client-id":"shop-1"}},"response":{"status":429},"latencies":{"kong":1,"proxy":-1,"request":1},"route":{"name":"pay"},"service":{"host":"billing"},"consumer":{"username":"acme"},"upstream_status":""}"#,
            "pay rate_limited billing acme",
        ),
        (
            r#"{"request":{"uri":"/pay/7"},"response":{"status":500},"latency":9.5,"apisix_latency":1.5,"upstream_latency":8,"route_id":"17","upstream":"10.0.0.9:80","client_ip":"10.0.0.7"}"#,
            "17 upstream_failed 10.0.0.9:80 10.0.0.7 8ms failed",
        ),
    ];
    for (line, wanted) in lines {
        check_lines(&[(line, wanted)]);
        check_lines(&[(&json!({ "stream": "stdout", "log": line }).to_string(), wanted)]);
    }
}

fn line_for(path: &str, status: u16) -> String {
    json!({ "path": path, "status": status, "request_time": 0.01, "upstream_addr": "pay:80" }).to_string()
}

#[test]
fn paths_become_a_bounded_number_of_templates_and_a_scanner_adds_none() {
    let collector = Collector::new("shop");
    let routes = |paths: Vec<String>, status: u16| {
        let lines: Vec<String> = paths.iter().map(|path| line_for(path, status)).collect();
        let shown = collector.lines(&lines.iter().map(String::as_str).collect::<Vec<_>>());
        shown.iter().map(|span| span.split(' ').next().unwrap().to_owned()).collect::<BTreeSet<String>>()
    };
    let word = |number: u32| -> String { number.to_string().bytes().map(|digit| char::from(digit + 49)).collect() };
    let paths = [
        "/api/v2/orders/1017/items",
        "/api/v2/orders/3f2a-77b1/items/",
        "/oauth2/token",
        "/u/kim@example.com",
        "/",
        "/a/b/c/d/e/f/g",
    ];
    let wanted = ["/", "/a/b/c/d/e/f/**", "/api/v2/orders/{id}/items", "/oauth2/token", "/u/{id}"];
    assert_eq!(routes(paths.map(String::from).into(), 200), wanted.map(String::from).into());
    assert_eq!(
        routes((0..5_000).map(|number| format!("/{}/x", word(number))).collect(), 404),
        ["/*", "/a/*"].map(String::from).into()
    );
    let users = routes((0..500).map(|number| format!("/users/{}/cart", word(number))).collect(), 200);
    assert!(users.len() == 25 && users.contains("/users/*/cart"), "{users:?}");
    let all = routes((0..9_000).map(|number| format!("/{}/{}", word(number / 9), word(number))).collect(), 200);
    assert!((ROUTES_MAX / 2..=2 * ROUTES_MAX).contains(&all.len()), "{}", all.len());
}

#[test]
fn a_request_counts_once_when_spans_and_lines_both_arrive() {
    let mut collector = Collector::new("shop");
    let span = [(TRAEFIK, "server 1 0 GET url.path=/pay/7 http.response.status_code=200")];
    let line = line_for("/pay/7", 200);
    // The line comes first, as it does after each start.
    assert_eq!(collector.lines(&[&line]).len(), 1);
    assert_eq!(collector.spans(&span), ["access_log"]);
    assert_eq!(collector.lines(&[&line]).len(), 1, "a line of the same time may come later");
    collector.now = Timestamp(NOW.0 + 1_000 * MILLISECOND);
    assert_eq!(collector.lines(&[&line]).len(), 0);
    assert_eq!(collector.spans(&span), ["/pay/{id} served pay:80"]);
    collector.now = collector.now.saturating_add(GATEWAY_SPANS_LAPSE);
    assert_eq!(collector.lines(&[&line]).len(), 1);
}

#[test]
fn a_path_with_two_routes_lends_neither_to_a_refused_request() {
    let collector = Collector::new("shop");
    for (id, route) in [(1, "blue"), (2, "green")] {
        let attempt = format!("client {id}1 {id} HTTP+GET spring.cloud.gateway.route.id={route} http.status_code=200");
        collector.spans(&[
            (MICROMETER, &attempt),
            (MICROMETER, &format!("server {id} 0 http+get http.url=/pay/7 outcome=SUCCESS status=200")),
        ]);
    }
    let refused = "server 3 0 http+get http.url=/pay/7 outcome=CLIENT_ERROR status=429";
    assert_eq!(collector.spans(&[(MICROMETER, refused)]), ["/pay/{id} rate_limited"]);
}

#[test]
fn the_spans_of_one_environment_do_not_silence_the_lines_of_another() {
    let mut collector = Collector::new("shop deployment.environment.name=staging");
    let span = [(TRAEFIK, "server 1 0 GET url.path=/pay/7 http.response.status_code=200")];
    let line = line_for("/pay/7", 200);
    assert_eq!(collector.spans(&span), ["/pay/{id} served"]);
    collector.service = "shop k8s.namespace.name=edge";
    assert_eq!(collector.lines(&[&line]).len(), 0);
    collector.service = "shop deployment.environment=production";
    assert_eq!(collector.lines(&[&line]).len(), 1);
    collector.service = "shop deployment.environment.name=staging";
    assert_eq!(collector.spans(&span), ["/pay/{id} served pay:80"]);
}

#[test]
fn a_line_with_whole_seconds_stands_for_the_spans_of_its_second() {
    let mut collector = Collector::new("shop");
    assert_eq!(collector.lines(&[&line_for("/pay/7", 200)]).len(), 1);
    collector.now = Timestamp(NOW.0 + 600 * MILLISECOND);
    let span = [(TRAEFIK, "server 1 0 GET url.path=/pay/7 http.response.status_code=200")];
    assert_eq!(collector.spans(&span), ["access_log"]);
}

#[test]
fn a_503_of_ingress_nginx_is_its_limiter_only_while_other_requests_pass() {
    let line = |status: u16, rest: &str| {
        format!(
            r#"10.0.0.7 - - [09/Jan/2027:10:00:00 +0000] "GET /pay/7 HTTP/1.1" {status} 5 "-" "curl" 80 0.000 [shop-pay-80] [] {rest} 3f2a"#
        )
    };
    let mut collector = Collector::new("shop");
    let refused = line(503, "- - - -");
    let shown = collector.lines(&[&line(200, "10.0.0.9:80 5 0.000 200"), &refused]);
    assert_eq!(shown[1], "/pay/{id} rate_limited shop-pay-80 10.0.0.7");
    collector.now = Timestamp(NOW.0 + 4_000 * MILLISECOND);
    assert_eq!(collector.lines(&[&refused]), ["/pay/{id} upstream_unreachable shop-pay-80 10.0.0.7 failed"]);
}

#[test]
fn a_listen_section_of_haproxy_without_servers_is_unreachable_and_a_capture_names_no_client() {
    let line = |rest: &str| {
        format!(r#"10.0.0.7:4 [09/Jan/2027:10:00:00.104] pay {rest} 1/1/0/0/0 0/0 {{k3y}} "GET /pay/7 HTTP/1.1""#)
    };
    check_lines(&[
        (&line("pay/pay1 0/0/0/8/9 200 57 - - ----"), "pay served pay 10.0.0.7 8ms"),
        (&line("pay/<NOSRV> 0/-1/-1/-1/0 503 217 - - SC--"), "pay upstream_unreachable pay 10.0.0.7 failed"),
    ]);
}

#[test]
fn a_duration_of_an_unknown_unit_and_a_line_of_another_container_are_no_requests() {
    let mut collector = Collector::new("api-gateway k8s.container.name=nginx");
    assert_eq!(collector.lines(&[r#"{"path":"/a","status":200,"duration":20000000}"#]), [""; 0]);
    assert_eq!(collector.lines(&[&line_for("/pay/7", 200)]).len(), 1);
    let unmarked = r#"{"path":"/pay/7","status":200,"duration_ms":20}"#;
    assert_eq!(collector.lines(&[unmarked]).len(), 1);
    collector.service = "api-gateway k8s.container.name=app";
    assert_eq!(collector.lines(&[unmarked]).len(), 0);
}

#[test]
fn korean_words_and_numeronyms_are_no_ids_but_a_token_is() {
    for (path, template) in [
        ("/%EC%A3%BC%EB%AC%B8/2", "/주문/{id}"),
        ("/api/검색/%EC%A3", "/api/검색/{id}"),
        ("/v1beta1/i18n/2fa/3f2a", "/v1beta1/i18n/2fa/{id}"),
        ("/cart;jsessionid=7A1F", "/cart"),
        ("/getUserProfileById/kQzXwPmRtYvLbNcHdJfGsA", "/getUserProfileById/{id}"),
    ] {
        check_lines(&[(&line_for(path, 200), &format!("{template} served pay:80"))]);
    }
}

#[test]
fn further_formats_of_lines_give_their_clients_times_and_outcomes() {
    let nginx = |status: u16, rest: &str| {
        format!(r#"10.0.0.7 - - [09/Jan/2027:10:00:00 +0000] "GET /pay/7 HTTP/1.1" {status} 2 "-" "-" {rest}"#)
    };
    let korean = r#"rt=0.022 urt="0.020" http_x_client_id="\xEC\x95\xB1""#;
    check_lines(&[(&nginx(200, korean), "/pay/{id} served 앱 20ms")]);
    check_lines(&[
        (&nginx(200, "0.001 0.000"), "/pay/{id} served 10.0.0.7 0ms"),
        (&nginx(503, "0.000 -"), "/pay/{id} rate_limited 10.0.0.7"),
    ]);
    let envoy =
        r#"[2027-01-05T10:00:00.409Z] "GET /pay/7 HTTP/1.1" 502 - 0 91 30 28 "-" "curl" "id" "shop" "10.0.0.9:80""#;
    check_lines(&[(envoy, "/pay/{id} upstream_failed 10.0.0.9:80 28ms failed")]);
    let haproxy = |rest: &str| {
        format!(
            r#"10.0.0.7:4 [09/Jan/2027:10:00:00.104] web {rest} 1/1/0/0/0 0/0 "GET /pay/7 HTTP/1.1" x_client_id=#EC#95#B1"#
        )
    };
    check_lines(&[
        (&haproxy("pay/pay1 0/0/0/8/9 200 57 - - ----"), "pay served pay 앱 8ms"),
        (&haproxy("pay/<NOSRV> 0/-1/-1/-1/0 503 66 - - LR--"), "pay gateway_failed 앱 failed"),
    ]);
}

#[test]
fn an_attempt_without_an_answer_fails_although_its_request_comes_later() {
    let attempt =
        |status: &str| format!("client 11 1 HTTP+GET spring.cloud.gateway.route.id=pay http.status_code={status}");
    assert_eq!(Collector::new("shop").spans(&[(MICROMETER, &attempt("UNKNOWN"))]), ["pay failed"]);
    assert_eq!(Collector::new("shop").spans(&[(MICROMETER, &attempt("200"))]), [""; 0]);
}

#[test]
fn an_envoy_with_the_name_of_a_sidecar_is_no_gateway() {
    let line = |cluster: &str| {
        json!({ "path": "/pay", "response_code": 200, "duration": 9, "response_flags": "-", "upstream_cluster": cluster }).to_string()
    };
    for (service, cluster, wanted) in [
        ("cart k8s.container.name=envoy", "pay", 0),
        ("cart k8s.container.name=envoy-sidecar", "local_app", 0),
        ("cart-envoy", "pay", 0),
        ("cart k8s.container.name=consul-dataplane", "local_app", 0),
        ("envoy outrigger.proxy=sidecar", "pay", 0),
        ("istio-ingressgateway container.name=istio-proxy", "pay", 1),
        ("envoy-shop-eg-e41e7b31 k8s.container.name=envoy", "-", 1),
        ("cart k8s.container.name=envoy outrigger.proxy=gateway", "pay", 1),
        ("shop-gateway k8s.container.name=envoy", "pay", 1),
        ("contour-envoy k8s.container.name=envoy", "pay", 1),
        ("envoy k8s.container.name=envoy", "pay", 1),
        ("shop k8s.container.name=envoy", "httproute/shop/pay/rule/0", 1),
    ] {
        assert_eq!(Collector::new(service).lines(&[&line(cluster)]).len(), wanted, "{service}");
    }
}

#[test]
fn an_error_that_the_client_has_caused_is_no_failure_also_after_an_export() {
    let traefik = |rest: &str| format!("server 1 0 GET url.path=/pay sent=error http.response.status_code={rest}");
    let shown = |service, scope, span: &str| Collector::new(service).spans(&[(scope, span)]);
    assert_eq!(shown("shop", TRAEFIK, &traefik("403")), ["/pay unauthorised"]);
    assert_eq!(shown("shop", TRAEFIK, &traefik("200")), ["/pay served failed"]);
    let exported = traefik("404 outrigger.outcome=no_route");
    assert_eq!(shown("shop outrigger.gateway=spans", TRAEFIK, &exported), ["no_route"]);
    let envoy = |flags: &str| {
        format!(
            "server 1 0 pay component=proxy node_id=router~1~gw.shop~x sent=error http.status_code=0 response_flags={flags}"
        )
    };
    assert_eq!(shown("shop", "envoy", &envoy("DC")), ["pay client_gave_up"]);
    assert_eq!(shown("shop", "envoy", &envoy("LR")), ["pay gateway_failed failed"]);
}

#[test]
fn a_value_without_a_name_after_the_request_of_haproxy_is_no_upstream() {
    let line = r#"10.0.0.7:4 [09/Jan/2027:10:00:00.104] web web/<NOSRV> -1/-1/-1/-1/0 503 217 - - SC-- 1/1/0/0/0 0/0 "GET /x HTTP/1.1" 10.0.0.1:443"#;
    check_lines(&[(line, "(no route) no_route 10.0.0.7")]);
}
