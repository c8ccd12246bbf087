//! Reports in a response that the newest data of other collectors is missing.
//!
//! Queries know nothing of it: they answer from what is there, so paging, rules and findings go on. The note is added when
//! the response is written, from what was missing before the query took its snapshot.

use api_types::completeness::{Completeness, CutShortReason, MISSING, MissingCollector};
use basics::Timestamp;
use executor::CutShort;
use model::{Record, TimeRange};
use record_store::DataGap;
use service::json::Time;
use wording::Wording;

/// What one response lacks.
#[derive(Debug, Clone, Default)]
pub struct DataGaps(pub Vec<DataGap>);

impl DataGaps {
    /// Keeps what matters to a response about a range.
    pub fn keep_within(&mut self, range: TimeRange) {
        self.0.retain(|missing| missing.meets(range));
    }

    /// Keeps what matters to a response about the neighbours of these records, such as their trace. Without any, all does.
    pub fn near<'r>(mut self, records: impl IntoIterator<Item = &'r Record>) -> DataGaps {
        if let Some(end) = records.into_iter().map(end_nanos).max() {
            self.keep_within(TimeRange { start: Timestamp::MIN, end: Timestamp(end) });
        }
        self
    }

    /// Whether no data is missing.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// True when both name the same collectors, whatever their times.
    pub fn names_the_same_as(&self, other: &DataGaps) -> bool {
        self.0.iter().map(|missing| &missing.collector).eq(other.0.iter().map(|missing| &missing.collector))
    }

    /// The value of `cut_short`. Other reasons come first, because a caller can do something about them.
    pub fn reason(&self, other: Option<&'static str>) -> Option<&'static str> {
        other.or((!self.is_empty()).then_some(MISSING))
    }

    /// Combines the missing data with the reason why a query ended early.
    pub fn with(&self, cut_short: Option<CutShort>) -> Completeness {
        Completeness {
            sampled: false,
            cut_short: CutShortReason(self.reason(cut_short.map(CutShort::name)).map(str::to_owned)),
            missing: self.listed(),
        }
    }

    /// Lists the collectors, for a JSON response.
    pub fn listed(&self) -> Vec<MissingCollector> {
        self.0
            .iter()
            .map(|DataGap { collector, since }| MissingCollector {
                collector: collector.to_string(),
                since: since.map(Time::new),
            })
            .collect()
    }

    /// The same in words, one phrase for each collector.
    pub fn phrases(&self) -> impl Iterator<Item = Wording> {
        self.0.iter().map(|DataGap { collector, since }| match since {
            Some(since) => wording::storage::collector_data_since(collector, since),
            None => wording::storage::collector_data(collector),
        })
    }

    /// The same as a sentence.
    pub fn wording(&self) -> Option<Wording> {
        self.phrases().reduce(wording::storage::both).map(wording::storage::may_be_missing)
    }

    /// That sentence in English, for protocols that have only warnings.
    pub fn text(&self) -> Option<String> {
        self.wording().map(String::from)
    }

    /// Adds the sentence to a message, if there is one.
    pub fn after(&self, message: impl Into<Wording>) -> Wording {
        match self.wording() {
            Some(gap) => wording::storage::with_gap(message, gap),
            None => message.into(),
        }
    }
}

/// Returns the end of a span, or the time of a log record.
fn end_nanos(record: &Record) -> i64 {
    record.position.time.0.saturating_add(record.span.map_or(0, |span| span.duration_nanos))
}
