//! Adds up the counts of the shapes that [`join_shapes`] joins.

use super::tally::{CountedPattern, PatternCell};
use filter::QueryGuard;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;
use text_index::{JOINING_BYTES_PER_BYTE, JoinedShapes, join_shapes};

/// Most shapes that are joined, and most bytes of them. This bounds the time; rarer shapes stay patterns of their own.
const JOINED_SHAPES_MAX: usize = 50_000;
const JOINED_BYTES_MAX: usize = 2 << 20;

/// The records of one or more shapes.
#[derive(Debug)]
pub struct JoinedPattern {
    /// All of them. Its `shape` is the text of the pattern.
    pub all: CountedPattern,
    /// Its shapes with their counts, the most frequent first.
    pub shapes: Vec<(Arc<str>, u64)>,
}

/// Joins the shapes of one service, or of all services if these were not counted apart. A shape may occur more than once.
pub fn join_patterns(counted: Vec<CountedPattern>, guard: &QueryGuard) -> Vec<JoinedPattern> {
    let mut positions: HashMap<Arc<str>, usize> = HashMap::new();
    let mut distinct: Vec<CountedPattern> = Vec::new();
    for pattern in counted {
        match *positions.entry(pattern.shape.clone()).or_insert(distinct.len()) {
            index if index < distinct.len() => distinct[index].append(pattern),
            _ => distinct.push(pattern),
        }
    }
    distinct.sort_by_cached_key(|pattern| (Reverse(pattern.count()), pattern.shape.clone()));
    let groups = group_shapes(&distinct.iter().map(|pattern| &*pattern.shape).collect::<Vec<_>>(), guard);
    let mut distinct: Vec<Option<CountedPattern>> = distinct.into_iter().map(Some).collect();
    let joined = groups.into_iter().filter_map(|JoinedShapes { pattern, shapes }| {
        let members: Vec<CountedPattern> = shapes.iter().filter_map(|index| distinct[*index].take()).collect();
        let shapes = members.iter().map(|member| (member.shape.clone(), member.count())).collect();
        let mut members = members.into_iter();
        let mut all = CountedPattern { shape: pattern.into(), ..members.next()? };
        for member in members {
            all.append(member);
        }
        all.cells.sort_by_key(|cell| cell.cell);
        all.cells.dedup_by(|next, known| {
            let is_same = next.cell == known.cell;
            if is_same {
                let first = known.first.min(next.first);
                let last = known.last.max(next.last);
                *known = PatternCell { count: known.count + next.count, first, last, ..*known };
            }
            is_same
        });
        Some(JoinedPattern { all, shapes })
    });
    joined.collect()
}

/// Joins shapes, of which the most frequent come first. Where memory is short, fewer are joined.
pub fn group_shapes(shapes: &[&str], guard: &QueryGuard) -> Vec<JoinedShapes> {
    let free_bytes = usize::try_from(guard.free_bytes()).unwrap_or(usize::MAX) / JOINING_BYTES_PER_BYTE / 2;
    let mut bytes = 0;
    let count = shapes
        .iter()
        .take(JOINED_SHAPES_MAX)
        .take_while(|shape| {
            bytes += shape.len();
            bytes <= JOINED_BYTES_MAX.min(free_bytes)
        })
        .count();
    let memory =
        guard.reserve((shapes[..count].iter().map(|shape| shape.len()).sum::<usize>() * JOINING_BYTES_PER_BYTE) as u64);
    let count = if memory.is_ok() { count } else { 0 };
    join_shapes(&shapes[..count])
        .into_iter()
        .chain(
            (count..shapes.len())
                .map(|index: usize| JoinedShapes { pattern: shapes[index].to_owned(), shapes: vec![index] }),
        )
        .collect()
}

/// Whether a variable of a pattern stands for white space in one of its shapes, as in `at <_>` and `at Fri Jun <_>`.
pub fn has_spaced_variables<'a>(pattern: &str, mut shapes: impl Iterator<Item = &'a str>) -> bool {
    let count_spaces = |text: &str| text.matches(char::is_whitespace).count();
    let fixed_spaces = count_spaces(pattern);
    shapes.any(|shape| count_spaces(shape) != fixed_spaces)
}

impl CountedPattern {
    /// Adds other records. The cells are then out of order.
    fn append(&mut self, mut other: CountedPattern) {
        self.cells.append(&mut other.cells);
        self.newest = self.newest.max(other.newest);
    }
}
