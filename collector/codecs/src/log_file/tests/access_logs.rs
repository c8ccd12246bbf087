//! The default access logs of proxies and gateways, written after their makers' documents.

use super::read;
use crate::otlp::records::decode;
use crate::tests::build::{RECEIVED, request, string};
use log_parser::Bounds;
use model::{Severity, Signal};
use opentelemetry_proto::tonic::logs::v1::LogRecord;
use prost::Message;

/// Checks the record of a file, and that an agent's record with this line gets the same level.
#[track_caller]
fn check(line: &str, level: &str, fields: &str) {
    assert_eq!(read("/edge.log", line, 9), [format!("07:59:00Z {level} {{edge}} {line} {{{fields}}}")]);
    let sent = request(vec![LogRecord { body: Some(string(line)), ..LogRecord::default() }]);
    let mut batch = decode(Signal::Logs, &sent.encode_to_vec(), &[]).unwrap();
    log_parser::fill(&mut batch, &Bounds { received: RECEIVED, oldest: RECEIVED, head_bytes: 1 << 20 });
    assert_eq!(batch.severity.first().and_then(|number| Severity(*number).level()).unwrap().name(), level);
}

#[test]
fn the_variants_of_the_combined_format_have_its_fields() {
    // APISIX, ingress-nginx, and Apache with a virtual host.
    check(
        r#"192.0.2.7 - - [15/Jan/2027:07:59:00 +0000] shop.example "GET /pay/7 HTTP/1.1" 502 229 0.004 "-" "curl/8" 10.0.0.9:8080 502 0.003 "http://shop.example""#,
        "error",
        "status:502 bytes:229 method=GET path=/pay/7 protocol=HTTP/1.1 remote_addr=192.0.2.7 vhost=shop.example request_time=0.004 \
         user_agent=curl/8 upstream_addr=10.0.0.9:8080 upstream_response_time=0.003",
    );
    check(
        r#"192.0.2.7 - - [15/Jan/2027:07:59:00 +0000] "GET / HTTP/2.0" 404 9 "-" "curl/8" 80 0.004 [shop-pay-80] [] 10.0.0.9:8080 9 0.003 404 4f1c"#,
        "warn",
        "status:404 bytes:9 method=GET path=/ protocol=HTTP/2.0 remote_addr=192.0.2.7 user_agent=curl/8 request_time=0.004 \
         proxy_upstream_name=shop-pay-80 upstream_addr=10.0.0.9:8080 upstream_response_time=0.003",
    );
    check(
        r#"shop.example:443 2001:db8::7 - kim [15/Jan/2027:07:59:00 +0000] "\x16\x03" 400 - "-" "-""#,
        "warn",
        "status:400 remote_addr=2001:db8::7 remote_user=kim vhost=shop.example:443",
    );
}

#[test]
fn a_quoted_value_may_come_before_the_request() {
    check(
        r#"10.0.0.7 - "" [15/Jan/2027:07:59:00 +0000] "GET / HTTP/1.1" 401 5"#,
        "warn",
        "status:401 bytes:5 method=GET path=/ protocol=HTTP/1.1 remote_addr=10.0.0.7",
    );
}

#[test]
fn envoy_and_istio_have_their_flags_duration_and_upstream() {
    let request = "method=GET path=/pay/7 protocol=HTTP/1.1";
    check(
        r#"[2027-01-15T07:59:00.000Z] "GET /pay/7 HTTP/1.1" 503 UF,URX 0 91 30 - "-" "curl/8" "9a2f" "pay" "10.0.0.9:8080""#,
        "error",
        &format!(
            "status:503 bytes:91 duration_ms:30 {request} response_flags=UF,URX user_agent=curl/8 request_id=9a2f vhost=pay \
             upstream_addr=10.0.0.9:8080"
        ),
    );
    check(
        r#"[2027-01-15T07:59:00.000Z] "GET /pay/7 HTTP/1.1" 200 - via_upstream - "-" 0 135 4 4 "-" "curl/8" "9a2f" "pay:8000" "10.0.0.9:80" outbound|8000||pay 10.0.0.2:37652 10.96.0.5:8000 10.0.0.2:46520 - default"#,
        "info",
        &format!(
            "status:200 bytes:135 duration_ms:4 upstream_service_time:4 {request} user_agent=curl/8 request_id=9a2f vhost=pay:8000 \
             upstream_addr=10.0.0.9:80 upstream_cluster=outbound|8000||pay remote_addr=10.0.0.2 route_name=default"
        ),
    );
    check(
        r#"[2027-01-15T07:59:00.000Z] "- - -" 0 UF - - "delayed connect error: 111" 0 0 2 - "-" "-" "-" "-" "10.0.0.9:5432""#,
        "error",
        "status:0 bytes:0 duration_ms:2 response_flags=UF upstream_addr=10.0.0.9:5432",
    );
}

#[test]
fn haproxy_has_its_status_before_the_request() {
    check(
        r#"10.0.0.7:5000 [15/Jan/2027:16:59:00.000] in web/a 0/0/1/2/3 500 9 - - ---- 1/1/0/0/0 0/0 {shop} "GET / HTTP/1.1""#,
        "error",
        "status:500 bytes:9 duration_ms:3 upstream_service_time:2 method=GET path=/ protocol=HTTP/1.1 remote_addr=10.0.0.7 \
         frontend=in backend=web server=a termination_state=---- captured_request_headers=shop",
    );
}

#[test]
fn a_request_behind_the_header_of_a_logger_has_fields_and_keeps_its_level() {
    check(
        r#"2027-01-15T07:59:00.000Z  INFO 1 --- [ctor-http-nio-2] reactor.netty.http.server.AccessLog      : 192.0.2.7 - - [15/Jan/2027:07:59:00 +0000] "GET /pay/7 HTTP/1.1" 502 157 12"#,
        "info",
        "status:502 bytes:157 duration_ms:12 method=GET path=/pay/7 protocol=HTTP/1.1 remote_addr=192.0.2.7",
    );
}

#[test]
fn a_request_within_a_sentence_is_no_access_log() {
    for line in [
        r#"we sent "GET / HTTP/1.1" 500 times"#,
        r#"[07:59:00] retry 3 "the job" 500 times"#,
        r#"[01/15/2027 10:00:00] Uploaded "report final.pdf" 512 KB"#,
    ] {
        assert!(read("/edge.log", line, 9).concat().ends_with(&format!("{{edge}} {line}")));
    }
}

#[test]
fn kongs_json_has_a_level_and_a_time_and_does_not_belong_to_its_upstream() {
    let line = r#"{"request":{"method":"GET","uri":"/pay/7"},"response":{"status":502},"service":{"name":"pay"},"latencies":{"kong":1},"started_at":1799999940000}"#;
    assert_eq!(read("/kong.log", line, 9), [format!("07:59:00Z error {{kong}} {line}")]);
}
