//! The data of the live tail's events, other than records.

use crate::completeness::MissingCollector;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize)]
pub struct TailBegin {
    pub after: Option<String>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TailMissed {
    pub reason: String,
    pub records: Option<u64>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TailMissing {
    pub missing: Vec<MissingCollector>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TailEnd {
    pub reason: String,
}
