//! Glob patterns for keys and channels: `*`, `?`, `[a-z]`, `[^x]`, and `\` to escape a character.
//!
//! Most patterns are matched by backtracking after each star. Where that would backtrack too much, all pattern
//! positions are tracked at once instead, 64 per step, so the time grows only with the length of the text.

use crate::error::CommandError;
use crate::limits::PATTERN_BYTES_MAX;

/// Refuses a pattern that is longer than any that a person writes.
///
/// # Errors
/// [`CommandError::Other`]
pub fn check_pattern(pattern: &[u8]) -> Result<(), CommandError> {
    if pattern.len() <= PATTERN_BYTES_MAX {
        return Ok(());
    }
    Err(CommandError::other(format!("ERR a pattern may have at most {PATTERN_BYTES_MAX} bytes")))
}

/// Tells whether a text matches a pattern.
pub fn matches(pattern: &[u8], text: &[u8]) -> bool {
    // Each byte that is looked at again costs a step.
    let timeout = 256 + text.len().saturating_mul(2);
    by_trying(pattern, text, timeout).unwrap_or_else(|| Automaton::new(pattern).matches(text))
}

/// Matches by backtracking; `None` when the step budget is used up.
fn by_trying(pattern: &[u8], text: &[u8], timeout: usize) -> Option<bool> {
    let mut pattern = pattern;
    let mut text = text;
    let mut timeout = timeout;
    // Where to resume when the text after the last star does not match: one byte later.
    let mut retry: Option<(&[u8], &[u8])> = None;
    loop {
        if let [b'*', rest @ ..] = pattern {
            if rest.is_empty() {
                return Some(true);
            }
            retry = Some((rest, text));
            pattern = rest;
            continue;
        }
        let step = match (pattern.first(), text.split_first()) {
            (None, None) => return Some(true),
            (Some(_), Some((byte, behind))) => one(pattern, *byte).map(|rest| (rest, behind)),
            (None, Some(_)) | (Some(_), None) => None,
        };
        timeout = timeout.checked_sub(1)?;
        match (step, &mut retry) {
            (Some((rest, behind)), _) => {
                pattern = rest;
                text = behind;
            }
            (None, Some((after_star, from))) => match from.split_first() {
                None => return Some(false),
                Some((_, later)) => {
                    *from = later;
                    pattern = after_star;
                    text = later;
                }
            },
            (None, None) => return Some(false),
        }
    }
}

/// The rest of the pattern, if its first token matches the byte.
fn one(pattern: &[u8], byte: u8) -> Option<&[u8]> {
    let (is_it, rest) = sign(pattern, byte);
    is_it.then_some(rest)
}

/// Whether the pattern's first token, which is not a star, matches a byte; and the rest of the pattern.
fn sign(pattern: &[u8], byte: u8) -> (bool, &[u8]) {
    match pattern {
        [b'?', rest @ ..] => (true, rest),
        [b'[', rest @ ..] => class(rest, byte),
        [b'\\', escaped, rest @ ..] => (*escaped == byte, rest),
        [sign, rest @ ..] => (*sign == byte, rest),
        [] => (false, pattern),
    }
}

/// Whether a byte is in the class that begins here, and the rest of the pattern. An unterminated class ends with the
/// pattern.
fn class(pattern: &[u8], byte: u8) -> (bool, &[u8]) {
    let (is_negated, mut rest) = match pattern {
        [b'^', rest @ ..] => (true, rest),
        rest => (false, rest),
    };
    let mut is_in = false;
    loop {
        match rest {
            [] => return (is_in != is_negated, rest),
            [b']', behind @ ..] => return (is_in != is_negated, behind),
            [b'\\', escaped, behind @ ..] => {
                is_in |= *escaped == byte;
                rest = behind;
            }
            [from, b'-', to, behind @ ..] => {
                is_in |= (*from.min(to)..=*from.max(to)).contains(&byte);
                rest = behind;
            }
            [sign, behind @ ..] => {
                is_in |= *sign == byte;
                rest = behind;
            }
        }
    }
}

/// The pattern positions that a text can have reached, one bit each.
struct Automaton {
    words: usize,
    /// For each byte, a bit set of the tokens that it matches.
    fits: Vec<u64>,
    /// Positions that accept any text: those before a star.
    stays: Vec<u64>,
    /// The number of tokens, excluding stars.
    signs: usize,
}

impl Automaton {
    fn new(pattern: &[u8]) -> Automaton {
        let words = pattern.len() / 64 + 1;
        let mut automaton = Automaton { words, fits: vec![0; words * 256], stays: vec![0; words], signs: 0 };
        let mut rest = pattern;
        while let Some(first) = rest.first() {
            let word = automaton.signs / 64;
            let bit = 1u64 << (automaton.signs % 64);
            if *first == b'*' {
                set(&mut automaton.stays, word, bit);
                rest = rest.get(1..).unwrap_or_default();
                continue;
            }
            for byte in 0..=u8::MAX {
                if sign(rest, byte).0 {
                    set(&mut automaton.fits, usize::from(byte) * words + word, bit);
                }
            }
            rest = sign(rest, 0).1;
            automaton.signs += 1;
        }
        automaton
    }

    fn matches(&self, text: &[u8]) -> bool {
        let mut positions = vec![0u64; self.words];
        set(&mut positions, 0, 1);
        for byte in text {
            let begin = usize::from(*byte) * self.words;
            let fits = self.fits.get(begin..begin + self.words).unwrap_or_default();
            let mut carry = 0;
            for ((index, fits), stays) in positions.iter_mut().zip(fits).zip(&self.stays) {
                let moved = *index & fits;
                *index = (*index & stays) | (moved << 1) | carry;
                carry = moved >> 63;
            }
        }
        positions.get(self.signs / 64).is_some_and(|index| index & (1 << (self.signs % 64)) != 0)
    }
}

fn set(words: &mut [u64], index: usize, bit: u64) {
    if let Some(word) = words.get_mut(index) {
        *word |= bit;
    }
}

#[cfg(test)]
mod tests;
