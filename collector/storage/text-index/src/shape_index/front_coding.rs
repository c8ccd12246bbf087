//! Front coding of sorted shapes: each is the length of the prefix that it shares with the one before, and its rest.
//!
//! JSON lines have a shape for each combination of their words, and neighbours differ only near their ends. zstd alone
//! spends more on the distance and the length of each shared prefix than on the rest.
//!
//! The lengths are decimal. No shape holds a digit, so they also separate the shapes.

use super::list::END;
use crate::limits::{FRONT_CODED_SHAPES_PER_BLOCK, SHAPE_BYTES_MAX};

/// The most digits of a length.
pub(super) const DIGITS_MAX: usize = SHAPE_BYTES_MAX.ilog10() as usize + 1;
/// Front coding must leave at most one byte in this many, so that its larger blocks are about as quick to unpack.
const KEPT_SHARE: usize = 4;

/// Whether these sorted, distinct texts are worth front coding.
pub(super) fn pays_off(texts: &[&str]) -> bool {
    // An empty text could not separate two lengths. All others have a rest, since they are sorted and distinct.
    if texts.len() < FRONT_CODED_SHAPES_PER_BLOCK || texts[0].is_empty() {
        return false;
    }
    let all: usize = texts.iter().map(|text| text.len()).sum();
    let shared: usize = texts.windows(2).map(|pair| shared_bytes(pair[0], pair[1])).sum();
    (all - shared) * KEPT_SHARE <= all
}

pub(super) fn encode(texts: &[&str]) -> Vec<u8> {
    let mut coded = Vec::new();
    let mut previous = "";
    for text in texts {
        let shared = shared_bytes(previous, text);
        let rest = &text.as_bytes()[shared..];
        assert!(!rest.iter().any(u8::is_ascii_digit), "a shape holds no digit");
        coded.extend(shared.to_string().bytes());
        coded.extend(rest);
        previous = text;
    }
    coded
}

/// Restores the texts, each followed by [`END`]. `None` unless they then take `plain_bytes`.
pub(super) fn decode(coded: &[u8], plain_bytes: usize) -> Option<Vec<u8>> {
    let mut plain = Vec::with_capacity(plain_bytes);
    let mut previous = 0..0;
    let mut runs = coded.chunk_by(|current, next| current.is_ascii_digit() == next.is_ascii_digit());
    while let Some(digits) = runs.next() {
        let shared: usize = str::from_utf8(digits).ok()?.parse().ok()?;
        let rest = runs.next()?;
        let start = plain.len();
        if shared > previous.len() || start + shared + rest.len() >= plain_bytes {
            return None;
        }
        plain.extend_from_within(previous.start..previous.start + shared);
        plain.extend(rest);
        previous = start..plain.len();
        plain.push(END);
    }
    (plain.len() == plain_bytes).then_some(plain)
}

fn shared_bytes(left: &str, right: &str) -> usize {
    let words = left.as_bytes().as_chunks::<8>().0.iter().zip(right.as_bytes().as_chunks::<8>().0);
    let whole = 8 * words.take_while(|(left, right)| left == right).count();
    let bytes = left.as_bytes()[whole..].iter().zip(&right.as_bytes()[whole..]);
    whole + bytes.take_while(|(left, right)| left == right).count()
}

#[cfg(test)]
mod tests;
