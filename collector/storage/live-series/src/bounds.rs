//! Buckets of histograms. Series with equal bounds share them, along with the texts that scrapes show.

use crate::limits::BOUNDS_KEPT;
use crate::numbers;
use std::collections::HashMap;
use std::sync::Arc;

/// Upper bounds of buckets, ascending; there is one more bucket above the last.
#[derive(Debug, PartialEq)]
pub(crate) struct Bounds {
    pub(crate) values: Box<[f64]>,
    /// As written in the label `le`.
    pub(crate) texts: Box<[Box<str>]>,
}

impl Bounds {
    pub(crate) fn new(values: &[f64]) -> Bounds {
        Bounds { values: values.into(), texts: values.iter().map(format_bound).collect() }
    }

    /// The bucket that counts `value`.
    pub(crate) fn bucket(&self, value: f64) -> usize {
        self.values.partition_point(|bound| *bound < value)
    }
}

/// Formats a bound as the value of a label.
fn format_bound(bound: &f64) -> Box<str> {
    let mut text = String::new();
    numbers::push_bound(&mut text, *bound);
    text.into_boxed_str()
}

/// All bounds in use, and some that are not swept yet.
#[derive(Debug, Default)]
pub(crate) struct BoundsTable {
    known: HashMap<Vec<u64>, Arc<Bounds>>,
    /// How many bounds there are in all.
    count: usize,
    /// How many remained after the last sweep.
    count_in_use: usize,
}

impl BoundsTable {
    /// Interns these bounds.
    pub(crate) fn shared(&mut self, values: &[f64]) -> Arc<Bounds> {
        let bits: Vec<u64> = values.iter().map(|value| value.to_bits()).collect();
        if let Some(known) = self.known.get(&bits) {
            return known.clone();
        }
        // A sender that changes its bounds with each point would fill the memory with them.
        if self.count > 2 * self.count_in_use.max(BOUNDS_KEPT) {
            self.sweep();
        }
        self.count += values.len();
        let new = Arc::new(Bounds::new(values));
        self.known.insert(bits, new.clone());
        new
    }

    /// Drops those that no series has any more.
    pub(crate) fn sweep(&mut self) {
        self.known.retain(|_, bounds| Arc::strong_count(bounds) > 1);
        self.count = self.known.keys().map(Vec::len).sum();
        self.count_in_use = self.count;
    }
}

#[cfg(test)]
mod tests;
