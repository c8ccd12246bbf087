use super::*;
use basics::ByteReader;

/// Has every key.
pub(crate) const CHECKOUT: &str = r#"name: 결제
since: 6h
environment: production
panels:
  - title: Heap
    language: promql
    kind: chart
    query: sum by (job) (jvm_memory_used_bytes{area="heap"})
    width: 12
    height: 2
    unit: bytes
    legend: used
    overlays:
      - query: sum by (job) (jvm_memory_limit_bytes)
        legend: limit
        dashed: true
  - title: Errors
    language: logs
    kind: records
    query: level>=error
    columns:
      - order.id
  - title: Slowest
    language: spans
    kind: traces
    query: ''
    order: slowest
"#;

pub(crate) fn checkout() -> Dashboard {
    Dashboard::from_yaml("checkout.yaml", CHECKOUT).unwrap()
}

fn problems(text: &str) -> Vec<String> {
    Wording::in_english(&Dashboard::from_yaml("a.yaml", text).unwrap_err().problems)
}

#[test]
fn a_dashboard_survives_its_yaml_and_its_stored_format() {
    assert_eq!(checkout().to_yaml(), CHECKOUT);
    assert_eq!(Dashboard::decode(&mut ByteReader(&checkout().encode())), Some(checkout()));
}

#[test]
fn any_title_and_query_is_read_back_as_it_was_written() {
    let texts =
        ["null", "No", "~", "1e3", "a: b", "a #b", "it's", "\"a\\\"", "{x}", "- a", "&a", "*", "a:", "a\u{2028}b"];
    for text in texts {
        let mut dashboard = checkout();
        dashboard.panels[0].title = text.to_owned();
        dashboard.panels[0].query = format!("up{{a={text:?}}} # \t\u{85}\n> 1").replace("\\u{2028}", "");
        assert_eq!(Dashboard::from_yaml("a", &dashboard.to_yaml()), Ok(dashboard), "{text}");
    }
}

#[test]
fn all_errors_are_reported_with_their_places() {
    let text = "name: a\nsince: soon\ncolour: red\npanels:
  - title: One
    language: logs
    kind: heatmap
    query: a | stats count()
    width: wide
    unit: bytes
  - language: sql
    kind: chart
  - title: Three
    language: promql
    kind: chart
    query: {job=\"a\"}
  - just a text
";
    assert_eq!(
        problems(text),
        [
            "a.yaml:2:8: since must be a number and one of s, m, h, d and w, such as 30m or 6h",
            "a.yaml:3:1: unknown key \"colour\"; allowed: name, since, environment, panels",
            "a.yaml:7:11: the kind of a logs panel must be one of volume, records, patterns, chart, table",
            "a.yaml:8:12: only a table or a chart can have pipes",
            "a.yaml:9:12: width must be a number from 3 to 12",
            "a.yaml:10:11: unit applies only to PromQL",
            "a.yaml:11:15: language must be one of promql, logs, spans",
            "a.yaml:16:12: expected a string; quote it if it begins with { or [",
            "a.yaml:17:5: expected a mapping of keys to values",
        ]
    );
}

#[test]
fn a_file_that_is_no_single_bounded_dashboard_is_refused() {
    let panels = |count: usize, query: &str| {
        format!(
            "name: a\npanels:\n{}",
            format!("  - {{title: a, language: logs, kind: volume, query: {query}}}\n").repeat(count)
        )
    };
    let cases = [
        (String::new(), "the file is empty"),
        ("name: a\n---\nname: b\n".to_owned(), "only one dashboard"),
        ("name: [a\n".to_owned(), "invalid YAML"),
        ("panels: []\n".to_owned(), "name must be one line"),
        (panels(300, "a"), "at most 48 panels"),
        (panels(1, &"a".repeat(70_000)), "at most 8192 bytes"),
        (
            format!(
                "name: a\npanels:\n{}",
                format!("  - {{title: a, language: promql, kind: chart, query: {}}}\n", "a".repeat(8_000)).repeat(9)
            ),
            "split it",
        ),
    ];
    for (text, want) in cases {
        let found = problems(&text);
        assert!(found.len() == 1 && found[0].contains(want), "{want}: {found:?}");
    }
}
