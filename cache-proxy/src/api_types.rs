//! The responses of the HTTP API that the CLI deserializes.
//!
//! Type parameters let the server write data without copying it, and a client keep it as raw JSON.

pub use crate::http_api::batch_writer::BatchResponse;
pub use crate::http_api::browse::{DatabaseSize, Databases, KeyPage, SlowCommand, SlowCommands};
pub use crate::http_api::inspect::{KeyContent, KeySummary};
pub use crate::http_api::stats::HotKeys;
pub use crate::http_api::usage::{HotKey, KeyCounts, NamespaceCounts, Stats, Usage};
pub use crate::telemetry::tail::TailLine;
