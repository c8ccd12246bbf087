//! Shares out the limit of series, so that ids in one service's span names take nothing from other services or from sent metrics.
//!
//! Series from spans may take half of the limit, and those from log records a tenth. A service may add a name, or a callee, while it
//! holds less than a quarter of what is still free. All else counts under [`OTHER`], so totals stay exact.

use crate::labels::pairs;
use crate::limits::{
    FORGET_AFTER, LOG_SERIES_PERCENT, NAMED_SPAN_SERIES_PERCENT, OVERFLOWS_MAX, SERVICE_SHARE_OF_FREE,
    SPAN_SERIES_PERCENT,
};
use basics::Timestamp;
use std::collections::HashMap;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The value of a label that stands for all values beyond a share.
pub const OTHER: &str = "(other)";

/// A service that has more values of a label than its share allows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Overflow {
    /// The service; [`OTHER`] when there are too many services.
    pub service: Box<str>,
    /// `span_name`, `server` or `service`.
    pub label: &'static str,
    /// The spans, calls or log records that were counted under [`OTHER`].
    pub count: u64,
    /// One of their values.
    pub example: Box<str>,
}

impl Overflow {
    /// What an operator can do about it.
    pub fn advice(&self) -> &'static str {
        match self.label {
            "span_name" => {
                "name spans after their route, such as GET /user/{id}, and put ids in attributes; or raise collector.metrics.series \
                 and memory.budget"
            }
            "server" => {
                "set peer.service on client spans, and keep ids out of the names of databases and queues; or raise \
                 collector.metrics.series and memory.budget"
            }
            _ => "keep ids out of service.name; or raise collector.metrics.series and memory.budget",
        }
    }
}

/// How much of its labels a new series keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tier {
    /// All of them.
    Named,
    /// Its service.
    Service,
    /// None that is unbounded, so there are only a few such series.
    Rest,
}

/// The name of a metric, and the labels of one of its series as text.
type NamedSeries<'a> = (&'a str, &'a str);

/// The counted series of a tenant, by who caused them.
#[derive(Debug, Default)]
pub(crate) struct Shares {
    /// By [`series_owner`].
    by_owner: HashMap<u64, u64>,
    of_spans: u64,
    of_logs: u64,
    /// By a hash of service and label, with the time of the last count and whether it was reported.
    overflows: HashMap<u64, (Overflow, Timestamp, bool)>,
    /// All that was ever counted under [`OTHER`].
    pub(crate) overflowed: u64,
}

impl Shares {
    /// Whether a series may be added when the tenant can have `capacity` in all.
    pub(crate) fn has_capacity(&self, series: NamedSeries<'_>, tier: Tier, capacity: u64) -> bool {
        match (tier, series_owner(series)) {
            (Tier::Rest, _) => true,
            (Tier::Named | Tier::Service, None) => self.of_logs < capacity * LOG_SERIES_PERCENT / 100,
            (Tier::Service, Some(_)) => self.of_spans < capacity * SPAN_SERIES_PERCENT / 100,
            (Tier::Named, Some(owner)) => {
                let free = (capacity * NAMED_SPAN_SERIES_PERCENT / 100).saturating_sub(self.of_spans);
                self.by_owner.get(&owner).copied().unwrap_or(0) * SERVICE_SHARE_OF_FREE < free
            }
        }
    }

    /// Notes a new series.
    pub(crate) fn note(&mut self, series: NamedSeries<'_>) {
        let Some(owner) = series_owner(series) else { return self.of_logs += 1 };
        *self.by_owner.entry(owner).or_default() += 1;
        self.of_spans += 1;
    }

    /// Counts all series anew.
    pub(crate) fn recount<'a>(&mut self, all: impl Iterator<Item = NamedSeries<'a>>) {
        (self.by_owner, self.of_spans, self.of_logs) = Default::default();
        for series in all {
            self.note(series);
        }
    }

    /// Notes that `count` of a service's data had a value of a label that got no series.
    pub(crate) fn overflow(&mut self, service: &str, label: &'static str, value: &str, count: u32, now: Timestamp) {
        self.overflowed += u64::from(count);
        let key = xxh3_64_with_seed(service.as_bytes(), label.len() as u64);
        if self.overflows.len() < OVERFLOWS_MAX || service == OTHER || self.overflows.contains_key(&key) {
            let (overflow, last, _) = self.overflows.entry(key).or_insert_with(|| {
                (Overflow { service: service.into(), label, count: 0, example: value.into() }, now, false)
            });
            overflow.count += u64::from(count);
            *last = now;
        }
    }

    /// The overflows that have not ended, the largest first.
    pub(crate) fn overflows(&self) -> Vec<Overflow> {
        let mut all: Vec<Overflow> = self.overflows.values().map(|(overflow, ..)| overflow.clone()).collect();
        all.sort_by(|left, right| {
            (right.count, &left.service, left.label).cmp(&(left.count, &right.service, right.label))
        });
        all
    }

    /// Returns the overflows that began since the last call, and forgets those that have ended.
    pub(crate) fn new_overflows(&mut self, now: Timestamp) -> Vec<Overflow> {
        self.overflows.retain(|_, (_, last, _)| *last >= now.saturating_sub(FORGET_AFTER));
        self.overflows
            .values_mut()
            .filter_map(|(overflow, _, is_reported)| (!std::mem::replace(is_reported, true)).then(|| overflow.clone()))
            .collect()
    }
}

/// Identifies the share of a series from spans. The names and the callees of a service have one each. `None` for log records.
fn series_owner(series: NamedSeries<'_>) -> Option<u64> {
    let (metric, labels) = series;
    let (label, service) = pairs(labels).find(|(name, _)| matches!(*name, "service" | "client")).unwrap_or_default();
    metric.starts_with("traces_").then(|| xxh3_64_with_seed(service.as_bytes(), label.len() as u64))
}
