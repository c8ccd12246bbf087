//! The requests and queries of a workload. All are made in advance, so that making them does not compete with a side.

use super::counts;
use super::queries::{self, Query};
use super::request_lines::{self, Line};
use super::settings::{VersusSettings, Workload};
use crate::day::{Day, yesterday};
use crate::lines::sent::Lines;
use crate::report::Report;
use basics::Timestamp;
use std::io;

const TEXT_RECORDS_DEFAULT: u64 = 2_000_000;
const FIELD_RECORDS_DEFAULT: u64 = 1_000_000;
/// Turns the queries on JSON into those on logfmt, whose values are all strings.
const AS_LOGFMT: &[(&str, &str)] = &[("| json", "| logfmt"), ("body:int:", "body:str:"), ("body:double:", "body:str:")];

/// What every side gets.
pub(super) struct Input {
    pub(super) otlp: Vec<Vec<u8>>,
    /// What VictoriaLogs gets instead of OTLP.
    pub(super) json_lines: Option<Vec<Vec<u8>>>,
    pub(super) records: u64,
    /// The start of the day that holds all records.
    pub(super) start: Timestamp,
    pub(super) queries: Vec<Query>,
}

impl Input {
    pub(super) fn prepare(workload: Workload, settings: &VersusSettings, report: &mut Report) -> io::Result<Input> {
        let with_fields = |render: fn(&Line) -> String, replacements: &[(&str, &str)]| {
            let (records, start) = (settings.records.unwrap_or(FIELD_RECORDS_DEFAULT), yesterday());
            let queries = queries::read("fields.txt", replacements)?;
            let (otlp, json_lines) = request_lines::generate(records, start, render);
            Ok(Input { otlp, json_lines: Some(json_lines), records, start, queries })
        };
        match workload {
            Workload::Json => with_fields(Line::json, &[]),
            Workload::Logfmt => with_fields(Line::logfmt, AS_LOGFMT),
            Workload::Text => Input::of_text(settings, report),
        }
    }

    fn of_text(settings: &VersusSettings, report: &mut Report) -> io::Result<Input> {
        let records = settings.records.unwrap_or(TEXT_RECORDS_DEFAULT);
        let lines = Lines::read(&settings.lines, records, yesterday()).map_err(|error| {
            let folder = settings.lines.display();
            io::Error::other(format!(
                "cannot read log lines in {folder}: {error}; run `sudo bench/corpus/servers.sh {folder}` once, or name another \
                 folder with --lines"
            ))
        })?;
        lines.describe().iter().for_each(|line| report.line(line));
        let otlp: Vec<Vec<u8>> = (0..lines.batches()).flat_map(|number| lines.batch(number)).collect();
        let (mut queries, word) = counts::choose(&otlp)?;
        queries.extend(queries::read("text.txt", &[("WORD", &word)])?);
        Ok(Input { otlp, json_lines: None, records: lines.records(), start: lines.start(), queries })
    }
}
