//! The guesses of a layout: readings of a file beside which another one fits as well.

use super::Layout;
use super::formats::{self, TimeField};
use super::level_field::{RECORDS_MIN, has_level_word};
use crate::access::RequestLine;
use basics::Timestamp;
use std::fmt;

/// Abbreviations that several zones have, each with two of them.
const AMBIGUOUS_ZONES: [(&str, &str); 3] = [
    (" CST", "America/Chicago or Asia/Shanghai"),
    (" IST", "Asia/Kolkata or Asia/Jerusalem"),
    (" BST", "Europe/London or Asia/Dhaka"),
];
/// An abbreviation with the spaces around it.
const ZONE_BYTES: usize = 5;

/// A guess. Its text names both readings, and the way to decide.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Doubt {
    /// Two formats read all dates.
    DateOrder {
        /// The format in use, as a Java pattern.
        chosen: String,
        /// The other one.
        other: String,
    },
    /// The lines name their zone by an abbreviation that several zones have.
    Zone {
        /// As it is written.
        abbreviation: &'static str,
        /// Some zones that have it.
        zones: &'static str,
    },
    /// The column of levels has only letters that may also be flags, such as `E` and `W`.
    Letters,
    /// Nearly all records have the name of a level, but not in a position that sets it apart from their messages.
    Words,
    /// The lines have no date, and pause for so long that a whole day may be missing.
    Days,
    /// The first row of a table has no usual name of a column.
    Header,
    /// A value of a table begins with a quote that does not end as it should, and has taken further lines.
    Quote,
    /// Several columns of a table have a time, and none has a usual name.
    TimeColumn {
        /// The name of the column in use.
        chosen: String,
        /// That of another one.
        other: String,
    },
}

impl fmt::Display for Doubt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Doubt::DateOrder { chosen, other } => {
                write!(out, "the times are read as '{chosen}', but '{other}' fits too; decide with --time-format")
            }
            Doubt::Zone { abbreviation, zones } => write!(
                out,
                "{abbreviation} may be {zones}, so it is ignored and the times are read as if they had no zone; \
                 decide with --timezone"
            ),
            Doubt::Header => write!(
                out,
                "the first row is read as the names of the columns, but it may be a record; \
                 to store each row as a line, pass --record-start ^"
            ),
            Doubt::Quote => write!(
                out,
                "a value has no closing quote, so several rows are stored as one record of text; \
                 to store each row as a line, pass --record-start ^"
            ),
            Doubt::TimeColumn { chosen, other } => write!(
                out,
                "the time is read from the column {chosen:?}, but {other:?} fits too; decide by naming one of them time"
            ),
            Doubt::Words => write!(
                out,
                "words such as Error are read as text, so the records have no level, but they may be levels; \
                 decide with an ingestion rule that sets the level"
            ),
            Doubt::Days => write!(
                out,
                "the lines have no date, so the days are counted back from the file's modification time, but the first lines \
                 are older if a whole day has none; decide with the first date in the file's name, such as app.2026-12-31.log"
            ),
            Doubt::Letters => write!(
                out,
                "a column of single letters such as E or W is read as the level, but it may be a flag; \
                 decide with an ingestion rule that sets the level"
            ),
        }
    }
}

/// The guesses of a layout that was just derived from its sample.
pub(super) fn find(layout: &Layout, written: Timestamp) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    let lines: Vec<&str> = layout.sample.iter().map(String::as_str).collect();
    if !layout.is_format_given
        && let Some(chosen) = layout.times.first()
    {
        doubts.extend(date_order(chosen, &layout.candidates, &lines, written));
    }
    if !layout.calendar.is_zone_given() {
        doubts.extend(lines.iter().find_map(|header| ambiguous_zone(layout, header, written)));
    }
    if layout.level.is_some_and(|level| level.may_be_flag && !level.is_usual) {
        doubts.push(Doubt::Letters);
    }
    if !layout.has_levels && has_level_words(layout, &lines, written) {
        doubts.push(Doubt::Words);
    }
    doubts
}

/// The doubt about a format, if another candidate reads the lines as well.
pub(super) fn date_order(
    chosen: &TimeField,
    candidates: &[TimeField],
    lines: &[&str],
    written: Timestamp,
) -> Option<Doubt> {
    let other = formats::rival(chosen, candidates, lines, written)?;
    Some(Doubt::DateOrder { chosen: chosen.format.to_string(), other: other.format.to_string() })
}

/// The status of an access log gives its level, whatever words its path has.
fn has_level_words(layout: &Layout, lines: &[&str], written: Timestamp) -> bool {
    let records: Vec<&&str> = lines.iter().filter(|header| layout.find_time(header, written).is_some()).collect();
    let with_word = records.iter().filter(|header| has_level_word(header) && RequestLine::find(header).is_none());
    records.len() >= RECORDS_MIN && 10 * with_word.count() >= 9 * records.len()
}

fn ambiguous_zone(layout: &Layout, header: &str, written: Timestamp) -> Option<Doubt> {
    let (time, around) = layout.find_time(header, written)?;
    if time.zone.is_some() {
        return None;
    }
    let end = header.floor_char_boundary(header.len() - around.after.len() + ZONE_BYTES);
    let text = header.get(around.before.len()..end)?;
    AMBIGUOUS_ZONES.into_iter().find_map(|(word, zones)| {
        let (_, after) = text.split_once(word)?;
        (!after.starts_with(char::is_alphanumeric)).then(|| Doubt::Zone { abbreviation: word.trim_start(), zones })
    })
}
