use super::*;
use crate::config::tests::parse_settings;

#[track_caller]
fn check(rule: &str, want: &str) {
    let job = parse_settings(&format!("{{job_name: a, relabel_configs: [{{{rule}}}]}}"));
    let labels = [("a", "foo"), ("b", "Bar:80"), ("c", "baz")].map(|(name, value)| (name.to_owned(), value.to_owned()));
    let shown =
        |labels: Labels| labels.iter().map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" ");
    assert_eq!(relabel(labels.into(), &job.target_rules).map_or("dropped".to_owned(), shown), want, "{rule}");
}

#[test]
fn each_action_does_what_prometheus_documents() {
    let same = "a=foo b=Bar:80 c=baz";
    check(
        r"source_labels: [a, b], regex: '(.+);(\w+):\d+', target_label: '${1}_x', replacement: '$2'",
        &format!("{same} foo_x=Bar"),
    );
    check("source_labels: [a], regex: fo, target_label: a, replacement: x", same);
    check("target_label: b, replacement: ''", "a=foo c=baz");
    check("source_labels: [none], target_label: c", "a=foo b=Bar:80");
    check("source_labels: [a], regex: 'f.*|x', action: keep", same);
    check("source_labels: [none], regex: '', action: Drop", "dropped");
    check("source_labels: [a], target_label: c, action: keepequal", "dropped");
    check("source_labels: [a], target_label: c, action: dropequal", same);
    check("source_labels: [c], target_label: d, modulus: 1000, action: hashmod", &format!("{same} d=976"));
    check("regex: '(a|c)', replacement: 'x_$1', action: labelmap", &format!("{same} x_a=foo x_c=baz"));
    check("regex: 'a|b', action: labeldrop", "c=baz");
    check("regex: 'a|b', action: labelkeep", "a=foo b=Bar:80");
    check("source_labels: [b], target_label: b, action: lowercase", "a=foo b=bar:80 c=baz");
    check("source_labels: [a, c], separator: '', target_label: a, action: uppercase", "a=FOOBAZ b=Bar:80 c=baz");
}
