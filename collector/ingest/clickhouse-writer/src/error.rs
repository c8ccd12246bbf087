//! Why a writer cannot start, or has to retry.

use basics::{ErrorClass, StateError};
use clickhouse_store::ClickHouseError;

/// Why a writer cannot start, or has to retry.
#[derive(Debug, thiserror::Error)]
pub enum WriterError {
    /// ClickHouse cannot be used.
    #[error(transparent)]
    ClickHouse(#[from] ClickHouseError),
    /// The saved position cannot be read or written.
    #[error("cannot use the saved position of ClickHouse in the write-ahead log")]
    Position(#[from] StateError),
    /// The write-ahead log is not the one that ClickHouse was filled from.
    #[error(
        "ClickHouse has this collector's records up to position {committed}, but its data directory only up to {log_next}, as after \
         a restore; delete the file collector-id and the directory clickhouse in the data directory to start as a new collector"
    )]
    LogBehind {
        /// The position after the last committed request.
        committed: u64,
        /// The log's next position.
        log_next: u64,
    },
    /// A part cannot be read for a move.
    #[error(
        "cannot read a part to move it: {0}; run `outrigger data check`, or `outrigger data fetch` for parts that are in a bucket"
    )]
    Part(String),
    /// The parts that were moved cannot be removed.
    #[error("cannot remove the parts that were moved; repeat the command")]
    Remove(#[from] record_store::StoreError),
}

impl WriterError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            WriterError::ClickHouse(error) => error.class(),
            WriterError::Position(error) => error.class(),
            WriterError::LogBehind { .. } | WriterError::Part(_) => ErrorClass::Corrupt,
            WriterError::Remove(error) => error.class(),
        }
    }
}
