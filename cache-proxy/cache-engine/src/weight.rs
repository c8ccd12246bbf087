//! How much memory a value is charged for.

/// What an allocation of `bytes` takes: the allocator rounds up by about an eighth, and to 8 at least.
pub(crate) fn allocated(bytes: usize) -> usize {
    if bytes == 0 { 0 } else { (bytes + bytes / 8).next_multiple_of(8) }
}

/// Something whose memory is charged.
pub(crate) trait Weigh {
    /// Bytes outside of the value itself.
    fn weight(&self) -> usize;
}

impl Weigh for () {
    fn weight(&self) -> usize {
        0
    }
}
