//! Lets a database aggregate records that go through `parse` and `where` before a pipe that groups them.
//!
//! The database finds the parsed fields itself. The record of a group has those that tell groups apart as JSON in its body.
//!
//! Start at [`after_steps`].

use crate::filter_fields::all_fields_of_filter;
use crate::limits::SUMMARIZED_PARSERS_MAX;
use filter::compile_regex;
use model::{DerivedField, Field, FieldSource, ParseSyntax, Pipe, RecordField};
use record_store::SummaryRequest;

/// The pipe that turns the body of a group's record into its fields.
pub(super) const PARSE_GROUP: Pipe = Pipe::Parse { syntax: ParseSyntax::Json, from: None };

/// Changes a request for the rows that leave some steps into one for the records that enter them.
///
/// `None` unless the steps are parsers followed by filters.
pub(super) fn after_steps(mut request: SummaryRequest, steps: &[Pipe]) -> Option<SummaryRequest> {
    let parser_count = steps.iter().take_while(|step| matches!(step, Pipe::Parse { .. })).count();
    if parser_count > SUMMARIZED_PARSERS_MAX {
        return None;
    }
    let (parsers, filters) = steps.split_at(parser_count);
    let mut read = Vec::from_iter(request.measures.iter().map(|measure| measure.field.clone()));
    for step in filters {
        let Pipe::Where(filter) = step else { return None };
        read.extend(all_fields_of_filter(filter)?);
        request.conditions.push(filter.clone());
    }
    // A parsed `message` hides the record's own, and the body of a group's record is not that of its records.
    let is_message = |field: &Field| *field == Field::Record(RecordField::Message);
    let is_of_body =
        |field: &Field| matches!(field, Field::Body | Field::BodyPath(_) | Field::Record(RecordField::Name));
    if read.iter().chain(&request.fields).any(is_message) || request.fields.iter().any(is_of_body) {
        return None;
    }
    request.derived_groups = derived_fields(&request.fields, parsers)?;
    request.derived = derived_fields(&read, parsers)?;
    for field in &mut request.derived {
        field.sources.push(FieldSource::Attribute(field.name.clone()));
    }
    Some(request)
}

/// Those of some fields that the parsers may make, each once.
fn derived_fields(fields: &[Field], parsers: &[Pipe]) -> Option<Vec<DerivedField>> {
    let mut derived: Vec<DerivedField> = Vec::new();
    for field in fields {
        let Field::Attribute(name) = field else { continue };
        let sources = sources(name, parsers)?;
        if !sources.is_empty() && derived.iter().all(|known| known.name != *name) {
            derived.push(DerivedField { name: name.clone(), sources, is_label: false });
        }
    }
    Some(derived)
}

/// Where the parsers may find a field. A later one replaces what an earlier one has made.
fn sources(name: &str, parsers: &[Pipe]) -> Option<Vec<FieldSource>> {
    let mut sources = Vec::new();
    for (index, parser) in parsers.iter().enumerate().rev() {
        let Pipe::Parse { syntax, from } = parser else { return None };
        let from = from.as_ref().unwrap_or(&Field::Body);
        match (syntax, from) {
            (ParseSyntax::Json, Field::Body) => sources.push(FieldSource::Json(name.into())),
            (ParseSyntax::Logfmt, Field::Body) => sources.push(FieldSource::Logfmt(name.into())),
            (ParseSyntax::Json | ParseSyntax::Logfmt, _) => return None,
            (ParseSyntax::Regex(regex), _) => {
                if compile_regex(regex).ok()?.capture_names().any(|group| group == Some(name)) {
                    let input = if *from == Field::Body { None } else { Some(input(from, &parsers[..index])?) };
                    sources.push(FieldSource::Capture { input, regex: regex.clone(), group: name.into() });
                }
            }
        }
    }
    Some(sources)
}

/// Where a field other than the body has its value after some parsers.
fn input(field: &Field, parsers: &[Pipe]) -> Option<Vec<FieldSource>> {
    match field {
        Field::Attribute(name) => {
            let mut sources = sources(name, parsers)?;
            sources.push(FieldSource::Attribute(name.clone()));
            Some(sources)
        }
        Field::BodyPath(path) => Some(vec![FieldSource::BodyPath(path.clone())]),
        _ => None,
    }
}
