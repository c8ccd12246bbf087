//! `cmsgpack`: MessagePack as Redis writes and reads it, which is without binary and extension types.

use super::cjson::Shape;
use crate::arguments::{Arguments, Library, to_number};
use crate::limits::{DATA_DEPTH_MAX, RESULTS_MAX};
use crate::number::{single, truncate};
use mlua::{Error, MultiValue, Result, Table, Value};

/// A table at this depth is packed as nil, as in Redis. That also ends cycles.
const PACKED_DEPTH_MAX: usize = 16;

pub(crate) fn define(library: &Library<'_>) -> Result<()> {
    library.table.raw_set("_NAME", "cmsgpack")?;
    library.table.raw_set("_VERSION", "lua-cmsgpack 0.4.0")?;
    library.define("pack", |arguments| {
        if arguments.len() == 0 {
            return Err(arguments.bad(0, "MessagePack pack needs input."));
        }
        let mut packer = Packer { arguments, out: Vec::new() };
        for value in &arguments.values {
            packer.value(value, 0)?;
        }
        arguments.string(&packer.out)
    })?;
    library.define("unpack", |arguments| unpack(arguments, 0, 0))?;
    library.define("unpack_one", |arguments| unpack(arguments, 1, arguments.integer_or(2, 0)?))?;
    library.define("unpack_limit", |arguments| unpack(arguments, arguments.integer(2)?, arguments.integer_or(3, 0)?))
}

struct Packer<'a> {
    arguments: &'a Arguments<'a>,
    out: Vec<u8>,
}

impl Packer<'_> {
    fn value(&mut self, value: &Value, depth: usize) -> Result<()> {
        self.arguments.meter.spend_value(0)?;
        match value {
            Value::Boolean(is_true) => self.put(0xc2 + u8::from(*is_true), &[]),
            Value::String(text) => {
                let text = text.as_bytes();
                match u8::try_from(text.len()) {
                    Ok(length @ ..32) => self.put(0xa0 | length, &[])?,
                    Ok(length) => self.put(0xd9, &[length])?,
                    Err(_) => self.long_header(0xda, text.len())?,
                }
                self.arguments.append(&mut self.out, &text)
            }
            Value::Table(table) if depth < PACKED_DEPTH_MAX => self.table(table, depth + 1),
            value => match to_number(value) {
                Some(number) => self.number(number),
                None => self.put(0xc0, &[]),
            },
        }
    }

    fn number(&mut self, number: f64) -> Result<()> {
        let integer = truncate(number);
        if integer as f64 != number {
            return match single(number) {
                short if f64::from(short) == number => self.put(0xca, &short.to_be_bytes()),
                _ => self.put(0xcb, &number.to_be_bytes()),
            };
        }
        let bytes = integer.to_be_bytes();
        let (mark, width) = match integer {
            -32..=127 => (bytes[7], 0),
            128..=0xff => (0xcc, 1),
            0x100..=0xffff => (0xcd, 2),
            0x1_0000..=0xffff_ffff => (0xce, 4),
            0x1_0000_0000.. => (0xcf, 8),
            -0x80..=-33 => (0xd0, 1),
            -0x8000..=-0x81 => (0xd1, 2),
            -0x8000_0000..=-0x8001 => (0xd2, 4),
            _ => (0xd3, 8),
        };
        self.put(mark, &bytes[8 - width..])
    }

    fn table(&mut self, table: &Table, depth: usize) -> Result<()> {
        let shape = Shape::new(table, self.arguments.meter)?;
        let is_array = shape.last_index == Some(shape.count);
        let (short_mark, long_mark) = if is_array { (0x90, 0xdc) } else { (0x80, 0xde) };
        match u8::try_from(shape.count) {
            Ok(count @ ..16) => self.put(short_mark | count, &[])?,
            _ => self.long_header(long_mark, shape.count)?,
        }
        if is_array {
            return (1..=shape.count).try_for_each(|index| self.value(&table.raw_get(index)?, depth));
        }
        table.for_each(|key: Value, value: Value| self.value(&key, depth).and_then(|()| self.value(&value, depth)))
    }

    /// Writes a length of 16 bits behind `mark`, or one of 32 bits behind the next mark.
    fn long_header(&mut self, mark: u8, length: usize) -> Result<()> {
        match u16::try_from(length) {
            Ok(length) => self.put(mark, &length.to_be_bytes()),
            Err(_) => self.put(mark + 1, &u32::try_from(length).map_err(Error::runtime)?.to_be_bytes()),
        }
    }

    fn put(&mut self, mark: u8, bytes: &[u8]) -> Result<()> {
        self.out.push(mark);
        self.arguments.append(&mut self.out, bytes)
    }
}

/// Returns up to `limit` values behind the offset of the next one, which is -1 at the end. If `limit` and `offset` are 0, it returns
/// all values and no offset.
fn unpack(arguments: &Arguments<'_>, limit: i64, offset: i64) -> Result<MultiValue> {
    let data = arguments.text(1)?.as_bytes();
    let length = data.len();
    let (Ok(most), Ok(start)) = (usize::try_from(limit), usize::try_from(offset)) else {
        return Err(Error::runtime(format!(
            "Invalid request to unpack with offset of {offset} and limit of {length}."
        )));
    };
    let Some(rest) = data.get(start..) else {
        return Err(Error::runtime(format!("Start offset {offset} greater than input length {length}.")));
    };
    let is_all = most == 0 && start == 0;
    let mut unpacker = Unpacker { arguments, rest };
    let mut values = MultiValue::new();
    while !unpacker.rest.is_empty() && (is_all || values.len() < most) {
        if values.len() >= RESULTS_MAX {
            return Err(Error::runtime(
                "stack overflow (too many return values at once; use unpack_one or unpack_limit instead.)",
            ));
        }
        values.push_back(unpacker.value(0)?);
    }
    if !is_all {
        let left = unpacker.rest.len();
        values.push_front(Value::Number(if left == 0 { -1.0 } else { (length - left) as f64 }));
    }
    Ok(values)
}

struct Unpacker<'a> {
    arguments: &'a Arguments<'a>,
    rest: &'a [u8],
}

/// A value, or the header of a table with this many entries.
enum Item {
    Scalar(Value),
    Array(usize),
    Map(usize),
}

impl<'a> Unpacker<'a> {
    fn value(&mut self, depth: usize) -> Result<Value> {
        let (count, is_map) = match self.item()? {
            Item::Scalar(value) => return Ok(value),
            Item::Array(count) => (count, false),
            Item::Map(count) => (count, true),
        };
        if depth >= DATA_DEPTH_MAX {
            return Err(Error::runtime("stack overflow (too many nested data structures)"));
        }
        let table = self.arguments.lua.create_table()?;
        for index in 1..=count {
            let key = if is_map { self.value(depth + 1)? } else { Value::Number(index as f64) };
            set(&table, key, self.value(depth + 1)?)?;
        }
        Ok(Value::Table(table))
    }

    #[inline(never)]
    fn item(&mut self) -> Result<Item> {
        self.arguments.meter.spend_value(0)?;
        let mark = self.take(1)?[0];
        Ok(match mark {
            0x00..=0x7f | 0xe0..=0xff => number_item(f64::from(mark.cast_signed())),
            0x80..=0x8f => Item::Map(usize::from(mark & 0x0f)),
            0x90..=0x9f => Item::Array(usize::from(mark & 0x0f)),
            0xa0..=0xbf => self.text(usize::from(mark & 0x1f))?,
            0xc0 => Item::Scalar(Value::Nil),
            0xc2 | 0xc3 => Item::Scalar(Value::Boolean(mark == 0xc3)),
            0xca => number_item(f64::from(f32::from_bits(u32::try_from(self.unsigned(4)?).unwrap_or_default()))),
            0xcb => number_item(f64::from_bits(self.unsigned(8)?)),
            // Redis reads the upper half of the unsigned 64-bit integers as negative.
            0xcc..=0xcf => number_item(self.unsigned(1 << (mark - 0xcc))?.cast_signed() as f64),
            0xd0..=0xd3 => {
                let width = 1 << (mark - 0xd0);
                let unused = 64 - 8 * width;
                number_item(((self.unsigned(width)? << unused).cast_signed() >> unused) as f64)
            }
            0xd9..=0xdb => self.length(1 << (mark - 0xd9)).and_then(|length| self.text(length))?,
            0xdc | 0xdd => Item::Array(self.length(2 << (mark - 0xdc))?),
            0xde | 0xdf => Item::Map(self.length(2 << (mark - 0xde))?),
            _ => return Err(Error::runtime("Bad data format in input.")),
        })
    }

    fn text(&mut self, length: usize) -> Result<Item> {
        self.arguments.string(self.take(length)?).map(Item::Scalar)
    }

    fn length(&mut self, width: usize) -> Result<usize> {
        Ok(usize::try_from(self.unsigned(width)?).unwrap_or(usize::MAX))
    }

    fn unsigned(&mut self, width: usize) -> Result<u64> {
        Ok(self.take(width)?.iter().fold(0, |number, byte| number << 8 | u64::from(*byte)))
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        self.rest.split_off(..length).ok_or_else(|| Error::runtime("Missing bytes in input."))
    }
}

/// Wraps a decoded number, which is always a float in Lua.
fn number_item(number: f64) -> Item {
    Item::Scalar(Value::Number(number))
}

#[inline(never)]
fn set(table: &Table, key: Value, value: Value) -> Result<()> {
    match key {
        Value::Nil => Err(Error::runtime("table index is nil")),
        Value::Number(number) if number.is_nan() => Err(Error::runtime("table index is NaN")),
        key => table.raw_set(key, value),
    }
}
