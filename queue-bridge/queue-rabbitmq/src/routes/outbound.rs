//! Forwards a topic to an exchange of the broker, with confirms.
//!
//! A window of messages is published without waiting, then all its confirms are awaited. The library attaches a
//! returned message to whichever confirm comes next, so confirms do not identify the unroutable message; the returned
//! messages themselves do. A broker returns a message before it confirms it, so once the whole window is confirmed
//! every returned one has been seen.
//!
//! A message that the broker refuses closes the channel or the connection, which fails everything in flight. So after a
//! failure the messages of that window are sent one at a time: the one that fails alone is the cause
//! ([`super::blame`]), and becomes a dead letter with the broker's error text.

use super::blame::{Blame, blame};
use super::config::ExportConfig;
use super::loops::{Mark, add_mark, digest};
use super::{PAUSE_MAX, PAUSE_MIN, Route};
use crate::connection::{lost, queued, within, within_unless_blocked};
use crate::error::RabbitError;
use crate::properties::{Outgoing, ROUTING_KEY, header_frame_bytes, properties_of, sequence_of};
use crate::topology::{ensure_queue, verify_exchange};
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use queue_backend::limits::{PULL_BYTES_MAX, WAIT_MAX};
use queue_backend::traces::DeliveryStep;
use queue_backend::{BackendError, Pull, QueueBackend};
use queue_engine::{Action, DeadReason, Delivery, PullRequest, SubscriptionRef};
use std::collections::HashSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Messages that are published before their confirms are awaited.
const WINDOW: usize = 1_000;
/// Longer than a window may take; after a crash its messages are forwarded again.
const LEASE: Duration = Duration::from_secs(120);
/// How long to wait for the reason after a connection is lost.
const CLOSE_REASON_WAIT: Duration = Duration::from_millis(500);

pub(super) async fn run(route: &Route, config: &ExportConfig, connection: &Connection) -> Result<(), RabbitError> {
    match config.exchange.as_str() {
        // The default exchange leads to the queue that the routing key names.
        "" => ensure_queue(connection, &config.routing_key).await?,
        exchange => verify_exchange(connection, exchange).await?,
    }
    let channel = within("open a channel", connection.create_channel()).await?;
    within("confirm publishes", channel.confirm_select(ConfirmSelectOptions::default())).await?;
    let refused = |error: BackendError| RabbitError::Queue(error.public_text());
    let queue = route.state.queue.as_ref();
    let name =
        config.subscription.parse().map_err(|error: queue_engine::QueueError| RabbitError::Queue(error.to_string()))?;
    let of = SubscriptionRef { tenant: &route.tenant, topic: &route.topic, subscription: &name };
    queue.subscribe(of).await.map_err(refused)?;
    // Messages that were in flight when the process or the connection died go first, to preserve the order.
    queue.take_back(of).await.map_err(refused)?;
    route.reporter.open(true);
    let (mut ahead, mut pause) = (Vec::new(), None::<Duration>);
    while !route.state.stop.is_requested() {
        // A connection that broke while nothing was to be sent is noticed here, before messages are taken.
        if !connection.status().connected() {
            return Err(lost(connection).await);
        }
        // One of these messages may have broken the last connection.
        let suspects = route.suspects.load(Ordering::Relaxed);
        let window = if suspects > 0 { 1 } else { WINDOW };
        let request = PullRequest { messages_max: window, bytes_max: PULL_BYTES_MAX, lease: Some(LEASE) };
        let pull = Pull { backend: queue, of, request, memory: &route.state.memory, stop: &route.state.stop };
        let deliveries = match std::mem::take(&mut ahead) {
            none if none.is_empty() => pull.within(WAIT_MAX).await.map_err(refused)?,
            deliveries => deliveries,
        };
        if deliveries.is_empty() {
            continue;
        }
        let begin = |delivery| route.state.traces.handed_out(of, delivery, DeliveryStep::Forward);
        let works: Vec<_> = deliveries.iter().map(begin).collect();
        // The next window is fetched while this one is on its way.
        let both = async {
            tokio::join!(forward(route, connection, &channel, config, &deliveries), pull.within(Duration::ZERO))
        };
        let mut both = std::pin::pin!(both);
        let (outcome, next) = tokio::select! {
            moved = both.as_mut() => moved,
            error = lost(connection) => match tokio::time::timeout(CLOSE_REASON_WAIT, both).await {
                Ok((Err(refusal), next)) => (Err(refusal), next),
                Ok((Ok(_), _)) | Err(_) => (Err(error), Ok(Vec::new())),
            },
        };
        let outcome = outcome.or_else(|error| judge_failure(error, &deliveries));
        let now = route.state.clock.now();
        for (place, work) in works.into_iter().enumerate() {
            let Some(work) = work else { continue };
            let action = outcome.as_ref().ok().and_then(|forwarded| forwarded.actions.get(place));
            work.end(action.unwrap_or(&Action::Release), now);
        }
        let Forwarded { actions, not_stored, is_queue_gone, failure } = match outcome {
            Ok(forwarded) => forwarded,
            Err(error) => {
                // When the route restarts, a failed window is resent with the same message ids, even if the broker has
                // part of it.
                route.suspects.fetch_max(deliveries.len(), Ordering::Relaxed);
                return Err(error);
            }
        };
        route.suspects.store(suspects.saturating_sub(deliveries.len()), Ordering::Relaxed);
        for (delivery, action) in deliveries.iter().zip(&actions) {
            if let Action::Reject { error, reason: DeadReason::Refused } = action {
                let kept = format!("a dead letter of the subscription {name}");
                route.reporter.refused(delivery.message.id(), error, &kept);
            }
        }
        let done = actions.iter().filter(|action| **action == Action::Ack).count();
        let settled = deliveries.iter().map(|delivery| delivery.receipt).zip(actions).collect();
        route.reporter.moved(done as u64);
        if failure.is_some() || not_stored > 0 {
            // Prefetched messages are released after it, to preserve the order.
            queue.settle(of, settled).await.map_err(refused)?;
            queue.take_back(of).await.map_err(refused)?;
        } else {
            // Not awaited: messages whose settle is lost in a crash are sent again.
            queue.engine().settle(of, settled, Box::new(|_| ())).map_err(|error| refused(error.into()))?;
            ahead = next.map_err(refused)?;
        }
        if let Some(failure) = failure {
            return Err(failure);
        }
        if is_queue_gone {
            return Err(RabbitError::QueueGone(config.routing_key.clone()));
        }
        if not_stored == 0 {
            if pause.take().is_some() {
                route.reporter.waiting_for(None);
            }
            continue;
        }
        // No message is at fault, so none becomes a dead letter: most likely the queue is full.
        let this_pause = pause.filter(|_| done == 0).map_or(PAUSE_MIN, |pause| (pause * 2).min(PAUSE_MAX));
        pause = Some(this_pause);
        route.reporter.waiting_for(Some("the broker rejected some messages; is the queue full?".to_owned()));
        if suspects == 0 {
            tokio::time::sleep(this_pause).await;
        }
    }
    Ok(())
}

/// The result of forwarding a window.
struct Forwarded {
    /// The action for each message, in order.
    actions: Vec<Action>,
    /// Messages that the broker took and did not keep.
    not_stored: usize,
    /// The queue that they were for is gone.
    is_queue_gone: bool,
    /// Set if the only message broke the connection.
    failure: Option<RabbitError>,
}

/// Handles a failure with a single message in flight: returns the action for it along with the failure.
fn judge_failure(error: RabbitError, deliveries: &[Delivery]) -> Result<Forwarded, RabbitError> {
    if deliveries.len() != 1 {
        return Err(error);
    }
    let action = match blame(&error) {
        Blame::Message(error) => Action::Reject { error, reason: DeadReason::Refused },
        // Tried again at once, before all others. After the last attempt it is a dead letter.
        Blame::Unclear(error) => Action::Nack { delay: Some(Duration::ZERO), error },
        Blame::Broker => return Err(error),
    };
    Ok(Forwarded { actions: vec![action], not_stored: 0, is_queue_gone: false, failure: Some(error) })
}

/// The properties of a message, or why no broker would take them.
fn checked_properties(delivery: &Delivery, mark: Mark, frame_bytes_max: usize) -> Result<BasicProperties, String> {
    let mut outgoing = Outgoing::new(delivery);
    add_mark(&mut outgoing.headers, mark);
    let properties = properties_of(outgoing);
    let bytes = header_frame_bytes(&properties)?;
    if bytes > frame_bytes_max {
        return Err(format!("its headers take {bytes} bytes, and the broker allows {frame_bytes_max}"));
    }
    Ok(properties)
}

/// The route's routing key, or else the message's, or else the name of the topic.
fn routing_key<'k>(config: &'k ExportConfig, delivery: &'k Delivery) -> &'k str {
    match config.routing_key.as_str() {
        "" => delivery.message.header(ROUTING_KEY).unwrap_or(&config.topic),
        key => key,
    }
}

/// Publishes a window, and returns the action for each message.
async fn forward(
    route: &Route,
    connection: &Connection,
    channel: &Channel,
    config: &ExportConfig,
    deliveries: &[Delivery],
) -> Result<Forwarded, RabbitError> {
    let frame_bytes_max = usize::try_from(connection.configuration().frame_max()).unwrap_or(usize::MAX);
    let payloads: Vec<_> = deliveries.iter().map(|delivery| delivery.message.payload()).collect();
    let mut sending = Vec::with_capacity(deliveries.len());
    let mut refused = Vec::with_capacity(deliveries.len());
    for (delivery, payload) in deliveries.iter().zip(&payloads) {
        let mark =
            Mark { run_id: route.state.queue.engine().run_id(), digest: digest(&route.tenant, &route.topic, payload) };
        let properties = checked_properties(delivery, mark, frame_bytes_max);
        refused.push(properties.as_ref().err().cloned());
        let Ok(properties) = properties else { continue };
        let (exchange, routing_key) =
            (config.exchange.as_str().into(), ShortString::truncated(routing_key(config, delivery)));
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        sending.push(channel.basic_publish(exchange, routing_key, options, payload, properties));
    }
    let mut confirms = Vec::with_capacity(deliveries.len());
    for message in queued(sending.into_iter()).await {
        confirms.push(within_unless_blocked("accept a message", connection, message).await?);
    }
    let (mut returned, mut is_stored) = (HashSet::new(), Vec::with_capacity(confirms.len()));
    for confirm in confirms {
        let confirmation = within_unless_blocked("confirm a message", connection, confirm).await?;
        is_stored.push(matches!(confirmation, Confirmation::Ack(_)));
        let message = confirmation.take_message();
        returned.extend(message.and_then(|message| sequence_of(&message.delivery.properties)));
    }
    let (mut is_stored, mut not_stored, mut is_queue_gone) = (is_stored.into_iter(), 0, false);
    let judge = |(delivery, refused): (&Delivery, Option<String>)| {
        if let Some(error) = refused {
            return Action::Reject { error, reason: DeadReason::Refused };
        }
        let is_stored = is_stored.next().unwrap_or(false);
        let is_returned = returned.contains(&delivery.message.sequence());
        if is_returned && config.exchange.is_empty() {
            // It was there when the route began, and is made again.
            is_queue_gone = true;
            Action::Release
        } else if is_returned {
            let error = format!("nothing is bound to {:?} for {:?}", config.exchange, routing_key(config, delivery));
            Action::Reject { error, reason: DeadReason::Unroutable }
        } else if is_stored {
            Action::Ack
        } else {
            not_stored += 1;
            Action::Release
        }
    };
    let actions = deliveries.iter().zip(refused).map(judge).collect();
    Ok(Forwarded { actions, not_stored, is_queue_gone, failure: None })
}
