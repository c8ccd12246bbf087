//! OTLP's protobuf, laid by hand, so that the product is not measured with its own encoder.

pub(crate) fn attribute(key: &str, value: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(key.len() + value.len() + 4);
    put_text(&mut out, 1, key);
    put_message(&mut out, 2, value);
    out
}

pub(crate) fn text(value: &str) -> Vec<u8> {
    let mut out = Vec::with_capacity(value.len() + 4);
    put_text(&mut out, 1, value);
    out
}

pub(crate) fn int(value: u64) -> Vec<u8> {
    let mut out = Vec::new();
    put_number(&mut out, 3, value);
    out
}

pub(crate) fn double(value: f64) -> Vec<u8> {
    let mut out = Vec::new();
    put_varint(&mut out, 4 << 3 | 1);
    out.extend_from_slice(&value.to_le_bytes());
    out
}

pub(crate) fn put_text(out: &mut Vec<u8>, field: u64, value: &str) {
    put_bytes(out, field, value.as_bytes());
}

pub(crate) fn put_message(out: &mut Vec<u8>, field: u64, message: &[u8]) {
    put_bytes(out, field, message);
}

pub(crate) fn put_bytes(out: &mut Vec<u8>, field: u64, bytes: &[u8]) {
    put_varint(out, field << 3 | 2);
    put_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// Appends a `KeyValue` with a string, without allocating.
pub(crate) fn put_text_attribute(out: &mut Vec<u8>, field: u64, key: &str, value: &str) {
    put_nested(out, field, |out| {
        put_text(out, 1, key);
        put_nested(out, 2, |out| put_text(out, 1, value));
    });
}

/// Appends a `KeyValue` with an integer, without allocating.
pub(crate) fn put_int_attribute(out: &mut Vec<u8>, field: u64, key: &str, value: u64) {
    put_nested(out, field, |out| {
        put_text(out, 1, key);
        put_nested(out, 2, |out| put_number(out, 3, value));
    });
}

/// Appends the message that `write` appends, and then moves its length in front of it.
pub(crate) fn put_nested(out: &mut Vec<u8>, field: u64, write: impl FnOnce(&mut Vec<u8>)) {
    put_varint(out, field << 3 | 2);
    let start = out.len();
    write(out);
    let end = out.len();
    put_varint(out, (end - start) as u64);
    let length_bytes = out.len() - end;
    out[start..].rotate_right(length_bytes);
}

pub(crate) fn put_number(out: &mut Vec<u8>, field: u64, value: u64) {
    put_varint(out, field << 3);
    put_varint(out, value);
}

pub(crate) fn put_fixed64(out: &mut Vec<u8>, field: u64, value: u64) {
    put_varint(out, field << 3 | 1);
    out.extend_from_slice(&value.to_le_bytes());
}

fn put_varint(out: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        out.push(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    out.push(value.to_le_bytes()[0]);
}
