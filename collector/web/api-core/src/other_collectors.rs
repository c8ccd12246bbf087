//! The other collectors that store in the same ClickHouse, as queries, deletes and alerts need them. The crate `collector` implements [`OtherCollectors`].

use model::CollectorId;
use service::BoxFuture;

/// The collectors of one ClickHouse.
pub trait OtherCollectors: Send + Sync {
    /// What people call a collector, if it is known.
    fn name_for(&self, collector: CollectorId) -> Option<String>;

    /// Waits a moment, if that is needed for new snapshots to have what any collector stored half a second ago.
    fn refresh(&self) -> BoxFuture<'_, ()>;

    /// Waits until new snapshots have all that any collector has acknowledged, or until they report that collector as missing.
    fn catch_up(&self) -> BoxFuture<'_, ()>;

    /// Waits until all collectors know of the deletes so far, or report their results as incomplete soon.
    fn spread(&self) -> BoxFuture<'_, ()>;
}
