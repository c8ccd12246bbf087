//! Finds the fields that a filter reads.

use model::{Field, Filter, TextTarget};

/// What a filter reads of a record.
#[derive(Debug, Default)]
pub(crate) struct FilterFields {
    /// The fields that it names.
    pub(crate) fields: Vec<Field>,
    /// It also has a term without a field, which may match anywhere.
    pub(crate) has_anywhere: bool,
}

/// The fields that a filter reads; `None` if it has a term without a field.
pub(crate) fn all_fields_of_filter(filter: &Filter) -> Option<Vec<Field>> {
    let reads = FilterFields::new(filter);
    (!reads.has_anywhere).then_some(reads.fields)
}

impl FilterFields {
    pub(crate) fn new(filter: &Filter) -> FilterFields {
        let mut reads = FilterFields::default();
        reads.collect(filter);
        reads
    }

    /// The recursion is bounded, because the filter has already been compiled.
    fn collect(&mut self, filter: &Filter) {
        match filter {
            Filter::All => {}
            Filter::And(parts) | Filter::Or(parts) => {
                for part in parts {
                    self.collect(part);
                }
            }
            Filter::Not(inner) => self.collect(inner),
            Filter::Text { target, .. }
            | Filter::Exact { target, .. }
            | Filter::Wildcard { target, .. }
            | Filter::Regex { target, .. } => match target {
                TextTarget::Anywhere => self.has_anywhere = true,
                TextTarget::Field(field) | TextTarget::Printed(field) => self.fields.push(field.clone()),
            },
            Filter::Equals { field, .. }
            | Filter::OneOf { field, .. }
            | Filter::InIpRange { field, .. }
            | Filter::Exists(field)
            | Filter::Compare { field, .. }
            | Filter::Range { field, .. } => self.fields.push(field.clone()),
        }
    }
}
