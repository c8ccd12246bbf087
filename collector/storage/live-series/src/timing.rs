//! Decides whether a span or a log record counts on arrival or at its own time.
//!
//! Exporters always hold their data for some seconds. If that counted at its own time, every rate would sag at its right edge. So
//! recent data counts on arrival, unless its service is catching up: then the end of the backlog would be a spike.

use crate::limits::{
    BACKLOG_AGE, CATCHING_UP_FOR, COUNTED_SERVICES_MAX, LATE_SERVICE_AFTER, LIVE_AGE, LIVE_AGE_WHILE_CATCHING_UP,
    OVERFLOWS_MAX,
};
use basics::Timestamp;
use model::Sample;
use std::collections::HashMap;
use std::time::Duration;

/// When something counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timing {
    /// On arrival.
    Live,
    /// In the slot that ends at this time. Scrapers see it on arrival or not at all.
    Late { slot_ms: i64, is_scraped: bool },
}

impl Timing {
    pub(crate) fn late(time: Timestamp, is_scraped: bool) -> Timing {
        let slot = time.as_millis().div_euclid(Sample::CORRECTION_SLOT_MS);
        Timing::Late { slot_ms: (slot + 1) * Sample::CORRECTION_SLOT_MS - 1, is_scraped }
    }
}

/// The rule for one service in one request.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lag {
    live_from: Timestamp,
    has_backlog: bool,
}

impl Lag {
    #[inline]
    pub(crate) fn timing(self, time: Timestamp) -> Timing {
        if time >= self.live_from { Timing::Live } else { Timing::late(time, !self.has_backlog) }
    }
}

/// A service whose data has been late for [`LATE_SERVICE_AFTER`]. Rates that end at the present leave that data out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LateService {
    /// Its name.
    pub service: Box<str>,
    /// The age of its data on arrival.
    pub behind: Duration,
}

/// The services that are catching up.
#[derive(Debug, Default)]
pub(crate) struct Lags {
    /// By a hash of the service.
    times: HashMap<u64, LagTimes>,
    /// Those that are yet to be reported.
    pub(crate) late_services: Vec<LateService>,
}

#[derive(Debug, Clone, Copy)]
struct LagTimes {
    /// When it last sent something late.
    late: Timestamp,
    /// When it last sent something of a backlog.
    backlog: Timestamp,
    /// When it is reported if it is still late; `None` once it was.
    report_at: Option<Timestamp>,
}

impl LagTimes {
    const NEVER: LagTimes = LagTimes { late: Timestamp::MIN, backlog: Timestamp::MIN, report_at: None };
}

impl Lags {
    /// The rule for each stream of a request, given the hashes and names of their services, and the stream and the time of each row.
    pub(crate) fn for_streams(
        &mut self,
        services: Vec<(u64, &str)>,
        streams: &[u32],
        time_of: impl Fn(usize) -> Timestamp,
        received: Timestamp,
    ) -> Vec<Lag> {
        let mut oldest = vec![received; services.len()];
        for (row, stream) in streams.iter().enumerate() {
            let oldest = &mut oldest[*stream as usize];
            *oldest = time_of(row).min(*oldest);
        }
        for (&(service, name), oldest) in services.iter().zip(oldest) {
            self.note(service, name, oldest, received);
        }
        services.into_iter().map(|(service, _)| self.get(service, received)).collect()
    }

    fn note(&mut self, service: u64, name: &str, oldest: Timestamp, received: Timestamp) {
        if oldest >= received.saturating_sub(LIVE_AGE) {
            return;
        }
        if self.times.len() >= COUNTED_SERVICES_MAX {
            self.times.clear();
        }
        let times = self.times.entry(service).or_insert(LagTimes::NEVER);
        if times.late < received.saturating_sub(LATE_SERVICE_AFTER / 2) {
            times.report_at = Some(received.saturating_add(LATE_SERVICE_AFTER));
        }
        if times.report_at.take_if(|at| *at <= received).is_some() && self.late_services.len() < OVERFLOWS_MAX {
            let behind = Duration::from_nanos(received.0.abs_diff(oldest.0));
            self.late_services.push(LateService { service: name.into(), behind });
        }
        times.late = received;
        if oldest < received.saturating_sub(BACKLOG_AGE) {
            times.backlog = received;
        }
    }

    fn get(&self, service: u64, received: Timestamp) -> Lag {
        let LagTimes { late, backlog, .. } = *self.times.get(&service).unwrap_or(&LagTimes::NEVER);
        let is_catching_up = late >= received.saturating_sub(CATCHING_UP_FOR);
        let has_backlog = backlog >= received.saturating_sub(CATCHING_UP_FOR);
        let age = if is_catching_up { LIVE_AGE_WHILE_CATCHING_UP } else { LIVE_AGE };
        Lag { live_from: received.saturating_sub(age), has_backlog }
    }
}
