//! `bench versus`: this build against VictoriaLogs, and against an older build, on log lines of real servers.
//!
//! In each round every side starts with an empty directory, gets the same requests and goes idle, one side after the other.
//! Then the sides take turns answering each query. The order of the sides rotates from round to round.
//!
//! Always true: every response is compared with a count made from the requests, and a wrong one fails the run.
//!
//! Start at [`run`].

mod queries;
mod settings;
mod side;
mod table;

pub use settings::VersusSettings;

use crate::day::{Day, mib, now, range_of, same, wake_machine, yesterday};
use crate::figures::{median, millis, seconds_per_million};
use crate::lines::sent::Lines;
use crate::machine;
use crate::process::{cpu_of, peak_memory_kib_of};
use crate::report::{Report, scratch_dir};
use model::TimeRange;
use queries::{KINDS, QueryCase};
use side::{Program, Side};
use std::fs;
use std::io;
use std::path::Path;
use table::{Column, Figures};
use testkit::outrigger_process::binary_path;

/// What every side gets.
struct Input {
    requests: Vec<Vec<u8>>,
    records: u64,
    range: TimeRange,
    /// For each of [`KINDS`], its queries. The first one warms up and is not timed.
    cases: Vec<Vec<QueryCase>>,
}

/// Runs the comparison and prints its table.
pub fn run(settings: &VersusSettings) -> io::Result<()> {
    let mut programs = vec![("Outrigger", Program::Outrigger(binary_path()))];
    programs.extend(settings.before.clone().map(|binary| ("before", Program::Outrigger(binary))));
    programs.push(("VictoriaLogs", Program::VictoriaLogs(side::build_peer()?)));
    let scratch = scratch_dir()?;
    let dir = settings.dir.as_deref().unwrap_or(scratch.path());
    fs::create_dir_all(dir)?;
    let mut report = Report::begin("versus", dir);
    let input = prepare(settings, &mut report)?;

    let mut columns: Vec<Column> = programs.iter().map(|(name, _)| Column { name, rounds: Vec::new() }).collect();
    let mut syncs = 0;
    for round in 0..settings.rounds {
        let order: Vec<usize> = (0..programs.len()).map(|place| (place + round) % programs.len()).collect();
        let mut sides = Vec::new();
        for (name, program) in order.iter().map(|number| &programs[*number]) {
            let side = Side::start(name, program, &dir.join(format!("{name}-{round}")))?;
            eprintln!("bench versus: round {round}, sending to {name}, process {}", side.id());
            let took = side.send_all(&input.requests)?;
            report.line(&format!("round {round}: {name} took all requests in {:.1} s", took.as_secs_f64()));
            side.wait_idle()?;
            sides.push(side);
        }
        for (number, figures) in order.iter().zip(measure(&sides, &input, &mut report)?) {
            columns[*number].rounds.push(figures);
        }
        syncs += sides.iter().map(Side::syncs).sum::<io::Result<u64>>()?;
    }

    let date: String = now().to_string().chars().take("2026-01-01".len()).collect();
    let text = format!(
        "{}\nMeasured on {date}: {} records, VictoriaLogs {}, rounds: {}; {}.\n",
        table::render(&columns),
        input.records,
        side::PEER_VERSION,
        settings.rounds,
        machine::describe(dir)
    );
    report.line(&format!("\n{text}"));
    if settings.writes_docs {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/performance.md");
        fs::write(&path, table::replace_in(&fs::read_to_string(&path)?, &text)?)?;
    }
    let ratios = table::ratios(&columns);
    report.end(&ratios.iter().map(|(name, ratio)| (name.as_str(), format!("{ratio:.3}"))).collect::<Vec<_>>(), syncs)
}

/// Makes all requests in advance, so that making them does not compete with the side that is measured.
fn prepare(settings: &VersusSettings, report: &mut Report) -> io::Result<Input> {
    eprintln!("bench versus: making requests and counting the right answers");
    let lines = Lines::read(&settings.lines, settings.records, yesterday()).map_err(|error| {
        let folder = settings.lines.display();
        io::Error::other(format!(
            "cannot read log lines in {folder}: {error}; run `sudo bench/corpus/servers.sh {folder}` once, or name another \
             folder with --lines"
        ))
    })?;
    lines.describe().iter().for_each(|line| report.line(line));
    let requests: Vec<Vec<u8>> = (0..lines.batches()).flat_map(|number| lines.batch(number)).collect();
    let cases = queries::choose(&requests)?;
    Ok(Input { requests, records: lines.records(), range: range_of(&lines), cases })
}

/// Takes the figures of sides that have all requests.
fn measure(sides: &[Side], input: &Input, report: &mut Report) -> io::Result<Vec<Figures>> {
    let mut stored = Vec::new();
    for side in sides {
        side.wait_flushed(input.records)?;
        let cpu = seconds_per_million(cpu_of(side.id())?, input.records);
        stored.push((cpu, side.stored_bytes()? as f64 / input.records as f64));
        report.line(&format!("{}: {:.0} MiB at most before any query", side.name, mib(peak_memory_kib_of(side.id())?)));
    }
    wake_machine();
    let mut counts_ms = vec![[0.0; KINDS.len()]; sides.len()];
    for (kind, queries) in input.cases.iter().enumerate() {
        for (side, delay) in ask_in_turns(sides, queries, input.range, report)?.into_iter().enumerate() {
            counts_ms[side][kind] = delay;
        }
    }
    let mut figures = Vec::new();
    for ((side, (cpu, bytes)), [user, service_and_word, word, phrase]) in sides.iter().zip(stored).zip(counts_ms) {
        figures.push([cpu, bytes, mib(peak_memory_kib_of(side.id())?), user, service_and_word, word, phrase]);
        let (_, all) = side.count(&mut side.connect()?, "*", input.range)?;
        same(&format!("the count of all records in {}", side.name), &all, &input.records)?;
    }
    Ok(figures)
}

/// Returns each side's median in milliseconds. No query runs twice, so a cache of responses would not help.
fn ask_in_turns(sides: &[Side], queries: &[QueryCase], range: TimeRange, report: &mut Report) -> io::Result<Vec<f64>> {
    let mut connections = sides.iter().map(Side::connect).collect::<io::Result<Vec<_>>>()?;
    let mut delays = vec![Vec::new(); sides.len()];
    for (number, case) in queries.iter().enumerate() {
        let mut times = Vec::new();
        for turn in (0..sides.len()).map(|place| (place + number) % sides.len()) {
            let side = &sides[turn];
            let query = side.query_of(case);
            let (delay, count) = side.count(&mut connections[turn], query, range)?;
            same(&format!("{query} in {}", side.name), &count, &case.count)?;
            delays[turn].push(millis(delay));
            times.push(format!("{} {:.1} ms", side.name, millis(delay)));
        }
        times.sort();
        report.line(&format!("{}: {} records; {}", case.ours, case.count, times.join(", ")));
    }
    Ok(delays.iter().map(|delays| median(&delays[1..])).collect())
}
