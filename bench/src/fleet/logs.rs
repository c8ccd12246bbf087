//! The log records of the fleet, with the errors of its incident, and what their patterns must be.
//!
//! Records are counted while they are sent: making them twice would take minutes.

use super::portion::FleetRecords;
use super::traces::{FAILING, version_at};
use super::{HOUR, INCIDENT, LEAD, list, with_lead, written};
use crate::harness::client::same;
use crate::harness::load::{Batches, OTLP_LOGS, Route};
use crate::workloads::log_fleet::{Fleet, FleetSettings};
use crate::workloads::protobuf::{put_fixed64, put_message, put_number, text};
use basics::Timestamp;
use model::{Signal, TimeRange};
use parking_lot::Mutex;
use serde_json::Value;
use std::cmp::Reverse;
use std::collections::HashMap;
use std::io;
use std::time::Duration;
use text_index::{PLACEHOLDER, Splitter, join_shapes};

const SEED: u64 = 4;
const REQUEST_RECORDS: u64 = 1_000;
/// With few resources in a request, instances would log in bursts, which the findings rightly report.
const REQUEST_RESOURCES: u64 = 250;
/// The errors that the failing service logs for each request of the others during the incident.
const ERRORS_PER_REQUEST: u64 = 5;
/// The last record is this much older than the end of the hour.
const END_MARGIN: Duration = Duration::from_secs(1);
const MINUTE_NANOS: i64 = 60_000_000_000;
/// The minutes that an hour touches.
const MINUTES: usize = 61;

/// The log records of the hour and of the minutes before it.
pub(super) struct FleetLogs {
    fleet: Fleet,
    hour: TimeRange,
    /// For each shape, its records of the hour that were sent so far, by minute.
    trends: Mutex<HashMap<String, [u64; MINUTES]>>,
}

impl FleetLogs {
    pub(super) fn new(records: u64, hour: TimeRange) -> FleetLogs {
        let fleet = Fleet::new(FleetSettings {
            seed: SEED,
            records: with_lead(records),
            records_per_request: REQUEST_RECORDS,
            start: hour.start.saturating_sub(LEAD),
            span: HOUR + LEAD - END_MARGIN,
        });
        FleetLogs { fleet: fleet.spread_over(REQUEST_RESOURCES), hour, trends: Mutex::default() }
    }

    /// Compares the patterns of a response, with their counts and trends, to the most frequent ones that were sent.
    pub(super) fn check_patterns(&self, response: &Value) -> io::Result<()> {
        let trends = self.trends.lock();
        let mut known: Vec<(Reverse<u64>, &String)> =
            trends.iter().map(|(shape, trend)| (Reverse(trend.iter().sum()), shape)).collect();
        known.sort_unstable();
        let shapes: Vec<&str> = known.iter().map(|(_, shape)| shape.as_str()).collect();
        let mut known: Vec<_> = join_shapes(&shapes)
            .into_iter()
            .map(|joined| {
                let trend: [u64; MINUTES] = std::array::from_fn(|minute: usize| {
                    joined.shapes.iter().map(|index| trends[shapes[*index]][minute]).sum()
                });
                (Reverse(trend.iter().sum::<u64>()), joined.pattern, trend)
            })
            .collect();
        known.sort_unstable();
        let matched: u64 = known.iter().map(|(count, ..)| count.0).sum();
        same("the records of all patterns", &response["matched"].as_u64(), &Some(matched))?;
        let found = list(&response["patterns"]);
        same("the number of patterns", &found.len(), &known.len().min(100))?;
        for (found, (Reverse(count), shape, wanted)) in found.iter().zip(known) {
            let mut trend: Vec<u64> = list(&found["trend"]).iter().filter_map(Value::as_u64).collect();
            trend.resize(MINUTES, 0);
            let found = (found["count"].as_u64(), found["pattern"].as_str(), &trend[..]);
            same("patterns", &found, &(Some(count), Some(&shape.replace(PLACEHOLDER, "<_>")), &wanted[..]))?;
        }
        Ok(())
    }

    /// When the errors that are sent with this request happen; `None` outside the incident.
    fn error_time(&self, number: u64) -> Option<Timestamp> {
        let passed = (HOUR + LEAD - END_MARGIN).mul_f64(number as f64 / self.fleet.requests() as f64);
        Some(self.fleet.start().saturating_add(passed)).filter(|time| *time >= self.hour.end.saturating_sub(INCIDENT))
    }

    fn count<'a>(&self, records: impl Iterator<Item = (Timestamp, &'a str)>) {
        let mut splitter = Splitter::new();
        let first_minute = self.hour.start.0 / MINUTE_NANOS;
        let mut trends = self.trends.lock();
        for (time, message) in records.filter(|(time, _)| self.hour.contains(*time)) {
            let shape = splitter.split(message).map_or(message, |split| split.shape);
            let minute = usize::try_from(time.0 / MINUTE_NANOS - first_minute).expect("the time is within the hour");
            trends.entry(shape.to_owned()).or_insert([0; MINUTES])[minute] += 1;
        }
    }
}

/// The message of a record of the fleet: the field `msg` of JSON and logfmt, else its whole body.
fn message_containing(searched: &str) -> &str {
    let body = searched.lines().next().unwrap_or_default();
    let field = body.split_once("\"msg\":\"").or_else(|| body.split_once(" msg=\""));
    field.and_then(|(_, rest)| rest.split_once('"')).map_or(body, |(message, _)| message)
}

impl FleetRecords for FleetLogs {
    fn records_before(&self, batch: u64) -> u64 {
        let with_errors = (0..batch).filter_map(|number| self.error_time(number)).count() as u64;
        self.fleet.records().min(batch * REQUEST_RECORDS) + with_errors * ERRORS_PER_REQUEST
    }
}

impl Batches for FleetLogs {
    const SIGNAL: Signal = Signal::Logs;
    const ROUTE: Route = OTLP_LOGS;

    fn start(&self) -> Timestamp {
        self.fleet.start()
    }

    fn records(&self) -> u64 {
        self.records_before(self.batches())
    }

    fn batches(&self) -> u64 {
        self.fleet.requests()
    }

    fn batch(&self, number: u64) -> Vec<Vec<u8>> {
        let mut request = self.fleet.request(number);
        self.count(request.records.iter().map(|record| (record.time, message_containing(&record.searched))));
        let Some(time) = self.error_time(number) else { return vec![request.body] };
        let mut scope_logs = Vec::new();
        let mut resource_logs = Vec::new();
        for error in 0..ERRORS_PER_REQUEST {
            let message = format!("reservation {number}{error} failed: no connection to 10.3.0.17:5432");
            self.count([(time, message.as_str())].into_iter());
            let mut record = Vec::new();
            put_fixed64(&mut record, 1, time.0.cast_unsigned());
            put_number(&mut record, 2, 17);
            put_message(&mut record, 5, &text(&message));
            put_message(&mut scope_logs, 2, &record);
        }
        let resource = written::resource((FAILING, false, 0, version_at(FAILING, time.0, self.hour)));
        put_message(&mut resource_logs, 1, &resource);
        put_message(&mut resource_logs, 2, &scope_logs);
        put_message(&mut request.body, 1, &resource_logs);
        vec![request.body]
    }
}
