//! The requests and queries of a workload. All are made in advance, so that making them does not compete with a side.

use super::counts;
use super::queries::{self, Query};
use super::request_lines::{self, Line};
use super::requests;
use super::settings::{VersusSettings, Workload};
use crate::day::{Day, Route, yesterday};
use crate::lines::sent::Lines;
use crate::report::Report;
use basics::Timestamp;
use std::io;

const TEXT_RECORDS_DEFAULT: u64 = 2_000_000;
const FIELD_RECORDS_DEFAULT: u64 = 1_000_000;
/// Turns the queries on JSON into those on logfmt, whose values are all strings.
const AS_LOGFMT: &[(&str, &str)] = &[("| json", "| logfmt"), ("body:int:", "body:str:"), ("body:double:", "body:str:")];

const PROTOBUF: &str = "application/x-protobuf";
const OTLP: Route<'_> = ("/v1/logs", PROTOBUF);
const JSON_LINES: Route<'_> = ("/insert/jsonline?_stream_fields=service&_time_field=time&_msg_field=msg", PROTOBUF);

/// What every side gets.
pub(super) struct Input {
    pub(super) requests: Vec<Vec<u8>>,
    /// What VictoriaLogs gets instead.
    pub(super) peer_requests: Option<Vec<Vec<u8>>>,
    /// Where Outrigger takes the requests, and where VictoriaLogs does.
    pub(super) routes: [Route<'static>; 2],
    pub(super) records: u64,
    /// The start of the day that holds all records.
    pub(super) start: Timestamp,
    pub(super) queries: Vec<Query>,
}

impl Input {
    pub(super) fn prepare(workload: Workload, settings: &VersusSettings, report: &mut Report) -> io::Result<Input> {
        let records = settings.records.unwrap_or(FIELD_RECORDS_DEFAULT);
        let start = yesterday();
        let generate = |encode: &dyn Fn(&[Line]) -> Vec<u8>| request_lines::generate(records, start, encode);
        let with_fields = |render: fn(&Line) -> String, replacements: &[(&str, &str)]| {
            let queries = queries::read("fields.txt", replacements)?;
            let requests = generate(&|lines| requests::otlp(lines, render));
            let peer_requests = Some(generate(&requests::json_lines));
            Ok(Input { requests, peer_requests, routes: [OTLP, JSON_LINES], records, start, queries })
        };
        let same = |encode: fn(&[Line]) -> Vec<u8>, paths: [&'static str; 2], content_type| {
            let routes = paths.map(|path| (path, content_type));
            Ok(Input { requests: generate(&encode), peer_requests: None, routes, records, start, queries: Vec::new() })
        };
        let push = ["/loki/api/v1/push", "/insert/loki/api/v1/push"];
        let bulk = ["/_bulk", "/insert/elasticsearch/_bulk?_stream_fields=service&_time_field=time&_msg_field=msg"];
        match workload {
            Workload::Json => with_fields(Line::json, &[]),
            Workload::Logfmt => with_fields(Line::logfmt, AS_LOGFMT),
            Workload::Text => Input::from_text(settings, report),
            Workload::Loki => same(requests::loki_protobuf, push, PROTOBUF),
            Workload::LokiJson => same(requests::loki_json, push, "application/json"),
            Workload::Bulk => same(requests::bulk, bulk, "application/x-ndjson"),
        }
    }

    fn from_text(settings: &VersusSettings, report: &mut Report) -> io::Result<Input> {
        let records = settings.records.unwrap_or(TEXT_RECORDS_DEFAULT);
        let lines = Lines::read(&settings.lines, records, yesterday()).map_err(|error| {
            let folder = settings.lines.display();
            io::Error::other(format!(
                "cannot read log lines in {folder}: {error}; run `sudo bench/corpus/servers.sh {folder}` once, or name another \
                 folder with --lines"
            ))
        })?;
        for line in &lines.describe() {
            report.line(line);
        }
        let otlp: Vec<Vec<u8>> = (0..lines.batches()).flat_map(|number| lines.batch(number)).collect();
        let (mut queries, word) = counts::choose(&otlp)?;
        queries.extend(queries::read("text.txt", &[("WORD", &word)])?);
        let routes = [OTLP, ("/insert/opentelemetry/v1/logs", PROTOBUF)];
        let start = lines.start();
        Ok(Input { requests: otlp, peer_requests: None, routes, records: lines.records(), start, queries })
    }
}
