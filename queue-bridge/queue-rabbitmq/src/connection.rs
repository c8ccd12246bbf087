//! Connects to one of a broker's nodes, and waits for its responses with deadlines.

use crate::error::RabbitError;
use lapin::tcp::OwnedTLSConfig;
use lapin::uri::AMQPUri;
use lapin::{Connection, ConnectionProperties, DefaultConnectionBuilder};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::Poll;
use std::time::Duration;

/// Longest wait for one response from the broker.
pub(crate) const BROKER_DEADLINE: Duration = Duration::from_secs(30);
/// How long a node may take to accept a connection. A starting broker may accept it and stay silent.
const CONNECT_DEADLINE: Duration = Duration::from_secs(4);
/// How often the connection is checked while waiting for a response.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long a connection may take to close gracefully.
pub(crate) const CLOSE_DEADLINE: Duration = Duration::from_millis(500);
/// Unless the URL says otherwise. Both sides give a silent connection up after two of these; the broker's default is 60.
const HEARTBEAT_SECONDS: u16 = 10;

/// The nodes of a broker, and how to sign in there.
#[derive(Debug, Clone)]
pub struct Endpoints {
    nodes: Vec<AMQPUri>,
    authorities: Option<String>,
    /// The node that is tried first: the last one that accepted a connection.
    preferred: Arc<AtomicUsize>,
}

/// What is wrong with a broker's URL. No message quotes the URL, which may hold a password.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    /// It lacks `://`.
    #[error("the URL has no scheme")]
    NoScheme,
    /// The credentials contain `/` or `?`.
    #[error("the user or the password has a character that must be percent-encoded")]
    UnencodedCredentials,
    /// The AMQP client refuses it.
    #[error("the scheme, host, port or query of the URL is not valid")]
    Malformed,
    /// One of its hosts is empty.
    #[error("the URL has no host")]
    NoHost,
}

impl Endpoints {
    /// Reads `amqp[s]://[USER:PASSWORD@]HOST[:PORT][,HOST[:PORT]…][/VHOST]`. `authorities` are certificates in PEM that are
    /// trusted besides those of the system.
    ///
    /// # Errors
    /// What is wrong with the URL, without its password.
    pub fn parse(url: &str, authorities: Option<String>) -> Result<Endpoints, UrlError> {
        let (scheme, rest) = url.split_once("://").ok_or(UrlError::NoScheme)?;
        let (authority, path) = rest.split_at(rest.find(['/', '?']).unwrap_or(rest.len()));
        let (user, hosts) = authority.split_at(authority.rfind('@').map_or(0, |at| at + 1));
        if path.contains('@') {
            return Err(UrlError::UnencodedCredentials);
        }
        // A lone slash means the virtual host with an empty name, which hardly any broker has.
        let path = path.strip_prefix('/').filter(|rest| rest.is_empty() || rest.starts_with('?')).unwrap_or(path);
        let nodes = hosts
            .split(',')
            .map(|host| {
                // The parser's errors quote the URL or pieces of it.
                let parsed = format!("{scheme}://{user}{host}{path}").parse();
                let mut node: AMQPUri = parsed.map_err(|_| UrlError::Malformed)?;
                node.query.heartbeat.get_or_insert(HEARTBEAT_SECONDS);
                if host.is_empty() { Err(UrlError::NoHost) } else { Ok(node) }
            })
            .collect::<Result<Vec<_>, UrlError>>()?;
        let preferred = Arc::new(AtomicUsize::new(fastrand::usize(..nodes.len())));
        Ok(Endpoints { nodes, authorities, preferred })
    }

    /// The host and port of each node.
    pub fn addresses(&self) -> Vec<(String, u16)> {
        self.nodes.iter().map(|node| (node.authority.host.clone(), node.authority.port)).collect()
    }

    /// The user that signs in.
    pub fn user(&self) -> &str {
        &self.current().0.authority.userinfo.username
    }

    /// The node that accepted the last connection, and the authorities to trust.
    pub(crate) fn current(&self) -> (&AMQPUri, Option<&str>) {
        (&self.nodes[self.preferred.load(Ordering::Relaxed)], self.authorities.as_deref())
    }

    /// Opens a connection to the first node that accepts one. The caller closes it.
    pub(crate) async fn connect(&self, name: &str) -> Result<Connection, RabbitError> {
        let first = self.preferred.load(Ordering::Relaxed);
        let mut failure = RabbitError::Lost;
        for index in (first..self.nodes.len()).chain(0..first) {
            let builder = DefaultConnectionBuilder::new()?
                .with_uri(self.nodes[index].clone())
                .with_properties(
                    ConnectionProperties::default().with_connection_name(format!("outrigger {name}").into()),
                )
                .with_tls_config(OwnedTLSConfig { identity: None, cert_chain: self.authorities.clone() });
            match tokio::time::timeout(CONNECT_DEADLINE, builder.connect()).await {
                Ok(Ok(connection)) => {
                    self.preferred.store(index, Ordering::Relaxed);
                    return Ok(connection);
                }
                Ok(Err(error)) => failure = error.into(),
                Err(_) => failure = RabbitError::Late { what: "accept a connection" },
            }
        }
        Err(failure)
    }
}

/// Closes a connection, without waiting long.
pub(crate) async fn close(connection: &Connection) {
    let closed = tokio::time::timeout(CLOSE_DEADLINE, connection.close(200, "OK".into())).await;
    basics::ignore_error(closed, "the broker notices by its heartbeat");
}

/// Polls calls on one channel once each, which queues their frames in order, and returns them to be awaited. Waiting for each
/// write before queueing the next would cost a thread switch per call.
pub(crate) async fn queued<F: Future>(calls: impl Iterator<Item = F>) -> Vec<impl Future<Output = F::Output>> {
    let mut calls: Vec<_> = calls.map(Box::pin).collect();
    let polled: Vec<_> =
        std::future::poll_fn(|cx| Poll::Ready(calls.iter_mut().map(|call| call.as_mut().poll(cx)).collect())).await;
    calls
        .into_iter()
        .zip(polled)
        .map(|(call, polled)| async move {
            match polled {
                Poll::Ready(output) => output,
                Poll::Pending => call.await,
            }
        })
        .collect()
}

/// Waits for the broker, with a deadline.
pub(crate) async fn within<T>(
    what: &'static str,
    work: impl Future<Output = lapin::Result<T>>,
) -> Result<T, RabbitError> {
    match tokio::time::timeout(BROKER_DEADLINE, work).await {
        Ok(outcome) => Ok(outcome?),
        Err(_) => Err(RabbitError::Late { what }),
    }
}

/// Waits until a connection is lost. The library does not wake everything that waits on it.
pub(crate) async fn lost(connection: &Connection) -> RabbitError {
    while connection.status().connected() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    RabbitError::Lost
}

#[cfg(test)]
mod tests;
