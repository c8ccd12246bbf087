//! Moves log records, spans and samples into ClickHouse, and keeps this collector's view of all collectors fresh.
//!
//! Always true:
//! - the log keeps a request until its data is in ClickHouse. While that is down, the log fills, and then senders are refused;
//! - a commit is saved here before it is published, and a start publishes the saved one again. So no crash loses or repeats a record or a sample;
//! - when a collector's records are overdue, the results of all collectors say so.
//!
//! Not done here: the tables and their SQL (`clickhouse-store`).
//!
//! Start at [`Writer::run`] and [`SampleWriter::run`], then [`Presence::run`]. [`Mover`] moves the parts that a collector stored before,
//! and [`build_rollups`] keeps the rollups up to date.

mod attempts;
mod call_pairing;
mod descriptions;
mod error;
mod limits;
mod mover;
mod position_file;
mod presence;
mod rollups;
mod sample_writer;
mod series_deletes;
mod traced_services;
mod writer;

pub use attempts::WriterStats;
pub use call_pairing::start_call_pairing;
pub use descriptions::Descriptions;
pub use error::WriterError;
pub use mover::{MoveProgress, Mover, is_moving};
pub use position_file::has_written;
pub use presence::{PollState, Presence};
pub use rollups::build_rollups;
pub use sample_writer::{MetricSources, SampleWriter};
pub use series_deletes::apply_series_deletes;
pub use traced_services::{recall_traced_services, watch_traced_services};
pub use writer::{Writer, WriterResources};
