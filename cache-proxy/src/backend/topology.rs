//! The topology of the backend: one server, or the primaries of a cluster with their slots.
//!
//! The server of the URL reports which it is. A cluster is queried again after a redirect, after a failure, and periodically.
//! Sentinels are queried periodically too, and so is the address of a single server (`address`).
//! A node whose circuit breaker is open gets health checks, so it counts as up again even while no client uses it.
//!
//! Start at [`Backend::monitor`].

use super::client::RedisClient;
use super::error::BackendError;
use super::sentinels::join_address;
use super::{Backend, Node, within};
use crate::limits::{
    BACKEND_CONNECT_TIMEOUT, BACKEND_PAUSE, BACKEND_PAUSE_MAX, NEAR_TOPOLOGY_INTERVAL, SENTINEL_INTERVAL,
    TOPOLOGY_INTERVAL,
};
use redis::{Value, from_redis_value_ref};
use resp::SLOTS;
use std::sync::Arc;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// The nodes of the backend.
#[derive(Debug)]
pub(crate) enum Topology {
    /// The first reply is still to come.
    Unknown,
    /// No node has replied yet, for this reason.
    Unreachable(String),
    One(Arc<Node>),
    Cluster(Cluster),
}

/// Where a cluster has sent a request.
pub(crate) struct Redirect {
    pub(crate) node: Arc<Node>,
    /// The slot is still moving, and the request must follow an `ASKING`.
    pub(crate) is_ask: bool,
}

/// A redirect to an address that is not trusted.
pub(crate) struct UntrustedRedirect;

impl Topology {
    /// All servers that are known, always in the same order.
    pub(crate) fn nodes(&self) -> &[Arc<Node>] {
        match self {
            Topology::Unknown | Topology::Unreachable(_) => &[],
            Topology::One(node) => std::slice::from_ref(node),
            Topology::Cluster(cluster) => cluster.nodes(),
        }
    }
}

/// The primaries of a cluster.
#[derive(Debug)]
pub(crate) struct Cluster {
    nodes: Vec<Arc<Node>>,
    /// For each slot, the index of its node.
    positions: Vec<Option<u16>>,
}

impl Cluster {
    /// All primaries, always in the same order.
    pub(crate) fn nodes(&self) -> &[Arc<Node>] {
        &self.nodes
    }

    /// Returns the index of the node that has a slot.
    pub(crate) fn position(&self, slot: u16) -> Option<usize> {
        self.positions.get(usize::from(slot)).copied().flatten().map(usize::from)
    }

    /// Reads the reply to `CLUSTER SLOTS`. Known nodes keep their state. Returns `None` if no node has slots.
    fn read(reply: &Value, queried_host: &str, known: &[Arc<Node>]) -> Option<Cluster> {
        let host = queried_host.rsplit_once(':').map_or(queried_host, |(host, _)| host);
        let mut ranges = Vec::new();
        for range in reply.as_sequence()? {
            let Some([first, last, primary, ..]) = range.as_sequence() else { continue };
            let Some([name, port, ..]) = primary.as_sequence() else { continue };
            // A node that does not know its own name is on the host that was queried.
            let name = from_redis_value_ref::<String>(name).ok().filter(|name| !name.is_empty() && name != "?");
            let port = read_u16(port)?;
            let address = name.map_or_else(|| format!("{host}:{port}"), |name| join_address(&name, port));
            ranges.push((address, read_u16(first)?, read_u16(last)?));
        }
        let mut addresses: Vec<&String> = ranges.iter().map(|(address, ..)| address).collect();
        addresses.sort();
        addresses.dedup();
        let mut positions = vec![None; usize::from(SLOTS)];
        for (address, first, last) in &ranges {
            let index = addresses.binary_search(&address).ok().and_then(|index| u16::try_from(index).ok());
            positions.get_mut(usize::from(*first)..=usize::from(*last))?.fill(index);
        }
        let nodes: Vec<Arc<Node>> = addresses
            .into_iter()
            .map(|address| {
                let known = known.iter().find(|node| node.address.as_ref() == Some(address));
                known.cloned().unwrap_or_else(|| Arc::new(Node { address: Some(address.clone()), ..Node::default() }))
            })
            .collect();
        (!nodes.is_empty()).then_some(Cluster { nodes, positions })
    }

    /// The slots that had another server before.
    fn moved_since(&self, old: &Cluster) -> impl Iterator<Item = u16> {
        (0..SLOTS).filter(move |slot| self.address(*slot) != old.address(*slot))
    }

    fn address(&self, slot: u16) -> Option<&str> {
        self.nodes.get(self.position(slot)?)?.address.as_deref()
    }

    fn is_like(&self, other: &Cluster) -> bool {
        self.positions == other.positions
            && self.nodes.iter().map(|node| &node.address).eq(other.nodes.iter().map(|node| &node.address))
    }
}

/// Reads a port or slot number.
fn read_u16(value: &Value) -> Option<u16> {
    from_redis_value_ref::<u16>(value).ok()
}

/// The connection over which the slots were last read, with its address.
type SlotSource = Option<(String, RedisClient)>;

/// Asks the server that has refused `CLUSTER SLOTS` for its mode. Every user may send `HELLO`.
async fn is_cluster(last: &mut SlotSource) -> Result<bool, BackendError> {
    let Some((_, client)) = last else { return Ok(false) };
    let reply = client.query(super::command_from_words(&[b"HELLO", b"2"])).await?;
    let fields = reply.as_sequence().unwrap_or_default().as_chunks::<2>().0;
    let is_text = |value: &Value, text: &str| from_redis_value_ref::<String>(value).is_ok_and(|found| found == text);
    Ok(fields.iter().any(|[name, value]| is_text(name, "mode") && is_text(value, "cluster")))
}

impl Backend {
    /// Subscribes to the topology.
    pub(crate) fn topology(&self) -> watch::Receiver<Arc<Topology>> {
        self.topology.subscribe()
    }

    /// Returns the topology. Right after the start, waits briefly until it is known.
    pub(crate) async fn wait_for_topology(&self) -> Arc<Topology> {
        let mut topologies = self.topology();
        match timeout(BACKEND_CONNECT_TIMEOUT, topologies.wait_for(|topology| !matches!(**topology, Topology::Unknown)))
            .await
        {
            Ok(Ok(topology)) => Arc::clone(&topology),
            Ok(Err(_)) | Err(_) => Arc::new(Topology::Unreachable("it is not responding".to_owned())),
        }
    }

    /// Has the topology and the health of the nodes checked soon.
    pub(crate) fn mark_topology_stale(&self) {
        self.outdated.notify_one();
    }

    /// Reads an error reply of `from`, without its `-`. Returns `None` unless it is a redirect of a cluster.
    ///
    /// A script can forge a redirect, to lead the backend's password to any address. So an address outside the known topology
    /// is followed only if `is_genuine` rules that out; a new node without slots is known from redirects alone.
    pub(crate) fn redirect(
        &self,
        from: &Node,
        error: &[u8],
        is_genuine: impl FnOnce() -> bool,
    ) -> Option<Result<Redirect, UntrustedRedirect>> {
        let mut words = str::from_utf8(error).ok()?.split_ascii_whitespace();
        let is_ask = words.next().filter(|code| matches!(*code, "MOVED" | "ASK"))? == "ASK";
        let slot = words.next()?;
        let address = words.next()?;
        let topology = self.topology.borrow().clone();
        if matches!(*topology, Topology::One(_)) {
            return None;
        }
        if !is_ask {
            self.mark_topology_stale();
            if let Some(near) = &self.near
                && let Ok(slot) = slot.parse()
            {
                near.note_moved(slot);
            }
        }
        let own_host =
            from.address.as_deref().and_then(|address| address.rsplit_once(':')).map_or("", |(host, _)| host);
        let address = Some(if address.starts_with(':') { format!("{own_host}{address}") } else { address.to_owned() });
        let node = match topology.nodes().iter().find(|node| node.address == address) {
            Some(node) => Arc::clone(node),
            None if matches!(*topology, Topology::Cluster(_)) && is_genuine() => {
                Arc::new(Node { address, ..Node::default() })
            }
            None => return Some(Err(UntrustedRedirect)),
        };
        Some(Ok(Redirect { node, is_ask }))
    }

    /// Keeps the topology and the health of the nodes up to date. Never returns.
    pub(crate) async fn monitor(&self) {
        tokio::join!(self.follow_topology(), self.follow_primary(), self.follow_address(), self.check_health());
    }

    /// Notices a failover that no connection does: the old primary may hang, or go on accepting writes that are then lost.
    async fn follow_primary(&self) {
        while self.may_fail_over() {
            basics::ignore_error(self.find_primary().await, "the next connection reports it");
            sleep(SENTINEL_INTERVAL).await;
        }
    }

    /// Returns once the backend is known to be a single server.
    async fn follow_topology(&self) {
        let interval = if self.near.is_some() { NEAR_TOPOLOGY_INTERVAL } else { TOPOLOGY_INTERVAL };
        let mut last = None;
        while !matches!(**self.topology.borrow(), Topology::One(_)) {
            let found = self.discover(&mut last).await;
            // The server may close a connection that is idle for long.
            if self.near.is_none() {
                last = None;
            }
            let is_cluster = matches!(found, Topology::Cluster(_));
            self.topology.send_if_modified(|topology| self.update(topology, found));
            // While a node is down, a replica is about to replace it.
            let pause = if is_cluster && self.is_up() { interval } else { BACKEND_PAUSE };
            tokio::select! {
                () = sleep(pause) => {}
                () = self.outdated.notified(), if is_cluster => sleep(BACKEND_PAUSE).await,
            }
        }
    }

    /// Probes the nodes that are down. Only a success is reported to the breaker, so a probe never delays a client.
    async fn check_health(&self) {
        loop {
            sleep(BACKEND_PAUSE_MAX).await;
            let topology = self.topology.borrow().clone();
            for node in topology.nodes().iter().filter(|node| !node.breaker.is_closed()) {
                if within(BACKEND_CONNECT_TIMEOUT, self.healthy_client(node)).await.is_ok() {
                    self.note_reachable(node);
                }
            }
        }
    }

    /// Replaces the topology if `found` differs, and tells whether it did.
    fn update(&self, topology: &mut Arc<Topology>, found: Topology) -> bool {
        match (&**topology, &found, &self.near) {
            (Topology::Cluster(old), Topology::Cluster(new), _) if old.is_like(new) => return false,
            // The last known topology holds until a node responds.
            (Topology::Cluster(_), Topology::Unreachable(_), _) => return false,
            (Topology::Cluster(old), Topology::Cluster(new), Some(near)) => {
                for slot in new.moved_since(old) {
                    near.note_moved(slot);
                }
            }
            _ => {}
        }
        *topology = Arc::new(found);
        true
    }

    async fn discover(&self, last: &mut SlotSource) -> Topology {
        let known = self.topology.borrow().nodes().to_vec();
        let mut reason = String::new();
        let addresses = known.iter().filter_map(|node| node.address.as_deref());
        for address in addresses.chain([self.url.address.as_str()]) {
            reason = match within(BACKEND_CONNECT_TIMEOUT, self.slots(address, last)).await {
                Ok(Value::ServerError(error)) if error.code() == "LOADING" => "it is loading its data".to_owned(),
                Ok(Value::ServerError(error)) => match within(BACKEND_CONNECT_TIMEOUT, is_cluster(last)).await {
                    Ok(false) if known.is_empty() => return Topology::One(Arc::default()),
                    Ok(_) => format!(
                        "it is a cluster, and refused CLUSTER SLOTS ({} {})",
                        error.code(),
                        error.details().unwrap_or_default()
                    ),
                    Err(error) => error.to_string(),
                },
                Ok(reply) => match Cluster::read(&reply, address, &known) {
                    Some(cluster) => return Topology::Cluster(cluster),
                    None => "no cluster node has any slots".to_owned(),
                },
                Err(error) => error.to_string(),
            };
        }
        tracing::warn!(backend = self.url.address, error = reason, "the cache backend is unavailable");
        Topology::Unreachable(reason)
    }

    async fn slots(&self, address: &str, last: &mut SlotSource) -> Result<Value, BackendError> {
        let mut client = match last.take_if(|(queried_host, _)| queried_host == address) {
            Some((_, client)) => client,
            None => self.client(Some(address)).await?,
        };
        let reply = client.query(super::command_from_words(&[b"CLUSTER", b"SLOTS"])).await?;
        *last = Some((address.to_owned(), client));
        Ok(reply)
    }
}

#[cfg(test)]
mod tests;
