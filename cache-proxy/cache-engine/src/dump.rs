//! The value format of Redis' `DUMP` and `RESTORE`, so that keys can be copied from and to a real server.
//!
//! Each type is written in its plain form, which every version reads. The packed forms of Redis 2.6 and later and of
//! Valkey are also read; streams and module values are not.
//!
//! Always true:
//! - no input causes a panic, and nothing is allocated for an untrusted count;
//! - a value is measured before it is built, so that its memory can be reserved.
//!
//! Start at [`encode`] and [`elements`].

mod checksum;
mod packed;

use crate::sorted_set::SortedSet;
use crate::value::{End, Hash, Kind, List, Set, Value};
use checksum::checksum;
use packed::{intset, listpack, unpacked, ziplist};
use resp::parse_float;
use std::borrow::Cow;

/// The version written after the value: that of Redis 7.0.
const VERSION: u16 = 10;
/// Version and checksum.
const END_BYTES: usize = 10;

const TEXT: u8 = 0;
const LIST: u8 = 1;
const SET: u8 = 2;
const SORTED_BY_TEXT: u8 = 3;
const HASH: u8 = 4;
const SORTED: u8 = 5;
const LIST_ZIPLIST: u8 = 10;
const SET_INTSET: u8 = 11;
const SORTED_ZIPLIST: u8 = 12;
const HASH_ZIPLIST: u8 = 13;
const LIST_OF_ZIPLISTS: u8 = 14;
const HASH_LISTPACK: u8 = 16;
const SORTED_LISTPACK: u8 = 17;
const LIST_OF_LISTPACKS: u8 = 18;
const SET_LISTPACK: u8 = 20;

/// A part of a value.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Element<'a> {
    /// A text, an element, a member; of a hash first a field, then its value.
    Text(&'a [u8]),
    /// The score of the member before it.
    Score(f64),
}

/// Encodes a value as `DUMP` returns it.
pub(crate) fn encode(value: &Value) -> Vec<u8> {
    let mut out = Vec::new();
    let mut begin = |kind: u8, count: usize| {
        out.push(kind);
        put_length(&mut out, count);
    };
    match value {
        Value::Text(text) => {
            out.push(TEXT);
            put(&mut out, text);
        }
        Value::List(list) => {
            begin(LIST, list.len());
            list.elements().iter().for_each(|element| put(&mut out, element));
        }
        Value::Set(set) => {
            begin(SET, set.len());
            set.keys().for_each(|member| put(&mut out, member));
        }
        Value::Hash(hash) => {
            begin(HASH, hash.len());
            hash.iter().for_each(|(field, value)| {
                put(&mut out, field);
                put(&mut out, value);
            });
        }
        Value::Sorted(set) => {
            begin(SORTED, set.len());
            set.iter().for_each(|(member, score)| {
                put(&mut out, member);
                out.extend_from_slice(&score.to_le_bytes());
            });
        }
    }
    out.extend_from_slice(&VERSION.to_le_bytes());
    let sum = checksum(&out);
    out.extend_from_slice(&sum.to_le_bytes());
    out
}

fn put(out: &mut Vec<u8>, bytes: &[u8]) {
    put_length(out, bytes.len());
    out.extend_from_slice(bytes);
}

/// A length in one byte, two, or five.
fn put_length(out: &mut Vec<u8>, length: usize) {
    match (u8::try_from(length), u16::try_from(length)) {
        (Ok(length), _) if length < 1 << 6 => out.push(length),
        (_, Ok(length)) if length < 1 << 14 => out.extend_from_slice(&(length | 0x4000).to_be_bytes()),
        _ => {
            out.push(0x80);
            out.extend_from_slice(&u32::try_from(length).unwrap_or(u32::MAX).to_be_bytes());
        }
    }
}

/// The payload without its trailer, if the trailer is valid.
pub(crate) fn checked(payload: &[u8]) -> Option<&[u8]> {
    let (value, _) = payload.split_at_checked(payload.len().checked_sub(END_BYTES)?)?;
    let (summed, sum) = payload.split_last_chunk::<8>()?;
    (checksum(summed) == u64::from_le_bytes(*sum)).then_some(value)
}

/// Yields the elements of a value one by one. `None` if it is damaged or of an unsupported type.
pub(crate) fn elements(value: &[u8], each: &mut dyn FnMut(Element<'_>)) -> Option<()> {
    let (kind, rest) = value.split_first()?;
    let mut reader = DumpReader { rest };
    match *kind {
        TEXT => each(Element::Text(&reader.text()?)),
        LIST | SET => {
            for _ in 0..reader.count()? {
                each(Element::Text(&reader.text()?));
            }
        }
        HASH => {
            for _ in 0..reader.count()? {
                each(Element::Text(&reader.text()?));
                each(Element::Text(&reader.text()?));
            }
        }
        SORTED | SORTED_BY_TEXT => {
            for _ in 0..reader.count()? {
                each(Element::Text(&reader.text()?));
                let score = if *kind == SORTED { reader.double()? } else { reader.written_double()? };
                each(Element::Score(Some(score).filter(|score| !score.is_nan())?));
            }
        }
        SET_INTSET => intset(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        SET_LISTPACK => listpack(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        LIST_ZIPLIST | HASH_ZIPLIST => ziplist(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        HASH_LISTPACK => listpack(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        SORTED_ZIPLIST | SORTED_LISTPACK => {
            let read = if *kind == SORTED_ZIPLIST { ziplist } else { listpack };
            let (mut is_score, mut is_right) = (false, true);
            read(&reader.text()?, &mut |text| {
                match parse_float(text).filter(|_| is_score) {
                    Some(score) => each(Element::Score(score)),
                    None if is_score => is_right = false,
                    None => each(Element::Text(text)),
                }
                is_score = !is_score;
            })?;
            (is_right && !is_score).then_some(())?;
        }
        LIST_OF_ZIPLISTS => {
            for _ in 0..reader.count()? {
                ziplist(&reader.text()?, &mut |text| each(Element::Text(text)))?;
            }
        }
        LIST_OF_LISTPACKS => {
            for _ in 0..reader.count()? {
                let is_plain = reader.count()? == 1;
                let node = reader.text()?;
                if is_plain {
                    each(Element::Text(&node));
                } else {
                    listpack(&node, &mut |text| each(Element::Text(text)))?;
                }
            }
        }
        _ => return None,
    }
    reader.rest.is_empty().then_some(())
}

/// Builds a value from a payload without its trailer.
pub(crate) fn decode(value: &[u8], seed: u64) -> Option<Value> {
    let texts = |each: &mut dyn FnMut(&[u8])| {
        elements(value, &mut |element| {
            if let Element::Text(text) = element {
                each(text);
            }
        })
    };
    match *value.first()? {
        TEXT => {
            let mut own = Vec::new();
            texts(&mut |text| own = text.to_vec())?;
            Some(own.wrap())
        }
        LIST | LIST_ZIPLIST | LIST_OF_ZIPLISTS | LIST_OF_LISTPACKS => {
            let mut list = List::default();
            texts(&mut |text| list.push(End::Right, text))?;
            (!list.is_gone()).then(|| list.wrap())
        }
        SET | SET_INTSET | SET_LISTPACK => {
            let mut set = Set::new(seed);
            texts(&mut |text| {
                set.insert(text, ());
            })?;
            (!set.is_gone()).then(|| set.wrap())
        }
        HASH | HASH_ZIPLIST | HASH_LISTPACK => {
            let (mut hash, mut field) = (Hash::new(seed), None::<Box<[u8]>>);
            texts(&mut |text| match field.take() {
                Some(field) => drop(hash.insert(&field, text.into())),
                None => field = Some(text.into()),
            })?;
            (field.is_none() && !hash.is_gone()).then(|| hash.wrap())
        }
        _ => {
            let (mut set, mut member) = (SortedSet::new(seed), None::<Box<[u8]>>);
            elements(value, &mut |element| match (element, member.take()) {
                (Element::Text(text), _) => member = Some(text.into()),
                (Element::Score(score), Some(member)) => {
                    set.insert(&member, score);
                }
                (Element::Score(_), None) => {}
            })?;
            (member.is_none() && !set.is_gone()).then(|| set.wrap())
        }
    }
}

/// The bytes of a value that are yet to be read.
struct DumpReader<'a> {
    rest: &'a [u8],
}

/// The prefix of a string or a count.
enum Length {
    Bytes(usize),
    /// An integer of this many bytes.
    Integer(usize),
    /// The text is packed.
    Packed,
}

impl<'a> DumpReader<'a> {
    fn take(&mut self, count: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.rest.split_at_checked(count)?;
        self.rest = rest;
        Some(taken)
    }

    fn chunk<const BYTES: usize>(&mut self) -> Option<[u8; BYTES]> {
        let (taken, rest) = self.rest.split_first_chunk::<BYTES>()?;
        self.rest = rest;
        Some(*taken)
    }

    fn length(&mut self) -> Option<Length> {
        let [first] = self.chunk()?;
        let length = match first >> 6 {
            0 => u64::from(first),
            1 => {
                let [second] = self.chunk()?;
                u64::from(u16::from_be_bytes([first & 0x3f, second]))
            }
            2 if first == 0x80 => u64::from(u32::from_be_bytes(self.chunk()?)),
            2 if first == 0x81 => u64::from_be_bytes(self.chunk()?),
            _ => {
                return match first {
                    0xc0 => Some(Length::Integer(1)),
                    0xc1 => Some(Length::Integer(2)),
                    0xc2 => Some(Length::Integer(4)),
                    0xc3 => Some(Length::Packed),
                    _ => None,
                };
            }
        };
        usize::try_from(length).ok().map(Length::Bytes)
    }

    fn count(&mut self) -> Option<usize> {
        match self.length()? {
            Length::Bytes(count) => Some(count),
            Length::Integer(_) | Length::Packed => None,
        }
    }

    fn text(&mut self) -> Option<Cow<'a, [u8]>> {
        match self.length()? {
            Length::Bytes(length) => self.take(length).map(Cow::Borrowed),
            Length::Integer(bytes) => {
                let number = packed::integer(self.take(bytes)?);
                Some(Cow::Owned(number.to_string().into_bytes()))
            }
            Length::Packed => {
                let (packed_bytes, bytes) = (self.count()?, self.count()?);
                unpacked(self.take(packed_bytes)?, bytes).map(Cow::Owned)
            }
        }
    }

    fn double(&mut self) -> Option<f64> {
        self.chunk().map(f64::from_le_bytes)
    }

    /// As versions before 4.0 wrote it.
    fn written_double(&mut self) -> Option<f64> {
        match self.chunk()? {
            [253] => None,
            [254] => Some(f64::INFINITY),
            [255] => Some(f64::NEG_INFINITY),
            [length] => parse_float(self.take(usize::from(length))?),
        }
    }
}

/// For libFuzzer and the ordinary tests: no input causes a panic, and a decoded value can be encoded and decoded again.
#[doc(hidden)]
pub fn fuzz(input: &[u8]) {
    let Some(value) = decode(input, 7) else { return };
    let written = encode(&value);
    let body = checked(&written).expect("its own checksum is right");
    let again = decode(body, 7).expect("what was written is read");
    assert_eq!(encode(&again).len(), written.len());
}

#[cfg(test)]
mod tests;
