//! Alerts, rules and receivers.
//!
//! The type parameters stand for types of the crate `alerts`: `D` for `Delivery`, `M` for `Matcher`, `H` for
//! `ReceiverHealth` and `R` for `AlertReceiver`.

use crate::silences::ShownSilence;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service::json::Labels;
use service::json::Time;
use std::borrow::Cow;
use wording::Wording;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Alerting<'a, D = Value, M = Value, H = Value> {
    pub counts: AlertingCounts,
    /// How many incidents are open in the requested environment, or in all. Other parameters do not apply.
    #[serde(default)]
    pub open_incidents: usize,
    /// Firing, then pending, then silenced alerts; oldest first within each state.
    pub alerts: Vec<ShownAlert<'a, D>>,
    /// Alerting rules, and recording rules that fail.
    pub rules: Vec<ShownRule<'a>>,
    pub silences: Vec<ShownSilence<M>>,
    pub receivers: Vec<H>,
    /// Unreadable files of silences or saved rules, and rule files that differ between collectors, each with a remedy.
    pub problems: Vec<String>,
    /// The same in each language.
    #[serde(default)]
    pub problem_wordings: Vec<Wording>,
    /// The name under which the caller's silences are saved; `null` if it has no credentials.
    pub caller: Option<Cow<'a, str>>,
    /// Whether the caller has the scope `alerts`.
    pub may_change: bool,
}

/// A silenced alert counts only as silenced.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct AlertingCounts {
    pub firing: usize,
    pub pending: usize,
    pub silenced: usize,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownAlert<'a, D = Value> {
    /// The fingerprint that receivers see.
    pub id: String,
    pub name: Cow<'a, str>,
    /// The `id` of its rule.
    pub rule: usize,
    #[schemars(extend("enum" = ["firing", "pending", "silenced"]))]
    pub state: Cow<'static, str>,
    /// The labels that are sent to receivers.
    pub labels: Labels<'a>,
    pub annotations: Labels<'a>,
    /// `null` if it is not finite.
    pub value: Option<f64>,
    /// When it fired, or else when it became pending.
    pub since: Time,
    /// While it is pending: the earliest time at which it fires.
    pub fires_at: Option<Time>,
    /// The ID of the matching silence that expires last.
    pub silence: Option<Cow<'a, str>>,
    /// The IDs of all active and scheduled silences that match it. Empty with `brief`.
    #[serde(default)]
    pub silences: Vec<String>,
    /// The web UI path of the alert's chart or records. Set only for the open alert, like `deliveries`.
    pub link: Option<String>,
    pub deliveries: Option<Vec<D>>,
    /// Set instead of `deliveries` when another collector sends this alert: that collector's name.
    pub sent_by: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownRule<'a> {
    /// Valid within this response.
    pub id: usize,
    pub name: Cow<'a, str>,
    pub file: Cow<'a, str>,
    pub group: Cow<'a, str>,
    /// Its `expr` or its `search`.
    pub query: Cow<'a, str>,
    /// `metrics` for PromQL, `logql` for LogQL, and otherwise the records of the search.
    #[schemars(extend("enum" = ["metrics", "logql", "logs", "spans"]))]
    pub signal: Cow<'static, str>,
    /// The window of a search rule.
    pub window_seconds: Option<f64>,
    pub interval_seconds: f64,
    pub for_seconds: f64,
    pub keep_firing_seconds: f64,
    /// Templates are not expanded, here or in `annotations`.
    pub labels: Labels<'a>,
    pub annotations: Labels<'a>,
    /// Its pending, firing and silenced alerts, whether they match or not.
    pub alerts: usize,
    /// The IDs of the active and scheduled silences that match its name and its own labels.
    #[serde(default)]
    pub silences: Vec<String>,
    /// Why its last evaluation failed.
    pub error: Option<Cow<'a, str>>,
    /// Present if it was saved through the API.
    pub saved: Option<RuleOrigin<'a>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RuleOrigin<'a> {
    /// Empty where callers have no credentials.
    pub by: Cow<'a, str>,
    pub at: Time,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SearchCurves<'a> {
    /// Unix timestamps in seconds.
    pub times: Vec<i64>,
    /// The first 20 series.
    pub lines: Vec<SearchCurve<'a>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SearchCurve<'a> {
    pub labels: Labels<'a>,
    /// One value per timestamp.
    pub values: Cow<'a, [Option<f64>]>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct AlertReceiverList<R> {
    pub receivers: Vec<R>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RetriedAlerts {
    pub retried: usize,
}

/// `T` is a `TestResult` of the crate `alerts`.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct TestResults<T> {
    /// In the order of the configuration.
    pub results: Vec<T>,
}
