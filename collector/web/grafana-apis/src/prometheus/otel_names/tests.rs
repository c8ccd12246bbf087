use super::{name_pattern, sent_names};
use live_series::FamilyView;

#[test]
fn a_metric_is_known_by_the_name_that_its_sender_gave_it() {
    let family =
        |name: &str, unit: &str| FamilyView { name: name.into(), kind: "counter", unit: unit.into(), help: "".into() };
    let families = [
        family("http_server_request_duration_seconds", "seconds"),
        family("http_server_request_duration_p99", ""),
        family("orders_total", ""),
        family("sent_bytes_total", "bytes"),
        family("pool_usage_ratio", ""),
    ];
    for (sent, expected) in [
        ("http.server.request.duration", "http_server_request_duration_seconds"),
        ("orders", "orders_total"),
        ("sent", "sent_bytes_total"),
        ("pool.usage", "pool_usage_ratio"),
    ] {
        assert_eq!(sent_names(sent, &families), [expected], "{sent}");
    }
    assert!(sent_names("http.server", &families).is_empty());
}

#[test]
fn a_name_with_dots_finds_itself_and_metadata_cannot_widen_it() {
    let family =
        |name: &str, unit: &str| FamilyView { name: name.into(), kind: "gauge", unit: unit.into(), help: "".into() };
    let pattern = name_pattern("a.b", &[family("a_b_|.*", "|.*"), family("a_b_seconds", "seconds")]).unwrap();
    let matches = ["a.b", "a_b_seconds_sum", "axb", "up"].map(|name| pattern.is_match(name));
    assert_eq!(matches, [true, true, false, false]);
}
