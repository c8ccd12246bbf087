//! The allocator, and when it returns freed memory to the system.
//!
//! mimalloc keeps freed pages for a second or longer, because reusing them is cheaper than new ones. Under a load of large
//! requests that doubles the resident memory, and a container is killed for it. So while more than half of the memory
//! budget is resident, pages are returned when they are freed. Above the whole budget, older free pages are collected too.
//!
//! Far below the budget, a large process keeps freed pages as long as they do not raise its peak: whatever is free
//! is returned before the process grows (docs/decisions/0040).

use service::Shutdown;
use service::telemetry::resident_bytes;
use std::ffi::{c_int, c_long};
use std::time::Duration;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// How often the resident memory is checked.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// How often freed pages are returned while it is above the budget, and it is checked while it grows near its peak.
/// A thread allocates some 10 MiB in that time.
const PURGE_INTERVAL: Duration = Duration::from_millis(10);
/// A process is large from this resident memory on.
const LARGE_BYTES: u64 = 160 * basics::MIB;
/// For how many milliseconds a large process keeps a freed page.
const LARGE_DELAY_MS: c_long = 5_000;
/// Free pages are returned when the resident memory exceeds what was needed so far by this fraction.
const SLACK_SHARE: u64 = 64;
/// `mi_option_purge_delay` in mimalloc.h: for how many milliseconds a freed page is kept.
const PURGE_DELAY: c_int = 15;

#[expect(unsafe_code, reason = "the crate `mimalloc` links these functions and does not wrap them")]
// SAFETY: these are their signatures in mimalloc.h. Any thread may collect at any time. An option is one word, which only one
// task writes; other threads see the old delay or the new one.
unsafe extern "C" {
    safe fn mi_collect(force: bool);
    safe fn mi_option_get(option: c_int) -> c_long;
    safe fn mi_option_set(option: c_int, value: c_long);
}

/// Returns freed pages sooner as the resident memory nears `budget_bytes`, until the process stops.
pub(crate) async fn purge_above(budget_bytes: u64, shutdown: Shutdown) {
    let usual_delay = mi_option_get(PURGE_DELAY);
    // The most that was resident without free pages.
    let (mut needed, mut before) = (LARGE_BYTES, 0);
    loop {
        let resident = resident_bytes().unwrap_or(0);
        let delay =
            if resident > LARGE_BYTES && usual_delay > 0 { usual_delay.max(LARGE_DELAY_MS) } else { usual_delay };
        // From half on, because a burst between two checks can take the other half.
        mi_option_set(PURGE_DELAY, if resident > budget_bytes / 2 { 0 } else { delay });
        let is_above = resident > budget_bytes;
        if is_above || resident > needed + needed / SLACK_SHARE {
            basics::carry_on(tokio::task::spawn_blocking(|| mi_collect(true)).await, "the next round tries again");
            needed = needed.max(resident_bytes().unwrap_or(0));
        }
        let is_near_peak = resident > std::mem::replace(&mut before, resident) && resident > needed / 8 * 7;
        tokio::select! {
            () = tokio::time::sleep(if is_above || is_near_peak { PURGE_INTERVAL } else { CHECK_INTERVAL }) => {}
            () = shutdown.requested() => return,
        }
    }
}
