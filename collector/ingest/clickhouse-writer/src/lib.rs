//! Moves log records and spans from the write-ahead log into ClickHouse, and keeps this collector's view of all collectors fresh.
//!
//! Always true:
//! - the log keeps a request until its records are in ClickHouse. While that is down, the log fills, and then senders are refused;
//! - a commit is saved here before it is published, and a start publishes the saved one again. So no crash loses or repeats a record;
//! - when a collector's records are overdue, the results of all collectors say so.
//!
//! Not done here: the tables and their SQL (`clickhouse-store`).
//!
//! Start at [`Writer::run`], then [`Presence::run`].

mod error;
mod limits;
mod position_file;
mod presence;
mod writer;

pub use error::WriterError;
pub use position_file::has_written;
pub use presence::Presence;
pub use writer::{Writer, WriterResources, WriterStats};
