//! `GET /api/v1/services/runtime`: the instances of a service, with their requests, heaps, collections, threads and pools.

use crate::infrastructure::{find_services, inspect, parse_kind, read_range, series_error};
use crate::limits::{OBJECTS_DEFAULT, OBJECTS_MAX};
use crate::services::request_stats;
use api_core::json::to_range;
use api_core::params::{RangeParams, number};
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::infrastructure::Restart;
use api_types::runtime::{
    RuntimeAdvice, RuntimeChart, RuntimeLine, RuntimeSource, RuntimeUsage, ServiceInstance, ServiceRuntime,
    ServiceVersion, ServiceWorkload,
};
use basics::TenantId;
use infrastructure::{Pod, Target};
use measurements::Measurement;
use model::{SeriesOfEnvironment, TimeRange};
use runtimes::{Advice, Chart, Instance, Line, Request, RuntimeError, Stores, Usage, Version};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::Operation;
use std::collections::BTreeSet;

/// Longest name of a service. It is written into regular expressions.
const SERVICE_BYTES_MAX: usize = 1_024;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct RuntimeParams {
    #[serde(flatten)]
    time: RangeParams,
    /// The name of the service.
    service: String,
    /// The name or id of the only instance to chart. All instances are still listed.
    instance: Option<String>,
    /// Take the pods of this workload, and not those that the service's records name.
    workload: Option<String>,
    /// The namespace of the workload. By default any.
    #[serde(default)]
    namespace: String,
    /// The kind of the workload, such as `Deployment`. By default any.
    #[serde(default)]
    kind: String,
    /// The cluster of the workload. By default any.
    #[serde(default)]
    cluster: String,
    /// Maximum number of instances.
    #[schemars(with = "Option<usize>", range(min = 1, max = OBJECTS_MAX), extend("default" = OBJECTS_DEFAULT))]
    limit: Option<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/services/runtime", "The instances of a service, and their runtimes")
        .named("services", "get_service_runtime")
        .description("Requests, heap, garbage collection, threads and connection pools, by instance and over time.")
        .json::<ServiceRuntime>(200, "The instances and their charts.");
    add_query(routes, operation, "runtime", runtime);
}

fn runtime(ctx: &QueryContext<'_>, params: RuntimeParams) -> Result<BufferedResponse, ApiError> {
    let RuntimeParams { service, namespace, cluster, .. } = &params;
    if service.is_empty() || service.len() > SERVICE_BYTES_MAX {
        return Err(ApiError::parameter("service", wording::query::service_missing()));
    }
    let range = read_range(ctx, &params.time)?;
    let limit = number("limit", params.limit.as_deref(), 1..=OBJECTS_MAX, OBJECTS_DEFAULT)?;
    let target = match &params.workload {
        Some(name) => Target::Workload { cluster, namespace, kind: parse_kind(&params.kind)?, name },
        None => Target::Service(service),
    };
    let services = find_services(ctx, range);
    let (pods, _) = inspect(ctx, range, None, &|inspection| inspection.details(target, range, &services))?;

    let [logs, spans] = ctx.state.snapshots(ctx.tenant);
    let series = ctx.state.metrics.history.snapshot(ctx.tenant.unwrap_or(TenantId::UNKNOWN));
    let metrics =
        SeriesOfEnvironment { source: &series, environment: ctx.state.environment.as_ref(), has_unlabelled: true };
    let stores = Stores { spans: &spans, logs: &logs, metrics: &metrics };
    let request = Request { service, instance: params.instance.as_deref(), range, pods: &pods };
    let found = match runtimes::inspect(stores, request, ctx.guard) {
        Ok(found) => found,
        Err(RuntimeError::Records(error)) => return Err(error.into()),
        Err(RuntimeError::Metrics(error)) => return Err(series_error(error)),
    };

    let known = insights::time_with_data(&spans, range, ctx.guard);
    let listed = found.instances.iter().enumerate().filter(|(index, _)| *index < limit || Some(*index) == found.chosen);
    let workloads: BTreeSet<ServiceWorkload> = pods.pods.iter().map(render_workload).collect();
    ctx.json(&ServiceRuntime {
        instances: listed.map(|(_, instance)| render_instance(instance, known)).collect(),
        instance_count: found.instances.len(),
        running_count: found.instances.iter().filter(|instance| instance.is_running).count(),
        chosen: found.chosen.map(|index| found.instances[index].id.clone()),
        versions: found.versions.into_iter().map(render_version).collect(),
        namespaces: found.namespaces.into_iter().collect(),
        workloads: workloads.into_iter().collect(),
        language: found.language,
        q_metrics: format!("{{{}}}", found.job_matcher),
        is_silent: found.is_silent,
        times_s: found.grid.times().map(|time_ms| time_ms as f64 / 1e3).collect(),
        charts: found.charts.into_iter().map(render_chart).collect(),
        unmeasured: found.advice.iter().map(render_advice).collect(),
        range: to_range(range),
        effort: ctx.effort(found.scanned, found.cut_short, None),
    })
}

/// `known` is the time that has data.
fn render_instance(instance: &Instance, known: TimeRange) -> ServiceInstance {
    let restarts = instance.restarts.as_ref().map(|restarts| {
        restarts.iter().map(|restart| Restart { time: Time::new(restart.time), reason: restart.reason.to_string() })
    });
    let end = if instance.is_running { known.end } else { instance.last };
    let lifetime = TimeRange { start: known.start.max(instance.first), end };
    ServiceInstance {
        name: instance.name.clone(),
        id: instance.id.clone(),
        q: instance.query.clone(),
        version: instance.version.clone(),
        first_time: Time::new(instance.first),
        last_time: Time::new(instance.last),
        is_running: instance.is_running,
        start_time: instance.started.map(Time::new),
        restarts: restarts.map(Iterator::collect),
        requests: request_stats(&instance.requests, None, lifetime),
        heap: render_usage(instance.usage(Measurement::Heap, Measurement::HeapLimit)),
        memory: render_usage(instance.usage(Measurement::Memory, Measurement::MemoryLimit)),
        pool: render_usage(instance.usage(Measurement::Pool, Measurement::PoolLimit)),
        pool_waiting: instance.latest(Measurement::PoolWaiting),
        gc_time: instance.latest(Measurement::GcTime),
        threads: instance.latest(Measurement::Threads),
        cpu: instance.latest(Measurement::Cpu),
    }
}

fn render_usage(Usage { values, used, limit }: Usage) -> RuntimeUsage {
    RuntimeUsage { used, limit, values }
}

fn render_version(Version { name, first, last, instance_count }: Version) -> ServiceVersion {
    ServiceVersion { version: name, first_time: Time::new(first), last_time: Time::new(last), instance_count }
}

fn render_workload(Pod { workload, .. }: &Pod) -> ServiceWorkload {
    ServiceWorkload {
        name: workload.name.to_string(),
        namespace: workload.namespace.to_string(),
        kind: workload.kind.name().to_owned(),
        cluster: workload.cluster.to_string(),
    }
}

fn render_chart(chart: Chart) -> RuntimeChart {
    RuntimeChart {
        name: chart.name.to_owned(),
        unit: chart.unit.to_owned(),
        lines: chart.lines.into_iter().map(render_line).collect(),
        limits: chart.limits.into_iter().map(render_line).collect(),
        omitted: chart.omitted,
        q: chart.query,
        q_limit: chart.limit_query,
    }
}

fn render_line(Line { instance, pool, values }: Line) -> RuntimeLine {
    RuntimeLine { instance, pool, values }
}

fn render_advice(advice: &Advice) -> RuntimeAdvice {
    let options = advice.options.iter().map(|(metric, sender)| RuntimeSource {
        metric: (*metric).to_owned(),
        sender: sender.name.to_owned(),
        language: sender.language.to_owned(),
        is_scraped: sender.is_scraped(),
    });
    RuntimeAdvice { chart: advice.chart.to_owned(), options: options.collect() }
}
