//! Conditions on the status that a span was sent with.
//!
//! A span that was sent without a status is stored as an error if it has [failed](AddedAttribute::Failure) by other signs. The APIs of
//! Tempo and Jaeger show the status that was sent, so their searches must find that one.

use model::{AddedAttribute, AttributeScope, Field, Filter, RecordField};

/// The spans that were sent with a status, and that meet a condition on [`RecordField::Status`].
pub fn with_sent_status(condition: Filter) -> Filter {
    Filter::And(vec![condition, Filter::Not(Box::new(has_derived_status()))])
}

/// The spans that were sent without a status.
pub fn without_sent_status() -> Filter {
    let has_status = Filter::Exists(Field::Record(RecordField::Status));
    Filter::Or(vec![Filter::Not(Box::new(has_status)), has_derived_status()])
}

fn has_derived_status() -> Filter {
    Filter::Exists(Field::Scoped(AttributeScope::Record, AddedAttribute::Failure.key().into()))
}
