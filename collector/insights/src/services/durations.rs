//! A histogram of durations with buckets that grow with the value: a quantile is within half a per cent of the exact
//! one, and counts of several workers are added without loss.

use std::collections::BTreeMap;

/// Buckets per doubling.
const BUCKETS_PER_DOUBLE: u64 = 1 << BITS;
const BITS: u32 = 7;
/// The memory of a bucket in the tree.
const BUCKET_BYTES: u64 = 32;

/// Durations, counted.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Durations {
    count: u64,
    /// By number of the bucket.
    buckets: BTreeMap<u16, u64>,
}

impl Durations {
    /// Counts a duration; a negative one counts as 0. Returns the additional bytes that it needs.
    pub(super) fn add(&mut self, nanos: i64) -> u64 {
        self.count += 1;
        let before = self.buckets.len();
        *self.buckets.entry(bucket_of(u64::try_from(nanos).unwrap_or(0))).or_default() += 1;
        if self.buckets.len() > before { BUCKET_BYTES } else { 0 }
    }

    pub(super) fn absorb(&mut self, other: &Durations) {
        self.count += other.count;
        for (bucket, count) in &other.buckets {
            *self.buckets.entry(*bucket).or_default() += count;
        }
    }

    pub(super) fn count(&self) -> u64 {
        self.count
    }

    /// The duration that this share of them did not exceed.
    pub(super) fn quantile(&self, share: f64) -> Option<i64> {
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            clippy::cast_precision_loss,
            reason = "a share from 0 to 1 of a count that is far below 2^53"
        )]
        let rank = ((share * self.count as f64).ceil() as u64).max(1);
        let mut seen = 0;
        let found = self.buckets.iter().find(|(_, count)| {
            seen += **count;
            seen >= rank
        });
        found.map(|(bucket, _)| i64::try_from(middle_of(*bucket)).unwrap_or(i64::MAX))
    }
}

/// Numbers below 256 have buckets of their own; beyond, each bucket is at most a 128th of its numbers wide.
fn bucket_of(nanos: u64) -> u16 {
    let doubles = (u64::BITS - nanos.leading_zeros()).saturating_sub(BITS + 1);
    let bucket = u64::from(doubles) * BUCKETS_PER_DOUBLE + (nanos >> doubles);
    u16::try_from(bucket).expect("64 bits have fewer than 8,000 buckets")
}

fn middle_of(bucket: u16) -> u64 {
    let bucket = u64::from(bucket);
    if bucket < 2 * BUCKETS_PER_DOUBLE {
        return bucket;
    }
    let doubles = bucket / BUCKETS_PER_DOUBLE - 1;
    let first = (bucket - doubles * BUCKETS_PER_DOUBLE) << doubles;
    first + (1 << doubles) / 2
}

#[cfg(test)]
mod tests;
