//! Finds a field of a JSON or logfmt body in SQL, as a [token](crate::token) with the digits that were sent.
//!
//! [`labels`] does the same for LogQL's parsers, and [`message`] finds the message of a line.
//!
//! Start at [`path_token`].

pub(crate) mod labels;
pub(crate) mod message;

use crate::json_path::{from_body, path_values, tested_tokens};
use crate::pattern::literal;
use crate::statement::{DOUBT, Parameters, bind, bind_with_body};
use crate::token::{self, IS_COMPLEX, verdict_for_any};
use model::limits::{PARSED_FIELDS_MAX, STRUCTURED_BODY_BYTES_MAX, STRUCTURED_BODY_DEPTH_MAX};
use model::{Filter, ValueKind};
use std::collections::BTreeSet;

const STR: u8 = ValueKind::Str as u8;
const MAP: u8 = ValueKind::Map as u8;
/// A pair of a logfmt line that every parser reads alike. Its escapes are also those of JSON.
const PAIR: &str = r#"[-.0-9@A-Z_a-z]+=(?:"(?:[^"\\\p{Cc}\p{Zl}\p{Zp}]|\\["\\nt])*"|[^"\p{Cc}\p{Z}]*)"#;
const BARE_KEY: &str = "[-.0-9@A-Z_a-z]+";
/// Whether the body has so many words before its first quote that most of its keys would be bare. It is then no logfmt line.
const IS_PROSE: &str = "countMatches(substringIndex(body, '\"', 1), '(?:^| )[!-~]') >= 2 * countSubstrings(body, '=')";
/// The token of `value`, which is that of a [`PAIR`].
const LOGFMT_TOKEN: &str = "if(startsWith(value, '\"'), value, toJSONString(value))";

/// The token of `body.PATH`; `None` for a path with an index or an unusual character.
pub(crate) fn path_token(path: &str, parameters: &mut Parameters) -> Option<String> {
    let json = json_value(path, parameters)?;
    let logfmt = logfmt_value(path, parameters);
    Some(by_syntax(path, &json, &logfmt, parameters))
}

/// The [verdict](crate::scalar) of a condition on `body.PATH`, also where the path leads through lists or ends at one.
pub(crate) fn path_verdict(path: &str, filter: &Filter, parameters: &mut Parameters) -> Option<String> {
    let mut json = json_value(path, parameters).unwrap_or_else(|| DOUBT.to_owned());
    // A line with a list on the path would be parsed several times before it is found to be in doubt.
    let mut lists = Vec::new();
    for name in path.rsplit('.').skip(1) {
        lists.extend([format!("\"{name}\":["), format!("\"{name}\": [")]);
    }
    if !lists.is_empty() {
        let has_list = format!("multiSearchAny(body, {})", parameters.texts(lists.iter().map(String::as_str)));
        json = format!("if({has_list}, {DOUBT}, {json})");
    }
    let logfmt = logfmt_value(path, parameters);
    let token = by_syntax(path, &json, &logfmt, parameters);
    let values = path_values(&from_body(path, '.', parameters), path)?;
    let walked = tested_tokens(&values, "body", path, filter, parameters);
    let is_walked = format!("{IS_COMPLEX} AND startsWith(body, '{{') AND NOT ({})", is_unusual(path, parameters));
    let of_values = verdict_for_any(&walked, filter, parameters)?;
    let of_token = token::verdict(filter, parameters)?;
    Some(bind_with_body("token", &token, &format!("if({is_walked}, {of_values}, {of_token})")))
}

/// The token of the field that `parse json` makes under this name.
pub(crate) fn parsed_json_token(name: &str, parameters: &mut Parameters) -> Option<String> {
    let json = json_value(name, parameters)?;
    // An object is no field, unless it is empty.
    let is_doubtful = format!("startsWith(token, '{{') OR countSubstrings(body, ':') >= {PARSED_FIELDS_MAX}");
    let json = bind_with_body("token", &json, &format!("if(notEmpty(token) AND ({is_doubtful}), {DOUBT}, token)"));
    Some(by_syntax(name, &json, "''", parameters))
}

/// The token of the field that `parse logfmt` makes under this name.
pub(crate) fn parsed_logfmt_token(name: &str, parameters: &mut Parameters) -> String {
    format!(
        "multiIf(body_kind != {STR} OR startsWith(body, '{{'), '', 2 * countSubstrings(body, '=') >= {PARSED_FIELDS_MAX}, {DOUBT}, {})",
        logfmt_value(name, parameters)
    )
}

/// The token at a path in a body that begins like a JSON object; `None` for a path with an index or an unusual character.
fn json_value(path: &str, parameters: &mut Parameters) -> Option<String> {
    let names = Vec::from_iter(path.split('.'));
    if !names.iter().all(|name| is_plain_name(name)) {
        return None;
    }
    let nested = member(&names, parameters);
    if names.len() == 1 {
        return Some(nested);
    }
    // A key that is the whole path takes precedence. Paths with other dots inside their keys are in doubt.
    let flat = member(&[path], parameters);
    let mut has_dotted_key = Vec::new();
    for name in &names[1..] {
        has_dotted_key.push(format!("position(body, {}) > 0", parameters.text(&format!(".{name}\""))));
    }
    Some(format!("if({}, ifNull(nullIf({flat}, ''), {DOUBT}), {nested})", has_dotted_key.join(" OR ")))
}

/// Chooses between the token of a JSON object and that of any other line.
fn by_syntax(key: &str, json: &str, other: &str, parameters: &mut Parameters) -> String {
    format!(
        "if(startsWith(body, '{{'), if({}, {DOUBT}, {json}), \
         multiIf(body_kind != {STR}, '', match(body, '^[^!-~]+[{{]'), {DOUBT}, {other}))",
        is_unusual(key, parameters)
    )
}

/// Whether a body that begins like a JSON object is beyond the scan's limits, or may spell a character of this key with an escape.
fn is_unusual(key: &str, parameters: &mut Parameters) -> String {
    let escapes = BTreeSet::from_iter(key.encode_utf16().map(|unit| format!("{unit:04x}")));
    let escapes = parameters.text(&format!(r"(?i)\\u(?:{})", Vec::from_iter(escapes).join("|")));
    // The text of a map writes bytes and infinite numbers as objects whose keys begin with `$`.
    format!(
        "length(body) > {STRUCTURED_BODY_BYTES_MAX} OR (body_kind != {STR} AND (body_kind != {MAP} OR position(body, '\"$') > 0)) \
         OR (position(body, '\\\\u') > 0 AND match(body, {escapes})) \
         OR countSubstrings(body, '{{') + countSubstrings(body, '[') >= {STRUCTURED_BODY_DEPTH_MAX}"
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
    let is_logfmt = is_logfmt(parameters);
    let has_pair = parameters.text(&format!("^(?:(?:{PAIR}|{BARE_KEY}) +)*{pattern}="));
    let may_be_bare = parameters.text(&format!("(?:^| ){pattern}(?: |$)"));
    let value = parameters.text(&format!(r#"(?:^| ){pattern}=("(?:[^"\\]|\\.)*"|[^ ]*)"#));
    let start = parameters.text(&format!(" {key}="));
    let key = parameters.text(key);
    let token = bind("value", &format!("extract(body, {value})"), LOGFMT_TOKEN);
    format!(
        "multiIf(position(body, {key}) = 0 OR position(body, '=') = 0, '', length(body) > {STRUCTURED_BODY_BYTES_MAX}, {DOUBT}, \
         NOT {is_logfmt}, if({IS_PROSE}, '', {DOUBT}), match(body, {may_be_bare}), {DOUBT}, NOT match(body, {has_pair}), '', \
         countSubstrings(concat(' ', body), {start}) = 1, {token}, {DOUBT})"
    )
}

/// Whether the body is a logfmt line that every parser reads alike.
fn is_logfmt(parameters: &mut Parameters) -> String {
    // It needs more pairs than bare keys. Here each bare key follows a pair, and at least one pair has none after it.
    let pair_and_key = format!("{PAIR}(?: +{BARE_KEY})?");
    let line = format!("^(?:{pair_and_key} +)*{PAIR}(?: +{pair_and_key})* *$");
    format!("match(body, {})", parameters.text(&line))
}

fn occurrences(text: &str, parameters: &mut Parameters) -> String {
    format!("countSubstrings(body, {})", parameters.text(text))
}

/// Whether a key is no index into a list, and has no other spelling in JSON than with `\u`.
fn is_plain_name(name: &str) -> bool {
    name.chars().all(|next| next.is_alphanumeric() || matches!(next, '_' | '-' | '@'))
        && !name.bytes().all(|byte| byte.is_ascii_digit())
}
