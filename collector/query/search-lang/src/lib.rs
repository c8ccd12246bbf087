//! Parses the search language into a [`model::Filter`].
//!
//! Always true:
//! - any text gets a result in time linear in its length: a filter, or an error with its location;
//! - a filter made here is at most [`limits::DEPTH_MAX`] parentheses deep, so that walking and dropping it is safe;
//! - nothing is looked up: an unknown field name is an attribute's key, and whether any record has it is not known
//!   here.
//!
//! docs/reference/query-language.md explains the operators, and [`model::Filter`] the meaning of a filter.
//!
//! Pipes may follow a filter; they are parsed here and run elsewhere. [`traceql`] compiles the selectors of Tempo's
//! language to the same filters.
//!
//! Start at [`parse`] and [`parse_pipeline`].

mod aggregation;
mod error;
mod field;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod grammar;
mod ip;
pub mod limits;
mod list;
mod nearest;
mod pipe_words;
mod pipes;
mod range;
mod regex;
mod render;
mod scanner;
mod time;
pub mod traceql;
mod value;

pub use error::SearchLangError;
pub use field::{parse_field, parse_fields, spell_field as field_name};
pub use render::render;
pub use time::parse_time;

use grammar::HasPipes;
use model::{Filter, Pipe, Present};

/// Compiles a query. White space alone is the filter that matches every record.
///
/// Relative times (`time>=-1h`) are counted from the present; days and times without a zone are those of its zone.
pub fn parse(text: &str, present: impl Into<Present>) -> Result<Filter, SearchLangError> {
    grammar::parse(text, present.into())
}

/// Compiles a query with pipes: `level>=warn | stats count() by service`.
///
/// The filter is read as in [`parse`], except that a `|` at the beginning of a word begins a pipe.
pub fn parse_pipeline(text: &str, present: impl Into<Present>) -> Result<(Filter, Vec<Pipe>), SearchLangError> {
    pipes::parse_pipeline(text, present.into())
}

/// Estimates the memory that the regular expressions of a query take while it runs. The query may have pipes.
pub fn regex_bytes(text: &str, present: Present) -> usize {
    if !text.contains('/') {
        return 0;
    }
    // The two readings differ in what a `|` means.
    pipes::regex_bytes(text, present, HasPipes::Yes).max(pipes::regex_bytes(text, present, HasPipes::No))
}

#[cfg(test)]
mod tests;
