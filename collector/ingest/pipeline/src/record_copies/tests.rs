use super::*;
use basics::TenantId;
use model::Signal;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;
use testkit::spans::{span, to_span_batch};

const NOW: Timestamp = Timestamp(1_800_000_000_000_000_000);
/// A table of 640 slots.
const BUDGET: u64 = 1_024_000;

fn one_span(trace: u32) -> Vec<Fingerprint> {
    let mut batch = to_span_batch(&[span("shop", "pay", (1, 1, 0), 0, 90)]);
    batch.trace_id[0][..4].copy_from_slice(&trace.to_le_bytes());
    fingerprints(Signal::Spans, TenantId::DEFAULT, &batch)
}

#[test]
fn a_copy_is_recognised_for_a_day() {
    for (minutes, is_copy) in [(0, true), (11, true), (23 * 60, true), (25 * 60, false)] {
        let mut copies = RecordCopies::new(BUDGET);
        assert!(copies.note(&one_span(1), 0, 0, NOW).is_empty());
        let later = Timestamp::from_seconds(1_800_000_000 + minutes * 60);
        assert_eq!(copies.note(&one_span(1), 1, 0, later).len(), usize::from(is_copy), "after {minutes} min");
    }
}

#[test]
fn a_start_knows_the_newest_sealed_records_and_none_that_it_reads_again() {
    let disk = Arc::new(FaultyDisk::new(1));
    let files = || CopiesFiles::in_dir(disk.clone(), Path::new("/data"), Signal::Spans);
    // The lower 32 bits of the positions wrap around.
    let position = |number: u32| u64::from(u32::MAX) - 1_970 + u64::from(number);
    let copies = parking_lot::Mutex::new(RecordCopies::new(BUDGET));
    let mut saved = files();
    for number in 0..2_000 {
        assert!(copies.lock().note(&one_span(number), position(number), 0, NOW).is_empty());
        if number % 30 == 10 {
            saved.save(&copies, position(number)).unwrap();
        }
    }
    let known = |read_from: u32, sealed: u32| {
        let mut copies = RecordCopies::new(BUDGET);
        files().load(&mut copies, position(read_from), position(sealed));
        let is_copy = |number: &u32| !copies.note(&one_span(*number), position(2_000), 0, NOW).is_empty();
        (1_950..2_000).filter(is_copy).collect::<Vec<_>>()
    };
    assert_eq!(known(1_990, 1_990), Vec::from_iter(1_950..1_990));
    assert_eq!(known(1_960, 1_990), Vec::from_iter(1_950..1_960));
    // An older store was restored, and has since come as far again.
    assert!(known(1_000, 1_000).is_empty());
    assert!(known(1_990, 1_990).is_empty());
}

#[test]
fn the_sample_files_open() {
    let disk = Arc::new(FaultyDisk::new(1));
    let data_dir = Path::new("/data");
    disk.put(&data_dir.join("copies/spans-0"), include_bytes!("../../../../../tests/formats/copies-1/spans-0"));
    let deletes = include_bytes!("../../../../../tests/formats/copies-1/spans-deletes");
    disk.put(&data_dir.join("copies/spans-deletes"), deletes);
    let since = Deletes::read(&*disk, data_dir, Signal::Spans).unwrap().last_before(3);
    let mut copies = RecordCopies::new(BUDGET);
    CopiesFiles::in_dir(disk, data_dir, Signal::Spans).load(&mut copies, 3, 3);
    // The spans 0 to 2 were stored at these positions, with a delete after the first.
    let is_copy = [0, 1, 2, 3].map(|trace| !copies.note(&one_span(trace), 3, since, NOW).is_empty());
    assert_eq!(is_copy, [false, true, true, false]);
}
