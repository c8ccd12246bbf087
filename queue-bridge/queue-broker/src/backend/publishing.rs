//! Publishes new messages, retries and dead letters: to their destination, or to the delay ladder until they are due.

use super::BrokerBackend;
use crate::broker::OutgoingMessage;
use crate::catalogue::topic_key;
use crate::delays::{Step, next_step};
use crate::envelope::Envelope;
use crate::limits::BROKER_DEADLINE;
use crate::queue::Destination;
use basics::{TenantName, Timestamp};
use futures_util::future::join_all;
use queue_backend::{BackendError, QueueBackend, Verdicts};
use queue_engine::limits::{DELAY_MAX, PUBLISH_BYTES_MAX, PUBLISH_MESSAGES_MAX};
use queue_engine::{Name, NewMessage, PublishOutcome, QueueError};
use std::collections::BTreeMap;
use tokio::time::{Instant, timeout};

/// Each message of a publish with its envelope, or why it is refused.
pub(crate) type AdmittedMessages<'m> = Vec<Result<OutgoingMessage<'m>, BackendError>>;

impl BrokerBackend {
    /// Validates new messages, and gives them their envelopes.
    pub(crate) fn admit<'m>(
        &self,
        messages: &'m [NewMessage],
        now: Timestamp,
    ) -> Result<AdmittedMessages<'m>, BackendError> {
        if messages.len() > PUBLISH_MESSAGES_MAX {
            return Err(
                QueueError::Invalid(format!("a batch may contain at most {PUBLISH_MESSAGES_MAX} messages")).into()
            );
        }
        let first = self.context.sequences.take(messages.len() as u64, now);
        let mut bytes = 0;
        let admitted = messages
            .iter()
            .zip(first..)
            .map(|(message, sequence)| {
                bytes += message.check()?;
                let envelope = Envelope::for_new(message, sequence, now);
                if envelope.deliver_at.is_some_and(|at| at.since(now) > DELAY_MAX) {
                    return Err(QueueError::Invalid("a message may be delayed by at most a year".to_owned()).into());
                }
                self.broker.check(message).map(|()| OutgoingMessage { message, envelope })
            })
            .collect();
        if bytes > PUBLISH_BYTES_MAX {
            return Err(QueueError::TooLarge { bytes, limit_bytes: PUBLISH_BYTES_MAX }.into());
        }
        Ok(admitted)
    }

    /// Publishes the admitted messages to a topic. If the broker fails all of them, so does the call.
    pub(crate) async fn publish_admitted(
        &self,
        tenant: &TenantName,
        topic: &Name,
        admitted: AdmittedMessages<'_>,
    ) -> Result<Verdicts, BackendError> {
        let name = self.ensure_topic(tenant, topic).await?;
        let mut verdicts = Vec::with_capacity(admitted.len());
        let mut sending = Vec::with_capacity(admitted.len());
        let destination = Destination::Topic(name.clone());
        // A delayed message carries the topic's generation, so it does not reach a later topic of the same name.
        let generation = self.catalogue.read().generation(&destination).unwrap_or(0);
        for outgoing in admitted {
            let outgoing = match outgoing {
                // A delayed message reaches its topic only after the publisher has had its response. The topic's
                // rules are therefore checked now, while the publisher can still be told.
                Ok(outgoing) if outgoing.envelope.deliver_at.is_some() => {
                    match self.broker.check_delayed(&name, outgoing.message).await {
                        // The other messages would fail alike, each after its own wait.
                        Err(error) if error.class().is_retryable() => return Err(error),
                        checked => checked.map(|()| outgoing),
                    }
                }
                other => other,
            };
            verdicts.push(outgoing.map(|mut outgoing| {
                outgoing.envelope.generation = generation;
                let sequence = outgoing.envelope.sequence;
                sending.push((outgoing, &destination));
                PublishOutcome { sequence, is_duplicate: false }
            }));
        }
        let mut outcomes = self.send(sending).await;
        let stored_count = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
        if stored_count == 0 && outcomes.iter().all(is_retryable) && !outcomes.is_empty() {
            // A 503 promises that nothing was stored. An unconfirmed message may have been, so its error comes first.
            let worst = outcomes.iter().position(|outcome| matches!(outcome, Err(BackendError::Unconfirmed { .. })));
            outcomes.swap_remove(worst.unwrap_or(0))?;
        }
        // Only the messages that were accepted above were sent, so the outcomes line up with those alone.
        for (verdict, outcome) in verdicts.iter_mut().filter(|verdict| verdict.is_ok()).zip(outcomes) {
            if let Err(error) = outcome {
                *verdict = Err(error);
            }
        }
        self.counts.lock().for_topic(&name).counts.published += stored_count as u64;
        Ok(verdicts)
    }

    /// Publishes messages to their destinations, or to a delay step if they are not due. Returns an outcome for each.
    pub(super) async fn send(
        &self,
        messages: Vec<(OutgoingMessage<'_>, &Destination)>,
    ) -> Vec<Result<(), BackendError>> {
        let now = self.context.clock.now();
        let mut outcomes: Vec<_> = messages.iter().map(|_| Err(BackendError::Internal)).collect();
        // Messages are grouped by the destination or delay step that they go to next. The groups are published
        // concurrently, and order is kept only within each.
        let mut groups: BTreeMap<_, (Vec<usize>, Vec<OutgoingMessage<'_>>)> = BTreeMap::new();
        for (index, (mut outgoing, destination)) in messages.into_iter().enumerate() {
            let step = next_step(&mut outgoing.envelope, destination, now);
            let (indexes, group) = groups.entry(step.map_or(Ok(destination), Err)).or_default();
            indexes.push(index);
            group.push(outgoing);
        }
        let sent = join_all(groups.iter().map(|(way, (_, group))| self.send_group(*way, group))).await;
        for ((indexes, _), group_outcomes) in groups.values().zip(sent) {
            for (index, outcome) in indexes.iter().zip(group_outcomes) {
                outcomes[*index] = outcome;
            }
        }
        outcomes
    }

    /// Creates or binds again what others have deleted.
    async fn restore(&self, destination: &Destination) -> Result<(), BackendError> {
        let topic = match destination {
            Destination::Topic(topic) => topic,
            Destination::Queue(name) | Destination::DeadLetters(name) => {
                let queue = self.catalogue.read().queue(name);
                let queue = queue.ok_or_else(|| self.kind().unavailable("the subscription is being deleted"))?;
                return self.broker.restore_queue(&queue).await;
            }
        };
        // All publishes in flight arrive here at once. One restoration serves all that had failed before it began.
        let failed_at = Instant::now();
        let turn = timeout(BROKER_DEADLINE, self.lock(&topic_key(topic))).await;
        let _guard = turn.map_err(|_| self.kind().unavailable("the topic is being restored"))?;
        if self.counts.lock().for_topic(topic).restored_at > Some(failed_at) {
            return Ok(());
        }
        let began_at = Instant::now();
        self.require_usable(topic).await?;
        self.broker.create_topic(topic).await?;
        let queues =
            Vec::from_iter(self.catalogue.read().subscriptions(topic).map(|subscription| subscription.queue.clone()));
        self.broker.connect_topic(topic, &queues).await?;
        self.counts.lock().for_topic(topic).restored_at = Some(began_at);
        Ok(())
    }

    /// Restores a destination, and sends what it missed.
    async fn send_to_restored(
        &self,
        destination: &Destination,
        group: &[OutgoingMessage<'_>],
        mut outcomes: Vec<Result<(), BackendError>>,
    ) -> Vec<Result<(), BackendError>> {
        let restored = self.restore(destination).await;
        // Only the messages that found no topic are sent again, because the others may already be stored.
        let missed = group.iter().zip(&mut outcomes).filter(|(_, outcome)| lacks_topic(outcome));
        let (again, positions): (Vec<_>, Vec<_>) = missed.map(|(outgoing, index)| (outgoing.clone(), index)).unzip();
        let sent = match restored {
            Ok(_) => self.broker.publish(destination, &again).await,
            Err(error) => again.iter().map(|_| Err(error.repeated(self.kind()))).collect(),
        };
        // There is no third attempt. If the topic is missing again, the publisher gets an error that it can retry.
        for (index, outcome) in positions.into_iter().zip(sent) {
            *index = if lacks_topic(&outcome) {
                Err(self.kind().unavailable("the topic or queue is being deleted"))
            } else {
                outcome
            };
        }
        outcomes
    }

    async fn send_group(
        &self,
        way: Result<&Destination, Step>,
        group: &[OutgoingMessage<'_>],
    ) -> Vec<Result<(), BackendError>> {
        let destination = match way {
            Ok(destination) => destination,
            Err(step) => {
                if let Err(error) = self.ensure_step(step).await {
                    return group.iter().map(|_| Err(error.repeated(self.kind()))).collect();
                }
                &Destination::Queue(step.queue().name)
            }
        };
        let outcomes = self.broker.publish(destination, group).await;
        if outcomes.iter().any(lacks_topic) {
            return Box::pin(self.send_to_restored(destination, group, outcomes)).await;
        }
        outcomes
    }
}

/// Whether a publish failed and may succeed if it is repeated.
fn is_retryable(outcome: &Result<(), BackendError>) -> bool {
    outcome.as_ref().is_err_and(|error| error.class().is_retryable())
}

fn lacks_topic(outcome: &Result<(), BackendError>) -> bool {
    matches!(outcome, Err(BackendError::Queue(QueueError::NoTopic(_))))
}
