//! `bench versus`: this build against VictoriaLogs, DuckDB and an older build, on JSON, logfmt and text lines.
//!
//! In each round every server starts with an empty directory and gets the same records, one after the other. Their order rotates
//! from round to round. Once all are idle, they take turns answering each query. DuckDB reads the parts of this build.
//!
//! Always true: the run fails if two answers to a query differ, or if one differs from a count made from the requests.
//!
//! Start at [`run`].

mod counts;
mod duckdb;
mod input;

pub mod masking;
mod queries;
mod request_lines;
mod requests;
mod result_table;
pub mod rules;
mod settings;
mod side;
mod table;

pub use settings::{VersusSettings, Workload};

use crate::day::{DAY, mib, now, wake_machine};
use crate::process::{process_cpu, process_peak_memory_kib, with_cpu_ms};
use crate::report::{Report, scratch_dir};
use crate::stats::{median, seconds_per_million};
use crate::{machine, peer};
use duckdb::DuckDb;
use input::Input;
use model::TimeRange;
use queries::{Language, Query};
use result_table::ResultTable;
use side::{Program, Side};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;
use std::{fs, io, thread};
use table::{BEFORE, DUCKDB, OURS, RowKind, Table, VICTORIA_LOGS};
use testkit::outrigger_process::binary_path;

/// Runs the comparison and prints its tables.
pub fn run(settings: &VersusSettings) -> io::Result<()> {
    let mut programs = vec![(OURS, Program::Outrigger(binary_path()))];
    programs.extend(settings.before.clone().map(|binary| (BEFORE, Program::Outrigger(binary))));
    programs.push((VICTORIA_LOGS, Program::VictoriaLogs(peer::VICTORIA_LOGS.build()?)));
    let scratch = scratch_dir()?;
    let dir = settings.dir.as_deref().unwrap_or(scratch.path());
    fs::create_dir_all(dir)?;
    let has_queries = settings.workloads.iter().any(|workload| workload.has_queries());
    let mut report = Report::begin(if has_queries { "versus" } else { "versus-shippers" }, dir);

    let mut tables = Vec::new();
    let mut syncs = 0;
    for workload in &settings.workloads {
        let mut input = Input::prepare(*workload, settings, &mut report)?;
        if settings.no_duckdb {
            let runs = input.queries.iter_mut().flat_map(|query| &mut query.runs);
            for run in runs {
                run.forms.retain(|(language, _)| *language != Language::Sql);
            }
        }
        let mut table = Table::new(workload.name(), input.records);
        for round in 0..settings.rounds {
            let mut sides = Vec::new();
            for (name, program) in programs.iter().cycle().skip(round).take(programs.len()) {
                let side =
                    Side::start(name, program, input.days, &dir.join(format!("{}-{name}-{round}", workload.name())))?;
                eprintln!(
                    "bench versus: round {round}, sending {} lines to {name}, process {}",
                    workload.name(),
                    side.id()
                );
                let took = side.send_all(&input.routes, &input.requests)?;
                report.line(&format!("round {round}: {name} took all requests in {:.1} s", took.as_secs_f64()));
                sides.push(side);
            }
            measure(&sides, &input, &mut table, &mut report)?;
            syncs += sides.iter().map(Side::syncs).sum::<io::Result<u64>>()?;
        }
        tables.push(table);
    }

    let date: String = now().to_string().chars().take("2026-01-01".len()).collect();
    let text = format!(
        "{}\nMeasured on {date}: VictoriaLogs {}, rounds: {}; {}.\n",
        table::render(&tables),
        peer::VICTORIA_LOGS.version,
        settings.rounds,
        machine::describe(dir)
    );
    report.line(&format!("\n{text}"));
    if settings.writes_docs {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/performance.md");
        fs::write(&path, table::replace_in(&fs::read_to_string(&path)?, &text)?)?;
    }
    let ratios = table::ratios(&tables);
    report.end(&ratios.iter().map(|(name, ratio)| (name.as_str(), format!("{ratio:.3}"))).collect::<Vec<_>>(), syncs)
}

/// Adds the figures of one round, from sides that have all requests.
fn measure(sides: &[Side], input: &Input, table: &mut Table, report: &mut Report) -> io::Result<()> {
    thread::scope(|scope| {
        let waits: Vec<_> = sides.iter().map(|side| scope.spawn(|| side.wait_flushed(input.records))).collect();
        waits.into_iter().try_for_each(|wait| wait.join().expect("waiting does not panic"))
    })?;
    for side in sides {
        let cpu = seconds_per_million(process_cpu(side.id())?, input.records);
        table.add(RowKind::Cost, "ingestion, CPU s per million records", side.name, cpu);
        let bytes = side.stored_bytes()? as f64 / input.records as f64;
        table.add(RowKind::Cost, "disk space, bytes per record", side.name, bytes);
        report.line(&format!(
            "{}: {:.0} MiB at most before any query",
            side.name,
            mib(process_peak_memory_kib(side.id())?)
        ));
    }
    let ours = sides.iter().find(|side| side.name == OURS).expect("this build is a side");
    let range = TimeRange { start: input.start, end: input.start.saturating_add(DAY * input.days) };
    let mut forms = input.queries.iter().flat_map(|query| &query.runs[0].forms);
    let has_sql = forms.any(|(language, _)| *language == Language::Sql);
    let mut duckdb = has_sql.then(|| DuckDb::start(&ours.store, range.end)).transpose()?;
    wake_machine();
    for query in &input.queries {
        let kind = if query.is_summarized { RowKind::Query } else { RowKind::IndexedCount };
        for (side, cpu_ms) in run_in_turns(sides, duckdb.as_mut(), query, range, report)? {
            table.add(kind, &format!("{}, CPU ms", query.name), side, cpu_ms);
        }
    }
    if let Some(fresh) = &input.fresh {
        for side in sides {
            side.send_all(&input.routes, &fresh.requests)?;
        }
        // VictoriaLogs needs a moment to make new lines searchable, and then merges them.
        for side in sides.iter().filter(|side| side.name == VICTORIA_LOGS) {
            side.wait_flushed(0)?;
        }
        for query in &fresh.queries {
            for (side, cpu_ms) in run_in_turns(sides, None, query, fresh.range, report)? {
                table.add(RowKind::Query, &format!("{}, CPU ms", query.name), side, cpu_ms);
            }
        }
    }
    for side in sides {
        table.add(RowKind::Cost, "peak memory, MiB", side.name, mib(process_peak_memory_kib(side.id())?));
    }
    run_in_turns(sides, None, &counts::count_all(input.records), range, report).map(drop)
}

/// Checks every answer, and returns the median CPU time of each side's fastest form, in milliseconds.
fn run_in_turns(
    sides: &[Side],
    mut duckdb: Option<&mut DuckDb>,
    query: &Query,
    whole: TimeRange,
    report: &mut Report,
) -> io::Result<BTreeMap<&'static str, f64>> {
    let mut times_ms: BTreeMap<(usize, &'static str), Vec<f64>> = BTreeMap::new();
    for (number, run) in (0..).zip(&query.runs) {
        // No request is sent twice, so a cache of responses would not help.
        let range = TimeRange { end: whole.end.saturating_sub(Duration::from_millis(number)), ..whole };
        let mut right = run.count.map(ResultTable::from_count);
        for (form, (language, text)) in run.forms.iter().enumerate() {
            let mut responses = Vec::new();
            for side in sides {
                if let Some(target) = side.target(*language, text, range) {
                    let mut connection = side.connect()?;
                    let request = || Ok(connection.request("GET", &target, &[], &[])?.text());
                    responses.push((side.name, with_cpu_ms(side.id(), request)?));
                }
            }
            if *language == Language::Sql
                && let Some(duckdb) = &mut duckdb
            {
                responses.push((DUCKDB, with_cpu_ms(duckdb.id(), || duckdb.query(text))?));
            }
            for (side, (response, cpu_ms)) in responses {
                // An older build may not finish an aggregation. It then has no figure for that query.
                if side == BEFORE && response.contains(r#""cut_short":""#) {
                    report.line(&format!("{side} did not finish {text}"));
                    continue;
                }
                let is_approximate = response.contains(r#""approximate":true"#);
                let wrong = |found: &str| io::Error::other(format!("{side} answered `{text}` with {found:.500}"));
                let response = ResultTable::read(*language, &response).ok_or_else(|| wrong(&response))?;
                let response = if is_approximate { response.approximate() } else { response };
                if let Some(difference) = right.as_ref().and_then(|right| response.difference(right, *language, text)) {
                    return Err(wrong(&difference));
                }
                right.get_or_insert(response);
                times_ms.entry((form, side)).or_default().push(cpu_ms);
            }
        }
    }
    let mut fastest = BTreeMap::new();
    for ((form, side), times_ms) in times_ms {
        report.line(&format!("{side}: {times_ms:.1?} ms for {}", query.runs[0].forms[form].1));
        let best = fastest.entry(side).or_insert(f64::INFINITY);
        *best = median(&times_ms[1..]).min(*best);
    }
    Ok(fastest)
}
