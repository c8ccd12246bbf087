//! What the detectors know about the spans of the examined time.

use crate::operations::TimeSeriesSet;
use crate::sample::Sample;
use record_store::Snapshot;
use std::time::Duration;

/// What is known about the spans of the examined time.
#[derive(Clone, Copy)]
pub(crate) struct Evidence<'a> {
    pub(crate) spans: &'a Snapshot,
    pub(crate) time_series: &'a TimeSeriesSet,
    pub(crate) sample: &'a Sample,
    /// The time that a search for records covers.
    pub(crate) searched: Duration,
}
