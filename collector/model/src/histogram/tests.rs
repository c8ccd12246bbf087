use super::*;

fn buckets(pairs: &[(i32, f64)]) -> Vec<Bucket> {
    pairs.iter().map(|&(index, count)| Bucket { index, count }).collect()
}

fn exponential(scale: i8, zero_threshold: f64, positive: &[(i32, f64)]) -> NativeHistogram {
    let layout = BucketLayout::Exponential { scale, zero_threshold };
    let count = positive.iter().map(|(_, count)| count).sum();
    NativeHistogram { layout, count, positive: buckets(positive), ..NativeHistogram::default() }
}

fn custom(bounds: &[f64], positive: &[(i32, f64)]) -> NativeHistogram {
    NativeHistogram { layout: BucketLayout::Custom(bounds.into()), ..exponential(0, 0.0, positive) }
}

fn ranges(histogram: &NativeHistogram) -> Vec<(f64, f64, f64)> {
    histogram.ranges().map(|range| (range.lower, range.upper, range.count)).collect()
}

#[test]
fn a_value_is_within_the_bounds_of_its_bucket_at_every_scale() {
    for scale in HISTOGRAM_SCALES {
        for value in [1e-300, 0.001, 0.09, 0.5, 1.0, 1.000_000_1, 2.0, 1024.0, 1e300] {
            let index = exponential_index(value, scale);
            let lower = exponential_bound(index - 1, scale);
            let upper = exponential_bound(index, scale);
            assert!(lower < value && value <= upper, "{value} at scale {scale}: {lower} to {upper}");
        }
    }
}

#[test]
fn buckets_are_listed_from_the_lowest_values_to_the_highest() {
    let histogram = NativeHistogram {
        zero_count: 5.0,
        negative: buckets(&[(1, 1.0), (2, 2.0)]),
        ..exponential(0, 0.75, &[(0, 3.0)])
    };
    assert_eq!(ranges(&histogram), [(-4.0, -2.0, 2.0), (-2.0, -1.0, 1.0), (-0.75, 0.75, 5.0), (0.75, 1.0, 3.0)]);
    let histogram = custom(&[1.0, 5.0], &[(0, 1.0), (2, 2.0)]);
    assert_eq!(ranges(&histogram), [(f64::NEG_INFINITY, 1.0, 1.0), (5.0, f64::INFINITY, 2.0)]);
}

#[test]
fn a_sum_has_the_lower_scale() {
    let mut sum = exponential(1, 0.0, &[(-1, 1.0), (0, 2.0), (1, 4.0), (2, 8.0)]);
    assert_eq!(sum.add(&exponential(0, 0.0, &[(1, 16.0), (5, 32.0)])), Ok(BoundsMatch::Kept));
    assert_eq!(sum, exponential(0, 0.0, &[(0, 3.0), (1, 28.0), (5, 32.0)]));
}

#[test]
fn a_zero_threshold_that_cuts_a_filled_bucket_moves_to_its_end() {
    let mut sum = exponential(0, 0.0, &[(0, 1.0), (1, 2.0), (2, 4.0)]);
    sum.add(&exponential(0, 1.5, &[(1, 8.0), (3, 16.0)])).unwrap();
    assert_eq!(ranges(&sum), [(-2.0, 2.0, 11.0), (2.0, 4.0, 4.0), (4.0, 8.0, 16.0)]);
}

#[test]
fn different_custom_bounds_are_reduced_to_the_shared_ones() {
    let mut sum = custom(&[1.0, 2.0, 5.0], &[(0, 1.0), (1, 2.0), (2, 4.0), (3, 8.0)]);
    assert_eq!(sum.add(&custom(&[2.0, 3.0], &[(1, 16.0)])), Ok(BoundsMatch::Intersected));
    assert_eq!(sum, custom(&[2.0], &[(0, 3.0), (1, 28.0)]));
    assert_eq!(sum.add(&exponential(0, 0.0, &[])), Err(MixedLayouts));
}

#[test]
fn a_difference_has_no_empty_bucket() {
    let mut difference = exponential(3, 0.0, &[(1, 2.0), (2, 5.0), (4, 1.0)]);
    difference.subtract(&exponential(3, 0.0, &[(1, 2.0), (2, 1.0)])).unwrap();
    assert_eq!(difference, exponential(3, 0.0, &[(2, 4.0), (4, 1.0)]));
}

#[test]
fn a_reset_is_a_bucket_that_falls_or_a_layout_that_becomes_finer() {
    let earlier = exponential(1, 0.0, &[(1, 2.0), (2, 2.0)]);
    assert!(!exponential(1, 0.0, &[(0, 1.0), (1, 2.0), (2, 3.0)]).is_reset_after(&earlier));
    assert!(exponential(1, 0.0, &[(1, 1.0), (2, 30.0)]).is_reset_after(&earlier));
    assert!(!exponential(0, 0.0, &[(1, 4.0)]).is_reset_after(&earlier));
    assert!(exponential(2, 0.0, &[(2, 9.0), (4, 9.0)]).is_reset_after(&earlier));
    assert!(custom(&[1.0], &[(0, 9.0)]).is_reset_after(&earlier));
}
