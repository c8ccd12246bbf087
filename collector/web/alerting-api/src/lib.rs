//! The routes of the native API for alerting: alerts, silences, saved rules and receivers.
//!
//! Handlers translate between JSON and the crate `alerts`, which does the work. The crate `api` adds them to its router.
//!
//! Start at [`declare`].

mod backtest;
mod limits;
mod overview;
mod receivers;
mod saved_rules;
mod silences;
mod slos;

use alerts::{AlertReceivers, RuleRegistry};
use api_core::state::{QueryState, Routes};
use axum::extract::FromRef;
use std::sync::Arc;

/// Declares the routes that read or change the state of alerting.
pub fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<RuleRegistry>: FromRef<S>,
    AlertReceivers: FromRef<S>,
{
    overview::declare(routes);
    receivers::declare(routes);
    silences::declare(routes);
    saved_rules::declare(routes);
    slos::declare(routes);
}

/// Declares the routes that only run queries.
pub fn declare_queries(routes: &mut Routes) {
    backtest::declare(routes);
    overview::declare_curves(routes);
}
