//! Writes the searches for the records and spans of a group.
//!
//! A search cannot ask for the innermost frame of a stack trace, only for a frame anywhere in it. So it also excludes the frames of
//! the groups of the same type that were thrown further in, and the words of those with a longer message. Likewise it cannot ask
//! for the last cause, so it excludes the root causes that its type has wrapped.
//!
//! Start at [`searches`].

use super::frames::{Frame, Layout, frame_layout};
use super::jvm::{CAUSED_BY, without_lambda_number};
use super::reader::{KEYS, Tally};
use super::short_type;
use crate::query_text::{equals, for_texts, phrase, push_literally, shape_texts};
use basics::TextHash;
use model::limits::REGEX_BYTES_MAX;
use std::cmp::Reverse;
use std::collections::{BTreeSet, HashMap};

/// The prefix of an exception's attributes in the search language, for log records and for the events of spans.
const PREFIXES: [&str; 2] = ["", "events.attributes."];
/// A group is compared with this many of its type, the most frequent ones.
const COMPARED_MAX: usize = 200;
/// Most groups that a search excludes. Each may take one of the regular expressions that a query can have.
const EXCLUDED_MAX: usize = 12;
/// A character that does not continue the name of a function.
const NAME_END: &str = "[^.0-9A-Z_a-z]";

/// The conditions for the log records and for the spans of a group, without its service. `None` for a signal that lacks it.
pub(super) type Searches = [Option<Vec<String>>; 2];

/// A group, and what tells it from others of its type.
struct Sibling<'a> {
    id: u64,
    tally: &'a Tally,
    /// The fixed words of its message, if it has no frame.
    texts: Vec<String>,
    frame_regex: Option<String>,
}

/// The searches of all groups, by their ids.
pub(super) fn searches(tallies: &HashMap<u64, Tally, TextHash>) -> HashMap<u64, Searches, TextHash> {
    let mut by_type: HashMap<_, Vec<Sibling<'_>>> = HashMap::new();
    let mut causes_by_wrapper: HashMap<_, BTreeSet<&str>> = HashMap::new();
    for (id, tally) in tallies {
        for wrapper in &tally.wrappers {
            let causes = causes_by_wrapper.entry((&tally.service, &**wrapper)).or_default();
            causes.extend(tally.wrapped_types.iter().flatten().map(|kind| &**kind));
        }
        let kind = short_type(tally.kind());
        let frame_regex = tally.frame.as_ref().and_then(|frame| frame_regex(frame, &tally.example.stack_trace));
        let sibling = Sibling { id: *id, tally, texts: shape_texts(&tally.shape), frame_regex };
        by_type.entry((&tally.service, kind)).or_default().push(sibling);
    }
    let mut searches = HashMap::default();
    for (key, siblings) in &mut by_type {
        let causes = causes_by_wrapper.remove(key).unwrap_or_default();
        siblings.sort_by_key(|sibling| (Reverse(sibling.tally.reports.len()), sibling.id));
        let compared = &siblings[..siblings.len().min(COMPARED_MAX)];
        for sibling in siblings.iter() {
            searches.insert(sibling.id, [0, 1].map(|signal| conditions(sibling, compared, &causes, signal)));
        }
    }
    searches
}

/// `signal` is an index into [`Tally::types`]. `causes` are the root causes that exceptions of this type have wrapped.
fn conditions(
    group: &Sibling<'_>,
    siblings: &[Sibling<'_>],
    causes: &BTreeSet<&str>,
    signal: usize,
) -> Option<Vec<String>> {
    let [type_field, message_field, stack_field] = KEYS.map(|key| format!("{}{key}", PREFIXES[signal]));
    let others: Vec<&Sibling<'_>> =
        siblings.iter().filter(|other| other.id != group.id && other.tally.is_in(signal)).collect();
    let has_other_frames = others.iter().any(|other| other.tally.frame.is_some());

    let as_reported = group.tally.types[signal].as_deref().map(|kind| type_condition(&type_field, kind));
    let as_cause = group.tally.wrapped_types[signal].as_deref().map(|kind| cause_condition(&stack_field, kind));
    let mut conditions = match (as_reported, as_cause) {
        (Some(as_reported), Some(as_cause)) => vec![format!("({as_reported} OR {as_cause})")],
        (as_reported, as_cause) => vec![as_reported.or(as_cause)?],
    };
    for cause in causes.iter().filter(|cause| !is_in_chain(group.tally, cause)).take(EXCLUDED_MAX) {
        conditions.push(format!("NOT {}", cause_condition(&stack_field, cause)));
    }
    if let Some(frame) = &group.tally.frame {
        let texts = [without_lambda_number(&frame.function).trim_end_matches('$'), frame.file_name()]
            .into_iter()
            .filter(|text| text.contains(char::is_alphabetic));
        conditions.extend(texts.map(|text| phrase(&stack_field, text)));
    }
    if !group.texts.is_empty() {
        conditions.push(for_texts(&message_field, &group.texts));
    }
    if has_other_frames {
        // The name of the function may also be in a message or in a line of source code.
        conditions.extend(group.frame_regex.iter().map(|regex| format!("{stack_field}:/{regex}/")));
        if !group.tally.has_stack() {
            conditions.push(format!("NOT {stack_field}:/./"));
        }
    }
    let exclusions = others.iter().filter_map(|other| match &other.frame_regex {
        Some(regex) if is_further_in(other.tally, group.tally) => Some(format!("NOT {stack_field}:/{regex}/")),
        None if has_longer_message(other, group) => Some(format!("NOT ({})", for_texts(&message_field, &other.texts))),
        Some(_) | None => None,
    });
    conditions.extend(exclusions.take(EXCLUDED_MAX));
    Some(conditions)
}

fn type_condition(type_field: &str, kind: &str) -> String {
    if kind.is_empty() { format!("NOT {type_field}:/./") } else { equals(type_field, kind) }
}

fn cause_condition(stack_field: &str, kind: &str) -> String {
    phrase(stack_field, &format!("{CAUSED_BY}{kind}"))
}

/// Whether a type is that of the group, or of one of its wrappers.
fn is_in_chain(group: &Tally, kind: &str) -> bool {
    let kind = short_type(kind);
    kind == short_type(group.kind()) || group.wrappers.contains(kind)
}

/// Whether the search for `group` would find stack traces of `other`, and no stack trace of `group` has the frame of `other`.
fn is_further_in(other: &Tally, group: &Tally) -> bool {
    let is_found = group.frame.as_ref().map_or(group.has_stack(), |frame| other.passes_through(frame));
    is_found && other.frame.as_ref().is_some_and(|frame| !group.passes_through(frame))
}

/// Whether the message of `other` has all words of `group`, and more.
fn has_longer_message(other: &Sibling<'_>, group: &Sibling<'_>) -> bool {
    group.tally.frame.is_none() && has_all(&other.texts, &group.texts) && !has_all(&group.texts, &other.texts)
}

/// A search ignores case, so this does too.
fn has_all(texts: &[String], wanted: &[String]) -> bool {
    let all = texts.join("\n").to_lowercase();
    wanted.iter().all(|text| all.contains(&text.to_lowercase()))
}

/// A regular expression for a frame in any version of its file, in the layout of this stack trace. `None` if it is too long.
fn frame_regex(frame: &Frame, stack: &str) -> Option<String> {
    let mut file = String::new();
    if frame.file_name().starts_with(|first: char| first.is_ascii_alphanumeric()) {
        file.push_str(r"(?-u:\b)");
    }
    push_literally(&mut file, frame.file_name());
    let mut function = String::new();
    let name = without_lambda_number(&frame.function);
    push_literally(&mut function, name);
    if name.len() < frame.function.len() {
        function.push_str("[0-9]+");
    }
    // Node.js prints `Object.` before some calls of a function.
    let start = format!(r"(?:^|{NAME_END}|Object\.)");
    let regex = match frame_layout(frame, stack) {
        _ if function.is_empty() => format!(r"{file}[^0-9\n]+{}(?:$|[^0-9])", frame.line?),
        Layout::FileFirst => format!(r"{file}.*{NAME_END}{function}(?:$|{NAME_END})"),
        Layout::FunctionFirst => format!(r"{start}{function} ?[(<].*{file}"),
        Layout::FunctionAbove => format!(r"{start}{function}(?:[(:].*)?\r?\n.*{file}"),
    };
    (regex.len() <= REGEX_BYTES_MAX).then_some(regex)
}
