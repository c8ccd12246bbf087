use super::ClassicView;
use crate::MetricStore;
use crate::tests::{Patient, TENANTS, labels, open};
use model::{
    Bucket, BucketLayout, LabelMatcher, LabelTest, NativeHistogram, ResetHint, STALE, Sample, SampleValue, Samples,
    SeriesSelection, SeriesSource, is_stale,
};
use regex::Regex;
use std::fmt::Write;
use std::sync::Arc;
use testkit::faulty_disk::FaultyDisk;

fn exponential(scale: i8, positive: &[(i32, f64)]) -> NativeHistogram {
    NativeHistogram {
        layout: BucketLayout::Exponential { scale, zero_threshold: 0.0 },
        count: positive.iter().map(|(_, count)| count).sum(),
        sum: 7.0,
        positive: positive.iter().map(|&(index, count)| Bucket { index, count }).collect(),
        ..NativeHistogram::default()
    }
}

/// A store with the histogram `h` of each pod, one sample a second from 1 s on.
fn build_store(pods: &[(&str, &[NativeHistogram])]) -> MetricStore {
    let store = open(&FaultyDisk::new(1)).unwrap();
    store.write(TENANTS[0], |sink| {
        for (pod, histograms) in pods {
            let series = sink.series(&labels(&[("__name__", "h"), ("pod", pod)])).unwrap();
            for (second, histogram) in (1..).zip(*histograms) {
                let value = SampleValue::Histogram(&Arc::new(histogram.clone()));
                assert!(sink.append_sample(series, Sample { time_ms: second * 1_000, start_ms: 0, value }));
            }
        }
    });
    store
}

/// Matchers are `name=value` or `name~pattern`, between spaces.
fn selection(matchers: &str) -> SeriesSelection {
    let matcher = |text: &str| {
        let (name, test) = match text.split_once('~') {
            Some((name, pattern)) => {
                (name, LabelTest::Pattern(Regex::new(&format!("^(?:{pattern})$")).unwrap().into()))
            }
            None => text.split_once('=').map(|(name, value)| (name, LabelTest::Equal(value.into()))).unwrap(),
        };
        LabelMatcher { name: name.into(), test, is_negated: false }
    };
    SeriesSelection { matchers: matchers.split_whitespace().map(matcher).collect(), first_ms: 0, last_ms: 100_000 }
}

/// A line for each series: the values of its labels, then its samples, each with `@start` if it has one, and `+` if it is a delta.
#[track_caller]
fn check(store: &MetricStore, matchers: &str, want: &[&str]) {
    let snapshot = store.snapshot(TENANTS[0]);
    let selection = selection(matchers);
    let view = ClassicView::new(&snapshot);
    let found = view.find(&selection, &Patient).unwrap();
    let mut lines = Vec::new();
    let mut show = |number: usize, samples: &Samples| {
        let mut line = found[number].labels.iter().map(|(_, value)| &**value).collect::<Vec<_>>().join(" ") + ":";
        for sample in samples.iter() {
            match sample.value {
                SampleValue::Histogram(_) => line.push_str(" histogram"),
                SampleValue::Float(value) if is_stale(value) => line.push_str(" stale"),
                SampleValue::Float(value) => write!(line, " {}", (value * 100.0).round() / 100.0).unwrap(),
            }
            if sample.start_ms != 0 {
                write!(line, "@{}", sample.start_ms).unwrap();
            }
            line.extend(samples.delta_times_ms.contains(&sample.time_ms).then_some('+'));
        }
        lines.push(line);
        Ok(())
    };
    view.read(&selection, &found, &Patient, &mut show).unwrap();
    assert_eq!(lines, want);
}

#[test]
fn histograms_of_different_scales_share_bounds_that_include_the_lower_edge() {
    let store = build_store(&[("a", &[exponential(1, &[(1, 1.0), (2, 2.0)])]), ("b", &[exponential(0, &[(3, 4.0)])])]);
    let a = ["h_bucket 1.0 a: 0", "h_bucket 2.0 a: 3", "h_bucket 4.0 a: 3", "h_bucket 8.0 a: 3", "h_bucket +Inf a: 3"];
    let b = ["h_bucket 1.0 b: 0", "h_bucket 2.0 b: 0", "h_bucket 4.0 b: 0", "h_bucket 8.0 b: 4", "h_bucket +Inf b: 4"];
    check(&store, "__name__=h_bucket", &[a, b].concat());
    check(&store, "__name__=h_count", &["h_count a: 3", "h_count b: 4"]);
    check(&store, "__name__=h_sum pod=b", &["h_sum b: 7"]);
}

#[test]
fn negative_values_and_zero_are_below_all_others() {
    let negative = vec![Bucket { index: 1, count: 2.0 }];
    let histogram = NativeHistogram { negative, zero_count: 4.0, count: 7.0, ..exponential(0, &[(1, 1.0)]) };
    let store = build_store(&[("a", &[histogram])]);
    let want = ["-2.0 a: 0", "-1.0 a: 2", "0.0 a: 6", "1.0 a: 6", "2.0 a: 7", "+Inf a: 7"]
        .map(|line| format!("h_bucket {line}"));
    check(&store, "__name__=h_bucket", &want.each_ref().map(String::as_str));
}

#[test]
fn a_bound_that_a_selector_names_is_interpolated_and_does_not_fall_when_the_scale_does() {
    let store = build_store(&[("a", &[exponential(1, &[(3, 100.0)]), exponential(0, &[(2, 100.0)])])]);
    check(&store, "__name__=h_bucket le=3", &["h_bucket 3 a: 58.5 58.5"]);
    check(&store, r"__name__=h_bucket le~3(\.0)?|5\.0", &["h_bucket 3.0 a: 58.5 58.5", "h_bucket 5.0 a: 100 100"]);
    let want = ["h_bucket 0.123 a: 0 0", "h_bucket 3 a: 58.5 58.5", "h_bucket 1e+06 a: 100 100"];
    check(&store, r"__name__=h_bucket le~3|0\.123|1e\+06", &want);
}

#[test]
fn custom_bounds_are_shown_as_they_are() {
    let custom = |bounds: &[f64]| NativeHistogram {
        layout: BucketLayout::Custom(bounds.into()),
        ..exponential(0, &[(0, 1.0), (2, 2.0)])
    };
    let store = build_store(&[("a", &[custom(&[0.5, 1.0]), custom(&[0.5, 2.0])])]);
    let want = ["h_bucket 0.5 a: 1 1", "h_bucket 1.0 a: 1 stale", "h_bucket 2.0 a: stale 1", "h_bucket +Inf a: 3 3"];
    check(&store, "__name__=h_bucket", &want);
    check(&store, "__name__=h_bucket le=1", &["h_bucket 1 a: 1 stale"]);
    check(&store, "__name__=h_bucket le=0.7", &[]);
}

#[test]
fn a_reset_of_one_bucket_and_each_delta_reset_every_classic_series() {
    let store = build_store(&[("a", &[exponential(0, &[(1, 5.0)]), exponential(0, &[(1, 1.0), (2, 9.0)])])]);
    check(&store, "__name__=h_count", &["h_count a: 5 10@1001"]);
    let delta = NativeHistogram { reset_hint: ResetHint::Delta, ..exponential(0, &[(1, 5.0)]) };
    check(&build_store(&[("a", &[delta.clone(), delta])]), "__name__=h_count", &["h_count a: 5+ 5+"]);
}

#[test]
fn a_selector_that_matches_the_histogram_itself_gets_no_classic_series() {
    let store = build_store(&[("a", &[exponential(0, &[(1, 5.0)])])]);
    check(&store, "pod=a", &["h a: histogram"]);
    check(&store, "__name__~h.*", &["h a: histogram"]);
    check(&store, "__name__~.*_(count|sum)", &["h_count a: 5", "h_sum a: 7"]);
}

#[test]
fn stored_classic_series_are_continued_and_give_their_bounds_to_the_others() {
    let native = [exponential(0, &[(1, 5.0)]), exponential(0, &[(1, 6.0)])];
    let store = build_store(&[("a", &native), ("b", &native)]);
    store.write(TENANTS[0], |sink| {
        for bound in ["2.5", "+Inf"] {
            let series = sink.series(&labels(&[("__name__", "h_bucket"), ("le", bound), ("pod", "a")])).unwrap();
            for (time_ms, value) in [(500, 3.0), (1_000, 4.0), (2_000, STALE)] {
                sink.append(series, time_ms, value);
            }
        }
    });
    let want = ["h_bucket 2.5 a: 3 4 6", "h_bucket +Inf a: 3 4 6", "h_bucket 2.5 b: 5 6", "h_bucket +Inf b: 5 6"];
    check(&store, "__name__=h_bucket", &want);
}

#[test]
fn thousands_of_buckets_become_a_limited_number_of_series() {
    let buckets: Vec<(i32, f64)> = (0..4_000).map(|number| (number * 100_000 - 200_000_000, 1.0)).collect();
    let snapshot = build_store(&[("a", &[exponential(20, &buckets)])]).snapshot(TENANTS[0]);
    let found = ClassicView::new(&snapshot).find(&selection("__name__=h_bucket"), &Patient).unwrap();
    assert!((256..=512).contains(&found.len()), "{}", found.len());
}

#[test]
fn listings_have_the_classic_names_and_labels() {
    let snapshot = build_store(&[("a", &[exponential(0, &[(1, 5.0)])])]).snapshot(TENANTS[0]);
    let view = ClassicView::new(&snapshot);
    let text = |texts: std::collections::BTreeSet<Box<str>>| texts.into_iter().collect::<Vec<_>>().join(" ");
    let values = |label, matchers| text(view.label_values(label, &selection(matchers), &Patient).unwrap());
    assert_eq!(values("__name__", ""), "h h_bucket h_count h_sum");
    assert_eq!(values("pod", "__name__=h_count"), "a");
    assert_eq!(values("le", "__name__=h_bucket"), "+Inf 1.0 2.0");
    assert_eq!(text(view.label_names(&selection("__name__=h_bucket"), &Patient).unwrap()), "__name__ le pod");
}
