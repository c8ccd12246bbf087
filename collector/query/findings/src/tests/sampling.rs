//! An ingestion rule begins or ceases to keep a share of the records.

use super::scene::*;
use super::*;
use model::{AddedAttribute, SAMPLE_RATE_KEY};

/// The second at which a rule changes, well before any fault.
const CHANGES: i64 = 24 * 60;

/// What a rule that keeps a quarter leaves of a record of this second.
fn quarter(second: i64, mut record: Record) -> Option<Record> {
    record.attributes.push((SAMPLE_RATE_KEY.into(), Value::Double(4.0)));
    if let Some(span) = &mut record.span {
        span.added = span.added.with(AddedAttribute::TraceState);
        record.attributes.push((AddedAttribute::TraceState.key().into(), Value::Str("ot=th:c".into())));
    }
    (second % 4 == 0).then_some(record)
}

/// A request to `order` in each second, with two lines and a slow query.
fn order(fails: bool) -> Vec<Record> {
    let lines = ["order received", "order saved"].map(|text| line("order", 1, 9, text));
    let spans = [query("order", 2, (1, 60)), failed_if(fails, request("order", "POST /", 70))];
    lines.into_iter().chain(spans).collect()
}

/// The records of a second after a rule that selects by `is_selected`.
fn after_rule(second: i64, records: Vec<Record>, is_selected: impl Fn(&Record) -> bool) -> Vec<Record> {
    let kept =
        records.into_iter().map(|record| if is_selected(&record) { quarter(second, record) } else { Some(record) });
    kept.flatten().collect()
}

#[test]
fn turning_a_rule_on_or_off_is_no_finding() {
    let selections: [fn(&Record) -> bool; 4] = [
        |_| true,
        |record| record.span.is_some(),
        |record| record.message() == "order saved",
        |record| record.message() == "SELECT",
    ];
    for is_selected in selections {
        for is_on_first in [false, true] {
            let scene = Scene::new(ENDS, |second| {
                let is_on = (second < CHANGES) == is_on_first;
                after_rule(second, order(false), |record| is_on && is_selected(record))
            });
            scene.check_calm();
        }
    }
}

#[test]
fn a_fault_in_sampled_traces_is_found() {
    let scene = Scene::new(ENDS, |second| after_rule(second, order(second >= BEGINS), |_| second >= CHANGES));
    let result = scene.detect();
    let [fault] = &result.faults[..] else { panic!("{result:#?}") };
    assert_eq!((&*fault.service, fault.kind, fault.since), ("order", FaultKind::Failure, scene.time(BEGINS)));
}

#[test]
fn a_missing_line_is_found_if_logs_and_traces_are_sampled_together() {
    let scene = Scene::new(ENDS, |second| {
        let mut records = order(false);
        records.retain(|record| second < BEGINS || record.message() != "order saved");
        after_rule(second, records, |_| true)
    });
    scene.check("order: POST / stopped logging \"order saved\"");
}
