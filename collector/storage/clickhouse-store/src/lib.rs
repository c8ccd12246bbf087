//! Stores log records, spans and samples in ClickHouse, and reads them back for the scan of `executor` and for PromQL. It also holds the
//! small documents that collectors share.
//!
//! Always true:
//! - a row is visible only if a commit of its run covers it, so an insert that failed half way, or arrives late, shows nothing;
//! - a record or a sample comes back exactly as it was stored;
//! - values reach ClickHouse as bound parameters or as rows, never within SQL, and every read for a query names one tenant;
//! - the SQL of a filter may select too much, never too little. The scan tests each fetched record again, and ClickHouse aggregates only
//!   records that surely match;
//! - a read that lacks anything marks its snapshot as incomplete.
//!
//! Not done here: reading the write-ahead log, and retrying (`clickhouse-writer`). docs/formats/clickhouse.md describes the tables.
//!
//! Start at [`Insert`] for writing, and at [`ClickHouseStore`] for reading. [`RollupBuilder`] aggregates ahead of queries.

mod body_field;
mod client;
mod commits;
mod condition;
mod descriptions;
mod document;
mod error;
mod insert;
mod json_path;
mod limits;
mod literals;
mod pattern;
mod reader;
mod requests;
mod row_binary;
mod rows;
mod sample_detail;
mod sample_insert;
mod scalar;
mod schema;
mod settings;
mod small_tables;
mod statement;
mod stream_insert;
mod table_insert;
mod token;
mod words;

pub use client::{Client, ClientSettings};
pub use commits::{Commit, Heartbeat, Run, committed_position};
pub use descriptions::MetricDescription;
pub use document::{Document, DocumentVersions, Documents};
pub use error::ClickHouseError;
pub use insert::Insert;
pub use reader::{ClickHouseStore, CommittedDelete, RollupBuilder, RollupError, RollupSweeper};
pub use sample_insert::{KnownSeries, SampleInsert};
pub use schema::{Deployment, check_shards, is_identifier, migrate, migrations, prepare, schema};
pub use small_tables::SmallTables;
