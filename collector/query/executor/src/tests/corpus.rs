//! The seeds of tests/fuzz and their neighbours: parts of any bytes, and any text as a query.

use super::sample_part;
use crate::fuzz::{Dataset, part};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use testkit::decoded_records::to_log_batch;
use testkit::faulty_disk::FaultyDisk;
use testkit::fuzz_corpus::{Effort, replay, seeds};
use testkit::naive;

#[test]
fn any_bytes_in_the_files_of_a_part_are_survived() {
    replay("part", Effort::default(), |input| part(Arc::new(FaultyDisk::new(0)), input));
}

/// The parts of the samples, each as one input.
fn sample_seeds() -> Vec<(String, Vec<u8>)> {
    let samples = [("part-2", "sample_2"), ("part-3", "sample_3"), ("part-4", "sample_4")];
    samples.iter().flat_map(|(sample, name)| seeds_from_sample(sample, name)).collect()
}

fn seeds_from_sample(sample: &str, begin: &str) -> Vec<(String, Vec<u8>)> {
    let disk = sample_part::load_from(sample);
    let indexes: Vec<_> = disk.paths().into_iter().filter(|path| path.ends_with("index")).collect();
    indexes
        .iter()
        .map(|path| {
            let index = disk.bytes(path);
            let records = disk.bytes(&path.with_file_name("records.parquet"));
            let length = u32::try_from(index.len()).unwrap().to_le_bytes();
            let name = path.parent().unwrap().file_name().unwrap().to_string_lossy().into_owned();
            (format!("{begin}_{name}"), [&length[..], &index, &records].concat())
        })
        .collect()
}

/// Writes the seeds that are whole parts when `UPDATE_EXPECT` is set; else wants them to be there.
#[test]
fn the_corpus_has_whole_parts() {
    let folder = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/fuzz/corpus/part"));
    for (name, bytes) in sample_seeds() {
        if std::env::var_os("UPDATE_EXPECT").is_some() {
            fs::create_dir_all(folder).unwrap();
            fs::write(folder.join(&name), &bytes).unwrap();
        }
        assert!(seeds("part").iter().any(|seed| seed.bytes == bytes), "{name} is missing; UPDATE_EXPECT=1 writes it");
    }
}

mod suite_properties {
    use super::*;

    #[test]
    #[ignore = "suite properties"]
    fn any_text_finds_what_the_reference_finds() {
        let dataset = Dataset::new(Arc::new(FaultyDisk::new(0)), &to_log_batch);
        for target in ["query", "search_lang"] {
            replay(target, Effort::default(), |input| dataset.ask(&naive::matches, input));
        }
    }
}
