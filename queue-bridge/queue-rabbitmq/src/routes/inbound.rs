//! From a queue of the broker into a topic.

use super::Route;
use super::config::ImportConfig;
use super::loops::{Mark, digest, marks};
use super::parking::Parking;
use crate::connection::{lost, within};
use crate::error::RabbitError;
use crate::properties::message_of;
use crate::topology::ensure_queue;
use crate::unreadable;
use basics::{ErrorClass, MIB};
use futures_util::Stream;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::FieldTable;
use lapin::{Connection, Consumer};
use queue_backend::{BackendError, QueueBackend, Verdicts, new_id};
use queue_engine::{NewMessage, Published, QueueError};
use std::collections::{HashSet, VecDeque};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;
use tokio::time::Instant;

/// Messages that the broker delivers before the first is acknowledged. They wait in memory, so the prefetch shrinks for
/// large messages; it starts at the minimum.
const PREFETCH_MAX: u16 = 500;
const PREFETCH_MIN: u16 = 10;
/// Target memory for all prefetched messages.
const PREFETCH_BYTES: u64 = 32 * MIB;
/// Bytes beyond which no further message is stored together with the others.
const BATCH_BYTES: u64 = 16 * MIB;
/// Message ids remembered per connection. Beyond this the oldest is forgotten, and a message that reuses it may be
/// mistaken for a duplicate.
const KNOWN_IDS: usize = 16 * 1024;
/// Pause while the queue is full. The broker keeps the messages meanwhile.
const FULL_PAUSE: Duration = Duration::from_millis(500);
/// How often parked messages are counted.
const COUNT_INTERVAL: Duration = Duration::from_secs(10);
/// Names the consumer on its channel.
const CONSUMER: &str = "outrigger";

/// Ids of the messages received on this connection. The broker never delivers a message twice on it, so a repeated id
/// belongs to a different message.
#[derive(Default)]
struct KnownIds {
    ids: HashSet<String>,
    order: VecDeque<String>,
}

impl KnownIds {
    /// Notes an id; false when it has come before.
    fn is_new(&mut self, id: &str) -> bool {
        if !self.ids.insert(id.to_owned()) {
            return false;
        }
        self.order.push_back(id.to_owned());
        if self.order.len() > KNOWN_IDS
            && let Some(oldest) = self.order.pop_front()
        {
            self.ids.remove(&oldest);
        }
        true
    }
}

/// The state of one connection.
struct Inbound<'c> {
    route: &'c Route,
    connection: &'c Connection,
    known: KnownIds,
    parking: Parking<'c>,
}

pub(super) async fn run(route: &Route, config: &ImportConfig, connection: &Connection) -> Result<(), RabbitError> {
    ensure_queue(connection, &config.queue).await?;
    let parking = Parking::new(connection, &route.reporter, &config.queue);
    parking.count().await?;
    if route.has_unreadable.load(Ordering::Relaxed) {
        // Each search counts against the delivery limit of the healthy messages that it passes, so the pause doubles, up to nine hours.
        let failures = route.failed_searches.fetch_add(1, Ordering::Relaxed);
        tokio::select! {
            () = tokio::time::sleep(Duration::from_secs((1 << failures.min(15)) - 1)) => {}
            () = route.state.stop.requested() => return Ok(()),
        }
        // Further than the prefetch, so that the next connection gets well ahead before it can meet another one.
        let mut search =
            unreadable::Search::by_get(route.state.routes.endpoints()?, &config.queue, 2 * PREFETCH_MAX).await?;
        while let Some((properties, payload)) = search.next().await? {
            parking.park(&properties, &payload, unreadable::REASON).await?;
        }
        route.failed_searches.store(0, Ordering::Relaxed);
    }
    let events = connection.events_listener();
    let mut inbound = Inbound { route, connection, known: KnownIds::default(), parking };
    let mut prefetch = PREFETCH_MIN;
    loop {
        match inbound.consume(&config.queue, prefetch).await {
            Ok(Some(better)) => prefetch = better,
            Ok(None) => return Ok(()),
            Err(error) => {
                route.has_unreadable.store(unreadable::is_reported(events).await, Ordering::Relaxed);
                return Err(error);
            }
        }
    }
}

/// The best prefetch for messages of up to `largest` bytes.
fn prefetch_for(largest: usize) -> u16 {
    let count = PREFETCH_BYTES / (largest as u64).max(1);
    u16::try_from(count).unwrap_or(PREFETCH_MAX).clamp(PREFETCH_MIN, PREFETCH_MAX)
}

impl Inbound<'_> {
    /// Moves messages until another prefetch is better, which is returned; `None` at shutdown.
    async fn consume(&mut self, queue: &str, prefetch: u16) -> Result<Option<u16>, RabbitError> {
        let channel = within("open a channel", self.connection.create_channel()).await?;
        within("set the prefetch count", channel.basic_qos(prefetch, BasicQosOptions::default())).await?;
        let (options, arguments) = (BasicConsumeOptions::default(), FieldTable::default());
        let consume = channel.basic_consume(queue.into(), CONSUMER.into(), options, arguments);
        let mut consumer = within("start the consumer", consume).await?;
        self.route.reporter.open(true);
        let stop = self.route.state.stop.clone();
        let mut better = None;
        let mut count_at = Instant::now() + COUNT_INTERVAL;
        loop {
            let (batch, has_ended) = tokio::select! {
                batch = next_batch(&mut consumer) => batch?,
                () = tokio::time::sleep_until(count_at) => {
                    self.parking.count().await?;
                    count_at = Instant::now() + COUNT_INTERVAL;
                    continue;
                }
                error = lost(self.connection) => return Err(error),
                () = stop.requested() => return Ok(None),
            };
            let largest = batch.iter().map(|delivery| delivery.data.len()).max().unwrap_or(0);
            let tags: Vec<u64> = batch.iter().map(|delivery| delivery.delivery_tag).collect();
            let Some(moved) = self.store(batch).await? else { return Ok(None) };
            for tag in tags {
                within("accept an acknowledgement", channel.basic_ack(tag, BasicAckOptions::default())).await?;
            }
            self.route.reporter.moved(moved);
            if has_ended {
                // If we cancelled the consumer, everything it delivered has been stored, so the order is preserved.
                let closed = within("close a channel", channel.close(200, "OK".into())).await;
                basics::ignore_error(closed, "it has done its work");
                return better.map(Some).ok_or(RabbitError::Cancelled);
            }
            let wanted = prefetch_for(largest);
            if better.is_none() && (wanted / 2 >= prefetch || wanted <= prefetch / 2) {
                better = Some(wanted);
                let cancel = channel.basic_cancel(CONSUMER.into(), BasicCancelOptions::default());
                within("cancel the consumer", cancel).await?;
            }
        }
    }

    /// Stores messages, waiting for room when there is none; `None` if shutdown begins meanwhile. Returns how many
    /// were stored; the others are parked, or came from this very topic.
    async fn store(&mut self, batch: Vec<Delivery>) -> Result<Option<u64>, RabbitError> {
        let received_count = batch.len();
        let converted = batch.into_iter().map(|mut delivery| (imported(self.route, &mut delivery), delivery));
        let (messages, batch): (Vec<NewMessage>, Vec<Delivery>) =
            converted.filter(|(message, _)| !has_looped(self.route, message)).unzip();
        self.route.reporter.looped((received_count - batch.len()) as u64);
        if messages.is_empty() {
            return Ok(Some(0));
        }
        let messages: Arc<[NewMessage]> = messages.into();
        let Some((verdicts, is_repeated)) = self.publish_patiently(&messages).await? else { return Ok(None) };
        let (mut again, mut stored) = (Vec::new(), 0);
        for ((delivery, verdict), message) in batch.iter().zip(verdicts).zip(messages.iter()) {
            let has_come = message.is_id_idempotent && !self.known.is_new(&message.id);
            let is_another = has_come || !(delivery.redelivered || is_repeated);
            let is_missing = match verdict {
                // It is not the message that we have: its publisher uses one id for several.
                Ok(Published { is_duplicate: true, .. }) if is_another => true,
                Err(BackendError::Queue(QueueError::IdReused)) => true,
                Ok(_) => false,
                Err(error) => {
                    self.parking.park(&delivery.properties, &message.payload, &error.to_string()).await?;
                    continue;
                }
            };
            if is_missing {
                again.push(NewMessage { is_id_idempotent: false, ..message.clone() });
            }
            stored += 1;
        }
        if !again.is_empty() {
            let Some((verdicts, _)) = self.publish_patiently(&Arc::<[NewMessage]>::from(again)).await? else {
                return Ok(None);
            };
            if let Some(error) = verdicts.into_iter().find_map(Result::err) {
                return Err(RabbitError::Queue(error.to_string()));
            }
        }
        Ok(Some(stored))
    }

    /// Publishes a batch that is too large as a whole. A single message of that kind is refused.
    async fn publish_halves(
        &self,
        messages: &[NewMessage],
        why: &str,
    ) -> Result<Option<(Verdicts, bool)>, RabbitError> {
        if messages.len() == 1 {
            return Ok(Some((vec![Err(QueueError::Invalid(why.to_owned()).into())], false)));
        }
        let (mut all, mut is_any_repeated) = (Vec::new(), false);
        for half in messages.chunks(messages.len().div_ceil(2)) {
            let Some((verdicts, is_repeated)) =
                Box::pin(self.publish_patiently(&Arc::<[NewMessage]>::from(half))).await?
            else {
                return Ok(None);
            };
            all.extend(verdicts);
            is_any_repeated |= is_repeated;
        }
        Ok(Some((all, is_any_repeated)))
    }

    /// Returns the verdicts, and whether an earlier attempt may have stored the same messages.
    async fn publish_patiently(&self, messages: &Arc<[NewMessage]>) -> Result<Option<(Verdicts, bool)>, RabbitError> {
        let route = self.route;
        let stop = route.state.stop.clone();
        let (mut has_waited, mut is_repeated) = (false, false);
        loop {
            let began = route.state.clock.now();
            match route.state.queue.publish(&route.tenant, &route.topic, messages.clone()).await {
                Ok(verdicts) => {
                    route.state.traces.published((&route.tenant, &route.topic), messages, &verdicts, began);
                    if has_waited {
                        route.reporter.waiting_for(None);
                    }
                    return Ok(Some((verdicts, is_repeated)));
                }
                Err(error) if error.class().is_retryable() => {
                    is_repeated |= error.code() == "outcome_unknown";
                    if !std::mem::replace(&mut has_waited, true) {
                        let (name, why) = (route.reporter.name.as_str(), error.public_text());
                        tracing::warn!(
                            route = name,
                            why = why.as_str(),
                            "messages stay in RabbitMQ until they can be stored"
                        );
                        route.reporter.waiting_for(Some(why));
                    }
                }
                Err(error) if error.class() == ErrorClass::TooLarge => {
                    return self.publish_halves(messages, &error.to_string()).await;
                }
                Err(error) => return Err(RabbitError::Queue(error.public_text())),
            }
            tokio::select! {
                () = tokio::time::sleep(FULL_PAUSE) => {}
                () = stop.requested() => return Ok(None),
            }
        }
    }
}

/// The next message with any others that are ready, and whether the consumer ended after them.
async fn next_batch(consumer: &mut Consumer) -> Result<(Vec<Delivery>, bool), RabbitError> {
    let (mut batch, mut bytes, mut has_ended) = (Vec::new(), 0, false);
    std::future::poll_fn(|cx| {
        while bytes < BATCH_BYTES && batch.len() < usize::from(PREFETCH_MAX) {
            match Pin::new(&mut *consumer).poll_next(cx) {
                Poll::Ready(Some(Ok(delivery))) => {
                    bytes += delivery.data.len() as u64;
                    batch.push(delivery);
                }
                // What came before stays with the broker and is handed over again.
                Poll::Ready(Some(Err(error))) => return Poll::Ready(Err(RabbitError::from(error))),
                Poll::Ready(None) => {
                    has_ended = true;
                    break;
                }
                Poll::Pending if batch.is_empty() => return Poll::Pending,
                Poll::Pending => break,
            }
        }
        Poll::Ready(Ok(()))
    })
    .await?;
    Ok((batch, has_ended))
}

/// Tells whether the route's topic has forwarded this message itself.
fn has_looped(route: &Route, message: &NewMessage) -> bool {
    let is_own = |mark: Mark| {
        route.state.queue.engine().is_own_run(mark.run_id)
            && mark.digest == digest(&route.tenant, &route.topic, &message.payload)
    };
    marks(&message.headers).into_iter().any(is_own)
}

/// The message as the topic keeps it. Its payload moves there.
fn imported(route: &Route, delivery: &mut Delivery) -> NewMessage {
    let payload = std::mem::take(&mut delivery.data);
    let message = message_of(&delivery.properties, delivery.routing_key.as_str(), payload);
    match message.id.is_empty() {
        true => NewMessage { id: new_id(route.state.clock.now()), ..message },
        false => NewMessage { is_id_idempotent: true, ..message },
    }
}
