//! `| sort by count desc, user`: the order of rows.

use crate::error::SearchLangError;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::{Pipe, SortKey};

pub(super) fn sort(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    pipe_words::take_keyword(scanner, "by");
    let keys = pipe_words::list(scanner, |scanner| {
        let field = pipe_words::name(scanner, wording::pipe::fields_missing("| sort by count() desc, user"))?;
        let is_descending = pipe_words::take_keyword(scanner, "desc");
        if !is_descending {
            pipe_words::take_keyword(scanner, "asc");
        }
        Ok(SortKey { field, is_descending })
    })?;
    Ok(Pipe::Sort(keys))
}
