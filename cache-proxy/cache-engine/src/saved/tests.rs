use super::*;

#[test]
fn damaged_bytes_are_no_value() {
    let whole = encode(&Value::Text(b"kim".to_vec()), 77);
    assert!(decode(&whole, 1).is_some());
    for length in 0..whole.len() {
        assert!(decode(&whole[..length], 1).is_none(), "cut at {length}");
    }
    for index in 0..whole.len() {
        let mut bytes = whole.clone();
        bytes[index] ^= 0x81;
        fuzz(&bytes);
    }
}
