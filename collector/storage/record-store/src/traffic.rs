//! Counts spans for services, their graph and findings: the same way when a part is written and when a query reads.
//!
//! Spans that these queries cannot tell apart, except by time, duration and ids, are of one [`SpanClass`]. [`Totals`]
//! and [`TimeSeriesSet`] count the spans of each class, and [`Calls`] pairs callers with callees. Each of them can be stored
//! as a table of a part's summary, and can add such a table to its own counts. A query therefore reads only the spans
//! of the head and at the edges of its range.
//!
//! Always true:
//! - counts are exact, and quantiles are within half a per cent;
//! - a stored table names its classes by their content, so it is valid in any part.
//!
//! Not done here: naming services and drawing conclusions (`insights`).
//!
//! Start at [`SpanSummarizer`]. The tables are drawn in `docs/formats/span-summary.md`.

mod calls;
mod class;
mod classifier;
mod durations;
mod families;
mod pairing;
mod time_series;
mod totals;
mod weight;

pub use calls::{CallColumns, Calls, Link, Relation, Share, linked_keys, pairing_key};
pub use class::{Classes, GATEWAY_KEYS, KEY_TEXT_BYTES_MAX, SpanClass};
pub use classifier::{ClassColumns, Classifier, Detail, Names};
pub use durations::Durations;
pub use families::{FAMILY_KEY_FACTOR, Family, Membership, SpanMarker, SpanMarks, role, span_key};
pub use pairing::ChildrenByParent;
pub use time_series::{EXAMPLE_NANOS_MIN, Slot, TimeSeriesSet, duration_step, nanos_of_step};
pub use totals::{Total, Totals};
pub use weight::{AdjustedCount, Weight, WeightedDurations};

use crate::columns::RecordColumns;
use engine::{Batch, Summaries, Summarizer};
use std::ops::Range;

/// The tables of a summary of spans.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Table<'a> {
    /// [`Totals`] of classes without names. Only requests have durations, including those of sidecars.
    Requests,
    /// The links of [`Calls`].
    Links,
    /// Spans whose parent is not in the piece.
    OpenChildren,
    /// Spans whose children may be in another piece, except those of inbound proxies.
    OpenParents,
    /// Those of inbound proxies. They are many where only sidecars report, and are not needed there.
    OpenInbound,
    /// [`TimeSeriesSet`].
    TimeSeriesSet,
    /// [`Totals`] of the operations of the service with this name, and of some other services.
    Operations(&'a str),
}

const FIRST_OPERATIONS_TABLE: usize = 6;
/// Operations are spread over this many tables, so that a query for one service reads a fraction of them.
const OPERATIONS_TABLES: usize = 8;

impl Table<'_> {
    /// Its number in the summary.
    pub fn number(self) -> usize {
        match self {
            Table::Requests => 0,
            Table::Links => 1,
            Table::OpenChildren => 2,
            Table::OpenParents => 3,
            Table::OpenInbound => 4,
            Table::TimeSeriesSet => 5,
            Table::Operations(service) => {
                FIRST_OPERATIONS_TABLE + service.bytes().map(usize::from).sum::<usize>() % OPERATIONS_TABLES
            }
        }
    }
}

/// Larger pieces make smaller summaries, but more spans to read at the edges of a range.
pub(crate) const SUMMARIES: Summaries =
    Summaries { summarizer: || Box::new(SpanSummarizer::default()), piece_groups: 16, record_bytes: 64 };

/// A piece whose classes take more memory is not summarized: its summary would not be much smaller than its spans. This is
/// enough for some 20,000 classes.
const CLASSES_BYTES_MAX: u64 = 16 << 20;
/// That limit is checked after this many spans.
const SLICE_SPANS: usize = 512;

/// Summarizes a piece of a part.
struct SpanSummarizer {
    classifier: Classifier,
    /// For each class, the number of the same class without its name.
    nameless: Vec<u32>,
    operations: Totals,
    time_series: TimeSeriesSet,
    calls: Calls,
}

impl Default for SpanSummarizer {
    fn default() -> Self {
        SpanSummarizer {
            classifier: Classifier::new(Detail { names: Names::Frequent, has_attributes: true }),
            nameless: Vec::new(),
            operations: Totals::default(),
            time_series: TimeSeriesSet::for_a_piece(),
            calls: Calls::new(Share::ALL),
        }
    }
}

impl SpanSummarizer {
    fn is_full(&self) -> bool {
        self.classifier.classes.memory_bytes() > CLASSES_BYTES_MAX
    }

    fn add_rows(&mut self, columns: RecordColumns<'_>, rows: Range<usize>) {
        let Some(ids) = CallColumns::read(columns) else { return };
        let Some(columns) = &self.classifier.read_columns(columns) else { return };
        let mut rows = self.classifier.classify(columns, rows);
        self.operations.add(columns, &rows);
        self.time_series.add(columns, ids.trace_ids, &self.classifier.classes, &rows);
        let classes = &mut self.classifier.classes;
        while self.nameless.len() < classes.len() {
            let class = u32::try_from(self.nameless.len()).expect("classes are limited");
            self.nameless.push(classes.without_name(class));
        }
        for (_, class) in &mut rows {
            *class = self.nameless[*class as usize];
        }
        self.calls.add(columns, &ids, classes, &rows);
    }
}

impl Summarizer for SpanSummarizer {
    fn add(&mut self, batch: &Batch) {
        for start in (0..batch.len()).step_by(SLICE_SPANS) {
            if !self.is_full() {
                self.add_rows(RecordColumns::from_batch(batch), start..batch.len().min(start + SLICE_SPANS));
            }
        }
    }

    fn memory_bytes(&self) -> u64 {
        self.classifier.memory_bytes()
            + self.operations.memory_bytes()
            + self.time_series.memory_bytes()
            + self.calls.memory_bytes()
    }

    fn finish(self: Box<Self>) -> Option<Vec<Vec<u8>>> {
        if self.is_full() {
            return None;
        }
        let SpanSummarizer { classifier, nameless, operations, time_series, calls } = *self;
        let classes = &classifier.classes;
        let mut requests = Totals::default();
        for (class, total) in operations.iter() {
            if classes[class].is_request() || classes[class].is_inbound_request() {
                requests.absorb_one(nameless[class as usize], total);
            } else {
                requests.count(nameless[class as usize], total.spans, total.last);
            }
        }
        let mut tables = vec![requests.encode(classes, |_| true)];
        tables.extend(ChildrenByParent::summarize(calls, classes)?);
        tables.push(time_series.encode(classes));
        for number in FIRST_OPERATIONS_TABLE..FIRST_OPERATIONS_TABLE + OPERATIONS_TABLES {
            tables.push(operations.encode(classes, |class| Table::Operations(&class.service.name).number() == number));
        }
        Some(tables)
    }
}

/// A row of a batch, and the number of its class.
pub type ClassifiedRow = (usize, u32);

#[cfg(test)]
mod tests;
