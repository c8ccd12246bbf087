//! `| stats count(), p95(duration) as slow by service, 1m`: figures over groups.
//!
//! ```text
//! stats    = figure { "," figure } [ "by" group { "," group } ]
//! figure   = function "(" [ arguments ] ")" [ "as" name ]
//! group    = ( name | duration ) [ "as" name ]
//! ```

use crate::aggregation::{FUNCTIONS, arguments, usage};
use crate::error::SearchLangError;
use crate::nearest::nearest;
use crate::pipe_words;
use crate::scanner::Scanner;
use basics::quantity::parse_duration;
use model::{GroupColumn, Pipe, StatColumn, StatGroup, TimeStep, Zone};
use std::time::Duration;

pub(super) fn stats(scanner: &mut Scanner<'_>, zone: Zone) -> Result<Pipe, SearchLangError> {
    let columns = pipe_words::list(scanner, column)?;
    let mut has_step = false;
    let groups = if pipe_words::take_keyword(scanner, "by") {
        pipe_words::list(scanner, |scanner| {
            let by = group(scanner, &mut has_step, zone)?;
            Ok(GroupColumn { by, name: pipe_words::column_name(scanner)? })
        })?
    } else {
        Vec::new()
    };
    Ok(Pipe::Stats { columns, groups })
}

fn column(scanner: &mut Scanner<'_>) -> Result<StatColumn, SearchLangError> {
    let start = scanner.at();
    let name = pipe_words::word(scanner);
    if !FUNCTIONS.contains(&name) {
        scanner.return_to(start);
        let message = wording::pipe::aggregation_missing(FUNCTIONS.join(", "));
        let error = pipe_words::missing(scanner, message);
        return Err(match nearest(name, FUNCTIONS) {
            Some(known) => error.suggest(known),
            None => error,
        });
    }
    if !pipe_words::take(scanner, "(") {
        let message = wording::pipe::parentheses_missing(name, usage(name));
        return Err(SearchLangError::new(start..scanner.at(), message).suggest(usage(name)));
    }
    let function = arguments(scanner, name)?;
    let name = pipe_words::column_name(scanner)?;
    Ok(StatColumn { function, name })
}

fn group(scanner: &mut Scanner<'_>, has_step: &mut bool, zone: Zone) -> Result<StatGroup, SearchLangError> {
    if !scanner.peek().is_some_and(|next| next.is_ascii_digit()) {
        let what = wording::pipe::groups_missing();
        return pipe_words::name(scanner, what).map(StatGroup::Field);
    }
    let span = pipe_words::span_of_next(scanner);
    if std::mem::replace(has_step, true) {
        return Err(SearchLangError::new(span, wording::pipe::several_intervals()));
    }
    match parse_duration(scanner.rest().get(..span.len()).unwrap_or_default())
        .ok()
        .filter(|step| *step > Duration::ZERO)
    {
        Some(step) => {
            scanner.advance(span.len());
            Ok(StatGroup::TimeBucket(TimeStep { width: step, zone }))
        }
        None => Err(SearchLangError::new(span, wording::pipe::invalid_interval()).suggest("1m")),
    }
}
