//! `outrigger infrastructure`: lists hosts and Kubernetes workloads, or shows one of them with its pods.

use crate::client::api::decode;
use crate::client::connection::ConnectionArgs;
use crate::client::queries::get;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::response::{JsonArgs, print};
use crate::output::table::Table;
use crate::output::times::second;
use crate::terminal::text::escaped;
use crate::terminal::{columns, note};
use api_types::infrastructure::{
    Disk, Host, Infrastructure, InfrastructureDetails, Measurement, Pod, Problem, ResourceUsage, Workload,
};
use service::json::Time;

/// Stands for a figure that is not measured.
const UNKNOWN: &str = "-";

/// The options of `outrigger infrastructure`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("object").args(["find", "host", "workload", "pod", "service"]))]
pub(crate) struct InfrastructureArgs {
    /// List only the hosts and workloads whose name, service or pod contains this text
    find: Option<String>,
    /// Show this host or node, with its disks and pods
    #[arg(long)]
    host: Option<String>,
    /// Show this workload, with its pods
    #[arg(long)]
    workload: Option<String>,
    /// Show this pod, with its containers
    #[arg(long)]
    pod: Option<String>,
    /// Show the pods of this service
    #[arg(long)]
    service: Option<String>,
    /// Look only in this namespace
    #[arg(long)]
    namespace: Option<String>,
    #[command(flatten)]
    times: TimesArgs,
    /// Maximum number of rows in each table, up to 1000
    #[arg(short = 'n', long, default_value_t = 20)]
    limit: usize,
    #[command(flatten)]
    output: JsonArgs,
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger infrastructure`
pub(crate) async fn run(args: InfrastructureArgs) -> Result<(), Failure> {
    let connection = args.connection.resolve();
    let mut parameters = args.times.parameters();
    parameters.push(("limit", args.limit.to_string()));
    parameters.extend(args.namespace.map(|namespace| ("namespace", namespace)));
    let objects = [("host", args.host), ("workload", args.workload), ("pod", args.pod), ("service", args.service)];
    if let Some((kind, name)) = objects.into_iter().find_map(|(kind, name)| Some((kind, name?))) {
        parameters.push((kind, name));
        let json = get(&connection, "/api/v1/infrastructure/details", &parameters, "").await?;
        let details: InfrastructureDetails = decode(&json)?;
        print(&json, args.output.json, |_| format_details(&details, kind == "pod"))?;
        note_age(details.as_of);
        if details.pod_count > details.pods.len() {
            note(&format!("showing {} of {} pods; raise --limit to see more", details.pods.len(), details.pod_count));
        } else if kind == "service" && details.pods.is_empty() {
            let list = FollowUp::new("infrastructure").in_same_range();
            note(&format!("no pods of this service in this time range; `{list}` lists all workloads"));
            return Ok(());
        }
        note_missing(&details.unmeasured);
        return Ok(());
    }
    let is_narrowed = args.find.is_some() || parameters.iter().any(|(name, _)| *name == "namespace");
    parameters.extend(args.find.map(|text| ("q", text)));
    let json = get(&connection, "/api/v1/infrastructure", &parameters, "").await?;
    let list: Infrastructure = decode(&json)?;
    print(&json, args.output.json, |_| join([host_table(&list.hosts), workload_table(&list.workloads)]))?;
    note_age(list.as_of);
    if list.host_count + list.workload_count == 0 {
        note(if is_narrowed {
            "no host or workload matches"
        } else {
            "no metrics of hosts or of Kubernetes; send those of the OpenTelemetry Collector's host_metrics, kubelet_stats \
             and k8s_cluster, or scrape node_exporter, cAdvisor and kube-state-metrics"
        });
        return Ok(());
    }
    if list.host_count > list.hosts.len() || list.workload_count > list.workloads.len() {
        note(&format!(
            "there are {} hosts and {} workloads; raise --limit to see more",
            list.host_count, list.workload_count
        ));
    }
    // Hosts outside Kubernetes have no workloads to measure.
    let is_shown = |measurement: &Measurement| {
        list.workload_count > 0 || measurement.name.starts_with("host_") || measurement.name.starts_with("disk_")
    };
    note_missing(&list.unmeasured.iter().filter(|measurement| is_shown(measurement)).cloned().collect::<Vec<_>>());
    Ok(())
}

fn note_age(as_of: Option<Time>) {
    if let Some(time) = as_of {
        note(&format!("no metrics since {}; these are the last figures", second(time)));
    }
}

/// Names the metric behind each empty column, in both vocabularies.
fn note_missing(missing: &[Measurement]) {
    for measurement in missing {
        let firsts = ["opentelemetry", "prometheus"]
            .into_iter()
            .filter_map(|vocabulary| measurement.sources.iter().find(|source| source.vocabulary == vocabulary));
        let ways: Vec<String> = firsts
            .map(|source| match &*source.option {
                "" => format!("{} from {}", source.metric, source.sender),
                option => format!("{} from {} (with {option})", source.metric, source.sender),
            })
            .collect();
        note(&format!("{} is not measured; send {}", measurement.name.replace('_', " "), ways.join(", or ")));
    }
}

/// Puts an empty line between the sections that have text.
fn join(sections: impl IntoIterator<Item = String>) -> String {
    let sections = sections.into_iter().filter(|section| !section.is_empty());
    sections.map(|section| format!("{}\n", section.trim_end())).collect::<Vec<_>>().join("\n")
}

fn host_table(hosts: &[Host]) -> String {
    if hosts.is_empty() {
        return String::new();
    }
    let rows = hosts.iter().map(|host| {
        let calm = match host.is_ready {
            Some(false) => "not ready",
            _ if host.is_silent => "no metrics",
            _ => "",
        };
        [
            host.name.clone(),
            percent(host.cpu_ratio),
            percent(host.memory_ratio),
            percent(host.disk.as_ref().map(|disk| disk.used_ratio)),
            host.disk.as_ref().map(|disk| disk.name.clone()).unwrap_or_default(),
            host.pod_count.to_string(),
            worst(&host.problems).unwrap_or(calm).to_owned(),
            host.services.join(", "),
        ]
    });
    let header = ["host", "cpu", "memory", "disk", "mount", "pods", "fault", "services"];
    Table::new(rows).header(header).align_right([1, 2, 3, 5]).fit(columns()).to_string()
}

fn workload_table(workloads: &[Workload]) -> String {
    if workloads.is_empty() {
        return String::new();
    }
    let rows = workloads.iter().map(|workload| {
        let ready = match (workload.ready, workload.desired) {
            (Some(ready), Some(desired)) => format!("{ready}/{desired}"),
            _ => UNKNOWN.to_owned(),
        };
        [
            workload.namespace.clone(),
            workload.name.clone(),
            ready,
            restarts(workload.restarts, &workload.restart_reason),
            cpu(&workload.cpu),
            memory(&workload.memory),
            worst(&workload.problems).unwrap_or_default().to_owned(),
        ]
    });
    let header = ["namespace", "workload", "ready", "restarts", "cpu", "memory", "fault"];
    Table::new(rows).header(header).align_right([2]).fit(columns()).to_string()
}

fn pod_table(pods: &[Pod]) -> String {
    if pods.is_empty() {
        return String::new();
    }
    let rows = pods.iter().map(|pod| {
        let state =
            if pod.waiting_reason.is_empty() { pod.state.replace('_', " ") } else { pod.waiting_reason.clone() };
        [
            pod.name.clone(),
            state,
            restarts(pod.restarts, &pod.restart_reason),
            cpu(&pod.cpu),
            memory(&pod.memory),
            pod.node.clone(),
        ]
    });
    Table::new(rows).header(["pod", "state", "restarts", "cpu", "memory", "node"]).fit(columns()).to_string()
}

fn container_table(pod: &Pod) -> String {
    let rows = pod.containers.iter().map(|container| {
        let state = match container.is_ready {
            _ if !container.waiting_reason.is_empty() => &container.waiting_reason,
            Some(true) => "ready",
            Some(false) => "not ready",
            None => UNKNOWN,
        };
        let last = container.restarts.last().map(|restart| format!("{} {}", second(restart.time), restart.reason));
        [
            container.name.clone(),
            state.to_owned(),
            cpu(&container.cpu),
            memory(&container.memory),
            last.unwrap_or_default(),
        ]
    });
    Table::new(rows).header(["container", "state", "cpu", "memory", "last restart"]).fit(columns()).to_string()
}

fn disk_table(disks: &[Disk], noun: &str) -> String {
    if disks.is_empty() {
        return String::new();
    }
    let rows = disks.iter().map(|disk| [disk.name.clone(), percent(Some(disk.used_ratio)), percent(disk.inodes_ratio)]);
    Table::new(rows).header([noun, "used", "inodes"]).align_right([1, 2]).fit(columns()).to_string()
}

fn format_details(details: &InfrastructureDetails, has_containers: bool) -> String {
    if details.pods.is_empty() && details.host.is_none() && details.workload.is_none() {
        return String::new();
    }
    let faults = details
        .host
        .iter()
        .map(|host| &host.problems)
        .chain(details.workload.iter().map(|workload| &workload.problems));
    let faults = faults.flatten().map(|problem| {
        format!(
            "{}: {}, since {}\n",
            escaped(&problem.facts.object_name),
            escaped(&problem.title),
            second(problem.since)
        )
    });
    let containers = details.pods.first().filter(|pod| has_containers && !pod.containers.is_empty());
    let searches = [("logs", &details.q_events), ("logs", &details.q_logs), ("traces", &details.q_spans)];
    join([
        faults.collect(),
        host_table(details.host.as_slice()),
        workload_table(details.workload.as_slice()),
        pod_table(&details.pods),
        containers.map(container_table).unwrap_or_default(),
        disk_table(&details.disks, if details.workload.is_some() { "volume" } else { "mount" }),
        searches
            .map(|(command, query)| format!("{}\n", FollowUp::new(command).in_same_range().argument(query)))
            .concat(),
    ])
}

fn worst(problems: &[Problem]) -> Option<&str> {
    problems.first().map(|problem| &*problem.title)
}

fn restarts(count: Option<u64>, reason: &str) -> String {
    count.map_or_else(|| UNKNOWN.to_owned(), |count| format!("{count} {reason}").trim_end().to_owned())
}

fn percent(share: Option<f64>) -> String {
    share.map_or_else(|| UNKNOWN.to_owned(), |share| format!("{:.0}%", (share * 100.0).floor()))
}

fn cpu(usage: &ResourceUsage) -> String {
    with_share(usage.used.map(|cores| format!("{:.0}m", cores * 1_000.0)), usage)
}

fn memory(usage: &ResourceUsage) -> String {
    with_share(usage.used.map(|bytes| format!("{:.0}Mi", bytes / 1_048_576.0)), usage)
}

/// An amount in the units of `kubectl top`, with the highest share of a limit that a container uses.
fn with_share(amount: Option<String>, usage: &ResourceUsage) -> String {
    match amount {
        Some(amount) if usage.highest_ratio.is_some() => format!("{amount} ({})", percent(usage.highest_ratio)),
        Some(amount) => amount,
        None => UNKNOWN.to_owned(),
    }
}
