//! Reads the point of an exponential histogram as a native histogram.

use super::RejectReason;
use crate::histogram::{HistogramBuilder, Sign, as_count};
use crate::otlp::schema::{exponential_buckets, exponential_point};
use crate::protobuf::{Field, Fields, Malformation};
use model::{BucketLayout, HISTOGRAM_SCALES, NativeHistogram};

/// Reads all but the times, attributes, flags and exemplars of a point. The outer error is for bytes that are not protobuf.
pub(super) fn read_exponential(point: &[u8]) -> Result<Result<NativeHistogram, RejectReason>, Malformation> {
    let mut count = 0;
    let mut sum = None;
    let mut scale = 0;
    let mut zero_count = 0;
    let mut zero_threshold = 0.0;
    let mut fields = Fields::new(point);
    while let Some(field) = fields.next()? {
        match field.number {
            exponential_point::COUNT => count = field.fixed64()?,
            exponential_point::SUM => sum = Some(f64::from_bits(field.fixed64()?)),
            exponential_point::SCALE => scale = field.zigzag_i32()?,
            exponential_point::ZERO_COUNT => zero_count = field.fixed64()?,
            exponential_point::ZERO_THRESHOLD => zero_threshold = f64::from_bits(field.fixed64()?),
            exponential_point::MIN | exponential_point::MAX => {
                field.fixed64()?;
            }
            _ => {}
        }
    }
    let mut builder = HistogramBuilder::exponential(scale, zero_threshold);
    let mut total = zero_count;
    for (sign, number) in [(Sign::Positive, exponential_point::POSITIVE), (Sign::Negative, exponential_point::NEGATIVE)]
    {
        let mut index = 0;
        each_within(point, [number, exponential_buckets::OFFSET], |offset| {
            index = offset.zigzag_i32()?.into();
            Ok(())
        })?;
        each_within(point, [number, exponential_buckets::BUCKET_COUNTS], |counts| {
            counts.each_varint(|count| {
                // OpenTelemetry numbers a bucket by its lower bound, Prometheus by its upper one.
                index += 1;
                total = total.saturating_add(count);
                builder.push(sign, index, as_count(count));
            })
        })?;
    }
    Ok(builder.finish().map(|mut histogram| {
        // As with explicit bounds, the buckets win over a lower count.
        histogram.count = as_count(count.max(total));
        histogram.zero_count = as_count(zero_count);
        // Java's SDK leaves out a sum of 0. As NaN, one such delta would void the sum of every range that holds it.
        let sum = sum.unwrap_or(if count.max(total) == zero_count { 0.0 } else { f64::NAN });
        histogram.sum = if sum.is_nan() { f64::NAN } else { sum };
        // Some SDKs give a point without buckets the scale 0, which would coarsen every sum that it is part of.
        if histogram.bucket_count() == 0 {
            histogram.layout = BucketLayout::Exponential { scale: *HISTOGRAM_SCALES.end(), zero_threshold };
        }
        histogram
    }))
}

/// Calls `each` with the fields `inner` of the messages `outer`. A message that is repeated continues the one before.
fn each_within(
    message: &[u8],
    [outer, inner]: [u32; 2],
    mut each: impl FnMut(Field<'_>) -> Result<(), Malformation>,
) -> Result<(), Malformation> {
    let mut fields = Fields::new(message);
    while let Some(nested) = fields.next_numbered(outer)? {
        let mut nested = Fields::new(nested.bytes()?);
        while let Some(field) = nested.next_numbered(inner)? {
            each(field)?;
        }
    }
    Ok(())
}
