//! The times and the memory that limit what is added to a request.

use basics::Timestamp;

/// What limits the additions to a request.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// When the request was received.
    pub received: Timestamp,
    /// The earliest time that the retention keeps.
    pub oldest: Timestamp,
    /// Validation's estimate of the request's memory.
    pub head_bytes: u64,
}

/// The bytes of validation's estimate that are still free.
pub(crate) struct Allowance(pub(crate) u64);

impl Allowance {
    /// Takes `bytes`, and tells whether they were free.
    pub(crate) fn take(&mut self, bytes: u64) -> bool {
        self.0.checked_sub(bytes).map(|left| self.0 = left).is_some()
    }
}
