//! Joins shapes that one statement of a program has logged into a pattern. Stored shapes stay as they are.
//!
//! A shape keeps every word without a digit, so paths, host names, weekdays and the names of users each make a shape of their own.
//! Two rules join them:
//! 1. A token is a value if it has a variable, is a path or a dotted name, or is a day, a month or a unit of size. Values in a row
//!    are one. Shapes with the same words and values are joined.
//! 2. Patterns that differ in one token, not the first, are joined if two words remain, and if there are [`VARIANTS_MIN`] of them
//!    or one has a value there. If only one word remains, it takes a value and [`SHORT_VARIANTS_MIN`] of them.
//!
//! Always true: no two patterns have the same text, a pattern with one shape is that shape, and
//! each fixed text of a pattern is in all of its shapes.
//!
//! Start at [`join_shapes`].

use crate::splitter::PLACEHOLDER;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

/// Fewer different words in one place are more likely different messages: `started`, `stopped`.
const VARIANTS_MIN: usize = 4;
/// A pattern with fewer words says little: `payment <_>` would hide `payment failed`.
const WORDS_MIN: usize = 2;
/// This many are the values of one statement even then, as in `Adding <_>`.
const SHORT_VARIANTS_MIN: usize = 16;
/// A shape with more tokens, such as a stack trace, is joined by the first rule only.
const TOKENS_MAX: usize = 64;
/// The memory that joining takes for each byte of the shapes, at most.
pub const JOINING_BYTES_PER_BYTE: usize = 48;

const VALUE_WORDS: [&str; 28] = [
    "Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun", "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep",
    "Oct", "Nov", "Dec", "B", "kB", "KB", "MB", "GB", "TB", "KiB", "MiB", "GiB",
];

/// Shapes that are one pattern.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct JoinedShapes {
    /// The text that they share, with [`PLACEHOLDER`] where they differ.
    pub pattern: String,
    /// Their indexes, ascending.
    pub shapes: Vec<usize>,
}

/// A word, or `None` for a value.
type Tokens<'a> = Vec<Option<&'a str>>;

/// Joins distinct shapes. The patterns are in the order of their first shapes; which are joined does not depend on that order.
pub fn join_shapes(shapes: &[&str]) -> Vec<JoinedShapes> {
    let mut groups = group_by_tokens(shapes);
    let mut joined = Vec::new();
    for (index, members) in variants(&groups) {
        let free: Vec<usize> = members.into_iter().filter(|member| !groups[*member].1.is_empty()).collect();
        let has_value = free.iter().any(|member| groups[*member].0[index].is_none());
        let Some(first) = free.first().map(|member| &groups[*member].0) else { continue };
        let is_joined = if words_beside(first, index) >= WORDS_MIN {
            free.len() >= if has_value { 2 } else { VARIANTS_MIN }
        } else {
            has_value && free.len() >= SHORT_VARIANTS_MIN
        };
        if is_joined {
            let indexes = free.into_iter().flat_map(|member| std::mem::take(&mut groups[member].1));
            joined.push(build_pattern(shapes, indexes.collect(), Some(index)));
        }
    }
    let rest = groups.into_iter().filter(|(_, indexes)| !indexes.is_empty());
    joined.extend(rest.map(|(_, indexes)| build_pattern(shapes, indexes, None)));
    let mut joined = join_again(&joined);
    // A placeholder may also stand for separators, so patterns with different tokens can end up with one text.
    joined.sort_unstable_by(|left, right| left.pattern.cmp(&right.pattern));
    joined.dedup_by(|next, known| {
        let is_same = next.pattern == known.pattern;
        if is_same {
            known.shapes.append(&mut next.shapes);
        }
        is_same
    });
    for group in &mut joined {
        group.shapes.sort_unstable();
    }
    joined.sort_unstable_by_key(|group| group.shapes[0]);
    joined
}

/// The indexes of the texts that have the same tokens, sorted by these.
fn group_by_tokens<'a>(texts: &[&'a str]) -> Vec<(Tokens<'a>, Vec<usize>)> {
    let mut by_tokens: HashMap<Tokens<'_>, Vec<usize>> = HashMap::new();
    for (index, text) in texts.iter().enumerate() {
        by_tokens.entry(shape_tokens(text).into_iter().map(|(_, token)| token).collect()).or_default().push(index);
    }
    let mut groups: Vec<(Tokens<'_>, Vec<usize>)> = by_tokens.into_iter().collect();
    groups.sort_unstable();
    groups
}

/// Applies the first rule to patterns. The second one turns the name in `set up git (1.2)` into a value, and values in a
/// row are one, so the pattern then has the tokens of `set up libc6 (2.3)`.
fn join_again(patterns: &[JoinedShapes]) -> Vec<JoinedShapes> {
    let texts: Vec<&str> = patterns.iter().map(|group| &*group.pattern).collect();
    let mut joined = Vec::new();
    for (_, members) in group_by_tokens(&texts) {
        let shapes = members.iter().flat_map(|member| &patterns[*member].shapes).copied().collect();
        joined.push(JoinedShapes { shapes, ..build_pattern(&texts, members, None) });
    }
    joined
}

/// The sets of groups that differ only in one place, each with that place. The largest comes first.
fn variants(groups: &[(Tokens<'_>, Vec<usize>)]) -> Vec<(usize, Vec<usize>)> {
    // The hash of all tokens but one, the place of that one, and the group.
    let mut keys: Vec<(u64, usize, usize)> = Vec::new();
    for (member, (tokens, _)) in groups.iter().enumerate() {
        if tokens.len() > TOKENS_MAX {
            continue;
        }
        let hashes: Vec<u64> = tokens
            .iter()
            .enumerate()
            .map(|token| {
                let mut hasher = DefaultHasher::new();
                token.hash(&mut hasher);
                hasher.finish()
            })
            .collect();
        let all = hashes.iter().fold(0, |all, hash| all ^ hash);
        let words = tokens.iter().flatten().count();
        let indexes = (1..tokens.len()).filter(|index| words > usize::from(tokens[*index].is_some()));
        keys.extend(indexes.map(|index| (all ^ hashes[index], index, member)));
    }
    keys.sort_unstable();
    let runs = keys.chunk_by(|current, next| (current.0, current.1) == (next.0, next.1)).filter(|run| run.len() > 1);
    let mut sets: Vec<(usize, Vec<usize>)> =
        runs.map(|run| (run[0].1, run.iter().map(|key| key.2).collect())).collect();
    for (index, members) in &mut sets {
        // The hash is not keyed, so a sender could make it collide.
        let first = &groups[members[0]].0;
        members.retain(|member| {
            let tokens = &groups[*member].0;
            tokens[..*index] == first[..*index] && tokens[*index + 1..] == first[*index + 1..]
        });
    }
    sets.sort_unstable_by_key(|(index, members)| (std::cmp::Reverse(members.len()), members[0], *index));
    sets
}

/// Counts the words in all other places.
fn words_beside(tokens: &Tokens<'_>, index: usize) -> usize {
    tokens.iter().flatten().count() - usize::from(tokens[index].is_some())
}

fn is_separator(character: char) -> bool {
    character.is_whitespace() || "=,;()[]{}\"'".contains(character)
}

fn is_value(token: &str) -> bool {
    let parts: Vec<&str> = if token.contains('.') { token.split('.').collect() } else { Vec::new() };
    token.contains(PLACEHOLDER)
        || token.matches('/').count() >= 2
        || parts.windows(3).any(|three| !three[0].is_empty() && is_name_part(three[1]) && !three[2].is_empty())
        || VALUE_WORDS.contains(&token)
}

/// Whether a text could stand between the dots of a host or class name.
fn is_name_part(part: &str) -> bool {
    !part.is_empty() && part.chars().all(|character| character.is_alphanumeric() || "_-".contains(character))
}

/// The tokens of a shape, each with its place in the text.
fn shape_tokens(shape: &str) -> Vec<(Range<usize>, Option<&str>)> {
    let mut tokens: Vec<(Range<usize>, Option<&str>)> = Vec::new();
    for token in shape.split(is_separator).filter(|token| !token.is_empty()) {
        let start = token.as_ptr().addr() - shape.as_ptr().addr();
        let word = Some(token).filter(|token| !is_value(token));
        match tokens.last_mut() {
            Some((values, None)) if word.is_none() => values.end = start + token.len(),
            _ => tokens.push((start..start + token.len(), word)),
        }
    }
    tokens
}

/// `varying` is the place of the token in which the shapes differ beyond their values.
fn build_pattern(shapes: &[&str], mut indexes: Vec<usize>, varying: Option<usize>) -> JoinedShapes {
    indexes.sort_unstable();
    if let [only] = indexes[..] {
        return JoinedShapes { pattern: shapes[only].to_owned(), shapes: indexes };
    }
    // The words that all have, and the texts between them, in turns.
    let all: Vec<Vec<&str>> = indexes
        .iter()
        .map(|index| {
            let shape = shapes[*index];
            let mut pieces = Vec::new();
            let mut from = 0;
            for (index, (range, word)) in shape_tokens(shape).into_iter().enumerate() {
                if let Some(word) = word
                    && Some(index) != varying
                {
                    pieces.extend([&shape[from..range.start], word]);
                    from = range.end;
                }
            }
            pieces.push(&shape[from..]);
            pieces
        })
        .collect();
    let pattern = (0..all[0].len()).map(|index| common(&all.iter().map(|pieces| pieces[index]).collect::<Vec<_>>()));
    JoinedShapes { pattern: pattern.collect(), shapes: indexes }
}

/// What texts have in common: all of it, or else a placeholder between the separators with which they all begin and end.
fn common(texts: &[&str]) -> String {
    let first = texts[0];
    if texts.iter().all(|text| *text == first) {
        return first.to_owned();
    }
    let ends = first
        .char_indices()
        .take_while(|(_, character)| is_separator(*character))
        .map(|(at, character)| at + character.len_utf8());
    let before =
        ends.map(|end| &first[..end]).take_while(|start| texts.iter().all(|text| text.starts_with(start))).last();
    let before = before.unwrap_or("");
    let starts = first[before.len()..].char_indices().rev().take_while(|(_, character)| is_separator(*character));
    let endings = starts.map(|(at, _)| &first[before.len() + at..]);
    let after = endings.take_while(|end| texts.iter().all(|text| text[before.len()..].ends_with(end))).last();
    format!("{before}{PLACEHOLDER}{}", after.unwrap_or(""))
}

#[cfg(test)]
mod tests;
