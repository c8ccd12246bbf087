//! The templates of `line_format` and `label_format`: Go's language with Loki's functions, which are in [`texts`],
//! [`numbers`], [`times`] and [`regexes`].
//!
//! The dot is the map of labels. Only the labels that a template names are copied, unless it uses the whole map.

mod numbers;
mod regexes;
mod texts;
mod times;

use crate::entry::Entry;
use crate::limits::{ERROR_DETAILS_CHARS_MAX, LABEL_BYTES};
use crate::parse::Re2;
use go_template::{Dialect, Program, RunError, Runtime, Settings, Value};
use model::Spend;
use regexes::Regexes;
use std::borrow::Cow;
use std::sync::Arc;

#[rustfmt::skip]
pub(crate) const LOKI: Dialect = Dialect {
    functions: &[
        "__line__", "__timestamp__", "now",
        "alignLeft", "alignRight", "b64dec", "b64enc", "contains", "default", "eq", "fromJson", "hasPrefix", "hasSuffix",
        "indent", "lower", "ne", "nindent", "repeat", "replace", "Replace", "substr", "title", "ToLower", "ToUpper", "trim",
        "Trim", "trimAll", "TrimLeft", "trimPrefix", "TrimPrefix", "TrimRight", "TrimSpace", "trimSuffix", "TrimSuffix",
        "trunc", "upper", "urldecode", "urlencode",
        "add", "addf", "bytes", "ceil", "div", "divf", "duration", "duration_seconds", "float64", "floor", "int", "max", "maxf",
        "min", "minf", "mod", "mul", "mulf", "round", "sub", "subf",
        "date", "toDate", "toDateInZone", "unixEpoch", "unixEpochMillis", "unixEpochNanos", "unixToTime",
        "count", "regexReplaceAll", "regexReplaceAllLiteral",
    ],
    variables: &[],
};

/// The result of a group of functions; `None` if it has none of that name with so many arguments.
type CallResult = Result<Option<Value>, RunError>;

/// The source of a new line or label.
#[derive(Debug, Clone)]
pub(crate) enum Template {
    Program(Arc<(Program, Regexes)>),
    /// The value of a label, for `new=old`.
    Label(Box<str>),
}

/// The runtime of a template for one line.
struct LineRuntime<'a, E> {
    line: &'a str,
    /// The time of the line and that of the query, in nanoseconds.
    times: (i64, i64),
    regexes: &'a Regexes,
    text_bytes_max: usize,
    spend: Spend<'a, E>,
    /// The error of `spend`, which ends the whole query.
    stop: Option<E>,
}

impl Template {
    pub(crate) fn new(text: &str, re2: Re2) -> Result<Template, String> {
        let program = Program::parse(text, LOKI).map_err(|reason| format!("invalid template: {reason}"))?;
        Ok(Template::Program(Arc::new((program, Regexes::new(re2)))))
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
            Template::Program(shared) => {
                let (program, regexes) = &**shared;
                let settings = Settings {
                    text_bytes_max: entry.text_bytes_max.min(entry.capacity),
                    // A piped value counts twice: as a result, and as an argument.
                    total_bytes_max: 2 * entry.capacity,
                    is_json: false,
                };
                let mut runtime = {
                    let times = (entry.time.0, entry.now.0);
                    let text_bytes_max = settings.text_bytes_max;
                    LineRuntime { line, times, regexes, text_bytes_max, spend, stop: None }
                };
                let result = go_template::run(program, &labels(program, entry, spend)?, &mut runtime, settings);
                runtime.stop.map_or(Ok(result), Err)?
            }
        };
        match result {
            Ok(text) => Ok(entry.reserve_capacity(text.len()).then_some(text)),
            Err(error) => {
                let reason = error.to_string();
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

impl<E> Runtime for LineRuntime<'_, E> {
    fn call(&mut self, name: &str, arguments: &[Value]) -> Result<Value, RunError> {
        let regexes = self.regexes;
        let bytes_max = self.text_bytes_max;
        let value = match (name, arguments) {
            ("__line__", []) => Some(Value::text(self.line)),
            ("__timestamp__", []) => Some(Value::Time(self.times.0)),
            ("now", []) => Some(Value::Time(self.times.1)),
            ("count" | "regexReplaceAll" | "regexReplaceAllLiteral", _) => {
                regexes.call(name, arguments, bytes_max, &mut |work| self.spend(work))?
            }
            _ => match numbers::call(name, arguments)?.or(times::call(name, arguments, bytes_max)?) {
                None => texts::call(name, arguments, bytes_max)?,
                value => value,
            },
        };
        value.ok_or_else(|| go_template::wrong_count(name, arguments))
    }

    fn spend(&mut self, work: usize) -> Result<(), RunError> {
        (self.spend)(work).map_err(|stop| {
            self.stop.get_or_insert(stop);
            RunError::Runtime("the query was stopped".to_owned())
        })
    }
}

/// Labels are always texts, so functions take numbers and booleans as texts too. Go would refuse `eq .status 500`.
fn value_text(value: &Value) -> Result<Cow<'_, str>, RunError> {
    match value {
        Value::Nil => Ok("".into()),
        Value::Bool(truth) => Ok(truth.to_string().into()),
        Value::Int(number) => Ok(number.to_string().into()),
        Value::Float(number) => Ok(go_template::general(*number, None).into()),
        _ => value.as_text().map(Cow::Borrowed),
    }
}
