use super::*;

fn agrees(query: &str, response: &str) -> bool {
    let ours = ResultTable::read(Language::Search, r#"{"rows":[["/a",100]],"cut_short":null}"#).unwrap();
    ResultTable::read(Language::LogsQl, response).unwrap().difference(&ours, Language::LogsQl, query).is_none()
}

#[test]
fn only_an_estimate_may_differ() {
    assert!(agrees("count()", r#"{"n":"100","route":"/a"}"#));
    assert!(!agrees("count()", r#"{"n":"101","route":"/a"}"#));
    assert!(!agrees("count()", r#"{"n":"100","route":"/b"}"#));
    assert!(agrees("quantile(0.99, took)", r#"{"n":"101","route":"/a"}"#));
    assert!(!agrees("quantile(0.99, took)", r#"{"n":"120","route":"/a"}"#));
}

#[test]
fn an_empty_or_partial_result_is_no_answer() {
    for response in [r#"{"rows":[]}"#, r#"{"rows":[[1]],"cut_short":"memory"}"#] {
        assert!(ResultTable::read(Language::Search, response).is_none(), "{response}");
    }
}
