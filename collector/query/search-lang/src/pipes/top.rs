//! `| top 10 by user`, `| top 10 user`: the most frequent values of a field.

use crate::error::SearchLangError;
use crate::limits::TOP_VALUES_MAX;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::Pipe;

pub(super) fn top(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    let Some(count) = pipe_words::count(scanner, TOP_VALUES_MAX, wording::pipe::number_and_field_missing())? else {
        return Err(pipe_words::missing(scanner, wording::pipe::number_and_field_missing()));
    };
    pipe_words::take_keyword(scanner, "by");
    Ok(Pipe::Top { count, field: pipe_words::name(scanner, wording::pipe::number_and_field_missing())? })
}
