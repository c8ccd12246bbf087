//! The processor time of structural TraceQL queries, against the same selectors without the structure.

use crate::day::QueryClient;
use crate::process::process_cpu;
use model::TimeRange;
use std::io;
use std::time::{Duration, Instant};
use testkit::http_client::percent_encoded;
use testkit::outrigger_process::OutriggerProcess;

/// Each query is repeated for this long, because processor time is counted in ticks.
const MEASURED: Duration = Duration::from_secs(2);

/// A common match, a rare one, none among many candidates, and a count over all traces.
const QUERIES: [(&str, &str, &str, &str); 5] = [
    (r#"{ resource.service.name = "gateway" }"#, ">>", "{ kind = client }", ""),
    (r#"{ resource.service.name = "checkout" }"#, ">>", "{ status = error }", ""),
    ("{ status = error }", ">>", r#"{ resource.service.name = "gateway" && kind = server }"#, ""),
    ("{ kind = client }", "~", "{ kind = server }", ""),
    ("{ kind = server }", ">", "{ kind = client }", " | count_over_time()"),
];

/// One line for each query.
pub(super) fn compare(
    process: &OutriggerProcess,
    client: &mut QueryClient,
    range: TimeRange,
) -> io::Result<Vec<String>> {
    let [start, end] = [range.start, range.end].map(|time| time.0 / 1_000_000_000);
    let mut measure = |query: String, is_metric: bool| {
        let path = if is_metric { "metrics/query" } else { "search" };
        let target = format!("/tempo/api/{path}?start={start}&end={end}&q={}", percent_encoded(&query));
        let begun = Instant::now();
        let cpu = process_cpu(process.id())?;
        let mut runs = 0;
        let mut found = 0;
        while begun.elapsed() < MEASURED {
            let (_, page) = client.ask(&query, &target)?;
            if page["metrics"]["completedJobs"] != 1 {
                return Err(io::Error::other(format!("the answer to {query} was cut short")));
            }
            runs += 1;
            found = page[if is_metric { "series" } else { "traces" }].as_array().map_or(0, Vec::len);
        }
        Ok((((process_cpu(process.id())? - cpu) / runs).as_secs_f64() * 1e3, found))
    };
    QUERIES.into_iter().map(|(left, operator, right, rest)| {
        let (with, found) = measure(format!("{left} {operator} {right}{rest}"), !rest.is_empty())?;
        let (without, found_without) = measure(format!("{left} && {right}{rest}"), !rest.is_empty())?;
        Ok(format!(
            "{left} {operator} {right}{rest}: {with:.1} ms of CPU for {found} results; with && {without:.1} ms for {found_without}; ratio {:.2}",
            with / without
        ))
    }).collect()
}
