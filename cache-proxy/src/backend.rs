//! The Redis or Valkey deployment behind the proxy, if one is configured: its nodes, their health, and how to connect to them.
//!
//! The proxy's own commands (topology, health checks, the HTTP API) use the `redis` crate: see `client`. Requests of Redis
//! clients are relayed as bytes, over streams that [`Backend::connect`] opens: `upstream` sends them, and puts the replies
//! into the `reply_queue` of each client. `near_cache` keeps copies of values in this process.

mod address;
mod breaker;
mod calls;
mod client;
mod error;
pub(crate) mod near_cache;
mod reads;
pub(crate) mod reply_queue;
mod retries;
pub(crate) mod rewrite;
mod sentinels;
pub(crate) mod split_reply;
mod topology;
pub(crate) mod upstream;

use crate::config::CacheProxyConfig;
use crate::config::backend_url::BackendUrl;
use crate::limits::BACKEND_CONNECT_TIMEOUT;
use crate::rules::NOTIFICATIONS;
use crate::stream::Stream;
use breaker::Breaker;
pub(crate) use calls::{Call, CallError, Replies};
use calls::{Pool, command_from_words};
use client::RedisClient;
use error::BackendError;
use near_cache::NearCache;
use parking_lot::Mutex;
use reads::Reads;
use resp::ReplyScanner;
use retries::RetryBudget;
use service::tls::{ClientTlsFiles, TlsError, client_config};
use std::fmt::{self, Display};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;
pub(crate) use topology::{Cluster, Redirect, Topology};
use wording::Wording;

pub(crate) const SEVERAL_SLOTS: &str = "CROSSSLOT the keys of this command are in several slots of the cluster; send one \
                                        command for each key, or give the keys a common {tag}";
pub(crate) const NO_SLOT: &str = "CLUSTERDOWN no cluster node serves the slot of this key";
pub(crate) const TOO_MANY_REDIRECTS: &str = "too many cluster redirections; try again later";

/// The state of a relayed connection that is restored when it reconnects.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct ConnectionSettings {
    /// The protocol version that `HELLO` requested.
    pub(crate) hello: Option<Vec<u8>>,
    pub(crate) database: Option<Vec<u8>>,
    pub(crate) name: Option<Vec<u8>>,
    /// The backend reports changes to keys that were read.
    pub(crate) is_tracking: bool,
}

/// One server.
#[derive(Default)]
pub(crate) struct Node {
    /// Set in a cluster. Otherwise the URL or the Sentinels give the address.
    pub(crate) address: Option<String>,
    pub(crate) breaker: Breaker,
    pool: Pool,
}

impl Node {
    /// Notes that the node may hang. No pooled connection is used until a probe has succeeded.
    pub(crate) fn note_timeout(&self) {
        self.breaker.mark_stale(Instant::now());
        self.pool.close_idle();
    }
}

/// A request that sets up a relayed connection.
struct SetupRequest {
    bytes: Vec<u8>,
    /// A client has requested it, so a refusal says nothing about the node's health.
    is_from_client: bool,
}

impl SetupRequest {
    fn internal(bytes: Vec<u8>) -> SetupRequest {
        SetupRequest { bytes, is_from_client: false }
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Node({:?})", self.address)
    }
}

/// The deployment and its health.
pub(crate) struct Backend {
    pub(crate) url: BackendUrl,
    /// Empty if the primary has a fixed address.
    sentinels: Vec<BackendUrl>,
    /// The address that the Sentinels last gave.
    primary: Mutex<Option<String>>,
    failovers: AtomicU64,
    failed_over: Notify,
    tls: Option<TlsConnector>,
    /// How long a reply may take.
    pub(crate) timeout: Duration,
    topology: watch::Sender<Arc<Topology>>,
    /// Notified when a redirect or a failure suggests that the topology, or the server behind the address, has changed.
    outdated: Notify,
    /// Values that are also kept in this process, if a namespace requires that.
    pub(crate) near: Option<Arc<NearCache>>,
    /// Replies that were passed on.
    pub(crate) responses: AtomicU64,
    /// Requests that failed with an error of the proxy.
    pub(crate) failed: AtomicU64,
    retries: RetryBudget,
    pub(crate) reads: Reads,
}

impl fmt::Debug for Backend {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Backend({})", self.url.address)
    }
}

impl Backend {
    /// # Errors
    /// The authorities for TLS cannot be read.
    pub(crate) fn new(
        url: BackendUrl,
        config: &CacheProxyConfig,
        near: Option<Arc<NearCache>>,
    ) -> Result<Backend, TlsError> {
        let files = ClientTlsFiles { ca: config.backend.ca_file.clone(), identity: None };
        // Invalid entries were already refused when the configuration was checked.
        let sentinels: Vec<BackendUrl> =
            config.backend.sentinels.iter().filter_map(|text| url.sentinel(text).ok()).collect();
        let uses_tls = sentinels.iter().chain([&url]).any(|url| url.is_encrypted);
        let tls = uses_tls.then(|| client_config(&files)).transpose()?;
        let timeout = config.backend.timeout.0;
        let topology = if sentinels.is_empty() { Topology::Unknown } else { Topology::One(Arc::default()) };
        Ok(Backend {
            url,
            tls: tls.map(|tls| TlsConnector::from(Arc::new(tls))),
            sentinels,
            primary: Mutex::default(),
            failovers: AtomicU64::new(0),
            failed_over: Notify::new(),
            timeout,
            topology: watch::Sender::new(Arc::new(topology)),
            outdated: Notify::new(),
            near,
            responses: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            retries: RetryBudget::default(),
            reads: Reads::new(&config.namespaces),
        })
    }

    /// Tells whether each node replied when it was last tried.
    pub(crate) fn is_up(&self) -> bool {
        let topology = self.topology.borrow();
        !topology.nodes().is_empty() && topology.nodes().iter().all(|node| node.breaker.is_closed())
    }

    /// Tells whether Sentinels may replace the primary.
    pub(crate) fn may_fail_over(&self) -> bool {
        !self.sentinels.is_empty()
    }

    /// Counts the changes of the primary. A connection that was opened at a lower count must not be used any more: a read
    /// from the old primary would miss what was written to the new one.
    pub(crate) fn failovers(&self) -> u64 {
        self.failovers.load(Ordering::Relaxed)
    }

    /// Notes that the primary has been replaced. The old one may hang, and then closes no connection and invalidates no value.
    pub(crate) fn note_failover(&self) {
        self.failovers.fetch_add(1, Ordering::Relaxed);
        if let Some(near) = &self.near {
            near.note_lost(Instant::now());
        }
        self.failed_over.notify_waiters();
    }

    /// Returns once [`Backend::failovers`] differs from `known`.
    pub(crate) async fn wait_for_failover(self: Arc<Self>, known: u64) {
        // Created before the check, so that no notification is missed.
        let notified = self.failed_over.notified();
        if self.failovers() == known {
            notified.await;
        }
    }

    /// Takes one retry from the retry budget, if any is left.
    pub(crate) fn take_retry(&self) -> bool {
        self.retries.take(self.responses.load(Ordering::Relaxed), Instant::now())
    }

    /// Opens a stream for relaying, logged in and with these settings. Also returns the current [`Backend::failovers`].
    pub(crate) async fn connect(
        &self,
        node: &Node,
        settings: &ConnectionSettings,
    ) -> Result<(Stream, u64), BackendError> {
        let opening = async {
            let (mut stream, failovers) = self.reach(node.address.as_deref()).await?;
            let last_reply = handshake(&mut stream, &self.handshake_requests(settings)).await?;
            if self.may_fail_over() {
                verify_primary(&mut stream, last_reply).await?;
            }
            Ok((stream, failovers))
        };
        self.through_breaker(node, opening).await
    }

    /// Sends a command to all nodes over new connections, so it does not queue behind the script or pause that it is to end.
    /// Returns the reply of a node that reports a running function, else any that is no error, else the last error.
    pub(crate) async fn call_urgently(&self, words: &[&[u8]], hello: Option<&[u8]>) -> Vec<u8> {
        let topology = self.topology.borrow().clone();
        // A busy server refuses SELECT.
        let hello = hello.map(|version| encode([b"HELLO".as_slice(), version]));
        let own = hello.into_iter().chain([encode(words.iter().copied())]).map(SetupRequest::internal);
        let requests: Vec<SetupRequest> = login_request(&self.url).into_iter().chain(own).collect();
        let mut best = format!("-UNAVAILABLE {}\r\n", not_carried_out("its address is not known")).into_bytes();
        for node in topology.nodes() {
            let call = async { handshake(&mut self.reach(node.address.as_deref()).await?.0, &requests).await };
            let reply = within(self.timeout, call).await.unwrap_or_else(|error| {
                format!("-UNAVAILABLE the cache backend is unavailable: {error}\r\n").into_bytes()
            });
            if best.starts_with(b"-") || reply.windows(15).any(|part| part == b"\r\nduration_ms\r\n") {
                best = reply;
            }
        }
        best
    }

    /// Turns kinds of keyspace notifications on at all nodes, and leaves those on that other clients need. Returns the reply.
    pub(crate) async fn add_notifications(&self, letters: &[u8]) -> Vec<u8> {
        let reply = self.call_urgently(&[b"CONFIG", b"GET", NOTIFICATIONS], None).await;
        let known = redis::parse_redis_value(&reply).ok().and_then(|value| redis::from_redis_value(value).ok());
        let Some((_, known)): Option<(String, String)> = known else { return reply };
        self.call_urgently(&[b"CONFIG", b"SET", NOTIFICATIONS, &[known.as_bytes(), letters].concat()], None).await
    }

    /// Connects unless the node's circuit breaker is open, and reports the result to the breaker.
    async fn through_breaker<T>(
        &self,
        node: &Node,
        connecting: impl Future<Output = Result<T, BackendError>>,
    ) -> Result<T, BackendError> {
        if !node.breaker.admits(Instant::now()) {
            return Err(BackendError::Paused);
        }
        let result = within(BACKEND_CONNECT_TIMEOUT, connecting).await;
        match &result {
            Ok(_) | Err(BackendError::Busy | BackendError::Setting(_)) => self.note_reachable(node),
            Err(error) => {
                node.breaker.note_failure(Instant::now());
                if matches!(error, BackendError::Unreachable(error) if error.kind() == io::ErrorKind::TimedOut) {
                    node.note_timeout();
                }
                self.mark_topology_stale();
                let address = node.address.as_deref().unwrap_or(&self.url.address);
                tracing::warn!(backend = address, error = %error, "the cache backend is unavailable");
            }
        }
        result
    }

    /// Closes the node's circuit breaker, and logs the end of an outage.
    fn note_reachable(&self, node: &Node) {
        let ends_outage = node.breaker.note_success();
        if ends_outage {
            let address = node.address.as_deref().unwrap_or(&self.url.address);
            tracing::info!(backend = address, "the cache backend is reachable again");
        }
    }

    /// Opens a client and checks the node's health. A hung server still accepts connections, so only a reply counts; and
    /// Sentinels may still name a primary that has become a replica.
    async fn healthy_client(&self, node: &Node) -> Result<(RedisClient, u64), BackendError> {
        let (mut stream, failovers) = self.reach(node.address.as_deref()).await?;
        let last_reply = handshake(&mut stream, &self.handshake_requests(&ConnectionSettings::default())).await?;
        if last_reply.starts_with(b"-BUSY") {
            return Err(BackendError::Busy);
        }
        if self.may_fail_over() {
            verify_primary(&mut stream, last_reply).await?;
        }
        Ok((RedisClient::open(stream).await?, failovers))
    }

    /// Opens a client that is logged in, without a check of the node's health.
    async fn client(&self, address: Option<&str>) -> Result<RedisClient, BackendError> {
        let (mut stream, _) = self.reach(address).await?;
        if let Some(login) = login_request(&self.url) {
            let reply = handshake(&mut stream, &[login]).await?;
            if reply.starts_with(b"-") {
                return Err(BackendError::Login(error_words(&reply)));
            }
        }
        RedisClient::open(stream).await
    }

    /// Opens a stream to a node, or to the primary. Also returns the current [`Backend::failovers`].
    async fn reach(&self, address: Option<&str>) -> Result<(Stream, u64), BackendError> {
        let (address, failovers) = match address {
            None if self.may_fail_over() => self.find_primary().await?,
            address => (address.unwrap_or(&self.url.address).to_owned(), self.failovers()),
        };
        let tls = if self.url.is_encrypted { self.tls.as_ref() } else { None };
        Ok((Stream::connect(&address, tls).await?, failovers))
    }

    /// Queries the Sentinels for the primary, and notes a change. Also returns the current [`Backend::failovers`].
    async fn find_primary(&self) -> Result<(String, u64), BackendError> {
        let address = sentinels::primary(&self.sentinels, self.tls.as_ref(), &self.url.host).await?;
        let mut primary = self.primary.lock();
        if primary.replace(address.clone()).is_some_and(|old| old != address) {
            self.note_failover();
        }
        Ok((address, self.failovers()))
    }

    /// Lists the requests that set up a relayed connection. The last one is the health check.
    fn handshake_requests(&self, settings: &ConnectionSettings) -> Vec<SetupRequest> {
        let default_database = (self.url.database != 0).then(|| self.url.database.to_string().into_bytes());
        let internal = SetupRequest::internal;
        let chosen = |bytes| SetupRequest { bytes, is_from_client: true };
        let select = |database: &[u8]| encode([b"SELECT".as_slice(), database]);
        let default_database = default_database.as_deref().map(select).map(internal);
        let requests = [
            login_request(&self.url),
            settings.hello.as_deref().map(|version| chosen(encode([b"HELLO".as_slice(), version]))),
            settings.database.as_deref().map(select).map(chosen).or(default_database),
            settings.name.as_deref().map(|name| chosen(encode([b"CLIENT".as_slice(), b"SETNAME", name]))),
            settings.is_tracking.then(|| internal(encode([b"CLIENT".as_slice(), b"TRACKING", b"ON"]))),
            Some(internal(if self.may_fail_over() {
                encode([b"ROLE".as_slice()])
            } else {
                encode([b"ECHO".as_slice(), b""])
            })),
        ];
        requests.into_iter().flatten().collect()
    }
}

/// `redis://secret@host` has the password in the place of the user.
fn login_request(url: &BackendUrl) -> Option<SetupRequest> {
    let words = [b"AUTH".as_slice(), url.user.as_bytes(), url.password.as_ref()?.expose().as_bytes()];
    Some(SetupRequest::internal(encode(words.into_iter().filter(|word| !word.is_empty()).collect::<Vec<_>>())))
}

/// Fails unless the reply to `ROLE` is that of a primary. A user who may not send it learns the role from `HELLO`.
async fn verify_primary(stream: &mut Stream, mut reply: Vec<u8>) -> Result<(), BackendError> {
    if reply.starts_with(b"-") && !reply.starts_with(b"-BUSY") {
        reply = handshake(stream, &[SetupRequest::internal(encode([b"HELLO".as_slice()]))]).await?;
    }
    match reply.as_slice() {
        reply if reply.starts_with(b"-BUSY") => Err(BackendError::Busy),
        [b'-', ..] => Err(BackendError::UnknownRole(error_words(&reply))),
        reply if is_primary_role(reply) => Ok(()),
        _ => Err(BackendError::Replica),
    }
}

/// The text of an error reply. The error for an unknown command goes on with its arguments, which may be a password.
fn error_words(reply: &[u8]) -> String {
    let text = String::from_utf8_lossy(reply.trim_ascii_end());
    text.trim_start_matches('-').split(", with args").next().unwrap_or_default().to_owned()
}

/// Explains a request that was never sent.
pub(crate) fn not_carried_out(reason: impl Display) -> Wording {
    wording::bridge::backend_unavailable(reason)
}

/// Explains a request that was sent and got no reply.
pub(crate) fn outcome_unknown(event: &str) -> String {
    format!("the cache backend {event}; the command may or may not have been executed")
}

/// Tells whether a raw reply to `ROLE` or `HELLO` is that of a primary.
pub(crate) fn is_primary_role(reply: &[u8]) -> bool {
    reply.windows(8).any(|part| part == b"\r\nmaster")
}

/// Encodes a request for the wire.
pub(crate) fn encode<'w>(words: impl IntoIterator<Item = &'w [u8], IntoIter: ExactSizeIterator + Clone>) -> Vec<u8> {
    let words = words.into_iter();
    let mut out = Vec::with_capacity(words.clone().map(|word| word.len() + 16).sum::<usize>() + 16);
    out.extend_from_slice(format!("*{}\r\n", words.len()).as_bytes());
    for word in words {
        out.extend_from_slice(format!("${}\r\n", word.len()).as_bytes());
        out.extend_from_slice(word);
        out.extend_from_slice(b"\r\n");
    }
    out
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T, BackendError>>) -> Result<T, BackendError> {
    timeout(limit, work).await.unwrap_or_else(|_| Err(BackendError::Unreachable(io::ErrorKind::TimedOut.into())))
}

/// Sends requests in one write, and returns the reply to the last. All others must succeed.
///
/// The `redis` crate cannot do this: it does not give a stream back.
async fn handshake(stream: &mut Stream, requests: &[SetupRequest]) -> Result<Vec<u8>, BackendError> {
    let bytes: Vec<u8> = requests.iter().flat_map(|request| &request.bytes).copied().collect();
    stream.write_all(&bytes).await?;
    stream.flush().await?;
    let mut scanner = ReplyScanner::default();
    let mut input = Vec::new();
    let mut scanned_bytes = 0;
    let mut reply_begin = 0;
    let mut left = requests.len();
    loop {
        if scanned_bytes == input.len() && stream.read_buf(&mut input).await? == 0 {
            return Err(BackendError::Unreachable(io::ErrorKind::UnexpectedEof.into()));
        }
        let scanned = scanner.scan(&input[scanned_bytes..]).map_err(|_| BackendError::Protocol)?;
        scanned_bytes += scanned.length;
        if !scanned.is_complete {
            continue;
        }
        let is_from_client = requests[requests.len() - left].is_from_client;
        left -= 1;
        match &input[std::mem::replace(&mut reply_begin, scanned_bytes)..scanned_bytes] {
            reply if left == 0 => return Ok(reply.to_vec()),
            reply if reply.starts_with(b"-BUSY") => return Err(BackendError::Busy),
            [b'-', error @ ..] if is_from_client => {
                return Err(BackendError::Setting(String::from_utf8_lossy(error.trim_ascii_end()).into_owned()));
            }
            reply @ [b'-', ..] => return Err(BackendError::Login(error_words(reply))),
            _ => {}
        }
    }
}
