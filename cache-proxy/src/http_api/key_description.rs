//! The description of one key, which the embedded engine and a backend both provide.

use resp::Command;
use schemars::JsonSchema;
use serde::Serialize;

/// The last index of a string that is shown, as an argument of `GETRANGE`: 64 KiB.
pub(super) const LAST_SHOWN_INDEX: &[u8] = b"65535";

#[derive(Default, Serialize, JsonSchema)]
pub(super) struct KeyDescription {
    /// The type, as returned by `TYPE`.
    #[serde(rename = "type")]
    pub(super) kind: String,
    /// Remaining time to live. Absent if the key does not expire.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ttl_ms: Option<u64>,
    /// The length of a string.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) bytes: Option<i64>,
    /// The first 64 KiB of a string.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) value: Option<String>,
    /// The number of elements of a collection.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) elements: Option<i64>,
}

/// Returns the command that counts the elements of a collection; `None` for strings and for types of modules.
pub(super) fn count_command(kind: &str) -> Option<Command> {
    match kind {
        "hash" => Some(Command::Hlen),
        "list" => Some(Command::Llen),
        "set" => Some(Command::Scard),
        "zset" => Some(Command::Zcard),
        "stream" => Some(Command::Xlen),
        _ => None,
    }
}
