//! Why the queue-bridge does not start, or had to stop.

use basics::ErrorClass;

/// Why the queue-bridge does not start, or had to stop.
#[derive(Debug, thiserror::Error)]
pub enum QueueBridgeError {
    /// A listener cannot be bound.
    #[error(transparent)]
    Listen(#[from] service::BindError),
    /// The embedded queue cannot be opened.
    #[error(transparent)]
    Embedded(#[from] queue_embedded::OpenError),
    /// The client of the broker cannot be set up.
    #[error("cannot use queue.backend: {0}")]
    Backend(String),
    /// The declared topics are invalid, or the backend refuses one.
    #[error("cannot apply queue.topics_file:\n{0}")]
    Declarations(String),
    /// The rules of services would not apply to anyone.
    #[error(
        "queue.services needs tokens or client certificates to identify services; set security.token_file, or remove it"
    )]
    ServicesWithoutCredentials,
}

impl QueueBridgeError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            QueueBridgeError::Listen(error) => error.class(),
            QueueBridgeError::Embedded(error) => error.class(),
            QueueBridgeError::Backend(_)
            | QueueBridgeError::Declarations(_)
            | QueueBridgeError::ServicesWithoutCredentials => ErrorClass::Invalid,
        }
    }
}
