//! Sends the commands of the HTTP API to the node that has their keys, over a small pool of connections for each node.
//!
//! Routing is done here and not by the `redis` crate's cluster client, which repeats writes after a lost reply.
//!
//! Always true:
//! - a write is sent again only after a redirect, which means that it was not carried out;
//! - a read never waits for a connection that writes are using;
//! - keys that a call may have changed leave the near cache before it returns.
//!
//! Start at [`Backend::call`].

use super::client::RedisClient;
use super::error::BackendError;
use super::{Backend, NO_SLOT, Node, Redirect, SEVERAL_SLOTS, TOO_MANY_REDIRECTS, Topology, outcome_unknown};
use crate::limits::{POOLED_CONNECTIONS_MAX, REDIRECTS_MAX};
use basics::{MemoryBudget, Reservation};
use parking_lot::{Mutex, MutexGuard};
use redis::{Cmd, FromRedisValue, Pipeline, ServerError, Value};
use resp::key_slot;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};
use wording::Wording;

/// The crate holds a request three times while it sends it: as a command, encoded, and in its write buffer.
const REQUEST_COPIES: u64 = 3;

/// Why a call has no usable reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum CallError {
    /// A Redis error reply.
    Refused(String),
    NoMemory,
    /// The text says whether the command may have been carried out.
    Unavailable(Wording),
}

/// Commands that travel together.
pub(crate) struct Call {
    commands: Pipeline,
    /// `None` if the keys are in several slots.
    slot: Option<u16>,
    /// The keys that it may change; empty for a read.
    written_keys: Vec<Vec<u8>>,
    /// Its last command returns the connection to its own database.
    ends_with_select: bool,
    memory: Reservation,
}

impl Call {
    /// Prepares commands that only read `key`.
    pub(crate) fn read(key: &[u8], commands: &[&[&[u8]]], budget: &MemoryBudget) -> Result<Call, CallError> {
        let bytes = commands.iter().copied().flatten().map(|word| word.len() as u64).sum();
        let memory = budget.try_reserve(bytes).ok_or(CallError::NoMemory)?;
        let mut pipeline = Pipeline::with_capacity(commands.len());
        for words in commands {
            pipeline.add_command(command_from_words(words));
        }
        let ends_with_select = matches!(commands, [.., [b"SELECT", _]]);
        Ok(Call { commands: pipeline, slot: Some(key_slot(key)), written_keys: Vec::new(), ends_with_select, memory })
    }

    /// Prepares one command that may change `keys`. There must be at least one.
    pub(crate) fn write(keys: &[&[u8]], command: &[&[u8]], budget: &MemoryBudget) -> Result<Call, CallError> {
        let mut call = Call::read(keys.first().copied().unwrap_or_default(), &[command], budget)?;
        let key_bytes: u64 = keys.iter().map(|key| key.len() as u64).sum();
        if !call.memory.try_grow_to(call.memory.bytes() + key_bytes) {
            return Err(CallError::NoMemory);
        }
        call.slot = call.slot.filter(|slot| keys.iter().all(|key| key_slot(key) == *slot));
        call.written_keys = keys.iter().map(|key| key.to_vec()).collect();
        Ok(call)
    }

    fn is_read(&self) -> bool {
        self.written_keys.is_empty()
    }
}

/// The replies to a call, with their memory.
pub(crate) struct Replies {
    values: Vec<Value>,
    memory: Reservation,
}

impl Replies {
    /// Takes out and converts the reply to the command at `index`.
    pub(crate) fn take<T: FromRedisValue>(&mut self, index: usize) -> Result<T, CallError> {
        match self.values.get_mut(index).map_or(Value::Nil, |value| std::mem::replace(value, Value::Nil)) {
            Value::ServerError(error) => Err(CallError::Refused(error_text(&error))),
            value => T::from_redis_value(value)
                .map_err(|_| CallError::Unavailable(outcome_unknown("sent a reply of an unexpected type").into())),
        }
    }

    /// Returns their length on the wire.
    pub(crate) fn bytes(&self) -> usize {
        usize::try_from(self.memory.bytes()).unwrap_or(usize::MAX)
    }

    pub(crate) fn into_memory(self) -> Reservation {
        self.memory
    }

    fn first_error(&self, codes: &[&str]) -> Option<String> {
        self.values.iter().find_map(|value| match value {
            Value::ServerError(error) if codes.contains(&error.code()) => Some(error_text(error)),
            _ => None,
        })
    }
}

/// The connections to one node.
pub(super) struct Pool {
    /// Each with the [`Backend::failovers`] at which it was opened.
    idle: Mutex<Vec<(RedisClient, u64)>>,
    reads: Semaphore,
    writes: Semaphore,
}

impl Default for Pool {
    fn default() -> Pool {
        Pool {
            idle: Mutex::default(),
            reads: Semaphore::new(POOLED_CONNECTIONS_MAX),
            writes: Semaphore::new(POOLED_CONNECTIONS_MAX),
        }
    }
}

impl Pool {
    pub(super) fn close_idle(&self) {
        self.idle().clear();
    }

    fn idle(&self) -> MutexGuard<'_, Vec<(RedisClient, u64)>> {
        self.idle.lock()
    }
}

/// Why one attempt has no replies.
enum Failure {
    /// The connection broke after the call was sent.
    Broken,
    Final(CallError),
}

impl Backend {
    /// Sends a call to the node of its slot, and follows redirects.
    pub(crate) async fn call(&self, mut call: Call) -> Result<Replies, CallError> {
        let topology = self.known_topology().await?;
        let node = match (&*topology, call.slot) {
            (Topology::Cluster(_), None) => return Err(CallError::Refused(SEVERAL_SLOTS.to_owned())),
            (Topology::Cluster(cluster), Some(slot)) => {
                cluster.position(slot).and_then(|index| cluster.nodes().get(index))
            }
            (topology, _) => topology.nodes().first(),
        };
        let node = node.ok_or_else(|| CallError::Unavailable(NO_SLOT.into()))?;
        let replies = self.call_node(Arc::clone(node), &mut call).await;
        if let Some(near) = &self.near {
            for key in &call.written_keys {
                near.forget(key);
            }
        }
        replies
    }

    /// Sends a read command without keys to every primary.
    pub(crate) async fn call_each(&self, command: &[&[u8]], budget: &MemoryBudget) -> Result<Vec<Replies>, CallError> {
        let mut all = Vec::new();
        for node in self.known_topology().await?.nodes() {
            all.push(self.call_node(Arc::clone(node), &mut Call::read(b"", &[command], budget)?).await?);
        }
        Ok(all)
    }

    /// The number of primaries.
    pub(crate) async fn node_count(&self) -> Result<usize, CallError> {
        Ok(self.known_topology().await?.nodes().len())
    }

    /// Sends a call to one of the primaries, by its number.
    pub(crate) async fn call_at(&self, node: usize, mut call: Call) -> Result<Replies, CallError> {
        let node = self.known_topology().await?.nodes().get(node).cloned();
        self.call_node(node.ok_or_else(|| CallError::Unavailable(NO_SLOT.into()))?, &mut call).await
    }

    async fn known_topology(&self) -> Result<Arc<Topology>, CallError> {
        let topology = self.wait_for_topology().await;
        match &*topology {
            Topology::Unreachable(reason) => Err(CallError::Unavailable(super::not_carried_out(reason))),
            Topology::Unknown | Topology::One(_) | Topology::Cluster(_) => Ok(topology),
        }
    }

    async fn call_node(&self, node: Arc<Node>, call: &mut Call) -> Result<Replies, CallError> {
        if !call.memory.try_grow_to(call.memory.bytes() * REQUEST_COPIES) {
            return Err(CallError::NoMemory);
        }
        let replies = self.follow_redirects(node, call).await;
        let counter = if replies.is_ok() { &self.responses } else { &self.failed };
        counter.fetch_add(call.commands.len() as u64, Ordering::Relaxed);
        replies
    }

    async fn follow_redirects(&self, node: Arc<Node>, call: &mut Call) -> Result<Replies, CallError> {
        let deadline = Instant::now() + self.timeout;
        let mut target = Redirect { node, is_ask: false };
        let mut may_retry = call.is_read();
        for _ in 0..=REDIRECTS_MAX {
            let replies = match timeout_at(deadline, self.attempt(&target, call)).await {
                Ok(Ok(replies)) => replies,
                Ok(Err(Failure::Final(error))) => return Err(error),
                Ok(Err(Failure::Broken)) => {
                    self.mark_topology_stale();
                    if std::mem::take(&mut may_retry) && self.take_retry() {
                        continue;
                    }
                    return Err(CallError::Unavailable(outcome_unknown("closed the connection").into()));
                }
                Err(_) => {
                    // A healthy server may hold writes back: see CLIENT PAUSE.
                    if call.is_read() {
                        target.node.note_timeout();
                    }
                    self.mark_topology_stale();
                    return Err(CallError::Unavailable(outcome_unknown("did not respond in time").into()));
                }
            };
            let error = replies.first_error(&["MOVED", "ASK"]);
            match error.and_then(|error| self.redirect(&target.node, error.as_bytes(), || true)) {
                None => return Ok(replies),
                Some(Ok(redirect)) => target = redirect,
                Some(Err(_)) => break,
            }
        }
        Err(CallError::Unavailable(TOO_MANY_REDIRECTS.into()))
    }

    async fn attempt(&self, Redirect { node, is_ask }: &Redirect, call: &mut Call) -> Result<Replies, Failure> {
        let permits = if call.is_read() { &node.pool.reads } else { &node.pool.writes };
        let _permit = permits.acquire().await;
        let (mut client, failovers) = self
            .pooled_client(node)
            .await
            .map_err(|error| Failure::Final(CallError::Unavailable(super::not_carried_out(error))))?;
        let asking = is_ask.then(|| with_asking(&call.commands));
        let memory = call.memory.split_off(0);
        let (mut values, memory) = match client.query_charged(asking.as_ref().unwrap_or(&call.commands), memory).await {
            Ok(replies) => replies,
            Err(BackendError::NoMemory) => return Err(Failure::Final(CallError::NoMemory)),
            Err(_) => {
                // The idle connections are probably broken too.
                node.pool.close_idle();
                return Err(Failure::Broken);
            }
        };
        if *is_ask {
            values = values.into_iter().skip(1).step_by(2).collect();
        }
        let replies = Replies { values, memory };
        match replies.first_error(&["READONLY"]) {
            Some(_) if self.may_fail_over() => self.note_failover(),
            // A new connection may reach another server.
            Some(_) => {
                node.pool.close_idle();
                self.mark_topology_stale();
            }
            None if call.ends_with_select && matches!(replies.values.last(), Some(Value::ServerError(_))) => {}
            None if client.is_reusable() => node.pool.idle().push((client, failovers)),
            None => {}
        }
        Ok(replies)
    }

    /// An idle connection is used whatever the breaker says: a server that refuses new connections still serves its old ones.
    async fn pooled_client(&self, node: &Node) -> Result<(RedisClient, u64), BackendError> {
        loop {
            let Some((mut client, failovers)) = node.pool.idle().pop() else { break };
            if failovers == self.failovers() && client.is_reusable() {
                return Ok((client, failovers));
            }
        }
        self.through_breaker(node, self.healthy_client(node)).await
    }
}

/// Builds a command of the `redis` crate from its name and arguments.
pub(super) fn command_from_words(words: &[&[u8]]) -> Cmd {
    let mut command = Cmd::with_capacity(words.len(), words.iter().map(|word| word.len()).sum());
    for word in words {
        command.arg(*word);
    }
    command
}

/// Returns an error reply as the server wrote it.
pub(super) fn error_text(error: &ServerError) -> String {
    error.details().map_or_else(|| error.code().to_owned(), |details| format!("{} {details}", error.code()))
}

/// `ASKING` holds for one command only.
fn with_asking(commands: &Pipeline) -> Pipeline {
    let mut pipeline = Pipeline::new();
    for command in commands.cmd_iter() {
        pipeline.cmd("ASKING").add_command(command.clone());
    }
    pipeline
}
