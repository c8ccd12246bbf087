//! Schedules queries: it decides which query runs next, on which thread, and with how much memory.
//!
//! Queries run on their own threads, in time slices called turns. Tenants share turns and memory fairly, so a short query
//! finishes beside any number of long ones. This crate knows no query language and no store.
//!
//! Start at [`QueryPool`]. `run_queue` chooses the next query, and `turns` starts and parks the threads.

mod limits;
mod pool;
mod run_queue;
mod shares;
mod slots;
mod turns;

pub use limits::QuerySettings;
pub use pool::{JobSpec, QueryPool};
pub use run_queue::{LONG, SLICE};
pub use shares::Shares;
pub use slots::{Slot, Slots};
