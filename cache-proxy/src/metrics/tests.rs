use super::*;

#[test]
fn the_dashboard_queries_only_metrics_that_exist() {
    let dashboard = include_str!("../../../dashboards/cache.json");
    let is_of_name = |sign: char| sign.is_ascii_alphanumeric() || sign == '_';
    let words = dashboard.split(|sign| !is_of_name(sign)).filter(|word| word.starts_with("outrigger_cache_"));
    let requested: std::collections::BTreeSet<&str> = words.map(|word| word.trim_end_matches("_bucket")).collect();
    let known: Vec<&str> = Metric::ALL.iter().map(|metric| metric.def().name).collect();
    assert!(requested.len() > 8, "{requested:?}");
    assert!(requested.iter().all(|name| known.contains(name)), "{requested:?}");
}
