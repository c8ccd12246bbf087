//! A table of figures: a row for each measurement, a column for each side, and the ratios of the first side to the others.
//!
//! `cargo xtask figures` finds a figure by the table's title, the row's label and the column's heading, so renaming one of them
//! means changing `bench/figures.txt` when the result is published.

use super::stats::median;

/// The figures of all rounds. Rows and sides keep the order in which they were first added.
pub(crate) struct Table {
    title: String,
    labels: Vec<String>,
    sides: Vec<String>,
    figures: Vec<Figure>,
}

struct Figure {
    label: String,
    side: String,
    value: f64,
}

impl Table {
    pub(super) fn new(title: &str) -> Table {
        Table { title: title.to_owned(), labels: Vec::new(), sides: Vec::new(), figures: Vec::new() }
    }

    pub(super) fn title(&self) -> &str {
        &self.title
    }

    /// Adds a side's figure of one round. The label or the title names the unit.
    pub(crate) fn add(&mut self, label: &str, side: &str, value: f64) {
        eprintln!("bench: {label}, {side}: {}", rounded(value));
        for (known, name) in [(&mut self.labels, label), (&mut self.sides, side)] {
            if !known.iter().any(|other| other == name) {
                known.push(name.to_owned());
            }
        }
        self.figures.push(Figure { label: label.to_owned(), side: side.to_owned(), value });
    }

    /// Returns the median of the first side over that of `peer`, if the row has both.
    pub(crate) fn ratio(&self, label: &str, peer: &str) -> Option<f64> {
        Some(self.median(label, self.sides.first()?)? / self.median(label, peer)?)
    }

    /// Returns a line for each cell that has several rounds, with the figures of all of them.
    pub(super) fn rounds(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for label in &self.labels {
            for side in &self.sides {
                let values: Vec<String> = self.values(label, side).into_iter().map(rounded).collect();
                if values.len() > 1 {
                    lines.push(format!("{}: {label}, {side}: {}", self.title, values.join(" ")));
                }
            }
        }
        lines
    }

    /// Renders the medians and their ratios as Markdown.
    pub(super) fn render(&self) -> String {
        let peers = self.sides.get(1..).unwrap_or_default();
        let mut headings = self.sides.clone();
        headings.extend(peers.iter().map(|peer| format!("over {peer}")));
        let mut lines = vec![line(&self.title, &headings), line("---", &vec!["--:".to_owned(); headings.len()])];
        for label in &self.labels {
            let mut cells = Vec::new();
            for side in &self.sides {
                cells.push(self.median(label, side).map(rounded).unwrap_or_default());
            }
            for peer in peers {
                cells.push(self.ratio(label, peer).map(rounded).unwrap_or_default());
            }
            lines.push(line(label, &cells));
        }
        lines.join("\n")
    }

    fn values(&self, label: &str, side: &str) -> Vec<f64> {
        let figures = self.figures.iter().filter(|figure| figure.label == label && figure.side == side);
        figures.map(|figure| figure.value).collect()
    }

    fn median(&self, label: &str, side: &str) -> Option<f64> {
        let values = self.values(label, side);
        if values.is_empty() { None } else { Some(median(&values)) }
    }
}

fn rounded(value: f64) -> String {
    match value.abs() {
        ..10.0 => format!("{value:.2}"),
        ..1_000.0 => format!("{value:.1}"),
        _ => format!("{value:.0}"),
    }
}

fn line(label: &str, cells: &[String]) -> String {
    format!("| {label} | {} |", cells.join(" | "))
}

#[cfg(test)]
mod tests;
