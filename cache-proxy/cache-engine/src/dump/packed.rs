//! Redis' packed encodings of small collections (listpacks, ziplists, intsets), and its compression of long strings.
//!
//! Each reader yields the elements one by one, numbers as strings, and returns `None` if the bytes are damaged.

use crate::limits::UNPACKED_BYTES_MAX;
use std::borrow::Cow;

type Each<'e> = &'e mut dyn FnMut(&[u8]);

/// A signed little-endian integer of at most eight bytes.
pub(super) fn integer(bytes: &[u8]) -> i64 {
    let is_negative = bytes.last().is_some_and(|last| last & 0x80 != 0);
    let mut all = [if is_negative { 0xff } else { 0 }; 8];
    for (to, from) in all.iter_mut().zip(bytes) {
        *to = *from;
    }
    i64::from_le_bytes(all)
}

fn give(number: i64, each: Each<'_>) {
    each(number.to_string().as_bytes());
}

pub(super) fn intset(bytes: &[u8], each: Each<'_>) -> Option<()> {
    let (width, rest) = bytes.split_first_chunk::<4>()?;
    let (count, numbers) = rest.split_first_chunk::<4>()?;
    let width = usize::try_from(u32::from_le_bytes(*width)).ok().filter(|width| matches!(width, 2 | 4 | 8))?;
    let count = usize::try_from(u32::from_le_bytes(*count)).ok()?;
    (numbers.len() == count.checked_mul(width)?).then_some(())?;
    for number in numbers.chunks_exact(width) {
        give(integer(number), each);
    }
    Some(())
}

/// An element of a packed list: a string, given by its length and offset, or a number.
enum PackedElement {
    Text { head: usize, bytes: usize },
    Number { bytes: usize, value: i64 },
}

impl PackedElement {
    /// A number in the bytes behind the first.
    fn number(entry: &[u8], bytes: usize) -> Option<PackedElement> {
        Some(PackedElement::Number { bytes: bytes + 1, value: integer(entry.get(1..=bytes)?) })
    }

    /// The element at the beginning of `entry`, and how many bytes it takes there.
    fn read(self, entry: &[u8]) -> Option<(Cow<'_, [u8]>, usize)> {
        match self {
            PackedElement::Text { head, bytes } => {
                let end = head.checked_add(bytes)?;
                Some((entry.get(head..end)?.into(), end))
            }
            PackedElement::Number { bytes, value } => Some((value.to_string().into_bytes().into(), bytes)),
        }
    }
}

pub(super) fn listpack(bytes: &[u8], each: Each<'_>) -> Option<()> {
    let mut elements = Listpack::open(bytes)?;
    while let Some(element) = elements.next()? {
        each(&element);
    }
    Some(())
}

/// The total length and the number of elements.
const LISTPACK_HEAD_BYTES: usize = 6;

/// The elements of a listpack that are yet to be read.
#[derive(Debug, Clone, Copy)]
pub(super) struct Listpack<'a>(&'a [u8]);

impl<'a> Listpack<'a> {
    pub(super) fn open(bytes: &'a [u8]) -> Option<Listpack<'a>> {
        let (total, _) = bytes.split_first_chunk::<4>()?;
        (usize::try_from(u32::from_le_bytes(*total)).ok()? == bytes.len()).then_some(())?;
        bytes.get(LISTPACK_HEAD_BYTES..).map(Listpack)
    }

    /// The next element; `Some(None)` at the end.
    pub(super) fn next(&mut self) -> Option<Option<Cow<'a, [u8]>>> {
        let rest = self.0;
        let first = *rest.first()?;
        let packed = match first {
            0xff => return (rest.len() == 1).then_some(None),
            0..=0x7f => PackedElement::Number { bytes: 1, value: i64::from(first) },
            0x80..=0xbf => PackedElement::Text { head: 1, bytes: usize::from(first & 0x3f) },
            0xc0..=0xdf => {
                let value = i64::from(u16::from_be_bytes([first & 0x1f, *rest.get(1)?]));
                PackedElement::Number { bytes: 2, value: if value < 1 << 12 { value } else { value - (1 << 13) } }
            }
            0xe0..=0xef => {
                PackedElement::Text { head: 2, bytes: usize::from(u16::from_be_bytes([first & 0x0f, *rest.get(1)?])) }
            }
            0xf0 => {
                let length = rest.get(1..)?.first_chunk::<4>()?;
                PackedElement::Text { head: 5, bytes: usize::try_from(u32::from_le_bytes(*length)).ok()? }
            }
            0xf1 => PackedElement::number(rest, 2)?,
            0xf2 => PackedElement::number(rest, 3)?,
            0xf3 => PackedElement::number(rest, 4)?,
            0xf4 => PackedElement::number(rest, 8)?,
            0xf5..=0xfe => return None,
        };
        let (element, length) = packed.read(rest)?;
        self.0 = rest.get(length.checked_add(trailer_bytes(length))?..)?;
        Some(Some(element))
    }
}

/// Each element of a listpack is followed by its length in this many bytes, for reading backwards.
fn trailer_bytes(length: usize) -> usize {
    match length {
        0..=127 => 1,
        128..=16_382 => 2,
        16_383..=2_097_150 => 3,
        2_097_151..=268_435_454 => 4,
        _ => 5,
    }
}

#[derive(Debug, Default)]
pub(super) struct ListpackWriter {
    elements: Vec<u8>,
    count: usize,
}

impl ListpackWriter {
    pub(super) fn count(&mut self, count: usize) {
        self.number(i64::try_from(count).unwrap_or(i64::MAX));
    }

    pub(super) fn number(&mut self, number: i64) {
        match (u8::try_from(number), i16::try_from(number)) {
            (Ok(number @ ..0x80), _) => self.push(&[number], &[]),
            (_, Ok(number)) => self.push(&[0xf1], &number.to_le_bytes()),
            _ => self.push(&[0xf4], &number.to_le_bytes()),
        }
    }

    pub(super) fn text(&mut self, text: &[u8]) {
        let [low, second, third, high] = u32::try_from(text.len()).unwrap_or(u32::MAX).to_le_bytes();
        match text.len() {
            ..64 => self.push(&[0x80 | low], text),
            64..4096 => self.push(&[0xe0 | second, low], text),
            _ => self.push(&[0xf0, low, second, third, high], text),
        }
    }

    fn push(&mut self, head: &[u8], body: &[u8]) {
        self.elements.extend_from_slice(head);
        self.elements.extend_from_slice(body);
        let length = head.len() + body.len();
        let bytes = trailer_bytes(length);
        // Seven bits a byte, highest first; all bytes but the first have the top bit set.
        for index in 0..bytes {
            let byte = (length >> (7 * (bytes - 1 - index))).to_le_bytes()[0] & 0x7f;
            self.elements.push(if index > 0 { byte | 0x80 } else { byte });
        }
        self.count += 1;
    }

    pub(super) fn finish(self) -> Vec<u8> {
        let total = u32::try_from(LISTPACK_HEAD_BYTES + self.elements.len() + 1).unwrap_or(u32::MAX);
        // The highest count means that it is unknown.
        let count = u16::try_from(self.count).unwrap_or(u16::MAX);
        [&total.to_le_bytes()[..], &count.to_le_bytes(), &self.elements, &[0xff]].concat()
    }
}

pub(super) fn ziplist(bytes: &[u8], each: Each<'_>) -> Option<()> {
    let (total, _) = bytes.split_first_chunk::<4>()?;
    (usize::try_from(u32::from_le_bytes(*total)).ok()? == bytes.len()).then_some(())?;
    let mut rest = bytes.get(10..)?;
    loop {
        // Each element is preceded by the length of the previous one.
        rest = match rest.first()? {
            0xff => return (rest.len() == 1).then_some(()),
            0xfe => rest.get(5..)?,
            _ => rest.get(1..)?,
        };
        let first = *rest.first()?;
        let packed = match first {
            0..=0x3f => PackedElement::Text { head: 1, bytes: usize::from(first) },
            0x40..=0x7f => {
                PackedElement::Text { head: 2, bytes: usize::from(u16::from_be_bytes([first & 0x3f, *rest.get(1)?])) }
            }
            0x80 => {
                let length = rest.get(1..)?.first_chunk::<4>()?;
                PackedElement::Text { head: 5, bytes: usize::try_from(u32::from_be_bytes(*length)).ok()? }
            }
            0xc0 => PackedElement::number(rest, 2)?,
            0xd0 => PackedElement::number(rest, 4)?,
            0xe0 => PackedElement::number(rest, 8)?,
            0xf0 => PackedElement::number(rest, 3)?,
            0xfe => PackedElement::number(rest, 1)?,
            0xf1..=0xfd => PackedElement::Number { bytes: 1, value: i64::from(first & 0x0f) - 1 },
            _ => return None,
        };
        let (element, length) = packed.read(rest)?;
        each(&element);
        rest = rest.get(length..)?;
    }
}

/// Unpacks a text that was packed by LZF into this many bytes.
pub(super) fn unpacked(mut packed: &[u8], bytes: usize) -> Option<Vec<u8>> {
    // Three bytes expand to at most 264, so a greater length is false.
    (bytes <= UNPACKED_BYTES_MAX && bytes <= packed.len().saturating_mul(264)).then_some(())?;
    let mut out = Vec::with_capacity(bytes);
    while let Some((first, rest)) = packed.split_first() {
        let first = usize::from(*first);
        let mut rest = rest;
        if first < 32 {
            let (element, behind) = rest.split_at_checked(first + 1)?;
            out.extend_from_slice(element);
            packed = behind;
            continue;
        }
        // A back reference: it repeats earlier output, and may overlap the bytes that it writes.
        let length = 2 + if first >> 5 == 7 { 7 + take_operand(&mut rest)? } else { first >> 5 };
        let back = ((first & 0x1f) << 8) + take_operand(&mut rest)? + 1;
        let begin = out.len().checked_sub(back)?;
        (out.len() + length <= bytes).then_some(())?;
        for index in begin..begin + length {
            out.push(*out.get(index)?);
        }
        packed = rest;
    }
    (out.len() == bytes).then_some(out)
}

/// Consumes one byte of a back reference.
fn take_operand(rest: &mut &[u8]) -> Option<usize> {
    let (next, behind) = rest.split_first()?;
    *rest = behind;
    Some(usize::from(*next))
}
