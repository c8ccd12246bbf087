//! The requests and queries of a workload. All are made in advance, so that making them does not compete with a side.

use super::counts;
use super::queries::{self, Query};
use super::settings::{VersusSettings, Workload};
use super::side::Requests;
use crate::harness::Run;
use crate::harness::load::{Batches, JSON, OTLP_LOGS, PROTOBUF, Route};
use crate::harness::time::{DAY, yesterday};
use crate::workloads::mixed_fleet::{LinePlan, MixedFleet};
use crate::workloads::random::Random;
use crate::workloads::real_lines::{Lines, REQUEST_RECORDS};
use crate::workloads::request_lines::{self, Line, LineCount};
use crate::workloads::requests;
use basics::Timestamp;
use model::TimeRange;
use std::io;
use std::time::Duration;

const TEXT_RECORDS_DEFAULT: u64 = 2_000_000;
const FIELD_RECORDS_DEFAULT: u64 = 1_000_000;
/// Turns the queries on JSON into those on logfmt, whose values are all strings.
const AS_LOGFMT: &[(&str, &str)] = &[("| json", "| logfmt"), ("body:int:", "body:str:"), ("body:double:", "body:str:")];

const JSON_LINES: Route =
    Route { path: "/insert/jsonline?_stream_fields=service&_time_field=time&_msg_field=msg", headers: PROTOBUF };
const LINES_BY_POD: Route =
    Route { path: "/insert/jsonline?_stream_fields=service,pod&_time_field=time&_msg_field=msg", headers: PROTOBUF };
/// This many lines fit into a head, and arrive within this time.
const FRESH_RECORDS: u64 = 150_000;
const FRESH_TIME: Duration = Duration::from_secs(300);

/// Records that arrive after all other queries, and the queries for them.
pub(super) struct FreshInput {
    pub(super) requests: Requests,
    pub(super) range: TimeRange,
    pub(super) queries: Vec<Query>,
}

/// What every side gets.
pub(super) struct Input {
    pub(super) requests: Requests,
    /// Where Outrigger takes the requests, and where VictoriaLogs does.
    pub(super) routes: [Route; 2],
    pub(super) records: u64,
    /// The start of the days that hold all records but the fresh ones.
    pub(super) start: Timestamp,
    pub(super) days: u32,
    pub(super) fresh: Option<FreshInput>,
    pub(super) queries: Vec<Query>,
}

impl Input {
    pub(super) fn prepare(workload: Workload, settings: &VersusSettings, run: &mut Run) -> io::Result<Input> {
        let records = run.size(settings.records.unwrap_or(FIELD_RECORDS_DEFAULT));
        let start = yesterday();
        let count = LineCount { records, request_records: settings.request_records };
        let generate = |encode: &dyn Fn(&[Line]) -> Vec<u8>| request_lines::generate(count, start, encode);
        let with_fields = |render: fn(&Line) -> String, replacements: &[(&str, &str)]| {
            let queries = queries::read("fields.txt", replacements)?;
            let ours = generate(&|lines| requests::otlp(lines, render));
            let requests = Requests { ours, peers: Some(generate(&requests::json_lines)) };
            Ok(Input { requests, routes: [OTLP_LOGS, JSON_LINES], records, start, days: 1, fresh: None, queries })
        };
        let same = |encode: fn(&[Line]) -> Vec<u8>, paths: [&'static str; 2], headers| {
            let routes = paths.map(|path| Route { path, headers });
            let requests = Requests { ours: generate(&encode), peers: None };
            Ok(Input { requests, routes, records, start, days: 1, fresh: None, queries: Vec::new() })
        };
        let push = ["/loki/api/v1/push", "/insert/loki/api/v1/push"];
        let bulk = ["/_bulk", "/insert/elasticsearch/_bulk?_stream_fields=service&_time_field=time&_msg_field=msg"];
        match workload {
            Workload::Json => with_fields(Line::json, &[]),
            Workload::Logfmt => with_fields(Line::logfmt, AS_LOGFMT),
            Workload::Text => Input::from_text(settings, run),
            Workload::Mixed => Input::from_mixed_fleet(settings, records, run),
            Workload::Loki => same(requests::loki_protobuf, push, PROTOBUF),
            Workload::LokiJson => same(requests::loki_json, push, JSON),
            Workload::Bulk => same(requests::bulk, bulk, &[("content-type", "application/x-ndjson")]),
        }
    }

    fn from_mixed_fleet(settings: &VersusSettings, records: u64, run: &mut Run) -> io::Result<Input> {
        let mut random = Random::new(settings.seed);
        let mut fleet = MixedFleet::new(settings.seed, &mut random);
        fleet.encoding = settings.fields;
        run.note(&fleet.describe());
        let days = settings.days;
        let end = yesterday();
        let start = end.saturating_sub(DAY * days);
        let requests = mixed_requests(&fleet, records, TimeRange { start, end }, &mut random);
        let names = fleet.query_names();
        let replacements: Vec<_> = names.iter().map(|(name, text)| (*name, text.as_str())).collect();
        let range = TimeRange { start: end, end: end.saturating_add(FRESH_TIME) };
        let fresh = FreshInput {
            requests: mixed_requests(&fleet, FRESH_RECORDS, range, &mut random),
            range,
            queries: queries::read("mixed-fresh.txt", &replacements)?,
        };
        let queries = queries::read("mixed.txt", &replacements)?;
        Ok(Input { requests, routes: [OTLP_LOGS, LINES_BY_POD], records, start, days, fresh: Some(fresh), queries })
    }

    fn from_text(settings: &VersusSettings, run: &mut Run) -> io::Result<Input> {
        let records = run.size(settings.records.unwrap_or(TEXT_RECORDS_DEFAULT));
        let lines = Lines::read(&settings.lines, records, yesterday()).map_err(|error| {
            let folder = settings.lines.display();
            io::Error::other(format!(
                "cannot read log lines in {folder}: {error}; run `sudo bench/corpus/servers.sh {folder}` once, or name another \
                 folder with --lines"
            ))
        })?;
        for line in &lines.describe() {
            run.note(line);
        }
        let otlp: Vec<Vec<u8>> = (0..lines.batches()).flat_map(|number| lines.batch(number)).collect();
        let (mut queries, word) = counts::choose(&otlp)?;
        queries.extend(queries::read("text.txt", &[("WORD", &word)])?);
        let routes = [OTLP_LOGS, Route { path: "/insert/opentelemetry/v1/logs", headers: PROTOBUF }];
        let start = lines.start();
        let requests = Requests { ours: otlp, peers: None };
        Ok(Input { requests, days: 1, fresh: None, routes, records: lines.records(), start, queries })
    }
}

/// Spreads lines evenly over a range, except for its last second.
fn mixed_requests(fleet: &MixedFleet, records: u64, range: TimeRange, random: &mut Random) -> Requests {
    let range = TimeRange { end: range.end.saturating_sub(Duration::from_secs(1)), ..range };
    let plan = LinePlan { records, range, known_line: Some(records / 2) };
    let mut ours = Vec::new();
    let mut peers = Vec::new();
    for request in 0..records.div_ceil(REQUEST_RECORDS) {
        let mut documents = String::new();
        ours.push(fleet.request(&plan, request, random, Some(&mut documents)));
        documents.shrink_to_fit();
        peers.push(documents.into_bytes());
    }
    Requests { ours, peers: Some(peers) }
}
