use super::{Call, Fault, FaultyDisk, UnsyncedFate};
use basics::{Disk, DiskFile, OpenMode};
use std::io::{ErrorKind, IoSlice};
use std::path::Path;

const PATH: &str = "dir/file";

fn disk_with_dir() -> FaultyDisk {
    let disk = FaultyDisk::new(7);
    disk.create_dir_all(Path::new("dir")).unwrap();
    disk.sync_dir(Path::new("")).unwrap();
    disk
}

fn create(disk: &FaultyDisk) -> Box<dyn DiskFile> {
    disk.open(Path::new(PATH), OpenMode::CreateNew).unwrap()
}

fn write(file: &dyn DiskFile, bytes: &[u8], at: u64) -> std::io::Result<()> {
    file.write_all_at(&mut [IoSlice::new(bytes)], at)
}

fn seen(disk: &FaultyDisk) -> Vec<u8> {
    disk.bytes(Path::new(PATH))
}

#[test]
fn bytes_are_durable_after_the_sync_of_the_file_and_names_after_that_of_the_directory() {
    let disk = disk_with_dir();
    let file = create(&disk);
    write(file.as_ref(), b"kept", 0).unwrap();
    file.sync_data().unwrap();
    disk.sync_dir(Path::new("dir")).unwrap();
    write(file.as_ref(), b"lost", 4).unwrap();
    assert_eq!(seen(&disk), b"keptlost");
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(seen(&disk), b"kept");

    let other = Path::new("dir/other");
    let file = disk.open(other, OpenMode::CreateNew).unwrap();
    write(file.as_ref(), b"synced under a name that is not", 0).unwrap();
    file.sync_data().unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(disk.paths(), [Path::new(PATH)]);
}

#[test]
fn a_file_that_was_open_before_a_power_cut_cannot_be_used() {
    let disk = disk_with_dir();
    let file = create(&disk);
    disk.cut_power(UnsyncedFate::Kept);
    assert!(write(file.as_ref(), b"x", 0).is_err());
    assert!(file.read_at(&mut [0; 1], 0).is_err());
}

#[test]
fn when_only_the_program_ends_what_it_wrote_is_seen_and_is_still_not_durable() {
    let disk = disk_with_dir();
    write(create(&disk).as_ref(), b"seen", 0).unwrap();
    disk.start_again();
    assert_eq!(seen(&disk), b"seen");
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(seen(&disk), b"");
}

#[test]
fn a_rename_moves_a_name_as_a_whole_or_not_at_all() {
    for seed in 0..50 {
        let disk = FaultyDisk::new(seed);
        disk.put(Path::new("a"), b"old");
        disk.put(Path::new("b"), b"new");
        disk.rename(Path::new("b"), Path::new("a")).unwrap();
        disk.cut_power(UnsyncedFate::ByLot);
        let names: Vec<_> = disk.paths();
        let content = disk.bytes(Path::new("a"));
        let is_moved = names == [Path::new("a")] && content == b"new";
        let is_unmoved = names == [Path::new("a"), Path::new("b")] && content == b"old";
        assert!(is_moved || is_unmoved, "{names:?} {content:?}");
    }
}

/// Over many seeds an unsynced write of two pages is seen to vanish, to survive, to be cut short, to have only its end,
/// and to have holes as small as a sector.
#[test]
fn an_unsynced_write_is_dropped_kept_torn_and_reordered_by_lot() {
    let mut gone = 0;
    let mut whole = 0;
    let mut beginning = 0;
    let mut end = 0;
    let mut holes = 0;
    for seed in 0..200 {
        let disk = FaultyDisk::new(seed);
        disk.put(Path::new(PATH), &[0; 8192]);
        let file = disk.open(Path::new(PATH), OpenMode::ReadWrite).unwrap();
        write(file.as_ref(), &[1; 8192], 0).unwrap();
        disk.cut_power(UnsyncedFate::ByLot);
        let sectors: Vec<u8> = seen(&disk).chunks(512).map(|sector| sector[0]).collect();
        assert!(seen(&disk).chunks(512).all(|sector| sector.iter().all(|byte| *byte == sector[0])));
        let turns = sectors.windows(2).filter(|pair| pair[0] != pair[1]).count();
        match (turns, sectors[0]) {
            (0, 0) => gone += 1,
            (0, _) => whole += 1,
            (1, 1) => beginning += 1,
            (1, _) => end += 1,
            _ => holes += 1,
        }
    }
    assert!(
        [gone, whole, beginning, end, holes].iter().all(|count| *count > 5),
        "{gone} {whole} {beginning} {end} {holes}"
    );
}

#[test]
fn the_same_seed_and_calls_give_the_same_bytes() {
    let run = |seed| {
        let disk = FaultyDisk::new(seed);
        disk.put(Path::new(PATH), &[0; 4096]);
        let file = disk.open(Path::new(PATH), OpenMode::ReadWrite).unwrap();
        for at in 0..8u8 {
            write(file.as_ref(), &[at + 1; 700], u64::from(at) * 300).unwrap();
        }
        disk.cut_power(UnsyncedFate::ByLot);
        seen(&disk)
    };
    assert_eq!(run(3), run(3));
    assert_ne!(run(3), run(4));
}

#[test]
fn after_a_lost_sync_the_next_one_succeeds_and_the_bytes_are_gone() {
    let disk = disk_with_dir();
    let file = create(&disk);
    disk.sync_dir(Path::new("dir")).unwrap();
    write(file.as_ref(), b"first", 0).unwrap();
    disk.fail_at(disk.call_count(), Fault::LostSync);
    assert!(file.sync_data().is_err());
    file.sync_data().unwrap();
    assert_eq!(seen(&disk), b"first", "the system's memory still has it");
    write(file.as_ref(), b"-second", 5).unwrap();
    file.sync_data().unwrap();
    disk.cut_power(UnsyncedFate::Kept);
    assert_eq!(seen(&disk), b"\0\0\0\0\0-second");
}

#[test]
fn a_file_whose_syncs_lie_keeps_nothing_until_the_power_was_cut() {
    let disk = disk_with_dir();
    let file = create(&disk);
    disk.sync_dir(Path::new("dir")).unwrap();
    disk.fail_at(disk.call_count(), Fault::LyingSync);
    assert!(file.sync_data().is_err());
    write(file.as_ref(), b"nothing", 0).unwrap();
    file.sync_data().unwrap();
    disk.cut_power(UnsyncedFate::Kept);
    assert_eq!(seen(&disk), b"");
    let file = disk.open(Path::new(PATH), OpenMode::ReadWrite).unwrap();
    write(file.as_ref(), b"something", 0).unwrap();
    file.sync_data().unwrap();
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(seen(&disk), b"something");
}

#[test]
fn the_program_ends_before_a_call_or_after_it_and_then_every_call_fails() {
    for (fault, want) in [(Fault::StopBefore, b"".as_slice()), (Fault::StopAfter, b"x")] {
        let disk = disk_with_dir();
        let file = create(&disk);
        disk.sync_dir(Path::new("dir")).unwrap();
        disk.fail_at(disk.call_count(), fault);
        assert!(file.write_at(&[IoSlice::new(b"x")], 0).is_err());
        assert!(disk.is_stopped());
        assert!(file.sync_data().is_err() && disk.list(Path::new("dir")).is_err());
        disk.cut_power(UnsyncedFate::Kept);
        assert_eq!(seen(&disk), want);
        assert_eq!(disk.faults().len(), 1);
    }
}

#[test]
fn writes_come_up_short_are_torn_and_have_flipped_bits() {
    let count_ones = |disk: &FaultyDisk| seen(disk).iter().map(|byte| byte.count_ones()).sum::<u32>();
    let faulty = |fault| {
        let disk = disk_with_dir();
        disk.put(Path::new(PATH), &[0; 4096]);
        let file = disk.open(Path::new(PATH), OpenMode::ReadWrite).unwrap();
        disk.fail_at(disk.call_count(), fault);
        let result = file.write_at(&[IoSlice::new(&[1; 4000]), IoSlice::new(&[1; 96])], 0);
        (result, disk)
    };
    let (result, disk) = faulty(Fault::ShortWrite);
    assert_eq!((result.unwrap(), count_ones(&disk)), (2048, 2048));
    let (result, disk) = faulty(Fault::TornWrite);
    assert!(result.is_err());
    assert!((1..4096).contains(&count_ones(&disk)) && count_ones(&disk).is_multiple_of(512), "{}", count_ones(&disk));
    let (result, disk) = faulty(Fault::FlippedWrite);
    assert_eq!(result.unwrap(), 4096);
    assert_eq!(count_ones(&disk).abs_diff(4096), 1);
    let (result, disk) = faulty(Fault::Enospc);
    assert_eq!((result.unwrap_err().kind(), count_ones(&disk)), (ErrorKind::StorageFull, 0));
}

#[test]
fn a_flipped_read_is_right_the_second_time_and_a_bit_that_is_flipped_at_rest_is_not() {
    let disk = FaultyDisk::new(1);
    disk.put(Path::new(PATH), b"abc");
    let file = disk.open(Path::new(PATH), OpenMode::Read).unwrap();
    let read = || {
        let mut bytes = [0; 3];
        file.read_exact_at(&mut bytes, 0).unwrap();
        bytes
    };
    disk.fail_at(disk.call_count(), Fault::FlippedRead);
    assert_ne!(read(), *b"abc");
    assert_eq!(read(), *b"abc");
    disk.flip(Path::new(PATH), 1, 0);
    assert_eq!(read(), *b"acc");
    disk.cut_power(UnsyncedFate::Lost);
    assert_eq!(seen(&disk), b"acc");
}

#[test]
fn a_spoiled_place_cannot_be_read_until_it_is_written_again() {
    let disk = FaultyDisk::new(1);
    disk.put(Path::new(PATH), b"abcdef");
    disk.spoil(Path::new(PATH), 2, 2);
    let file = disk.open(Path::new(PATH), OpenMode::ReadWrite).unwrap();
    let read = |at| {
        let mut bytes = [0; 2];
        file.read_exact_at(&mut bytes, at).map(|()| bytes)
    };
    assert_eq!(read(0).unwrap(), *b"ab");
    assert!(read(1).is_err() && read(3).is_err());
    assert_eq!(read(4).unwrap(), *b"ef");
    write(file.as_ref(), b"xy", 2).unwrap();
    assert_eq!(read(2).unwrap(), *b"xy");
}

#[test]
fn a_full_disk_takes_what_fits_and_then_nothing() {
    let disk = FaultyDisk::new(1);
    disk.put(Path::new(PATH), b"12345");
    disk.set_capacity(Some(8));
    assert_eq!(disk.free_bytes(Path::new("")).unwrap(), 3);
    let file = disk.open(Path::new(PATH), OpenMode::ReadWrite).unwrap();
    assert_eq!(file.write_at(&[IoSlice::new(b"abcdef")], 4).unwrap(), 4);
    assert_eq!(file.write_at(&[IoSlice::new(b"x")], 8).unwrap_err().kind(), ErrorKind::StorageFull);
    assert_eq!(file.write_at(&[IoSlice::new(b"over")], 0).unwrap(), 4, "what is there can be overwritten");
    disk.set_capacity(None);
    assert_eq!(file.write_at(&[IoSlice::new(b"x")], 8).unwrap(), 1);
}

#[test]
fn faults_befall_only_the_calls_they_can_and_last_when_asked() {
    let disk = disk_with_dir();
    let file = create(&disk);
    let next = disk.call_count();
    disk.fail_at(next, Fault::LostSync);
    write(file.as_ref(), b"a write is no sync", 0).unwrap();
    assert_eq!(disk.calls()[next..], [Call::Write]);
    assert!(disk.faults().is_empty());
    disk.fail_from(disk.call_count(), Fault::Eio);
    assert!(file.sync_data().is_err() && file.len().is_err());
    disk.fail_no_more();
    file.sync_data().unwrap();
}

#[test]
fn a_copy_goes_its_own_way() {
    let disk = disk_with_dir();
    disk.put(Path::new(PATH), b"both");
    let copy = disk.copy();
    copy.flip(Path::new(PATH), 0, 0);
    copy.take_away(Path::new("nothing"));
    assert_eq!((seen(&disk), seen(&copy)), (b"both".to_vec(), b"coth".to_vec()));
    copy.take_away(Path::new(PATH));
    assert!(copy.paths().is_empty() && !disk.paths().is_empty());
}
