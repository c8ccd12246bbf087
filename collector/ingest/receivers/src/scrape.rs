//! Admits the samples of a scrape, which come from within the process and not through a listener.

use crate::error::ReceiveError;
use crate::receiver::Receiver;
use crate::translated::TranslatedRequest;
use basics::{MemoryBudget, Reservation};
use bytes::Bytes;
use pipeline::{Protocol, Receipt, Telemetry};
use service::Caller;
use std::time::Duration;

/// Why a scrape was not stored.
#[derive(Debug, thiserror::Error)]
#[error("{}", .0.message())]
pub struct SubmitError(ReceiveError);

impl Receiver {
    /// The memory that all ingestion shares.
    pub fn budget(&self) -> &MemoryBudget {
        self.shared.ingest(Telemetry::Metrics).budget()
    }

    /// Admits samples in the format of remote write 1.0 as a scrape of the caller's, and waits out an overload for up to
    /// `within`. The reservation covers the message.
    ///
    /// # Errors
    /// When none of the samples is stored.
    pub async fn submit_scrape(
        &self,
        caller: &Caller,
        message: Bytes,
        reservation: Reservation,
        within: Duration,
    ) -> Result<Receipt, SubmitError> {
        let (caller, tenant) =
            self.shared.sender(Telemetry::Metrics, Some(caller.clone())).await.map_err(SubmitError)?;
        let request =
            TranslatedRequest { signal: Telemetry::Metrics, protocol: Protocol::Scrape, message, reservation };
        self.shared.admit_within(request, &caller, tenant, within).await.map_err(SubmitError)
    }
}
