//! `| top 10 by user`, `| top 10 user`: the most frequent values of a field.

use crate::error::SearchLangError;
use crate::limits::TOP_VALUES_MAX;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::Pipe;

const WHAT: &str = "expected a number and a field, as in | top 10 by user";

pub(super) fn top(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    let Some(count) = pipe_words::count(scanner, TOP_VALUES_MAX, WHAT)? else {
        return Err(pipe_words::missing(scanner, WHAT));
    };
    pipe_words::take_keyword(scanner, "by");
    Ok(Pipe::Top { count, field: pipe_words::name(scanner, WHAT)? })
}
