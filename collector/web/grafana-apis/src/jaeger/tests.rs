use super::*;
use serde_json::json;

fn query(params: TracesParams) -> Option<String> {
    search_lang::render(&filter_from_params(&params).ok()?, model::Signal::Spans)
}

fn some(text: &str) -> Option<String> {
    Some(text.to_owned())
}

#[test]
fn what_clients_of_jaeger_ask_for_becomes_a_query_over_spans() {
    let params = TracesParams {
        service: some("cart"),
        operation: some("GET /cart"),
        tags: vec![r#"{"error":"true","http.response.status_code":503}"#.to_owned()],
        min_duration: some("100ms"),
        ..TracesParams::default()
    };
    let wanted = r#"service=cart name="GET /cart" duration>=100ms (status=error OR outrigger.failure="none") http.response.status_code=503"#;
    assert_eq!(query(params).as_deref(), Some(wanted));
    // Grafana sends fields that are not filled in.
    let empty = TracesParams {
        service: some("cart"),
        operation: some(""),
        tags: vec!["".to_owned()],
        ..TracesParams::default()
    };
    assert_eq!(query(empty).as_deref(), Some("service=cart"));
}

#[test]
fn an_error_names_the_parameter_and_what_it_should_be() {
    let refused = |params: TracesParams| filter_from_params(&params).unwrap_err();
    let wrong = refused(TracesParams { min_duration: some("100"), ..TracesParams::default() });
    assert!(format!("{wrong:?}").contains("100ms or 1.5s"));
    assert!(filter_from_params(&TracesParams { tags: vec!["error".to_owned()], ..TracesParams::default() }).is_err());
    assert!(filter_from_params(&TracesParams { tag: vec!["error".to_owned()], ..TracesParams::default() }).is_err());
}

#[test]
fn a_response_that_is_not_whole_says_so_beside_its_data() {
    let whole = json!(envelope(&DataGaps::default(), vec!["cart"], None));
    assert_eq!((&whole["total"], &whole["errors"]), (&json!(1), &Value::Null));
    let cut = json!(envelope(&DataGaps::default(), vec!["cart"], Some(CutShort::Deadline)));
    assert_eq!((&cut["data"], &cut["errors"][0]["code"]), (&json!(["cart"]), &json!(503)));
    assert!(cut["errors"][0]["msg"].as_str().unwrap().contains("deadline"), "{cut}");
    let lacks = DataGaps(vec![record_store::DataGap { collector: "b".into(), since: None }]);
    let lacking = json!(envelope(&lacks, vec!["cart"], None));
    assert_eq!(lacking["errors"], json!([{ "code": 206, "msg": "data from collector b may be missing" }]));
}

#[test]
fn a_trace_that_is_too_long_says_so_in_both_versions() {
    let id = TraceId::new([1; 16]).unwrap();
    let mut trace = executor::TraceResult::default();
    trace.records =
        [(2, 1), (1, 0)].map(|(id, parent)| testkit::spans::span("job", "run", (1, id, parent), 5, 5)).into();
    for has_more in [false, true] {
        trace.has_more = has_more;
        let mut old = Vec::new();
        let mut new = Vec::new();
        render::write_trace(id, &trace, &mut old).unwrap();
        otlp_json::write_trace(id, &trace, v3::DIALECT, &mut new).unwrap();
        let old: Value = serde_json::from_slice(&old).unwrap();
        assert_eq!(old["warnings"][0].as_str().is_some_and(|text| text.contains("only 2 spans")), has_more);
        assert_eq!((&old["spans"][0]["warnings"], &old["spans"][1]["warnings"]), (&Value::Null, &old["warnings"]));
        assert_eq!(String::from_utf8(new).unwrap().matches("only 2 spans").count(), usize::from(has_more));
    }
}
