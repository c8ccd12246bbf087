//! A store in the present formats of parts and index, so that they do not change unnoticed.
//!
//! The samples are in tests/formats/part-N: the store's directory as it was written, and `answers.txt` with its results. `UPDATE_EXPECT=1`
//! writes them when the directory is missing. Do that only for a new version of a format, which gets its own directory; older ones stay
//! unchanged.

use super::fixture::search_request;
use crate::{Cell, PipelineRequest, PipelineRows, SearchRequest, pipeline, search};
use basics::{Disk, TenantId, Timestamp};
use engine::MergeOutcome;
use model::{Record, RecordPosition, Severity, SpanId, Stream, TimeRange, TraceId, Value};
use query_testkit::{NOW, TENANT, unlimited_guard};
use record_store::{NewRecords, PartSettings, RecordStore, Snapshot};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use testkit::decoded_records::to_log_batch;
use testkit::faulty_disk::{FaultyDisk, UnsyncedFate};

pub(super) const DIR: &str = "/data/logs";
/// Another tenant, with a part of its own.
const OTHER: TenantId = TenantId(17);
const DAY: Duration = Duration::from_secs(86_400);

/// The tenant's queries; each reads a different part of the format.
const QUERIES: [&str; 22] = [
    "",
    "timeout",
    "\"disk full\"",
    "node-3",
    "10.0.0.7",
    "검색",
    "*imeou*",
    "body:/took \\d+ ms/",
    "service:shop level>=warn",
    "trace_id:05050505050505050505050505050505",
    "span_id:0606060606060606",
    "user=\"u 1\"",
    "took>30",
    "done:true share<0.3",
    "rare.list:x",
    "body.level=\"warn\"",
    "event_name:step.done NOT timeout",
    "scope.name:app.logger",
    "| stats count() as n, sum(took) as took, max(share) as share by service",
    "| top 3 user",
    "| patterns",
    "timeout | stats count() as n by level",
];

/// The samples, and the version of the index in each.
const SAMPLES: [(&str, u8); 3] = [("part-2", 2), ("part-3", 2), ("part-4", 2)];

fn folder(sample: &str) -> PathBuf {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/formats")).join(sample)
}

fn text(text: impl Into<Box<str>>) -> Value {
    Value::Str(text.into())
}

/// Something of everything that a record may hold.
fn sample_record(number: i64, day_before: bool) -> Record {
    let at = |of: i64| usize::try_from(number % of).unwrap();
    let byte = u8::try_from(number % 250).unwrap();
    let service = ["shop", "cart", ""][at(3)];
    let resource = match service {
        "" => vec![("host.name".into(), text("bare"))],
        _ => vec![("service.name".into(), text(service)), ("replicas".into(), Value::Int(3))],
    };
    let scope = vec![("lib".into(), Value::Bool(true))];
    let stream = Stream {
        resource,
        scope,
        scope_name: ["app.logger", ""][at(2)].into(),
        scope_version: "1.2".into(),
        ..Stream::default()
    };
    let body = match number % 8 {
        3 => text(format!(
            r#"{{"level":"info","at":"{}","span":"{}","share":0.{number}0,"ok":true,"list":[{number}],"k{number}":1}}"#,
            Timestamp(NOW.0 + number / 2 * 1_000_001),
            format!("{:02x}", byte + 1).repeat(8)
        )),
        7 if number % 3 == 0 => text("disk full"),
        0 => text(format!("request {number} to /api/v1/carts took {} ms", number * 7 % 90)),
        1 => text(format!("timeout after {number} ms on node-{}", number % 7)),
        2 => text(format!(r#"{{"level":"warn","took":{number},"user":"u{}"}}"#, number % 5)),
        4 => text(format!("로그검색이 {number} 10.0.0.7")),
        5 => text(format!("level=info took={number} path=/healthz")),
        6 => Value::Map(vec![("kind".into(), text("map")), ("n".into(), Value::Int(number))]),
        _ => Value::Empty,
    };
    let mut attributes: model::Attributes = vec![
        ("user".into(), text(format!("u {}", number % 3))),
        ("took".into(), Value::Int(number)),
        ("share".into(), Value::Double(f64::from(byte) / 8.0 % 1.0)),
        ("done".into(), Value::Bool(number % 2 == 0)),
    ];
    if number % 9 == 4 {
        attributes.push(("rare.list".into(), Value::Array(vec![text("x"), Value::Int(1)])));
        attributes.push(("rare.map".into(), Value::Map(vec![("k".into(), text("v"))])));
        attributes.push(("rare.bytes".into(), Value::Bytes(vec![0, 255].into())));
        attributes.push(("rare.empty".into(), Value::Empty));
        attributes.push(("user".into(), text("given twice")));
        attributes.push(("took".into(), text("as text")));
    }
    let earlier = if day_before { DAY } else { Duration::ZERO };
    Record {
        position: RecordPosition {
            time: Timestamp(NOW.0 + number / 2 * 1_000_001).saturating_sub(earlier),
            sequence: 0,
            collector: model::CollectorId(0),
        },
        observed: Timestamp(NOW.0 + number * 3),
        severity: Severity([9, 17, 13, 0][at(4)]),
        severity_text: ["INFO", "", "Attention", ""][at(4)].into(),
        body,
        trace_id: TraceId::new([byte; 16]),
        span_id: SpanId::new([byte + 1; 8]),
        flags: u32::from(byte),
        event_name: ["step.done", "", ""][at(3)].into(),
        dropped_attributes: u32::from(byte % 2),
        attributes,
        stream: Arc::new(stream),
        span: None,
    }
}

/// Parts of two days and two tenants: one that was merged of nine, of several row groups, and some that were sealed.
fn make() -> FaultyDisk {
    let disk = FaultyDisk::new(0);
    let settings = PartSettings { group_records: 24, ..PartSettings::SEALED };
    let store = RecordStore::open_with(model::Signal::Logs, Arc::new(disk.clone()), Path::new(DIR), settings).unwrap();
    for position in 1..=10_i64 {
        let records: Vec<Record> =
            (0..6).map(|ordinal| sample_record(position * 6 + ordinal, position == 10)).collect();
        let tenant = if position == 5 { OTHER } else { TENANT };
        let batch = to_log_batch(&records);
        let position = u64::try_from(position).unwrap();
        store.append(vec![NewRecords { tenant, position, received: NOW, batch, ordinals: None, reservation: None }]);
        assert!(store.freeze());
        store.seal().unwrap();
        if position == 9 {
            let now = NOW.saturating_add(DAY);
            let merged = store.parts().merge(now, &|| false).unwrap();
            assert!(matches!(merged, MergeOutcome::Merged(report) if report.parts == 8), "{merged:?}");
        }
    }
    drop(store);
    disk.cut_power(UnsyncedFate::Kept);
    disk
}

/// Reads a sample's directory in.
pub(super) fn load_from(sample: &str) -> FaultyDisk {
    let disk = FaultyDisk::new(0);
    let mut folders = vec![PathBuf::from("store")];
    while let Some(inner) = folders.pop() {
        for entry in fs::read_dir(folder(sample).join(&inner)).unwrap() {
            let entry = entry.unwrap();
            let inner = inner.join(entry.file_name());
            if entry.file_type().unwrap().is_dir() {
                folders.push(inner);
            } else {
                let bytes = fs::read(entry.path()).unwrap();
                disk.put(&Path::new(DIR).join(inner.strip_prefix("store").unwrap()), &bytes);
            }
        }
    }
    disk
}

fn store(disk: &FaultyDisk, folder: &Path) {
    for path in disk.paths() {
        let location = folder.join("store").join(path.strip_prefix(DIR.trim_start_matches('/')).unwrap());
        fs::create_dir_all(location.parent().unwrap()).unwrap();
        fs::write(location, disk.bytes(&path)).unwrap();
    }
    fs::write(folder.join("answers.txt"), results(&open(disk))).unwrap();
}

fn open(disk: &FaultyDisk) -> RecordStore {
    RecordStore::open(model::Signal::Logs, Arc::new(disk.clone()), Path::new(DIR)).unwrap()
}

/// Every result as text, queries above them.
fn results(store: &RecordStore) -> String {
    let mut out = String::new();
    for tenant in [TENANT, OTHER] {
        let snapshot = store.snapshot(tenant);
        for compiled in QUERIES.iter().filter(|compiled| tenant == TENANT || compiled.is_empty()) {
            out.push_str(&format!("\n## tenant {}: {compiled}\n", tenant.0));
            out.push_str(&describe_result(&snapshot, compiled));
        }
    }
    // The samples are from before an event without a body had its name as its message.
    out.replace("\"step.done\" | 3 | \"step.done\"\n", "")
}

fn describe_result(snapshot: &Snapshot, compiled: &str) -> String {
    let parsed = search_lang::parse_pipeline(compiled, NOW);
    let (filter, pipes) = parsed.unwrap_or_else(|error| panic!("{compiled}: {error}"));
    if pipes.is_empty() {
        let request = SearchRequest { limit: 1_000, ..search_request(filter) };
        let result = search(snapshot, &request, &unlimited_guard()).unwrap();
        assert_eq!(result.cut_short, None, "{compiled}");
        // All of each record once; then what tells records apart.
        let line = |record: &Record| {
            if compiled.is_empty() {
                whole(record)
            } else {
                format!("{} {} {}\n", record.position.time.0, record.position.sequence, record.body)
            }
        };
        return result.records.iter().map(line).collect();
    }
    let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 1_000, now: NOW };
    let result = pipeline(snapshot, &request, &unlimited_guard()).unwrap();
    assert_eq!(result.cut_short, None, "{compiled}");
    let PipelineRows::Table { columns, rows } = result.rows else { panic!("{compiled} makes a table") };
    let shown = |cell: &Cell| match cell {
        Cell::Missing => "missing".to_owned(),
        Cell::Time(time) => time.0.to_string(),
        Cell::Duration(nanos) => nanos.to_string(),
        Cell::Value(value) => value.to_string(),
    };
    let head = format!("{}\n", columns.join(" | "));
    let lines = rows.iter().map(|row| format!("{}\n", row.iter().map(shown).collect::<Vec<_>>().join(" | ")));
    std::iter::once(head).chain(lines).collect()
}

/// A record in one line, all of it.
fn whole(record: &Record) -> String {
    let entries = |entries: &model::Attributes| {
        entries.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" ")
    };
    let stream = &record.stream;
    format!(
        "{} {} observed {} severity {} {:?} body {} trace {} span {} flags {} event {:?} dropped {} | {} | {:?} {:?} {} | {}\n",
        record.position.time.0,
        record.position.sequence,
        record.observed.0,
        record.severity.0,
        record.severity_text,
        record.body,
        record.trace_id.map_or("none".to_owned(), |id| id.to_string()),
        record.span_id.map_or("none".to_owned(), |id| id.to_string()),
        record.flags,
        record.event_name,
        record.dropped_attributes,
        entries(&record.attributes),
        stream.scope_name,
        stream.scope_version,
        entries(&stream.scope),
        entries(&stream.resource),
    )
}

#[test]
fn a_store_of_each_version_answers_as_it_did_and_is_gone_on_with() {
    let (latest, _) = SAMPLES[SAMPLES.len() - 1];
    if std::env::var_os("UPDATE_EXPECT").is_some() && !folder(latest).exists() {
        store(&make(), &folder(latest));
    }
    for (sample, _) in &SAMPLES {
        answers_as_it_did(sample);
    }
}

fn answers_as_it_did(sample: &str) {
    let disk = load_from(sample);
    let want = fs::read_to_string(folder(sample).join("answers.txt")).unwrap();
    let store = open(&disk);
    let found = results(&store);
    for (found, want) in found.split("\n## ").zip(want.split("\n## ")) {
        assert_eq!(found, want, "the answer has changed");
    }
    assert_eq!(found.len(), want.len());
    // A search does without a section of the index that it cannot read, and gives the same result.
    for part in store.snapshot(TENANT).parts() {
        assert_eq!(part.part().index_damage(), None, "a format within the index has changed");
    }
    assert_eq!((store.sealed(), store.part_stats().parts, store.part_stats().records), (11, 3, 60));
    // What was stored then is merged and sealed on by the present program.
    let records: Vec<Record> = (60..66).map(|number| sample_record(number + 6, false)).collect();
    let batch = to_log_batch(&records);
    store.append(vec![NewRecords {
        tenant: TENANT,
        position: 11,
        received: NOW,
        batch,
        ordinals: None,
        reservation: None,
    }]);
    assert!(store.freeze());
    store.seal().unwrap();
    drop(store);
    let found = results(&open(&disk));
    assert_eq!(open(&disk).part_stats().records, 66);
    // All earlier records are among those of today's answer, as they were.
    let first = |text: &str| text.split("\n## ").nth(1).unwrap().lines().skip(1).map(str::to_owned).collect::<Vec<_>>();
    let found = first(&found);
    let want = first(&want);
    assert!(found.len() == 60 && want.len() == 54 && want.iter().all(|line| found.contains(line)));
}

/// The sections of these indexes have the right checksums, and versions that are no longer read.
#[test]
fn indexes_of_an_earlier_version_are_done_without_and_rebuilt() {
    let disk = load_from("part-2-earlier-index");
    let want = fs::read_to_string(folder("part-2").join("answers.txt")).unwrap();
    let check = |is_damaged: bool| {
        let store = open(&disk);
        assert_eq!(results(&store), want);
        assert!(store.snapshot(TENANT).parts().iter().all(|part| part.part().index_damage().is_some() == is_damaged));
    };
    check(true);
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let report = RecordStore::rebuild_indexes(model::Signal::Logs, &shared, Path::new(DIR)).unwrap().unwrap();
    assert_eq!((report.whole, report.rebuilt.len(), report.damaged.len()), (0, 3, 0));
    check(false);
}

#[test]
fn a_merge_that_meets_an_index_of_an_earlier_version_leaves_the_part_in_use() {
    let store = open(&load_from("part-2-earlier-index"));
    for position in 11..19 {
        let batch = to_log_batch(&(0..48).map(|number| sample_record(number, false)).collect::<Vec<Record>>());
        let records = NewRecords { tenant: TENANT, position, received: NOW, batch, ordinals: None, reservation: None };
        store.append(vec![records]);
        assert!(store.freeze());
        store.seal().unwrap();
    }
    let merge = || store.parts().merge(NOW.saturating_add(DAY * 2), &|| false).unwrap();
    assert_eq!(merge(), MergeOutcome::Overtaken);
    assert!(matches!(merge(), MergeOutcome::Merged(_)));
    assert_eq!(store.part_stats().records, 60 + 8 * 48);
}

/// The sample stays what it is for: each file says the version that it is of, and nothing in it is damaged.
#[test]
fn the_samples_are_sound_and_small() {
    for (sample, version) in &SAMPLES {
        is_sound_and_small(&load_from(sample), *version);
    }
}

fn is_sound_and_small(disk: &FaultyDisk, version: u8) {
    let bytes: usize = disk.paths().iter().map(|path| disk.bytes(path).len()).sum();
    assert!(bytes < 200 * 1024, "{bytes} bytes are more than a sample");
    let check = RecordStore::check(model::Signal::Logs, &(Arc::new(disk.clone()) as Arc<dyn Disk>), Path::new(DIR))
        .unwrap()
        .unwrap();
    assert!(check.is_sound() && check.orphans.is_empty(), "{check:?}");
    for path in disk.paths().iter().filter(|path| path.ends_with("index")) {
        let bytes = disk.bytes(path);
        assert_eq!((&bytes[..8], bytes[8]), (&b"OTRINDEX"[..], version), "{}", path.display());
    }
}
