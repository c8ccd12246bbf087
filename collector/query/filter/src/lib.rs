//! Decides which records of a slice match a filter.
//!
//! A filter is compiled once per query into a tree of conditions; a condition applies one of the operators below to the
//! values of one field. It takes a set of records and returns those that match, so each condition sees only what the
//! cheaper ones before it left undecided.
//!
//! The operators, one file each: [`text`] (words, and beside it [`exact`], [`wildcard`] and [`regex`]), [`equals`] and
//! [`one_of`] (whole values), [`ip_range`], [`compare`] (order), [`exists`]. [`row`] applies all of them to one row.
//! The values come from [`field`] and the files it names.
//!
//! Every loop over records checks a [`QueryGuard`], so the guards and their errors are defined here too. `executor`
//! decides which slices are read.
//!
//! Start at [`CompiledFilter`].

mod anywhere;
mod attribute;
mod bitmap;
mod body;
mod body_path;
mod compare;
mod compile;
mod compiled;
mod cut_short;
mod equals;
mod error;
mod exact;
mod exists;
mod field;
mod guard;
mod id;
mod index;
mod inventory;
mod ip_range;
mod level;
pub mod limits;
mod memo;
mod message;
mod number;
mod occurrences;
mod one_of;
mod parsed_fields;
mod prefilter;
mod record_field;
mod regex;
mod row;
mod series_guard;
mod service_label;
mod shredded;
mod slice;
mod stream;
mod strings;
mod text;
mod value_test;
mod wildcard;
mod worker_pool;

pub use attribute::own_values_at;
pub use bitmap::RowBitmap;
pub use body_path::{json_fields, logfmt_fields, other_body_values, values_at_path};
pub use compiled::CompiledFilter;
pub use cut_short::CutShort;
pub use error::QueryError;
pub use guard::{Fetches, QueryGuard, Stop};
pub use index::{SharedVerdicts, variable_keys};
pub use number::Number;
pub use parsed_fields::{parse_json, parse_logfmt};
pub use regex::compile as compile_regex;
pub use row::{RowFilter, RowValues};
pub use series_guard::SeriesGuard;
pub use service_label::may_be_service_label;
pub use slice::Slice;
pub use worker_pool::{Job, WorkerPool, Workers};

#[cfg(test)]
mod tests;
