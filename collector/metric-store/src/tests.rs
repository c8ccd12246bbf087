//! The store against a plain map, on disks that fail, lie and lose power.

use crate::{MetricStore, MetricStoreError, MetricStoreSettings};
use basics::{Disk, GIB, MemoryBudget, TenantId, Timestamp};
use model::{LabelMatcher, LabelSet, LabelTest, QuestionWatch, STALE, SeriesError, SeriesSelection, SeriesSource};
use parts::MergeOutcome;
use parts::series::SeriesSettings;
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::{FaultyDisk, Unsynced};
use testkit::random_cases::cases;

mod answers;
mod faults;
mod memory;

pub(crate) const DIR: &str = "/data/metrics";
pub(crate) const DAY_MS: i64 = 86_400_000;
pub(crate) const TENANTS: [TenantId; 2] = [TenantId(0), TenantId(17)];
/// Small, so that few samples make several row groups and pages.
pub(crate) const SETTINGS: MetricStoreSettings = MetricStoreSettings {
    kept_bytes: 1 << 20,
    parts: SeriesSettings { zstd_level: 1, group_samples: 24, page_samples: 5 },
};

/// Never ends a question.
pub(crate) struct Patient;

impl QuestionWatch for Patient {
    fn worked(&self, _: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

/// What one request brought. Its position in the log is its place among all.
#[derive(Debug, Clone)]
pub(crate) struct Request {
    pub(crate) tenant: usize,
    /// Series, time and bits of the value.
    pub(crate) samples: Vec<(usize, i64, u64)>,
}

/// A workload: requests, and between them what parts need.
#[derive(Debug, Clone)]
pub(crate) enum Step {
    Write(Request),
    Seal,
    Merge,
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
        for (number, time_ms, bits) in &request.samples {
            let series = sink.series(&series(*number)).expect("there is room");
            assert!(sink.append(series, *time_ms, f64::from_bits(*bits)));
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
    requests.iter().skip(usize::try_from(sealed).unwrap()).for_each(|request| write(store, request));
}

pub(crate) fn seal(store: &MetricStore, requests: &[Request]) -> Result<(), MetricStoreError> {
    let next = requests.len() as u64;
    store.freeze(next, || newest(next));
    store.seal().map(drop)
}

pub(crate) type Everything = BTreeMap<LabelSet, Vec<(i64, u64)>>;

pub(crate) fn expected(requests: &[Request], tenant: usize, selection: &SeriesSelection) -> Everything {
    let mut all: BTreeMap<LabelSet, BTreeMap<i64, u64>> = BTreeMap::new();
    for request in requests.iter().filter(|request| request.tenant == tenant) {
        for (number, time_ms, bits) in &request.samples {
            all.entry(series(*number)).or_default().insert(*time_ms, *bits);
        }
    }
    let fits = |labels: &LabelSet| selection.matchers.iter().all(|matcher| matcher.matches(labels.get(&matcher.name)));
    let in_range = |(time_ms, _): &(i64, u64)| (selection.first_ms..=selection.last_ms).contains(time_ms);
    let found = all.into_iter().filter(|(labels, _)| fits(labels));
    let found = found.map(|(labels, samples)| (labels, samples.into_iter().filter(in_range).collect::<Vec<_>>()));
    found.filter(|(_, samples)| !samples.is_empty()).collect()
}

/// All that a store answers; series without a sample in the range may be found.
pub(crate) fn answered(source: &dyn SeriesSource, selection: &SeriesSelection) -> Result<Everything, SeriesError> {
    let found = source.find(selection, &Patient)?;
    assert!(found.is_sorted_by(|one, next| one.labels < next.labels), "each label set once, sorted");
    let mut all = Everything::new();
    let mut next = 0;
    source.read(selection, &found, &Patient, &mut |number, samples| {
        assert_eq!(number, next, "series come in their order");
        next += 1;
        assert!(samples.times_ms.is_sorted_by(|one, next| one < next));
        let bits = samples.values.iter().map(|value| value.to_bits());
        let samples: Vec<(i64, u64)> = samples.times_ms.iter().copied().zip(bits).collect();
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
    }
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

fn request() -> impl Strategy<Value = Request> {
    let time = prop_oneof![8 => (0i64..40).prop_map(|step| DAY_MS - 300_000 + step * 15_000), 1 => -DAY_MS..DAY_MS * 3];
    let samples = prop::collection::vec((0usize..9, time, value()), 1..12);
    (0usize..2, samples).prop_map(|(tenant, samples)| Request { tenant, samples })
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let step = prop_oneof![
        6 => request().prop_map(Step::Write),
        2 => Just(Step::Seal),
        1 => Just(Step::Merge),
        1 => Just(Step::Restart),
    ];
    prop::collection::vec(step, 1..40)
}

fn selection() -> impl Strategy<Value = SeriesSelection> {
    let name = prop::sample::select(vec!["__name__", "instance", "job", "Zone", "absent"]);
    let equal = prop::sample::select(vec!["requests_total", "up", "host-1", "", "node"])
        .prop_map(|text| LabelTest::Equal(text.into()));
    let pattern = prop::sample::select(vec!["^(?:host-[01])$", "^(?:.+)$", "^(?:u.*|)$"])
        .prop_map(|text| LabelTest::Pattern(regex::Regex::new(text).unwrap()));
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
    #![proptest_config(cases(100))]

    #[test]
    fn the_store_answers_as_a_plain_map_would(steps in steps(), selections in prop::collection::vec(selection(), 6)) {
        let disk = FaultyDisk::new(7);
        let mut store = open(&disk).unwrap();
        let mut requests: Vec<Request> = Vec::new();
        for step in steps {
            match step {
                Step::Write(request) => {
                    write(&store, &request);
                    requests.push(request);
                }
                Step::Seal => seal(&store, &requests).unwrap(),
                Step::Merge => drop(store.lifecycle().merge(LATER, &|| false).unwrap()),
                Step::Restart => {
                    drop(store);
                    disk.cut_power(Unsynced::Lost);
                    store = open(&disk).unwrap();
                    replay(&store, &requests);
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
