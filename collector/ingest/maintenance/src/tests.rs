use super::sealing::{HeadStats, REST};
use super::*;
use basics::{MIB, TenantId, Timestamp};
use engine::{BytesRead, Lifecycle};
use model::{Record, RecordPosition, Severity, Value};
use pipeline::{Telemetry, TelemetryLog};
use record_store::{NewRecords, RecordStore};
use std::path::Path;
use std::sync::Mutex;
use testkit::decoded_records::to_log_batch;
use testkit::faulty_disk::{Fault, FaultyDisk};
use wal::WalSettings;

const STATS: HeadStats = HeadStats { memory_bytes: 10, age: Duration::from_secs(1), at_rest: Duration::ZERO };

#[track_caller]
fn check(sealing: SealPolicy, stats: HeadStats, want: bool) {
    assert_eq!(sealing.is_due(&stats, false), want, "{sealing:?} {stats:?}");
}

#[test]
fn a_head_is_sealed_when_it_is_large_or_old_or_at_rest_or_holds_back_the_log() {
    let sealing = SealPolicy { head_bytes: 1_000, head_age: Duration::from_secs(60), ..SealPolicy::default() };
    check(sealing, STATS, false);
    check(sealing, HeadStats { memory_bytes: 1_000, ..STATS }, true);
    check(sealing, HeadStats { age: Duration::from_secs(60), ..STATS }, true);
    assert!(sealing.is_due(&STATS, true));
    check(sealing, HeadStats { memory_bytes: 125, at_rest: REST, ..STATS }, true);
    check(sealing, HeadStats { memory_bytes: 124, at_rest: REST, ..STATS }, false);
    check(sealing, HeadStats { memory_bytes: 999, at_rest: REST - Duration::from_millis(1), ..STATS }, false);
    check(SealPolicy::for_metrics(16_000), HeadStats { memory_bytes: 999, at_rest: REST, ..STATS }, false);
    check(SealPolicy::for_metrics(16_000), HeadStats { memory_bytes: 1_000, ..STATS }, true);
    check(SealPolicy { is_on: false, ..sealing }, HeadStats { memory_bytes: u64::MAX, ..STATS }, false);
}

#[test]
fn a_growing_head_is_expected_to_be_full_at_its_rate() {
    let sealing = SealPolicy { head_bytes: 1_000, ..SealPolicy::default() };
    let mut head = HeadHistory::default();
    let mut full_in = |bytes, second| {
        head.observe(bytes, Duration::from_secs(second), &sealing);
        head.full_in
    };
    assert_eq!([full_in(100, 0), full_in(400, 1)], [None, Some(Duration::from_secs(2))]);
    assert_eq!(full_in(400, 1), Some(Duration::from_secs(2)), "a round looks at a head several times");
    assert_eq!(full_in(400, 2), None);
}

#[test]
fn a_small_head_is_not_cheap_to_seal_when_it_has_many_tenants_or_series() {
    let (disk, records, clock) = store_and_clock();
    append_one(&records, 1, 9 * DAY);
    assert!(records.seal_overhead_bytes() < MIB);
    for tenant in 1..100 {
        append_for(&records, TenantId(tenant), u64::from(tenant) + 1, 9 * DAY);
    }
    assert!(records.seal_overhead_bytes() > 16 * MIB);

    let budget = basics::MemoryBudget::new(1_024 * MIB);
    let settings = metric_store::MetricStoreSettings::default();
    let history =
        Arc::new(metric_store::MetricStore::open(disk, Path::new("/data/metrics"), settings, &budget).unwrap());
    let fleet = Arc::new(live_series::LiveSeries::new(live_series::LiveSeriesSettings::default(), budget, 1));
    let metrics = MaintainedMetrics::new(fleet, history.clone(), store_plan(records, &clock, EAGER).log, clock);
    let add_series = |tenant, count: u32| {
        let labels = |number: u32| model::LabelSet::new(vec![(model::NAME_LABEL.into(), format!("m{number}").into())]);
        history.write(TenantId(tenant), |sink| {
            for number in 0..count {
                assert!(sink.series(&labels(number)).is_some());
            }
        });
        metrics.seal_overhead_bytes()
    };
    assert!(add_series(0, 100) < MIB);
    assert!(add_series(0, 20_000) > 4 * MIB);
    assert!((1..100).map(|tenant| add_series(tenant, 1)).max().unwrap() > 16 * MIB);
}

#[test]
fn heads_fit_into_small_budgets() {
    assert_eq!(SealPolicy::default().fit_into(64 * MIB).head_bytes, 8 * MIB);
    assert_eq!(SealPolicy::default().fit_into(4096 * MIB).head_bytes, 88 * MIB);
}

/// A clock that is set by hand.
#[derive(Debug, Default)]
struct HeldClock {
    now: Mutex<Timestamp>,
    monotonic: Mutex<Duration>,
}

impl Clock for HeldClock {
    fn now(&self) -> Timestamp {
        *self.now.lock().unwrap()
    }

    fn monotonic(&self) -> Duration {
        *self.monotonic.lock().unwrap()
    }
}

const DAY: i64 = 86_400_000_000_000;
const DAYS_KEPT: u64 = 2;

/// A store on a disk in memory, and a clock that stands at the end of its tenth day.
fn store_and_clock() -> (Arc<FaultyDisk>, Arc<RecordStore>, Arc<HeldClock>) {
    let disk = Arc::new(FaultyDisk::new(1));
    let store = Arc::new(RecordStore::open(model::Signal::Logs, disk.clone(), Path::new("/data/logs")).unwrap());
    let clock = HeldClock { now: Mutex::new(Timestamp(10 * DAY)), ..HeldClock::default() };
    (disk, store, Arc::new(clock))
}

/// The plan for a store beside an empty log.
fn store_plan(store: Arc<dyn MaintainedStore>, clock: &Arc<HeldClock>, sealing: SealPolicy) -> StorePlan {
    let settings = WalSettings { segment_bytes: MIB, budget_bytes: 16 * MIB, ..WalSettings::new("/data/wal") };
    let wal = wal::open(Arc::new(FaultyDisk::new(1)), settings, 7).unwrap().wal;
    let log = LogConsumer::new(Arc::new(TelemetryLog::new(wal, clock.clone())), Telemetry::Logs);
    let retention = RetentionSettings { keep: Duration::from_secs(DAYS_KEPT * 86_400), bytes_max: None };
    StorePlan { signal: Telemetry::Logs, store, log, sealing, retention }
}

fn start_threads(plans: &[StorePlan], clock: &Arc<HeldClock>) -> (Maintenance, Merger) {
    let clock: Arc<dyn Clock> = clock.clone();
    let disk = Arc::new(FaultyDisk::new(1));
    let retention = Retention::read(&*disk, Path::new("/"), &std::collections::BTreeMap::new(), clock.now()).unwrap();
    let expiry = Arc::new(Expiry::open(disk, "/".into(), clock.clone(), retention, Vec::new()));
    (Maintenance::new(plans, &clock, expiry), Merger::new(plans, &clock))
}

/// Seals every head that has a record.
const EAGER: SealPolicy = SealPolicy { is_on: true, head_bytes: 1, head_age: Duration::ZERO, seals_at_rest: false };

/// Adds one record of this time.
fn append_one(store: &RecordStore, position: u64, time: i64) {
    append_for(store, TenantId::DEFAULT, position, time);
}

fn append_for(store: &RecordStore, tenant: TenantId, position: u64, time: i64) {
    let record = Record {
        position: RecordPosition { time: Timestamp(time), sequence: 0, collector: model::CollectorId(0) },
        observed: Timestamp(time),
        severity: Severity(9),
        severity_text: "".into(),
        body: Value::Str("order 5 paid".into()),
        trace_id: None,
        span_id: None,
        flags: 0,
        event_name: "".into(),
        dropped_attributes: 0,
        attributes: Vec::new(),
        stream: Arc::default(),
        span: None,
    };
    store.append(vec![NewRecords {
        tenant,
        position,
        received: Timestamp(time),
        batch: to_log_batch(&[record]),
        ordinals: None,
        reservation: None,
    }]);
}

/// One part with one record of this time.
fn seal_one(store: &RecordStore, position: u64, time: i64) {
    append_one(store, position, time);
    assert!(store.freeze());
    assert_eq!(store.seal().unwrap().unwrap().parts, 1);
}

#[test]
fn a_head_is_at_rest_from_when_it_last_grew_by_much() {
    let (_, store, clock) = store_and_clock();
    append_one(&store, 1, 9 * DAY);
    // Of this size one record takes an eighth already, and a hundred are no small growth.
    let sealing = SealPolicy { head_bytes: store.stats().memory_bytes * 8, ..SealPolicy::default() };
    let (mut maintenance, _) = start_threads(&[store_plan(store.clone(), &clock, sealing)], &clock);
    let mut parts_at = |seconds| {
        *clock.monotonic.lock().unwrap() = Duration::from_secs(seconds);
        maintenance.run_round(&StopFlag::default());
        store.part_stats().parts
    };
    assert_eq!([100, 129].map(&mut parts_at), [0, 0]);
    for position in 2..100 {
        append_one(&store, position, 9 * DAY);
    }
    assert_eq!([130, 159].map(&mut parts_at), [0, 0], "it has grown");
    assert_eq!(parts_at(160), 1);
    append_one(&store, 100, 9 * DAY);
    assert_eq!([200, 229, 230].map(&mut parts_at), [1, 1, 2], "the next head begins anew");
    append_one(&store, 101, 9 * DAY);
    assert_eq!([300, 329, 330].map(&mut parts_at), [2, 2, 3], "also one that is as large as the one before");
}

#[test]
fn old_parts_expire_every_minute() {
    let (_, store, clock) = store_and_clock();
    seal_one(&store, 1, 5);
    seal_one(&store, 2, 9 * DAY);
    let (mut maintenance, _) = start_threads(&[store_plan(store.clone(), &clock, SealPolicy::default())], &clock);
    maintenance.run_round(&StopFlag::default());
    assert_eq!(store.part_stats().parts, 1, "the older one is gone");
    seal_one(&store, 3, 7);
    *clock.monotonic.lock().unwrap() = Duration::from_secs(59);
    maintenance.run_round(&StopFlag::default());
    assert_eq!(store.part_stats().parts, 2);
    *clock.monotonic.lock().unwrap() = Duration::from_secs(60);
    maintenance.run_round(&StopFlag::default());
    assert_eq!(store.part_stats().parts, 1);
}

#[test]
fn parts_are_merged_unless_a_replay_or_a_stop_is_under_way() {
    let (_, store, clock) = store_and_clock();
    for position in 1..14 {
        seal_one(&store, position, i64::try_from(position).unwrap());
    }
    let (_, mut merger) = start_threads(&[store_plan(store.clone(), &clock, SealPolicy::default())], &clock);
    let stop = StopFlag::default();
    store.set_replaying(true);
    assert!(!merger.run_round(&stop));
    assert_eq!(store.part_stats().parts, 13);
    store.set_replaying(false);
    let stopped = StopFlag::default();
    stopped.set();
    merger.run_round(&stopped);
    assert_eq!(store.part_stats().parts, 13);
    assert!(merger.run_round(&stop), "there may be more to merge");
    while merger.run_round(&stop) {}
    assert!(store.part_stats().parts <= 12);
    assert_eq!(store.part_stats().records, 13);
}

#[test]
fn indexes_are_prefetched_when_no_part_has_come_for_a_while() {
    let (_, store, clock) = store_and_clock();
    seal_one(&store, 1, 5);
    let (_, mut merger) = start_threads(&[store_plan(store.clone(), &clock, SealPolicy::default())], &clock);
    let stop = StopFlag::default();
    let mut read_in_round_at = |seconds| {
        *clock.monotonic.lock().unwrap() = Duration::from_secs(seconds);
        let before = BytesRead::for_this_thread();
        merger.run_round(&stop);
        BytesRead::for_this_thread().since(before).index
    };
    assert_eq!([1, 2, 3].map(&mut read_in_round_at), [0, 0, 0]);
    assert!(read_in_round_at(4) > 0);
    assert_eq!(read_in_round_at(5), 0, "once");
    seal_one(&store, 2, 6);
    assert_eq!([10, 12].map(&mut read_in_round_at), [0, 0]);
    assert!(read_in_round_at(13) > 0);
}

/// A store that gets a record whenever its turn comes, and notes whether it was frozen by then.
struct FloodedStore {
    store: Arc<RecordStore>,
    was_frozen: Mutex<Vec<bool>>,
}

impl MaintainedStore for FloodedStore {
    fn name(&self) -> &'static str {
        "flooded"
    }

    fn lifecycle(&self) -> &dyn Lifecycle {
        self.store.lifecycle()
    }

    fn is_replaying(&self) -> bool {
        false
    }

    fn unsealed_bytes(&self) -> Option<u64> {
        self.store.unsealed_bytes()
    }

    fn seal_overhead_bytes(&self) -> u64 {
        self.store.seal_overhead_bytes()
    }

    fn freeze(&self) -> bool {
        self.store.freeze()
    }

    fn run_own_tasks(&self) {
        self.was_frozen.lock().unwrap().push(self.lifecycle().is_frozen());
        append_one(&self.store, self.store.appended(), 9 * DAY);
    }
}

#[test]
fn flooded_stores_take_turns_and_are_frozen_while_they_wait() {
    let (_, first, clock) = store_and_clock();
    let (_, second, _) = store_and_clock();
    append_one(&second, 1, 9 * DAY);
    let stores = [first, second].map(|store| Arc::new(FloodedStore { store, was_frozen: Mutex::default() }));
    let (mut maintenance, _) = start_threads(&stores.clone().map(|store| store_plan(store, &clock, EAGER)), &clock);
    for round in 1..=3 {
        maintenance.run_round(&StopFlag::default());
        assert_eq!(stores.each_ref().map(|flooded| flooded.store.part_stats().parts), [round; 2]);
    }
    assert_eq!(*stores[1].was_frozen.lock().unwrap(), [true; 3], "it was frozen before the other store's seal");
}

#[test]
fn a_store_whose_disk_fails_is_retried_and_stops_no_other() {
    let (disk, failing, clock) = store_and_clock();
    let (_, healthy, _) = store_and_clock();
    let stores = [failing, healthy];
    let (mut maintenance, _) = start_threads(&stores.clone().map(|store| store_plan(store, &clock, EAGER)), &clock);
    let mut parts_at = |seconds| {
        *clock.monotonic.lock().unwrap() = Duration::from_secs(seconds);
        maintenance.run_round(&StopFlag::default());
        stores.each_ref().map(|store| store.part_stats().parts)
    };
    assert_eq!(parts_at(0), [0, 0], "an empty head is never sealed");
    for store in &stores {
        append_one(store, 1, 9 * DAY);
    }
    disk.fail_from(disk.call_count(), Fault::Eio);
    assert_eq!(parts_at(1), [0, 1]);
    disk.fail_no_more();
    assert_eq!([5, 6].map(&mut parts_at), [[0, 1], [1, 1]]);
}

#[test]
fn each_store_gets_one_merge_in_a_round() {
    let (_, first, clock) = store_and_clock();
    let (_, second, _) = store_and_clock();
    let stores = [first, second];
    for store in &stores {
        for position in 1..=20 {
            seal_one(store, position, 5);
        }
    }
    let (_, mut merger) = start_threads(&stores.clone().map(|store| store_plan(store, &clock, EAGER)), &clock);
    assert!(merger.run_round(&StopFlag::default()));
    assert_eq!(stores.each_ref().map(|store| store.part_stats().parts), [11, 11]);
}
