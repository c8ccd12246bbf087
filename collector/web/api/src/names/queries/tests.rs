use super::*;

fn name(kind: NameKind, text: &str, metric_type: &'static str) -> Name {
    Name { kind, text: text.into(), parent: "".into(), metric_type, help: "".into(), service: None }
}

#[test]
fn the_query_for_a_metric_or_label_is_valid_promql_whatever_its_name() {
    for text in KEYWORDS.split(' ').chain(["OR", "Inf", "http.requests", "5xx", "up"]) {
        for (kind, metric_type) in [(NameKind::Metric, "gauge"), (NameKind::Metric, "counter"), (NameKind::Field, "")] {
            let query = promql_for(&name(kind, text, metric_type)).unwrap();
            let parsed = promql::Query::parse(&query);
            assert!(parsed.is_ok(), "{query}: {:?}", parsed.err());
        }
    }
}

#[test]
fn unknown_service_finds_senders_without_a_name_and_those_that_call_themselves_so() {
    let query = search_for(&name(NameKind::Service, "unknown_service", ""), Signal::Logs).unwrap();
    assert!(query.contains("service:*") && query.contains("unknown_service"), "{query}");
}

#[test]
fn metrics_from_spans_are_shown_by_service() {
    let query = |text, metric_type| promql_for(&name(NameKind::Metric, text, metric_type)).unwrap();
    assert_eq!(
        query("traces_spanmetrics_latency", "histogram"),
        r#"histogram_quantile(0.95, sum by (service) (rate(traces_spanmetrics_latency{is_request!="false"}[5m])))"#
    );
    assert_eq!(
        query("traces_service_graph_request_total", "counter"),
        "sum by (client, server) (rate(traces_service_graph_request_total[5m]))"
    );
    assert_eq!(query("orders_total", "counter"), "sum by (job) (rate(orders_total[5m]))");
}
