//! Messages that RabbitMQ delivers and the AMQP library cannot parse, such as those with a binary correlation id.
//!
//! The library ends the connection at such a message. Consuming again would stop at it each time, and a quorum queue with a delivery
//! limit would in the end drop it together with the messages around it. So it is fetched by [`RawClient`] and parked in a readable form.

use super::parking::Parking;
use super::raw_client::{RawClient, RawMessage};
use super::{CLOSE_DEADLINE, RouteError};
use futures_core::Stream;
use lapin::protocol::{basic, parse_class};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, ErrorKind, Event};
use std::io;

/// The header that keeps unreadable properties, as AMQP encodes them.
const PROPERTIES: &str = "outrigger-properties";
/// Longer ones are cut: the header has to fit into a frame.
const PROPERTIES_BYTES_MAX: usize = 120 * 1024;
const REASON: &str =
    "its properties or routing key cannot be read: a string is not UTF-8, or headers are nested too deeply";

/// Tells whether the events of a connection say that it ended at such a message.
pub(super) async fn is_reported(events: impl Stream<Item = Event>) -> bool {
    let mut events = std::pin::pin!(events);
    let search = async {
        while let Some(event) = std::future::poll_fn(|cx| events.as_mut().poll_next(cx)).await {
            if matches!(event, Event::Error(error) if matches!(error.kind(), ErrorKind::ParsingError(_))) {
                return true;
            }
        }
        false
    };
    tokio::time::timeout(CLOSE_DEADLINE, search).await.unwrap_or(false)
}

/// Parks the unreadable ones of the first `count` messages of a queue. The others go back when the client is closed.
pub(super) async fn park_among_first(
    count: u16,
    url: &str,
    queue: &str,
    parking: &Parking<'_>,
) -> Result<(), RouteError> {
    let url = url.to_owned();
    let mut client = blocking(move || RawClient::connect(&url)).await?;
    for _ in 0..count {
        let queue = queue.to_owned();
        let message;
        (message, client) = blocking(move || Ok((client.get(&queue)?, client))).await?;
        let Some(message) = message else { break };
        let Some(properties) = readable_form(&message) else { continue };
        parking.park(&properties, &message.payload, REASON).await?;
        client = blocking(move || client.ack(&message).map(|()| client)).await?;
    }
    Ok(blocking(move || client.close()).await?)
}

/// The properties to park a message with; `None` when the library can read it as it is.
fn readable_form(message: &RawMessage) -> Option<BasicProperties> {
    if let Ok((_, properties)) = basic::parse_properties(&message.properties[..]) {
        return parse_class(&message.method[..]).is_err().then_some(properties);
    }
    let kept = message.properties.get(..PROPERTIES_BYTES_MAX).unwrap_or(&message.properties);
    let mut headers = FieldTable::default();
    headers.insert(PROPERTIES.into(), AMQPValue::ByteArray(kept.to_vec().into()));
    Some(BasicProperties::default().with_headers(headers))
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    tokio::task::spawn_blocking(work).await?
}
