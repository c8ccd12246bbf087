//! A batch that is whole, in its segment, at its turn, and yet not the one that followed: two copies of a data
//! directory went different ways and were mixed.

use super::bodies::{body, kind};
use super::oracle::{Verdict, violation};
use super::run::settings;
use crate::format::BatchHeader;
use crate::{NewEntry, Position, ReadEntry, WalError};
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

const SEGMENT: &str = "data/logs-wal/0000000000000001.wal";

/// A log whose entries are these, each in a batch of its own.
fn build_log(numbers: &[usize]) -> FaultyDisk {
    log_with_seed(numbers, 5)
}

fn log_with_seed(numbers: &[usize], salt_seed: u64) -> FaultyDisk {
    let disk = FaultyDisk::new(0);
    let mut opened = crate::open(Arc::new(disk.clone()), settings(), salt_seed).expect("a disk without faults");
    for number in numbers {
        let entry = NewEntry { kind: kind(*number), slices: vec![body(*number, 100)] };
        opened.wal.append(entry, Box::new(|_| {})).expect("a log without limits");
        opened.writer.step();
    }
    disk
}

fn read_salt(disk: &FaultyDisk) -> u64 {
    BatchHeader::decode(&disk.bytes(Path::new(SEGMENT))[4096..]).unwrap().salt
}

/// Puts the second batch of one copy into the place of the other's. What is read then must be one of the two histories,
/// and what is missing of it must be called lost.
pub(super) fn splice() -> Verdict {
    let first = build_log(&[1, 2, 3, 4]);
    let other = build_log(&[11, 12, 13, 14]);
    let path = Path::new(SEGMENT);
    let mut bytes = first.bytes(path);
    bytes[2 * 4096..3 * 4096].copy_from_slice(&other.bytes(path)[2 * 4096..3 * 4096]);
    first.put(path, &bytes);
    let opened = crate::open(Arc::new(first), settings(), 6).expect("a disk without faults");
    let mut reader = opened.wal.reader(Position(0));
    let mut found: Vec<ReadEntry> = Vec::new();
    let mut lost: Vec<Position> = Vec::new();
    loop {
        match reader.next() {
            Ok(Some(entry)) => found.push(entry),
            Ok(None) => break,
            Err(WalError::Lost { first, .. }) => lost.push(first),
            Err(error) => return violation(format!("a disk without faults gave {error}")),
        }
    }
    if found.iter().any(|entry| entry.body == body(12, 100)) {
        return violation("an entry of another history is served");
    }
    if lost != [Position(2)] || found.len() != 3 {
        return violation(format!("{} entries found, lost {lost:?}", found.len()));
    }
    Ok(())
}

#[test]
fn a_batch_that_continues_another_history_is_damage() {
    splice().unwrap();
}

/// The first batches of two logs agree in segment and position. The salt and the chain tell them apart.
#[test]
fn a_batch_that_another_log_has_left_on_the_disk_is_never_served() {
    let original = log_with_seed(&[1], 5);
    let other = log_with_seed(&[11], 6);
    let path = Path::new(SEGMENT);
    assert_ne!(read_salt(&original), read_salt(&other));
    let mut bytes = original.bytes(path);
    bytes[4096..2 * 4096].copy_from_slice(&other.bytes(path)[4096..2 * 4096]);
    original.put(path, &bytes);
    let opened = crate::open(Arc::new(original), settings(), 7).unwrap();
    assert!(opened.wal.reader(Position(0)).next().unwrap().is_none());
}

#[test]
fn the_length_of_a_torn_batch_is_reported() {
    let disk = build_log(&[1, 2]);
    let path = Path::new(SEGMENT);
    let mut bytes = disk.bytes(path);
    bytes[2 * 4096 + 100] ^= 1;
    disk.put(path, &bytes);
    let opened = crate::open(Arc::new(disk), settings(), 6).unwrap();
    assert!((100..4096).contains(&opened.recovery.torn_bytes), "{}", opened.recovery);
}
