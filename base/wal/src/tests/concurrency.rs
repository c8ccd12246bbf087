//! Real threads: appenders, a reader, a trimmer, the writer and the preparer, with a close in the middle.

use super::bodies::{body, body_number, kind};
use super::run::settings;
use crate::{NewEntry, OpenedLog, Position, Wal, WalError, WalSettings};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::thread;
use testkit::eventually;
use testkit::faulty_disk::{FaultyDisk, UnsyncedFate};

const APPENDERS: usize = 8;

fn settings_of_threads() -> WalSettings {
    let segment_bytes = 256 * 1024;
    WalSettings { segment_bytes, budget_bytes: 256 * segment_bytes, ..settings() }
}

/// Waits for the response to one entry.
#[derive(Default)]
struct ResponseWaiter {
    completion: Mutex<Option<Result<Position, WalError>>>,
    bell: Condvar,
}

impl ResponseWaiter {
    fn wait(&self) -> Result<Position, WalError> {
        let response = self.completion.lock().unwrap();
        self.bell.wait_while(response, |response| response.is_none()).unwrap().take().unwrap()
    }
}

/// Appends one entry and waits for its response. `answers` counts answers.
fn append(wal: &Wal, number: usize, responses: &AtomicUsize) -> Result<Position, WalError> {
    let told = Arc::new(ResponseWaiter::default());
    let teller = told.clone();
    let entry = NewEntry { kind: kind(number), slices: vec![body(number, 20 + number * 37 % 3_000)] };
    wal.append(
        entry,
        Box::new(move |result| {
            assert!(teller.completion.lock().unwrap().replace(result).is_none(), "one answer each");
            teller.bell.notify_one();
        }),
    )?;
    let response = told.wait();
    responses.fetch_add(1, Ordering::AcqRel);
    response
}

/// Runs the two threads of a log beside `work`, closes it, and sees both end.
fn beside_the_threads(disk: &FaultyDisk, work: impl FnOnce(&Wal)) {
    let OpenedLog { wal, writer, preparer, .. } =
        crate::open(Arc::new(disk.clone()), settings_of_threads(), 3).unwrap();
    thread::scope(|scope| {
        let writing = scope.spawn(move || writer.run());
        let preparing = scope.spawn(move || preparer.run());
        work(&wal);
        wal.close();
        writing.join().unwrap();
        preparing.join().unwrap();
    });
}

fn read_all(disk: &FaultyDisk) -> BTreeMap<u64, usize> {
    disk.cut_power(UnsyncedFate::Lost);
    let opened = crate::open(Arc::new(disk.clone()), settings_of_threads(), 4).unwrap();
    let mut reader = opened.wal.reader(Position(0));
    let mut found = BTreeMap::new();
    while let Some(entry) = reader.next().unwrap() {
        let number = body_number(&entry.body).unwrap();
        assert_eq!(entry.body, body(number, entry.body.len()));
        found.insert(entry.position.0, number);
    }
    found
}

#[test]
fn many_appenders_a_reader_and_a_trimmer_get_along() {
    const EACH: usize = 400;
    let disk = FaultyDisk::new(0);
    let responses = AtomicUsize::new(0);
    let forgotten = AtomicU64::new(1);
    let acknowledged = Mutex::new(BTreeMap::new());
    beside_the_threads(&disk, |wal| {
        thread::scope(|scope| {
            for appender in 0..APPENDERS {
                let responses = &responses;
                let acknowledged = &acknowledged;
                scope.spawn(move || {
                    let mut last = Position(0);
                    for number in (0..EACH).map(|index| appender * EACH + index) {
                        let position = append(wal, number, responses).unwrap();
                        assert!(position > last, "the answers of one appender come in its order");
                        last = position;
                        acknowledged.lock().unwrap().insert(position.0, number);
                    }
                });
            }
            let responses = &responses;
            let forgotten = &forgotten;
            scope.spawn(move || {
                while responses.load(Ordering::Acquire) < APPENDERS * EACH {
                    let from = Position(forgotten.load(Ordering::Acquire));
                    let mut reader = wal.reader(from);
                    let mut last = 0;
                    while let Some(entry) = reader.next().unwrap() {
                        assert!(last == 0 || entry.position.0 == last + 1);
                        last = entry.position.0;
                    }
                    let before = last.saturating_sub(200);
                    wal.trim(Position(before)).unwrap();
                    forgotten.fetch_max(before, Ordering::AcqRel);
                }
            });
        });
    });
    let acknowledged = acknowledged.into_inner().unwrap();
    assert_eq!(acknowledged.len(), APPENDERS * EACH);
    let found = read_all(&disk);
    let forgotten = forgotten.into_inner();
    assert!(forgotten > 1_000, "{forgotten}");
    for (position, number) in acknowledged.range(forgotten..) {
        assert_eq!(found.get(position), Some(number));
    }
    assert!(found.keys().all(|position| *position >= forgotten));
}

#[test]
fn entries_are_answered_when_the_senders_of_a_burst_do_not_return() {
    const BURST: usize = 4 * crate::limits::GATHER_SENDERS_MIN;
    let disk = FaultyDisk::new(0);
    let OpenedLog { wal, writer, .. } = crate::open(Arc::new(disk.clone()), settings_of_threads(), 3).unwrap();
    for number in 0..BURST {
        wal.append(NewEntry { kind: kind(number), slices: vec![body(number, 100)] }, Box::new(drop)).unwrap();
    }
    thread::scope(|scope| {
        scope.spawn(move || writer.run());
        for number in BURST..BURST + 3 {
            append(&wal, number, &AtomicUsize::new(0)).unwrap();
        }
        wal.close();
    });
    assert!(read_all(&disk).into_values().eq(0..BURST + 3));
}

#[test]
fn a_log_that_is_closed_half_way_answers_everybody() {
    let disk = FaultyDisk::new(0);
    let responses = AtomicUsize::new(0);
    let closed = AtomicUsize::new(0);
    let acknowledged = Mutex::new(BTreeMap::new());
    beside_the_threads(&disk, |wal| {
        thread::scope(|scope| {
            for appender in 0..APPENDERS {
                let responses = &responses;
                let closed = &closed;
                let acknowledged = &acknowledged;
                scope.spawn(move || {
                    for number in (0..).map(|index| appender + index * APPENDERS) {
                        match append(wal, number, responses) {
                            Ok(position) => {
                                acknowledged.lock().unwrap().insert(position.0, number);
                            }
                            Err(WalError::Closed) => break,
                            Err(error) => panic!("{error}"),
                        }
                    }
                    closed.fetch_add(1, Ordering::AcqRel);
                });
            }
            eventually("500 entries are answered", || responses.load(Ordering::Acquire) >= 500);
            wal.close();
        });
    });
    assert_eq!(closed.into_inner(), APPENDERS);
    assert_eq!(read_all(&disk), acknowledged.into_inner().unwrap(), "all that was answered, and nothing else");
}

#[test]
fn a_copy_beside_appenders_has_all_that_was_acknowledged_before_it_and_no_gap() {
    let faulty = FaultyDisk::new(0);
    let disk: Arc<dyn basics::Disk> = Arc::new(faulty.clone());
    let responses = AtomicUsize::new(0);
    beside_the_threads(&faulty, |wal| {
        for round in 0..8 {
            // Trimmed files are reused during the copy.
            let before = responses.load(Ordering::Acquire) as u64;
            wal.trim(Position(before.saturating_sub(100))).unwrap();
            let dir = std::path::PathBuf::from(format!("/copy-{round}"));
            thread::scope(|scope| {
                scope.spawn(|| (0..150).try_for_each(|number| append(wal, number, &responses).map(drop)).unwrap());
                crate::copy(&disk, &settings().dir, &dir).unwrap();
            });
            let opened = crate::open(disk.clone(), WalSettings { dir, ..settings_of_threads() }, 4).unwrap();
            assert_eq!(
                (opened.recovery.lost.len(), opened.recovery.damaged_files.len()),
                (0, 0),
                "{}",
                opened.recovery
            );
            let mut reader = opened.wal.reader(Position(0));
            let mut next = before.saturating_sub(100).max(1);
            while let Some(entry) = reader.next().unwrap() {
                assert_eq!(entry.position.0, next);
                next += 1;
            }
            assert!(next > before, "the copy ends before {next}, and {before} was acknowledged");
        }
    });
}
