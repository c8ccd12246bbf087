//! Divides the time of a selection into the hours and minutes that rollups cover, and the rest.
//!
//! Start at [`Coverage::new`].

use super::super::View;
use super::super::records::Pages;
use super::days::{
    DAY_MINUTES, DayState, HOUR_MINUTES, MINUTE, MINUTE_NANOS, PendingMinute, is_among, is_within, map_value, minute_at,
};
use super::kinds::Rollup;
use crate::client::Shards;
use crate::condition::{ALL, NONE, all_of, any_of, not};
use crate::error::ClickHouseError;
use crate::limits::{COVERED_RANGES_MAX, LISTED_MINUTES_MAX, OVERLAP_MINUTES_MAX};
use crate::statement::{Parameters, Statement};
use basics::Timestamp;
use record_store::{FetchWatch, TimeSlots};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// What a snapshot has read about ranges of days. One request may make dozens of counts.
#[derive(Debug, Default)]
pub(in crate::reader) struct DayCache(HashMap<RangeInclusive<u64>, Arc<Days>>);

#[derive(Debug, Default)]
struct Days {
    /// Those that no delete has made invalid.
    states: Vec<DayState>,
    pending: Vec<PendingMinute>,
}

/// The minutes for which a query reads rollups.
pub(in crate::reader) struct Coverage {
    view: View,
    days: Arc<Days>,
    /// No two of them overlap.
    ranges: Vec<Range<u64>>,
    /// Whether each whole hour of a range lies in one time slot.
    uses_hours: bool,
    /// Whether the ranges are at least a third of the selection.
    pub(super) is_substantial: bool,
    /// The minutes in those ranges that also have records beyond the frontier, ascending.
    late: Vec<u64>,
}

impl Coverage {
    /// `None` if rollups cover no minute, or if their state cannot be read.
    pub(super) fn new(pages: &Pages, slots: &TimeSlots, watch: &dyn FetchWatch) -> Option<Coverage> {
        let view = &pages.records.view;
        let range = pages.whole_range?;
        let wanted = minute_at(Timestamp(range.start.0.saturating_add(MINUTE_NANOS - 1)))..minute_at(range.end);
        let wanted = wanted.start.max(minute_at(pages.starts.start))..wanted.end.min(minute_at(pages.starts.end) + 1);
        if wanted.is_empty() || !is_aligned(slots, 1) {
            return None;
        }
        let days = view.rolled_up_days(wanted.start / DAY_MINUTES..=(wanted.end - 1) / DAY_MINUTES, watch);
        let mut ranges = covered_ranges(&days.states, &wanted, &divided_minutes(&days, slots, view.now));
        ranges.sort_by_key(|range| Reverse(range.end - range.start));
        ranges.truncate(COVERED_RANGES_MAX);
        let pending = days.pending.iter().map(|pending| pending.minute);
        let late = Vec::from_iter(pending.filter(|minute| ranges.iter().any(|range| range.contains(minute))));
        if ranges.is_empty() || late.len() > LISTED_MINUTES_MAX {
            return None;
        }
        let covered: u64 = ranges.iter().map(|range| range.end - range.start).sum();
        let is_substantial = 3 * covered >= wanted.end - wanted.start;
        Some(Coverage {
            is_substantial,
            view: view.clone(),
            days,
            ranges,
            uses_hours: is_aligned(slots, HOUR_MINUTES),
            late,
        })
    }

    pub(super) fn may_have_attribute(&self, key: &str) -> bool {
        self.days.states.iter().any(|state| state.may_have_attribute(key))
    }

    /// The condition for the records that the rows of [`Coverage::rows`] do not stand for.
    pub(super) fn is_uncovered(&self, parameters: &mut Parameters) -> String {
        let is_covered = any_of(self.ranges.iter().map(|range| is_within(range.clone(), parameters)));
        let mut positions = BTreeMap::new();
        for state in &self.days.states {
            if self.late.iter().any(|minute| state.minutes().contains(minute)) {
                positions.extend(state.positions.iter().map(|(run, next)| (run ^ state.day, *next)));
            }
        }
        let position = map_value(&format!("bitXor(run, intDiv({MINUTE}, {DAY_MINUTES}))"), &positions, 0, parameters);
        let is_late = all_of([is_among(&self.late, parameters), format!("sequence >= {position}")]);
        any_of([not(&is_covered), is_late])
    }

    /// A condition that skips the minutes before a selection whose spans had all ended by then. Otherwise a single span of ten hours
    /// would add ten hours to each query.
    pub(super) fn may_overlap(&self, pages: &Pages, parameters: &mut Parameters, watch: &dyn FetchWatch) -> String {
        let since = pages.whole_range.map_or(Timestamp::MIN, |range| range.start);
        let earlier = minute_at(pages.starts.start)..minute_at(since);
        if earlier.end <= earlier.start + OVERLAP_MINUTES_MAX {
            return ALL.to_owned();
        }
        let mut lookup = Parameters::default();
        let rows = format!(
            "{} AND minute >= {} AND minute < {} AND last_end >= {}",
            self.view.own_rows("arrivals", &mut lookup),
            lookup.number("UInt64", earlier.start),
            lookup.number("UInt64", earlier.end),
            lookup.number("Int64", since.0),
        );
        let Some(running) = self.view.list_minutes(&rows, lookup, watch) else { return ALL.to_owned() };
        any_of([not(&is_within(earlier, parameters)), is_among(&running, parameters)])
    }

    /// The `FROM` and `WHERE` clauses for the rows of a rollup.
    pub(super) fn rows(&self, rollup: Rollup, parameters: &mut Parameters) -> String {
        let is_covered = any_of(self.ranges.iter().map(|range| is_within(range.clone(), parameters)));
        let is_in_hour = if self.uses_hours && rollup.has_hours() {
            any_of(self.ranges.iter().map(|range| is_within(whole_hours(range), parameters)))
        } else {
            NONE.to_owned()
        };
        let by_minute = all_of(["width = 1".to_owned(), is_covered, not(&is_in_hour)]);
        let by_hour = all_of([format!("width = {HOUR_MINUTES}"), is_in_hour]);
        let steps = self.days.states.iter().flat_map(|state| state.steps.clone()).collect();
        format!(
            "{} AND rollup_name = '{}' AND {} AND step < {}",
            self.view.own_rows("rollups", parameters),
            rollup.name(),
            any_of([by_minute, by_hour]),
            map_value("run", &steps, 0, parameters)
        )
    }
}

impl View {
    /// The ascending values of the column `minute` in some rows; `None` if they are too many, or cannot be read.
    pub(super) fn list_minutes(&self, rows: &str, parameters: Parameters, watch: &dyn FetchWatch) -> Option<Vec<u64>> {
        let sql =
            format!("SELECT DISTINCT toUInt64(minute) AS number {rows} ORDER BY number LIMIT {LISTED_MINUTES_MAX}");
        let statement = Statement { sql, parameters };
        let minutes = self.optional(self.client().look_up(&statement, Shards::All, |row| row.u64()), watch)?;
        (minutes.len() < LISTED_MINUTES_MAX).then_some(minutes)
    }

    fn rolled_up_days(&self, range: RangeInclusive<u64>, watch: &dyn FetchWatch) -> Arc<Days> {
        if !self.client().has_rollups() || self.is_incomplete.load(Ordering::Relaxed) {
            return Arc::default();
        }
        if let Some(days) = self.days.lock().0.get(&range) {
            return days.clone();
        }
        let days = Arc::new(self.optional(self.read_valid_days(range.clone()), watch).unwrap_or_default());
        self.days.lock().0.insert(range, days.clone());
        days
    }

    async fn read_valid_days(&self, range: RangeInclusive<u64>) -> Result<Days, ClickHouseError> {
        let mut states = self.read_days(range).await?;
        states.retain(|state| !self.has_deleted_from(state));
        let Some((first, last)) = states.first().zip(states.last()) else { return Ok(Days::default()) };
        let pending = self.read_pending(&states, first.minutes().start..last.until).await?;
        Ok(Days { states, pending })
    }
}

/// Whether even slots consist of whole units of this many minutes. Other slots have few boundaries, which are left uncovered.
fn is_aligned(slots: &TimeSlots, minutes: u64) -> bool {
    let unit = minutes.cast_signed() * MINUTE_NANOS;
    match slots {
        TimeSlots::At(_) => true,
        TimeSlots::Even { origin, width } => origin % unit == 0 && width % unit == 0,
    }
}

/// The minutes of which a query needs only some records, or needs them apart.
fn divided_minutes(days: &Days, slots: &TimeSlots, now: Timestamp) -> BTreeSet<u64> {
    let ahead = days.pending.iter().filter(|pending| pending.is_ahead);
    let mut minutes = BTreeSet::from_iter(ahead.map(|pending| pending.minute));
    if let TimeSlots::At(starts) = slots {
        minutes.extend(starts.iter().map(|start| minute_at(Timestamp(*start))));
    }
    // The records of these minutes are expiring.
    for seconds in days.states.iter().flat_map(|state| &state.retentions) {
        minutes.insert(minute_at(now.saturating_sub(Duration::from_secs(*seconds))));
    }
    minutes
}

fn covered_ranges(states: &[DayState], wanted: &Range<u64>, divided: &BTreeSet<u64>) -> Vec<Range<u64>> {
    let mut ranges: Vec<Range<u64>> = Vec::new();
    for state in states {
        let minutes = state.minutes().start.max(wanted.start)..state.until.min(wanted.end);
        for minute in minutes.filter(|minute| !divided.contains(minute)) {
            match ranges.last_mut() {
                Some(last) if last.end == minute => last.end += 1,
                Some(_) | None => ranges.push(minute..minute + 1),
            }
        }
    }
    ranges
}

fn whole_hours(minutes: &Range<u64>) -> Range<u64> {
    minutes.start.next_multiple_of(HOUR_MINUTES)..minutes.end / HOUR_MINUTES * HOUR_MINUTES
}
