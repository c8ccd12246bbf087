use super::{NoWatch, Query};
use crate::PromqlError;
use model::LabelMatcher;

#[test]
fn selectors_of_a_query_are_listed_in_order() {
    let query = Query::parse("sum(rate(a{x=\"1\"}[5m])) / on() max_over_time(b[1h:]) > c").unwrap();
    let selectors: Vec<_> = query
        .selectors()
        .into_iter()
        .map(|matchers| matchers.iter().map(|matcher| matcher.name.to_string()).collect::<Vec<_>>())
        .collect();
    assert_eq!(selectors, [vec!["__name__", "x"], vec!["__name__"], vec!["__name__"]]);
}

fn matchers(text: &str) -> Result<Vec<LabelMatcher>, PromqlError> {
    Ok(super::matchers([text].into_iter(), &NoWatch)?.remove(0))
}

#[test]
fn only_a_selector_is_one() {
    let found = matchers(r#"{__name__!="", job=~"a|b"}"#).unwrap();
    assert_eq!(found.len(), 2);
    assert!(found[1].matches("a") && !found[1].matches("ab"));
    assert!(matchers("up offset 5m").is_err());
    assert!(matchers("rate(up[5m])").is_err());
    // What Grafana asks for.
    assert!(matchers("http_requests_total").is_ok());
}

#[test]
fn a_query_tolerates_missing_series_unless_they_could_make_it_true() {
    for text in ["up == 0", "used / size > 0.9", "sum by (job) (rate(a[5m])) > 3", "count(up == 0) >= 2 or b < 1"] {
        assert!(Query::parse(text).unwrap().tolerates_missing_series(), "{text}");
    }
    for text in [
        "absent(up)",
        "count(up) < 3",
        "a unless b",
        "(sum(a) or vector(0)) == 0",
        "sum(a) / sum(b) > 0.1",
        "a > sum(b)",
        "min(a) > 1",
        "histogram_quantile(0.9, rate(a_bucket[5m])) > 1",
    ] {
        assert!(!Query::parse(text).unwrap().tolerates_missing_series(), "{text}");
    }
}
