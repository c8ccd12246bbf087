//! `| fields a, b as c, -d`: which fields are shown, and as what.

use crate::error::SearchLangError;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::{ChosenField, Pipe};

pub(super) fn fields(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    let chosen = pipe_words::list(scanner, |scanner| {
        let is_left_out = scanner.take("-");
        let field = pipe_words::name(scanner, wording::pipe::fields_missing("| fields user, body.id, -trace_id"))?;
        let name = if is_left_out { None } else { pipe_words::column_name(scanner)? };
        Ok(ChosenField { field, name, is_left_out })
    })?;
    Ok(Pipe::Fields(chosen))
}
