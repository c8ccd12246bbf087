//! Serves one Redis client from the embedded cache: reads requests, runs them in turns at the engine (`responder`, `session`),
//! and sends each turn's replies in one write.
//!
//! Always true: a client that does not read is disconnected, and memory is bounded until then.
//!
//! Start at [`Connection::run`].

pub(crate) mod output;
mod responder;
mod session;

use crate::cache::Cache;
use crate::durable::{NOT_DURABLE, is_durable};
use crate::limits::{READ_BYTES, UNCHARGED_BYTES, WRITE_STALLED};
use crate::request_reader::{NO_MEMORY_FOR_REQUEST, REQUEST_TOO_SLOW};
use crate::stream::Stream;
use crate::tenants::clients::Client;
use resp::Trust;
use responder::{After, Responder};
use service::Activity;
use service::metrics::Histogram;
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep_until, timeout};

pub(crate) struct Connection {
    stream: Stream,
    client: Arc<Client>,
    seconds: Histogram,
}

/// What ends a pause.
enum Event {
    Read(io::Result<usize>),
    Mail,
    Timeout,
}

impl Connection {
    pub(crate) fn new(stream: Stream, client: Arc<Client>, seconds: Histogram) -> Connection {
        Connection { stream, client, seconds }
    }

    /// Serves the connection until either side ends it.
    pub(crate) async fn run(mut self, cache: Arc<Cache>) {
        let responder = Box::new(Responder::new(Arc::clone(&self.client), cache));
        self.serve(responder).await;
        self.stream.close().await;
    }

    async fn serve(&mut self, mut responder: Box<Responder>) {
        let mut after = After::Read { at_least: 1 };
        loop {
            let goes_on = match after {
                After::GoOn => {
                    tokio::task::yield_now().await;
                    true
                }
                After::Read { at_least } => self.read(&mut responder, at_least).await,
                After::Wait(time) => {
                    self.client.note(Activity::Working);
                    self.wait_for_reply(&mut responder, time).await
                }
                After::Aside | After::LogIn => true,
                After::Close => false,
            };
            if !goes_on {
                return;
            }
            let begun = Instant::now();
            after = match after {
                After::LogIn => responder.log_in().await,
                After::Aside => {
                    self.client.note(Activity::Working);
                    let tenant = Arc::clone(responder.session.tenant());
                    let handled = tenant.aside(move |turn| {
                        let after = responder.turn(turn);
                        (responder, after)
                    });
                    let Some((returned, after)) = self.watch_client_during(handled).await else { return };
                    responder = returned;
                    after
                }
                _ if responder.session.trust() == Trust::Anonymous => responder.respond_anonymous(),
                _ => {
                    let tenant = Arc::clone(responder.session.tenant());
                    match tenant.turn_unless_busy().await {
                        Some(mut turn) => responder.turn(&mut turn),
                        None => responder.respond_busy(),
                    }
                }
            };
            if let Some(syncing) = responder.syncing.take()
                && !is_durable(syncing).await
            {
                responder.out.clear();
                responder.out.reply(responder.session.protocol()).error(NOT_DURABLE);
                after = After::Close;
            }
            if !responder.out.charge() {
                responder.out.clear();
                responder
                    .out
                    .reply(responder.session.protocol())
                    .error("OOM the reply does not fit in the remaining memory (memory.budget); try again later");
                after = After::Close;
            }
            if self.send(&mut responder).await.is_err() {
                return;
            }
            self.client.note_time(&self.seconds, &responder.session.tenant().seconds, begun.elapsed());
        }
    }

    /// Awaits a long turn, and lets it know if the client leaves in the meantime.
    async fn watch_client_during<T>(&self, turn: impl Future<Output = T>) -> T {
        let mut turn = pin!(turn);
        tokio::select! {
            result = &mut turn => return result,
            () = self.stream.closed_by_peer() => self.client.note_left(),
        }
        turn.await
    }

    /// Reads more requests, or returns when a message arrives for this client. `false` at the end of the connection.
    async fn read(&mut self, responder: &mut Responder, at_least: usize) -> bool {
        if !responder.free_capacity(at_least) {
            responder.out.reply(responder.session.protocol()).error(NO_MEMORY_FOR_REQUEST);
            basics::ignore_error(self.send(responder).await, "the connection is closed either way");
            return false;
        }
        if responder.reader.len() > UNCHARGED_BYTES {
            // The socket of a fast sender is always ready, so a long request would be parsed without a pause.
            tokio::task::yield_now().await;
        }
        // A subscriber is waiting for messages, so it is not idle.
        let is_listening = responder.session.is_listening();
        self.client.note(if is_listening { Activity::Working } else { Activity::Resting });
        let deadline = responder.reader.deadline();
        match self.next_event(responder.reader.buffer(), deadline).await {
            Event::Mail | Event::Read(Ok(1..)) => true,
            Event::Read(Ok(0) | Err(_)) => false,
            Event::Timeout => {
                responder.out.reply(responder.session.protocol()).error(REQUEST_TOO_SLOW);
                basics::ignore_error(self.send(responder).await, "the connection is closed either way");
                false
            }
        }
    }

    async fn next_event(&mut self, input: &mut Vec<u8>, deadline: Option<Instant>) -> Event {
        let mut reading = pin!(self.stream.read_buf(input));
        let mailbox = &self.client.mailbox;
        let mut first = poll_fn(|context| match reading.as_mut().poll(context) {
            Poll::Ready(outcome) => Poll::Ready(Event::Read(outcome)),
            Poll::Pending => mailbox.poll(context).map(|()| Event::Mail),
        });
        match deadline {
            None => first.await,
            Some(deadline) => tokio::select! {
                event = &mut first => event,
                () = sleep_until(deadline) => Event::Timeout,
            },
        }
    }

    /// Waits until another client supplies the data that this one is blocked on, or until the timeout. `false` when the
    /// connection has ended.
    async fn wait_for_reply(&mut self, responder: &mut Responder, time: Option<Duration>) -> bool {
        let deadline = time.and_then(|time| Instant::now().checked_add(time));
        loop {
            // A client that goes on sending meanwhile is read no further than this.
            let length = responder.reader.len();
            let event = if length < UNCHARGED_BYTES && responder.free_capacity(length + READ_BYTES) {
                self.next_event(responder.reader.buffer(), deadline).await
            } else {
                self.next_mail(deadline).await
            };
            match event {
                Event::Read(Ok(1..)) => continue,
                Event::Read(Ok(0) | Err(_)) => return false,
                Event::Mail => {
                    let mail = responder.out.take_mail(&self.client.mailbox);
                    let is_lost = mail.has_reply && !is_service_durable(responder).await;
                    if is_lost {
                        responder.out.clear();
                        responder.out.reply(responder.session.protocol()).error(NOT_DURABLE);
                    }
                    if self.send(responder).await.is_err() || mail.is_closed || is_lost {
                        return false;
                    }
                    if mail.has_reply {
                        return true;
                    }
                }
                Event::Timeout => {
                    let tenant = Arc::clone(responder.session.tenant());
                    let mut turn = tenant.turn().await;
                    let mut reply = responder.out.reply(responder.session.protocol());
                    if turn.engine.stop_waiting(self.client.id, &mut reply) {
                        return true;
                    }
                    // It was served at the last moment: the reply is in the mailbox.
                }
            }
        }
    }

    async fn next_mail(&self, deadline: Option<Instant>) -> Event {
        let mail = poll_fn(|context| self.client.mailbox.poll(context));
        let Some(deadline) = deadline else {
            mail.await;
            return Event::Mail;
        };
        match tokio::time::timeout_at(deadline, mail).await {
            Ok(()) => Event::Mail,
            Err(_) => Event::Timeout,
        }
    }

    async fn send(&mut self, responder: &mut Responder) -> io::Result<()> {
        let out = &mut responder.out;
        let mut rest = out.bytes.as_slice();
        while !rest.is_empty() {
            let mut writing = pin!(self.stream.write(rest));
            let mailbox = &self.client.mailbox;
            // A client that does not read must not hold up the end of the process.
            let written = poll_fn(|context| match writing.as_mut().poll(context) {
                Poll::Ready(written) => Poll::Ready(written),
                Poll::Pending => mailbox.poll_closed(context).map(|()| Err(io::ErrorKind::ConnectionAborted.into())),
            });
            let written = timeout(WRITE_STALLED, written).await.map_err(|_| io::ErrorKind::TimedOut)??;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            rest = rest.get(written..).unwrap_or_default();
            if !rest.is_empty() {
                self.client.note(Activity::Stalled);
            }
        }
        if self.stream.is_encrypted() {
            timeout(WRITE_STALLED, self.stream.flush()).await.map_err(|_| io::ErrorKind::TimedOut)??;
        }
        out.clear();
        Ok(())
    }
}

/// Waits until the changes that served a blocked client are durable; `false` if they could not be written.
async fn is_service_durable(responder: &mut Responder) -> bool {
    let Some(durable) = responder.cache.durable.as_ref() else {
        return true;
    };
    if !responder.is_blocked_on_durable {
        return true;
    }
    let tenant = Arc::clone(responder.session.tenant());
    // The turn that served the client logs its changes before it ends.
    let syncing = durable.write_all(&mut tenant.turn().await);
    let Some(syncing) = syncing else { return true };
    is_durable(syncing).await
}
