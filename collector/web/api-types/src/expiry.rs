//! Data that is kept beyond its retention until an operator confirms its expiry.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct HeldExpiry {
    /// One entry for each signal whose expiry is held back.
    pub held: Vec<HeldSignal>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct HeldSignal {
    /// `logs`, `spans` or `metrics`.
    pub signal: String,
    /// `clock_jump` or `unknown_retention`.
    pub reason: String,
    /// The size of the parts that hold such data. They may also have records that stay.
    pub bytes: u64,
    /// The size and the time range of the data, in English.
    pub data: String,
    /// What is kept and why, in English.
    pub message: String,
    /// What an operator can do, in English.
    pub advice: String,
}
