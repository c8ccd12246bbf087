//! The store that version 2 of parts with series left behind, which must open for ever.
//!
//! The sample is in tests/formats/series-part-2. `UPDATE_EXPECT=1` rewrites it. Do that only for a new version of the format, which
//! gets its own directory. `tests/e2e` reads the same files with DuckDB.

use super::histograms::{exemplar, histogram};
use super::*;
use std::fs;

/// A part of floats, and one with every other kind of row.
pub(super) fn requests() -> Vec<Request> {
    let of = |hint, counts: &[f64]| histogram(hint, counts);
    let both_signs = NativeHistogram {
        layout: BucketLayout::Exponential { scale: 3, zero_threshold: 0.001 },
        negative: vec![Bucket { index: 4, count: 2.0 }],
        zero_count: 1.0,
        count: 9.0,
        ..of(ResetHint::Reset, &[5.0])
    };
    let layout = BucketLayout::Custom([0.1, 2.5].into());
    let histograms = [
        of(ResetHint::Unknown, &[1.0, 0.0, 2.0]),
        of(ResetHint::NotReset, &[4.0, 1.0, 2.0]),
        both_signs,
        of(ResetHint::Delta, &[3.0, 1.0]),
        of(ResetHint::Delta, &[0.0, 2.0]),
        of(ResetHint::Delta, &[7.0]),
        NativeHistogram { layout, ..of(ResetHint::Gauge, &[0.0, 0.0, 0.5, 1.5]) },
    ];
    let values = histograms.map(Value::Histogram).into_iter().chain([Value::Float(STALE.to_bits())]);
    let points = (1..).zip(values).map(|(step, value)| (0, DAY_MS + step, Point { start_ms: DAY_MS, value })).collect();
    let floats = [(1, 1, 20.25), (1, 2, 20.5), (4, 1, 0.1 + 0.2), (7, 1, 1.0)]
        .map(|(number, time_ms, value)| (number, time_ms, f64::to_bits(value)));
    vec![
        Request::floats(0, floats),
        Request { tenant: 0, points, exemplars: vec![(0, exemplar(DAY_MS, 0.3, "4bf92f35"))] },
    ]
}

#[test]
fn a_store_of_version_2_is_opened_and_answers_as_it_did() {
    let folder = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/formats/series-part-2"));
    let test = LabelTest::Equal("host-2".into());
    let deleted = SeriesSelection {
        matchers: vec![LabelMatcher { name: "instance".into(), test, is_negated: false }],
        ..all_time()
    };
    if std::env::var_os("UPDATE_EXPECT").is_some() {
        basics::ignore_error(fs::remove_dir_all(folder), "there may be none yet");
        let store = MetricStore::open(Arc::new(basics::OsDisk), folder, SETTINGS, &MemoryBudget::new(GIB)).unwrap();
        for request in &requests() {
            write(&store, request);
        }
        delete(&store, &requests(), 0, &deleted).unwrap();
    }
    let disk = FaultyDisk::new(0);
    let mut dirs = vec![folder.to_path_buf()];
    while let Some(dir) = dirs.pop() {
        for path in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                dirs.push(path);
            } else {
                disk.put(&Path::new(DIR).join(path.strip_prefix(folder).unwrap()), &fs::read(&path).unwrap());
            }
        }
    }
    let store = open(&disk).unwrap();
    replay(&store, &requests());
    assert_eq!((store.sealed(), store.lifecycle().part_stats().hidden_records), (2, 1));
    check_all(&store, &without(&requests(), 0, &deleted));
    merge_all(&store);
    check_all(&store, &without(&requests(), 0, &deleted));
}
