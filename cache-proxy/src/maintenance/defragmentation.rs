//! Runs a round of defragmentation whenever the engines have freed a quarter as many bytes as their keys take.
//!
//! The work of a round is proportional to the keys, so it adds a small constant cost to each freed byte, and none to an idle cache.
//!
//! Start at [`defragment`].

use crate::limits::DEFRAGMENT_PAUSE;
use crate::tenants::Tenants;
use cache_engine::{Defragmenter, Progress};

/// Runs until it is dropped.
pub(crate) async fn defragment(tenants: &Tenants) {
    let shared = tenants.shared();
    loop {
        shared.freed.wait_for_many(&shared.settings.memory).await;
        let mut defragmenter = Defragmenter::default();
        walk(tenants, &mut defragmenter).await;
        if defragmenter.begin_moving() {
            walk(tenants, &mut defragmenter).await;
            tracing::debug!(moved_bytes = defragmenter.moved_bytes(), "the cache was defragmented");
        }
    }
}

/// Walks through every engine in short turns. An engine that a long script holds is left for the next round.
async fn walk(tenants: &Tenants, defragmenter: &mut Defragmenter) {
    for tenant in tenants.all() {
        let mut progress = Progress::default();
        loop {
            let is_done = tenant
                .turn_unless_busy()
                .await
                .is_none_or(|mut turn| turn.engine.defragment(defragmenter, &mut progress));
            // A client that was woken needs a moment to take the lock.
            if tenant.has_waiting_tasks() {
                tokio::time::sleep(DEFRAGMENT_PAUSE).await;
            } else {
                tokio::task::yield_now().await;
            }
            if is_done {
                break;
            }
        }
    }
}
