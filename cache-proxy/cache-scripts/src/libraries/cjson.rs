//! `cjson`: JSON with the behaviour of Lua CJSON 2.1.0, which Redis includes. Its settings last for one script.

mod decode;
mod encode;

use crate::arguments::{Arguments, Library};
use crate::limits::DATA_DEPTH_MAX;
pub(crate) use encode::Shape;
use mlua::{MultiValue, Result, Value};
use std::cell::Cell;
use std::rc::Rc;

/// The settings, as numbers. A switch is the index of its word in [`SWITCH_WORDS`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct Settings {
    converts_sparse: usize,
    sparse_ratio: usize,
    sparse_safe: usize,
    encode_depth_max: usize,
    decode_depth_max: usize,
    digits: usize,
    keeps_buffer: usize,
    encodes_invalid: usize,
    decodes_invalid: usize,
}

const SWITCH_WORDS: [&str; 3] = ["off", "on", "null"];
const OFF: usize = 0;
const ON: usize = 1;

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            converts_sparse: OFF,
            sparse_ratio: 2,
            sparse_safe: 10,
            encode_depth_max: DATA_DEPTH_MAX,
            decode_depth_max: DATA_DEPTH_MAX,
            digits: 14,
            keeps_buffer: ON,
            encodes_invalid: OFF,
            decodes_invalid: ON,
        }
    }
}

/// The values that a setting takes.
#[derive(Clone, Copy)]
enum Takes {
    /// A boolean, or one of the first few [`SWITCH_WORDS`].
    Words(usize),
    Between(usize, usize),
}

type Parameter = (fn(&mut Settings) -> &mut usize, Takes);

const INT_MAX: usize = (1 << 31) - 1;

/// The functions that read and change settings, with their parameters.
const SETTERS: [(&str, &[Parameter]); 7] = [
    (
        "encode_sparse_array",
        &[
            (|settings| &mut settings.converts_sparse, Takes::Words(2)),
            (|settings| &mut settings.sparse_ratio, Takes::Between(0, INT_MAX)),
            (|settings| &mut settings.sparse_safe, Takes::Between(0, INT_MAX)),
        ],
    ),
    ("encode_max_depth", &[(|settings| &mut settings.encode_depth_max, Takes::Between(1, INT_MAX))]),
    ("decode_max_depth", &[(|settings| &mut settings.decode_depth_max, Takes::Between(1, INT_MAX))]),
    ("encode_number_precision", &[(|settings| &mut settings.digits, Takes::Between(1, 14))]),
    ("encode_keep_buffer", &[(|settings| &mut settings.keeps_buffer, Takes::Words(2))]),
    ("encode_invalid_numbers", &[(|settings| &mut settings.encodes_invalid, Takes::Words(3))]),
    ("decode_invalid_numbers", &[(|settings| &mut settings.decodes_invalid, Takes::Words(2))]),
];

pub(crate) fn define(library: &Library<'_>, settings: &Rc<Cell<Settings>>) -> Result<()> {
    library.table.raw_set("_NAME", "cjson")?;
    library.table.raw_set("_VERSION", "2.1.0")?;
    library.table.raw_set("null", Value::NULL)?;
    type Conversion = fn(&Arguments<'_>, Settings) -> Result<Value>;
    for (name, convert) in [("encode", encode::encode as Conversion), ("decode", decode::decode)] {
        let settings = Rc::clone(settings);
        library.define(name, move |arguments| match arguments.len() {
            1 => convert(arguments, settings.get()),
            _ => Err(arguments.bad(1, "expected 1 argument")),
        })?;
    }
    for (name, parameters) in SETTERS {
        let settings = Rc::clone(settings);
        library.define(name, move |arguments| configure(arguments, &settings, parameters))?;
    }
    let meter = Rc::clone(library.meter);
    library.define("new", move |arguments| {
        meter.check()?;
        let library = Library::new(arguments.lua, &meter)?;
        define(&library, &Rc::default())?;
        Ok(library.table)
    })
}

/// Changes the settings whose arguments are not nil, and returns all of them.
fn configure(arguments: &Arguments<'_>, settings: &Cell<Settings>, parameters: &[Parameter]) -> Result<MultiValue> {
    if arguments.len() > parameters.len() {
        return Err(arguments.bad(parameters.len() + 1, "found too many arguments"));
    }
    let mut changed = settings.get();
    let mut results = MultiValue::new();
    for (index, (field, takes)) in (1..).zip(parameters) {
        let setting = field(&mut changed);
        if !arguments.value(index).is_nil() {
            *setting = read(arguments, index, *takes)?;
        }
        results.push_back(match (takes, *setting) {
            (Takes::Between(..), number) => Value::Number(number as f64),
            (Takes::Words(_), switch @ (OFF | ON)) => Value::Boolean(switch == ON),
            (Takes::Words(_), word) => arguments.string(SWITCH_WORDS[word].as_bytes())?,
        });
    }
    settings.set(changed);
    Ok(results)
}

fn read(arguments: &Arguments<'_>, index: usize, takes: Takes) -> Result<usize> {
    match (takes, arguments.value(index)) {
        (Takes::Words(_), Value::Boolean(is_on)) => Ok(usize::from(is_on)),
        (Takes::Words(count), _) => {
            let word = arguments.text(index)?;
            let found = SWITCH_WORDS[..count].iter().position(|known| word == *known);
            found.ok_or_else(|| arguments.bad(index, &format!("invalid option '{:.64}'", word.to_string_lossy())))
        }
        (Takes::Between(least, most), _) => {
            let number =
                usize::try_from(arguments.integer(index)?).ok().filter(|number| (least..=most).contains(number));
            number.ok_or_else(|| arguments.bad(1, &format!("expected integer between {least} and {most}")))
        }
    }
}
