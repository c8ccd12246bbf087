//! The fields of a structured body, by building all of it.

use model::limits::{BODY_PATH_NAMES_MAX, STRUCTURED_BODY_BYTES_MAX, STRUCTURED_BODY_DEPTH_MAX};
use model::{Attributes, Literal, Value};

/// The fields of a body as a map; `None` when it is not structured.
pub(super) fn body_fields(body: &Value) -> Option<Value> {
    let fields = match body {
        Value::Str(text) if text.len() > STRUCTURED_BODY_BYTES_MAX => None,
        Value::Str(text) if text.trim_matches(JSON_WHITE).starts_with('{') => json(text),
        Value::Str(text) => logfmt(text),
        Value::Map(_) if body.to_string().len() <= STRUCTURED_BODY_BYTES_MAX => Some(body.clone()),
        _ => None,
    };
    fields.filter(|fields| depth(fields) <= STRUCTURED_BODY_DEPTH_MAX)
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(values) => 1 + values.iter().map(depth).max().unwrap_or(0),
        Value::Map(entries) => 1 + entries.iter().map(|(_, value)| depth(value)).max().unwrap_or(0),
        // Written as an object.
        Value::Bytes(_) => 1,
        Value::Double(number) if !number.is_finite() => 1,
        Value::Empty | Value::Str(_) | Value::Bool(_) | Value::Int(_) | Value::Double(_) => 0,
    }
}

/// What a path names in a map or list.
pub(super) fn at_path(fields: &Value, path: &str) -> Vec<Value> {
    match fields {
        Value::Map(entries) if values_at_key(entries, path).is_empty() => inside(entries, path),
        Value::Map(entries) => values_at_key(entries, path),
        Value::Array(values) => {
            let (first, behind) = path.split_once('.').unwrap_or((path, ""));
            match first.parse::<usize>().ok().filter(|index| index.to_string() == first) {
                None => values.iter().flat_map(|value| at_path(value, path)).collect(),
                Some(index) if first == path => values.get(index).cloned().into_iter().collect(),
                Some(index) => values.get(index).map(|value| at_path(value, behind)).unwrap_or_default(),
            }
        }
        _ => vec![],
    }
}

/// What a path names in the maps and lists among these entries, the longest key first.
pub(super) fn inside(entries: &Attributes, path: &str) -> Vec<Value> {
    if path.split('.').count() > BODY_PATH_NAMES_MAX {
        return vec![];
    }
    for (dot, _) in path.rmatch_indices('.') {
        let outer = values_at_key(entries, &path[..dot]);
        let found: Vec<Value> = outer.iter().flat_map(|value| at_path(value, &path[dot + 1..])).collect();
        if !found.is_empty() {
            return found;
        }
    }
    vec![]
}

fn values_at_key(entries: &Attributes, wanted: &str) -> Vec<Value> {
    entries.iter().filter(|(key, _)| **key == *wanted).map(|(_, value)| value.clone()).collect()
}

/// What a table shows for a path: of repeated keys the first that leads to a value, and of a list all that it names.
pub(super) fn shown_at_path(fields: &Value, path: &str) -> Option<Value> {
    let Value::Map(entries) = fields else {
        let mut values = at_path(fields, path);
        return if values.len() > 1 { Some(Value::Array(values)) } else { values.pop() };
    };
    values_at_key(entries, path).into_iter().next().or_else(|| {
        let mut halves = model::path::halves(path);
        halves.find_map(|(first, second)| {
            values_at_key(entries, first).iter().find_map(|value| shown_at_path(value, second))
        })
    })
}

const JSON_WHITE: [char; 4] = [' ', '\t', '\n', '\r'];

fn json(text: &str) -> Option<Value> {
    let mut rest = text;
    let value = json_value(&mut rest, 0)?;
    rest.trim_start_matches(JSON_WHITE).is_empty().then_some(value)
}

fn take(rest: &mut &str, token: &str) -> bool {
    let behind = rest.trim_start_matches(JSON_WHITE).strip_prefix(token);
    *rest = behind.unwrap_or(rest);
    behind.is_some()
}

fn json_value(rest: &mut &str, depth: usize) -> Option<Value> {
    if depth > STRUCTURED_BODY_DEPTH_MAX + 1 {
        return None;
    }
    for (word, value) in [("null", Value::Empty), ("true", Value::Bool(true)), ("false", Value::Bool(false))] {
        if take(rest, word) {
            return Some(value);
        }
    }
    if take(rest, "\"") {
        return json_string(rest).map(|text| Value::Str(text.into()));
    }
    if take(rest, "[") {
        let mut values = vec![];
        while !take(rest, "]") {
            if !values.is_empty() && !take(rest, ",") {
                return None;
            }
            values.push(json_value(rest, depth + 1)?);
        }
        return Some(Value::Array(values));
    }
    if take(rest, "{") {
        let mut entries = vec![];
        while !take(rest, "}") {
            if !entries.is_empty() && !take(rest, ",") || !take(rest, "\"") {
                return None;
            }
            let key = json_string(rest)?;
            if !take(rest, ":") {
                return None;
            }
            entries.push((key.into(), json_value(rest, depth + 1)?));
        }
        return Some(Value::Map(entries));
    }
    json_number(rest)
}

fn json_string(rest: &mut &str) -> Option<String> {
    // UTF-16, so that escaped pairs come together by themselves.
    let mut units: Vec<u16> = vec![];
    let mut characters = rest.chars();
    loop {
        match characters.next()? {
            '"' => break,
            '\\' => match characters.next()? {
                'u' => {
                    let digits: String = characters.by_ref().take(4).collect();
                    let is_code = digits.len() == 4 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
                    if !is_code {
                        return None;
                    }
                    units.push(u16::from_str_radix(&digits, 16).ok()?);
                }
                escape => {
                    let index = "\"\\/bfnrt".find(escape)?;
                    units.push(u16::from(b"\"\\/\x08\x0c\n\r\t"[index]));
                }
            },
            control if control < ' ' => return None,
            plain => units.extend(plain.encode_utf16(&mut [0; 2]).iter()),
        }
    }
    *rest = characters.as_str();
    Some(String::from_utf16_lossy(&units))
}

fn json_number(rest: &mut &str) -> Option<Value> {
    let text = rest.trim_start_matches(JSON_WHITE);
    let length = text.find(|next: char| !next.is_ascii_digit() && !"+-.eE".contains(next)).unwrap_or(text.len());
    let (number, behind) = text.split_at(length);
    *rest = behind;
    let unsigned = number.strip_prefix('-').unwrap_or(number);
    // The language's numbers, less a sign before and zeroes that lead.
    let is_led_by_zero = unsigned.starts_with('0') && unsigned[1..].starts_with(|next: char| next.is_ascii_digit());
    if is_led_by_zero || number.starts_with('+') {
        return None;
    }
    let mantissa = number.split(['e', 'E']).next()?;
    Literal::number(mantissa)?;
    let exponent =
        number.split_once(['e', 'E']).map(|(_, exponent)| exponent.strip_prefix(['+', '-']).unwrap_or(exponent));
    if exponent.is_some_and(|digits| digits.is_empty() || !digits.bytes().all(|digit| digit.is_ascii_digit())) {
        return None;
    }
    if let Ok(whole) = number.parse() {
        return Some(Value::Int(whole));
    }
    // A double has no more than seventeen digits, and no end beyond its range: such a number stays as it is written.
    let digits: String = mantissa.chars().filter(char::is_ascii_digit).collect();
    let is_whole = !number.contains(['.', 'e', 'E']);
    let double = number.parse::<f64>().ok().filter(|double| double.is_finite());
    let is_exact = !is_whole && digits.trim_start_matches('0').trim_end_matches('0').len() <= 17;
    match double {
        Some(double) if is_exact => Some(Value::Double(double)),
        _ => Some(Value::Str(number.into())),
    }
}

/// The text after any colour codes at its start.
fn without_colours(text: &str) -> &str {
    match text.strip_prefix("\x1b[").and_then(|code| code.split_once('m')) {
        Some((numbers, rest)) if numbers.chars().all(|sign| "0123456789;".contains(sign)) => without_colours(rest),
        _ => text,
    }
}

/// The pairs and bare keys of a logfmt line.
fn logfmt(text: &str) -> Option<Value> {
    let line = text.trim();
    if line.starts_with('{') || line.contains(['\n', '\r']) {
        return None;
    }
    let mut entries: Vec<(Box<str>, Value)> = vec![];
    let mut pairs = 0;
    let mut bare = 0;
    let mut rest = line;
    while !rest.is_empty() {
        rest = without_colours(rest);
        let ends_key = |next: char| next.is_whitespace() || next.is_control() || matches!(next, '=' | '"');
        let (key, behind) = rest.split_at(rest.find(ends_key).unwrap_or(rest.len()));
        if key.is_empty() {
            return None;
        }
        let behind = without_colours(behind);
        let value = match behind.strip_prefix('=') {
            None => {
                bare += 1;
                rest = behind;
                Value::Bool(true)
            }
            Some(quoted) if quoted.starts_with('"') => {
                pairs += 1;
                let mut characters = quoted[1..].chars();
                let mut written = String::new();
                loop {
                    match characters.next()? {
                        '"' => break,
                        '\\' => written.extend(['\\', characters.next()?]),
                        plain => written.push(plain),
                    }
                }
                rest = characters.as_str();
                // The escapes are tested with examples.
                let mut value = String::new();
                model::logfmt::push_unescaped(&written, &mut value);
                Value::Str(value.into())
            }
            Some(plain) => {
                pairs += 1;
                let (value, behind) = plain.split_at(plain.find([' ', '\t']).unwrap_or(plain.len()));
                rest = behind;
                // What stands there is text, whatever it looks like.
                Value::Str(value.into())
            }
        };
        entries.push((key.into(), value));
        let behind = rest.trim_start_matches([' ', '\t']);
        if behind.len() == rest.len() && !rest.is_empty() {
            return None;
        }
        rest = behind;
    }
    (pairs > bare).then_some(Value::Map(entries))
}

#[cfg(test)]
mod tests;
