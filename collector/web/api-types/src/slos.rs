//! Service level objectives, and their error budgets.

use crate::alerting::RuleOrigin;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Time;
use wording::Wording;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SloName {
    pub name: String,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SloList {
    /// The worst first: by state, and then by the remaining budget.
    pub slos: Vec<SloStatus>,
    /// Why SLOs or requests may be missing.
    pub problems: Vec<String>,
    /// The same in each language.
    #[serde(default)]
    pub problem_wordings: Vec<Wording>,
    /// Whether the caller has the scope `alerts`.
    pub may_change: bool,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SloStatus {
    pub name: String,
    pub service: String,
    /// `null` for all routes.
    pub route: Option<String>,
    /// `null` for all environments together.
    pub environment: Option<String>,
    /// The threshold of a latency SLO, such as `300ms`; `null` for an availability SLO.
    pub latency: Option<String>,
    /// The share of good requests that it aims for, in percent.
    pub objective: f64,
    /// Whether the name is the one that is derived from the other fields.
    #[serde(default)]
    pub has_default_name: bool,
    pub state: SloState,
    /// `null` without requests in the last 30 days, and while `is_counting`.
    pub budget: Option<SloBudget>,
    /// The stored requests are still being counted. Repeat the request to continue.
    pub is_counting: bool,
    /// How many times faster than sustainable the budget was used in the last hour; `null` without requests.
    pub burn_rate: Option<f64>,
    /// Why its figures could not be computed, or one of its rules failed.
    pub error: Option<String>,
    /// Present if it was saved through the API, and `null` if it is in the configuration.
    pub saved: Option<RuleOrigin<'static>>,
}

/// From the worst to the best. A burning SLO has a firing alert, even if that is silenced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum SloState {
    FastBurn,
    SlowBurn,
    Exhausted,
    Unknown,
    Ok,
    NoRequests,
}

/// The last 30 days of an SLO. Every request has the same weight.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SloBudget {
    pub requests: f64,
    /// The requests that failed, or were too slow.
    pub bad_requests: f64,
    /// The bad requests that the objective allows.
    pub allowed_bad_requests: f64,
    /// The share of good requests, in percent.
    pub achieved: f64,
    /// The share of the budget that is left, in percent. It is negative once the objective is missed.
    pub remaining: f64,
    /// The start of the first minute with requests.
    pub since: Time,
    /// Whether the requests begin more than a day after the start of the 30 days.
    pub is_partial: bool,
}

/// How the current error budget was spent.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct SloBurnDown {
    /// Unix timestamps in seconds. Empty without requests, and while they are being counted.
    pub times: Vec<i64>,
    /// The share of the budget that was left at each time, in percent.
    pub remaining: Vec<f64>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SloRules {
    /// The recording and alerting rules, as a rule file.
    pub yaml: String,
}
