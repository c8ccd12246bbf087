//! Decides which parts expire, and estimates how long the free space lasts. The caller commits and deletes.
//!
//! - By age: a whole part expires once all its records are too old. [`crate::expiry`] says how long each record is kept, and when a
//!   part with both expired and other records is split.
//! - By size: the parts whose newest record is oldest expire, even today's, until the rest fits.
//!
//! Pure functions of the parts, the settings and the time. The caller deals with readers that still hold a part, and
//! skips parts that are being merged, because the merge would bring their records back.
//!
//! Start at [`leaving`] and [`days_left`].

use crate::expiry::PartExpiry;
use crate::formats::manifest::{PartEntry, PartId};
use basics::{TenantId, Timestamp};
use std::collections::BTreeMap;
use std::time::Duration;

/// One day.
const DAY: Duration = Duration::from_secs(86_400);
/// The longer window for measuring growth: it includes a weekend and the days around it.
const WEEK: Duration = Duration::from_secs(7 * 86_400);
/// Growth is measured over this time at least. A store that began a minute ago says little about a day.
const MEASURED_MIN: Duration = Duration::from_secs(600);
/// The records of this last stretch may still be in the head, which is sealed every ten minutes by default.
const UNSEALED_MAX: Duration = Duration::from_secs(900);

/// What retention knows of a part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetainedPart {
    /// Its id.
    pub id: PartId,
    /// The tenant of its records.
    pub tenant: TenantId,
    /// Its UTC day, counted from 1970-01-01.
    pub day: i32,
    /// Time of the oldest record.
    pub time_min: Timestamp,
    /// Time of the newest record.
    pub time_max: Timestamp,
    /// Bytes of its files.
    pub bytes: u64,
    /// How long after `time_max` its last record expires, where that differs from the settings.
    pub keep: Option<Duration>,
}

impl From<&PartEntry> for RetainedPart {
    fn from(part: &PartEntry) -> RetainedPart {
        RetainedPart {
            id: part.id,
            tenant: part.tenant,
            day: part.day,
            time_min: part.time_min,
            time_max: part.time_max,
            bytes: part.file_bytes(),
            keep: None,
        }
    }
}

impl RetainedPart {
    /// Divides it by retention, for [`days_left`]. Records are assumed to be of one size.
    pub(crate) fn by_class(self, expiry: &PartExpiry) -> impl Iterator<Item = RetainedPart> {
        let all: u64 = expiry.classes().map(|(_, class)| class.records).sum();
        expiry.classes().filter(|(_, class)| class.records > 0).map(move |(keep, class)| {
            let bytes = u64::try_from(u128::from(self.bytes) * u128::from(class.records) / u128::from(all))
                .unwrap_or(self.bytes);
            RetainedPart { time_min: class.time_min, time_max: class.time_max, bytes, keep: Some(keep), ..self }
        })
    }
}

/// How much is kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RetentionSettings {
    /// How long records are kept by default.
    pub keep: Duration,
    /// Most bytes of files, over all tenants; `None` to use the whole disk.
    pub bytes_max: Option<u64>,
}

/// Why a part expires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum RetentionReason {
    /// All its records are too old.
    Age,
    /// The size limit is exceeded, and it is the oldest part.
    Bytes,
}

/// A part that expires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeavingPart {
    /// Its id.
    pub id: PartId,
    /// Why it expires.
    pub reason: RetentionReason,
}

/// Lists the parts that expire, oldest first.
pub fn leaving(parts: &[RetainedPart], settings: RetentionSettings, now: Timestamp) -> Vec<LeavingPart> {
    let mut oldest_first: Vec<&RetainedPart> = parts.iter().collect();
    oldest_first.sort_unstable_by_key(|part| (part.time_max, part.id));
    let (aged, kept): (Vec<&RetainedPart>, Vec<_>) = oldest_first
        .into_iter()
        .partition(|part| part.time_max < now.saturating_sub(part.keep.unwrap_or(settings.keep)));
    let mut leaving: Vec<LeavingPart> =
        aged.iter().map(|part| LeavingPart { id: part.id, reason: RetentionReason::Age }).collect();
    let bytes_max = u128::from(settings.bytes_max.unwrap_or(u64::MAX));
    let mut bytes = compute_checksum(kept.iter().map(|part| part.bytes));
    for part in kept {
        if bytes <= bytes_max {
            break;
        }
        bytes -= u128::from(part.bytes);
        leaving.push(LeavingPart { id: part.id, reason: RetentionReason::Bytes });
    }
    leaving
}

/// How long the free space lasts.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct DaysLeft {
    /// Days until the space is used up; `None` when, at this rate, parts expire by age before that.
    pub days: Option<f64>,
    /// The rate of growth.
    pub bytes_per_day: f64,
    /// The window over which the rate was measured.
    pub measured_over: Duration,
}

/// Estimates how long the free space lasts at the present rate, allowing for parts that expire by age meanwhile.
///
/// The free space is what `bytes_max` leaves, and at most this store's share of `free_bytes`: other stores write
/// `others_per_day` bytes a day to the same disk. When it is used up, `bytes_max` drops the oldest parts, or the disk
/// is full. The rate is bytes of files by the times of their records, over the last 24 hours or the last 7 days,
/// whichever is higher. So neither a quiet Sunday nor a quiet week before a busy day promises too much. A younger store
/// is measured from its start, but over at least ten minutes. Each retention has its own rate.
pub fn days_left(
    parts: &[RetainedPart],
    settings: RetentionSettings,
    free_bytes: u64,
    others_per_day: f64,
    now: Timestamp,
) -> DaysLeft {
    let mut classes: BTreeMap<Duration, Vec<RetainedPart>> = BTreeMap::from([(settings.keep, Vec::new())]);
    for part in parts {
        classes.entry(part.keep.unwrap_or(settings.keep)).or_default().push(*part);
    }
    let mut bytes_per_day = 0.0;
    let mut measured_over = Duration::ZERO;
    let mut changes = Vec::new();
    for (keep, parts) in classes {
        let (own_per_day, window) = rate(&parts, now);
        bytes_per_day += own_per_day;
        measured_over = measured_over.max(window);
        changes.extend(parts.iter().map(|part| Change {
            day: days(part.time_max.saturating_add(keep).since(now)),
            freed: as_f64(u128::from(part.bytes)),
            slowed: 0.0,
        }));
        // From then on, new data of this retention expires as fast as it arrives.
        changes.push(Change { day: days(keep), freed: 0.0, slowed: own_per_day });
    }
    let used = compute_checksum(parts.iter().map(|part| part.bytes));
    let unused = u128::from(settings.bytes_max.unwrap_or(u64::MAX)).saturating_sub(used);
    let share = if others_per_day > 0.0 { bytes_per_day / (bytes_per_day + others_per_day) } else { 1.0 };
    let space = as_f64(unused).min(as_f64(u128::from(free_bytes)) * share);
    let days = days_until_full(changes, space, bytes_per_day);
    DaysLeft { days, bytes_per_day, measured_over }
}

/// A future day on which space is freed, or on which growth slows.
struct Change {
    day: f64,
    freed: f64,
    /// In bytes a day.
    slowed: f64,
}

fn days_until_full(mut changes: Vec<Change>, mut space: f64, mut bytes_per_day: f64) -> Option<f64> {
    changes.sort_unstable_by(|left, right| left.day.total_cmp(&right.day));
    for Change { day, freed, slowed } in changes {
        if bytes_per_day > 0.0 && space < day * bytes_per_day {
            return Some(space / bytes_per_day);
        }
        // What has stopped growing keeps the space that it has taken until this day.
        space += freed - slowed * day;
        bytes_per_day -= slowed;
    }
    None
}

/// Bytes a day, and the time over which that was measured.
fn rate(parts: &[RetainedPart], now: Timestamp) -> (f64, Duration) {
    // The time since the last seal has no parts yet. In a young store, it would halve the rate.
    let newest = parts.iter().map(|part| part.time_max).max().unwrap_or(now);
    let end = if now.since(newest) <= UNSEALED_MAX { newest.min(now) } else { now };
    let age = parts.iter().map(|part| end.since(part.time_min)).max().unwrap_or_default();
    let of_day = rate_over(parts, age, end, DAY);
    let of_week = rate_over(parts, age, end, WEEK);
    if of_week.0 > of_day.0 { of_week } else { of_day }
}

/// Returns the bytes per day in a recent window, and the window as shortened to the age of the data.
fn rate_over(parts: &[RetainedPart], age: Duration, now: Timestamp, window: Duration) -> (f64, Duration) {
    let window = window.min(age.max(MEASURED_MIN));
    let start = now.saturating_sub(window);
    let bytes = parts.iter().map(|part| as_f64(u128::from(part.bytes)) * share_since(part, start, now));
    // An empty `sum` of floats is minus zero.
    let bytes = bytes.fold(0.0, |all, bytes| all + bytes);
    (bytes / days(window), window)
}

/// The share of a part's records at `start` or later, assuming that they are spread evenly. Future times count as now.
fn share_since(part: &RetainedPart, start: Timestamp, now: Timestamp) -> f64 {
    let first = part.time_min.min(now);
    let last = part.time_max.min(now);
    if first >= start {
        return 1.0;
    }
    if last < start {
        return 0.0;
    }
    last.since(start).as_secs_f64() / last.since(first).as_secs_f64()
}

fn days(time: Duration) -> f64 {
    time.as_secs_f64() / DAY.as_secs_f64()
}

fn compute_checksum(bytes: impl Iterator<Item = u64>) -> u128 {
    bytes.map(u128::from).sum()
}

/// An approximate conversion; impossibly large sizes stay impossibly large.
fn as_f64(bytes: u128) -> f64 {
    let bytes = u64::try_from(bytes).unwrap_or(u64::MAX);
    let high = u32::try_from(bytes >> 32).unwrap_or(u32::MAX);
    let low = u32::try_from(bytes & 0xffff_ffff).unwrap_or(0);
    f64::from(high) * 4_294_967_296.0 + f64::from(low)
}

#[cfg(test)]
mod tests;
