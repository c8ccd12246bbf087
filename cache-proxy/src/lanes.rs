//! Connections to the backend that clients share: one for each server, protocol and database in each worker.
//!
//! Many clients ask one thing at a time. Together they make long writes and reads of short ones, which costs less than a
//! connection each, here and at the server.

mod lane;

use crate::backend::{Backend, ConnectionSettings, Node};
use crate::cache::Cache;
use crate::limits::LANES_BEGINNING_MAX;
use crate::near::Near;
use basics::MemoryBudget;
pub(crate) use lane::{Lane, Ticket, To};
use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::JoinSet;

/// Which server a connection goes to, and as what.
type Key = (Option<String>, ConnectionSettings);

/// The shared connections of one event loop.
#[derive(Debug)]
pub(crate) struct Lanes {
    pub(crate) backend: Arc<Backend>,
    pub(crate) near: Option<Arc<Near>>,
    budget: MemoryBudget,
    open: Mutex<HashMap<Key, Arc<Lane>>>,
    births: Sender<Arc<Lane>>,
}

/// Lanes that are about to begin.
pub(crate) struct Births(Receiver<Arc<Lane>>);

impl Lanes {
    pub(crate) fn new(cache: &Cache, backend: Arc<Backend>) -> (Arc<Lanes>, Births) {
        let (births, begun) = channel(LANES_BEGINNING_MAX);
        let (near, budget) = (cache.near.clone(), cache.budget().clone());
        (Arc::new(Lanes { backend, near, budget, open: Mutex::default(), births }), Births(begun))
    }

    /// The connection to a server; `None` when too many begin at once.
    pub(crate) fn lane(&self, node: &Arc<Node>, settled: &ConnectionSettings) -> Option<Arc<Lane>> {
        let mut open = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        // Names are told to the server where a client has a connection of its own.
        let settled = ConnectionSettings { name: None, ..settled.clone() };
        let key = (node.address.clone(), settled.clone());
        if let Some(lane) = open.get(&key) {
            return Some(Arc::clone(lane));
        }
        let lane = Arc::new(Lane::new(Arc::clone(node), settled));
        self.births.try_send(Arc::clone(&lane)).ok()?;
        open.insert(key, Arc::clone(&lane));
        Some(lane)
    }

    /// Runs the lanes as they come; never ends. Whoever drops this ends them.
    pub(crate) async fn run(self: Arc<Self>, mut births: Births) {
        let mut lanes = JoinSet::new();
        while let Some(lane) = births.0.recv().await {
            lanes.spawn(lane.run(Arc::clone(&self)));
        }
    }
}
