//! `outrigger services NAME --runtime`: shows the instances of a service with their requests, heaps, threads and pools.

use crate::client::api::decode;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::print;
use crate::output::table::table;
use crate::output::times::second;
use crate::output::values::{duration, text};
use crate::terminal::note;
use api_types::runtime::{RuntimeAdvice, RuntimeSource, RuntimeUsage, ServiceInstance, ServiceRuntime};
use serde_json::Value;

/// Stands for a figure that is not measured.
const UNKNOWN: &str = "-";
const MEBIBYTE: f64 = 1_048_576.0;
const COLUMNS: [&str; 14] = [
    "instance", "version", "requests", "errors", "p95", "heap", "gc", "threads", "pool", "waiting", "memory", "cpu",
    "restarts", "stopped",
];

/// Prints the response of `/api/v1/services/runtime`.
pub(super) fn show(service: &str, json: &Value, as_json: bool) -> Result<(), Failure> {
    let runtime: ServiceRuntime = decode(json)?;
    print(json, as_json, |_| instance_table(&runtime.instances))?;
    if runtime.is_silent {
        let list = FollowUp::new("services").in_same_range();
        note(&format!("no data from that service in this time range; list active services with `{list}`"));
        return Ok(());
    }
    if runtime.instances.is_empty() {
        note(&format!("'{}' names no pod, host or `service.instance.id` in its resource", text(service)));
    } else if runtime.instance_count > runtime.instances.len() {
        note(&format!("showing {} of {} instances", runtime.instances.len(), runtime.instance_count));
    }
    for advice in &runtime.unmeasured {
        note(&advice_line(advice));
    }
    Ok(())
}

/// Leaves out the columns that no instance has a figure for.
pub(super) fn instance_table(instances: &[ServiceInstance]) -> String {
    let rows: Vec<[String; COLUMNS.len()]> = instances.iter().map(cells).collect();
    let shown: Vec<usize> =
        (0..COLUMNS.len()).filter(|column| *column < 2 || rows.iter().any(|row| row[*column] != UNKNOWN)).collect();
    let names: Vec<&str> = shown.iter().map(|column| COLUMNS[*column]).collect();
    table(&names, 2..names.len(), rows.iter().map(|row| shown.iter().map(|column| row[*column].clone()).collect()))
}

fn cells(instance: &ServiceInstance) -> [String; COLUMNS.len()] {
    [
        text(&instance.name),
        text(&instance.version),
        instance.requests.requests.to_string(),
        super::errors(&instance.requests),
        duration(instance.requests.p95_nano),
        against_limit(&instance.heap, MEBIBYTE, "Mi"),
        figure(instance.gc_time, |share| format!("{:.1}%", share * 100.0)),
        figure(instance.threads, |count| format!("{count:.0}")),
        against_limit(&instance.pool, 1.0, ""),
        figure(instance.pool_waiting, |count| format!("{count:.0}")),
        against_limit(&instance.memory, MEBIBYTE, "Mi"),
        figure(instance.cpu, |cores| format!("{:.0}m", cores * 1_000.0)),
        instance.restarts.as_ref().map_or_else(|| UNKNOWN.to_owned(), |restarts| restarts.len().to_string()),
        if instance.is_running { UNKNOWN.to_owned() } else { second(instance.last_time) },
    ]
}

fn figure(value: Option<f64>, format: impl Fn(f64) -> String) -> String {
    value.map_or_else(|| UNKNOWN.to_owned(), format)
}

/// As in `96/128Mi`.
fn against_limit(usage: &RuntimeUsage, size: f64, unit: &str) -> String {
    let limit = usage.limit.map_or_else(String::new, |limit| format!("/{:.0}", limit / size));
    figure(usage.used, |used| format!("{:.0}{limit}{unit}", used / size))
}

pub(super) fn advice_line(advice: &RuntimeAdvice) -> String {
    let subject = match &*advice.chart {
        "gc_time" | "gc_count" => "garbage collection",
        "pool" => "connection pools",
        other => other,
    };
    let ways: Vec<String> = advice.options.iter().map(way).collect();
    format!("no metrics of {}; {}", text(subject), ways.join(", or "))
}

fn way(source: &RuntimeSource) -> String {
    let verb = if source.is_scraped { "scrape" } else { "send" };
    match &*source.sender {
        "" => format!("{verb} {}", text(&source.metric)),
        sender => format!("{verb} {} from {}", text(&source.metric), text(sender)),
    }
}
