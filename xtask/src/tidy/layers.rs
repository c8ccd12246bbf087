//! The layers of the workspace, and which crate may import which.
//!
//! [`CRATES`] is the one table; `docs/ARCHITECTURE.md` draws it for people. A crate that is not in it is refused,
//! so a new crate begins with a line here.

use super::Finding;
use super::manifest::{Dependency, DependencyKind};
use super::tree::{Member, Tree};

/// The part of the product that a crate belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    /// Shared by all services.
    Base,
    Collector,
    CacheProxy,
    QueueBridge,
    /// The binary, which starts every service.
    Process,
    /// Not part of the product: tests, benchmarks, tools.
    Tooling,
}

/// A crate of ours and its layer.
pub(super) struct Placement {
    pub(super) name: &'static str,
    pub(super) layer: u8,
    pub(super) owner: Owner,
}

const fn placed(name: &'static str, layer: u8, owner: Owner) -> Placement {
    Placement { name, layer, owner }
}

/// The layer of tests, benchmarks and tools. Only tests may depend on it.
pub(super) const TOOLING: u8 = 8;

/// All crates, from the lowest layer up.
pub(super) const CRATES: &[Placement] = &[
    placed("basics", 0, Owner::Base),
    placed("model", 1, Owner::Collector),
    placed("text-index", 1, Owner::Collector),
    placed("wal", 1, Owner::Base),
    placed("resp", 1, Owner::CacheProxy),
    placed("service", 1, Owner::Base),
    placed("engine", 2, Owner::Collector),
    placed("codecs", 2, Owner::Collector),
    placed("search-lang", 2, Owner::Collector),
    placed("promql", 2, Owner::Collector),
    placed("logql", 2, Owner::Collector),
    placed("cache-engine", 2, Owner::CacheProxy),
    placed("cache-scripts", 2, Owner::CacheProxy),
    placed("queue-engine", 2, Owner::QueueBridge),
    placed("record-store", 3, Owner::Collector),
    placed("metric-store", 3, Owner::Collector),
    placed("live-series", 3, Owner::Collector),
    placed("pipeline", 4, Owner::Collector),
    placed("filter", 4, Owner::Collector),
    placed("executor", 4, Owner::Collector),
    placed("insights", 4, Owner::Collector),
    placed("rules", 4, Owner::Collector),
    placed("bucket", 5, Owner::Collector),
    placed("replication", 5, Owner::Collector),
    placed("receivers", 5, Owner::Collector),
    placed("forwarder", 5, Owner::Collector),
    placed("sign-in", 5, Owner::Collector),
    placed("mcp", 5, Owner::Collector),
    placed("api", 5, Owner::Collector),
    placed("ui", 5, Owner::Collector),
    placed("allocator", 6, Owner::Process),
    placed("collector", 6, Owner::Collector),
    placed("cache-proxy", 6, Owner::CacheProxy),
    placed("queue-bridge", 6, Owner::QueueBridge),
    placed("outrigger", 7, Owner::Process),
    placed("testkit", TOOLING, Owner::Tooling),
    placed("tests", TOOLING, Owner::Tooling),
    placed("bench", TOOLING, Owner::Tooling),
    placed("xtask", TOOLING, Owner::Tooling),
];

/// The only dependencies within a layer: the query engine is a chain of three crates, drop rules use its filters,
/// replication uses the bucket's client, and the API serves its tools by MCP.
const WITHIN_A_LAYER: &[(&str, &str)] = &[
    ("executor", "filter"),
    ("insights", "executor"),
    ("pipeline", "filter"),
    ("replication", "bucket"),
    ("api", "mcp"),
];

/// Crates, the crates that they must never depend on, and why.
type Absence = (&'static [&'static str], &'static [&'static str], &'static str);

/// Dependencies that the layers alone would allow, and that are forbidden anyway.
const ABSENCES: &[Absence] = &[
    (&["receivers"], STORES, "records reach a store through `ingest` only"),
    (&["api", "ui"], &["wal"], "answers come from stores; the write-ahead log belongs to `ingest`"),
    (STORES, LANGUAGES, "stores know no language: both know `model::Filter`"),
    (LANGUAGES, STORES, "languages know no store: both know `model::Filter`"),
    (
        &[
            "engine",
            "codecs",
            "search-lang",
            "promql",
            "logql",
            "record-store",
            "metric-store",
            "live-series",
            "pipeline",
            "filter",
            "executor",
            "insights",
            "rules",
        ],
        &["service"],
        "layers 2 to 4 are plain Rust; `service` is for waiting on the network",
    ),
    (
        &["cache-engine", "cache-scripts", "queue-engine"],
        &["service"],
        "layers 2 to 4 are plain Rust; `service` is for waiting on the network",
    ),
    (
        &["outrigger"],
        &[
            "model",
            "text-index",
            "wal",
            "resp",
            "engine",
            "codecs",
            "search-lang",
            "promql",
            "logql",
            "cache-engine",
            "cache-scripts",
            "queue-engine",
            "record-store",
            "metric-store",
            "live-series",
            "pipeline",
            "filter",
            "executor",
            "insights",
            "rules",
            "receivers",
            "forwarder",
            "sign-in",
            "mcp",
            "api",
            "ui",
        ],
        "the binary uses the three services, not the crates inside them",
    ),
];
const STORES: &[&str] = &["engine", "record-store", "metric-store", "live-series"];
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
pub(super) fn placement_of(name: &str) -> Option<&'static Placement> {
    CRATES.iter().find(|placement| placement.name == name)
}

/// Tells whether a crate must stay free of sockets, threads and clocks.
pub(super) fn is_synchronous(name: &str) -> bool {
    placement_of(name).is_some_and(|placement| placement.layer <= 4 && placement.name != "service")
}

/// Every member has a layer, and the root manifest lists them from the lowest up.
pub(super) fn order(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    let mut highest = 0;
    for member in tree.members() {
        let Some(placement) = placement_of(folder_name(&member.folder)) else {
            let message = format!("`{}` has no layer: give it a line in xtask/src/tidy/layers.rs", member.folder);
            findings.push(Finding::of("Cargo.toml", message));
            continue;
        };
        if placement.layer < highest {
            let message =
                format!("`{}` is in layer {} and listed below layer {highest}", member.folder, placement.layer);
            findings.push(Finding::of("Cargo.toml", message));
        }
        highest = highest.max(placement.layer);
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
        let Some(from) = placement_of(folder_name(&member.folder)) else { continue };
        for dependency in member.manifest.dependencies() {
            if let Some(to) = placement_of(&dependency.name) {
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

/// Product code depends only on lower layers; tests may also use their own layer and `testkit`.
pub(super) fn downward(tree: &Tree) -> Vec<Finding> {
    refuse(tree, |edge| {
        if edge.from.owner == Owner::Tooling || WITHIN_A_LAYER.contains(&(edge.from.name, edge.to.name)) {
            return None;
        }
        let (from, to) = (edge.from.layer, edge.to.layer);
        match edge.dependency.kind {
            DependencyKind::Product if edge.to.owner == Owner::Tooling => {
                Some("test and tool crates are for tests only".to_string())
            }
            DependencyKind::Product if to >= from => {
                Some(format!("layer {from} may depend on lower layers, not on {to}"))
            }
            DependencyKind::Tests if to > from && edge.to.name != "testkit" => {
                Some(format!("tests of layer {from} use `testkit` and layers up to {from}, not {to}"))
            }
            DependencyKind::Product | DependencyKind::Tests => None,
        }
    })
}

/// A service uses its own crates and the base.
pub(super) fn services(tree: &Tree) -> Vec<Finding> {
    refuse(tree, |edge| {
        let is_open = |owner| matches!(owner, Owner::Base | Owner::Tooling | Owner::Process);
        let meets = is_open(edge.to.owner) || edge.from.owner == edge.to.owner;
        let from_may = matches!(edge.from.owner, Owner::Process | Owner::Tooling);
        (!meets && !from_may).then(|| "it belongs to another service; services talk over sockets".to_string())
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

/// Layers 0 to 4 but `service` name no crate for networking, async or random numbers.
pub(super) fn synchronous(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in tree.members() {
        if !is_synchronous(folder_name(&member.folder)) {
            continue;
        }
        for dependency in member.manifest.dependencies() {
            if dependency.kind == DependencyKind::Product && ASYNCHRONOUS.contains(&dependency.name.as_str()) {
                let message = format!(
                    "`{}` must not depend on `{}`: layers 0 to 4 are handed their clock, randomness and storage",
                    member.name(),
                    dependency.name
                );
                findings.push(Finding::at(member.manifest_path(), dependency.line, message));
            }
        }
    }
    findings
}
