use super::*;
use crate::template::Template;
use model::{Bucket, BucketLayout, Exemplar, ResetHint, SeriesNumber, is_stale};
use promql::{PromqlError, Query, QueryOutput, Value};
use std::cell::RefCell;

const MINUTE: i64 = 60_000;

/// Returns the same result for each query until it is changed.
#[derive(Default)]
pub(crate) struct FakeSource {
    pub(crate) points: RefCell<Vec<(&'static str, f64)>>,
    /// The value of all points, if there is one.
    histogram: Option<Arc<NativeHistogram>>,
}

impl Querier for FakeSource {
    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn ask(&self, _: &Query, time_ms: i64) -> Result<QueryOutput, PromqlError> {
        let labels = |job: &str| {
            LabelSet::new([("job", job), ("__name__", "up")].map(|(name, value)| (name.into(), value.into())).into())
        };
        let points = self
            .points
            .borrow()
            .iter()
            .map(|(job, value)| Point {
                labels: labels(job),
                time_ms,
                value: *value,
                histogram: self.histogram.clone(),
            })
            .collect();
        Ok(QueryOutput { value: Value::Vector(points), warnings: Vec::new(), infos: Vec::new(), samples_read: 0 })
    }
}

#[derive(Default)]
struct WrittenSamples(Vec<(LabelSet, i64, f64)>, Vec<LabelSet>, Vec<Arc<NativeHistogram>>);

impl SeriesSink for WrittenSamples {
    fn series(&mut self, labels: &LabelSet) -> Option<SeriesNumber> {
        self.1.push(labels.clone());
        Some(SeriesNumber(self.1.len() as u64 - 1))
    }

    fn append_sample(&mut self, series: SeriesNumber, sample: Sample<'_>) -> bool {
        let labels = self.1[usize::try_from(series.0).unwrap()].clone();
        match sample.value {
            SampleValue::Float(value) => self.0.push((labels, sample.time_ms, value)),
            SampleValue::Histogram(histogram) => self.2.push(histogram.clone()),
        }
        true
    }

    fn append_exemplar(&mut self, _: SeriesNumber, _: &Exemplar) -> bool {
        panic!("rules write no exemplars")
    }
}

fn down(hold: Duration, keep_firing: Duration) -> Group {
    let text = |text: &str| Template::parse(text).unwrap();
    let alert = AlertRule {
        name: "Down".to_owned(),
        hold,
        keep_firing,
        annotations: vec![("summary".to_owned(), text("{{ $labels.job }} has {{ $value }}"))],
    };
    let query = Ok(RuleQuery::Metrics(Query::parse("up == 0").unwrap()));
    let rule = Rule { query, labels: vec![("severity".to_owned(), text("page"))], kind: RuleKind::Alert(alert) };
    Group::new("g".to_owned(), "f".to_owned(), Duration::from_secs(60), vec![rule])
}

fn evaluate(
    group: &mut Group,
    minute: i64,
    results: &FakeSource,
    written: &mut WrittenSamples,
) -> Vec<(String, &'static str)> {
    let due = group.evaluate(minute * MINUTE, results, &mut |work| work(written)).to_send;
    due.iter().map(|alert| (alert.annotations[0].1.clone(), alert.state.name())).collect()
}

#[test]
fn an_alert_waits_fires_is_reported_again_and_its_end_is_reported() {
    let results = FakeSource::default();
    let mut written = WrittenSamples::default();
    let mut group = down(Duration::from_secs(120), Duration::ZERO);
    results.points.replace(vec![("cart", 0.0)]);
    assert_eq!(evaluate(&mut group, 1, &results, &mut written), []);
    assert_eq!(group.view().rules[0].alerts[0].state, AlertState::Pending);
    assert_eq!(evaluate(&mut group, 2, &results, &mut written), []);
    let firing = [("cart has 0".to_owned(), "firing")];
    assert_eq!(evaluate(&mut group, 3, &results, &mut written), firing);
    assert_eq!(evaluate(&mut group, 4, &results, &mut written), firing);
    results.points.replace(Vec::new());
    assert_eq!(evaluate(&mut group, 5, &results, &mut written), [("cart has 0".to_owned(), "inactive")]);
    assert!(group.view().rules[0].alerts.is_empty());
    let alert = |state: &str| {
        let of = written
            .0
            .iter()
            .filter(|(labels, ..)| labels.get("__name__") == ALERTS && labels.get("alertstate") == state);
        of.map(|(_, time_ms, value)| (time_ms / MINUTE, !is_stale(*value))).collect::<Vec<_>>()
    };
    assert_eq!(alert("pending"), [(1, true), (2, true), (3, false)]);
    assert_eq!(alert("firing"), [(3, true), (4, true), (5, false)]);
}

#[test]
fn an_alert_that_is_to_last_goes_on_when_its_series_is_gone_for_a_moment() {
    let results = FakeSource::default();
    let mut written = WrittenSamples::default();
    let mut group = down(Duration::ZERO, Duration::from_secs(180));
    results.points.replace(vec![("cart", 0.0)]);
    assert_eq!(evaluate(&mut group, 1, &results, &mut written).len(), 1);
    results.points.replace(Vec::new());
    for minute in 2..=4 {
        evaluate(&mut group, minute, &results, &mut written);
        assert_eq!(group.view().rules[0].alerts[0].state, AlertState::Firing, "{minute}");
    }
    assert_eq!(evaluate(&mut group, 5, &results, &mut written)[0].1, "inactive");
}

#[test]
fn alerts_begin_but_do_not_end_while_a_collector_is_missing_unless_it_stays_away() {
    let results = FakeSource::default();
    let mut written = WrittenSamples::default();
    let mut group = down(Duration::ZERO, Duration::ZERO);
    let mut missing = crate::MissingCollectors::default();
    let mut at = |minute: i64, unreachable: &[(&str, Option<i64>)], points: &[(&'static str, f64)]| {
        missing.update(unreachable.iter().map(|(whose, since_ms)| ((*whose).to_owned(), *since_ms)), minute * MINUTE);
        missing.prepare(&mut group, minute * MINUTE);
        results.points.replace(points.to_vec());
        evaluate(&mut group, minute, &results, &mut written);
        let rule = group.view().rules.remove(0);
        (rule.alerts.len(), rule.error)
    };
    let error = |effect| Some(format!("the rule was evaluated, but data from collector b may be missing: {effect}"));
    let held = error("alerts will not resolve for up to 15 minutes");
    let given_up = error("see the ingestion page of the web UI");
    let b = [("collector b", None)];
    let cart = [("cart", 0.0)];
    assert_eq!(at(1, &[], &cart), (1, None));
    assert_eq!(at(2, &b, &[("shop", 0.0)]), (2, held.clone()));
    assert_eq!(at(3, &[], &cart), (1, None));
    assert_eq!(at(4, &b, &[]), (1, held.clone()));
    assert_eq!(at(18, &b, &[]), (1, held));
    assert_eq!(at(19, &b, &[]), (0, given_up.clone()));
    // One that is found to be long gone holds nothing.
    assert_eq!(at(20, &[], &cart), (1, None));
    assert_eq!(at(21, &[("collector b", Some(MINUTE))], &[]), (0, given_up));
}

#[test]
fn a_template_that_fails_loses_no_alert_and_is_reported_once() {
    let results = FakeSource::default();
    let mut written = WrittenSamples::default();
    let mut group = down(Duration::ZERO, Duration::ZERO);
    let RuleKind::Alert(rule) = &mut group.rules[0].rule.kind else { panic!() };
    rule.annotations[0].1 = Template::parse("{{ humanize $labels.job }}").unwrap();
    results.points.replace(vec![("cart", 0.0)]);
    let evaluated = group.evaluate(MINUTE, &results, &mut |work| work(&mut written));
    assert!(evaluated.to_send[0].annotations[0].1.starts_with("<error expanding template: "));
    assert_eq!((evaluated.failed.len(), evaluated.failed_templates.len()), (0, 1));
    assert!(group.evaluate(2 * MINUTE, &results, &mut |work| work(&mut written)).failed_templates.is_empty());
}

#[test]
fn a_group_has_no_more_series_than_it_may() {
    let results = FakeSource::default();
    let mut written = WrittenSamples::default();
    let mut group = down(Duration::ZERO, Duration::ZERO);
    group.limit = 1;
    results.points.replace(vec![("cart", 0.0), ("stock", 0.0)]);
    let failed = group.evaluate(MINUTE, &results, &mut |work| work(&mut written)).failed;
    assert_eq!(failed, [("Down".to_owned(), "2 series exceed the group's limit of 1".to_owned())]);
    // An unchanged result causes no notification.
    assert!(group.evaluate(2 * MINUTE, &results, &mut |work| work(&mut written)).failed.is_empty());
}

/// One series whose value is a delta with more buckets than may be stored.
fn wide_delta() -> FakeSource {
    let histogram = NativeHistogram {
        reset_hint: ResetHint::Delta,
        layout: BucketLayout::Exponential { scale: 10, zero_threshold: 0.0 },
        count: 6_000.0,
        positive: (1..=6_000).map(|index| Bucket { index, count: 1.0 }).collect(),
        ..NativeHistogram::default()
    };
    FakeSource { points: vec![("cart", f64::NAN)].into(), histogram: Some(histogram.into()) }
}

#[test]
fn a_histogram_is_recorded_within_the_bucket_limit_and_never_as_a_delta() {
    let query = Ok(RuleQuery::Metrics(Query::parse("sum by (job) (latency)").unwrap()));
    let rule = Rule { query, labels: Vec::new(), kind: RuleKind::Record("job:latency:sum".to_owned()) };
    let mut group = Group::new("g".to_owned(), "f".to_owned(), Duration::from_secs(60), vec![rule]);
    let results = wide_delta();
    let mut written = WrittenSamples::default();
    evaluate(&mut group, 1, &results, &mut written);
    let [histogram] = &written.2[..] else { panic!("{:?}", written.2) };
    assert_eq!((histogram.reset_hint, histogram.count, histogram.bucket_count()), (ResetHint::Gauge, 6_000.0, 3_000));
    assert!(written.0.is_empty());
    results.points.take();
    evaluate(&mut group, 2, &results, &mut written);
    assert!(matches!(written.0[..], [(_, _, value)] if is_stale(value)));
}

#[test]
fn the_value_of_an_alert_on_a_histogram_is_its_count() {
    let due = evaluate(&mut down(Duration::ZERO, Duration::ZERO), 1, &wide_delta(), &mut WrittenSamples::default());
    assert_eq!(due, [("cart has 6000".to_owned(), "firing")]);
}
