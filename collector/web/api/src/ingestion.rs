//! The routes under `/api/v1/ingest`: what was received and refused, what senders should change, and what rules would do.

pub(crate) mod advice;
pub(crate) mod ledger;
pub(crate) mod preview;
pub(crate) mod refused;
pub(crate) mod usage;
