//! Deletes of data that other collectors own. The crate `collector` implements [`Peers`].

use basics::{ErrorClass, TenantName, Timestamp};
use model::Signal;
use record_store::Peer;
use std::pin::Pin;
use std::sync::Arc;

/// A delete that an owner is asked for.
#[derive(Debug, Clone)]
pub enum PeerDelete {
    /// Log records or spans.
    Records {
        /// Which of them.
        signal: Signal,
        /// The owner's sequences.
        sequences: Vec<u64>,
        /// No record is older than the first time, or newer than the second.
        times: (Timestamp, Timestamp),
    },
    /// Samples of series.
    Series {
        /// PromQL selectors.
        selectors: Vec<String>,
        /// Both ends included.
        range_ms: (i64, i64),
        /// The [`stored_hash`](metric_store::stored_hash) of each series that matched here.
        hashes: Vec<u128>,
    },
}

/// The names of the owners that have not applied a delete yet, or why it did not reach all of them.
pub type PeerDeleteResult = Result<Vec<Arc<str>>, (ErrorClass, String)>;

/// The way to the other collectors of a bucket.
pub trait Peers: Send + Sync {
    /// True when this process changes nothing in the bucket.
    fn is_read_only(&self) -> bool;

    /// Durably asks each owner for its delete, and waits a few seconds for them to apply it. This process hides the records
    /// and samples at once.
    fn delete(
        &self,
        tenant: TenantName,
        deletes: Vec<(Arc<Peer>, PeerDelete)>,
    ) -> Pin<Box<dyn Future<Output = PeerDeleteResult> + Send + '_>>;
}
