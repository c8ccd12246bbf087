use super::*;
use crate::RuleError;
use crate::unit_test::store::TestStore;
use promql::{PromqlError, Query, QueryOutput};
use std::cell::Cell;

/// Answers queries that select no series. Each takes `query_time`.
#[derive(Default)]
struct NoSeries {
    query_time: Duration,
    now: Cell<Duration>,
    /// The limit of the caller.
    timeout: Option<Duration>,
}

impl Querier for NoSeries {
    fn ask(&self, query: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError> {
        self.now.set(self.now.get() + self.query_time);
        TestStore::new(60_000).ask(query, time_ms)
    }

    fn monotonic(&self) -> Duration {
        self.now.get()
    }

    fn check_limits(&self) -> Result<(), RuleError> {
        if self.timeout.is_some_and(|timeout| self.now.get() > timeout) {
            Err(RuleError::Limit("timed out".to_owned()))
        } else {
            Ok(())
        }
    }
}

fn expanded_by(querier: &NoSeries, text: &str) -> String {
    let labels =
        |pairs: &[(&str, &str)]| LabelSet::new(pairs.iter().map(|&(name, text)| (name.into(), text.into())).collect());
    let external =
        External { labels: labels(&[("region", "eu")]), url: "http://example.org/p".to_owned(), ..External::default() };
    let template = Template::parse(text).unwrap_or_else(|error| panic!("{text}: {error}"));
    let labels = labels(&[("job", "cart"), ("instance", "db-1.eu.example:5432")]);
    Expander::new(querier, &external, 90_500).expand("A", &template, &labels, 1_234_567.5)
}

fn expanded(text: &str) -> String {
    expanded_by(&NoSeries::default(), text)
}

fn cases() -> Vec<[&'static str; 2]> {
    include_str!("../../test_data/templates.txt").lines().skip(1).collect::<Vec<_>>().as_chunks().0.to_vec()
}

#[test]
fn templates_expand_as_in_prometheus() {
    let differences = cases().into_iter().filter_map(|[text, expected]| {
        let found = expanded(text);
        let is_right = match basics::go_string::parse_lossy(expected) {
            Some((expected, _)) => found == expected,
            None => found.starts_with("<error expanding template: error executing template __alert_A: "),
        };
        (!is_right).then(|| format!("{text}\n{expected}\n{found:?}\n\n"))
    });
    let differences: String = differences.collect();
    assert!(differences.is_empty(), "{differences}");
    assert_eq!(expanded("{{ now }}"), "90.5");
}

#[test]
fn errors_are_found_when_the_rule_is_read() {
    let deep = format!("{{{{ {}1{} }}}}", "(".repeat(10_000), ")".repeat(10_000));
    let cases = [
        ("{{ $labels.job", "unclosed action"),
        ("{{ humanise $value }}", "function \"humanise\" not defined"),
        ("{{ $label.job }}", "undefined variable \"$label\""),
        ("{{ if 1 }}{{ $x := 1 }}{{ end }}{{ $x }}", "undefined variable"),
        ("{{ define \"a\" }}{{ $value }}{{ end }}", "undefined variable"),
        ("{{ if $value }}", "{{if}} has no matching {{end}}"),
        ("{{ end }}", "unexpected {{end}}"),
        ("{{ break }}", "outside {{range}}"),
        ("{{ (humanize $value }}", "expected )"),
        ("{{ $value | 1 }}", "not a function"),
        ("{{ $labels.a-b }}", "bad number syntax"),
        ("{{ }}", "expected a value"),
        (&deep, "nested more than"),
    ];
    for (text, expected) in cases {
        let error = Template::parse(text).unwrap_err().to_string();
        assert!(error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn a_runaway_template_ends_at_a_limit() {
    let longer = ["reReplaceAll `.` `$0$0$0$0$0$0$0$0$0$0`"; 9].join(" | ");
    let cases = [
        (&*format!("{{{{ $labels.job | {longer} }}}}"), "longer than 65536 bytes"),
        ("{{ range 100000 }}0123456789{{ end }}", "longer than 65536 bytes"),
        ("{{ $x := `a` }}{{ range 99 }}{{ $x = print $x $x }}{{ end }}", "longer than 65536 bytes"),
        ("{{ range 9999999999 }}{{ end }}", "steps"),
        ("{{ range 9999 }}{{ $x := printf `%9999s` `` }}{{ end }}", "processes more than"),
        ("{{ $x := 1 }}{{ range 60 }}{{ $x = args $x $x }}{{ end }}", "processes more than"),
        ("{{ $x := 1 }}{{ range 9999 }}{{ $x = args $x }}{{ end }}", "nested more than"),
        ("{{ define `a` }}{{ template `a` }}{{ end }}{{ template `a` }}", "depth"),
        ("{{ define `a` }}{{ tmpl `a` 1 }}{{ end }}{{ tmpl `a` 1 }}", "depth"),
        ("{{ range 999 }}{{ $x := query `1` }}{{ end }}", "100 queries"),
    ];
    for (text, expected) in cases {
        let found = expanded(text);
        assert!(found.starts_with("<error") && found.contains(expected), "{text}: {found}");
    }
    let slow = NoSeries { query_time: Duration::from_secs(4), ..NoSeries::default() };
    assert!(expanded_by(&slow, "{{ range 9 }}{{ query `1` }}{{ end }}").contains("more than 10 s"));
    assert_eq!(slow.now.get(), Duration::from_secs(12));
}

#[test]
fn no_damaged_template_panics() {
    for [text, _] in cases().into_iter().filter(|[text, _]| !text.contains("query") && !text.contains("reReplace")) {
        for (index, letter) in text.char_indices() {
            for inserted in ["", "é", "9"] {
                let damaged = format!("{}{inserted}{}", &text[..index], &text[index + letter.len_utf8()..]);
                if Template::parse(&damaged).is_ok() {
                    expanded(&damaged);
                }
            }
        }
    }
}

#[test]
fn error_texts_and_variables_are_bounded() {
    assert!(expanded("{{ printf `%9999sx` `` | parseDuration }}").len() < 1_000);
    let error = Template::parse(&"{{ $x := 1 }}".repeat(2_000)).unwrap_err();
    assert!(error.to_string().contains("variables"), "{error}");
}

#[test]
fn a_replacement_with_many_matches_ends_at_the_deadline() {
    let slow = NoSeries { query_time: Duration::from_secs(11), ..NoSeries::default() };
    let text = "{{ reReplaceAll ` ` `` `a b` }}{{ $x := query `1` }}{{ printf `%999s` `` | reReplaceAll ` ` `` }}";
    assert!(expanded_by(&slow, text).contains("more than 10 s"));
}

#[test]
fn every_kind_of_long_work_ends_at_the_timeout_of_the_caller() {
    for work in [
        "{{ range 2000 }}{{ end }}",
        "{{ range 9 }}{{ $x := printf `%9999s` `` }}{{ end }}",
        "{{ printf `%999s` `` | match `a{900}` }}",
    ] {
        let text = "{{ match `a{900}` `` }}{{ $x := query `1` }}".to_owned() + work;
        let after = |seconds| {
            let query_time = Duration::from_secs(seconds);
            let timeout = Some(Duration::from_secs(3));
            expanded_by(&NoSeries { query_time, timeout, ..NoSeries::default() }, &text)
        };
        assert!(after(2).starts_with("false") && after(4).contains("timed out"), "{work}");
    }
    let late = NoSeries { now: Duration::from_secs(1).into(), timeout: Some(Duration::ZERO), ..NoSeries::default() };
    assert!(expanded_by(&late, "{{ 1 }}").contains("timed out"));
}

#[test]
fn a_regular_expression_that_would_take_seconds_is_refused() {
    assert!(
        expanded("{{ printf `%9999s` `` | match `a[ab]{3000}c` }}").contains("too large for an input of 9999 bytes")
    );
    assert!(expanded(&format!("{{{{ match `(?i){}` `` }}}}", r"[\s\S]".repeat(20))).contains("<error"));
}
