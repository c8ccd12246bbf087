use super::{labels, sample};

#[test]
fn what_the_process_writes_for_scrapers_becomes_series() {
    let line = r#"outrigger_requests_total{listener="web",path="a \"b\", c\\d"} 17"#;
    let (series, value) = sample(line).unwrap();
    let labels = labels(series, "127.0.0.1:7070");
    assert_eq!(value.to_bits(), 17f64.to_bits());
    let expected = [
        ("__name__", "outrigger_requests_total"),
        ("instance", "127.0.0.1:7070"),
        ("job", "outrigger"),
        ("listener", "web"),
        ("path", "a \"b\", c\\d"),
    ];
    assert!(labels.iter().map(|(name, value)| (&**name, &**value)).eq(expected), "{labels:?}");
    assert!(sample("# HELP x 1").is_none());
    assert_eq!(super::labels("up", "a").len(), 3);
}

#[test]
fn a_tenant_gets_the_series_of_its_bridges_and_those_that_its_rule_files_name() {
    let named = ["outrigger_waiting_alerts", "outrigger_received_total", "process_open_fds"].into();
    for (series, want) in [
        (r#"outrigger_queue_dead_letters{tenant="bank",topic="a",subscription="b"}"#, Some("bank")),
        (r#"outrigger_cache_keys{tenant="shop"}"#, Some("shop")),
        (r#"outrigger_queue_stored_bytes{tenant="other",topic="other"}"#, None),
        ("outrigger_queue_wal_used_bytes", None),
        (r#"outrigger_waiting_alerts{receiver="a"}"#, Some("shop")),
        (r#"outrigger_received_total{tenant="shop"}"#, Some("shop")),
        (r#"outrigger_received_total{tenant="bank"}"#, None),
        ("process_open_fds", None),
    ] {
        assert_eq!(super::other_tenant(series, "shop", &named), want, "{series}");
    }
}
