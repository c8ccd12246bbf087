//! A short key for a trace id, for counting distinct traces.

/// Tells a trace from the others of one query.
#[inline]
pub fn trace_key(trace_id: &[u8; 16]) -> u64 {
    let (halves, _) = trace_id.as_chunks::<8>();
    u64::from_le_bytes(halves[0]).rotate_left(29) ^ u64::from_le_bytes(halves[1])
}
