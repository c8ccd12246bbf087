//! The tables of a comparison, and their place in docs/performance.md.

use crate::stats::median;
use std::collections::HashMap;
use std::io;

pub(super) const OURS: &str = "Outrigger";
pub(super) const BEFORE: &str = "before";
pub(super) const VICTORIA_LOGS: &str = "VictoriaLogs";
pub(super) const DUCKDB: &str = "DuckDB";
const BEGIN: &str = "<!-- versus: begin -->\n";
const END: &str = "<!-- versus: end -->";

/// How a row enters the summary.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RowKind {
    /// With a ratio of its own.
    Cost,
    /// Not at all.
    IndexedCount,
    /// In the geometric mean and the worst ratio.
    Query,
}

/// The figures of one workload. Less is better in all of them.
pub(super) struct Table {
    workload: &'static str,
    records: u64,
    /// The kind and label of each row. A label ends with a comma and the unit.
    rows: Vec<(RowKind, String)>,
    /// The figure of each round, by side and label.
    stats: HashMap<&'static str, HashMap<String, Vec<f64>>>,
}

impl Table {
    pub(super) fn new(workload: &'static str, records: u64) -> Table {
        Table { workload, records, rows: Vec::new(), stats: HashMap::new() }
    }

    /// Adds a side's figure of one round.
    pub(super) fn add(&mut self, kind: RowKind, label: &str, side: &'static str, statistic: f64) {
        if !self.rows.iter().any(|(_, known)| known == label) {
            self.rows.push((kind, label.to_owned()));
            self.rows.sort_by_key(|(kind, _)| *kind);
        }
        self.stats.entry(side).or_default().entry(label.to_owned()).or_default().push(statistic);
    }

    fn median(&self, label: &str, side: &str) -> Option<f64> {
        Some(median(self.stats.get(side)?.get(label)?))
    }

    fn ratio(&self, label: &str, [side, peer]: [&str; 2]) -> Option<f64> {
        Some(self.median(label, side)? / self.median(label, peer)?)
    }

    /// The ratios of a build to the peers, with their labels. Empty if the build did not run.
    fn summary(&self, build: &str) -> Vec<(String, f64)> {
        let labels = |kind| self.rows.iter().filter(move |row| row.0 == kind).map(|row| row.1.as_str());
        let mut summary = Vec::new();
        for peer in [VICTORIA_LOGS, DUCKDB] {
            let mut push = |name: &str, ratio| summary.push((format!("{} over {peer}: {name}", self.workload), ratio));
            let ratios: Vec<f64> =
                labels(RowKind::Query).filter_map(|label| self.ratio(label, [build, peer])).collect();
            if let Some(worst) = ratios.iter().copied().reduce(f64::max) {
                push("geometric mean of queries", ratios.iter().product::<f64>().powf(1.0 / ratios.len() as f64));
                push("worst query", worst);
            }
            for label in labels(RowKind::Cost) {
                if let Some((name, _unit)) = label.rsplit_once(',')
                    && let Some(ratio) = self.ratio(label, [build, peer])
                {
                    push(name, ratio);
                }
            }
        }
        summary
    }

    /// This build over each other side, then the figures that the ratios come from.
    fn render(&self) -> String {
        let mut sides = vec![OURS, BEFORE, VICTORIA_LOGS, DUCKDB];
        sides.retain(|side| self.stats.contains_key(side));
        let ratios = sides[1..].iter().map(|side| format!("over {side}"));
        let columns: Vec<String> = ratios.chain(sides.iter().map(ToString::to_string)).collect();
        let mut text = header(&format!("{} {} lines", self.records, self.workload), &columns);
        for (_, label) in &self.rows {
            let ratios = sides[1..].iter().map(|side| Some(format!("**{:.2}**", self.ratio(label, [OURS, side])?)));
            let stats = sides.iter().map(|side| Some(format!("{:.1}", self.median(label, side)?)));
            text += &line(label, &ratios.chain(stats).map(Option::unwrap_or_default).collect::<Vec<_>>());
        }
        text
    }
}

/// Renders Markdown: the summary of all workloads, then the table of each.
pub(super) fn render(tables: &[Table]) -> String {
    let [before, ours] =
        [BEFORE, OURS].map(|build| tables.iter().flat_map(|table| table.summary(build)).collect::<Vec<_>>());
    let builds: Vec<String> = before.first().map(|_| BEFORE).into_iter().chain([OURS]).map(str::to_owned).collect();
    let mut text = header("ratio of CPU time or size", &builds);
    for (row, (label, ratio)) in ours.iter().enumerate() {
        let before = before.get(row).map(|(_, ratio)| format!("{ratio:.2}"));
        text += &line(label, &before.into_iter().chain([format!("**{ratio:.2}**")]).collect::<Vec<_>>());
    }
    tables.iter().fold(text, |text, table| text + "\n" + &table.render())
}

/// The summary of this build with names for programs.
pub(super) fn ratios(tables: &[Table]) -> Vec<(String, f64)> {
    let summary = tables.iter().flat_map(|table| table.summary(OURS));
    summary.map(|(label, ratio)| (label.to_lowercase().replace(':', "").replace(' ', "_"), ratio)).collect()
}

/// Replaces the text between the two marks of a page.
pub(super) fn replace_in(page: &str, table: &str) -> io::Result<String> {
    let around = page.split_once(BEGIN).and_then(|(before, rest)| Some((before, rest.split_once(END)?.1)));
    let (before, after) =
        around.ok_or_else(|| io::Error::other(format!("the page lacks the lines {} and {END}", BEGIN.trim_end())))?;
    Ok(format!("{before}{BEGIN}{table}{END}{after}"))
}

fn header(title: &str, columns: &[String]) -> String {
    line(title, columns) + &line("---", &vec!["--:".to_owned(); columns.len()])
}

fn line(label: &str, cells: &[String]) -> String {
    format!("| {label} | {} |\n", cells.join(" | "))
}

#[cfg(test)]
mod tests;
