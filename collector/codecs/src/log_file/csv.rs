//! Files of comma-separated values with a header. Each row becomes a JSON object, and is then read like any line of JSON.
//!
//! Always true:
//! - a file may be a table only by its name, and a pipe only by the names in its first row;
//! - values stay strings, so `0042` keeps its zeros. An empty one is left out.

use super::FileSettings;
use super::entry::Entry;
use super::framing::Cell;
use crate::limits::{FLATTENED_KEY_BYTES_MAX, TRANSLATED_ATTRIBUTES_MAX};
use basics::Timestamp;
use csv_core::{ReadFieldResult, Reader, ReaderBuilder};
use log_parser::layout::{Doubt, TimeGuesser};
use log_parser::time_format::ShownTime;
use log_parser::{is_level_key, is_time_key, level, time};
use model::{MESSAGE_KEYS, Value, Zone};
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

/// Excel writes semicolons where the comma is the decimal mark.
const DELIMITERS: [u8; 3] = *b"\t;,";
/// No time is longer.
const TIME_BYTES_MAX: usize = 64;
/// A month and a day may each have a column before that of the time of day.
const DATE_COLUMNS_MAX: usize = 2;
/// A column without a usual name holds a time only if at most this much stands around it, such as a weekday or a zone.
const AROUND_TIME_BYTES_MAX: usize = 10;
/// The columns in which Windows exports the level of an event.
const WINDOWS_LEVEL_NAMES: [&str; 2] = ["LevelDisplayName", "EntryType"];

/// The header of a file.
#[derive(Debug)]
pub(super) struct Table {
    pub(super) delimiter: u8,
    reader: Reader,
    names: Vec<String>,
    /// The columns of the time, once a row has shown them.
    time_columns: Option<RangeInclusive<usize>>,
    guesser: TimeGuesser,
    /// Set if no column has a usual name.
    header_doubt: Option<Doubt>,
    has_rows: bool,
    /// At most one of each kind.
    row_doubts: Vec<Doubt>,
}

impl Table {
    /// Reads the first line of a file; `None` if it is no header, as in PostgreSQL's `csvlog`.
    pub(super) fn from_header(line: &str) -> Option<Table> {
        let line = line.trim_start_matches('\u{feff}');
        let delimiter =
            DELIMITERS.into_iter().max_by_key(|mark| memchr::memchr_iter(*mark, line.as_bytes()).count())?;
        let mut reader = ReaderBuilder::new().delimiter(delimiter).build();
        let mut names: Vec<String> = values(&mut reader, line).iter().map(|name| name.trim().to_owned()).collect();
        let is_name = |name: &String| {
            let is_data = name.starts_with(|first: char| first.is_ascii_digit() || matches!(first, '{' | '['));
            !is_data && !name.contains(':') && name.len() <= FLATTENED_KEY_BYTES_MAX
        };
        let named_count = names.iter().filter(|name| !name.is_empty()).count();
        if named_count < 2 || names.len() > TRANSLATED_ATTRIBUTES_MAX || !names.iter().all(is_name) {
            return None;
        }
        let mut seen = BTreeSet::new();
        for (index, name) in names.iter_mut().enumerate() {
            if name.is_empty() || !seen.insert(name.clone()) {
                *name = unnamed(index);
            }
        }
        let is_usual = |name: String| is_time_key(&name) || is_level_key(&name) || MESSAGE_KEYS.contains(&&*name);
        let header_doubt = (!names.iter().map(|name| name.to_lowercase()).any(is_usual)).then_some(Doubt::Header);
        Some(Table {
            delimiter,
            reader,
            names,
            time_columns: None,
            guesser: TimeGuesser::default(),
            header_doubt,
            has_rows: false,
            row_doubts: Vec::new(),
        })
    }

    /// Whether its header has the name of a time, a level or a message, and is no sentence.
    pub(super) fn is_usual_header(&self, line: &str) -> bool {
        let is_prose = line.contains(", ") || line.contains("; ") || line.contains('=');
        self.header_doubt.is_none() && !is_prose
    }

    /// A first row without a time, above rows that have one, is certainly the header.
    pub(super) fn doubts(&self) -> Vec<&Doubt> {
        let mut doubts = Vec::from_iter(self.row_doubts.iter().chain(self.guesser.doubt()));
        if self.has_rows && self.time_columns.is_none() {
            doubts.extend(&self.header_doubt);
        }
        doubts
    }

    /// Reads a row. `zone` is that of times that name none, and `written` is when the file was last written.
    pub(super) fn open(&mut self, row: &str, settings: &FileSettings, zone: Zone, written: Timestamp) -> Entry {
        self.has_rows = true;
        let row = row.trim_end_matches(['\r', '\n']);
        let values = if is_well_quoted(row, self.delimiter) {
            values(&mut self.reader, row)
        } else if row.contains('\n') {
            if !self.row_doubts.contains(&Doubt::Quote) {
                self.row_doubts.push(Doubt::Quote);
            }
            return Entry { text: row.to_owned(), ..Entry::default() };
        } else {
            // Its writer quotes nothing, so the quotes are text.
            row.split(char::from(self.delimiter)).map(str::to_owned).collect()
        };
        // The names of further columns could make the object a hundred times as long as the row.
        if values.len() > TRANSLATED_ATTRIBUTES_MAX {
            return Entry { text: row.trim_end().to_owned(), ..Entry::default() };
        }
        let time = self.time(&values, settings, written).map(|time| time.moment(zone, written));
        let severity = self.severity(&values);
        let mut members = Vec::new();
        for (index, value) in values.into_iter().enumerate().filter(|(_, value)| !value.is_empty()) {
            let name = self.names.get(index).cloned().unwrap_or_else(|| unnamed(index));
            members.push((name.into(), Value::Str(value.into())));
        }
        let mut text = String::new();
        if !members.is_empty() {
            Value::Map(members).plain_text(&mut text);
        }
        Entry { text, time, severity, ..Entry::default() }
    }

    /// The time in a column with a usual name, or else in the first one that has a date and a time of day.
    fn time(&mut self, values: &[String], settings: &FileSettings, written: Timestamp) -> Option<ShownTime> {
        if self.time_columns.is_none() {
            self.time_columns = self.choose_time_columns(values, settings, written);
        }
        let text = joined_values(values, self.time_columns.clone()?)?;
        time_in(&text, settings, written, &mut self.guesser).map(|(time, _)| time)
    }

    fn choose_time_columns(
        &mut self,
        values: &[String],
        settings: &FileSettings,
        written: Timestamp,
    ) -> Option<RangeInclusive<usize>> {
        let mut found = Vec::new();
        for (last, (name, value)) in self.names.iter().zip(values).enumerate() {
            let is_usual = is_time_key(name) || is_time_key(&name.to_lowercase());
            // A bare number in another column is more likely an id than a time.
            if !is_usual && !value.contains(':') {
                continue;
            }
            let mut ranges = (last.saturating_sub(DATE_COLUMNS_MAX)..=last).rev().map(|first| first..=last);
            let columns = ranges.find(|columns| {
                let text = joined_values(values, columns.clone()).unwrap_or_default();
                let time = time_in(&text, settings, written, &mut TimeGuesser::default());
                // A message may mention a time.
                time.is_some_and(|(_, length)| is_usual || text.len() - length <= AROUND_TIME_BYTES_MAX)
            });
            found.extend(columns.map(|columns| (is_usual, name, columns)));
        }
        found.sort_by_key(|(is_usual, ..)| !is_usual);
        if let [(false, chosen, _), (_, other, _), ..] = found[..] {
            self.row_doubts.push(Doubt::TimeColumn { chosen: chosen.clone(), other: other.clone() });
        }
        found.into_iter().next().map(|(.., columns)| columns)
    }

    /// Without a column of a usual name, the level is a value such as `ERROR` or `경고`.
    fn severity(&self, values: &[String]) -> Option<u8> {
        let is_level_name = |name: &String| {
            is_level_key(name) || is_level_key(&name.to_lowercase()) || WINDOWS_LEVEL_NAMES.contains(&&**name)
        };
        if let Some(column) = self.names.iter().position(is_level_name) {
            let value = values.get(column)?;
            // The reader of lines keeps the text of the level, where it knows both the key and the name.
            let is_read_later =
                self.names.get(column).is_some_and(|name| is_level_key(name)) && level::from_text(value).is_some();
            return if is_read_later { None } else { level::from_field(value) };
        }
        let is_capitalised = |value: &&String| {
            value.len() > 1 && value.bytes().all(|byte| byte.is_ascii_uppercase() || !byte.is_ascii())
        };
        values.iter().filter(is_capitalised).find_map(|value| level::from_text(value))
    }
}

/// True for a line before the header: `sep=;`, which tells Excel the delimiter, or PowerShell's `#TYPE NAME`.
pub(super) fn is_preamble(line: &[u8]) -> bool {
    let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(line);
    let is_type = line.strip_prefix(b"#TYPE ").is_some_and(|name| !name.contains(&b' '));
    is_type || matches!(line, [b's', b'e', b'p', b'=', _, b'\n'] | [b's', b'e', b'p', b'=', _, b'\r', b'\n'])
}

/// The values of some columns with spaces between them, unless they are too long for a time.
fn joined_values(values: &[String], columns: RangeInclusive<usize>) -> Option<String> {
    let values: Vec<&str> = values.get(columns)?.iter().map(|value| value.trim()).collect();
    (values.iter().map(|value| value.len()).sum::<usize>() <= TIME_BYTES_MAX).then(|| values.join(" "))
}

/// The time with a date in a text, and the number of bytes that it takes.
fn time_in(
    text: &str,
    settings: &FileSettings,
    written: Timestamp,
    guesser: &mut TimeGuesser,
) -> Option<(ShownTime, usize)> {
    let (time, length) = if let Some(format) = &settings.time_format {
        format.read(text, written).map(|(time, rest)| (time, text.len() - rest.len()))?
    } else if let Some(shown) = time::from_number(text) {
        (ShownTime { shown, has_date: true, zone: Some(Zone::Utc) }, text.len())
    } else {
        guesser.find(text, written).map(|(time, bytes)| (time, bytes.len()))?
    };
    time.has_date.then_some((time, length))
}

/// False if a value begins with a quote, but does not end with the one that closes it.
fn is_well_quoted(row: &str, delimiter: u8) -> bool {
    let mut cell = Cell::Open;
    let mut is_after_quote = false;
    for byte in row.bytes() {
        if is_after_quote && byte != b'"' && byte != delimiter {
            return false;
        }
        is_after_quote = cell == Cell::Quoted && byte == b'"';
        cell = cell.after(byte, delimiter);
    }
    cell != Cell::Quoted
}

/// The name of a column that the header leaves out or repeats.
fn unnamed(index: usize) -> String {
    format!("column_{}", index + 1)
}

fn values(reader: &mut Reader, row: &str) -> Vec<String> {
    reader.reset();
    let mut values = Vec::new();
    let mut input = row.trim_end_matches(['\r', '\n']).as_bytes();
    // The reader needs room for a further byte before it sees the end of its input.
    let mut buffer = vec![0; input.len() + 1];
    let mut length = 0;
    loop {
        let (result, read, written) = reader.read_field(input, buffer.get_mut(length..).unwrap_or_default());
        input = input.get(read..).unwrap_or_default();
        length += written;
        match result {
            ReadFieldResult::InputEmpty => {}
            ReadFieldResult::Field { .. } => {
                values.push(String::from_utf8_lossy(buffer.get(..length).unwrap_or_default()).into_owned());
                length = 0;
            }
            ReadFieldResult::OutputFull | ReadFieldResult::End => return values,
        }
    }
}
