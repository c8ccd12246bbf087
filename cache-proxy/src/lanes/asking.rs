//! One request of our own over a shared connection, for callers that speak no Redis.

use super::{Lanes, Ticket, To};
use crate::backend::{Layout, Node, Settled, written};
use crate::limits::BACKEND_CONNECT_TIMEOUT;
use crate::near::Forget;
use crate::relay::Book;
use basics::MemoryBudget;
use resp::{Answer, Command, OwnedRequest};
use std::future::poll_fn;
use std::sync::Arc;
use tokio::time::{Instant, timeout};

impl Lanes {
    /// Sends a request, and waits for its reply.
    ///
    /// # Errors
    /// Why the backend cannot be asked.
    pub(crate) async fn ask(&self, words: &[&[u8]], budget: &MemoryBudget) -> Result<Answer, String> {
        let layout = self.layout().await?;
        let node = match &*layout {
            Layout::Cluster(cluster) => {
                let owned = OwnedRequest::of(words.iter().copied());
                let request = owned.borrow();
                match Command::find(request.arg(0)).map(|command| command.slot(&request)) {
                    Some(Err(_)) => return Ok(Answer::Error(SEVERAL_SLOTS.to_vec())),
                    Some(Ok(Some(slot))) => cluster.place(slot).and_then(|place| cluster.nodes().get(place).cloned()),
                    Some(Ok(None)) | None => cluster.nodes().first().cloned(),
                }
            }
            layout => layout.nodes().first().cloned(),
        };
        let node = node.ok_or("no server of the cluster has the slot of this key")?;
        self.ask_one(&node, words, budget).await
    }

    /// Asks every server; there are several in a cluster.
    ///
    /// # Errors
    /// Why one of them cannot be asked.
    pub(crate) async fn ask_all(&self, words: &[&[u8]], budget: &MemoryBudget) -> Result<Vec<Answer>, String> {
        let mut answers = Vec::new();
        for node in self.layout().await?.nodes() {
            answers.push(self.ask_one(node, words, budget).await?);
        }
        Ok(answers)
    }

    /// Which servers there are, as soon as somebody knows.
    async fn layout(&self) -> Result<Arc<Layout>, String> {
        let mut layouts = self.backend.layout();
        let known = layouts.wait_for(|layout| !matches!(**layout, Layout::Unknown));
        let layout = match timeout(BACKEND_CONNECT_TIMEOUT, known).await {
            Ok(Ok(layout)) => Arc::clone(&layout),
            Ok(Err(_)) | Err(_) => return Err("it does not answer".to_owned()),
        };
        if let Layout::Away(reason) = &*layout { Err(reason.clone()) } else { Ok(layout) }
    }

    async fn ask_one(&self, node: &Arc<Node>, words: &[&[u8]], budget: &MemoryBudget) -> Result<Answer, String> {
        let owned = OwnedRequest::of(words.iter().copied());
        let request = owned.borrow();
        let command = Command::find(request.arg(0));
        let lane = self.lane(node, &Settled::default()).ok_or("too many connections to it begin at once")?;
        let forget = self.near.as_ref().and_then(|near| Forget::of(near, command, &request)).map(Box::new);
        let book = Arc::new(Book::new(budget.clone(), None));
        let number = book.expect(Instant::now(), None, forget, None);
        let raw = written(words);
        let is_read = command.is_some_and(|command| command.flags().reads());
        let to = To::Client(Arc::clone(&book), number);
        lane.send(Ticket { to, bytes: raw.len(), is_read, is_whole: true, sent: 0, group: 0 }, &raw);
        drop((owned, raw));
        let mut reply = Vec::new();
        let replied = timeout(self.backend.timeout, poll_fn(|context| book.poll(context, &mut reply)));
        match replied.await {
            Ok(Ok(())) => Answer::read(&reply).ok_or_else(|| "it answered what is no reply of Redis".to_owned()),
            Ok(Err(_)) => Err("there is no memory for its reply".to_owned()),
            Err(_) => Err("it did not answer in time; whether the command was carried out is not known".to_owned()),
        }
    }
}

const SEVERAL_SLOTS: &[u8] =
    b"CROSSSLOT the keys of this request lie in several slots of the cluster; give them a common {tag}";
