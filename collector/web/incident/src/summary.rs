//! The summary of an incident file: its range, its contents, and what was masked.

use crate::limits::INCIDENT_VIEW_BYTES_MAX;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The metadata of an incident file.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct IncidentSummary {
    /// The description given when the file was saved.
    pub about: String,
    /// The start of the range, in RFC 3339.
    pub start: String,
    /// The end of the range, exclusive.
    pub end: String,
    /// The path and query of the page to open.
    pub view: String,
    /// The version of Outrigger that wrote it.
    pub written_by: String,
    /// Log records, including marks.
    pub logs: u64,
    /// Spans, including those that complete the traces at both ends.
    pub spans: u64,
    /// Metric series.
    pub series: u64,
    /// Metric samples.
    pub samples: u64,
    /// The alerts that fired in the range, earliest first.
    pub alerts: Vec<FiredAlert>,
    /// The masking rules that were applied.
    pub masked: Vec<MaskedCount>,
    /// What the file does not hold, one phrase each.
    pub lacks: Vec<String>,
}

/// A period during which an alert fired.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FiredAlert {
    /// Its labels; `alertname` is the name of its rule.
    pub labels: BTreeMap<String, String>,
    /// The first evaluation in the file at which it fired.
    pub since: String,
    /// When it was resolved; null if the file does not say.
    pub until: Option<String>,
}

/// How often a masking rule matched.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct MaskedCount {
    /// `preset`, `field`, or `values` for the values of those fields in other places.
    pub kind: String,
    /// The name of the preset or field; empty for `values`.
    pub name: String,
    /// The number of values masked in logs, spans and metrics.
    pub count: u64,
}

/// Whether a text is an address within the web UI, and safe to print.
pub(crate) fn is_view(view: &str) -> bool {
    // A browser resolves `..`, also as `%2e%2e` or after a backslash.
    let path = view.split(['?', '#']).next().unwrap_or_default().to_ascii_lowercase().replace("%2e", ".");
    view.starts_with("/ui/")
        && !path.split(['/', '\\']).any(|segment| segment == "..")
        && view.len() <= INCIDENT_VIEW_BYTES_MAX
        && view.bytes().all(|byte| byte.is_ascii_graphic())
}
