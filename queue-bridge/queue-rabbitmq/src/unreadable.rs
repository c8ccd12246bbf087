//! Messages that RabbitMQ delivers and the AMQP library cannot parse, such as those with a binary correlation id.
//!
//! The library ends the connection at such a message. Consuming again would stop at it each time, and a quorum queue with a delivery
//! limit would in the end drop it together with the messages around it. So it is fetched by [`RawClient`] and set aside in a readable form.

use crate::connection::{CLOSE_DEADLINE, Endpoints};
use crate::raw_client::{QUIET, RawClient, RawMessage};
use futures_util::Stream;
use lapin::message::Delivery;
use lapin::protocol::{AMQPClass, basic, parse_class};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, ErrorKind, Event};
use queue_broker::Envelope;
use std::io;
use std::time::Duration;

/// The header that keeps unreadable properties, as AMQP encodes them.
const PROPERTIES: &str = "outrigger-properties";
/// Longer ones are cut: the header has to fit into a frame.
const PROPERTIES_BYTES_MAX: usize = 120 * 1024;
/// Added to the offset of an unreadable record, whose time is unknown, to give it a valid sequence that never changes.
const SEQUENCE_BASE: u64 = 1_000_000_000_000_000;
pub(crate) const REASON: &str =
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

/// A search for unreadable messages among the first ones of a queue. The others go back when it ends.
pub(crate) struct Search {
    /// `None` at the end, and while a blocking thread has it.
    client: Option<RawClient>,
    left: u32,
    /// The method of the message that was returned last.
    found: Option<Vec<u8>>,
}

impl Search {
    /// Fetches as a consumer. With the prefetch of the last consumer it takes all that that one returned, which keeps their
    /// order.
    pub(crate) async fn by_consumer(endpoints: &Endpoints, queue: &str, prefetch: u16) -> io::Result<Search> {
        let mut client = connect(endpoints).await?;
        let queue = queue.to_owned();
        let client = blocking(move || client.consume(&queue, prefetch, None).map(|()| client)).await?;
        Ok(Search { client: Some(client), left: 10 * u32::from(prefetch), found: None })
    }

    /// Acknowledges the message that it returned last, which the caller has kept elsewhere, and returns the readable
    /// properties and the payload of the next one.
    pub(crate) async fn next(&mut self) -> io::Result<Option<(BasicProperties, Vec<u8>)>> {
        let Some(mut client) = self.client.take() else { return Ok(None) };
        let mut left = self.left;
        let before = self.found.take();
        let search = blocking(move || {
            if let Some(method) = &before {
                client.ack(method)?;
            }
            while left > 0 {
                left -= 1;
                let Some(message) = client.delivery(QUIET)? else { break };
                if let Some(properties) = readable_form(&message) {
                    return Ok(Some((client, left, message, properties)));
                }
            }
            client.close().map(|()| None)
        });
        let Some((client, left, message, properties)) = search.await? else { return Ok(None) };
        self.client = Some(client);
        self.left = left;
        self.found = Some(message.method);
        Ok(Some((properties, message.payload)))
    }
}

/// Reads a stream into which the broker has dead-lettered such a message.
pub(crate) struct TolerantReader {
    /// `None` while a blocking thread has it, and after a failure.
    client: Option<RawClient>,
    next_offset: Option<u64>,
}

impl TolerantReader {
    pub(crate) async fn open(
        endpoints: &Endpoints,
        stream: &str,
        prefetch: u16,
        offset: u64,
    ) -> io::Result<TolerantReader> {
        let mut client = connect(endpoints).await?;
        let stream = stream.to_owned();
        let client = blocking(move || client.consume(&stream, prefetch, Some(offset)).map(|()| client)).await?;
        Ok(TolerantReader { client: Some(client), next_offset: None })
    }

    /// The next record in a readable form, with its offset; `None` if none arrives within `wait`.
    pub(crate) async fn next(&mut self, wait: Duration) -> io::Result<Option<(u64, Delivery)>> {
        let mut client = self.client.take().ok_or(io::ErrorKind::NotConnected)?;
        let read = blocking(move || {
            let message = client.delivery(wait)?;
            if let Some(message) = &message {
                client.ack(&message.method)?;
            }
            Ok((client, message))
        });
        let (client, message) = read.await?;
        self.client = Some(client);
        let Some(message) = message else { return Ok(None) };
        let offset = self.next_offset.map_or_else(|| message.stream_offset(), Ok)?;
        self.next_offset = Some(offset.saturating_add(1));
        Ok(Some((offset, to_delivery(message, offset))))
    }
}

fn to_delivery(message: RawMessage, offset: u64) -> Delivery {
    let properties = match basic::parse_properties(&message.properties[..]) {
        Ok((_, properties)) => properties,
        Err(_) => {
            let mut headers = readable_form(&message).and_then(|kept| kept.headers().clone()).unwrap_or_default();
            let sequence = SEQUENCE_BASE.saturating_add(offset);
            let envelope = Envelope { sequence, error: REASON.to_owned(), ..Envelope::default() };
            for (name, text) in envelope.headers() {
                headers.insert(name.into(), AMQPValue::LongString(text.into()));
            }
            BasicProperties::default().with_headers(headers).with_message_id(format!("unreadable-{offset}").into())
        }
    };
    let (exchange, routing_key) = match parse_class(&message.method[..]) {
        Ok((_, AMQPClass::Basic(basic::AMQPMethod::Deliver(method)))) => (method.exchange, method.routing_key),
        _ => Default::default(),
    };
    // This is the library's only constructor of a delivery without a channel.
    let mut delivery = Delivery::mock(0, exchange, routing_key, false, message.payload);
    delivery.properties = properties;
    delivery
}

async fn connect(endpoints: &Endpoints) -> io::Result<RawClient> {
    let endpoints = endpoints.clone();
    blocking(move || {
        let (node, authorities) = endpoints.current();
        RawClient::connect(node, authorities)
    })
    .await
}

/// The properties to keep a message with; `None` when the library can read it as it is.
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
