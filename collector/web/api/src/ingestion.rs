//! The routes under `/api/v1/ingest`: what was received, what was refused, and what senders should change.

pub(crate) mod advice;
pub(crate) mod ledger;
pub(crate) mod refused;
