//! The routes that log records and spans both have, under `/api/v1/logs` and `/api/v1/spans`.

mod compare;
mod context;
mod csv;
mod delete;
mod export;
mod field_values;
mod fields;
pub(crate) mod histogram;
mod named_fields;
mod no_results;
mod paths;
mod patterns;
mod query;
mod search;
mod tail;

use api_core::state::Routes;
use model::Signal;

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    search::declare(routes, signal);
    query::declare(routes, signal);
    histogram::declare(routes, signal);
    fields::declare(routes, signal);
    field_values::declare(routes, signal);
    patterns::declare(routes, signal);
    compare::declare(routes, signal);
    context::declare(routes, signal);
    tail::declare(routes, signal);
    export::declare(routes, signal);
    delete::declare(routes, signal);
}
