//! Gives each request to an API gateway a route, a client, an upstream and an outcome, whoever reports it.
//!
//! A gateway's [`spans`] get these as attributes. Each line of its [`access_logs`] becomes a span that has them, so that
//! services, the graph, SLOs and findings need no second source. Both are read into a [`request`], by the table in
//! [`model::conventions::gateways`].
//!
//! Always true:
//! - one [source](sources) counts for a request: the access log until the gateway's first span, and then its spans;
//! - nothing that was sent is lost, and an attribute that a sender or a rule has set is not set again;
//! - the result depends on what the gateway has sent [before](known). So it is written to the write-ahead log, as [`notes`] or as a
//!   request of spans, and a replay decides nothing;
//! - records are read after masking, so a masked value is never copied.
//!
//! Start at [`Gateways::read_spans`] and [`Gateways::read_logs`].

mod access_logs;
mod fields;
mod known;
mod notes;
mod paths;
mod request;
mod sources;
mod spans;

pub use access_logs::LoggedRequests;
pub use notes::{annotate, charge};

use basics::{TenantId, Timestamp};
use fields::KeyTable;
use known::{KnownGateways, ServiceKey};
use model::conventions::gateways::{OF_ACCESS_LOGS, OF_SPANS};
use model::gateway::RequestSource;
use model::{DecodedRecords, Stream, TimeRange};
use sources::Place;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// Reads the records of gateways, and remembers what a later request needs.
#[derive(Debug)]
pub struct Gateways {
    span_keys: KeyTable,
    line_keys: KeyTable,
    known: Mutex<KnownGateways>,
}

impl Gateways {
    /// `client_header` is the request header that names a client, such as `x-client-id`.
    pub fn new(client_header: Option<&str>) -> Gateways {
        Gateways {
            span_keys: KeyTable::new(&OF_SPANS, client_header),
            line_keys: KeyTable::new(&OF_ACCESS_LOGS, client_header),
            known: Mutex::default(),
        }
    }

    /// Returns the notes for [`annotate`]. They are empty unless a gateway has sent some of the spans.
    pub fn read_spans(&self, tenant: TenantId, batch: &DecodedRecords, now: Timestamp) -> Vec<u8> {
        spans::read(self, tenant, batch, now)
    }

    /// Returns the requests in the access logs of gateways that send no spans; `None` without any.
    ///
    /// `stored` returns the streams of the spans that are stored for a time. It is called once for each tenant.
    pub fn read_logs<'a>(
        &self,
        tenant: TenantId,
        batch: &'a DecodedRecords,
        now: Timestamp,
        stored: &dyn Fn(TimeRange) -> Vec<Arc<Stream>>,
    ) -> Option<LoggedRequests<'a>> {
        access_logs::read(self, tenant, batch, now, stored)
    }

    /// Whether a tenant has sent a line of an access log, so that spans at another collector would matter.
    pub fn has_access_logs(&self, tenant: TenantId) -> bool {
        self.known().sources.has_access_logs(tenant)
    }

    /// Notes a stream of spans that any collector has stored lately.
    pub fn note_stored(&self, tenant: TenantId, stream: &Stream, now: Timestamp) {
        if stream.gateway() != Some(RequestSource::AccessLog) {
            self.known().sources.note_spans(ServiceKey::new(tenant, stream), Place::new(stream), now);
        }
    }

    fn known(&self) -> MutexGuard<'_, KnownGateways> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests;
