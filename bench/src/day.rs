//! What measurements of a day have in common: it is sent as fast as answers come, the collector comes to rest, queries are
//! asked one at a time, and a sample of the records is compressed.
//!
//! Always true: a figure whose responses were wrong or cut short is not printed, and the run then ends as failed. What is being
//! done, and to which process, goes to standard error, for those who attach a profiler.
//!
//! Start at [`DayRun::begin`].

mod client;
mod feeding;
mod sample;
mod settings;

pub(crate) use client::{QueryClient, Timings, same};
pub(crate) use feeding::{POLL_INTERVAL, Route, WORK, feed, send, send_to, wake_machine};
pub use settings::DaySettings;

use crate::process::process_peak_memory_kib;
use crate::report::Report;
use crate::stats::{SizeOf, millis, p50, p95, seconds_per_million};
use basics::Timestamp;
use model::{Signal, TimeRange};
use std::fs;
use std::io;
use std::path::Path;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};

/// Connections that a day is sent over.
pub(crate) const CONNECTIONS: usize = 4;
/// How long the day lasts. A second less than a day, so that rounding takes no record beyond its end.
pub(crate) const SPAN: Duration = Duration::from_secs(86_399);
pub(crate) const DAY: Duration = Duration::from_secs(86_400);
/// Longest wait for anything but rest.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(300);

/// The records of a day. Any batch can be made from its number alone, so senders make what they send.
pub(crate) trait Day: Sync {
    /// What kind of records these are.
    const SIGNAL: Signal;
    /// Where they are sent.
    const PATH: &'static str;

    /// The first moment.
    fn start(&self) -> Timestamp;
    /// All records.
    fn records(&self) -> u64;
    /// How many batches there are.
    fn batches(&self) -> u64;
    /// The requests of a batch, which are sent one after the other.
    fn batch(&self, number: u64) -> Vec<Vec<u8>>;
}

/// One run, and what it has found so far.
pub(crate) struct DayRun<'s> {
    name: &'static str,
    settings: &'s DaySettings,
    /// How the collector is started.
    pub(crate) plan: ProcessPlan,
    /// Where everything is told.
    pub(crate) report: Report,
    stats: Vec<(&'static str, String)>,
    missing: Vec<&'static str>,
}

/// What became of a day.
pub(crate) struct StoredDay {
    /// What is in parts.
    pub(crate) size: SizeOf,
    /// Requests a second while it was sent.
    pub(crate) per_second: f64,
    /// Seconds of processor time that a million records took.
    pub(crate) cpu_per_million: f64,
}

impl<'s> DayRun<'s> {
    /// Begins a measurement `name` with files in `dir`. `section` holds the settings of its signal in the configuration.
    pub(crate) fn begin(
        name: &'static str,
        section: &str,
        settings: &'s DaySettings,
        dir: &Path,
    ) -> io::Result<DayRun<'s>> {
        fs::create_dir_all(dir)?;
        let mut report = Report::begin(name, dir);
        let mut plan = ProcessPlan::in_dir(dir);
        if let Some(timeout) = &settings.query_timeout {
            plan.collector_yaml = format!("  query: {{ timeout: {timeout} }}\n");
            report.line(&format!("not the default configuration: queries may take {timeout}"));
        }
        if let Some(age) = &settings.head_age {
            plan.collector_yaml.push_str(&format!("  {section}: {{ head_age: {age} }}\n"));
            report.line(&format!("not the default configuration: records are written to parts after {age}"));
        }
        Ok(DayRun { name, settings, plan, report, stats: Vec::new(), missing: Vec::new() })
    }

    /// Keeps a figure for the end.
    pub(crate) fn put(&mut self, name: &'static str, value: String) {
        self.stats.push((name, value));
    }

    /// Notes that figures could not be had, for a reason that was told.
    pub(crate) fn miss(&mut self, names: &[&'static str]) {
        self.missing.extend(names);
    }

    /// Says what is being done, for those who wait.
    pub(crate) fn say(&self, what: &str) {
        eprintln!("bench {}: {what}", self.name);
    }

    /// Says what is being done to which process.
    pub(crate) fn phase(&self, what: &str, process: &OutriggerProcess) {
        self.say(&format!("{what}, process {}", process.id()));
    }

    /// Sends the day and waits for rest: what it costs, and the space that it takes. Processors are awake afterwards.
    pub(crate) fn store<D: Day>(&mut self, process: &OutriggerProcess, day: &D) -> io::Result<StoredDay> {
        let data_dir = self.plan.data_dir.clone();
        self.store_in(&data_dir, process, day)
    }

    /// Stores the day in a process with its own data directory.
    pub(crate) fn store_in<D: Day>(
        &mut self,
        data_dir: &Path,
        process: &OutriggerProcess,
        day: &D,
    ) -> io::Result<StoredDay> {
        self.phase("ingestion", process);
        let fed = feeding::feed(process, day)?;
        self.report.line(&format!(
            "sent in {:.1} s, {:.0} records/s; turned away and sent again: {} requests; processor time until then {:.2} s",
            fed.took.as_secs_f64(),
            day.records() as f64 / fed.took.as_secs_f64(),
            fed.refused,
            fed.cpu.as_secs_f64()
        ));
        self.phase("coming to rest", process);
        // Parts, indexes and manifest; the write-ahead log is stored elsewhere.
        let dir = data_dir.join(D::SIGNAL.name());
        let rest = feeding::wait_rest(process, D::SIGNAL, &dir, self.settings.settle, day.records())?;
        let cpu = rest.cpu.saturating_sub(fed.cpu_before);
        let sealed = day.records().saturating_sub(rest.head_records);
        self.report.line(&format!(
            "at rest after {:.1} s more; processor time {:.2} s; {} files of {} bytes with {sealed} records, {} still in \
             memory only",
            rest.took.as_secs_f64(),
            cpu.as_secs_f64(),
            rest.files.count(),
            rest.files.bytes(),
            rest.head_records
        ));
        self.tell_memory("ingestion", process)?;
        self.report.line(
            "before the queries all processors are kept busy for 3 s by this program: after minutes of rest they are slow",
        );
        feeding::wake_machine();
        let size = SizeOf { bytes: rest.files.bytes(), records: sealed };
        Ok(StoredDay {
            size,
            per_second: fed.requests as f64 / fed.took.as_secs_f64(),
            cpu_per_million: seconds_per_million(cpu, day.records()),
        })
    }

    /// Waits until a process that was started with stored records is at rest.
    pub(crate) fn wait_rest<D: Day>(&self, data_dir: &Path, process: &OutriggerProcess, day: &D) -> io::Result<()> {
        let dir = data_dir.join(D::SIGNAL.name());
        feeding::wait_rest(process, D::SIGNAL, &dir, self.settings.settle, day.records()).map(drop)
    }

    /// Asks the queries of a figure; it is how long 95 of 100 answers took at most.
    pub(crate) fn ask(
        &mut self,
        name: &'static str,
        process: &OutriggerProcess,
        ask: impl FnOnce() -> io::Result<Timings>,
    ) {
        self.phase(name, process);
        match ask() {
            Ok(responses) => {
                let p50 = millis(p50(&responses.delays));
                let p95 = millis(p95(&responses.delays));
                let slowest = responses.delays.iter().copied().max().unwrap_or_default();
                self.report.line(&format!(
                    "{name}: {} answers as expected, {:.0} records each; p50 {p50:.2} ms, p95 {p95:.2} ms, most {:.2} ms",
                    responses.delays.len(),
                    responses.records as f64 / responses.delays.len() as f64,
                    millis(slowest)
                ));
                self.put(name, format!("{p95:.2}"));
            }
            Err(error) => {
                self.report.line(&format!("{name}: {error}"));
                self.miss(&[name]);
            }
        }
    }

    /// Compresses a sample of the records as the API writes them, and compares: the names are those of the bytes of a record,
    /// and of how many times as large it is in parts as in the sample.
    pub(crate) fn compress<D: Day>(
        &mut self,
        process: &OutriggerProcess,
        day: &D,
        in_parts: SizeOf,
        [bytes, ratio]: [&'static str; 2],
    ) -> io::Result<()> {
        self.phase("sample", process);
        if in_parts.records == 0 {
            self.report.line("no record is in a part, so there are no bytes of one");
            self.miss(&[bytes, ratio]);
            return Ok(());
        }
        let sample = sample::take(process.web, D::SIGNAL, day_range(day), self.settings.sample, day.records())?;
        self.report.line(&format!(
            "a sample of {} records: {:.1} bytes each as NDJSON, {:.2} in zstd -19",
            sample.text.records,
            sample.text.per_record(),
            sample.compressed.per_record()
        ));
        self.put(bytes, format!("{:.2}", in_parts.per_record()));
        self.put(ratio, format!("{:.3}", in_parts.over(sample.compressed)));
        Ok(())
    }

    /// The figure is the highest of these; they tell which phase it comes from.
    pub(crate) fn tell_memory(&mut self, after: &str, process: &OutriggerProcess) -> io::Result<()> {
        let peak = mib(process_peak_memory_kib(process.id())?);
        self.report.line(&format!("most memory until after {after}: {peak:.1} MiB"));
        Ok(())
    }

    /// Prints the figures and keeps everything. Fails when some are missing.
    pub(crate) fn end(self, syncs: u64) -> io::Result<()> {
        self.report.end(&self.stats, syncs)?;
        if self.missing.is_empty() {
            return Ok(());
        }
        Err(io::Error::other(format!("not measured: {}", self.missing.join(", "))))
    }
}

/// From the first record to the end of the day.
pub(crate) fn day_range(day: &impl Day) -> TimeRange {
    TimeRange { start: day.start(), end: day.start().saturating_add(DAY) }
}

pub(crate) fn now() -> Timestamp {
    Timestamp(0).saturating_add(SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default())
}

/// Midnight in UTC, a day before the last one.
pub(crate) fn yesterday() -> Timestamp {
    day_before(now())
}

fn day_before(now: Timestamp) -> Timestamp {
    let day = i64::try_from(DAY.as_nanos()).expect("a day is short");
    Timestamp((now.0.div_euclid(day) - 1) * day)
}

pub(crate) fn mib(kib: u64) -> f64 {
    kib as f64 / 1024.0
}

#[cfg(test)]
mod tests;
