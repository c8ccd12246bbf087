//! `| limit 100`: the maximum number of rows.

use crate::error::SearchLangError;
use crate::limits::PIPE_LIMIT_MAX;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::Pipe;

pub(super) fn limit(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    let what = || wording::pipe::number_missing("| limit 100");
    match pipe_words::count(scanner, PIPE_LIMIT_MAX, what())? {
        Some(count) => Ok(Pipe::Limit(u64::from(count))),
        None => Err(pipe_words::missing(scanner, what())),
    }
}
