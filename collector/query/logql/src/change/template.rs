//! The templates of `line_format` and `label_format`: Go's language with some of Loki's functions.
//!
//! The dot is the map of labels. Only the labels that a template names are copied, unless it uses the whole map.

use crate::entry::Entry;
use crate::limits::{ERROR_DETAILS_CHARS_MAX, LABEL_BYTES};
use go_template::{Dialect, Environment, Program, Settings, Value};
use model::Spend;
use std::borrow::Cow;
use std::sync::Arc;

#[rustfmt::skip]
const LOKI: Dialect = Dialect {
    functions: &[
        "__line__", "contains", "default", "eq", "hasPrefix", "hasSuffix", "lower", "ne", "ToLower", "ToUpper", "trim",
        "trimPrefix", "TrimSpace", "trimSuffix", "trunc", "upper",
    ],
    variables: &[],
};

/// The source of a new line or label.
#[derive(Debug, Clone)]
pub(crate) enum Template {
    Program(Arc<Program>),
    /// The value of a label, for `new=old`.
    Label(Box<str>),
}

/// The environment of a template for one line.
struct LineEnvironment<'a, E> {
    line: &'a str,
    spend: Spend<'a, E>,
    /// The error of `spend`, which ends the whole query.
    stop: Option<E>,
}

impl Template {
    pub(crate) fn new(text: &str) -> Result<Template, String> {
        let program = Program::parse(text, LOKI).map_err(|reason| format!("invalid template: {reason}"))?;
        Ok(Template::Program(Arc::new(program)))
    }

    /// Returns `None`, and marks the entry, if the template fails or exceeds a limit.
    pub(super) fn render<E>(
        &self,
        line: &str,
        entry: &mut Entry<'_>,
        spend: Spend<'_, E>,
    ) -> Result<Option<String>, E> {
        let result = match self {
            Template::Label(name) => Ok(entry.label(name).to_owned()),
            Template::Program(program) => {
                let settings = Settings {
                    text_bytes_max: entry.text_bytes_max.min(entry.room),
                    // A piped value counts twice: as a result, and as an argument.
                    total_bytes_max: 2 * entry.room,
                    is_json: false,
                };
                let mut environment = LineEnvironment { line, spend, stop: None };
                let result = go_template::run(program, &labels(program, entry, spend)?, &mut environment, settings);
                environment.stop.map_or(Ok(result), Err)?
            }
        };
        match result {
            Ok(text) => Ok(entry.take_room(text.len()).then_some(text)),
            Err(reason) => {
                entry.fail("TemplateFormatErr", format!("{reason:.ERROR_DETAILS_CHARS_MAX$}"));
                Ok(None)
            }
        }
    }
}

/// Copies the labels that a template may read.
fn labels<E>(program: &Program, entry: &Entry<'_>, spend: Spend<'_, E>) -> Result<Value, E> {
    let labels: Arc<[(Arc<str>, Arc<str>)]> = match program.data_fields() {
        Some(names) => names.iter().map(|name| (name.clone(), entry.label(name).into())).collect(),
        None => entry.labels().map(|(name, value, _)| (name.into(), value.into())).collect(),
    };
    spend(labels.iter().map(|(name, value)| LABEL_BYTES + name.len() + value.len()).sum())?;
    Ok(Value::Labels(labels))
}

impl<E> Environment for LineEnvironment<'_, E> {
    fn call(&mut self, name: &str, arguments: &[Value]) -> Result<Value, String> {
        let texts = arguments.iter().map(text_of).collect::<Result<Vec<_>, _>>()?;
        Ok(match (name, &texts[..]) {
            ("__line__", []) => Value::text(self.line),
            ("lower" | "ToLower", [text]) => Value::text(&text.to_lowercase()),
            ("upper" | "ToUpper", [text]) => Value::text(&text.to_uppercase()),
            ("trim" | "TrimSpace", [text]) => Value::text(text.trim()),
            ("trimPrefix", [prefix, text]) => Value::text(text.strip_prefix(&**prefix).unwrap_or(text)),
            ("trimSuffix", [suffix, text]) => Value::text(text.strip_suffix(&**suffix).unwrap_or(text)),
            ("default", [fallback, text]) => Value::text(if text.is_empty() { fallback } else { text }),
            ("trunc", [count, text]) => Value::text(&truncated(count, text)),
            ("contains", [part, text]) => Value::Bool(text.contains(&**part)),
            ("hasPrefix", [prefix, text]) => Value::Bool(text.starts_with(&**prefix)),
            ("hasSuffix", [suffix, text]) => Value::Bool(text.ends_with(&**suffix)),
            ("eq", [one, others @ ..]) if !others.is_empty() => Value::Bool(others.contains(one)),
            ("ne", [one, other]) => Value::Bool(one != other),
            _ => return Err(go_template::wrong_count(name, arguments)),
        })
    }

    fn spend(&mut self, work: usize) -> Result<(), String> {
        (self.spend)(work).map_err(|stop| {
            self.stop.get_or_insert(stop);
            "the query was stopped".to_owned()
        })
    }
}

/// Labels are always texts, so functions take numbers and booleans as texts too. Go would refuse `eq .status 500`.
fn text_of(value: &Value) -> Result<Cow<'_, str>, String> {
    match value {
        Value::Bool(truth) => Ok(truth.to_string().into()),
        Value::Int(number) => Ok(number.to_string().into()),
        Value::Float(number) => Ok(go_template::general(*number, None).into()),
        _ => value.as_text().map(Cow::Borrowed),
    }
}

/// The first characters of a text or, for a negative count, the last.
fn truncated(count: &str, text: &str) -> String {
    let count: isize = count.parse().unwrap_or(isize::MAX);
    let skipped = if count < 0 { text.chars().count().saturating_add_signed(count) } else { 0 };
    text.chars().skip(skipped).take(count.unsigned_abs()).collect()
}
