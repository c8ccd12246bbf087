//! RabbitMQ messages that can never be accepted are parked in a separate queue on the broker, so that none is lost and
//! later ones continue.
//!
//! Rejecting them could lose them: we cannot see whether a dead letter exchange is set and leads anywhere. A message is
//! acknowledged in its queue once the broker has confirmed it in the parking queue. Until then the route waits and
//! keeps its connection: requeueing counts against the delivery limit of a quorum queue, at which the broker drops the
//! message.

use super::PAUSE_MAX;
use super::status::{BrokerRoutes, RouteReporter};
use crate::connection::{close, lost, within, within_unless_blocked};
use crate::error::RabbitError;
use crate::properties::{COPIES, USER_ID, header_frame_bytes};
use crate::topology::{ensure_queue_with, message_count};
use lapin::options::{BasicAckOptions, BasicGetOptions, BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{BasicProperties, Channel, Confirmation, Connection};

/// Limits of a new parking queue, equal to those for dead letters. Beyond them the broker drops the oldest.
const LIMITS: [(&str, i64); 2] = [("x-max-length-bytes", 1 << 30), ("x-message-ttl", 30 * 86_400_000)];
/// Says why a message is parked.
const REASON: &str = "outrigger-refused";

/// The name of the parking queue for `queue`.
pub(super) fn name_for(queue: &str) -> String {
    format!("{queue}.refused")
}

/// Where refused messages of a queue go.
pub(super) struct Parking<'c> {
    connection: &'c Connection,
    reporter: &'c RouteReporter,
    queue: String,
}

impl<'c> Parking<'c> {
    pub(super) fn new(connection: &'c Connection, reporter: &'c RouteReporter, queue: &str) -> Parking<'c> {
        Parking { connection, reporter, queue: name_for(queue) }
    }

    /// Asks the broker how many messages are parked, and so finds out how many have expired.
    pub(super) async fn count(&self) -> Result<(), RabbitError> {
        let Ok(_alone) = self.reporter.routes.retaking.try_read() else { return Ok(()) };
        self.reporter.parked(message_count(self.connection, &self.queue).await?.unwrap_or(0));
        Ok(())
    }

    /// Keeps a message, with the reason in a header. Retries for as long as the connection lives.
    pub(super) async fn park(
        &self,
        properties: &BasicProperties,
        payload: &[u8],
        reason: &str,
    ) -> Result<(), RabbitError> {
        let most = usize::try_from(self.connection.configuration().frame_max()).unwrap_or(usize::MAX);
        let with_reason = parked(properties, Some(reason));
        let fits = header_frame_bytes(&with_reason).is_ok_and(|bytes| bytes <= most);
        let properties = if fits { with_reason } else { parked(properties, None) };
        loop {
            let outcome = tokio::select! {
                outcome = self.try_park(properties.clone(), payload) => outcome,
                error = lost(self.connection) => return Err(error),
            };
            let Err(error) = outcome else { break };
            let why = format!("a refused message cannot be parked in {}: {error}", self.queue);
            tracing::error!(route = self.reporter.name.as_str(), why, reason, "messages stay in RabbitMQ");
            self.reporter.waiting_for(Some(why));
            tokio::time::sleep(PAUSE_MAX).await;
        }
        let id = properties.message_id().as_ref().map_or("", ShortString::as_str);
        self.reporter.waiting_for(None);
        self.reporter.parked_one_more();
        self.reporter.refused(id, reason, &format!("in the queue {} of the broker", self.queue));
        Ok(())
    }

    async fn try_park(&self, properties: BasicProperties, payload: &[u8]) -> Result<(), RabbitError> {
        let mut arguments = FieldTable::default();
        for (name, value) in LIMITS {
            arguments.insert(name.into(), AMQPValue::LongLongInt(value));
        }
        ensure_queue_with(self.connection, &self.queue, arguments).await?;
        // On a channel of its own: a refusal here does not disturb the messages that are on their way.
        publish(self.connection, &confirming(self.connection).await?, &self.queue, payload, properties).await
    }
}

/// Hands the messages that are parked now to their queue again; returns how many.
pub(super) async fn retake(routes: &BrokerRoutes, queue: &str) -> Result<u64, RabbitError> {
    let _alone = routes.retaking.write().await;
    let connection = routes.connect("retake").await?;
    let outcome = retake_over(&connection, routes, queue).await;
    close(&connection).await;
    outcome
}

async fn retake_over(connection: &Connection, routes: &BrokerRoutes, queue: &str) -> Result<u64, RabbitError> {
    let parking = name_for(queue);
    let channel = confirming(connection).await?;
    // Those that are refused again come back to the end, and are not taken twice.
    let there = message_count(connection, &parking).await?.unwrap_or(0);
    for taken in 0..there {
        let get = channel.basic_get(parking.as_str().into(), BasicGetOptions::default());
        let Some(message) = within("return a parked message", get).await? else { return Ok(taken) };
        let properties = parked(&message.delivery.properties, None);
        publish(connection, &channel, queue, &message.delivery.data, properties).await?;
        let ack = channel.basic_ack(message.delivery.delivery_tag, BasicAckOptions::default());
        within("accept an acknowledgement", ack).await?;
        routes.retaken(queue);
    }
    Ok(there)
}

async fn confirming(connection: &Connection) -> Result<Channel, RabbitError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    within("confirm publishes", channel.confirm_select(ConfirmSelectOptions::default())).await?;
    Ok(channel)
}

/// Publishes to a queue, and waits until the broker has the message there.
async fn publish(
    connection: &Connection,
    channel: &Channel,
    queue: &str,
    payload: &[u8],
    properties: BasicProperties,
) -> Result<(), RabbitError> {
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let sending = channel.basic_publish("".into(), queue.into(), options, payload, properties);
    let confirm = within_unless_blocked("accept a message", connection, sending).await?;
    match within_unless_blocked("confirm a message", connection, confirm).await? {
        Confirmation::Ack(None) => Ok(()),
        Confirmation::Ack(Some(_)) | Confirmation::Nack(_) | Confirmation::NotRequested => {
            Err(RabbitError::NotStored(queue.to_owned()))
        }
    }
}

/// The properties of a message that moves to another queue. It does not expire there, and its user id moves to a
/// header, because a broker refuses messages sent in another user's name.
fn parked(properties: &BasicProperties, reason: Option<&str>) -> BasicProperties {
    let mut table = FieldTable::default();
    let headers = properties.headers().iter().flat_map(|table| table.inner());
    for (name, value) in headers.filter(|(name, _)| !COPIES.contains(&name.as_str()) && name.as_str() != REASON) {
        table.insert(name.clone(), value.clone());
    }
    let text = |text: &str| AMQPValue::LongString(text.to_owned().into());
    if let Some(user) = properties.user_id() {
        table.insert(USER_ID.into(), text(user.as_str()));
    }
    if let Some(reason) = reason {
        table.insert(REASON.into(), text(reason));
    }
    let mut kept = BasicProperties::default().with_delivery_mode(2).with_headers(table);
    type With = fn(BasicProperties, ShortString) -> BasicProperties;
    let texts: [(&Option<ShortString>, With); 7] = [
        (properties.content_type(), BasicProperties::with_content_type),
        (properties.content_encoding(), BasicProperties::with_content_encoding),
        (properties.correlation_id(), BasicProperties::with_correlation_id),
        (properties.reply_to(), BasicProperties::with_reply_to),
        (properties.message_id(), BasicProperties::with_message_id),
        (properties.kind(), BasicProperties::with_type),
        (properties.app_id(), BasicProperties::with_app_id),
    ];
    for (text, with) in texts {
        if let Some(text) = text {
            kept = with(kept, text.clone());
        }
    }
    if let Some(priority) = properties.priority() {
        kept = kept.with_priority(*priority);
    }
    if let Some(timestamp) = properties.timestamp() {
        kept = kept.with_timestamp(*timestamp);
    }
    kept
}
