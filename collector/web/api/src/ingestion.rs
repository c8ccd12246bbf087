//! The routes under `/api/v1/ingest`: what was received and refused, what senders should change, what rules would do, and
//! the rules that tenants save.

pub(crate) mod advice;
pub(crate) mod ledger;
pub(crate) mod preview;
pub(crate) mod refused;
pub(crate) mod saved_rules;
pub(crate) mod usage;
