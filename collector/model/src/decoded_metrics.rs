//! Points of metrics as they come from the wire: their fields in columns, and the metrics that they belong to.

use crate::decoded_records::AttributeRows;
use crate::histogram::NativeHistogram;
use crate::stream::Stream;

/// Decoded points. All columns hold one entry per point, in the order sent.
///
/// The decoder leaves out rejected points; it resolves nothing else: times are as sent, 0 = not given.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DecodedMetrics {
    /// The distinct streams, in order of appearance.
    pub streams: Vec<Stream>,
    /// The metrics of the request that have points.
    pub metrics: Vec<MetricHead>,
    /// Index into `metrics`.
    pub metric: Vec<u32>,
    /// `start_time_unix_nano` as sent: since when a sum or histogram counts.
    pub start_unix_nano: Vec<u64>,
    /// `time_unix_nano` as sent.
    pub time_unix_nano: Vec<u64>,
    /// What was measured.
    pub value: Vec<PointValue>,
    /// The points' own attributes.
    pub attributes: AttributeRows,
    /// Exemplars, with the index of their point, ascending.
    pub exemplars: Vec<(u32, PointExemplar)>,
}

/// What all points of a metric have in common.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MetricHead {
    /// Index into the streams.
    pub stream: u32,
    /// As sent, such as `http.server.request.duration`.
    pub name: Box<str>,
    /// As sent, in the notation of UCUM: `s`, `By`, `{request}`.
    pub unit: Box<str>,
    /// Its help text.
    pub description: Box<str>,
    /// The kind of its points.
    pub kind: MetricKind,
}

/// The kind of a metric's points.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum MetricKind {
    /// The value at a time.
    Gauge,
    /// A total that only grows, such as of requests.
    Counter(Temporality),
    /// A total that goes up and down, such as of open connections.
    UpDownCounter(Temporality),
    /// Counts by bucket, with bounds or exponential.
    Histogram(Temporality),
    /// Quantiles that the sender has computed.
    Summary,
}

/// The period that a sum or a count covers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum Temporality {
    /// Everything since the start.
    #[default]
    Cumulative,
    /// The change since the previous point.
    Delta,
}

/// What was measured.
#[derive(Debug, Clone, PartialEq)]
pub enum PointValue {
    /// Nothing: the series ends here until a value comes.
    Missing,
    /// A whole number.
    Int(i64),
    /// Any other number.
    Double(f64),
    /// Counts between bounds.
    Histogram(Box<HistogramPoint>),
    /// Counts between powers of a base.
    Exponential(Box<NativeHistogram>),
    /// Quantiles.
    Summary(Box<SummaryPoint>),
}

/// Counts between bounds.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct HistogramPoint {
    /// The number of values.
    pub count: u64,
    /// The sum of all values; `None` when it is not known, as with negative values.
    pub sum: Option<f64>,
    /// The upper end, inclusive, of each bucket but the last, ascending.
    pub bounds: Vec<f64>,
    /// One more than bounds; or none, when only count and sum are known.
    pub counts: Vec<u64>,
}

/// Quantiles that the sender has computed.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SummaryPoint {
    /// The number of values.
    pub count: u64,
    /// The sum of all values.
    pub sum: f64,
    /// Quantile, from 0 to 1, and its value.
    pub quantiles: Vec<(f64, f64)>,
}

/// An exemplar: one measured value, and the span that measured it.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct PointExemplar {
    /// As sent; 0 = not given.
    pub time_unix_nano: u64,
    /// The value.
    pub value: f64,
    /// Trace id; all zero = none.
    pub trace_id: [u8; 16],
    /// Span id; all zero = none.
    pub span_id: [u8; 8],
}

impl DecodedMetrics {
    /// Number of points.
    pub fn len(&self) -> usize {
        self.metric.len()
    }

    /// True without any point.
    pub fn is_empty(&self) -> bool {
        self.metric.is_empty()
    }
}
