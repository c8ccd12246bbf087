//! Counts a run's messages by expiry time, so that depth and age are correct without reading each message.
//!
//! Messages expire by time, with or without pulls. The expired count is derived: nothing is written when a message
//! expires.
//!
//! Always true: a message never counts as expired early; it may count up to a sixteenth of its time to live late.

use crate::clocks::{Moment, Now};
use basics::Timestamp;
use std::collections::BTreeMap;
use std::time::Duration;

/// The precision of expiry times, as a fraction of the time to live.
const STEPS_PER_TTL: u64 = 16;

/// Messages by when they expire, rounded up. Those that never do are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Expiries(BTreeMap<Moment, u32>);

/// The summary of consecutive messages of a topic that is needed to count them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Run<'e> {
    pub(crate) first: u64,
    pub(crate) last: u64,
    pub(crate) count: u64,
    pub(crate) expiries: &'e Expiries,
}

/// Messages that a subscription has not looked at.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Unseen {
    /// Those that can be handed out.
    pub(crate) waiting: u64,
    pub(crate) expired: u64,
}

/// The precision with which a message of this time to live is counted: a power of two in nanoseconds, by its exponent.
pub(crate) fn ttl_precision(ttl: Duration) -> u8 {
    let nanos = u64::try_from(ttl.as_nanos()).unwrap_or(u64::MAX);
    u8::try_from((nanos / STEPS_PER_TTL).max(1).ilog2()).expect("an exponent of 64 bits is short")
}

/// The moment from which a message that expires at `until` counts as expired.
pub(crate) fn rounded(until: Moment, precision: u8) -> Moment {
    match until {
        Moment::Steady(at) => Moment::Steady(round_up(precision, at)),
        Moment::Wall(at) => Moment::Wall(round_up(precision, at)),
    }
}

/// Rounds up to a multiple of `2^precision` nanoseconds.
fn round_up(precision: u8, at: Timestamp) -> Timestamp {
    let below_step = (1_i64 << precision.min(62)) - 1;
    Timestamp(at.0.saturating_add(below_step) & !below_step).max(at)
}

impl Expiries {
    pub(crate) fn put(&mut self, until: Moment, count: u32) {
        let known = self.0.entry(until).or_default();
        *known = known.saturating_add(count);
    }

    pub(crate) fn absorb(&mut self, other: &Expiries) {
        for (until, count) in &other.0 {
            self.put(*until, *count);
        }
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = (Moment, u32)> {
        self.0.iter().map(|(until, count)| (*until, *count))
    }

    /// How many have expired.
    pub(crate) fn past(&self, now: Now) -> u64 {
        self.0.iter().filter(|(until, _)| until.is_past(now)).map(|(_, count)| u64::from(*count)).sum()
    }
}

impl Run<'_> {
    /// The messages from a cursor on. If the cursor is inside the run, earlier messages are assumed to have expired
    /// first.
    pub(crate) fn unseen(self, from: u64, now: Now) -> Unseen {
        if from > self.last {
            return Unseen::default();
        }
        let seen = if from <= self.first { 0 } else { self.count.saturating_sub(self.last - from + 1) };
        let behind = self.count - seen;
        let expired = self.expiries.past(now).saturating_sub(seen).min(behind);
        Unseen { waiting: behind - expired, expired }
    }
}

impl std::ops::AddAssign for Unseen {
    fn add_assign(&mut self, more: Unseen) {
        self.waiting += more.waiting;
        self.expired += more.expired;
    }
}
