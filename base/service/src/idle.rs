//! Lets the allocator take back the memory of a thread that has finished its work.
//!
//! An allocator keeps free pages for each thread, and only that thread can return them. A pool of fifty query threads would hold
//! fifty times the peak of one query.

use std::sync::OnceLock;

static HOOK: OnceLock<fn()> = OnceLock::new();

/// Sets the function that [`note_thread_idle`] calls. It must be cheap when it has nothing to do. Only the first call counts.
pub fn set_idle_hook(hook: fn()) {
    HOOK.get_or_init(|| hook);
}

/// Says that the calling thread is about to wait for work.
pub fn note_thread_idle() {
    if let Some(hook) = HOOK.get() {
        hook();
    }
}
