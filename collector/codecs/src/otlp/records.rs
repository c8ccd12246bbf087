//! Requests with log records, spans or metrics: validated, and then decoded. All signals
//! are framed alike; only their records differ, and each kind has its own file. For metrics a record is a point, which
//! is nested one level deeper.
//!
//! Always true:
//! - a record is counted, and gets its ordinal, in the order of the request;
//! - a record that is broken or breaks a rule is rejected alone; a broken encoding around the records refuses the
//!   request;
//! - an invalid trace or span id is dropped, and its record is kept;
//! - the verdict depends on the bytes, the limits and the time of receipt, and on nothing else.
//!
//! Start at [`validate`].

mod attributes;
mod decode;
mod exponential;
mod keys;
mod log_record;
mod metric;
mod ordinals;
mod point;
mod span;
mod streams;
mod validate;

pub use decode::{decode, decode_and_read};
pub use metric::decode_metrics;
pub use metric::metric_points;
pub use validate::validate;

use crate::limits::{LINE_BYTES_MAX, RECORDS_MAX};
use crate::remote_write::WrittenCounts;
use basics::Timestamp;
use model::Telemetry;

/// The list of rejections doubles up to this length.
const FEW_REJECTIONS: usize = 1_024;

/// The limits of a record. The limits of [`crate::limits`] also apply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordLimits {
    /// What the request holds.
    pub signal: Telemetry,
    /// Most records of the request; one more refuses it.
    pub records_max: u32,
    /// Largest record, in bytes of protobuf.
    pub record_bytes_max: u64,
    /// Most attributes of a record.
    pub attributes_max: u32,
    /// Deepest nesting of a value; a scalar is one level deep.
    pub depth_max: u32,
    /// The earliest time a record may have.
    pub oldest: Timestamp,
    /// The latest time a record may have.
    pub newest: Timestamp,
}

/// What is known of a request before anything is allocated for it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Validation {
    /// Records in the request, rejected ones included.
    pub received: u32,
    /// The rejected ones, by ordinal.
    pub rejected: Vec<Rejection>,
    /// Upper estimate of the memory of the accepted records, decoded and then in the head.
    pub head_bytes: u64,
    /// The most that they take while they are decoded, when columns are still growing. It includes `head_bytes`.
    pub decoding_bytes: u64,
    /// Some accepted record has neither a time nor an observed time.
    pub has_untimed: bool,
    /// The most that one accepted record takes on its way into the columns.
    pub scratch_bytes: u64,
    /// Some accepted log record is two. This and the next two are the work of [`normalize`](crate::normalize).
    pub has_joined_lines: bool,
    /// Some log records may be events of Kubernetes.
    pub may_have_events: bool,
    /// Some accepted log record may have the line of an access log.
    pub may_have_access_lines: bool,
    /// What is odd, but no reason to reject.
    pub notes: ValidationNotes,
    /// What is accepted of a remote write request besides floats.
    pub written: WrittenCounts,
    /// A remote write request has metadata.
    pub has_metadata: bool,
}

impl Validation {
    /// The most that the validation of a request of this length allocates: its rejections, and the copies of one line.
    pub fn working_bytes(request_bytes: usize) -> u64 {
        let rejections = size_of::<Rejection>() * records_max(request_bytes);
        (rejections + request_bytes.min(2 * LINE_BYTES_MAX)) as u64
    }

    /// The ordinals of the rejected records, ascending.
    pub fn rejected_ordinals(&self) -> Vec<u32> {
        self.rejected.iter().map(|rejection| rejection.ordinal).collect()
    }

    /// Notes a rejected record of a request of this length. A long list is allocated once.
    pub(crate) fn reject(&mut self, rejection: Rejection, request_bytes: usize) {
        if self.rejected.len() == FEW_REJECTIONS {
            self.rejected.reserve_exact(records_max(request_bytes).saturating_sub(FEW_REJECTIONS));
        }
        self.rejected.push(rejection);
    }

    /// Sets `decoding_bytes` at the end. `growing_bytes` is the part of `head_bytes` that goes into columns of unknown length.
    ///
    /// Such a column doubles, and both copies exist while it does. It may thus take three times its final length.
    pub(crate) fn finish(&mut self, growing_bytes: u64, other_bytes: u64) {
        // The list, its ordinals, its bytes in the log, and the ordinals of the other records.
        let rejection_bytes = match self.rejected.len() {
            0 => 0,
            count => {
                (size_of::<Rejection>() * self.rejected.capacity() + 24 * count) as u64 + 4 * u64::from(self.received)
            }
        };
        self.decoding_bytes = self.head_bytes + 2 * growing_bytes + other_bytes + rejection_bytes;
    }
}

/// A record takes at least two bytes.
fn records_max(request_bytes: usize) -> usize {
    (request_bytes / 2).min(RECORDS_MAX as usize)
}

/// Oddities of a request that its sender may want to hear of.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ValidationNotes {
    /// Texts in which bytes that are not UTF-8 are escaped.
    pub replaced_texts: u32,
    /// `key_strindex` and `string_value_strindex` fields, which have no meaning outside of profiles.
    pub string_indexes: u32,
    /// Severity numbers beyond 24 or below 0.
    pub unknown_severities: u32,
    /// Trace ids that have neither 16 bytes nor none. Their records are taken without them.
    pub invalid_trace_ids: u32,
    /// Span ids that have neither 8 bytes nor none. Their records are taken without them.
    pub invalid_span_ids: u32,
}

/// A rejected record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rejection {
    /// Which record of the request, from 0.
    pub ordinal: u32,
    /// Why it is rejected.
    pub reason: RejectReason,
}

/// Why a record is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RejectReason {
    /// More bytes than a record may have.
    RecordTooLarge,
    /// More attributes than a record may have.
    TooManyAttributes,
    /// Values nested deeper than allowed.
    TooDeep,
    /// A time that does not fit 63 bits of nanoseconds (year 2262).
    TimeUnreadable,
    /// Older than the retention.
    TooOld,
    /// Further in the future than clocks may differ.
    ClockAhead,
    /// Its own bytes are not a protobuf message of its kind.
    Unreadable,
    /// The metric of a point has no name.
    Nameless,
    /// The buckets of a histogram do not fit its bounds, or there are too many buckets or quantiles.
    BadBuckets,
    /// A series that Prometheus sends has a label twice, one without a name, or one that refers to no symbol.
    BadLabels,
    /// The scale, zero threshold or custom bounds of a native histogram are invalid.
    HistogramLayout,
    /// The buckets of a native histogram do not match its spans, or are outside of its layout.
    HistogramBuckets,
    /// A count of a native histogram is negative, or its buckets do not add up.
    HistogramCounts,
}

impl RejectReason {
    /// All reasons.
    pub const ALL: [RejectReason; 13] = [
        RejectReason::RecordTooLarge,
        RejectReason::TooManyAttributes,
        RejectReason::TooDeep,
        RejectReason::TimeUnreadable,
        RejectReason::TooOld,
        RejectReason::ClockAhead,
        RejectReason::Unreadable,
        RejectReason::Nameless,
        RejectReason::BadBuckets,
        RejectReason::BadLabels,
        RejectReason::HistogramLayout,
        RejectReason::HistogramBuckets,
        RejectReason::HistogramCounts,
    ];

    /// The reason as it appears in metric labels and in the ledger.
    pub fn name(self) -> &'static str {
        match self {
            RejectReason::RecordTooLarge => "record_too_large",
            RejectReason::TooManyAttributes => "too_many_attributes",
            RejectReason::TooDeep => "too_deep",
            RejectReason::TimeUnreadable => "time_unreadable",
            RejectReason::TooOld => "too_old",
            RejectReason::ClockAhead => "clock_ahead",
            RejectReason::Unreadable => "unreadable",
            RejectReason::Nameless => "nameless",
            RejectReason::BadBuckets => "bad_buckets",
            RejectReason::BadLabels => "bad_labels",
            RejectReason::HistogramLayout => "histogram_layout",
            RejectReason::HistogramBuckets => "histogram_buckets",
            RejectReason::HistogramCounts => "histogram_counts",
        }
    }

    /// The reason in words for the sender.
    pub fn message(self) -> &'static str {
        match self {
            RejectReason::RecordTooLarge => "record is larger than allowed",
            RejectReason::TooManyAttributes => "record has more attributes than allowed",
            RejectReason::TooDeep => "record has values nested deeper than allowed",
            RejectReason::TimeUnreadable => "time is beyond the year 2262",
            RejectReason::TooOld => "time is older than the retention period (expected nanoseconds since 1970)",
            RejectReason::ClockAhead => "time is too far in the future",
            RejectReason::Unreadable => "record cannot be read as protobuf",
            RejectReason::Nameless => "metric has no name",
            RejectReason::BadBuckets => {
                "histogram must have ascending bounds, one bucket more than bounds or none at all, and no point may have more than 1024 \
                 buckets or quantiles"
            }
            RejectReason::BadLabels => {
                "series has a duplicate label, an empty label name, or an invalid symbol reference"
            }
            RejectReason::HistogramLayout => {
                "histogram must have a scale (schema) from -10 to 52 and a finite zero threshold of 0 or more, or fewer \
                 than 4096 ascending custom bounds without +Inf and without a zero bucket"
            }
            RejectReason::HistogramBuckets => {
                "histogram has buckets that do not match its spans, or that are beyond its bounds or the range of a double"
            }
            RejectReason::HistogramCounts => {
                "histogram has a negative count, or buckets that do not add up to its count"
            }
        }
    }
}

#[cfg(test)]
mod tests;
