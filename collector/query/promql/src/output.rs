//! What a query is answered with.

use model::{LabelSet, NativeHistogram, Sample, SampleValue, Samples};
use std::sync::Arc;

/// The result of a query, and what its reader should know about it.
#[derive(Debug, Clone)]
pub struct QueryOutput {
    /// What was asked for.
    pub value: Value,
    /// Reasons to doubt the value, as Prometheus words them, each once.
    pub warnings: Vec<String>,
    /// Hints about the query, as Prometheus words them, each once.
    pub infos: Vec<String>,
    /// How many samples were read from the source.
    pub samples_read: u64,
}

/// The four kinds of results.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// A number; only instant queries have it.
    Scalar {
        /// When it was asked for, in milliseconds.
        time_ms: i64,
        /// The number.
        value: f64,
    },
    /// A text; only instant queries have it.
    Text {
        /// When it was asked for, in milliseconds.
        time_ms: i64,
        /// The text.
        text: String,
    },
    /// One sample for each series, in the order of the query: `sort` and `topk` decide it.
    Vector(Vec<Point>),
    /// Samples of each series, sorted by labels. The result of every range query.
    Matrix(Vec<Series>),
}

/// A series at one moment.
#[derive(Debug, Clone, PartialEq)]
pub struct Point {
    /// Which series.
    pub labels: LabelSet,
    /// In milliseconds.
    pub time_ms: i64,
    /// Its value then; NaN if it is a histogram.
    pub value: f64,
    /// Its value then, if that is a histogram.
    pub histogram: Option<Arc<NativeHistogram>>,
}

impl Point {
    /// Its time and value.
    pub fn sample(&self) -> Sample<'_> {
        let value = self.histogram.as_ref().map_or(SampleValue::Float(self.value), SampleValue::Histogram);
        Sample { time_ms: self.time_ms, start_ms: 0, value }
    }
}

/// A series over time.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    /// Which series.
    pub labels: LabelSet,
    /// At least one. Floats and histograms may alternate.
    pub samples: Samples,
}
