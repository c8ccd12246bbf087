//! Notices when the rollups of a day disagree with its records, because rows were removed outside the collectors.
//!
//! An audit has three stages, and each runs only if the one before leaves a doubt:
//! 1. A day whose [`DayCounts`] and steps are as in its last audit has not changed.
//! 2. The rollups are compared with the row counts of their steps, and minute by minute with `arrivals`.
//! 3. Records are counted: those of the minutes that differ anew, or those of the whole day if its shortfall has changed.
//!
//! Always true:
//! - only an exact comparison of what a state names gives a verdict. Leftovers, late records, deletes and expiry cost a count at most;
//! - an audit remembers only what saves work, so any collector may take over.
//!
//! Not done here: values that were changed in place are not noticed, and neither are rows that only `trace_minutes` has lost.
//!
//! Start at [`DayAudit::run`].

use super::super::View;
use super::census::{DayCounts, read_slowly};
use super::days::{DayState, MINUTE, is_among, is_within, map_value};
use super::kinds::Rollup;
use super::statements::{RETENTION, ROW_COUNTS};
use crate::condition::all_of;
use crate::error::ClickHouseError;
use crate::insert::unix_seconds;
use crate::limits::{AUDITED_RECORDS_PER_SECOND, ROLLUP_TIMEOUT};
use crate::row_binary::RowReader;
use crate::schema::select_arrivals;
use crate::statement::{Parameters, Statement};
use basics::Timestamp;
use model::Signal;
use service::timers;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// What the earlier audits of one tenant, signal and day have found to be harmless.
#[derive(Debug, Default)]
pub(super) struct DayAudit {
    /// The counts and the steps of the last audit that has left no doubt.
    passed: Option<(DayCounts, BTreeMap<u64, u64>)>,
    /// The [`DayCounts::shortfall`] of that audit.
    shortfall: i64,
    /// For each minute in which they differ, its records by `arrivals` minus those in the rollups.
    surpluses: BTreeMap<u64, i64>,
    /// The monotonic time from which records may be counted again.
    count_at: Duration,
}

/// The day that is audited.
pub(super) struct AuditedDay<'a> {
    pub(super) view: &'a View,
    pub(super) signal: Signal,
    pub(super) state: &'a DayState,
    /// They must have been read before the audit begins.
    pub(super) counts: DayCounts,
    /// Whatever expires by this time is left out on both sides.
    pub(super) horizon: Timestamp,
}

/// Why the rollups of a day must be built again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Disagreement {
    LostRollupRows,
    FewerRecords,
    MoreRecords,
}

/// The records of a minute, by the small tables.
#[derive(Debug, Clone, Copy)]
struct MinuteTotals {
    arrivals: u64,
    /// By [`Rollup::Streams`].
    rolled_up: u64,
    /// By the other rollup that has all records.
    rolled_up_in_detail: u64,
}

/// The records of a minute, by their own table.
#[derive(Debug, Clone, Copy)]
struct MinuteRecords {
    /// Those that the state says its rollups hold.
    covered: u64,
    /// Those that the snapshot's commits name. `arrivals` had all of them before the audit began.
    committed: u64,
}

impl DayAudit {
    /// Returns how the rollups are wrong, if they are. It also restores what `arrivals` lacks.
    pub(super) async fn run(&mut self, day: &AuditedDay<'_>) -> Result<Option<Disagreement>, ClickHouseError> {
        let passed = self.passed.as_ref().filter(|(_, steps)| *steps == day.state.steps).map(|(counts, _)| *counts);
        if passed == Some(day.counts) {
            return Ok(None);
        }
        let has_rollups = !day.state.steps.is_empty();
        let is_shortfall_new = day.counts.shortfall != 0 && day.counts.shortfall != self.shortfall;
        // Without rollups, only `arrivals` can be wrong.
        let may_lack_arrivals = is_shortfall_new && day.counts.shortfall < 0;
        if !has_rollups && !may_lack_arrivals {
            return Ok(None);
        }
        let has_same_rows = passed.is_some_and(|counts| counts.rollup_rows == day.counts.rollup_rows);
        if has_rollups && !has_same_rows && day.lacks_rollup_rows().await? {
            return Ok(Some(Disagreement::LostRollupRows));
        }
        let totals = day.read_totals().await?;
        if totals.values().any(|minute| minute.rolled_up != minute.rolled_up_in_detail) {
            return Ok(Some(Disagreement::LostRollupRows));
        }
        let surpluses = surpluses(&totals, day.state.until);
        let doubtful = if is_shortfall_new {
            day.state.minutes().collect()
        } else {
            differing_minutes(&self.surpluses, &surpluses)
        };
        if !doubtful.is_empty() {
            let now = day.view.shared.clock.monotonic();
            if now < self.count_at {
                return Ok(None);
            }
            // The pause also follows a count that fails.
            self.count_at = now + timers::scaled(pause_after_count(&doubtful, &totals));
            let records = day.count_records(&doubtful).await?;
            let unlisted = unlisted_minutes(&records, &totals);
            if !unlisted.is_empty() {
                day.restore_arrivals(&unlisted).await?;
            }
            let disagreement = compare(&doubtful, &records, &totals);
            if disagreement.is_some() || !unlisted.is_empty() {
                return Ok(disagreement);
            }
        }
        self.passed = Some((day.counts, day.state.steps.clone()));
        self.shortfall = day.counts.shortfall;
        self.surpluses = surpluses;
        Ok(None)
    }
}

impl Disagreement {
    /// The reason for the log.
    pub(super) fn reason(self) -> &'static str {
        match self {
            Disagreement::LostRollupRows => "the table `rollups` has lost rows",
            Disagreement::FewerRecords => "the rollups count records that are no longer stored",
            Disagreement::MoreRecords => "the rollups lack some of the stored records",
        }
    }
}

impl AuditedDay<'_> {
    /// Whether a step has fewer rows than it has noted. Earlier collectors note none.
    async fn lacks_rollup_rows(&self) -> Result<bool, ClickHouseError> {
        let mut parameters = Parameters::default();
        let sql = format!(
            "SELECT run {} GROUP BY run, step, toStartOfHour(time), toDate(expires) \
             HAVING sumIf(record_count, rollup_name = '{ROW_COUNTS}' AND expires > toDateTime({})) > countIf(rollup_name != '{ROW_COUNTS}') \
             LIMIT 1",
            self.rollup_rows(&mut parameters),
            self.horizon_seconds(&mut parameters),
        );
        let runs = read_slowly(self.view.client(), &Statement { sql, parameters }, |row| row.u64()).await?;
        Ok(!runs.is_empty())
    }

    async fn read_totals(&self) -> Result<BTreeMap<u64, MinuteTotals>, ClickHouseError> {
        let mut parameters = Parameters::default();
        let streams = Rollup::Streams.name();
        let detailed = match self.signal {
            Signal::Logs => Rollup::Patterns.name(),
            Signal::Spans => Rollup::Operations.name(),
        };
        let of_arrivals = format!(
            "SELECT toUInt64(minute) AS number, toUInt64(sum(records)) AS listed, toUInt64(0) AS counted, toUInt64(0) AS detailed {} \
             AND minute >= {} AND minute < {} AND expires > toDateTime({}) GROUP BY number",
            self.view.own_rows("arrivals", &mut parameters),
            parameters.number("UInt64", self.state.minutes().start),
            parameters.number("UInt64", self.state.minutes().end),
            self.horizon_seconds(&mut parameters),
        );
        let of_rollups = format!(
            "SELECT toUInt64({MINUTE}) AS number, toUInt64(0), sumIf(record_count, rollup_name = '{streams}'), \
             sumIf(record_count, rollup_name = '{detailed}') {} AND rollup_name IN ('{streams}', '{detailed}') AND width = 1 AND {} \
             GROUP BY number",
            self.rollup_rows(&mut parameters),
            self.outlasts_horizon("retention", &mut parameters),
        );
        let sql = format!(
            "SELECT number, sum(listed), sum(counted), sum(detailed) FROM ({of_arrivals} UNION ALL {of_rollups}) GROUP BY number"
        );
        let rows = read_slowly(self.view.client(), &Statement { sql, parameters }, read_minute_totals).await?;
        Ok(rows.into_iter().collect())
    }

    async fn count_records(&self, minutes: &[u64]) -> Result<BTreeMap<u64, MinuteRecords>, ClickHouseError> {
        let mut parameters = Parameters::default();
        let client = self.view.client();
        let mut is_covered = vec![
            is_within(self.state.minutes().start..self.state.until, &mut parameters),
            format!("sequence < {}", map_value("run", &self.state.positions, 0, &mut parameters)),
        ];
        // The deletes are those of the state, since its builder may have known more of them than this snapshot does.
        if !self.state.deletes.is_empty() {
            is_covered.push(format!(
                "(collector, sequence) NOT IN (SELECT collector, id FROM {} WHERE run IN {})",
                client.local_table("deleted"),
                parameters.long_list(self.state.deletes.iter().copied())
            ));
        }
        let [is_own, is_unexpired, is_committed] = self.view.committed_by(&self.view.runs, &mut parameters);
        let is_selected = all_of([
            is_own,
            is_unexpired,
            is_among(minutes, &mut parameters),
            self.outlasts_horizon(RETENTION, &mut parameters),
        ]);
        let of_shard = format!(
            "SELECT toUInt64({MINUTE}) AS number, countIf({}) AS covered, countIf({is_committed}) AS committed FROM {} \
             WHERE {is_selected} GROUP BY number",
            all_of(is_covered),
            client.local_table(self.signal.name())
        );
        let sql = format!(
            "SELECT number, sum(covered), sum(committed) FROM {} GROUP BY number",
            client.on_each_shard(&of_shard)
        );
        let rows = read_slowly(client, &Statement { sql, parameters }, read_minute_records).await?;
        Ok(rows.into_iter().collect())
    }

    /// Adds the records of some minutes that `arrivals` lacks. Late ones among them are then pending again.
    async fn restore_arrivals(&self, minutes: &[u64]) -> Result<(), ClickHouseError> {
        let mut parameters = Parameters::default();
        let client = self.view.client();
        let records = format!(
            "{} WHERE tenant = {} AND {}",
            client.table(self.signal.name()),
            parameters.text(&self.view.tenant),
            is_among(minutes, &mut parameters)
        );
        let stored = format!(
            "SELECT minute, run, last_sequence, toInt64(records) AS difference, last_end, expires FROM ({})",
            select_arrivals(self.signal, &records)
        );
        let listed = format!(
            "SELECT minute, run, toUInt64(0), -toInt64(records), toInt64(0), toDateTime(0, 'UTC') {} AND minute IN {}",
            self.view.own_rows("arrivals", &mut parameters),
            parameters.long_list(minutes.iter().copied())
        );
        let sql = format!(
            "INSERT INTO {} (tenant, signal, minute, run, last_sequence, records, last_end, expires) SELECT {}, {}, * FROM \
             (SELECT minute, run, max(last_sequence), sum(difference) AS missing, max(last_end), max(expires) \
             FROM ({stored} UNION ALL {listed}) GROUP BY minute, run HAVING missing > 0)",
            client.table("arrivals"),
            parameters.text(&self.view.tenant),
            parameters.text(self.signal.name()),
        );
        client.execute_long(&Statement { sql, parameters }, ROLLUP_TIMEOUT, None).await?;
        tracing::warn!(
            tenant = %self.view.tenant,
            signal = self.signal.name(),
            day = %self.state.start(),
            minutes = minutes.len(),
            "the table `arrivals` had lost rows; they were restored from the records"
        );
        Ok(())
    }

    /// The `FROM` and `WHERE` clauses for the rows that the state names.
    fn rollup_rows(&self, parameters: &mut Parameters) -> String {
        format!(
            "{} AND {} AND step < {}",
            self.view.own_rows("rollups", parameters),
            is_within(self.state.minutes(), parameters),
            map_value("run", &self.state.steps, 0, parameters)
        )
    }

    /// The condition that nothing with a row's minute and `retention` expires by the horizon. It is the same for a record and its rollups.
    fn outlasts_horizon(&self, retention: &str, parameters: &mut Parameters) -> String {
        format!("({retention} = 0 OR toUInt64({MINUTE}) * 60 + {retention} > {})", self.horizon_seconds(parameters))
    }

    fn horizon_seconds(&self, parameters: &mut Parameters) -> String {
        parameters.number("UInt32", unix_seconds(self.horizon))
    }
}

/// For each minute before `until` in which they differ, its records by `arrivals` minus those in the rollups.
fn surpluses(totals: &BTreeMap<u64, MinuteTotals>, until: u64) -> BTreeMap<u64, i64> {
    let differing = totals.range(..until).filter(|(_, total)| total.arrivals != total.rolled_up);
    differing.map(|(minute, total)| (*minute, total.arrivals.cast_signed() - total.rolled_up.cast_signed())).collect()
}

/// The minutes whose surplus has changed, ascending.
fn differing_minutes(earlier: &BTreeMap<u64, i64>, current: &BTreeMap<u64, i64>) -> Vec<u64> {
    let minutes = BTreeSet::from_iter(earlier.keys().chain(current.keys()).copied());
    minutes.into_iter().filter(|minute| earlier.get(minute) != current.get(minute)).collect()
}

fn pause_after_count(minutes: &[u64], totals: &BTreeMap<u64, MinuteTotals>) -> Duration {
    let counted = minutes.iter().filter_map(|minute| totals.get(minute));
    let records: u64 = counted.map(|total| total.arrivals.max(total.rolled_up)).sum();
    Duration::from_secs(records / AUDITED_RECORDS_PER_SECOND)
}

/// The minutes that have more records than `arrivals` lists, ascending.
fn unlisted_minutes(records: &BTreeMap<u64, MinuteRecords>, totals: &BTreeMap<u64, MinuteTotals>) -> Vec<u64> {
    let mut minutes = Vec::new();
    for (minute, stored) in records {
        if stored.committed > totals.get(minute).map_or(0, |total| total.arrivals) {
            minutes.push(*minute);
        }
    }
    minutes
}

fn compare(
    minutes: &[u64],
    records: &BTreeMap<u64, MinuteRecords>,
    totals: &BTreeMap<u64, MinuteTotals>,
) -> Option<Disagreement> {
    for minute in minutes {
        let stored = records.get(minute).map_or(0, |stored| stored.covered);
        let rolled_up = totals.get(minute).map_or(0, |total| total.rolled_up);
        if stored < rolled_up {
            return Some(Disagreement::FewerRecords);
        }
        if stored > rolled_up {
            return Some(Disagreement::MoreRecords);
        }
    }
    None
}

fn read_minute_totals(row: &mut RowReader<'_>) -> Option<(u64, MinuteTotals)> {
    let minute = row.u64()?;
    Some((minute, MinuteTotals { arrivals: row.u64()?, rolled_up: row.u64()?, rolled_up_in_detail: row.u64()? }))
}

fn read_minute_records(row: &mut RowReader<'_>) -> Option<(u64, MinuteRecords)> {
    let minute = row.u64()?;
    Some((minute, MinuteRecords { covered: row.u64()?, committed: row.u64()? }))
}
