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
