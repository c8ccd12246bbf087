//! The Redis protocol, without I/O: parses requests, writes replies, and lists the commands.
//!
//! Always true:
//! - no input causes a panic: a request is complete, needs more bytes, or is a [`ProtocolError`];
//! - a request is not copied: its arguments are ranges of the buffer that it arrived in;
//! - [`Command`] is the only list of commands, with their arities, flags and keys.
//!
//! Start at [`Parser::parse`] for input, and at [`Reply`] for output.
#![deny(clippy::indexing_slicing)]

mod command;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
pub mod limits;
mod lower;
mod number;
mod parser;
mod reply;
mod reply_scanner;
mod request;
mod slot;

pub use command::{BAD_DIGEST, Command, DIGEST_BYTES, Flags, Group, KeyLocations, SeveralSlots};
pub use lower::lowered;
pub use number::{format_float, parse_float, parse_integer, parse_unsigned};
pub use parser::{ParseOutcome, Parser, ProtocolError, Trust};
pub use reply::{Cut, Protocol, Reply};
pub use reply_scanner::{NoReply, ReplyScanner, ScanOutcome};
pub use request::{OwnedRequest, Request, Span};
pub use slot::{SLOTS, key_slot};
