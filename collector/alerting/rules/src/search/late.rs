//! Alerts for records that arrive after their windows were evaluated.
//!
//! A record is *late* if it arrived since the last evaluation, and is clearly older than that evaluation. The past windows
//! that hold late records are evaluated again, with and without them. If only the late records make the rule fire there,
//! the alert fires now, for one window. So a backlog raises the alerts that its records would have raised on time. If
//! those windows reach the present, the alert is an ordinary one, whose `for` counts from the first of them.
//!
//! Start at [`LateAlerts::update`].

use super::{Arrivals, Records, Search, SearchRequest, Sequences, Table, count_by, is_of_one_row};
use crate::error::RuleError;
use crate::limits::{BACKTEST_QUERIES_MAX, BACKTEST_STEPS_MAX, BACKTEST_WINDOW_STEPS_MAX, SEARCH_ROWS_MAX};
use crate::limits::{LATE_PERIODS_MAX, LATE_SHARE_OF_WINDOW, LATE_STREAKS_MAX, LATE_TIME_MAX};
use crate::querier::Querier;
use basics::{Timestamp, millis};
use model::{Field, LabelSet, Pipe, SortKey, StatGroup, TimeRange, TimeStep};
use promql::Point;
use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// The timing of a rule.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Schedule {
    /// From one evaluation to the next.
    pub(crate) interval: Duration,
    /// Its `for`.
    pub(crate) hold: Duration,
}

/// The series that fire because of late records.
#[derive(Debug, Clone, Default)]
pub(crate) struct LateAlerts {
    past: BTreeMap<LabelSet, LateAlert>,
    /// Series whose condition has held since this earlier time. For one evaluation.
    ongoing: BTreeMap<LabelSet, i64>,
}

#[derive(Debug, Clone, Copy)]
struct LateAlert {
    value: f64,
    /// The start of the first window that raised it.
    earliest_ms: i64,
    until_ms: i64,
}

/// Consecutive windows that raise the alert of one series.
#[derive(Debug, Clone, Copy)]
struct Streak {
    /// The ends of the first and the last window.
    first_ms: i64,
    last_ms: i64,
    /// The highest value.
    value: f64,
}

/// Past windows: the end of the first, the step, and their number.
#[derive(Debug, Clone, Copy)]
struct Windows {
    first_ms: i64,
    step_ms: i64,
    count: u32,
}

impl LateAlerts {
    /// The start of the first window behind a series that fires because of late records.
    pub(crate) fn earliest_ms(&self, labels: &LabelSet) -> Option<i64> {
        self.past.get(labels).map(|late| late.earliest_ms)
    }

    /// Since when the condition of a series has held, if this evaluation has found that to be earlier than was known.
    pub(crate) fn take_active_ms(&mut self, labels: &LabelSet) -> Option<i64> {
        self.ongoing.remove(labels)
    }

    /// Adds the series that are not among the points of the current window, and forgets those whose time is over.
    pub(crate) fn add_to(&mut self, points: &mut Vec<Point>, time_ms: i64) {
        self.past.retain(|_, late| time_ms < late.until_ms);
        let mut missing = self.past.clone();
        for point in points.iter() {
            missing.remove(&point.labels);
        }
        points.extend(missing.into_iter().map(|(labels, late): (_, LateAlert)| Point {
            labels,
            time_ms,
            value: late.value,
            histogram: None,
        }));
    }

    /// Evaluates the windows of the records that arrived after these sequences and are late for the `current` request.
    ///
    /// # Errors
    /// Why some of those windows were not evaluated.
    pub(crate) fn update(
        &mut self,
        search: &Search,
        current: &SearchRequest,
        after: Sequences,
        schedule: Schedule,
        querier: &dyn Querier,
    ) -> Result<(), RuleError> {
        let records = querier.records();
        let begun = querier.monotonic();
        let Some(records) = records else { return Ok(()) };
        let now_ms = current.range.end.as_millis();
        // Every exporter is some seconds behind, which must not cost further scans.
        let tolerated = schedule.interval + search.window / LATE_SHARE_OF_WINDOW;
        let before = current.range.start.max(current.range.end.saturating_sub(tolerated));
        let is_over = || querier.monotonic().saturating_sub(begun) > LATE_TIME_MAX;
        let mut outcome = Ok(());
        let can_slide = current.can_slide();
        self.ongoing.clear();
        let window_ms = millis(search.window);
        let interval_ms = millis(schedule.interval);
        let step_ms = interval_ms * (window_ms / BACKTEST_WINDOW_STEPS_MAX / interval_ms).max(1);
        // A quarter of an interval allows for uneven evaluations.
        let until_ms = now_ms + window_ms - interval_ms / 4;
        let late = SearchRequest {
            range: TimeRange { start: Timestamp::MIN, end: before },
            arrivals: Arrivals::Late { after: after.clone(), before },
            ..current.clone()
        };
        for period in periods(late, step_ms.max(window_ms.min(60_000)), window_ms, records)? {
            // The windows are in step with the live evaluations. They begin early enough to see `for` pass.
            let step_ms = if can_slide { step_ms } else { interval_ms * (window_ms / 4 / interval_ms).max(1) };
            let phase_ms = now_ms - now_ms.rem_euclid(1_000);
            let at_or_before = |time_ms: i64| time_ms - (time_ms - phase_ms).rem_euclid(step_ms);
            let last_ms = at_or_before((period.end + window_ms).min(now_ms));
            let count = (last_ms - at_or_before(period.start - millis(schedule.hold))) / step_ms + 1;
            let count_max = if can_slide { BACKTEST_STEPS_MAX } else { BACKTEST_QUERIES_MAX };
            if count > count_max {
                outcome = Err(RuleError::Limit(format!("they lie in more than {count_max} windows")));
            }
            let count = count.clamp(1, count_max);
            let first_ms = last_ms - (count - 1) * step_ms;
            let windows = Windows { first_ms, step_ms, count: u32::try_from(count).unwrap_or(u32::MAX) };
            let firing =
                |arrivals| streaks(search, SearchRequest { arrivals, ..current.clone() }, windows, records, &is_over);
            let lasts = |streak: &Streak| streak.last_ms - streak.first_ms >= millis(schedule.hold);
            let mut with_late = firing(Arrivals::All)?;
            with_late.retain(|labels, streaks| {
                let ongoing = streaks.pop_if(|streak| streak.last_ms == phase_ms);
                self.ongoing.extend(ongoing.map(|streak| (labels.clone(), streak.first_ms)));
                streaks.retain(lasts);
                !streaks.is_empty()
            });
            if with_late.is_empty() {
                continue;
            }
            let mut without_late = firing(Arrivals::Punctual { after: after.clone(), before })?;
            for streaks in without_late.values_mut() {
                streaks.retain(lasts);
            }
            for (labels, streaks) in with_late {
                let known = without_late.get(&labels).map_or(&[][..], Vec::as_slice);
                let is_firing = self.past.contains_key(&labels);
                for streak in streaks.iter().filter(|streak| streak.is_new(known, is_firing)) {
                    let new = LateAlert { value: streak.value, earliest_ms: streak.first_ms - window_ms, until_ms };
                    if self.past.len() < SEARCH_ROWS_MAX || self.past.contains_key(&labels) {
                        let late = self.past.entry(labels.clone()).or_insert(new);
                        *late = LateAlert { earliest_ms: late.earliest_ms.min(new.earliest_ms), ..new };
                    }
                }
            }
        }
        outcome
    }
}

impl Streak {
    /// Whether the late records made it, given the streaks without them. One that they only prolong has fired before. It
    /// keeps an alert firing, but does not raise it again.
    fn is_new(&self, known: &[Streak], is_firing: bool) -> bool {
        let mut overlapping =
            known.iter().filter(|other| other.first_ms <= self.last_ms && self.first_ms <= other.last_ms);
        overlapping.all(|other| is_firing && other.last_ms < self.last_ms)
    }
}

/// The periods in which late records match, in milliseconds, the newest first. Those whose windows overlap are one.
fn periods(
    late: SearchRequest,
    width_ms: i64,
    window_ms: i64,
    records: &dyn Records,
) -> Result<Vec<Range<i64>>, RuleError> {
    let step = TimeStep::utc(Duration::from_millis(width_ms.unsigned_abs()));
    let newest_first = Pipe::Sort(vec![SortKey { field: Field::Time, is_descending: true }]);
    let tests = late.pipes.iter().take_while(|pipe| is_of_one_row(pipe)).cloned();
    let pipes = tests.chain([count_by(Some(StatGroup::TimeBucket(step))), newest_first]).collect();
    let table = records.search(&SearchRequest { pipes, ..late })?;
    let mut periods: Vec<Range<i64>> = Vec::new();
    for start in table.rows.iter().filter_map(|row| Timestamp::parse_rfc3339(&row.first()?.text)) {
        let start_ms = start.as_millis();
        let is_full = periods.len() == LATE_PERIODS_MAX;
        match periods.last_mut().filter(|newer| is_full || newer.start - (start_ms + width_ms) <= 2 * window_ms) {
            Some(newer) => newer.start = start_ms,
            None => periods.push(start_ms..start_ms + width_ms),
        }
    }
    Ok(periods)
}

/// The streaks of each series. Relative times in the request stay those of the current evaluation.
fn streaks(
    search: &Search,
    request: SearchRequest,
    windows: Windows,
    records: &dyn Records,
    is_over: &dyn Fn() -> bool,
) -> Result<BTreeMap<LabelSet, Vec<Streak>>, RuleError> {
    let Windows { first_ms, step_ms, .. } = windows;
    let mut all = BTreeMap::<LabelSet, Vec<Streak>>::new();
    let mut streak_count = 0;
    let mut end_ms = first_ms;
    for_each_window(search, &request, windows, records, |table| {
        if is_over() {
            return Err(RuleError::Limit("they took too long".to_owned()));
        }
        for Point { labels, value, .. } in search.points(table, end_ms)? {
            if !search.raises_alert(value) {
                continue;
            }
            let streaks = all.entry(labels).or_default();
            if let Some(streak) = streaks.last_mut().filter(|streak| streak.last_ms == end_ms - step_ms) {
                streak.last_ms = end_ms;
                streak.value = streak.value.max(value);
            } else {
                streaks.push(Streak { first_ms: end_ms, last_ms: end_ms, value });
                streak_count += 1;
            }
        }
        end_ms += step_ms;
        if streak_count > LATE_STREAKS_MAX {
            Err(RuleError::Limit("they raise too many alerts".to_owned()))
        } else {
            Ok(())
        }
    })?;
    Ok(all)
}

/// Runs the request for each window in order, in a single scan if it can slide.
fn for_each_window(
    search: &Search,
    request: &SearchRequest,
    windows: Windows,
    records: &dyn Records,
    mut add: impl FnMut(&Table) -> Result<(), RuleError>,
) -> Result<(), RuleError> {
    let Windows { first_ms, step_ms, count } = windows;
    if request.can_slide() {
        let mut added = Ok(());
        records.slide(
            &window_request(search, request, first_ms),
            Duration::from_millis(step_ms.unsigned_abs()),
            count,
            &mut |table| {
                added = add(table);
                added.is_ok()
            },
        )?;
        added?;
    } else {
        for index in 0..i64::from(count) {
            add(&records.search(&window_request(search, request, first_ms + index * step_ms))?)?;
        }
    }
    Ok(())
}

/// Copies the request for the window that ends at `end_ms`.
fn window_request(search: &Search, request: &SearchRequest, end_ms: i64) -> SearchRequest {
    let end = Timestamp::from_millis(end_ms);
    SearchRequest { range: TimeRange { start: end.saturating_sub(search.window), end }, ..request.clone() }
}
