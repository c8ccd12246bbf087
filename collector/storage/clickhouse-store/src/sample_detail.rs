//! Histograms and label sets as bytes. docs/formats/clickhouse.md draws them.

use crate::row_binary::{RowReader, RowWriter};
use engine::series::{RESET_HINTS, hint_number};
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{Bucket, BucketLayout, LabelSet, NativeHistogram};
use std::sync::Arc;

const EXPONENTIAL: u8 = 0;
const CUSTOM: u8 = 1;

/// Appends all of a histogram but its count.
pub(crate) fn write_histogram(out: &mut Vec<u8>, histogram: &NativeHistogram) {
    let NativeHistogram { reset_hint, layout, count: _, sum, zero_count, positive, negative } = histogram;
    out.push(hint_number(*reset_hint));
    out.extend([*sum, *zero_count].map(f64::to_le_bytes).as_flattened());
    match layout {
        BucketLayout::Exponential { scale, zero_threshold } => {
            out.extend([EXPONENTIAL, scale.cast_unsigned()]);
            out.extend(zero_threshold.to_le_bytes());
        }
        BucketLayout::Custom(bounds) => {
            out.push(CUSTOM);
            out.length(bounds.len());
            out.extend(bounds.iter().flat_map(|bound| bound.to_le_bytes()));
        }
    }
    for buckets in [positive, negative] {
        out.length(buckets.len());
        for Bucket { index, count } in buckets {
            out.extend(index.to_le_bytes());
            out.extend(count.to_le_bytes());
        }
    }
}

pub(crate) fn read_histogram(input: &mut RowReader<'_>, count: f64) -> Option<NativeHistogram> {
    let reset_hint = *RESET_HINTS.get(usize::from(input.u8()?))?;
    let sum = input.f64()?;
    let zero_count = input.f64()?;
    let layout = match input.u8()? {
        EXPONENTIAL => BucketLayout::Exponential { scale: input.u8()?.cast_signed(), zero_threshold: input.f64()? },
        CUSTOM => BucketLayout::Custom(input.list(|input| input.f64())?.into()),
        _ => return None,
    };
    let positive = input.list(read_bucket)?;
    let negative = input.list(read_bucket)?;
    let histogram = NativeHistogram { reset_hint, layout, count, sum, zero_count, positive, negative };
    (histogram.bucket_count() <= HISTOGRAM_BUCKETS_MAX).then_some(histogram)
}

/// Reads the index and the count of a bucket.
fn read_bucket(input: &mut RowReader<'_>) -> Option<Bucket> {
    Some(Bucket { index: input.u32()?.cast_signed(), count: input.f64()? })
}

/// Appends labels as a map of texts.
pub(crate) fn write_labels(out: &mut Vec<u8>, labels: &LabelSet) {
    out.length(labels.len());
    for (name, value) in labels.iter() {
        out.text(name);
        out.text(value);
    }
}

pub(crate) fn read_labels(input: &mut RowReader<'_>, intern: &mut dyn FnMut(&str) -> Arc<str>) -> Option<LabelSet> {
    input.list(|input| Some((intern(input.text()?), intern(input.text()?)))).map(LabelSet::new)
}
