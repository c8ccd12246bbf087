//! What the handlers of the API share.

use crate::access::Services;
use crate::api_error::ApiError;
use crate::consumers::Consumers;
use crate::limits::DECLARATION_WAIT;
use crate::portability::Portability;
use crate::replicas::Forwarder;
use crate::tenant_shares::TenantShares;
use crate::waiters::Waiters;
use basics::{Clock, ErrorClass, MemoryBudget};
use queue_backend::QueueBackend;
use queue_backend::traces::Traces;
use queue_broker::Spool;
use std::sync::Arc;
use tokio::sync::watch;

/// The state of the handlers.
#[derive(Clone)]
pub(crate) struct ApiState {
    pub(crate) backend: Arc<dyn QueueBackend>,
    /// Takes the publishes in place of the backend, if spooling is on.
    pub(crate) spool: Option<Arc<Spool>>,
    /// Calls the other replicas; `None` with the embedded queue.
    pub(crate) forwarder: Option<Arc<Forwarder>>,
    pub(crate) waiters: Arc<Waiters>,
    pub(crate) consumers: Arc<Consumers>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) budget: MemoryBudget,
    pub(crate) traces: Arc<Traces>,
    pub(crate) shares: Arc<TenantShares>,
    /// Whether messages may be pushed to addresses of private networks.
    pub(crate) allows_private_webhooks: bool,
    /// Whether a pull creates its subscription.
    pub(crate) creates_on_use: bool,
    pub(crate) services: Arc<Services>,
    pub(crate) portability: Arc<Portability>,
    /// Becomes true when `queue.topics_file` has been applied.
    pub(crate) is_declared: watch::Receiver<bool>,
}

impl ApiState {
    /// Waits until `queue.topics_file` has been applied.
    pub(crate) async fn declared(&self) -> Result<(), ApiError> {
        if *self.is_declared.borrow() {
            return Ok(());
        }
        let mut is_declared = self.is_declared.clone();
        let waited = Box::pin(tokio::time::timeout(DECLARATION_WAIT, is_declared.wait_for(|is_declared| *is_declared)));
        if matches!(waited.await, Ok(Ok(_))) {
            return Ok(());
        }
        let message = "the queue-bridge has not applied queue.topics_file yet; see its log";
        Err(ApiError::new(ErrorClass::Unavailable, "broker_unavailable", message))
    }
}
