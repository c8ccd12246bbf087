//! A connection of the `redis` crate, for the proxy's own commands: topology, health checks and the HTTP API.
//!
//! The crate is handed a stream of ours, so TLS is configured in one place and replies can be charged as they arrive. The
//! connection carries one call at a time and has no task: the caller polls it, and dropping the call closes it.

use super::error::BackendError;
use crate::limits::{CONTROL_REPLY_BYTES_MAX, POOLED_BUFFER_BYTES_MAX};
use crate::stream::Stream;
use basics::Reservation;
use parking_lot::Mutex;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Cmd, Pipeline, RedisConnectionInfo, Value};
use std::future::poll_fn;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The crate holds a reply twice: in its read buffer, and parsed.
const REPLY_COPIES: u64 = 2;

/// The future that moves the bytes of a connection; `None` once the connection has closed.
type Driver = Option<Pin<Box<dyn Future<Output = ()> + Send>>>;

pub(super) struct RedisClient {
    connection: MultiplexedConnection,
    driver: Driver,
    meter: Arc<Mutex<Meter>>,
}

/// Counts the bytes of the current call.
#[derive(Default)]
struct Meter {
    read_bytes: usize,
    written_bytes: usize,
    /// Without a reservation, replies are limited to [`CONTROL_REPLY_BYTES_MAX`].
    memory: Option<Reservation>,
    is_exceeded: bool,
}

impl RedisClient {
    /// Takes a stream that is logged in.
    pub(super) async fn open(wire: Stream) -> Result<RedisClient, BackendError> {
        let meter = Arc::<Mutex<Meter>>::default();
        let stream = MeteredStream { wire, meter: Arc::clone(&meter) };
        // Callers set their own deadlines.
        let config = AsyncConnectionConfig::new().set_response_timeout(None);
        let no_setup = RedisConnectionInfo::default().set_skip_set_lib_name();
        let opened = MultiplexedConnection::new_with_config(&no_setup, stream, config).await;
        let (connection, driver) = opened.map_err(io::Error::other)?;
        Ok(RedisClient { connection, driver: Some(Box::pin(driver)), meter })
    }

    /// Sends one command. An error reply is a [`Value::ServerError`].
    pub(super) async fn query(&mut self, command: Cmd) -> Result<Value, BackendError> {
        *self.meter.lock() = Meter::default();
        let values = self.exchange(redis::pipe().add_command(command)).await?;
        Ok(values.into_iter().next().unwrap_or(Value::Nil))
    }

    /// Sends commands in one write. Their replies grow `memory` as they arrive; it is returned at their length.
    pub(super) async fn query_charged(
        &mut self,
        commands: &Pipeline,
        memory: Reservation,
    ) -> Result<(Vec<Value>, Reservation), BackendError> {
        *self.meter.lock() = Meter { memory: Some(memory), ..Meter::default() };
        let values = self.exchange(commands).await;
        let mut meter = self.meter.lock();
        let mut memory = meter.memory.take().ok_or(BackendError::NoMemory)?;
        if meter.is_exceeded {
            return Err(BackendError::NoMemory);
        }
        memory.shrink_to(meter.read_bytes as u64);
        Ok((values?, memory))
    }

    /// Tells whether the connection is open and its buffers are small. The crate never shrinks them.
    pub(super) fn is_reusable(&mut self) -> bool {
        drive(&mut self.driver, &mut Context::from_waker(Waker::noop()));
        let meter = self.meter.lock();
        self.driver.is_some() && meter.read_bytes.max(meter.written_bytes) <= POOLED_BUFFER_BYTES_MAX
    }

    async fn exchange(&mut self, commands: &Pipeline) -> Result<Vec<Value>, BackendError> {
        let mut replies = pin!(self.connection.send_packed_commands(commands, 0, commands.len()));
        let driver = &mut self.driver;
        let replies = poll_fn(|context| {
            drive(driver, context);
            replies.as_mut().poll(context)
        });
        replies.await.map_err(|error| io::Error::other(error).into())
    }
}

fn drive(driver: &mut Driver, context: &mut Context<'_>) {
    driver.take_if(|driver| driver.as_mut().poll(context).is_ready());
}

/// A stream that fails when the replies of a call exceed their memory.
struct MeteredStream {
    wire: Stream,
    meter: Arc<Mutex<Meter>>,
}

impl AsyncRead for MeteredStream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = out.filled().len();
        ready!(Pin::new(&mut self.wire).poll_read(context, out))?;
        let mut meter = self.meter.lock();
        meter.read_bytes += out.filled().len() - before;
        let bytes = meter.read_bytes;
        meter.is_exceeded = match &mut meter.memory {
            // The reply to a write that was carried out must not turn into a refusal.
            Some(memory) => bytes > 256 && !memory.try_grow_to(bytes as u64 * REPLY_COPIES),
            None => bytes > CONTROL_REPLY_BYTES_MAX,
        };
        if meter.is_exceeded {
            out.set_filled(before);
            return Poll::Ready(Err(io::ErrorKind::OutOfMemory.into()));
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for MeteredStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = ready!(Pin::new(&mut self.wire).poll_write(context, bytes))?;
        self.meter.lock().written_bytes += written;
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.wire).poll_shutdown(context)
    }
}
