//! Feeds a session from its queue, over a connection of its own.
//!
//! A quorum queue hands returned messages out first, in the order in which they were returned. A consumer that took only some
//! of them and returned those again would put them behind the others. So the prefetch is the same for every consumer, and a
//! consumer ends by closing its connection, never by a cancel.
//!
//! The broker sends up to the prefetch whatever their size. When they do not fit into memory, the rest are dropped here
//! unacknowledged, and fetched again once the session has settled the first ones, or has only slow ones left.

use super::RabbitMq;
use super::copies::{COPY_OF, Copies};
use super::deliveries::{header, received, received_by_subscription, return_count};
use super::layout::{Absence, Declarer, routes_by_key};
use super::link::guarded;
use crate::connection::{close, lost, queued, within};
use crate::error::RabbitError;
use crate::properties::read_message;
use crate::topology::{look_up, message_count, open_channel};
use crate::unreadable::{self, Search};
use basics::Clock;
use futures_util::{FutureExt, StreamExt};
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions, BasicRejectOptions};
use lapin::types::FieldTable;
use lapin::{Channel, Connection, Consumer};
use queue_backend::BackendError;
use queue_broker::limits::{BATCH_MESSAGES, BROKER_DEADLINE};
use queue_broker::{Destination, Envelope, OutgoingMessage, Session};
use queue_engine::{DeadReason, HeaderValue, NewMessage};
use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

/// How often the queue of unrouted messages is counted until it is empty.
/// The subscription's own queue is not consumed until then, so a longer interval delays its messages.
const BACKLOG_INTERVAL: Duration = Duration::from_millis(100);
/// How long a session has nothing to lease before it gets the dropped deliveries again.
const STARVED_AFTER: Duration = Duration::from_secs(2);
/// A message that has returned to its queue this often is replaced by a copy. A single deployment then copies nothing. Under
/// a delivery limit of 1, the message becomes a dead letter instead.
const RENEWAL_COUNT: i64 = 2;

/// How long an acknowledgement waits for those of earlier messages. Consumers settle their batches in any order, and only
/// without a gap does one frame acknowledge them all.
const GAP_WAIT: Duration = Duration::from_millis(10);

/// A channel of RabbitMQ passes this many acknowledgements on to a quorum queue, and holds the others back until those are
/// committed. Closing drops the held ones (`tests/upstream/rabbitmq-close-drops-acks.sh`). The setting is `quorum_commands_soft_limit`.
const UNCOMMITTED_ACKS_MAX: usize = 32;
/// The time that the broker gets to commit acknowledgements. AMQP has no way to ask whether it has.
const COMMIT_WAIT: Duration = Duration::from_millis(500);

/// Which of the settled messages to acknowledge at the broker.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flush {
    UpToGap,
    All,
}

/// The state of one connection.
struct Feed<'s> {
    session: &'s Session,
    broker: &'s RabbitMq,
    renewal_count: i64,
    /// Whether returned messages are moved to a queue of ours.
    makes_copies: bool,
    copies: Copies,
    /// Whether only the routing keys of deliveries tell how the queue is bound.
    learns_bindings: bool,
    prefetch: u16,
    /// Added to delivery tags, so that those of a session's later connections are new.
    tag_base: u64,
    highest_tag: u64,
    /// All tags up to the highest that are not acknowledged, whether or not they have been read.
    unacknowledged: BTreeSet<u64>,
    /// Settled tags above the oldest unsettled one, and when they are due.
    deferred_acks: Vec<u64>,
    flush_at: Instant,
    /// The acknowledgements that were sent since the last pause of [`COMMIT_WAIT`], and when that time is over for the latest.
    recent_acks: usize,
    committed_at: Instant,
    /// The last is that of its own queue, after any with older messages. They must outlive the connection: dropping one cancels it.
    consumers: Vec<Consumer>,
    /// Whether deliveries are being dropped, and whether one of those had an ordering key.
    dropped: Option<bool>,
    dropped_tags: Vec<u64>,
    /// Whether the session had nothing to lease at the last check.
    was_starved: bool,
    /// The largest payload and the number of messages since the prefetch was last evaluated.
    largest: usize,
    evaluated_count: u32,
}

/// A message that is to be moved to the queue of returned messages.
struct PlannedCopy {
    tag: u64,
    is_dropped: bool,
    message: NewMessage,
    envelope: Envelope,
}

pub(super) async fn run(broker: &RabbitMq, session: &Session) -> Result<(), BackendError> {
    let mut prefetch = session.prefetch();
    let mut tag_base = 0;
    // Each pass is one connection. A session outlives its connection only when it reconnects on purpose, while it is
    // empty, to fetch dropped deliveries again or to change the prefetch.
    loop {
        let name = format!("consumer of {}", session.queue().name);
        let connection = tokio::select! {
            connected = broker.endpoints.connect(&name) => connected?,
            () = session.closed() => return Ok(()),
        };
        let events = connection.events_listener();
        let (unacknowledged, consumers) = Default::default();
        let mut feed = Feed {
            session,
            broker,
            makes_copies: false,
            copies: Copies::new(service::clock::random_u64()),
            learns_bindings: false,
            renewal_count: RENEWAL_COUNT,
            prefetch,
            tag_base,
            highest_tag: 0,
            unacknowledged,
            deferred_acks: Vec::new(),
            flush_at: Instant::now(),
            recent_acks: 0,
            committed_at: Instant::now(),
            consumers,
            dropped: None,
            dropped_tags: Vec::new(),
            was_starved: false,
            largest: 0,
            evaluated_count: 0,
        };
        let outcome = feed.run(&connection).await;
        broker.layout.audits.lock().end_consuming(&session.queue().name);
        if outcome.is_err() {
            // The broker takes the messages back, so they must not be leased or settled any more.
            session.close();
            broker.layout.add_known(&broker.layout.source(session.queue()), session.held_count() as u64);
        }
        close(&connection).await;
        match outcome {
            Ok(Some(next)) => {
                prefetch = next;
                tag_base += feed.highest_tag;
            }
            Ok(None) => return Ok(()),
            Err(error) => {
                // The library ends the connection at a message that it cannot parse. Unless that message is removed,
                // every later session fails at it too.
                if unreadable::is_reported(events).await {
                    // The next session goes on where this search ends.
                    timeout(BROKER_DEADLINE, set_aside_unreadable(broker, session, prefetch))
                        .await
                        .unwrap_or(Ok(()))?;
                }
                return Err(error.into());
            }
        }
    }
}

impl Feed<'_> {
    /// Runs until the session closes, or until it needs a new connection with the returned prefetch.
    async fn run(&mut self, connection: &Connection) -> Result<Option<u16>, RabbitError> {
        let session = self.session;
        // Each idle close would count towards the delivery limit of a policy.
        session.keep_while_idle();
        let open = async {
            let queues = self.ensure_queues(connection).await?;
            let channel = open_channel(connection).await?;
            self.consume(&channel, &queues[0]).await?;
            Ok((channel, queues))
        };
        let (channel, mut queues) = tokio::select! {
            opened = guarded(connection, open) => opened?,
            () = session.closed() => return Ok(None),
        };
        // Each queue has older messages than the next, which therefore waits until they have been fetched.
        let mut backlog_check = tokio::time::interval(BACKLOG_INTERVAL);
        backlog_check.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        if queues.len() == 1 {
            session.opened();
        }
        let mut starvation_check = tokio::time::interval(STARVED_AFTER);
        starvation_check.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        let mut lost = std::pin::pin!(lost(connection));
        loop {
            // Closing and acknowledgements come before deliveries, so a busy queue cannot delay them. The last
            // acknowledgements are sent before the connection closes, or their messages would be delivered again.
            tokio::select! {
                biased;
                () = session.closed() => return self.finish(connection, &channel).await.map(|()| None),
                () = session.acks_due() => self.acknowledge(connection, &channel, Flush::UpToGap).await?,
                () = sleep_until(self.flush_at), if !self.deferred_acks.is_empty() => {
                    self.acknowledge(connection, &channel, Flush::All).await?;
                }
                batch = next_batch(&mut self.consumers) => self.take(batch?, connection, &channel).await?,
                _ = backlog_check.tick(), if queues.len() > 1 => {
                    // A session that only guards returned messages leaves another program's queue to its consumers.
                    if queues.len() == 2 && !session.queue().is_managed && !session.is_used() {
                        continue;
                    }
                    let found = guarded(connection, look_up(connection, &queues[0])).await?;
                    // A replica that hangs still holds messages, which the count leaves out.
                    let is_fetched = found.is_none_or(|found| found.message_count() == 0 && found.consumer_count() <= 1);
                    // Deliveries that arrived meanwhile count too.
                    if let Some(batch) = next_batch(&mut self.consumers).now_or_never() {
                        self.take(batch?, connection, &channel).await?;
                    }
                    if is_fetched && self.unacknowledged.len() <= usize::from(self.prefetch) {
                        queues.pop_front();
                        guarded(connection, self.consume(&channel, &queues[0])).await?;
                    }
                    session.opened();
                }
                _ = starvation_check.tick(), if self.dropped.is_some() => self.requeue_if_starved(connection, &channel).await?,
                error = &mut lost => return Err(error),
            }
            if let Some(next) = self.next_prefetch() {
                return self.finish(connection, &channel).await.map(|()| Some(next));
            }
        }
    }

    /// Returns the queues to consume, the one with the oldest messages first.
    async fn ensure_queues(&mut self, connection: &Connection) -> Result<VecDeque<String>, RabbitError> {
        let queue = self.session.queue();
        let layout = &self.broker.layout;
        let name = layout.source(queue);
        if layout.ensure_queue(connection, queue, Absence::Loss).await? != Declarer::ThisVersion {
            self.renewal_count = 1;
            self.makes_copies = queue.topic.is_some();
            tracing::warn!(
                queue = name.as_str(),
                "this queue was declared elsewhere, so a policy may drop its messages; see `outrigger doctor`"
            );
        }
        if let Some(topic) = &queue.topic
            && !queue.is_managed
            && queue.binding_keys.is_empty()
        {
            self.learns_bindings = routes_by_key(connection, topic).await?;
        }
        let mut queues = VecDeque::from_iter(layout.backlog(queue));
        // It can outlast the queue that it was made for, if that is deleted and then declared by us.
        let returned = layout.returned(queue);
        if queue.topic.is_some() && message_count(connection, &returned).await?.is_some() {
            queues.push_back(returned);
        }
        queues.push_back(name);
        Ok(queues)
    }

    async fn consume(&mut self, channel: &Channel, queue: &str) -> Result<(), RabbitError> {
        // The queue of returned messages also needs room for the copies of one prefetch from the subscription's own.
        let is_returned = queue == self.broker.layout.returned(self.session.queue());
        let prefetch = if is_returned { self.prefetch.saturating_mul(2) } else { self.prefetch };
        within("set the prefetch count", channel.basic_qos(prefetch, BasicQosOptions::default())).await?;
        let consume =
            channel.basic_consume(queue.into(), "".into(), BasicConsumeOptions::default(), FieldTable::default());
        self.consumers.push(within("start the consumer", consume).await?);
        let layout = &self.broker.layout;
        if queue == layout.source(self.session.queue()) {
            layout.audits.lock().begin_consuming(self.session.queue(), prefetch, Instant::now().into_std());
        }
        Ok(())
    }

    async fn take(
        &mut self,
        batch: Vec<Delivery>,
        connection: &Connection,
        channel: &Channel,
    ) -> Result<(), RabbitError> {
        self.audit(&batch);
        let planned = self.deliver(batch);
        self.publish_copies(&planned).await;
        self.acknowledge(connection, channel, if planned.is_empty() { Flush::UpToGap } else { Flush::All }).await
    }

    /// Tells the queue's audit about deliveries.
    fn audit(&self, batch: &[Delivery]) {
        let queue = self.session.queue();
        let mut audits = self.broker.layout.audits.lock();
        audits.note_fetched(&queue.name, batch.len() as u64);
        if self.learns_bindings {
            let routed = batch.iter().filter(|delivery| is_routed_by_key(delivery, queue.topic.as_deref()));
            audits.note_routed(&queue.name, routed.map(|delivery| delivery.routing_key.as_str()));
        }
    }

    /// Hands deliveries to the session, and returns those that need a copy.
    fn deliver(&mut self, batch: Vec<Delivery>) -> Vec<PlannedCopy> {
        // After one delivery is dropped, all later ones are too, even if memory is free again. They would otherwise
        // overtake it.
        let is_out_of_memory = self.dropped.is_some() || self.session.is_out_of_memory();
        let mut kept = Vec::with_capacity(batch.len());
        let mut planned = Vec::new();
        for delivery in batch {
            // All consumers share the channel's tags, so a lower tag may still be unread in another's buffer. It
            // counts as unacknowledged, which keeps a cumulative acknowledgement from covering it.
            self.unacknowledged.extend(self.highest_tag + 1..=delivery.delivery_tag);
            self.highest_tag = self.highest_tag.max(delivery.delivery_tag);
            self.largest = self.largest.max(delivery.data.len());
            self.evaluated_count = self.evaluated_count.saturating_add(1);
            let tag = delivery.delivery_tag;
            let mark = header(&delivery, COPY_OF).and_then(|value| value.as_long_string());
            if mark.is_some_and(|mark| self.copies.receive(&mark.to_string(), tag)) {
                continue;
            }
            let returns = return_count(&delivery);
            let is_at_risk = self.makes_copies && returns > 0 && !self.is_from_internal_queue(&delivery);
            let convert = if self.session.queue().topic.is_some() { received_by_subscription } else { received };
            let mut received = convert(self.tag_base + tag, delivery);
            received.needs_renewal = returns >= self.renewal_count;
            if is_at_risk {
                let mut message = received.message.clone();
                let now = service::SystemClock::new().now();
                let envelope = Envelope::take_from_message(&mut message, received.published_at, now);
                message.headers.push((COPY_OF.to_owned(), HeaderValue::Text(self.copies.mark(tag))));
                planned.push(PlannedCopy { tag, is_dropped: is_out_of_memory, message, envelope });
            }
            if is_out_of_memory {
                self.dropped_tags.push(tag);
                self.dropped = Some(self.dropped == Some(true) || received.message.ordering_key.is_some());
            } else {
                kept.push(received);
            }
        }
        self.session.deliver(kept);
        planned
    }

    /// Whether a delivery is from the queue of unrouted or of returned messages. Only the router reaches those.
    fn is_from_internal_queue(&self, delivery: &Delivery) -> bool {
        delivery.exchange.as_str() == self.broker.layout.router
            && delivery.routing_key.as_str() != self.session.queue().name
    }

    async fn publish_copies(&mut self, planned: &[PlannedCopy]) {
        if planned.is_empty() {
            return;
        }
        let name = self.broker.layout.returned(self.session.queue());
        let outgoing =
            planned.iter().map(|copy| OutgoingMessage { message: &copy.message, envelope: copy.envelope.clone() });
        let outgoing = Vec::from_iter(outgoing);
        let outcomes = self.broker.publish_routed(&Destination::Queue(name.clone()), &outgoing).await;
        for (copy, outcome) in planned.iter().zip(outcomes) {
            if let Err(error) = outcome {
                // In the next session, later copies would overtake this message.
                self.makes_copies = false;
                let error = error.reason();
                tracing::warn!(
                    queue = name.as_str(),
                    error = error.as_str(),
                    "cannot protect messages from a delivery limit"
                );
                return;
            }
            if copy.is_dropped {
                self.copies.confirm_dropped(copy.tag);
            } else {
                self.copies.confirm(copy.tag);
            }
        }
    }

    /// Fetches the dropped deliveries again while a long lease or pause keeps the session from becoming empty.
    async fn requeue_if_starved(&mut self, connection: &Connection, channel: &Channel) -> Result<(), RabbitError> {
        let is_starved = !self.session.has_ready() && !self.session.is_out_of_memory();
        // Only a used-up prefetch rules out a newer delivery that is on its way, and would overtake the returned ones.
        // Copies come from a second queue, which has a prefetch and an order of its own.
        let has_copies = self.unacknowledged.first().is_some_and(|lowest| self.copies.may_be_open(*lowest));
        let is_used_up = !has_copies && self.unacknowledged.len() >= usize::from(self.prefetch);
        let keeps_order = self.dropped == Some(false) || is_used_up;
        // The session must be starved at two checks in a row, so that a brief gap does not cause a second transfer.
        if !(std::mem::replace(&mut self.was_starved, is_starved) && is_starved && keeps_order) {
            return Ok(());
        }
        self.dropped = None;
        self.was_starved = false;
        for tag in std::mem::take(&mut self.dropped_tags) {
            // One that was copied is acknowledged already.
            if !self.unacknowledged.remove(&tag) {
                continue;
            }
            let requeue = channel.basic_reject(tag, BasicRejectOptions { requeue: true });
            guarded(connection, within("take a message back", requeue)).await?;
        }
        Ok(())
    }

    /// The prefetch of a new connection, when one is due. That has to wait until the session is empty.
    fn next_prefetch(&mut self) -> Option<u16> {
        // A new connection is due after deliveries were dropped. A reduced prefetch is also evaluated again after ten
        // times as many messages. Closing a connection returns its messages, so the session must hold none.
        let full = self.session.prefetch();
        let is_evaluated = self.evaluated_count >= 10 * u32::from(self.prefetch);
        if (self.dropped.is_none() && (self.prefetch == full || !is_evaluated)) || self.session.held_count() > 0 {
            return None;
        }
        // A full prefetch of the largest recent payload should take at most half of the session's memory.
        let fitting = self.session.bytes_max() / 2 / (self.largest as u64).max(1);
        let fitting = u16::try_from(fitting).unwrap_or(full).clamp(1, full);
        self.largest = 0;
        self.evaluated_count = 0;
        match self.dropped {
            // A dropped delivery had an ordering key, and a smaller prefetch could reorder the returned messages.
            Some(true) => {
                let queue = self.session.queue().name.as_str();
                tracing::warn!(
                    queue,
                    fitting,
                    "large messages are fetched more than once; lower queue.backend.prefetch"
                );
                Some(self.prefetch)
            }
            Some(false) => Some(fitting),
            // Nothing was dropped, so the cost of a new connection is paid only if the prefetch at least doubles.
            None => (fitting / 2 >= self.prefetch).then_some(fitting),
        }
    }

    /// Sends the last acknowledgements, and waits until closing the connection is unlikely to drop any.
    async fn finish(&mut self, connection: &Connection, channel: &Channel) -> Result<(), RabbitError> {
        self.acknowledge(connection, channel, Flush::All).await?;
        if self.recent_acks > UNCOMMITTED_ACKS_MAX {
            // Further deliveries return to the queue at the close, and must not fill the memory until then.
            let discard = async { while next_batch(&mut self.consumers).await.is_ok() {} };
            basics::ignore_error(timeout_at(self.committed_at, discard).await, "the time is meant to run out");
        }
        Ok(())
    }

    fn count_acks(&mut self, count: usize) {
        if count == 0 {
            return;
        }
        let now = Instant::now();
        if now > self.committed_at {
            self.recent_acks = 0;
        }
        self.recent_acks = self.recent_acks.saturating_add(count);
        self.committed_at = now + COMMIT_WAIT;
    }

    async fn acknowledge(
        &mut self,
        connection: &Connection,
        channel: &Channel,
        flush: Flush,
    ) -> Result<(), RabbitError> {
        let tags = self.session.take_acks().into_iter().filter_map(|tag| tag.checked_sub(self.tag_base));
        let mut tags = self.copies.take_acks(tags);
        // RabbitMQ closes the channel at a tag that it does not know, so only this connection's open tags are sent.
        tags.retain(|tag| self.unacknowledged.remove(tag));
        if tags.is_empty() && flush == Flush::UpToGap {
            return Ok(());
        }
        if self.deferred_acks.is_empty() {
            self.flush_at = Instant::now() + GAP_WAIT;
        }
        tags.append(&mut self.deferred_acks);
        tags.sort_unstable();
        // One cumulative frame acknowledges all tags below the oldest unsettled one. Each tag above it needs its own
        // frame.
        let below = tags.partition_point(|tag| self.unacknowledged.first().is_none_or(|open| tag < open));
        // Deferred tags still use up the prefetch, so a slow message must not leave the broker without room.
        let has_room = 2 * (tags.len() - below) <= usize::from(self.prefetch) && self.prefetch >= BATCH_MESSAGES;
        if flush == Flush::UpToGap && has_room && Instant::now() < self.flush_at {
            self.deferred_acks = tags.split_off(below);
        }
        let acks: Vec<_> = tags
            .iter()
            .enumerate()
            .skip(below.saturating_sub(1))
            .map(|(index, tag): (usize, &u64)| channel.basic_ack(*tag, BasicAckOptions { multiple: index < below }))
            .collect();
        self.count_acks(acks.len());
        let sent = async {
            for ack in queued(acks.into_iter()).await {
                ack.await?;
            }
            Ok(())
        };
        guarded(connection, sent).await
    }
}

/// Whether a delivery came from the topic, without further routing keys in `CC`. The broker removes `BCC`.
fn is_routed_by_key(delivery: &Delivery, topic: Option<&str>) -> bool {
    topic == Some(delivery.exchange.as_str()) && header(delivery, "CC").is_none()
}

/// The next message with any others that are ready. Cancel safe.
async fn next_batch(consumers: &mut [Consumer]) -> Result<Vec<Delivery>, RabbitError> {
    let (first, index, _) = futures_util::future::select_all(consumers.iter_mut().map(StreamExt::next)).await;
    let mut batch = vec![first.ok_or(RabbitError::Cancelled)??];
    let mut bytes = batch[0].data.len() as u64;
    // The session's memory is checked only between batches, so the byte limit bounds how far it can be exceeded.
    while batch.len() < usize::from(BATCH_MESSAGES)
        && bytes < basics::MIB
        && let Some(next) = consumers[index].next().now_or_never()
    {
        let delivery = next.ok_or(RabbitError::Cancelled)??;
        bytes += delivery.data.len() as u64;
        batch.push(delivery);
    }
    Ok(batch)
}

/// Makes dead letters of the messages that the library cannot parse, so that the next session gets past them.
async fn set_aside_unreadable(broker: &RabbitMq, session: &Session, prefetch: u16) -> Result<(), BackendError> {
    let queue = &broker.layout.source(session.queue());
    let destination = Destination::DeadLetters(session.queue().name.clone());
    let mut search = Search::by_consumer(&broker.endpoints, queue, prefetch).await.map_err(RabbitError::from)?;
    while let Some((properties, payload)) = search.next().await.map_err(RabbitError::from)? {
        let now = service::SystemClock::new().now();
        let mut message = read_message(&properties, "", payload);
        if message.id.is_empty() {
            message.id = queue_backend::new_id(now);
        }
        let sequence = now.0.unsigned_abs() / 1_000;
        let dead = Some((DeadReason::Refused, now));
        let envelope = Envelope { sequence, dead, error: unreadable::REASON.to_owned(), ..Envelope::default() };
        // The next step of the search acknowledges the original, so the dead letter must be confirmed first.
        broker.publish_routed(&destination, &[OutgoingMessage { message: &message, envelope }]).await.remove(0)?;
    }
    Ok(())
}
