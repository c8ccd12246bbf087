use super::{Attempts, PositionFile, RememberedPositions, decode, encode};
use crate::limits::ATTEMPTS_KEPT_MAX;
use basics::Disk;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};

const DIR: &str = "log";
/// A slot is written, and its header and state are read back.
const CALLS_BEFORE_SYNC: usize = 3;
const FILE: &str = "log/position";

fn kept_from(position: u64) -> RememberedPositions {
    RememberedPositions { kept_from: position, ..RememberedPositions::NOTHING }
}

fn open(disk: &FaultyDisk) -> (PositionFile, Option<RememberedPositions>) {
    disk.create_dir_all(Path::new(DIR)).unwrap();
    disk.sync_dir(Path::new("")).unwrap();
    PositionFile::open(Arc::new(disk.clone()), Path::new(DIR)).unwrap()
}

/// The bytes of docs/formats/wal.md, spelled out.
#[test]
fn the_state_is_laid_out_as_drawn() {
    let mut remembered = kept_from(0x0102);
    remembered.attempts[1] = Attempts { segment_id: 0x0304, count: 2 };
    let mut want = b"\x02\x01\0\0\0\0\0\0".to_vec();
    want.extend([0; 12]);
    want.extend(b"\x04\x03\0\0\0\0\0\0\x02\0\0\0");
    want.resize(104, 0);
    assert_eq!(encode(remembered), want);
    assert_eq!(decode(&want), Some(remembered));
}

#[test]
fn a_missing_a_short_and_a_damaged_file_are_no_position() {
    let disk = FaultyDisk::new(0);
    assert_eq!(open(&disk).1, None);
    for bytes in [vec![], vec![1; 100], vec![0; 8192]] {
        disk.put(Path::new(FILE), &bytes);
        assert_eq!(open(&disk).1, None);
    }
}

#[test]
fn either_slot_alone_is_enough() {
    let disk = FaultyDisk::new(0);
    let (mut position, _) = open(&disk);
    for kept in 2..6 {
        position.write(kept_from(kept)).unwrap();
        for offset in [0, 4096] {
            let copy = disk.copy();
            copy.flip(Path::new(FILE), offset + 20, 3);
            assert_eq!(open(&copy).1, Some(kept_from(kept)));
        }
    }
}

/// The file is overwritten in place, because trimming must still work on a full disk.
#[test]
fn the_file_is_created_once_and_overwritten_from_then_on() {
    let disk = FaultyDisk::new(0);
    let (mut position, _) = open(&disk);
    position.write(kept_from(2)).unwrap();
    disk.set_capacity(Some(8192));
    for kept in 3..10 {
        position.write(kept_from(kept)).unwrap();
    }
    assert_eq!(disk.bytes(Path::new(FILE)).len(), 8192);
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(open(&disk).1, Some(kept_from(9)));
}

/// After a failed sync nothing that this file says later may be believed, so another one takes its place.
#[test]
fn after_a_failed_sync_the_file_is_replaced() {
    let disk = FaultyDisk::new(0);
    let (mut position, _) = open(&disk);
    position.write(kept_from(2)).unwrap();
    disk.fail_at(disk.call_count() + CALLS_BEFORE_SYNC, Fault::LyingSync);
    assert!(position.write(kept_from(3)).is_err());
    assert_eq!(position.remembered(), kept_from(2));
    position.write(kept_from(4)).unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(open(&disk).1, Some(kept_from(4)));
}

/// What an earlier process wrote may not be durable, and its file may not be fit for anything.
#[test]
fn a_start_makes_what_it_found_durable_in_a_new_file() {
    let disk = FaultyDisk::new(0);
    let (mut position, _) = open(&disk);
    position.write(kept_from(2)).unwrap();
    disk.fail_at(disk.call_count() + CALLS_BEFORE_SYNC, Fault::LyingSync);
    assert!(position.write(kept_from(3)).is_err());
    disk.start_again();
    let (mut position, found) = open(&disk);
    assert_eq!(found, Some(kept_from(3)), "the system's memory has it");
    let copy = disk.copy();
    copy.cut_power(UnsyncedFate::Lost);
    assert_eq!(open(&copy).1, Some(kept_from(3)));
    position.write(kept_from(4)).unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(open(&disk).1, Some(kept_from(4)));
}

#[test]
fn a_start_on_a_full_disk_makes_do_with_the_old_file() {
    let disk = FaultyDisk::new(0);
    let (mut position, _) = open(&disk);
    position.write(kept_from(2)).unwrap();
    disk.fail_at(disk.call_count() + CALLS_BEFORE_SYNC, Fault::StopBefore);
    assert!(position.write(kept_from(3)).is_err());
    disk.start_again();
    disk.set_capacity(Some(8192));
    let (mut position, found) = open(&disk);
    assert_eq!(found, Some(kept_from(3)));
    position.write(kept_from(4)).unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(open(&disk).1, Some(kept_from(4)));
}

fn is_given_up(remembered: &RememberedPositions, segment_id: u64) -> bool {
    remembered.attempts_at(segment_id).is_some_and(Attempts::is_given_up)
}

#[test]
fn three_attempts_at_a_segment_are_made_and_then_it_is_passed_over_for_good() {
    let mut remembered = RememberedPositions::NOTHING.panicked_in(3);
    for _ in 0..3 {
        assert!(!is_given_up(&remembered, 2));
        remembered = remembered.panicked_in(2);
    }
    let remembered = remembered.replay_ended();
    assert!(is_given_up(&remembered, 2));
    let kept: Vec<u64> = remembered.attempts.iter().map(|kept| kept.segment_id).filter(|id| *id > 0).collect();
    assert_eq!(kept, [2]);
}

#[test]
fn a_replay_that_ended_leaves_no_trace() {
    assert_eq!(RememberedPositions::NOTHING.panicked_in(1).panicked_in(1).replay_ended(), RememberedPositions::NOTHING);
}

#[test]
fn of_too_many_troubled_segments_the_oldest_is_tried_again() {
    let count = ATTEMPTS_KEPT_MAX as u64 + 1;
    let remembered =
        (1..=count).flat_map(|id| [id; 3]).fold(RememberedPositions::NOTHING, RememberedPositions::panicked_in);
    assert!(is_given_up(&remembered, count) && is_given_up(&remembered, 2));
    assert!(!is_given_up(&remembered, 1));
}

#[test]
fn the_position_of_another_version_stops_the_start_and_is_left_as_it_is() {
    let disk = FaultyDisk::new(0);
    let mut slot = b"ORWALPOS\x01".to_vec();
    slot.resize(4096, 0);
    disk.put(Path::new(FILE), &slot.repeat(2));
    let error = PositionFile::open(Arc::new(disk.clone()), Path::new(DIR)).err().unwrap();
    assert!(error.to_string().starts_with("log/position has format 1 but"), "{error}");
    assert_eq!(disk.bytes(Path::new(FILE)), slot.repeat(2));
}
