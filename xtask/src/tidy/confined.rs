//! Confines each large outside crate to the few crates that need it.
//!
//! A library can then be replaced in one place. The rule applies to product code only.

use super::Finding;
use super::groups::{Group, find_placement, folder_name};
use super::manifest::DependencyKind;
use super::tree::Tree;

/// The crates that may depend on an outside crate.
enum AllowedIn {
    /// These crates.
    Crates(&'static [&'static str]),
    /// These crates, and every crate that does I/O.
    WithIoAnd(&'static [&'static str]),
}

/// Outside crates by the prefix of their name, and where each is allowed.
const CONFINED: &[(&str, AllowedIn)] = &[
    ("tantivy", AllowedIn::Crates(&["names"])),
    ("reqwest", AllowedIn::Crates(&["service"])),
    ("kube", AllowedIn::Crates(&["discovery"])),
    ("k8s-openapi", AllowedIn::Crates(&["discovery"])),
    ("hickory", AllowedIn::Crates(&["discovery"])),
    ("rmcp", AllowedIn::Crates(&["mcp"])),
    ("parquet", AllowedIn::Crates(&["engine"])),
    ("arrow", AllowedIn::Crates(&["engine", "record-store", "filter", "executor", "insights"])),
    ("mlua", AllowedIn::Crates(&["cache-scripts"])),
    ("redis", AllowedIn::Crates(&["cache-proxy"])),
    ("lapin", AllowedIn::Crates(&["queue-rabbitmq"])),
    ("rdkafka", AllowedIn::Crates(&["queue-kafka"])),
    (
        "axum",
        AllowedIn::Crates(&[
            "service",
            "receivers",
            "api-core",
            "grafana-apis",
            "alerting-api",
            "dashboard-api",
            "ingestion-api",
            "mcp",
            "api",
            "ui",
            "cache-proxy",
            "queue-bridge",
        ]),
    ),
    ("tonic", AllowedIn::Crates(&["service", "receivers", "api", "cache-proxy", "queue-bridge"])),
    ("hyper", AllowedIn::WithIoAnd(&[])),
    ("rustls", AllowedIn::WithIoAnd(&[])),
    ("serde", AllowedIn::WithIoAnd(&["codecs", "wording"])),
    ("schemars", AllowedIn::WithIoAnd(&["wording"])),
    ("anyhow", AllowedIn::Crates(&["outrigger"])),
    ("clap", AllowedIn::Crates(&["outrigger", "bench", "xtask"])),
];

/// Refuses a confined crate anywhere else.
pub(super) fn in_their_places(tree: &Tree) -> Vec<Finding> {
    let mut findings = Vec::new();
    for member in tree.members() {
        let Some(placement) = find_placement(folder_name(&member.folder)) else { continue };
        if placement.group == Group::Tooling {
            continue;
        }
        for dependency in member.manifest.dependencies() {
            let Some((prefix, allowed)) = CONFINED.iter().find(|(prefix, _)| is_named(&dependency.name, prefix)) else {
                continue;
            };
            let is_allowed = match allowed {
                AllowedIn::Crates(crates) => crates.contains(&placement.name),
                AllowedIn::WithIoAnd(crates) => crates.contains(&placement.name) || placement.has_io,
            };
            if dependency.kind == DependencyKind::Product && !is_allowed {
                let message = format!(
                    "`{}` must not depend on `{}`: {prefix} is confined to other crates",
                    placement.name, dependency.name
                );
                findings.push(Finding::at(member.manifest_path(), dependency.line, message));
            }
        }
    }
    findings
}

/// `arrow` names `arrow` and `arrow-array`, not `arrowhead`.
fn is_named(dependency: &str, prefix: &str) -> bool {
    dependency
        .strip_prefix(prefix)
        .is_some_and(|rest| rest.is_empty() || rest.starts_with('-') || rest.starts_with('_'))
}
