//! The labels and annotations of alerts: Go's `text/template` language with the functions and variables of Prometheus.
//!
//! Always true:
//! - a syntax error, an unknown function and an undefined variable are found when the rule is read;
//! - an expansion always yields a text: after a failure it is `<error expanding template: …>`, as in Prometheus;
//! - steps, recursion, queries, memory and length are bounded by [`crate::limits`] and [`go_template::limits`].
//!
//! Start at [`Template::parse`] and [`Expander::expand`].

mod functions;
mod humanize;
mod notification;

use crate::limits::{
    EXPANSION_BYTES_MAX, QUOTED_NAME_CHARS_MAX, REASON_CHARS_MAX, RULE_TEXT_BYTES_MAX, RULE_TEXT_TIME_MAX,
    TEXT_BYTES_MAX,
};
use crate::querier::Querier;
use go_template::{Dialect, Program, RunError, Runtime, Settings, Struct, Value};
use model::{InterruptibleRegex, LabelSet};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub use notification::{Notification, strip_markup};

const PROMETHEUS: Dialect = Dialect {
    functions: functions::NAMES,
    variables: &[
        ("$labels", "Labels"),
        ("$externalLabels", "ExternalLabels"),
        ("$externalURL", "ExternalURL"),
        ("$value", "Value"),
    ],
};
/// Work between two checks of the deadline. Templates with less work are expanded even after the deadline.
const WORK_PER_CHECK: usize = 64 * 1_024;

/// A text with actions in `{{ }}`.
#[derive(Debug, Clone)]
pub struct Template {
    text: Arc<str>,
    /// `None` for a text that stands for itself.
    program: Option<Arc<Program>>,
}

/// Why a template cannot be parsed or expanded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct TemplateError(String);

/// How this installation appears to others.
#[derive(Debug, Clone, Default)]
pub struct External {
    /// `$externalLabels`.
    pub labels: LabelSet,
    /// `$externalURL`.
    pub url: String,
    /// The language of the texts that Outrigger itself writes into alerts.
    pub language: wording::Language,
}

impl Template {
    /// Reads a text.
    ///
    /// # Errors
    /// The first syntax error, unknown function or undefined variable.
    pub fn parse(text: &str) -> Result<Template, TemplateError> {
        let program = text
            .contains("{{")
            .then(|| Program::parse(text, PROMETHEUS))
            .transpose()
            .map_err(|error| TemplateError(error.to_string()))?;
        Ok(Template { text: text.into(), program: program.map(Arc::new) })
    }

    /// A text that is never expanded, such as a label of a recording rule.
    pub fn literal(text: &str) -> Template {
        Template { text: text.into(), program: None }
    }

    /// As it was written.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether its result certainly depends on nothing but the labels of a series.
    pub(crate) fn is_fixed(&self) -> bool {
        self.program.is_none() || self.text.split("{{").skip(1).all(prints_label)
    }

    /// Whether an action prints the alert's value. A value that only chooses a branch does not count.
    pub(crate) fn prints_value(&self) -> bool {
        self.program.as_ref().is_some_and(|program| program.prints("$value") || program.prints("Value"))
    }
}

/// Whether the action at the start of the text only prints a label.
fn prints_label(action: &str) -> bool {
    let name = action.split("}}").next().unwrap_or_default().trim().strip_prefix("$labels.");
    name.is_some_and(|name| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_'))
}

/// Expands the templates of one evaluation of one rule, which share an allowance of time and bytes.
pub(crate) struct Expander<'a> {
    querier: &'a dyn Querier,
    external: &'a External,
    time_ms: i64,
    deadline: Duration,
    bytes_left: usize,
    regexes: BTreeMap<String, InterruptibleRegex>,
    /// Queries of the current expansion.
    queries: usize,
    /// Work of the current expansion since the deadline was last checked.
    work: usize,
    /// The template is JSON, and what it prints inside a string is escaped.
    is_json: bool,
    /// The first failure.
    pub(crate) failure: Option<String>,
}

impl<'a> Expander<'a> {
    /// `time_ms` is the time of `query` and `now`.
    pub(crate) fn new(querier: &'a dyn Querier, external: &'a External, time_ms: i64) -> Expander<'a> {
        let deadline = querier.monotonic() + RULE_TEXT_TIME_MAX;
        let bytes_left = RULE_TEXT_BYTES_MAX;
        Expander {
            querier,
            external,
            time_ms,
            deadline,
            bytes_left,
            regexes: BTreeMap::new(),
            queries: 0,
            work: 0,
            is_json: false,
            failure: None,
        }
    }

    /// The text for one series of the rule `name`.
    pub(crate) fn expand(&mut self, name: &str, template: &Template, labels: &LabelSet, value: f64) -> String {
        let Some(program) = &template.program else { return template.text.to_string() };
        let fields = vec![
            ("Labels", labels_value(labels)),
            ("ExternalLabels", labels_value(&self.external.labels)),
            ("ExternalURL", Value::text(&self.external.url)),
            ("Value", Value::Float(value)),
        ];
        let data = Value::Struct(Arc::new(Struct { type_name: "struct", fields }));
        let expanded = self.check_query_limits().and_then(|()| self.run(program, &data)).and_then(|text| {
            let left = self.bytes_left.checked_sub(text.len());
            self.bytes_left = left.ok_or_else(|| {
                RunError::Limit(format!("the expanded templates of this rule exceed {RULE_TEXT_BYTES_MAX} bytes"))
            })?;
            Ok(text)
        });
        expanded.unwrap_or_else(|error| {
            let reason: String = error.to_string().chars().take(REASON_CHARS_MAX).collect();
            let name = format!("{name:.QUOTED_NAME_CHARS_MAX$}");
            let text = format!("<error expanding template: error executing template __alert_{name}: {reason}>");
            self.failure.get_or_insert(reason);
            text
        })
    }

    fn run(&mut self, program: &Program, data: &Value) -> Result<String, RunError> {
        self.queries = 0;
        self.work = 0;
        let settings =
            Settings { text_bytes_max: TEXT_BYTES_MAX, total_bytes_max: EXPANSION_BYTES_MAX, is_json: self.is_json };
        go_template::run(program, data, self, settings)
    }

    fn check_query_limits(&self) -> Result<(), RunError> {
        self.querier.check_limits().map_err(|error| RunError::Runtime(error.to_string()))
    }

    fn check_deadline(&self) -> Result<(), RunError> {
        if self.querier.monotonic() > self.deadline {
            return Err(RunError::Limit(format!(
                "the templates of this rule took more than {} s",
                RULE_TEXT_TIME_MAX.as_secs()
            )));
        }
        self.check_query_limits()
    }
}

impl Runtime for Expander<'_> {
    fn call(&mut self, name: &str, arguments: &[Value]) -> Result<Value, RunError> {
        functions::call(name, arguments, self)
    }

    fn spend(&mut self, work: usize) -> Result<(), RunError> {
        self.work += work;
        if self.work < WORK_PER_CHECK {
            return Ok(());
        }
        self.work = 0;
        self.check_deadline()
    }

    fn field(&self, value: &Value, name: &str) -> Option<Value> {
        match (value, value.field(name)?) {
            // The group `order.type` of a search is the label `order_type`.
            (Value::Labels(_), Value::Text(text)) if text.is_empty() => value.field(&crate::search::label_name(name)),
            (_, value) => Some(value),
        }
    }

    fn method(&self, value: &Value, name: &str) -> Option<Value> {
        notification::method(value, name)
    }

    fn result_bytes(&self, function: &str, result: &Value) -> usize {
        let "query" = function else { return result.weight() };
        let Value::List(samples) = result else { return result.weight() };
        let labels = samples.iter().filter_map(|sample| sample.field("Labels"));
        result.weight() + labels.map(|labels| size_of::<Struct>() + labels.weight()).sum::<usize>()
    }
}

fn labels_value(labels: &LabelSet) -> Value {
    Value::Labels(labels.shared_pairs())
}

#[cfg(test)]
mod tests;
