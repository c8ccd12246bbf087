//! Errors of a store.

use crate::formats::manifest::{ManifestError, PartId};
use crate::formats::part::PartError;
use basics::{ErrorClass, error_chain};
use std::io;
use std::path::{Path, PathBuf};

/// Why a store could not be opened, or an operation on it failed.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// A part could not be written or read.
    #[error(transparent)]
    Part(#[from] PartError),
    /// The manifest could not be read or changed.
    #[error(transparent)]
    Manifest(#[from] ManifestError),
    /// A part that was to be merged could not be read, and is not known to be damaged.
    #[error("cannot read part {part} to merge it: {what}")]
    Unread {
        /// Which one.
        part: PartId,
        /// The error of the disk.
        what: String,
    },
    /// A merge wrote the wrong number of records.
    #[error("a merge of {inputs} parts with {expected} records wrote {found}; the result was discarded")]
    Miscounted {
        /// How many parts.
        inputs: usize,
        /// Their records.
        expected: u64,
        /// Records written.
        found: u64,
    },
    /// A state file cannot be used.
    #[error(transparent)]
    State(basics::StateError),
    /// The file of a tombstone is damaged. Without it the deleted records are unknown.
    #[error(
        "tombstone {} cannot be used: {what}; without it, deleted records would reappear: keep a copy of the file, \
         check the disk, and restore the data directory from a backup",
        path.display()
    )]
    Tombstone {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        what: String,
    },
    /// One delete covers too many records. Nothing was deleted.
    #[error("{records} records exceed the limit of {limit} per delete; delete them in several shorter time ranges")]
    TooManyDeleted {
        /// How many.
        records: usize,
        /// The limit.
        limit: usize,
    },
    /// Too many deleted records are not removed from their parts yet. Nothing was deleted.
    #[error(
        "{hidden} deleted records are still waiting to be removed from disk (limit {limit}); try again in a minute"
    )]
    TooManyHidden {
        /// How many wait.
        hidden: u64,
        /// The limit.
        limit: usize,
    },
    /// The disk failed.
    #[error("cannot {action} {}", path.display())]
    Disk {
        /// What was attempted.
        action: &'static str,
        /// On which directory.
        path: PathBuf,
        /// The error of the disk.
        source: io::Error,
    },
}

impl From<basics::StateError> for StoreError {
    fn from(error: basics::StateError) -> StoreError {
        match error {
            basics::StateError::Disk { action, path, source } => StoreError::Disk { action, path, source },
            other => StoreError::State(other),
        }
    }
}

impl StoreError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            StoreError::Part(error) => error.class(),
            StoreError::Manifest(error) => error.class(),
            StoreError::Unread { .. } | StoreError::Disk { .. } => ErrorClass::Unavailable,
            StoreError::Miscounted { .. } => ErrorClass::Internal,
            StoreError::State(error) => error.class(),
            StoreError::Tombstone { .. } => ErrorClass::Corrupt,
            StoreError::TooManyDeleted { .. } => ErrorClass::TooLarge,
            StoreError::TooManyHidden { .. } => ErrorClass::Overloaded,
        }
    }

    pub(crate) fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> StoreError + use<> {
        let path = path.to_path_buf();
        move |source| StoreError::Disk { action, path, source }
    }
}

/// Why the contents of a part cannot be used. It holds a description, because a batch only lends its [`PartError`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PartReadError {
    /// Its files are damaged or missing, so it belongs in quarantine.
    #[error("{0}")]
    Damaged(String),
    /// The read has failed for another reason, and the part may be sound.
    #[error("{reason}")]
    Failed {
        /// Who must act.
        class: ErrorClass,
        /// The error with its causes.
        reason: String,
    },
}

impl From<&PartError> for PartReadError {
    fn from(error: &PartError) -> PartReadError {
        let reason = error_chain(error);
        match error.class() {
            ErrorClass::Corrupt => PartReadError::Damaged(reason),
            class => PartReadError::Failed { class, reason },
        }
    }
}

impl From<PartError> for PartReadError {
    fn from(error: PartError) -> PartReadError {
        PartReadError::from(&error)
    }
}
