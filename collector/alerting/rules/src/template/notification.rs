//! Templates for the body of a notification, over the data that Alertmanager gives to its own.
//!
//! Always true: in a JSON body, whatever an action prints between quotes is escaped, and a label that is printed elsewhere is
//! quoted. So no label can add to the structure, unless the template passes it through `printf` or `tmpl` outside of quotes.

use super::{Expander, External, Template, TemplateError, labels_value};
use crate::alert::{Alert, AlertState};
use crate::limits::REASON_CHARS_MAX;
use crate::querier::Querier;
use basics::Timestamp;
use go_template::Value;
use model::LabelSet;
use promql::{PromqlError, Query, QueryOutput};
use std::sync::Arc;
use std::time::Duration;

/// Alerts of one name that are sent together.
#[derive(Debug, Clone, Copy)]
pub struct Notification<'a> {
    /// All of them, firing or resolved.
    pub alerts: &'a [Alert],
    /// How many of the first are in `.Alerts`. The others are counted in `.TruncatedAlerts`.
    pub shown: usize,
    /// The address at which people reach this collector; may be empty.
    pub external_url: &'a str,
    /// Whether the body is JSON.
    pub is_json: bool,
}

/// A notification is built where no store can be read. The limits of steps and bytes bound its time.
struct NoStore;

impl Querier for NoStore {
    fn ask(&self, _: &Query, _: i64) -> Result<QueryOutput, PromqlError> {
        Err(PromqlError::Evaluation(
            "a notification template cannot run queries; use an annotation of the rule instead".to_owned(),
        ))
    }

    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }
}

impl Notification<'_> {
    /// The body that a template makes of it.
    ///
    /// # Errors
    /// Why the template failed.
    pub fn expand(&self, template: &Template) -> Result<String, TemplateError> {
        let Some(program) = &template.program else { return Ok(template.text.to_string()) };
        let external = External { url: self.external_url.to_owned(), ..External::default() };
        let now_ms = self.alerts.iter().map(Alert::sent_ms).max().unwrap_or(0);
        let mut expander = Expander::new(&NoStore, &external, now_ms);
        expander.is_json = self.is_json;
        expander
            .run(program, &self.data())
            .map_err(|error| TemplateError(error.to_string().chars().take(REASON_CHARS_MAX).collect()))
    }

    fn data(&self) -> Value {
        let name = self.alerts.first().map_or("", |alert| alert.labels.get("alertname"));
        let left_out = self.alerts.len().saturating_sub(self.shown);
        map([
            ("Alerts", Value::List(self.alerts.iter().take(self.shown).map(|alert| self.alert_value(alert)).collect())),
            ("CommonAnnotations", self.common_pairs(&annotation_set)),
            ("CommonLabels", self.common_pairs(&|alert| alert.labels.clone())),
            ("ExternalURL", Value::text(self.external_url)),
            ("GroupLabels", labels_value(&LabelSet::new(vec![("alertname".into(), name.into())]))),
            ("Receiver", Value::text("outrigger")),
            ("Status", status(self.alerts.iter().any(Alert::is_active))),
            ("TruncatedAlerts", Value::Int(i64::try_from(left_out).unwrap_or(i64::MAX))),
        ])
    }

    /// Returns the pairs that all alerts share.
    fn common_pairs(&self, pairs_of: &dyn Fn(&Alert) -> LabelSet) -> Value {
        let shared = self.alerts.iter().map(pairs_of).reduce(|shared, pairs| {
            LabelSet::new(shared.iter().filter(|(name, value)| pairs.value(name) == Some(value)).cloned().collect())
        });
        labels_value(&shared.unwrap_or_default())
    }

    /// Builds one element of `.Alerts`.
    fn alert_value(&self, alert: &Alert) -> Value {
        let ended_ms = if let AlertState::Resolved { at_ms } = alert.state { Some(at_ms) } else { None };
        map([
            ("Annotations", labels_value(&annotation_set(alert))),
            ("EndsAt", time_value(ended_ms.unwrap_or(0))),
            ("Fingerprint", Value::text(&format!("{:016x}", alert.fingerprint()))),
            ("GeneratorURL", Value::text(&alert.url(self.external_url))),
            ("Labels", labels_value(&alert.labels)),
            ("StartsAt", time_value(alert.fired_ms.unwrap_or(alert.active_ms))),
            ("Status", status(ended_ms.is_none())),
            ("Value", Value::Float(alert.value)),
        ])
    }
}

/// Converts Unix milliseconds to a template time.
fn time_value(time_ms: i64) -> Value {
    Value::Time(Timestamp::from_millis(time_ms).0)
}

/// Copies an alert's annotations into a label set.
fn annotation_set(alert: &Alert) -> LabelSet {
    LabelSet::new(alert.annotations.iter().map(|(name, text)| ((**name).into(), (**text).into())).collect())
}

fn status(is_firing: bool) -> Value {
    Value::text(if is_firing { "firing" } else { "resolved" })
}

/// The entries must be sorted by their keys.
fn map<const COUNT: usize>(entries: [(&str, Value); COUNT]) -> Value {
    Value::Map(entries.into_iter().map(|(key, value)| (Arc::from(key), value)).collect())
}

/// The methods that Alertmanager gives to lists of alerts and to labels.
pub(super) fn method(value: &Value, name: &str) -> Option<Value> {
    let items: Arc<[Value]> = match (value, name) {
        (Value::Labels(_), _) if value.field(name) != Some(Value::text("")) => return None,
        (Value::List(alerts), "Firing" | "Resolved") => {
            let wanted = Some(status(name == "Firing"));
            alerts.iter().filter(|alert| alert.field("Status") == wanted).cloned().collect()
        }
        (Value::Labels(labels), "Names") => labels.iter().map(|(name, _)| shared_text(name)).collect(),
        (Value::Labels(labels), "Values") => labels.iter().map(|(_, value)| shared_text(value)).collect(),
        (Value::Labels(labels), "SortedPairs") => labels
            .iter()
            .map(|(name, value)| map([("Name", shared_text(name)), ("Value", shared_text(value))]))
            .collect(),
        _ => return None,
    };
    Some(Value::List(items))
}

/// Wraps a shared string without copying it.
fn shared_text(text: &Arc<str>) -> Value {
    Value::Text(text.clone())
}

/// A text on one line, in which no chat finds a mention, a tag, a disguised link or code.
pub fn strip_markup(text: &str) -> String {
    const ZERO_WIDTH_SPACE: char = '\u{200b}';
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '@' | '<' | ']' => out.extend([letter, ZERO_WIDTH_SPACE]),
            '`' => out.push('\''),
            '*' => out.push('∗'),
            '~' => out.push('∼'),
            // Line separators, and marks that reverse the direction of the text.
            '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => out.push(' '),
            _ => out.push(if letter.is_control() { ' ' } else { letter }),
        }
    }
    out
}
