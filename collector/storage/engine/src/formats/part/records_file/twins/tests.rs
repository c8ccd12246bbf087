use crate::formats::hidden::HiddenSequences;
use crate::formats::part::library_column::tests::LibraryFile;
use crate::formats::part::tests::cache;
use crate::formats::part::{Part, merge_parts, write_part};
use crate::{AttributeEntries, Batch, Layout, NewBatch, OwnColumn, PartSettings, Storage};
use arrow_array::cast::AsArray;
use arrow_array::types::{Int64Type, TimestampNanosecondType};
use arrow_array::{ArrayRef, Int64Array};
use arrow_schema::{DataType, Field};
use basics::{Disk, OpenMode};
use model::TimeRange;
use std::path::PathBuf;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

const RECORDS: i64 = 9_000;

fn layout() -> Arc<Layout> {
    let observed = OwnColumn { field: Field::new("observed", DataType::Int64, false), storage: Storage::Near };
    Arc::new(Layout::new(vec![observed], None))
}

/// Moments whose nanoseconds do not pack, from this second on.
fn times(first: i64) -> Vec<i64> {
    (first..first + RECORDS).map(|second| second * 1_000_000_000 + second * second % 999_983 * 997).collect()
}

/// A part of records that were observed so long after their times.
fn part(disk: &Arc<FaultyDisk>, number: i64, delay: i64) -> (Part, u64) {
    let times = times(number * RECORDS);
    let mut attributes = AttributeEntries::default();
    for _ in &times {
        attributes.end_record();
    }
    let observed: ArrayRef = Arc::new(Int64Array::from_iter_values(times.iter().map(|time| time + delay)));
    let new = NewBatch {
        sequence: (0..).map(|row| (number * RECORDS).unsigned_abs() + row).take(times.len()).collect(),
        stream: vec![0; times.len()],
        time: times,
        streams: vec![Arc::default()],
        stream_bytes: 0,
        own: vec![observed],
        attributes,
    };
    let batches = [Arc::new(Batch::build(&layout(), new))];
    let settings = PartSettings::SEALED;
    let written = write_part(&**disk, &dir(number), &layout(), &batches, TimeRange::ALL, &settings).unwrap().unwrap();
    let bytes = written.files.records.bytes;
    (Part::open(disk.clone(), dir(number), layout(), written.files, cache()), bytes)
}

fn dir(number: i64) -> PathBuf {
    format!("/parts/{number}").into()
}

/// Times and observed times of the records, as our reader and the Parquet library read them.
#[track_caller]
fn check(disk: &Arc<FaultyDisk>, number: i64, part: &Part, times: &[i64], delay: i64) {
    part.verify().unwrap();
    let observed: Vec<i64> = times.iter().map(|time| time + delay).collect();
    let mut own_times = Vec::new();
    let mut own_observed = Vec::new();
    for group in part.groups().unwrap() {
        let batch = group.open();
        own_times.extend_from_slice(batch.times());
        own_observed.extend_from_slice(batch.own_column(0).as_primitive::<Int64Type>().values());
    }
    assert!(own_times == times && own_observed == observed, "by hand");

    let file = disk.open(&dir(number).join("records.parquet"), OpenMode::Read).unwrap();
    let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read_exact_at(&mut bytes, 0).unwrap();
    let mut library_times = Vec::new();
    let mut library_observed = Vec::new();
    let file = LibraryFile::new(bytes);
    for group in 0..file.footer.num_row_groups() {
        let column = |name: &str| file.read(group, file.schema.index_of(name).unwrap(), None);
        library_times.extend_from_slice(column("time").as_primitive::<TimestampNanosecondType>().values());
        library_observed.extend_from_slice(column("observed").as_primitive::<Int64Type>().values());
    }
    assert!(library_times == times && library_observed == observed, "by the library");
}

#[test]
fn records_that_were_observed_at_their_own_time_store_it_once_and_merges_keep_that() {
    let disk = Arc::new(FaultyDisk::new(1));
    let (late, late_bytes) = part(&disk, 0, 1);
    let (first, first_bytes) = part(&disk, 1, 0);
    let (second, second_bytes) = part(&disk, 2, 0);
    assert!(first_bytes * 3 < late_bytes * 2, "{first_bytes} bytes and {late_bytes}");
    check(&disk, 0, &late, &times(0), 1);
    check(&disk, 1, &first, &times(RECORDS), 0);

    let inputs = [&first, &second];
    let hidden = HiddenSequences::default();
    let settings = PartSettings::MERGED;
    let made = merge_parts(&*disk, &dir(3), &layout(), &inputs, &hidden, &settings, &|| false).unwrap();
    assert_eq!(made.spliced, 2, "as they were packed");
    let files = made.written.unwrap().files;
    let bytes = files.records.bytes;
    assert!(bytes <= first_bytes + second_bytes, "{bytes} bytes of {first_bytes} and {second_bytes}");
    let merged = Part::open(disk.clone(), dir(3), layout(), files, cache());
    check(&disk, 3, &merged, &[times(RECORDS), times(2 * RECORDS)].concat(), 0);
}
