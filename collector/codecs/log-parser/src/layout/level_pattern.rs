//! Finds the level in lines that do not show it in a usual way, and describes its position for an ingestion rule.
//!
//! The collector applies no such guess by itself: a record's level would depend on the records before it.

use super::level_field::LevelField;
use super::{DefaultZone, Layout, header, is_indented};
use crate::limits::{SENDER_LINES, SENDER_LINES_MIN};
use basics::Timestamp;
use model::Zone;
use std::collections::BTreeSet;

const LEVEL_GROUP: &str = r"(?<level>\w+)";

/// A regular expression whose group `level` takes the level from these lines; `None` if they have no column of levels.
///
/// For `07:59:00;till;E;no answer` it is `^(?:[^;]*;){2}(?<level>\w+)`. `now` completes the dates.
pub fn level_pattern(lines: &[&str], now: Timestamp) -> Option<String> {
    let first_lines = lines.iter().filter_map(|line| line.lines().next()).filter(|line| !is_indented(line));
    let mut seen = BTreeSet::new();
    let headers: Vec<_> = first_lines.filter(|line| seen.insert(*line)).take(SENDER_LINES).map(header).collect();
    if headers.len() < SENDER_LINES_MIN {
        return None;
    }
    // The zone does not matter, since the time only marks where the fields of a line begin.
    let mut layout = Layout::new(DefaultZone::Given(Zone::Utc), None);
    for header in &headers {
        layout.observe(header, now);
    }
    layout.fit_if_due(now);
    // A line without a time may be prose, or the row of a table within a message.
    let records: Vec<_> =
        headers.iter().filter_map(|header| Some((&**header, layout.find_time(header, now)?.1))).collect();
    let field = LevelField::learn_strictly(&records)?;
    let mut starts = Vec::new();
    let mut names = BTreeSet::new();
    for (header, around) in &records {
        let Some(name) = field.text(*around) else { continue };
        starts.push(header.get(..name.as_ptr().addr() - header.as_ptr().addr())?);
        names.insert(name);
    }
    Some(by_position(&starts).unwrap_or_else(|| by_names(&names)))
}

/// Counts the separators before the level, if all lines have equally many. `starts` are the lines up to their levels.
fn by_position(starts: &[&str]) -> Option<String> {
    let Some(mark) = starts.first()?.chars().next_back() else {
        return starts.iter().all(|start| start.is_empty()).then(|| format!("^{LEVEL_GROUP}"));
    };
    // Spaces pad a column, whereas two other separators in a row enclose an empty one.
    let count = |start: &str| match mark {
        ' ' => start.split(' ').filter(|word| !word.is_empty()).count(),
        _ => start.matches(mark).count(),
    };
    let marks = count(starts.first()?);
    if !starts.iter().all(|start| start.ends_with(mark) && count(start) == marks) {
        return None;
    }
    let column = match mark {
        ' ' => "[^ ]+ +".to_owned(),
        ';' | ',' | ':' | '=' => format!("[^{mark}]*{mark}"),
        '|' | '[' | ']' | '(' | '^' | '*' | '-' => format!(r"[^\{mark}]*\{mark}"),
        _ => format!(r"[^\x{{{0:x}}}]*\x{{{0:x}}}", u32::from(mark)),
    };
    Some(format!("^(?:{column}){{{marks}}}{LEVEL_GROUP}"))
}

/// Takes the first word that is one of the known names.
fn by_names(names: &BTreeSet<&str>) -> String {
    format!(r"(?:^|\W)(?<level>{})(?:\W|$)", Vec::from_iter(names.iter().copied()).join("|"))
}
