//! Ids for messages whose publisher gave none.

use basics::Timestamp;
use service::clock::random_u64;

/// A version 7 UUID: a timestamp followed by random bits.
pub fn new_id(now: Timestamp) -> String {
    let millis = now.0.max(0).unsigned_abs() / 1_000_000;
    let version = 0x7000 | (random_u64() & 0x0fff);
    let variant = (1 << 63) | (random_u64() >> 2);
    let bits = (u128::from((millis << 16) | version) << 64) | u128::from(variant);
    let mut id = String::with_capacity(36);
    for (index, byte) in bits.to_be_bytes().into_iter().enumerate() {
        if matches!(index, 4 | 6 | 8 | 10) {
            id.push('-');
        }
        id.extend([byte >> 4, byte & 15].map(|digit| char::from(b"0123456789abcdef"[usize::from(digit)])));
    }
    id
}
