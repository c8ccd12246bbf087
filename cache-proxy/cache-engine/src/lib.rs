//! The embedded cache: an in-memory substitute for Redis, synchronous and without I/O.
//!
//! One engine holds the databases of one tenant, and shares a memory limit with the other tenants' engines
//! ([`SharedMemory`]). Its owner runs commands one at a time; each sees the complete effects of earlier ones. Time,
//! randomness and memory are injected.
//!
//! Always true:
//! - keys take no more memory than was reserved for them (see [`Engine::run`]);
//! - messages for other clients are collected in order as [`PushMessage`]s, for the owner of the connections to
//!   deliver;
//! - a command's working memory and its reply are reserved before they are allocated;
//! - a command replies with the exact text of Redis, or says that the engine does not support it.
//!
//! Start at [`Engine::run`]; `commands` has the commands, one family per file.

mod call;
mod caller;
mod changes;
mod commands;
mod context;
mod database;
mod database_id;
mod defragment;
mod dump;
mod encoding;
mod engine;
mod error;
#[cfg(any(test, feature = "fuzz"))]
mod fuzz;
mod glob;
mod hash;
mod journal;
pub mod limits;
mod list;
mod memory;
mod recorder;
mod saved;
mod settings;
mod sorted_set;
mod stream;
mod table;
mod value;
mod weight;

pub use caller::{Caller, ClientId};
pub use context::{Channel, Counts, EvictedWork, Namespace, PushMessage, Subscriptions, TrackingSettings};
pub use defragment::{Defragmenter, Progress};
#[cfg(any(test, feature = "fuzz"))]
pub use dump::fuzz as fuzz_dump;
pub use engine::{DiscardedValues, Engine, LONG_EFFORT, Loading, Ran, Replay, RestoreReport};
pub use error::CommandError;
#[cfg(any(test, feature = "fuzz"))]
pub use fuzz::fuzz_records;
pub use glob::{check_pattern, matches as matches_pattern};
pub use journal::record::record_of_whole_state;
pub use memory::SharedMemory;
#[cfg(any(test, feature = "fuzz"))]
pub use saved::fuzz as fuzz_saved;
pub use settings::{EngineSettings, NamespaceSettings};
