//! Just enough of AMQP 0-9-1 to fetch and acknowledge a message without parsing it. [`super::unreadable`] says why. Every call blocks.

use crate::connection::BROKER_DEADLINE;
use lapin::protocol::parse_class;
use lapin::tcp::{AMQPUriTcpExt, TLSConfig, TcpStream};
use lapin::uri::AMQPUri;
use std::io::{self, Read, Write};
use std::time::Duration;

/// The numbers of a class and of one of its methods.
type Method = [u8; 4];
const START: Method = [0, 10, 0, 10];
const START_OK: Method = [0, 10, 0, 11];
const TUNE: Method = [0, 10, 0, 30];
const TUNE_OK: Method = [0, 10, 0, 31];
const OPEN: Method = [0, 10, 0, 40];
const OPEN_OK: Method = [0, 10, 0, 41];
const CLOSE: Method = [0, 10, 0, 50];
const CLOSE_OK: Method = [0, 10, 0, 51];
const OPEN_CHANNEL: Method = [0, 20, 0, 10];
const OPEN_CHANNEL_OK: Method = [0, 20, 0, 11];
const QOS: Method = [0, 60, 0, 10];
const QOS_OK: Method = [0, 60, 0, 11];
const CONSUME: Method = [0, 60, 0, 20];
const CONSUME_OK: Method = [0, 60, 0, 21];
const DELIVER: Method = [0, 60, 0, 60];
const ACK: Method = [0, 60, 0, 80];
const METHOD_FRAME: u8 = 1;
const FRAME_END: u8 = 0xce;
/// The length and name of the field for a stream's offset, and its type. Eight bytes follow.
const OFFSET_FIELD: &[u8] = b"\x0fx-stream-offsetl";
const CONSUMER_TAG: &str = "raw";
/// A consumer that gets nothing for this long has all that the broker gives it.
pub(super) const QUIET: Duration = Duration::from_secs(1);

/// A connection with channel 1 open, without heartbeats.
pub(super) struct RawClient(TcpStream);

/// A message as the broker encodes it.
pub(super) struct RawMessage {
    /// The method `deliver`, with delivery tag and routing key.
    pub(super) method: Vec<u8>,
    pub(super) properties: Vec<u8>,
    pub(super) payload: Vec<u8>,
}

impl RawMessage {
    /// Finds the offset of a stream's record without parsing its properties.
    pub(super) fn stream_offset(&self) -> io::Result<u64> {
        let index = self.properties.windows(OFFSET_FIELD.len()).position(|bytes| bytes == OFFSET_FIELD);
        let index = index.ok_or_else(|| io::Error::other("a record of a stream has no offset"))?;
        field(&self.properties, index + OFFSET_FIELD.len()).map(u64::from_be_bytes)
    }
}

impl RawClient {
    pub(super) fn connect(uri: &AMQPUri, authorities: Option<&str>) -> io::Result<RawClient> {
        let stream = uri
            .connect_with_config(TLSConfig { identity: None, cert_chain: authorities })
            .map_err(|error| io::Error::other(error.to_string()))?;
        stream.set_nonblocking(false)?;
        stream.set_read_timeout(Some(BROKER_DEADLINE))?;
        stream.set_write_timeout(Some(BROKER_DEADLINE))?;
        let mut client = RawClient(stream);
        client.0.write_all(b"AMQP\0\0\x09\x01")?;
        client.receive(&[START])?;
        let user = &uri.authority.userinfo;
        let login = long(format!("\0{}\0{}", user.username, user.password).as_bytes())?;
        client.send(0, &[&START_OK, &long(&[])?, &short("PLAIN")?, &login, &short("en_US")?])?;
        let tune = client.receive(&[TUNE])?;
        let channels_and_frame_size = field::<6>(&tune, 4)?;
        client.send(0, &[&TUNE_OK, &channels_and_frame_size, &[0, 0]])?;
        client.send(0, &[&OPEN, &short(&uri.vhost)?, &[0, 0]])?;
        client.receive(&[OPEN_OK])?;
        client.send(1, &[&OPEN_CHANNEL, &[0]])?;
        client.receive(&[OPEN_CHANNEL_OK])?;
        Ok(client)
    }

    /// Starts a consumer. A queue with a single active consumer refuses `basic.get`. A stream needs an `offset`.
    pub(super) fn consume(&mut self, queue: &str, prefetch: u16, offset: Option<u64>) -> io::Result<()> {
        let arguments = offset.map(|offset| [OFFSET_FIELD, &offset.to_be_bytes()].concat()).unwrap_or_default();
        self.send(1, &[&QOS, &[0; 4], &prefetch.to_be_bytes(), &[0]])?;
        self.receive(&[QOS_OK])?;
        self.send(1, &[&CONSUME, &[0, 0], &short(queue)?, &short(CONSUMER_TAG)?, &[0], &long(&arguments)?])?;
        self.receive(&[CONSUME_OK]).map(drop)
    }

    /// The consumer's next message; `None` when the broker sends no more.
    pub(super) fn delivery(&mut self, wait: Duration) -> io::Result<Option<RawMessage>> {
        self.0.set_read_timeout(Some(wait))?;
        let method = self.receive(&[DELIVER]);
        self.0.set_read_timeout(Some(BROKER_DEADLINE))?;
        match method {
            Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) => Ok(None),
            method => self.content(method?).map(Some),
        }
    }

    fn content(&mut self, method: Vec<u8>) -> io::Result<RawMessage> {
        // Class, weight, length of the payload, properties.
        let mut header = self.frame()?;
        let length = u64::from_be_bytes(field(&header, 4)?);
        let mut payload = Vec::new();
        while (payload.len() as u64) < length {
            payload.extend(self.frame()?);
        }
        Ok(RawMessage { method, properties: header.split_off(12), payload })
    }

    /// Acknowledges the message that came with a method.
    pub(super) fn ack(&mut self, method: &[u8]) -> io::Result<()> {
        let delivery_tag = field::<8>(method, 5 + CONSUMER_TAG.len())?;
        self.send(1, &[&ACK, &delivery_tag, &[0]])
    }

    pub(super) fn close(mut self) -> io::Result<()> {
        self.send(0, &[&CLOSE, &200_u16.to_be_bytes(), &short("OK")?, &[0; 4]])?;
        // Deliveries may still be on their way.
        while self.frame()? != CLOSE_OK {}
        Ok(())
    }

    fn send(&mut self, channel: u8, fields: &[&[u8]]) -> io::Result<()> {
        self.0.write_all(&[&[METHOD_FRAME, 0, channel][..], &long(&fields.concat())?, &[FRAME_END]].concat())?;
        self.0.flush()
    }

    fn receive(&mut self, expected: &[Method]) -> io::Result<Vec<u8>> {
        let frame = self.frame()?;
        if expected.contains(&field(&frame, 0)?) {
            return Ok(frame);
        }
        let description = parse_class(&frame[..]).map(|(_, method)| format!("{method:?}")).unwrap_or_default();
        Err(io::Error::other(format!("the broker refused: {description}")))
    }

    /// Reads the content of the next frame.
    fn frame(&mut self) -> io::Result<Vec<u8>> {
        let mut head = [0; 7];
        let mut content = Vec::new();
        self.0.read_exact(&mut head)?;
        (&mut self.0).take(u32::from_be_bytes(field(&head, 3)?).into()).read_to_end(&mut content)?;
        // The end mark, which is missing when the content was cut short.
        self.0.read_exact(&mut [0])?;
        Ok(content)
    }
}

fn field<const N: usize>(bytes: &[u8], offset: usize) -> io::Result<[u8; N]> {
    bytes.get(offset..).and_then(<[u8]>::first_chunk).copied().ok_or_else(|| io::Error::other("a frame is too short"))
}

fn short(text: &str) -> io::Result<Vec<u8>> {
    Ok([&[u8::try_from(text.len()).map_err(io::Error::other)?], text.as_bytes()].concat())
}

fn long(bytes: &[u8]) -> io::Result<Vec<u8>> {
    Ok([&u32::try_from(bytes.len()).map_err(io::Error::other)?.to_be_bytes(), bytes].concat())
}
