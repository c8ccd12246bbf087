use super::*;

#[test]
fn keys_lie_in_the_slots_that_clusters_put_them_in() {
    assert_eq!(crc(b"123456789"), 0x31c3);
    assert_eq!(key_slot(b"foo"), 12182);
    assert_eq!(key_slot(b"{user}:7"), key_slot(b"user"));
    assert_eq!(key_slot(b"a{user}{b}"), key_slot(b"user"));
    assert_ne!(key_slot(b"{}a"), key_slot(b"a"), "empty braces count for nothing");
    assert_eq!(key_slot(b"a{b"), crc(b"a{b") % SLOTS);
}
