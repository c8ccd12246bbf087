//! Refuses meaningless pipes before anything is read.
//!
//! The columns of a table are known from the pipe that makes it, so a later pipe that asks for another column is a
//! error rather than an empty column.

use super::step::RowStep;
use super::{PipelineRequest, patterns, stats, stats::Stats, top};
use crate::filter_fields::FilterFields;
use filter::QueryError;
use model::{Field, Pipe, StatGroup};
use std::sync::Arc;

/// Refuses meaningless pipes before anything is read.
pub(super) fn check(request: &PipelineRequest) -> Result<(), QueryError> {
    let mut are_records = true;
    // The column names, if they are known: `parse` adds whatever it finds.
    let mut columns: Option<Vec<String>> = None;
    for pipe in &request.pipes {
        if let Some(columns) = &columns {
            check_names(pipe, columns)?;
        }
        match pipe {
            Pipe::Stats { columns: stats, groups } => {
                columns = Some(column_names(Stats::new(stats, groups, None)?.columns()));
            }
            Pipe::Top { field, .. } => columns = Some(column_names(top::Top::new(field, 0)?.columns())),
            Pipe::Patterns { .. } => columns = Some(column_names(&patterns::columns())),
            Pipe::Where(_) | Pipe::Parse { .. } | Pipe::Fields(_) => {
                let step = RowStep::new(pipe)?;
                if let Some(RowStep::Fields(choice)) = &step {
                    match choice.columns() {
                        Some(chosen) => columns = Some(column_names(chosen)),
                        None => {
                            let is_left_out =
                                |name: &String| choice.left_out().iter().any(|field| field.column_name() == *name);
                            columns =
                                columns.map(|names| names.into_iter().filter(|name| !is_left_out(name)).collect());
                        }
                    }
                }
                if let Some(RowStep::Parse(_)) = step {
                    columns = None;
                }
            }
            Pipe::Context { .. } if !are_records => return Err(QueryError::ContextWithoutRecords),
            Pipe::Sort(_) | Pipe::Limit(_) | Pipe::Context { .. } => {}
        }
        are_records &=
            matches!(pipe, Pipe::Where(_) | Pipe::Parse { .. } | Pipe::Sort(_) | Pipe::Limit(_) | Pipe::Context { .. });
    }
    Ok(())
}

/// Returns the names by which later pipes refer to these fields.
fn column_names(fields: &[Arc<Field>]) -> Vec<String> {
    fields.iter().map(|field| field.column_name()).collect()
}

/// Refuses a pipe that asks a table for a column that it lacks, which would silently yield nothing.
fn check_names(pipe: &Pipe, columns: &[String]) -> Result<(), QueryError> {
    let wanted = match pipe {
        Pipe::Where(filter) => FilterFields::new(filter).fields,
        Pipe::Stats { columns, groups } => {
            let groups = groups.iter().map(|group| match &group.by {
                StatGroup::Field(field) => field.clone(),
                StatGroup::TimeBucket(_) => Field::Time,
            });
            groups.chain(columns.iter().filter_map(|column| stats::function_field(&column.function).cloned())).collect()
        }
        Pipe::Top { field, .. } => vec![field.clone()],
        Pipe::Sort(keys) => keys.iter().map(|key| key.field.clone()).collect(),
        Pipe::Fields(chosen) => chosen.iter().map(|chosen| chosen.field.clone()).collect(),
        Pipe::Parse { from, .. } => from.iter().cloned().collect(),
        Pipe::Patterns { .. } | Pipe::Limit(_) | Pipe::Context { .. } => Vec::new(),
    };
    let unknown = wanted.iter().map(Field::column_name).find(|name| !columns.contains(name));
    match unknown {
        None => Ok(()),
        Some(name) => Err(QueryError::UnknownColumn { name: name.into(), columns: columns.join(", ").into() }),
    }
}
