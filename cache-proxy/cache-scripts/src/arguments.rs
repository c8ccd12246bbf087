//! Defines library functions, and reads their arguments with the conversions and error texts of Lua's own.

use crate::meter::Meter;
use crate::number::truncate;
use mlua::{Error, IntoLuaMulti, Lua, LuaString, MultiValue, Result, Table, Value};
use std::rc::Rc;

/// One call of a library function. Arguments are counted from 1, as in Lua's messages.
pub(crate) struct Arguments<'a> {
    pub(crate) lua: &'a Lua,
    pub(crate) meter: &'a Meter,
    pub(crate) values: MultiValue,
    name: &'static str,
}

/// A table of functions that is being filled.
pub(crate) struct Library<'a> {
    pub(crate) lua: &'a Lua,
    pub(crate) meter: &'a Rc<Meter>,
    pub(crate) table: Table,
}

impl<'a> Library<'a> {
    pub(crate) fn new(lua: &'a Lua, meter: &'a Rc<Meter>) -> Result<Library<'a>> {
        Ok(Library { lua, meter, table: lua.create_table()? })
    }

    /// Adds a function. Its runtime errors get the position of its caller.
    pub(crate) fn define<R: IntoLuaMulti>(
        &self,
        name: &'static str,
        body: impl Fn(&Arguments<'_>) -> Result<R> + 'static,
    ) -> Result<()> {
        self.define_boxed(name, Box::new(move |arguments| body(arguments)?.into_lua_multi(arguments.lua)))
    }

    fn define_boxed(&self, name: &'static str, body: Box<Body>) -> Result<()> {
        let meter = Rc::clone(self.meter);
        let function = self.lua.create_function(move |lua, values: MultiValue| {
            meter.spend(values.len())?;
            body(&Arguments { lua, meter: &meter, values, name }).map_err(|error| with_position(lua, error))
        })?;
        self.table.raw_set(name, function)
    }
}

type Body = dyn Fn(&Arguments<'_>) -> Result<MultiValue>;

fn with_position(lua: &Lua, error: Error) -> Error {
    let Error::RuntimeError(message) = error else { return error };
    let position =
        lua.inspect_stack(1, |frame| Some(format!("{}:{}: ", frame.source().short_src?, frame.current_line()?)));
    Error::RuntimeError(position.flatten().unwrap_or_default() + &message)
}

impl Arguments<'_> {
    pub(crate) fn len(&self) -> usize {
        self.values.len()
    }

    /// The argument at a place; nil if there is none.
    pub(crate) fn value(&self, index: usize) -> Value {
        self.values.get(index - 1).cloned().unwrap_or_default()
    }

    pub(crate) fn is_true(&self, index: usize) -> bool {
        !matches!(self.values.get(index - 1), None | Some(Value::Nil | Value::Boolean(false)))
    }

    /// A string, or a number as a string.
    pub(crate) fn text(&self, index: usize) -> Result<LuaString> {
        self.lua.coerce_string(self.value(index))?.ok_or_else(|| self.expected(index, "string"))
    }

    /// A number, or a string that holds one.
    pub(crate) fn number(&self, index: usize) -> Result<f64> {
        let value = self.value(index);
        if let Some(number) = to_number(&value) {
            return Ok(number);
        }
        self.meter.spend(value.as_string().map_or(0, |text| text.as_bytes().len()))?;
        self.lua.coerce_number(value)?.ok_or_else(|| self.expected(index, "number"))
    }

    pub(crate) fn integer(&self, index: usize) -> Result<i64> {
        self.number(index).map(truncate)
    }

    pub(crate) fn integer_or(&self, index: usize, default: i64) -> Result<i64> {
        if self.value(index).is_nil() { Ok(default) } else { self.integer(index) }
    }

    pub(crate) fn bad(&self, index: usize, why: &str) -> Error {
        let is_method = self.lua.inspect_stack(0, |frame| frame.names().name_what == Some("method")) == Some(true);
        let index = index.saturating_sub(usize::from(is_method));
        Error::runtime(format!("bad argument #{index} to '{}' ({why})", self.name))
    }

    fn expected(&self, index: usize, wanted: &str) -> Error {
        let found = self.values.get(index - 1).map_or("no value", type_name);
        self.bad(index, &format!("{wanted} expected, got {found}"))
    }

    /// Appends to a buffer that counts against the script's memory.
    pub(crate) fn append(&self, buffer: &mut Vec<u8>, bytes: &[u8]) -> Result<()> {
        self.meter.append(self.lua, buffer, bytes)
    }

    /// Makes a Lua string.
    pub(crate) fn string(&self, bytes: &[u8]) -> Result<Value> {
        self.meter.spend_value(bytes.len())?;
        self.lua.create_string(bytes).map(Value::String)
    }
}

/// The value of a number. Lua 5.1 has only floats, but `mlua` presents whole ones as integers.
pub(crate) fn to_number(value: &Value) -> Option<f64> {
    match value {
        Value::Integer(number) => Some(*number as f64),
        Value::Number(number) => Some(*number),
        _ => None,
    }
}

/// The name that Lua's `type` gives.
pub(crate) fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Integer(_) => "number",
        Value::LightUserData(_) => "userdata",
        value => value.type_name(),
    }
}
