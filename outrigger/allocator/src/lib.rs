//! The allocator, and when it returns freed memory to the system.
//!
//! mimalloc keeps freed pages for a second or longer, because reusing them is cheaper than new ones. Under a load of large
//! requests that doubles the resident memory, and a container is killed for it. So while more than half of the memory
//! budget is resident, pages are returned when they are freed, and each thread returns its own empty pages when it becomes idle.
//! Above the whole budget, older free pages are collected too.
//!
//! Far below the budget, a large process keeps freed pages as long as they do not raise its peak: whatever is free
//! is returned before the process grows, and every ten seconds (docs/design/write-path.md#memory).
//!
//! This is a crate of its own because a local build does not optimise `outrigger`, and every allocation passes through here.
//!
//! Start at [`PurgeRule`], which decides.

mod rule;

use rule::PurgeRule;
use service::Shutdown;
use service::telemetry::resident_bytes;
use std::cell::Cell;
use std::ffi::{c_int, c_long};
use std::sync::atomic::{AtomicU64, Ordering};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// `mi_option_purge_delay` in mimalloc.h: for how many milliseconds a freed page is kept.
const PURGE_DELAY: c_int = 15;
/// `mi_option_page_max_reclaim`: how many partly free pages of one block size a thread keeps for itself.
const PAGE_MAX_RECLAIM: c_int = 41;
/// By default a thread keeps all pages in which it frees a block. Other threads then cannot return such a page by emptying it, as
/// the defragmentation of the cache does.
const PAGES_KEPT: c_long = 4;

/// Counts the checks that found memory short. Each thread collects at most once for each.
static SHORT_CHECKS: AtomicU64 = AtomicU64::new(0);

thread_local! {
    /// [`SHORT_CHECKS`] at this thread's last collection.
    static COLLECTED_AT: Cell<u64> = const { Cell::new(0) };
}

#[expect(unsafe_code, reason = "the crate `mimalloc` links these functions and does not wrap them")]
// SAFETY: these are their signatures in mimalloc.h. Any thread may collect at any time. An option is one word, which only one
// task writes; other threads see the old delay or the new one.
unsafe extern "C" {
    safe fn mi_collect(force: bool);
    safe fn mi_option_get(option: c_int) -> c_long;
    safe fn mi_option_set(option: c_int, value: c_long);
}

/// Returns freed pages sooner as the resident memory nears `budget_bytes`, until the process stops.
pub async fn purge_above(budget_bytes: u64, shutdown: Shutdown) {
    mi_option_set(PAGE_MAX_RECLAIM, PAGES_KEPT);
    service::set_idle_hook(collect_own_pages);
    let mut rule = PurgeRule::new(budget_bytes, mi_option_get(PURGE_DELAY));
    loop {
        let step = rule.decide(resident_bytes().unwrap_or(0));
        mi_option_set(PURGE_DELAY, step.delay_ms);
        SHORT_CHECKS.fetch_add(u64::from(step.delay_ms == 0), Ordering::Relaxed);
        if step.collects {
            basics::ignore_error(tokio::task::spawn_blocking(|| mi_collect(true)).await, "the next round tries again");
            rule.note_collected(resident_bytes().unwrap_or(0));
        }
        tokio::select! {
            () = tokio::time::sleep(step.pause) => {}
            () = shutdown.requested() => return,
        }
    }
}

/// `mi_collect` reaches only the pages of its calling thread, and those that no thread owns.
fn collect_own_pages() {
    let checks = SHORT_CHECKS.load(Ordering::Relaxed);
    if COLLECTED_AT.replace(checks) != checks {
        mi_collect(false);
    }
}
