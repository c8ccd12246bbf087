use super::*;
use crate::tests::{Sample, attribute, batch, exact, read, sample, samples, stream, text};
use crate::{AttributeEntries, Batch, Layout, Message, NewBatch, OwnColumn, Storage};
use arrow_array::{StringArray, UInt8Array};
use arrow_schema::{DataType, Field};
use basics::Timestamp;
use model::{TimeRange, Value, ValueKind};
use proptest::prelude::*;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

const DIR: &str = "/data/parts/7";

/// Small row groups, so that a part has several.
pub(super) const SETTINGS: PartSettings = PartSettings { group_records: 7, ..PartSettings::SEALED };

pub(super) fn layout() -> Arc<Layout> {
    Arc::new(crate::tests::new_layout())
}

pub(super) fn cache() -> Arc<IndexCache> {
    Arc::new(IndexCache::new(1 << 20))
}

/// A layout with messages.
pub(super) fn message_layout() -> Arc<Layout> {
    let column = |name: &str, data_type, storage| OwnColumn { field: Field::new(name, data_type, false), storage };
    let own_columns =
        vec![column("text", DataType::Utf8, Storage::Text), column("kind", DataType::UInt8, Storage::Few)];
    Arc::new(Layout::new(own_columns, Some(Message { text: 0, kind: Some(1) })))
}

/// A record for each message, with times and sequences from `first` on.
pub(super) fn message_batch(layout: &Layout, first: i64, said: &[(String, ValueKind)]) -> Arc<Batch> {
    let mut attributes = AttributeEntries::default();
    for _ in said {
        attributes.end_record();
    }
    let times: Vec<i64> = (first..).take(said.len()).collect();
    let new = NewBatch {
        sequence: times.iter().map(|time| time.cast_unsigned()).collect(),
        time: times,
        stream: vec![0; said.len()],
        streams: vec![Arc::default()],
        stream_bytes: 0,
        own: vec![
            Arc::new(StringArray::from_iter_values(said.iter().map(|(text, _)| text))),
            Arc::new(UInt8Array::from_iter_values(said.iter().map(|(_, kind)| *kind as u8))),
        ],
        attributes,
    };
    Arc::new(Batch::build(layout, new))
}

fn write(disk: &Arc<FaultyDisk>, batches: &[Arc<Batch>], range: TimeRange) -> Option<Part> {
    let written = write_part(&**disk, Path::new(DIR), &layout(), batches, range, &SETTINGS).unwrap()?;
    Some(Part::open(disk.clone(), DIR.into(), layout(), written.files, cache()))
}

/// All records of a part, row group by row group.
pub(super) fn read_groups(part: &Part) -> Vec<Vec<Sample>> {
    let groups = part.groups().unwrap();
    groups
        .into_iter()
        .map(|group| {
            let batch = Batch::stored(&layout(), group);
            let samples = read(&batch);
            assert!(batch.damage().is_none(), "{:?}", batch.damage());
            samples
        })
        .collect()
}

/// One line per record, in the order of (time, sequence). Streams are told apart by what they are.
pub(super) fn lines(samples: impl IntoIterator<Item = Sample>) -> Vec<String> {
    let mut samples: Vec<Sample> = samples.into_iter().collect();
    samples.sort_by_key(|sample| (sample.time, sample.sequence));
    samples
        .iter()
        .map(|sample| {
            let attributes: Vec<String> =
                sample.attributes.iter().map(|(key, value)| format!("{key:?}={}", exact(value))).collect();
            format!(
                "{} {} {:?} {:?} {}",
                sample.time,
                sample.sequence,
                sample.stream,
                sample.text,
                attributes.join(" ")
            )
        })
        .collect()
}

pub(super) fn streams() -> Vec<Arc<model::Stream>> {
    vec![stream("a"), stream("b"), stream("c")]
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(128))]

    #[test]
    fn a_part_gives_back_every_record_of_its_range_once(
        batches in proptest::collection::vec(samples(streams()), 1..4), first in -1..4i64, length in 1..8i64,
    ) {
        let mut sequence = 0;
        let batches: Vec<Vec<Sample>> = batches
            .into_iter()
            .map(|batch| {
                batch.into_iter().map(|sample| { sequence += 1; Sample { sequence, ..sample } }).collect()
            })
            .collect();
        let range = TimeRange { start: Timestamp(first), end: Timestamp(first + length) };
        let disk = Arc::new(FaultyDisk::new(1));
        let built: Vec<Arc<Batch>> = batches.iter().map(|samples| Arc::new(batch(samples))).collect();
        let part = write(&disk, &built, range);
        let inside = batches.into_iter().flatten().filter(|sample| range.contains(Timestamp(sample.time)));
        let inside: Vec<Sample> = inside.collect();
        match part {
            None => prop_assert!(inside.is_empty()),
            Some(part) => {
                let groups = read_groups(&part);
                let ends: Vec<(i64, i64)> = groups
                    .iter()
                    .map(|group| {
                        let times = || group.iter().map(|sample| sample.time);
                        (times().min().unwrap(), times().max().unwrap())
                    })
                    .collect();
                prop_assert!(ends.windows(2).all(|pair| pair[0].1 <= pair[1].0), "time goes on from group to group");
                prop_assert_eq!(lines(groups.into_iter().flatten()), lines(inside));
                part.verify().unwrap();
            }
        }
    }
}

#[test]
fn the_last_row_group_is_not_a_small_one() {
    let sizes = |count: u64| -> Vec<usize> {
        let disk = Arc::new(FaultyDisk::new(1));
        let samples: Vec<Sample> = (0..count).map(|sequence| sample(1, sequence)).collect();
        let part = write(&disk, &[Arc::new(batch(&samples))], TimeRange::ALL).unwrap();
        part.groups().unwrap().iter().map(|group| group.records()).collect()
    };
    assert_eq!([sizes(3), sizes(7), sizes(8)], [vec![3], vec![7], vec![4, 4]]);
    assert_eq!([sizes(14), sizes(17), sizes(18)], [vec![7, 7], vec![7, 5, 5], vec![7, 7, 4]]);
}

#[test]
fn what_a_part_says_of_its_row_groups_is_what_they_hold() {
    let disk = Arc::new(FaultyDisk::new(1));
    let samples: Vec<Sample> =
        (0..20).map(|sequence| sample(100 - i64::try_from(sequence).unwrap(), sequence)).collect();
    let part = write(&disk, &[Arc::new(batch(&samples))], TimeRange::ALL).unwrap();
    let groups = part.groups().unwrap();
    let said: Vec<(usize, i64, i64, u64, u64)> = groups
        .iter()
        .map(|group| {
            let times = group.time_range();
            let sequences = group.sequence_range();
            (group.records(), times.start.0, times.end.0, sequences.start, sequences.end)
        })
        .collect();
    assert_eq!(said, [(7, 81, 88, 13, 20), (7, 88, 95, 6, 13), (6, 95, 101, 0, 6)]);
}

#[test]
fn a_damaged_column_says_so_and_reads_as_empty() {
    let disk = Arc::new(FaultyDisk::new(1));
    let samples: Vec<Sample> = (0..5).map(|sequence| sample(5, sequence)).collect();
    let part = write(&disk, &[Arc::new(batch(&samples))], TimeRange::ALL).unwrap();
    let group = part.groups().unwrap().remove(0);
    let start = part.contents().unwrap().chunk_table().unwrap().group(0)[6].start;
    disk.flip(&Path::new(DIR).join(RECORDS_FILE), start + 3, 1);
    let batch = Batch::stored(&layout(), group);
    assert_eq!(batch.times().len(), 5);
    assert!(batch.damage().is_none(), "another column is whole");
    assert!(read(&batch).iter().all(|sample| sample.text.is_empty()));
    let damage = batch.damage().expect("the damage is told").to_string();
    assert!(damage.contains("column chunk") && damage.contains("records.parquet"), "{damage}");
}

#[test]
fn a_message_has_a_shape_and_its_words_are_known() {
    let column = |name: &str, data_type, storage| OwnColumn { field: Field::new(name, data_type, false), storage };
    let layout = Arc::new(Layout::new(
        vec![column("text", DataType::Utf8, Storage::Text), column("kind", DataType::UInt8, Storage::Few)],
        Some(Message { text: 0, kind: Some(1) }),
    ));
    let texts = ["user 5 left", "user 17 left", "disk full"];
    let entries = {
        let mut entries = crate::AttributeEntries::default();
        for _ in &texts {
            entries.end_record();
        }
        entries
    };
    let batch = Batch::build(
        &layout,
        crate::NewBatch {
            time: vec![1, 2, 3],
            sequence: vec![1, 2, 3],
            stream: vec![0; 3],
            streams: vec![stream("a")],
            stream_bytes: 0,
            own: vec![
                Arc::new(arrow_array::StringArray::from_iter_values(texts)),
                Arc::new(arrow_array::UInt8Array::from(vec![model::ValueKind::Str as u8; 3])),
            ],
            attributes: entries,
        },
    );
    let disk = Arc::new(FaultyDisk::new(1));
    let written = write_part(&*disk, Path::new(DIR), &layout, &[Arc::new(batch)], TimeRange::ALL, &SETTINGS);
    let part = Part::open(disk, DIR.into(), layout, written.unwrap().unwrap().files, cache());
    let contents = part.contents().unwrap();
    let mut shapes = Vec::new();
    contents.shapes().unwrap().for_each(&mut |_, shape| shapes.push(shape.to_owned())).unwrap();
    assert_eq!(shapes, ["disk full", "user \u{1a} left"]);
}

pub(crate) fn chunk_format(column: &parquet::file::metadata::ColumnChunkMetaData) -> chunk_pages::ChunkFormat {
    let packing = chunk_pages::PagePacking::from_compression(column.compression());
    chunk_pages::ChunkFormat::new(column.column_descr(), packing, usize::try_from(column.uncompressed_size()).unwrap())
}

/// The footer as others see it.
fn footer(disk: &FaultyDisk) -> parquet::file::metadata::ParquetMetaData {
    let bytes = bytes::Bytes::from(disk.bytes(&Path::new(DIR).join(RECORDS_FILE)));
    parquet::file::metadata::ParquetMetaDataReader::new().parse_and_finish(&bytes).unwrap()
}

#[test]
fn the_footer_is_one_that_other_readers_take() {
    let disk = Arc::new(FaultyDisk::new(1));
    let records: Vec<Sample> = (0..20)
        .map(|number| {
            let attributes = match number % 2 {
                0 => vec![attribute("share", Value::Double(f64::NAN)), attribute("list", Value::Array(vec![]))],
                _ => vec![attribute("user", text("anna"))],
            };
            Sample { attributes, ..sample(5, number) }
        })
        .collect();
    write(&disk, &[Arc::new(batch(&records))], TimeRange::ALL).unwrap().verify().unwrap();
    let footer = footer(&disk);
    let file = footer.file_metadata();
    let columns = file.schema_descr().columns();
    let names: Vec<String> = columns.iter().map(|column| column.path().string()).collect();
    for name in ["rest.list.element.key", "double:share", "str:user"] {
        assert!(names.iter().any(|found| found == name), "{name} is not among {names:?}");
    }
    for (number, name) in names.iter().enumerate() {
        let order = file.column_order(number);
        assert!(matches!(order, parquet::basic::ColumnOrder::TYPE_DEFINED_ORDER(_)), "{name}: {order}");
    }
    let created_by = file.created_by().unwrap();
    let (program, build) = created_by.split_once(" version ").unwrap();
    assert!(program == "outrigger" && build.contains(" (build ") && build.ends_with(')'), "{created_by}");
    for group in footer.row_groups() {
        let counts: Vec<Option<u64>> =
            group.columns().iter().map(|column| column.statistics()?.null_count_opt()).collect();
        assert!(counts.iter().all(Option::is_some), "{counts:?}");
        let index = |name: &str| names.iter().position(|found| found == name).unwrap();
        let users = counts[index("str:user")].unwrap();
        let shares = counts[index("double:share")].unwrap();
        assert_eq!(i64::try_from(users + shares).unwrap(), group.num_rows());
        assert_eq!((counts[index("time")], counts[index("rest.list.element.key")]), (Some(0), Some(0)));
    }
}

#[test]
fn a_part_has_columns_for_what_its_own_records_have() {
    let disk = Arc::new(FaultyDisk::new(1));
    // One late record came in a request with many others.
    let late = Sample { attributes: vec![attribute("user", text("anna"))], ..sample(1, 0) };
    let other = |number: u64| {
        let keys = (0..100).map(|key| attribute(&format!("key{key}"), Value::Int(1)));
        Sample { attributes: keys.collect(), ..sample(100, number) }
    };
    let records: Vec<Sample> = std::iter::once(late).chain((1..9).map(other)).collect();
    let range = TimeRange { start: Timestamp(0), end: Timestamp(10) };
    let part = write(&disk, &[Arc::new(batch(&records))], range).unwrap();
    let keys: Vec<String> = part.read_typed_keys().unwrap().iter().map(|typed| typed.key.to_string()).collect();
    assert_eq!(keys, ["user"]);
    assert_eq!(lines(read_groups(&part).into_iter().flatten()), lines(records[..1].to_vec()));
}

mod suite_proofs {
    use super::*;

    #[test]
    #[ignore = "suite proofs"]
    fn a_flipped_bit_anywhere_is_found_by_a_check() {
        let disk = Arc::new(FaultyDisk::new(1));
        let samples: Vec<Sample> = (0..10)
            .map(|sequence| Sample {
                attributes: vec![attribute("user", text("anna")), attribute("n", Value::Int(5))],
                ..sample(5, sequence)
            })
            .collect();
        let files =
            write_part(&*disk, Path::new(DIR), &layout(), &[Arc::new(batch(&samples))], TimeRange::ALL, &SETTINGS)
                .unwrap()
                .unwrap()
                .files;
        let mut found = 0;
        let mut flips = 0;
        for (name, facts) in [(RECORDS_FILE, files.records), (INDEX_FILE, files.index)] {
            let path = Path::new(DIR).join(name);
            for offset in 0..facts.bytes {
                // The first bytes of a records file are its magic number, which is never read.
                if name == RECORDS_FILE && offset < 4 {
                    continue;
                }
                disk.flip(&path, offset, u32::try_from(offset % 8).unwrap());
                let part = Part::open(disk.clone(), DIR.into(), layout(), files, cache());
                flips += 1;
                found += usize::from(part.verify().is_err());
                disk.flip(&path, offset, u32::try_from(offset % 8).unwrap());
            }
        }
        assert_eq!(found, flips);
        Part::open(disk, DIR.into(), layout(), files, cache()).verify().unwrap();
    }
}

struct Threads;

impl model::WorkerThreads for Threads {
    fn together(&self, limit: usize, work: &(dyn Fn() + Sync)) {
        std::thread::scope(|scope| {
            for _ in 0..limit {
                scope.spawn(work);
            }
        });
    }
}

/// Writes a part for each list of batches and merges them. Returns every file.
fn files_by(workers: usize, layout: &Arc<Layout>, inputs: &[Vec<Arc<Batch>>], settings: PartSettings) -> Vec<Vec<u8>> {
    let disk = Arc::new(FaultyDisk::new(1));
    let dir = Path::new("/data/parts");
    let settings = PartSettings { workers: crate::Workers::new(&Threads, workers), ..settings };
    let mut parts = Vec::new();
    for (number, batches) in inputs.iter().enumerate() {
        let path = dir.join(number.to_string());
        let written = write_part(&*disk, &path, layout, batches, TimeRange::ALL, &settings).unwrap();
        parts.extend(written.map(|written| Part::open(disk.clone(), path, layout.clone(), written.files, cache())));
    }
    let parts: Vec<&Part> = parts.iter().collect();
    if !parts.is_empty() {
        let hidden = crate::HiddenSequences::default();
        let merged = dir.join("merged");
        merge_parts::merge_parts(&*disk, &merged, layout, &parts, &hidden, &settings, &|| false).unwrap();
    }
    let paths = disk.paths();
    assert_eq!(paths.is_empty(), parts.is_empty());
    paths.iter().map(|path| disk.bytes(path)).collect()
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(32))]

    #[test]
    fn the_bytes_of_a_part_do_not_depend_on_the_number_of_workers(
        batches in proptest::collection::vec(samples(streams()), 2..5),
        lines in proptest::collection::vec("(user|order|disk [a-f]) [0-9]{1,2}( [a-d]{1,2}){0,3}", 60..200),
        workers in 2..9usize,
        shapes_max in prop_oneof![Just(5), Just(1_000)],
    ) {
        let mut sequences = 1..;
        let mut numbered = |sample: Sample| Sample { sequence: sequences.next().unwrap(), ..sample };
        let inputs: Vec<_> = batches
            .into_iter()
            .map(|samples| vec![Arc::new(batch(&samples.into_iter().map(&mut numbered).collect::<Vec<_>>()))])
            .collect();
        prop_assert!(files_by(1, &layout(), &inputs, SETTINGS) == files_by(workers, &layout(), &inputs, SETTINGS));

        let layout = message_layout();
        let said: Vec<_> = lines.into_iter().map(|line| (line, ValueKind::Str)).collect();
        let inputs: Vec<_> =
            said.chunks(50).zip(0..).map(|(said, number)| vec![message_batch(&layout, 100 * number, said)]).collect();
        let shapes = text_index::limits::ShapeLimits { count_max: shapes_max, ..SETTINGS.shapes };
        let settings = PartSettings { shapes, ..SETTINGS };
        prop_assert!(files_by(1, &layout, &inputs, settings) == files_by(workers, &layout, &inputs, settings));
    }
}
