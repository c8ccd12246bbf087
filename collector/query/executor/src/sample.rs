//! Counts all matches and reads an even sample of them.
//!
//! Every match has the same chance, so the sample follows the matches over time. The choice depends only on a record's
//! sequence: it is the same for any number of workers, and before and after a seal. The exception is a long range with matches in
//! too many row groups to read. Its sample is smaller than requested, and `quotas.rs` chooses the row groups.
//!
//! Start at [`sample`].

mod quotas;

use crate::found_rows::FoundRows;
use crate::limits::{ENTRY_BYTES, PIPES_GRACE, SAMPLED_GROUPS_MAX};
use crate::result::ResultMemory;
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches, ParallelAccumulator, Progress, Scan, Window};
use crate::work::Work;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{CollectorId, Filter, Record, TimeRange};
use quotas::{MatchCounts, Quotas};
use record_store::{RecordColumns, Snapshot};
use std::collections::{BTreeMap, BinaryHeap, HashSet};

/// The parameters of the query.
#[derive(Debug, Clone, Copy)]
pub struct SampleRequest<'a> {
    /// What must match.
    pub filter: &'a Filter,
    /// When it must have begun.
    pub range: TimeRange,
    /// Most records that are read.
    pub records_max: usize,
}

/// What was found.
#[derive(Debug, Default)]
pub struct SampleResult {
    /// How many records match.
    pub matched: u64,
    /// How many records were put to the filter.
    pub scanned: u64,
    /// Why the count is incomplete or the sample uneven.
    pub cut_short: Option<CutShort>,
    /// What it took.
    pub work: Work,
}

/// Passes each sampled record to `each`, one at a time and in no particular order.
pub fn sample(
    snapshot: &Snapshot,
    request: SampleRequest<'_>,
    guard: &QueryGuard,
    each: &mut dyn FnMut(&Record, &QueryGuard) -> Result<(), Stop>,
) -> Result<SampleResult, QueryError> {
    let mut scan = Scan::new(snapshot, request.filter, Window::from_range(request.range), guard)?;
    let mut ids: Vec<CollectorId> = snapshot.collectors().iter().map(|view| view.id).collect();
    ids.sort_unstable();
    let salts: BTreeMap<CollectorId, u64> = ids.into_iter().zip((0..).map(scrambled)).collect();
    let left_out = scan.sources.keep_sample(request.records_max, &salts, guard);
    let is_long = request.records_max > SAMPLED_GROUPS_MAX
        && !snapshot.has_external()
        && scan.sources.stored().count() > SAMPLED_GROUPS_MAX;
    let later = &guard.later(PIPES_GRACE);
    let (outputs, progress) = if is_long {
        let (counts, counted) = MatchCounts::count(&mut scan, guard)?;
        let quotas = counts.quotas(&scan.sources, request.records_max);
        scan.sources.keep_groups(|source| quotas.as_ref().map_or(counts.has(source), |all| all.contains_key(&source)));
        let (outputs, read) =
            scan.in_any_order(later, || Ok(Lowest::new(request.records_max, quotas.as_ref(), &salts)))?;
        (outputs, counted.and(Progress { scanned: 0, matched: 0, ..read }))
    } else {
        scan.in_any_order(guard, || Ok(Lowest::new(request.records_max, None, &salts)))?
    };
    let mut drawn = outputs.concat();
    drawn.sort_unstable();
    let mut found = Vec::new();
    let mut groups = HashSet::new();
    for (_, record) in drawn.into_iter().take(request.records_max) {
        groups.extend(scan.sources.group(record.source).map(|_| record.source));
        if groups.len() > SAMPLED_GROUPS_MAX {
            break;
        }
        found.push(record);
    }
    // Each source is opened once.
    found.sort_unstable_by_key(|found| (found.source, found.row));
    scan.sources.close_all();

    let guard = later;
    let mut rows = FoundRows::new(&scan.sources, &found);
    let read = ResultMemory::new(guard).and_then(|mut memory| {
        found.iter().try_for_each(|found| {
            let (batch, row) = rows.open(found, guard)?;
            rows.close_others();
            let columns = RecordColumns::from_batch(&batch);
            memory.expect(&columns, row, guard)?;
            let Ok(record) = scan.sources.record(found.source, columns, row) else { return Ok(()) };
            each(&record, guard)
        })
    });
    let cut_short = scan.cut_short(Stop::first([progress.stop, read.err()]))?;
    Ok(SampleResult {
        matched: progress.matched + left_out,
        scanned: progress.scanned + left_out,
        cut_short,
        work: scan.sources.work(),
    })
}

/// A number that looks random, and is different for each input: the finaliser of SplitMix64.
pub fn scrambled(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

/// The matches with the lowest scrambled sequences: of all sources together, or of each one.
struct Lowest<'a> {
    limit: usize,
    quotas: Option<&'a Quotas>,
    /// By source where there are quotas, and otherwise all under `None`.
    found: BTreeMap<Option<usize>, BinaryHeap<(u64, FoundRecord)>>,
    salts: &'a BTreeMap<CollectorId, u64>,
}

impl<'a> Lowest<'a> {
    fn new(limit: usize, quotas: Option<&'a Quotas>, salts: &'a BTreeMap<CollectorId, u64>) -> Lowest<'a> {
        Lowest { limit, quotas, found: BTreeMap::new(), salts }
    }
}

impl Accumulator for Lowest<'_> {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count())?;
        let (key, limit) = match self.quotas {
            Some(quotas) => (Some(matches.source), quotas.get(&matches.source).copied().unwrap_or(0)),
            None => (None, self.limit),
        };
        if limit == 0 {
            return Ok(());
        }
        if !self.found.contains_key(&key) {
            held.take(4 * ENTRY_BYTES)?;
        }
        let found = self.found.entry(key).or_default();
        let sequences = matches.columns().sequences()?;
        // Without it, the records of several collectors that share a sequence would be drawn together.
        let salt = self.salts.get(&matches.columns().collector()).copied().unwrap_or(0);
        for row in matches.rows() {
            let rank = scrambled(sequences[row] ^ salt);
            if found.len() >= limit && found.peek().is_none_or(|highest| rank > highest.0) {
                continue;
            }
            // Only the row groups that get here have their times read.
            let positions = matches.positions()?;
            if found.len() < limit {
                // The heap grows by doubling, and is copied once when the workers are done.
                held.take(3 * size_of::<(u64, FoundRecord)>() as u64)?;
                found.push((rank, positions.found(row)));
            } else if let Some(mut highest) =
                found.peek_mut().filter(|highest| (rank, positions.found(row)) < **highest)
            {
                *highest = (rank, positions.found(row));
            }
        }
        Ok(())
    }
}

impl ParallelAccumulator for Lowest<'_> {
    type Output = Vec<(u64, FoundRecord)>;

    fn finish(self) -> Self::Output {
        self.found.into_values().flat_map(BinaryHeap::into_vec).collect()
    }
}

#[cfg(test)]
mod tests;
