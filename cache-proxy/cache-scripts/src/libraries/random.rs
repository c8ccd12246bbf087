//! `math.random` and `math.randomseed`. Lua's own use the C library's generator, which all tenants would share.
//!
//! This is POSIX's `lrand48`, so a script that sets a seed gets the same numbers as in Redis.

use crate::arguments::{Arguments, Library};
use crate::number::truncate;
use mlua::{Error, Result};
use std::cell::Cell;
use std::rc::Rc;

/// The 48 bits of the generator's state.
#[derive(Debug, Default)]
pub(crate) struct Random(Cell<u64>);

impl Random {
    pub(crate) fn set(&self, state: u64) {
        self.0.set(state);
    }

    /// A number from 0 up to, but not including, 1.
    fn next(&self) -> f64 {
        const MOST: u64 = (1 << 31) - 1;
        self.0.set(self.0.get().wrapping_mul(0x5_DEEC_E66D).wrapping_add(0xB) & ((1 << 48) - 1));
        ((self.0.get() >> 17) % MOST) as f64 / MOST as f64
    }
}

pub(crate) fn define(library: &Library<'_>, random: &Rc<Random>) -> Result<()> {
    let drawn = Rc::clone(random);
    let seeded = Rc::clone(random);
    library.define("random", move |arguments| draw(arguments, drawn.next()))?;
    library.define("randomseed", move |arguments| {
        seeded.set(arguments.integer(1)?.cast_unsigned() << 16 | 0x330E);
        Ok(())
    })
}

fn draw(arguments: &Arguments<'_>, fraction: f64) -> Result<f64> {
    let (least, most) = match arguments.len() {
        0 => return Ok(fraction),
        1 => (1.0, integer_argument(arguments, 1)?),
        2 => (integer_argument(arguments, 1)?, integer_argument(arguments, 2)?),
        _ => return Err(Error::runtime("wrong number of arguments")),
    };
    if least > most {
        return Err(arguments.bad(arguments.len(), "interval is empty"));
    }
    Ok((fraction * (most - least + 1.0)).floor() + least)
}

/// Reads a numeric argument and drops its fraction.
fn integer_argument(arguments: &Arguments<'_>, index: usize) -> Result<f64> {
    arguments.number(index).map(|number| truncate(number) as f64)
}
