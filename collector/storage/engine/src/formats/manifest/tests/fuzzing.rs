//! Any bytes in a manifest: the corpus of the fuzz target, and neighbours of it for a bounded time.

use super::edits::{StoreOperation, add, tombstone};
use super::flips::small;
use crate::formats::manifest::layout::{encode, put_edit};
use crate::formats::manifest::{Edit, FORMAT, ManifestState};
use basics::{StateFormat, StateLayout};
use std::fs;
use std::path::Path;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;
use testkit::fuzz_corpus::{Effort, replay};

const TARGET: &str = "manifest";

fn run(input: &[u8]) {
    crate::formats::manifest::fuzz::manifest(Arc::new(FaultyDisk::new(0)), input);
}

/// An input that stands for a valid file with these edits.
fn forged(edits: &[Edit]) -> Vec<u8> {
    let mut bytes = [&[1], &u64::MAX.to_le_bytes()[..]].concat();
    for edit in edits {
        put_edit(&mut bytes, edit);
    }
    bytes
}

/// An input that is a file: two slots, without padding.
fn encode_state(state: &ManifestState) -> Vec<u8> {
    let disk = FaultyDisk::new(0);
    let path = Path::new("/slot");
    StateFormat { layout: StateLayout::Single, ..FORMAT }.write(&disk, path, &[&encode(state)]).unwrap();
    [vec![0], disk.bytes(path).repeat(2)].concat()
}

fn seeds() -> Vec<(&'static str, Vec<u8>)> {
    let (_, small) = small();
    let small = small.with(&StoreOperation::Quarantine.edits(&small)).unwrap();
    let ids = |part, open: &[u64]| Edit::NextIds { part, tombstone: 1 << 40, open_parts: open.to_vec() };
    vec![
        ("empty", encode_state(&ManifestState::default())),
        ("small", encode_state(&small)),
        ("small_made_to_fit", forged(&small.snapshot().collect::<Vec<_>>())),
        ("highest_ids", forged(&[ids(u64::MAX, &[5, 9]), Edit::Sealed(u64::MAX)])),
        ("part_without_watermark", forged(&[add(3)])),
        ("tombstone_in_a_snapshot", forged(&[ids(4, &[]), tombstone(7, 3)])),
        ("no_byte", vec![0]),
    ]
}

#[test]
fn any_bytes_in_a_manifest_are_survived() {
    replay(TARGET, Effort::default(), run);
}

/// Writes the corpus when `UPDATE_EXPECT` is set; else wants it to be there as it is.
#[test]
fn the_corpus_has_what_is_written_today() {
    let folder = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../../tests/fuzz/corpus")).join(TARGET);
    for (name, bytes) in seeds() {
        if std::env::var_os("UPDATE_EXPECT").is_some() {
            fs::create_dir_all(&folder).unwrap();
            fs::write(folder.join(name), &bytes).unwrap();
        }
        assert!(fs::read(folder.join(name)).unwrap() == bytes, "{name} differs; UPDATE_EXPECT=1 writes it");
    }
}
