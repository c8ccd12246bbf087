//! The connections that relay the bytes of Redis clients to the backend.
//!
//! There is one kind of connection, [`BackendConnection`]. Most are multiplexed: the clients of a worker share them, so that one write
//! carries many short requests. A client with state on the server owns one alone (`relay::dedicated`).
//!
//! A server replies to the requests of a connection in order. So reads, writes and scripts are multiplexed separately, or a paused
//! write or a busy script of one client would hold up the reads of all others. So are the reads of clients that are new or leaving:
//! no reply slows their arrival, so they can request more than a connection carries.

mod connection;
mod multiplexed;

use super::{Backend, ConnectionSettings, Node};
use crate::limits::CONNECTIONS_STARTING_MAX;
use basics::MemoryBudget;
pub(crate) use connection::{BackendConnection, CloseReason, ConnectionUser, InFlight, Message, Recipient, Reply};
pub(crate) use multiplexed::MultiplexedConnection;
use parking_lot::Mutex;
use resp::{Command, Group};
use std::collections::HashMap;
use std::sync::Arc;
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::JoinSet;

/// How a request can hold up a connection. A connection of one class can also carry the requests of the classes before it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Class {
    /// A read of a client that has closed its side of the connection, and has probably left.
    LastRead,
    /// A read of a client that has not read before.
    FirstRead,
    /// Served even during `CLIENT PAUSE WRITE`.
    #[default]
    Read,
    /// May be held back by a pause.
    Write,
    /// May run for any length of time, while the server replies to its other connections with `BUSY`.
    Script,
}

impl Class {
    pub(crate) const COUNT: usize = Class::Script as usize + 1;

    pub(crate) fn from_command(command: Option<Command>) -> Class {
        match command {
            Some(command) if command.group() == Group::Scripts => Class::Script,
            Some(Command::Ping | Command::Echo | Command::Hello | Command::Info | Command::Time) => Class::Read,
            // PFCOUNT updates a cached count, so a pause holds it back.
            Some(command) if command.flags().reads() && command != Command::Pfcount => Class::Read,
            _ => Class::Write,
        }
    }
}

/// The address of a node, and what is sent to it.
type ConnectionKey = (Option<String>, ConnectionSettings, Class);

/// The multiplexed connections of one worker.
#[derive(Debug)]
pub(crate) struct Multiplexer {
    pub(crate) backend: Arc<Backend>,
    budget: MemoryBudget,
    connections: Mutex<HashMap<ConnectionKey, Arc<MultiplexedConnection>>>,
    starting: Sender<Arc<MultiplexedConnection>>,
}

impl Multiplexer {
    /// Also returns the future that runs the connections. It never ends; dropping it closes them.
    pub(crate) fn new(backend: Arc<Backend>, budget: MemoryBudget) -> (Arc<Multiplexer>, impl Future<Output = ()>) {
        let (starting, started) = channel(CONNECTIONS_STARTING_MAX);
        let multiplexer = Arc::new(Multiplexer { backend, budget, connections: Mutex::default(), starting });
        (Arc::clone(&multiplexer), multiplexer.run(started))
    }

    /// Returns the connection to a node; `None` if too many are starting at once.
    pub(crate) fn connection(
        &self,
        node: &Arc<Node>,
        settings: &ConnectionSettings,
        class: Class,
    ) -> Option<Arc<MultiplexedConnection>> {
        let mut connections = self.connections.lock();
        // Only a dedicated connection has the name of its client.
        let key = (node.address.clone(), ConnectionSettings { name: None, ..settings.clone() }, class);
        if let Some(connection) = connections.get(&key) {
            return Some(Arc::clone(connection));
        }
        let connection = Arc::new(MultiplexedConnection::new(Arc::clone(node), key.1.clone(), class));
        self.starting.try_send(Arc::clone(&connection)).ok()?;
        connections.insert(key, Arc::clone(&connection));
        Some(connection)
    }

    async fn run(self: Arc<Self>, mut started: Receiver<Arc<MultiplexedConnection>>) {
        let mut tasks = JoinSet::new();
        while let Some(connection) = started.recv().await {
            tasks.spawn(connection.run(Arc::clone(&self)));
        }
    }
}
