//! Writes the changes of a gate or a diff: for a terminal, as workflow commands and a summary of GitHub, and as JUnit XML.
//!
//! The texts quote telemetry, so each format escapes them.

use crate::client::api::encoded;
use crate::client::connection::Connection;
use crate::terminal::text::{escaped, json_line};
use api_types::gate::{Change, Compared, Diff, Gate, Side};
use serde_json::Value;

/// How a report is printed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// Plain text
    Text,
    /// GitHub Actions annotations
    Github,
}

/// What is written. No text has a control character.
pub(crate) struct Report {
    verdict: String,
    summary: String,
    /// What was compared with what.
    sides: Vec<String>,
    changes: Vec<Line>,
    has_more: bool,
}

struct Line {
    effect: String,
    text: String,
    link: String,
}

/// A side of a response, and the collector that it came from.
pub(crate) type Source<'a> = (&'a Side, &'a Connection);

fn plain(text: &str) -> String {
    // The runners of GitHub and Azure take these for commands, wherever they are in a line.
    escaped(text).replace("##[", "# #[").replace("##vso[", "# #vso[")
}

/// The response as a line of JSON in which the runner of a CI job finds no command.
pub(crate) fn json(response: &Value) -> String {
    json_line(response, true).replace('#', "\\u0023")
}

impl Report {
    pub(crate) fn from_gate(gate: &Gate, connection: &Connection) -> Report {
        let verdict = plain(&gate.verdict);
        let summary = plain(&gate.summary);
        let has_more = gate.has_more;
        let Some(Compared { new, old, .. }) = &gate.compared else {
            return Report { verdict, summary, sides: Vec::new(), changes: Vec::new(), has_more };
        };
        Report { verdict, has_more, ..Report::new(&gate.changes, summary, [(new, connection), (old, connection)]) }
    }

    pub(crate) fn from_diff(diff: &Diff, summary: String, sources: [Source<'_>; 2]) -> Report {
        Report { has_more: diff.has_more, ..Report::new(&diff.changes, summary, sources) }
    }

    /// `sources` are the new side and the old one.
    fn new(changes: &[Change], summary: String, sources: [Source<'_>; 2]) -> Report {
        let sides = ["new", "old"].into_iter().zip(sources).map(|(name, source)| {
            let (side, _) = source;
            let start = super::times::second(side.range.start);
            let end = super::times::second(side.range.end);
            format!("{name}: {}, {start} to {end}, sample size {}", plain(&side.q), side.observations)
        });
        let changes = changes.iter().map(|change| {
            let (side, connection) = sources[usize::from(change.side == "old")];
            let page = if change.kind == "message" { "logs" } else { "traces" };
            let query = encoded(&change.q);
            let start = encoded(&side.range.start.to_string());
            let end = encoded(&side.range.end.to_string());
            // Without `env` the web UI selects production. `*` stands for all environments.
            let environment = encoded(connection.environment.as_deref().unwrap_or("*"));
            let link =
                format!("{}/ui/{page}?q={query}&env={environment}&start={start}&end={end}", connection.whole_url());
            Line { effect: plain(&change.effect), text: plain(&change.text), link }
        });
        Report { verdict: String::new(), summary, sides: sides.collect(), changes: changes.collect(), has_more: false }
    }

    pub(crate) fn shown(&self, format: Format) -> String {
        let mut lines = Vec::new();
        match format {
            Format::Text => {
                lines.push(self.summary.clone());
                lines.extend(self.sides.iter().map(|side| format!("  {side}")));
                lines.extend(
                    self.changes.iter().map(|it| format!("\n{:<9} {}\n{:9} {}", it.effect, it.text, "", it.link)),
                );
                if self.has_more {
                    lines.push("\nmore changes are not shown".to_owned());
                }
            }
            Format::Github => {
                let head = std::iter::once(&self.summary).chain(&self.sides).cloned().collect::<Vec<_>>().join("\n");
                lines.push(annotation(&self.verdict, &head));
                lines
                    .extend(self.changes.iter().map(|it| annotation(&it.effect, &format!("{}\n{}", it.text, it.link))));
            }
        }
        lines.join("\n") + "\n"
    }

    pub(crate) fn markdown(&self) -> String {
        let sides: String = self.sides.iter().map(|side| format!("{}\n\n", code(side))).collect();
        format!(
            "### {}\n\n{sides}{}\n",
            code(&self.summary),
            self.changes.iter().map(markdown_item).collect::<String>()
        )
    }

    /// One test case, which fails if the version is worse and is an error if that cannot be told.
    pub(crate) fn junit(&self, service: &str) -> String {
        let summary = xml(&self.summary);
        let details = xml(&self.shown(Format::Text));
        let (failures, errors, outcome) = match self.verdict.as_str() {
            "no_worse" => (0, 0, format!("<system-out>{details}</system-out>")),
            "worse" => (1, 0, format!("<failure message=\"{summary}\">{details}</failure>")),
            _ => (0, 1, format!("<error message=\"{summary}\">{details}</error>")),
        };
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<testsuite name=\"outrigger gate\" tests=\"1\" failures=\"{failures}\" \
             errors=\"{errors}\">\n<testcase classname=\"outrigger gate\" name=\"{}\">{outcome}</testcase>\n</testsuite>\n",
            xml(&escaped(service))
        )
    }
}

/// Formats a change as a list item with a link.
fn markdown_item(line: &Line) -> String {
    format!("- [{}](<{}>): {}\n", line.effect, line.link, code(&line.text))
}

fn annotation(effect: &str, text: &str) -> String {
    let level = match effect {
        "worse" => "error",
        "inconclusive" | "unclear" => "warning",
        _ => "notice",
    };
    format!("::{level} title=outrigger gate::{}", text.replace('%', "%25").replace('\n', "%0A"))
}

/// A code span, in which Markdown makes no link, image or mention.
fn code(text: &str) -> String {
    format!("`{}`", text.replace('`', "'"))
}

fn xml(text: &str) -> String {
    let text = text.replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}");
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests;
