use super::*;

#[track_caller]
fn check_class(status: u16, grpc_status: Option<&'static str>, want: &str) {
    let registry = Registry::new();
    let metrics = RequestMetrics::new(&registry, "otlp_grpc");
    let mut headers = HeaderMap::new();
    if let Some(code) = grpc_status {
        headers.insert("grpc-status", http::HeaderValue::from_static(code));
    }
    metrics.note(StatusCode::from_u16(status).unwrap(), &headers, Duration::from_millis(2));
    let line = format!("outrigger_requests_total{{listener=\"otlp_grpc\",status=\"{want}\"}} 1");
    assert!(registry.exposition().contains(&line), "{status} {grpc_status:?}: no {line}");
}

#[test]
fn a_response_is_counted_by_what_it_means_in_its_protocol() {
    check_class(200, None, "2xx");
    check_class(200, Some("0"), "2xx");
    check_class(302, None, "3xx");
    check_class(404, None, "4xx");
    check_class(503, None, "5xx");
    check_class(200, Some("3"), "4xx");
    check_class(200, Some("14"), "5xx");
}
