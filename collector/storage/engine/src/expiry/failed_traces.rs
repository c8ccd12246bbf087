//! The traces that have a failed span. All their spans are kept as long as that one.
//!
//! A Bloom filter of a fixed size holds them, so a mistake only keeps a trace for longer. That happens to one in ten thousand traces
//! when a million have failed.

use std::collections::BTreeSet;
use std::time::Duration;
use xxhash_rust::xxh3::xxh3_128_with_seed;

/// 8 MiB, of which only the used pages take memory.
const WORDS: usize = 1 << 20;

/// Failed traces, each with the retention of its failed span.
#[derive(Clone, PartialEq, Eq)]
pub struct FailedTraces {
    bits: Vec<u64>,
    keeps: BTreeSet<Duration>,
}

impl std::fmt::Debug for FailedTraces {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("FailedTraces").field("keeps", &self.keeps).finish_non_exhaustive()
    }
}

impl FailedTraces {
    pub(crate) fn new() -> FailedTraces {
        FailedTraces { bits: vec![0; WORDS], keeps: BTreeSet::new() }
    }

    pub(crate) fn add(&mut self, trace_id: &[u8], keep: Duration) {
        self.keeps.insert(keep);
        for (word, bit) in positions(trace_id, keep) {
            self.bits[word] |= bit;
        }
    }

    /// The retention of a span of this trace, which alone would be kept for `span_retention`.
    pub(crate) fn keep_for(&self, trace_id: &[u8], span_retention: Duration) -> Duration {
        self.keeps
            .iter()
            .rev()
            .copied()
            .take_while(|keep| *keep > span_retention)
            .find(|keep| positions(trace_id, *keep).all(|(word, bit)| self.bits[word] & bit != 0))
            .unwrap_or(span_retention)
    }
}

#[expect(clippy::cast_possible_truncation, reason = "pieces of a hash")]
fn positions(trace_id: &[u8], keep: Duration) -> impl Iterator<Item = (usize, u64)> {
    let hash = xxh3_128_with_seed(trace_id, keep.as_secs());
    [0, 32, 64]
        .into_iter()
        .map(move |shift| (hash >> shift) as u32)
        .map(|bit| (bit as usize / 64 % WORDS, 1 << (bit % 64)))
}
