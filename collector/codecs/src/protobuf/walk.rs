//! Walks the fields of one protobuf message.

use super::varint::split_varint;
use crate::limits::{GROUP_DEPTH_MAX, VALUE_DEPTH_MAX};

/// How bytes break the rules of the protobuf encoding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Malformation {
    /// A number or value is cut off.
    #[error("a value is truncated")]
    Truncated,
    /// A length points past the end of the message that holds it.
    #[error("a length of {length} bytes exceeds the remaining {left}")]
    LyingLength {
        /// The length as written.
        length: u64,
        /// Bytes left in its message.
        left: usize,
    },
    /// A number has more than 64 bits.
    #[error("a varint is longer than 64 bits")]
    VarintTooLong,
    /// A field key is 0 or beyond 32 bits.
    #[error("invalid field key {0}")]
    BadKey(u64),
    /// Wire types 6 and 7 do not exist.
    #[error("field {field} has invalid wire type {wire_type}")]
    UnknownWireType {
        /// Field number.
        field: u32,
        /// Wire type.
        wire_type: u8,
    },
    /// A known field is encoded as another type.
    #[error("field {field} has the wrong wire type")]
    WrongWireType {
        /// Field number.
        field: u32,
    },
    /// A group ends that did not begin, or is not ended.
    #[error("groups are not balanced")]
    UnbalancedGroup,
    /// Values are nested beyond the limit.
    #[error("values are nested deeper than {VALUE_DEPTH_MAX} levels")]
    ValuesTooDeep,
    /// Groups are nested beyond the limit.
    #[error("groups are nested deeper than {GROUP_DEPTH_MAX} levels")]
    GroupsTooDeep,
}

/// One field as it was written.
#[derive(Debug, Clone, Copy)]
pub struct Field<'a> {
    /// Its number in the message's definition.
    pub number: u32,
    value: Raw<'a>,
}

#[derive(Debug, Clone, Copy)]
enum Raw<'a> {
    Varint(u64),
    Fixed64(u64),
    Bytes(&'a [u8]),
    Group,
    Fixed32(u32),
}

/// The fields of a message, in the order written. Groups are skipped as one field.
#[derive(Debug, Clone, Copy)]
pub struct Fields<'a> {
    rest: &'a [u8],
}

const WIRE_VARINT: u8 = 0;
const WIRE_FIXED64: u8 = 1;
const WIRE_BYTES: u8 = 2;
const WIRE_GROUP_START: u8 = 3;
const WIRE_GROUP_END: u8 = 4;
const WIRE_FIXED32: u8 = 5;

impl<'a> Fields<'a> {
    /// Starts at the first field of a message.
    #[inline]
    pub fn new(message: &'a [u8]) -> Fields<'a> {
        Fields { rest: message }
    }

    /// Bytes of the message that are not walked yet.
    #[inline]
    pub fn left(&self) -> usize {
        self.rest.len()
    }

    /// The next field; `None` at the end of the message.
    ///
    /// The common forms are read inline: a call and its large result cost more than reading such a field.
    #[inline(always)]
    #[allow(clippy::should_implement_trait, reason = "callers pass errors on with `?`, which an iterator would hinder")]
    pub fn next(&mut self) -> Result<Option<Field<'a>>, Malformation> {
        if self.rest.is_empty() {
            return Ok(None);
        }
        let (field, rest) = match common_field(self.rest) {
            Some(found) => found,
            None => {
                let mut fields = *self;
                (fields.any_field()?, fields.rest)
            }
        };
        self.rest = rest;
        Ok(Some(field))
    }

    #[inline(never)]
    fn any_field(&mut self) -> Result<Field<'a>, Malformation> {
        let (number, wire_type) = self.key()?;
        let value = match wire_type {
            WIRE_GROUP_START => {
                self.pass_group(number)?;
                Raw::Group
            }
            WIRE_GROUP_END => return Err(Malformation::UnbalancedGroup),
            _ => self.value(number, wire_type)?,
        };
        Ok(Field { number, value })
    }

    /// The next field that has this number.
    pub fn next_numbered(&mut self, number: u32) -> Result<Option<Field<'a>>, Malformation> {
        while let Some(field) = self.next()? {
            if field.number == number {
                return Ok(Some(field));
            }
        }
        Ok(None)
    }

    #[inline]
    fn key(&mut self) -> Result<(u32, u8), Malformation> {
        let (key, rest) = split_varint(self.rest)?;
        self.rest = rest;
        let number = u32::try_from(key).map_err(|_| Malformation::BadKey(key))? >> 3;
        if number == 0 {
            return Err(Malformation::BadKey(key));
        }
        let [low, ..] = key.to_le_bytes();
        Ok((number, low & 7))
    }

    #[inline]
    fn value(&mut self, field: u32, wire_type: u8) -> Result<Raw<'a>, Malformation> {
        match wire_type {
            WIRE_VARINT => {
                let (number, rest) = split_varint(self.rest)?;
                self.rest = rest;
                Ok(Raw::Varint(number))
            }
            WIRE_FIXED64 => {
                let (bytes, rest) = self.rest.split_first_chunk::<8>().ok_or(Malformation::Truncated)?;
                self.rest = rest;
                Ok(Raw::Fixed64(u64::from_le_bytes(*bytes)))
            }
            WIRE_BYTES => {
                let (length, rest) = split_varint(self.rest)?;
                let lie = Malformation::LyingLength { length, left: rest.len() };
                let length = usize::try_from(length).map_err(|_| lie)?;
                let (bytes, rest) = rest.split_at_checked(length).ok_or(lie)?;
                self.rest = rest;
                Ok(Raw::Bytes(bytes))
            }
            WIRE_FIXED32 => {
                let (bytes, rest) = self.rest.split_first_chunk::<4>().ok_or(Malformation::Truncated)?;
                self.rest = rest;
                Ok(Raw::Fixed32(u32::from_le_bytes(*bytes)))
            }
            _ => Err(Malformation::UnknownWireType { field, wire_type }),
        }
    }

    /// Skips the group `number`, whose start was read, including its end.
    #[cold]
    fn pass_group(&mut self, number: u32) -> Result<(), Malformation> {
        let mut open = [0u32; GROUP_DEPTH_MAX];
        let mut depth = 0;
        let mut innermost = number;
        loop {
            if self.rest.is_empty() {
                return Err(Malformation::UnbalancedGroup);
            }
            let (number, wire_type) = self.key()?;
            match wire_type {
                WIRE_GROUP_START => {
                    *open.get_mut(depth).ok_or(Malformation::GroupsTooDeep)? = innermost;
                    innermost = number;
                    depth += 1;
                }
                WIRE_GROUP_END if number != innermost => return Err(Malformation::UnbalancedGroup),
                WIRE_GROUP_END if depth == 0 => return Ok(()),
                WIRE_GROUP_END => {
                    depth -= 1;
                    innermost = open.get(depth).copied().unwrap_or(0);
                }
                _ => {
                    self.value(number, wire_type)?;
                }
            }
        }
    }
}

/// The first field and the bytes after it, if its key has one byte and its length or number at most two.
#[inline(always)]
fn common_field(message: &[u8]) -> Option<(Field<'_>, &[u8])> {
    let (&key, rest) = message.split_first().filter(|(key, _)| (8..0x80).contains(*key))?;
    let (value, rest) = match key & 7 {
        WIRE_BYTES => {
            let (length, rest) = split_short_varint(rest)?;
            rest.split_at_checked(length.into()).map(|(bytes, rest)| (Raw::Bytes(bytes), rest))?
        }
        WIRE_VARINT => split_short_varint(rest).map(|(number, rest)| (Raw::Varint(number.into()), rest))?,
        WIRE_FIXED64 => {
            rest.split_first_chunk().map(|(bytes, rest)| (Raw::Fixed64(u64::from_le_bytes(*bytes)), rest))?
        }
        _ => return None,
    };
    Some((Field { number: u32::from(key >> 3), value }, rest))
}

#[inline(always)]
fn split_short_varint(bytes: &[u8]) -> Option<(u16, &[u8])> {
    match bytes {
        [only @ ..0x80, rest @ ..] => Some((u16::from(*only), rest)),
        [low, high @ ..0x80, rest @ ..] => Some((u16::from(*low & 0x7f) | u16::from(*high) << 7, rest)),
        _ => None,
    }
}

impl<'a> Field<'a> {
    /// A string, a byte string or a nested message.
    #[inline]
    pub fn bytes(&self) -> Result<&'a [u8], Malformation> {
        match self.value {
            Raw::Bytes(bytes) => Ok(bytes),
            _ => Err(self.wrong_wire_type()),
        }
    }

    /// An integer, enum or bool of variable length.
    #[inline]
    pub fn varint(&self) -> Result<u64, Malformation> {
        match self.value {
            Raw::Varint(number) => Ok(number),
            _ => Err(self.wrong_wire_type()),
        }
    }

    /// A `uint32` of variable length: more bits are cut off, as every protobuf implementation does.
    #[inline]
    pub(crate) fn varint_u32(&self) -> Result<u32, Malformation> {
        let [a, b, c, d, ..] = self.varint()?.to_le_bytes();
        Ok(u32::from_le_bytes([a, b, c, d]))
    }

    /// A `fixed64`, or the bits of a double.
    #[inline]
    pub fn fixed64(&self) -> Result<u64, Malformation> {
        match self.value {
            Raw::Fixed64(bits) => Ok(bits),
            _ => Err(self.wrong_wire_type()),
        }
    }

    /// Calls `each` with the numbers of a `repeated fixed64` or `repeated double`, packed or not.
    pub(crate) fn each_fixed64(&self, mut each: impl FnMut(u64)) -> Result<(), Malformation> {
        let Raw::Bytes(packed) = self.value else {
            each(self.fixed64()?);
            return Ok(());
        };
        let (numbers, rest) = packed.as_chunks::<8>();
        for number in numbers {
            each(u64::from_le_bytes(*number));
        }
        if rest.is_empty() { Ok(()) } else { Err(Malformation::Truncated) }
    }

    /// Calls `each` with the numbers of a `repeated uint64`, packed or not.
    pub(crate) fn each_varint(&self, mut each: impl FnMut(u64)) -> Result<(), Malformation> {
        let Raw::Bytes(mut packed) = self.value else {
            each(self.varint()?);
            return Ok(());
        };
        while !packed.is_empty() {
            let (number, rest) = split_varint(packed)?;
            packed = rest;
            each(number);
        }
        Ok(())
    }

    /// A `sint32`, whose last bit is its sign.
    pub(crate) fn zigzag_i32(&self) -> Result<i32, Malformation> {
        let bits = self.varint_u32()?;
        Ok((bits >> 1).cast_signed() ^ -(bits & 1).cast_signed())
    }

    /// A `fixed32`.
    #[inline]
    pub fn fixed32(&self) -> Result<u32, Malformation> {
        match self.value {
            Raw::Fixed32(bits) => Ok(bits),
            _ => Err(self.wrong_wire_type()),
        }
    }

    #[inline]
    fn wrong_wire_type(&self) -> Malformation {
        Malformation::WrongWireType { field: self.number }
    }
}
