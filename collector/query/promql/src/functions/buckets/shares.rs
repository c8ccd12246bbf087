//! Which value a share of observations was below, and which share was between two values.
//!
//! Inside a bucket observations are taken to lie evenly. The first one begins at 0 if its bound is more than that.

/// Observations of at most `bound`, including those of all lower buckets.
#[derive(Debug, Clone, Copy)]
pub(super) struct Bucket {
    pub(super) bound: f64,
    pub(super) count: f64,
}

/// What had to be changed because a bucket counted less than the one before it.
pub(super) struct Repair {
    pub(super) bounds: (f64, f64),
    pub(super) difference_max: f64,
}

/// Counts that differ by less are the same count, calculated in another way.
const TOLERANCE: f64 = 1e-12;

/// Joins buckets of one bound.
fn join_equal(buckets: &mut Vec<Bucket>) {
    buckets.dedup_by(|later, earlier| {
        let is_same = later.bound == earlier.bound;
        earlier.count += if is_same { later.count } else { 0.0 };
        is_same
    });
}

/// Joins buckets of one bound, and raises counts that are below those before them.
pub(super) fn make_whole(buckets: &mut Vec<Bucket>) -> Option<Repair> {
    join_equal(buckets);
    let mut repair: Option<Repair> = None;
    let mut before = buckets[0].count;
    for bucket in &mut buckets[1..] {
        if is_nearly(before, bucket.count) {
            bucket.count = before;
        } else if bucket.count < before {
            let difference = before - bucket.count;
            let known =
                repair.get_or_insert(Repair { bounds: (bucket.bound, bucket.bound), difference_max: difference });
            known.bounds = (known.bounds.0.min(bucket.bound), known.bounds.1.max(bucket.bound));
            known.difference_max = known.difference_max.max(difference);
            bucket.count = before;
        } else {
            before = bucket.count;
        }
    }
    repair
}

fn is_nearly(left: f64, right: f64) -> bool {
    let distance = (left - right).abs();
    let size = left.abs() + right.abs();
    if left == 0.0 || right == 0.0 { distance == 0.0 } else { distance / size.min(f64::MAX) < TOLERANCE }
}

/// Of buckets that [`make_whole`] has seen.
pub(super) fn quantile(share: f64, buckets: &[Bucket]) -> f64 {
    if share.is_nan() {
        return f64::NAN;
    }
    if share < 0.0 {
        return f64::NEG_INFINITY;
    }
    if share > 1.0 {
        return f64::INFINITY;
    }
    let Some((all, finite)) = buckets.split_last() else { return f64::NAN };
    if all.bound != f64::INFINITY || finite.is_empty() || all.count == 0.0 || all.count.is_nan() {
        return f64::NAN;
    }
    let rank = share * all.count;
    let index = finite.partition_point(|bucket| bucket.count < rank);
    let Some(bucket) = finite.get(index) else { return finite[finite.len() - 1].bound };
    let before = index.checked_sub(1).map(|index| finite[index]);
    if before.is_none() && bucket.bound <= 0.0 {
        return bucket.bound;
    }
    let before = before.unwrap_or(Bucket { bound: 0.0, count: 0.0 });
    before.bound + (bucket.bound - before.bound) * ((rank - before.count) / (bucket.count - before.count))
}

/// The share of observations from `lower` to `upper`.
pub(super) fn fraction(lower: f64, upper: f64, buckets: &mut Vec<Bucket>) -> f64 {
    join_equal(buckets);
    let Some(all) = buckets.last().copied() else { return f64::NAN };
    if all.bound != f64::INFINITY || all.count == 0.0 || lower.is_nan() || upper.is_nan() {
        return f64::NAN;
    }
    if lower >= upper {
        return 0.0;
    }
    (rank_in_buckets(upper, buckets, all.count) - rank_in_buckets(lower, buckets, all.count)) / all.count
}

/// How many observations were below a value.
fn rank_in_buckets(value: f64, buckets: &[Bucket], all: f64) -> f64 {
    let index = buckets.partition_point(|bucket| bucket.bound <= value);
    let Some(bucket) = buckets.get(index) else { return all };
    let first_begin = if buckets[0].bound > 0.0 { 0.0 } else { f64::NEG_INFINITY };
    let before = match index.checked_sub(1) {
        Some(index) => buckets[index],
        None => Bucket { bound: first_begin, count: 0.0 },
    };
    if value <= before.bound {
        return before.count.min(all);
    }
    // A bucket without a lower bound cannot be divided, so it counts whole. One without an upper bound does not count.
    let rank = if before.bound == f64::NEG_INFINITY {
        bucket.count
    } else {
        before.count + (bucket.count - before.count) * (value - before.bound) / (bucket.bound - before.bound)
    };
    rank.min(all)
}
