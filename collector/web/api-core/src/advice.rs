//! The problems that senders commonly have, and the remedy for each. docs/reference/senders.md describes their causes.

use crate::limits::ADVICE_SERVICES_MAX;
use api_types::ingestion::{Advice, Problem};
use basics::TenantId;
use live_series::LiveSeries;

/// How a service starts to send logs, by `telemetry.sdk.language`.
pub const LOG_REMEDIES: [(&str, &str); 5] = [
    ("dotnet", "if it writes logs, write them with ILogger and call AddOpenTelemetry().UseOtlpExporter()"),
    (
        "go",
        "if it writes logs, create a LoggerProvider with an OTLP exporter, and log through a bridge such as \
         otelslog or otelzap",
    ),
    (
        "java",
        "if it writes logs, set OTEL_LOGS_EXPORTER=otlp; without the Java agent, also add the OpenTelemetry \
         appender for Logback or Log4j",
    ),
    ("nodejs", "if it writes logs, set OTEL_LOGS_EXPORTER=otlp and use an instrumented logger such as pino or bunyan"),
    (
        "python",
        "if it writes logs, set OTEL_LOGS_EXPORTER=otlp and keep the OpenTelemetry handler on its root logger: \
         Celery removes it unless worker_hijack_root_logger is False",
    ),
];

/// Describes a problem for one service. `count` and `name` appear in the message.
///
/// For [`Problem::NoLogs`], `name` is the language of the SDK, and chooses the remedy. For [`Problem::UnreadLevel`], it is the rule.
pub fn advice_for(problem: Problem, service: &str, count: u64, name: &str) -> Advice {
    let (what, remedy) = texts(problem, count, name);
    let message = if service.is_empty() { what } else { format!("{service}: {what}") };
    let remedy = if problem == Problem::UnreadLevel { format!("{remedy} {name}") } else { remedy.to_owned() };
    Advice { count, message, name: name.to_owned(), problem, remedy, service: service.to_owned() }
}

fn log_remedy(language: &str) -> &'static str {
    match LOG_REMEDIES.into_iter().find(|(known, _)| *known == language) {
        Some((_, remedy)) => remedy,
        None => "if it writes logs, connect its logger to OpenTelemetry, or send its files with outrigger send -f",
    }
}

fn texts(problem: Problem, count: u64, name: &str) -> (String, &'static str) {
    match problem {
        Problem::NoService => (
            format!("log records without a service name: {count}"),
            "set OTEL_SERVICE_NAME, or service.name in the resource: all data is grouped by service",
        ),
        Problem::NoLevel => (
            format!("no log record has a level ({count} checked)"),
            "send severityNumber or severityText so that errors can be detected",
        ),
        Problem::UnreadLevel => (
            format!("log records without a level seem to have one in their lines ({count} checked)"),
            "to read it, add this ingestion rule:",
        ),
        Problem::NoTraceId => (
            format!("no log record has a trace id ({count} checked)"),
            "the service sends spans: send its logs through OpenTelemetry too, to link logs to traces",
        ),
        Problem::NoLogs => {
            (format!("the service sends spans ({count} received), but no log records"), log_remedy(name))
        }
        Problem::NotInstrumented => (
            format!("no log record has a trace id ({count} checked), and the service sends no spans"),
            "the OpenTelemetry agent for its language adds both without code changes",
        ),
        Problem::NoDuration => (
            format!("the lines of its access log have no duration ({count} checked), so they count as no requests"),
            "add it to the format of the log: in nginx, request_time=$request_time; see docs/gateways.md",
        ),
        Problem::NotSampled => (
            format!("log records have a trace id ({count} found), but the service sends no spans"),
            "its callers may mark their requests as not sampled, as ASP.NET Core does without OpenTelemetry: set \
             OTEL_TRACES_SAMPLER=always_on in the first service behind them; otherwise check its trace exporter",
        ),
        Problem::NoRoute => (
            format!("no server span has a route ({count} checked), so operations are only named GET or POST"),
            "an ES module needs the loader hook: start node with \
             --experimental-loader=@opentelemetry/instrumentation/hook.mjs in addition to --require",
        ),
        Problem::FailuresAsInfo => (
            format!("Traefik logs failed requests at level info ({count} found)"),
            "search for DownstreamStatus>=500 instead of filtering by level",
        ),
        Problem::StatusBeforeFailure => (
            format!("Caddy's spans report status 200 even when a backend is down ({count} received)"),
            "count errors in the access log instead: status>=500",
        ),
        Problem::FailedCountsAll => (
            format!("k6 counts all requests in {name}, not only those that failed"),
            "the failures are in the metric that ends in _occurred_total, which is absent while there are none",
        ),
        Problem::TwoWriters => (
            format!("several processes write the same series, such as {name}, and their gauges overwrite each other"),
            "set service.instance.id to a unique value for each replica: \
             OTEL_RESOURCE_ATTRIBUTES=service.instance.id=$HOSTNAME",
        ),
        Problem::CollidingResources => (
            format!("resources write the same series although they differ in the attributes in braces: {name}"),
            "give each process its own service.instance.id, or add the attribute that differs to \
             collector.metrics.resource_labels, spelt as it is sent",
        ),
        Problem::ForkedWorkers => (
            format!(
                "{count} Python processes report the same memory usage: forked workers report that of their master"
            ),
            "start the system metrics in each worker, as in gunicorn's post_fork hook, or use the container's metrics",
        ),
        Problem::CompositeSampler => (
            format!("Python's composite sampler drops the attributes that a span starts with ({count} traces sampled)"),
            "set OTEL_TRACES_SAMPLER=parentbased_traceidratio, or calls may lose their databases and peers",
        ),
        Problem::CoarseHistogram => (
            format!("each bucket of {name} spans a factor of two or more, so its percentiles are far off"),
            "some SDKs keep that scale after an interval with only zeros: do not record zeros, or use explicit buckets",
        ),
        Problem::NegativeConnections => (
            format!("{name} is negative, so its values are wrong for every pool"),
            "Node's pg instrumentation mixes up the pools of a process: use one pool, or sum the counts of all",
        ),
        Problem::TooManyNames => (
            format!("too many distinct names, such as {name}; metrics count {count} under (other)"),
            "keep ids out of names",
        ),
        Problem::SeriesLimit => (
            format!("the series limit is reached, so new series are dropped; {name} has {count} values"),
            "drop that label at the sender, or raise collector.metrics.series",
        ),
    }
}

/// Returns advice if the tenant has reached its limit of series.
pub fn series_limit(metrics: &LiveSeries, tenant: TenantId) -> Option<Advice> {
    let reached = metrics.limit_reached(tenant)?;
    Some(advice_for(Problem::SeriesLimit, "", reached.values, &format!("{}{{{}}}", reached.metric, reached.label)))
}

/// Returns advice for each job in which different resources write one series. Its `name` is a metric with the attributes that differ.
pub fn collisions(metrics: &LiveSeries, tenant: TenantId) -> impl Iterator<Item = Advice> {
    metrics.collisions(tenant).into_iter().take(ADVICE_SERVICES_MAX).map(|found| {
        let name = format!("{}{{{}}}", found.metric, found.attributes.join(", "));
        advice_for(Problem::CollidingResources, &found.job, 0, &name)
    })
}

/// Returns advice for each service that has too many distinct names.
pub fn overflows(metrics: &LiveSeries, tenant: TenantId) -> impl Iterator<Item = Advice> {
    let found = metrics.overflows(tenant).into_iter().take(ADVICE_SERVICES_MAX);
    found.map(|found| Advice {
        remedy: found.advice().to_owned(),
        ..advice_for(Problem::TooManyNames, &found.service, found.count, &found.example)
    })
}
