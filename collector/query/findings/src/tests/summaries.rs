//! Results from the summaries of parts equal those from reading the same records in memory.

use crate::findings;
use crate::request::FindingsRequest;
use basics::{Disk, Timestamp};
use engine::MergeOutcome;
use executor::{CutShort, PatternsRequest, PatternsResult, QueryGuard, patterns};
use model::{Record, Severity, Signal, Stream, TimeRange, TimeStep, Value};
use proptest::collection::vec;
use proptest::prelude::*;
use query_testkit::{NOW, TENANT, build_guard, exact, new_logs, record, text, unlimited_guard};
use record_store::{PartSettings, RecordStore, Snapshot};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use testkit::faulty_disk::{Chance, FaultyDisk};

const DIR: &str = "/data/logs";
const SECOND: i64 = 1_000_000_000;
/// The records begin an hour before [`NOW`].
const START: i64 = NOW.0 - 3_600 * SECOND;
const FILTERS: [&str; 7] =
    ["*", "level>=warn", "service=cart", "service=cart.shop level:info", "NOT service:*", "level:notice", "order"];

/// One request.
#[derive(Debug, Clone, Copy)]
struct SentRequest {
    records: usize,
    /// The seconds that its records are spread over, and by how many it overlaps the previous request.
    seconds: i64,
    overlap: i64,
    /// Its records have a newer version, and errors of their own.
    is_broken: bool,
    is_sealed: bool,
    /// One of its records is deleted.
    has_deleted: bool,
}

fn sent() -> impl Strategy<Value = SentRequest> {
    let seconds = prop_oneof![1..30i64, 200..400i64];
    (1..900usize, seconds, prop_oneof![3 => Just(0), 1 => 0..100i64], [0..10u8, 0..10u8, 0..10u8]).prop_map(
        |(records, seconds, overlap, [broken, sealed, deleted])| SentRequest {
            records,
            seconds,
            overlap,
            is_broken: broken < 2,
            is_sealed: sealed < 9,
            has_deleted: deleted < 1,
        },
    )
}

fn build_records(sent: SentRequest, start: i64, chance: &mut Chance) -> Vec<Record> {
    let stream = |name: &str, namespace: &str, pod: &str| {
        let version = if sent.is_broken { "2" } else { "1" };
        let resource =
            [("service.name", name), ("k8s.namespace.name", namespace), ("pod", pod), ("service.version", version)];
        let resource = resource.into_iter().filter(|(_, value)| !value.is_empty());
        Arc::new(Stream {
            resource: resource.map(|(key, value)| (key.into(), text(value))).collect(),
            ..Stream::default()
        })
    };
    let streams =
        [stream("cart", "shop", "a"), stream("cart", "shop", "b"), stream("cart", "admin", "a"), stream("", "", "c")];
    let build_request = |_| {
        let number = chance.number() % 1_000;
        let (severity, severity_text, body) = match chance.number() % 16 {
            0 => (9, "", Value::Empty),
            1 => (9, "", Value::Int(7)),
            2 => (10, "notice", text(&format!("order {number} placed"))),
            3 => (13, "", text(&format!("retry {number}"))),
            4 if sent.is_broken => (17, "", text(&format!("charge {number} failed"))),
            5 => (9, "", text(&format!(r#"{{"level":"info","msg":"order {number} placed","n":{number}}}"#))),
            6 => (9, "", text(&format!(r#"level=info msg="order {number} placed""#))),
            // With a leading zero it is not JSON, though it has the same shape.
            7 => (9, "", text(&format!(r#"{{"n":{}{number},"msg":"order {number} placed"}}"#, number % 2))),
            _ => (9, "", text(&format!("order {number} placed"))),
        };
        let stream = streams[usize::try_from(chance.number() % 4).unwrap()].clone();
        let mut record =
            Record { severity: Severity(severity), severity_text: severity_text.into(), body, stream, ..record("") };
        if number.is_multiple_of(2) && record.body == Value::Empty {
            record.attributes = vec![("message".into(), text(&format!("order {number} placed")))];
        }
        // Half seconds, so that many records have the same time.
        record.position.time =
            Timestamp(start + (chance.number() >> 1).cast_signed() % (sent.seconds * 2) * SECOND / 2);
        record
    };
    (0..sent.records).map(build_request).collect()
}

fn open(disk: &FaultyDisk) -> RecordStore {
    let settings = PartSettings { group_records: 64, ..PartSettings::SEALED };
    RecordStore::open_with(Signal::Logs, Arc::new(disk.clone()), Path::new(DIR), settings).unwrap()
}

/// A store with parts, and one that has the remaining records in memory.
fn stores(disk: &FaultyDisk, requests: &[SentRequest], seed: u64) -> (RecordStore, Snapshot) {
    let store = open(disk);
    let in_memory = RecordStore::new(Signal::Logs);
    let mut chance = Chance::new(seed);
    let mut start = START;
    for (position, sent) in (1..).zip(requests) {
        let records = build_records(*sent, start - sent.overlap * SECOND, &mut chance);
        start += sent.seconds * SECOND;
        store.append(vec![new_logs(position, &records, None)]);
        if sent.is_sealed {
            store.seal_all().unwrap();
        }
        let kept = &records[..records.len() - usize::from(sent.has_deleted)];
        if let Some(deleted) = records.get(kept.len()) {
            let time = deleted.position.time;
            store.hide(TENANT, vec![position << 20 | kept.len() as u64], (time, time), NOW).unwrap();
        }
        in_memory.append(vec![new_logs(position, kept, None)]);
    }
    (store, in_memory.snapshot(TENANT))
}

fn merge_all(store: &RecordStore) -> usize {
    std::iter::repeat_with(|| store.parts().merge(Timestamp(NOW.0 + 7_200 * SECOND), &|| false).unwrap())
        .take_while(|outcome| matches!(outcome, MergeOutcome::Merged(_)))
        .count()
}

fn seconds(from: i64, until: i64) -> TimeRange {
    TimeRange { start: Timestamp(START + from * SECOND), end: Timestamp(START + until * SECOND) }
}

fn find_patterns(snapshot: &Snapshot, query: &str, range: TimeRange, width: u64, guard: &QueryGuard) -> PatternsResult {
    let filter = search_lang::parse(query, NOW).unwrap();
    let bucket = TimeStep::utc(Duration::from_secs(width));
    patterns(snapshot, &PatternsRequest { filter, range, count: 4, bucket, now: NOW }, guard).unwrap()
}

fn shown(result: &PatternsResult) -> String {
    exact(&(&result.patterns, &result.bucket_starts, result.has_more, result.matched, result.cut_short))
}

fn compute_findings(logs: &Snapshot, range: TimeRange) -> crate::result::FindingsResult {
    let spans = RecordStore::new(Signal::Spans).snapshot(TENANT);
    findings(
        crate::sources::FindingsSources::new(logs, &spans),
        &FindingsRequest { range, limit: 3 },
        &unlimited_guard(),
    )
    .unwrap()
}

fn index_files(disk: &FaultyDisk) -> Vec<PathBuf> {
    disk.paths().into_iter().filter(|path| path.ends_with("index")).collect()
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(24))]

    #[test]
    fn patterns_and_findings_are_the_same_after_any_seals_merges_and_deletes(
        requests in vec(sent(), 1..14), seed in any::<u64>(), from in -200..600i64, length in 1..4_000i64,
        width in prop::sample::select(vec![7, 10, 30, 60, 600, 3_600]),
    ) {
        // The oldest record decides the cells of findings, so it is not deleted.
        let oldest = SentRequest { records: 1, seconds: 1, overlap: 200, is_broken: false, is_sealed: false, has_deleted: false };
        let (store, in_memory) = stores(&FaultyDisk::new(1), &[&[oldest], &requests[..]].concat(), seed);
        let range = seconds(from, from + length);
        let results = |snapshot: &Snapshot| {
            let found = compute_findings(snapshot, range);
            let mut all = vec![exact(&(found.patterns, found.releases, found.cut_short))];
            all.extend(FILTERS.map(|query| shown(&find_patterns(snapshot, query, range, width, &unlimited_guard()))));
            all
        };
        let want = results(&in_memory);
        prop_assert_eq!(&results(&store.snapshot(TENANT)), &want, "sealed");
        merge_all(&store);
        prop_assert_eq!(&results(&store.snapshot(TENANT)), &want, "merged");
    }
}

/// An hour in ten parts; a release in the last quarter of it brings errors.
fn hour(disk: &FaultyDisk) -> (RecordStore, Snapshot) {
    let sent = |number| SentRequest {
        records: 1_024,
        seconds: 360,
        overlap: 0,
        is_broken: number >= 8,
        is_sealed: true,
        has_deleted: false,
    };
    stores(disk, &(0..10).map(sent).collect::<Vec<SentRequest>>(), 1)
}

#[test]
fn messages_that_all_differ_are_read_and_stay_within_the_memory_of_the_query() {
    let store = open(&FaultyDisk::new(1));
    let word = |number: u32| -> String { number.to_string().bytes().map(|digit| char::from(digit + 49)).collect() };
    let records: Vec<Record> = (0..4_000).map(|number| record(&format!("user {} left", word(number)))).collect();
    store.append(vec![new_logs(1, &records, None)]);
    store.seal_all().unwrap();
    let snapshot = store.snapshot(TENANT);
    let result = find_patterns(&snapshot, "*", seconds(0, 3_601), 60, &unlimited_guard());
    assert_eq!((result.work.groups_counted, result.matched, result.has_more), (0, 4_000, false));
    assert_eq!(result.patterns.len(), 1, "their shapes are joined");
    let guard = build_guard(1 << 30, 400_000);
    assert_eq!(find_patterns(&snapshot, "*", seconds(0, 3_601), 60, &guard).cut_short, Some(CutShort::Memory));
    assert!(guard.reserve(400_000).is_ok());
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn no_row_group_is_read_for_counts_after_a_seal_or_a_merge() {
        let (store, in_memory) = hour(&FaultyDisk::new(1));
        for state in ["sealed", "merged"] {
            for query in &FILTERS[..6] {
                let run_query = |snapshot| find_patterns(snapshot, query, seconds(0, 3_600), 60, &unlimited_guard());
                let snapshot = store.snapshot(TENANT);
                let result = run_query(&snapshot);
                assert_eq!(shown(&result), shown(&run_query(&in_memory)), "{state}: {query}");
                assert_eq!((result.work.groups_opened, result.work.groups_counted), (0, 160), "{state}: {query}");
                assert_eq!(result.scanned, 10_240);
            }
            assert!(state == "merged" || merge_all(&store) > 0);
        }
    }

    #[test]
    #[ignore = "suite properties"]
    fn a_damaged_summary_is_reported_and_rebuilt_and_no_result_is_wrong() {
        let whole = FaultyDisk::new(1);
        let sent = SentRequest {
            records: 1_024,
            seconds: 120,
            overlap: 0,
            is_broken: true,
            is_sealed: true,
            has_deleted: false,
        };
        let (_, in_memory) = stores(&whole, &[sent], 1);
        let run_query = |snapshot: &Snapshot| find_patterns(snapshot, "*", seconds(0, 120), 60, &unlimited_guard());
        let want = shown(&run_query(&in_memory));
        let file = index_files(&whole).remove(0);
        let mut read_instead = 0;
        for offset in (0..whole.bytes(&file).len() as u64).step_by(97) {
            let disk = whole.copy();
            disk.flip(&file, offset, 3);
            let store = open(&disk);
            let result = run_query(&store.snapshot(TENANT));
            assert!(shown(&result) == want || result.cut_short == Some(CutShort::Damaged), "byte {offset}");
            if result.cut_short.is_none() && result.work.groups_opened > 0 {
                read_instead += 1;
                assert_eq!(store.parts().damaged_indexes().len(), 1, "byte {offset}");
                drop(store);
                let shared: Arc<dyn Disk> = Arc::new(disk.clone());
                let check = RecordStore::check(Signal::Logs, &shared, Path::new(DIR)).unwrap().unwrap();
                assert_eq!(check.damaged.len(), 1, "byte {offset}");
                RecordStore::rebuild_indexes(Signal::Logs, &shared, Path::new(DIR)).unwrap();
                let result = run_query(&open(&disk).snapshot(TENANT));
                assert_eq!((shown(&result), result.work.groups_opened), (want.clone(), 0), "byte {offset}");
            }
        }
        assert!(read_instead > 3, "{read_instead}");
    }

    #[test]
    #[ignore = "suite properties"]
    fn the_samples_of_a_rare_message_are_found_without_searching_all_records() {
        const RECORDS: i64 = 330_000;
        let of = |service: &str| {
            Arc::new(Stream { resource: vec![("service.name".into(), text(service))], ..Stream::default() })
        };
        let at = |time: i64, mut record: Record| {
            record.position.time = Timestamp(START + time);
            record
        };
        let busy = Record { stream: of("busy"), ..record("ok") };
        let quiet = of("quiet");
        let store = RecordStore::new(Signal::Logs);
        let calm: Vec<Record> =
            (0..RECORDS).map(|number| at(number * 3_600 * SECOND / RECORDS, busy.clone())).collect();
        let error = Record { stream: quiet, severity: Severity(17), ..record("disk 1 is full") };
        let errors: Vec<Record> = (0..40).map(|number| at((2_400 + number * 30) * SECOND, error.clone())).collect();
        store.append(vec![new_logs(1, &calm, None), new_logs(2, &errors, None)]);
        let found = compute_findings(&store.snapshot(TENANT), seconds(0, 3_600));
        let [pattern] = found.patterns.as_slice() else { panic!("{:#?}", found.patterns) };
        assert_eq!((&*pattern.message, pattern.records), ("disk 1 is full", 40));
        assert_eq!(pattern.record.as_ref().map(|record| record.position.time), Some(errors[39].position.time));
        // Two passes count all records. Unbounded searches for samples would add four thirds of them.
        let searched = found.scanned - 2 * (RECORDS.cast_unsigned() + 40);
        assert!(searched < 250_000, "{searched}");
    }

    #[test]
    #[ignore = "suite properties"]
    fn findings_name_releases_and_new_errors_from_summaries_by_the_labels_of_services() {
        let (store, in_memory) = hour(&FaultyDisk::new(1));
        // Two hours make cells of a minute.
        let range = seconds(0, 7_100);
        let found = compute_findings(&store.snapshot(TENANT), range);
        let want = compute_findings(&in_memory, range);
        assert_eq!(exact(&(&found.patterns, &found.releases)), exact(&(want.patterns, want.releases)));
        let mut released: Vec<&str> = found.releases.iter().map(|release| &*release.service).collect();
        released.sort_unstable();
        assert_eq!(released, ["cart.admin", "cart.shop"]);
        let of_shop = found.patterns.iter().find(|pattern| &*pattern.service == "cart.shop").unwrap();
        assert_eq!((&*of_shop.pattern, of_shop.before), ("charge <_> failed", 0));
        // Both passes, except for the first piece: its first cell is not whole.
        assert!(found.work.groups_counted >= 2 * 152, "{:?}", found.work);
    }
}
