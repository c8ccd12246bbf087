//! Sends on the delayed and unrouted messages that a policy of the broker has evicted from their queues.
//!
//! Putting such a message back would only have it evicted again. So it stays where the broker has moved it, until it is due
//! to leave its delay step, or until its topic has a subscription for it.

use super::BrokerBackend;
use crate::broker::DeadLetterScan;
use crate::envelope::Envelope;
use crate::limits::RESCUE_INTERVAL;
use crate::queue::{Destination, ReceivedMessage};
use crate::window::Republish;
use queue_backend::BackendError;
use std::sync::Arc;
use tokio::time::{Instant, sleep};

/// The replica that owns this name does the work. No queue can have it.
const TASK_NAME: &str = "/evicted";
/// A scan reads all evicted messages. The pause after it is this many times its duration and the usual interval.
const PAUSE_FACTOR: u32 = 4;

impl BrokerBackend {
    pub(super) async fn keep_rescuing(self: Arc<Self>) {
        loop {
            sleep(RESCUE_INTERVAL).await;
            if !self.has_started() || !self.is_connected() || !self.owns(TASK_NAME) {
                continue;
            }
            if let Err(error) = self.rescue().await {
                tracing::warn!(error = error.reason().as_str(), "cannot read the messages that the broker has evicted");
            }
        }
    }

    async fn rescue(&self) -> Result<(), BackendError> {
        let Some(mut scan) = self.broker.scan_evicted().await? else { return Ok(()) };
        let began = Instant::now();
        let outcome = self.send_evicted(scan.as_mut()).await;
        scan.finish().await;
        outcome?;
        sleep((RESCUE_INTERVAL + began.elapsed()) * PAUSE_FACTOR).await;
        Ok(())
    }

    async fn send_evicted(&self, scan: &mut dyn DeadLetterScan) -> Result<(), BackendError> {
        loop {
            let batch = scan.next_batch().await?;
            if batch.is_empty() {
                return Ok(());
            }
            let due = Vec::from_iter(batch.into_iter().filter_map(|received| self.plan_rescue(received)));
            let outcomes = self.send_republishes(&due).await;
            let sent = due.iter().zip(outcomes).filter(|(_, outcome)| outcome.is_ok());
            let tags = Vec::from_iter(sent.map(|(republish, _)| republish.tag));
            scan.remove(&tags).await?;
        }
    }

    /// Decides where an evicted message goes; `None` if it has to wait.
    fn plan_rescue(&self, received: ReceivedMessage) -> Option<Republish> {
        let tag = received.tag;
        let now = self.context.clock.now();
        let (message, mut envelope) = Envelope::open(received, &self.context.sequences, now);
        envelope.dead = None;
        let (mut destination, wake_at) = envelope.delayed.clone()?;
        if wake_at > now {
            return None;
        }
        // An unrouted message names its topic as a delayed one does, but has no time of delivery.
        let catalogue = self.catalogue.read();
        if let Destination::Topic(topic) = destination.clone()
            && envelope.deliver_at.is_none()
            && !catalogue.is_deleted(&destination, envelope.generation)
        {
            let taker = catalogue.subscriptions(&topic).find(|subscription| subscription.queue.takes_backlog)?;
            envelope.generation = taker.queue.generation;
            destination = Destination::Queue(taker.queue.name.clone());
        }
        Some(Republish { tag, message, envelope, destination })
    }
}
