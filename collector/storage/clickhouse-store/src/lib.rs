//! Stores log records and spans in ClickHouse, and reads them back for the scan of `executor`.
//!
//! Always true:
//! - a record is visible only if a commit of its run covers it, so an insert that failed half way, or arrives late, shows nothing;
//! - a record comes back exactly as it was stored;
//! - values reach ClickHouse as bound parameters or as rows, never within SQL, and every read of records names one tenant;
//! - the SQL of a filter may select too much, never too little. The scan tests each record again;
//! - a read that lacks anything marks its snapshot as incomplete.
//!
//! Not done here: reading the write-ahead log, and retrying (`clickhouse-writer`). docs/formats/clickhouse.md describes the tables.
//!
//! Start at [`Insert`] for writing, and at [`ClickHouseStore`] for reading.

mod client;
mod commits;
mod condition;
mod error;
mod insert;
mod limits;
mod reader;
mod row_binary;
mod rows;
mod schema;
mod statement;
mod words;

pub use client::{Client, ClientSettings};
pub use commits::{Heartbeat, committed_position};
pub use error::ClickHouseError;
pub use insert::{Commit, Insert, KnownStreams, Run};
pub use reader::ClickHouseStore;
pub use schema::{Deployment, check_shards, is_identifier, prepare, schema};
