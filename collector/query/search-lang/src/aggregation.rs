//! Aggregations such as `count()` and `p95(duration)`: in `stats`, and as the names of its columns in later pipes.

use crate::error::SearchLangError;
use crate::pipe_words;
use crate::scanner::Scanner;
use model::{Field, Literal, StatFunction};

/// `median` and `p95` are other names of a quantile.
pub(crate) const FUNCTIONS: &[&str] =
    &["count", "count_distinct", "sum", "avg", "min", "max", "quantile", "p50", "p95", "p99", "median", "rate"];

/// Reads the arguments and the closing parenthesis.
pub(crate) fn arguments(scanner: &mut Scanner<'_>, name: &str) -> Result<StatFunction, SearchLangError> {
    let function = function(scanner, name)?;
    if !pipe_words::take(scanner, ")") {
        return Err(pipe_words::missing(scanner, wording::pipe::closing_parenthesis_missing(usage(name))));
    }
    Ok(function)
}

/// Reads the name of a figure's column as it is printed, such as `count()`; `None` leaves the scanner where it is.
pub(crate) fn take_column(scanner: &mut Scanner<'_>) -> Result<Option<Field>, SearchLangError> {
    let start = scanner.at();
    let name = pipe_words::word(scanner);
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
            if !pipe_words::take(scanner, ",") {
                return Err(pipe_words::missing(scanner, wording::pipe::comma_missing(usage(name))));
            }
            StatFunction::Quantile { share, field: argument(scanner, name)? }
        }
    })
}

pub(crate) fn usage(function: &str) -> String {
    match function {
        "count" | "rate" => format!("{function}()"),
        "quantile" => "quantile(0.95, bytes)".to_owned(),
        _ => format!("{function}(bytes)"),
    }
}

fn argument(scanner: &mut Scanner<'_>, function: &str) -> Result<Field, SearchLangError> {
    pipe_words::name(scanner, wording::pipe::field_missing(usage(function)))
}

/// A number from 0 to 1.
fn share(scanner: &mut Scanner<'_>) -> Result<f64, SearchLangError> {
    scanner.skip_white_space();
    let span = pipe_words::span_of_next(scanner);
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
        None => Err(SearchLangError::new(span, wording::pipe::invalid_quantile())),
    }
}
