//! `bench versus`: this build against VictoriaLogs, DuckDB and an older build, on JSON, logfmt and text lines.
//!
//! In each round every server starts with an empty directory and gets the same records, one after the other. Their order rotates
//! from round to round. Once all are idle, they take turns answering each query. DuckDB reads the parts of this build.
//!
//! Always true: the run fails if two answers to a query differ, or if one differs from a count made from the requests.
//!
//! Start at [`measure`].

mod counts;
mod duckdb;
mod input;
mod queries;
mod result_table;
mod settings;
pub(crate) mod side;

pub(crate) use settings::VersusSettings;

use crate::harness::load::in_parallel;
use crate::harness::process::{busiest_thread_share, process_cpu, process_peak_memory_mib, with_cpu};
use crate::harness::server::outrigger_binary;
use crate::harness::stats::{median, millis, seconds_per_million};
use crate::harness::time::DAY;
use crate::harness::victoria::VICTORIA_LOGS;
use crate::harness::waiting::wake_machine;
use crate::harness::{BEFORE, OURS, Run};
use duckdb::DuckDb;
use input::Input;
use model::TimeRange;
use queries::{Language, Query};
use result_table::ResultTable;
use side::{Program, Side};
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

const ROUNDS: u32 = 3;
const DUCKDB: &str = "DuckDB";

pub(crate) fn measure(settings: &VersusSettings, run: &mut Run) -> io::Result<()> {
    let mut programs = vec![(OURS, Program::Outrigger { binary: outrigger_binary()?, config: String::new() })];
    if let Some(binary) = settings.before.clone() {
        programs.push((BEFORE, Program::Outrigger { binary, config: String::new() }));
    }
    // A compiler must not run beside the first side.
    VICTORIA_LOGS.build()?;
    programs.push((VICTORIA_LOGS.name, Program::VictoriaLogs));
    run.note(&format!("VictoriaLogs {}", VICTORIA_LOGS.version));

    for workload in &settings.workloads {
        let mut input = Input::prepare(*workload, settings, run)?;
        if settings.no_duckdb {
            for query_run in input.queries.iter_mut().flat_map(|query| &mut query.runs) {
                query_run.forms.retain(|(language, _)| *language != Language::Sql);
            }
        }
        let title = format!("{} {} lines", input.records, workload.name());
        for round in 0..run.rounds(ROUNDS) {
            let mut sides = Vec::new();
            for (name, program) in programs.iter().cycle().skip(round as usize).take(programs.len()) {
                let dir = run.dir().join(format!("{}-{name}-{round}", workload.name()));
                let side = Side::start(name, program, input.days, &dir)?;
                eprintln!("bench: round {round}, sending {title} to {name}, process {}", side.id());
                let took = side.send_all(&input.routes, &input.requests)?;
                run.note(&format!("round {round}: {name} took all requests in {:.1} s", took.as_secs_f64()));
                sides.push(side);
            }
            measure_round(&sides, &input, &title, run)?;
        }
        summarize(workload.name(), &input, &title, run);
    }
    Ok(())
}

/// Adds the figures of one round, from sides that have all requests.
fn measure_round(sides: &[Side], input: &Input, title: &str, run: &mut Run) -> io::Result<()> {
    in_parallel(sides, |side| side.wait_flushed(input.records))?;
    for side in sides {
        let cpu = seconds_per_million(process_cpu(side.id())?, input.records);
        let table = run.table(title);
        table.add("ingestion, CPU s per million records", side.name, cpu);
        table.add("ingestion, % of it on the busiest thread", side.name, 100.0 * busiest_thread_share(side.id())?);
        table.add("disk space, bytes per record", side.name, side.stored_bytes()? as f64 / input.records as f64);
        table.add("memory before any query, MiB", side.name, process_peak_memory_mib(side.id())?);
    }
    let ours = sides.iter().find(|side| side.name == OURS).expect("this build is a side");
    let range = TimeRange { start: input.start, end: input.start.saturating_add(DAY * input.days) };
    let mut forms = input.queries.iter().flat_map(|query| &query.runs[0].forms);
    let has_sql = forms.any(|(language, _)| *language == Language::Sql);
    let mut duckdb = has_sql.then(|| DuckDb::start(&ours.store, range.end)).transpose()?;
    wake_machine();
    for query in &input.queries {
        for (side, cpu_ms) in run_in_turns(sides, duckdb.as_mut(), query, range, run)? {
            run.table(title).add(&query.label(), side, cpu_ms);
        }
    }
    if let Some(fresh) = &input.fresh {
        for side in sides {
            side.send_all(&input.routes, &fresh.requests)?;
        }
        // VictoriaLogs needs a moment to make new lines searchable, and then merges them.
        for side in sides.iter().filter(|side| side.name == VICTORIA_LOGS.name) {
            side.wait_flushed(0)?;
        }
        for query in &fresh.queries {
            for (side, cpu_ms) in run_in_turns(sides, None, query, fresh.range, run)? {
                run.table(title).add(&query.label(), side, cpu_ms);
            }
        }
    }
    for side in sides {
        run.table(title).add("peak memory, MiB", side.name, process_peak_memory_mib(side.id())?);
    }
    run_in_turns(sides, None, &counts::count_all(input.records), range, run).map(drop)
}

/// Adds the geometric mean and the worst of a workload's ratios over each other side.
fn summarize(workload: &str, input: &Input, title: &str, run: &mut Run) {
    let fresh_queries = input.fresh.iter().flat_map(|fresh| &fresh.queries);
    let queries: Vec<&Query> = input.queries.iter().chain(fresh_queries).filter(|query| query.is_summarized).collect();
    for peer in [BEFORE, VICTORIA_LOGS.name, DUCKDB] {
        let ratios: Vec<f64> =
            queries.iter().filter_map(|query| run.table(title).ratio(&query.label(), peer)).collect();
        let Some(worst) = ratios.iter().copied().reduce(f64::max) else { continue };
        let mean = ratios.iter().product::<f64>().powf(1.0 / ratios.len() as f64);
        let summary = run.table("ratio of CPU time");
        summary.add(&format!("{workload} over {peer}: geometric mean of queries"), OURS, mean);
        summary.add(&format!("{workload} over {peer}: worst query"), OURS, worst);
    }
}

/// Checks every answer, and returns the median CPU time of each side's fastest form, in milliseconds.
fn run_in_turns(
    sides: &[Side],
    mut duckdb: Option<&mut DuckDb>,
    query: &Query,
    whole: TimeRange,
    run: &mut Run,
) -> io::Result<BTreeMap<&'static str, f64>> {
    let mut times_ms: BTreeMap<(usize, &'static str), Vec<f64>> = BTreeMap::new();
    for (number, query_run) in (0..).zip(&query.runs) {
        // No request is sent twice, so a cache of responses would not help.
        let range = TimeRange { end: whole.end.saturating_sub(Duration::from_millis(number)), ..whole };
        let mut right = query_run.count.map(ResultTable::from_count);
        for (form, (language, text)) in query_run.forms.iter().enumerate() {
            let mut responses = Vec::new();
            for side in sides {
                if let Some(target) = side.target(*language, text, range) {
                    let mut connection = side.connect()?;
                    let request = || Ok(connection.request("GET", &target, &[], &[])?.text());
                    responses.push((side.name, with_cpu(side.id(), request)?));
                }
            }
            if *language == Language::Sql
                && let Some(duckdb) = &mut duckdb
            {
                responses.push((DUCKDB, with_cpu(duckdb.id(), || duckdb.query(text))?));
            }
            for (side, (response, cpu)) in responses {
                let is_approximate = response.contains(r#""approximate":true"#);
                let wrong = |found: &str| io::Error::other(format!("{side} answered `{text}` with {found:.500}"));
                let response = ResultTable::read(*language, &response).ok_or_else(|| wrong(&response))?;
                let response = if is_approximate { response.approximate() } else { response };
                if let Some(difference) = right.as_ref().and_then(|right| response.difference(right, *language, text)) {
                    return Err(wrong(&difference));
                }
                right.get_or_insert(response);
                times_ms.entry((form, side)).or_default().push(millis(cpu));
            }
        }
    }
    let mut fastest = BTreeMap::new();
    for ((form, side), times_ms) in times_ms {
        run.note(&format!("{side}: {times_ms:.1?} ms for {}", query.runs[0].forms[form].1));
        let best = fastest.entry(side).or_insert(f64::INFINITY);
        *best = median(&times_ms[1..]).min(*best);
    }
    Ok(fastest)
}
