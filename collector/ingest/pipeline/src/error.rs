//! Why a request was refused.

use crate::ledger::RefuseReason;
use crate::quota::OverQuota;
use basics::ErrorClass;
use codecs::CodecError;
use wal::WalError;

/// Why a whole request was refused. Nothing of it is stored, unless the variant says so.
#[derive(Debug, thiserror::Error)]
pub enum IngestError {
    /// The body is invalid or over a limit.
    #[error(transparent)]
    Wire(#[from] CodecError),
    /// The request can never fit the memory budget.
    #[error(
        "the request needs {needed_bytes} bytes of memory, which exceeds the per-request limit of {limit_bytes}; send smaller batches, or raise memory.budget"
    )]
    TooLargeForBudget {
        /// Raw bytes, decompressed bytes and decoded records together.
        needed_bytes: u64,
        /// The limit.
        limit_bytes: u64,
    },
    /// Markers or parsed fields make the request too long.
    #[error("the request is larger than {limit_bytes} bytes after masking and ingestion rules; send smaller batches")]
    TooLargeMasked {
        /// The limit.
        limit_bytes: u64,
    },
    /// No memory at the moment.
    #[error("the memory budget of {limit_bytes} bytes is exhausted; try again")]
    Memory {
        /// The limit.
        limit_bytes: u64,
    },
    /// The tenant has sent more than it may.
    #[error(transparent)]
    Quota(#[from] OverQuota),
    /// The store is behind, and did not catch up while the request waited.
    #[error("records are arriving faster than they can be written to disk; try again")]
    StoreBusy,
    /// The write-ahead log refused it.
    #[error("the request could not be made durable: {}", reason_for_sender(.0))]
    Log(#[from] WalError),
    /// An identical request was already being written, and that write failed.
    #[error("an identical request was in progress and could not be made durable; try again")]
    FirstRefused(RefuseReason),
    /// An identical request is being written, and too many retries are waiting for it.
    #[error("an identical request is in progress, and too many retries are waiting for it; try again")]
    RetriesWait,
    /// The response waits for the bucket, and the request did not get there in time. It may be stored all the same.
    #[error("the request could not be written to the bucket in time; try again")]
    Unpublished,
    /// The process is stopping.
    #[error("the collector is stopping; try again")]
    Stopping,
}

impl IngestError {
    /// The class of the error, which says who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            IngestError::Wire(error) => error.class(),
            IngestError::TooLargeForBudget { .. } | IngestError::TooLargeMasked { .. } => ErrorClass::TooLarge,
            IngestError::Memory { .. }
            | IngestError::StoreBusy
            | IngestError::RetriesWait
            | IngestError::Unpublished
            | IngestError::FirstRefused(_)
            | IngestError::Stopping => ErrorClass::Overloaded,
            IngestError::Quota(_) => ErrorClass::Quota,
            IngestError::Log(error) => match error.class() {
                // A request too large for the log will never fit; every other error may be temporary.
                ErrorClass::TooLarge => ErrorClass::TooLarge,
                ErrorClass::Overloaded | ErrorClass::Quota => ErrorClass::Overloaded,
                ErrorClass::Invalid
                | ErrorClass::Forbidden
                | ErrorClass::NotFound
                | ErrorClass::Unavailable
                | ErrorClass::Corrupt
                | ErrorClass::Internal => ErrorClass::Unavailable,
            },
        }
    }

    /// The ledger's reason for it.
    pub fn refuse_reason(&self) -> RefuseReason {
        match self {
            IngestError::Wire(error) => match error.class() {
                ErrorClass::TooLarge => RefuseReason::TooLarge,
                ErrorClass::Invalid
                | ErrorClass::Forbidden
                | ErrorClass::NotFound
                | ErrorClass::Quota
                | ErrorClass::Overloaded
                | ErrorClass::Unavailable
                | ErrorClass::Corrupt
                | ErrorClass::Internal => RefuseReason::Malformed,
            },
            IngestError::TooLargeForBudget { .. } | IngestError::TooLargeMasked { .. } => RefuseReason::TooLarge,
            IngestError::Memory { .. } => RefuseReason::Memory,
            IngestError::Quota(_) => RefuseReason::Quota,
            IngestError::StoreBusy => RefuseReason::StoreBusy,
            IngestError::Log(error) => to_refuse_reason(error),
            IngestError::FirstRefused(reason) => *reason,
            IngestError::RetriesWait | IngestError::Unpublished => RefuseReason::LogBusy,
            IngestError::Stopping => RefuseReason::Stopping,
        }
    }
}

/// What the sender and its operators can do about the error. Never contains a path.
fn reason_for_sender(error: &WalError) -> String {
    match error {
        WalError::Full { limit_bytes, .. } => format!(
            "the write-ahead log is full ({limit_bytes} bytes); try again, and if this persists, raise \
             collector.wal.budget"
        ),
        WalError::DiskFull => DISK_FULL.to_owned(),
        WalError::Disk { source, .. } if source.kind() == std::io::ErrorKind::StorageFull => DISK_FULL.to_owned(),
        WalError::Busy { .. } => "too many writes are pending; try again".to_owned(),
        WalError::EntryTooLarge { limit_bytes, .. } => {
            format!("it is larger than the {limit_bytes} bytes that the write-ahead log accepts; send smaller batches")
        }
        WalError::Closed => "the collector is stopping; try again".to_owned(),
        WalError::ReadOnly
        | WalError::Disk { .. }
        | WalError::Lost { .. }
        | WalError::TooNew { .. }
        | WalError::State(_)
        | WalError::Settings(_) => "the disk of the write-ahead log is failing; try again".to_owned(),
    }
}

const DISK_FULL: &str = "the disk of the write-ahead log is full; try again, and free some space if this persists";

/// Decided by the error rather than its class: a full disk and a broken one share a class, but need different remedies.
fn to_refuse_reason(error: &WalError) -> RefuseReason {
    match error {
        WalError::EntryTooLarge { .. } => RefuseReason::TooLarge,
        WalError::Full { .. } | WalError::DiskFull => RefuseReason::LogFull,
        WalError::Disk { source, .. } if source.kind() == std::io::ErrorKind::StorageFull => RefuseReason::LogFull,
        WalError::Busy { .. } => RefuseReason::LogBusy,
        WalError::Closed => RefuseReason::Stopping,
        WalError::ReadOnly
        | WalError::Disk { .. }
        | WalError::Lost { .. }
        | WalError::TooNew { .. }
        | WalError::State(_)
        | WalError::Settings(_) => RefuseReason::ReadOnly,
    }
}
