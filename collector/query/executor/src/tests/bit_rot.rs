//! Bit rot in each file of a store. Whatever is damaged, a result is either correct, or marked incomplete and holds only correct records.
//!
//! A store has a part that is damaged, and other records in another part or in memory. The queries read every column
//! and every section of the index.

mod probes;

use probes::{Probe, ProbeResult, all_probes};
use query_testkit::{NOW, TENANT};

use crate::CutShort;
use basics::{Disk, Timestamp, error_chain};
use model::{Record, Severity, SpanId, Stream, TraceId, Value};
use record_store::{NewRecords, PartId, PartSettings, RecordStore};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use testkit::decoded_records::to_log_batch;
use testkit::faulty_disk::{Chance, FaultyDisk, UnsyncedFate};

const DIR: &str = "/data/logs";

/// A store on a disk, and what it answers when it is whole.
struct Whole {
    disk: FaultyDisk,
    settings: PartSettings,
    /// Records that a replay would bring back into memory.
    in_head: Vec<Record>,
    /// The part that is damaged.
    part: PartId,
    probes: Vec<Probe>,
    whole: Vec<ProbeResult>,
    /// The results without the records of that part.
    rest: Vec<ProbeResult>,
}

/// Where the records are that are not damaged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Location {
    Part,
    Head,
}

/// What came of the damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    /// Some answer told of it, and the part was put aside.
    Told,
    /// No result was touched, but a check of the store finds it.
    FoundByCheck,
    /// The store does not open, and the error says why.
    Refused,
    /// The damaged bytes are never read.
    Unread,
}

/// How often each came.
#[derive(Debug, Default, PartialEq, Eq)]
struct Tally {
    told: u32,
    found_by_check: u32,
    refused: u32,
    unread: u32,
}

impl Tally {
    fn count(&mut self, outcome: Outcome) {
        *match outcome {
            Outcome::Told => &mut self.told,
            Outcome::FoundByCheck => &mut self.found_by_check,
            Outcome::Refused => &mut self.refused,
            Outcome::Unread => &mut self.unread,
        } += 1;
    }
}

/// Records with something in every column. Only the numbers differ.
fn records(count: i64) -> Vec<Record> {
    let streams = ["shop", "cart", "pay"].map(|service| {
        let text = |text: &str| Value::Str(text.into());
        let resource = vec![("service.name".into(), text(service)), ("host".into(), text("node-7"))];
        Arc::new(Stream { resource, scope_name: "app.logger".into(), ..Stream::default() })
    });
    let at = |number: i64, of: i64| usize::try_from(number % of).unwrap();
    let byte = |number: i64| u8::try_from(number % 200).unwrap() + 1;
    (0..count)
        .map(|number| {
            let body = match number % 5 {
                0 => format!("request {number} to /api/v1/carts took {} ms", number * 7 % 90),
                1 => format!("timeout after {number} ms on node-{}", number % 7),
                2 => format!(r#"{{"level":"warn","took":{number},"user":"u{}"}}"#, number % 11),
                3 => "disk full".to_owned(),
                _ => format!("user_id={} signed in", number % 13),
            };
            let string = |text: String| Value::Str(text.into());
            let mut attributes: model::Attributes = vec![
                ("user".into(), string(format!("user {}", number % 3))),
                ("took".into(), Value::Int(number)),
                ("share".into(), Value::Double(0.5)),
                ("done".into(), Value::Bool(number % 2 == 0)),
            ];
            if number == count / 2 {
                attributes.push(("rare".into(), Value::Array(vec![Value::Int(1), string("x".to_owned())])));
            }
            Record {
                position: model::RecordPosition {
                    time: Timestamp(NOW.0 + number * 1_000),
                    sequence: 0,
                    collector: model::CollectorId(0),
                },
                observed: Timestamp(NOW.0 + number * 1_000 + 7),
                severity: Severity([9, 17, 13][at(number, 3)]),
                severity_text: ["INFO", "ERROR", "WARN"][at(number, 3)].into(),
                body: if number == 1 { Value::Int(5) } else { Value::Str(body.into()) },
                trace_id: TraceId::new([byte(number); 16]),
                span_id: SpanId::new([byte(number * 3); 8]),
                flags: 1,
                event_name: "step.done".into(),
                dropped_attributes: 2,
                attributes,
                stream: streams[at(number, 3)].clone(),
                span: None,
            }
        })
        .collect()
}

impl Whole {
    /// A part of all of these records but every fourth, which are in another part, or in memory.
    fn new(count: i64, group_records: usize, other_position: Location) -> Whole {
        let settings = PartSettings { group_records, ..PartSettings::SEALED };
        let disk = FaultyDisk::new(1);
        let (other, damaged): (Vec<_>, Vec<_>) =
            records(count).into_iter().enumerate().partition(|(number, _)| number % 4 == 0);
        let records = |of: Vec<(usize, Record)>| of.into_iter().map(|(_, record)| record).collect::<Vec<_>>();
        let other = records(other);
        let damaged = records(damaged);
        let store =
            RecordStore::open_with(model::Signal::Logs, Arc::new(disk.clone()), Path::new(DIR), settings).unwrap();
        let mut sealed = vec![&damaged];
        if other_position == Location::Part {
            sealed.push(&other);
        }
        for records in sealed {
            append(&store, records);
            assert!(store.freeze());
            store.seal().unwrap();
        }
        let parts = store.snapshot(TENANT).parts().iter().map(|part| part.id()).collect::<Vec<_>>();
        let part = parts.into_iter().min().expect("there is a part");
        // The mark behind the last commit has reached the disk, as it has a moment later.
        drop(store);
        disk.cut_power(UnsyncedFate::Kept);
        let in_head = if other_position == Location::Head { other } else { Vec::new() };
        let probes = all_probes();
        let whole = Vec::new();
        let rest = Vec::new();
        let mut made = Whole { disk, settings, in_head, part, probes, whole, rest };
        made.whole = made.results(&made.disk.copy());
        let without = made.disk.copy();
        without.flip(&made.file("records.parquet"), 8, 1);
        drop(made.results(&without));
        assert_eq!(made.open(&without).unwrap().part_stats().quarantined, 1);
        made.rest = made.results(&without);
        assert!(made.whole.iter().all(|result| result.cut_short.is_none()));
        assert!(made.rest.iter().all(|result| result.cut_short == Some(CutShort::Damaged)));
        made
    }

    fn open(&self, disk: &FaultyDisk) -> Result<RecordStore, record_store::StoreError> {
        let store = RecordStore::open_with(model::Signal::Logs, Arc::new(disk.clone()), Path::new(DIR), self.settings)?;
        append(&store, &self.in_head);
        Ok(store)
    }

    /// Every result; what is found damaged is put aside afterwards.
    fn results(&self, disk: &FaultyDisk) -> Vec<ProbeResult> {
        let store = self.open(disk).unwrap();
        let results = self.probes.iter().map(|probe| probe.run(&store)).collect();
        for part in store.parts().quarantine_damaged() {
            part.unwrap();
        }
        results
    }

    /// The files that belong to the damaged part, and the manifest.
    fn file(&self, name: &str) -> PathBuf {
        self.disk
            .paths()
            .into_iter()
            .find(|path| path.ends_with(name) && (name == "manifest" || is_of(path, self.part)))
            .unwrap_or_else(|| panic!("there is no {name}"))
    }

    /// Damages one bit, asks, and judges what was answered. All records are asked for unless other queries, `more` of
    /// them, have shown the damage already; in turn also then.
    #[track_caller]
    fn evaluate(&self, path: &Path, offset: u64, bit: u32, more: usize) -> Outcome {
        let what = || format!("{} byte {offset} bit {bit}", path.display());
        let disk = self.disk.copy();
        disk.flip(path, offset, bit);
        let store = match self.open(&disk) {
            Ok(store) => store,
            Err(error) => {
                let text = error_chain(&error);
                assert!(path.ends_with("manifest") && text.contains("/data/logs/manifest"), "{}: {text}", what());
                return Outcome::Refused;
            }
        };
        let turn = usize::try_from(offset).unwrap() + usize::try_from(bit).unwrap();
        let chosen =
            (0..=more).map(|number| if number == 0 { 0 } else { 1 + (turn + number) % (self.probes.len() - 1) });
        let chosen: Vec<usize> = chosen.collect();
        let mut is_told = false;
        // Queries that need less of the part run first: what one query reads, the next one may find in memory.
        for number in chosen.iter().rev() {
            if is_told && *number == 0 && !turn.is_multiple_of(4) {
                continue;
            }
            let result = self.probes[*number].run(&store);
            let whole = &self.whole[*number];
            let rest = &self.rest[*number];
            let verdict = result.evaluated(whole, rest);
            assert!(verdict.is_ok(), "{}, {}: {}", what(), self.probes[*number].text, verdict.unwrap_err());
            is_told |= result.cut_short.is_some();
        }
        if is_told {
            let aside: Vec<(PartId, String)> =
                store.parts().quarantine_damaged().into_iter().map(|part| part.unwrap()).collect();
            let name = path.file_name().unwrap().to_str().unwrap();
            assert!(aside.len() == 1 && aside[0].0 == self.part, "{}: {aside:?}", what());
            assert!(aside[0].1.contains(name), "{}: {aside:?} does not name the file", what());
            // All of it, and in turn the other queries.
            for number in chosen.into_iter().take(1 + usize::from(turn.is_multiple_of(8)) * more) {
                let result = self.probes[number].run(&store);
                assert_eq!(result, self.rest[number], "{}, {}, put aside", what(), self.probes[number].text);
            }
            assert_eq!(store.part_stats().quarantined, 1);
            return Outcome::Told;
        }
        assert_eq!(store.part_stats().quarantined, 0, "{}", what());
        drop(store);
        if path.ends_with("manifest") {
            return Outcome::Unread;
        }
        let found = RecordStore::check(model::Signal::Logs, &(Arc::new(disk) as Arc<dyn Disk>), Path::new(DIR))
            .unwrap()
            .unwrap();
        match found.damaged.as_slice() {
            [] => Outcome::Unread,
            [(part, _)] if *part == self.part => Outcome::FoundByCheck,
            others => panic!("{}: {others:?}", what()),
        }
    }
}

fn is_of(path: &Path, part: PartId) -> bool {
    path.parent().and_then(Path::file_name).is_some_and(|name| name.to_string_lossy() == format!("{:016x}", part.0))
}

/// Adds a request behind all that the store has.
fn append(store: &RecordStore, records: &[Record]) {
    let tenant = TENANT;
    let position = store.sealed().max(1);
    let received = NOW;
    let batch = to_log_batch(records);
    store.append(vec![NewRecords { tenant, position, received, batch, ordinals: None, reservation: None }]);
}

/// Where a file of many zeroes says something, and some places among the zeroes.
fn told_positions(bytes: &[u8]) -> Vec<u64> {
    (0_u64..).zip(bytes).filter(|(at, byte)| **byte != 0 || at.is_multiple_of(64)).map(|(at, _)| at).collect()
}

mod suite_properties {
    use super::*;

    /// Every byte of the part in turn.
    #[test]
    #[ignore = "suite properties"]
    fn every_byte_of_a_small_part_may_change_and_no_result_is_wrong() {
        let whole = Whole::new(12, 7, Location::Head);
        let mut tallies = Vec::new();
        for name in ["records.parquet", "index"] {
            let path = whole.file(name);
            let mut tally = Tally::default();
            for offset in 0..whole.disk.bytes(&path).len() as u64 {
                tally.count(whole.evaluate(&path, offset, u32::try_from(offset * 5 % 8).unwrap(), 1));
            }
            println!("{name}: {tally:?}");
            tallies.push(tally);
        }
        let [records, index] = &tallies[..] else { panic!("two files") };
        assert_eq!((records.unread, records.refused), (4, 0), "the first four bytes say nothing: {records:?}");
        // Columns for other readers say again what the index says.
        assert!(records.told > 2_000 && records.told > 5 * records.found_by_check, "{records:?}");
        assert_eq!((index.unread, index.refused), (0, 0), "{index:?}");
        // A bloom that cannot be read decides nothing; the records are read in its place.
        assert!(index.told > 100, "{index:?}");
    }

    /// Every byte of the manifest in turn that is not one of many zeroes.
    #[test]
    #[ignore = "suite properties"]
    fn every_byte_of_a_small_manifest_may_change_and_no_result_is_wrong() {
        let whole = Whole::new(12, 7, Location::Head);
        let path = whole.file("manifest");
        let mut tally = Tally::default();
        for offset in told_positions(&whole.disk.bytes(&path)) {
            tally.count(whole.evaluate(&path, offset, u32::try_from(offset * 5 % 8).unwrap(), 1));
        }
        println!("manifest: {tally:?}");
        assert_eq!((tally.told, tally.found_by_check), (0, 0), "{tally:?}");
        assert!(tally.refused == 0 && tally.unread > 60, "the other copy is read: {tally:?}");
    }

    /// 1,000 bits by lot, of each kind of file, in larger ones.
    #[test]
    #[ignore = "suite properties"]
    fn a_thousand_bits_of_each_file_may_change_and_no_result_is_wrong() {
        let whole = Whole::new(400, 100, Location::Part);
        let mut chance = Chance::new(11);
        for name in ["records.parquet", "index", "manifest"] {
            let path = whole.file(name);
            let bytes = whole.disk.bytes(&path);
            let positions = if name == "manifest" { told_positions(&bytes) } else { (0..bytes.len() as u64).collect() };
            let mut tally = Tally::default();
            for _ in 0..1_000 {
                let offset = positions[chance.index(positions.len())];
                let bit = u32::try_from(chance.index(8)).unwrap();
                tally.count(whole.evaluate(&path, offset, bit, 1));
            }
            println!("{name} of {} bytes: {tally:?}", bytes.len());
            match name {
                "records.parquet" => assert!(tally.told > 900 && tally.unread <= 2, "{tally:?}"),
                "index" => assert!(tally.told > 0 && tally.told + tally.found_by_check == 1_000, "{tally:?}"),
                _ => assert!(tally.unread == 1_000, "{tally:?}"),
            }
        }
    }
}
