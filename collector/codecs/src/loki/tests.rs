use super::*;
use crate::protobuf::MessageWriter;
use crate::tests::translated::{builder, logs, stored, with_ids};
use model::Signal;

#[track_caller]
fn check(streams: &str, want: &[&str]) {
    let mut out = builder();
    from_json(with_ids(&format!(r#"{{"streams":[{streams}]}}"#)).as_bytes(), &mut out).unwrap();
    assert_eq!(logs(out), want);
}

/// A stream with one entry at 07:59:00.5, and any further entries as they are.
fn protobuf(labels: &str, line: &str, more: &[&[u8]]) -> Vec<u8> {
    let (mut time, mut pair, mut entry, mut stream, mut request) = Default::default();
    MessageWriter::new(&mut time).varint(1, 1_799_999_940);
    MessageWriter::new(&mut time).varint(2, 500_000_000);
    MessageWriter::new(&mut pair).bytes(1, b"order");
    MessageWriter::new(&mut pair).bytes(2, b"7");
    for (number, value) in [(1, &time[..]), (2, line.as_bytes()), (3, &pair[..])] {
        MessageWriter::new(&mut entry).bytes(number, value);
    }
    MessageWriter::new(&mut stream).bytes(1, labels.as_bytes());
    for entry in more.iter().copied().chain([&entry[..]]) {
        MessageWriter::new(&mut stream).bytes(2, entry);
    }
    MessageWriter::new(&mut request).bytes(1, &stream);
    request
}

#[test]
fn labels_become_the_resource_and_name_the_service_and_level() {
    check(
        r#"{"stream":{"job":"varlogs","app":"shop","level":"warning","shard":3},"values":[["1799999940000000001","slow"]]}"#,
        &["07:59:00.000000001Z warn {shop app=shop job=varlogs level=warning shard=3} slow"],
    );
    check(
        r#"{"stream":{"service_name":"cart","app":"x","severity":"error"},"values":[["1799999940000000000","a"]]}"#,
        &["07:59:00Z error {cart app=x severity=error} a"],
    );
}

#[test]
fn metadata_and_the_line_give_the_level_and_the_trace() {
    check(
        r#"{"stream":{"app":"a"},"values":[["1799999940000000000","failed\n",{"level":"ERROR","traceId":"TRACE"}]]}"#,
        &["07:59:00Z error {a app=a} failed\n {level=ERROR traceId=TRACE} TRACE"],
    );
    check(
        r#"{"stream":{"level":"info"},"values":[["1799999940000000000","paid trace_id=TRACE span_id=SPAN"]]}"#,
        &["07:59:00Z info {level=info} paid trace_id=TRACE span_id=SPAN TRACE SPAN"],
    );
}

#[test]
fn other_forms_that_clients_send_are_read() {
    check(r#"{"values":[[1799999940000,"a"]],"stream":{"app":"a"}}"#, &["07:59:00Z {a app=a} a"]);
    check(
        r#"{"labels":"{app=\"a\"}","entries":[{"ts":"2027-01-15T16:59:00+09:00","line":"a\tb"}]}"#,
        &["07:59:00Z {a app=a} a\tb"],
    );
}

#[test]
fn an_odd_entry_is_kept_and_costs_no_other() {
    check(
        r#"{"values":[["soon","a"],["1799999940000000000",{"b":1},7],["c"],"d",[],["1799999940000000000","e"]]}"#,
        &["a", r#"07:59:00Z {"b":1}"#, "c", "d", "07:59:00Z e"],
    );
    let mut out = builder();
    from_protobuf(&protobuf("{}", "good", &[b"\x12\x09cut"]), &mut out).unwrap();
    let (batch, rejected) = stored(Signal::Logs, out);
    assert_eq!((batch.body.get(0), batch.len(), rejected), ("good", 1, 1));
}

#[test]
fn streams_with_equal_labels_share_a_resource() {
    let streams = [r#""a":"1","b":"2""#, r#""a":"3""#, r#""b":"2","a":"1""#]
        .map(|labels| format!(r#"{{"stream":{{{labels}}},"values":[["1","x"]]}}"#))
        .join(",");
    let mut out = builder();
    from_json(format!(r#"{{"streams":[{streams}]}}"#).as_bytes(), &mut out).unwrap();
    assert_eq!(stored(Signal::Logs, out).0.stream, [0, 0, 1]);
}

#[test]
fn a_stream_with_too_many_labels_costs_only_its_own_entries() {
    let stream = |labels: &str| format!(r#"{{"labels":"{labels}","values":[["1","x"]],"values":[["2","y"]]}}"#);
    let streams = [stream(&"a=1,".repeat(100_000)), stream("a=1")].join(",");
    let mut out = builder();
    from_json(format!(r#"{{"streams":[{streams}]}}"#).as_bytes(), &mut out).unwrap();
    assert!(out.record_count() == 4 && out.bytes() < 10_000);
    assert_eq!(stored(Signal::Logs, out).0.stream.len(), 2);
}

#[test]
fn protobuf_labels_are_read_leniently() {
    for (labels, want) in [
        (r#"{app="shop", path="C:\\a \"b\", c"}"#, r#"{shop app=shop path=C:\a "b", c}"#),
        (r#"{level="info",pid=7,"k8s.pod"="a"b"}"#, r#"info {k8s.pod=a"b level=info pid=7}"#),
    ] {
        let mut out = builder();
        from_protobuf(&protobuf(labels, "paid", &[]), &mut out).unwrap();
        assert_eq!(logs(out), [format!("07:59:00.500Z {want} paid {{order=7}}")]);
    }
}

#[test]
fn a_body_of_another_kind_is_refused_with_the_reason() {
    let error = |body: &str| from_json(body.as_bytes(), &mut builder()).unwrap_err().to_string();
    assert!(error(r#"{"resourceLogs":[]}"#).starts_with("the request has no \"streams\""));
    assert!(error(r#"{"streams":[{"values":[["1","a"#).contains("unterminated string"));
    let mut small = RequestBuilder::new(Timestamp(0)).limited_to(40);
    let error = from_protobuf(&protobuf("{}", &"x".repeat(40), &[]), &mut small).unwrap_err();
    assert!(matches!(error, CodecError::TooMuchMemory { .. }));
}
