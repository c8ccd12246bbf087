//! Alerts, rules and receivers.
//!
//! The type parameters stand for types of the crate `alerts`: `D` for `Delivery`, `M` for `Matcher`, `H` for
//! `ReceiverHealth` and `R` for `AlertReceiver`.

use crate::silences::ShownSilence;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service::json::Time;
use std::borrow::Cow;
use std::collections::BTreeMap;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Alerting<'a, D = Value, M = Value, H = Value> {
    pub counts: AlertingCounts,
    /// Firing, then pending, then silenced; each the oldest first.
    pub alerts: Vec<ShownAlert<'a, D>>,
    /// Alerting rules, and recording rules that fail.
    pub rules: Vec<ShownRule<'a>>,
    pub silences: Vec<ShownSilence<M>>,
    pub receivers: Vec<H>,
    /// Files of silences or saved rules that cannot be read, rule files that differ between collectors, and what to do.
    pub problems: Vec<String>,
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
    /// Its fingerprint at its receivers.
    pub id: String,
    pub name: Cow<'a, str>,
    /// The `id` of its rule.
    pub rule: usize,
    #[schemars(extend("enum" = ["firing", "pending", "silenced"]))]
    pub state: Cow<'static, str>,
    /// As they are sent.
    pub labels: Labels<'a>,
    pub annotations: Labels<'a>,
    /// `null` if it is not finite.
    pub value: Option<f64>,
    /// When it fired, or else when it became pending.
    pub since: Time,
    /// While it is pending: the earliest time at which it fires.
    pub fires_at: Option<Time>,
    /// The id of the silence that keeps it quiet longest.
    pub silence: Option<Cow<'a, str>>,
    /// The path of the page that shows its chart or its records. Only for the open alert, like `deliveries`.
    pub link: Option<String>,
    pub deliveries: Option<Vec<D>>,
    /// In place of `deliveries`: the other collector that sends this alert, and shows them.
    pub sent_by: Option<String>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ShownRule<'a> {
    /// Valid within this answer.
    pub id: usize,
    pub name: Cow<'a, str>,
    pub file: Cow<'a, str>,
    pub group: Cow<'a, str>,
    /// Its `expr` or its `search`.
    pub query: Cow<'a, str>,
    #[schemars(extend("enum" = ["metrics", "logs", "spans"]))]
    pub signal: Cow<'static, str>,
    /// Of a search.
    pub window_seconds: Option<f64>,
    pub interval_seconds: f64,
    pub for_seconds: f64,
    pub keep_firing_seconds: f64,
    /// Not expanded, like `annotations`.
    pub labels: Labels<'a>,
    pub annotations: Labels<'a>,
    /// Its pending, firing and silenced alerts, whether they match or not.
    pub alerts: usize,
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
    /// Seconds since 1970.
    pub times: Vec<i64>,
    /// The first 20.
    pub lines: Vec<SearchCurve<'a>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SearchCurve<'a> {
    pub labels: Labels<'a>,
    /// One for each time.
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

/// Labels or annotations, in the order of their names.
pub type Labels<'a> = BTreeMap<Cow<'a, str>, Cow<'a, str>>;

/// Sorts pairs of a name and a value.
pub fn labels_of<'a, S: AsRef<str> + 'a>(pairs: impl Iterator<Item = &'a (S, S)>) -> Labels<'a> {
    pairs.map(|(name, value)| (name.as_ref().into(), value.as_ref().into())).collect()
}
