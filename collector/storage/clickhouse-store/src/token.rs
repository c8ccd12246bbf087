//! A *token* is one value of a field in SQL: a string with the value as JSON.
//!
//! It is empty if the record lacks the field, and [`DOUBT`] wherever ClickHouse might read the record differently than the scan does. The
//! SQL of this file reads it from the variable `token`.
//!
//! Start at [`verdict`].

use crate::scalar::{Scalar, for_any, number_verdict};
use crate::statement::{DOUBT, Parameters, bind, bind_with_body};
use model::{Filter, TextTarget};

pub(crate) const IS_STRING: &str = "startsWith(token, '\"')";
/// The value of `token`, if [`IS_PLAIN`] holds.
pub(crate) const SCALAR: Scalar<'static> = Scalar { text: "trimBoth(token, '\"')", is_string: IS_STRING };
/// Whether `token` is missing, null, a bool, a number or a string without escapes.
pub(crate) const IS_PLAIN: &str = r"(substring(token, 1, 1) NOT IN ('?', '[', '{') AND position(token, '\\') = 0)";
/// The text of a scalar `token`, with its escapes resolved.
pub(crate) const TEXT: &str = r#"if(position(token, '\\') = 0, trimBoth(token, '"'), JSONExtractString(token))"#;
/// Whether `token` is in doubt, or is a list or a map.
pub(crate) const IS_COMPLEX: &str = "substring(token, 1, 1) IN ('?', '[', '{')";
/// Whether `token` is a whole number without a sign, which a double holds exactly.
const IS_DIGITS: &str = "(length(token) BETWEEN 1 AND 15 AND empty(trimLeft(token, '0123456789')))";

/// The [verdict](crate::scalar) of a condition on a field whose only value is `token`; `None` without a translation.
pub(crate) fn verdict(filter: &Filter, parameters: &mut Parameters) -> Option<String> {
    if let Filter::Exists(_) = filter {
        return Some(format!("if(token = {DOUBT}, NULL, notEmpty(token))"));
    }
    let of_text = Scalar { text: "text", is_string: IS_STRING }.verdict(filter, parameters)?;
    let verdict = format!("multiIf(token IN ('', 'null'), 0, {IS_COMPLEX}, NULL, {})", bind("text", TEXT, &of_text));
    // Most numbers are plain, and need none of the other checks.
    Some(match number_verdict("toFloat64OrZero(token)", filter, parameters) {
        Some(of_number) => format!("if({IS_DIGITS}, {of_number}, {verdict})"),
        None => verdict,
    })
}

/// Like [`verdict`], for a field with an array of tokens. One match is enough.
pub(crate) fn verdict_for_any(tokens: &str, filter: &Filter, parameters: &mut Parameters) -> Option<String> {
    Some(for_any("token", tokens, &verdict(filter, parameters)?))
}

/// Replaces each list or map in an array of tokens by the values in it that a condition tests. They must be without white space.
pub(crate) fn with_elements(tokens: &str, filter: &Filter) -> String {
    let replaced = match filter {
        _ if tests_each_string(filter) => {
            format!("if(substring(value, 1, 1) IN ('[', '{{'), {}, [value])", strings_within("value"))
        }
        // These test a list as a whole.
        Filter::Equals { value, .. } if value.starts_with('[') => return tokens.to_owned(),
        Filter::OneOf { values, .. } if values.iter().any(|value| value.starts_with('[')) => return tokens.to_owned(),
        Filter::Equals { .. } | Filter::OneOf { .. } | Filter::Compare { .. } | Filter::Range { .. } => {
            "if(startsWith(value, '['), JSONExtractArrayRaw(value), [value])".to_owned()
        }
        _ => return tokens.to_owned(),
    };
    format!("arrayFlatten(arrayMap(value -> {replaced}, {tokens}))")
}

/// Whether a condition tests the strings of a list or a map at any depth, and nothing else of it.
pub(crate) fn tests_each_string(filter: &Filter) -> bool {
    match filter {
        Filter::Text { target, .. }
        | Filter::Exact { target, .. }
        | Filter::Wildcard { target, .. }
        | Filter::Regex { target, .. } => !matches!(target, TextTarget::Printed(_)),
        _ => matches!(filter, Filter::InIpRange { .. }),
    }
}

/// The tokens of the strings in JSON without white space, apart from the keys.
pub(crate) fn strings_within(json: &str) -> String {
    format!(r#"arrayFilter(string -> NOT endsWith(string, ':'), extractAll({json}, '"(?:[^"\\\\]|\\\\.)*":?'))"#)
}

/// The first of some tokens that is not empty.
pub(crate) fn first_present(tokens: &[String]) -> String {
    match tokens {
        [] => "''".to_owned(),
        [only] => only.clone(),
        [first, others @ ..] => {
            bind_with_body("token", first, &format!("if(empty(token), {}, token)", first_present(others)))
        }
    }
}

/// A token as a label of LogQL has it: a string that is not empty, or nothing.
pub(crate) fn as_label(token: &str) -> String {
    let label = format!(
        "multiIf(token IN ('', 'null', '\"\"'), '', {IS_STRING}, token, {IS_COMPLEX}, {DOUBT}, concat('\"', token, '\"'))"
    );
    bind("token", token, &label)
}
