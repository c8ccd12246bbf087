//! `| parse regex /(?P<x>..)/ from f`, `| parse json`, `| parse logfmt`: fields out of a text.

use crate::error::SearchLangError;
use crate::nearest::nearest;
use crate::scanner::Scanner;
use crate::{pipe_words, regex};
use model::{ParseSyntax, Pipe};

pub(super) fn parse(scanner: &mut Scanner<'_>) -> Result<Pipe, SearchLangError> {
    scanner.skip_white_space();
    let start = scanner.at();
    let syntax = match pipe_words::word(scanner) {
        "regex" => regex_with_names(scanner)?,
        "json" => ParseSyntax::Json,
        "logfmt" => ParseSyntax::Logfmt,
        other => {
            scanner.return_to(start);
            let what = wording::pipe::syntax_missing();
            let error = pipe_words::missing(scanner, what);
            return Err(match nearest(other, &["regex", "json", "logfmt"]) {
                Some(known) => error.suggest(known),
                None => error,
            });
        }
    };
    let from = if pipe_words::take_keyword(scanner, "from") {
        Some(pipe_words::name(scanner, wording::pipe::source_field_missing())?)
    } else {
        None
    };
    Ok(Pipe::Parse { syntax, from })
}

fn regex_with_names(scanner: &mut Scanner<'_>) -> Result<ParseSyntax, SearchLangError> {
    scanner.skip_white_space();
    let Some(slashed) = scanner.slashed_anywhere() else {
        return Err(pipe_words::missing(scanner, wording::pipe::regex_missing()));
    };
    if regex::check(&slashed, &mut scanner.regex_cost).map_err(regex::without_suggestion)?.is_empty() {
        let message = wording::pipe::named_group_missing();
        return Err(SearchLangError::new(slashed.span, message));
    }
    Ok(ParseSyntax::Regex(slashed.text.into()))
}
