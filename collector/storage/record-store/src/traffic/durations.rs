//! A histogram of durations whose quantiles are within half a per cent of the exact ones. Histograms add without loss.
//!
//! Buckets are decimal, so that every duration of two significant digits (250 ms, 1.3 s) begins a bucket. The number of
//! spans that took at least that long is therefore exact.

use super::weight::Weight;
use engine::{TableReader, TableWriter};

/// A decade has buckets of width 1 from 100, of width 2 from 200 and of width 5 from 500.
const BUCKETS_PER_DECADE: u64 = 100 + 150 + 100;
/// The bucket of `i64::MAX`, plus one.
const BUCKETS: usize = 6_035;
/// Up to this many durations are listed one by one. Most classes have few, spread over hundreds of buckets.
const LISTED_MAX: usize = 512;

/// Durations, counted.
#[derive(Debug, Clone, Default)]
pub struct Durations {
    count: u64,
    /// The bucket of each duration, while there are few.
    listed: Vec<u16>,
    /// Else the count of each bucket from `first` on.
    counts: Vec<u64>,
    first: usize,
}

impl Durations {
    /// Counts a duration; a negative one counts as 0. Returns the additional bytes that it holds.
    #[inline]
    pub fn add(&mut self, nanos: i64) -> u64 {
        self.add_to(duration_bucket(nanos), 1)
    }

    /// Like [`Durations::add`], for several equal ones.
    #[inline]
    pub fn add_many(&mut self, nanos: i64, count: u64) -> u64 {
        self.add_to(duration_bucket(nanos), count)
    }

    /// Takes back a duration that was counted.
    pub(super) fn remove(&mut self, nanos: i64) {
        let bucket = duration_bucket(nanos);
        if let Some(index) = self.listed.iter().position(|listed| usize::from(*listed) == bucket) {
            self.listed.swap_remove(index);
            self.count -= 1;
        } else if let Some(count @ 1..) = self.counts.get_mut(bucket.wrapping_sub(self.first)) {
            *count -= 1;
            self.count -= 1;
        }
    }

    /// Adds another histogram. Returns the additional bytes that this one holds.
    pub fn absorb(&mut self, other: &Durations) -> u64 {
        other.buckets().into_iter().map(|(bucket, count)| self.add_to(bucket, count)).sum()
    }

    /// How many durations there are.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// How many are at least `nanos`. Exact if `nanos` has two significant digits.
    pub fn count_from(&self, nanos: i64) -> u64 {
        let first = duration_bucket(nanos);
        self.buckets().into_iter().filter(|(bucket, _)| *bucket >= first).map(|(_, count)| count).sum()
    }

    /// The durations that these shares of them, in per cent, did not exceed; `None` without durations.
    pub fn percentiles<const N: usize>(&self, percents: [u64; N]) -> [Option<i64>; N] {
        Durations::weighted_percentiles([(Weight::ONE, self)].into_iter(), percents)
    }

    pub(super) fn weighted_percentiles<'a, const N: usize>(
        all: impl Iterator<Item = (Weight, &'a Durations)>,
        percents: [u64; N],
    ) -> [Option<i64>; N] {
        let weighted = all.flat_map(|(weight, durations)| {
            durations.buckets().into_iter().map(move |(bucket, count)| (bucket, weight.times(count).0))
        });
        let mut buckets: Vec<(usize, u128)> = weighted.collect();
        buckets.sort_unstable();
        let total: u128 = buckets.iter().map(|(_, count)| count).sum();
        percents.map(|percent| {
            let rank = total.saturating_mul(percent.into()).div_ceil(100).max(1);
            let mut seen: u128 = 0;
            let found = buckets.iter().find(|(_, count)| {
                seen = seen.saturating_add(*count);
                seen >= rank
            });
            found.map(|(bucket, _)| bucket_middle(*bucket))
        })
    }

    /// Writes the number of buckets in use, then for each its distance from the one before and its count.
    pub(super) fn encode(&self, out: &mut TableWriter) {
        let buckets = self.buckets();
        out.number(buckets.len() as u64);
        let mut before = 0;
        for (bucket, count) in buckets {
            out.number((bucket - before) as u64);
            out.number(count);
            before = bucket;
        }
    }

    /// Adds what [`Durations::encode`] wrote. Returns the additional bytes that it holds; `None` for invalid bytes.
    pub(super) fn absorb_encoded(&mut self, reader: &mut TableReader<'_>) -> Option<u64> {
        let mut bucket = 0;
        let mut bytes = 0;
        for _ in 0..reader.count()? {
            bucket = Some(bucket + reader.narrow()? as usize).filter(|bucket| *bucket < BUCKETS)?;
            bytes += self.add_to(bucket, reader.narrow()?.into());
        }
        Some(bytes)
    }

    #[inline]
    fn add_to(&mut self, bucket: usize, count: u64) -> u64 {
        self.count += count;
        match self.counts.get_mut(bucket.wrapping_sub(self.first)) {
            Some(known) => {
                *known += count;
                0
            }
            None => self.add_to_new(bucket, count),
        }
    }

    fn add_to_new(&mut self, bucket: usize, count: u64) -> u64 {
        let before = self.heap_bytes();
        if self.counts.is_empty() && self.count <= LISTED_MAX as u64 {
            let listed = u16::try_from(bucket).expect("there are fewer than 2^16 buckets");
            self.listed.extend((0..count).map(|_| listed));
        } else {
            let listed = std::mem::take(&mut self.listed);
            let buckets = listed.into_iter().map(|listed| (usize::from(listed), 1)).chain([(bucket, count)]);
            for (bucket, count) in buckets {
                self.cover(bucket);
                self.counts[bucket - self.first] += count;
            }
        }
        self.heap_bytes().saturating_sub(before)
    }

    /// Widens `counts` to hold a bucket, by a margin so that it is seldom widened.
    fn cover(&mut self, bucket: usize) {
        const MARGIN: usize = 64;
        if self.counts.is_empty() {
            self.first = bucket;
        }
        if bucket < self.first {
            let first = bucket.saturating_sub(MARGIN);
            self.counts.reserve_exact(self.first - first);
            self.counts.splice(..0, std::iter::repeat_n(0, self.first - first));
            self.first = first;
        } else if bucket >= self.first + self.counts.len() {
            let length = bucket + MARGIN - self.first;
            self.counts.reserve_exact(length - self.counts.len());
            self.counts.resize(length, 0);
        }
    }

    /// The buckets in use with their counts, ascending.
    fn buckets(&self) -> Vec<(usize, u64)> {
        let mut listed = self.listed.clone();
        listed.sort_unstable();
        let listed = listed.chunk_by(u16::eq).map(|equal| (usize::from(equal[0]), equal.len() as u64));
        listed.chain((self.first..).zip(self.counts.iter().copied()).filter(|(_, count)| *count > 0)).collect()
    }

    fn heap_bytes(&self) -> u64 {
        (self.listed.capacity() * size_of::<u16>() + self.counts.capacity() * size_of::<u64>()) as u64
    }
}

#[inline]
fn duration_bucket(nanos: i64) -> usize {
    let nanos = u64::try_from(nanos).unwrap_or(0);
    let bucket = match nanos.checked_ilog10().and_then(|digits| digits.checked_sub(2)) {
        None => nanos,
        Some(decade) => {
            let in_decade = match nanos / 10u64.pow(decade) {
                digits @ ..200 => digits - 100,
                digits @ ..500 => 100 + (digits - 200) / 2,
                digits => 250 + (digits - 500) / 5,
            };
            100 + u64::from(decade) * BUCKETS_PER_DECADE + in_decade
        }
    };
    usize::try_from(bucket).unwrap_or(BUCKETS - 1)
}

fn bucket_start(bucket: usize) -> u64 {
    let Some(above) = (bucket as u64).checked_sub(100) else { return bucket as u64 };
    let digits = match above % BUCKETS_PER_DECADE {
        in_decade @ ..100 => 100 + in_decade,
        in_decade @ ..250 => 200 + (in_decade - 100) * 2,
        in_decade => 500 + (in_decade - 250) * 5,
    };
    digits * 10u64.pow(u32::try_from(above / BUCKETS_PER_DECADE).unwrap_or(0))
}

/// Slightly below the middle, because the same distance is a larger share of the bucket's lower end.
fn bucket_middle(bucket: usize) -> i64 {
    let start = bucket_start(bucket);
    let end = bucket_start(bucket + 1);
    let width = u128::from(end - start);
    i64::try_from(u128::from(start) + width * 499 / 1_000).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests;
