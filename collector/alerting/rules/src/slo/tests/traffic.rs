//! Seeded requests with outages and slow burns, as the span metrics would store them.

use crate::unit_test::store::TestStore;
use crate::{External, RuleFile, RuleSet};
use model::{Bucket, BucketLayout, LabelSet, NativeHistogram};
use promql::notation::Item;
use std::sync::Arc;
use std::time::Duration;

pub(super) const MINUTE_MS: i64 = 60_000;
pub(super) const HOUR_MS: i64 = 60 * MINUTE_MS;
/// From one sample to the next.
pub(super) const STEP_MS: i64 = 2 * MINUTE_MS;
pub(super) const CALLS: &str = "__name__=traces_spanmetrics_calls_total service=shop";
pub(super) const LATENCY: &str = "__name__=traces_spanmetrics_latency service=shop";

/// The first hour, the length in minutes and the share of bad requests of each fault, for an objective of 99.9%.
const FAULTS: [(i64, i64, f64); 5] = [
    // Too short for any alert.
    (20, 4, 0.05),
    // An outage.
    (30, 40, 0.1),
    // Pages only by the window of six hours.
    (42, 400, 0.008),
    // Slow burns.
    (55, 600, 0.004),
    (70, 300, 0.0018),
];

/// The requests and the bad ones among them. Step `n` ends at `n * STEP_MS`, and step 0 is empty.
pub(super) struct Traffic(pub(super) Vec<(f64, f64)>);

impl Traffic {
    /// `daily_swing` is how far the traffic rises and falls in a day, as a share of its mean.
    pub(super) fn new(seed: u64, hours: i64, daily_swing: f64) -> Traffic {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut steps = vec![(0.0, 0.0)];
        for step in 1..=hours * HOUR_MS / STEP_MS {
            let time_ms = step * STEP_MS;
            let phase = std::f64::consts::TAU * time_ms as f64 / (24 * HOUR_MS) as f64;
            let requests = (12_000.0 * (1.0 + daily_swing * phase.sin())).round();
            let fault =
                FAULTS.iter().find(|(hour, minutes, _)| (0..minutes * MINUTE_MS).contains(&(time_ms - hour * HOUR_MS)));
            let share = fault.map_or(0.0002, |(_, _, share)| *share);
            steps.push((requests, (requests * share * (0.5 + random.f64())).round()));
        }
        Traffic(steps)
    }

    /// The requests and the bad ones after one time, up to another.
    pub(super) fn between(&self, after_ms: i64, until_ms: i64) -> (f64, f64) {
        let first = usize::try_from(after_ms.max(0) / STEP_MS + 1).unwrap();
        let last = usize::try_from(until_ms / STEP_MS).unwrap();
        self.0[first..=last].iter().fold((0.0, 0.0), |sum, step| (sum.0 + step.0, sum.1 + step.1))
    }

    /// Stores running totals. They have been counting for long, so that `rate` extrapolates all of them alike.
    pub(super) fn load(&self, store: &TestStore, series: &str, sample: impl Fn(f64, f64) -> Item) {
        let mut good = 1e6;
        let mut bad = 1e6;
        let mut items = Vec::new();
        for (requests, new_bad) in &self.0 {
            good += requests - new_bad;
            bad += new_bad;
            items.push(sample(good, bad));
        }
        load(store, series, 0, &items);
    }

    /// Stores the bad requests as failures, beside spans that must not count.
    pub(super) fn load_calls(&self, store: &TestStore) {
        self.load(store, &format!("{CALLS} status_code=STATUS_CODE_UNSET"), |good, _| Item::Value(good));
        self.load(store, &format!("{CALLS} status_code=STATUS_CODE_ERROR"), |_, bad| Item::Value(bad));
        for other in ["is_request=false", "service=bank"] {
            self.load(store, &format!("{CALLS} status_code=STATUS_CODE_ERROR {other}"), |good, _| Item::Value(good));
        }
    }

    /// Stores the good requests just below 250 ms, and the bad ones just above.
    pub(super) fn load_latencies(&self, store: &TestStore) {
        self.load(store, LATENCY, |good, bad| histogram(&[(-128, good), (-127, bad)]));
    }
}

/// Stores samples that are a step apart. `series` is written as `a=1 b=2`.
pub(super) fn load(store: &TestStore, series: &str, first_ms: i64, items: &[Item]) {
    let pairs = series.split(' ').filter_map(|pair| pair.split_once('='));
    let labels = LabelSet::new(pairs.map(|(name, value)| (name.into(), value.into())).collect());
    store.load(&labels, (0..).map(|step| first_ms + step * STEP_MS).zip(items));
}

/// Bucket `i` ends at `2^(i/64)` seconds, as in the span metrics.
pub(super) fn histogram(buckets: &[(i32, f64)]) -> Item {
    let histogram = NativeHistogram {
        layout: BucketLayout::Exponential { scale: 6, zero_threshold: 0.0 },
        count: buckets.iter().map(|(_, count)| count).sum(),
        positive: buckets.iter().map(|&(index, count)| Bucket { index, count }).collect(),
        ..NativeHistogram::default()
    };
    Item::Histogram(Arc::new(histogram), false)
}

pub(super) fn rule_set(text: &str) -> RuleSet {
    let file = RuleFile::parse("slos.yml", text, Duration::from_secs(60));
    assert_eq!(file.problems, [], "{text}");
    let mut rules = RuleSet::default();
    rules.replace(vec![file], &External::default());
    rules
}

/// Evaluates all groups, and returns the severities of the alerts that fire.
pub(super) fn evaluate(rules: &mut RuleSet, store: &TestStore, time_ms: i64) -> Vec<String> {
    for index in 0..rules.groups().len() {
        let result = rules.evaluate(index, time_ms, store, &mut |work| store.write(work));
        assert_eq!([result.failed, result.failed_templates].concat(), []);
    }
    let alerts = rules.views().into_iter().flat_map(|group| group.rules).flat_map(|rule| rule.alerts);
    alerts.map(|alert| alert.labels.get("severity").to_owned()).collect()
}

/// The value of a query that has at most one series.
pub(super) fn value(store: &TestStore, query: &str, time_ms: i64) -> Option<f64> {
    let output = crate::Querier::ask(store, &promql::Query::parse(query).unwrap(), time_ms).unwrap();
    let points = crate::querier::points_of(output).unwrap();
    assert!(points.len() <= 1, "{query}");
    points.first().map(|point| point.value)
}

#[track_caller]
pub(super) fn assert_close(got: Option<f64>, want: f64, what: &str) {
    assert!(got.is_some_and(|got| (got - want).abs() <= 1e-9 * want.abs().max(1e-3)), "{what}: {got:?}, not {want}");
}
