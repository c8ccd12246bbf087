//! The Redis or Valkey server behind this address, when one is configured: where it is, how to log in, how it is doing.

mod gate;
mod layout;
mod reads;
mod retries;
mod sentinels;

use crate::config::CacheProxyConfig;
use crate::limits::{BACKEND_CONNECT_TIMEOUT, CONTROL_REPLY_BYTES_MAX};
use crate::wire::Wire;
use gate::Gate;
pub(crate) use layout::{Cluster, Layout};
use reads::Reads;
use resp::{Answer, OwnedRequest, ReplyScanner};
use retries::Retries;
use service::Secret;
use service::tls::{ClientTlsFiles, TlsError, client_config};
use std::fmt;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout};
use tokio_rustls::TlsConnector;

/// A server as `redis://[user[:password]@]host[:port][/database]` names it.
#[derive(Debug, Clone)]
pub(crate) struct BackendUrl {
    /// Host and port.
    pub(crate) address: String,
    /// The host alone: before Sentinels it is the name that they know.
    host: String,
    user: String,
    password: Option<Secret<String>>,
    /// Where clients begin.
    pub(crate) database: usize,
    /// It is reached by TLS.
    pub(crate) is_encrypted: bool,
}

impl BackendUrl {
    /// Reads a URL; an error says what is wrong with it, without repeating a password.
    pub(crate) fn parse(text: &str) -> Result<BackendUrl, &'static str> {
        let is_encrypted = text.starts_with("rediss://");
        let rest = text.strip_prefix("redis://").or_else(|| text.strip_prefix("rediss://"));
        let rest = rest.ok_or("a backend begins with redis://, or with rediss:// for TLS")?;
        let (login, place) = rest.rsplit_once('@').map_or((None, rest), |(login, place)| (Some(login), place));
        let (address, database) = place.split_once('/').unwrap_or((place, ""));
        let database = if database.is_empty() { Ok(0) } else { database.parse() };
        let database = database.map_err(|_| "behind the / of a backend stands the number of a database")?;
        if address.is_empty() || address.starts_with(':') {
            return Err("a backend has a host: redis://HOST:PORT");
        }
        let has_port = address.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        let host = address.rsplit_once(':').filter(|_| has_port).map_or(address, |(host, _)| host).to_owned();
        let address = if has_port { address.to_owned() } else { format!("{address}:6379") };
        let (user, password) = match login.map(|login| login.split_once(':').unwrap_or((login, ""))) {
            None => (String::new(), None),
            Some((user, password)) => (user.to_owned(), Some(Secret::new(password.to_owned()))),
        };
        Ok(BackendUrl { address, host, user, password, database, is_encrypted })
    }
}

/// What a connection was set to, and is to be again when it is made anew.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Settled {
    /// The version that `HELLO` asked for.
    pub(crate) hello: Option<Vec<u8>>,
    pub(crate) database: Option<Vec<u8>>,
    pub(crate) name: Option<Vec<u8>>,
    /// The backend tells of changes to what was read.
    pub(crate) is_tracking: bool,
}

/// Why a backend cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BackendError {
    #[error("it does not answer ({0})")]
    Away(#[from] io::Error),
    #[error("it refuses the login or the database of cache.backend.url")]
    Login,
    #[error("no Sentinel of cache.backend.sentinels knows its primary")]
    NoPrimary,
    #[error("it is no primary, as far as it knows")]
    Replica,
    #[error("it did not answer a moment ago, and is tried again soon")]
    Paused,
}

/// One server.
#[derive(Debug, Default)]
pub(crate) struct Node {
    /// Of a cluster; without one it is where the URL says, or the Sentinels.
    pub(crate) address: Option<String>,
    pub(crate) gate: Gate,
}

/// The server and how it is doing.
pub(crate) struct Backend {
    pub(crate) url: BackendUrl,
    /// Who knows where the primary is; nobody when it stays where it is.
    sentinels: Vec<String>,
    /// How to reach it by TLS, when its URL wants that.
    tls: Option<TlsConnector>,
    /// How long a reply may take.
    pub(crate) timeout: Duration,
    layout: watch::Sender<Arc<Layout>>,
    /// Somebody has seen that a cluster is not laid out as was thought.
    outdated: Notify,
    /// Replies that were passed on.
    pub(crate) answered: AtomicU64,
    /// Requests that were answered with an error of ours.
    pub(crate) failed: AtomicU64,
    pub(crate) retries: Retries,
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
    pub(crate) fn new(url: BackendUrl, config: &CacheProxyConfig) -> Result<Backend, TlsError> {
        let files = ClientTlsFiles { ca: config.backend.ca_file.clone(), identity: None };
        let tls = url.is_encrypted.then(|| client_config(&files)).transpose()?;
        let (sentinels, timeout) = (config.backend.sentinels.clone(), config.backend.timeout.0);
        let layout = if sentinels.is_empty() { Layout::Unknown } else { Layout::One(Arc::default()) };
        Ok(Backend {
            url,
            tls: tls.map(|tls| TlsConnector::from(Arc::new(tls))),
            sentinels,
            timeout,
            layout: watch::Sender::new(Arc::new(layout)),
            outdated: Notify::new(),
            answered: AtomicU64::new(0),
            failed: AtomicU64::new(0),
            retries: Retries::default(),
            reads: Reads::new(&config.namespaces),
        })
    }

    /// Which servers there are, and news of that.
    pub(crate) fn layout(&self) -> watch::Receiver<Arc<Layout>> {
        self.layout.subscribe()
    }

    /// Tells whether each server answered when it was last tried.
    pub(crate) fn is_up(&self) -> bool {
        match &**self.layout.borrow() {
            Layout::Unknown | Layout::Away(_) => false,
            Layout::One(node) => node.gate.is_open(),
            Layout::Cluster(cluster) => cluster.nodes().iter().all(|node| node.gate.is_open()),
        }
    }

    /// Whether a server that refuses writes is to be left for another one.
    pub(crate) fn may_fail_over(&self) -> bool {
        !self.sentinels.is_empty()
    }

    /// Connects, logs in and settles the connection. After a failure everybody hears at once, for a moment, that it is away.
    pub(crate) async fn connect(&self, node: &Node, settled: &Settled) -> Result<Wire, BackendError> {
        if !node.gate.admits(Instant::now()) {
            return Err(BackendError::Paused);
        }
        let attempt = timeout(BACKEND_CONNECT_TIMEOUT, self.open(node.address.as_deref(), settled));
        let outcome = attempt.await.unwrap_or_else(|_| Err(BackendError::Away(io::ErrorKind::TimedOut.into())));
        match &outcome {
            Ok(_) => node.gate.open(),
            Err(error) => {
                node.gate.shut(Instant::now());
                self.doubt_layout();
                let address = node.address.as_deref().unwrap_or(&self.url.address);
                tracing::warn!(backend = address, error = %error, "the backend of the cache cannot be used");
            }
        }
        outcome
    }

    async fn open(&self, address: Option<&str>, settled: &Settled) -> Result<Wire, BackendError> {
        let mut stream = self.reach(address).await?;
        let mut requests: Vec<Vec<&[u8]>> = self.login().into_iter().collect();
        if let Some(version) = &settled.hello {
            requests.push(vec![b"HELLO", version]);
        }
        let database = self.url.database.to_string();
        match &settled.database {
            Some(database) => requests.push(vec![b"SELECT", database]),
            None if self.url.database != 0 => requests.push(vec![b"SELECT", database.as_bytes()]),
            None => {}
        }
        if let Some(name) = &settled.name {
            requests.push(vec![b"CLIENT", b"SETNAME", name]);
        }
        if settled.is_tracking {
            requests.push(vec![b"CLIENT", b"TRACKING", b"ON"]);
        }
        // Sentinels may not have noticed yet that it has become a replica. And a server that hangs takes connections still:
        // it is there when it has said something.
        requests.push(if self.sentinels.is_empty() { vec![b"ECHO", b""] } else { vec![b"ROLE"] });
        // Whoever may not say ECHO has logged in all the same.
        let last = say(&mut stream, &requests).await?;
        let is_primary = last.windows(8).any(|part| part == b"\r\nmaster");
        if self.sentinels.is_empty() || is_primary { Ok(stream) } else { Err(BackendError::Replica) }
    }

    /// A connection that nobody has logged in on.
    async fn reach(&self, address: Option<&str>) -> Result<Wire, BackendError> {
        let address = match address {
            Some(address) => address.to_owned(),
            None if self.sentinels.is_empty() => self.url.address.clone(),
            None => sentinels::primary(&self.sentinels, &self.url.host).await.ok_or(BackendError::NoPrimary)?,
        };
        Ok(Wire::connect(&address, self.tls.as_ref()).await?)
    }

    fn login(&self) -> Option<Vec<&[u8]>> {
        let password = self.url.password.as_ref()?;
        let words = [b"AUTH".as_slice(), self.url.user.as_bytes(), password.expose().as_bytes()];
        Some(words.into_iter().filter(|word| !word.is_empty()).collect())
    }

    /// Asks all servers over connections of their own, whatever the others wait for: a script that runs, or the end of a pause.
    /// Returns the reply of the first that did it, or else of the last.
    pub(crate) async fn ask_urgently(&self, words: &[&[u8]]) -> Vec<u8> {
        let layout = self.layout.borrow().clone();
        let mut told = b"-UNAVAILABLE the backend of the cache cannot be used: nobody knows where it is\r\n".to_vec();
        for node in layout.nodes() {
            let asked = timeout(self.timeout, async {
                let mut stream = self.reach(node.address.as_deref()).await?;
                let requests: Vec<Vec<&[u8]>> = self.login().into_iter().chain([words.to_vec()]).collect();
                say(&mut stream, &requests).await
            });
            let failed = |error: BackendError| {
                format!("-UNAVAILABLE the backend of the cache cannot be used: {error}\r\n").into_bytes()
            };
            let reply = asked.await.unwrap_or_else(|_| Err(BackendError::Away(io::ErrorKind::TimedOut.into())));
            let reply = reply.unwrap_or_else(failed);
            if told.starts_with(b"-") {
                told = reply;
            }
        }
        told
    }
}

/// Sends requests that belong together, and returns the reply to the last. The others must not be refused.
async fn say(stream: &mut Wire, requests: &[Vec<&[u8]>]) -> Result<Vec<u8>, BackendError> {
    let bytes: Vec<u8> = requests.iter().flat_map(|words| written(words)).collect();
    stream.write_all(&bytes).await?;
    stream.flush().await?;
    let (mut scanner, mut answered, mut input, mut last) = (ReplyScanner::default(), 0, Vec::new(), Vec::new());
    while answered < requests.len() {
        input.clear();
        if stream.read_buf(&mut input).await? == 0 {
            return Err(BackendError::Away(io::ErrorKind::UnexpectedEof.into()));
        }
        let mut rest = input.as_slice();
        while !rest.is_empty() {
            let scanned = scanner.scan(rest).map_err(|_| BackendError::Login)?;
            let (piece, behind) = rest.split_at(scanned.length);
            rest = behind;
            let is_last = answered + 1 == requests.len();
            if is_last {
                last.extend_from_slice(piece);
            } else if scanned.is_complete && scanned.mark == b'-' {
                return Err(BackendError::Login);
            }
            answered += usize::from(scanned.is_complete);
        }
    }
    Ok(last)
}

/// Sends a request and reads its reply, which must be one of RESP2.
pub(crate) async fn ask<S: AsyncRead + AsyncWrite + Unpin>(stream: &mut S, words: &[&[u8]]) -> io::Result<Answer> {
    stream.write_all(&written(words)).await?;
    stream.flush().await?;
    let (mut scanner, mut reply, mut seen) = (ReplyScanner::default(), Vec::new(), 0);
    loop {
        if stream.read_buf(&mut reply).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let scanned = scanner.scan(reply.get(seen..).unwrap_or_default()).map_err(io::Error::other)?;
        seen += scanned.length;
        if scanned.is_complete {
            return Answer::read(&reply).ok_or_else(|| io::ErrorKind::InvalidData.into());
        }
        if reply.len() > CONTROL_REPLY_BYTES_MAX {
            return Err(io::ErrorKind::InvalidData.into());
        }
    }
}

/// A request as it goes over the wire.
pub(crate) fn written(words: &[&[u8]]) -> Vec<u8> {
    let request = OwnedRequest::of(words.iter().copied());
    let request = request.borrow();
    let mut out = format!("*{}\r\n", request.len()).into_bytes();
    for word in request.from(0) {
        out.extend_from_slice(format!("${}\r\n", word.len()).as_bytes());
        out.extend_from_slice(word);
        out.extend_from_slice(b"\r\n");
    }
    out
}

#[cfg(test)]
mod tests;
