//! Decides whether a span or a log record counts on arrival or at its own time.
//!
//! Exporters always hold their data for some seconds. If that counted at its own time, every rate would sag at its right edge. So
//! recent data counts on arrival, unless its service is catching up: then the end of the backlog would be a spike.

use crate::history::millis;
use crate::limits::{BACKLOG_AGE, CATCHING_UP_FOR, COUNTED_SERVICES_MAX, LIVE_AGE, LIVE_AGE_WHILE_CATCHING_UP};
use basics::Timestamp;
use model::Sample;
use std::collections::HashMap;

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
        let slot = millis(time).div_euclid(Sample::CORRECTION_SLOT_MS);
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

/// The services that are catching up, by a hash: when each last sent something late, and something of a backlog.
#[derive(Debug, Default)]
pub(crate) struct Lags(HashMap<u64, [Timestamp; 2]>);

impl Lags {
    /// The rule for each stream of a request, given the hashes of their services, and the stream and the time of each row.
    pub(crate) fn of_streams(
        &mut self,
        services: Vec<u64>,
        streams: &[u32],
        time_of: impl Fn(usize) -> Timestamp,
        received: Timestamp,
    ) -> Vec<Lag> {
        let mut oldest = vec![received; services.len()];
        for (row, stream) in streams.iter().enumerate() {
            let oldest = &mut oldest[*stream as usize];
            *oldest = time_of(row).min(*oldest);
        }
        services.iter().zip(oldest).for_each(|(service, oldest)| self.note(*service, oldest, received));
        services.into_iter().map(|service| self.of(service, received)).collect()
    }

    fn note(&mut self, service: u64, oldest: Timestamp, received: Timestamp) {
        if oldest >= received.saturating_sub(LIVE_AGE) {
            return;
        }
        if self.0.len() >= COUNTED_SERVICES_MAX {
            self.0.clear();
        }
        let last = self.0.entry(service).or_insert([Timestamp::MIN; 2]);
        *last = [received, if oldest < received.saturating_sub(BACKLOG_AGE) { received } else { last[1] }];
    }

    fn of(&self, service: u64, received: Timestamp) -> Lag {
        let last = self.0.get(&service).copied().unwrap_or([Timestamp::MIN; 2]);
        let [is_catching_up, has_backlog] = last.map(|last| last >= received.saturating_sub(CATCHING_UP_FOR));
        let age = if is_catching_up { LIVE_AGE_WHILE_CATCHING_UP } else { LIVE_AGE };
        Lag { live_from: received.saturating_sub(age), has_backlog }
    }
}
