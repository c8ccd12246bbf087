//! The store against a plain map, on disks that fail, lie and lose power.

use crate::{MetricStore, MetricStoreError, MetricStoreSettings, SeriesDelete, SeriesSnapshot};
use basics::{Disk, GIB, MemoryBudget, TenantId, Timestamp};
use engine::MergeOutcome;
use engine::series::{SeriesSettings, thin_exemplars};
use model::{Bucket, BucketLayout, Exemplar, NativeHistogram, ResetHint, Sample, SampleValue};
use model::{LabelMatcher, LabelSet, LabelTest, QueryWatch, STALE, SeriesError, SeriesSelection, SeriesSource};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::{FaultyDisk, UnsyncedFate};
use testkit::random_cases::cases;

mod deletes;
mod faults;
mod histograms;
mod long_labels;
mod memory;
mod results;
mod sample_part;
mod sizes;

pub(crate) const DIR: &str = "/data/metrics";
pub(crate) const DAY_MS: i64 = 86_400_000;
pub(crate) const TENANTS: [TenantId; 2] = [TenantId(0), TenantId(17)];
/// Small, so that few samples make several row groups and pages.
pub(crate) const SETTINGS: MetricStoreSettings = MetricStoreSettings {
    kept_bytes: 1 << 20,
    parts: SeriesSettings { zstd_level: 1, group_samples: 24, page_samples: 5 },
};

/// Never ends a query.
pub(crate) struct Patient;

impl QueryWatch for Patient {
    fn worked(&self, _: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

/// What one request brought. Its position in the log is its place among all.
#[derive(Debug, Clone, Default)]
pub(crate) struct Request {
    pub(crate) tenant: usize,
    /// Series, time and sample.
    pub(crate) points: Vec<(usize, i64, Point)>,
    pub(crate) exemplars: Vec<(usize, Exemplar)>,
}

/// A sample without its time.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Point {
    start_ms: i64,
    value: Value,
}

/// Equal only when all bits are.
#[derive(Debug, Clone)]
pub(crate) enum Value {
    Float(u64),
    Histogram(NativeHistogram),
}

impl PartialEq for Value {
    fn eq(&self, other: &Value) -> bool {
        // Debug output tells all floats apart, except for NaNs.
        let bits = |value: &Value| match value {
            Value::Float(bits) => (String::new(), *bits),
            Value::Histogram(histogram) => (format!("{histogram:?}"), histogram.sum.to_bits()),
        };
        bits(self) == bits(other)
    }
}

impl Request {
    /// Series, time and bits of floats without start times.
    pub(crate) fn floats(tenant: usize, samples: impl IntoIterator<Item = (usize, i64, u64)>) -> Request {
        let point = |(number, time_ms, bits)| (number, time_ms, Point { start_ms: 0, value: Value::Float(bits) });
        Request { tenant, points: samples.into_iter().map(point).collect(), exemplars: Vec::new() }
    }
}

/// A workload: requests, and between them what parts need.
#[derive(Debug, Clone)]
pub(crate) enum Step {
    Write(Request),
    Seal,
    Merge,
    Delete(usize, SeriesSelection),
    Restart,
}

pub(crate) fn labels(pairs: &[(&str, &str)]) -> LabelSet {
    LabelSet::new(pairs.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect())
}

/// Some series of two metrics, one of them without a name.
pub(crate) fn series(number: usize) -> LabelSet {
    let instance = format!("host-{}", number / 3);
    match number % 3 {
        0 => labels(&[("__name__", "requests_total"), ("instance", &instance), ("Zone", "a")]),
        1 => labels(&[("__name__", "up"), ("instance", &instance)]),
        _ => labels(&[("instance", &instance), ("job", "node")]),
    }
}

pub(crate) fn open(disk: &FaultyDisk) -> Result<MetricStore, MetricStoreError> {
    MetricStore::open(Arc::new(disk.clone()), Path::new(DIR), SETTINGS, &MemoryBudget::new(GIB))
}

pub(crate) fn write(store: &MetricStore, request: &Request) {
    store.write(TENANTS[request.tenant], |sink| {
        for (number, time_ms, Point { start_ms, value }) in &request.points {
            let series = sink.series(&series(*number)).expect("there is room");
            let value = match value {
                Value::Float(bits) => SampleValue::Float(f64::from_bits(*bits)),
                Value::Histogram(histogram) => SampleValue::Histogram(&Arc::new(histogram.clone())),
            };
            assert!(sink.append_sample(series, Sample { time_ms: *time_ms, start_ms: *start_ms, value }));
        }
        for (number, exemplar) in &request.exemplars {
            let series = sink.series(&series(*number)).expect("there is room");
            assert!(sink.append_exemplar(series, exemplar));
        }
    });
}

/// What the caller's own file says at a position.
fn newest(position: u64) -> Vec<u8> {
    format!("the newest values up to {position}").into_bytes()
}

/// What the process would do at a start: all requests from the sealed position on come again.
pub(crate) fn replay(store: &MetricStore, requests: &[Request]) {
    let sealed = store.sealed();
    let expected = (sealed > 0).then(|| newest(sealed));
    assert_eq!(store.read_newest().unwrap(), expected, "the caller's file is of the sealed position");
    for request in requests.iter().skip(usize::try_from(sealed).unwrap()) {
        write(store, request);
    }
}

pub(crate) fn seal(store: &MetricStore, requests: &[Request]) -> Result<(), MetricStoreError> {
    let next = requests.len() as u64;
    store.freeze(next, || newest(next));
    store.seal().map(drop)
}

/// The time of every delete.
pub(crate) const DELETED_AT: Timestamp = Timestamp(0);

/// Deletes from the store. The log stays as it is.
pub(crate) fn delete(
    store: &MetricStore,
    log: &[Request],
    tenant: usize,
    selection: &SeriesSelection,
) -> Result<usize, MetricStoreError> {
    let SeriesSelection { matchers, first_ms, last_ms } = selection.clone();
    let delete = SeriesDelete { tenant: TENANTS[tenant], selectors: vec![matchers], first_ms, last_ms };
    let next = log.len() as u64;
    store.delete(&delete, DELETED_AT, &|freeze| freeze(next, &|| newest(next)), &Patient).map(|series| series.len())
}

/// What is left of the requests after a delete.
pub(crate) fn without(requests: &[Request], tenant: usize, selection: &SeriesSelection) -> Vec<Request> {
    let is_deleted = |number: usize, time_ms: i64| {
        let fits = |matcher: &LabelMatcher| matcher.matches(series(number).get(&matcher.name));
        (selection.first_ms..=selection.last_ms).contains(&time_ms) && selection.matchers.iter().all(fits)
    };
    let mut left = requests.to_vec();
    for request in left.iter_mut().filter(|request| request.tenant == tenant) {
        request.points.retain(|(number, time_ms, _)| !is_deleted(*number, *time_ms));
        request.exemplars.retain(|(number, exemplar)| !is_deleted(*number, exemplar.time_ms));
    }
    left
}

pub(crate) type AllSamples = BTreeMap<LabelSet, Vec<(i64, Point)>>;

pub(crate) fn expected(requests: &[Request], tenant: usize, selection: &SeriesSelection) -> AllSamples {
    let mut all: BTreeMap<LabelSet, BTreeMap<i64, Point>> = BTreeMap::new();
    for request in requests.iter().filter(|request| request.tenant == tenant) {
        for (number, time_ms, point) in &request.points {
            let samples = all.entry(series(*number)).or_default();
            let mut point = point.clone();
            if let Some(Value::Histogram(earlier)) = samples.get(time_ms).map(|earlier| &earlier.value)
                && let Value::Histogram(later) = &mut point.value
                && later.reset_hint == ResetHint::Delta
            {
                later.add(earlier).unwrap();
            }
            samples.insert(*time_ms, point);
        }
    }
    let fits = |labels: &LabelSet| selection.matchers.iter().all(|matcher| matcher.matches(labels.get(&matcher.name)));
    let in_range = |(time_ms, _): &(i64, Point)| (selection.first_ms..=selection.last_ms).contains(time_ms);
    let found = all.into_iter().filter(|(labels, _)| fits(labels));
    let found = found.map(|(labels, samples)| (labels, samples.into_iter().filter(in_range).collect::<Vec<_>>()));
    found.filter(|(_, samples)| !samples.is_empty()).collect()
}

/// All that a store answers; series without a sample in the range may be found.
pub(crate) fn answered(source: &dyn SeriesSource, selection: &SeriesSelection) -> Result<AllSamples, SeriesError> {
    let found = source.find(selection, &Patient)?;
    assert!(found.is_sorted_by(|current, next| current.labels < next.labels), "each label set once, sorted");
    let mut all = AllSamples::new();
    let mut next = 0;
    source.read(selection, &found, &Patient, &mut |number, samples| {
        assert_eq!(number, next, "series come in their order");
        next += 1;
        assert!(samples.times_ms.is_sorted_by(|current, next| current < next));
        let lengths = [samples.histograms.len(), samples.starts_ms.len()];
        assert!(lengths.iter().all(|length| [0, samples.times_ms.len()].contains(length)));
        let samples: Vec<(i64, Point)> = samples
            .iter()
            .map(|Sample { time_ms, start_ms, value }| match value {
                SampleValue::Float(value) => (time_ms, Point { start_ms, value: Value::Float(value.to_bits()) }),
                SampleValue::Histogram(value) => {
                    (time_ms, Point { start_ms, value: Value::Histogram((**value).clone()) })
                }
            })
            .collect();
        if !samples.is_empty() {
            all.insert(found[number].labels.clone(), samples);
        }
        Ok(())
    })?;
    assert_eq!(next, found.len());
    Ok(all)
}

pub(crate) fn all_time() -> SeriesSelection {
    SeriesSelection { matchers: Vec::new(), first_ms: i64::MIN, last_ms: i64::MAX }
}

#[track_caller]
pub(crate) fn check_all(store: &MetricStore, requests: &[Request]) {
    for (number, tenant) in TENANTS.into_iter().enumerate() {
        let answered = answered(&store.snapshot(tenant), &all_time()).unwrap();
        assert_eq!(answered, expected(requests, number, &all_time()), "tenant {tenant}");
        let exemplars = store.snapshot(tenant).exemplars(&all_time(), &Patient).unwrap();
        assert_eq!(exemplars, expected_exemplars(requests, number), "tenant {tenant}");
    }
}

/// All exemplars that were sent, thinned out at once.
pub(crate) fn expected_exemplars(requests: &[Request], tenant: usize) -> Vec<(LabelSet, Vec<Exemplar>)> {
    let mut all: BTreeMap<LabelSet, Vec<Exemplar>> = BTreeMap::new();
    for (number, exemplar) in
        requests.iter().filter(|request| request.tenant == tenant).flat_map(|request| &request.exemplars)
    {
        all.entry(series(*number)).or_default().push(exemplar.clone());
    }
    for exemplars in all.values_mut() {
        thin_exemplars(exemplars);
    }
    all.into_iter().collect()
}

/// Long after the days that tests write to.
pub(crate) const LATER: Timestamp = Timestamp(i64::MAX / 2);

pub(crate) fn merge_all(store: &MetricStore) {
    while let MergeOutcome::Merged(_) = store.lifecycle().merge(LATER, &|| false).unwrap() {}
}

fn value() -> impl Strategy<Value = u64> {
    prop_oneof![
        6 => (0i32..50).prop_map(|number| (f64::from(number) / 4.0).to_bits()),
        1 => any::<f64>().prop_map(f64::to_bits),
        1 => prop::sample::select(vec![STALE, -0.0, f64::NAN, f64::INFINITY, 1e300]).prop_map(f64::to_bits),
    ]
}

fn buckets(count: BoxedStrategy<f64>) -> impl Strategy<Value = Vec<Bucket>> {
    let index = prop_oneof![12 => -3..4, 1 => any::<i32>()];
    prop::collection::btree_map(index, count, 0..5)
        .prop_map(|buckets| buckets.into_iter().map(|(index, count)| Bucket { index, count }).collect())
}

/// Any histogram but a delta.
fn any_histogram() -> impl Strategy<Value = NativeHistogram> {
    let odd = prop::sample::select(vec![0.25, -3.0, 1e300, f64::INFINITY, f64::NAN, 2_251_799_813_685_247.0]);
    let count = prop_oneof![30 => (1i32..999).prop_map(f64::from), 1 => odd].boxed();
    let threshold = prop::sample::select(vec![0.0, 0.0, 0.0, 1e-128, -0.0]);
    let layout = prop_oneof![
        4 => (-10i8..=20, threshold).prop_map(|(scale, zero_threshold)| BucketLayout::Exponential { scale, zero_threshold }),
        1 => (0usize..3).prop_map(|length| BucketLayout::Custom([0.1, 2.5][..length].into())),
    ];
    let hint = prop::sample::select(vec![ResetHint::Unknown, ResetHint::Reset, ResetHint::NotReset, ResetHint::Gauge]);
    let total = || prop_oneof![9 => Just(0.0), 9 => count.clone(), 1 => Just(-0.0)];
    (hint, layout, total(), value(), total(), buckets(count.clone()), buckets(count.clone())).prop_map(
        |(reset_hint, layout, count, sum, zero_count, positive, negative)| NativeHistogram {
            reset_hint,
            layout,
            count,
            sum: f64::from_bits(sum),
            zero_count,
            positive,
            negative,
        },
    )
}

fn request() -> impl Strategy<Value = Request> {
    let time = || prop_oneof![8 => (0i64..40).prop_map(|step| DAY_MS - 300_000 + step * 15_000), 1 => (-DAY_MS..DAY_MS * 3).prop_map(|time| time & !1)];
    let start = prop_oneof![3 => Just(0), 3 => Just(1_000), 1 => any::<i64>()];
    let any_value = prop_oneof![1 => value().prop_map(Value::Float), 3 => any_histogram().prop_map(Value::Histogram)];
    let point = (0usize..4, time(), (start, any_value).prop_map(|(start_ms, value)| Point { start_ms, value }));
    // Deltas have the odd milliseconds to themselves.
    let delta = (0usize..2, -3i64..3, 0i8..3, prop::collection::vec((0i32..3).prop_map(f64::from), 1..6));
    let delta = delta.prop_map(|(number, step, scale, counts)| {
        let time_ms = DAY_MS + step * 2 + 1;
        let layout = BucketLayout::Exponential { scale, zero_threshold: 0.0 };
        let value = Value::Histogram(NativeHistogram { layout, ..histograms::histogram(ResetHint::Delta, &counts) });
        (number, time_ms, Point { start_ms: time_ms - 60_000, value })
    });
    let pairs = prop::collection::vec(("[aé]?", "[xyz]{1,2}"), 0..3);
    let exemplar = (time(), (-20i32..20, 4i32..8), pairs).prop_map(|(time_ms, (power, quarters), pairs)| Exemplar {
        time_ms,
        value: f64::from(quarters) * 2f64.powi(power / 2),
        labels: LabelSet::new(pairs.into_iter().map(|(name, value)| (name.into(), value.into())).collect()),
    });
    let floats = prop::collection::vec((0usize..9, time(), value()), 1..12);
    let points = prop::collection::vec(prop_oneof![2 => point, 1 => delta], 0..12);
    let more = prop::option::of((points, prop::collection::vec((0usize..2, exemplar), 0..16)));
    (0usize..2, floats, more).prop_map(|(tenant, floats, more)| {
        let mut request = Request::floats(tenant, floats);
        let (points, exemplars) = more.unwrap_or_default();
        request.points.extend(points);
        Request { exemplars, ..request }
    })
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        6 => request().prop_map(Step::Write),
        2 => Just(Step::Seal),
        1 => Just(Step::Merge),
        1 => Just(Step::Restart),
        // Whole windows of exemplars: within one, those that a deleted exemplar has displaced do not come back.
        1 => (0usize..2, selection(), -2i64..2, 1i64..4).prop_map(|(tenant, selection, first, windows)| {
            let first_ms = DAY_MS + first * 300_000;
            Step::Delete(tenant, SeriesSelection { first_ms, last_ms: first_ms + windows * 300_000 - 1, ..selection })
        }),
    ];
    prop::collection::vec(step, 1..40)
}

fn selection() -> impl Strategy<Value = SeriesSelection> {
    let name = prop::sample::select(vec!["__name__", "instance", "job", "Zone", "absent"]);
    let equal = prop::sample::select(vec!["requests_total", "up", "host-1", "", "node"])
        .prop_map(|text| LabelTest::Equal(text.into()));
    let pattern = prop::sample::select(vec!["^(?:host-[01])$", "^(?:.+)$", "^(?:u.*|)$"])
        .prop_map(|text| LabelTest::Pattern(regex::Regex::new(text).unwrap().into()));
    let matcher = (name, prop_oneof![equal, pattern], any::<bool>())
        .prop_map(|(name, test, is_negated)| LabelMatcher { name: name.into(), test, is_negated });
    let times = (-DAY_MS..DAY_MS * 2, 0..DAY_MS * 2);
    (prop::collection::vec(matcher, 0..3), times).prop_map(|(matchers, (first_ms, length))| SeriesSelection {
        matchers,
        first_ms,
        last_ms: first_ms + length,
    })
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(100))]

    #[test]
    fn the_store_answers_as_a_plain_map_would(steps in steps(), selections in prop::collection::vec(selection(), 6)) {
        let disk = FaultyDisk::new(7);
        let mut store = open(&disk).unwrap();
        let mut log: Vec<Request> = Vec::new();
        let mut requests: Vec<Request> = Vec::new();
        for step in steps {
            match step {
                Step::Write(request) => {
                    write(&store, &request);
                    log.push(request.clone());
                    requests.push(request);
                }
                Step::Delete(tenant, selection) => {
                    delete(&store, &log, tenant, &selection).unwrap();
                    requests = without(&requests, tenant, &selection);
                }
                Step::Seal => seal(&store, &requests).unwrap(),
                Step::Merge => drop(store.lifecycle().merge(LATER, &|| false).unwrap()),
                Step::Restart => {
                    drop(store);
                    disk.cut_power(UnsyncedFate::Lost);
                    store = open(&disk).unwrap();
                    replay(&store, &log);
                }
            }
        }
        check_all(&store, &requests);
        for selection in &selections {
            for (number, tenant) in TENANTS.into_iter().enumerate() {
                let snapshot = store.snapshot(tenant);
                prop_assert_eq!(answered(&snapshot, selection).unwrap(), expected(&requests, number, selection));
            }
        }
        merge_all(&store);
        check_all(&store, &requests);
        let disk: Arc<dyn Disk> = Arc::new(disk);
        let check = MetricStore::check(&disk, Path::new(DIR)).unwrap().unwrap();
        prop_assert!(check.is_sound(), "{:?}", check);
    }
}
