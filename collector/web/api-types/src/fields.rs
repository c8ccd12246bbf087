//! The fields of records, and their values. `C` is a cell.

use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Fields {
    pub fields: Vec<FieldUsage>,
    /// There are more fields than `limit`.
    pub has_more: bool,
    /// Older records may match too. The counts are exact for the sample.
    pub is_sample: bool,
    /// Records in the sample.
    pub records: u64,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FieldUsage {
    /// The name in query syntax: an attribute's key, or `body.name` for a field of a structured body.
    pub name: String,
    /// Records that have the field.
    pub records: u64,
    /// Their share of the sample, from 0 to 1.
    pub share: f64,
    /// Records by the type of the value: `string`, `int`, `double`, `bool`, `bytes`, `list`, `map`, `null`.
    pub types: BTreeMap<String, u64>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FieldValues<C = Value> {
    /// The values did not fit the memory, so rare ones may be missing. Absent otherwise.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub approximate: bool,
    pub field: String,
    /// There are more values than `limit`.
    pub has_more: bool,
    /// Matching records, including those without the field.
    pub matched: u64,
    pub values: Vec<ValueCount<C>>,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct ValueCount<C = Value> {
    #[schemars(with = "u64")]
    pub count: C,
    pub value: C,
}
