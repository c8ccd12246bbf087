//! `struct`: packs values into binary strings and back, with the formats of Roberto Ierusalimschy's library on a 64-bit machine.

use crate::arguments::{Arguments, Library, to_number};
use crate::limits::RESULTS_MAX;
use crate::number::{single, truncate};
use mlua::{Error, MultiValue, Result, Value};

/// The widest integer of a format.
const INTEGER_BYTES_MAX: usize = 32;

pub(crate) fn define(library: &Library<'_>) -> Result<()> {
    library.define("pack", pack)?;
    library.define("unpack", unpack)?;
    library.define("size", size)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Signed,
    Unsigned,
    Float,
    /// A string of a fixed size. Size 0 stands for a whole string, whose length precedes it.
    Chars,
    /// A string that ends with a zero byte.
    Terminated,
    Padding,
    /// An option that only changes byte order or alignment.
    Setting,
}

#[derive(Debug, Clone, Copy)]
struct Field {
    kind: Kind,
    size: usize,
    /// Its offset is a multiple of this.
    alignment: usize,
    is_big_endian: bool,
}

impl Field {
    fn padding(&self, offset: usize) -> usize {
        // A size that is no power of two, as in `!i3`, gives the same odd offsets as in Redis.
        let mask = self.alignment - 1;
        (self.alignment - (offset & mask)) & mask
    }

    /// Converts between little-endian and the field's order.
    fn order(&self, bytes: &mut [u8]) {
        if self.is_big_endian {
            bytes.reverse();
        }
    }
}

struct Format<'a> {
    arguments: &'a Arguments<'a>,
    rest: &'a [u8],
    alignment_max: usize,
    is_big_endian: bool,
}

impl<'a> Format<'a> {
    fn new(arguments: &'a Arguments<'a>, text: &'a [u8]) -> Format<'a> {
        Format { arguments, rest: text, alignment_max: 1, is_big_endian: false }
    }

    fn next(&mut self) -> Result<Option<Field>> {
        let Some(option) = self.rest.split_off_first().filter(|option| **option != 0) else { return Ok(None) };
        self.arguments.meter.spend_value(0)?;
        let integer = if option.is_ascii_lowercase() { Kind::Signed } else { Kind::Unsigned };
        let (kind, size) = match option {
            b'b' | b'B' => (integer, 1),
            b'h' | b'H' => (integer, 2),
            b'l' | b'L' | b'T' => (integer, 8),
            b'i' | b'I' => match self.count(4)? {
                size @ ..=INTEGER_BYTES_MAX => (integer, size),
                size => {
                    return Err(Error::runtime(format!(
                        "integral size {size} is larger than limit of {INTEGER_BYTES_MAX}"
                    )));
                }
            },
            b'f' => (Kind::Float, 4),
            b'd' => (Kind::Float, 8),
            b'x' => (Kind::Padding, 1),
            b'c' => (Kind::Chars, self.count(1)?),
            b's' => (Kind::Terminated, 0),
            option => self.set(*option).map(|()| (Kind::Setting, 0))?,
        };
        let alignment = if kind == Kind::Chars { 1 } else { size.clamp(1, self.alignment_max) };
        Ok(Some(Field { kind, size, alignment, is_big_endian: self.is_big_endian }))
    }

    fn set(&mut self, option: u8) -> Result<()> {
        match option {
            b' ' => {}
            b'<' | b'>' => self.is_big_endian = option == b'>',
            b'!' => match self.count(8)? {
                alignment if alignment.is_power_of_two() => self.alignment_max = alignment,
                alignment => return Err(Error::runtime(format!("alignment {alignment} is not a power of 2"))),
            },
            _ => return Err(self.arguments.bad(1, &format!("invalid format option '{}'", char::from(option)))),
        }
        Ok(())
    }

    /// Reads the number behind an option.
    fn count(&mut self, default: usize) -> Result<usize> {
        let (digits, rest) = self.rest.split_at(self.rest.iter().take_while(|byte| byte.is_ascii_digit()).count());
        self.rest = rest;
        self.arguments.meter.spend(digits.len())?;
        if digits.is_empty() {
            return Ok(default);
        }
        let count = String::from_utf8_lossy(digits).parse::<i32>().ok().and_then(|count| usize::try_from(count).ok());
        count.ok_or_else(|| Error::runtime("integral size overflow"))
    }
}

fn pack(arguments: &Arguments<'_>) -> Result<Value> {
    let text = arguments.text(1)?.as_bytes();
    let mut format = Format::new(arguments, &text);
    let mut packed = Vec::new();
    let mut index = 1;
    while let Some(field) = format.next()? {
        let mut bytes = [0; INTEGER_BYTES_MAX];
        let padding = field.padding(packed.len());
        arguments.append(&mut packed, &bytes[..padding])?;
        index += usize::from(!matches!(field.kind, Kind::Padding | Kind::Setting));
        if index > arguments.len() {
            let wanted = if matches!(field.kind, Kind::Chars | Kind::Terminated) { "string" } else { "number" };
            return Err(arguments.bad(index, &format!("{wanted} expected, got nil")));
        }
        match field.kind {
            Kind::Padding | Kind::Setting => {}
            Kind::Signed | Kind::Unsigned => bytes[..8].copy_from_slice(&bits(arguments.number(index)?).to_le_bytes()),
            Kind::Float if field.size == 4 => {
                bytes[..4].copy_from_slice(&single(arguments.number(index)?).to_le_bytes())
            }
            Kind::Float => bytes[..8].copy_from_slice(&arguments.number(index)?.to_le_bytes()),
            Kind::Chars | Kind::Terminated => {
                let text = arguments.text(index)?.as_bytes();
                let taken = text.get(..if field.size == 0 { text.len() } else { field.size });
                arguments.append(&mut packed, taken.ok_or_else(|| arguments.bad(index + 1, "string too short"))?)?;
                if field.kind == Kind::Terminated {
                    packed.push(0);
                }
                continue;
            }
        }
        field.order(&mut bytes[..field.size]);
        arguments.append(&mut packed, &bytes[..field.size])?;
    }
    arguments.string(&packed)
}

/// The 64 bits of a signed or unsigned integer.
fn bits(number: f64) -> u64 {
    const SIGN: u64 = 1 << 63;
    if number >= SIGN as f64 {
        truncate(number - SIGN as f64).cast_unsigned() ^ SIGN
    } else {
        truncate(number).cast_unsigned()
    }
}

fn unpack(arguments: &Arguments<'_>) -> Result<MultiValue> {
    let text = arguments.text(1)?.as_bytes();
    let data = arguments.text(2)?.as_bytes();
    let mut offset = match arguments.integer_or(3, 1)? {
        0 => return Err(arguments.bad(3, "offset must be 1 or greater")),
        position => usize::try_from(position).map_or(usize::MAX, |position| position - 1),
    };
    let mut format = Format::new(arguments, &text);
    let mut values = MultiValue::new();
    while let Some(field) = format.next()? {
        if values.len() >= RESULTS_MAX {
            return Err(Error::runtime("stack overflow (too many results)"));
        }
        offset = offset.saturating_add(field.padding(offset));
        let size = if field.kind == Kind::Chars && field.size == 0 { previous_size(&mut values)? } else { field.size };
        let rest = data.get(offset..).filter(|rest| rest.len() >= size);
        let rest = rest.ok_or_else(|| arguments.bad(2, "data string too short"))?;
        match field.kind {
            Kind::Padding | Kind::Setting => {}
            Kind::Signed | Kind::Unsigned | Kind::Float => {
                values.push_back(Value::Number(number(&field, &rest[..size])))
            }
            Kind::Chars => values.push_back(arguments.string(&rest[..size])?),
            Kind::Terminated => {
                let end = rest.iter().position(|byte| *byte == 0);
                let end = end.ok_or_else(|| Error::runtime("unfinished string in data"))?;
                values.push_back(arguments.string(&rest[..end])?);
                offset += end + 1;
            }
        }
        offset += size;
    }
    values.push_back(Value::Number(offset as f64 + 1.0));
    Ok(values)
}

/// Takes the value before `c0`, which is its size.
fn previous_size(values: &mut MultiValue) -> Result<usize> {
    let size = values.pop_back().as_ref().and_then(to_number);
    let size = size.ok_or_else(|| Error::runtime("format 'c0' needs a previous size"))?;
    Ok(usize::try_from(truncate(size)).unwrap_or(usize::MAX))
}

fn number(field: &Field, data: &[u8]) -> f64 {
    let mut bytes = [0; INTEGER_BYTES_MAX];
    bytes[..data.len()].copy_from_slice(data);
    field.order(&mut bytes[..data.len()]);
    let [a, b, c, d, e, f, g, h, ..] = bytes;
    let bits = u64::from_le_bytes([a, b, c, d, e, f, g, h]);
    match field.kind {
        Kind::Float if field.size == 4 => f64::from(f32::from_le_bytes([a, b, c, d])),
        Kind::Float => f64::from_bits(bits),
        Kind::Signed => {
            let unused = 64 - 8 * field.size.clamp(1, 8);
            ((bits << unused).cast_signed() >> unused) as f64
        }
        Kind::Unsigned | Kind::Chars | Kind::Terminated | Kind::Padding | Kind::Setting => bits as f64,
    }
}

fn size(arguments: &Arguments<'_>) -> Result<f64> {
    let text = arguments.text(1)?.as_bytes();
    let mut format = Format::new(arguments, &text);
    let mut size = 0;
    while let Some(field) = format.next()? {
        match (field.kind, field.size) {
            (Kind::Terminated, _) => return Err(arguments.bad(1, "option 's' has no fixed size")),
            (Kind::Chars, 0) => return Err(arguments.bad(1, "option 'c0' has no fixed size")),
            _ => size += field.padding(size) + field.size,
        }
    }
    Ok(size as f64)
}
