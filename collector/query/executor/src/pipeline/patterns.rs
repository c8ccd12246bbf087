//! `| patterns 20`: the patterns of the messages, with their counts and the newest message of each.
//!
//! A pattern joins shapes (see `text-index`), and what varies in it is shown as `<_>`. A message that cannot be split is its own pattern; a record
//! with neither a body nor a message has none.

use super::cell::Cell;
use super::view::{ComputedField as MadeField, Row, View};
use super::weights::{WEIGHT_UNIT, weight_of_row, whole_count};
use crate::limits::ENTRY_BYTES;
use crate::patterns::group_shapes;
use crate::scan::HeldMemory;
use filter::{QueryGuard, Stop};
use model::{Field, RecordPosition, Value};
use std::collections::HashMap;
use std::sync::Arc;
use text_index::{PLACEHOLDER, Splitter};

/// Shapes and how often they were seen.
#[derive(Debug)]
pub(crate) struct Patterns {
    count: usize,
    splitter: Splitter,
    positions: HashMap<Box<str>, usize>,
    found: Vec<Pattern>,
    /// Sampled records count by their weights, in parts of [`WEIGHT_UNIT`].
    pub(super) is_weighted: bool,
}

#[derive(Debug)]
struct Pattern {
    count: u64,
    newest: Option<RecordPosition>,
    example: Box<str>,
}

impl Patterns {
    pub(crate) fn new(count: usize) -> Patterns {
        Patterns { count, splitter: Splitter::new(), positions: HashMap::new(), found: Vec::new(), is_weighted: false }
    }

    pub(crate) fn fields(&self) -> Vec<Field> {
        vec![Field::Body]
    }

    pub(crate) fn add(&mut self, view: &View<'_>, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let Some(text) = view.message(guard)? else { return Ok(()) };
        guard.spend(text.len())?;
        let count = if self.is_weighted { weight_of_row(view, guard)? } else { 1 };
        let shape = match self.splitter.split(&text) {
            Some(split) => split.shape,
            None => &text,
        };
        let Some(index) = self.positions.get(shape) else {
            let bytes = shape.len() * 4 + text.len() * 2 + size_of::<Pattern>() * 2;
            held.take(ENTRY_BYTES + bytes as u64)?;
            self.positions.insert(shape.into(), self.found.len());
            self.found.push(Pattern { count, newest: view.position(), example: text.into() });
            return Ok(());
        };
        let pattern = &mut self.found[*index];
        pattern.count = pattern.count.saturating_add(count);
        let position = view.position();
        if position > pattern.newest {
            held.take(text.len() as u64 * 2)?;
            held.give_back(pattern.example.len() as u64 * 2);
            pattern.newest = position;
            pattern.example = text.into();
        }
        Ok(())
    }

    /// Adds what another worker counted.
    pub(crate) fn absorb(
        &mut self,
        other: Patterns,
        guard: &QueryGuard,
        held: &mut HeldMemory<'_>,
    ) -> Result<(), Stop> {
        let mut theirs: Vec<Option<Pattern>> = other.found.into_iter().map(Some).collect();
        for (shape, index) in other.positions {
            let Some(pattern) = theirs.get_mut(index).and_then(Option::take) else { continue };
            guard.spend(shape.len())?;
            match self.positions.get(&*shape) {
                Some(index) => {
                    let own_pattern = &mut self.found[*index];
                    own_pattern.count = own_pattern.count.saturating_add(pattern.count);
                    if pattern.newest > own_pattern.newest {
                        held.take(pattern.example.len() as u64 * 2)?;
                        held.give_back(own_pattern.example.len() as u64 * 2);
                        own_pattern.newest = pattern.newest;
                        own_pattern.example = pattern.example;
                    }
                }
                None => {
                    let bytes = shape.len() * 4 + pattern.example.len() * 2 + size_of::<Pattern>() * 2;
                    held.take(ENTRY_BYTES + bytes as u64)?;
                    self.positions.insert(shape, self.found.len());
                    self.found.push(pattern);
                }
            }
        }
        Ok(())
    }

    pub(crate) fn finish(mut self, guard: &QueryGuard, held: &mut HeldMemory<'_>) -> Result<super::PipeOutput, Stop> {
        let unit = if self.is_weighted { WEIGHT_UNIT } else { 1 };
        let found = &mut self.found;
        let mut shapes: Vec<(Box<str>, usize)> = self.positions.into_iter().collect();
        sort_by_count(&mut shapes, found);
        let groups = group_shapes(&shapes.iter().map(|(shape, _)| &**shape).collect::<Vec<_>>(), guard);
        // The shape with the newest message stands for its pattern.
        let joined = groups.into_iter().filter_map(|group| {
            let positions = || group.shapes.iter().map(|index| shapes[*index].1);
            let newest = positions().max_by_key(|index| found[*index].newest)?;
            found[newest].count = positions().map(|index| found[index].count).fold(0, u64::saturating_add);
            Some((group.pattern.into(), newest))
        });
        let mut shapes: Vec<(Box<str>, usize)> = joined.collect();
        sort_by_count(&mut shapes, found);
        shapes.truncate(self.count);
        held.give_back(found.len() as u64 * ENTRY_BYTES);
        held.take((shapes.len() * (size_of::<Row>() + 3 * size_of::<MadeField>())) as u64)?;
        let rows = shapes.into_iter().map(|(shape, index)| {
            let pattern = &mut found[index];
            let count = i64::try_from(whole_count(pattern.count, unit)).unwrap_or(i64::MAX);
            let shown = shape.replace(PLACEHOLDER, "<_>");
            let example = std::mem::take(&mut pattern.example);
            vec![
                Cell::Value(Value::Str(shown.into())),
                Cell::Value(Value::Int(count)),
                Cell::Value(Value::Str(example)),
            ]
        });
        let rows = rows.collect();
        Ok(super::PipeOutput { rows, columns: columns(), is_approximate: false })
    }
}

/// Sorts the most frequent shapes first, and ties by text.
fn sort_by_count(shapes: &mut [(Box<str>, usize)], found: &[Pattern]) {
    shapes.sort_unstable_by(|left, right| {
        found[right.1].count.cmp(&found[left.1].count).then_with(|| left.0.cmp(&right.0))
    });
}

/// What the columns are called.
pub(crate) fn columns() -> Vec<Arc<Field>> {
    ["pattern", "count", "example"].map(|name| Arc::new(Field::Attribute(name.into()))).into()
}
