//! The fields that a query names, for reporting those that no record has.
//!
//! Only attributes and parts of bodies are collected: other fields may be absent from records, but cannot be mistyped.

use model::{Field, Filter, Pipe, StatFunction, StatGroup, TextTarget};

/// The fields that a filter requires. Negated ones are omitted, since their absence excludes no record.
pub(crate) fn from_filter(filter: &Filter, fields: &mut Vec<Field>) {
    match filter {
        Filter::And(parts) | Filter::Or(parts) => {
            for part in parts {
                from_filter(part, fields);
            }
        }
        Filter::Text { target, .. }
        | Filter::Exact { target, .. }
        | Filter::Wildcard { target, .. }
        | Filter::Regex { target, .. } => {
            if let TextTarget::Field(field) = target {
                note(field, fields);
            }
        }
        Filter::Equals { field, .. }
        | Filter::OneOf { field, .. }
        | Filter::InIpRange { field, .. }
        | Filter::Exists(field)
        | Filter::Compare { field, .. }
        | Filter::Range { field, .. } => note(field, fields),
        Filter::All | Filter::Not(_) => {}
    }
}

/// The record fields that pipes use, up to the first pipe that creates fields: later names may refer to those.
pub(crate) fn from_pipes(pipes: &[Pipe]) -> Vec<Field> {
    let mut fields = Vec::new();
    for pipe in pipes {
        match pipe {
            Pipe::Where(filter) => from_filter(filter, &mut fields),
            Pipe::Sort(keys) => {
                for key in keys {
                    note(&key.field, &mut fields);
                }
            }
            Pipe::Limit(_) | Pipe::Context { .. } => {}
            Pipe::Patterns { .. } => break,
            Pipe::Top { field, .. } => {
                note(field, &mut fields);
                break;
            }
            Pipe::Stats { columns, groups } => {
                for field in columns.iter().filter_map(|column| from_function(&column.function)) {
                    note(field, &mut fields);
                }
                for group in groups {
                    match &group.by {
                        StatGroup::Field(field) => note(field, &mut fields),
                        StatGroup::TimeBucket(_) => {}
                    }
                }
                break;
            }
            Pipe::Fields(chosen) => {
                for chosen in chosen.iter().filter(|chosen| !chosen.is_left_out) {
                    note(&chosen.field, &mut fields);
                }
                break;
            }
            Pipe::Parse { from, .. } => {
                if let Some(field) = from {
                    note(field, &mut fields);
                }
                break;
            }
        }
    }
    fields
}

fn from_function(function: &StatFunction) -> Option<&Field> {
    match function {
        StatFunction::Count(field) => field.as_ref(),
        StatFunction::CountDistinct(field)
        | StatFunction::Sum(field)
        | StatFunction::Average(field)
        | StatFunction::Min(field)
        | StatFunction::Max(field)
        | StatFunction::Quantile { field, .. } => Some(field),
        StatFunction::Rate => None,
    }
}

fn note(field: &Field, fields: &mut Vec<Field>) {
    if matches!(field, Field::Attribute(_) | Field::BodyPath(_)) && !fields.contains(field) {
        fields.push(field.clone());
    }
}

#[cfg(test)]
mod tests;
