//! Stores the samples that rules record, through the write-ahead log.
//!
//! Always true:
//! - a rule sees the samples of the rules before it;
//! - alerts never depend on the disk: samples that the log refuses, or is slow to take, go straight into the store, which
//!   writes them with its next seal.
//!
//! Start at [`Recorder::store`].

use basics::{TenantId, error_chain};
use live_series::LiveSeries;
use metric_store::MetricStore;
use model::{LabelMatcher, NAME_LABEL};
use pipeline::{Ingest, IngestError, Receipt, RecordedSamples};
use promql::Query;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, sync_channel};
use std::time::Duration;

/// Longest wait for the log. Further samples do not wait until it has answered.
const LOG_WAIT_MAX: Duration = Duration::from_secs(1);

/// Stores the samples of one thread's rules.
pub(super) struct Recorder {
    pub(super) ingest: Arc<Ingest>,
    pub(super) fleet: Arc<LiveSeries>,
    pub(super) history: Arc<MetricStore>,
    /// The requests that the log has not answered.
    pub(super) in_flight: Arc<AtomicUsize>,
}

impl Clone for Recorder {
    /// The copy is for another thread, which has requests of its own.
    fn clone(&self) -> Recorder {
        let Recorder { ingest, fleet, history, .. } = self;
        Recorder { ingest: ingest.clone(), fleet: fleet.clone(), history: history.clone(), in_flight: Arc::default() }
    }
}

impl Recorder {
    /// Returns when queries have the samples.
    pub(super) fn store(&self, tenant: TenantId, samples: &RecordedSamples) {
        let is_log_slow = self.in_flight.load(Ordering::Acquire) > 0;
        let responses: Vec<_> = samples.requests().into_iter().map(|request| self.submit(tenant, request)).collect();
        if responses.is_empty() || (!is_log_slow && responses.iter().all(is_stored)) {
            return;
        }
        // A sample that the log takes after all is the same sample again, which changes nothing.
        self.fleet.still(|| self.history.write(tenant, |sink| samples.write_to(sink)));
    }

    fn submit(&self, tenant: TenantId, request: bytes::Bytes) -> Receiver<Result<Receipt, IngestError>> {
        let (tx, rx) = sync_channel(1);
        let in_flight = self.in_flight.clone();
        in_flight.fetch_add(1, Ordering::AcqRel);
        let done = move |response| {
            in_flight.fetch_sub(1, Ordering::AcqRel);
            basics::ignore_error(tx.try_send(response), "the rule has not waited");
        };
        self.ingest.admit_recorded(tenant, request, Box::new(done));
        rx
    }
}

/// Whether a query may select some of these samples.
pub(super) fn may_read(query: &Query, samples: &RecordedSamples) -> bool {
    let names: BTreeSet<&str> = samples.labels().map(|labels| labels.get(NAME_LABEL)).collect();
    query.selectors().into_iter().any(|matchers| names.iter().any(|name| selects_name(matchers, name)))
}

/// A histogram is also read through names such as `NAME_bucket`.
fn selects_name(matchers: &[LabelMatcher], name: &str) -> bool {
    let names = ["", "_bucket", "_count", "_sum"].map(|suffix| format!("{name}{suffix}"));
    let mut of_name = matchers.iter().filter(|matcher| *matcher.name == *NAME_LABEL);
    of_name.all(|matcher| names.iter().any(|name| matcher.matches(name)))
}

/// Waits for the response to a request.
fn is_stored(response: &Receiver<Result<Receipt, IngestError>>) -> bool {
    match response.recv_timeout(LOG_WAIT_MAX) {
        Ok(Ok(Receipt { rejected, message, .. })) => {
            if rejected > 0 {
                tracing::warn!(rejected, reason = message, "some recorded samples were not stored");
            }
            true
        }
        // Neither a stop, whose last seal writes the samples, nor a slow log loses them.
        Ok(Err(IngestError::Stopping)) | Err(_) => false,
        Ok(Err(error)) => {
            tracing::warn!(error = error_chain(&error), "cannot log recorded samples; a crash may lose them");
            false
        }
    }
}
