//! The queries of a comparison, in the language of each side.
//!
//! The files in `bench/versus` have a paragraph for each query: its `name:`, then one line for each form. A side that has several
//! forms runs all of them, and its fastest one counts.

use crate::harness::package_dir;
use std::fs;
use std::io;

/// Runs of a query from a file: one that warms up, and three that are timed.
const RUNS: usize = 4;

/// The language of a form, which decides the sides that run it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Language {
    Search,
    LogQl,
    LogsQl,
    Sql,
}

/// One row of the table.
pub(super) struct Query {
    pub(super) name: String,
    /// Whether the query counts towards the geometric mean and the worst ratio.
    pub(super) is_summarized: bool,
    /// The first run warms up and is not timed.
    pub(super) runs: Vec<Run>,
}

/// Forms that must all give the same answer.
#[derive(Clone)]
pub(super) struct Run {
    pub(super) forms: Vec<(Language, String)>,
    /// The answer, where it was counted in the requests.
    pub(super) count: Option<u64>,
}

impl Query {
    /// The label of its row.
    pub(super) fn label(&self) -> String {
        format!("{}, CPU ms", self.name)
    }
}

/// Reads a file of `bench/versus`, after replacing some texts in it.
pub(super) fn read(file: &str, replacements: &[(&str, &str)]) -> io::Result<Vec<Query>> {
    let text = fs::read_to_string(package_dir().join("versus").join(file))?;
    let text = replacements.iter().fold(text, |text, (from, to)| text.replace(from, to));
    let paragraphs = text.split("\n\n").filter(|paragraph| !paragraph.starts_with('#'));
    paragraphs
        .map(|lines| parse(lines).ok_or_else(|| io::Error::other(format!("invalid query in {file}: {lines}"))))
        .collect()
}

fn parse(paragraph: &str) -> Option<Query> {
    let mut lines = paragraph.lines();
    let name = lines.next()?.strip_prefix("name: ")?.to_owned();
    let mut forms = Vec::new();
    for line in lines {
        let (language, text) = line.split_once(": ")?;
        let language = match language {
            "search" => Language::Search,
            "logql" => Language::LogQl,
            "logsql" => Language::LogsQl,
            "sql" => Language::Sql,
            _ => return None,
        };
        forms.push((language, text.to_owned()));
    }
    Some(Query { name, is_summarized: true, runs: vec![Run { forms, count: None }; RUNS] })
}
