//! `| json`, `| json label="path"` and `| unpack`.
//!
//! Without arguments each string, number and bool becomes a label, named by its path with underscores. Arrays are left out.

use crate::entry::Entry;
use crate::tokens::string;
use model::Spend;
use model::json::{self, elements, members, unescaped};
use model::limits::{BODY_PATH_NAMES_MAX, STRUCTURED_BODY_BYTES_MAX};
use std::borrow::Cow;

/// The value of `__error__` for a line that is no JSON object.
pub(crate) const JSON_ERROR: &str = "JSONParserErr";

/// Each step of a path may read nearly the whole line, which is reported to `spend`.
pub(super) fn extract<E>(
    line: &str,
    chosen: &[(Box<str>, Vec<Box<str>>)],
    entry: &mut Entry<'_>,
    spend: Spend<'_, E>,
) -> Result<(), E> {
    if !check_object(line, entry) {
        return Ok(());
    }
    if chosen.is_empty() {
        flatten(line, &mut String::new(), entry);
    }
    for (name, path) in chosen {
        spend(line.len() * path.len())?;
        if let Some(value) = path.iter().try_fold(line, |value, key| inside(value, key)) {
            entry.extract(name, &value_text(value));
        }
    }
    Ok(())
}

/// Takes apart what Promtail's stage `pack` wrote: returns the line in `_entry`, and makes labels of the other strings.
/// An object without `_entry` stays as it is.
pub(super) fn unpack(line: &str, entry: &mut Entry<'_>) -> Option<String> {
    const LINE_KEY: &str = "_entry";
    let packed = check_object(line, entry).then(|| json::string(inside(line, LINE_KEY)?))??;
    members(line, &mut |key, value| {
        if let Some(value) = json::string(value)
            && key != LINE_KEY
        {
            entry.extract(&unescaped(key), &unescaped(value));
        }
    });
    Some(unescaped(packed).into_owned())
}

/// Marks the entry unless the line is a JSON object.
fn check_object(line: &str, entry: &mut Entry<'_>) -> bool {
    let is_object = line.len() <= STRUCTURED_BODY_BYTES_MAX && members(line, &mut |_, _| {}).is_some();
    if !is_object {
        entry.fail(JSON_ERROR, "the line is not a JSON object of at most 256 KiB");
    }
    is_object
}

/// Recurses as deep as a valid object is nested, which its reader limits.
fn flatten(object: &str, name: &mut String, entry: &mut Entry<'_>) {
    let before = name.len();
    members(object, &mut |key, value| {
        name.truncate(before);
        name.push_str(&unescaped(key));
        // Charged even if it makes no label: a long prefix is copied for each key below it.
        if !entry.reserve_capacity(name.len()) {
            return;
        }
        if value.starts_with('{') {
            name.push('_');
            flatten(value, name, entry);
        } else if !value.starts_with('[') {
            entry.extract(name, &value_text(value));
        }
    });
}

/// A member of an object, or an element of an array by its index.
fn inside<'t>(value: &'t str, wanted: &str) -> Option<&'t str> {
    let mut found = None;
    if value.starts_with('[') {
        let wanted = wanted.parse::<usize>().ok()?;
        let mut index = 0;
        elements(value, &mut |element| {
            found = found.or((index == wanted).then_some(element));
            index += 1;
        })?;
    } else {
        members(value, &mut |key, member| found = found.or((unescaped(key) == wanted).then_some(member)))?;
    }
    found
}

fn value_text(value: &str) -> Cow<'_, str> {
    json::string(value).map_or(if value == "null" { "" } else { value }.into(), unescaped)
}

/// The keys and indexes of a path such as `request.headers["User-Agent"]` or `servers[0]`.
pub(crate) fn json_path(text: &str) -> Result<Vec<Box<str>>, String> {
    let mut path = Vec::new();
    let mut rest = text.trim();
    while !rest.is_empty() || path.is_empty() {
        let (key, behind) = match rest.strip_prefix('[') {
            Some(quoted) if quoted.starts_with('"') => {
                let (key, length) = string(quoted)?;
                (key, quoted[length..].strip_prefix(']').ok_or_else(invalid_path)?)
            }
            Some(index) => {
                index.split_once(']').map(|(key, behind)| (key.to_owned(), behind)).ok_or_else(invalid_path)?
            }
            None => {
                let (key, behind) = rest.split_at(rest.find(['.', '[']).unwrap_or(rest.len()));
                (key.to_owned(), behind)
            }
        };
        if key.is_empty() || path.len() == BODY_PATH_NAMES_MAX {
            return Err(invalid_path());
        }
        path.push(key.into());
        rest = behind.strip_prefix('.').unwrap_or(behind);
    }
    Ok(path)
}

/// Describes the syntax of a path, for an error message.
fn invalid_path() -> String {
    format!("expected a path of at most {BODY_PATH_NAMES_MAX} names, such as a.b[0] or a[\"b c\"]")
}
