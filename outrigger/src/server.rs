//! Runs the services in this process.
//!
//! Start at [`start::run`].

pub(crate) mod credentials;
pub(crate) mod data_version;
pub(crate) mod services;
pub(crate) mod start;
pub(crate) mod start_text;
pub(crate) mod token_file;
pub(crate) mod unfinished;
