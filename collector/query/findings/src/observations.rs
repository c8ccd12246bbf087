//! Counts independent observations, so that the many events of one request are not taken for much evidence.

/// The events of one trace within this many nanoseconds are one observation. A trace that is retried for ever makes many.
const OBSERVATION_NANOS: i64 = 10_000_000_000;

/// How many independent observations there are among events, each with its trace and its time.
pub(crate) fn observations(events: impl Iterator<Item = (u64, i64)>) -> usize {
    let mut events: Vec<(u64, i64)> = events.collect();
    events.sort_unstable();
    events.dedup_by(|next, first| next.0 == first.0 && next.1.saturating_sub(first.1) < OBSERVATION_NANOS);
    events.len()
}
