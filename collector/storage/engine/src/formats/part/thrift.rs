//! A bounds-checked reader for as much of Thrift's compact protocol as Parquet's structures need.
//!
//! The Parquet library trusts the counts and lengths in these structures, so a few bytes can keep it busy for hours.
//! They are therefore walked here before it reads them. The library goes by a field's number and not by its written
//! type, so this guards against damage and most forged input, but not against an attacker who writes valid checksums.
//!
//! Source: Thrift compact protocol; parquet-format, `parquet.thrift`.

use std::ops::Range;

/// Bytes of a form that is not written here, or damaged ones. The library reads them, or says what is wrong with them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Unfamiliar;

/// True when one structure takes all of the bytes, and no count in it exceeds the elements that are present.
pub(crate) fn is_whole_struct(bytes: &[u8]) -> bool {
    let mut thrift = Thrift { rest: bytes, has_lists: true };
    thrift.skip(Wire::Struct, STRUCT_DEPTH_MAX).is_ok() && thrift.rest.is_empty()
}

/// The location of the elements of a list that is a field of a structure.
pub(crate) fn list_in_struct(bytes: &[u8], wanted: i64) -> Result<Range<usize>, Unfamiliar> {
    let mut found = None;
    let mut thrift = Thrift { rest: bytes, has_lists: true };
    thrift.each_field(&mut |thrift, field, wire| {
        let list = thrift.rest;
        thrift.skip(wire, STRUCT_DEPTH_MAX)?;
        if field == wanted && wire == Wire::List {
            let mut head = Thrift { rest: list, has_lists: true };
            if head.byte()? >> 4 == 15 {
                head.varint()?;
            }
            found = Some(bytes.len() - head.rest.len()..bytes.len() - thrift.rest.len());
        }
        Ok(())
    })?;
    found.ok_or(Unfamiliar)
}

/// How a value is written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Wire {
    Bool,
    Byte,
    Int,
    Double,
    Bytes,
    Struct,
    List,
}

/// The deepest structures of a page header are its statistics.
pub(crate) const DEPTH_MAX: usize = 4;
/// The depth of a footer: row groups, their columns, the metadata of these, and statistics, each inside a list.
const STRUCT_DEPTH_MAX: usize = 16;

/// Bytes in Thrift's compact protocol.
pub(crate) struct Thrift<'a> {
    rest: &'a [u8],
    /// Footers have lists; page headers have none.
    has_lists: bool,
}

type EachField<'f, 'a> = &'f mut dyn FnMut(&mut Thrift<'a>, i64, Wire) -> Result<(), Unfamiliar>;

impl Wire {
    /// The type of a field, or of the elements of a list.
    fn from_type_number(type_number: u8) -> Result<Wire, Unfamiliar> {
        match type_number {
            1 | 2 => Ok(Wire::Bool),
            3 => Ok(Wire::Byte),
            4..=6 => Ok(Wire::Int),
            7 => Ok(Wire::Double),
            8 => Ok(Wire::Bytes),
            9 | 10 => Ok(Wire::List),
            12 => Ok(Wire::Struct),
            // Parquet has no maps and no UUIDs of Thrift.
            _ => Err(Unfamiliar),
        }
    }
}

impl<'a> Thrift<'a> {
    /// The header of a page.
    pub(crate) fn new(rest: &'a [u8]) -> Thrift<'a> {
        Thrift { rest, has_lists: false }
    }

    /// The unread bytes.
    pub(crate) fn rest(&self) -> &'a [u8] {
        self.rest
    }

    fn byte(&mut self) -> Result<u8, Unfamiliar> {
        let (byte, rest) = self.rest.split_first().ok_or(Unfamiliar)?;
        self.rest = rest;
        Ok(*byte)
    }

    fn varint(&mut self) -> Result<u64, Unfamiliar> {
        let (number, rest) = read_varint(self.rest)?;
        self.rest = rest;
        Ok(number)
    }

    pub(crate) fn int(&mut self) -> Result<i64, Unfamiliar> {
        Ok(unzigzag(self.varint()?))
    }

    /// Calls `each` with the number and wire type of every field of a structure. `each` consumes the value.
    pub(crate) fn each_field(&mut self, each: EachField<'_, 'a>) -> Result<(), Unfamiliar> {
        let mut field = 0i64;
        loop {
            let head = self.byte()?;
            let wire = match head & 0x0f {
                0 => return Ok(()),
                type_number => Wire::from_type_number(type_number)?,
            };
            if wire == Wire::List && !self.has_lists {
                return Err(Unfamiliar);
            }
            field = match head >> 4 {
                0 => self.int()?,
                step => field.checked_add(i64::from(step)).ok_or(Unfamiliar)?,
            };
            each(self, field, wire)?;
        }
    }

    pub(crate) fn skip(&mut self, wire: Wire, depth: usize) -> Result<(), Unfamiliar> {
        let bytes = match wire {
            Wire::Bool => 0,
            Wire::Byte => 1,
            Wire::Int => return self.varint().map(|_| ()),
            Wire::Double => 8,
            Wire::Bytes => usize::try_from(self.varint()?).map_err(|_| Unfamiliar)?,
            Wire::Struct => {
                let depth = depth.checked_sub(1).ok_or(Unfamiliar)?;
                return self.each_field(&mut |thrift, _, wire| thrift.skip(wire, depth));
            }
            Wire::List => {
                let depth = depth.checked_sub(1).ok_or(Unfamiliar)?;
                return self.skip_list(depth);
            }
        };
        self.rest = self.rest.get(bytes..).ok_or(Unfamiliar)?;
        Ok(())
    }

    fn skip_list(&mut self, depth: usize) -> Result<(), Unfamiliar> {
        let head = self.byte()?;
        let count = match head >> 4 {
            15 => self.varint()?,
            count => u64::from(count),
        };
        let wire = Wire::from_type_number(head & 0x0f)?;
        // A bool in a list takes a byte, but the library skips none for it, so it would read different fields from
        // those walked here. No list of a footer has bools; other elements take at least a byte.
        if wire == Wire::Bool || count > self.rest.len() as u64 {
            return Err(Unfamiliar);
        }
        for _ in 0..count {
            self.skip(wire, depth)?;
        }
        Ok(())
    }
}

/// A number in groups of seven bits, lowest first, and the bytes after it.
pub(crate) fn read_varint(bytes: &[u8]) -> Result<(u64, &[u8]), Unfamiliar> {
    let mut number = 0u64;
    for (index, byte) in bytes.iter().enumerate().take(VARINT_BYTES_MAX) {
        number |= u64::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return Ok((number, &bytes[index + 1..]));
        }
    }
    Err(Unfamiliar)
}

const VARINT_BYTES_MAX: usize = 10;

/// A signed number whose sign is its lowest bit.
pub(crate) fn unzigzag(number: u64) -> i64 {
    (number >> 1).cast_signed() ^ -(number & 1).cast_signed()
}

#[cfg(test)]
mod tests;
