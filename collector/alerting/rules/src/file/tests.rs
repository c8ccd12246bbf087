use super::*;

fn parsed(text: &str) -> RuleFile {
    RuleFile::parse("r.yml", text, Duration::from_secs(60))
}

fn problems(text: &str) -> Vec<String> {
    parsed(text).problems.iter().map(Problem::to_string).collect()
}

#[test]
fn a_file_of_prometheus_is_read_as_it_is() {
    let file = parsed(
        r#"
groups:
  - name: shop
    interval: 30s
    query_offset: 1m
    limit: 7
    labels: { team: checkout, severity: low }
    rules:
      - record: short
        expr: label_replace(up, "host", "${1}", "instance", "(.*):.*")
        labels: { raw: "{{ not a template" }
      - &slow
        alert: Slow
        expr: 1
        for: 1w
        keep_firing_for: 1h30m
        labels: { severity: 1 }
      - { <<: *slow, alert: Fast, for: 0 }
  - name: empty
    rules:
"#,
    );
    assert_eq!((&file.problems, file.rule_count(), file.groups.len()), (&vec![], 3, 2));
    let group = &file.groups[0];
    assert_eq!((group.interval.as_secs(), group.offset.as_secs(), group.limit), (30, 60, 7));
    assert!(group.rules[0].rule.query_text().contains("\"${1}\""));
    for (state, hold) in group.rules[1..].iter().zip([604_800, 0]) {
        let RuleKind::Alert(alert) = &state.rule.kind else { panic!() };
        assert_eq!((alert.hold.as_secs(), alert.keep_firing.as_secs()), (hold, 5_400));
        let labels: Vec<_> = state.rule.labels.iter().map(|(name, text)| (&**name, text.text())).collect();
        assert_eq!(labels, [("severity", "1"), ("team", "checkout")]);
    }
    assert_eq!(problems("# nothing\n"), [""; 0]);
}

#[test]
fn the_rules_of_kubernetes_manifests_are_read() {
    let rule = "{ kind: PrometheusRule, spec: { groups: [{ name: g, rules: [{ alert: A, expr: up }] }] } }";
    let file = parsed(&format!("{rule}\n---\nkind: Service\n---\nkind: List\nitems: [{rule}]\n---\n"));
    assert_eq!((file.rule_count(), file.problems), (2, vec![]));
}

#[test]
fn each_error_is_named_with_its_place_and_costs_only_its_rule() {
    let text = r#"
groups:
  - name: a
    rules:
      - alert: X
        expr: sum(
      - { record: "x{a='b'}", expr: up }
      - { record: y, alert: y, expr: up }
      - { alert: Z, expr: up, annotations: { summary: "{{ range }}" } }
      - { alert: Typo, expr: up, fro: 5m }
      - { alert: Long, expr: up, for: 5 minutes }
      - { alert: Good, expr: up }
  - name: a
    interval: often
    rules: [{ alert: AlsoGood, expr: up }]
"#;
    let expected = [
        "r.yml:6:15: alert \"X\": expr: ",
        "r.yml:7:9: rule \"x{a='b'}\": `record` must be",
        "r.yml:8:9: alert \"y\": a rule needs either",
        "r.yml:9:55: alert \"Z\": annotations.summary: ",
        "r.yml:10:34: alert \"Typo\": unknown key \"fro\"",
        "r.yml:11:39: alert \"Long\": for: ",
        "r.yml:13:5: group \"a\": another group",
        "r.yml:14:15: group \"a\": interval: ",
    ];
    let file = parsed(text);
    let found = problems(text);
    assert!(
        found.len() == 8 && found.iter().zip(expected).all(|(found, start)| found.starts_with(start)),
        "{found:#?}"
    );
    assert_eq!(file.rule_count(), 2);
    let listed: Vec<String> =
        file.groups.iter().flat_map(|group| group.view().rules).filter_map(|rule| rule.error).collect();
    assert_eq!(listed, found);
}

#[test]
fn the_value_in_a_label_gets_a_warning_unless_it_only_chooses_a_text() {
    let with = |label| {
        problems(&format!(
            "groups: [{{ name: g, rules: [{{ alert: A, expr: up, for: 1m, labels: {{ l: '{label}' }} }}] }}]"
        ))
    };
    for label in ["{{ $value }}", "{{ .Value | humanize }}", "{{ printf `%.0f` ($value) }}"] {
        assert!(with(label)[0].contains("warning: alert \"A\": the label \"l\" contains $value"), "{label}");
    }
    assert_eq!(with("{{ if gt $value 9.0 }}page{{ end }}"), [""; 0]);
}

#[test]
fn a_text_that_is_no_rule_file_is_one_error() {
    let laughs = (1..30).map(|level| format!("a{level}: &a{level} [*a{0}, *a{0}]\n", level - 1));
    let laughs = format!("a0: &a0 x\n{}", laughs.collect::<String>());
    for text in ["groups: [", "group: []", "groups: 1", "- a", "groups: &a [*a]", &laughs, &"- ".repeat(200)] {
        assert!(parsed(text).is_unreadable && problems(text).len() == 1, "{text}");
    }
}

#[test]
fn a_template_without_quotes_costs_only_its_rule() {
    let file = parsed(
        "groups: [{ name: g, rules: [{ alert: A, expr: up, labels: { a: {{ $value }} } }, { alert: B, expr: up }] }]",
    );
    assert_eq!(file.rule_count(), 1);
    assert!(file.problems[0].message.starts_with("alert \"A\": expected a string; quote it"));
    assert!(problems("groups:\n- rules:\n  - expr: {job=\"a\"} == 0\n")[0].contains("quote a string"));
}

#[test]
fn groups_beside_a_kind_are_not_skipped() {
    assert_eq!(parsed("kind: PrometheusRule\ngroups: [{ name: g, rules: [{ alert: A, expr: up }] }]").rule_count(), 1);
}

#[test]
fn what_a_group_repeats_in_each_rule_counts_towards_the_size_of_the_file() {
    let long = "x".repeat(100_000);
    let rules = "{ alert: A, expr: up },".repeat(200);
    for settings in [format!("name: {long}"), format!("name: g, labels: {{ a: {long} }}")] {
        let file = parsed(&format!("groups: [{{ {settings}, rules: [{rules}] }}]"));
        assert!(file.is_unreadable && file.problems[0].message.contains("exceeds"));
    }
}

/// Refuses more than this many bytes.
struct Budget(std::sync::Mutex<isize>);

impl QueryWatch for Budget {
    fn worked(&self, _: usize) -> Result<(), model::SeriesError> {
        Ok(())
    }

    fn holds(&self, bytes: isize) -> Result<(), model::SeriesError> {
        let mut left = self.0.lock().unwrap();
        *left -= bytes;
        if *left < 0 { Err(model::SeriesError::Stopped("no memory".to_owned())) } else { Ok(()) }
    }
}

#[test]
fn the_problems_of_a_file_stay_within_the_memory_that_was_granted() {
    let long = "n".repeat(20_000);
    let ones = "1,".repeat(1_000);
    let labels: String = (0..1_000).map(|number| format!("l{number}: *v, ")).collect();
    for (name, text) in [
        (&*long, format!("groups: [{{ name: g, rules: [{ones}] }}]")),
        ("r", format!("a: &a {{ rules: [{ones}] }}\ngroups: [{}]", "*a,".repeat(200))),
        (
            "r",
            format!(
                "v: &v '{{{{$value}}}}'\ngroups: [{{ name: g, rules: [{{ alert: {long}, expr: up, labels: {{ {labels} }} }}] }}]"
            ),
        ),
    ] {
        let file = RuleFile::parse_under(name, &text, Duration::from_secs(60), &Budget((8 << 20).into()));
        let bytes: usize = file.problems.iter().map(|problem| problem.to_string().len()).sum();
        assert!((1..1 << 20).contains(&bytes), "{bytes}: {:.60}", text);
    }
}

#[test]
fn the_corpus_of_the_fuzz_target_and_its_neighbours_are_read() {
    testkit::fuzz_corpus::replay("rule_file", testkit::fuzz_corpus::Effort::default(), crate::fuzz::rule_file);
}

#[test]
fn a_query_in_another_language_is_told_what_to_write() {
    let found = |query: &str| problems(&format!("groups:\n- name: g\n  rules:\n  - alert: A\n    {query}")).join("\n");
    for (query, expected) in [
        (
            r#"expr: increase({level="error"}[5m]) > 10"#,
            r#"warning: alert "A": a range selector without a metric name"#,
        ),
        ("expr: level>=error service:cart | stats count() as n", "use `search:` instead"),
        ("expr: level>=error service:cart", "use `search:` instead"),
        (r#"expr: sum(rate({app="a"} | nothing [5m])) > 1"#, "LogQL: parse error at line 1, col 22"),
        (r#"expr: '{app="a"} != "x"'"#, "count them with count_over_time"),
        (r#"search: '{app="a"} |= "x"'"#, "belong in `expr`"),
        (r#"search: sum(count_over_time( {app="a"}[5m])) > 1"#, "belong in `expr`"),
    ] {
        assert!(found(query).contains(expected), "{query}: {}", found(query));
    }
    for query in [
        r#"expr: rate({__name__=~"a|b"}[5m]) > rate(c[5m])"#,
        r#"expr: absent({job="a"})"#,
        r#"search: '"rate({a=\"b\"}[5m])"'"#,
        "search: level:error timeout | stats count() as n by service | where n > 10",
    ] {
        assert_eq!(found(query), "", "{query}");
    }
    for query in [r#"expr: sum(up{job=~"a|b"}"#, "expr: up == 0 || down", "expr: up >"] {
        assert!(found(query).contains("expr: ") && !found(query).contains("search"), "{query}: {}", found(query));
    }
}

#[test]
fn an_expr_is_logql_if_it_counts_lines() {
    for (expr, is_logql) in [
        (r#"count_over_time({level="error"}[5m]) > 10"#, true),
        (r#"sum(rate({app="a"} |= "x" [5m])) / sum(rate({app="a"}[5m])) > 0.05"#, true),
        (r#"absent_over_time({app="a"}[5m])"#, true),
        (r#"rate({__name__="requests"}[5m])"#, false),
        (r#"rate({"http.requests"}[5m])"#, false),
        (r#"rate(requests{app="a"}[5m])"#, false),
        ("vector(1)", false),
    ] {
        let text = format!("namespace: shop\ngroups: [{{ name: g, rules: [{{ alert: A, expr: '{expr}' }}] }}]");
        let file = RuleFile::parse("r.yml", &text, Duration::from_secs(60));
        let warnings: Vec<bool> = file.problems.iter().map(|problem| problem.is_warning).collect();
        assert_eq!(warnings, vec![true; usize::from(expr.starts_with("absent"))], "{expr}");
        assert_eq!(matches!(file.groups[0].rules[0].rule.query, Ok(RuleQuery::Logs(_))), is_logql, "{expr}");
    }
}
