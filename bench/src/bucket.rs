//! `bench bucket`: what a bucket costs a collector, and how fast parts are read from it. The store is MinIO, 20 ms away.
//!
//! Always true: a wrong count ends the run as failed. A figure that misses its goal does not.
//!
//! Start at [`run`]. Each figure has a file of its own.

mod cold;
mod cpu;
mod settings;
mod store;
mod wait;

pub use settings::{BucketSettings, Figure};

use crate::day::{POLL_INTERVAL, TIMEOUT, now, yesterday};
use crate::fleet::Fleet;
use crate::load::Bodies;
use crate::logs::fleet_of;
use crate::process::{metric_of, syncs_of};
use crate::report::{Report, scratch_dir};
use model::Signal;
use std::io;
use std::path::PathBuf;
use std::thread;
use std::time::{Duration, Instant};
use store::{DELAY, Store};
use tempfile::TempDir;
use testkit::DEADLINE;
use testkit::http_client;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// The records that do not fill a head are sealed after this time. At the rate of [`cpu`], heads are full sooner.
const SEAL_SOON: &str = "  logs: { head_age: 10s }\n";

/// The requests of a day, made once for all figures and builds.
struct Load {
    fleet: Fleet,
    bodies: Bodies,
    /// The time and the user of each record.
    users: Vec<(i64, usize)>,
}

/// The measurement of one figure with one build.
struct Run<'a> {
    store: &'a Store,
    report: &'a mut Report,
    /// `None` is this build.
    binary: Option<PathBuf>,
    dir: TempDir,
    figures: Vec<(&'static str, String)>,
    syncs: u64,
}

/// Measures the figures that are wanted, and prints each with its goal.
pub fn run(settings: &BucketSettings) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let store = Store::start(settings.minio.as_deref(), scratch.path())?;
    let mut report = Report::begin("bucket", scratch.path());
    report.line(&format!("store: {}; each call waits {} ms more", store.version, DELAY.as_millis()));
    let load = std::cell::LazyCell::new(|| Load::of(settings.records));
    let (mut figures, mut syncs) = (Vec::new(), 0);
    for figure in &settings.figures {
        for binary in settings.before.iter().cloned().map(Some).chain([None]) {
            let (dir, report) = (scratch_dir()?, &mut report);
            let mut run = Run { store: &store, report, binary, dir, figures: Vec::new(), syncs: 0 };
            match figure {
                Figure::Cpu => cpu::measure(&mut run, &load, settings.rate),
                Figure::Cold => cold::measure(&mut run, &load),
                Figure::Wait => wait::measure(&mut run),
            }?;
            if run.binary.is_none() {
                figures.extend(run.figures);
                syncs += run.syncs;
            }
        }
    }
    report.end(&figures, syncs)
}

impl Load {
    fn of(records: u64) -> Load {
        let (fleet, mut users) = (fleet_of(records, yesterday()), Vec::new());
        let bodies = (0..fleet.requests()).map(|number| {
            let request = fleet.request(number);
            users.extend(request.records.iter().map(|record| (record.time.0, record.user)));
            request.body.into()
        });
        let bodies = Bodies::of(bodies.collect());
        Load { fleet, bodies, users }
    }

    fn requests(&self) -> usize {
        usize::try_from(self.fleet.requests()).expect("the requests are in memory")
    }
}

impl Run<'_> {
    fn line(&mut self, line: &str) {
        self.report.line(&format!("{}{line}", if self.binary.is_some() { "before: " } else { "" }));
    }

    /// Prints a figure beside its goal, and keeps it for the end.
    fn put(&mut self, name: &'static str, value: f64, goal: f64) {
        let verdict = if value <= goal { "met" } else { "MISSED" };
        self.line(&format!("{name}: {value:.2}, goal {goal}: {verdict}"));
        self.figures.push((name, format!("{value:.2}")));
    }

    /// The plan of a process without a bucket.
    fn alone(&self, name: &str) -> io::Result<ProcessPlan> {
        let dir = self.dir.path().join(name);
        std::fs::create_dir_all(&dir)?;
        Ok(ProcessPlan { binary: self.binary.clone(), ..ProcessPlan::in_dir(&dir) })
    }

    /// The plan of a collector. Each `group` has a prefix of its own. `settings` are more keys of `collector.bucket`.
    fn member(&self, group: &str, name: &str, settings: &str) -> io::Result<ProcessPlan> {
        let url = self.store.url(&format!("{}{group}", if self.binary.is_some() { "before-" } else { "" }));
        let collector_yaml = format!("  bucket: {{ url: \"{url}\", name: {name}, {settings} }}\n");
        Ok(ProcessPlan { collector_yaml, wrapper: self.store.wrapper(), ..self.alone(&format!("{group}-{name}"))? })
    }

    fn count_syncs(&mut self, process: &OutriggerProcess) -> io::Result<()> {
        self.syncs += syncs_of(process, Signal::Logs)?;
        Ok(())
    }
}

pub(crate) fn start(plan: &ProcessPlan) -> io::Result<OutriggerProcess> {
    OutriggerProcess::start_accepting(plan, TIMEOUT).map_err(io::Error::other)
}

fn sealing_soon(mut plan: ProcessPlan) -> ProcessPlan {
    plan.collector_yaml.push_str(SEAL_SOON);
    plan
}

/// Waits until `holds`, and returns the time of that.
pub(crate) fn wait_until(
    awaited: &str,
    pause: Duration,
    mut holds: impl FnMut() -> io::Result<bool>,
) -> io::Result<Instant> {
    let begun = Instant::now();
    while !holds()? {
        if begun.elapsed() > TIMEOUT {
            return Err(io::Error::other(format!("waited in vain until {awaited}")));
        }
        thread::sleep(pause);
    }
    Ok(Instant::now())
}

/// Waits until the records of the load are in parts, and those in the bucket if there is one.
fn wait_sealed(process: &OutriggerProcess) -> io::Result<()> {
    let is_sealed = || {
        // The process's own log records arrive at any time.
        let is_in_parts = crate::process::head_records_of(process, Signal::Logs)? < 100;
        Ok(is_in_parts && metric_of(process, "outrigger_unpublished_bytes{kind=\"parts\"}").unwrap_or(0) == 0)
    };
    // An upload is counted only once the publisher has noticed the part.
    for _ in 0..2 {
        thread::sleep(4 * POLL_INTERVAL);
        wait_until("all records are in parts", POLL_INTERVAL, is_sealed)?;
    }
    Ok(())
}

/// The number of log records since yesterday, and whether the response is complete.
pub(crate) fn count(process: &OutriggerProcess) -> io::Result<(u64, bool)> {
    let [start, end] = [yesterday(), now().saturating_add(TIMEOUT)].map(|time| time.to_string());
    let target = format!("/api/v1/logs/histogram?start={start}&end={end}&interval=1h");
    let page = http_client::get(process.web, &target, DEADLINE)?.json()?;
    let matched = page["matched"].as_u64().ok_or_else(|| io::Error::other(format!("no count in {page}")))?;
    Ok((matched, page["cut_short"].is_null()))
}

/// Waits for a complete response with this many records, and returns its time. More records fail at once.
pub(crate) fn wait_count(process: &OutriggerProcess, records: u64) -> io::Result<Instant> {
    wait_until(&format!("{records} records are found"), Duration::from_millis(20), || match count(process)? {
        (found, _) if found > records => Err(io::Error::other(format!("{found} records are found of {records} sent"))),
        result => Ok(result == (records, true)),
    })
}
