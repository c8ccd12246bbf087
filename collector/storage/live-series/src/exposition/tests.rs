//! Native histograms as scrapers see them. The end-to-end tests have a real Prometheus read the protobuf format.

use crate::Format;
use crate::limits::CLASSIC_BUCKETS_MAX;
use crate::tests::{Fleet, exponential, head, native_point};
use model::{Bucket, HISTOGRAM_SCALES, MetricKind, NativeHistogram, Temporality, exponential_index};

fn send(fleet: &Fleet, route: &str, histogram: NativeHistogram) {
    let wait = head("wait", "", MetricKind::Histogram(Temporality::Cumulative));
    fleet.send(&[wait], vec![native_point(histogram).with("route", route)]);
}

/// The bounds of a route with their counts.
fn buckets(fleet: &Fleet, route: &str) -> Vec<(f64, u64)> {
    let start = format!("wait_bucket{{job=\"shop\",route=\"{route}\",le=\"");
    fleet
        .samples(&start)
        .iter()
        .map(|line| {
            let (bound, count) = line[start.len()..].split_once("\"} ").unwrap();
            (bound.parse().unwrap(), count.parse().unwrap())
        })
        .collect()
}

fn bounds(fleet: &Fleet, route: &str) -> Vec<f64> {
    buckets(fleet, route).into_iter().map(|(bound, _)| bound).collect()
}

#[test]
fn a_narrow_histogram_keeps_its_precision_and_its_lower_edge() {
    let fleet = Fleet::new();
    send(&fleet, "a", exponential(5, &[(exponential_index(0.09, 5), 1_000)]));
    let found = buckets(&fleet, "a");
    let filled = found.iter().position(|(_, count)| *count == 1_000).unwrap();
    assert!(found[filled - 1].1 == 0 && found[filled - 1].0 > 0.088 && found[filled].0 < 0.091, "{found:?}");
}

#[test]
fn the_series_of_a_family_have_the_same_bounds_and_keep_them() {
    let fleet = Fleet::new();
    send(&fleet, "a", exponential(8, &[(-1_000, 1)]));
    send(&fleet, "b", exponential(2, &[(9, 1)]));
    let first = bounds(&fleet, "a");
    assert_eq!((first.len(), first[1], first[first.len() - 2]), (7 * 4 + 3, 0.0625, 8.0));
    assert_eq!(bounds(&fleet, "b"), first);
    send(&fleet, "a", exponential(8, &[(-1_020, 1), (0, 1)]));
    send(&fleet, "b", exponential(20, &[]));
    assert_eq!([bounds(&fleet, "a"), bounds(&fleet, "b")], [first.clone(), first]);
}

#[test]
fn any_buckets_give_few_ascending_bounds_with_exact_counts() {
    let values = [5e-324, 1e-200, 0.001, 0.09, 1.0, 3.0, 1e9, 1e200, f64::MAX];
    for scale in HISTOGRAM_SCALES {
        for (low, high) in values.iter().flat_map(|low| values.iter().map(move |high| (*low, *high))) {
            let fleet = Fleet::new();
            let mut counts = vec![(exponential_index(low, scale), 1), (exponential_index(high, scale), 2)];
            counts.sort_unstable();
            counts.dedup_by_key(|(index, _)| *index);
            let mut histogram = exponential(scale, &counts);
            histogram.negative.push(Bucket { index: exponential_index(high, scale), count: 4.0 });
            histogram.zero_count = 8.0;
            send(&fleet, "a", histogram.clone());
            let found = buckets(&fleet, "a");
            assert!(found.len() <= CLASSIC_BUCKETS_MAX as usize + 4, "{histogram:?}: {}", found.len());
            assert!(found.is_sorted_by(|current, next| current.0 < next.0), "{histogram:?}: {found:?}");
            for (bound, count) in found.into_iter().filter(|(bound, _)| scale >= 0 && bound.abs() > 1e-280) {
                let below = histogram.ranges().filter(|range| range.upper <= bound).map(|range| range.count);
                assert_eq!(count as f64, below.sum::<f64>(), "{histogram:?} at {bound}");
            }
        }
    }
}

#[test]
fn a_large_family_in_protobuf_is_whole_messages_with_each_series_once() {
    let fleet = Fleet::new();
    for route in 0..200 {
        send(&fleet, &format!("route-{route}"), exponential(20, &[(route, 1)]));
    }
    let page = fleet.scrape_bytes(Format::Protobuf, None);
    let mut rest = &page[..];
    let mut messages = 0;
    while let Some(last) = rest.iter().position(|byte| *byte < 0x80) {
        let length = rest[..=last].iter().rev().fold(0, |length, byte| length << 7 | usize::from(byte & 0x7f));
        assert!(rest[last + 1..].starts_with(b"\x0a\x04wait"));
        rest = &rest[last + 1 + length..];
        messages += 1;
    }
    assert_eq!((messages, page.windows(6).filter(|window| window == b"route-").count()), (4, 200));
}
