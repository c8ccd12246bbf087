//! Proofs of state files on a faulty disk. They are here because `basics` cannot use this crate.

use crate::faulty_disk::{Fault, FaultyDisk, UnsyncedFate};
use basics::{Disk, StateError, StateFile, StateFormat, StateLayout, sync_ancestors};
use std::path::Path;
use std::sync::Arc;

const SINGLE: StateFormat =
    StateFormat { magic: *b"ORPROOFS", version: 1, bytes_max: 20_000, layout: StateLayout::Single };
const MIRRORED: StateFormat = StateFormat { layout: StateLayout::Mirrored { spare_bytes: 100 }, ..SINGLE };
const STATES: u8 = 9;
const CUTS: [UnsyncedFate; 3] = [UnsyncedFate::Lost, UnsyncedFate::Kept, UnsyncedFate::ByLot];

fn path() -> &'static Path {
    Path::new("/data/store/state")
}

fn new_disk(seed: usize) -> FaultyDisk {
    let disk = FaultyDisk::new(seed as u64);
    let dir = path().parent().unwrap();
    disk.create_dir_all(dir).unwrap();
    sync_ancestors(&disk, dir).unwrap();
    disk
}

fn open(disk: &FaultyDisk) -> StateFile {
    let mut file = StateFile::new(Arc::new(disk.clone()), path().to_owned(), MIRRORED);
    basics::ignore_error(file.read(), "a file that cannot be read is replaced");
    file
}

/// The state with this number. Each spans several sectors, and some outgrow their slot.
fn state(number: u8) -> Vec<u8> {
    vec![number; if number % 4 == 3 { 9_000 } else { 3_000 + usize::from(number) }]
}

/// Writes states, with a restart in the middle, until `more` writes after the first fault. Returns those that may be found.
fn work(disk: &FaultyDisk, format: StateFormat, mut more: usize) -> Vec<u8> {
    let mut possible = vec![0];
    let mut file = open(disk);
    for number in 1..=STATES {
        if number == 5 {
            file = open(disk);
        }
        let (written, is_in_doubt) = match format.layout {
            StateLayout::Single => (format.write(disk, path(), &[&state(number)]), true),
            StateLayout::Mirrored { .. } => (file.write(&state(number)), file.is_in_doubt()),
        };
        match written {
            Ok(()) => possible = vec![number],
            Err(_) => possible.extend(is_in_doubt.then_some(number)),
        }
        if !disk.faults().is_empty() {
            let Some(fewer) = more.checked_sub(1) else { break };
            more = fewer;
        }
    }
    possible
}

#[track_caller]
fn check(disk: &FaultyDisk, format: StateFormat, possible: &[u8], case: &str) {
    disk.fail_no_more();
    let found = format.read(disk, path()).unwrap_or_else(|error| panic!("{case}: {error}"));
    let number = found.as_ref().map_or(0, |bytes| bytes[0]);
    assert!(possible.contains(&number), "{case}: found {number}, not one of {possible:?}");
    assert!(found.is_none_or(|bytes| bytes == state(number)), "{case}: the state is not whole");
}

/// Runs the workload once for each call and each of `faults` that can hit it.
fn for_each_fault(format: StateFormat, faults: &[Fault], more: usize, evaluate: impl Fn(FaultyDisk, Vec<u8>, &str)) {
    let quiet = new_disk(0);
    let first = quiet.call_count();
    work(&quiet, format, 0);
    for (call, kind) in quiet.calls().into_iter().enumerate().skip(first) {
        for fault in faults.iter().filter(|fault| fault.befalls(kind)) {
            let disk = new_disk(call);
            disk.fail_at(call, *fault);
            let possible = work(&disk, format, more);
            evaluate(disk, possible, &format!("{:?}: {fault:?} at call {call} ({kind:?})", format.layout));
        }
    }
}

#[test]
fn the_last_state_survives_every_call_going_wrong_and_a_power_cut() {
    let faults = [&Fault::OF_CALLS[..], &[Fault::StopBefore, Fault::StopAfter]].concat();
    for format in [SINGLE, MIRRORED] {
        for (unsynced, more) in CUTS.into_iter().flat_map(|unsynced| [(unsynced, 0), (unsynced, 1)]) {
            for_each_fault(format, &faults, more, |disk, possible, case| {
                disk.cut_power(unsynced);
                check(&disk, format, &possible, case);
            });
        }
    }
}

#[test]
fn the_last_state_survives_a_crash_and_then_a_power_cut_on_a_full_disk() {
    for (is_killed, later) in (0..20).flat_map(|later| [(true, later), (false, later)]) {
        for_each_fault(MIRRORED, &[Fault::StopAfter], 0, |disk, mut possible, case| {
            if is_killed {
                disk.start_again()
            } else {
                disk.cut_power(UnsyncedFate::ByLot)
            }
            disk.set_capacity(Some(0));
            let mut file = open(&disk);
            disk.fail_at(disk.call_count() + later, Fault::StopAfter);
            if file.write(&state(100)).is_ok() {
                possible.clear();
            }
            possible.push(100);
            disk.cut_power(UnsyncedFate::ByLot);
            check(&disk, MIRRORED, &possible, case);
        });
    }
}

#[test]
fn a_full_disk_takes_states_that_fit_and_keeps_the_spare_bytes_when_asked() {
    let disk = new_disk(1);
    open(&disk).write(b"first").unwrap();
    disk.set_capacity(Some(0));
    let mut file = open(&disk);
    file.write_keeping_spare(b"second").unwrap();
    assert!(file.write_keeping_spare(&[7; 4_000]).is_err() && !file.is_in_doubt());
    file.write(&[7; 4_000]).unwrap();
    assert_eq!(MIRRORED.read(&disk, path()).unwrap().unwrap(), [7; 4_000]);
    assert_eq!(disk.paths().len(), 1, "no temporary file is left");
}

#[test]
fn a_flipped_bit_in_either_slot_costs_nothing_and_one_in_both_is_damage() {
    let disk = new_disk(1);
    let mut file = open(&disk);
    file.write(b"older").unwrap();
    file.write(b"newer").unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    for (first, second) in (0..37).flat_map(|byte| [(byte, 4096 + byte), (4096 + byte, byte)]) {
        for bit in 0..8 {
            let copy = disk.copy();
            copy.flip(path(), first, bit);
            assert_eq!(MIRRORED.read(&copy, path()).unwrap().unwrap(), b"newer");
            copy.flip(path(), second, 7 - bit);
            assert!(matches!(MIRRORED.read(&copy, path()), Err(StateError::Damaged { .. })));
        }
    }
}

#[test]
fn every_flipped_bit_and_every_cut_of_a_single_copy_is_damage_and_a_misread_bit_is_not() {
    let disk = new_disk(1);
    SINGLE.write(&disk, path(), &[b"two ", b"pieces"]).unwrap();
    for later in 0..4 {
        disk.fail_at(disk.call_count() + later, Fault::FlippedRead);
        assert_eq!(SINGLE.read(&disk, path()).unwrap().unwrap(), b"two pieces");
    }
    let whole = disk.bytes(path());
    assert_eq!(whole[..28], *b"ORPROOFS\x01\0\0\0\x01\0\0\0\0\0\0\0\x0a\0\0\0\0\0\0\0", "as it is drawn");
    for bit in 0..whole.len() * 8 {
        let mut flipped = whole.clone();
        flipped[bit / 8] ^= 1 << (bit % 8);
        for bytes in [&flipped, &whole[..bit / 8]] {
            disk.put(path(), bytes);
            assert!(matches!(SINGLE.read(&disk, path()), Err(StateError::Damaged { .. })), "bit {bit}");
        }
    }
}

#[test]
fn another_version_and_a_state_that_is_too_long_are_refused() {
    for format in [SINGLE, MIRRORED] {
        let disk = new_disk(1);
        StateFormat { version: 2, ..format }.write(&disk, path(), &[b"state"]).unwrap();
        assert!(format.write(&disk, path(), &[&[0; 20_001]]).is_err());
        let want = "/data/store/state has format 2 but this version reads format 1; use the version that wrote it";
        assert_eq!(format.read(&disk, path()).unwrap_err().to_string(), want);
    }
}
