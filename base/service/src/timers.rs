//! Lets a test shorten the fixed pauses and intervals of the process, so that it does not wait a minute for a resend.
//!
//! Always true:
//! - only a pause or an interval that no configuration key can shorten enough goes through [`scaled`];
//! - a timeout never does, because a shorter one would fail on a busy machine;
//! - until [`set_speedup`] is called, every timer has its full length.
//!
//! Start at [`scaled`].

use std::ffi::OsStr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use crate::limits::TIMER_SPEEDUP_MAX;

/// The environment variable that holds the factor.
pub const SPEEDUP_VARIABLE: &str = "OUTRIGGER_TIMER_SPEEDUP";

static SPEEDUP: AtomicU32 = AtomicU32::new(1);

/// The value of [`SPEEDUP_VARIABLE`] is not a valid factor.
#[derive(Debug, thiserror::Error)]
#[error("{SPEEDUP_VARIABLE} is {value:?}; unset it, or use a whole number from 1 to {TIMER_SPEEDUP_MAX}")]
pub struct InvalidSpeedup {
    value: String,
}

/// Shortens a fixed pause or interval by the factor of this process.
pub fn scaled(duration: Duration) -> Duration {
    duration / speedup()
}

/// The factor of this process, which is 1 outside tests.
pub fn speedup() -> u32 {
    SPEEDUP.load(Ordering::Relaxed)
}

/// Sets the factor from the value of [`SPEEDUP_VARIABLE`]. The process calls it once, before it starts a service.
pub fn set_speedup(value: Option<&OsStr>) -> Result<(), InvalidSpeedup> {
    let factor = parse_speedup(value)?;
    SPEEDUP.store(factor, Ordering::Relaxed);
    Ok(())
}

fn parse_speedup(value: Option<&OsStr>) -> Result<u32, InvalidSpeedup> {
    let text = value.unwrap_or_default().to_string_lossy();
    if text.is_empty() {
        return Ok(1);
    }
    match text.parse() {
        Ok(factor @ 1..=TIMER_SPEEDUP_MAX) => Ok(factor),
        Ok(_) | Err(_) => Err(InvalidSpeedup { value: text.into_owned() }),
    }
}

#[cfg(test)]
mod tests;
