//! `| patterns`, `| patterns 20`: the shapes of the bodies.

use crate::error::SearchLangError;
use crate::limits::TOP_VALUES_MAX;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::Pipe;

pub(super) fn patterns(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    let count = pipe_words::count(scanner, TOP_VALUES_MAX, wording::pipe::number_missing("| patterns 20"))?;
    Ok(Pipe::Patterns { count })
}
