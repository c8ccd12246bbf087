//! The fields of a metric's point, of which there are four kinds.
//!
//! Validation and a decode read each field by the same function, so that what one accepts the other can read.

use super::RejectReason;
use super::attributes::AttributeReader;
use super::exponential::read_exponential;
use super::validate::{RecordFindings, Validator};
use crate::limits::BUCKETS_MAX;
use crate::otlp::schema::{
    exemplar, exponential_point, histogram_point, number_point, point, quantile_value, summary_point,
};
use crate::protobuf::{Field, Fields, Malformation};
use model::{HistogramPoint, PointExemplar, PointValue, SummaryPoint};

/// How the bytes of a point are laid out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PointKind {
    Number,
    Histogram,
    Exponential,
    Summary,
}

/// The numbers of the fields that all kinds have, but number differently.
struct SharedFields {
    attributes: u32,
    flags: u32,
    /// 0 for none.
    exemplars: u32,
}

impl PointKind {
    fn shared_fields(self) -> SharedFields {
        let (attributes, flags, exemplars) = match self {
            PointKind::Number => (number_point::ATTRIBUTES, number_point::FLAGS, number_point::EXEMPLARS),
            PointKind::Histogram => (histogram_point::ATTRIBUTES, histogram_point::FLAGS, histogram_point::EXEMPLARS),
            PointKind::Exponential => {
                (exponential_point::ATTRIBUTES, exponential_point::FLAGS, exponential_point::EXEMPLARS)
            }
            PointKind::Summary => (summary_point::ATTRIBUTES, summary_point::FLAGS, 0),
        };
        SharedFields { attributes, flags, exemplars }
    }
}

/// What a value in a list takes once it is decoded.
const ITEM_BYTES: u64 = 8;

impl<'a> Validator<'a> {
    pub(super) fn read_point(
        &mut self,
        message: &'a [u8],
        kind: PointKind,
        findings: &mut RecordFindings,
    ) -> Result<(), Malformation> {
        let shared = kind.shared_fields();
        let mut items = Items::default();
        let mut flags = 0;
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                point::START_TIME_UNIX_NANO => {
                    field.fixed64()?;
                }
                point::TIME_UNIX_NANO => findings.time_unix_nano = field.fixed64()?,
                number if number == shared.attributes => self.read_attribute(field.bytes()?, findings)?,
                number if number == shared.flags => flags = field.varint_u32()?,
                number if number == shared.exemplars => {
                    read_exemplar(field.bytes()?)?;
                    findings.weight.text_bytes += size_of::<(u32, PointExemplar)>() as u64;
                }
                _ => items.add(&field, kind)?,
            }
        }
        findings.weight.text_bytes += items.count * ITEM_BYTES;
        if !items.fit(kind) {
            findings.own_fault = Some(RejectReason::BadBuckets);
        }
        if kind == PointKind::Exponential && flags & point::NO_RECORDED_VALUE == 0 {
            match read_exponential(message)? {
                // The history gets a copy.
                Ok(histogram) => findings.weight.text_bytes += 2 * histogram.bytes() as u64,
                Err(reason) => findings.own_fault = Some(reason),
            }
        }
        Ok(())
    }
}

/// What validation counts of the lists of a point.
#[derive(Default)]
struct Items {
    /// The items of all lists.
    count: u64,
    buckets: u64,
    bounds: u64,
    last_bound: Option<f64>,
    is_out_of_order: bool,
}

impl Items {
    fn add(&mut self, field: &Field<'_>, kind: PointKind) -> Result<(), Malformation> {
        match kind {
            PointKind::Number => add_number(&mut PointValue::Missing, field),
            PointKind::Histogram => match field.number {
                histogram_point::BUCKET_COUNTS => field.each_fixed64(|_| {
                    self.count += 1;
                    self.buckets += 1;
                }),
                histogram_point::EXPLICIT_BOUNDS => field.each_fixed64(|bits| {
                    let bound = f64::from_bits(bits);
                    self.is_out_of_order |= bound.is_nan() || self.last_bound.is_some_and(|last| last >= bound);
                    self.last_bound = Some(bound);
                    self.count += 1;
                    self.bounds += 1;
                }),
                _ => add_to_histogram(&mut HistogramPoint::default(), field),
            },
            // It is read as a whole.
            PointKind::Exponential => Ok(()),
            PointKind::Summary => match field.number {
                summary_point::QUANTILE_VALUES => {
                    self.count += 2;
                    read_quantile(field.bytes()?).map(|_| ())
                }
                _ => add_to_summary(&mut SummaryPoint::default(), field),
            },
        }
    }

    /// Whether they are what a point of this kind may have.
    fn fit(&self, kind: PointKind) -> bool {
        match kind {
            PointKind::Histogram => {
                let is_whole = self.buckets == self.bounds + 1 || (self.buckets == 0 && self.bounds == 0);
                is_whole && !self.is_out_of_order && self.buckets <= BUCKETS_MAX
            }
            // Each quantile is two numbers.
            PointKind::Summary => self.count <= 2 * BUCKETS_MAX,
            PointKind::Number | PointKind::Exponential => true,
        }
    }
}

/// A point as it is decoded, without its attributes.
pub(super) struct Point {
    pub(super) start_unix_nano: u64,
    pub(super) time_unix_nano: u64,
    pub(super) value: PointValue,
    pub(super) exemplars: Vec<PointExemplar>,
}

/// Reads a point; its attributes go to `attributes`.
pub(super) fn read_value(
    message: &[u8],
    kind: PointKind,
    attributes: &mut AttributeReader,
) -> Result<Point, Malformation> {
    let shared = kind.shared_fields();
    let value = match kind {
        PointKind::Number | PointKind::Exponential => PointValue::Missing,
        PointKind::Histogram => PointValue::Histogram(Box::default()),
        PointKind::Summary => PointValue::Summary(Box::default()),
    };
    let mut found = Point { start_unix_nano: 0, time_unix_nano: 0, value, exemplars: Vec::new() };
    let mut flags = 0;
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            point::START_TIME_UNIX_NANO => found.start_unix_nano = field.fixed64()?,
            point::TIME_UNIX_NANO => found.time_unix_nano = field.fixed64()?,
            number if number == shared.attributes => attributes.read(field.bytes()?)?,
            number if number == shared.flags => flags = field.varint_u32()?,
            number if number == shared.exemplars => found.exemplars.push(read_exemplar(field.bytes()?)?),
            _ if kind == PointKind::Exponential => {}
            _ => match &mut found.value {
                PointValue::Histogram(histogram) => add_to_histogram(histogram, &field)?,
                PointValue::Exponential(_) => {}
                PointValue::Summary(summary) => add_to_summary(summary, &field)?,
                number @ (PointValue::Missing | PointValue::Int(_) | PointValue::Double(_)) => {
                    add_number(number, &field)?;
                }
            },
        }
    }
    if flags & point::NO_RECORDED_VALUE != 0 {
        found.value = PointValue::Missing;
    } else if kind == PointKind::Exponential {
        // A program with other rules may have accepted an invalid one; it then has no value.
        found.value =
            read_exponential(message)?.map_or(PointValue::Missing, |read| PointValue::Exponential(read.into()));
    }
    Ok(found)
}

fn add_number(value: &mut PointValue, field: &Field<'_>) -> Result<(), Malformation> {
    match field.number {
        number_point::AS_DOUBLE => *value = PointValue::Double(f64::from_bits(field.fixed64()?)),
        number_point::AS_INT => *value = PointValue::Int(field.fixed64()?.cast_signed()),
        _ => {}
    }
    Ok(())
}

fn add_to_histogram(histogram: &mut HistogramPoint, field: &Field<'_>) -> Result<(), Malformation> {
    match field.number {
        histogram_point::COUNT => histogram.count = field.fixed64()?,
        histogram_point::SUM => histogram.sum = Some(f64::from_bits(field.fixed64()?)),
        histogram_point::BUCKET_COUNTS => field.each_fixed64(|count| histogram.counts.push(count))?,
        histogram_point::EXPLICIT_BOUNDS => {
            field.each_fixed64(|bits| histogram.bounds.push(f64::from_bits(bits)))?;
        }
        histogram_point::MIN | histogram_point::MAX => {
            field.fixed64()?;
        }
        _ => {}
    }
    Ok(())
}

fn add_to_summary(summary: &mut SummaryPoint, field: &Field<'_>) -> Result<(), Malformation> {
    match field.number {
        summary_point::COUNT => summary.count = field.fixed64()?,
        summary_point::SUM => summary.sum = f64::from_bits(field.fixed64()?),
        summary_point::QUANTILE_VALUES => summary.quantiles.push(read_quantile(field.bytes()?)?),
        _ => {}
    }
    Ok(())
}

fn read_quantile(message: &[u8]) -> Result<(f64, f64), Malformation> {
    let mut quantile = 0.0;
    let mut value = 0.0;
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            quantile_value::QUANTILE => quantile = f64::from_bits(field.fixed64()?),
            quantile_value::VALUE => value = f64::from_bits(field.fixed64()?),
            _ => {}
        }
    }
    Ok((quantile, value))
}

/// Reads an exemplar; an id of another length is dropped.
fn read_exemplar(message: &[u8]) -> Result<PointExemplar, Malformation> {
    let mut found = PointExemplar { time_unix_nano: 0, value: 0.0, trace_id: [0; 16], span_id: [0; 8] };
    let mut fields = Fields::new(message);
    while let Some(field) = fields.next()? {
        match field.number {
            exemplar::TIME_UNIX_NANO => found.time_unix_nano = field.fixed64()?,
            exemplar::AS_DOUBLE => found.value = f64::from_bits(field.fixed64()?),
            exemplar::AS_INT => found.value = as_double(field.fixed64()?.cast_signed()),
            exemplar::TRACE_ID => found.trace_id = field.bytes()?.try_into().unwrap_or_default(),
            exemplar::SPAN_ID => found.span_id = field.bytes()?.try_into().unwrap_or_default(),
            exemplar::FILTERED_ATTRIBUTES => {
                field.bytes()?;
            }
            _ => {}
        }
    }
    Ok(found)
}

/// Exact up to 2^53, and the nearest double beyond.
#[allow(clippy::cast_precision_loss)]
fn as_double(number: i64) -> f64 {
    number as f64
}
