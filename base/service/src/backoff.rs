//! The pauses between the attempts of a retry loop: exponential backoff with jitter.
//!
//! The nominal pause doubles up to a maximum. The real one is between half and all of it, so that clients that failed
//! together do not retry together.
//!
//! Not done here: sleeping, and deciding when to give up.

use crate::clock::random_u64;
use backon::{BackoffBuilder, ExponentialBackoff, ExponentialBuilder};
use std::time::Duration;

/// An endless series of growing pauses.
#[derive(Debug)]
pub struct Backoff {
    first: Duration,
    min: Duration,
    max: Duration,
    /// Built at the first failure, because most first attempts succeed and need no seed.
    pauses: Option<ExponentialBackoff>,
}

impl Backoff {
    /// Starts with a pause of `first`. No pause is shorter than that, or longer than `max`.
    pub fn new(first: Duration, max: Duration) -> Backoff {
        Backoff { first, min: first, max, pauses: None }
    }

    /// Lets jitter shorten the first pause too, for a server at which many clients fail at the same moment.
    #[must_use]
    pub fn with_first_pause_jittered(self) -> Backoff {
        Backoff { min: self.first / 2, ..self }
    }

    /// Returns how long to wait before the next attempt.
    pub fn next_pause(&mut self) -> Duration {
        let pauses = self.pauses.get_or_insert_with(|| {
            // The library's jitter lengthens a delay by up to 100 %, so it gets half of each bound.
            ExponentialBuilder::new()
                .with_min_delay(self.first / 2)
                .with_max_delay(self.max / 2)
                .with_jitter()
                .with_jitter_seed(random_u64())
                .without_max_times()
                .build()
        });
        let pause = pauses.next().unwrap_or(self.max);
        pause.max(self.min).min(self.max)
    }

    /// Starts again at the first pause, after a success.
    pub fn reset(&mut self) {
        self.pauses = None;
    }
}

#[cfg(test)]
mod tests;
