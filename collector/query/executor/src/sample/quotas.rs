//! Decides how many records of a sample each row group gives, so that the others need not be read.
//!
//! The matches of each source are counted first, from rollups where possible. Then matches are drawn by their index among all, so
//! each has the same chance.
//!
//! Start at [`MatchCounts::count`].

use super::scrambled;
use crate::limits::{ENTRY_BYTES, SAMPLED_GROUPS_MAX};
use crate::rollups::{self, GroupCount};
use crate::scan::{Accumulator, HeldMemory, Matches, ParallelAccumulator, Progress, Scan, Sources};
use filter::{QueryError, QueryGuard, Stop};
use std::collections::{BTreeMap, HashSet};

/// How many records are drawn from each source that gives any.
pub(super) type Quotas = BTreeMap<usize, usize>;

/// The number of matches of each source that has any.
#[derive(Default)]
pub(super) struct MatchCounts(BTreeMap<usize, u64>);

impl MatchCounts {
    /// Counts the matches of a scan. It reads at most the columns of the filter.
    pub(super) fn count(scan: &mut Scan, guard: &QueryGuard) -> Result<(MatchCounts, Progress), QueryError> {
        let mut counts = MatchCounts::default();
        let taken = match rollups::take_each_group(scan, guard) {
            Ok(taken) => taken,
            Err(stop) => return Ok((counts, Progress { stop: Some(stop), ..Progress::default() })),
        };
        let (outputs, mut progress) = scan.in_any_order(guard, || Ok(MatchCounts::default()))?;
        for GroupCount { source, records, matched } in taken {
            progress.scanned += records;
            progress.matched += matched;
            if matched > 0 {
                counts.0.insert(source, matched);
            }
        }
        // Each source belongs to one worker.
        counts.0.extend(outputs.into_iter().flat_map(|output| output.0));
        Ok((counts, progress))
    }

    /// Whether a source has a match.
    pub(super) fn has(&self, source: usize) -> bool {
        self.0.contains_key(&source)
    }

    /// Draws matches until there are enough, or their row groups are too many. `None` when all sources with a match can be read.
    pub(super) fn quotas(&self, sources: &Sources, records_max: usize) -> Option<Quotas> {
        let is_group = |source: usize| sources.group(source).is_some();
        if self.0.keys().filter(|source| is_group(**source)).count() <= SAMPLED_GROUPS_MAX {
            return None;
        }
        // Each source with the index at which its matches end.
        let mut ends = Vec::with_capacity(self.0.len());
        let mut total = 0;
        for (source, count) in &self.0 {
            total += count;
            ends.push((*source, total));
        }
        let mut quotas = Quotas::new();
        let mut drawn = HashSet::new();
        let mut group_count = 0;
        // Not all matches fit, so this ends before all are drawn.
        for index in (1..).map(|attempt| scrambled(attempt) % total) {
            if drawn.len() >= records_max || group_count >= SAMPLED_GROUPS_MAX {
                break;
            }
            if !drawn.insert(index) {
                continue;
            }
            let (source, _) = ends[ends.partition_point(|(_, end)| *end <= index)];
            let quota = quotas.entry(source).or_default();
            group_count += usize::from(*quota == 0 && is_group(source));
            *quota += 1;
        }
        Some(quotas)
    }
}

impl Accumulator for MatchCounts {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, _guard: &QueryGuard) -> Result<(), Stop> {
        if !self.has(matches.source) {
            held.take(ENTRY_BYTES)?;
        }
        *self.0.entry(matches.source).or_default() += matches.count() as u64;
        Ok(())
    }
}

impl ParallelAccumulator for MatchCounts {
    type Output = MatchCounts;

    fn finish(self) -> MatchCounts {
        self
    }
}
