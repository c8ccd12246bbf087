//! Syslog over UDP, TCP and TLS.
//!
//! Syslog has no credential and no acknowledgement. A listener therefore belongs to one tenant, and admits senders by their
//! addresses or their certificates.
//!
//! Always true:
//! - under overload a connection is not read, so its sender keeps the messages;
//! - a message is never rejected: a long one is split, and one with a time that admission would reject gets the time of receipt;
//! - a message that was read and cannot be admitted is counted as dropped;
//! - what waits in a listener takes only its own shares of the memory budget, so it cannot stop senders on other ports;
//! - a connection or a datagram that does not begin like syslog is refused. Any web page can make a browser send to this machine.
//!
//! Start at [`SyslogListener::serve`].

mod tcp;
mod udp;

use crate::error::ReceiveError;
use crate::limits::{
    ATTEMPT_PAUSE_MAX, ATTEMPT_PAUSE_MIN, SYSLOG_BATCH_BYTES, SYSLOG_LINGER, SYSLOG_SHARE_OF_BUDGET, UDP_BUFFER_BYTES,
};
use crate::receiver::Receiver;
use crate::translated::{TranslatedRequest, translate_within};
use basics::{MemoryBudget, Reservation, TenantId, TenantName, Timestamp};
use codecs::syslog::{Frame, MessageBatch, SenderZone, SenderZones};
use codecs::translation::RequestBuilder;
use model::IpRange;
use pipeline::{Protocol, RefusedRequest, Telemetry};
use service::auth::Auth;
use service::bind::bind_udp;
use service::config::ListenAddress;
use service::{Backoff, BindError, BindRequest, Caller, Listener, ProcessContext, Server, Shutdown, bind};
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::net::UdpSocket;
use tokio::time::Instant;

/// The reservation of a batch grows by this much at a time.
const MEMORY_STEP_BYTES: usize = 4 * 1024;

/// How messages arrive.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum SyslogTransport {
    Udp,
    Tcp,
    Tls,
}

/// The checked settings of a listener.
#[derive(Debug, Clone)]
pub struct SyslogSettings {
    /// The key that sets the address, for messages.
    pub key: String,
    /// Where to listen.
    pub address: ListenAddress,
    /// How messages arrive.
    pub transport: SyslogTransport,
    /// The tenant of senders without a certificate.
    pub tenant: TenantName,
    /// The senders that need no certificate. If it is empty, a listener on a loopback address admits this machine.
    pub allowed: Vec<IpRange>,
    /// The zone of times that name none.
    pub zone: SenderZone,
}

/// A bound listener.
pub struct SyslogListener {
    socket: Socket,
    address: SocketAddr,
    settings: SyslogSettings,
    auth: Arc<Auth>,
    server: Arc<Server>,
}

enum Socket {
    Udp(UdpSocket),
    Tcp(Listener),
}

/// What the connections of a listener share.
struct Context {
    /// The listener, as refused requests show it.
    name: String,
    settings: SyslogSettings,
    /// Only this machine can reach the listener, and no list restricts it further.
    admits_all: bool,
    auth: Arc<Auth>,
    receiver: Receiver,
    shutdown: Shutdown,
    zones: SenderZones,
    /// The listener's memory for batches, and for long messages that are unfinished. A connection that waits for the first may
    /// hold some of the second, but never the other way round.
    batch_memory: MemoryBudget,
    message_memory: MemoryBudget,
}

/// Messages that are admitted together.
struct Batch {
    messages: MessageBatch,
    memory: Reservation,
    /// When its first message arrived.
    received_at: Timestamp,
    due: Instant,
}

impl SyslogListener {
    /// Binds the port. Must be called inside a runtime.
    ///
    /// # Errors
    /// When the port cannot be bound.
    pub fn bind(settings: SyslogSettings, process: &ProcessContext) -> Result<SyslogListener, BindError> {
        let tls = if settings.transport == SyslogTransport::Tls { process.tls.clone() } else { None };
        // Other machines are admitted only by `allowed` or by a certificate.
        let request = BindRequest { key: &settings.key, address: &settings.address, has_credentials: true, tls };
        let (address, socket) = if settings.transport == SyslogTransport::Udp {
            let socket = bind_udp(&request, UDP_BUFFER_BYTES)?;
            (socket.local_addr().expect("a bound socket has an address"), Socket::Udp(socket))
        } else {
            let listener = bind(request)?;
            (listener.address(), Socket::Tcp(listener))
        };
        Ok(SyslogListener { socket, address, settings, auth: process.auth.clone(), server: process.server.clone() })
    }

    /// Receives messages until the shutdown, and then admits those that have arrived.
    pub async fn serve(self, receiver: Receiver, shutdown: Shutdown) {
        let name = self.to_string();
        let SyslogListener { socket, address, settings, auth, server } = self;
        let budget = receiver.budget().clone();
        let share_bytes = budget.limit_bytes() / SYSLOG_SHARE_OF_BUDGET;
        let context = Arc::new(Context {
            name,
            admits_all: settings.allowed.is_empty() && address.ip().to_canonical().is_loopback(),
            zones: SenderZones::new(settings.zone),
            settings,
            auth,
            receiver,
            shutdown,
            batch_memory: budget.share(share_bytes),
            message_memory: budget.share(share_bytes),
        });
        match socket {
            Socket::Udp(socket) => udp::serve(socket, &context).await,
            Socket::Tcp(listener) => tcp::serve(listener, &server.for_port(), &context).await,
        }
    }
}

/// As in `udp://127.0.0.1:5514`.
impl fmt::Display for SyslogListener {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scheme = match self.settings.transport {
            SyslogTransport::Udp => "udp",
            SyslogTransport::Tcp => "tcp",
            SyslogTransport::Tls => "tls",
        };
        write!(out, "{scheme}://{}", self.address)
    }
}

impl Context {
    /// The caller that the listener's senders act as.
    fn caller(&self, peer: SocketAddr) -> Caller {
        Caller { tenant: self.settings.tenant.clone(), name: "syslog".into(), ..Caller::local(peer) }
    }

    /// Tells whether a sender without a certificate is admitted, and lists one that is not.
    fn admits(&self, peer: IpAddr) -> bool {
        let peer = peer.to_canonical();
        // Behind a sidecar or a local proxy every sender has a loopback address, so that alone proves nothing.
        let is_allowed = self.admits_all || self.settings.allowed.iter().any(|range| range.contains(peer));
        if !is_allowed {
            self.note_refused(peer, "not_allowed", "this address is not in the listener's `allow`".to_owned());
        }
        is_allowed
    }

    fn note_refused(&self, peer: IpAddr, reason: &'static str, message: String) {
        let path = self.name.clone();
        let address = peer.to_canonical().to_string();
        let request = RefusedRequest { protocol: "syslog", path, address, agent: String::new(), reason, message };
        self.receiver.shared.note_refused(&self.settings.tenant, request);
    }

    /// Lists a sender whose first bytes are not those of a syslog message.
    fn note_other_protocol(&self, peer: IpAddr, start: &[u8]) {
        let first_line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
        let message = if first_line.windows(" HTTP/".len()).any(|word| word == b" HTTP/") {
            "the sender speaks HTTP, but this listener expects syslog"
        } else if start.starts_with(b"\x16\x03") {
            "the sender speaks TLS, but this listener expects plain syslog"
        } else {
            "the sender does not speak syslog; a message must begin with a priority such as <14>"
        };
        self.note_refused(peer, "other_protocol", message.to_owned());
    }

    /// Adds a message to a batch, which it begins if there is none. Returns false if the listener has no memory for it.
    fn try_add(&self, frame: Frame<'_>, peer: IpAddr, batch: &mut Option<Batch>) -> bool {
        if batch.is_none() {
            *batch = self.batch_memory.try_reserve(0).map(|memory| Batch {
                messages: MessageBatch::default(),
                memory,
                received_at: self.receiver.shared.ingest(Telemetry::Logs).now(),
                due: Instant::now() + SYSLOG_LINGER,
            });
        }
        let Some(Batch { messages, memory, .. }) = batch else { return false };
        // Steps save most messages a visit to the budget. The longest message must fit into the smallest share too.
        let needed_bytes = messages.memory_bytes_with(frame.bytes).next_multiple_of(MEMORY_STEP_BYTES) as u64;
        if !memory.try_grow_to(needed_bytes.min(self.batch_memory.limit_bytes())) {
            batch.take_if(|batch| batch.messages.message_count() == 0);
            return false;
        }
        messages.push_frame(frame, peer.to_canonical());
        true
    }

    /// Repeats an attempt after retryable errors, until the shutdown.
    async fn persist<T, F>(&self, mut attempt: impl FnMut() -> F) -> Result<T, ReceiveError>
    where
        F: Future<Output = Result<T, ReceiveError>>,
    {
        let mut backoff = Backoff::new(ATTEMPT_PAUSE_MIN, ATTEMPT_PAUSE_MAX);
        loop {
            match attempt().await {
                Err(error) if error.class().is_retryable() && !self.shutdown.is_requested() => {}
                outcome => return outcome,
            }
            let pause = backoff.next_pause();
            basics::ignore_error(tokio::time::timeout(pause, self.shutdown.requested()).await, "either ends the pause");
        }
    }

    /// The id of a caller's tenant; `None` if the caller may not send.
    async fn tenant(&self, caller: &Caller) -> Option<TenantId> {
        let found = self.persist(|| self.receiver.shared.sender(Telemetry::Logs, Some(caller.clone()))).await;
        found
            .inspect_err(|error| self.note_refused(caller.peer.ip(), error.reason(), error.message()))
            .ok()
            .map(|(_, tenant)| tenant)
    }

    /// Admits a batch, however long that takes. Its memory stays reserved, which limits what a listener has on its way.
    async fn admit(&self, batch: Batch, caller: &Caller, tenant: TenantId) {
        let count = batch.messages.message_count();
        if count == 0 {
            return;
        }
        let admitted = match self.persist(|| self.translate(&batch, tenant)).await {
            Ok(request) => {
                self.persist(|| self.receiver.shared.attempt(&request, caller, tenant, false)).await.map(drop)
            }
            Err(error) => Err(error),
        };
        if let Err(error) = admitted {
            self.count_dropped(tenant, count, &error.message());
        }
    }

    async fn translate(&self, batch: &Batch, tenant: TenantId) -> Result<TranslatedRequest, ReceiveError> {
        let limits = self.receiver.shared.allowance(tenant).body;
        let mut reservation = limits.reserve(0).await.map_err(|error| ReceiveError::Body(error.into()))?;
        let ingest = self.receiver.shared.ingest(Telemetry::Logs);
        let translated = translate_within(
            &limits,
            &mut reservation,
            batch.messages.translated_bytes(),
            || {
                RequestBuilder::from_stream(batch.received_at)
                    .accepting(ingest.accepted_times(tenant, batch.received_at))
            },
            |out| batch.messages.translate(&self.zones, out),
        );
        let ((), message) = translated.await.map_err(ReceiveError::Body)?;
        reservation.shrink_to(message.capacity() as u64);
        Ok(TranslatedRequest {
            signal: Telemetry::Logs,
            protocol: Protocol::Syslog,
            message: message.into(),
            reservation,
        })
    }

    fn count_dropped(&self, tenant: TenantId, dropped: usize, reason: &str) {
        let ledger = self.receiver.shared.ingest(Telemetry::Logs).ledger();
        ledger.drop_unadmitted(tenant, Telemetry::Logs, Protocol::Syslog, dropped as u64);
        tracing::warn!(listener = self.name, dropped, reason, "syslog messages dropped");
    }
}

impl Batch {
    fn is_full(&self) -> bool {
        self.messages.translated_bytes() >= SYSLOG_BATCH_BYTES
    }

    fn is_ready(&self) -> bool {
        self.is_full() || Instant::now() >= self.due
    }

    /// Releases the memory that was reserved for its growth.
    fn close(mut self) -> Batch {
        self.memory.shrink_to(self.messages.memory_bytes() as u64);
        self
    }
}
