//! Writes the seeds that are whole stored forms: `cargo run --release -p text-index --example write_seeds tests/fuzz/corpus`.

use std::path::PathBuf;
use text_index::{LetterTrigrams, ShapeIndex};

fn main() -> std::io::Result<()> {
    let folder = PathBuf::from(std::env::args().nth(1).expect("the folder of the corpora"));
    let shapes = ["connect to \u{1a}.\u{1a}", "disk full on node-\u{1a}", "검색 timeout"];
    std::fs::write(folder.join("shape_index/three_shapes"), ShapeIndex::encode(&shapes, 3))?;
    std::fs::write(folder.join("shape_index/no_shapes"), ShapeIndex::encode(&[], 3))?;
    let mut trigrams = LetterTrigrams::new();
    trigrams.insert("x1timeout");
    std::fs::write(folder.join("word_set/trigrams"), trigrams.encode())
}
