//! Counts all matches and reads an even sample of them.
//!
//! Every match has the same chance, so the sample follows the matches over time. The choice depends only on a record's
//! sequence: it is the same for any number of workers, and before and after a seal. Only over a long range is the sample
//! smaller than requested, because its records would come from too many row groups.
//!
//! Start at [`sample`].

use crate::found_rows::FoundRows;
use crate::limits::{PIPES_GRACE, SAMPLED_GROUPS_MAX};
use crate::result::ResultMemory;
use crate::scan::{Accumulator, FoundRecord, HeldMemory, Matches, ParallelAccumulator, Scan, Window};
use crate::work::Work;
use filter::{CutShort, QueryError, QueryGuard, Stop};
use model::{CollectorId, Filter, Record, TimeRange};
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
    let (outputs, progress) = scan.in_any_order(guard, || {
        Ok(Lowest { limit: request.records_max, found: BinaryHeap::new(), salts: salts.clone() })
    })?;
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

    let guard = &guard.later(PIPES_GRACE);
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

/// The matches with the lowest scrambled sequences.
struct Lowest {
    limit: usize,
    found: BinaryHeap<(u64, FoundRecord)>,
    salts: BTreeMap<CollectorId, u64>,
}

impl Accumulator for Lowest {
    fn add(&mut self, matches: &Matches<'_>, held: &mut HeldMemory<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        guard.spend(matches.count())?;
        let sequences = matches.columns().sequences()?;
        // Without it, the records of several collectors that share a sequence would be drawn together.
        let salt = self.salts.get(&matches.columns().collector()).copied().unwrap_or(0);
        for row in matches.rows() {
            let rank = scrambled(sequences[row] ^ salt);
            if self.found.len() >= self.limit && self.found.peek().is_none_or(|highest| rank > highest.0) {
                continue;
            }
            // Few row groups of a long range get here, and only their times are read.
            let positions = matches.positions()?;
            if self.found.len() < self.limit {
                // The heap grows by doubling, and is copied once when the workers are done.
                held.take(3 * size_of::<(u64, FoundRecord)>() as u64)?;
                self.found.push((rank, positions.found(row)));
            } else if let Some(mut highest) =
                self.found.peek_mut().filter(|highest| (rank, positions.found(row)) < **highest)
            {
                *highest = (rank, positions.found(row));
            }
        }
        Ok(())
    }
}

impl ParallelAccumulator for Lowest {
    type Output = Vec<(u64, FoundRecord)>;

    fn finish(self) -> Self::Output {
        self.found.into_vec()
    }
}
