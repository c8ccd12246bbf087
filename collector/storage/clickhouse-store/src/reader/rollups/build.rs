//! Advances the frontier of each day in steps, and starts a day again after a delete or a failed audit.
//!
//! Start at [`RollupBuilder::advance`].

use super::super::{ClickHouseStore, View};
use super::audit::{AuditedDay, DayAudit};
use super::census::RowCensus;
use super::days::{
    DAY_MINUTES, DayState, HOUR_MINUTES, PendingMinute, is_among, is_within, map_value, minute_at, time_range,
};
use super::statements::Step;
use crate::client::Shards;
use crate::commits::Run;
use crate::condition::{Streams, all_of, any_of};
use crate::error::ClickHouseError;
use crate::limits::{
    ATTRIBUTE_KEYS_MAX, CENSUS_PAUSE_FACTOR, CENSUS_PAUSE_MAX, LOOKUP_BYTES_MAX, QUIET_GROWTH_DIVISOR, QUIET_PAUSE,
    RECHECK_INTERVAL, ROLLUP_DELAY, ROLLUP_TIMEOUT, SINGLE_THREAD_RECORDS_MAX, SORTED_DURATION_BYTES, STEP_AGE_MAX,
    STEP_PAUSE, STEP_RECORDS,
};
use crate::row_binary::RowReader;
use crate::statement::Parameters;
use basics::TenantId;
use model::Signal;
use record_store::{FetchError, FetchWatch};
use service::timers;
use std::collections::{BTreeSet, HashMap};
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Builds the rollups of all tenants. Several may run at once, but they then repeat each other's work.
#[derive(Debug)]
pub struct RollupBuilder {
    store: ClickHouseStore,
    records_min: u64,
    /// The runs whose last step this builder has published, each with the number of its next step. No other run may be continued.
    open_runs: HashMap<u64, u64>,
    schedules: HashMap<(TenantId, Signal), Schedule>,
    /// The monotonic time of the next recheck. All tenants share it, so that one census serves them.
    recheck_at: Duration,
    /// The latest one; `None` until one has succeeded.
    census: Option<RowCensus>,
    census_at: Duration,
}

/// When a tenant's signal needs work again. All times are monotonic.
#[derive(Debug, Default)]
struct Schedule {
    /// While the commits are these, only a recheck is needed.
    idle_commits: BTreeSet<(u64, u64)>,
    /// Equal to the builder's if the current recheck is done.
    recheck_at: Duration,
    /// Until then, only a recheck is needed whatever the commits are.
    quiet_until: Duration,
    /// About the number of records beyond the frontiers, when they were last read.
    pending_records: u64,
    audits: HashMap<u64, DayAudit>,
    /// The days that are up to date or have failed, each with the time of its next step.
    paused_days: HashMap<u64, Duration>,
    /// The pause after a day's last failure. Each attempt leaves rows behind, so it doubles.
    backoffs: HashMap<u64, Duration>,
}

/// Why rollups could not be advanced. Queries remain correct.
#[derive(Debug, thiserror::Error)]
pub enum RollupError {
    /// ClickHouse has failed a statement.
    #[error(transparent)]
    Statement(#[from] ClickHouseError),
    /// A read has failed, or the caller has cancelled the work.
    #[error(transparent)]
    Read(#[from] FetchError),
    /// A step has taken too long to be published safely.
    #[error("a step has taken more than {} minutes", STEP_AGE_MAX.as_secs() / 60)]
    TooSlow,
}

/// What one step adds to a day.
struct StepPlan {
    previous: DayState,
    /// The new frontier.
    until: u64,
    /// Ascending. The late ones come first, since they are before the previous frontier.
    minutes: Vec<PendingMinute>,
}

impl RollupBuilder {
    /// A day gets a step once queries would have to read `records_min` of its records.
    pub fn new(store: ClickHouseStore, records_min: u64) -> RollupBuilder {
        RollupBuilder {
            store,
            records_min,
            open_runs: HashMap::new(),
            schedules: HashMap::new(),
            recheck_at: Duration::ZERO,
            census: None,
            census_at: Duration::ZERO,
        }
    }

    /// Takes at most one step for each day of a tenant, the newest day first. Returns about how many records still wait for a step. Blocks.
    pub fn advance(&mut self, signal: Signal, tenant: TenantId, watch: &dyn FetchWatch) -> Result<u64, RollupError> {
        let view = self.store.view(signal.into(), tenant);
        if view.runs.is_empty() || !view.client().has_rollups() || view.is_incomplete.load(Ordering::Relaxed) {
            return Ok(0);
        }
        self.begin_recheck_if_due(&view, watch)?;
        let mut schedule = self.schedules.remove(&(tenant, signal)).unwrap_or_default();
        let result = self.advance_days(&view, signal, &mut schedule, watch);
        self.schedules.insert((tenant, signal), schedule);
        result
    }

    fn begin_recheck_if_due(&mut self, view: &View, watch: &dyn FetchWatch) -> Result<(), RollupError> {
        let clock = &view.shared.clock;
        let began = clock.monotonic();
        if began < self.recheck_at {
            return Ok(());
        }
        self.recheck_at = began + timers::scaled(RECHECK_INTERVAL);
        if began < self.census_at {
            return Ok(());
        }
        let census = view.watched(RowCensus::read(view.client(), view.now), watch)?;
        let took = clock.monotonic().saturating_sub(began);
        self.census_at = began + timers::scaled(CENSUS_PAUSE_MAX.min(took * CENSUS_PAUSE_FACTOR));
        self.census = Some(census?);
        Ok(())
    }

    fn advance_days(
        &mut self,
        view: &View,
        signal: Signal,
        schedule: &mut Schedule,
        watch: &dyn FetchWatch,
    ) -> Result<u64, RollupError> {
        let clock = &view.shared.clock;
        let began = clock.monotonic();
        let commits = view.runs.iter().chain(&*view.deletes).map(|run| (run.run, run.next_sequence)).collect();
        let is_recheck = schedule.recheck_at != self.recheck_at;
        if !is_recheck && (schedule.idle_commits == commits || began < schedule.quiet_until) {
            return Ok(0);
        }
        schedule.idle_commits.clear();
        schedule.quiet_until = Duration::ZERO;
        schedule.paused_days.retain(|_, until| *until > began);
        let mut states = view.watched(view.read_days(0..=u64::MAX), watch)??;
        for state in states.iter_mut().filter(|state| view.has_deleted_from(state)) {
            start_again(view, state, watch)?;
        }
        schedule.recheck_at = self.recheck_at;
        if is_recheck && let Some(census) = &self.census {
            schedule.audit_days(view, signal, census, &mut states, watch)?;
        }
        let settled = minute_at(view.now.saturating_sub(timers::scaled(ROLLUP_DELAY)));
        let recheck_minute = minute_at(view.now.saturating_add(RECHECK_INTERVAL));
        let pending = view.watched(view.read_pending(&states, 0..recheck_minute), watch)??;
        let mut is_idle = pending.last().is_none_or(|last| last.minute < settled);
        let pending_records = record_count(&pending);
        let growth = pending_records.abs_diff(schedule.pending_records);
        schedule.pending_records = pending_records;
        let mut is_quiet = growth < self.records_min / QUIET_GROWTH_DIVISOR;
        let mut stepped = 0;
        let mut backlog = 0;
        for minutes in pending.chunk_by(|left, right| left.minute / DAY_MINUTES == right.minute / DAY_MINUTES).rev() {
            let day = minutes[0].minute / DAY_MINUTES;
            let state = states.iter().find(|state| state.day == day).cloned().unwrap_or_else(|| DayState::empty(day));
            let minutes = &minutes[..minutes.partition_point(|pending| pending.minute < settled)];
            let Some(plan) = StepPlan::new(state, minutes, settled, self.records_min) else { continue };
            is_idle = false;
            is_quiet = false;
            if schedule.paused_days.contains_key(&day) {
                continue;
            }
            backlog += record_count(minutes);
            // The other tenants get their turn in between.
            if stepped >= STEP_RECORDS {
                continue;
            }
            let taken = self.take_step(view, signal, &plan, began + STEP_AGE_MAX, watch);
            taken.inspect_err(|_| schedule.note_failure(day, clock.monotonic()))?;
            schedule.backoffs.remove(&day);
            stepped += record_count(&plan.minutes);
            if plan.minutes.len() == minutes.len() {
                schedule.paused_days.insert(day, clock.monotonic() + timers::scaled(STEP_PAUSE));
            }
        }
        if is_idle {
            schedule.idle_commits = commits;
        }
        if is_quiet {
            schedule.quiet_until = began + timers::scaled(QUIET_PAUSE);
        }
        Ok(backlog - stepped)
    }

    /// `deadline` is the monotonic time after which a sweep may have removed the rows that the step builds on.
    fn take_step(
        &mut self,
        view: &View,
        signal: Signal,
        plan: &StepPlan,
        deadline: Duration,
        watch: &dyn FetchWatch,
    ) -> Result<(), RollupError> {
        let previous = &plan.previous;
        // A run ends with any step that the newest state lacks. A later step of it would make those rows count too.
        let open = previous.steps.iter().find(|(run, next)| self.open_runs.remove(run) == Some(**next));
        let (run, number) = open.map_or_else(|| (Run::random().0, 0), |(run, next)| (*run, *next));
        let mut state = DayState {
            version: previous.version + 1,
            until: plan.until,
            positions: view.positions(previous),
            ..previous.clone()
        };
        state.deletes = view.deletes_within(previous.minutes());
        state.steps.insert(run, number + 1);
        let mut step = Step {
            view,
            signal,
            run,
            number,
            condition: String::new(),
            parameters: Parameters::default(),
            streams: Streams::new(),
            sorts_durations: record_count(&plan.minutes) <= view.client().query_memory_bytes() / SORTED_DURATION_BYTES,
        };
        // An hour that the previous step has begun may be complete without further records.
        let mut hours = BTreeSet::new();
        if !previous.until.is_multiple_of(HOUR_MINUTES) {
            hours.insert(previous.until / HOUR_MINUTES);
        }
        // Each thread has groups of its own, which must then be merged. So only a large step gets several.
        let threads_max = (record_count(&plan.minutes) <= SINGLE_THREAD_RECORDS_MAX).then_some(1);
        for minutes in plan.portions() {
            step.select(&minutes, previous, watch)?;
            let Some(with_records) = step.summarize(&mut state, watch)? else { continue };
            hours.extend(with_records);
            for statement in step.by_minute(&state) {
                view.watched(view.client().execute_long(&statement, ROLLUP_TIMEOUT, threads_max), watch)??;
            }
        }
        for hour in hours.range(..plan.until / HOUR_MINUTES) {
            view.watched(
                view.client().execute_long(&step.by_hour(hour * HOUR_MINUTES, previous), ROLLUP_TIMEOUT, threads_max),
                watch,
            )??;
        }
        if !hours.is_empty() {
            view.watched(view.client().execute_long(&step.count_rows(&hours), ROLLUP_TIMEOUT, threads_max), watch)??;
        }
        // The reads of a snapshot skip a shard that is down.
        if view.is_incomplete.load(Ordering::Relaxed) {
            return Err(FetchError::Failed.into());
        }
        if view.shared.clock.monotonic() > deadline {
            return Err(RollupError::TooSlow);
        }
        view.watched(view.publish_day(&state), watch)??;
        self.open_runs.insert(run, number + 1);
        Ok(())
    }
}

impl StepPlan {
    /// `None` if no step is due. `pending` has the day's pending minutes before `settled`.
    fn new(previous: DayState, pending: &[PendingMinute], settled: u64, records_min: u64) -> Option<StepPlan> {
        let end = previous.minutes().end;
        let is_last = !previous.steps.is_empty() && previous.until < end && end <= settled;
        let is_due = is_last || record_count(pending) >= records_min;
        // Another builder may have a later clock, or newer commits.
        let is_behind = settled < previous.until || pending.iter().any(|minute| minute.is_ahead);
        if pending.is_empty() || !is_due || is_behind {
            return None;
        }
        // The positions apply to the whole day, so a step must take all late records.
        let late = pending.partition_point(|pending| pending.minute < previous.until);
        let (taken, left) = pending.split_at(late + portion_length(&pending[late..]));
        let until = left.first().map_or(settled.min(end), |next| next.minute);
        Some(StepPlan { previous, until, minutes: taken.to_vec() })
    }

    /// The minutes of each statement. The last one has all minutes between the frontiers, because `arrivals` may lack some while the
    /// servers are being upgraded.
    fn portions(&self) -> Vec<Vec<u64>> {
        let mut late = &self.minutes[..self.minutes.partition_point(|pending| pending.minute < self.previous.until)];
        let mut portions = Vec::new();
        while !late.is_empty() {
            let (first, rest) = late.split_at(portion_length(late));
            portions.push(Vec::from_iter(first.iter().map(|pending| pending.minute)));
            late = rest;
        }
        let mut last = portions.pop().unwrap_or_default();
        last.extend(self.previous.until..self.until);
        portions.push(last);
        portions
    }
}

impl Schedule {
    /// Starts the days again whose rollups disagree with their records.
    fn audit_days(
        &mut self,
        view: &View,
        signal: Signal,
        census: &RowCensus,
        states: &mut Vec<DayState>,
        watch: &dyn FetchWatch,
    ) -> Result<(), RollupError> {
        // A day that `arrivals` lacks would never get its first step.
        for day in census.unlisted_days(signal) {
            let empty = DayState::empty(day);
            if states.iter().all(|state| state.day != day) && !view.positions(&empty).is_empty() {
                states.push(empty);
            }
        }
        states.sort_by_key(|state| state.day);
        self.audits.retain(|day, _| states.iter().any(|state| state.day == *day));
        for state in states.iter_mut().rev() {
            let counts = census.day_counts(&view.tenant, signal, state.day);
            let horizon = census.expiry_horizon(view.shared.clock.now());
            let day = AuditedDay { view, signal, state, counts, horizon };
            let audit = self.audits.entry(state.day).or_default();
            let Some(disagreement) = view.watched(audit.run(&day), watch)?? else { continue };
            tracing::warn!(
                tenant = %view.tenant,
                signal = signal.name(),
                day = %state.start(),
                reason = disagreement.reason(),
                "counts from the rollups of a day were wrong; the rollups are built again"
            );
            start_again(view, state, watch)?;
        }
        Ok(())
    }

    fn note_failure(&mut self, day: u64, now: Duration) {
        let pause = self.backoffs.entry(day).or_insert(STEP_PAUSE);
        *pause = STEP_AGE_MAX.min(2 * *pause);
        self.paused_days.insert(day, now + timers::scaled(*pause));
    }
}

impl Step<'_> {
    /// Selects the visible records of some minutes that the previous state lacks.
    fn select(&mut self, minutes: &[u64], previous: &DayState, watch: &dyn FetchWatch) -> Result<(), FetchError> {
        let times = time_range(minutes[0]..minutes[minutes.len() - 1] + 1);
        let mut parameters = Parameters::default();
        let is_new = any_of([
            is_within(previous.until..previous.minutes().end, &mut parameters),
            format!("sequence >= {}", map_value("run", &previous.positions, 0, &mut parameters)),
        ]);
        let mut conditions = vec![is_among(minutes, &mut parameters), is_new];
        conditions.extend(self.view.committed_by(&self.view.runs, &mut parameters));
        conditions.extend(self.view.undeleted(times, &mut parameters));
        self.condition = all_of(conditions);
        self.parameters = parameters;
        self.streams = self.view.list_streams(times, watch)?;
        Ok(())
    }

    /// Adds what a state says about the selected records. Returns the numbers of their hours; `None` without any.
    fn summarize(&self, state: &mut DayState, watch: &dyn FetchWatch) -> Result<Option<Vec<u64>>, FetchError> {
        let rows = self.view.fetch_rows(&self.summary(), Shards::All, LOOKUP_BYTES_MAX, watch, |row| {
            Some((row.list(RowReader::u64)?, row.list(RowReader::u64)?, row.list(RowReader::u64)?))
        })?;
        let Some((minutes, retentions, keys)) = rows.into_iter().next() else { return Ok(None) };
        state.retentions.extend(retentions);
        if state.keys.len() <= ATTRIBUTE_KEYS_MAX {
            state.keys.extend(keys);
        }
        Ok(Some(minutes.iter().map(|minute| minute / HOUR_MINUTES).collect()))
    }
}

/// Replaces a state with one that has no rollups, so that queries read the records of its day.
fn start_again(view: &View, state: &mut DayState, watch: &dyn FetchWatch) -> Result<(), RollupError> {
    *state = DayState { version: state.version + 1, ..DayState::empty(state.day) };
    view.watched(view.publish_day(state), watch)??;
    Ok(())
}

fn record_count(minutes: &[PendingMinute]) -> u64 {
    minutes.iter().map(|pending| pending.records).sum()
}

/// How many of the first minutes it takes to have [`STEP_RECORDS`], or else all.
fn portion_length(minutes: &[PendingMinute]) -> usize {
    let mut records = 0;
    for (index, pending) in minutes.iter().enumerate() {
        records += pending.records;
        if records >= STEP_RECORDS {
            return index + 1;
        }
    }
    minutes.len()
}
