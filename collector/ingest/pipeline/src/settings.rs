//! The settings of admission that an operator can change.

use crate::limits::{AHEAD_MAX, REPLAY_MEMORY_WAIT, REQUEST_BYTES_MAX, REQUEST_SHARE_OF_BUDGET, RETENTION};
use crate::mask_rules::MaskSettings;
use crate::quota::QuotaSettings;
use ingest_rules::ActiveRules;
use std::sync::Arc;
use std::time::Duration;

/// The admission settings that an operator may change. `Default` gives the documented defaults.
#[derive(Debug, Clone)]
pub struct IngestSettings {
    /// Largest request body in bytes, on the wire and decompressed.
    pub request_bytes_max: u64,
    /// How long records are kept.
    pub retention: Duration,
    /// How far ahead of our clock a record may be.
    pub ahead_max: Duration,
    /// How long a replay waits for memory before it takes more than the budget has.
    pub replay_memory_wait: Duration,
    /// How much each tenant may send.
    pub quotas: QuotaSettings,
    /// What is parsed, changed, sampled or dropped before it is masked.
    pub rules: Arc<ActiveRules>,
    /// What is masked before a request is written.
    pub mask: Option<Arc<MaskSettings>>,
    /// The request header that names the client of a gateway.
    pub client_header: Option<Box<str>>,
}

impl Default for IngestSettings {
    fn default() -> Self {
        IngestSettings {
            request_bytes_max: REQUEST_BYTES_MAX,
            retention: RETENTION,
            ahead_max: AHEAD_MAX,
            replay_memory_wait: REPLAY_MEMORY_WAIT,
            quotas: QuotaSettings::default(),
            rules: Arc::default(),
            mask: None,
            client_header: None,
        }
    }
}

impl IngestSettings {
    /// The request limit under a memory budget. A request that could never get its memory must be answered "too large",
    /// not "try again".
    pub fn effective_request_bytes_max(&self, budget_bytes: u64) -> u64 {
        self.request_bytes_max.min(budget_bytes / REQUEST_SHARE_OF_BUDGET)
    }
}
