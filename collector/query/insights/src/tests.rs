//! Tests that run every query, those of `executor` included.

mod deleted;
mod scans;
mod summaries;
