//! What the handlers of the API share.

use crate::consumers::Consumers;
use crate::replicas::Forwarder;
use crate::tenant_shares::TenantShares;
use crate::waiters::Waiters;
use basics::{Clock, MemoryBudget};
use queue_backend::QueueBackend;
use queue_backend::traces::Traces;
use queue_broker::Spool;
use std::sync::Arc;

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
}
