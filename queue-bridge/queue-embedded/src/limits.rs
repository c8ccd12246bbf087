//! Limits of the embedded backend, and what happens at each of them.

use std::time::Duration;

/// Receipts per request that are settled on the event loop. More use a blocking thread.
pub(crate) const INLINE_RECEIPTS_MAX: usize = 200;
/// How long the disk may take to make an operation durable, before its outcome is called unknown.
pub(crate) const DURABLE_DEADLINE: Duration = Duration::from_secs(30);
/// Subscriptions with a waker, beyond which those without a waiting pull are cleared away.
pub(crate) const IDLE_WAKERS_MAX: usize = 1_024;
