//! The problems that senders commonly have, and the remedy for each. docs/reference/senders.md describes their causes.

use crate::limits::ADVICE_SERVICES_MAX;
use api_types::ingestion::{Advice, Problem};
use basics::TenantId;
use live_series::LiveSeries;

/// Describes a problem for one service. `count` and `name` appear in the message.
pub fn advice_for(problem: Problem, service: &str, count: u64, name: &str) -> Advice {
    let (what, remedy) = texts(problem, count, name);
    let message = if service.is_empty() { what } else { format!("{service}: {what}") };
    Advice { count, message, name: name.to_owned(), problem, remedy: remedy.to_owned(), service: service.to_owned() }
}

fn texts(problem: Problem, count: u64, name: &str) -> (String, &'static str) {
    match problem {
        Problem::NoService => (
            format!("{count} log records name no service"),
            "set OTEL_SERVICE_NAME, or service.name in the resource: everything here is grouped by it",
        ),
        Problem::NoLevel => (
            format!("none of {count} log records has a level"),
            "send severityNumber or severityText: errors are found by it",
        ),
        Problem::NoTraceId => (
            format!("none of {count} log records has a trace id"),
            "it sends spans: have its logger send by OpenTelemetry too, so that a record knows its request",
        ),
        Problem::NotInstrumented => (
            format!("none of {count} log records has a trace id, and it sends no spans"),
            "OpenTelemetry's agent for its language adds both without a change to the code",
        ),
        Problem::NotSampled => (
            format!("{count} log records have a trace id, but it sends no spans"),
            "its callers may mark their requests as not sampled, as ASP.NET Core does without OpenTelemetry: set \
             OTEL_TRACES_SAMPLER=always_on in the first service behind them; otherwise check its exporter of traces",
        ),
        Problem::NoRoute => (
            format!("none of {count} server spans has a route, so its operations are only named GET or POST"),
            "an ES module needs the loader hook: start node with \
             --experimental-loader=@opentelemetry/instrumentation/hook.mjs beside --require",
        ),
        Problem::FailuresAsInfo => (
            format!("Traefik logged {count} failed requests with the level info"),
            "find them by DownstreamStatus>=500, not by their level",
        ),
        Problem::StatusBeforeFailure => (
            format!("Caddy sent {count} spans, and reports status 200 in them when a backend is down"),
            "count its failures in its access log: status>=500",
        ),
        Problem::FailedCountsAll => (
            format!("k6 counts all requests in {name}, not only those that failed"),
            "the failures are in the metric that ends in _occurred_total, which is absent while there are none",
        ),
        Problem::TwoWriters => (
            format!("several processes write the same series, such as {name}, and their gauges overwrite each other"),
            "set service.instance.id to another value for each replica: \
             OTEL_RESOURCE_ATTRIBUTES=service.instance.id=$HOSTNAME",
        ),
        Problem::TooManyNames => (
            format!("it has too many names, such as {name}; its metrics count {count} under (other)"),
            "keep ids out of names",
        ),
        Problem::SeriesLimit => (
            format!("new series are left out at the limit; {name} has {count} values"),
            "drop that label at its sender, or raise collector.metrics.series",
        ),
    }
}

/// Returns advice if the tenant has reached its limit of series.
pub fn series_limit(metrics: &LiveSeries, tenant: TenantId) -> Option<Advice> {
    let reached = metrics.limit_reached(tenant)?;
    Some(advice_for(Problem::SeriesLimit, "", reached.values, &format!("{}{{{}}}", reached.metric, reached.label)))
}

/// Returns advice for each service that has too many distinct names.
pub fn overflows(metrics: &LiveSeries, tenant: TenantId) -> impl Iterator<Item = Advice> {
    let found = metrics.overflows(tenant).into_iter().take(ADVICE_SERVICES_MAX);
    found.map(|found| Advice {
        remedy: found.advice().to_owned(),
        ..advice_for(Problem::TooManyNames, &found.service, found.count, &found.example)
    })
}
