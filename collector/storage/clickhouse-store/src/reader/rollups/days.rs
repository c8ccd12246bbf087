//! The state of each day's rollups, and the minutes that have records beyond it.
//!
//! Minutes and days are numbered from 1970, in UTC. Start at [`DayState`].

use super::super::View;
use crate::client::Shards;
use crate::condition::{NONE, all_of};
use crate::error::ClickHouseError;
use crate::insert::unix_seconds;
use crate::limits::ATTRIBUTE_KEYS_MAX;
use crate::row_binary::{RowReader, RowWriter};
use crate::schema::ROLLUP_DAYS;
use crate::statement::{Parameters, Statement};
use crate::table_insert::TableInsert;
use basics::Timestamp;
use model::TimeRange;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use xxhash_rust::xxh3::xxh3_64;

pub(super) const MINUTE_NANOS: i64 = 60_000_000_000;
pub(super) const HOUR_MINUTES: u64 = 60;
pub(super) const DAY_MINUTES: u64 = 1_440;
/// The SQL for the number of a row's minute. ClickHouse can apply a condition on it to the primary key.
pub(super) const MINUTE: &str = "toRelativeMinuteNum(time)";

/// What the rollups of one tenant, signal and day hold.
#[derive(Debug, Clone, Default)]
pub(super) struct DayState {
    pub(super) day: u64,
    /// The state with the highest version counts. Of two with the same version, either may.
    pub(super) version: u64,
    /// The rollups hold the records before this minute,
    pub(super) until: u64,
    /// and below these sequences of their runs.
    pub(super) positions: BTreeMap<u64, u64>,
    /// For each run of the rollups themselves, the number of its steps that count.
    pub(super) steps: BTreeMap<u64, u64>,
    /// The runs of the deletes that were applied.
    pub(super) deletes: BTreeSet<u64>,
    /// How long the records are kept, in seconds.
    pub(super) retentions: BTreeSet<u64>,
    /// The hashes of their attribute keys; incomplete with more than [`ATTRIBUTE_KEYS_MAX`].
    pub(super) keys: BTreeSet<u64>,
}

/// A minute in which the records of a snapshot may differ from those in the rollups.
#[derive(Debug, Clone, Copy)]
pub(super) struct PendingMinute {
    pub(super) minute: u64,
    /// About the number of all its records.
    pub(super) records: u64,
    /// The rollups may have records that are newer than the snapshot.
    pub(super) is_ahead: bool,
}

impl DayState {
    /// The state of a day without rollups.
    pub(super) fn empty(day: u64) -> DayState {
        DayState { day, until: day * DAY_MINUTES, ..DayState::default() }
    }

    pub(super) fn minutes(&self) -> Range<u64> {
        self.day * DAY_MINUTES..(self.day + 1) * DAY_MINUTES
    }

    pub(super) fn start(&self) -> Timestamp {
        time_range(self.minutes()).start
    }

    pub(super) fn may_have_attribute(&self, key: &str) -> bool {
        self.keys.len() > ATTRIBUTE_KEYS_MAX || self.keys.contains(&xxh3_64(key.as_bytes()))
    }

    fn read(row: &mut RowReader<'_>) -> Option<DayState> {
        Some(DayState {
            day: row.u64()?,
            version: row.u64()?,
            until: row.u64()?,
            positions: read_map(row)?,
            steps: read_map(row)?,
            deletes: row.list(RowReader::u64)?.into_iter().collect(),
            retentions: row.list(RowReader::u64)?.into_iter().collect(),
            keys: row.list(RowReader::u64)?.into_iter().collect(),
        })
    }
}

impl View {
    /// The newest states of the days that have one, ascending.
    pub(super) async fn read_days(&self, days: RangeInclusive<u64>) -> Result<Vec<DayState>, ClickHouseError> {
        let mut parameters = Parameters::default();
        let sql = format!(
            "SELECT day, version, until, runs, next_sequences, step_runs, next_steps, deletes, retentions, keys \
             {} AND day BETWEEN {} AND {} ORDER BY day, version DESC LIMIT 1 BY day",
            self.own_rows("rollup_days", &mut parameters),
            parameters.number("UInt64", days.start()),
            parameters.number("UInt64", days.end()),
        );
        self.client().look_up(&Statement { sql, parameters }, Shards::All, DayState::read).await
    }

    pub(super) async fn publish_day(&self, state: &DayState) -> Result<(), ClickHouseError> {
        let mut row = Vec::new();
        row.text(&self.tenant);
        row.text(self.signal.name());
        // The column `first_minute` is unused.
        row.extend([state.day, state.version, state.until, 0].map(u64::to_le_bytes).as_flattened());
        for map in [&state.positions, &state.steps] {
            write_list(&mut row, map.keys());
            write_list(&mut row, map.values());
        }
        for set in [&state.deletes, &state.retentions, &state.keys] {
            write_list(&mut row, set.iter());
        }
        // Commits outlive their records. Without its state, a day is only read more slowly, and rolled up again.
        row.extend(self.runs.iter().map(|run| run.expires).max().unwrap_or(1).to_le_bytes());
        TableInsert::new("rollup_days", ROLLUP_DAYS).send(self.client(), &row).await
    }

    /// The pending minutes of a range, ascending. In a day without a state, those are all that have records.
    pub(super) async fn read_pending(
        &self,
        states: &[DayState],
        minutes: Range<u64>,
    ) -> Result<Vec<PendingMinute>, ClickHouseError> {
        // The runs on which a state and the snapshot agree need no check, whatever their failed inserts have left.
        let mut late = BTreeMap::new();
        let mut ahead = BTreeMap::new();
        for state in states {
            let committed = self.positions(state);
            for run in committed.keys().chain(state.positions.keys()) {
                let visible = committed.get(run).copied().unwrap_or(0);
                let rolled_up = state.positions.get(run).copied().unwrap_or(0);
                if rolled_up < visible {
                    late.insert(run ^ state.day, rolled_up);
                } else if rolled_up > visible {
                    ahead.insert(run ^ state.day, visible);
                }
            }
        }
        let mut parameters = Parameters::default();
        let day = format!("toUInt64(intDiv(minute, {DAY_MINUTES}))");
        let key = format!("bitXor(run, {day})");
        let frontiers = states.iter().map(|state| (state.day, state.until)).collect();
        let sql = format!(
            "SELECT toUInt64(minute), toUInt64(sum(records)), toUInt8(max(last_sequence >= {})) AS is_ahead {} \
             AND minute >= {} AND minute < {} GROUP BY minute \
             HAVING is_ahead OR max(last_sequence >= {}) OR minute >= {} ORDER BY minute",
            map_value(&key, &ahead, u64::MAX, &mut parameters),
            self.own_rows("arrivals", &mut parameters),
            parameters.number("UInt64", minutes.start),
            parameters.number("UInt64", minutes.end),
            map_value(&key, &late, u64::MAX, &mut parameters),
            map_value(&day, &frontiers, 0, &mut parameters),
        );
        let statement = Statement { sql, parameters };
        self.client().look_up(&statement, Shards::All, read_pending_minute).await
    }

    /// For each run that may have records in a state's day, the sequence below which they are visible.
    pub(super) fn positions(&self, state: &DayState) -> BTreeMap<u64, u64> {
        let day = time_range(state.minutes());
        let runs = self.runs.iter().filter(|run| !run.times.intersect(day).is_empty());
        runs.map(|run| (run.run, run.next_sequence)).collect()
    }

    /// The runs of the deletes that may hide records of some minutes.
    pub(super) fn deletes_within(&self, minutes: Range<u64>) -> BTreeSet<u64> {
        let times = time_range(minutes);
        self.deletes
            .iter()
            .filter(|delete| !delete.times.intersect(times).is_empty())
            .map(|delete| delete.run)
            .collect()
    }

    /// Whether the rollups of a day may hold records that this snapshot hides.
    pub(super) fn has_deleted_from(&self, state: &DayState) -> bool {
        !self.deletes_within(state.minutes().start..state.until).is_subset(&state.deletes)
    }

    /// The `FROM` and `WHERE` clauses for the unexpired rows of this tenant and signal.
    pub(super) fn own_rows(&self, table: &str, parameters: &mut Parameters) -> String {
        format!(
            "FROM {} WHERE tenant = {} AND signal = {} AND expires > toDateTime({})",
            self.client().table(table),
            parameters.text(&self.tenant),
            parameters.text(self.signal.name()),
            parameters.number("UInt32", unix_seconds(self.now))
        )
    }
}

/// The minute of a time; 0 before 1970.
pub(super) fn minute_at(time: Timestamp) -> u64 {
    u64::try_from(time.0 / MINUTE_NANOS).unwrap_or(0)
}

pub(super) fn time_range(minutes: Range<u64>) -> TimeRange {
    let [start, end] =
        [minutes.start, minutes.end].map(|minute| Timestamp(minute.cast_signed().saturating_mul(MINUTE_NANOS)));
    TimeRange { start, end }
}

/// The condition for the rows of consecutive minutes.
pub(super) fn is_within(minutes: Range<u64>, parameters: &mut Parameters) -> String {
    if minutes.is_empty() {
        return NONE.to_owned();
    }
    let times = time_range(minutes);
    format!("(time >= {} AND time < {})", parameters.time(times.start.0), parameters.time(times.end.0))
}

/// The condition for the rows of some ascending minutes.
pub(super) fn is_among(minutes: &[u64], parameters: &mut Parameters) -> String {
    let Some((first, last)) = minutes.first().zip(minutes.last()) else { return NONE.to_owned() };
    let is_listed = format!("{MINUTE} IN {}", parameters.long_list(minutes.iter().copied()));
    all_of([is_within(*first..last + 1, parameters), is_listed])
}

/// The SQL for the value that a map has for the expression `key`.
pub(super) fn map_value(key: &str, map: &BTreeMap<u64, u64>, default: u64, parameters: &mut Parameters) -> String {
    let default = parameters.number("UInt64", default);
    if map.is_empty() {
        return default;
    }
    let keys = parameters.long_list(map.keys().copied());
    let values = parameters.long_list(map.values().copied());
    format!("transform({key}, {keys}, {values}, {default})")
}

fn read_pending_minute(row: &mut RowReader<'_>) -> Option<PendingMinute> {
    Some(PendingMinute { minute: row.u64()?, records: row.u64()?, is_ahead: row.u8()? == 1 })
}

fn read_map(row: &mut RowReader<'_>) -> Option<BTreeMap<u64, u64>> {
    let keys = row.list(RowReader::u64)?;
    let values = row.list(RowReader::u64)?;
    Some(keys.into_iter().zip(values).collect())
}

fn write_list<'a>(row: &mut Vec<u8>, numbers: impl ExactSizeIterator<Item = &'a u64>) {
    row.length(numbers.len());
    row.extend(numbers.flat_map(|number| number.to_le_bytes()));
}
