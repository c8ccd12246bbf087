//! The routes under `/api/v1/ingest`: what was received and refused, what senders should change, what rules would do, and
//! the rules that tenants save. The crate `api` adds them to its router.
//!
//! Start at [`declare_queries`] and [`declare`].

mod advice;
mod ledger;
mod limits;
mod preview;
mod refused;
mod saved_rules;
mod usage;

pub use advice::for_empty_search as advice_for_empty_search;
pub use saved_rules::declare;
pub use saved_rules::store::IngestionRuleStore;

use api_core::state::Routes;

/// Declares the routes that need only the state of queries.
pub fn declare_queries(routes: &mut Routes) {
    ledger::declare(routes);
    refused::declare(routes);
    advice::declare(routes);
    preview::declare(routes);
    usage::declare(routes);
}
