use super::*;
use crate::tests::translated::{builder, shown, stored, with_ids};
use model::Signal;

/// Each span, with its kind, status and duration in nanoseconds; and how many are rejected.
fn spans(out: RequestBuilder) -> (Vec<String>, usize) {
    let (batch, rejected) = stored(Signal::Spans, out);
    let columns = batch.spans.kind.iter().zip(&batch.spans.status).zip(&batch.spans.duration).enumerate();
    let span = |(row, ((kind, status), nanos))| format!("kind {kind} status {status} {nanos} {}", shown(&batch, row));
    (columns.map(span).collect(), rejected)
}

fn translate_json(list: &str) -> (Vec<String>, usize) {
    let mut out = builder();
    from_json(with_ids(list).as_bytes(), &mut out).unwrap();
    spans(out)
}

#[test]
fn a_failed_call_keeps_its_callee_and_its_error() {
    let (spans, _) = translate_json(
        r#"[{"traceId":"SPAN","id":"f067aa0ba902b7","parentId":"1","kind":"CLIENT","name":"get","timestamp":1799999940000001,
        "duration":1500,"localEndpoint":{"serviceName":"cart"},"remoteEndpoint":{"serviceName":"bank","ipv4":"10.0.0.7","port":80},
        "tags":{"http.status_code":"503","error":"no card"},"annotations":[{"timestamp":1799999940000002,"value":"ws"}]}]"#,
    );
    let span = spans.concat();
    assert!(span.starts_with("kind 3 status 2 1500000 07:59:00.000001Z"), "{span}");
    for part in ["{cart} get", "http.status_code:503", "peer.service=bank", "network.peer.port:80", "no card", "\"ws\""]
    {
        assert!(span.contains(part), "{part} in {span}");
    }
    assert!(span.ends_with(" 0000000000000000SPAN SPAN"), "{span}");
}

#[test]
fn an_event_of_opentelemetry_gets_its_attributes_back() {
    for value in [r#"{"exception": {"exception.type": "KeyError"}}"#, r#""exception":{"exception.type":"KeyError"}"#] {
        let span =
            format!(r#"[{{"traceId":"TRACE","id":"SPAN","annotations":[{{"timestamp":1,"value":{value:?}}}]}}]"#);
        let shown = translate_json(&span).0.concat();
        assert!(shown.contains(r#""exception""#) && shown.contains("KeyError") && !shown.contains('\\'), "{shown}");
    }
}

#[test]
fn a_bad_field_costs_itself_and_a_bad_span_no_other() {
    let (spans, rejected) = translate_json(
        r#"[7,{"traceId":"TRACE","id":"SPAN","name":"a","timestamp":"x","tags":{"n":1,"error":"false"},"kind":[]}]"#,
    );
    assert_eq!((spans.len(), rejected), (1, 1));
    assert!(spans.concat().starts_with("kind 1 status 0 0 ") && spans.concat().contains("n=1"), "{spans:?}");
}

#[test]
fn protobuf_gives_the_same_span_as_json() {
    let (mut endpoint, mut tag, mut span, mut list) = Default::default();
    MessageWriter::new(&mut endpoint).bytes(1, b"cart");
    MessageWriter::new(&mut endpoint).bytes(2, &[10, 0, 0, 7]);
    MessageWriter::new(&mut tag).bytes(1, b"error");
    let mut out = MessageWriter::new(&mut span);
    for (number, value) in [(1, &[7; 8][..]), (3, &[9; 8]), (5, b"get"), (8, &endpoint), (11, &tag)] {
        out.bytes(number, value);
    }
    out.varint(4, 2);
    out.fixed64(6, 1_799_999_940_000_000);
    out.varint(7, 12);
    MessageWriter::new(&mut list).bytes(1, &span);
    let mut out = builder();
    from_protobuf(&list, &mut out).unwrap();
    let json = r#"[{"traceId":"0707070707070707","id":"0909090909090909","kind":"SERVER","name":"get","timestamp":1799999940000000,
        "duration":12,"localEndpoint":{"serviceName":"cart","ipv4":"10.0.0.7"},"tags":{"error":""}}]"#;
    assert_eq!(spans(out), translate_json(json));
    assert!(translate_json(json).0.concat().starts_with("kind 2 status 2 12000 "));
}

#[test]
fn other_formats_are_refused_by_name() {
    let error = |body: &str| from_json(body.as_bytes(), &mut builder()).unwrap_err().to_string();
    assert!(error(r#"[{"binaryAnnotations":[]}]"#).contains("version 1"));
    assert!(error(r#"{"resourceSpans":[]}"#).contains("JSON list"));
}
