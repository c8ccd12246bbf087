//! Why the queue-bridge does not start, or had to stop.

use basics::ErrorClass;
use std::io;

/// Why the queue-bridge does not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum QueueBridgeError {
    /// A listener cannot be bound.
    #[error(transparent)]
    Listen(#[from] service::BindError),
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

impl QueueBridgeError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            QueueBridgeError::Listen(error) => error.class(),
            QueueBridgeError::Locked(error) => error.class(),
            QueueBridgeError::Open(error) => error.class(),
            QueueBridgeError::Thread { .. } => ErrorClass::Unavailable,
        }
    }
}
