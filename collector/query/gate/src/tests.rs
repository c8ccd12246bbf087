//! Tests that run every query, those of `executor` and `names` included.

mod deleted;
mod scans;
