//! The catalogue of errors and findings that people read, each by its code, in English and Korean.
//!
//! Always true:
//! - an entry is a function with one parameter for each argument, so a wrong code or a missing argument does not compile;
//! - an argument is inserted once and never read as a template, so a user's `{name}` stays text;
//! - a response carries both languages, so the web UI has no copy of any entry.
//!
//! Start at [`Wording`]. Each public module lists the entries of one subject.

#[macro_use]
mod entry;
mod wording;

pub mod access;
pub mod alerting;
pub mod bridge;
pub mod dashboard;
pub mod file;
pub mod finding;
pub mod grafana;
pub mod incident;
pub mod infrastructure;
pub mod ingestion;
pub mod pipe;
pub mod query;
pub mod search;
pub mod step;
pub mod storage;
pub mod view;

pub use wording::{Language, Wording, first_names};

#[cfg(test)]
mod tests;
