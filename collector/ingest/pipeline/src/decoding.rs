//! What admission and the store writer must agree on when they decode the same request.

use crate::limits::{ATTRIBUTES_MAX, DEPTH_MAX, RECORD_BYTES_MAX, RECORDS_MAX};
use basics::Timestamp;
use codecs::otlp::records::RecordLimits;
use model::Telemetry;

/// Only structural limits: which records are accepted was decided when they were acknowledged.
pub(crate) fn replay_limits(signal: Telemetry) -> RecordLimits {
    RecordLimits {
        signal,
        records_max: RECORDS_MAX,
        record_bytes_max: RECORD_BYTES_MAX,
        attributes_max: ATTRIBUTES_MAX,
        depth_max: DEPTH_MAX,
        oldest: Timestamp::MIN,
        newest: Timestamp::MAX,
    }
}

/// The ordinals of the records that were not rejected.
pub(crate) fn kept_ordinals(kept_count: u32, rejected: &[u32]) -> Vec<u32> {
    let mut rejected = rejected.iter().copied().peekable();
    let mut kept = Vec::with_capacity(usize::try_from(kept_count).unwrap_or(0));
    let mut ordinal = 0u32;
    while kept.len() < kept_count as usize {
        if rejected.next_if_eq(&ordinal).is_none() {
            kept.push(ordinal);
        }
        ordinal += 1;
    }
    kept
}

/// An upper bound for the protobuf form of a JSON body; the translation enforces the same limit.
pub(crate) fn json_growth_bytes(signal: Telemetry, json: &[u8]) -> u64 {
    (codecs::otlp_json::growth_max(signal) * json.len()) as u64
}
