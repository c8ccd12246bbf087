//! Syslog over TCP, with or without TLS.

use super::{Batch, Context};
use crate::limits::{
    ATTEMPT_PAUSE_MIN, HANDSHAKE_TIMEOUT, SYSLOG_DRAIN, SYSLOG_LINGER, SYSLOG_MESSAGE_TIMEOUT, SYSLOG_READ_BYTES,
    SYSLOG_SHORT_MESSAGE_BYTES,
};
use basics::{Reservation, TenantId};
use codecs::syslog::{Frame, Framer, Opening};
use service::server::Arrival;
use service::tls::Tls;
use service::{Activity, Caller, ConnectionInfo, ConnectionSlot, Listener, Server};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

type Stream = Box<dyn AsyncRead + Unpin + Send>;

pub(super) async fn serve(mut listener: Listener, server: &Server, context: &Arc<Context>) {
    let mut open = JoinSet::new();
    loop {
        let arrival = tokio::select! {
            arrival = listener.accept() => arrival,
            Some(_ended) = open.join_next(), if !open.is_empty() => continue,
            () = context.shutdown.requested() => break,
        };
        let Arrival::Connection { stream, peer } = arrival else { continue };
        let tls = listener.tls();
        // A sender that can never be admitted must not take the slot of one that is.
        if !tls.as_ref().is_some_and(|tls| tls.asks_for_certificates()) && !context.admits(peer.ip()) {
            continue;
        }
        let Some(slot) = server.connections.take_soon(peer).await else {
            tracing::warn!(peer = ?peer, "connection refused: too many connections");
            continue;
        };
        let context = context.clone();
        open.spawn(async move {
            if let Some((stream, caller)) = identify(stream, peer, tls, &context).await
                && let Some(tenant) = context.tenant(&caller).await
            {
                slot.note_tenant(&caller.tenant);
                Connection::new(Batcher { context: &context, caller, tenant, batch: None }).read(stream, &slot).await;
            }
        });
    }
    drop(listener);
    open.join_all().await;
}

/// Shakes hands, and finds out whom the sender acts as. A certificate decides if the configuration maps certificates.
async fn identify(
    stream: TcpStream,
    peer: SocketAddr,
    tls: Option<Arc<Tls>>,
    context: &Context,
) -> Option<(Stream, Caller)> {
    let Some(tls) = tls else { return Some((Box::new(stream), context.caller(peer))) };
    let accepted = tokio::select! {
        accepted = timeout(HANDSHAKE_TIMEOUT, tls.acceptor().accept(stream)) => accepted.ok()?,
        () = context.shutdown.requested() => return None,
    };
    let stream = accepted
        .inspect_err(|error| context.note_refused(peer.ip(), "tls", format!("the TLS handshake failed: {error}")))
        .ok()?;
    let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first).map(|leaf| leaf.to_vec().into());
    let connection = ConnectionInfo { peer, is_tls: true, client_certificate: certificate };
    let mapped = context.auth.authenticate(&http::HeaderMap::new(), &connection).ok();
    let caller = mapped.filter(|caller| caller.proof == service::Proof::Certificate);
    Some((Box::new(stream), caller.or_else(|| context.admits(peer.ip()).then(|| context.caller(peer)))?))
}

struct Connection<'c> {
    batcher: Batcher<'c>,
    framer: Framer,
    /// Its first bytes were those of syslog.
    is_syslog: bool,
    /// Covers the framer while a long message is unfinished.
    long_message: Option<Reservation>,
    /// When the unfinished message is stored as it is.
    cut_at: Option<Instant>,
    /// When the sender counts as pausing.
    pause_at: Option<Instant>,
}

/// Collects and admits the complete messages of a connection.
struct Batcher<'c> {
    context: &'c Context,
    caller: Caller,
    tenant: TenantId,
    batch: Option<Batch>,
}

impl<'c> Connection<'c> {
    fn new(batcher: Batcher<'c>) -> Connection<'c> {
        let framer = Framer::default();
        Connection { batcher, framer, is_syslog: false, long_message: None, cut_at: None, pause_at: None }
    }

    async fn read(mut self, mut stream: Stream, slot: &ConnectionSlot) {
        let context = self.batcher.context;
        let mut buffer = vec![0; SYSLOG_READ_BYTES];
        let mut end = None;
        while end.is_none_or(|end| Instant::now() < end) {
            let may_read = self.reserve_for_read();
            if !may_read {
                // It is we who pause, and then ask for memory again.
                self.pause_at = None;
                self.cut_at = None;
            } else if self.long_message.is_some() {
                self.cut_at.get_or_insert_with(|| Instant::now() + SYSLOG_MESSAGE_TIMEOUT);
            }
            let retry_at = (!may_read).then(|| Instant::now() + ATTEMPT_PAUSE_MIN);
            let batch_due = self.batcher.batch.as_ref().map(|batch| batch.due);
            let due = [batch_due, self.pause_at, self.cut_at, retry_at].into_iter().flatten().min();
            tokio::select! {
                biased;
                () = context.shutdown.requested(), if end.is_none() => {
                    end = Some(Instant::now() + SYSLOG_DRAIN);
                    self.pause_at = Some(Instant::now() + SYSLOG_LINGER);
                }
                read = stream.read(&mut buffer), if may_read => {
                    let Ok(length @ 1..) = read else { break };
                    slot.note(Activity::Working);
                    self.framer.push(&buffer[..length]);
                    if self.is_other_protocol() {
                        break;
                    }
                    self.take_messages().await;
                }
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    if self.pause_at.take_if(|at| *at <= Instant::now()).is_some() {
                        if end.is_some() {
                            break;
                        }
                        self.note_pause().await;
                    }
                }
                () = slot.evicted() => break,
            }
            self.meet_deadlines().await;
            if self.batcher.batch.is_none() && self.pause_at.is_none() {
                slot.note(if self.framer.pending().is_empty() { Activity::Resting } else { Activity::Stalled });
            }
        }
        if self.is_syslog {
            self.batcher.add(self.framer.rest()).await;
            self.batcher.admit().await;
        } else if !self.framer.pending().trim_ascii().is_empty() {
            context.note_other_protocol(self.batcher.caller.peer.ip(), self.framer.pending());
        }
    }

    /// Tells whether there is memory for another read.
    ///
    /// A long message reserves for the longest one at once. If it grew in steps, many could each hold a part, and none could end.
    fn reserve_for_read(&mut self) -> bool {
        if self.framer.pending().len() <= SYSLOG_SHORT_MESSAGE_BYTES {
            if self.long_message.is_some() {
                self.framer.shrink();
                self.long_message = None;
            }
            return true;
        }
        if self.long_message.is_none() {
            let memory = &self.batcher.context.message_memory;
            let bytes = Framer::longest_bytes(SYSLOG_READ_BYTES) as u64;
            self.long_message = memory.try_reserve(bytes.min(memory.limit_bytes()));
            if self.long_message.is_none() {
                return false;
            }
            self.framer.reserve_longest(SYSLOG_READ_BYTES);
        }
        true
    }

    fn is_other_protocol(&mut self) -> bool {
        if self.is_syslog {
            return false;
        }
        let opening = self.framer.opening();
        self.is_syslog = opening == Opening::Syslog;
        opening == Opening::Other
    }

    async fn take_messages(&mut self) {
        if !self.is_syslog {
            return;
        }
        while let Some(message) = self.framer.next_message() {
            self.batcher.add(message).await;
            self.cut_at = None;
        }
        let now = Instant::now();
        if !self.framer.pending().is_empty() {
            self.cut_at.get_or_insert(now + SYSLOG_MESSAGE_TIMEOUT);
        }
        self.pause_at = Some(now + SYSLOG_LINGER);
    }

    /// A sender that pauses after a line break has ended its message.
    async fn note_pause(&mut self) {
        if let Some(message) = self.framer.after_pause() {
            self.batcher.add(message).await;
            self.cut_at = None;
        }
        if self.long_message.is_none() {
            self.framer.shrink();
        }
        if let Some(batch) = &mut self.batcher.batch {
            batch.due = Instant::now();
        }
    }

    async fn meet_deadlines(&mut self) {
        if self.cut_at.take_if(|at| *at <= Instant::now()).is_some() {
            self.batcher.add(self.framer.cut()).await;
            self.framer.shrink();
        }
        if self.batcher.batch.as_ref().is_some_and(Batch::is_ready) {
            // The sender is not read meanwhile, so this time does not count against its message.
            let began = Instant::now();
            self.batcher.admit().await;
            self.cut_at = self.cut_at.map(|at| at + began.elapsed());
        }
    }
}

impl Batcher<'_> {
    /// Adds a message, and waits for memory if it must. Its own batch is admitted first, so that it holds none while it waits.
    async fn add(&mut self, message: Frame<'_>) {
        if self.batch.as_ref().is_some_and(Batch::is_full) {
            self.admit().await;
        }
        while !self.context.try_add(message, self.caller.peer.ip(), &mut self.batch) {
            if self.batch.is_some() {
                self.admit().await;
            } else if self.context.shutdown.is_requested() && self.context.batch_memory.used_bytes() == 0 {
                // No other batch of this listener will free any.
                return self.context.count_dropped(self.tenant, 1, "the memory budget is exhausted");
            } else {
                sleep(ATTEMPT_PAUSE_MIN).await;
            }
        }
    }

    async fn admit(&mut self) {
        if let Some(batch) = self.batch.take() {
            self.context.admit(batch.close(), &self.caller, self.tenant).await;
        }
    }
}
