//! What masking finds without a rule, it finds with it.

use super::*;
use crate::apply;
use mask::{MaskJob, Preset, RequestForm, mask_request};
use model::Telemetry;

/// The fields of a record after the steps and masking, as one text.
fn stored(steps: &str, text: &str, attributes: &[(&str, &str)]) -> String {
    let mask = MaskRule::new(&[Preset::Passwords], &["credentials", "pin"], &[r"card=(?<secret>\d+)"]).unwrap();
    let rules = compile(&format!("{{ name: a, query: '*', steps: [{steps}] }}"), Signal::Logs);
    let mut record = line(text);
    record["attributes"] = attributes.iter().map(|(key, value)| attribute(key, value)).collect();
    let request = request(Signal::Logs, &[record]);
    with_masks(Signal::Logs, &[&mask], |context| {
        let outcome = apply(&rules, &request, &context.validate(&request).unwrap(), context).unwrap();
        assert_eq!(outcome.counts[0].problem, None, "{steps}");
        let form = RequestForm::Otlp(Telemetry::Logs);
        let rules = [&mask];
        let job = MaskJob::new(form, &rules, 1 << 20);
        let masked = mask_request(&outcome.changed.unwrap().0, &job).unwrap();
        format!("{:?}", shown_records(&[], &masked.message, context).unwrap().0[0])
    })
}

#[test]
fn a_secret_is_masked_wherever_a_rule_copies_it_to_or_from() {
    for (steps, text, attributes) in [
        ("parse: json from credentials", "paid", &[("credentials", r#"{"key":"90417"}"#)][..]),
        ("rename: { password: word }", "paid", &[("password", "90417")]),
        ("rename: { password: host.name }", "paid", &[("password", "90417")]),
        ("message: password", "paid", &[("password", "90417")]),
        ("rename: { body.password: word }", r#"{"password":"90417","msg":"paid"}"#, &[]),
        ("parse: logfmt", "msg=paid card=90417", &[]),
        ("parse: 'regex /card=(?<message>.*)/'", "card=90417 paid", &[]),
        (r"parse: 'regex /with (?<pin>\d+)/'", "paid with 90417", &[]),
        (r"parse: 'regex /^(?<pin>\d+) (?<message>.*)/'", "90417 paid", &[]),
        (r"parse: 'regex /(?<pin>\d+)/ from note'", "paid", &[("note", "use 90417")]),
    ] {
        let record = stored(steps, text, attributes);
        assert!(!record.contains("90417") && record.contains("paid"), "{steps}: {record}");
    }
}

#[test]
fn a_short_secret_leaves_longer_numbers_alone() {
    let record = stored(r"parse: 'regex /with (?<pin>\d+)/'", "paid 700 with 7", &[]);
    assert!(record.contains("paid 700 with [masked]"), "{record}");
}
