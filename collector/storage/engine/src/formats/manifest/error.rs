//! Errors of a manifest, the state that each leaves, and who must act.

use super::state::BrokenRule;
use basics::{ErrorClass, StateError};
use std::io;
use std::path::{Path, PathBuf};

/// Why an operation on a manifest failed.
///
/// The edits of a failed commit are not in effect, and will not be after a restart. The one exception is
/// [`ManifestError::InDoubt`].
#[derive(Debug, thiserror::Error)]
pub enum ManifestError {
    /// The edits contradict the state. Nothing was written.
    #[error("commit to a manifest refused: edit {edit}: {broken}")]
    Contradiction {
        /// The number of the edit among those of the commit.
        edit: usize,
        /// What is wrong with it.
        broken: BrokenRule,
    },
    /// A limit is reached. Nothing was written; removing parts or dropping tombstones helps.
    #[error("manifest is full: the limit is {limit} {what}")]
    Full {
        /// What is limited.
        what: &'static str,
        /// How many there may be.
        limit: u64,
    },
    /// The disk failed. The edits of a commit are then not in effect, also after a restart.
    #[error("cannot {action} {}", path.display())]
    Disk {
        /// What was attempted.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the disk.
        source: io::Error,
    },
    /// The disk failed twice: after a restart, either all edits of this commit are in effect or none is. The caller
    /// must keep what either outcome needs. Once [`super::Manifest::settle`] or a later commit succeeds, the edits are
    /// undone for good.
    #[error("cannot {action} {}, and the outcome of the commit is unknown", path.display())]
    InDoubt {
        /// What was attempted.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the disk.
        source: io::Error,
    },
    /// The file is damaged.
    #[error("{0}; keep a copy of the file, check the disk, and restore the store's directory from a backup")]
    Corrupt(StateError),
    /// The manifest is missing, but the directory holds files that need one.
    #[error(
        "there is no manifest in {}, although {beside} exists; without it the valid parts are unknown: restore the \
         store's directory from a backup",
        dir.display()
    )]
    Missing {
        /// The directory.
        dir: PathBuf,
        /// One of those files.
        beside: String,
    },
    /// A newer version of the program wrote the file.
    #[error(transparent)]
    OtherVersion(StateError),
}

impl From<StateError> for ManifestError {
    fn from(error: StateError) -> ManifestError {
        match error {
            StateError::Disk { action, path, source } => ManifestError::Disk { action, path, source },
            StateError::Damaged { .. } => ManifestError::Corrupt(error),
            StateError::OtherVersion { .. } => ManifestError::OtherVersion(error),
        }
    }
}

impl ManifestError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            ManifestError::Contradiction { .. } => ErrorClass::Internal,
            ManifestError::Full { .. } => ErrorClass::Overloaded,
            ManifestError::Disk { .. } | ManifestError::InDoubt { .. } | ManifestError::OtherVersion(_) => {
                ErrorClass::Unavailable
            }
            ManifestError::Corrupt(_) | ManifestError::Missing { .. } => ErrorClass::Corrupt,
        }
    }

    pub(crate) fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> ManifestError + use<> {
        let path = path.to_path_buf();
        move |source| ManifestError::Disk { action, path, source }
    }

    /// True when freeing disk space would help.
    pub fn is_disk_full(&self) -> bool {
        match self {
            ManifestError::Disk { source, .. } | ManifestError::InDoubt { source, .. } => {
                matches!(source.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
            }
            ManifestError::Contradiction { .. }
            | ManifestError::Full { .. }
            | ManifestError::Corrupt(_)
            | ManifestError::Missing { .. }
            | ManifestError::OtherVersion(_) => false,
        }
    }

    /// Converts this failure into one whose outcome is unknown.
    pub(crate) fn in_doubt(self) -> ManifestError {
        match self {
            ManifestError::Disk { action, path, source } => ManifestError::InDoubt { action, path, source },
            other => other,
        }
    }
}

/// Why some bytes are not a state of the manifest.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    /// They end before the number of the state.
    #[error("the state has no number")]
    NoNumber,
    /// An edit is truncated or unknown.
    #[error("at byte {offset} of the state, there is no edit")]
    NoEdit {
        /// Where the edit begins.
        offset: usize,
    },
    /// An edit contradicts those before it.
    #[error("at byte {offset} of the state, {rule}")]
    BrokenRule {
        /// Where the edit begins.
        offset: usize,
        /// The rule that it breaks.
        rule: BrokenRule,
    },
}
