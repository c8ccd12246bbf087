//! `| context 5`, `| context before 2 after 10`: the records around each record.

use crate::error::SearchLangError;
use crate::limits::CONTEXT_RECORDS_MAX;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::Pipe;

pub(super) fn context(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    if let Some(both) = pipe_words::count(scanner, CONTEXT_RECORDS_MAX, wording::pipe::context_missing())? {
        return Ok(Pipe::Context { before: both, after: both });
    }
    let before = side(scanner, "before")?;
    let after = side(scanner, "after")?;
    if before.is_none() && after.is_none() {
        return Err(pipe_words::missing(scanner, wording::pipe::context_missing()));
    }
    Ok(Pipe::Context { before: before.unwrap_or(0), after: after.unwrap_or(0) })
}

fn side(scanner: &mut Scanner<'_>, keyword: &str) -> Result<Option<u32>, SearchLangError> {
    if !pipe_words::take_keyword(scanner, keyword) {
        return Ok(None);
    }
    match pipe_words::count(scanner, CONTEXT_RECORDS_MAX, wording::pipe::context_missing())? {
        Some(count) => Ok(Some(count)),
        None => Err(pipe_words::missing(scanner, wording::pipe::context_missing())),
    }
}
