//! Why a request is refused, and what its sender and the ledger are told.

use crate::body::BodyError;
use crate::retry_hint;
use crate::retry_hint::RetryHints;
use basics::ErrorClass;
use pipeline::{IngestError, RefuseReason, TenantDirectoryError};
use service::CollectError;
use std::time::Duration;

/// Why a request is refused, independent of the protocol.
#[derive(Debug)]
pub(crate) enum ReceiveError {
    Body(BodyError),
    Ingest(IngestError),
    /// The content coding is unknown.
    Coding,
    /// The caller may not send telemetry.
    NotAllowed,
    /// The caller's tenant is new and could not be given an id.
    Tenant(TenantDirectoryError),
    /// The caller's tenant is new, and other new tenants are waiting for the disk.
    NewTenantsWait,
    /// The caller's credential has reached its hourly limit of new tenants.
    TooManyNewTenants {
        wait: Duration,
    },
    /// The log's writer ended without answering.
    Unconfirmed,
}

impl ReceiveError {
    pub(crate) fn class(&self) -> ErrorClass {
        match self {
            ReceiveError::Body(error) => error.class(),
            ReceiveError::Ingest(error) => error.class(),
            ReceiveError::Coding => ErrorClass::Invalid,
            ReceiveError::NotAllowed => ErrorClass::Forbidden,
            ReceiveError::Tenant(error) => error.class(),
            ReceiveError::NewTenantsWait => ErrorClass::Overloaded,
            ReceiveError::TooManyNewTenants { .. } => ErrorClass::Quota,
            ReceiveError::Unconfirmed => ErrorClass::Internal,
        }
    }

    /// The field that the sender has to change; empty when it is the request as a whole.
    pub(crate) fn field(&self) -> &str {
        match self {
            ReceiveError::Body(BodyError::Wire(error)) | ReceiveError::Ingest(IngestError::Wire(error)) => {
                error.field()
            }
            ReceiveError::Body(_)
            | ReceiveError::Ingest(_)
            | ReceiveError::Coding
            | ReceiveError::NotAllowed
            | ReceiveError::Tenant(_)
            | ReceiveError::NewTenantsWait
            | ReceiveError::TooManyNewTenants { .. }
            | ReceiveError::Unconfirmed => "",
        }
    }

    /// When the sender should retry, in whole seconds. Used only for retryable classes.
    pub(crate) fn retry_seconds(&self, hints: &RetryHints) -> u64 {
        match self {
            ReceiveError::Ingest(IngestError::Quota(over)) => retry_hint::seconds_until(over.wait()),
            ReceiveError::TooManyNewTenants { wait } => retry_hint::seconds_until(*wait),
            ReceiveError::Body(_)
            | ReceiveError::Ingest(_)
            | ReceiveError::Coding
            | ReceiveError::NotAllowed
            | ReceiveError::Tenant(_)
            | ReceiveError::NewTenantsWait
            | ReceiveError::Unconfirmed => hints.next_seconds(),
        }
    }

    /// The message for the sender. It never contains a path or another tenant's data.
    pub(crate) fn message(&self) -> String {
        match self {
            ReceiveError::Body(error) => error.to_string(),
            ReceiveError::Ingest(error) => error.to_string(),
            ReceiveError::Coding => "the content encoding must be none, gzip or zstd".to_owned(),
            ReceiveError::NotAllowed => "this token may not send telemetry; it needs the scope `ingest`".to_owned(),
            ReceiveError::Tenant(TenantDirectoryError::Disk { .. }) => {
                "cannot write the id of the new tenant to disk; try again".to_owned()
            }
            ReceiveError::Tenant(_) => "cannot assign an id to the new tenant".to_owned(),
            ReceiveError::NewTenantsWait => "too many new tenants are being created; try again".to_owned(),
            ReceiveError::TooManyNewTenants { .. } => {
                "this credential has reached its hourly limit of new tenants; try again later".to_owned()
            }
            ReceiveError::Unconfirmed => {
                "the write-ahead log did not confirm the request; its outcome is unknown".to_owned()
            }
        }
    }

    /// The name of the reason; the ledger's name, if it has one.
    pub(crate) fn reason(&self) -> &'static str {
        match self {
            ReceiveError::Body(error) => to_refuse_reason(error).name(),
            ReceiveError::Ingest(error) => error.refuse_reason().name(),
            ReceiveError::Coding => RefuseReason::Unsupported.name(),
            ReceiveError::NotAllowed => RefuseReason::Forbidden.name(),
            ReceiveError::Tenant(_) | ReceiveError::NewTenantsWait | ReceiveError::TooManyNewTenants { .. } => {
                "new_tenant"
            }
            ReceiveError::Unconfirmed => "internal",
        }
    }
}

/// The ledger's reason for a body that was not read to its end.
pub(crate) fn to_refuse_reason(error: &BodyError) -> RefuseReason {
    match error {
        BodyError::Collect(CollectError::TooLarge { .. }) => RefuseReason::TooLarge,
        BodyError::Collect(CollectError::Memory { .. }) => RefuseReason::Memory,
        BodyError::Collect(CollectError::Incomplete(_)) => RefuseReason::Incomplete,
        BodyError::Malformed(_) => RefuseReason::Malformed,
        BodyError::Wire(error) if error.class() == ErrorClass::TooLarge => RefuseReason::TooLarge,
        BodyError::Wire(_) => RefuseReason::Malformed,
    }
}
