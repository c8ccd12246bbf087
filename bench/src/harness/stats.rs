//! Small sums over measured figures.

use std::time::Duration;

/// The value in the middle; of an even number the lower of the two.
pub(crate) fn median(values: &[f64]) -> f64 {
    let mut sorted = values.to_vec();
    sorted.sort_by(f64::total_cmp);
    sorted.get(sorted.len().saturating_sub(1) / 2).copied().unwrap_or(f64::NAN)
}

/// The delay that 99 of 100 do not exceed.
pub(crate) fn p99(delays: &[Duration]) -> Duration {
    percentile(delays, 99)
}

/// The delay that half of them do not exceed.
pub(crate) fn p50(delays: &[Duration]) -> Duration {
    percentile(delays, 50)
}

fn percentile(delays: &[Duration], of_hundred: usize) -> Duration {
    let mut sorted = delays.to_vec();
    sorted.sort();
    let rank = (sorted.len() * of_hundred).div_ceil(100);
    sorted.get(rank.saturating_sub(1)).copied().unwrap_or_default()
}

/// Seconds of processor time per million records, given that `records` took `time`.
pub(crate) fn seconds_per_million(time: Duration, records: u64) -> f64 {
    time.as_secs_f64() * 1e6 / records as f64
}

/// Microseconds for each of `count` operations that together took `time`.
pub(crate) fn micros_each(time: Duration, count: u64) -> f64 {
    seconds_per_million(time, count)
}

/// A duration in milliseconds.
pub(crate) fn millis(duration: Duration) -> f64 {
    duration.as_secs_f64() * 1_000.0
}

#[cfg(test)]
mod tests;
