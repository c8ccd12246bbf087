//! Recording and alerting rules, as in Prometheus: queries that are evaluated periodically, and the alerts they raise.
//! A query is PromQL, a [`LogMetric`] in LogQL, or a [`Search`] over log records or spans.
//!
//! Always true:
//! - rules of a group see what those before them have recorded at the same moment;
//! - an invalid rule, or a template that fails, affects no other rule and loses no alert;
//! - a firing alert is resent until it is received, and so is its end;
//! - an alert keeps its start across reloads and restarts;
//! - nothing here reads a clock, sends anything or opens a file: time, answers and the sink for samples are passed in.
//!
//! Start at [`RuleFile::parse`], [`RuleSet`] and [`Group::evaluate`]. [`Backtest`] runs rules over the past, and an [`Slo`]
//! writes its own.

mod error;
mod file;
mod log_metric;
mod notation;
mod overflow;
mod querier;
pub mod query_text;
mod rule;
mod search;
mod url;

mod alert;
mod group;
mod link;
mod missing;
mod rule_set;
mod template;

mod backtest;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod limits;
mod slo;
mod unit_test;

pub use alert::{Alert, AlertState, RESEND_INTERVAL, fingerprint};
pub use backtest::{Archive, Backtest, PastAlert, RuleOutcome};
pub use error::RuleError;
pub use file::{Problem, RuleFile};
pub use group::{EvaluationResult, Group, GroupView, RuleView, SAMPLED};
pub use limits::{SEARCH_GROUPS_MAX, SEARCH_LABEL_BYTES_MAX, SEARCH_ROWS_MAX};
pub use log_metric::LogMetric;
pub use missing::MissingCollectors;
pub use overflow::{AlertLimit, OVERFLOW};
pub use querier::Querier;
pub use rule::{AlertRule, InvalidRule, Rule, RuleKind, RuleQuery};
pub use rule_set::{ALERT_STATE_FORMAT, RuleSet};
pub use search::{
    Arrivals, Curves, GroupTexts, LogSeries, Records, Search, SearchRequest, Sequences, Table, TableCell,
};
pub use slo::{
    Counts, ErrorBudget, FAST_BURN_ALERT, Indicator, RequestHistory, SLO_PERIOD, SLOW_BURN_ALERT, Slo, SloConfig,
    SloError,
};
pub use template::{External, Notification, Template, TemplateError, strip_markup};
pub use unit_test::{TestFile, TestReport};
pub use url::url_query;
