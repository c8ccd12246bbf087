//! Writes a request of remote write 1.0, which is what a scrape and the result of a recording rule become.

use super::histogram::CUSTOM_SCHEMA;
use super::schema::{
    bucket_span, exemplar, histogram_fields, label, metadata_fields, sample, time_series, write_request,
};
use super::{WrittenMetadata, plain};
use crate::protobuf::MessageWriter;
use model::{Bucket, BucketLayout, NativeHistogram, ResetHint};

/// An exemplar of a sample.
#[derive(Debug, Clone, PartialEq)]
pub struct SampleExemplar {
    /// Names and values.
    pub labels: Vec<(String, String)>,
    /// The observed value.
    pub value: f64,
    /// Milliseconds since 1970.
    pub time_ms: i64,
}

/// Appends the labels of a series in the form that [`push_sample`] takes.
pub fn push_labels<'l>(labels: impl IntoIterator<Item = (&'l str, &'l str)>, out: &mut Vec<u8>) {
    write_labels(time_series::LABELS, labels, &mut MessageWriter::new(out));
}

/// Appends a series with one sample to a request.
#[inline]
pub fn push_sample(labels: &[u8], time_ms: i64, value: f64, with: Option<&SampleExemplar>, request: &mut Vec<u8>) {
    let mut out = MessageWriter::new(request);
    if let (None, Some(sample)) = (with, plain::sample_field(time_ms, value)) {
        return out.joined_bytes(write_request::TIMESERIES, labels, &sample);
    }
    let series = out.begin_about(write_request::TIMESERIES, labels.len() + 18);
    out.raw(labels);
    let open = out.begin_about(time_series::SAMPLES, 16);
    out.fixed64(sample::VALUE, value.to_bits());
    out.varint(sample::TIMESTAMP, time_ms.cast_unsigned());
    out.end_short(open);
    if let Some(with) = with {
        let open = out.begin_about(time_series::EXEMPLARS, 64);
        write_labels(exemplar::LABELS, with.labels.iter().map(|(name, value)| (&**name, &**value)), &mut out);
        out.fixed64(exemplar::VALUE, with.value.to_bits());
        out.varint(exemplar::TIMESTAMP, with.time_ms.cast_unsigned());
        out.end_short(open);
    }
    out.end_short(series);
}

/// Appends a series with one native histogram to a request. Remote write has no deltas, so a delta becomes a gauge.
pub fn push_histogram(labels: &[u8], time_ms: i64, histogram: &NativeHistogram, request: &mut Vec<u8>) {
    use histogram_fields as field_of;
    let mut out = MessageWriter::new(request);
    let series = out.begin(write_request::TIMESERIES);
    out.raw(labels);
    let open = out.begin(time_series::HISTOGRAMS);
    out.fixed64(field_of::COUNT_FLOAT, histogram.count.to_bits());
    out.fixed64(field_of::SUM, histogram.sum.to_bits());
    out.fixed64(field_of::ZERO_COUNT_FLOAT, histogram.zero_count.to_bits());
    match &histogram.layout {
        BucketLayout::Exponential { scale, zero_threshold } => {
            out.zigzag(field_of::SCHEMA, (*scale).into());
            out.fixed64(field_of::ZERO_THRESHOLD, zero_threshold.to_bits());
        }
        BucketLayout::Custom(bounds) => {
            out.zigzag(field_of::SCHEMA, CUSTOM_SCHEMA.into());
            for bound in bounds.iter() {
                out.fixed64(field_of::CUSTOM_VALUES, bound.to_bits());
            }
        }
    }
    write_buckets([field_of::NEGATIVE_SPANS, field_of::NEGATIVE_COUNTS], &histogram.negative, &mut out);
    write_buckets([field_of::POSITIVE_SPANS, field_of::POSITIVE_COUNTS], &histogram.positive, &mut out);
    let reset_hint = match histogram.reset_hint {
        ResetHint::Unknown => 0,
        ResetHint::Reset => 1,
        ResetHint::NotReset => 2,
        ResetHint::Gauge | ResetHint::Delta => 3,
    };
    out.varint(field_of::RESET_HINT, reset_hint);
    out.varint(field_of::TIMESTAMP, time_ms.cast_unsigned());
    out.end(open);
    out.end(series);
}

/// Appends the metadata of a family to a request.
pub fn push_metadata(metadata: &WrittenMetadata<'_>, request: &mut Vec<u8>) {
    let mut out = MessageWriter::new(request);
    let open = out.begin_about(write_request::METADATA, metadata.name.len() + metadata.help.len() + 8);
    out.varint(metadata_fields::TYPE, metadata.kind as u64);
    out.bytes(metadata_fields::NAME, metadata.name.as_bytes());
    out.bytes(metadata_fields::HELP, metadata.help.as_bytes());
    out.bytes(metadata_fields::UNIT, metadata.unit.as_bytes());
    out.end_short(open);
}

fn write_labels<'l>(number: u32, labels: impl IntoIterator<Item = (&'l str, &'l str)>, out: &mut MessageWriter<'_>) {
    for (name, value) in labels {
        let open = out.begin_about(number, name.len() + value.len() + 4);
        out.bytes(label::NAME, name.as_bytes());
        out.bytes(label::VALUE, value.as_bytes());
        out.end_short(open);
    }
}

/// Writes a span for each run of neighbouring buckets, and the counts. `numbers` has the fields of both.
fn write_buckets(numbers: [u32; 2], buckets: &[Bucket], out: &mut MessageWriter<'_>) {
    let [spans, counts] = numbers;
    let mut next = 0;
    for run in buckets.chunk_by(|bucket, following| bucket.index + 1 == following.index) {
        let (Some(first), Some(last)) = (run.first(), run.last()) else { continue };
        let open = out.begin_about(spans, 8);
        out.zigzag(bucket_span::OFFSET, i64::from(first.index) - next);
        out.varint(bucket_span::LENGTH, run.len() as u64);
        out.end_short(open);
        next = i64::from(last.index) + 1;
    }
    for bucket in buckets {
        out.fixed64(counts, bucket.count.to_bits());
    }
}
