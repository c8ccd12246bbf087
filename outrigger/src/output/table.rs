//! Prints the borderless tables of all commands.
//!
//! Always true:
//! - every cell is escaped, so text from a sender cannot control the terminal;
//! - a row is one line, and nothing is truncated unless the table is fitted to a width.

use crate::terminal::columns;
use crate::terminal::text::{display_width, escaped, fitted, uncoloured};
use comfy_table::{CellAlignment, ColumnConstraint, ContentArrangement, Row, Width, presets};
use std::fmt;
use std::ops::Range;

const GAP: u16 = 2;
/// A narrower column would be unreadable, so the table overflows instead.
const FITTED_WIDTH_MIN: u16 = 8;
/// A wider cell overflows its column, or one stack trace would pad every row.
const ALIGNED_WIDTH_MAX: usize = 256;
/// Marks where the overflowing cells of a row begin.
const PLACEHOLDER: &str = "…";

/// A table; `Display` prints it.
#[derive(Default)]
pub(crate) struct Table {
    rows: Vec<Vec<String>>,
    right_aligned: Vec<usize>,
    width: Option<usize>,
    indent: usize,
}

impl Table {
    pub(crate) fn new(rows: impl IntoIterator<Item: IntoIterator<Item: AsRef<str>>>) -> Table {
        Table { rows: rows.into_iter().map(escape_row).collect(), ..Table::default() }
    }

    pub(crate) fn header(mut self, names: impl IntoIterator<Item: AsRef<str>>) -> Table {
        self.rows.insert(0, escape_row(names));
        self
    }

    /// Right-aligns the columns with these indexes.
    pub(crate) fn align_right(self, columns: impl IntoIterator<Item = usize>) -> Table {
        Table { right_aligned: columns.into_iter().collect(), ..self }
    }

    /// Truncates the widest columns to fit a terminal of this width, if there is one.
    pub(crate) fn fit(self, width: Option<usize>) -> Table {
        Table { width, ..self }
    }

    pub(crate) fn indent(self, indent: usize) -> Table {
        Table { indent, ..self }
    }

    /// Splits a row into the cells to align and the cells that overflow. comfy-table has no overflow, and wraps at 65,535.
    fn split<'r>(&self, cells: &'r [String]) -> (Row, &'r [String]) {
        if let Some(width) = self.width {
            return (cells.iter().map(|cell| fit_cell(width, cell)).into(), &[]);
        }
        let aligned_count = cells.iter().take_while(|cell| display_width(cell) <= ALIGNED_WIDTH_MAX).count();
        let (aligned, overflow) = cells.split_at(aligned_count);
        (aligned.iter().map(String::as_str).chain(overflow.first().map(|_| PLACEHOLDER)).into(), overflow)
    }

    fn arrange(&self, table: &mut comfy_table::Table) {
        // No cell contains this delimiter, so cells are truncated at the column's edge and not at a word.
        table.load_style(presets::NOTHING).set_delimiter('\0').set_truncation_indicator("…");
        if let Some(width) = self.width {
            // The gap after the last column is trimmed.
            let width = u16::try_from(width.saturating_sub(self.indent)).unwrap_or(u16::MAX).saturating_add(GAP);
            table.set_content_arrangement(ContentArrangement::Dynamic).set_width(width);
        }
        let content_widths = table.column_max_content_widths();
        for (column, content_width) in table.column_iter_mut().zip(content_widths) {
            let width_min = Width::Fixed(content_width.min(FITTED_WIDTH_MIN) + GAP);
            column.set_padding((0, GAP)).set_constraint(ColumnConstraint::LowerBoundary(width_min));
            if self.right_aligned.contains(&column.index) {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
    }
}

/// Shortens a cell only if it is wider than `width`.
fn fit_cell(width: usize, cell: &str) -> String {
    if display_width(cell) > width { fitted(cell, width) } else { cell.to_owned() }
}

impl fmt::Display for Table {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut table = comfy_table::Table::new();
        let mut overflows = Vec::new();
        for (mut row, overflow) in self.rows.iter().map(|cells| self.split(cells)) {
            row.max_height(1);
            table.add_row(row);
            overflows.push(overflow);
        }
        self.arrange(&mut table);
        let indent = " ".repeat(self.indent);
        let gap = " ".repeat(GAP.into());
        for (line, overflow) in table.lines().zip(overflows) {
            let line = line.trim_end();
            let aligned = if overflow.is_empty() { line } else { line.trim_end_matches(PLACEHOLDER) };
            writeln!(out, "{indent}{aligned}{}", overflow.join(&gap))?;
        }
        Ok(())
    }
}

fn escape_row(cells: impl IntoIterator<Item: AsRef<str>>) -> Vec<String> {
    cells.into_iter().map(|cell| escaped(&uncoloured(cell.as_ref()))).collect()
}

/// A table that fits the terminal, or nothing if there are no rows.
pub(crate) fn table(names: &[&str], numeric: Range<usize>, rows: impl ExactSizeIterator<Item = Vec<String>>) -> String {
    if rows.len() == 0 {
        return String::new();
    }
    Table::new(rows).header(names).align_right(numeric).fit(columns()).to_string()
}

#[cfg(test)]
mod tests;
