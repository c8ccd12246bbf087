//! What the fleet sends in each minute. Minutes are counted back from the end, so a shorter run has the same last hours.
//!
//! Start at [`Telemetry::minute`].

use super::series::FleetSeries;
use super::settings::Traffic;
use super::traces::{FleetTraces, Health};
use crate::workloads::mixed_fleet::{LinePlan, MixedFleet};
use crate::workloads::random::Random;
use crate::workloads::real_lines::REQUEST_RECORDS;
use basics::Timestamp;
use model::TimeRange;
use std::time::Duration;

pub(super) const MINUTES_PER_DAY: u32 = 1_440;
const MINUTE: Duration = Duration::from_secs(60);
/// One service fails during this many last minutes.
const INCIDENT_MINUTES: u32 = 20;
/// The age of the minute with the request id and the trace that are looked up.
const KNOWN_MINUTE: u32 = 30;

pub(super) struct Telemetry {
    pub(super) traffic: Traffic,
    pub(super) end: Timestamp,
    pub(super) fleet: MixedFleet,
    pub(super) traces: FleetTraces,
    pub(super) series: FleetSeries,
}

/// The OTLP requests of one minute.
pub(super) struct Minute {
    pub(super) logs: Vec<Vec<u8>>,
    pub(super) traces: Vec<Vec<u8>>,
    pub(super) span_count: u64,
    pub(super) first_trace_id: [u8; 16],
}

impl Telemetry {
    pub(super) fn new(traffic: Traffic, end: Timestamp) -> Telemetry {
        let mut random = Random::new(traffic.seed);
        let fleet = MixedFleet::new(traffic.seed, &mut random);
        let traces = FleetTraces::new(&fleet, &mut random);
        let series = FleetSeries::new(&fleet, traffic.series as usize, &mut random);
        Telemetry { traffic, end, fleet, traces, series }
    }

    /// The minutes of the whole run.
    pub(super) fn minutes(&self) -> u32 {
        self.traffic.days * MINUTES_PER_DAY
    }

    /// The time of the last `minutes`.
    pub(super) fn last(&self, minutes: u32) -> TimeRange {
        TimeRange { start: self.end.saturating_sub(MINUTE * minutes), end: self.end }
    }

    /// Makes the minute that ends `age` minutes before the end.
    pub(super) fn minute(&self, age: u32) -> Minute {
        let range = TimeRange { start: self.last(age + 1).start, end: self.last(age).start };
        let mut random = Random::new(Random::new(self.traffic.seed.rotate_left(32) ^ u64::from(age)).next());
        let records = self.traffic.logs;
        let plan = LinePlan { records, range, known_line: (age == KNOWN_MINUTE).then_some(0) };
        let requests = 0..records.div_ceil(REQUEST_RECORDS);
        let logs = requests.map(|request| self.fleet.request(&plan, request, &mut random, None)).collect();
        let health = if age < INCIDENT_MINUTES { Health::Failing } else { Health::Usual };
        let spans = self.traces.generate(&self.fleet, range, self.traffic.spans, health, &mut random);
        Minute { logs, traces: spans.requests, span_count: spans.count, first_trace_id: spans.first_trace_id }
    }

    /// The id of a trace in the last hour.
    pub(super) fn recent_trace_id(&self) -> String {
        hex::encode(self.minute(KNOWN_MINUTE).first_trace_id)
    }
}
