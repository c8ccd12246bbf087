//! What a user is told about a wrong file.

use super::*;

fn errors(text: &str) -> Vec<String> {
    parse_rules(text, &|_| true).unwrap_err().iter().map(ToString::to_string).collect()
}

#[test]
fn each_wrong_rule_is_reported_with_its_line() {
    let text = "rules:\n  - { name: a, query: 'level=(', steps: [drop] }\n  - { name: b, query: x, steps: [drop] }\n  \
                - name: c\n    query: x\n    steps:\n      - keep: 0.5\n";
    let errors = errors(text);
    assert!(errors.len() == 2 && errors[0].starts_with("line 2, ") && errors[1].starts_with("line 7, "), "{errors:?}");
}

#[test]
fn a_rule_may_not_drop_every_record() {
    let file = |query: &str| format!("rules: [{{ name: noise, query: '{query}', steps: [drop] }}]");
    for query in ["", " ", "*", "(*)", "* *", "healthz OR *", "NOT (NOT *)"] {
        let errors = errors(&file(query));
        assert!(errors.concat().contains("would drop every record"), "{query}: {errors:?}");
    }
    for query in ["* healthz", "NOT healthz", "user:*"] {
        assert!(parse_rules(&file(query), &|_| true).is_ok(), "{query}");
    }
}

#[test]
fn an_error_says_what_to_write() {
    for (rule, want) in [
        ("query: '*', steps: [drop]", "would drop every record"),
        ("query: 'time>-1h', steps: [drop]", "relative times"),
        ("steps: [drop]", "`query` is missing"),
        ("query: x, steps: []", "1 to 128 steps"),
        ("query: x, steps: [drop, remove: a]", "no step can follow drop"),
        ("query: x, steps: [pars: json]", "parse"),
        ("query: x, steps: [parse: 'regex /(?<a>/']", "invalid regular expression"),
        ("query: x, steps: [time: { format: 'yyyy-mm-dd HH:mm' }]", "MM is the month"),
        ("query: x, steps: [time: { zone: Seoul }]", "Asia/Seoul"),
        ("query: x, steps: [level: { map: { 1: loud } }]", "expected a level"),
        ("query: x, steps: [keep: 0%]", "use drop"),
        ("query: x, steps: [remove: body.card]", "collector.mask"),
        ("query: x, signal: metrics, steps: [drop]", "logs, traces"),
        ("query: x, signal: traces, steps: [level: a]", "only attributes"),
    ] {
        let errors = errors(&format!("rules: [{{ name: a, {rule} }}]"));
        assert!(errors.concat().contains(want), "{rule}: {errors:?}");
        assert!(!errors.concat().contains("search for"), "{errors:?}");
    }
}

#[test]
fn an_empty_file_is_not_the_end_of_all_rules() {
    assert!(errors("").concat().contains("rules: []"));
    assert!(parse_rules("rules: []", &|_| true).unwrap().is_empty());
}

#[test]
fn a_rule_applies_to_its_tenants_and_leaves_the_collectors_own_telemetry_alone() {
    let list = "{ name: a, query: x, steps: [keep: 1%] }, { name: b, query: x, tenants: [team], steps: [drop] }";
    let rules = compile(list, Signal::Logs);
    let applies = |tenant| rules.iter().map(|rule| rule.applies_to(&tenant)).collect::<Vec<_>>();
    assert_eq!(applies("team".parse().unwrap()), [true, true]);
    assert_eq!(applies("other".parse().unwrap()), [true, false]);
    assert_eq!(applies(basics::TenantName::self_tenant()), [false, false]);
}
