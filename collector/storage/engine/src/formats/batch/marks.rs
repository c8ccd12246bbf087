//! Finds the column that a parser takes a value from, without knowing the parser.
//!
//! A skeleton is filled with marks instead of values. Where the parser returns a mark, it returns that column's value for
//! each line of the skeleton.

use super::shredded::{ShreddedLines, put_blank, put_value};
use crate::formats::attributes::AttributeColumn;
use crate::formats::shred::{BodyKind, Placeholder, Skeleton};

/// Begins a mark. It is of Unicode's private use area, and no skeleton that holds it is marked.
const START: char = '\u{e000}';

/// Stands for the values of a column in the lines of one skeleton.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mark {
    /// The number of the column.
    pub column: usize,
    /// The digits of a double after the point; 0 for as few as identify it.
    pub decimals: u8,
}

impl Mark {
    /// Appends the text of a record's value, which it must have. A number is spelled as in the line.
    pub fn put(self, values: &AttributeColumn<'_>, row: usize, out: &mut Vec<u8>) {
        put_value(values, row, self.decimals, out);
    }
}

impl ShreddedLines<'_> {
    /// The line of a skeleton in which each value is a string that is a mark, and that of the column `blank` is empty.
    /// `None` if the skeleton's own text could be taken for a mark.
    pub fn marked_line(self, format: &str, blank: Option<usize>) -> Option<String> {
        if format.contains([START, '\\']) {
            return None;
        }
        let mut skeleton = Skeleton::default();
        let mut line = Vec::new();
        self.read_skeleton(format, &mut skeleton);
        skeleton.fill(&mut line, |Placeholder { column, decimals, .. }, out| match &self.keys()[column] {
            key if blank == Some(column) => put_blank(key, out),
            key if key.kind == BodyKind::Str => out.extend(format!("{START}{column}.0").bytes()),
            _ => out.extend(format!("\"{START}{column}.{decimals}\"").bytes()),
        });
        String::from_utf8(line).ok()
    }

    /// Reads a text that is exactly one mark.
    pub fn mark(self, text: &str) -> Option<Mark> {
        let (column, decimals) = text.strip_prefix(START)?.split_once('.')?;
        let column = column.parse().ok().filter(|column| *column < self.keys().len())?;
        Some(Mark { column, decimals: decimals.parse().ok()? })
    }
}
