//! What goes wrong in the shop, and when.
//!
//! Every hour has the same three incidents, each time with the next release, so that a running shop always has
//! something to find.

use std::ops::Range;

pub(in super::super) const MILLISECOND: i64 = 1_000_000;
pub(in super::super) const SECOND: i64 = 1_000 * MILLISECOND;
pub(in super::super) const MINUTE: i64 = 60 * SECOND;
pub(in super::super) const HOUR: i64 = 60 * MINUTE;

/// Something that goes wrong.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in super::super) enum Incident {
    /// One of the two stock databases takes a second instead of milliseconds.
    SlowDatabase,
    /// A release of the payment service cannot charge most cards.
    FailingRelease,
    /// The cache has no connection left, and the gateway's retries keep it that way.
    RetryStorm,
}

/// When the failing release is deployed, and when its fix is.
const RELEASED: i64 = 30 * MINUTE;
const MENDED: i64 = 38 * MINUTE;

impl Incident {
    /// In the order they occur within an hour.
    pub(in super::super) const ALL: [Incident; 3] =
        [Incident::SlowDatabase, Incident::FailingRelease, Incident::RetryStorm];

    /// Its start and end within an hour of the shop.
    pub(in super::super) fn times(self) -> Range<i64> {
        match self {
            Incident::SlowDatabase => 12 * MINUTE..19 * MINUTE,
            // The first customers with such a card come a little later.
            Incident::FailingRelease => RELEASED + 24 * SECOND..MENDED,
            Incident::RetryStorm => 48 * MINUTE..53 * MINUTE,
        }
    }

    pub(super) fn is_on(self, at: i64) -> bool {
        self.times().contains(&at.rem_euclid(HOUR))
    }
}

/// The release of the payment service at a moment.
pub(super) fn payment_version(at: i64) -> String {
    let (hour, within) = (at.div_euclid(HOUR), at.rem_euclid(HOUR));
    match within {
        ..RELEASED if hour == 0 => "2.13.4".to_owned(),
        ..RELEASED => format!("2.{}.1", 13 + hour),
        RELEASED..MENDED => format!("2.{}.0", 14 + hour),
        MENDED.. => format!("2.{}.1", 14 + hour),
    }
}
