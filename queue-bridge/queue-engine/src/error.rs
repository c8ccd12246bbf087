//! Errors of the queue engine.

use crate::limits;
use basics::{ByteSize, ErrorClass};
use std::io;
use std::path::{Path, PathBuf};
use wal::WalError;

/// Why an operation of the queue engine failed.
#[derive(Debug, thiserror::Error)]
pub enum QueueError {
    /// There is no such topic.
    #[error("topic {0:?} does not exist; the first publish or pull creates it")]
    NoTopic(String),
    /// There is no such subscription.
    #[error("the topic has no subscription {0:?}; the first pull creates it")]
    NoSubscription(String),
    /// There is no such message.
    #[error("the message does not exist or is already settled")]
    NoMessage,
    /// The request contradicts itself or a rule.
    #[error("{0}")]
    Invalid(String),
    /// The message is too large to ever be accepted.
    #[error("a message or batch of {} is too large; the limit is {}", ByteSize(*bytes), ByteSize(*limit_bytes))]
    TooLarge {
        /// Its length with headers.
        bytes: u64,
        /// The largest accepted length.
        limit_bytes: u64,
    },
    /// The idempotency key was used for another message.
    #[error("this idempotency key was used for a message with a different body; use a new key for a new message")]
    IdReused,
    /// A table is full.
    #[error("{what} are at their limit of {limit}; delete some that are not needed")]
    TooMany {
        /// What there are too many of.
        what: &'static str,
        /// The limit.
        limit: usize,
    },
    /// The topic, or the whole queue, has reached its disk limit.
    #[error("the queue is full: {} of {} are used; settle messages, delete dead letters, or raise {key}", ByteSize(*used_bytes), ByteSize(*limit_bytes))]
    Full {
        /// Bytes stored.
        used_bytes: u64,
        /// The limit.
        limit_bytes: u64,
        /// The setting that raises it.
        key: &'static str,
    },
    /// Too little disk space is free for publishes. Settling goes on.
    #[error("the disk is nearly full; publishes are refused until space is free, but messages can still be settled")]
    DiskFull,
    /// Messages are being published faster than the disk can write them.
    #[error("recent messages are at their memory limit while the disk catches up; try again")]
    Busy,
    /// The log did not take the entry: nothing has changed.
    #[error("the write-ahead log of the queue refused the entry")]
    Refused(#[source] WalError),
    /// The log failed while it wrote. The message may be found after a restart, or not.
    #[error("it is not known whether the message was stored; publish it again with the same idempotency key")]
    OutcomeUnknown(#[source] WalError),
    /// Stored bytes are damaged.
    #[error("{} is damaged: {reason}; restore the queue directory from a backup, or move it away to start empty", path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        reason: &'static str,
    },
    /// Written by a newer program.
    #[error("{} has format {version}, which this version cannot read; use the version that wrote it", path.display())]
    TooNew {
        /// The file.
        path: PathBuf,
        /// Its format.
        version: u32,
    },
    /// The write-ahead log cannot be opened or read.
    #[error("cannot open the write-ahead log of the queue")]
    Log(#[source] WalError),
    /// The disk failed.
    #[error("cannot {action} {}", path.display())]
    Disk {
        /// What was attempted.
        action: &'static str,
        /// With which file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
}

impl QueueError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            QueueError::NoTopic(_) | QueueError::NoSubscription(_) | QueueError::NoMessage => ErrorClass::NotFound,
            QueueError::Invalid(_) | QueueError::IdReused => ErrorClass::Invalid,
            QueueError::TooLarge { .. } => ErrorClass::TooLarge,
            QueueError::TooMany { .. } => ErrorClass::Quota,
            QueueError::Full { .. } | QueueError::Busy => ErrorClass::Overloaded,
            QueueError::DiskFull | QueueError::OutcomeUnknown(_) | QueueError::Disk { .. } => ErrorClass::Unavailable,
            QueueError::Refused(error) | QueueError::Log(error) => error.class(),
            QueueError::Corrupt { .. } | QueueError::TooNew { .. } => ErrorClass::Corrupt,
        }
    }

    /// The reason in one word, for programs.
    pub fn code(&self) -> &'static str {
        match self {
            QueueError::NoTopic(_) => "topic_not_found",
            QueueError::NoSubscription(_) => "subscription_not_found",
            QueueError::NoMessage => "message_not_found",
            QueueError::Invalid(_) => "invalid",
            QueueError::TooLarge { .. } => "too_large",
            QueueError::IdReused => "id_reused",
            QueueError::TooMany { .. } => "too_many",
            QueueError::Full { .. } => "queue_full",
            QueueError::DiskFull => "disk_full",
            QueueError::Busy => "busy",
            QueueError::Refused(_) => "log_refused",
            QueueError::OutcomeUnknown(_) => "outcome_unknown",
            QueueError::Corrupt { .. } | QueueError::TooNew { .. } => "damaged",
            QueueError::Log(_) | QueueError::Disk { .. } => "disk_failed",
        }
    }

    pub(crate) fn disk(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> QueueError {
        let path = path.to_path_buf();
        move |source| QueueError::Disk { action, path, source }
    }

    pub(crate) fn too_large(bytes: u64) -> QueueError {
        QueueError::TooLarge { bytes, limit_bytes: limits::PAYLOAD_BYTES_MAX }
    }
}
