//! Why the embedded queue does not start.

use basics::ErrorClass;
use std::io;

/// Why the embedded queue does not start.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// Another process uses its directory.
    #[error(transparent)]
    Locked(#[from] service::DataLockError),
    /// The stored data cannot be opened.
    #[error("cannot open the queue")]
    Open(#[from] queue_engine::QueueError),
    /// A thread cannot be started.
    #[error("cannot start the thread {name:?}")]
    Thread {
        /// Its name.
        name: &'static str,
        /// The operating system's error.
        source: io::Error,
    },
}

impl OpenError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            OpenError::Locked(error) => error.class(),
            OpenError::Open(error) => error.class(),
            OpenError::Thread { .. } => ErrorClass::Unavailable,
        }
    }
}
