//! Passing on everything both ways, for a client that listens to channels: what comes is no longer an answer.
//!
//! For a service with rules each request is looked at, and for one with a prefix each message too.

use super::{Relay, slot_of_request};
use crate::backend::{Cluster, Layout, Node, encode};
use crate::limits::{READ_BYTES, REFUSALS_WAITING, UNCHARGED_BYTES};
use crate::prefix::{KeysIn, Prefix};
use crate::wire::Wire;
use basics::MemoryBudget;
use resp::{Command, Parsed, Parser, ReplyScanner};
use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy, copy_bidirectional, split};
use tokio::sync::mpsc::{Receiver, channel};
use tokio::time::Instant;

const ONLY_LISTENING: &[u8] =
    b"-ERR a client that listens to channels may say (P|S)SUBSCRIBE, (P|S)UNSUBSCRIBE, PING and QUIT; \
                                use another connection for the rest\r\n";

impl Relay {
    /// Passes on everything until either side ends the connection.
    pub(super) async fn pipe(&mut self) -> io::Result<()> {
        self.stream.write_all(&self.out).await?;
        if self.own.is_stale() && self.guest.bound.is_any() {
            // A new connection would have another login.
            return self.say_last(b"-UNAVAILABLE the backend of the cache closed the connection\r\n").await;
        }
        // In a cluster all that listen do so at one server, where messages are published too.
        if self.own.is_stale() || matches!(&*self.layout, Layout::Cluster(_)) {
            self.own.forget();
        }
        let upstream = match self.own.take_upstream() {
            Some(upstream) => Ok(upstream),
            None => {
                let node = match &*self.layout {
                    Layout::One(node) => Arc::clone(node),
                    Layout::Cluster(cluster) => node_of_request(cluster, &self.parser, &self.input),
                    Layout::Unknown | Layout::Away(_) => Arc::default(),
                };
                self.backend
                    .connect(&node, &self.guest.settled)
                    .await
                    .map(|(stream, _)| stream)
                    .map_err(io::Error::other)
            }
        };
        let mut upstream = match upstream {
            Ok(upstream) => upstream,
            Err(error) => {
                let text = format!("-UNAVAILABLE the backend of the cache cannot be used: {error}\r\n");
                return self.say_last(text.as_bytes()).await;
            }
        };
        if self.guest.rules.is_some() {
            return self.pipe_by_rules(upstream).await;
        }
        upstream.write_all(&self.input).await?;
        upstream.flush().await?;
        self.stream.flush().await?;
        tokio::select! {
            copied = copy_bidirectional(&mut self.stream, &mut upstream) => copied.map(|_| ()),
            () = poll_fn(|context| self.client.mailbox.poll(context)) => Ok(()),
        }
    }

    async fn say_last(&mut self, text: &[u8]) -> io::Result<()> {
        self.stream.write_all(text).await?;
        self.stream.flush().await
    }

    /// Like the end of [`Relay::pipe`], for a service with rules: each request is looked at. One that is refused ends the
    /// connection, since an answer of ours could stand in the middle of a message.
    async fn pipe_by_rules(&mut self, upstream: Wire) -> io::Result<()> {
        let Relay { stream, parser, input, guest, client, cache, .. } = self;
        let prefix = guest.prefix().cloned();
        let (mut from_client, mut to_client) = split(stream);
        let (mut from_backend, mut to_backend) = split(upstream);
        let (refuse, refusals) = channel(REFUSALS_WAITING);
        let sending = async {
            loop {
                while let Parsed::Complete { length } = parser.parse(input, guest.trust).map_err(io::Error::other)? {
                    let request = parser.request(input);
                    let command = Command::find(request.arg(0));
                    // Who somebody is stays as it was.
                    let is_login = matches!(command, Some(Command::Auth | Command::Hello | Command::Reset));
                    let admitted = guest.admit(command, &request, Instant::now());
                    if !request.is_empty() && (is_login || admitted.is_err()) {
                        let refusal = admitted.err().unwrap_or_else(|| "a login while listening".to_owned());
                        tracing::warn!(peer = %client.peer, refusal, "connection to the cache closed");
                        return Ok(());
                    }
                    let prefixed = prefix.as_ref().and_then(|prefix| prefix.put_on(command, &request));
                    if prefix.is_some() && !command.is_some_and(is_for_listeners) {
                        // Its reply could not be told from a message.
                        refuse.send(ONLY_LISTENING).await.map_err(io::Error::other)?;
                    } else if let Some(prefixed) = prefixed {
                        let words: Vec<&[u8]> = prefixed.request.borrow().from(0).collect();
                        to_backend.write_all(&encode(words)).await?;
                    } else {
                        to_backend.write_all(input.get(..length).unwrap_or_default()).await?;
                    }
                    to_backend.flush().await?;
                    input.drain(..length);
                }
                let bytes = u64::try_from(input.len()).unwrap_or(u64::MAX);
                let _held = cache.budget().try_reserve(bytes).ok_or(io::ErrorKind::OutOfMemory)?;
                if from_client.read_buf(input).await? == 0 {
                    return Ok(());
                }
            }
        };
        let receiving = async {
            to_client.flush().await?;
            match &prefix {
                None => copy(&mut from_backend, &mut to_client).await.map(|_| ()),
                Some(prefix) => {
                    pass_messages(prefix, &mut from_backend, &mut to_client, refusals, cache.budget()).await
                }
            }
        };
        tokio::select! {
            sent = sending => sent,
            received = receiving => received,
            () = poll_fn(|context| client.mailbox.poll(context)) => Ok(()),
        }
    }
}

/// What a client says that only listens.
fn is_for_listeners(command: Command) -> bool {
    matches!(command, Command::Ping | Command::Quit)
        || matches!(command, Command::Subscribe | Command::Psubscribe | Command::Ssubscribe)
        || matches!(command, Command::Unsubscribe | Command::Punsubscribe | Command::Sunsubscribe)
}

/// Brings messages to a client without the prefix of its service, and refusals between them.
async fn pass_messages(
    prefix: &Prefix,
    from: &mut (impl AsyncRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
    mut refusals: Receiver<&'static [u8]>,
    budget: &MemoryBudget,
) -> io::Result<()> {
    let (mut scanner, mut input, mut message) = (ReplyScanner::default(), Vec::with_capacity(READ_BYTES), Vec::new());
    let mut held = None;
    loop {
        tokio::select! {
            read = from.read_buf(&mut input) => if read? == 0 { return Ok(()) },
            Some(refusal) = refusals.recv(), if scanner.is_between_replies() => to.write_all(refusal).await?,
        }
        let mut rest = input.as_slice();
        while !rest.is_empty() {
            let scanned = scanner.scan(rest).map_err(io::Error::other)?;
            let (piece, behind) = rest.split_at(scanned.length);
            rest = behind;
            message.extend_from_slice(piece);
            if scanned.is_complete {
                to.write_all(&prefix.take_off(&KeysIn::Message, &message)).await?;
                message.clear();
            }
        }
        input.clear();
        to.flush().await?;
        // A long message is charged until it is whole.
        if message.len() <= UNCHARGED_BYTES {
            message.shrink_to(UNCHARGED_BYTES);
            held = None;
        } else {
            let bytes = u64::try_from(message.len()).unwrap_or(u64::MAX);
            let reservation = held.get_or_insert(budget.try_reserve(0).ok_or(io::ErrorKind::OutOfMemory)?);
            if !reservation.try_grow_to(bytes) {
                return Err(io::ErrorKind::OutOfMemory.into());
            }
        }
    }
}

/// The server that the request at hand belongs to: a channel may have a slot like a key.
fn node_of_request(cluster: &Cluster, parser: &Parser, input: &[u8]) -> Arc<Node> {
    let request = parser.request(input);
    let slot = slot_of_request(Command::find(request.arg(0)), &request).ok().flatten();
    let place = slot.and_then(|slot| cluster.place(slot)).unwrap_or_default();
    cluster.nodes().get(place).cloned().unwrap_or_default()
}
