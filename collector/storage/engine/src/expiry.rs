//! Says when each record expires.
//!
//! The life cycle uses it to decide which parts are split, and the formats to select the records of each output. It imports neither.
//!
//! Start at [`RetentionRules`], then [`PartExpiry`].

mod failed_traces;
mod rules;
mod slices;

pub use failed_traces::FailedTraces;
pub use rules::{RetentionRule, RetentionRules, StreamRetention, TenantNames, TenantRetention};
pub use slices::PartExpiry;
pub(crate) use slices::{RetentionClass, expiry_time};

use basics::Timestamp;
use model::TimeRange;

/// One output of a split: the records of a part that expire in a range of time.
#[derive(Debug, Clone, Copy)]
pub struct ExpiryWindow<'a> {
    pub(crate) expiries: TimeRange,
    pub(crate) retention: &'a TenantRetention<'a>,
    /// What the part holds.
    pub(crate) part: &'a PartExpiry,
}

impl ExpiryWindow<'_> {
    /// Whether it holds a sample of this time. All samples of a tenant have one retention.
    pub fn holds_sample(&self, time: Timestamp) -> bool {
        self.expiries.contains(expiry_time(time, self.retention.longest()))
    }
}
