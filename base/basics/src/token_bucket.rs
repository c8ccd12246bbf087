//! A token bucket: time fills it, requests empty it.
//!
//! Always true:
//! - it starts full and never holds more than its burst;
//! - for requests no larger than the burst, the total admitted is at most the burst plus the rate times the elapsed
//!   time;
//! - a larger request is admitted when the bucket is full, since it can never hold more. That leaves a debt, and
//!   nothing passes until it is repaid, so the long-term rate holds for such requests too.
//!
//! The level is counted in billionths of a token, which is what a nanosecond adds at one token per second, so integer
//! arithmetic is exact.

use std::num::NonZeroU64;
use std::time::Duration;

/// Parts of a token.
const PARTS: i128 = 1_000_000_000;

/// A sustained rate and a burst size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Allowance {
    /// Tokens added per second.
    pub per_second: NonZeroU64,
    /// The capacity of the bucket.
    pub burst: u64,
}

/// Limits a rate. All times are monotonic, and measured from the same origin.
#[derive(Debug)]
pub struct TokenBucket {
    allowance: Allowance,
    /// In billionths of a token; below zero it is a debt.
    level: i128,
    /// The time of the last refill.
    filled_at: Duration,
}

impl TokenBucket {
    /// Creates a full bucket.
    pub fn full(allowance: Allowance, now: Duration) -> TokenBucket {
        TokenBucket { allowance, level: i128::from(allowance.burst) * PARTS, filled_at: now }
    }

    /// The tokens added per second.
    pub fn per_second(&self) -> u64 {
        self.allowance.per_second.get()
    }

    /// Adds the tokens earned since the last refill. An earlier time, as a delayed thread may pass, adds nothing.
    pub fn refill(&mut self, now: Duration) {
        let elapsed = now.saturating_sub(self.filled_at).as_nanos();
        let earned = i128::try_from(elapsed).unwrap_or(i128::MAX).saturating_mul(self.rate());
        self.level = self.level.saturating_add(earned).min(self.burst());
        self.filled_at = self.filled_at.max(now);
    }

    /// The wait until a request passes; zero if it passes now. A request that costs nothing always passes.
    pub fn wait_for(&self, cost: u64) -> Duration {
        if cost == 0 {
            return Duration::ZERO;
        }
        let needed = (i128::from(cost) * PARTS).min(self.burst());
        let missing = needed.saturating_sub(self.level).max(0);
        // Rounded up, so that a sender that waits this long is admitted.
        let nanos = missing / self.rate() + i128::from(missing % self.rate() != 0);
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(u64::MAX))
    }

    /// Takes out what a request costs, into debt if need be.
    pub fn take(&mut self, cost: u64) {
        self.level = self.level.saturating_sub(i128::from(cost) * PARTS);
    }

    /// Puts back what a request took.
    pub fn give_back(&mut self, cost: u64) {
        self.level = self.level.saturating_add(i128::from(cost) * PARTS).min(self.burst());
    }

    fn burst(&self) -> i128 {
        i128::from(self.allowance.burst) * PARTS
    }

    /// Tokens a second, which is parts of a token a nanosecond.
    fn rate(&self) -> i128 {
        i128::from(self.allowance.per_second.get())
    }
}

#[cfg(test)]
mod tests;
