//! The responses of the routes, which the command line reads too.

#![expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]

use crate::dashboard::Dashboard;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use wording::Wording;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DashboardList {
    /// Sorted by name.
    pub dashboards: Vec<DashboardSummary>,
    /// Errors in provisioned files, and other reasons why a dashboard is missing or outdated.
    pub problems: Vec<String>,
    /// The same in each language.
    #[serde(default)]
    pub problem_wordings: Vec<Wording>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DashboardSummary {
    pub name: String,
    pub since: String,
    pub environment: String,
    /// The number of its panels.
    pub panels: usize,
    /// Changes whenever the dashboard does.
    pub revision: String,
    /// The file that provisions it, which makes it read-only; `null` if it was saved through the API.
    pub file: Option<String>,
    /// Who changed it last; empty if it is provisioned, or where callers have no credentials.
    pub changed_by: String,
    /// `null` if it is provisioned.
    pub changed_at: Option<Time>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownDashboard {
    pub dashboard: Dashboard,
    /// Send it with a change, which is refused if the dashboard has changed meanwhile.
    pub revision: String,
    /// The file that provisions it, which makes it read-only; `null` if it was saved through the API.
    pub file: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AppliedDashboard {
    pub name: String,
    pub revision: String,
    pub outcome: ApplyOutcome,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ApplyOutcome {
    Created,
    Replaced,
    Unchanged,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct DashboardExport {
    /// The content of the file: YAML, or Grafana's JSON.
    pub text: String,
    /// What Grafana cannot show, or shows differently.
    pub notes: Vec<PanelNote>,
}

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PanelNote {
    /// The title of the panel.
    pub panel: String,
    /// If false, the export has a text with this note in the panel's place.
    pub is_translated: bool,
    pub message: String,
    /// The same in each language.
    #[serde(default)]
    pub wording: Wording,
}
