//! The table of a comparison, and its place in docs/performance.md.

use crate::figures::median;
use std::io;

/// The name of each row as a figure, and its label. Less is better in all of them.
const ROWS: [(&str, &str); 7] = [
    ("cpu", "CPU, s per million records"),
    ("bytes", "bytes per record on disk"),
    ("memory", "peak memory, MiB"),
    ("count_user", "count of one value of `user.id`, ms"),
    ("count_service_word", "count of a service and a word, ms"),
    ("count_word", "count of a word, ms"),
    ("count_phrase", "count of a phrase, ms"),
];
const BEGIN: &str = "<!-- versus: begin -->\n";
const END: &str = "<!-- versus: end -->";

/// One figure for each row.
pub(super) type Figures = [f64; ROWS.len()];

/// The figures of one side.
pub(super) struct Column {
    pub(super) name: &'static str,
    pub(super) rounds: Vec<Figures>,
}

impl Column {
    fn median(&self, row: usize) -> f64 {
        median(&self.rounds.iter().map(|figures| figures[row]).collect::<Vec<_>>())
    }
}

/// Renders Markdown: the first column over each other one, then the figures that the ratios come from.
pub(super) fn render(columns: &[Column]) -> String {
    let (ours, others) = (&columns[0], &columns[1..]);
    let line = |label: &str, cells: Vec<String>| format!("| {label} | {} |\n", cells.join(" | "));
    let ratios = others.iter().map(|other| format!("ratio to {}", other.name));
    let head: Vec<String> = ratios.chain(columns.iter().map(|column| column.name.to_owned())).collect();
    let rule = vec!["--:".to_owned(); head.len()];
    let mut text = line("", head) + &line("---", rule);
    for (row, (_, label)) in ROWS.iter().enumerate() {
        let ratios = others.iter().map(|other| format!("**{:.2}**", ours.median(row) / other.median(row)));
        text += &line(label, ratios.chain(columns.iter().map(|column| format!("{:.1}", column.median(row)))).collect());
    }
    text
}

/// The same ratios with names, for programs.
pub(super) fn ratios(columns: &[Column]) -> Vec<(String, f64)> {
    let mut ratios = Vec::new();
    for other in &columns[1..] {
        for (row, (name, _)) in ROWS.iter().enumerate() {
            let name = format!("{name}_over_{}", other.name.to_lowercase());
            ratios.push((name, columns[0].median(row) / other.median(row)));
        }
    }
    ratios
}

/// Replaces the text between the two marks of a page.
pub(super) fn replace_in(page: &str, table: &str) -> io::Result<String> {
    let around = page.split_once(BEGIN).and_then(|(before, rest)| Some((before, rest.split_once(END)?.1)));
    let (before, after) =
        around.ok_or_else(|| io::Error::other(format!("the page lacks the lines {} and {END}", BEGIN.trim_end())))?;
    Ok(format!("{before}{BEGIN}{table}{END}{after}"))
}

#[cfg(test)]
mod tests;
