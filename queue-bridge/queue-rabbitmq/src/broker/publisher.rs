//! Publishes with confirms.
//!
//! Each call has a channel to itself. A refusal closes the whole channel, and so fails no other caller. And the library
//! attaches a returned message to whichever confirm comes next, so only after all confirms is it known which were returned.

use super::link::{Link, guarded};
use super::{RabbitMq, layout};
use crate::connection::{queued, within};
use crate::error::{NOT_FOUND, PRECONDITION_FAILED, RabbitError};
use crate::properties::{self, COPIES, ORDERING_KEY, ROUTING_KEY, message_properties, read_sequence};
use basics::Clock;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Connection};
use parking_lot::Mutex;
use queue_backend::{BackendError, BackendKind};
use queue_broker::limits::BROKER_DEADLINE;
use queue_broker::{Destination, Envelope, OutgoingMessage, Queue};
use queue_engine::{HeaderValue, QueueError};
use std::collections::HashSet;
use std::sync::{Arc, Weak};
use tokio::sync::Semaphore;

const KIND: BackendKind = BackendKind::RabbitMq;
/// Publishes at once. Further ones wait for a channel.
const CHANNELS_MAX: usize = 256;
/// Messages that are sent before their confirms are awaited. Encoding more at once would hold up the event loop.
const WINDOW: usize = 500;

pub(super) struct Publisher {
    pub(super) link: Link,
    idle: Mutex<Vec<(Weak<Connection>, Channel)>>,
    turns: Semaphore,
}

/// One message on the wire.
pub(super) struct Frame<'f> {
    pub(super) exchange: &'f str,
    pub(super) routing_key: &'f str,
    pub(super) properties: BasicProperties,
    pub(super) payload: &'f [u8],
}

/// What became of a message.
pub(super) enum Fate {
    Stored,
    /// No queue has it, because none is bound.
    Unrouted,
    /// Its exchange is missing.
    NoExchange,
    /// The broker closed the channel because of it, or of another one of the call.
    Suspect(String),
    Failed(BackendError),
}

impl Publisher {
    pub(super) fn new(link: Link) -> Publisher {
        Publisher { link, idle: Mutex::default(), turns: Semaphore::new(CHANNELS_MAX) }
    }

    /// Publishes in order, and returns the fate of each message.
    pub(super) async fn send(&self, frames: Vec<Frame<'_>>) -> Vec<Fate> {
        let count = frames.len();
        let turn = tokio::time::timeout(BROKER_DEADLINE, self.turns.acquire()).await;
        let opened = match turn {
            Ok(_) => self.channel().await,
            Err(_) => Err(KIND.unavailable("too many publishes are waiting for their confirms")),
        };
        let (connection, channel) = match opened {
            Ok(opened) => opened,
            Err(error) => return (0..count).map(|_| Fate::Failed(error.repeated(KIND))).collect(),
        };
        let error = match guarded(&connection, confirm_all(&channel, frames)).await {
            Ok(fates) => {
                self.idle.lock().push((Arc::downgrade(&connection), channel));
                return fates;
            }
            Err(error) => error,
        };
        if matches!(error, RabbitError::Late { .. }) && !connection.status().blocked() {
            self.link.discard(&connection);
        }
        // Even a confirmed message is in doubt: its return may be attached to a confirm that never came.
        (0..count)
            .map(|_| match error.reply_code() {
                Some(NOT_FOUND) => Fate::NoExchange,
                Some(PRECONDITION_FAILED) => Fate::Suspect(error.to_string()),
                Some(_) if !channel.status().connected() && connection.status().connected() => {
                    Fate::Failed(KIND.unavailable(&error))
                }
                _ => Fate::Failed(KIND.unconfirmed(&error)),
            })
            .collect()
    }

    async fn channel(&self) -> Result<(Arc<Connection>, Channel), BackendError> {
        let connection = self.link.connection().await?;
        if connection.status().blocked() {
            return Err(KIND.unavailable("it is low on memory or disk space, and blocks publishers"));
        }
        {
            let mut idle = self.idle.lock();
            while let Some((of, channel)) = idle.pop() {
                if Weak::as_ptr(&of) == Arc::as_ptr(&connection) && channel.status().connected() {
                    return Ok((connection, channel));
                }
            }
        }
        let open = async {
            let channel = within("open a channel", connection.create_channel()).await?;
            within("confirm publishes", channel.confirm_select(ConfirmSelectOptions::default())).await?;
            Ok(channel)
        };
        let opened = guarded(&connection, open).await;
        let channel = opened.inspect_err(|_| self.link.discard(&connection))?;
        Ok((connection, channel))
    }
}

async fn confirm_all(channel: &Channel, frames: Vec<Frame<'_>>) -> Result<Vec<Fate>, RabbitError> {
    let sequences: Vec<Option<u64>> = frames.iter().map(|frame| read_sequence(&frame.properties)).collect();
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let calls: Vec<_> = frames
        .into_iter()
        .map(|Frame { exchange, routing_key, properties, payload }| {
            channel.basic_publish(
                ShortString::truncated(exchange),
                ShortString::truncated(routing_key),
                options,
                payload,
                properties,
            )
        })
        .collect();
    let mut confirms = Vec::with_capacity(calls.len());
    for sending in queued(calls.into_iter()).await {
        confirms.push(sending.await?);
    }
    let mut is_stored = Vec::with_capacity(confirms.len());
    let mut returned = HashSet::new();
    for confirm in confirms {
        let confirmation = confirm.await?;
        is_stored.push(confirmation.is_ack());
        returned.extend(confirmation.take_message().map(|message| read_sequence(&message.delivery.properties)));
    }
    let fates = sequences.into_iter().zip(is_stored).map(|(sequence, is_stored)| match is_stored {
        _ if returned.contains(&sequence) => Fate::Unrouted,
        true => Fate::Stored,
        false => Fate::Failed(KIND.unavailable("a queue did not take the message; it may be full")),
    });
    Ok(fates.collect())
}

impl RabbitMq {
    pub(super) async fn publish_routed(
        &self,
        to: &Destination,
        messages: &[OutgoingMessage<'_>],
    ) -> Vec<Result<(), BackendError>> {
        let mut outcomes: Vec<Result<(), BackendError>> = Vec::with_capacity(messages.len());
        for window in messages.chunks(WINDOW) {
            // Later messages must not overtake those that their publisher has to send again.
            if outcomes.iter().any(|outcome| outcome.as_ref().is_err_and(|error| error.class().is_retryable())) {
                outcomes.extend(window.iter().map(|_| Err(KIND.unavailable("an earlier message of the batch failed"))));
            } else {
                outcomes.extend(self.publish_window(to, window.iter().collect()).await);
            }
        }
        outcomes
    }

    async fn publish_window(
        &self,
        to: &Destination,
        messages: Vec<&OutgoingMessage<'_>>,
    ) -> Vec<Result<(), BackendError>> {
        let dead_letters;
        let (first, second) = match to {
            Destination::Topic(topic) => (Target::Exchange(topic), Some(layout::unrouted(topic))),
            Destination::Queue(queue) => (Target::Queue(queue), None),
            Destination::DeadLetters(queue) => {
                dead_letters = layout::dead_letters(queue);
                (Target::Queue(&dead_letters), None)
            }
        };
        let mut fates = self.send_to(first, &messages).await;
        if let Some(unrouted) = &second {
            self.send_unrouted(Target::Queue(unrouted), &messages, &mut fates).await;
        }
        if fates.iter().any(|fate| matches!(fate, Fate::Unrouted)) && self.restore(to).await.is_ok() {
            self.send_unrouted(second.as_deref().map_or(first, Target::Queue), &messages, &mut fates).await;
        }
        fates
            .into_iter()
            .map(|fate| match fate {
                Fate::Stored => Ok(()),
                Fate::NoExchange => Err(QueueError::NoTopic(String::new()).into()),
                Fate::Unrouted => Err(KIND.unavailable("a queue is missing, and cannot be created")),
                Fate::Suspect(reason) => Err(BackendError::TooLarge { backend: KIND, reason }),
                Fate::Failed(error) => Err(error),
            })
            .collect()
    }

    /// Declares again what an operator, or the deletion of a topic, has removed.
    async fn restore(&self, to: &Destination) -> Result<(), BackendError> {
        let queue = match to {
            Destination::Topic(topic) => {
                return self.admin.run(async |connection| layout::ensure_topic(connection, topic).await).await;
            }
            Destination::DeadLetters(queue) => {
                let name = layout::dead_letters(queue);
                return self.admin.run(async |connection| crate::topology::ensure_queue(connection, &name).await).await;
            }
            // The next session of a subscription binds its queue.
            Destination::Queue(name) => Queue { name: name.clone(), topic: None, takes_backlog: false, generation: 0 },
        };
        self.admin.run(async |connection| layout::ensure_subscription(connection, &queue).await).await.map(drop)
    }

    /// Sends the messages that no queue has received to another target.
    async fn send_unrouted(&self, target: Target<'_>, messages: &[&OutgoingMessage<'_>], fates: &mut [Fate]) {
        let unrouted = messages.iter().zip(fates).filter(|(_, fate)| matches!(fate, Fate::Unrouted));
        let (again, fates): (Vec<&OutgoingMessage<'_>>, Vec<&mut Fate>) = unrouted.unzip();
        if !again.is_empty() {
            for (fate, next) in fates.into_iter().zip(self.send_to(target, &again).await) {
                *fate = next;
            }
        }
    }

    async fn send_to(&self, target: Target<'_>, messages: &[&OutgoingMessage<'_>]) -> Vec<Fate> {
        let mut fates = self.messages.send(messages.iter().map(|outgoing| frame(target, outgoing)).collect()).await;
        if messages.len() > 1 {
            // The message that fails alone is the cause. Those before it may be stored twice.
            for (fate, outgoing) in fates.iter_mut().zip(messages).filter(|(fate, _)| matches!(fate, Fate::Suspect(_)))
            {
                *fate = self.messages.send(vec![frame(target, outgoing)]).await.remove(0);
            }
        }
        fates
    }
}

#[derive(Clone, Copy)]
enum Target<'t> {
    Exchange(&'t str),
    Queue(&'t str),
}

fn frame<'f>(target: Target<'f>, OutgoingMessage { message, envelope }: &'f OutgoingMessage<'_>) -> Frame<'f> {
    let mut headers: Vec<_> = message.headers.iter().filter(|(name, _)| is_forwarded_header(name)).cloned().collect();
    let internal = envelope.headers().chain(message.ordering_key.clone().map(|key| (ORDERING_KEY, key)));
    headers.extend(internal.map(|(name, text)| (name.to_owned(), HeaderValue::Text(text))));
    let (exchange, routing_key, expires_at) = match target {
        Target::Exchange(topic) => {
            let key = message.headers.iter().rfind(|(name, _)| name == ROUTING_KEY).and_then(|(_, key)| key.text());
            (topic, key.unwrap_or(topic), envelope.expires_at)
        }
        // The broker must not expire a dead letter.
        Target::Queue(queue) => ("", queue, None),
    };
    let properties = message_properties(properties::PropertySource {
        id: &message.id,
        content_type: &message.content_type,
        headers,
        sequence: envelope.sequence,
        expires_in: expires_at.map(|at| at.since(service::SystemClock::new().now())),
        keeps_routing_key: exchange.is_empty(),
    });
    Frame { exchange, routing_key, properties, payload: &message.payload }
}

/// Whether a publisher's header is sent to the broker.
fn is_forwarded_header(name: &str) -> bool {
    !Envelope::is_own_header(name) && name != ORDERING_KEY && !COPIES.contains(&name)
}
