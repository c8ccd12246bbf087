use service::metrics::document;

/// The metrics of every crate that has some, in the order of the metrics reference.
fn metrics_page() -> String {
    document(&[
        ("cache-proxy", &cache_proxy::Metric::ALL.map(cache_proxy::Metric::def)),
        ("collector", &collector::Metric::ALL.map(collector::Metric::def)),
        ("queue-bridge", &queue_bridge::Metric::ALL.map(queue_bridge::Metric::def)),
        ("listeners", &service::request_metrics::Metric::ALL.map(service::request_metrics::Metric::def)),
        ("process", &service::telemetry::Metric::ALL.map(service::telemetry::Metric::def)),
    ])
}

#[test]
fn the_page_of_the_documentation_lists_every_metric() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/metrics.md");
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        std::fs::write(path, metrics_page()).unwrap();
    }
    let written = std::fs::read_to_string(path).unwrap_or_default();
    assert_eq!(written, metrics_page(), "write the page with UPDATE_EXPECT=1, then read the difference");
}
