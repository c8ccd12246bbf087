//! Go's `text/template` language, for alert rules and LogQL. The caller adds its own functions and variables.
//!
//! Always true:
//! - parsing finds syntax errors, unknown functions and undefined variables;
//! - a missing key of a map has the zero value, as with `missingkey=zero`;
//! - steps, recursion, memory and output are limited, and work is reported to [`Runtime::spend`];
//! - this crate does no I/O, and reads no clock.
//!
//! Start at [`Program::parse`] and [`run`].

mod error;
mod runtime;
mod value;

mod lex;
mod parse;

mod execute;

mod buffer;
mod builtins;
mod json;
pub mod limits;
mod printf;
mod time;

pub use buffer::TextBuffer;
pub use builtins::{title, url_query, wrong_count};
pub use error::{ParseError, RunError};
pub use execute::run;
pub use json::push_json;
pub use parse::Program;
pub use printf::{general, print};
pub use runtime::{Dialect, Runtime, Settings};
pub use time::{ParsedTime, format_time, parse_time};
pub use value::{Struct, Value};
