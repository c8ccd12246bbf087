//! `| stats count(), p95(duration) as slow by service, 1m`: figures over groups.
//!
//! ```text
//! stats    = figure { "," figure } [ "by" group { "," group } ]
//! figure   = function "(" [ arguments ] ")" [ "as" name ]
//! group    = ( name | duration ) [ "as" name ]
//! ```

use super::words;
use crate::error::SearchLangError;
use crate::nearest::nearest;
use crate::scanner::Scanner;
use basics::quantity::parse_duration;
use model::{Field, GroupColumn, Literal, Pipe, StatColumn, StatFunction, StatGroup, TimeStep, Zone};
use std::time::Duration;

pub(super) fn stats(scanner: &mut Scanner<'_>, zone: Zone) -> Result<Pipe, SearchLangError> {
    let columns = words::list(scanner, column)?;
    let mut has_step = false;
    let groups = match words::take_keyword(scanner, "by") {
        true => words::list(scanner, |scanner| {
            let by = group(scanner, &mut has_step, zone)?;
            Ok(GroupColumn { by, name: words::column_name(scanner)? })
        })?,
        false => Vec::new(),
    };
    Ok(Pipe::Stats { columns, groups })
}

/// `median` and `p95` are other names of a quantile.
const FUNCTIONS: &[&str] =
    &["count", "count_distinct", "sum", "avg", "min", "max", "quantile", "p50", "p95", "p99", "median", "rate"];

fn column(scanner: &mut Scanner<'_>) -> Result<StatColumn, SearchLangError> {
    let start = scanner.at();
    let name = words::word(scanner);
    if !FUNCTIONS.contains(&name) {
        scanner.return_to(start);
        let message = format!(
            "expected an aggregation such as count() or sum(bytes); available functions: {}",
            FUNCTIONS.join(", ")
        );
        let error = words::missing(scanner, &message);
        return Err(match nearest(name, FUNCTIONS) {
            Some(known) => error.suggest(known),
            None => error,
        });
    }
    if !words::take(scanner, "(") {
        let message = format!("expected parentheses after {name}, as in {}", usage(name));
        return Err(SearchLangError::new(start..scanner.at(), message).suggest(usage(name)));
    }
    let function = arguments(scanner, name)?;
    let name = words::column_name(scanner)?;
    Ok(StatColumn { function, name })
}

/// Reads the arguments and the closing parenthesis.
fn arguments(scanner: &mut Scanner<'_>, name: &str) -> Result<StatFunction, SearchLangError> {
    let function = function(scanner, name)?;
    if !words::take(scanner, ")") {
        return Err(words::missing(scanner, &format!("expected a closing parenthesis, as in {}", usage(name))));
    }
    Ok(function)
}

/// Reads the name of a figure's column as it is printed, such as `count()`; `None` leaves the scanner where it is.
pub(crate) fn take_column(scanner: &mut Scanner<'_>) -> Result<Option<Field>, SearchLangError> {
    let start = scanner.at();
    let name = words::word(scanner);
    if FUNCTIONS.contains(&name) && scanner.take("(") {
        return arguments(scanner, name).map(|function| Some(Field::Attribute(function.name().into())));
    }
    scanner.return_to(start);
    Ok(None)
}

fn function(scanner: &mut Scanner<'_>, name: &str) -> Result<StatFunction, SearchLangError> {
    scanner.skip_white_space();
    let is_empty = scanner.peek() == Some(')');
    Ok(match name {
        "count" if is_empty => StatFunction::Count(None),
        "rate" => StatFunction::Rate,
        "count" => StatFunction::Count(Some(argument(scanner, name)?)),
        "count_distinct" => StatFunction::CountDistinct(argument(scanner, name)?),
        "sum" => StatFunction::Sum(argument(scanner, name)?),
        "avg" => StatFunction::Average(argument(scanner, name)?),
        "min" => StatFunction::Min(argument(scanner, name)?),
        "max" => StatFunction::Max(argument(scanner, name)?),
        "p50" | "median" => StatFunction::Quantile { share: 0.5, field: argument(scanner, name)? },
        "p95" => StatFunction::Quantile { share: 0.95, field: argument(scanner, name)? },
        "p99" => StatFunction::Quantile { share: 0.99, field: argument(scanner, name)? },
        _ => {
            let share = share(scanner)?;
            if !words::take(scanner, ",") {
                return Err(words::missing(scanner, &format!("expected a comma, as in {}", usage(name))));
            }
            StatFunction::Quantile { share, field: argument(scanner, name)? }
        }
    })
}

fn usage(function: &str) -> String {
    match function {
        "count" | "rate" => format!("{function}()"),
        "quantile" => "quantile(0.95, bytes)".to_owned(),
        _ => format!("{function}(bytes)"),
    }
}

fn argument(scanner: &mut Scanner<'_>, function: &str) -> Result<Field, SearchLangError> {
    words::name(scanner, &format!("expected a field name, as in {}", usage(function)))
}

/// A number from 0 to 1.
fn share(scanner: &mut Scanner<'_>) -> Result<f64, SearchLangError> {
    scanner.skip_white_space();
    let span = words::span_of_next(scanner);
    let number = match Literal::number(scanner.rest().get(..span.len()).unwrap_or_default()) {
        Some(Literal::Number(number)) => Some(number),
        Some(Literal::Int(0)) => Some(0.0),
        Some(Literal::Int(1)) => Some(1.0),
        _ => None,
    };
    match number.filter(|number| (0.0..=1.0).contains(number)) {
        Some(number) => {
            scanner.advance(span.len());
            // Minus zero is zero.
            Ok(number.abs())
        }
        None => Err(SearchLangError::new(span, "a quantile must be a number from 0 to 1, as in quantile(0.95, bytes)")),
    }
}

fn group(scanner: &mut Scanner<'_>, has_step: &mut bool, zone: Zone) -> Result<StatGroup, SearchLangError> {
    if !scanner.peek().is_some_and(|next| next.is_ascii_digit()) {
        let what = "expected field names and at most one interval, as in by service, 1m";
        return words::name(scanner, what).map(StatGroup::Field);
    }
    let span = words::span_of_next(scanner);
    if std::mem::replace(has_step, true) {
        return Err(SearchLangError::new(span, "cannot group by more than one interval"));
    }
    match parse_duration(scanner.rest().get(..span.len()).unwrap_or_default())
        .ok()
        .filter(|step| *step > Duration::ZERO)
    {
        Some(step) => {
            scanner.advance(span.len());
            Ok(StatGroup::TimeBucket(TimeStep { width: step, zone }))
        }
        None => Err(SearchLangError::new(span, "expected an interval such as 1m, 30s or 1h30m").suggest("1m")),
    }
}
