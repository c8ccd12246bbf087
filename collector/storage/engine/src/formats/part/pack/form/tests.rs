use super::*;
use crate::formats::part::column_types::to_parquet;
use crate::formats::part::flat_column::FlatColumn;
use crate::formats::part::library_column::tests::LibraryFile;
use crate::formats::part::pack::ColumnPacker;
use crate::formats::part::records_file::PackedChunk;
use crate::formats::part::tests::chunk_format;
use arrow_array::cast::AsArray;
use arrow_array::{Array, ArrayRef, FixedSizeBinaryArray, Float64Array, Int64Array, StringArray};
use arrow_schema::{Field, Schema};
use parquet::basic::{Compression, ZstdLevel};
use parquet::column::writer::ColumnCloseResult;
use parquet::file::properties::WriterProperties;
use parquet::file::writer::SerializedFileWriter;
use parquet::schema::types::SchemaDescriptor;
use proptest::prelude::*;
use std::sync::Arc;
use xxhash_rust::xxh3::xxh3_64;

const RECORDS: u64 = 16_384;

fn random() -> impl Iterator<Item = u64> {
    (0..RECORDS).map(|number| xxh3_64(&number.to_le_bytes()))
}

fn described(column: &ArrayRef) -> SchemaDescriptor {
    let is_nullable = column.as_fixed_size_binary_opt().is_none();
    let field = Field::new("column", column.data_type().clone(), is_nullable);
    SchemaDescriptor::new(to_parquet(&Schema::new(vec![field])).unwrap())
}

fn pack(column: &ArrayRef, page_records: usize, choice: &mut Choice) -> PackedChunk {
    let properties = WriterProperties::builder()
        .set_compression(Compression::ZSTD(ZstdLevel::try_new(1).unwrap()))
        .set_data_page_row_count_limit(page_records);
    ColumnPacker::default().pack(column, &described(column).column(0), &properties.build(), Some(choice)).unwrap()
}

fn as_file(chunk: &PackedChunk, column: &ArrayRef) -> LibraryFile {
    let mut writer =
        SerializedFileWriter::new(Vec::new(), described(column).root_schema_ptr(), Arc::default()).unwrap();
    let mut group = writer.next_row_group().unwrap();
    let closed = ColumnCloseResult {
        bytes_written: chunk.bytes.file_bytes,
        rows_written: chunk.records,
        metadata: chunk.metadata.clone(),
        bloom_filter: None,
        column_index: None,
        offset_index: None,
    };
    group.append_column(&chunk.bytes, closed).unwrap();
    group.close().unwrap();
    LibraryFile::new(writer.into_inner().unwrap())
}

fn flat<'a>(chunk: &'a PackedChunk, column: &'a ArrayRef) -> FlatColumn<'a> {
    let data_type = column.data_type();
    let records = column.len();
    FlatColumn {
        chunk: &chunk.bytes.ranges[0].1,
        format: chunk_format(&chunk.metadata),
        data_type,
        records,
        only: None,
    }
}

/// Both readers return every bit of the column, and the same values for some of its records.
#[track_caller]
fn assert_read_back(chunk: &PackedChunk, column: &ArrayRef) {
    let file = as_file(chunk, column);
    assert_eq!(&file.read(0, 0, None), column);
    assert_eq!(&flat(chunk, column).read(None).unwrap(), column);
    let only: Vec<usize> = (0..column.len()).filter(|row| row % 97 < 3).collect();
    let picked = FlatColumn { only: Some(&only), ..flat(chunk, column) }.read(None).unwrap();
    assert_eq!(&picked, &file.read(0, 0, Some(&only)));
}

#[track_caller]
fn check(column: impl Array + 'static, encoding: Encoding, bytes_max: f64) {
    let column: ArrayRef = Arc::new(column);
    let mut choice = Choice::default();
    let chunk = pack(&column, 4_096, &mut choice);
    assert_read_back(&chunk, &column);
    let bytes = chunk.bytes.file_bytes as f64 / RECORDS as f64;
    assert_eq!(choice.chosen.unwrap().form.encoding, encoding);
    assert!(bytes <= bytes_max, "{bytes} bytes a record");
    assert_eq!(pack(&column, 4_096, &mut choice).bytes.ranges, chunk.bytes.ranges, "the next chunk is alike");
}

fn prices() -> Float64Array {
    random().map(|number| (number % 2_000_000) as f64 / 1_000.0).collect()
}

fn measurements() -> Float64Array {
    random().map(|number| (number >> 11) as f64 / 1e16).collect()
}

#[test]
fn numbers_take_the_form_that_suits_them() {
    check(prices(), Encoding::PLAIN, 4.3);
    check(measurements(), Encoding::BYTE_STREAM_SPLIT, 7.1);
    let odd = [f64::NAN, -f64::NAN, -0.0, 0.0, f64::INFINITY, f64::MIN_POSITIVE, 0.1, 1.5];
    let odd = random().map(|number| odd[usize::from(number.to_le_bytes()[0] % 8)]);
    check(odd.collect::<Float64Array>(), Encoding::RLE_DICTIONARY, 0.4);
    let sizes = random().map(|number| (number % 60_000).cast_signed() >> (number >> 61));
    check(sizes.collect::<Int64Array>(), Encoding::BYTE_STREAM_SPLIT, 1.9);
    let shapes = random().map(|number| u32::try_from((number % 70_000) >> (number >> 61)).unwrap());
    check(shapes.collect::<arrow_array::UInt32Array>(), Encoding::BYTE_STREAM_SPLIT, 2.0);
    // A whole page has no value.
    let counter = (0..).zip(random()).map(|(row, number): (i64, u64)| {
        (row >= 5_000 && number % 3 > 0).then(|| row * 7 + (number >> 62).cast_signed())
    });
    check(counter.collect::<Int64Array>(), Encoding::DELTA_BINARY_PACKED, 1.0);
}

#[test]
fn varied_texts_and_ids_take_little_more_than_their_random_bits() {
    let users = random().map(|number| format!("user-{:05}", number % 100_000));
    check(StringArray::from_iter_values(users), Encoding::DELTA_BYTE_ARRAY, 2.3);
    let digits = random().map(|number| format!("{number:016x}"));
    check(StringArray::from_iter_values(digits), Encoding::DELTA_BYTE_ARRAY, 8.1);
    let ids = |distinct: u64, width: usize| {
        let ids = random().map(|number| xxh3_64(&(number % distinct).to_le_bytes()));
        let ids = ids.map(|id| [id.to_le_bytes(), id.wrapping_mul(id).to_be_bytes()].concat()[..width].to_vec());
        FixedSizeBinaryArray::try_from_iter(ids).unwrap()
    };
    check(ids(1_200, 16), Encoding::RLE_DICTIONARY, 2.7);
    check(ids(1_200, 8), Encoding::RLE_DICTIONARY, 2.1);
    check(ids(u64::MAX, 8), Encoding::PLAIN, 8.1);
}

#[test]
fn the_form_follows_values_that_change() {
    let prices: ArrayRef = Arc::new(prices());
    let measurements: ArrayRef = Arc::new(measurements());
    let mut choice = Choice::default();
    let mut is_split = |column| {
        let chunk = pack(column, 4_096, &mut choice);
        chunk.metadata.encodings().any(|encoding| encoding == Encoding::BYTE_STREAM_SPLIT)
    };
    assert!(!is_split(&prices));
    assert!(is_split(&measurements), "at once where chunks grow");
    assert_eq!((1..=CHUNKS_PER_TRIAL).find(|_| !is_split(&prices)), Some(CHUNKS_PER_TRIAL), "else at the next trial");
}

/// A short column of each type that has several forms, with extreme values and nulls.
fn extreme_columns() -> [(ArrayRef, &'static [Form]); 5] {
    let doubles = [Some(f64::NAN), None, Some(-0.0), Some(0.0), Some(-f64::NAN), Some(f64::MIN), Some(-0.0)];
    let integers = [Some(i64::MIN), Some(i64::MAX), None, Some(-1), Some(0), Some(i64::MIN), Some(1 << 40)];
    let short = [Some(u32::MAX), None, Some(0), Some(1 << 31), Some(256), Some(0), Some(7)];
    let ids = |width: usize| {
        FixedSizeBinaryArray::try_from_iter([0_u8, 255, 0, 7, 255, 1, 7].map(|byte| vec![byte; width]).into_iter())
    };
    [
        (Arc::new(Float64Array::from(doubles.to_vec())), OF_DOUBLES),
        (Arc::new(Int64Array::from(integers.to_vec())), OF_INTEGERS),
        (Arc::new(arrow_array::UInt32Array::from(short.to_vec())), OF_SHORT_INTEGERS),
        (Arc::new(ids(16).unwrap()), OF_IDS),
        (Arc::new(ids(8).unwrap()), OF_IDS),
    ]
}

/// zstd stores such short pages as they are, so the flips reach the decoders.
#[test]
fn each_form_returns_extreme_values_and_survives_each_flipped_bit() {
    for (column, forms) in extreme_columns() {
        for &form in forms {
            let chunk = pack(
                &column,
                4,
                &mut Choice { chosen: Some(ChosenForm { form, bytes: 0, chunks_left: 0 }), is_shared: false },
            );
            assert!(chunk.metadata.encodings().any(|encoding| encoding == form.encoding), "{form:?}");
            assert_read_back(&chunk, &column);
            let whole = &chunk.bytes.ranges[0].1;
            for bit in 0..whole.len() * 8 {
                let mut bytes = whole.to_vec();
                bytes[bit / 8] ^= 1 << (bit % 8);
                for only in [None, Some(&[0, 3, 6][..])] {
                    let found = FlatColumn { chunk: &bytes, only, ..flat(&chunk, &column) }.read(None);
                    let wanted = only.map_or(column.len(), <[usize]>::len);
                    assert!(found.iter().all(|found| found.len() == wanted), "{form:?}, bit {bit}");
                }
            }
        }
    }
}

/// Texts that begin alike, down to half a character. Some are equal, some are the prefix alone, and some are missing.
fn texts() -> impl Strategy<Value = Vec<Option<String>>> {
    let prefix = prop_oneof![".{0,6}", ".{100,200}"];
    let suffix = prop_oneof![8 => "[가-힣]{2,4}", 1 => ""];
    let few = prop::collection::vec(prop::option::of("[ab]{0,9}"), 1..300);
    let varied = (prefix, prop::collection::vec(prop::option::weighted(0.8, suffix), 400..500));
    let varied = varied.prop_map(|(prefix, suffixes)| {
        suffixes.into_iter().map(|suffix| Some(format!("{prefix}{}", suffix?))).collect()
    });
    // Ids of one length, which also occur across the border of two. One of another length may follow a long run of them.
    let ids = prop::collection::vec(prop::option::weighted(0.9, "[ab]{12}"), 400..500);
    let ids = (ids, "[ab]{11,12}", "(id-)?").prop_map(|(ids, last, prefix)| {
        let repeating = [Some("a".repeat(11) + "b"), Some("b".repeat(12)), Some("b".repeat(12))];
        let all = ids.into_iter().zip(repeating.into_iter().cycle()).enumerate();
        let all = all.map(|(index, (id, repeating))| if index % 50 < 3 { repeating } else { id });
        all.chain([Some(last)]).map(|id| Some(format!("{prefix}{}", id?))).collect()
    });
    prop_oneof![1 => few, 3 => varied, 3 => ids]
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn texts_are_read_back_and_equal_ones_are_found(
        texts in texts(), page_records in prop_oneof![1..9usize, 9..600usize],
        picks in prop::collection::vec((any::<prop::sample::Index>(), 0..3usize), 1..4),
    ) {
        let column: ArrayRef = Arc::new(StringArray::from(texts.clone()));
        let chunk = pack(&column, page_records, &mut Choice::default());
        assert_read_back(&chunk, &column);
        // A text of the column, its beginning, or a longer one.
        let wanted = picks.iter().map(|(pick, change)| {
            let mut text = pick.get(&texts).clone().unwrap_or_default();
            match change {
                0 => {}
                1 => drop(text.pop()),
                _ => text.push('\0'),
            }
            text.into_boxed_str()
        });
        let wanted: Vec<Box<str>> = wanted.collect();
        let expected: Vec<bool> = column.as_string::<i32>().iter().map(|text| wanted.iter().any(|wanted| Some(&**wanted) == text)).collect();
        prop_assert_eq!(flat(&chunk, &column).equal_to(&wanted).unwrap().iter().collect::<Vec<bool>>(), expected);
    }

    /// zstd stores a page of a few texts as it is, so the changes reach lengths and levels.
    #[test]
    fn changed_pages_of_texts_are_survived(
        texts in texts(), flips in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
    ) {
        let column: ArrayRef = Arc::new(StringArray::from(texts));
        let chunk = pack(&column, 3, &mut Choice::default());
        for (index, bits) in flips {
            let mut bytes = chunk.bytes.ranges[0].1.to_vec();
            *index.get_mut(&mut bytes) ^= bits;
            let changed = FlatColumn { chunk: &bytes, ..flat(&chunk, &column) };
            prop_assert!(changed.read(None).iter().all(|found| found.len() == column.len()));
            let only = [0, column.len() - 1];
            let only = &only[..column.len().min(2)];
            let picked = FlatColumn { only: Some(only), ..changed }.read(None);
            prop_assert!(picked.iter().all(|found| found.len() == only.len()));
            prop_assert!(changed.equal_to(&["a".into()]).iter().all(|found| found.len() == column.len()));
        }
    }
}
