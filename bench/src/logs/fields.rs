//! Queries about fields, asked of this build and of an older one in turns, on the same records.
//!
//! Each build has a directory of its own. They are filled one after the other, and only then do both run. Every query
//! goes first to one and then to the other, which of them begins changes, and both results are checked. No query is run
//! twice: values differ, and so do the ranges, most of which begin somewhere within the data, as those of people do.
//!
//! Start at [`compare`]; the queries are in [`queries`].

mod expected;
mod queries;
mod sides;

use super::known::fields::KnownFields;
use super::settings::{Before, BuildComparison};
use crate::day::{DayRun, day_range};
use crate::fleet::Fleet;
use crate::stats::{median, millis, p50, p95};
use queries::{KINDS, Kind, Measure, QueryCase};
use sides::{NAMES, Side, Sides};
use std::io;
use std::time::Duration;

/// How long one build took for the queries of a kind.
struct QueryTimes {
    /// Of each query.
    delays: Vec<Duration>,
    /// Of each request of each query.
    requests: Vec<Vec<Duration>>,
    /// Processor time of all queries together.
    cpu: Duration,
}

/// Fills both directories unless they are to be used as they are, asks, and puts the figures. Gives the number of syncs.
pub(super) fn compare(run: &mut DayRun<'_>, before: &Before, records: u64) -> io::Result<u64> {
    let sides = Sides::plan(run, &before.binary)?;
    let fleet = match before.compared {
        BuildComparison::AsStored => sides.stored_fleet()?,
        BuildComparison::Last | BuildComparison::Alone => sides.fill(run, records)?,
    };
    run.say("going through the fields of the fleet");
    let known = KnownFields::from_fleet(&fleet);
    let both = sides.start(run, &fleet)?;
    for kind in &KINDS {
        run.say(&format!("{}, processes {} and {}", kind.name, both[0].process.id(), both[1].process.id()));
        match ask_both(kind, &known, &fleet, &both) {
            Ok(taken) => tell(run, kind, &taken),
            Err(error) => {
                run.report.line(&format!("{}: {error}", kind.name));
                run.miss(&[kind.name]);
            }
        }
    }
    let syncs = both[0].syncs()?;
    both.into_iter().try_for_each(Side::end)?;
    Ok(syncs)
}

/// Asks all queries of a kind, in turns: what this build took, and what the older one took.
fn ask_both(kind: &Kind, known: &KnownFields<'_>, fleet: &Fleet, both: &[Side; 2]) -> io::Result<[QueryTimes; 2]> {
    let queries: Vec<QueryCase> = (kind.cases)(known, day_range(fleet));
    let mut taken = [QueryTimes::nothing(), QueryTimes::nothing()];
    let cpu_before = [both[0].cpu()?, both[1].cpu()?];
    for (number, query) in queries.iter().enumerate() {
        for turn in [number % 2, (number + 1) % 2] {
            let (delay, requests) = both[turn].ask(query)?;
            taken[turn].delays.push(delay);
            taken[turn].requests.push(requests);
        }
    }
    for ((taken, side), cpu_before) in taken.iter_mut().zip(both).zip(cpu_before) {
        taken.cpu = side.cpu()?.saturating_sub(cpu_before);
    }
    Ok(taken)
}

impl QueryTimes {
    fn nothing() -> QueryTimes {
        QueryTimes { delays: Vec::new(), requests: Vec::new(), cpu: Duration::ZERO }
    }

    /// Processor time of a query.
    fn cpu_each(&self) -> f64 {
        millis(self.cpu) / self.delays.len() as f64
    }

    fn median(&self) -> f64 {
        median(&self.delays.iter().copied().map(millis).collect::<Vec<_>>())
    }

    /// The medians of the first requests, of the second ones, and so on.
    fn medians_of_requests(&self) -> String {
        let count = self.requests.first().map_or(0, Vec::len);
        let medians = (0..count).map(|nth| {
            let delays: Vec<Duration> = self.requests.iter().map(|delays| delays[nth]).collect();
            format!("{:.2}", millis(p50(&delays)))
        });
        medians.collect::<Vec<_>>().join(", ")
    }
}

/// Tells what both builds took, and puts the figure.
fn tell(run: &mut DayRun<'_>, kind: &Kind, taken: &[QueryTimes; 2]) {
    let [this, before] = taken;
    run.report.line(&format!(
        "{}: {} queries, answered by both builds as expected; the older one took {:.2} times as long, and {:.2} times the \
         processor time",
        kind.name,
        this.delays.len(),
        before.median() / this.median(),
        before.cpu_each() / this.cpu_each(),
    ));
    for (name, taken) in NAMES.iter().zip(taken) {
        run.report.line(&format!(
            "  {name}: p50 {:.2} ms, p95 {:.2} ms; processor time {:.2} ms each; p50 of the requests: {} ms",
            millis(p50(&taken.delays)),
            millis(p95(&taken.delays)),
            taken.cpu_each(),
            taken.medians_of_requests(),
        ));
    }
    match kind.measure {
        Measure::Speedup => run.put(kind.name, format!("{:.2}", before.median() / this.median())),
        Measure::Millis => run.put(kind.name, format!("{:.2}", millis(p95(&this.delays)))),
        Measure::Told => {}
    }
}
