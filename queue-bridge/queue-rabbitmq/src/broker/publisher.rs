//! Publishes with confirms.
//!
//! Each call has a channel to itself. A refusal closes the whole channel, and so fails no other caller. And the library
//! attaches a returned message to whichever confirm comes next, so only after all confirms is it known which were returned.

use super::RabbitMq;
use super::deliveries::{address, pack_headers};
use super::link::{Link, guarded};
use crate::connection::{queued, within};
use crate::error::{NOT_FOUND, PRECONDITION_FAILED, RabbitError};
use crate::properties::{self, COPIES, ORDERING_KEY, ROUTING_KEY, message_properties, read_sequence};
use crate::topology::{open_channel, verify_exchange};
use basics::Clock;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Connection};
use parking_lot::Mutex;
use queue_backend::{BackendError, BackendKind};
use queue_broker::limits::BROKER_DEADLINE;
use queue_broker::{Destination, Envelope, OutgoingMessage};
use queue_engine::{HeaderValue, QueueError};
use std::collections::HashSet;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::Semaphore;

const KIND: BackendKind = BackendKind::RabbitMq;
/// Publishes at once. Further ones wait for a channel.
const CHANNELS_MAX: usize = 256;
/// Messages that are sent before their confirms are awaited. Encoding more at once would hold up the event loop.
const WINDOW: usize = 500;
/// How long a publish that is stored already waits for the marker of unrouted messages.
const MARK_DEADLINE: Duration = Duration::from_secs(1);

pub(super) struct Publisher {
    pub(super) link: Link,
    idle: Mutex<Vec<(Weak<Connection>, Channel)>>,
    turns: Semaphore,
}

/// One message on the wire.
#[derive(Clone)]
pub(super) struct Frame<'f> {
    pub(super) exchange: &'f str,
    pub(super) routing_key: &'f str,
    pub(super) properties: BasicProperties,
    pub(super) payload: &'f [u8],
}

/// What became of a message.
enum Fate {
    Stored,
    /// No queue has it, because none is bound.
    Unrouted,
    /// A queue has refused it. Other queues may have stored it.
    Refused,
    /// Its exchange, or the sentinel of that, is missing.
    NoExchange,
    /// The broker closed the channel because of it, or of another one of the call.
    Suspect(String),
    Failed(BackendError),
}

impl Publisher {
    pub(super) fn new(link: Link) -> Publisher {
        Publisher { link, idle: Mutex::default(), turns: Semaphore::new(CHANNELS_MAX) }
    }

    /// Publishes one of the queue-bridge's own records.
    pub(super) async fn send_record(&self, frame: Frame<'_>) -> Result<(), BackendError> {
        let name = if frame.routing_key.is_empty() { frame.exchange } else { frame.routing_key };
        match self.send(vec![frame], None).await.remove(0) {
            Fate::Stored => Ok(()),
            Fate::Refused => Err(KIND.unconfirmed(format!("{name} did not take a record"))),
            Fate::Unrouted | Fate::NoExchange => Err(KIND.unavailable(format!("{name} is missing, or not bound"))),
            Fate::Suspect(reason) => Err(KIND.unavailable(reason)),
            Fate::Failed(error) => Err(error),
        }
    }

    /// Publishes in order, and returns the fate of each message. Publishes nothing if the exchange `sentinel` is missing.
    async fn send(&self, frames: Vec<Frame<'_>>, sentinel: Option<&str>) -> Vec<Fate> {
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
        let error = match guarded(&connection, confirm_all(&channel, frames, sentinel)).await {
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
            let channel = open_channel(&connection).await?;
            within("confirm publishes", channel.confirm_select(ConfirmSelectOptions::default())).await?;
            Ok(channel)
        };
        let opened = guarded(&connection, open).await;
        let channel = opened.inspect_err(|_| self.link.discard(&connection))?;
        Ok((connection, channel))
    }
}

async fn confirm_all(
    channel: &Channel,
    frames: Vec<Frame<'_>>,
    sentinel: Option<&str>,
) -> Result<Vec<Fate>, RabbitError> {
    if let Some(sentinel) = sentinel {
        verify_exchange(channel, sentinel).await?;
    }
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
        false => Fate::Refused,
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
            if outcomes.iter().any(|outcome| matches!(outcome, Err(BackendError::Queue(QueueError::NoTopic(_))))) {
                outcomes.extend(window.iter().map(|_| Err(missing_destination())));
            } else if outcomes.iter().any(|outcome| outcome.as_ref().is_err_and(|error| error.class().is_retryable())) {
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
        let fates = match to {
            Destination::Topic(topic) => {
                let mut fates = self.send_to_topic(topic, &messages).await;
                self.park_unrouted(topic, &messages, &mut fates).await;
                fates
            }
            Destination::Queue(queue) => self.send_to(Target::Queue(queue), &messages).await,
            Destination::DeadLetters(queue) => {
                let stream = self.layout.dead_letters(queue);
                let fates = self.send_to(Target::Stream(&stream), &messages).await;
                if let Some(index) = self.dead_indexes.lock().get(&stream) {
                    index.lock().is_current = false;
                }
                fates
            }
        };
        fates
            .into_iter()
            .map(|fate| match fate {
                Fate::Stored => Ok(()),
                Fate::NoExchange | Fate::Unrouted => Err(missing_destination()),
                Fate::Refused => {
                    Err(KIND.unconfirmed("a queue refused the message, and may be full; others may have it"))
                }
                Fate::Suspect(reason) => Err(BackendError::TooLarge { backend: KIND, reason }),
                Fate::Failed(error) => Err(error),
            })
            .collect()
    }

    /// Sends messages to a topic's exchange, and tells the audits of its queues what to expect.
    async fn send_to_topic(&self, topic: &str, messages: &[&OutgoingMessage<'_>]) -> Vec<Fate> {
        let periods = self.layout.audits.lock().periods(topic);
        let fates = self.send_to(Target::Exchange(topic), messages).await;
        if periods.is_empty() {
            return fates;
        }
        let mut routing_keys = Vec::new();
        for (outgoing, fate) in messages.iter().zip(&fates) {
            // The broker may drop a message that has an expiry of its own.
            if matches!(fate, Fate::Stored) && outgoing.envelope.expires_at.is_none() {
                routing_keys.push(routing_key(outgoing.message, topic));
            }
        }
        self.layout.audits.lock().note_confirmed(&periods, &routing_keys);
        fates
    }

    /// Sends the messages that no queue has received to the topic's queue of unrouted messages.
    async fn park_unrouted(&self, topic: &str, messages: &[&OutgoingMessage<'_>], fates: &mut [Fate]) {
        let mut parked = Vec::new();
        for (outgoing, _) in messages.iter().zip(&*fates).filter(|(_, fate)| matches!(fate, Fate::Unrouted)) {
            // If a policy evicts it, this tells where it belongs.
            let mut outgoing = OutgoingMessage::clone(outgoing);
            outgoing.envelope.delayed = Some((Destination::Topic(topic.to_owned()), basics::Timestamp(0)));
            parked.push(outgoing);
        }
        if parked.is_empty() {
            return;
        }
        let queue = self.layout.unrouted(topic);
        let sent = self.send_to(Target::Queue(&queue), &Vec::from_iter(&parked)).await;
        let stored_count = sent.iter().filter(|fate| matches!(fate, Fate::Stored)).count();
        self.layout.add_known(&queue, stored_count as u64);
        if stored_count > 0 && !self.layout.is_marked_as(topic, true) {
            let marked = self.admin.run(async |connection| self.layout.mark_unrouted(connection, topic, true).await);
            let marked = tokio::time::timeout(MARK_DEADLINE, marked).await;
            basics::ignore_error(marked.unwrap_or(Ok(())), "the next count marks them");
        }
        for (fate, next) in fates.iter_mut().filter(|fate| matches!(fate, Fate::Unrouted)).zip(sent) {
            *fate = next;
        }
    }

    async fn send_to(&self, target: Target<'_>, messages: &[&OutgoingMessage<'_>]) -> Vec<Fate> {
        let sentinel = match target {
            Target::Exchange(topic) => Some(self.layout.sentinel(topic)),
            Target::Queue(_) | Target::Stream(_) => None,
        };
        let frames = messages.iter().map(|outgoing| self.frame(target, outgoing)).collect();
        let mut fates = self.messages.send(frames, sentinel.as_deref()).await;
        if messages.len() > 1 {
            // The message that fails alone is the cause. Those before it may be stored twice.
            for (fate, outgoing) in fates.iter_mut().zip(messages).filter(|(fate, _)| matches!(fate, Fate::Suspect(_)))
            {
                *fate = self.messages.send(vec![self.frame(target, outgoing)], sentinel.as_deref()).await.remove(0);
            }
        }
        fates
    }

    fn frame<'f>(&'f self, target: Target<'f>, outgoing: &'f OutgoingMessage<'_>) -> Frame<'f> {
        let OutgoingMessage { message, envelope } = outgoing;
        let (exchange, routing_key, expires_at) = match target {
            Target::Exchange(topic) => (topic, routing_key(message, topic), envelope.expires_at),
            // The broker must not expire a dead letter.
            Target::Queue(name) | Target::Stream(name) => (self.layout.router.as_str(), name, None),
        };
        let mut headers: Vec<_> =
            message.headers.iter().filter(|(name, _)| is_forwarded_header(name)).cloned().collect();
        if matches!(target, Target::Stream(_)) {
            pack_headers(&mut headers);
        }
        let address = Envelope::address_header(message, &address(exchange, routing_key));
        let key = message.ordering_key.clone().map(|key| (ORDERING_KEY, key));
        let internal = envelope.headers().chain([address]).chain(key);
        headers.extend(internal.map(|(name, text)| (name.to_owned(), HeaderValue::Text(text))));
        let properties = message_properties(properties::PropertySource {
            id: &message.id,
            content_type: &message.content_type,
            headers,
            sequence: envelope.sequence,
            expires_in: expires_at.map(|at| at.since(service::SystemClock::new().now())),
            keeps_routing_key: !matches!(target, Target::Exchange(_)),
        });
        Frame { exchange, routing_key, properties, payload: &message.payload }
    }
}

#[derive(Clone, Copy)]
enum Target<'t> {
    Exchange(&'t str),
    /// By its key at the router.
    Queue(&'t str),
    Stream(&'t str),
}

/// The key with which a message is published to a topic.
fn routing_key<'m>(message: &'m queue_engine::NewMessage, topic: &'m str) -> &'m str {
    let header = message.headers.iter().rfind(|(name, _)| name == ROUTING_KEY);
    header.and_then(|(_, key)| key.text()).unwrap_or(topic)
}

/// Asks the backend to restore the destination.
fn missing_destination() -> BackendError {
    QueueError::NoTopic(String::new()).into()
}

/// Whether a publisher's header is sent to the broker.
fn is_forwarded_header(name: &str) -> bool {
    !Envelope::is_own_header(name) && name != ORDERING_KEY && !COPIES.contains(&name)
}
