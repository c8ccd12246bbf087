//! Stores the series of a script as the storage of Prometheus would return them.

use super::memory::Memory;
use super::script::{Item, Load};
use crate::histograms::is_reset;
use crate::rows::{keep, with_label};
use model::{Bucket, BucketLayout, LabelSet, NAME_LABEL, NativeHistogram, ResetHint, Sample, SampleValue, Samples};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(super) fn load(memory: &mut Memory, load: &Load) {
    let converted = if load.converts_histograms { converted(&load.series) } else { Vec::new() };
    for (labels, items) in load.series.iter().chain(&converted) {
        let offsets = load.starts.iter().find(|(known, _)| known == labels).map(|(_, offsets)| offsets);
        let index = memory.series.iter().position(|(known, _)| known == labels);
        let known = index.map(|index| memory.series.remove(index).1).unwrap_or_default();
        let mut all: BTreeMap<i64, Sample<'_>> = known.iter().map(|sample| (sample.time_ms, sample)).collect();
        for (index, item) in items.iter().enumerate() {
            let time_ms = load.interval_ms * i64::try_from(index).unwrap();
            let start_ms = offsets.and_then(|offsets| offsets[index]).map_or(0, |offset| time_ms + offset);
            let value = match item {
                Item::Gap => continue,
                Item::Value(value) => SampleValue::Float(*value),
                Item::Histogram(histogram, _) => SampleValue::Histogram(histogram),
            };
            all.insert(time_ms, Sample { time_ms, start_ms, value });
        }
        memory.series.push((labels.clone(), with_hints(all.into_values())));
    }
    memory.series.sort_by(|left, right| left.0.cmp(&right.0));
}

/// Prometheus marks each histogram that continues the one before it in the same chunk, and the scripts expect that.
fn with_hints<'s>(all: impl Iterator<Item = Sample<'s>>) -> Samples {
    let mut samples = Samples::default();
    for sample in all {
        match (samples.histograms.last(), sample.value) {
            (Some(Some(before)), SampleValue::Histogram(later)) if continues(before, later) => {
                let marked = Arc::new(NativeHistogram { reset_hint: ResetHint::NotReset, ..(**later).clone() });
                samples.push_sample(Sample { value: SampleValue::Histogram(&marked), ..sample });
            }
            _ => samples.push_sample(sample),
        }
    }
    samples
}

fn continues(before: &NativeHistogram, later: &NativeHistogram) -> bool {
    let are_counters = before.reset_hint != ResetHint::Gauge && later.reset_hint != ResetHint::Gauge;
    are_counters && before.layout == later.layout && !is_reset(before, later)
}

/// The samples of a classic histogram at one time.
#[derive(Default)]
struct Classic {
    /// Bounds and cumulative counts.
    buckets: Vec<(f64, f64)>,
    count: Option<f64>,
    sum: f64,
}

/// The classic histograms among the series, as native ones with custom bounds.
fn converted(series: &[(LabelSet, Vec<Item>)]) -> Vec<(LabelSet, Vec<Item>)> {
    let mut families: BTreeMap<LabelSet, BTreeMap<usize, Classic>> = BTreeMap::new();
    for (labels, items) in series {
        let Some((family, part @ ("bucket" | "count" | "sum"))) = labels.get(NAME_LABEL).rsplit_once('_') else {
            continue;
        };
        let bound = labels.get("le").parse().unwrap_or(f64::NAN);
        if part == "bucket" && bound.is_nan() {
            continue;
        }
        let family = with_label(&keep(labels, |name| name != "le"), &NAME_LABEL.into(), family);
        let samples = families.entry(family).or_default();
        for (index, item) in items.iter().enumerate() {
            let Item::Value(value) = *item else { continue };
            let classic = samples.entry(index).or_default();
            match part {
                "bucket" => classic.buckets.push((bound, value)),
                "count" => classic.count = Some(value),
                _ => classic.sum = value,
            }
        }
    }
    let items = |mut samples: BTreeMap<usize, Classic>| {
        let length = samples.last_key_value().map_or(0, |(index, _)| index + 1);
        (0..length).map(|index| samples.remove(&index).map_or(Item::Gap, native)).collect()
    };
    families.into_iter().map(|(labels, samples)| (labels, items(samples))).collect()
}

fn native(Classic { mut buckets, count, sum }: Classic) -> Item {
    buckets.sort_by(|left, right| left.0.total_cmp(&right.0));
    buckets.dedup_by_key(|bucket| bucket.0);
    let count = count.or(buckets.last().map(|bucket| bucket.1)).unwrap_or(0.0);
    buckets.retain(|bucket| bucket.0 != f64::INFINITY);
    let layout = BucketLayout::Custom(buckets.iter().map(|bucket| bucket.0).collect());
    let mut below = 0.0;
    let counts = buckets.iter().map(|bucket| bucket.1).chain([count]);
    let counts = counts.map(|cumulative| cumulative - std::mem::replace(&mut below, cumulative));
    let positive = (0..).zip(counts).map(|(index, count)| Bucket { index, count }).filter(|bucket| bucket.count != 0.0);
    let histogram = NativeHistogram { layout, count, sum, positive: positive.collect(), ..NativeHistogram::default() };
    Item::Histogram(Arc::new(histogram), false)
}
