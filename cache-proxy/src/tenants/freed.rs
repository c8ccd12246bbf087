//! Counts the bytes that all engines have freed since the last round of [defragmentation](crate::maintenance::defragmentation).

use cache_engine::SharedMemory;
use cache_engine::limits::FRAGMENTED_BYTES_MIN;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::Notify;

#[derive(Debug, Default)]
pub(crate) struct FreedBytes {
    bytes: AtomicU64,
    many: Notify,
}

impl FreedBytes {
    pub(crate) fn add(&self, bytes: u64, memory: &SharedMemory) {
        if bytes > 0 && self.bytes.fetch_add(bytes, Ordering::Relaxed) + bytes >= threshold(memory) {
            self.many.notify_one();
        }
    }

    /// Waits until a round is due, and starts a new count.
    pub(crate) async fn wait_for_many(&self, memory: &SharedMemory) {
        while self.bytes.load(Ordering::Relaxed) < threshold(memory) {
            self.many.notified().await;
        }
        self.bytes.store(0, Ordering::Relaxed);
    }
}

fn threshold(memory: &SharedMemory) -> u64 {
    (memory.used_bytes() / 4).max(FRAGMENTED_BYTES_MIN as u64)
}
