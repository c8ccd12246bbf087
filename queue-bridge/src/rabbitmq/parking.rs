//! Messages of RabbitMQ that can never be taken: they are kept on the broker, in a queue of their own, so that none is lost and
//! what came later goes on.
//!
//! To reject them would be a loss: whether a dead letter exchange is set, and leads anywhere, cannot be seen from here. A message
//! is acknowledged in its queue once the broker has confirmed it in the other one.

use super::properties::header_frame_bytes;
use super::topology::{REST, make_queue};
use super::{RouteError, connect, within};
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicGetOptions, BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use tokio::time::Instant;

/// Says why a message is parked.
const REASON: &str = "outrigger-refused";
/// Headers by which a publisher names further queues. They have done their work.
const COPIES: [&str; 2] = ["CC", "BCC"];
const USER_ID: &str = "amqp-user-id";

/// The queue that keeps what could not be taken from this one.
pub(super) fn name_for(queue: &str) -> String {
    format!("{queue}.refused")
}

/// Where refused messages of a queue go.
pub(super) struct Parking<'c> {
    connection: &'c Connection,
    pub(super) queue: String,
    /// Messages that are there from earlier.
    pub(super) count: u64,
    /// The queue may be new, and is not used before.
    usable_at: Instant,
    /// Of its own: a refusal here does not disturb the messages that are on their way.
    channel: Option<Channel>,
}

impl<'c> Parking<'c> {
    /// Makes the queue when it is missing.
    pub(super) async fn open(connection: &'c Connection, queue: &str) -> Result<Parking<'c>, RouteError> {
        let queue = name_for(queue);
        let count = match make_queue(connection, &queue).await {
            // Somebody made it with other arguments, or may not make any: whether it can be used shows when it is needed.
            Err(RouteError::Broker(_)) if connection.status().connected() => 0,
            made => made?.into(),
        };
        Ok(Parking { connection, queue, count, usable_at: Instant::now() + REST, channel: None })
    }

    /// Keeps a message, with the reason in a header. On an error it is only where it was.
    pub(super) async fn park(&mut self, message: &Delivery, payload: &[u8], reason: &str) -> Result<(), RouteError> {
        let channel = match self.channel.take().filter(|channel| channel.status().connected()) {
            Some(channel) => channel,
            None => {
                tokio::time::sleep_until(self.usable_at).await;
                confirming(self.connection).await?
            }
        };
        let most = usize::try_from(self.connection.configuration().frame_max()).unwrap_or(usize::MAX);
        let with_reason = parked(&message.properties, Some(reason));
        let fits = header_frame_bytes(&with_reason).is_ok_and(|bytes| bytes <= most);
        let properties = if fits { with_reason } else { parked(&message.properties, None) };
        publish(&channel, &self.queue, payload, properties).await?;
        self.channel = Some(channel);
        Ok(())
    }
}

/// Hands the messages that are parked now to their queue again; returns how many.
pub(super) async fn retake(url: &str, queue: &str) -> Result<u64, RouteError> {
    let connection = connect(url, "outrigger retake").await?;
    let outcome = retake_over(&connection, queue).await;
    let closed = tokio::time::timeout(super::CLOSE_DEADLINE, connection.close(200, "OK".into())).await;
    basics::carry_on(closed, "the broker notices by its heartbeat");
    outcome
}

async fn retake_over(connection: &Connection, queue: &str) -> Result<u64, RouteError> {
    let parking = Parking::open(connection, queue).await?;
    let channel = confirming(connection).await?;
    // Those that are refused again come back to the end, and are not taken twice.
    let there = parking.count;
    for taken in 0..there {
        let get = channel.basic_get(parking.queue.as_str().into(), BasicGetOptions::default());
        let Some(message) = within("give a parked message", get).await? else { return Ok(taken) };
        let properties = parked(&message.delivery.properties, None);
        publish(&channel, queue, &message.delivery.data, properties).await?;
        let ack = channel.basic_ack(message.delivery.delivery_tag, BasicAckOptions::default());
        within("take an acknowledgement", ack).await?;
    }
    Ok(there)
}

async fn confirming(connection: &Connection) -> Result<Channel, RouteError> {
    let channel = within("open a channel", connection.create_channel()).await?;
    within("confirm publishes", channel.confirm_select(ConfirmSelectOptions::default())).await?;
    Ok(channel)
}

/// Publishes to a queue, and waits until the broker has the message there.
async fn publish(
    channel: &Channel,
    queue: &str,
    payload: &[u8],
    properties: BasicProperties,
) -> Result<(), RouteError> {
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let sending = channel.basic_publish("".into(), queue.into(), options, payload, properties);
    let confirm = within("take a message", sending).await?;
    match within("confirm a message", confirm).await? {
        Confirmation::Ack(None) => Ok(()),
        Confirmation::Ack(Some(_)) | Confirmation::Nack(_) | Confirmation::NotRequested => {
            Err(RouteError::NotStored(queue.to_owned()))
        }
    }
}

/// The properties of a message that changes its queue. It does not expire there, and its user is told in a header, since a broker
/// takes no message in another user's name.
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
