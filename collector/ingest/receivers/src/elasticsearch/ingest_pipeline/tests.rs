use super::*;

#[track_caller]
fn check(processor: &str, refused: Option<&str>) {
    for key in ["processors", "on_failure"] {
        let message = refusal(format!(r#"{{"{key}":[{{"trim":{{"field":"a"}}}},{processor}]}}"#).as_bytes());
        assert_eq!(message.as_deref().and_then(|message| message.split('`').nth(1)), refused, "{processor}");
    }
}

#[test]
fn a_processor_that_could_hide_data_is_refused_wherever_it_stands() {
    for name in ["remove", "redact", "gsub", "drop", "script", "pipeline", "html_strip", "of_a_plugin"] {
        check(&format!(r#"{{"{name}":{{"field":"a"}}}}"#), Some(name));
    }
    check(r#"{"foreach":{"field":"a","processor":{"remove":{"field":"_ingest._value.b"}}}}"#, Some("remove"));
    check(r#"{"json":{"field":"a","on_failure":[{"drop":{}}]}}"#, Some("drop"));
    check(r#"{"fingerprint":{"fields":["email"],"target_field":"email"}}"#, Some("fingerprint"));
    for (field, value) in [("card", r#""[REDACTED]""#), ("card", r#""""#), ("card", "null"), ("password", r#""a""#)] {
        check(&format!(r#"{{"set":{{"field":"{field}","value":{value}}}}}"#), Some("set"));
    }
    assert!(refusal(b"processors: []").is_some());
}

#[test]
fn a_processor_that_only_adds_is_acknowledged() {
    check(r#"{"set":{"field":"event.ingested","value":"{{_ingest.timestamp}}"}}"#, None);
    check(r#"{"set":{"field":"user","value":"-","override":false}}"#, None);
    check(r#"{"foreach":{"field":"a","processor":{"lowercase":{"field":"_ingest._value"}}}}"#, None);
    check(r#"{"fingerprint":{"fields":["email"]}}"#, None);
}
