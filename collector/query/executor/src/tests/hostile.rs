//! Valid queries that want too much of long and varied records: each keeps to its memory, and looks often whether others wait.

use crate::{ExportRequest, FieldsRequest, PipelineRequest, QueryGuard, export, fields, pipeline};
use basics::{Clock, MemoryBudget, Timestamp};
use model::{Filter, Record, TimeRange};
use query_testkit::{NOW, build_guard, build_sealed_snapshot, build_snapshot, record, record_with, text};
use record_store::Snapshot;
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use testkit::allocation::{CountingAllocator, measure};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

const MIB: u64 = 1 << 20;
/// What a query may hold, and what it may take in fact: buffers of one slice of records are not counted.
const BUDGET_BYTES: u64 = 8 * MIB;
const PEAK_BYTES_MAX: u64 = 32 * MIB;
/// Longest work between two looks. Unoptimised code is far slower.
const UNWATCHED_MAX: Duration = Duration::from_millis(if cfg!(debug_assertions) { 15_000 } else { 500 });
const DEADLINE: Duration = Duration::from_millis(150);

/// Records how long the clock goes unread.
struct NotedClock {
    begun: Instant,
    looked: Mutex<(Instant, Duration)>,
}

impl Clock for NotedClock {
    fn now(&self) -> Timestamp {
        NOW
    }

    fn monotonic(&self) -> Duration {
        let mut looked = self.looked.lock().unwrap();
        let now = Instant::now();
        *looked = (now, looked.1.max(now - looked.0));
        now - self.begun
    }
}

/// Records whose fields have long texts, many names, and values that are all different.
fn records() -> Vec<Record> {
    (0..6_000)
        .map(|number| {
            let long = format!("{number} {}", "took=12ms path=/a/b/c user=anna \"x\" ".repeat(20));
            let name = format!("field{}", number % 400);
            let json = format!("{{\"a\":{{\"b\":[{number},\"{long}\"]}}}}").replace(" \"x\"", "");
            record_with(&[
                ("long", text(&long)),
                ("json", text(&json)),
                ("n", model::Value::Int(i64::from(number))),
                (&name, text(&long[..40])),
            ])
        })
        .collect()
}

/// Asks something, and checks what it took.
#[track_caller]
fn ask(what: &str, work: impl FnOnce(&QueryGuard)) {
    let now = Instant::now();
    let clock = Arc::new(NotedClock { begun: now, looked: Mutex::new((now, Duration::ZERO)) });
    let guard = QueryGuard::new(clock.clone(), DEADLINE, Arc::default(), MemoryBudget::new(BUDGET_BYTES));
    let ((), taken) = measure(|| work(&guard));
    clock.monotonic();
    let peak = taken.peak_bytes / MIB;
    let unwatched = clock.looked.lock().unwrap().1;
    let shown: String = what.chars().take(120).collect();
    assert!(taken.peak_bytes <= PEAK_BYTES_MAX, "{peak} MiB for {shown}");
    assert!(unwatched <= UNWATCHED_MAX, "{unwatched:?} without a look for {shown}");
}

fn ask_pipes(snapshot: &Snapshot, query: &str) {
    let (filter, pipes) = search_lang::parse_pipeline(query, NOW).unwrap_or_else(|error| panic!("{query}: {error}"));
    let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 10_000, now: NOW };
    ask(query, |guard| drop(pipeline(snapshot, &request, guard)));
}

#[test]
fn pipes_report_the_work_of_reading_values_that_they_do_not_find() {
    let blob = [("blob", model::Value::Bytes(vec![0; 70_000].into()))];
    let body = format!("{{\"a\":\"{}\"}}", "x".repeat(70_000));
    let any_of = |prefix: &str| (0..200).map(|number| format!("{prefix}{number}")).collect::<Vec<_>>().join(" OR ");
    for (record, condition) in [(record(&body), any_of("body.b:x")), (record_with(&blob), any_of("w"))] {
        let (filter, pipes) = search_lang::parse_pipeline(&format!("* | limit 5 | where {condition}"), NOW).unwrap();
        let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 10, now: NOW };
        let result = pipeline(&build_snapshot(&[record]), &request, &build_guard(100, 64 * MIB)).unwrap();
        assert_eq!(result.cut_short, Some(filter::CutShort::Deadline), "{condition:.20}");
    }
}

#[test]
fn the_sort_of_every_pipe_ends_at_the_deadline() {
    let value = |number: usize| text(&format!("{}{}", "x".repeat(1_000), number * 389 % 1_000));
    let snapshot = build_snapshot(&(0..1_000).map(|number| record_with(&[("v", value(number))])).collect::<Vec<_>>());
    let cut_short = |pipes: &str| {
        let (filter, pipes) = search_lang::parse_pipeline(&format!("* | {pipes}"), NOW).unwrap();
        let request = PipelineRequest { filter, pipes, range: TimeRange::ALL, rows_max: 1_000, now: NOW };
        pipeline(&snapshot, &request, &build_guard(150, 64 * MIB)).unwrap().cut_short
    };
    assert_eq!(cut_short("stats count_distinct(v)"), None, "there is time to read the values");
    for pipes in ["sort by v", "sort by v | where *", "limit 1000 | sort by v", "stats count() by v", "top 1000 by v"] {
        assert_eq!(cut_short(pipes), Some(filter::CutShort::Deadline), "{pipes}");
    }
}

mod suite_limits {
    use super::*;

    #[test]
    #[ignore = "suite limits"]
    fn every_pipe_keeps_to_its_memory_and_lets_others_work() {
        let records = records();
        let names = |count: usize| (0..count).map(|number| format!("field{number}")).collect::<Vec<_>>().join(", ");
        let stats = (0..40).map(|number| format!("count_distinct(field{number}) as c{number}")).collect::<Vec<_>>();
        let filters = [
            "*".to_owned(),
            "long:*a*n*n*a*".to_owned(),
            format!(
                "({})",
                (0..16).map(|number| format!("/(took|path).{{0,{number}}}.*user/")).collect::<Vec<_>>().join(" OR ")
            ),
            "/\\pL{3}|.*.*.*x/".to_owned(),
            (0..500).map(|number| format!("w{number}")).collect::<Vec<_>>().join(" OR "),
        ];
        let pipes = [
            "limit 10000".to_owned(),
            "stats count() by long, json, n".to_owned(),
            format!("stats count() by {}", names(30)),
            format!("stats {} by n", stats.join(", ")),
            "stats count_distinct(long), max(json), min(long) by n".to_owned(),
            "top 10000 by long".to_owned(),
            "top 10000 by json".to_owned(),
            "patterns 10000".to_owned(),
            "context 1000".to_owned(),
            "sort by long desc".to_owned(),
            format!("fields {} | sort by field1 | limit 10000", names(60)),
        ];
        for snapshot in [build_snapshot(&records), build_sealed_snapshot(&records[..1_500])] {
            for (index, pipe) in pipes.iter().enumerate() {
                ask_pipes(&snapshot, &format!("* | {pipe}"));
                ask_pipes(&snapshot, &format!("{} | {pipe}", filters[index % filters.len()]));
            }
            ask("fields", |guard| {
                let request = FieldsRequest { filter: Filter::All, range: TimeRange::ALL, records_max: 1_000_000 };
                drop(fields(&snapshot, &request, guard));
            });
            ask("export", |guard| {
                let request = ExportRequest { filter: Filter::All, range: TimeRange::ALL, before: None, columns: None };
                drop(export(&snapshot, &request, guard, &mut |_| ControlFlow::Continue(())));
            });
        }
    }
}
