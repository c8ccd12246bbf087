use super::*;
use crate::tests::translated::{builder, logs, shown, stored, with_ids};

#[track_caller]
fn check(document: &str, want: &str) {
    let mut out = builder();
    from_bulk(with_ids(&format!("{{\"index\":{{}}}}\n{document}\n")).as_bytes(), "logs-2027.01.15", &mut out).unwrap();
    let shown = logs(out).concat().replace(" elasticsearch.index=logs-2027.01.15", "");
    assert_eq!(shown.replace(document, "DOCUMENT"), want);
}

#[test]
fn a_loggers_document_is_the_body_and_keeps_a_time_of_any_age() {
    check(
        r#"{"@timestamp":"2026-01-01T00:00:00.250Z","message":"a","severity":"error","fields":{"service":"cart","trace_id":"TRACE"}}"#,
        "2026-01-01T00:00:00.250Z error {cart} DOCUMENT TRACE",
    );
    check(
        r#"{"level":40,"time":1799999940000,"hostname":"web-1","msg":"a"}"#,
        "07:59:00Z warn {logs host.name=web-1} DOCUMENT",
    );
    check(r#"{"@timestamp":"yesterday","service":{"name":"cart"}}"#, "{cart} DOCUMENT");
}

#[test]
fn a_shippers_envelope_is_opened() {
    check(
        r#"{"message":" no card#012#011at Pay(1)","fromhost":"web-1","priority":"err","timereported":"2027-01-15T07:59:00+00:00"}"#,
        "07:59:00Z error {logs host.name=web-1} no card\n\tat Pay(1) {fromhost=web-1 priority=err stack of 2}",
    );
    check(
        r#"{"PROGRAM":"cart","PRIORITY":"warning","MESSAGE":"slow","FACILITY":"user","@timestamp":"2027-01-15T07:59:00+00:00"}"#,
        "07:59:00Z warn {cart} slow {PROGRAM=cart PRIORITY=warning FACILITY=user}",
    );
    check(
        r#"{"message":"level=error trace_id=TRACE","agent":{"ephemeral_id":"a"},"log":{"offset":7},"container":{"name":"cart"}}"#,
        "error {cart} level=error trace_id=TRACE {agent.ephemeral_id=a log.offset:7 container.name=cart} TRACE",
    );
}

#[test]
fn the_message_of_a_document_without_a_level_is_read_as_a_line() {
    let logstash = |message: &str| format!(r#"{{"@version":"1","message":"{message}","host":{{"name":"pay-1"}}}}"#);
    let origin = "{logs host.name=pay-1} DOCUMENT";
    check(&logstash("2027-01-15T07:59:00.123Z ERROR 1 --- [main] a.Pay : refused"), &format!("error {origin}"));
    check(&logstash(r#"{\"level\":\"warn\"}"#), &format!("warn {origin}"));
    check(
        &logstash(r"java.io.IOException: no card\n\tat a.Pay.go(Pay.java:1)"),
        &format!("error {origin} {{exception.type=java.io.IOException exception.message=no card stack of 2}}"),
    );
    check(&logstash("an ERROR was expected"), origin);
    check(r#"{"@version":"1","message":"ERROR: none","level":"INFO"}"#, "info {logs} DOCUMENT");
}

#[test]
fn a_line_from_filebeat_belongs_to_its_pod() {
    let kubernetes = r#"{"namespace":"shop","pod":{"name":"web-7d9f8b6c5-x2x4z"},"container":{"name":"app"},"node":{"name":"n1"},"labels":{"app_kubernetes_io/name":"pay"}}"#;
    // An access log has its level before the attributes are read.
    for message in ["paid", r#"10.0.0.7 - - [15/Jan/2027:07:59:00 +0000] \"GET / HTTP/1.1\" 200 5"#] {
        let document = format!(r#"{{"message":"{message}","agent":{{"ephemeral_id":"a"}},"kubernetes":{kubernetes}}}"#);
        let mut out = builder();
        from_bulk(format!("{{\"index\":{{}}}}\n{document}\n").as_bytes(), "filebeat", &mut out).unwrap();
        let (batch, _) = stored(model::Signal::Logs, out);
        assert_eq!(batch.streams.first().unwrap().service(), Some("pay"));
        let pod = "k8s.namespace.name=shop k8s.pod.name=web-7d9f8b6c5-x2x4z k8s.container.name=app k8s.node.name=n1";
        assert!(shown(&batch, 0).contains(pod), "{}", shown(&batch, 0));
    }
}

#[test]
fn each_action_has_an_item_and_an_odd_document_is_kept() {
    let lines = [
        r#"{"attempts":0,"create":{"_index":"shop2","_type":"_doc","pipeline":null}}"#,
        r#"{"msg":"cut of"#,
        r#"{"delete":{"_id":"1"}}"#,
        r#"{"update":{"_id":"1"}}"#,
        r#"{"doc":{}}"#,
        "",
        "stray",
        r#"{"index":{}}"#,
        r#"{"index":{}}"#,
        "last",
    ];
    let mut out = builder();
    let items = from_bulk(lines.join("\r\n").as_bytes(), "", &mut out).unwrap().items;
    let items: Vec<_> = items.iter().map(|item| (item.action.name(), item.is_record)).collect();
    assert_eq!(
        items,
        [("create", true), ("delete", false), ("update", false), ("index", true), ("index", false), ("index", true)]
    );
    assert_eq!(logs(out), [r#"{shop2 elasticsearch.index=shop2} {"msg":"cut of"#, "stray", "last"]);
}

#[test]
fn lines_without_actions_are_refused_with_advice() {
    for body in ["", "{\"msg\":\"a\"}\n"] {
        let error = from_bulk(body.as_bytes(), "logs", &mut builder()).unwrap_err();
        assert!(error.to_string().contains("outrigger send"), "{error}");
    }
}

#[test]
fn equal_requests_differ_unless_their_times_tell_them_apart() {
    let request = |seconds: &[&str], now| {
        let mut out = RequestBuilder::new(basics::Timestamp(now));
        for second in seconds {
            let document = format!(r#"{{"@timestamp":"2027-01-15T07:59:{second}Z"}}"#);
            from_document(document.as_bytes(), DocumentAddress { index: "a", id: "" }, &mut out).unwrap();
        }
        out.finish()
    };
    for seconds in [&["00"][..], &["00", "00"]] {
        assert_ne!(request(seconds, 1), request(seconds, 2), "{seconds:?}");
    }
    for seconds in [&["00.123"][..], &["00", "00", "01"], &["00.999", "01.000"], &["00.000", "00.001"]] {
        assert_eq!(request(seconds, 1), request(seconds, 2), "{seconds:?}");
    }
}
