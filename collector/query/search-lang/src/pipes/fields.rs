//! `| fields a, b as c, -d`: which fields are shown, and as what.

use super::words;
use crate::error::SearchLangError;
use crate::scanner::Scanner;
use model::{ChosenField, Pipe};

pub(super) fn fields(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    let chosen = words::list(scanner, |scanner| {
        let is_left_out = scanner.take("-");
        let field = words::name(scanner, "expected field names, as in | fields user, body.id, -trace_id")?;
        let name = if is_left_out { None } else { words::column_name(scanner)? };
        Ok(ChosenField { field, name, is_left_out })
    })?;
    Ok(Pipe::Fields(chosen))
}
