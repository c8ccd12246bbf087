//! `| limit 100`: the maximum number of rows.

use crate::error::SearchLangError;
use crate::limits::PIPE_LIMIT_MAX;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::Pipe;

const WHAT: &str = "expected a number, as in | limit 100";

pub(super) fn limit(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    match pipe_words::count(scanner, PIPE_LIMIT_MAX, WHAT)? {
        Some(count) => Ok(Pipe::Limit(u64::from(count))),
        None => Err(pipe_words::missing(scanner, WHAT)),
    }
}
