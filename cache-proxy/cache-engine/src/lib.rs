//! The embedded cache: what Redis does for a service that has none, in memory, pure and synchronous.
//!
//! One engine holds the databases of one tenant, and shares a ceiling with those of the others ([`SharedMemory`]). Whoever owns
//! it lets one command run after the other; each sees the effects of those before, whole. Time, chance and memory
//! are handed in.
//!
//! Always true:
//! - keys take at most as much memory as was reserved for them (see [`Engine::run`]);
//! - what others are to hear is collected as [`PushMessage`]s, in order, for whoever owns the connections;
//! - what a command takes while it runs, and its reply, are reserved before they are taken;
//! - a command answers in the exact words of Redis, or says that the engine lacks it.
//!
//! Start at [`Engine::run`]; `commands` lists what there is, one family a file.

mod commands;
mod database;
mod dump;
mod engine;
mod error;
mod glob;
pub mod limits;
mod memory;
mod rng;
mod saved;
mod sorted_set;
mod table;
mod value;
mod world;

pub use dump::fuzz as fuzz_dump;
pub use engine::{
    Caller, ClientId, Discarded, Engine, EngineSettings, HotKey, LONG_EFFORT, NamespaceSettings, Ran, Walk,
};
pub use error::CommandError;
pub use glob::{check_pattern, matches as matches_pattern};
pub use memory::SharedMemory;
pub use saved::{Saved, fuzz as fuzz_saved};
pub use world::{Channel, Counts, Namespace, PushMessage, Subscriptions, TrackingSettings};
