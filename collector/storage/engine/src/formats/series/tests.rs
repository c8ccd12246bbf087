use super::*;
use crate::limits::GROUP_RECORDS_MAX;
use basics::Disk;
use bytes::Bytes;
use model::{LabelSet, STALE, Samples, SeriesSelection};
use parquet::file::reader::{FileReader, SerializedFileReader};
use parquet::record::{Field, ListAccessor, Row, RowAccessor};
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

const SETTINGS: SeriesSettings = SeriesSettings { zstd_level: 1, group_samples: 40, page_samples: 7 };
/// By series, time and bits of the value.
type AllSamples = BTreeMap<(String, String), Vec<(i64, u64)>>;

fn labels(name: &str, instance: &str) -> LabelSet {
    let pairs = [("__name__", name), ("instance", instance), ("Zone", "a")];
    LabelSet::new(pairs.into_iter().map(|(name, value)| (name.into(), value.into())).collect())
}

fn write(disk: &FaultyDisk, dir: &Path, all: &AllSamples) -> WrittenSeries {
    let mut writer = SeriesWriter::create(disk, dir, SETTINGS, SeriesColumns::Basic).unwrap();
    let mut series: Vec<_> = all.iter().map(|((name, instance), samples)| (labels(name, instance), samples)).collect();
    series.sort_by(|left, right| compare_labels(&left.0, &right.0));
    for (labels, samples) in series {
        let texts = writer.texts();
        let labels: Vec<_> = labels.iter().map(|(name, value)| (texts.number(name), texts.number(value))).collect();
        let (times, values): (Vec<i64>, Vec<f64>) =
            samples.iter().map(|(time, bits)| (*time, f64::from_bits(*bits))).unzip();
        writer.push(&labels, &Samples::floats(times, values), 0..samples.len()).unwrap();
    }
    writer.finish(disk).unwrap().unwrap()
}

/// All rows by this crate's own reader.
fn read(disk: &FaultyDisk, dir: &Path, written: &WrittenSeries) -> AllSamples {
    let context = Arc::new(SeriesContext::new(1 << 20, LabelHash::default()));
    let part = context.part(Arc::new(disk.clone()), dir.to_path_buf(), written.files);
    assert_eq!(part.verify().unwrap(), written.samples);
    let selection = SeriesSelection { matchers: Vec::new(), first_ms: i64::MIN, last_ms: i64::MAX };
    let mut finder = part.finder(&selection, RowKinds::ALL, PartDeletes::default()).unwrap();
    let mut reader = part.reader(PartDeletes::default()).unwrap();
    let mut found = Vec::new();
    let mut all = AllSamples::new();
    for group in 0..finder.groups() {
        finder.find(group, &mut found, &|_| Ok(())).unwrap().unwrap();
        for row in &found {
            let labels = finder.labels(row);
            assert_eq!(finder.hash(row), context.hash(&labels));
            let mut samples = Samples::default();
            reader.read((row.group, row.row), (i64::MIN, i64::MAX), &mut samples).unwrap();
            let bits = samples.values.iter().map(|value| value.to_bits());
            let series = all.entry((labels.get("__name__").to_owned(), labels.get("instance").to_owned())).or_default();
            series.extend(samples.times_ms.iter().copied().zip(bits));
        }
    }
    all
}

/// All rows as the Parquet library has them.
fn read_by_library(disk: &FaultyDisk, dir: &Path) -> AllSamples {
    let bytes = Bytes::from(disk.bytes(&dir.join(SERIES_FILE)));
    let mut all = AllSamples::new();
    for row in SerializedFileReader::new(bytes).unwrap().get_row_iter(None).unwrap() {
        read_row(&row.unwrap(), &mut all);
    }
    all
}

fn read_row(row: &Row, all: &mut AllSamples) {
    let column = |name: &str| row.get_column_iter().position(|(column, _)| column == name).unwrap();
    let pairs = row.get_map(column("labels")).unwrap().entries();
    let label = |name: &str| match pairs.iter().find(|(key, _)| *key == Field::Str(name.to_owned())) {
        Some((_, Field::Str(value))) => value.clone(),
        _ => String::new(),
    };
    assert_eq!(label("Zone"), "a");
    let times = row.get_list(column("times")).unwrap();
    let times: Vec<i64> = (0..times.len()).map(|index| times.get_timestamp_millis(index).unwrap()).collect();
    let numbers = row.get_list(column("numbers")).unwrap();
    let doubles = row.get_list(column("doubles")).unwrap();
    let exponent = row.get_ubyte(column("exponent")).unwrap();
    let base = row.get_long(column("base")).unwrap();
    let numbers = (0..numbers.len()).map(|index| unscaled(base + numbers.get_long(index).unwrap(), exponent));
    let doubles = (0..doubles.len()).map(|index| doubles.get_double(index).unwrap());
    let values: Vec<f64> = numbers.chain(doubles).collect();
    assert_eq!((times.len(), times.len()), (values.len(), row.get_uint(column("count")).unwrap() as usize));
    assert_eq!(times[0], row.get_timestamp_millis(column("first")).unwrap());
    assert_eq!(times[times.len() - 1], row.get_timestamp_millis(column("last")).unwrap());
    let name = row.get_string(column("name")).unwrap().clone();
    let series = all.entry((name, label("instance"))).or_default();
    series.extend(times.into_iter().zip(values.into_iter().map(f64::to_bits)));
}

fn value() -> impl Strategy<Value = u64> {
    prop_oneof![
        12 => (-500i64..500, 0u8..3).prop_map(|(number, exponent)| unscaled(number, exponent).to_bits()),
        1 => any::<u64>(),
        1 => Just(STALE.to_bits()),
        1 => Just((-0.0f64).to_bits()),
    ]
}

fn everything() -> impl Strategy<Value = AllSamples> {
    let series = (prop::sample::select(vec!["", "a", "b", "requests"]), 0u8..12);
    let series = series.prop_map(|(name, instance)| (name.to_owned(), format!("host-{instance}")));
    let times = prop_oneof![9 => (0i64..200).prop_map(|step| step * 15_000), 1 => any::<i64>()];
    let samples = prop::collection::btree_map(times, value(), 1..60).prop_map(|samples| samples.into_iter().collect());
    prop::collection::btree_map(series, samples, 1..12)
}

proptest! {
    #![proptest_config(testkit::random_cases::costly_cases(256))]

    #[test]
    fn series_come_back_bit_for_bit_and_any_reader_of_parquet_finds_the_same(all in everything()) {
        let disk = FaultyDisk::new(1);
        let dir = Path::new("/parts/1");
        let written = write(&disk, dir, &all);
        prop_assert_eq!(&read(&disk, dir, &written), &all);
        prop_assert_eq!(&read_by_library(&disk, dir), &all);
    }

    #[test]
    fn merged_parts_have_each_time_once_and_the_later_part_counts(parts in prop::collection::vec(everything(), 2..5)) {
        let disk = FaultyDisk::new(1);
        let context = Arc::new(SeriesContext::new(1 << 20, LabelHash::default()));
        let mut wanted: BTreeMap<(String, String), BTreeMap<i64, u64>> = BTreeMap::new();
        let mut inputs = Vec::new();
        for (number, part) in parts.iter().enumerate() {
            let dir = format!("/parts/{number}");
            inputs.push(context.part(Arc::new(disk.clone()), dir.clone().into(), write(&disk, Path::new(&dir), part).files));
            for (series, samples) in part {
                wanted.entry(series.clone()).or_default().extend(samples.iter().copied());
            }
        }
        let wanted: AllSamples = wanted.into_iter().map(|(series, samples)| (series, samples.into_iter().collect())).collect();
        let inputs: Vec<_> = inputs.iter().map(|part| (part, PartDeletes::default())).collect();
        let dir = Path::new("/parts/merged");
        let merged = merge_series(&disk, dir, &inputs, SETTINGS, None, &|| false).unwrap();
        let counted = |all: &AllSamples| all.values().map(|samples| samples.len() as u64).sum::<u64>();
        prop_assert_eq!(merged.written.as_ref().unwrap().samples, counted(&wanted));
        prop_assert_eq!(merged.doubled + merged.written.as_ref().unwrap().samples, parts.iter().map(counted).sum::<u64>());
        prop_assert_eq!(read(&disk, dir, merged.written.as_ref().unwrap()), wanted);
    }
}

#[test]
fn a_series_of_decimals_is_one_row_and_its_stale_marker_another() {
    let disk = FaultyDisk::new(1);
    let dir = Path::new("/parts/1");
    let decimals = (0..100).map(|step| (step * 15_000, (step as f64 / 4.0).to_bits()));
    let samples: Vec<(i64, u64)> = decimals.chain([(1_500_000, STALE.to_bits())]).collect();
    let all = AllSamples::from([(("up".to_owned(), "host-1".to_owned()), samples)]);
    let written = write(&disk, dir, &all);
    assert_eq!((written.rows, written.samples), (2, 101));
    assert_eq!(read(&disk, dir, &written), all);
}

#[test]
fn an_index_of_any_bytes_is_read_without_harm() {
    let disk = FaultyDisk::new(1);
    let dir = Path::new("/parts/1");
    let all = AllSamples::from([(("up".to_owned(), "host-1".to_owned()), vec![(1, 2), (3, 4)])]);
    let written = write(&disk, dir, &all);
    let index = dir.join(SERIES_INDEX_FILE);
    let sound = disk.bytes(&index);
    for offset in 16..sound.len() {
        for bit in 0..8 {
            let mut bytes = sound.clone();
            bytes[offset] ^= 1 << bit;
            crate::formats::part::index_file::repair_index_checksums(&mut bytes);
            disk.put(&index, &bytes);
            let tail_at = bytes.len() - 16 - 28 * 3;
            let mut files = written.files;
            files.index.tail_crc32c = crc32c::crc32c(&bytes[tail_at..]);
            let context = Arc::new(SeriesContext::new(1 << 20, LabelHash::default()));
            let part = context.part(Arc::new(disk.clone()), dir.to_path_buf(), files);
            let selection = SeriesSelection { matchers: Vec::new(), first_ms: i64::MIN, last_ms: i64::MAX };
            let Ok(mut finder) = part.finder(&selection, RowKinds::ALL, PartDeletes::default()) else { continue };
            let Ok(mut reader) = part.reader(PartDeletes::default()) else { continue };
            let mut found = Vec::new();
            for group in 0..finder.groups() {
                if finder.find(group, &mut found, &|_| Ok(())).is_err() {
                    continue;
                }
                for row in &found {
                    let mut samples = Samples::default();
                    drop(reader.read((row.group, row.row), (i64::MIN, i64::MAX), &mut samples));
                    assert!(samples.values.len() <= GROUP_RECORDS_MAX as usize);
                }
            }
        }
    }
    let _disk: &dyn Disk = &disk;
}

#[test]
fn a_search_for_series_can_be_stopped_between_two_labels_of_a_row_group() {
    let disk = FaultyDisk::new(1);
    let dir = Path::new("/parts/1");
    let all = (0..9).map(|number| (("up".to_owned(), format!("host-{number}")), vec![(1, 0)])).collect();
    let context = Arc::new(SeriesContext::new(1 << 20, LabelHash::default()));
    let part = context.part(Arc::new(disk.clone()), dir.to_path_buf(), write(&disk, dir, &all).files);
    let matchers = vec![model::LabelMatcher {
        name: "instance".into(),
        test: model::LabelTest::Equal("x".into()),
        is_negated: true,
    }];
    let selection = SeriesSelection { matchers, first_ms: i64::MIN, last_ms: i64::MAX };
    let mut found = Vec::new();
    let left = std::cell::Cell::new(20_usize);
    let stopped = || model::SeriesError::Stopped("too long".to_owned());
    let worked = |bytes| left.get().checked_sub(bytes).map(|rest| left.set(rest)).ok_or_else(stopped);
    assert!(
        part.finder(&selection, RowKinds::ALL, PartDeletes::default())
            .unwrap()
            .find(0, &mut found, &worked)
            .unwrap()
            .is_err()
    );
    assert_eq!(found.len(), 3);
}

#[test]
fn long_rows_whose_pages_are_aligned_or_packed_in_pieces_come_back() {
    let disk = FaultyDisk::new(1);
    let dir = Path::new("/parts/1");
    let series = |name: &str, value: fn(i64) -> f64| {
        ((name.to_owned(), "host-1".to_owned()), (0..3_001).map(|step| (step, value(step).to_bits())).collect())
    };
    let counter = series("counter", |step| (step * 20 + step * step % 19) as f64);
    let all = AllSamples::from([counter, series("exact", |step| (step as f64 + 0.3).sqrt())]);
    let written = write(&disk, dir, &all);
    assert_eq!((read(&disk, dir, &written), read_by_library(&disk, dir)), (all.clone(), all));
}

#[test]
fn a_search_by_a_test_of_the_name_reads_no_rows_of_other_metrics_again() {
    let disk = FaultyDisk::new(1);
    let dir = Path::new("/parts/1");
    let name = |number| if number == 0 { "down" } else { "up" }.to_owned();
    let all = (0..2_000).map(|number| ((name(number), format!("host-{number}")), vec![(1, 0)])).collect();
    // The rows do not all fit into this cache.
    let context = Arc::new(SeriesContext::new(128 << 10, LabelHash::default()));
    let part = context.part(Arc::new(disk.clone()), dir.to_path_buf(), write(&disk, dir, &all).files);
    let matcher =
        model::LabelMatcher { name: "__name__".into(), test: model::LabelTest::Equal("up".into()), is_negated: true };
    let selection = SeriesSelection { matchers: vec![matcher], first_ms: i64::MIN, last_ms: i64::MAX };
    let mut index_bytes = Vec::new();
    for _ in 0..2 {
        let read_before = crate::BytesRead::for_this_thread();
        let mut finder = part.finder(&selection, RowKinds::ALL, PartDeletes::default()).unwrap();
        let mut found = Vec::new();
        let mut count = 0;
        for group in 0..finder.groups() {
            finder.find(group, &mut found, &|_| Ok(())).unwrap().unwrap();
            count += found.len();
        }
        assert_eq!(count, 1);
        index_bytes.push(crate::BytesRead::for_this_thread().since(read_before).index);
    }
    assert!(index_bytes[1] * 20 < index_bytes[0], "{index_bytes:?}");
}
