//! The [tokens](crate::token) of the labels that LogQL's `json` and `logfmt` make.
//!
//! The name of a label has an underscore for each character of its key that is no letter or digit.

use super::{MAP, STR, by_syntax, is_plain_name, member, occurrences};
use crate::condition::Detail;
use crate::json_path::label_value;
use crate::limits::{LABELLED_LINE_BYTES_MAX, NESTED_NAME_BYTES_MAX, WALKED_PATH_BYTES_MAX};
use crate::pattern::literal;
use crate::statement::{DOUBT, Parameters, bind};

/// A quoted value, with its quotes.
const QUOTED: &str = r#""(?:[^"\\]|\\(?s:.))*""#;
/// A value without quotes that is not empty.
const UNQUOTED: &str = r#"[^\x{0}-\x{20}"][^\x{0}-\x{20}]*"#;
const KEY_CHARACTER: &str = r"[^\x{0}-\x{20}=]";
const SPACE: &str = r"[\x{0}-\x{20}]";
/// What a key may have where its label has an underscore. That includes letters beyond ASCII, which are then doubted.
const SEPARATOR: &str = r#"[^\x{0}-\x{20}="0-9A-Za-z]"#;
/// A quoted value that JSON reads alike.
const IS_JSON_STRING: &str = r#"^"(?:[^\\\x{0}-\x{1f}]|\\["\\nt])*$"#;

/// The label of a bare `json`. The keys `a_b`, `a-b` and `b` within `a` all give `a_b`.
pub(crate) fn json_label(label: &str, detail: Detail, parameters: &mut Parameters) -> Option<String> {
    let names = Vec::from_iter(label.split('_'));
    if !names.iter().all(|name| is_plain_name(name)) {
        return None;
    }
    let mut json = member(&[label], parameters);
    if let [first, .., last] = names[..] {
        let whole = occurrences(&format!("\"{label}\""), parameters);
        let starts = occurrences(&format!("\"{first}"), parameters);
        let ends = occurrences(&format!("{last}\""), parameters);
        let other = if detail == Detail::Full && label.is_ascii() && label.len() <= WALKED_PATH_BYTES_MAX {
            label_value(label, parameters)
        } else {
            format!("if({ends} = 1, ifNull(nullIf({}, ''), {DOUBT}), {DOUBT})", member(&names, parameters))
        };
        json = format!("if(least({starts}, {ends}) = {whole}, {json}, {other})");
    }
    Some(by_syntax(label, &within_limit(&json), "''", parameters))
}

/// The label of a `json` with a path.
pub(crate) fn json_member(keys: &[Box<str>], parameters: &mut Parameters) -> Option<String> {
    let keys = Vec::from_iter(keys.iter().map(|key| &**key));
    if !keys.iter().all(|key| key.split('.').all(is_plain_name)) {
        return None;
    }
    let json = member(&keys, parameters);
    Some(by_syntax(&keys.concat(), &within_limit(&json), "''", parameters))
}

/// The label `__error__` after a `json`, which has this text for a line that is no object.
pub(crate) fn json_error(text: &str, parameters: &mut Parameters) -> String {
    let error = parameters.text(&format!("\"{text}\""));
    let of_object = format!("if(isValidJSON(body) AND position(body, 'error__') = 0, '', {DOUBT})");
    let token = by_syntax("_error", &within_limit(&of_object), &error, parameters);
    format!("if(body_kind IN ({STR}, {MAP}) AND NOT mapContains(attributes, '__error__'), {token}, {DOUBT})")
}

/// Doubts the token of a JSON object whose labels may exceed LogQL's limit for one line.
fn within_limit(token: &str) -> String {
    // The name of each nested member repeats the keys above it, which may be nearly as long as the line.
    let has_long_names = format!(
        "countSubstrings(body, '{{') > 1 AND length(body) * countSubstrings(body, ':') > {NESTED_NAME_BYTES_MAX}"
    );
    format!("if(length(body) > {LABELLED_LINE_BYTES_MAX} OR ({has_long_names}), {DOUBT}, {token})")
}

/// The label of a bare `logfmt`; `None` for a name that a key which begins with a digit could give.
pub(crate) fn logfmt_label(label: &str, parameters: &mut Parameters) -> Option<String> {
    if label.strip_prefix('_').is_some_and(|rest| !rest.starts_with('_')) {
        return None;
    }
    let pattern = Vec::from_iter(label.split('_').map(literal)).join(SEPARATOR);
    let piece = label.split('_').max_by_key(|piece| piece.len())?;
    Some(first_pair(&pattern, label.len(), piece, parameters))
}

/// The label of a `logfmt` with a key; `None` for a text that can be no key.
pub(crate) fn logfmt_key(key: &str, parameters: &mut Parameters) -> Option<String> {
    if key.is_empty() || key.contains(|next: char| next <= ' ' || matches!(next, '=' | '"')) {
        return None;
    }
    Some(first_pair(&literal(key), key.len(), key, parameters))
}

/// The first value, other than an empty one, whose key matches a pattern. Each such key has `key_bytes` bytes, and contains `piece`.
///
/// LogQL takes pairs from any line, and passes over its other words.
fn first_pair(pattern: &str, key_bytes: usize, piece: &str, parameters: &mut Parameters) -> String {
    let value = format!(r#"(?:"(?:[^"\\]|\\(?s:.))+"|{UNQUOTED})"#);
    // A line can be divided into these in only one way, so no pair is found within a quoted value.
    let word =
        format!("{SPACE}|{KEY_CHARACTER}*={QUOTED}|(?:{KEY_CHARACTER}*=(?:{UNQUOTED})?|{KEY_CHARACTER}+){SPACE}");
    let has_pair = parameters.text(&format!("^(?:{word})*{pattern}={value}"));
    let first = parameters.text(&format!("^(?:{word})*?({pattern}={value})"));
    // Where the key occurs only once, it can be found without dividing the line, which is much faster.
    let only = parameters.text(&format!("({pattern}={value})"));
    let piece = parameters.text(piece);
    let pair = format!("if(countSubstrings(body, {piece}) = 1, extract(body, {only}), extract(body, {first}))");
    let value = format!("substring(pair, {key_bytes} + 2)");
    let token = format!(
        "multiIf(position(pair, '=') != {key_bytes} + 1, {DOUBT}, NOT startsWith({value}, '\"'), toJSONString({value}), \
         match({value}, {}), {value}, {DOUBT})",
        parameters.text(IS_JSON_STRING)
    );
    format!(
        "multiIf(body_kind NOT IN (0, {STR}, {MAP}) OR length(body) > {LABELLED_LINE_BYTES_MAX}, {DOUBT}, \
         position(body, {piece}) = 0 OR NOT match(body, {has_pair}), '', {})",
        bind("pair", &pair, &token)
    )
}
