//! The groups of the workspace, and which crate may import which.
//!
//! [`CRATES`] is the one table, and `docs/ARCHITECTURE.md` explains it. A new crate begins with a line here.

use super::Finding;
use super::manifest::{Dependency, DependencyKind};
use super::tree::{Member, Tree};
use Group::*;

/// Crates that share a job. A group may use only those before it, and no other service.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Group {
    Base,
    Model,
    Codecs,
    Storage,
    Query,
    Ingest,
    ScaleOut,
    Alerting,
    Web,
    Collector,
    CacheProxy,
    QueueBridge,
    Process,
    Tooling,
}

impl Group {
    /// The folder that holds the group's crates.
    fn folder(self) -> &'static str {
        match self {
            Base => "base",
            Model | Codecs | Collector => "collector",
            Storage => "collector/storage",
            Query => "collector/query",
            Ingest => "collector/ingest",
            ScaleOut => "collector/scale-out",
            Alerting => "collector/alerting",
            Web => "collector/web",
            CacheProxy => "cache-proxy",
            QueueBridge => "queue-bridge",
            Process => "outrigger",
            Tooling => "",
        }
    }

    /// The service that the group belongs to, if it belongs to one.
    fn service(self) -> Option<Group> {
        match self {
            Model | Codecs | Storage | Query | Ingest | ScaleOut | Alerting | Web | Collector => Some(Collector),
            CacheProxy | QueueBridge => Some(self),
            Base | Process | Tooling => None,
        }
    }
}

/// A crate of ours and its group.
pub(super) struct Placement {
    pub(super) name: &'static str,
    pub(super) group: Group,
    /// Without I/O, a crate opens no socket, starts no thread, and reads no clock, random number or environment variable.
    pub(super) has_io: bool,
}

const fn no_io(name: &'static str, group: Group) -> Placement {
    Placement { name, group, has_io: false }
}

const fn with_io(name: &'static str, group: Group) -> Placement {
    Placement { name, group, has_io: true }
}

/// All crates. Each may use only those before it.
pub(super) const CRATES: &[Placement] = &[
    no_io("basics", Base),
    no_io("go-template", Base),
    no_io("wording", Base),
    no_io("yaml", Base),
    no_io("wal", Base),
    with_io("service", Base),
    no_io("model", Model),
    no_io("log-parser", Codecs),
    no_io("codecs", Codecs),
    no_io("mask", Codecs),
    no_io("text-index", Storage),
    no_io("engine", Storage),
    no_io("record-store", Storage),
    no_io("metric-store", Storage),
    no_io("live-series", Storage),
    with_io("clickhouse-store", Storage),
    no_io("search-lang", Query),
    no_io("promql", Query),
    no_io("logql", Query),
    no_io("filter", Query),
    no_io("executor", Query),
    no_io("insights", Query),
    no_io("measurements", Query),
    no_io("infrastructure", Query),
    no_io("runtimes", Query),
    no_io("findings", Query),
    no_io("names", Query),
    no_io("gate", Query),
    with_io("scheduler", Query),
    no_io("ingest-rules", Ingest),
    no_io("pipeline", Ingest),
    with_io("receivers", Ingest),
    with_io("discovery", Ingest),
    with_io("scraper", Ingest),
    with_io("forwarder", Ingest),
    with_io("clickhouse-writer", Ingest),
    with_io("maintenance", Ingest),
    with_io("bucket", ScaleOut),
    with_io("replication", ScaleOut),
    no_io("rules", Alerting),
    with_io("alerts", Alerting),
    with_io("api-types", Web),
    with_io("api-core", Web),
    with_io("grafana-apis", Web),
    with_io("alerting-api", Web),
    with_io("dashboard-api", Web),
    with_io("ingestion-api", Web),
    with_io("incident", Web),
    with_io("mcp", Web),
    with_io("api", Web),
    with_io("sign-in", Web),
    with_io("ui", Web),
    with_io("collector", Collector),
    no_io("resp", CacheProxy),
    no_io("cache-engine", CacheProxy),
    no_io("cache-scripts", CacheProxy),
    with_io("cache-proxy", CacheProxy),
    no_io("queue-engine", QueueBridge),
    with_io("queue-backend", QueueBridge),
    with_io("queue-embedded", QueueBridge),
    with_io("queue-broker", QueueBridge),
    with_io("queue-rabbitmq", QueueBridge),
    with_io("queue-kafka", QueueBridge),
    with_io("queue-bridge", QueueBridge),
    with_io("allocator", Process),
    with_io("outrigger", Process),
    with_io("testkit", Tooling),
    with_io("query-testkit", Tooling),
    with_io("tests", Tooling),
    with_io("bench", Tooling),
    with_io("xtask", Tooling),
];

/// The most lines of a crate in `web/`, without its tests. A feature that would exceed it gets a crate of its own.
const WEB_CRATE_LINES_MAX: usize = 9_000;

/// Crates, the crates that they must never depend on, and why.
type Absence = (&'static [&'static str], &'static [&'static str], &'static str);

/// Dependencies that the order alone would allow, and that are forbidden anyway.
const ABSENCES: &[Absence] = &[
    (&["receivers"], STORES, "records reach a store through `pipeline` only"),
    (APIS, &["wal", "receivers"], "the APIs read stores; the write-ahead log belongs to `pipeline`"),
    (LANGUAGES, STORES, "languages know no store: both know `model::Filter`"),
];
const APIS: &[&str] = &[
    "api-types",
    "api-core",
    "grafana-apis",
    "alerting-api",
    "dashboard-api",
    "ingestion-api",
    "incident",
    "mcp",
    "api",
    "ui",
];
const STORES: &[&str] = &["engine", "record-store", "metric-store", "live-series", "clickhouse-store"];
const LANGUAGES: &[&str] = &["search-lang", "promql", "logql"];

/// Crates that wait on a network, open sockets, or bring time or chance of their own.
const ASYNCHRONOUS: &[&str] = &[
    "async-nats",
    "axum",
    "getrandom",
    "h2",
    "http",
    "http-body",
    "http-body-util",
    "hyper",
    "hyper-util",
    "lapin",
    "mio",
    "rand",
    "rdkafka",
    "redis",
    "reqwest",
    "rustls",
    "socket2",
    "tokio",
    "tokio-rustls",
    "tokio-stream",
    "tokio-util",
    "tonic",
    "tower",
    "tower-http",
    "tower-service",
];

/// Looks a crate of ours up.
pub(super) fn find_placement(name: &str) -> Option<&'static Placement> {
    CRATES.iter().find(|placement| placement.name == name)
}

/// Tells whether a crate must stay free of sockets, threads and clocks.
pub(super) fn is_synchronous(name: &str) -> bool {
    find_placement(name).is_some_and(|placement| !placement.has_io)
}

fn placement_rank(placement: &Placement) -> (Group, Option<usize>) {
    (placement.group, CRATES.iter().position(|other| other.name == placement.name))
}

/// Every member lies in the folder of its group, and the root manifest lists them in the order of [`CRATES`].
pub(super) fn order(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut previous = None;
    for Member { folder, .. } in tree.members() {
        let mut refuse = |why: &str| findings.push(Finding::new("Cargo.toml", format!("`{folder}` {why}")));
        let Some(placement) = find_placement(folder_name(&folder)) else {
            refuse("has no group: give it a line in xtask/src/tidy/groups.rs");
            continue;
        };
        if !folder.starts_with(placement.group.folder()) {
            refuse(&format!("belongs in {}", placement.group.folder()));
        }
        if previous.replace(placement_rank(placement)) > Some(placement_rank(placement)) {
            refuse("is listed too late: follow the order of xtask/src/tidy/groups.rs");
        }
    }
    findings
}

/// No crate of `web/` collects every feature that has a route.
pub(super) fn web_crates_are_small(tree: &Tree) -> Vec<Finding> {
    let files = tree.rust_files();
    let mut findings = Vec::new();
    for member in tree.members().iter().filter(|member| member.folder.starts_with(Web.folder())) {
        let member_files = files.iter().filter(|file| file.crate_name == member.name() && !file.is_test);
        let lines: usize = member_files.map(|file| file.text.lines().count()).sum();
        if lines > WEB_CRATE_LINES_MAX {
            let message =
                format!("{lines} lines, of at most {WEB_CRATE_LINES_MAX}; move a feature into a crate of its own");
            findings.push(Finding::new(member.manifest_path(), message));
        }
    }
    findings
}

/// The last name of a folder's path.
pub(super) fn folder_name(folder: &str) -> &str {
    folder.rsplit('/').next().unwrap_or(folder)
}

/// A dependency between two crates of ours.
struct Edge<'a> {
    member: &'a Member,
    from: &'static Placement,
    to: &'static Placement,
    dependency: Dependency,
}

impl Edge<'_> {
    fn refused(&self, why: &str) -> Finding {
        let message = format!("`{}` must not depend on `{}`: {why}", self.from.name, self.to.name);
        Finding::at(self.member.manifest_path(), self.dependency.line, message)
    }
}

fn edges(members: &[Member]) -> Vec<Edge<'_>> {
    let mut edges = Vec::new();
    for member in members {
        let Some(from) = find_placement(folder_name(&member.folder)) else { continue };
        for dependency in member.manifest.dependencies() {
            if let Some(to) = find_placement(&dependency.name) {
                edges.push(Edge { member, from, to, dependency });
            }
        }
    }
    edges
}

fn refuse(tree: &Tree, verdict: impl Fn(&Edge<'_>) -> Option<String>) -> Vec<Finding> {
    let members = tree.members();
    edges(&members).iter().filter_map(|edge| verdict(edge).map(|why| edge.refused(&why))).collect()
}

/// Product code uses only earlier crates. Tests may also use the rest of their group, and the testkits.
pub(super) fn downward(tree: &Tree) -> Vec<Finding> {
    refuse(tree, |edge| {
        let is_allowed = match edge.dependency.kind {
            DependencyKind::Product => placement_rank(edge.to) < placement_rank(edge.from),
            DependencyKind::Tests => edge.to.group <= edge.from.group || edge.to.name.ends_with("testkit"),
        };
        (!is_allowed).then(|| "it comes later in xtask/src/tidy/groups.rs".to_string())
    })
}

/// A service uses its own crates and the base. The binary uses the services, and the types of the collector's API.
pub(super) fn services(tree: &Tree) -> Vec<Finding> {
    refuse(tree, |edge| {
        let service = edge.to.group.service()?;
        if edge.from.group == Process && ![service.folder(), "api-types"].contains(&edge.to.name) {
            return Some("the binary uses the three services, not the crates inside them".to_string());
        }
        (edge.from.group.service()? != service)
            .then(|| "it belongs to another service; services talk over sockets".to_string())
    })
}

/// What [`ABSENCES`] lists.
pub(super) fn absences(tree: &Tree) -> Vec<Finding> {
    refuse(tree, |edge| {
        let is_product = edge.dependency.kind == DependencyKind::Product;
        let (.., why) = ABSENCES
            .iter()
            .find(|(who, never, _)| is_product && who.contains(&edge.from.name) && never.contains(&edge.to.name))?;
        Some((*why).to_string())
    })
}

/// A crate marked "no I/O" depends on no crate that does I/O, of ours or from outside.
pub(super) fn synchronous(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in tree.members() {
        if !is_synchronous(folder_name(&member.folder)) {
            continue;
        }
        for dependency in member.manifest.dependencies() {
            let has_io = find_placement(&dependency.name).is_some_and(|placement| placement.has_io)
                || ASYNCHRONOUS.contains(&dependency.name.as_str());
            if dependency.kind == DependencyKind::Product && has_io {
                let message = format!(
                    "`{}` must not depend on `{}`: a crate without I/O gets its clock, randomness and storage as arguments",
                    member.name(),
                    dependency.name
                );
                findings.push(Finding::at(member.manifest_path(), dependency.line, message));
            }
        }
    }
    findings
}

/// Tells whether a crate serves only tests, benchmarks or builds.
pub(super) fn is_tooling(name: &str) -> bool {
    CRATES.iter().any(|placement| placement.name == name && placement.group == Group::Tooling)
}
