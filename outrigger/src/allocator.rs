//! The allocator, and when it returns freed memory to the system.
//!
//! mimalloc keeps freed pages for a second or longer, because reusing them is cheaper than new ones. Under a load of large
//! requests that doubles the resident memory, and a container is killed for it. So while more than the memory budget is
//! resident, freed pages are returned at once.

use service::Shutdown;
use service::telemetry::resident_bytes;
use std::time::Duration;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// How often the resident memory is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How often freed pages are returned while it is above the budget. A thread allocates some 10 MiB in that time.
const PURGE_INTERVAL: Duration = Duration::from_millis(10);

#[expect(unsafe_code, reason = "the crate `mimalloc` links this function and does not wrap it")]
// SAFETY: this is its signature in mimalloc.h, and any thread may call it at any time.
unsafe extern "C" {
    safe fn mi_collect(force: bool);
}

/// Returns freed pages whenever more than `budget_bytes` are resident, until the process stops.
pub(crate) async fn purge_above(budget_bytes: u64, shutdown: Shutdown) {
    loop {
        let is_above = resident_bytes().is_some_and(|bytes| bytes > budget_bytes);
        if is_above {
            basics::carry_on(tokio::task::spawn_blocking(|| mi_collect(true)).await, "the next round tries again");
        }
        tokio::select! {
            () = tokio::time::sleep(if is_above { PURGE_INTERVAL } else { CHECK_INTERVAL }) => {}
            () = shutdown.requested() => return,
        }
    }
}
