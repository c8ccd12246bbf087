//! A range query answers at each step what an instant query answers there.
//!
//! Everything is evaluated over all steps at once, so this holds one way of evaluating against another: joins whose partners change from
//! step to step, series that take turns, subqueries whose steps are shared.

use super::conformance::{are_items_near, item};
use super::memory::{Memory, histogram};
use super::script::Item;
use crate::{Settings, Steps, Value};
use model::{LabelSet, NAME_LABEL, ResetHint, STALE, Sample, SampleValue};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::Arc;

const STEPS: Steps = Steps { first_ms: 30_000, last_ms: 630_000, step_ms: 45_000 };

/// Expressions with series, up to a few levels deep.
fn queries() -> impl Strategy<Value = String> {
    let leaves = [
        "a",
        "b",
        "c",
        "a{i=\"1\"}",
        "{job=\"x\"}",
        "b offset 1m",
        "a @ 120",
        "rate(a[2m])",
        "rate(a[2m] smoothed)",
        "increase(h[100s] anchored)",
        "b smoothed",
        "max_over_time(b[90s])",
        "sum_over_time(a[3m:30s])",
        "vector(7)",
        "absent(c)",
        "h",
        "increase(h[3m])",
        "irate(h[2m])",
        "sum_over_time(h[4m])",
        "avg_over_time(h[3m:30s])",
        "resets(h[3m])",
        "histogram_count(sum(increase(h[4m])))",
        "histogram_fraction(0, 4, h)",
    ];
    let leaf = proptest::sample::select(leaves.to_vec()).prop_map(str::to_owned);
    leaf.prop_recursive(3, 8, 2, |inner| {
        let around = [
            "-(#)",
            "abs(#)",
            "sum by (job) (#)",
            "avg without (i) (#)",
            "stddev(#)",
            "topk(2, #)",
            "bottomk by (job) (1, #)",
            "quantile(0.4, #)",
            "count by (i) (#)",
            "absent(#)",
            "label_replace(#, \"i\", \"z\", \"job\", \"x\")",
            "label_join(#, \"__name__\", \"\", \"job\")",
            "vector(scalar(#))",
            "clamp_min(#, 3)",
            "timestamp(#)",
            "(#) > 2",
            "2 * (#)",
            "last_over_time((#)[2m:30s])",
            "count_over_time((#)[2m:1m] offset 15s)",
        ];
        let between = [
            "(#) + on (i, job) (#)",
            "(#) - (#)",
            "(#) / ignoring (i) group_left (#)",
            "(#) * on (job) group_right (i) (#)",
            "(#) and (#)",
            "(#) or on (job) (#)",
            "(#) or (#)",
            "(#) unless ignoring (i) (#)",
            "(#) >= (#)",
            "(#) == bool (#)",
            "(#) + fill (1) (#)",
        ];
        let nested = (proptest::sample::select(around.to_vec()), inner.clone());
        let two = (proptest::sample::select(between.to_vec()), inner.clone(), inner);
        prop_oneof![
            nested.prop_map(|(around, inner)| around.replace('#', &inner)),
            two.prop_map(|(between, left, right)| between.replacen('#', &left, 1).replacen(
                "(#)",
                &format!("({right})"),
                1
            )),
        ]
    })
}

/// Series with gaps, some of which are marked.
fn series() -> impl Strategy<Value = Vec<Vec<Option<i8>>>> {
    let sample = prop_oneof![6 => (0..9i8).prop_map(Some), 1 => Just(Some(-1)), 2 => Just(None)];
    proptest::collection::vec(proptest::collection::vec(sample, 20), 9)
}

fn memory(series: &[Vec<Option<i8>>]) -> Memory {
    let labels = [("a", "x", "1"), ("a", "x", "2"), ("a", "y", "1"), ("b", "x", "1"), ("b", "y", "1"), ("c", "x", "2")];
    // A counter, deltas, and a counter with floats in between.
    let labels = labels.into_iter().chain([("h", "x", "1"), ("h", "x", "2"), ("h", "y", "1")]);
    let mut memory = Memory::default();
    for ((name, job, i), samples) in labels.zip(series) {
        let mut single = model::Samples::default();
        for (time, sample) in samples.iter().enumerate() {
            let value = match sample {
                None => continue,
                Some(-1) => STALE,
                Some(value) => f64::from(*value),
            };
            let time_ms = 30_000 * i64::try_from(time).unwrap();
            if name == "h" && value >= 0.0 && (job == "x" || value > 1.0) {
                let hint = if i == "2" { ResetHint::Delta } else { ResetHint::Unknown };
                let buckets = (1..4).map(|index| (index, 1.0 + (value / f64::from(index)).floor()));
                let histogram = Arc::new(histogram(i8::from(value != 8.0), hint, buckets));
                single.push_sample(Sample { time_ms, start_ms: 0, value: SampleValue::Histogram(&histogram) });
            } else {
                single.push(time_ms, value);
            }
        }
        memory.series.push((super::memory::labels(&[(NAME_LABEL, name), ("job", job), ("i", i)]), single));
    }
    memory
}

fn is_near(item: &Item, right: &Item) -> bool {
    let (&Item::Value(left), &Item::Value(right)) = (item, right) else { return are_items_near(item, right) };
    left == right || left.is_nan() && right.is_nan() || (left - right).abs() <= 1e-9 * (1.0 + left.abs())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..testkit::random_cases::costly_cases(500) })]

    #[test]
    fn each_step_of_a_range_query_is_an_instant_query(text in queries(), series in series(), late in any::<bool>()) {
        let settings = Settings { are_names_dropped_late: late, lookback_ms: 70_000, ..Settings::default() };
        let memory = memory(&series);
        let whole = memory.range(&text, STEPS, &settings);
        let times = (0..).map(|step| STEPS.first_ms + step * STEPS.step_ms).take_while(|time| *time <= STEPS.last_ms);
        let instants: Vec<_> = times.map(|time| (time, memory.instant(&text, time, &settings))).collect();
        let Ok(whole) = whole else {
            prop_assert!(instants.iter().any(|(_, result)| result.is_err()), "only the range query fails: {}: {:?}", text, whole);
            return Ok(());
        };
        let Value::Matrix(whole) = whole.value else { panic!("no matrix") };
        for (time, result) in instants {
            let column: BTreeMap<&LabelSet, Item> = whole
                .iter()
                .filter_map(|series| {
                    let index = series.samples.times_ms.iter().position(|at| *at == time)?;
                    Some((&series.labels, item(series.samples.get(index))))
                })
                .collect();
            let result = result.map_err(|error| TestCaseError::fail(format!("only the instant query fails: {text}: {error}")))?;
            let Value::Vector(points) = &result.value else { panic!("no vector") };
            let instant: BTreeMap<&LabelSet, Item> = points.iter().map(|point| (&point.labels, item(point.sample()))).collect();
            let are_same = column.len() == instant.len()
                && column.iter().zip(&instant).all(|(left, right)| left.0 == right.0 && is_near(left.1, right.1));
            prop_assert!(are_same, "{} at {} ms: {:?} in the range, {:?} by itself", text, time, column, instant);
        }
    }
}
