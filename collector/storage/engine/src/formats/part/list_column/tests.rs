use super::*;
use crate::formats::attributes::encode::{RestBuilder, RestSize};
use crate::formats::attributes::{AttributeEntry, rest_entry};
use crate::formats::layout::Layout;
use crate::formats::part::library_column::tests::LibraryFile;
use crate::formats::part::records_file::RecordsWriter;
use crate::formats::part::schema::{ColumnKeys, properties};
use crate::formats::part::tests::chunk_format;
use arrow_array::RecordBatch;
use arrow_schema::{Field, Schema, SchemaRef};
use basics::{Disk, OpenMode};
use parquet::file::properties::WriterProperties;
use proptest::prelude::*;
use std::path::Path;
use testkit::faulty_disk::{Chance, FaultyDisk};

#[derive(Clone)]
struct Entry {
    key: String,
    kind: ValueKind,
    bits: u64,
    text: String,
}

/// The entries of each record.
type Lists = Vec<Vec<Entry>>;

/// Draws stretches of records that differ in their number of entries, their keys, and how much their values repeat.
fn draw_lists(seed: u64, records: usize) -> Lists {
    let mut chance = Chance::new(seed);
    let mut pick = |choices: &[u64]| choices[usize::try_from(chance.number() % choices.len() as u64).unwrap()];
    let value_count = pick(&[1, 9, 3_000, u64::MAX]);
    let key_count = pick(&[1, 5, 300]);
    let kinds = [ValueKind::Str, ValueKind::Int, ValueKind::Array, ValueKind::Double, ValueKind::Empty];
    let kind_count = pick(&[1, 2, 5]);
    let mut lists = Lists::new();
    while lists.len() < records {
        let entries_max = [0, 0, 1, 4, 30][usize::try_from(chance.number() % 5).unwrap()];
        for _ in 0..=chance.number() % 900 {
            let mut entries = Vec::new();
            for _ in 0..chance.number() % (entries_max + 1) {
                let key = chance.number() % key_count;
                // The first key has values of several kinds.
                let kind_number = if key == 0 { chance.number() } else { key };
                let kind = kinds[usize::try_from(kind_number % kind_count).unwrap()];
                let value = chance.number() % value_count;
                let bits = if has_bits(kind as u8) { value } else { 0 };
                let has_text = matches!(kind, ValueKind::Str | ValueKind::Array);
                let text = if has_text { format!("id-{value:x}") } else { String::new() };
                entries.push(Entry { key: format!("key{key}"), kind, bits, text });
            }
            lists.push(entries);
        }
    }
    lists.truncate(records);
    lists
}

/// The column of these rows, with only the entries of `key` if there is one.
fn build_column(lists: &Lists, rows: &[usize], key: Option<&str>) -> ArrayRef {
    let mut builder = RestBuilder::new(rows.len(), RestSize::default());
    for row in rows {
        for entry in lists[*row].iter().filter(|entry| key.is_none_or(|key| key == entry.key)) {
            builder.push(&entry.key, &AttributeEntry { key: 0, kind: entry.kind, bits: entry.bits, text: &entry.text });
        }
        builder.end_record();
    }
    builder.finish()
}

fn schema() -> SchemaRef {
    Arc::new(Schema::new(vec![Field::new("rest", DataType::List(Arc::new(rest_entry())), false)]))
}

fn part_properties() -> WriterProperties {
    properties(&Layout::new(Vec::new(), None), &ColumnKeys::default(), 1)
}

fn write_by_hand(column: &ArrayRef) -> LibraryFile {
    let disk = FaultyDisk::new(1);
    let path = Path::new("/records.parquet");
    let mut writer = RecordsWriter::create(&disk, path, schema(), part_properties(), 0..1).unwrap();
    writer.write_group(std::slice::from_ref(column)).unwrap();
    writer.finish().unwrap();
    let file = disk.open(path, OpenMode::Read).unwrap();
    let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read_exact_at(&mut bytes, 0).unwrap();
    LibraryFile::new(bytes)
}

fn write_with_library(column: &ArrayRef, properties: WriterProperties) -> LibraryFile {
    LibraryFile::write(&RecordBatch::try_new(schema(), vec![column.clone()]).unwrap(), properties)
}

fn leaves(file: &LibraryFile) -> Vec<(&[u8], ChunkFormat)> {
    file.leaves(0, 0).iter().map(|leaf| (file.chunk(leaf), chunk_format(leaf))).collect()
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(384))]

    #[test]
    fn any_records_and_keys_are_read_as_they_were_written(
        seed: u64,
        records in prop_oneof![1..20usize, 1..5_000usize],
        picks in prop::collection::vec(any::<prop::sample::Index>(), 1..12),
        by_hand in prop::bool::weighted(0.8),
    ) {
        let lists = draw_lists(seed, records);
        let all: Vec<usize> = (0..records).collect();
        let written = build_column(&lists, &all, None);
        let file = if by_hand { write_by_hand(&written) } else { write_with_library(&written, part_properties()) };
        let mut picked: Vec<usize> = picks.iter().map(|pick| pick.index(records)).collect();
        picked.sort_unstable();
        picked.dedup();
        let leaves = &leaves(&file);
        for only in [None, Some(&picked[..])] {
            let column = ListColumn { leaves, data_type: written.data_type(), records, only };
            let rows = only.unwrap_or(&all);
            prop_assert_eq!(&column.read().unwrap(), &build_column(&lists, rows, None));
            prop_assert_eq!(&file.read(0, 0, only), &build_column(&lists, rows, None));
            for key in ["key0", "key1", "key2", "key4", "absent"] {
                prop_assert_eq!(&column.read_key(key).unwrap(), &build_column(&lists, rows, Some(key)), "{}", key);
            }
        }
        let (chunk, format) = leaves[0];
        let found = rows_with_text(chunk, format, records, &["key1".into()]).unwrap();
        let expected: BooleanBuffer = lists.iter().map(|entries| entries.iter().any(|entry| entry.key == "key1")).collect();
        prop_assert_eq!(found, expected);
    }
}

/// Each record has three strings of its own.
fn distinct_lists(records: usize) -> Lists {
    let entry =
        |row, key| Entry { key: format!("key{key}"), kind: ValueKind::Str, bits: 0, text: format!("{row}-{key}") };
    (0..records).map(|row| (0..3).map(|key| entry(row, key)).collect()).collect()
}

#[test]
fn only_pages_with_wanted_records_are_unpacked() {
    let lists = distinct_lists(3_000);
    let written = build_column(&lists, &Vec::from_iter(0..3_000), None);
    let file = write_by_hand(&written);
    let mut leaves = leaves(&file);
    // The last page of the texts is damaged.
    let mut texts = leaves[3].0.to_vec();
    let end = texts.len() - 8;
    texts[end..].fill(0xff);
    leaves[3].0 = &texts;
    let column = ListColumn { leaves: &leaves, data_type: written.data_type(), records: 3_000, only: None };
    assert!(column.read().is_err());
    let rows = [0, 749, 750, 2_249];
    assert_eq!(&ListColumn { only: Some(&rows), ..column }.read().unwrap(), &build_column(&lists, &rows, None));
}

/// Earlier builds had the library write this column.
#[test]
fn leaves_that_the_library_has_cut_by_their_bytes_are_left_to_it() {
    let lists = distinct_lists(3_000);
    let written = build_column(&lists, &Vec::from_iter(0..3_000), None);
    let file =
        write_with_library(&written, part_properties().into_builder().set_dictionary_page_size_limit(512).build());
    let column =
        ListColumn { leaves: &leaves(&file), data_type: written.data_type(), records: 3_000, only: Some(&[2_999]) };
    assert_eq!(column.read().unwrap_err(), Unfamiliar);
    assert_eq!(&file.read(0, 0, None), &written);
    assert_eq!(&file.read(0, 0, column.only), &build_column(&lists, &[2_999], None));
}
