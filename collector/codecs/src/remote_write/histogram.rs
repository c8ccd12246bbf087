//! A native histogram of remote write. Both versions have the same message.
//!
//! Its buckets are two lists: spans, which say at which indexes there are buckets, and the counts of those. Only the
//! counts are walked, so the offset and the length of a span cost nothing.

use super::WrittenSample;
use super::schema::{bucket_span, histogram_fields};
use crate::histogram::{HistogramBuilder, Sign, as_count};
use crate::otlp::records::RejectReason;
use crate::protobuf::{Field, Fields, Malformation};
use histogram_fields as field_of;
use model::limits::HISTOGRAM_BUCKETS_MAX;
use model::{ResetHint, STALE, is_stale};

/// The schema of a histogram with custom bounds.
pub(super) const CUSTOM_SCHEMA: i32 = -53;
/// The fields of the spans, of the differences between integer counts, and of float counts.
const SIDES: [(Sign, [u32; 3]); 2] = [
    (Sign::Positive, [field_of::POSITIVE_SPANS, field_of::POSITIVE_DELTAS, field_of::POSITIVE_COUNTS]),
    (Sign::Negative, [field_of::NEGATIVE_SPANS, field_of::NEGATIVE_DELTAS, field_of::NEGATIVE_COUNTS]),
];

/// All fields but the buckets.
#[derive(Default)]
struct Header {
    sample: WrittenSample,
    /// `None` in a histogram of floats.
    whole_count: Option<u64>,
    whole_zero_count: u64,
    count: f64,
    zero_count: f64,
    sum: f64,
    schema: i32,
    zero_threshold: f64,
    reset_hint: ResetHint,
    /// At most one more than is allowed.
    bounds: Vec<f64>,
}

/// The sample, or why it is rejected. The outer error is for bytes that are not protobuf.
pub(super) fn read_histogram(field: Field<'_>) -> Result<Result<WrittenSample, RejectReason>, Malformation> {
    let message = field.bytes()?;
    let header = read_header(message)?;
    if is_stale(header.sum) {
        return Ok(Ok(WrittenSample { value: STALE, ..header.sample }));
    }
    let mut builder = match header.schema {
        CUSTOM_SCHEMA if header.zero_threshold != 0.0 || header.zero_count != 0.0 => {
            return Ok(Err(RejectReason::HistogramLayout));
        }
        CUSTOM_SCHEMA => HistogramBuilder::custom(header.bounds),
        scale => HistogramBuilder::exponential(scale, header.zero_threshold),
    };
    let mut total = u128::from(header.whole_zero_count);
    for (sign, numbers) in SIDES {
        total += read_side(message, sign, numbers, header.whole_count.is_some(), &mut builder)?;
    }
    // Observations of NaN are in no bucket, and make the sum NaN. Counts that are floats are rounded.
    if !header
        .whole_count
        .is_none_or(|count: u64| total == count.into() || (header.sum.is_nan() && total < count.into()))
        || header.count < 0.0
        || header.zero_count < 0.0
    {
        builder.reject(RejectReason::HistogramCounts);
    }
    Ok(builder.finish().map(|mut histogram| {
        histogram.count = header.count;
        histogram.zero_count = header.zero_count;
        histogram.sum = header.sum;
        histogram.reset_hint = header.reset_hint;
        WrittenSample { histogram: Some(histogram.into()), ..header.sample }
    }))
}

fn read_header(message: &[u8]) -> Result<Header, Malformation> {
    let mut header = Header { whole_count: Some(0), ..Header::default() };
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            field_of::COUNT_INT => {
                let count = field.varint()?;
                header.whole_count = Some(count);
                header.count = as_count(count);
            }
            field_of::COUNT_FLOAT => {
                header.whole_count = None;
                header.count = f64::from_bits(field.fixed64()?);
            }
            field_of::ZERO_COUNT_INT => {
                header.whole_zero_count = field.varint()?;
                header.zero_count = as_count(header.whole_zero_count);
            }
            field_of::ZERO_COUNT_FLOAT => header.zero_count = f64::from_bits(field.fixed64()?),
            field_of::SUM => header.sum = f64::from_bits(field.fixed64()?),
            field_of::SCHEMA => header.schema = field.zigzag_i32()?,
            field_of::ZERO_THRESHOLD => header.zero_threshold = f64::from_bits(field.fixed64()?),
            field_of::RESET_HINT => {
                header.reset_hint = match field.varint()? {
                    1 => ResetHint::Reset,
                    2 => ResetHint::NotReset,
                    3 => ResetHint::Gauge,
                    _ => ResetHint::Unknown,
                };
            }
            field_of::TIMESTAMP => header.sample.time_ms = field.varint()?.cast_signed(),
            field_of::START_TIMESTAMP => header.sample.start_ms = field.varint().map_or(0, u64::cast_signed),
            field_of::CUSTOM_VALUES => field.each_fixed64(|bits| {
                if header.bounds.len() < HISTOGRAM_BUCKETS_MAX {
                    header.bounds.push(f64::from_bits(bits));
                }
            })?,
            _ => {}
        }
    }
    Ok(header)
}

/// Adds the buckets of one sign. Returns their total if they are integers.
fn read_side(
    message: &[u8],
    sign: Sign,
    [spans, deltas, counts]: [u32; 3],
    is_whole: bool,
    builder: &mut HistogramBuilder,
) -> Result<u128, Malformation> {
    let mut indexes = Indexes { fields: Fields::new(message), number: spans, next: None, left: 0 };
    let mut push = |count: f64| match indexes.next() {
        Ok(Some(index)) => builder.push(sign, index, count),
        Ok(None) | Err(()) => builder.reject(RejectReason::HistogramBuckets),
    };
    let mut fields = Fields::new(message);
    let mut count = 0i128;
    let mut total = 0;
    while let Some(field) = fields.next_numbered(if is_whole { deltas } else { counts })? {
        if is_whole {
            field.each_varint(|bits| {
                count += i128::from((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed());
                total += count.unsigned_abs();
                push(u64::try_from(count).map_or(-1.0, as_count));
            })?;
        } else {
            field.each_fixed64(|bits| push(f64::from_bits(bits)))?;
        }
    }
    if indexes.next() != Ok(None) {
        builder.reject(RejectReason::HistogramBuckets);
    }
    Ok(total)
}

/// The indexes that the spans of one sign cover.
struct Indexes<'a> {
    fields: Fields<'a>,
    number: u32,
    /// `None` before the first span.
    next: Option<i64>,
    /// The buckets that are left of the current span.
    left: u32,
}

impl Indexes<'_> {
    /// The error is a span that is broken or goes backwards.
    fn next(&mut self) -> Result<Option<i64>, ()> {
        while self.left == 0 {
            let Some(span) = self.fields.next_numbered(self.number).map_err(drop)? else { return Ok(None) };
            let (offset, length) = read_span(span).map_err(drop)?;
            if self.next.is_some() && offset < 0 {
                return Err(());
            }
            self.next = Some(self.next.unwrap_or(0) + i64::from(offset));
            self.left = length;
        }
        self.left -= 1;
        Ok(self.next.replace(self.next.unwrap_or(0) + 1))
    }
}

fn read_span(span: Field<'_>) -> Result<(i32, u32), Malformation> {
    let mut fields = Fields::new(span.bytes()?);
    let mut offset = 0;
    let mut length = 0;
    while let Some(field) = fields.next()? {
        match field.number {
            bucket_span::OFFSET => offset = field.zigzag_i32()?,
            bucket_span::LENGTH => length = field.varint_u32()?,
            _ => {}
        }
    }
    Ok((offset, length))
}
