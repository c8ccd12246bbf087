//! The routes for alerts, silences, saved rules and receivers. The crate `alerts` does their work.

pub(crate) mod backtest;
pub(crate) mod overview;
pub(crate) mod receivers;
pub(crate) mod saved_rules;
pub(crate) mod silences;
