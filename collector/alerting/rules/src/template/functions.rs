//! The functions that Prometheus adds to templates. `tmpl` runs a template, so the engine provides it.

use super::{Expander, humanize, labels_value, notification};
use crate::error::RuleError;
use crate::limits::{EXPANSION_QUERIES_MAX, REGEXES_MAX, TEXT_BYTES_MAX};
use crate::querier::{point_number, points_of};
use crate::url::url_query;
use core::net::IpAddr;
use go_template::limits::DEPTH_MAX;
use go_template::{RunError, Struct, TextBuffer, Value, wrong_count};
use model::limits::{REGEX_COST_MAX, REGEX_PROGRAM_BYTES_MAX, REGEX_STEPS_MAX};
use model::{InterruptibleRegex, LabelSet};
use promql::Query;
use regex::RegexBuilder;
use std::sync::Arc;

/// Matches of `reReplaceAll` between two looks at the clock.
const MATCHES_PER_CHECK: usize = 64;
/// A search that may take more steps than this is preceded by a look at the clock.
const CHEAP_SEARCH_STEPS: usize = 64 * 1_024;
const SAMPLE_TYPE: &str = "*template.sample";

#[rustfmt::skip]
pub(super) const NAMES: &[&str] = &[
    "args", "externalURL", "first", "graphLink", "humanize", "humanize1024", "humanizeDuration", "humanizePercentage",
    "humanizeTimestamp", "label", "match", "now", "parseDuration", "pathPrefix", "query", "reReplaceAll", "safeHtml",
    "sortByLabel", "stripDomain", "stripPort", "strvalue", "tableLink", "title", "tmpl", "toDuration", "toLower",
    "toTime", "toUpper", "urlQueryEscape", "value",
    // Not in Prometheus: for notifications.
    "join", "stripMarkup", "toJson", "trimSpace",
];

pub(super) fn call(name: &str, arguments: &[Value], expander: &mut Expander<'_>) -> Result<Value, RunError> {
    let text = match (name, arguments) {
        ("query", [text]) => return query(text.as_text()?, expander),
        ("first", [list]) => {
            return samples(list)?
                .first()
                .cloned()
                .ok_or_else(|| RunError::Invalid("first() called on vector with no elements".to_owned()));
        }
        ("sortByLabel", [label, list]) => {
            let label = label.as_text()?;
            let mut sorted = samples(list)?.to_vec();
            sorted.sort_by_cached_key(|sample| sample_label(sample, label).ok());
            return Ok(Value::List(sorted.into()));
        }
        ("value", [of]) => return sample_field(of, "Value"),
        ("args", _) => return args(arguments),
        ("match", [pattern, text]) => {
            let text = text.as_text()?;
            return Ok(Value::Bool(regex(pattern, text, expander)?.plain().is_match(text)));
        }
        ("now", []) => return Ok(Value::Float(expander.time_ms as f64 / 1e3)),
        ("toTime", [seconds]) => return humanize::time_of_seconds(number(seconds)?),
        ("toDuration", [seconds]) => return Ok(Value::Duration(humanize::nanos(number(seconds)?)?)),
        ("parseDuration", [text]) => {
            let text = text.as_text()?;
            let (sign, size) = text.strip_prefix('-').map_or((1.0, text), |size| (-1.0, size));
            let millis = promql::notation::duration_ms(size)
                .ok_or_else(|| RunError::Invalid(format!("not a valid duration string: {text:?}")))?;
            return Ok(Value::Float(sign * millis as f64 / 1e3));
        }
        ("label", [label, of]) => return sample_label(of, label.as_text()?).map(Value::Text),
        ("strvalue", [of]) => return sample_label(of, "__value__").map(Value::Text),
        ("reReplaceAll", [pattern, replacement, text]) => {
            regex(pattern, text.as_text()?, expander)?;
            replaced(&expander.regexes[pattern.as_text()?], text.as_text()?, replacement.as_text()?, expander)?
        }
        ("join", [separator, list]) => {
            let mut out = TextBuffer::new(TEXT_BYTES_MAX);
            for (index, item) in samples(list)?.iter().enumerate() {
                out.append(if index > 0 { separator.as_text()? } else { "" })?;
                out.append(item.as_text()?)?;
            }
            out.text
        }
        ("toJson", [value]) => {
            let mut out = TextBuffer::new(TEXT_BYTES_MAX);
            go_template::push_json(&mut out, value, 0).map(|()| out.text)?
        }
        ("stripMarkup", [text]) => notification::strip_markup(text.as_text()?),
        ("trimSpace", [text]) => text.as_text()?.trim().to_owned(),
        ("safeHtml", [text]) => text.as_text()?.to_owned(),
        ("title", [text]) => go_template::title(text.as_text()?),
        ("toUpper", [text]) => text.as_text()?.chars().map(|letter| single(letter, letter.to_uppercase())).collect(),
        ("toLower", [text]) => text.as_text()?.chars().map(|letter| single(letter, letter.to_lowercase())).collect(),
        ("stripPort", [text]) => host_and_port(text.as_text()?).0.to_owned(),
        ("stripDomain", [text]) => strip_domain(text.as_text()?),
        ("urlQueryEscape", [text]) => url_query(text.as_text()?)?,
        ("graphLink", [query]) => format!("/graph?g0.expr={}&g0.tab=0", url_query(query.as_text()?)?),
        ("tableLink", [query]) => format!("/graph?g0.expr={}&g0.tab=1", url_query(query.as_text()?)?),
        ("externalURL", []) => expander.external.url.clone(),
        ("pathPrefix", []) => {
            expander.external.url.splitn(4, '/').nth(3).map(|path| format!("/{path}")).unwrap_or_default()
        }
        ("humanize", [value]) => humanize::decimal(number(value)?),
        ("humanize1024", [value]) => humanize::binary(number(value)?),
        ("humanizeDuration", [value]) => humanize::duration(number(value)?),
        ("humanizePercentage", [value]) => format!("{}%", humanize::stats(number(value)? * 100.0)),
        ("humanizeTimestamp", [value]) => humanize::timestamp(number(value)?)?,
        _ => return Err(wrong_count(name, arguments)),
    };
    Ok(Value::Text(text.into()))
}

fn number(value: &Value) -> Result<f64, RunError> {
    match value {
        Value::Float(number) => Ok(*number),
        Value::Int(number) => Ok(*number as f64),
        Value::Duration(nanos) => Ok(*nanos as f64 / 1e9),
        Value::Text(text) => text
            .parse()
            .map_err(|_| RunError::Invalid(format!("strconv.ParseFloat: parsing {text:.80?}: invalid syntax"))),
        _ => Err(RunError::Invalid(format!("can't convert {} to float", value.type_name()))),
    }
}

fn samples(value: &Value) -> Result<&[Value], RunError> {
    if let Value::List(samples) = value { Ok(samples) } else { Err(value.wrong_type("template.queryResult")) }
}

fn sample(labels: &LabelSet, value: f64) -> Value {
    let fields = vec![("Labels", labels_value(labels)), ("Value", Value::Float(value))];
    Value::Struct(Arc::new(Struct { type_name: SAMPLE_TYPE, fields }))
}

fn sample_field(sample: &Value, name: &str) -> Result<Value, RunError> {
    match sample.field(name) {
        Some(value) if sample.type_name() == SAMPLE_TYPE => Ok(value),
        _ => Err(sample.wrong_type(SAMPLE_TYPE)),
    }
}

fn sample_label(sample: &Value, name: &str) -> Result<Arc<str>, RunError> {
    let label = sample_field(sample, "Labels")?.field(name);
    Ok(if let Some(Value::Text(text)) = label { text } else { Arc::default() })
}

fn query(text: &str, expander: &mut Expander<'_>) -> Result<Value, RunError> {
    expander.queries += 1;
    if expander.queries > EXPANSION_QUERIES_MAX {
        return Err(RunError::Limit(format!("the template makes more than {EXPANSION_QUERIES_MAX} queries")));
    }
    expander.check_deadline()?;
    let result = Query::parse(text).and_then(|query| expander.querier.ask(&query, expander.time_ms));
    let points = result.map_err(RuleError::from).and_then(points_of);
    let points = points.map_err(|error| RunError::Runtime(error.to_string()))?;
    Ok(Value::List(points.iter().map(|point| sample(&point.labels, point_number(point))).collect()))
}

fn args(values: &[Value]) -> Result<Value, RunError> {
    if values.iter().any(|value| value.nesting() >= DEPTH_MAX) {
        return Err(RunError::Limit(format!("args are nested more than {DEPTH_MAX} deep")));
    }
    let mut entries: Vec<(Arc<str>, Value)> =
        values.iter().enumerate().map(|(index, value)| (format!("arg{index}").into(), value.clone())).collect();
    entries.sort_by(|left, right| left.0.cmp(&right.0));
    Ok(Value::Map(entries.into()))
}

/// Refuses a pattern whose search in this text could not be ended in time.
fn regex<'e>(pattern: &Value, text: &str, expander: &'e mut Expander<'_>) -> Result<&'e InterruptibleRegex, RunError> {
    let pattern = pattern.as_text()?;
    if !expander.regexes.contains_key(pattern) {
        expander.check_deadline()?;
        let compiled = if model::regex_cost(pattern) <= REGEX_COST_MAX {
            RegexBuilder::new(pattern).size_limit(REGEX_PROGRAM_BYTES_MAX).build().ok()
        } else {
            None
        };
        let compiled = compiled.ok_or_else(|| {
            RunError::Invalid(format!("{pattern:?} is not a valid regular expression, or is too large"))
        })?;
        if expander.regexes.len() == REGEXES_MAX {
            expander.regexes.clear();
        }
        expander.regexes.insert(pattern.to_owned(), InterruptibleRegex::new(compiled));
    }
    let regex = &expander.regexes[pattern];
    let steps = regex.steps_with_groups(text);
    if steps > REGEX_STEPS_MAX {
        return Err(RunError::Limit(format!(
            "the regular expression is too large for an input of {} bytes; use fewer repetitions",
            text.len()
        )));
    }
    if steps > CHEAP_SEARCH_STEPS {
        expander.check_deadline()?;
    }
    Ok(regex)
}

/// Each match may be replaced by several copies of the whole text, and the result may be replaced again.
fn replaced(
    regex: &InterruptibleRegex,
    text: &str,
    replacement: &str,
    expander: &Expander<'_>,
) -> Result<String, RunError> {
    let mut out = TextBuffer::new(TEXT_BYTES_MAX);
    let mut behind = 0;
    let references = replacement.matches('$').count();
    for (count, found) in (1usize..).zip(regex.plain().captures_iter(text)) {
        // The search for each match may read all of the remaining text.
        if count.is_multiple_of(MATCHES_PER_CHECK) || regex.steps_with_groups(text) > CHEAP_SEARCH_STEPS {
            expander.check_deadline()?;
        }
        let whole = found.get_match();
        out.append(&text[behind..whole.start()])?;
        behind = whole.end();
        // No group is longer than the whole match.
        out.check_space(replacement.len() + references * whole.len())?;
        found.expand(replacement, &mut out.text);
    }
    out.append(&text[behind..])?;
    Ok(out.text)
}

/// Go changes the case of a letter only if the result is one letter.
fn single(letter: char, mut changed: impl ExactSizeIterator<Item = char>) -> char {
    if changed.len() == 1 { changed.next().unwrap_or(letter) } else { letter }
}

/// Splits `host:port` and `[address]:port`. Any other text is a host.
fn host_and_port(text: &str) -> (&str, &str) {
    let Some((host, port)) = text.rsplit_once(':') else { return (text, "") };
    match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
        Some(address) => (address, port),
        None if host.contains([':', '[', ']']) => (text, ""),
        None => (host, port),
    }
}

fn strip_domain(text: &str) -> String {
    let (host, port) = host_and_port(text);
    if host.parse::<IpAddr>().is_ok() {
        return text.to_owned();
    }
    let name = host.split('.').next().unwrap_or(host);
    if port.is_empty() { name.to_owned() } else { format!("{name}:{port}") }
}
