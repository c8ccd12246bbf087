//! The query of a rule sees what the earlier rules did.

use super::*;
use crate::apply;
use proptest::prelude::*;
use proptest::sample::select;

const LINES: &[&str] = &[
    "E|till|no card",
    "I|shop|paid user=kim",
    "2026-11-24 10:29:00 WARN slow",
    "user=lee level=debug msg=paid",
    r#"{"level":"error","msg":"no card","user":"kim","error":{"type":"Declined","message":"no"}}"#,
    r#"{"text":"ERROR: paid","team":"money","kubernetes":{"pod_name":"till-1","container_name":"till"}}"#,
];
const QUERIES: &[&str] = &[
    "*",
    "paid",
    "money",
    "service=till",
    "service=shop level>=warn",
    "-level=error",
    "user=kim",
    "user:*",
    "body.user=kim",
    "message:card",
    "team=money OR who=kim",
    "exception.type:*",
    "host.name=web",
    "trace_id:*",
    "log.record.original:*",
];
const STEPS: &[&str] = &[
    r"parse: 'regex /^(?<level>\w)\|(?<service>\w+)\|(?<message>.*)/'",
    r"parse: 'regex /user=(?<user>\w+)/'",
    "parse: json",
    "parse: logfmt",
    "message: text",
    "set: { team: money }",
    "set: { level: error }",
    "set: { severity: warn }",
    "set: { message: paid }",
    "set: { service: till }",
    "set: { host.name: web }",
    "set: { trace_id: 4bf92f3577b34da6a3ce929d0e0e4736 }",
    "set: { traceId: 4bf92f3577b34da6a3ce929d0e0e4736 }",
    "rename: { user: who }",
    "remove: [user, log.record.original]",
    "remove: host.name",
    "set: { a: b }, drop",
];

/// The records that are left, in an order that does not depend on their resources, and what each rule did.
fn outcome(groups: &[&[Arc<Rule>]], lines: &[&str]) -> (Vec<ShownFields>, Vec<(u64, u64, u64)>) {
    let mut request = request(Signal::Logs, &lines.iter().copied().map(line).collect::<Vec<_>>());
    let mut counts = Vec::new();
    let mut records = in_context(Signal::Logs, |context| {
        for rules in groups {
            let validation = context.validate(&request).unwrap();
            let outcome = apply(rules, &request, &validation, context).unwrap();
            counts.extend(outcome.counts.iter().map(|count| (count.matched, count.dropped, count.failed)));
            if let Some((changed, _)) = outcome.changed {
                request = changed;
            }
        }
        shown_records(&[], &request, context).unwrap().0
    });
    for record in &mut records {
        record.sort();
    }
    records.sort();
    (records, counts)
}

proptest! {
    #![proptest_config(testkit::random_cases::cases(300))]

    #[test]
    fn a_list_of_rules_equals_its_rules_one_after_another(
        drawn in prop::collection::vec((select(QUERIES), select(STEPS)), 2..6),
        lines in prop::collection::vec(select(LINES), 1..4),
    ) {
        let mut entries = Vec::new();
        for (number, (query, steps)) in drawn.iter().enumerate() {
            entries.push(format!("{{ name: r{number}, query: '{query}', steps: [{steps}] }}"));
        }
        let rules = compile(&entries.join(", "), Signal::Logs);
        let singly: Vec<&[Arc<Rule>]> = rules.chunks(1).collect();
        prop_assert_eq!(outcome(&[&rules], &lines), outcome(&singly, &lines));
    }
}

#[test]
fn more_rules_than_one_pass_holds_all_run() {
    let entries: Vec<_> = (0..150)
        .map(|number| format!("{{ name: r{number}, query: service=shop, steps: [set: {{ n: {number} }}] }}"))
        .collect();
    let (records, counts) = run(&entries.join(", "), Signal::Logs, &[line("paid")]);
    assert_eq!(field(&records[0], "n"), "149");
    assert!(counts.len() == 150 && counts.iter().all(|count| count.matched == 1));
}

#[test]
fn among_hundreds_of_rules_for_services_a_record_gets_those_of_its_own() {
    let rule = |number: usize| {
        let service = if number % 100 == 70 { "shop".to_owned() } else { format!("other-{number}") };
        format!("{{ name: r{number}, query: service={service}, steps: [parse: json, set: {{ seen{number}: x }}] }}")
    };
    let rules: Vec<String> = (0..200).map(rule).collect();
    let (records, counts) = run(&rules.join(", "), Signal::Logs, &[line(r#"{"user":"kim"}"#)]);
    assert_eq!(["user", "seen70", "seen170", "seen71"].map(|key| field(&records[0], key)), ["kim", "x", "x", ""]);
    assert_eq!(counts.iter().map(|count| count.matched).sum::<u64>(), 2);
}
