//! Lua 5.1 scripts for the embedded cache, with the libraries and error texts of Redis.
//!
//! This crate knows no keys and no clients. A script reaches data only through a [`Host`], which checks and runs each command
//! and can undo them all.
//!
//! Always true:
//! - a script that is stopped, at a limit or by `SCRIPT KILL`, is rolled back; one that fails by itself keeps its writes;
//! - a script cannot catch a stop, and leaves nothing behind that a later script can read;
//! - tenants never share an interpreter;
//! - at [`Pace::Short`] a script gives up after about a millisecond, and its caller runs it again on another thread.
//!
//! Start at [`Scripts::evaluate`]. `sandbox.lua` lists all that a script can see.

mod arguments;
mod error;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod host;
mod interpreter;
mod libraries;
pub mod limits;
mod meter;
mod number;
mod pattern;
mod replies;
mod script;
mod scripts;
mod store;

pub use error::ScriptError;
pub use host::{Host, LogLine, Pace};
pub use script::{Digest, digest};
pub use scripts::{ScriptSettings, Scripts};

/// What `INFO`, `HELLO` and `redis.REDIS_VERSION` announce. Clients choose commands by it, so it is the newest version whose
/// commands for strings, collections and streams are all here.
pub const REDIS_VERSION: &str = "8.4.0";
/// The same with one byte for each part.
const REDIS_VERSION_NUMBER: i64 = 0x08_04_00;

#[cfg(test)]
mod tests;
