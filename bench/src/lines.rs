//! `bench lines`: what log lines of real servers cost in this build, and in a build before it.
//!
//! The fleet of `bench logs` is made by chance, and chance packs as no server's lines do. Here lines are read from files,
//! one for each server, and get what an agent and a service would add: a resource, ten attributes, a trace. Both builds get the
//! same requests, one build after the other, each with files of its own and the default configuration but for the age of heads.
//!
//! bench/corpus/servers.sh makes such files. Lines differ from run to run, so figures of two runs
//! do not compare; the ratios of one do.
//!
//! Start at [`run`], and at [`Lines`] for what is sent.
//!
//! [`Lines`]: sent::Lines

pub(crate) mod sent;
mod settings;

pub use settings::LineSettings;

use crate::day::{DayRun, DaySettings, TIMEOUT, yesterday};
use crate::process::FilesOf;
use crate::report::scratch_dir;
use crate::stats::SizeOf;
use crate::store_cost;
use model::Signal;
use sent::Lines;
use std::fs;
use std::io;
use std::path::Path;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// Youngest records are in parts after this time, instead of ten minutes: what is compared are parts.
const HEAD_AGE: &str = "30s";

/// What one build made of the records.
struct Side {
    size: SizeOf,
    cpu_per_million: f64,
}

/// Measures as the settings say.
pub fn run(settings: &LineSettings) -> io::Result<()> {
    match &settings.before {
        Some(before) => compare(settings, before),
        None => {
            let lines = Lines::read(&settings.lines, settings.records, store_cost::START)?;
            store_cost::run_day("store-lines", &lines, settings.dir.as_deref())
        }
    }
}

/// Sends the lines to both builds, and prints the ratios: this build over the one before.
fn compare(settings: &LineSettings, before: &Path) -> io::Result<()> {
    let scratch = scratch_dir()?;
    let dir = settings.dir.as_deref().unwrap_or(scratch.path());
    let day_settings =
        DaySettings { records: settings.records, head_age: Some(HEAD_AGE.to_owned()), ..DaySettings::default() };
    let mut run = DayRun::begin("lines", "logs", &day_settings, dir)?;
    run.say("reading lines");
    let lines = Lines::read(&settings.lines, settings.records, yesterday())?;
    for line in &lines.describe() {
        run.report.line(line);
    }
    let before = store(&mut run, "before", Some(before), dir, &lines)?;
    let after = store(&mut run, "after", None, dir, &lines)?;
    run.put("lines_bytes_per_record_before", format!("{:.2}", before.size.per_record()));
    run.put("lines_bytes_per_record", format!("{:.2}", after.size.per_record()));
    run.put("lines_cpu_s_per_million_before", format!("{:.3}", before.cpu_per_million));
    run.put("lines_cpu_s_per_million", format!("{:.3}", after.cpu_per_million));
    run.put("logs_bytes_ratio", format!("{:.3}", after.size.over(before.size)));
    run.put("logs_cpu_ratio", format!("{:.3}", after.cpu_per_million / before.cpu_per_million));
    run.end(0)
}

/// Sends all lines to one build, in a folder `name` of its own, and waits for rest.
fn store(run: &mut DayRun<'_>, name: &str, binary: Option<&Path>, dir: &Path, lines: &Lines) -> io::Result<Side> {
    let dir = dir.join(name);
    fs::create_dir_all(&dir)?;
    let plan = ProcessPlan::in_dir(&dir);
    run.plan = ProcessPlan {
        data_dir: plan.data_dir,
        work_dir: plan.work_dir,
        binary: binary.map(Path::to_path_buf),
        ..run.plan.clone()
    };
    let process = OutriggerProcess::start_accepting(&run.plan, TIMEOUT).map_err(io::Error::other)?;
    let stored = run.store(&process, lines)?;
    let files = FilesOf::dir(&run.plan.data_dir.join(Signal::Logs.name()))?;
    for file in ["records.parquet", "index"] {
        let size = SizeOf { bytes: files.bytes_named(file), ..stored.size };
        run.report.line(&format!("{name}: {file} {:.2} bytes a record", size.per_record()));
    }
    process.terminate(TIMEOUT).map_err(io::Error::other)?;
    Ok(Side { size: stored.size, cpu_per_million: stored.cpu_per_million })
}
