//! Simulates a small shop: generates the spans and log records of one request after another.
//!
//! Deterministic: the same seed gives the same shop. Times are nanoseconds since the shop opened; the sender adds the
//! opening time.
//!
//! Always true:
//! - every span but the root has a parent in the same trace, and lies within it. A span that consumes a message starts
//!   after the message was published, and may end at any time;
//! - a record names the span that it was written in.
//!
//! Start at [`Shop::open_until`]; [`incident`] says what goes wrong when, [`request`] what services do.

mod emitted;
pub(super) mod incident;
mod request;

pub(super) use emitted::{Emitted, LogRecord, Service, Severity, Span, SpanKind};
use fastrand::Rng;
use incident::SECOND;
use request::Request;

/// The state of the shop after the last generated request.
#[derive(Debug)]
pub(super) struct Shop {
    rng: Rng,
    /// External requests per second.
    rate: u32,
    /// The number of requests so far.
    requests: u64,
    /// The number of orders so far.
    orders: u64,
}

/// Order numbers start here, so that the first one looks realistic.
const ORDERS_BEFORE: u64 = 88_000;

impl Shop {
    /// Opens it. `rate` is above 0.
    pub(super) fn new(seed: u64, rate: u32) -> Shop {
        Shop { rng: Rng::with_seed(seed), rate, requests: 0, orders: ORDERS_BEFORE }
    }

    /// The number of external requests so far.
    pub(super) fn requests(&self) -> u64 {
        self.requests
    }

    /// Generates the next request if it begins before `until`; false if it does not.
    pub(super) fn open_until(&mut self, until: i64, emitted: &mut Emitted) -> bool {
        let between = SECOND / i64::from(self.rate.max(1));
        let due = i64::try_from(self.requests).unwrap_or(i64::MAX).saturating_mul(between);
        if due.saturating_add(between) > until {
            return false;
        }
        let at = due + self.rng.i64(0..between.max(1));
        self.requests += 1;
        let kind = self.rng.u8(0..100);
        let mut request = Request::new(&mut self.rng, emitted);
        match kind {
            0..45 => request.look_at_product(at),
            45..75 => request.look_at_cart(at),
            75.. => {
                self.orders += 1;
                request.order(at, self.orders);
            }
        }
        true
    }
}

#[cfg(test)]
mod tests;
