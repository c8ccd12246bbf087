//! Errors of a part.

use basics::{ErrorClass, contain_panic};
use parquet::errors::ParquetError;
use std::io;
use std::path::PathBuf;

/// Why a part cannot be written or read.
#[derive(Debug, thiserror::Error)]
pub enum PartError {
    /// The disk failed.
    #[error("cannot {action} {}", path.display())]
    Disk {
        /// What was attempted.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The error of the disk.
        source: io::Error,
    },
    /// The bytes differ from those that were written.
    #[error(
        "{what} of {} at byte {offset} has checksum {found:08x}, expected {expected:08x}", path.display()
    )]
    Checksum {
        /// Which part of the file.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// Where that part begins.
        offset: u64,
        /// The checksum that was written.
        expected: u32,
        /// The checksum of what was read.
        found: u32,
    },
    /// The bytes are inconsistent although their checksum matches.
    #[error("{} is malformed: {what}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// What is inconsistent.
        what: String,
    },
    /// A newer version of the program wrote the file.
    #[error("{} has format version {found}; this program reads versions up to {known}", path.display())]
    Version {
        /// The file.
        path: PathBuf,
        /// The version it names.
        found: u32,
        /// The highest version that is known here.
        known: u32,
    },
    /// The Parquet library failed.
    #[error("cannot {action} {}", path.display())]
    Parquet {
        /// What was attempted.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The error of the library.
        source: ParquetError,
    },
}

impl PartError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            PartError::Disk { .. } => ErrorClass::Unavailable,
            PartError::Checksum { .. }
            | PartError::Malformed { .. }
            | PartError::Version { .. }
            | PartError::Parquet { .. } => ErrorClass::Corrupt,
        }
    }

    pub(crate) fn disk(action: &'static str, path: &std::path::Path) -> impl FnOnce(io::Error) -> PartError {
        let path = path.to_path_buf();
        move |source| PartError::Disk { action, path, source }
    }

    pub(crate) fn parquet(action: &'static str, path: &std::path::Path) -> impl FnOnce(ParquetError) -> PartError {
        let path = path.to_path_buf();
        move |source| PartError::Parquet { action, path, source }
    }

    /// Runs a read of the Parquet library. It trusts some bytes of page headers and may panic when they are wrong; the
    /// file is then reported as damaged, and the process continues.
    pub(crate) fn guard_parquet<T>(
        action: &'static str,
        path: &std::path::Path,
        read: impl FnOnce() -> parquet::errors::Result<T>,
    ) -> Result<T, PartError> {
        contain_panic(read)
            .unwrap_or_else(|| Err(ParquetError::General("a page does not match its header".to_owned())))
            .map_err(PartError::parquet(action, path))
    }

    pub(crate) fn malformed(path: &std::path::Path, what: impl Into<String>) -> PartError {
        PartError::Malformed { path: path.to_path_buf(), what: what.into() }
    }
}
