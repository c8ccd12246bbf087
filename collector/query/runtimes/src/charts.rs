//! Draws up the charts of some instances, and says what to send for those that are empty.
//!
//! Start at [`build_charts`] and [`advise`].

use crate::grid::{Values, merge_highest};
use crate::instance::Instance;
use crate::limits::LINES_MAX;
use crate::process::best_readings;
use measurements::{Area, Measurement, Sender};
use std::collections::BTreeSet;

/// Each chart with its name, its unit, its measurement and the limit of that.
const CHARTS: [(&str, &str, Measurement, Option<Measurement>); 11] = [
    ("heap", "bytes", Measurement::Heap, Some(Measurement::HeapLimit)),
    ("heap_after_gc", "ratio", Measurement::HeapAfterGc, None),
    ("gc_time", "ratio", Measurement::GcTime, None),
    ("gc_count", "per_second", Measurement::GcCount, None),
    ("threads", "count", Measurement::Threads, None),
    ("workers", "ratio", Measurement::Workers, None),
    ("pool", "count", Measurement::Pool, Some(Measurement::PoolLimit)),
    ("pool_waiting", "count", Measurement::PoolWaiting, None),
    ("breakers", "count", Measurement::BreakerOpen, None),
    ("memory", "bytes", Measurement::Memory, Some(Measurement::MemoryLimit)),
    ("cpu", "cores", Measurement::Cpu, None),
];

/// What every service should have a chart of. One measurement of each list is enough.
const EXPECTED: [&[Measurement]; 4] = [
    &[Measurement::Heap, Measurement::Memory],
    &[Measurement::GcTime, Measurement::GcCount],
    &[Measurement::Threads],
    &[Measurement::Pool],
];

/// A chart with data.
#[derive(Debug, Clone, PartialEq)]
pub struct Chart {
    /// What it shows, such as `heap`.
    pub name: &'static str,
    /// `bytes`, `ratio`, `per_second`, `cores` or `count`.
    pub unit: &'static str,
    /// The highest lines, in the order of their names.
    pub lines: Vec<Line>,
    /// The limits of those lines. Equal ones are one line, which names no instance.
    pub limits: Vec<Line>,
    /// How many lower lines are left out.
    pub omitted: usize,
    /// The PromQL of the lines, for all instances, including those of later rollouts.
    pub query: String,
    /// The same for the limits; empty without any.
    pub limit_query: String,
}

/// The values of one instance, or of one of its pools.
#[derive(Debug, Clone, PartialEq)]
pub struct Line {
    /// The name of the instance.
    pub instance: String,
    /// The name of the connection pool or the circuit breaker; otherwise empty.
    pub pool: String,
    /// One for each step.
    pub values: Values,
}

/// How to fill a chart that is empty.
#[derive(Debug, Clone)]
pub struct Advice {
    /// The name of the chart.
    pub chart: &'static str,
    /// Metrics with their senders, the preferred one first. Any of them is enough.
    pub options: Vec<(&'static str, Sender)>,
}

pub(crate) fn build_charts(instances: &[&Instance]) -> Vec<Chart> {
    let mut charts = Vec::new();
    for (name, unit, measurement, limit) in CHARTS {
        let mut lines = find_lines(instances, measurement);
        let count = lines.len();
        if count == 0 {
            continue;
        }
        lines.sort_by(|left, right| right.peak().total_cmp(&left.peak()));
        lines.truncate(LINES_MAX);
        lines.sort_by(|left, right| (&left.instance, &left.pool).cmp(&(&right.instance, &right.pool)));
        let mut limits = limit.map(|limit| find_lines(instances, limit)).unwrap_or_default();
        limits.retain(|limit| lines.iter().any(|line| line.instance == limit.instance && line.pool == limit.pool));
        charts.push(Chart {
            name,
            unit,
            omitted: count - lines.len(),
            lines,
            limits: merge_equal(limits),
            query: joined_query(instances, measurement),
            limit_query: limit.map(|limit| joined_query(instances, limit)).unwrap_or_default(),
        });
    }
    charts
}

/// Names the metrics that a service lacks. For an unknown `language`, it names only the first step in each.
pub(crate) fn advise(instances: &[Instance], language: &str) -> Vec<Advice> {
    let mut all = Vec::new();
    for alternatives in EXPECTED.into_iter().take(if language.is_empty() { 1 } else { EXPECTED.len() }) {
        // A container's memory does not stand in for the heap of a runtime that has one.
        let Some(wanted) = alternatives.iter().find(|measurement| !options(**measurement, language).is_empty()) else {
            continue;
        };
        let is_heap_wanted = *wanted == Measurement::Heap && !language.is_empty();
        let accepted = if is_heap_wanted { &[Measurement::Heap][..] } else { alternatives };
        if accepted.iter().any(|measurement| instances.iter().any(|instance| instance.latest(*measurement).is_some())) {
            continue;
        }
        let chart = CHARTS.iter().find(|(_, _, measurement, _)| measurement == wanted).map_or("", |(name, ..)| name);
        all.push(Advice { chart, options: options(*wanted, language) });
    }
    all
}

/// For a language, the preferred way by OTLP and the one by scraping. For an unknown language, the preferred way of each.
fn options(measurement: Measurement, language: &str) -> Vec<(&'static str, Sender)> {
    let is_known =
        Area::Processes.sources().iter().flat_map(|source| source.senders).any(|sender| sender.language == language);
    let wanted = if is_known { language } else { "" };
    let mut options: Vec<(&'static str, Sender)> = Vec::new();
    for source in measurement.sources() {
        for sender in source.senders {
            let is_new = if language.is_empty() {
                options.iter().all(|(_, known)| known.language != sender.language)
            } else {
                sender.language == wanted && options.iter().all(|(_, known)| known.is_scraped() != sender.is_scraped())
            };
            if is_new {
                options.push((source.metric, *sender));
            }
        }
    }
    options
}

fn find_lines(instances: &[&Instance], measurement: Measurement) -> Vec<Line> {
    let mut lines = Vec::new();
    for instance in instances {
        for (pool, values) in instance.lines(measurement) {
            if values.iter().any(Option::is_some) {
                lines.push(Line { instance: instance.name.clone(), pool: pool.to_owned(), values });
            }
        }
    }
    lines
}

/// Joins the lines that are equal wherever both have a value.
fn merge_equal(lines: Vec<Line>) -> Vec<Line> {
    let mut merged: Vec<Line> = Vec::new();
    for line in lines {
        match merged.iter_mut().find(|known| known.agrees_with(&line)) {
            Some(known) => {
                merge_highest(&mut known.values, &line.values);
                known.instance.clear();
                if known.pool != line.pool {
                    known.pool.clear();
                }
            }
            None => merged.push(line),
        }
    }
    merged
}

fn joined_query(instances: &[&Instance], measurement: Measurement) -> String {
    let readings = instances.iter().flat_map(|instance| best_readings(&instance.processes, measurement));
    let ranked: BTreeSet<(usize, &str)> = readings.map(|reading| (reading.rank, &*reading.query)).collect();
    let queries: Vec<&str> = ranked.into_iter().map(|(_, query)| query).filter(|query| !query.is_empty()).collect();
    queries.join(" or ")
}

impl Line {
    fn peak(&self) -> f64 {
        self.values.iter().flatten().copied().fold(0.0, f64::max)
    }

    fn agrees_with(&self, other: &Line) -> bool {
        self.values.iter().zip(&other.values).all(|(own, other)| own.is_none() || other.is_none() || own == other)
    }
}
