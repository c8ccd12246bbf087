//! `send --dry-run`: prints what a collector would store of each input, without one.

use super::batch::{Batch, Request};
use crate::failure::Failure;
use crate::output::rule_effects::effects_text;
use crate::output::table::Table;
use crate::plural::counted;
use crate::terminal::columns;
use crate::terminal::text::escaped;
use api_types::ingestion_rules::RuleEffect;
use basics::Timestamp;
use collector::client::{Counts, LearnedTimes, Rule, RuleCount, ShownFields, shown_logs};
use indicatif::HumanCount;
use service::SystemClock;
use std::collections::BTreeMap;
use std::sync::Arc;

const PATH_KEY: &str = "log.file.path";
/// The fields that an example shows in its first lines, or not at all.
const NOT_LISTED: [&str; 7] =
    ["time", "level", "service", "body", PATH_KEY, "exception.stacktrace", "log.record.original"];
const EXAMPLES_MAX: usize = 6;
const EXAMPLE_LINES_MAX: usize = 4;
/// Most names of services or fields that are counted, and that are shown.
const NAMES_MAX: usize = 10_000;
const SHOWN_NAMES_MAX: usize = 12;

pub(super) struct DryRun {
    rules: Vec<Arc<Rule>>,
    rule_counts: Vec<RuleCount>,
    /// Each record is printed as JSON, in place of a summary.
    prints_records: bool,
    files: BTreeMap<String, FileSummary>,
    counts: Counts,
    /// The records of OTLP requests, which are sent as they are.
    otlp_records: usize,
    errors: Vec<String>,
}

#[derive(Default)]
struct FileSummary {
    records: u64,
    joined: u64,
    times: Option<(Timestamp, Timestamp)>,
    learned: Option<LearnedTimes>,
    levels: NameCounts,
    services: NameCounts,
    fields: NameCounts,
    /// The first record of each level, with one line and with several.
    examples: Vec<ShownFields>,
}

#[derive(Default)]
struct NameCounts(BTreeMap<String, u64>);

impl DryRun {
    pub(super) fn new(rules: Vec<Rule>) -> DryRun {
        DryRun {
            rule_counts: vec![RuleCount::default(); rules.len()],
            rules: rules.into_iter().map(Arc::new).collect(),
            prints_records: false,
            files: BTreeMap::new(),
            counts: Counts::default(),
            otlp_records: 0,
            errors: Vec::new(),
        }
    }

    pub(super) fn print_records(&mut self) {
        self.prints_records = true;
    }

    pub(super) fn add(&mut self, batch: Batch) -> Result<(), Failure> {
        self.counts.add(batch.counts);
        self.errors.extend(batch.errors);
        match batch.request {
            Some(Request { records, json_signal: Some(_), .. }) => self.otlp_records += records,
            Some(request) => self.add_lines(&request.body)?,
            None => {}
        }
        for (name, learned) in batch.ended {
            if let Some(file) = self.files.get_mut(&name) {
                file.learned = Some(learned);
            }
        }
        Ok(())
    }

    /// Prints the summary, and fails if an input could not be read.
    pub(super) fn finish(self) -> Result<(), Failure> {
        if !self.prints_records {
            crate::terminal::print(&self.text())?;
        }
        if self.errors.is_empty() { Ok(()) } else { Err(Failure::corrupt(self.errors.join("\n"))) }
    }

    fn add_lines(&mut self, body: &[u8]) -> Result<(), Failure> {
        let request = zstd::decode_all(body).expect("the batch was just compressed");
        let shown = shown_logs(&self.rules, &request, Arc::new(SystemClock::new()));
        let (records, counts) = shown.map_err(|error| Failure::corrupt(error.to_string()))?;
        for (total, count) in self.rule_counts.iter_mut().zip(&counts) {
            total.add(count);
        }
        let mut lines = String::new();
        for record in records {
            if self.prints_records {
                lines.push_str(&crate::terminal::text::json_line(&record.into_iter().collect(), columns().is_some()));
            } else {
                self.files.entry(field(&record, PATH_KEY).to_owned()).or_default().add(record);
            }
        }
        crate::terminal::print(&lines)
    }

    fn text(&self) -> String {
        let mut text: String = self.files.iter().map(|(name, file)| file.text(name)).collect();
        if !self.rules.is_empty() {
            let effects = self.rules.iter().zip(self.rule_counts.clone()).map(|(rule, count)| {
                let RuleCount { matched, dropped, failed, problem: problem_wording } = count;
                let problem = problem_wording.as_ref().map(ToString::to_string);
                RuleEffect {
                    name: rule.name.to_string(),
                    signal: "logs".to_owned(),
                    matched,
                    dropped,
                    failed,
                    problem,
                    problem_wording,
                }
            });
            text.extend([&effects_text(&effects.collect::<Vec<_>>()), "\n"]);
        }
        let records: u64 = self.files.values().map(|file| file.records).sum();
        let lines = counted(HumanCount(self.counts.lines), "line");
        text.push_str(&format!("Read {} from {lines}. Nothing was sent.\n", counted(HumanCount(records), "record")));
        let untimed = if self.rules.is_empty() { self.counts.untimed } else { 0 };
        let remarks = [
            (self.otlp_records as u64, "in OTLP requests would be sent as they are"),
            (
                untimed,
                "without a timestamp would get the current time; if they have one, describe it with --time-format",
            ),
            (self.counts.undecodable, "with bytes that are not UTF-8; name the encoding, such as --encoding euc-kr"),
        ];
        for (count, remark) in remarks.into_iter().filter(|(count, _)| *count > 0) {
            text.push_str(&format!("  {} {remark}\n", HumanCount(count)));
        }
        for (path, doubt) in &self.counts.doubts {
            text.push_str(&format!("  {}\n", super::summary::doubt_text(path, doubt)));
        }
        text
    }
}

impl FileSummary {
    fn add(&mut self, record: ShownFields) {
        self.records += 1;
        self.joined += u64::from(has_several_lines(&record));
        if let Some(time) = Timestamp::parse_rfc3339(field(&record, "time")) {
            self.times = Some(self.times.map_or((time, time), |(oldest, newest)| (oldest.min(time), newest.max(time))));
        }
        self.levels.add(level(&record));
        self.services.add(field(&record, "service"));
        for (name, _) in listed_fields(&record) {
            self.fields.add(name);
        }
        let is_known = self
            .examples
            .iter()
            .any(|other| level(other) == level(&record) && has_several_lines(other) == has_several_lines(&record));
        if !is_known && self.examples.len() < EXAMPLES_MAX {
            self.examples.push(record);
        }
    }

    fn text(&self, name: &str) -> String {
        let mut rows = vec![(
            "records",
            format!("{}, of which {} with several lines", HumanCount(self.records), HumanCount(self.joined)),
        )];
        rows.extend(self.times.map(|(oldest, newest)| ("times", format!("{oldest} to {newest}"))));
        if let Some(LearnedTimes { formats, zone }) = &self.learned {
            rows.extend([("time format", formats.join(" and ")), ("zone", format!("{zone}, unless a time names one"))]);
        }
        rows.extend([
            ("levels", self.levels.text()),
            ("services", self.services.text()),
            ("fields", self.fields.text()),
        ]);
        let rows = rows.iter().filter(|(_, value)| !value.is_empty()).map(|(name, value)| [*name, value]);
        let examples = Table::new(self.examples.iter().flat_map(example_rows)).indent(2).fit(columns());
        let name = escaped(if name.is_empty() { "standard input" } else { name });
        format!("{name}\n{}\n{examples}\n", Table::new(rows).indent(2))
    }
}

impl NameCounts {
    fn add(&mut self, name: &str) {
        if let Some(count) = self.0.get_mut(name) {
            *count += 1;
        } else if self.0.len() < NAMES_MAX && !name.is_empty() {
            self.0.insert(name.to_owned(), 1);
        }
    }

    /// The most frequent names with their counts.
    fn text(&self) -> String {
        let mut counts: Vec<_> = self.0.iter().collect();
        counts.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        let shown = counts.iter().take(SHOWN_NAMES_MAX).map(|(name, count)| format!("{name} {}", HumanCount(**count)));
        let more = (counts.len() > SHOWN_NAMES_MAX).then(|| format!("and {} more", counts.len() - SHOWN_NAMES_MAX));
        shown.chain(more).collect::<Vec<_>>().join(", ")
    }
}

fn example_rows(record: &ShownFields) -> Vec<[String; 3]> {
    let mut body = field(record, "body").split('\n');
    let mut lines: Vec<String> = body.by_ref().take(EXAMPLE_LINES_MAX).map(|line| line.replace('\t', "    ")).collect();
    if let hidden @ 1.. = body.count() {
        lines.push(format!("({})", counted(hidden, "more line")));
    }
    let pairs: Vec<String> = listed_fields(record).map(|(name, value)| format!("{name}={value}")).collect();
    if !pairs.is_empty() {
        lines.push(format!("-> {}", pairs.join(" ")));
    }
    let mut rows: Vec<_> = lines.into_iter().map(|line| [String::new(), String::new(), line]).collect();
    rows[0][0] = field(record, "time").to_owned();
    rows[0][1] = level(record).to_owned();
    rows
}

fn listed_fields(record: &ShownFields) -> impl Iterator<Item = &(String, String)> {
    record.iter().filter(|(name, _)| !NOT_LISTED.contains(&name.as_str()))
}

fn has_several_lines(record: &ShownFields) -> bool {
    field(record, "body").contains('\n')
}

fn level(record: &ShownFields) -> &str {
    Some(field(record, "level")).filter(|level| !level.is_empty()).unwrap_or("none")
}

fn field<'r>(record: &'r ShownFields, wanted: &str) -> &'r str {
    record.iter().find(|(name, _)| name == wanted).map_or("", |(_, value)| value)
}
