//! Counts the distinct values of one group: exactly, or with a HyperLogLog sketch.

use super::super::keys::KeyMap;
use crate::limits::EXACT_DISTINCT_MAX;
use crate::scan::HeldMemory;
use datasketches::hll::{HllSketch, HllType, HllUnion};
use filter::Stop;

/// With 2^17 registers the standard error is at most 0.29 %, so more than 999 of 1,000 estimates are within 1 %.
const REGISTERS_LOG2: u8 = 17;
/// A register takes four bits. The few that need more are kept in a table beside them.
const SKETCH_BYTES: u64 = (1 << REGISTERS_LOG2) / 2 + (16 << 10);

/// The distinct values so far, as their keys.
#[derive(Debug, Default)]
pub(super) struct DistinctValues {
    /// Empty once there is a sketch.
    pub(super) exact: KeyMap<()>,
    sketch: Option<Box<HllSketch>>,
}

impl DistinctValues {
    #[inline(always)]
    pub(super) fn insert(&mut self, key: &[u8], held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let Some(sketch) = &mut self.sketch else { return self.exact.insert(key, held) };
        sketch.update(key);
        Ok(())
    }

    /// Replaces the values by a sketch if they are many.
    pub(super) fn bound(&mut self, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        if self.exact.len() > EXACT_DISTINCT_MAX {
            self.ensure_sketch(held)?;
        }
        Ok(())
    }

    pub(super) fn absorb(&mut self, other: &DistinctValues, held: &mut HeldMemory<'_>) -> Result<(), Stop> {
        let Some(more) = &other.sketch else {
            return other.exact.iter().try_for_each(|(key, ())| self.insert(key, held));
        };
        let sketch = self.ensure_sketch(held)?;
        let mut union = HllUnion::new(REGISTERS_LOG2).expect("the library supports this size");
        union.update(sketch);
        union.update(more);
        *sketch = union.to_sketch(HllType::Hll4);
        Ok(())
    }

    pub(super) fn has_sketch(&self) -> bool {
        self.sketch.is_some()
    }

    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it estimates a number of records")]
    pub(super) fn count(&self) -> u64 {
        self.sketch.as_ref().map_or(self.exact.len() as u64, |sketch| sketch.estimate().round() as u64)
    }

    fn ensure_sketch(&mut self, held: &mut HeldMemory<'_>) -> Result<&mut HllSketch, Stop> {
        if self.sketch.is_none() {
            held.take(SKETCH_BYTES)?;
        }
        let sketch = self.sketch.get_or_insert_with(|| {
            Box::new(HllSketch::new(REGISTERS_LOG2, HllType::Hll4).expect("the library supports this size"))
        });
        for (key, ()) in self.exact.iter() {
            sketch.update(key);
        }
        self.exact.release(held);
        Ok(sketch)
    }
}
