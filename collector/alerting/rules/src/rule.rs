//! The definition of a rule.

use crate::alert::Alert;
use crate::link::Links;
use crate::log_metric::LogMetric;
use crate::search::Search;
use crate::template::Template;
use promql::Query;
use std::time::Duration;

/// A query that is evaluated periodically.
#[derive(Debug, Clone)]
pub struct Rule {
    /// The query, or why the rule cannot be evaluated.
    pub query: Result<RuleQuery, InvalidRule>,
    /// Added to each series of the result.
    pub labels: Vec<(String, Template)>,
    /// What is done with the result.
    pub kind: RuleKind,
}

/// What a rule asks.
#[derive(Debug, Clone)]
pub enum RuleQuery {
    /// Its `expr` in PromQL.
    Metrics(Query),
    /// Its `expr` in LogQL.
    Logs(LogMetric),
    /// Its `search`.
    Records(Search),
}

/// An invalid rule. It is listed with its error, and keeps the alerts that it had while it was valid.
#[derive(Debug, Clone)]
pub struct InvalidRule {
    /// Its query as it was written.
    pub query: String,
    /// The error and its location.
    pub reason: String,
}

/// What is done with a result.
#[derive(Debug, Clone)]
pub enum RuleKind {
    /// Samples of a metric of this name.
    Record(String),
    /// An alert for each series.
    Alert(AlertRule),
}

/// When an alert fires, and what it says.
#[derive(Debug, Clone)]
pub struct AlertRule {
    /// The label `alertname`.
    pub name: String,
    /// How long the series has to be there before the alert fires.
    pub hold: Duration,
    /// How long it keeps firing after the series is gone.
    pub keep_firing: Duration,
    /// Texts for people.
    pub annotations: Vec<(String, Template)>,
}

impl Rule {
    /// The query as it was written.
    pub fn query_text(&self) -> &str {
        match &self.query {
            Ok(RuleQuery::Metrics(query)) => query.text(),
            Ok(RuleQuery::Logs(metric)) => metric.text(),
            Ok(RuleQuery::Records(search)) => search.text(),
            Err(invalid) => &invalid.query,
        }
    }

    /// Its search, if it is valid and has one.
    pub fn search(&self) -> Option<&Search> {
        if let Ok(RuleQuery::Records(search)) = &self.query { Some(search) } else { None }
    }

    /// The path of the page that shows the chart or the records behind one of its alerts, unless it is invalid.
    pub fn link(&self, alert: &Alert, now_ms: i64) -> Option<String> {
        Some(Links::new(self.query.as_ref().ok()?).path(alert, now_ms))
    }

    /// Whether a series of the result with this value is an alert.
    pub(crate) fn raises_alert(&self, value: f64) -> bool {
        self.search().is_none_or(|search| search.raises_alert(value))
    }

    /// Whether late records can raise its alert. They cannot make a count lower, and recorded samples are final.
    pub(crate) fn includes_late_records(&self) -> bool {
        matches!(self.kind, RuleKind::Alert(_)) && self.search().is_some_and(|search| !search.detects_silence())
    }

    /// The name of the metric or of the alert.
    pub fn name(&self) -> &str {
        match &self.kind {
            RuleKind::Record(name) => name,
            RuleKind::Alert(alert) => &alert.name,
        }
    }
}
