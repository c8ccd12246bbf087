//! Finds a field of a JSON or logfmt body in SQL.
//!
//! The result is a *token*: the field's only value as JSON, with the digits that were sent. It is empty if the body lacks the field, and
//! [`DOUBT`] wherever ClickHouse might read the body differently than the scan does.
//!
//! Start at [`path_token`].

use crate::pattern::literal;
use crate::scalar::Scalar;
use crate::statement::{Parameters, bind};
use model::ValueKind;
use model::limits::{STRUCTURED_BODY_BYTES_MAX, STRUCTURED_BODY_DEPTH_MAX};
use std::collections::BTreeSet;

pub(crate) const DOUBT: &str = "'?'";
/// The value of `token`, unless [`IS_COMPLEX`] holds.
pub(crate) const SCALAR: Scalar<'static> =
    Scalar { text: "trimBoth(token, '\"')", is_string: "startsWith(token, '\"')" };
/// Whether `token` is in doubt, or is null, a list, a map or a string with escapes.
pub(crate) const IS_COMPLEX: &str = r"(substring(token, 1, 1) IN ('?', 'n', '[', '{') OR position(token, '\\') > 0)";
/// Whether `token` is a whole number without a sign, which a double holds exactly.
pub(crate) const IS_DIGITS: &str = "(length(token) BETWEEN 1 AND 15 AND empty(trimLeft(token, '0123456789')))";

const STR: u8 = ValueKind::Str as u8;
const MAP: u8 = ValueKind::Map as u8;
/// A pair of a logfmt line that every parser reads alike.
const PAIR: &str = r#"[-.0-9@A-Z_a-z]+=(?:"(?:[^"\\\p{Cc}\p{Zl}\p{Zp}]|\\["\\nt])*"|[^"\p{Cc}\p{Z}]*)"#;

/// The token of `body.PATH`; `None` for a path with an index or an unusual character.
pub(crate) fn path_token(path: &str, parameters: &mut Parameters) -> Option<String> {
    let names = Vec::from_iter(path.split('.'));
    if !names.iter().all(|name| is_plain_name(name)) {
        return None;
    }
    let mut json = member(&names, parameters);
    if names.len() > 1 {
        // A key that is the whole path takes precedence. Paths with other dots inside their keys are left to the scan.
        let flat = member(&[path], parameters);
        let mut has_dotted_key = Vec::new();
        for name in &names[1..] {
            has_dotted_key.push(format!("position(body, {}) > 0", parameters.text(&format!(".{name}\""))));
        }
        json = format!("if({}, ifNull(nullIf({flat}, ''), {DOUBT}), {json})", has_dotted_key.join(" OR "));
    }
    let logfmt = logfmt_value(path, parameters);
    Some(by_syntax(path, &json, &logfmt, parameters))
}

/// The token that gives LogQL's `| json` this label. The keys `a_b`, `a-b` and `b` within `a` all give `a_b`.
pub(crate) fn label_token(label: &str, parameters: &mut Parameters) -> Option<String> {
    if label == "__error__" {
        let token = by_syntax(label, &format!("if(isValidJSON(body), '', {DOUBT})"), DOUBT, parameters);
        return Some(format!("if(startsWith(body, '{{'), {token}, {DOUBT})"));
    }
    let names = Vec::from_iter(label.split('_'));
    if !names.iter().all(|name| is_plain_name(name)) {
        return None;
    }
    let mut json = member(&[label], parameters);
    if let [first, .., last] = names[..] {
        let whole = occurrences(&format!("\"{label}\""), parameters);
        let starts = occurrences(&format!("\"{first}"), parameters);
        let ends = occurrences(&format!("{last}\""), parameters);
        let nested = member(&names, parameters);
        json = format!(
            "multiIf(least({starts}, {ends}) = {whole}, {json}, {ends} = 1, ifNull(nullIf({nested}, ''), {DOUBT}), {DOUBT})"
        );
    }
    Some(by_syntax(label, &json, "''", parameters))
}

/// Chooses between the token of a JSON object and that of any other line.
fn by_syntax(key: &str, json: &str, other: &str, parameters: &mut Parameters) -> String {
    let escapes = BTreeSet::from_iter(key.encode_utf16().map(|unit| format!("{unit:04x}")));
    let escapes = parameters.text(&format!(r"(?i)\\u(?:{})", Vec::from_iter(escapes).join("|")));
    // The text of a map writes bytes and infinite numbers as objects whose keys begin with `$`.
    let is_unusual = format!(
        "length(body) > {STRUCTURED_BODY_BYTES_MAX} OR (body_kind != {STR} AND (body_kind != {MAP} OR position(body, '\"$') > 0)) \
         OR (position(body, '\\\\u') > 0 AND match(body, {escapes})) \
         OR countSubstrings(body, '{{') + countSubstrings(body, '[') >= {STRUCTURED_BODY_DEPTH_MAX}"
    );
    format!(
        "if(startsWith(body, '{{'), if({is_unusual}, {DOUBT}, {json}), \
         multiIf(body_kind != {STR}, '', match(body, '^[^!-~]+[{{]'), {DOUBT}, {other}))"
    )
}

/// The token at some keys of nested objects.
fn member(names: &[&str], parameters: &mut Parameters) -> String {
    let last = names[names.len() - 1];
    let count = occurrences(&format!("\"{last}\""), parameters);
    let mut path = "body".to_owned();
    let mut repeats = Vec::new();
    for name in names {
        let name = parameters.text(name);
        repeats.push(format!("countEqual(JSONExtractKeys({path}), {name})"));
        path = format!("{path}, {name}");
    }
    // `JSONExtractRaw` prints a number anew, so that 1.0 becomes 1. The simple function copies it, but takes the first key at any depth.
    let copied = format!("trimBoth(simpleJSONExtractRaw(body, {}), ' \\t\\r\\n')", parameters.text(last));
    // It also misses the end of a string whose last character is a backslash.
    let checked = format!(r#"if(empty(copied) OR position(copied, '\\\\"') > 0, {DOUBT}, copied)"#);
    let copied = bind("copied", &copied, &checked);
    let is_unique = format!("{} = 1", repeats.join(" * "));
    let parsed = format!(
        "multiIf({} = 0 AND isValidJSON(body), '', \
         {is_unique} AND JSONType({path}) IN ('String', 'Int64', 'Bool') AND NOT match(body, ':[^!-~]*-0'), JSONExtractRaw({path}), {DOUBT})",
        repeats[0]
    );
    format!("multiIf({count} = 0, '', {count} = 1 AND JSONHas({path}), {copied}, {parsed})")
}

fn logfmt_value(key: &str, parameters: &mut Parameters) -> String {
    let pattern = literal(key);
    let is_logfmt = parameters.text(&format!("^(?:{PAIR}(?: +|$))+$"));
    let has_pair = parameters.text(&format!("^(?:{PAIR} +)*{pattern}="));
    let value = parameters.text(&format!(r#"(?:^| ){pattern}=("[^"]*|[^ ]*)"#));
    let start = parameters.text(&format!(" {key}="));
    let key = parameters.text(key);
    let quoted = format!(r#"if(position(value, '\\') > 0, {DOUBT}, concat('"', trimLeft(value, '"'), '"'))"#);
    let token = bind("value", &format!("extract(body, {value})"), &quoted);
    format!(
        "multiIf(position(body, {key}) = 0 OR position(body, '=') = 0, '', \
         length(body) > {STRUCTURED_BODY_BYTES_MAX} OR NOT match(body, {is_logfmt}), {DOUBT}, NOT match(body, {has_pair}), '', \
         countSubstrings(concat(' ', body), {start}) = 1, {token}, {DOUBT})"
    )
}

fn occurrences(text: &str, parameters: &mut Parameters) -> String {
    format!("countSubstrings(body, {})", parameters.text(text))
}

/// Whether a key is no index into a list, and has no other spelling in JSON than with `\u`.
fn is_plain_name(name: &str) -> bool {
    name.chars().all(|next| next.is_alphanumeric() || matches!(next, '_' | '-' | '@'))
        && !name.bytes().all(|byte| byte.is_ascii_digit())
}
