//! What goes wrong in the shop, and when.
//!
//! The usual three incidents recur every hour, each time with the next release, so that a running shop always has
//! something to find. The other three begin in the first hour and never end.

use std::ops::Range;

pub(in super::super) const MILLISECOND: i64 = 1_000_000;
pub(in super::super) const SECOND: i64 = 1_000 * MILLISECOND;
pub(in super::super) const MINUTE: i64 = 60 * SECOND;
pub(in super::super) const HOUR: i64 = 60 * MINUTE;

/// Something that goes wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub(in super::super) enum Incident {
    /// One of two databases takes a second instead of milliseconds, for 7 minutes
    SlowDatabase,
    /// A release of the payment service cannot charge most cards, until it is fixed 8 minutes later
    FailingRelease,
    /// The cache runs out of connections, and retries keep it overloaded for 5 minutes
    RetryStorm,
    /// Invoices take 3 seconds to load for one small tenant (ongoing)
    SlowTenant,
    /// A release leaks memory, and its instances are killed every 9 minutes
    MemoryLeak,
    /// One order fails in a queue consumer and is retried forever
    PoisonMessage,
}

/// The incidents that happen in one shop.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) struct Incidents(u8);

/// When the failing release is deployed, and when its fix is.
const RELEASED: i64 = 30 * MINUTE;
const REPAIRED: i64 = 38 * MINUTE;
/// When the release that leaks is deployed.
pub(super) const LEAK_RELEASED: i64 = 22 * MINUTE;
/// The tenant whose invoices get slow.
pub(super) const SLOW_TENANT: &str = "coral";
/// The order that cannot be processed, and its tenant.
pub(super) const POISON_ORDER: u64 = 88_421;
pub(super) const POISON_TENANT: &str = "hanul";

impl Incident {
    /// Its start and end within an hour of the shop. One that lasts has no end.
    pub(in super::super) fn times(self) -> Range<i64> {
        match self {
            Incident::SlowDatabase => 12 * MINUTE..19 * MINUTE,
            // The first customers with such a card come a little later.
            Incident::FailingRelease => RELEASED + 24 * SECOND..REPAIRED,
            Incident::RetryStorm => 48 * MINUTE..53 * MINUTE,
            Incident::SlowTenant => 36 * MINUTE..i64::MAX,
            Incident::MemoryLeak => LEAK_RELEASED..i64::MAX,
            // The order comes at about this time.
            Incident::PoisonMessage => 40 * MINUTE..i64::MAX,
        }
    }

    /// Whether it goes on for as long as the shop runs.
    pub(in super::super) fn lasts(self) -> bool {
        self.times().end == i64::MAX
    }
}

impl Incidents {
    pub(in super::super) const NONE: Incidents = Incidents(0);

    /// The named incidents, or the usual three if none is named.
    pub(in super::super) fn new(named: &[Incident]) -> Incidents {
        let usual = [Incident::SlowDatabase, Incident::FailingRelease, Incident::RetryStorm];
        let chosen = if named.is_empty() { &usual[..] } else { named };
        Incidents(chosen.iter().fold(0, |bits, incident| bits | 1 << *incident as u8))
    }

    pub(in super::super) fn iter(self) -> impl Iterator<Item = Incident> {
        <Incident as clap::ValueEnum>::value_variants().iter().copied().filter(move |incident| self.has(*incident))
    }

    pub(super) fn has(self, incident: Incident) -> bool {
        self.0 & 1 << incident as u8 != 0
    }

    pub(super) fn is_on(self, incident: Incident, at: i64) -> bool {
        self.has(incident) && incident.times().contains(&if incident.lasts() { at } else { at.rem_euclid(HOUR) })
    }

    /// Whether the shop serves several tenants, and its spans name tenants and orders.
    pub(super) fn has_tenants(self) -> bool {
        self.iter().any(Incident::lasts)
    }
}

/// The release of the payment service at a moment.
pub(super) fn payment_version(at: i64) -> String {
    let hour = at.div_euclid(HOUR);
    let within = at.rem_euclid(HOUR);
    match within {
        ..RELEASED if hour == 0 => "2.13.4".to_owned(),
        ..RELEASED => format!("2.{}.1", 13 + hour),
        RELEASED..REPAIRED => format!("2.{}.0", 14 + hour),
        REPAIRED.. => format!("2.{}.1", 14 + hour),
    }
}
