//! Whether nearly all strings of a column differ.

use super::values::{Kind, Values};
use basics::TextHash;

/// Most strings of a column that are sampled.
const SAMPLE: usize = 2_048;
/// For fewer strings the cost of a dictionary is negligible.
const SAMPLE_MIN: usize = 256;
/// Slots for their hashes: enough that few collide by chance.
const SAMPLE_POSITIONS: usize = SAMPLE * 16;

/// True when, in a sample, at least seven in eight strings of a column differ from all others. For 16,384 records with
/// randomly drawn strings, that takes about 9,500 distinct values.
pub(super) fn is_varied(values: &Values<'_>) -> bool {
    let Kind::Texts(texts) = values.kind else { return false };
    let count = values.count_there(0..values.len());
    are_varied(count, || values.there(0..values.len()).map(|row| texts.value(row)))
}

/// Like `is_varied`, for `count` strings.
pub(crate) fn are_varied<'t, I: Iterator<Item = &'t str>>(count: usize, texts: impl FnOnce() -> I) -> bool {
    if count < SAMPLE_MIN {
        return false;
    }
    let hash = TextHash::default();
    let mut positions = vec![false; SAMPLE_POSITIONS];
    let mut examined = 0;
    let mut different = 0;
    for text in texts().step_by(count.div_ceil(SAMPLE)) {
        let index = usize::try_from(hash.hash(text) % SAMPLE_POSITIONS as u64).expect("there are few places");
        examined += 1;
        different += usize::from(!std::mem::replace(&mut positions[index], true));
    }
    different * 8 >= examined * 7
}

#[cfg(test)]
mod tests;
