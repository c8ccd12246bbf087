//! The value format of Redis' `DUMP` and `RESTORE`, so that keys can be copied from and to a real server.
//!
//! Each type is written in its plain form, which every version reads. The packed forms of Redis 2.6 and later and of
//! Valkey are also read; module values are not. A hash with expiry times is written for Redis 7.4 and later.
//!
//! Always true:
//! - no input causes a panic, and nothing is allocated for an untrusted count;
//! - a value is measured before it is built, so that its memory can be reserved.
//!
//! Start at [`encode`] and [`decode`].

mod checksum;
mod packed;
mod streams;

use crate::limits::{ARGUMENT_FRAME_BYTES, FIELD_TIME_MS_MAX, NEVER};
use crate::sorted_set::SortedSet;
use crate::stream::Stream;
use crate::value::{End, Hash, Kind, List, Set, Value};
use checksum::checksum;
use packed::{Listpack, intset, listpack, unpacked, ziplist};
use resp::parse_float;
use std::borrow::Cow;
use streams::StreamReader;

/// The version written after the value: that of Redis 7.0.
const VERSION: u16 = 10;
/// The same for a hash with expiry times: that of Redis 7.4.
const VERSION_WITH_TIMES: u16 = 12;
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
const VALKEY_HASH_WITH_TIMES: u8 = 22;
const HASH_WITH_TIMES: u8 = 24;
const HASH_LISTPACK_WITH_TIMES: u8 = 25;

/// A part of a value.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Element<'a> {
    /// A text, an element, a member; of a hash first a field, then its value.
    Text(&'a [u8]),
    /// The score of the member before it.
    Score(f64),
    /// The expiry time of the field before it.
    Time(u64),
}

/// Encodes a value as `DUMP` returns it.
pub(crate) fn encode(value: &Value) -> Vec<u8> {
    let mut out = Vec::new();
    match value {
        Value::Text(text) => {
            out.push(TEXT);
            put(&mut out, text);
        }
        Value::List(list) => {
            put_collection_header(&mut out, LIST, list.len());
            for element in list.elements() {
                put(&mut out, element);
            }
        }
        Value::Set(set) => {
            put_collection_header(&mut out, SET, set.len());
            for member in set.keys() {
                put(&mut out, member);
            }
        }
        Value::Stream(stream) => {
            out.push(streams::WITH_COUNTERS);
            streams::write(&mut out, stream);
        }
        Value::Hash(hash) if hash.first_time() != NEVER => {
            out.push(HASH_WITH_TIMES);
            out.extend_from_slice(&hash.first_time().to_le_bytes());
            put_length(&mut out, hash.len());
            for (field, value) in hash.iter() {
                let time = hash.time(field);
                put_number(&mut out, if time == NEVER { 0 } else { time - hash.first_time() + 1 });
                put(&mut out, field);
                put(&mut out, value);
            }
        }
        Value::Hash(hash) => {
            put_collection_header(&mut out, HASH, hash.len());
            for (field, value) in hash.iter() {
                put(&mut out, field);
                put(&mut out, value);
            }
        }
        Value::Sorted(set) => {
            put_collection_header(&mut out, SORTED, set.len());
            for (member, score) in set.iter() {
                put(&mut out, member);
                out.extend_from_slice(&score.to_le_bytes());
            }
        }
    }
    let version = if out.first() == Some(&HASH_WITH_TIMES) { VERSION_WITH_TIMES } else { VERSION };
    out.extend_from_slice(&version.to_le_bytes());
    let sum = checksum(&out);
    out.extend_from_slice(&sum.to_le_bytes());
    out
}

/// Writes the type and length that begin a collection.
fn put_collection_header(out: &mut Vec<u8>, kind: u8, count: usize) {
    out.push(kind);
    put_length(out, count);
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

/// Like [`put_length`], with nine bytes for what does not fit into five.
fn put_number(out: &mut Vec<u8>, number: u64) {
    match u32::try_from(number) {
        Ok(small) => put_length(out, small as usize),
        Err(_) => {
            out.push(0x81);
            out.extend_from_slice(&number.to_be_bytes());
        }
    }
}

/// The payload without its trailer, if the trailer is valid.
pub(crate) fn checked(payload: &[u8]) -> Option<&[u8]> {
    let (value, _) = payload.split_at_checked(payload.len().checked_sub(END_BYTES)?)?;
    let (summed, sum) = payload.split_last_chunk::<8>()?;
    (checksum(summed) == u64::from_le_bytes(*sum)).then_some(value)
}

/// The most memory that a value takes, which may be more than its payload. `None` if it is damaged or of an unsupported
/// type.
pub(crate) fn measure(value: &[u8]) -> Option<usize> {
    if streams::KINDS.contains(value.first()?) {
        return read_stream(value, None);
    }
    let mut bytes = 0usize;
    elements(value, &mut |element| {
        let text_bytes = if let Element::Text(text) = element { text.len() } else { 0 };
        bytes = bytes.saturating_add(text_bytes + ARGUMENT_FRAME_BYTES);
    })?;
    Some(bytes)
}

fn read_stream(value: &[u8], stream: Option<&mut Stream>) -> Option<usize> {
    let (kind, rest) = value.split_first()?;
    let mut reader = DumpReader { rest };
    let size = StreamReader::read(&mut reader, *kind, stream)?;
    reader.rest.is_empty().then_some(size)
}

/// Yields the fields of a hash with expiry times, each followed by its value and its time.
fn timed_fields(kind: u8, reader: &mut DumpReader<'_>, each: &mut dyn FnMut(Element<'_>)) -> Option<()> {
    if kind == VALKEY_HASH_WITH_TIMES {
        for _ in 0..reader.count()? {
            emit_field(each, &reader.text()?, &reader.text()?, u64::try_from(i64::from_le_bytes(reader.chunk()?)).ok());
        }
        return Some(());
    }
    let earliest = u64::from_le_bytes(reader.chunk()?);
    if kind == HASH_WITH_TIMES {
        for _ in 0..reader.count()? {
            let time = reader.number()?.checked_sub(1).map(|later| earliest.saturating_add(later));
            emit_field(each, &reader.text()?, &reader.text()?, time);
        }
        return Some(());
    }
    let packed = reader.text()?;
    let mut packed = Listpack::open(&packed)?;
    while let Some(field) = packed.next()? {
        emit_field(
            each,
            &field,
            &packed.next()??,
            Some(resp::parse_unsigned(&packed.next()??)?).filter(|time| *time > 0),
        );
    }
    Some(())
}

/// Passes a hash field, its value and any expiry time to `each`.
fn emit_field(each: &mut dyn FnMut(Element<'_>), field: &[u8], value: &[u8], time: Option<u64>) {
    each(Element::Text(field));
    each(Element::Text(value));
    if let Some(time) = time {
        each(Element::Time(time.min(FIELD_TIME_MS_MAX)));
    }
}

/// Yields the elements of a value one by one. `None` if it is damaged or of an unsupported type.
fn elements(value: &[u8], each: &mut dyn FnMut(Element<'_>)) -> Option<()> {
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
        VALKEY_HASH_WITH_TIMES | HASH_WITH_TIMES | HASH_LISTPACK_WITH_TIMES => timed_fields(*kind, &mut reader, each)?,
        SET_INTSET => intset(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        SET_LISTPACK => listpack(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        LIST_ZIPLIST | HASH_ZIPLIST => ziplist(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        HASH_LISTPACK => listpack(&reader.text()?, &mut |text| each(Element::Text(text)))?,
        SORTED_ZIPLIST | SORTED_LISTPACK => {
            let read = if *kind == SORTED_ZIPLIST { ziplist } else { listpack };
            let mut is_score = false;
            let mut is_right = true;
            read(&reader.text()?, &mut |text| {
                let score = if is_score { parse_float(text) } else { None };
                match score {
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
    match *value.first()? {
        TEXT => {
            let mut elements = Vec::new();
            for_each_text(value, &mut |text| elements = text.to_vec())?;
            Some(elements.wrap())
        }
        LIST | LIST_ZIPLIST | LIST_OF_ZIPLISTS | LIST_OF_LISTPACKS => {
            let mut list = List::default();
            for_each_text(value, &mut |text| list.push(End::Right, text))?;
            (!list.is_gone()).then(|| list.wrap())
        }
        SET | SET_INTSET | SET_LISTPACK => {
            let mut set = Set::new(seed);
            for_each_text(value, &mut |text| {
                set.insert(text, ());
            })?;
            (!set.is_gone()).then(|| set.wrap())
        }
        HASH | HASH_ZIPLIST | HASH_LISTPACK | VALKEY_HASH_WITH_TIMES | HASH_WITH_TIMES | HASH_LISTPACK_WITH_TIMES => {
            let mut hash = Hash::new(seed);
            let mut field = Vec::new();
            let mut lacks_value = false;
            elements(value, &mut |element| match element {
                Element::Text(text) if lacks_value => {
                    hash.insert(&field, text.into());
                    lacks_value = false;
                }
                Element::Text(text) => {
                    field = text.to_vec();
                    lacks_value = true;
                }
                Element::Time(time) => hash.set_time(&field, time),
                Element::Score(_) => {}
            })?;
            (!lacks_value && !hash.is_gone()).then(|| hash.wrap())
        }
        kind if streams::KINDS.contains(&kind) => {
            let mut stream = Stream::default();
            read_stream(value, Some(&mut stream)).map(|_| stream.wrap())
        }
        _ => {
            let mut set = SortedSet::new(seed);
            let mut member = None::<Box<[u8]>>;
            elements(value, &mut |element| match (element, member.take()) {
                (Element::Text(text), _) => member = Some(text.into()),
                (Element::Score(score), Some(member)) => {
                    set.insert(&member, score);
                }
                (Element::Score(_), None) | (Element::Time(_), _) => {}
            })?;
            (member.is_none() && !set.is_gone()).then(|| set.wrap())
        }
    }
}

/// Like `elements`, without scores and times.
fn for_each_text(value: &[u8], each: &mut dyn FnMut(&[u8])) -> Option<()> {
    elements(value, &mut |element| {
        if let Element::Text(text) = element {
            each(text);
        }
    })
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

    /// A length that is no size, such as half of an ID.
    fn number(&mut self) -> Option<u64> {
        self.count().map(|number| number as u64)
    }

    fn text(&mut self) -> Option<Cow<'a, [u8]>> {
        match self.length()? {
            Length::Bytes(length) => self.take(length).map(Cow::Borrowed),
            Length::Integer(bytes) => {
                let number = packed::integer(self.take(bytes)?);
                Some(Cow::Owned(number.to_string().into_bytes()))
            }
            Length::Packed => {
                let packed_bytes = self.count()?;
                let bytes = self.count()?;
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
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz(input: &[u8]) {
    let Some(value) = decode(input, 7) else { return };
    let written = encode(&value);
    let body = checked(&written).expect("its own checksum is right");
    let again = decode(body, 7).expect("what was written is read");
    assert_eq!(encode(&again).len(), written.len());
}

#[cfg(test)]
mod tests;
