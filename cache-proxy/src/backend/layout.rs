//! Which servers there are: one, or the primaries of a cluster with the slots of each.
//!
//! Nobody has to say which: the server of the URL is asked. A cluster is asked again when a request was sent to the wrong server,
//! when one of them cannot be reached, and now and then. Values that are kept near are outdated when their slot has moved.

use super::sentinels::joined;
use super::{Backend, BackendError, Node, Settled, ask};
use crate::limits::{BACKEND_CONNECT_TIMEOUT, BACKEND_PAUSE, LAYOUT_INTERVAL, NEAR_LAYOUT_INTERVAL};
use crate::near::Near;
use crate::wire::Wire;
use resp::{Answer, SLOTS};
use service::Shutdown;
use std::io;
use std::sync::Arc;
use tokio::time::{sleep, timeout};

/// Which servers there are.
#[derive(Debug)]
pub(crate) enum Layout {
    /// Nobody has asked yet.
    Unknown,
    /// Whoever was asked did not answer.
    Away(String),
    One(Arc<Node>),
    Cluster(Cluster),
}

impl Layout {
    /// All servers that are known, always in the same order.
    pub(crate) fn nodes(&self) -> &[Arc<Node>] {
        match self {
            Layout::Unknown | Layout::Away(_) => &[],
            Layout::One(node) => std::slice::from_ref(node),
            Layout::Cluster(cluster) => cluster.nodes(),
        }
    }
}

/// The primaries of a cluster.
#[derive(Debug)]
pub(crate) struct Cluster {
    nodes: Vec<Arc<Node>>,
    /// The place among them of whoever has a slot, for each slot.
    places: Vec<Option<u16>>,
}

impl Cluster {
    /// All primaries, always in the same order.
    pub(crate) fn nodes(&self) -> &[Arc<Node>] {
        &self.nodes
    }

    /// The place among them of whoever has a slot.
    pub(crate) fn place(&self, slot: u16) -> Option<usize> {
        self.places.get(usize::from(slot)).copied().flatten().map(usize::from)
    }

    /// Reads the reply to `CLUSTER SLOTS`. Servers that were known keep what is known of them. `None` when nobody has slots.
    fn read(answer: &Answer, asked: &str, known: &[Arc<Node>]) -> Option<Cluster> {
        let host = asked.rsplit_once(':').map_or(asked, |(host, _)| host);
        let mut ranges = Vec::new();
        for range in answer.list() {
            let [first, last, primary, ..] = range.list() else { continue };
            let [name, port, ..] = primary.list() else { continue };
            let (first, last) = (u16::try_from(first.number()?).ok()?, u16::try_from(last.number()?).ok()?);
            // A server that does not know its own name is where it was asked.
            let name = name.text().filter(|name| !name.is_empty() && *name != "?");
            let port = port.number()?;
            let address = name.map_or_else(|| format!("{host}:{port}"), |name| joined(name, &port.to_string()));
            ranges.push((address, first, last));
        }
        let mut addresses: Vec<&String> = ranges.iter().map(|(address, ..)| address).collect();
        addresses.sort();
        addresses.dedup();
        let mut places = vec![None; usize::from(SLOTS)];
        for (address, first, last) in &ranges {
            let place = addresses.binary_search(&address).ok().and_then(|place| u16::try_from(place).ok());
            places.get_mut(usize::from(*first)..=usize::from(*last))?.fill(place);
        }
        let node = |address: &String| {
            let known = known.iter().find(|node| node.address.as_ref() == Some(address));
            known.cloned().unwrap_or_else(|| Arc::new(Node { address: Some(address.clone()), ..Node::default() }))
        };
        let nodes: Vec<Arc<Node>> = addresses.into_iter().map(node).collect();
        (!nodes.is_empty()).then_some(Cluster { nodes, places })
    }

    /// The slots that had another server before.
    fn moved_since(&self, old: &Cluster) -> impl Iterator<Item = u16> {
        (0..SLOTS).filter(move |slot| self.address(*slot) != old.address(*slot))
    }

    fn address(&self, slot: u16) -> Option<&str> {
        self.nodes.get(self.place(slot)?)?.address.as_deref()
    }

    fn is_like(&self, other: &Cluster) -> bool {
        self.places == other.places
            && self.nodes.iter().map(|node| &node.address).eq(other.nodes.iter().map(|node| &node.address))
    }
}

/// The connection over which a server was last asked for the slots, with its address.
type LastAsked = Option<(String, Wire)>;

impl Backend {
    /// Somebody has seen that a server is not where it was.
    pub(crate) fn doubt_layout(&self) {
        self.outdated.notify_one();
    }

    /// Finds out which servers there are, and keeps that true, until the process stops.
    pub(crate) async fn look_after_layout(self: Arc<Self>, near: Option<Arc<Near>>, shutdown: Shutdown) {
        let interval = if near.is_some() { NEAR_LAYOUT_INTERVAL } else { LAYOUT_INTERVAL };
        let mut last = None;
        while self.sentinels.is_empty() {
            let found = self.survey(&mut last).await;
            // A connection that rests for long may be closed by the server.
            last = last.filter(|_| near.is_some());
            let is_cluster = matches!(found, Layout::Cluster(_));
            let is_one = matches!(found, Layout::One(_));
            self.layout.send_if_modified(|layout| {
                let is_news = match (&**layout, &found) {
                    (Layout::Cluster(old), Layout::Cluster(new)) => !old.is_like(new),
                    // What was known holds until somebody answers.
                    (Layout::Cluster(_) | Layout::One(_), Layout::Away(_)) => false,
                    _ => true,
                };
                if is_news {
                    if let (Some(near), Layout::Cluster(old), Layout::Cluster(new)) = (&near, &**layout, &found) {
                        new.moved_since(old).for_each(|slot| near.note_moved(slot));
                    }
                    *layout = Arc::new(found);
                }
                is_news
            });
            if is_one {
                return;
            }
            // While a server is away, another one is about to take its place.
            let pause = if is_cluster && self.is_up() { interval } else { BACKEND_PAUSE };
            tokio::select! {
                () = shutdown.requested() => return,
                () = sleep(pause) => {}
                () = self.outdated.notified(), if is_cluster => sleep(BACKEND_PAUSE).await,
            }
        }
    }

    async fn survey(&self, last: &mut LastAsked) -> Layout {
        let known = match &**self.layout.borrow() {
            Layout::Cluster(cluster) => cluster.nodes.clone(),
            Layout::Unknown | Layout::Away(_) | Layout::One(_) => Vec::new(),
        };
        let mut reason = String::new();
        let addresses = known.iter().filter_map(|node| node.address.as_deref());
        for address in addresses.chain([self.url.address.as_str()]) {
            let asked = timeout(BACKEND_CONNECT_TIMEOUT, self.slots(address, last)).await;
            let asked = asked.unwrap_or_else(|_| Err(BackendError::Away(io::ErrorKind::TimedOut.into())));
            match asked {
                Ok(Answer::Error(text)) if text.starts_with(b"LOADING") => reason = "it is loading its data".to_owned(),
                // It is no cluster, or does not want to talk about it.
                Ok(Answer::Error(_)) if known.is_empty() => return Layout::One(Arc::default()),
                Ok(answer) => match Cluster::read(&answer, address, &known) {
                    Some(cluster) => return Layout::Cluster(cluster),
                    None => reason = "no server of its cluster has slots".to_owned(),
                },
                Err(error) => reason = error.to_string(),
            }
        }
        Layout::Away(reason)
    }

    async fn slots(&self, address: &str, last: &mut LastAsked) -> Result<Answer, BackendError> {
        let mut stream = match last.take_if(|(asked, _)| asked == address) {
            Some((_, stream)) => stream,
            None => self.open(Some(address), &Settled::default()).await?,
        };
        let answer = ask(&mut stream, &[b"CLUSTER", b"SLOTS"]).await?;
        *last = Some((address.to_owned(), stream));
        Ok(answer)
    }
}

#[cfg(test)]
mod tests;
