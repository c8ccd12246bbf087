//! When the alerts of rule files would have fired. `R` is a [`CheckedRule`].

use crate::range::Range;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::json::Labels;
use service::json::Time;
use std::borrow::Cow;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct RulesCheck<R> {
    /// Errors and warnings in the rule files. A rule with an error is not evaluated.
    pub problems: Vec<String>,
    pub range: Range,
    /// The caller's tenant, whose data was read.
    pub tenant: String,
    pub rules: Vec<R>,
    /// Where to continue; `null` after the last rule.
    pub next: Option<usize>,
    pub took_ms: f64,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CheckedRule<'a> {
    pub file: Cow<'a, str>,
    pub group: Cow<'a, str>,
    pub name: Cow<'a, str>,
    pub interval_seconds: f64,
    /// Greater than the interval if evaluations were skipped.
    pub step_seconds: f64,
    pub evaluations: u64,
    /// How many alerts fired. The first 500 are listed.
    pub fired: usize,
    /// How many were pending and did not fire. The first 500 are listed.
    pub only_pending: usize,
    pub alerts: Vec<CheckedAlert<'a>>,
    /// Up to five selectors that matched no series in the whole range.
    pub unmatched: Cow<'a, [String]>,
    /// Why the alerts are incomplete.
    pub error: Option<Cow<'a, str>>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CheckedAlert<'a> {
    pub labels: Labels<'a>,
    pub pending_at: Time,
    pub fired_at: Option<Time>,
    /// `null` if it lasts to the end of the range.
    pub ended_at: Option<Time>,
    /// The value when the alert fired, or else when it became pending. The same applies to `summary`.
    pub value: String,
    pub summary: Cow<'a, str>,
}
