//! Tracked incidents with their timelines, and what people can do about them. `R` is a log record.

use crate::findings::{Fault, NewPattern};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service::json::Time;
use std::collections::BTreeMap;
use wording::Wording;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct IncidentList<R = Value> {
    /// The open incidents, the worst first, and then the ended ones, the latest first.
    pub incidents: Vec<TrackedIncident<R>>,
    /// How many match, with those beyond `limit`.
    pub total: usize,
    /// How many of them are open.
    pub open: usize,
    /// Unreadable files of incidents, each with a remedy.
    pub problems: Vec<String>,
    /// The same in each language.
    #[serde(default)]
    pub problem_wordings: Vec<Wording>,
    /// The name under which the caller's changes are saved; `null` if it has no credentials.
    pub caller: Option<String>,
    /// Whether the caller has the scope `alerts`.
    pub may_change: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TrackedIncident<R = Value> {
    /// The label `incident` of its alert. An incident that comes back within 30 minutes keeps its id. Each earlier
    /// occurrence is listed too, with `~` and a number after that id.
    pub id: String,
    /// An `acknowledged` incident is open too. A `resolved` one has recovered, and a `closed` one was ended without that.
    #[schemars(extend("enum" = ["open", "acknowledged", "resolved", "closed"]))]
    pub state: String,
    /// The highest severity since it was opened.
    #[schemars(extend("enum" = ["info", "warning", "critical"]))]
    pub severity: String,
    /// The suspect.
    pub service: String,
    /// Null unless some service runs in several environments.
    pub environment: Option<Box<str>>,
    /// The headline of its cause, in English. Once a host or workload has recovered, that of the fault that keeps it open.
    pub title: String,
    /// The `id` of that finding.
    pub finding: String,
    /// When its cause began.
    pub since: Time,
    /// When its last finding ended; null while it is open.
    pub until: Option<Time>,
    /// Other services that suffer from it.
    pub affects: Vec<Box<str>>,
    /// How often it has come back.
    pub recurrences: u8,
    /// The acknowledgement that is in effect, or was when it ended.
    pub acknowledged: Option<IncidentEvent>,
    /// The silence that mutes it; null if there is none, or the incident has ended.
    pub silence: Option<IncidentSilence>,
    /// The labels of its latest alert.
    pub labels: BTreeMap<String, String>,
    /// Its findings as they were last saved: up to a minute ago, or when it ended.
    pub faults: Vec<Fault>,
    pub patterns: Vec<NewPattern<R>>,
    /// Its timeline, the oldest first.
    pub events: Vec<IncidentEvent>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct IncidentEvent {
    #[schemars(extend("enum" = [
        "opened", "reopened", "escalated", "resolved", "closed", "acknowledged", "unacknowledged", "note",
    ]))]
    pub kind: String,
    pub time: Time,
    /// Empty if no person did it, or none gave a name.
    pub by: String,
    /// The text of a note, or the severity with which the incident opened or escalated.
    pub text: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct IncidentSilence {
    pub id: String,
    /// The end of the silence, or of its present occurrence if it repeats.
    pub until: Time,
    /// Whether it names this incident. Ending another silence may unmute other alerts too.
    pub is_own: bool,
    pub by: String,
    pub reason: String,
}

/// Names the incident to change.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IncidentChange {
    pub id: String,
    /// The author. With authentication, the name of the credential is used instead.
    pub by: Option<String>,
}

/// A note for an incident.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewIncidentNote {
    pub id: String,
    /// Plain text of up to 2,000 characters, which may have several lines.
    pub text: String,
    /// The author. With authentication, the name of the credential is used instead.
    pub by: Option<String>,
}
