//! Syslog over TCP, with or without TLS.

use super::{Batch, Context};
use crate::limits::{HANDSHAKE_TIMEOUT, SYSLOG_DRAIN, SYSLOG_LINGER, SYSLOG_READ_BYTES};
use crate::receiver::ReceiveError;
use basics::TenantId;
use codecs::syslog::Framer;
use service::server::Arrival;
use service::tls::Tls;
use service::{Activity, Caller, ConnectionInfo, ConnectionSlot, Listener, Server};
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

/// How a connection begins that is not syslog. Any web page can make a browser send a request to this machine.
const OTHER_PROTOCOLS: [(&[u8], &str); 4] =
    [(b"POST /", "HTTP"), (b"GET /", "HTTP"), (b"OPTIONS /", "HTTP"), (b"\x16\x03", "TLS")];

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
                && let Some(tenant) = context.tenant_of(&caller).await
            {
                slot.note_tenant(&caller.tenant);
                Connection { context: &context, caller, tenant, framer: Framer::default(), batch: None }
                    .read(stream, &slot)
                    .await;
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
    let refuse =
        |error: &std::io::Error| context.note_refused(peer.ip(), "tls", format!("the TLS handshake failed: {error}"));
    let stream = accepted.inspect_err(refuse).ok()?;
    let certificate = stream.get_ref().1.peer_certificates().and_then(<[_]>::first).map(|leaf| leaf.to_vec().into());
    let connection = ConnectionInfo { peer, is_tls: true, client_certificate: certificate };
    let mapped = context.auth.authenticate(&http::HeaderMap::new(), &connection).ok();
    let caller = mapped.filter(|caller| caller.proof == service::Proof::Certificate);
    Some((Box::new(stream), caller.or_else(|| context.admits(peer.ip()).then(|| context.caller(peer)))?))
}

struct Connection<'c> {
    context: &'c Context,
    caller: Caller,
    tenant: TenantId,
    framer: Framer,
    batch: Option<Batch>,
}

impl Connection<'_> {
    async fn read(mut self, mut stream: Stream, slot: &ConnectionSlot) {
        let (context, peer) = (self.context, self.caller.peer.ip().to_canonical().to_string());
        let limits = context.receiver.shared.allowance(self.tenant).body;
        let mut buffer = vec![0; SYSLOG_READ_BYTES];
        let (mut reservation, mut pause_at, mut end, mut is_first) = (None, None, None::<Instant>, true);
        while end.is_none_or(|end| Instant::now() < end) {
            let due = self.batch.iter().map(|batch| batch.due).chain(pause_at).min();
            tokio::select! {
                biased;
                () = context.shutdown.requested(), if end.is_none() => {
                    (end, pause_at) = (Some(Instant::now() + SYSLOG_DRAIN), Some(Instant::now() + SYSLOG_LINGER));
                }
                read = stream.read(&mut buffer) => {
                    let Some(bytes) = read.ok().filter(|length| *length > 0).map(|length| &buffer[..length]) else { break };
                    if std::mem::take(&mut is_first) && self.refuses_other_protocol(bytes) {
                        return;
                    }
                    slot.note(Activity::Working);
                    self.framer.push(bytes);
                    while let Some(message) = self.framer.next_message() {
                        context.add(message, &peer, &mut self.batch);
                    }
                    pause_at = Some(Instant::now() + SYSLOG_LINGER);
                }
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {
                    if pause_at.take_if(|at| *at <= Instant::now()).is_some() {
                        if end.is_some() {
                            break;
                        }
                        self.framer.after_pause().into_iter().for_each(|message| context.add(message, &peer, &mut self.batch));
                        self.framer.shrink();
                        self.batch.iter_mut().for_each(|batch| batch.due = Instant::now());
                    }
                }
                () = slot.evicted() => break,
            }
            // What is held is reserved before more is read. Without memory, the batch is admitted first.
            let held =
                (self.framer.pending().len() + self.batch.as_ref().map_or(0, |batch| batch.records.bytes())) as u64;
            drop(reservation.take());
            reservation = limits.budget.try_reserve(2 * held);
            if let Some(batch) = self.batch.take_if(|batch| batch.is_ready() || reservation.is_none()) {
                reservation = None;
                context.admit(batch, (&self.caller, self.tenant)).await;
            }
            if reservation.is_none() {
                let bytes = 2 * self.framer.pending().len() as u64;
                let reserve =
                    || async { limits.reserve(bytes).await.map_err(|error| ReceiveError::Body(error.into())) };
                reservation = context.persist(reserve).await.ok();
            }
            if self.batch.is_none() && pause_at.is_none() {
                slot.note(if self.framer.pending().is_empty() { Activity::Resting } else { Activity::Stalled });
            }
        }
        context.add(self.framer.rest(), &peer, &mut self.batch);
        if let Some(batch) = self.batch {
            context.admit(batch, (&self.caller, self.tenant)).await;
        }
    }

    fn refuses_other_protocol(&self, first_bytes: &[u8]) -> bool {
        let other = OTHER_PROTOCOLS.iter().find(|(start, _)| first_bytes.starts_with(start));
        let refuse = |(_, name): &&(_, &str)| {
            let message = format!("the sender speaks {name}, but this listener expects plain syslog");
            self.context.note_refused(self.caller.peer.ip(), "other_protocol", message);
        };
        other.inspect(refuse).is_some()
    }
}
