//! Errors of the store of series.

use basics::ErrorClass;
use engine::StoreError;
use std::path::PathBuf;

/// Why the store could not be opened, sealed, checked or backed up, or a delete failed.
#[derive(Debug, thiserror::Error)]
pub enum MetricStoreError {
    /// Parts or their manifest could not be read or written.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The series of a delete could not be found.
    #[error(transparent)]
    Search(#[from] model::SeriesError),
    /// A database has not taken a delete.
    #[error(transparent)]
    External(#[from] engine::ExternalDeleteError),
    /// The file of newest values is damaged or missing.
    #[error(
        "cannot use {}: {what}; it holds the newest values up to where the write-ahead log begins: restore the data directory from a \
         backup, or move the file away to continue with the values that senders still repeat",
        path.display()
    )]
    Newest {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        what: String,
    },
}

impl MetricStoreError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            MetricStoreError::Store(error) => error.class(),
            MetricStoreError::External(error) => error.class(),
            MetricStoreError::Search(model::SeriesError::Stopped(_)) => ErrorClass::Overloaded,
            MetricStoreError::Search(model::SeriesError::Damaged(_)) | MetricStoreError::Newest { .. } => {
                ErrorClass::Corrupt
            }
        }
    }
}
