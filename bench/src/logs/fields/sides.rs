//! Two builds with a directory each: filled one after the other, then asked in turns.
//!
//! The directories may be used again: beside them stands which fleet is in them, in a file that is written when both are full.
//!
//! Start at [`Sides::plan`].

use super::queries::{Manner, QueryCase};
use crate::day::{DayRun, QueryClient, TIMEOUT, wake_machine, yesterday};
use crate::fleet::Fleet;
use crate::logs::build_fleet;
use crate::process::{process_cpu, sync_count};
use basics::Timestamp;
use model::Signal;
use serde_json::Value;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// What the builds are called, here and on disk.
pub(super) const NAMES: [&str; 2] = ["this", "before"];

/// How both are started: this build first.
pub(super) struct Sides {
    plans: [ProcessPlan; 2],
    /// Which fleet is stored: how many records, and when it begins.
    stored_path: PathBuf,
}

/// A running build.
pub(super) struct Side {
    pub(super) process: OutriggerProcess,
}

impl Sides {
    /// Makes the directories where a run has its files. `binary` is the older build.
    pub(super) fn plan(run: &DayRun<'_>, binary: &Path) -> io::Result<Sides> {
        let dir = &run.plan.work_dir;
        let plan = |name: &str, binary: Option<PathBuf>| {
            let work_dir = dir.join(name);
            fs::create_dir_all(&work_dir)?;
            io::Result::Ok(ProcessPlan { data_dir: work_dir.join("data"), work_dir, binary, ..run.plan.clone() })
        };
        // The process is started in another folder than this one.
        let binary = std::path::absolute(binary)?;
        let plans = [plan(NAMES[0], None)?, plan(NAMES[1], Some(binary))?];
        Ok(Sides { plans, stored_path: dir.join("stored") })
    }

    /// Sends the same fleet to both, one after the other.
    pub(super) fn fill(&self, run: &mut DayRun<'_>, records: u64) -> io::Result<Fleet> {
        let start = yesterday();
        let fleet = build_fleet(records, start);
        for (plan, name) in self.plans.iter().zip(NAMES) {
            if plan.data_dir.exists() {
                let there = plan.data_dir.display();
                return Err(io::Error::other(format!("{there} is there already; --stored uses what is in it")));
            }
            run.report.line(&format!("build {name}:"));
            let process = OutriggerProcess::start_accepting(plan, TIMEOUT).map_err(io::Error::other)?;
            run.store_in(&plan.data_dir, &process, &fleet)?;
            process.terminate(TIMEOUT).map_err(io::Error::other)?;
        }
        fs::write(&self.stored_path, format!("{records} {start}\n"))?;
        Ok(fleet)
    }

    /// The fleet that an earlier run has sent.
    pub(super) fn stored_fleet(&self) -> io::Result<Fleet> {
        let text = fs::read_to_string(&self.stored_path).map_err(|error| {
            io::Error::other(format!("no earlier run has left its records: {}: {error}", self.stored_path.display()))
        })?;
        let (records, start) = read_stored(&text).ok_or_else(|| {
            io::Error::other(format!("{} does not say which records are stored: {text:?}", self.stored_path.display()))
        })?;
        Ok(build_fleet(records, start))
    }

    /// Starts both and waits until they are at rest. Processors are awake afterwards.
    pub(super) fn start(&self, run: &DayRun<'_>, fleet: &Fleet) -> io::Result<[Side; 2]> {
        let both = [Side::start(&self.plans[0])?, Side::start(&self.plans[1])?];
        for (side, plan) in both.iter().zip(&self.plans) {
            run.phase("coming to rest", &side.process);
            run.wait_rest(&plan.data_dir, &side.process, fleet)?;
        }
        wake_machine();
        Ok(both)
    }
}

fn read_stored(text: &str) -> Option<(u64, Timestamp)> {
    let (records, start) = text.trim_end().split_once(' ')?;
    Some((records.parse().ok()?, Timestamp::parse_rfc3339(start)?))
}

impl Side {
    fn start(plan: &ProcessPlan) -> io::Result<Side> {
        let mut process = OutriggerProcess::start_accepting(plan, TIMEOUT).map_err(io::Error::other)?;
        process.wait_replayed(TIMEOUT).map_err(io::Error::other)?;
        Ok(Side { process })
    }

    /// Asks a query and checks the responses: how long it took, and how long each of its requests. Connections are opened
    /// for it beforehand, as one that waits for its turn too long is closed at the other end.
    pub(super) fn ask(&self, query: &QueryCase) -> io::Result<(Duration, Vec<Duration>)> {
        let responses = match query.manner {
            Manner::InTurn => self.ask_in_turn(query)?,
            Manner::AtOnce => self.ask_at_once(query)?,
        };
        for (request, (_, page)) in query.requests.iter().zip(&responses) {
            request.right.check(&request.query, page)?;
        }
        let delays: Vec<Duration> = responses.iter().map(|(delay, _)| *delay).collect();
        let took = match query.manner {
            Manner::InTurn => delays.iter().sum(),
            Manner::AtOnce => delays.iter().copied().max().unwrap_or_default(),
        };
        Ok((took, delays))
    }

    fn ask_in_turn(&self, query: &QueryCase) -> io::Result<Vec<(Duration, Value)>> {
        let mut connection = QueryClient::connect(self.process.web)?;
        query.requests.iter().map(|request| connection.ask(&request.query, &request.target)).collect()
    }

    fn ask_at_once(&self, query: &QueryCase) -> io::Result<Vec<(Duration, Value)>> {
        let mut connections =
            query.requests.iter().map(|_| QueryClient::connect(self.process.web)).collect::<io::Result<Vec<_>>>()?;
        thread::scope(|scope| {
            let requests = connections.iter_mut().zip(&query.requests);
            let threads: Vec<_> =
                requests.map(|(side, request)| scope.spawn(|| side.ask(&request.query, &request.target))).collect();
            threads.into_iter().map(|thread| thread.join().expect("a query does not panic")).collect()
        })
    }

    /// Processor time that it has used so far.
    pub(super) fn cpu(&self) -> io::Result<Duration> {
        process_cpu(self.process.id())
    }

    /// Syncs of its write-ahead log.
    pub(super) fn syncs(&self) -> io::Result<u64> {
        sync_count(&self.process, Signal::Logs)
    }

    /// Stops it.
    pub(super) fn end(self) -> io::Result<()> {
        self.process.terminate(TIMEOUT).map(drop).map_err(io::Error::other)
    }
}

#[cfg(test)]
mod tests;
