//! Counts the requests of an SLO hour by hour, and computes its error budget from the counts.
//!
//! The counts come from the stored span metrics, so they cover the time before the SLO existed. A [`RequestHistory`] keeps
//! them between calls, and so a call usually reads only the last hour.
//!
//! Always true:
//! - the period is the current hour and the 719 before it, so it never reaches past a retention of 30 days;
//! - late spans change past hours, so every count expires: after a tenth of its hour's age, and within an hour.
//!
//! Start at [`RequestHistory::refresh`].

use super::{Indicator, SLO_PERIOD, Slo};
use crate::querier::point_number;
use basics::millis;
use promql::{Engine, PromqlError, Query, Steps, Value};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

const MINUTE_MS: i64 = 60_000;
const HOUR_MS: i64 = 60 * MINUTE_MS;
/// Hours that one query reads, which bounds its time and memory.
const QUERY_HOURS_MAX: i64 = 24;
/// The shortest life of a count. The span metrics get a sample every 15 seconds.
const LIFETIME_MIN_MS: i64 = 5_000;
/// The life of an hour without requests. It costs little to read, and may be filled by an import or a backlog.
const EMPTY_LIFETIME_MS: i64 = 15_000;

/// Requests in some time. Bad ones may be a fraction, where a latency threshold divides a bucket.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Counts {
    /// All requests.
    pub requests: f64,
    /// Those that failed, or were too slow.
    pub bad: f64,
}

/// The hourly counts of one indicator.
#[derive(Debug, Clone, Default)]
pub struct RequestHistory {
    /// By the number of the hour since 1970.
    hours: BTreeMap<i64, CountedHour>,
}

#[derive(Debug, Clone, Copy)]
struct CountedHour {
    counts: Counts,
    expires_ms: i64,
    /// The start of its first minute with requests. It is looked up only for the first hour that has any.
    first_ms: Option<i64>,
}

/// The state of an SLO over its period. Every request has the same weight.
#[derive(Debug, Clone, PartialEq)]
pub struct ErrorBudget {
    /// The requests of the period.
    pub counts: Counts,
    /// The bad requests that the objective allows among them.
    pub allowed: f64,
    /// The start of the first minute with requests, in milliseconds since 1970.
    pub since_ms: i64,
}

impl RequestHistory {
    /// Reads the hours that are missing or have expired. After its first query, it stops as soon as `has_time` is false.
    ///
    /// # Errors
    /// A query failed. The hours that were read before are kept.
    pub fn refresh(
        &mut self,
        indicator: &Indicator,
        engine: &Engine<'_>,
        now_ms: i64,
        has_time: &dyn Fn() -> bool,
    ) -> Result<(), PromqlError> {
        let period = period_hours(now_ms);
        self.hours.retain(|hour, _| period.contains(hour));
        while let Some(hours) = self.next_hours(now_ms) {
            let first_ms = (hours.start() + 1) * HOUR_MS;
            let last_ms = (hours.end() + 1) * HOUR_MS;
            let all_counts = indicator.counts(engine, Steps { first_ms, last_ms, step_ms: HOUR_MS })?;
            for (hour, counts) in hours.zip(all_counts) {
                let age_ms = now_ms - (hour + 1) * HOUR_MS;
                let lifetime_max_ms = if counts.requests > 0.0 { HOUR_MS } else { EMPTY_LIFETIME_MS };
                let expires_ms = now_ms + (age_ms / 10).clamp(LIFETIME_MIN_MS, lifetime_max_ms);
                self.hours.insert(hour, CountedHour { counts, expires_ms, first_ms: None });
            }
            if !has_time() {
                break;
            }
        }
        if self.is_complete(now_ms) {
            self.find_first_minute(indicator, engine)?;
        }
        Ok(())
    }

    fn find_first_minute(&mut self, indicator: &Indicator, engine: &Engine<'_>) -> Result<(), PromqlError> {
        let first = self.hours.iter_mut().find(|(_, counted)| counted.counts.requests > 0.0);
        let Some((hour, counted)) = first.filter(|(_, counted)| counted.first_ms.is_none()) else { return Ok(()) };
        let start_ms = hour * HOUR_MS;
        let steps = Steps { first_ms: start_ms + MINUTE_MS, last_ms: start_ms + HOUR_MS, step_ms: MINUTE_MS };
        let requests = values(engine, &indicator.request_count("1m"), steps)?;
        let minute = (0..).zip(requests).find(|(_, count)| *count > 0.0).map_or(0, |(minute, _)| minute);
        counted.first_ms = Some(start_ms + minute * MINUTE_MS);
        Ok(())
    }

    /// The hours of the next query. Missing hours come first, so that a slow count reaches its end. Then comes the current
    /// hour, and then those that expired first.
    fn next_hours(&self, now_ms: i64) -> Option<RangeInclusive<i64>> {
        let period = period_hours(now_ms);
        let expires_ms = |hour: &i64| self.hours.get(hour).map(|counted| counted.expires_ms);
        let is_due = |hour: &i64| expires_ms(hour) <= Some(now_ms);
        let priority = |hour: &i64| (expires_ms(hour).is_some(), hour != period.end(), expires_ms(hour));
        let last = period.clone().rev().filter(is_due).min_by_key(priority)?;
        let candidates = (last + 1 - QUERY_HOURS_MAX).max(*period.start())..=last;
        let first = candidates.rev().take_while(is_due).last()?;
        Some(first..=last)
    }

    /// Marks all hours to be read again, because data was missing when they were read.
    pub fn expire(&mut self, now_ms: i64) {
        for counted in self.hours.values_mut() {
            counted.expires_ms = counted.expires_ms.min(now_ms);
        }
    }

    /// Whether every hour of the period has been read.
    pub fn is_complete(&self, now_ms: i64) -> bool {
        period_hours(now_ms).all(|hour| self.hours.contains_key(&hour))
    }

    /// The end and the counts of each hour, from the first with requests. The current hour ends in the future.
    pub fn hours(&self) -> impl Iterator<Item = (i64, Counts)> {
        let all = self.hours.iter().map(|(hour, counted)| ((hour + 1) * HOUR_MS, counted.counts));
        all.skip_while(|(_, counts)| counts.requests == 0.0)
    }

    /// The error budget of an SLO with this indicator; `None` without requests.
    pub fn error_budget(&self, slo: &Slo) -> Option<ErrorBudget> {
        let (hour, first) = self.hours.iter().find(|(_, counted)| counted.counts.requests > 0.0)?;
        let mut total = Counts::default();
        for (_, counts) in self.hours() {
            total.requests += counts.requests;
            total.bad += counts.bad;
        }
        Some(ErrorBudget {
            counts: total,
            allowed: total.requests * slo.error_budget(),
            since_ms: first.first_ms.unwrap_or(hour * HOUR_MS),
        })
    }
}

impl ErrorBudget {
    /// The share of good requests.
    pub fn achieved(&self) -> f64 {
        1.0 - self.counts.bad / self.counts.requests
    }

    /// The share of the budget that is left. It is negative once the objective is missed.
    pub fn remaining(&self) -> f64 {
        1.0 - self.counts.bad / self.allowed
    }

    /// The share of the budget that was left after each step.
    pub fn burn_down(&self, steps: impl Iterator<Item = Counts>) -> Vec<f64> {
        let mut bad = 0.0;
        let mut shares = Vec::new();
        for counts in steps {
            bad += counts.bad;
            shares.push(1.0 - bad / self.allowed);
        }
        shares
    }
}

impl Indicator {
    /// Counts the requests in the time before each step, back to the previous one.
    ///
    /// # Errors
    /// A query failed.
    pub fn counts(&self, engine: &Engine<'_>, steps: Steps) -> Result<Vec<Counts>, PromqlError> {
        let window = format!("{}ms", steps.step_ms);
        let requests = values(engine, &self.request_count(&window), steps)?;
        if requests.iter().all(|count| *count == 0.0) {
            return Ok(vec![Counts::default(); requests.len()]);
        }
        let bad = values(engine, &self.error_count(&window), steps)?;
        Ok(requests.into_iter().zip(bad).map(|(requests, bad)| Counts { requests, bad }).collect())
    }
}

impl Slo {
    /// How many times faster than sustainable the budget was used in the last hour; `None` without requests.
    ///
    /// # Errors
    /// The query failed.
    pub fn burn_rate(&self, engine: &Engine<'_>, now_ms: i64) -> Result<Option<f64>, PromqlError> {
        let query = Query::parse_under(&self.indicator.error_ratio("1h"), engine.watch)?;
        let Value::Vector(points) = engine.instant(&query, now_ms)?.value else { return Ok(None) };
        Ok(points.first().map(|point| point_number(point) / self.error_budget()))
    }
}

fn period_hours(now_ms: i64) -> RangeInclusive<i64> {
    let current = now_ms.div_euclid(HOUR_MS);
    current + 1 - millis(SLO_PERIOD) / HOUR_MS..=current
}

/// Evaluates a query that has at most one series. A step without a value is 0.
fn values(engine: &Engine<'_>, query: &str, steps: Steps) -> Result<Vec<f64>, PromqlError> {
    let output = engine.range(&Query::parse_under(query, engine.watch)?, steps)?;
    let mut by_time = BTreeMap::new();
    if let Value::Matrix(all) = output.value
        && let Some(series) = all.into_iter().next()
    {
        by_time.extend(series.samples.times_ms.into_iter().zip(series.samples.values));
    }
    let times_ms =
        (0..=(steps.last_ms - steps.first_ms) / steps.step_ms).map(|step| steps.first_ms + step * steps.step_ms);
    Ok(times_ms.map(|time_ms| by_time.get(&time_ms).copied().unwrap_or(0.0)).collect())
}
