//! The functions of templates on texts. Lengths and positions count characters.

use super::numbers::integer;
use super::{CallResult, value_text};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use go_template::{RunError, TextBuffer, Value};
use std::sync::Arc;

pub(super) fn call(name: &str, arguments: &[Value], bytes_max: usize) -> CallResult {
    if let "default" = name
        && let [fallback, value] = arguments
    {
        return Ok(Some(if value.is_true() { value } else { fallback }.clone()));
    }
    // Labels are texts, so `eq` compares texts. But a float and an integer may be printed differently.
    if let "eq" | "ne" = name
        && let [left @ Value::Float(_), right @ Value::Int(_)] | [left @ Value::Int(_), right @ Value::Float(_)] =
            arguments
    {
        return Ok(Some(Value::Bool(
            super::numbers::float(left).total_cmp(&super::numbers::float(right)).is_eq() == (name == "eq"),
        )));
    }
    let texts = arguments.iter().map(value_text).collect::<Result<Vec<_>, _>>()?;
    let texts: Vec<&str> = texts.iter().map(|text| &**text).collect();
    let number = |index: usize| isize::try_from(integer(&arguments[index])).unwrap_or(isize::MAX);
    let text: String = match (name, &texts[..]) {
        ("contains", [part, text]) => return bool_result(text.contains(part)),
        ("hasPrefix", [prefix, text]) => return bool_result(text.starts_with(prefix)),
        ("hasSuffix", [suffix, text]) => return bool_result(text.ends_with(suffix)),
        ("eq", [first, others @ ..]) if !others.is_empty() => return bool_result(others.contains(first)),
        ("ne", [left, right]) => return bool_result(left != right),
        ("fromJson", [text]) => {
            let value = Some(text.trim()).filter(|text| model::json::is_value(text)).and_then(model::json::build);
            return Ok(Some(value.as_ref().map_or(Value::text(""), from_json)));
        }
        ("lower" | "ToLower", [text]) => text.to_lowercase(),
        ("upper" | "ToUpper", [text]) => text.to_uppercase(),
        ("title", [text]) => go_template::title(text),
        ("trim" | "TrimSpace", [text]) => text.trim().into(),
        ("trimAll", [set, text]) | ("Trim", [text, set]) => text.trim_matches(|next| set.contains(next)).into(),
        ("TrimLeft", [text, set]) => text.trim_start_matches(|next| set.contains(next)).into(),
        ("TrimRight", [text, set]) => text.trim_end_matches(|next| set.contains(next)).into(),
        ("trimPrefix", [prefix, text]) | ("TrimPrefix", [text, prefix]) => {
            text.strip_prefix(prefix).unwrap_or(text).into()
        }
        ("trimSuffix", [suffix, text]) | ("TrimSuffix", [text, suffix]) => {
            text.strip_suffix(suffix).unwrap_or(text).into()
        }
        ("replace", [old, new, text]) => replace_within(bytes_max, text, old, new, usize::MAX)?,
        ("Replace", [text, old, new, _]) => {
            replace_within(bytes_max, text, old, new, usize::try_from(number(3)).unwrap_or(usize::MAX))?
        }
        ("trunc", [_, text]) => truncated(text, number(0)),
        ("substr", [_, _, text]) => {
            let end = usize::try_from(number(1)).unwrap_or(usize::MAX);
            text.chars().take(end).skip(usize::try_from(number(0)).unwrap_or(0)).collect()
        }
        ("alignLeft" | "alignRight", [_, text]) if number(0) < 0 => (*text).into(),
        ("alignLeft" | "alignRight", [_, text]) => {
            let padding =
                repeat_within(bytes_max, " ", number(0).saturating_sub_unsigned(text.chars().count()).max(0))?;
            if name == "alignLeft" {
                truncated(text, number(0)) + &padding
            } else {
                padding + &truncated(text, -number(0))
            }
        }
        ("repeat", [_, text]) => repeat_within(bytes_max, text, number(0))?,
        ("indent" | "nindent", [_, text]) => {
            let start = format!("\n{}", repeat_within(bytes_max, " ", number(0))?);
            format!(
                "{}{}",
                &start[usize::from(name == "indent")..],
                replace_within(bytes_max, text, "\n", &start, usize::MAX)?
            )
        }
        ("b64enc", [text]) => STANDARD.encode(text),
        ("b64dec", [text]) => {
            let bytes = STANDARD_NO_PAD
                .decode(text.trim_end_matches('='))
                .map_err(|_| RunError::Invalid("illegal base64 data".to_owned()))?;
            String::from_utf8_lossy(&bytes).into()
        }
        ("urlencode", [text]) => go_template::url_query(text, bytes_max)?,
        ("urldecode", [text]) => {
            percent_encoding::percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into()
        }
        _ => return Ok(None),
    };
    Ok(Some(Value::Text(text.into())))
}

/// Wraps the outcome of a test as the result of a call.
fn bool_result(holds: bool) -> CallResult {
    Ok(Some(Value::Bool(holds)))
}

/// Replaces up to `count` matches, unless that would add more than `bytes_max`.
fn replace_within(bytes_max: usize, text: &str, old: &str, new: &str, count: usize) -> Result<String, RunError> {
    let added = text.matches(old).take(count).count().saturating_mul(new.len().saturating_sub(old.len()));
    TextBuffer::new(bytes_max).check_space(added).map(|()| text.replacen(old, new, count))
}

/// Repeats a text, unless the result would exceed `bytes_max`.
fn repeat_within(bytes_max: usize, text: &str, count: isize) -> Result<String, RunError> {
    let count = usize::try_from(count).map_err(|_| RunError::Invalid("the count is negative".to_owned()))?;
    TextBuffer::new(bytes_max).check_space(text.len().saturating_mul(count)).map(|()| text.repeat(count))
}

/// The first characters of a text or, for a negative count, the last.
fn truncated(text: &str, count: isize) -> String {
    let skipped = if count < 0 { text.chars().count().saturating_add_signed(count) } else { 0 };
    text.chars().skip(skipped).take(count.unsigned_abs()).collect()
}

/// As in Go, every number is a float, and the last value of a key counts.
#[expect(clippy::cast_precision_loss, reason = "as in Go")]
fn from_json(value: &model::Value) -> Value {
    match value {
        model::Value::Empty | model::Value::Bytes(_) => Value::Nil,
        model::Value::Bool(truth) => Value::Bool(*truth),
        model::Value::Int(number) => Value::Float(*number as f64),
        model::Value::Double(number) => Value::Float(*number),
        model::Value::Str(text) => Value::text(text),
        model::Value::Array(values) => Value::List(values.iter().map(from_json).collect()),
        model::Value::Map(entries) => {
            let sorted: std::collections::BTreeMap<Arc<str>, _> =
                entries.iter().map(|(key, value)| ((**key).into(), from_json(value))).collect();
            Value::Map(sorted.into_iter().collect())
        }
    }
}
