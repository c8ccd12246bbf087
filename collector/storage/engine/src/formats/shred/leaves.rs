//! Finds the values of a JSON or logfmt line, and their paths.
//!
//! The two are separate because the paths are needed only once for all lines with the same keys.

use super::key::BodyKind;
use super::numbers::read_double;
use crate::limits::BODY_PATH_BYTES_MAX;
use basics::TextHash;
use model::limits::{BODY_PATH_NAMES_MAX, STRUCTURED_BODY_BYTES_MAX};
use model::logfmt::{self, RawValue};
use model::{ValueKind, json};
use std::collections::HashMap;
use std::ops::Range;

/// A value of a line that is not an object.
#[derive(Debug, Clone)]
pub(super) struct Leaf {
    /// Where it is in the line, without quotes.
    pub(super) bytes: Range<usize>,
    /// `None` for a value that no column can hold.
    pub(super) kind: Option<BodyKind>,
    /// A bool, an integer, or the bits of a double.
    pub(super) bits: u64,
    /// See [`super::Placeholder::decimals`].
    pub(super) decimals: u8,
}

/// Lists the values of a body in their order; `None` when the body has no fields.
pub(super) fn find_leaves(kind: ValueKind, line: &str, leaves: &mut Vec<Leaf>) -> Option<()> {
    leaves.clear();
    // This must match the definition of `model::BodyPath`, because queries look for no fields in a body that is refused
    // here.
    if line.len() > STRUCTURED_BODY_BYTES_MAX || !matches!(kind, ValueKind::Str | ValueKind::Map) {
        return None;
    }
    // The text form of a map differs from JSON in its keys that begin with a dollar sign. Such a body stays whole.
    if kind == ValueKind::Map && line.contains("\"$") {
        return Some(());
    }
    if is_json(line) {
        return json_leaves(line, line, 1, leaves);
    }
    logfmt::walk(line, &mut |key, value| {
        // String columns are read with the escapes of JSON, so a value fits only if JSON gives it the same meaning. The
        // unquoted `C:\new` would get a line break. A bare key means true, and has no text to store.
        let (text, fits) = match value {
            RawValue::Nothing => (&key[key.len()..], false),
            RawValue::Plain(text) => (text, !text.bytes().any(|byte| byte < b' ' || byte == b'\\')),
            RawValue::Quoted(text) => (text, reads_as_json(text)),
        };
        leaves.push(Leaf { bytes: range_in(line, text), kind: fits.then_some(BodyKind::Str), bits: 0, decimals: 0 });
    })
}

fn is_json(line: &str) -> bool {
    line.trim_start_matches(json::WHITE).starts_with('{')
}

/// No path reaches into a deeper object, so that one is a leaf.
fn is_opened(value: &str, depth: usize) -> bool {
    value.starts_with('{') && depth < BODY_PATH_NAMES_MAX
}

fn json_leaves(line: &str, object: &str, depth: usize, leaves: &mut Vec<Leaf>) -> Option<()> {
    json::members_while(object, &mut |_, value| {
        if is_opened(value, depth) {
            return json_leaves(line, value, depth + 1, leaves).is_some();
        }
        // Strings keep their escapes, since loggers escape different characters and the line must come back exactly.
        let (text, (kind, bits, decimals)) = match json::string(value) {
            Some(text) => (text, (BodyKind::Str, 0, 0)),
            None => (value, scalar(value).unwrap_or((BodyKind::Json, 0, 0))),
        };
        leaves.push(Leaf { bytes: range_in(line, text), kind: Some(kind), bits, decimals });
        true
    })
}

/// The type, bits and decimals of a bool, or of a number that they spell exactly.
fn scalar(value: &str) -> Option<(BodyKind, u64, u8)> {
    match value {
        "true" | "false" => Some((BodyKind::Bool, u64::from(value == "true"), 0)),
        // As an integer it would be rendered without its sign.
        "-0" => None,
        _ => match value.parse::<i64>() {
            Ok(number) => Some((BodyKind::Int, number.cast_unsigned(), 0)),
            Err(_) => read_double(value).map(|(number, decimals)| (BodyKind::Double, number.to_bits(), decimals)),
        },
    }
}

/// True when a quoted value of logfmt has only the usual escapes, to which JSON gives the same meaning.
fn reads_as_json(text: &str) -> bool {
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        if byte < b' ' || byte == b'\\' && !matches!(bytes.next(), Some(b'n' | b'r' | b't' | b'"' | b'\\' | b'/')) {
            return false;
        }
    }
    true
}

fn range_in(line: &str, piece: &str) -> Range<usize> {
    let start = piece.as_ptr().addr() - line.as_ptr().addr();
    start..start + piece.len()
}

/// Marks a value in an outline. UTF-8 has no such byte.
const VALUE_MARK: u8 = 0xff;

/// Writes a line without its values. Lines with the same outline have the same paths.
///
/// It includes each value's type and decimals: the type selects the column, and the decimals are part of the placeholder.
#[inline]
pub(super) fn write_outline(line: &str, leaves: &[Leaf], outline: &mut Vec<u8>) {
    outline.clear();
    let mut start = 0;
    for leaf in leaves {
        outline.extend_from_slice(&line.as_bytes()[start..leaf.bytes.start]);
        outline.extend([VALUE_MARK, leaf.kind.map_or(VALUE_MARK, |kind| kind as u8), leaf.decimals]);
        start = leaf.bytes.end;
    }
    outline.extend_from_slice(&line.as_bytes()[start..]);
}

/// True when a body with these leaves may have fields that are not among them, because it stays whole.
pub(super) fn has_unlisted_fields(line: &str, leaves: &[Leaf]) -> bool {
    leaves.is_empty() && line.contains("\"$")
}

/// The paths of a line.
pub(super) struct LinePaths {
    /// By leaf; `None` for a path that is not [usable](is_usable_path).
    pub(super) leaves: Vec<Option<LeafPath>>,
    pub(super) objects: Vec<String>,
}

pub(super) struct LeafPath {
    pub(super) text: String,
    /// It names no other value of the line.
    pub(super) is_unique: bool,
}

impl LinePaths {
    pub(super) fn new(line: &str, leaves: &[Leaf]) -> LinePaths {
        let mut paths = Vec::with_capacity(leaves.len());
        let mut objects = Vec::new();
        if is_json(line) {
            json_paths(line, Some(""), 1, &mut paths, &mut objects);
        } else {
            logfmt::walk(line, &mut |key, _| paths.push(joined("", key)));
        }
        // For each path, whether it is repeated, and whether it may be a list that longer paths reach into.
        let mut seen: HashMap<&str, (bool, bool), TextHash> = HashMap::default();
        let of_leaves = paths.iter().zip(leaves).filter_map(|(path, leaf)| Some((path.as_ref()?, leaf.kind)));
        for (path, kind) in of_leaves.chain(objects.iter().map(|path| (path, None))) {
            seen.entry(path).and_modify(|known| known.0 = true).or_insert((false, kind == Some(BodyKind::Json)));
        }
        // Queries trust a column without reading the skeleton, so a path must name exactly one value. It may not if it
        // occurs twice, as in `{"a.b":1,"a":{"b":2}}`, or if a prefix is repeated or may be a list, as in
        // `{"a":[1],"a.0":2}`.
        let is_unique = |path: &String| {
            let mut prefixes = path.match_indices('.').filter_map(|(dot, _)| seen.get(&path[..dot]));
            !seen[path.as_str()].0 && prefixes.all(|prefix| *prefix == (false, false))
        };
        // A map that stays whole has paths, but no leaves.
        let are_unique: Vec<bool> =
            paths.iter().take(leaves.len()).map(|path| path.as_ref().is_some_and(is_unique)).collect();
        let leaves =
            paths.into_iter().zip(are_unique).map(|(text, is_unique)| Some(LeafPath { text: text?, is_unique }));
        LinePaths { leaves: leaves.collect(), objects }
    }
}

/// `prefix` is empty or ends in a dot.
fn json_paths(
    object: &str,
    prefix: Option<&str>,
    depth: usize,
    leaves: &mut Vec<Option<String>>,
    objects: &mut Vec<String>,
) {
    json::members(object, &mut |key, value| {
        // The values below an unusable key are still listed, without paths, so that the list lines up with the leaves.
        let path = prefix.and_then(|prefix| joined(prefix, &json::unescaped(key)));
        if !is_opened(value, depth) {
            return leaves.push(path);
        }
        json_paths(value, path.as_ref().map(|path| format!("{path}.")).as_deref(), depth + 1, leaves, objects);
        objects.extend(path);
    });
}

fn joined(prefix: &str, key: &str) -> Option<String> {
    Some([prefix, key].concat()).filter(|path| is_usable_path(path))
}

/// False for a path that no column holds and no index lists.
pub(crate) fn is_usable_path(path: &str) -> bool {
    path.len() <= BODY_PATH_BYTES_MAX
        && !path.contains(char::is_control)
        && path.bytes().filter(|byte| *byte == b'.').count() < BODY_PATH_NAMES_MAX
}

/// What a path names in a line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PathMatch {
    Nothing,
    /// One value, which begins at this offset, after any quote.
    At(usize),
    /// Several values, a bare key, or perhaps something within a list.
    Other,
}

/// Looks for a path in a JSON or logfmt line. Lists are not opened.
pub(crate) fn find_path(line: &str, path: &str) -> PathMatch {
    let mut found = PathMatch::Nothing;
    let mut note = |value: Option<&str>| match (found, value) {
        (PathMatch::Nothing, Some(value)) => found = PathMatch::At(range_in(line, value).start),
        _ => found = PathMatch::Other,
    };
    if is_json(line) {
        find_in_object(line, path, &mut note);
        return found;
    }
    logfmt::walk(line, &mut |key, value| match value {
        _ if key != path => {}
        RawValue::Nothing => note(None),
        RawValue::Plain(text) | RawValue::Quoted(text) => note(Some(text)),
    });
    found
}

/// Passes each value at a path to `note`, and `None` for each list that the path leads into.
fn find_in_object(object: &str, path: &str, note: &mut dyn FnMut(Option<&str>)) {
    json::members(object, &mut |key, value| {
        // A key may contain dots, so every key that is a prefix of the path is tried.
        let Some(rest) = path.strip_prefix(&*json::unescaped(key)) else { return };
        match rest.strip_prefix('.') {
            None if rest.is_empty() => note(Some(json::string(value).unwrap_or(value))),
            Some(_) if value.starts_with('[') => note(None),
            Some(rest) if value.starts_with('{') => find_in_object(value, rest, note),
            None | Some(_) => {}
        }
    });
}
