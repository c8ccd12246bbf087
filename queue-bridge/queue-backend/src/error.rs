//! Why an operation of a backend failed.

use crate::capabilities::{BackendKind, Capability};
use basics::ErrorClass;
use queue_engine::QueueError;
use service::CollectError;

/// What callers are told when the disk fails.
const DISK_FAILED: &str = "the queue's disk is temporarily unavailable";

/// Why an operation of a backend failed.
#[derive(Debug, thiserror::Error)]
pub enum BackendError {
    /// The request is invalid, names something that does not exist, or met a failure of the embedded queue.
    #[error(transparent)]
    Queue(#[from] QueueError),
    /// The memory budget has no room for it.
    #[error(transparent)]
    Memory(#[from] CollectError),
    /// The backend cannot do this.
    #[error("{} does not support {}: {}", backend.name(), capability.name(), backend.support(*capability).note())]
    Unsupported {
        /// The backend.
        backend: BackendKind,
        /// What was requested.
        capability: Capability,
    },
    /// A topic or subscription is missing and may not be created on first use.
    #[error("{} does not exist, and queue.backend.auto_create is off; check its name, or declare it in queue.topics_file or with PUT", missing_name(.0))]
    NotCreated(QueueError),
    /// The broker cannot be reached, or refuses for now. Nothing has changed.
    #[error("{} is unavailable: {reason}", backend.name())]
    Unavailable {
        /// The broker.
        backend: BackendKind,
        /// The error of its client.
        reason: String,
    },
    /// The message exceeds a limit of the broker.
    #[error("the message is too large for {}: {reason}", backend.name())]
    TooLarge {
        /// The broker.
        backend: BackendKind,
        /// The limit, as far as it is known.
        reason: String,
    },
    /// The broker did not confirm a write, which it may have stored.
    #[error("{} did not confirm the write ({reason}); retry, though that can make a duplicate", backend.name())]
    Unconfirmed {
        /// The broker.
        backend: BackendKind,
        /// The error of its client.
        reason: String,
    },
    /// The disk did not confirm a write in time.
    #[error("the write has not been confirmed yet; it is safe to retry with the same idempotency key")]
    WriteLate,
    /// The disk did not confirm the leases of a pull in time.
    #[error("the disk write timed out; the messages will be redelivered when their lease expires")]
    LeaseLate,
    /// Another replica serves the subscription.
    #[error("the subscription is moving to another replica; try again")]
    NotOwner,
    /// A task panicked.
    #[error("internal error")]
    Internal,
}

impl BackendError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            BackendError::Queue(error) => error.class(),
            BackendError::Memory(error) => error.class(),
            BackendError::Unsupported { .. } => ErrorClass::Invalid,
            BackendError::TooLarge { .. } => ErrorClass::TooLarge,
            BackendError::NotCreated(_) => ErrorClass::NotFound,
            BackendError::NotOwner => ErrorClass::Overloaded,
            BackendError::Unavailable { .. }
            | BackendError::Unconfirmed { .. }
            | BackendError::WriteLate
            | BackendError::LeaseLate => ErrorClass::Unavailable,
            BackendError::Internal => ErrorClass::Internal,
        }
    }

    /// The reason in one word, for programs.
    pub fn code(&self) -> &'static str {
        match self {
            BackendError::Queue(error) => error.code(),
            BackendError::Memory(CollectError::TooLarge { .. }) | BackendError::TooLarge { .. } => "too_large",
            BackendError::Memory(CollectError::Memory { .. }) => "busy",
            BackendError::Memory(CollectError::Incomplete(_)) => "incomplete",
            BackendError::Unsupported { .. } => "not_supported",
            BackendError::Unavailable { .. } => "broker_unavailable",
            BackendError::Unconfirmed { .. } | BackendError::WriteLate => "outcome_unknown",
            BackendError::LeaseLate => "disk_failed",
            BackendError::NotCreated(missing) => missing.code(),
            BackendError::NotOwner => "owner_changed",
            BackendError::Internal => "internal",
        }
    }

    /// Its text without the name of the broker.
    pub fn reason(&self) -> String {
        match self {
            BackendError::Unavailable { reason, .. } | BackendError::Unconfirmed { reason, .. } => reason.clone(),
            other => other.to_string(),
        }
    }

    /// Its text for callers, who must not see the paths of files.
    pub fn public_text(&self) -> String {
        if self.is_of_disk() { DISK_FAILED.to_owned() } else { self.to_string() }
    }

    /// Tells whether it is a failure of the embedded queue's files, other than a full disk or an unknown outcome.
    pub fn is_of_disk(&self) -> bool {
        let is_ours = matches!(self.class(), ErrorClass::Unavailable | ErrorClass::Corrupt | ErrorClass::Internal);
        is_ours
            && matches!(self, BackendError::Queue(error) if !matches!(error, QueueError::DiskFull | QueueError::OutcomeUnknown(_)))
    }

    /// The same failure for another message of a batch. Errors that cannot be cloned keep only their text.
    pub fn repeated(&self, backend: BackendKind) -> BackendError {
        match self {
            BackendError::Unconfirmed { reason, .. } => BackendError::Unconfirmed { backend, reason: reason.clone() },
            BackendError::TooLarge { reason, .. } => BackendError::TooLarge { backend, reason: reason.clone() },
            BackendError::Unavailable { reason, .. } => backend.unavailable(reason),
            other => backend.unavailable(other),
        }
    }
}

impl BackendKind {
    /// The error for a broker that cannot be reached.
    pub fn unavailable(self, reason: impl ToString) -> BackendError {
        BackendError::Unavailable { backend: self, reason: reason.to_string() }
    }

    /// The error for a write that a broker has not confirmed.
    pub fn unconfirmed(self, reason: impl ToString) -> BackendError {
        BackendError::Unconfirmed { backend: self, reason: reason.to_string() }
    }

    /// The error for something that the backend cannot do.
    pub fn unsupported(self, capability: Capability) -> BackendError {
        BackendError::Unsupported { backend: self, capability }
    }
}

/// Names what is missing. The error's own text would promise that its first use creates it.
fn missing_name(error: &QueueError) -> String {
    if let QueueError::NoTopic(topic) = error {
        return format!("the topic {topic:?}");
    }
    if let QueueError::NoSubscription(subscription) = error {
        return format!("the subscription {subscription:?}");
    }
    "the topic or subscription".to_owned()
}
