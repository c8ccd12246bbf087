//! Syslog over UDP, TCP and TLS.
//!
//! Syslog has no credential and no acknowledgement. A listener therefore belongs to one tenant, and admits senders by their
//! addresses or their certificates.
//!
//! Always true:
//! - under overload a connection is not read, so its sender keeps the messages;
//! - a message that was read and cannot be admitted is counted as dropped.
//!
//! Start at [`SyslogListener::serve`].

mod tcp;
mod udp;

use crate::limits::{ATTEMPT_PAUSE_MAX, ATTEMPT_PAUSE_MIN, SYSLOG_BATCH_BYTES, SYSLOG_LINGER, UDP_BUFFER_BYTES};
use crate::receiver::{ReceiveError, Receiver};
use crate::translated::Translated;
use basics::{TenantId, TenantName};
use codecs::syslog::SenderZone;
use codecs::translation::RequestBuilder;
use model::IpRange;
use pipeline::{Protocol, RefusedRequest, Telemetry};
use service::auth::Auth;
use service::bind::bind_udp;
use service::config::ListenAddress;
use service::{BindError, BindRequest, Caller, Environment, Listener, Server, Shutdown, bind};
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tokio::net::UdpSocket;
use tokio::time::Instant;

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
    /// The senders besides this machine that need no certificate.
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
    auth: Arc<Auth>,
    receiver: Receiver,
    shutdown: Shutdown,
}

/// Messages that are admitted together.
struct Batch {
    records: RequestBuilder,
    due: Instant,
}

impl SyslogListener {
    /// Binds the port. Must be called inside a runtime.
    ///
    /// # Errors
    /// When the port cannot be bound.
    pub fn bind(settings: SyslogSettings, environment: &Environment) -> Result<SyslogListener, BindError> {
        let tls = environment.tls.clone().filter(|_| settings.transport == SyslogTransport::Tls);
        // Other machines are admitted only by `allowed` or by a certificate.
        let request = BindRequest { key: &settings.key, address: &settings.address, has_credentials: true, tls };
        let (address, socket) = if settings.transport == SyslogTransport::Udp {
            let socket = bind_udp(&request, UDP_BUFFER_BYTES)?;
            (socket.local_addr().expect("a bound socket has an address"), Socket::Udp(socket))
        } else {
            let listener = bind(request)?;
            (listener.address(), Socket::Tcp(listener))
        };
        Ok(SyslogListener {
            socket,
            address,
            settings,
            auth: environment.auth.clone(),
            server: environment.server.clone(),
        })
    }

    /// Receives messages until the shutdown, and then admits those that have arrived.
    pub async fn serve(self, receiver: Receiver, shutdown: Shutdown) {
        let name = self.to_string();
        let SyslogListener { socket, settings, auth, server, .. } = self;
        let context = Arc::new(Context { name, settings, auth, receiver, shutdown });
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
        let is_allowed = peer.is_loopback() || self.settings.allowed.iter().any(|range| range.contains(peer));
        if !is_allowed {
            self.note_refused(peer, "not_allowed", "this address may not send syslog messages".to_owned());
        }
        is_allowed
    }

    fn note_refused(&self, peer: IpAddr, reason: &'static str, message: String) {
        let (path, address) = (self.name.clone(), peer.to_canonical().to_string());
        let request = RefusedRequest { protocol: "syslog", path, address, agent: String::new(), reason, message };
        self.receiver.shared.note_refused(&self.settings.tenant, request);
    }

    /// Adds a message to a batch, which it begins if there is none.
    fn add(&self, message: &[u8], peer: &str, batch: &mut Option<Batch>) {
        let now = || self.receiver.shared.ingest(Telemetry::Logs).now();
        let new = || Batch { records: RequestBuilder::of_stream(now()), due: Instant::now() + SYSLOG_LINGER };
        codecs::syslog::write(message, peer, self.settings.zone, &mut batch.get_or_insert_with(new).records);
    }

    /// Repeats an attempt after retryable errors, until the shutdown.
    async fn persist<T, F>(&self, mut attempt: impl FnMut() -> F) -> Result<T, ReceiveError>
    where
        F: Future<Output = Result<T, ReceiveError>>,
    {
        let mut pause = ATTEMPT_PAUSE_MIN;
        loop {
            match attempt().await {
                Err(error) if error.class().is_retryable() && !self.shutdown.is_requested() => {}
                outcome => return outcome,
            }
            basics::ignore_error(tokio::time::timeout(pause, self.shutdown.requested()).await, "either ends the pause");
            pause = ATTEMPT_PAUSE_MAX.min(2 * pause);
        }
    }

    /// The id of a caller's tenant; `None` if the caller may not send.
    async fn tenant_of(&self, caller: &Caller) -> Option<TenantId> {
        let found = self.persist(|| self.receiver.shared.sender_of(Telemetry::Logs, Some(caller.clone()))).await;
        let refused = |error: &ReceiveError| self.note_refused(caller.peer.ip(), error.reason(), error.message());
        found.inspect_err(refused).ok().map(|(_, tenant)| tenant)
    }

    /// Admits a batch, however long that takes.
    async fn admit(&self, Batch { records, .. }: Batch, sender: (&Caller, TenantId)) {
        let (shared, count) = (&self.receiver.shared, records.record_count());
        let message = bytes::Bytes::from(records.finish());
        let attempt = || async {
            let reserved = shared.allowance(sender.1).body.reserve(message.len() as u64).await;
            let reservation = reserved.map_err(|error| ReceiveError::Body(error.into()))?;
            let request = Translated {
                signal: Telemetry::Logs,
                protocol: Protocol::Syslog,
                message: message.clone(),
                reservation,
            };
            shared.attempt(&request, sender, false).await
        };
        if let Err(error) = self.persist(attempt).await {
            self.count_dropped(sender.1, count, &error.message());
        }
    }

    fn count_dropped(&self, tenant: TenantId, dropped: usize, reason: &str) {
        let ledger = self.receiver.shared.ingest(Telemetry::Logs).ledger();
        ledger.drop_unadmitted((tenant, Telemetry::Logs), Protocol::Syslog, dropped as u64);
        tracing::warn!(listener = self.name, dropped, reason, "syslog messages dropped");
    }
}

impl Batch {
    fn is_ready(&self) -> bool {
        self.records.bytes() >= SYSLOG_BATCH_BYTES || Instant::now() >= self.due
    }
}
