//! Conditions on the status that a span was sent with.
//!
//! The stored status differs from it if the span has [`AddedAttribute::Failure`]. The APIs of Tempo and Jaeger show the status that
//! was sent, so their searches must find that one.

use model::{AddedAttribute, AttributeScope, Field, Filter, NO_FAILURE, RecordField, SpanStatus};

/// The spans that were sent with a status for whose name `is_wanted` holds. `unset` is one of the names.
pub fn with_sent_status(is_wanted: impl Fn(&str) -> bool) -> Filter {
    let status = Field::Record(RecordField::Status);
    let failure = Field::Scoped(AttributeScope::Record, AddedAttribute::Failure.key().into());
    let is_derived = Filter::Exists(failure.clone());
    let is_as_sent = Filter::Not(Box::new(is_derived.clone()));
    let is_error = Filter::Equals { field: status.clone(), value: SpanStatus::Error.name().into() };
    let mut ways: Vec<Filter> = Vec::new();
    if is_wanted("unset") {
        ways.push(Filter::And(vec![Filter::Not(Box::new(Filter::Exists(status.clone()))), is_as_sent.clone()]));
        ways.push(Filter::And(vec![is_error.clone(), is_derived]));
    }
    if is_wanted(SpanStatus::Ok.name()) {
        ways.push(Filter::Equals { field: status, value: SpanStatus::Ok.name().into() });
    }
    if is_wanted(SpanStatus::Error.name()) {
        ways.push(Filter::And(vec![is_error, is_as_sent]));
        ways.push(Filter::Equals { field: failure, value: NO_FAILURE.into() });
    }
    Filter::Or(ways)
}
