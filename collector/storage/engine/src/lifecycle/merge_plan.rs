//! Decides which parts to merge next. A pure function of the parts, the policy and the time; the caller merges and commits.
//!
//! A merge takes 8 to 10 parts of similar size, of one tenant and day. Each rewrite thus moves a record into a part about eight
//! times as large, and a day of n seals rewrites each record about log8(n) times. Fewer or dissimilar parts are merged only
//! when a day has more parts than its [`MergePolicy`] allows.
//!
//! Always true:
//! - a merge reads at most [`MergePolicy::raw_bytes_max`], which bounds its time and disk space. A part of more than half of
//!   that is *full* and never merged again. A very large day therefore keeps its full parts and [`UNFULL_PARTS_MIN`] others;
//! - with [`MergePolicy::keeps_arrival_order`] the inputs are neighbours in the order of arrival;
//! - parts that begin to expire soon are merged only within their slice of time, which then counts like a day;
//! - parts in quarantine are neither merged nor counted.
//!
//! Late records make small parts in closed days. They are merged with each other once there are eight, or earlier if the day
//! has too many parts.
//!
//! Start at [`plan`].

use crate::formats::manifest::{ManifestState, PartEntry, PartId};
use basics::{GIB, TenantId, Timestamp};
use std::cmp::Reverse;
use std::time::Duration;

/// Fewest inputs of a regular merge.
pub const MERGE_PARTS_MIN: usize = 8;
/// Most inputs of a merge. All their files are open at once.
pub const MERGE_PARTS_MAX: usize = 10;
/// A day may always have this many parts that are not full. With fewer, every late part would cause a merge at once.
pub const UNFULL_PARTS_MIN: usize = 6;
/// A day is closed this long after its end, when most late records have arrived.
pub const CLOSED_AFTER: Duration = Duration::from_secs(3_600);
/// Parts are similar when together they are at least this many times the largest. With regular seals the factor is eight.
const GROWTH_MIN: u64 = 4;
/// The last merge of a part must make it at least this many halves of its size.
const LAST_GROWTH_MIN_HALVES: u64 = 3;
const SECONDS_PER_DAY: i64 = 86_400;

const _: () = assert!(MERGE_PARTS_MIN as u64 >= 2 * GROWTH_MIN && MERGE_PARTS_MAX >= MERGE_PARTS_MIN);
const _: () = assert!(MergePolicy::RECORDS.closed_day_parts_max > MERGE_PARTS_MAX);
const _: () = assert!(MergePolicy::RECORDS.open_day_parts_max > MergePolicy::RECORDS.closed_day_parts_max);
const _: () = assert!(MergePolicy::SERIES.open_day_parts_max >= 3 * (MERGE_PARTS_MIN - 1));

/// The limits and rules of merging for one kind of part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MergePolicy {
    /// Most raw bytes of all inputs of one merge.
    pub raw_bytes_max: u64,
    /// Most parts of a day that is not closed yet.
    pub open_day_parts_max: usize,
    /// Most parts of a closed day.
    pub closed_day_parts_max: usize,
    /// Merges only neighbours, oldest first, so that of any two parts one arrived entirely after the other.
    pub keeps_arrival_order: bool,
    /// Merges a closed day into one part, except for late parts that are too small to justify rewriting it.
    pub compacts_closed_days: bool,
}

impl MergePolicy {
    /// For logs and spans. A query opens few of their parts, so the limits only bound the number of files: seven parts of each
    /// of four sizes, and some dissimilar ones.
    pub const RECORDS: MergePolicy = MergePolicy {
        raw_bytes_max: 2 * GIB,
        open_day_parts_max: 36,
        closed_day_parts_max: 12,
        keeps_arrival_order: false,
        compacts_closed_days: false,
    };

    /// For series. A query reads every part of its time, so there are fewer: seven of each of three sizes. Of two samples with
    /// one time the later arrival wins, which needs the order. The largest merge has 2^32 samples and takes about 90 seconds.
    pub const SERIES: MergePolicy = MergePolicy {
        raw_bytes_max: 64 * GIB,
        open_day_parts_max: 24,
        closed_day_parts_max: 6,
        keeps_arrival_order: true,
        compacts_closed_days: true,
    };

    fn is_full(&self, raw_bytes: u64) -> bool {
        raw_bytes > self.raw_bytes_max / 2
    }
}

/// What the plan knows of a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MergeCandidate {
    /// Its id.
    pub id: PartId,
    /// Its tenant.
    pub tenant: TenantId,
    /// Its UTC day, counted from 1970-01-01.
    pub day: i32,
    /// The time of its oldest record.
    pub time_min: Timestamp,
    /// Its lowest sequence, which orders parts by arrival.
    pub sequence_min: u64,
    /// Orders parts that begin alike, as the slices of a split part do.
    pub sequence_max: u64,
    /// Its uncompressed size, which is what a merge costs.
    pub raw_bytes: u64,
    /// The end of the slice of time in which it begins to expire, if that is soon.
    pub expiry_slice: Option<Timestamp>,
}

impl From<&PartEntry> for MergeCandidate {
    fn from(part: &PartEntry) -> MergeCandidate {
        let PartEntry { id, tenant, day, time_min, sequence_min, sequence_max, raw_bytes, .. } = *part;
        MergeCandidate { id, tenant, day, time_min, sequence_min, sequence_max, raw_bytes, expiry_slice: None }
    }
}

/// Why parts are merged, the most urgent first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum MergeReason {
    /// The part holds deleted records. The store plans these rewrites itself.
    Deleted,
    /// The part holds expired records, and is split. The store plans this too.
    Expired,
    /// The day has too many parts.
    TooMany,
    /// There are enough parts of similar size.
    Alike,
}

/// One planned merge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Merge {
    /// The tenant of the parts.
    pub tenant: TenantId,
    /// Their day.
    pub day: i32,
    /// The inputs: at least two, except for [`MergeReason::Deleted`] and [`MergeReason::Expired`].
    pub parts: Vec<PartId>,
    /// Their raw bytes.
    pub raw_bytes: u64,
    /// Why they are merged.
    pub reason: MergeReason,
}

impl Merge {
    /// The rewrite of one part, if it is still a candidate.
    pub(crate) fn for_one(id: PartId, candidates: &[MergeCandidate], reason: MergeReason) -> Option<Merge> {
        let MergeCandidate { tenant, day, raw_bytes, .. } = *candidates.iter().find(|part| part.id == id)?;
        Some(Merge { tenant, day, parts: vec![id], raw_bytes, reason })
    }
}

/// The parts of a manifest that are not in quarantine.
pub fn candidates(state: &ManifestState) -> Vec<MergeCandidate> {
    state.parts().filter(|part| state.is_live(part.id)).map(|part| MergeCandidate::from(&**part)).collect()
}

/// Returns at most one merge for each tenant and day, the most urgent first: days with too many parts, then the merges that
/// gain most for their bytes. Plan again after each merge.
pub fn plan(parts: &[MergeCandidate], policy: MergePolicy, now: Timestamp) -> Vec<Merge> {
    let mut parts: Vec<&MergeCandidate> = parts.iter().collect();
    // Where the order of arrival counts, a part of another slice separates its neighbours.
    parts.sort_unstable_by_key(|part| {
        let slice = if policy.keeps_arrival_order { None } else { part.expiry_slice };
        (part.tenant, part.day, slice, part.sequence_min, part.sequence_max, part.id)
    });
    let days = parts.chunk_by(|current, next| {
        (current.tenant, current.day, current.expiry_slice) == (next.tenant, next.day, next.expiry_slice)
    });
    let mut merges: Vec<(Gain, Merge)> = days.filter_map(|day| plan_day(day.to_vec(), policy, now)).collect();
    merges.sort_by_key(|(gain, merge)| (merge.reason, Reverse(*gain)));
    merges.into_iter().map(|(_, merge)| merge).collect()
}

/// Tells whether a day ended at least [`CLOSED_AFTER`] ago.
pub fn is_closed(day: i32, now: Timestamp) -> bool {
    let end = Timestamp::from_seconds((i64::from(day) + 1) * SECONDS_PER_DAY);
    now >= end.saturating_add(CLOSED_AFTER)
}

/// The factor by which the largest input grows, in sixteenths. Between equal factors, fewer bytes win.
type Gain = (u64, Reverse<u64>);

/// The best merge among the parts of one tenant and day, which are in the order of their arrival.
fn plan_day(mut parts: Vec<&MergeCandidate>, policy: MergePolicy, now: Timestamp) -> Option<(Gain, Merge)> {
    let MergeCandidate { tenant, day, .. } = **parts.first()?;
    let is_closed = is_closed(day, now);
    let parts_max = if is_closed { policy.closed_day_parts_max } else { policy.open_day_parts_max };
    let full_count = parts.iter().filter(|part| policy.is_full(part.raw_bytes)).count();
    let has_too_many = parts.len() - full_count > parts_max.saturating_sub(full_count).max(UNFULL_PARTS_MIN);
    if !policy.keeps_arrival_order {
        parts.retain(|part| !policy.is_full(part.raw_bytes));
        // Within one size class by time, so that the output covers a short time.
        parts.sort_unstable_by_key(|part| (part.raw_bytes.max(1).ilog2(), part.time_min, part.id));
    }
    let parts = &parts;
    let runs = (0..parts.len()).flat_map(|start| (2..=MERGE_PARTS_MAX).map_while(move |n| parts.get(start..start + n)));
    let (gain, inputs) = runs
        .filter_map(|run| Some((merge_gain(policy, is_closed, has_too_many, run)?, run)))
        .min_by_key(|(gain, _)| Reverse(*gain))?;
    let reason = if has_too_many { MergeReason::TooMany } else { MergeReason::Alike };
    let parts = inputs.iter().map(|part| part.id).collect();
    Some((gain, Merge { tenant, day, parts, raw_bytes: total_bytes(inputs), reason }))
}

/// Rates a merge of parts of one day, or returns `None` if it is not due or not allowed.
fn merge_gain(policy: MergePolicy, is_closed: bool, has_too_many: bool, inputs: &[&MergeCandidate]) -> Option<Gain> {
    let bytes = total_bytes(inputs);
    let largest = inputs.iter().map(|part| part.raw_bytes).max().unwrap_or(0).max(1);
    let is_similar = bytes.max(inputs.len() as u64) >= GROWTH_MIN.saturating_mul(largest);
    let is_last = policy.is_full(bytes) || (is_closed && policy.compacts_closed_days);
    let grows_enough = bytes.saturating_mul(2) >= LAST_GROWTH_MIN_HALVES.saturating_mul(largest);
    let is_due = has_too_many || (inputs.len() >= MERGE_PARTS_MIN && is_similar) || (is_last && grows_enough);
    let is_allowed = bytes <= policy.raw_bytes_max && !policy.is_full(largest);
    (is_due && is_allowed).then(|| (bytes.saturating_mul(16) / largest, Reverse(bytes)))
}

fn total_bytes(parts: &[&MergeCandidate]) -> u64 {
    parts.iter().fold(0, |sum, part| sum.saturating_add(part.raw_bytes))
}

#[cfg(test)]
mod tests;
