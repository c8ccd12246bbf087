//! The records of the fleet that arrive within a time, so that the end of the hour can be sent between requests.

use super::{HOUR, LEAD};
use crate::harness::load::{Batches, Route};
use basics::Timestamp;
use model::{Signal, TimeRange};
use std::ops::Range;

/// The records of one signal, whose batches are spread evenly over the hour and its lead.
pub(super) trait FleetRecords: Batches {
    /// How many records the batches before this one have.
    fn records_before(&self, batch: u64) -> u64;
}

/// Some consecutive batches. They are sent after all earlier ones.
pub(super) struct Portion<'a, D> {
    all: &'a D,
    batches: Range<u64>,
}

impl<'a, D: FleetRecords> Portion<'a, D> {
    /// The batches that end within a time.
    pub(super) fn new(all: &'a D, time: TimeRange) -> Portion<'a, D> {
        let ended_by = |time: Timestamp| all.batches() * time.since(all.start()).as_secs() / (HOUR + LEAD).as_secs();
        Portion { all, batches: ended_by(time.start)..ended_by(time.end) }
    }
}

impl<D: FleetRecords> Batches for Portion<'_, D> {
    const SIGNAL: Signal = D::SIGNAL;
    const ROUTE: Route = D::ROUTE;

    fn start(&self) -> Timestamp {
        self.all.start()
    }

    /// Includes the earlier portions, since the collector's total is compared with it.
    fn records(&self) -> u64 {
        self.all.records_before(self.batches.end)
    }

    fn batches(&self) -> u64 {
        self.batches.end - self.batches.start
    }

    fn batch(&self, number: u64) -> Vec<Vec<u8>> {
        self.all.batch(self.batches.start + number)
    }
}
