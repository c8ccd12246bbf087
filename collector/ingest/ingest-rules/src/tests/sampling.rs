//! Which records a share keeps, and what they stand for.

use super::*;
use model::{SAMPLE_RATE_KEY, sampling_weight};
use std::collections::BTreeSet;

const COUNT: u32 = 2_000;

/// Ids that count up, as those of some tracers and of most tests do.
fn trace_id(number: u32) -> String {
    format!("{:032x}", number + 1)
}

fn spans(trace_state: &str) -> Vec<Value> {
    let time = NOW.0.to_string();
    let span = json!({
        "spanId": "1".repeat(16), "name": "pay", "traceState": trace_state, "startTimeUnixNano": time, "endTimeUnixNano": time,
    });
    with_trace_ids(&span)
}

fn with_trace_ids(record: &Value) -> Vec<Value> {
    let mut records = vec![record.clone(); COUNT as usize];
    for (number, record) in (0..).zip(&mut records) {
        record["traceId"] = trace_id(number).into();
    }
    records
}

fn keep(shares: &[&str], signal: Signal, records: &[Value]) -> Vec<ShownFields> {
    let mut entries = Vec::new();
    for (number, share) in shares.iter().enumerate() {
        entries.push(format!("{{ name: r{number}, signal: [logs, traces], query: '*', steps: [keep: {share}] }}"));
    }
    let (kept, counts) = run(&entries.join(", "), signal, records);
    assert_eq!(kept.len() as u64 + counts.iter().map(|count| count.dropped).sum::<u64>(), records.len() as u64);
    kept
}

fn ids(records: &[ShownFields]) -> BTreeSet<&str> {
    records.iter().map(|record| field(record, "trace_id")).collect()
}

/// Checks that the kept records are `percent` of all, within four standard deviations.
#[track_caller]
fn check_share(kept: &[ShownFields], percent: f64) {
    let expected = f64::from(COUNT) * percent / 100.0;
    assert!((kept.len() as f64 - expected).abs() < 4.0 * expected.sqrt(), "{} of {COUNT}", kept.len());
    assert!(kept.iter().all(|record| field(record, SAMPLE_RATE_KEY).parse() == Ok(100.0 / percent)), "{:?}", kept[0]);
}

#[test]
fn a_trace_and_its_logs_stay_together() {
    let kept_spans = keep(&["10%"], Signal::Spans, &spans(""));
    check_share(&kept_spans, 10.0);
    let with_field = with_trace_ids(&line("paid"));
    assert_eq!(ids(&keep(&["10%"], Signal::Logs, &with_field)), ids(&kept_spans));
    let in_text: Vec<Value> =
        (0..COUNT).rev().map(|number| line(&format!("trace_id={} a=1", trace_id(number)))).collect();
    assert_eq!(ids(&keep(&["10%"], Signal::Logs, &in_text)), ids(&kept_spans));
}

#[test]
fn of_several_shares_the_smallest_counts() {
    let alone = keep(&["5%"], Signal::Spans, &spans(""));
    assert_eq!(ids(&keep(&["50%", "5%", "20%"], Signal::Spans, &spans(""))), ids(&alone));
    check_share(&keep(&["50%", "5%", "20%"], Signal::Logs, &vec![line("paid"); COUNT as usize]), 5.0);
}

#[test]
fn equal_lines_without_a_trace_do_not_share_their_fate_but_a_retry_does() {
    let lines = vec![line("paid"); COUNT as usize];
    let kept = keep(&["25%"], Signal::Logs, &lines);
    check_share(&kept, 25.0);
    assert_eq!(keep(&["25%"], Signal::Logs, &lines), kept);
}

#[test]
fn warnings_are_all_kept_unless_the_rule_says_otherwise() {
    let lines = with_trace_ids(&line("WARN: slow"));
    let all = keep(&["10%"], Signal::Logs, &lines);
    assert!(all.len() == lines.len() && all.iter().all(|record| field(record, SAMPLE_RATE_KEY).is_empty()));
    check_share(&keep(&["{ share: 10%, problems: sample }"], Signal::Logs, &lines), 10.0);
}

#[test]
fn a_line_without_a_level_that_may_state_a_problem_is_kept() {
    let kept = |text: &str| keep(&["10%"], Signal::Logs, &with_trace_ids(&line(text)));
    for problem in ["07:59:00|till|E|no answer", r#"{"stream":"stdout","log":"07:59:00;till;경고;no answer"}"#] {
        assert_eq!(kept(problem).len(), COUNT as usize, "{problem}");
    }
    for other in ["07:59:00|till|I|paid", "07:59:00 INFO no error", r#"{"error":null,"message":"paid"}"#] {
        check_share(&kept(other), 10.0);
    }
}

#[test]
fn the_weight_of_a_span_includes_the_sampling_of_its_sdk() {
    for (sent, weight) in [("", 8.0), ("vendor=a,ot=th:c;rv:01020304050607", 32.0)] {
        let kept = keep(&["50%", "12.5%"], Signal::Spans, &spans(sent));
        let state = field(&kept[0], "trace_state");
        assert!((sampling_weight(state) - weight).abs() < 1e-6, "{state}");
        assert_eq!(state.ends_with(";rv:01020304050607,vendor=a"), !sent.is_empty(), "{state}");
    }
}

#[test]
fn a_share_sees_the_level_and_the_trace_that_the_collector_reads_from_parsed_fields() {
    let rule = r"{ name: a, query: '*', steps: [parse: 'regex /^(?<severity>\w+)~(?<traceId>\w+)/', keep: 10%] }";
    let lines =
        |level: &str| -> Vec<Value> { (0..COUNT).map(|id| line(&format!("{level}~{}", trace_id(id)))).collect() };
    assert_eq!(ids(&run(rule, Signal::Logs, &lines("info")).0), ids(&keep(&["10%"], Signal::Spans, &spans(""))));
    assert_eq!(run(rule, Signal::Logs, &lines("error")).0.len(), COUNT as usize);
}
