//! Checks that a decoder stays within its reservation, on inputs that are enlarged as an attacker would enlarge them.
//!
//! A fuzzer's inputs are a few kilobytes long, too short to tell a copy for each element from a fixed buffer. So each is first
//! enlarged: one to three of its elements are repeated or stretched, and the factors multiply.
//!
//! The program needs [`CountingAllocator`](crate::allocation::Counting) as its allocator.
//!
//! Start at [`check`].

use crate::allocation::overdraft_bytes;
use crate::fuzz_corpus::Xorshift;

/// What a decoder may hold without a reservation. It does not depend on the input, and exists once for each thread.
pub const UNRESERVED_BYTES_MAX: u64 = 128 * 1024;

/// The usual length of an enlarged input, at which a copy that is not reserved shows clearly.
pub const ENLARGED_BYTES: usize = 400_000;

/// What a text is stretched with: bytes that grow when they are replaced, escaped, unescaped or parsed.
const FILLERS: [&[u8]; 12] = [
    b"k",
    b"\xff",
    b"\x01",
    b"7",
    b"\\n",
    b"\\\"",
    b"\\\\",
    b"#012#011",
    b"a=\\\"b\\\",",
    b"\\\"\\\":1,",
    b"[",
    b"\n\tat a.B(B.java:1)",
];

/// Decodes a body, and announces each change of its reservation in bytes.
pub type Decode<'d> = &'d dyn Fn(&[u8], &mut dyn FnMut(u64));

/// Enlarges a body to about `bytes` in the way that `seed` chooses, and decodes it.
///
/// # Panics
/// When the decoder holds more than it has reserved.
#[track_caller]
pub fn check(name: &str, decode: Decode<'_>, body: &[u8], seed: u64, bytes: usize) {
    let enlarged = enlarge(body, seed, bytes);
    let overdraft = overdraft_bytes(|reserve| decode(&enlarged, reserve));
    assert!(
        overdraft <= UNRESERVED_BYTES_MAX,
        "{name} held {overdraft} bytes more than it had reserved, with seed {seed} and {} bytes: b\"{}\"…",
        enlarged.len(),
        enlarged[..enlarged.len().min(600)].escape_ascii()
    );
}

/// Like [`check`], for the input of a fuzzer: one byte that chooses the decoder, two bytes of seed, and the body.
#[track_caller]
pub fn check_input(decoders: &[Decode<'_>], input: &[u8]) {
    let [choice, low, high, body @ ..] = input else { return };
    let index = usize::from(*choice) % decoders.len();
    let seed = u64::from(u16::from_le_bytes([*low, *high]));
    check(&format!("decoder {index}"), decoders[index], body, seed, ENLARGED_BYTES);
}

fn enlarge(body: &[u8], seed: u64, bytes: usize) -> Vec<u8> {
    let mut rng = Xorshift(seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1);
    let mut body = body.to_vec();
    // The earlier rounds make an element large, and the last may repeat it.
    for rounds_left in (0..=rng.index(3)).rev() {
        let added_bytes = if rounds_left == 0 { bytes } else { *rng.pick(&[100, 2_500, 20_000]) };
        body = match fields(&body) {
            Some(_) => enlarge_message(&body, added_bytes, &mut rng),
            None => enlarge_text(&body, added_bytes, &mut rng),
        };
    }
    body
}

fn repeated(piece: &[u8], bytes: usize) -> Vec<u8> {
    piece.repeat(bytes.div_ceil(piece.len().max(1)))
}

/// Repeats an element of JSON or a line, or stretches a text.
fn enlarge_text(text: &[u8], added_bytes: usize, rng: &mut Xorshift) -> Vec<u8> {
    let openers = *rng.pick(&[&b"[{,"[..], b"[{,", b"\"", b"\" :", b"\n"]);
    let after_openers = (0..text.len()).filter(|index| openers.contains(&text[*index])).map(|index| index + 1);
    let starts: Vec<usize> = after_openers.chain([0]).collect();
    let (before, rest) = text.split_at(*rng.pick(&starts));
    let piece = match openers {
        b"[{," => [&rest[..element_length(rest)], b","].concat(),
        b"\n" => rest.split_inclusive(|byte| *byte == b'\n').take(1 + rng.index(2)).flatten().copied().collect(),
        _ => rng.pick(&FILLERS).to_vec(),
    };
    [before, &numbered(&piece, added_bytes, rng), rest].concat()
}

/// Repeats a piece. Half of the time each copy gets a number of its own, so that no dictionary can share them.
fn numbered(piece: &[u8], bytes: usize, rng: &mut Xorshift) -> Vec<u8> {
    let letters: Vec<usize> = (0..piece.len()).filter(|index| piece[*index].is_ascii_lowercase()).collect();
    if letters.is_empty() || piece.len() < 4 || rng.below(2) == 0 {
        return repeated(piece, bytes);
    }
    let (before, after) = piece.split_at(*rng.pick(&letters) + 1);
    let copies = 0..bytes.div_ceil(piece.len() + 4);
    copies.flat_map(|number| [before, number.to_string().as_bytes(), after].concat()).collect()
}

/// The length up to the comma or bracket that ends the first element.
fn element_length(text: &[u8]) -> usize {
    let mut depth = 0;
    for (index, byte) in text.iter().enumerate() {
        match byte {
            b'[' | b'{' => depth += 1,
            b']' | b'}' | b',' if depth == 0 => return index,
            b']' | b'}' => depth -= 1,
            _ => {}
        }
    }
    text.len()
}

/// A field of protobuf.
struct Field<'m> {
    /// Its number and type, as they are written.
    key: &'m [u8],
    whole: &'m [u8],
    /// Its value, if it has a length.
    inner: Option<&'m [u8]>,
}

/// Repeats, empties or stretches one field at any depth, and corrects the lengths around it.
fn enlarge_message(message: &[u8], added_bytes: usize, rng: &mut Xorshift) -> Vec<u8> {
    let Some(fields) = fields(message) else { return enlarge_text(message, added_bytes, rng) };
    let chosen = rng.index(fields.len());
    let Field { key, whole, inner } = fields[chosen];
    let replacement = match (inner, rng.below(10)) {
        (None, _) | (Some(_), 0) => repeated(whole, added_bytes),
        (Some(_), 1) => [whole, &repeated(&delimited(key, &[]), added_bytes)].concat(),
        (Some(inner), _) => delimited(key, &enlarge_message(inner, added_bytes, rng)),
    };
    let mut pieces: Vec<&[u8]> = fields.iter().map(|field| field.whole).collect();
    pieces[chosen] = &replacement;
    pieces.concat()
}

/// `None` for bytes that are no message with fields.
fn fields(message: &[u8]) -> Option<Vec<Field<'_>>> {
    let mut fields = Vec::new();
    let mut rest = message;
    while !rest.is_empty() {
        let (key, after_key) = varint(rest)?;
        let (inner, after) = match key & 7 {
            0 => (None, varint(after_key)?.1),
            1 => (None, after_key.get(8..)?),
            5 => (None, after_key.get(4..)?),
            2 => {
                let (length, value) = varint(after_key)?;
                let (inner, after) = value.split_at_checked(usize::try_from(length).ok()?)?;
                (Some(inner), after)
            }
            _ => return None,
        };
        fields.push(Field {
            key: &rest[..rest.len() - after_key.len()],
            whole: &rest[..rest.len() - after.len()],
            inner,
        });
        rest = after;
    }
    (!fields.is_empty()).then_some(fields)
}

fn varint(bytes: &[u8]) -> Option<(u64, &[u8])> {
    let (digits, rest) = bytes.split_at(bytes.iter().take(10).position(|byte| *byte < 0x80)? + 1);
    Some((digits.iter().rev().fold(0, |value, byte| value << 7 | u64::from(byte & 0x7f)), rest))
}

fn delimited(key: &[u8], value: &[u8]) -> Vec<u8> {
    let mut field = key.to_vec();
    let mut length = value.len();
    while length >= 0x80 {
        field.push(length.to_le_bytes()[0] | 0x80);
        length >>= 7;
    }
    field.push(length.to_le_bytes()[0]);
    field.extend_from_slice(value);
    field
}
