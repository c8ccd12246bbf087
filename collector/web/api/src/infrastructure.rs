//! `GET /api/v1/infrastructure`: hosts and the workloads of Kubernetes, one of them in detail, and the table of measurements.

pub(crate) mod render;
mod searches;

use crate::limits::{OBJECTS_DEFAULT, OBJECTS_MAX, PLACEMENT_TIME};
use api_core::json::to_range;
use api_core::params::{RangeParams, closed, number};
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::infrastructure::{Infrastructure, InfrastructureDetails, Measurements};
use basics::{ErrorClass, TenantId, Timestamp};
use infrastructure::{Details, Host, Inspection, Metrics, ObjectKind, Services, Target, Workload};
use measurements::Area;
use model::{SeriesError, SeriesOfEnvironment, ServiceNames, TimeRange};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::Operation;
use std::collections::BTreeSet;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ListParams {
    #[serde(flatten)]
    time: RangeParams,
    /// Only the hosts and workloads whose name, service or pod contains this text, in any case.
    #[serde(default)]
    q: String,
    /// Only the workloads of this namespace, and the hosts that run them.
    #[serde(default)]
    namespace: String,
    /// Maximum number of hosts, and of workloads.
    #[schemars(with = "Option<usize>", range(min = 1, max = OBJECTS_MAX), extend("default" = OBJECTS_DEFAULT))]
    limit: Option<String>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DetailsParams {
    #[serde(flatten)]
    time: RangeParams,
    /// The name of a host or node. Give exactly one of `host`, `workload`, `pod` and `service`.
    host: Option<String>,
    /// The name of a workload.
    workload: Option<String>,
    /// The name of a pod.
    pod: Option<String>,
    /// The name of a service, for its pods in all workloads.
    service: Option<String>,
    /// The namespace of the workload or pod. By default any.
    #[serde(default)]
    namespace: String,
    /// The kind of the workload, such as `Deployment`. By default any.
    #[serde(default)]
    kind: String,
    /// By default any.
    #[serde(default)]
    cluster: String,
    /// Maximum number of pods.
    #[schemars(with = "Option<usize>", range(min = 1, max = OBJECTS_MAX), extend("default" = OBJECTS_DEFAULT))]
    limit: Option<String>,
}

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NoParams {}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/infrastructure", "Hosts and Kubernetes workloads, the worst first")
        .named("analysis", "list_infrastructure")
        .description("Figures are those at the end of the range. Restarts are counted within the range.")
        .json::<Infrastructure>(200, "The hosts and the workloads.");
    add_query(routes, operation, "infrastructure", list);

    let operation =
        Operation::get("/api/v1/infrastructure/details", "One host, workload or pod, or the pods of a service")
            .named("analysis", "get_infrastructure")
            .description("Has the PromQL of its charts, and the searches for its events, log records and spans.")
            .json::<InfrastructureDetails>(200, "Its figures and its pods.")
            .errors(&[404]);
    add_query(routes, operation, "infrastructure details", details);

    let operation =
        Operation::get("/api/v1/infrastructure/measurements", "The metrics that hosts and workloads are read from")
            .named("analysis", "list_measurements")
            .json::<Measurements>(200, "The table of measurements.");
    add_query(routes, operation, "infrastructure measurements", measurements);
}

fn measurements(ctx: &QueryContext<'_>, _: NoParams) -> Result<BufferedResponse, ApiError> {
    ctx.json(&Measurements {
        measurements: Area::Infrastructure.measurements().into_iter().map(render::measurement).collect(),
    })
}

fn list(ctx: &QueryContext<'_>, params: ListParams) -> Result<BufferedResponse, ApiError> {
    let range = read_range(ctx, &params.time)?;
    let limit = number("limit", params.limit.as_deref(), 1..=OBJECTS_MAX, OBJECTS_DEFAULT)?;
    let services = find_services(ctx, range);
    let (inventory, as_of) = inspect(ctx, range, None, &|inspection| inspection.inventory(range, &services))?;
    let text = params.q.trim().to_lowercase();
    let in_namespace = inventory
        .workloads
        .iter()
        .filter(|workload| params.namespace.is_empty() || *workload.id.namespace == *params.namespace);
    let nodes: BTreeSet<&str> =
        in_namespace.clone().flat_map(|workload| &workload.pods).map(|pod| &*pod.node).collect();
    let workloads: Vec<&Workload> = in_namespace.filter(|workload| workload_has(workload, &text)).collect();
    let hosts = inventory.hosts.iter().filter(|host| params.namespace.is_empty() || nodes.contains(&*host.id.name));
    let hosts: Vec<&Host> = hosts.filter(|host| host_has(host, &text)).collect();
    let namespaces: BTreeSet<&str> = inventory.workloads.iter().map(|workload| &*workload.id.namespace).collect();
    ctx.json(&Infrastructure {
        hosts: hosts.iter().copied().take(limit).map(render::host).collect(),
        host_count: hosts.len(),
        workloads: workloads.iter().copied().take(limit).map(render::workload).collect(),
        workload_count: workloads.len(),
        pod_count: workloads.iter().map(|workload| workload.pods.len()).sum(),
        namespaces: namespaces.into_iter().filter(|name| !name.is_empty()).map(str::to_owned).collect(),
        unmeasured: inventory.missing.iter().copied().map(render::measurement).collect(),
        as_of: as_of.map(Time::new),
        range: to_range(range),
        effort: ctx.effort(0, None, None),
    })
}

fn details(ctx: &QueryContext<'_>, params: DetailsParams) -> Result<BufferedResponse, ApiError> {
    let range = read_range(ctx, &params.time)?;
    let limit = number("limit", params.limit.as_deref(), 1..=OBJECTS_MAX, OBJECTS_DEFAULT)?;
    let target = params.target()?;
    let services = find_services(ctx, range);
    let (details, as_of) =
        inspect(ctx, range, params.host.as_deref(), &|inspection| inspection.details(target, range, &services))?;
    let unknown = match target {
        Target::Host { name, .. } if details.host.is_none() => Some(("host", name)),
        Target::Workload { name, .. } if details.workload.is_none() => Some(("workload", name)),
        Target::Pod { name, .. } if details.pods.is_empty() => Some(("pod", name)),
        Target::Host { .. } | Target::Workload { .. } | Target::Pod { .. } | Target::Service(_) => None,
    };
    if let Some((noun, name)) = unknown {
        let message = wording::query::object_without_metrics(noun, name);
        return Err(ApiError::new(ErrorClass::NotFound, message));
    }
    check_unambiguous(target, &details)?;
    let searches = searches::for_target(target, &details);
    let pods = details.pods.iter().take(limit);
    ctx.json(&InfrastructureDetails {
        host: details.host.as_ref().map(render::host),
        workload: details.workload.as_ref().map(render::workload),
        pods: pods.map(|pod| render::pod(pod, &services)).collect(),
        pod_count: details.pods.len(),
        disks: details.disks.iter().map(render::disk).collect(),
        charts: details.charts.iter().map(render::chart).collect(),
        q_events: searches.events,
        q_logs: searches.logs,
        q_spans: searches.spans,
        unmeasured: details.missing.iter().copied().map(render::measurement).collect(),
        as_of: as_of.map(Time::new),
        range: to_range(range),
        effort: ctx.effort(0, None, None),
    })
}

/// Refuses the name of a workload or pod that several namespaces have, since their pods would be mixed.
fn check_unambiguous(target: Target<'_>, details: &Details) -> Result<(), ApiError> {
    let (Target::Workload { name, .. } | Target::Pod { name, .. }) = target else { return Ok(()) };
    let namespaces: BTreeSet<&str> = details.pods.iter().map(|pod| &*pod.id.namespace).collect();
    if namespaces.len() <= 1 {
        return Ok(());
    }
    let namespaces = Vec::from_iter(namespaces).join(", ");
    Err(ApiError::parameter("namespace", format!("{name:?} is in several namespaces; name one of {namespaces}")))
}

impl DetailsParams {
    fn target(&self) -> Result<Target<'_>, ApiError> {
        let DetailsParams { namespace, cluster, .. } = self;
        match (&self.host, &self.workload, &self.pod, &self.service) {
            (Some(name), None, None, None) => Ok(Target::Host { cluster, name }),
            (None, Some(name), None, None) => {
                Ok(Target::Workload { cluster, namespace, kind: parse_kind(&self.kind)?, name })
            }
            (None, None, Some(name), None) => Ok(Target::Pod { cluster, namespace, name }),
            (None, None, None, Some(name)) => Ok(Target::Service(name)),
            _ => Err(ApiError::parameter("host", "give exactly one of host, workload, pod and service")),
        }
    }
}

/// An empty text stands for any kind.
pub(crate) fn parse_kind(text: &str) -> Result<Option<ObjectKind>, ApiError> {
    let kind = ObjectKind::ALL.into_iter().find(|kind| kind.name().eq_ignore_ascii_case(text));
    if kind.is_none() && !text.is_empty() {
        let message = "kind must be Deployment, StatefulSet, DaemonSet, CronJob, Job or Pod";
        return Err(ApiError::parameter("kind", message));
    }
    Ok(kind)
}

/// The range up to the present. Nothing has been measured after that.
pub(crate) fn read_range(ctx: &QueryContext<'_>, time: &RangeParams) -> Result<TimeRange, ApiError> {
    let present = ctx.state.present(time.tz.as_deref())?;
    let range = closed(time.range(present)?, time.end.is_some(), present.now);
    ctx.is_about(range);
    let end = range.end.min(present.now);
    Ok(TimeRange { start: range.start.min(end), end })
}

/// Inspects the end of a range in the caller's environment. See [`Inspection::latest`] for the returned time.
pub(crate) fn inspect<T>(
    ctx: &QueryContext<'_>,
    range: TimeRange,
    host: Option<&str>,
    work: &dyn Fn(&Inspection<'_>) -> Result<T, SeriesError>,
) -> Result<(T, Option<Timestamp>), ApiError> {
    let series = ctx.state.metrics.history.snapshot(ctx.tenant.unwrap_or(TenantId::UNKNOWN));
    let source =
        SeriesOfEnvironment { source: &series, environment: ctx.state.environment.as_ref(), has_unlabelled: true };
    let watch = ctx.guard.for_series();
    let metrics = Metrics { source: &source, watch: &watch, is_remote: ctx.snapshot().has_external() };
    let result =
        Inspection::latest(metrics, range, host).and_then(|(inspection, as_of)| Ok((work(&inspection)?, as_of)));
    result.map_err(series_error)
}

pub(crate) fn series_error(error: SeriesError) -> ApiError {
    match error {
        SeriesError::Stopped(reason) => {
            ApiError::new(ErrorClass::Overloaded, format!("{reason}; try a shorter time range"))
        }
        SeriesError::Damaged(reason) => ApiError::new(ErrorClass::Corrupt, reason),
    }
}

pub(crate) fn find_services(ctx: &QueryContext<'_>, range: TimeRange) -> Services {
    let recent = TimeRange { start: range.end.saturating_sub(PLACEMENT_TIME), ..range };
    let mut streams = Vec::new();
    for snapshot in ctx.state.snapshots(ctx.tenant) {
        insights::for_each_stream(&snapshot, recent, ctx.guard, &mut |stream| streams.push(stream.clone()));
    }
    let mut names = ServiceNames::default();
    for stream in &streams {
        names.add(&stream.service_id());
    }
    let mut services = Services::default();
    for stream in &streams {
        services.add(stream, &names);
    }
    services
}

/// `text` is in lower case.
fn workload_has(workload: &Workload, text: &str) -> bool {
    let pods = workload.pods.iter().map(|pod| &pod.id.name);
    text.is_empty()
        || [&workload.id.name]
            .into_iter()
            .chain(&workload.service)
            .chain(pods)
            .any(|name| name.to_lowercase().contains(text))
}

fn host_has(host: &Host, text: &str) -> bool {
    text.is_empty() || [&host.id.name].into_iter().chain(&host.services).any(|name| name.to_lowercase().contains(text))
}
