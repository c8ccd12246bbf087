//! Converts a command's reply to a Lua value, and a script's result to a reply, by the rules of Redis.

use crate::arguments::to_number;
use crate::limits::REPLY_DEPTH_MAX;
use crate::meter::Meter;
use crate::number::truncate;
use mlua::{Error, IntoLua, Lua, LuaString, Result, Table, Value};
use resp::{Protocol, Reply, parse_integer};

/// What Lua takes for one element of a table, at least.
const ELEMENT_BYTES: usize = 16;

/// Converts a complete reply of the cache.
pub(crate) fn to_lua(lua: &Lua, meter: &Meter, reply: &[u8]) -> Result<Value> {
    Reader { lua, meter, rest: reply }.value()
}

struct Reader<'a> {
    lua: &'a Lua,
    meter: &'a Meter,
    rest: &'a [u8],
}

impl<'a> Reader<'a> {
    fn value(&mut self) -> Result<Value> {
        let end = self.rest.iter().position(|byte| *byte == b'\r').ok_or_else(incomplete)?;
        let (mark, line) = self.take(end)?.split_first().ok_or_else(incomplete)?;
        let count = parse_integer(line).and_then(|count| usize::try_from(count).ok());
        self.meter.spend_value(0)?;
        self.meter.fit(self.lua, 0)?;
        match (mark, count) {
            (b':', _) => parse_number(line).map(Value::Number),
            (b'$', Some(length)) => self.take(length).and_then(|text| self.string(text)),
            (b'$' | b'*', None) => Ok(Value::Boolean(false)),
            (b'_', _) => Ok(Value::Nil),
            (b'#', _) => Ok(Value::Boolean(line == b"t")),
            (b'+', _) => self.wrap("ok", self.string(line)?),
            (b'-', _) => self.wrap("err", self.string(line)?),
            (b'(', _) => self.wrap("big_number", self.string(line)?),
            (b',', _) => self.wrap("double", parse_number(line)?),
            (b'=', Some(length)) => {
                let [a, b, c, b':', text @ ..] = self.take(length)? else { return Err(incomplete()) };
                let fields = [("format", self.string(&[*a, *b, *c])?), ("string", self.string(text)?)];
                self.wrap("verbatim_string", self.lua.create_table_from(fields)?)
            }
            (b'*', Some(count)) => {
                self.meter.fit(self.lua, count.saturating_mul(ELEMENT_BYTES))?;
                let table = self.lua.create_table_with_capacity(count, 0)?;
                for index in 1..=count {
                    table.raw_seti(index, self.value()?)?;
                }
                Ok(Value::Table(table))
            }
            (b'%' | b'~', Some(count)) => {
                let table = self.lua.create_table()?;
                for _ in 0..count {
                    table.raw_set(self.value()?, if *mark == b'%' { self.value()? } else { Value::Boolean(true) })?;
                }
                self.wrap(if *mark == b'%' { "map" } else { "set" }, table)
            }
            _ => Err(incomplete()),
        }
    }

    /// Takes `length` bytes, and the line end behind them.
    fn take(&mut self, length: usize) -> Result<&'a [u8]> {
        Ok(&self.rest.split_off(..length + 2).ok_or_else(incomplete)?[..length])
    }

    fn string(&self, text: &[u8]) -> Result<Value> {
        self.meter.fit(self.lua, text.len())?;
        self.meter.spend_value(text.len())?;
        self.lua.create_string(text).map(Value::String)
    }

    fn wrap(&self, field: &str, value: impl IntoLua) -> Result<Value> {
        self.lua.create_table_from([(field, value)]).map(Value::Table)
    }
}

/// Parses the line of an integer or double reply.
fn parse_number(line: &[u8]) -> Result<f64> {
    std::str::from_utf8(line).ok().and_then(|text| text.parse::<f64>().ok()).ok_or_else(incomplete)
}

fn incomplete() -> Error {
    Error::runtime("the reply of the command is incomplete")
}

/// Writes a script's result. The reply counts against the script's memory, since a small table can describe an endless one.
pub(crate) struct Writer<'a> {
    pub(crate) lua: &'a Lua,
    pub(crate) meter: &'a Meter,
    pub(crate) out: &'a mut Vec<u8>,
    /// Where the reply begins in `out`.
    pub(crate) begun: usize,
    pub(crate) client_protocol: Protocol,
    pub(crate) script_protocol: Protocol,
}

impl Writer<'_> {
    pub(crate) fn value(&mut self, value: &Value, depth: usize) -> Result<()> {
        self.free_capacity(0)?;
        match (value, to_number(value)) {
            (Value::String(text), _) => self.bulk(&text.as_bytes())?,
            (_, Some(number)) => self.reply().integer(truncate(number)),
            (Value::Boolean(is_true), _) => match (self.script_protocol, self.client_protocol) {
                (Protocol::Two, _) if !is_true => self.reply().null(),
                (Protocol::Three, Protocol::Three) => self.reply().raw(if *is_true { b"#t\r\n" } else { b"#f\r\n" }),
                _ => self.reply().flag(*is_true),
            },
            (Value::Table(_), _) if depth >= REPLY_DEPTH_MAX => self.reply().error("ERR reached lua stack limit"),
            (Value::Table(table), _) => self.table(table, depth + 1)?,
            _ => self.reply().null(),
        }
        Ok(())
    }

    fn table(&mut self, table: &Table, depth: usize) -> Result<()> {
        self.meter.check()?;
        if self.special(table)? {
            return Ok(());
        }
        for field in ["map", "set"] {
            let Value::Table(entries) = table.raw_get(field)? else { continue };
            let count = entries.pairs::<bool, bool>().count();
            if field == "map" {
                self.reply().map(count)
            } else {
                self.reply().set(count)
            }
            for entry in entries.pairs::<Value, Value>() {
                let (key, value) = entry?;
                self.value(&key, depth)?;
                if field == "map" {
                    self.value(&value, depth)?;
                }
            }
            return Ok(());
        }
        // An array ends at its first nil.
        let count = table.sequence_values::<bool>().count();
        self.reply().array(count);
        for index in 1..=count {
            self.value(&table.raw_get(index)?, depth)?;
        }
        Ok(())
    }

    /// Writes a table that stands for a single value, and tells whether it is one.
    #[inline(never)]
    fn special(&mut self, table: &Table) -> Result<bool> {
        let is_three = self.client_protocol == Protocol::Three;
        if let Some(text) = text_field(table, "err")? {
            self.line(b'-', &text.as_bytes())?;
        } else if let Some(text) = text_field(table, "ok")? {
            self.line(b'+', &text.as_bytes())?;
        } else if let Some(number) = to_number(&table.raw_get("double")?) {
            self.reply().double(number);
        } else if let Some(digits) = text_field(table, "big_number")? {
            let digits = digits.as_bytes();
            if is_three { self.line(b'(', &digits) } else { self.bulk(&on_one_line(&digits).collect::<Vec<_>>()) }?;
        } else if let Value::Table(verbatim) = table.raw_get("verbatim_string")?
            && let (Some(format), Some(text)) = (text_field(&verbatim, "format")?, text_field(&verbatim, "string")?)
        {
            let format = format.as_bytes();
            let text = text.as_bytes();
            if !is_three {
                return self.bulk(&text).map(|()| true);
            }
            self.free_capacity(text.len())?;
            self.out.extend(format!("={}\r\n", text.len() + 4).bytes());
            self.out.extend(format.iter().chain(b"   ").take(3).chain(b":").chain(&*text).chain(b"\r\n"));
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn bulk(&mut self, text: &[u8]) -> Result<()> {
        self.free_capacity(text.len())?;
        self.reply().bulk(text);
        Ok(())
    }

    fn line(&mut self, mark: u8, text: &[u8]) -> Result<()> {
        self.free_capacity(text.len())?;
        self.out.push(mark);
        self.out.extend(on_one_line(text).take_while(|byte| *byte != 0).chain(*b"\r\n"));
        Ok(())
    }

    fn free_capacity(&self, bytes: usize) -> Result<()> {
        self.meter.spend_value(bytes)?;
        self.meter.fit(self.lua, self.out.len() - self.begun + bytes)
    }

    fn reply(&mut self) -> Reply<'_> {
        Reply::new(self.out, self.client_protocol)
    }
}

fn on_one_line(text: &[u8]) -> impl Iterator<Item = u8> {
    text.iter().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { *byte })
}

pub(crate) fn text_field(table: &Table, field: &str) -> Result<Option<LuaString>> {
    Ok(if let Value::String(text) = table.raw_get(field)? { Some(text) } else { None })
}
