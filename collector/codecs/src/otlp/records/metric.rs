//! Metrics: a name and a unit, and points of one kind.
//!
//! A point is treated like a record: it is counted, validated on its own and has an ordinal. A metric whose own bytes
//! are broken counts as one point, which is rejected.

use super::attributes::AttributeReader;
use super::ordinals::Ordinals;
use super::point::{PointKind, read_value};
use super::streams::{RecordOrigin, each_record};
use super::validate::{RecordFindings, RecordForm, Validator};
use super::{RejectReason, decode::column_end};
use crate::CodecError;
use crate::otlp::schema::{metric, metric_data};
use crate::protobuf::{Fields, Malformation, text};
use model::{DecodedMetrics, MetricHead, MetricKind, Temporality};

/// A metric without its points, borrowed from its request.
struct Metric<'a> {
    name: &'a [u8],
    unit: &'a [u8],
    description: &'a [u8],
    /// The message that holds the points, and what they are; `None` without any. Of several the last one counts.
    data: Option<(&'a [u8], PointKind, MetricKind)>,
}

impl<'a> Metric<'a> {
    fn read(message: &'a [u8]) -> Result<Metric<'a>, Malformation> {
        let mut found = Metric { name: &[], unit: &[], description: &[], data: None };
        let mut fields = Fields::new(message);
        while let Some(field) = fields.next()? {
            match field.number {
                metric::NAME => found.name = field.bytes()?,
                metric::UNIT => found.unit = field.bytes()?,
                metric::DESCRIPTION => found.description = field.bytes()?,
                number @ (metric::GAUGE
                | metric::SUM
                | metric::HISTOGRAM
                | metric::EXPONENTIAL_HISTOGRAM
                | metric::SUMMARY) => {
                    let data = field.bytes()?;
                    let (points, kind) = point_kind(number, data)?;
                    found.data = Some((data, points, kind));
                }
                _ => {}
            }
        }
        Ok(found)
    }
}

/// The message that holds the points of a metric, if it has any.
pub fn metric_points(metric: &[u8]) -> Result<Option<&[u8]>, Malformation> {
    Ok(Metric::read(metric)?.data.map(|(points, ..)| points))
}

/// The kind of the points in `data`, which is field `number` of a metric.
fn point_kind(number: u32, data: &[u8]) -> Result<(PointKind, MetricKind), Malformation> {
    let mut temporality = Temporality::Cumulative;
    let mut is_monotonic = false;
    let mut fields = Fields::new(data);
    while let Some(field) = fields.next()? {
        match field.number {
            metric_data::DATA_POINTS => {
                field.bytes()?;
            }
            metric_data::AGGREGATION_TEMPORALITY if field.varint()? == 1 => temporality = Temporality::Delta,
            metric_data::AGGREGATION_TEMPORALITY => temporality = Temporality::Cumulative,
            metric_data::IS_MONOTONIC => is_monotonic = field.varint()? != 0,
            _ => {}
        }
    }
    Ok(match number {
        metric::SUM if is_monotonic => (PointKind::Number, MetricKind::Counter(temporality)),
        metric::SUM => (PointKind::Number, MetricKind::UpDownCounter(temporality)),
        metric::HISTOGRAM => (PointKind::Histogram, MetricKind::Histogram(temporality)),
        metric::EXPONENTIAL_HISTOGRAM => (PointKind::Exponential, MetricKind::Histogram(temporality)),
        metric::SUMMARY => (PointKind::Summary, MetricKind::Summary),
        _ => (PointKind::Number, MetricKind::Gauge),
    })
}

impl<'a> Validator<'a> {
    /// Validates the points of a metric; tells whether any is accepted.
    pub(super) fn metric(&mut self, message: &'a [u8]) -> Result<bool, CodecError> {
        let metric = match Metric::read(message) {
            Ok(metric) => metric,
            Err(malformed) => {
                return self.evaluate(message.len() as u64, Err(malformed), &RecordFindings::default());
            }
        };
        let Some((data, kind, _)) = metric.data else { return Ok(false) };
        let own_fault = metric.name.is_empty().then_some(RejectReason::Nameless);
        let mut is_any_accepted = false;
        let mut fields = Fields::new(data);
        while let Some(field) = fields.next()? {
            if field.number != metric_data::DATA_POINTS {
                continue;
            }
            let point = field.bytes()?;
            is_any_accepted |= match own_fault {
                None => self.record(point, RecordForm::Point(kind))?,
                Some(_) => self.evaluate(
                    point.len() as u64,
                    Ok(()),
                    &RecordFindings { own_fault, ..RecordFindings::default() },
                )?,
            };
        }
        if is_any_accepted {
            let texts = [metric.name, metric.unit, metric.description];
            let bytes = texts.into_iter().map(|text| self.stream_text(text)).sum::<u64>();
            self.charge(bytes + crate::limits::METRIC_CHARGE_BYTES)?;
        }
        Ok(is_any_accepted)
    }
}

/// Decodes all points except those whose ordinals are in the sorted list `rejected`.
///
/// Never fails on a request that [`super::validate`] accepted, when `rejected` holds at least what it rejected.
pub fn decode_metrics(body: &[u8], rejected: &[u32]) -> Result<DecodedMetrics, CodecError> {
    let mut decoder = Decoder {
        batch: DecodedMetrics::default(),
        attributes: AttributeReader::default(),
        ordinals: Ordinals::new(rejected),
    };
    each_record(body, |message, index| decoder.metric(message, index))?;
    Ok(DecodedMetrics { attributes: decoder.attributes.finish(), ..decoder.batch })
}

struct Decoder<'a> {
    batch: DecodedMetrics,
    attributes: AttributeReader,
    ordinals: Ordinals<'a>,
}

impl Decoder<'_> {
    fn metric<'a>(&mut self, message: &'a [u8], index: &mut RecordOrigin<'a, '_>) -> Result<(), CodecError> {
        let metric = match Metric::read(message) {
            Ok(metric) => metric,
            // Counted by validation as one point, which it has rejected.
            Err(_) if self.ordinals.is_next_rejected() => return Ok(()),
            Err(malformed) => return Err(malformed.into()),
        };
        let Some((data, points, kind)) = metric.data else { return Ok(()) };
        let mut number = None;
        let mut fields = Fields::new(data);
        while let Some(field) = fields.next()? {
            if field.number != metric_data::DATA_POINTS {
                continue;
            }
            let point = field.bytes()?;
            if self.ordinals.is_next_rejected() {
                continue;
            }
            let number = match number {
                Some(number) => number,
                None => {
                    let stream = index.stream(&mut self.batch.streams)?;
                    *number.insert(self.begin_metric(stream, &metric, kind))
                }
            };
            self.point(point, points, number)?;
        }
        Ok(())
    }

    fn begin_metric(&mut self, stream: u32, metric: &Metric<'_>, kind: MetricKind) -> u32 {
        let number = column_end(self.batch.metrics.len());
        let name = text::owned(metric.name);
        let unit = text::owned(metric.unit);
        let description = text::owned(metric.description);
        self.batch.metrics.push(MetricHead { stream, name, unit, description, kind });
        number
    }

    fn point(&mut self, message: &[u8], kind: PointKind, metric: u32) -> Result<(), CodecError> {
        let batch = &mut self.batch;
        let index = column_end(batch.metric.len());
        let point = read_value(message, kind, &mut self.attributes)?;
        batch.metric.push(metric);
        batch.start_unix_nano.push(point.start_unix_nano);
        batch.time_unix_nano.push(point.time_unix_nano);
        batch.value.push(point.value);
        self.attributes.end_record();
        batch.exemplars.extend(point.exemplars.into_iter().map(|exemplar| (index, exemplar)));
        Ok(())
    }
}
