//! A broker in memory, whose publishes and connections fail on demand.

use crate::limits::BROKER_DEADLINE;
use crate::{
    Broker, Check, DeadLetterScan, Destination, Installation, Log, LogReader, LogRecord, OutgoingMessage, Queue,
    QueueCounts, ReceivedMessage, Session, Workload,
};
use async_trait::async_trait;
use parking_lot::Mutex;
use queue_backend::{BackendError, BackendKind};
use queue_engine::{HeaderValue, NewMessage, TopicPosition};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::watch;

const KIND: BackendKind = BackendKind::RabbitMq;

/// What happens to published messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Publishes {
    #[default]
    Confirmed,
    Refused,
    /// Those of the next call are stored, but their confirms are lost. Later ones are confirmed.
    Unconfirmed,
}

#[derive(Default)]
struct StoredQueue {
    topic: Option<String>,
    /// The messages that are not acknowledged, by their tags.
    messages: BTreeMap<u64, NewMessage>,
    dead_letters: BTreeMap<u64, NewMessage>,
    /// How many of the messages a consumer holds; `None` without a consumer.
    fetched_count: Option<usize>,
    /// RabbitMQ would close the channel. It is noted for the test, since a panic in the consumer's task is only logged.
    has_repeated_ack: bool,
}

#[derive(Default)]
struct State {
    queues: BTreeMap<String, StoredQueue>,
    logs: BTreeMap<String, Vec<Vec<u8>>>,
    last_tag: u64,
    publishes: Publishes,
    refuses_consumers: bool,
    refuses_deletions: bool,
    /// How often all consumers were disconnected.
    disconnect_count: u64,
}

/// Clones share their state, like several connections to one broker.
#[derive(Clone, Default)]
pub(super) struct SimulatedBroker {
    state: Arc<Mutex<State>>,
    /// Wakes the consumers.
    queues_changed: watch::Sender<()>,
    /// Wakes the readers of logs.
    logs_changed: watch::Sender<()>,
}

impl SimulatedBroker {
    pub(super) fn set_publishes(&self, publishes: Publishes) {
        self.state.lock().publishes = publishes;
    }

    pub(super) fn refuse_consumers(&self) {
        self.state.lock().refuses_consumers = true;
    }

    /// Makes the deletion of a queue fail after ten seconds.
    pub(super) fn refuse_deletions(&self) {
        self.state.lock().refuses_deletions = true;
    }

    /// Ends every consumer. The acknowledgements that it has not sent yet are lost.
    pub(super) fn disconnect_consumers(&self) {
        self.state.lock().disconnect_count += 1;
        self.queues_changed.send_replace(());
    }

    /// The sorted ids of the messages in all queues and delay steps, without dead letters.
    pub(super) fn unacknowledged_ids(&self) -> Vec<String> {
        let state = self.state.lock();
        assert!(!state.queues.values().any(|queue| queue.has_repeated_ack), "a message was acknowledged twice");
        let messages = state.queues.values().flat_map(|queue| queue.messages.values());
        let mut ids: Vec<String> = messages.map(|message| message.id.clone()).collect();
        ids.sort();
        ids
    }

    /// How many messages the consumer of a queue holds; `None` without a consumer.
    pub(super) fn fetched_count(&self, queue: &str) -> Option<usize> {
        self.state.lock().queues[queue].fetched_count
    }

    /// Applies a session's acknowledgements, and gives it the messages after `last_tag` for which it has capacity.
    fn exchange(&self, session: &Session, last_tag: &mut u64) {
        let mut state = self.state.lock();
        let Some(queue) = state.queues.get_mut(&session.queue().name) else { return };
        for tag in session.take_acks() {
            queue.has_repeated_ack |= queue.messages.remove(&tag).is_none();
        }
        for (&tag, message) in queue.messages.range(*last_tag + 1..) {
            if session.held_count() >= usize::from(session.prefetch()) || session.is_out_of_memory() {
                break;
            }
            session.deliver(vec![ReceivedMessage {
                tag,
                message: message.clone(),
                published_at: None,
                needs_renewal: false,
            }]);
            *last_tag = tag;
        }
        queue.fetched_count = Some(session.held_count());
    }

    async fn feed(&self, session: &Session) -> Result<(), BackendError> {
        let mut changed = self.queues_changed.subscribe();
        let disconnect_count = self.state.lock().disconnect_count;
        let mut last_tag = 0;
        session.opened();
        while self.state.lock().disconnect_count == disconnect_count {
            self.exchange(session, &mut last_tag);
            tokio::select! {
                biased;
                () = session.acks_due() => {}
                () = session.closed() => return Ok(()),
                _ = changed.changed() => {}
            }
        }
        session.close();
        Err(KIND.unavailable("the connection was cut"))
    }
}

impl State {
    fn store(&mut self, to: &Destination, outgoing: &OutgoingMessage<'_>) {
        let mut message = outgoing.message.clone();
        for (name, text) in outgoing.envelope.headers() {
            message.headers.push((name.to_owned(), HeaderValue::Text(text)));
        }
        self.last_tag += 1;
        for (name, queue) in &mut self.queues {
            let messages = match to {
                Destination::Topic(topic) if queue.topic.as_ref() == Some(topic) => &mut queue.messages,
                Destination::Queue(wanted) if wanted == name => &mut queue.messages,
                Destination::DeadLetters(wanted) if wanted == name => &mut queue.dead_letters,
                Destination::Topic(_) | Destination::Queue(_) | Destination::DeadLetters(_) => continue,
            };
            messages.insert(self.last_tag, message.clone());
        }
    }
}

#[async_trait]
impl Broker for SimulatedBroker {
    fn kind(&self) -> BackendKind {
        KIND
    }

    // A topic holds nothing: it is the queues that name it.
    async fn create_topic(&self, _: &str) -> Result<(), BackendError> {
        Ok(())
    }

    async fn has_topic(&self, _: &str) -> Result<bool, BackendError> {
        Ok(true)
    }

    async fn has_catalogue(&self) -> Result<bool, BackendError> {
        Ok(true)
    }

    async fn verify(&self, _: &Workload) -> Vec<Check> {
        Vec::new()
    }

    async fn delete_topic(&self, _: &str) -> Result<(), BackendError> {
        Ok(())
    }

    async fn topic_size(&self, _: &str) -> Result<u64, BackendError> {
        Ok(0)
    }

    async fn create_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.state.lock().queues.entry(queue.name.clone()).or_default().topic.clone_from(&queue.topic);
        Ok(())
    }

    async fn delete_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        if self.state.lock().refuses_deletions {
            tokio::time::sleep(BROKER_DEADLINE).await;
            return Err(KIND.unavailable("deletion is disabled"));
        }
        self.state.lock().queues.remove(&queue.name);
        Ok(())
    }

    async fn seek(&self, queue: &Queue, to: TopicPosition) -> Result<(), BackendError> {
        assert_eq!(to, TopicPosition::Latest);
        let mut state = self.state.lock();
        let stored = state.queues.get_mut(&queue.name).unwrap();
        assert_eq!(stored.fetched_count, None, "a queue was purged while it had a consumer");
        stored.messages.clear();
        Ok(())
    }

    async fn counts(&self, queue: &Queue) -> Result<QueueCounts, BackendError> {
        let state = self.state.lock();
        let Some(stored) = state.queues.get(&queue.name) else { return Ok(QueueCounts::default()) };
        let waiting = stored.messages.len().saturating_sub(stored.fetched_count.unwrap_or(0));
        Ok(QueueCounts { waiting: waiting as u64, dead: stored.dead_letters.len() as u64, needs_consumer: false })
    }

    async fn publish(&self, to: &Destination, messages: &[OutgoingMessage<'_>]) -> Vec<Result<(), BackendError>> {
        let mut state = self.state.lock();
        let mut outcomes = Vec::new();
        for outgoing in messages {
            if state.publishes != Publishes::Refused {
                state.store(to, outgoing);
            }
            outcomes.push(match state.publishes {
                Publishes::Confirmed => Ok(()),
                Publishes::Refused => Err(KIND.unavailable("the queue is full")),
                Publishes::Unconfirmed => Err(KIND.unconfirmed("the confirm was lost")),
            });
        }
        if state.publishes == Publishes::Unconfirmed {
            state.publishes = Publishes::Confirmed;
        }
        self.queues_changed.send_replace(());
        outcomes
    }

    async fn consume(&self, session: &Session) -> Result<(), BackendError> {
        if self.state.lock().refuses_consumers {
            return Err(KIND.unavailable("access refused"));
        }
        let outcome = self.feed(session).await;
        if let Some(queue) = self.state.lock().queues.get_mut(&session.queue().name) {
            queue.fetched_count = None;
        }
        outcome
    }

    async fn scan_dead_letters(&self, queue: &Queue) -> Result<Box<dyn DeadLetterScan>, BackendError> {
        Ok(Box::new(Scan { broker: self.clone(), queue: queue.name.clone(), is_read: false }))
    }

    async fn append(&self, log: Log, _: &str, value: &[u8]) -> Result<(), BackendError> {
        self.state.lock().logs.entry(log.name(&Installation::default())).or_default().push(value.to_vec());
        self.logs_changed.send_replace(());
        Ok(())
    }

    async fn follow(&self, log: Log) -> Result<Box<dyn LogReader>, BackendError> {
        let record_count = self.state.lock().logs.entry(log.name(&Installation::default())).or_default().len();
        let next = if log == Log::Catalogue { 0 } else { record_count };
        Ok(Box::new(Reader { broker: self.clone(), log, next }))
    }

    async fn close(&self) {}
}

struct Reader {
    broker: SimulatedBroker,
    log: Log,
    next: usize,
}

#[async_trait]
impl LogReader for Reader {
    async fn next(&mut self) -> Result<LogRecord, BackendError> {
        let mut changed = self.broker.logs_changed.subscribe();
        loop {
            let value = self.broker.state.lock().logs[&self.log.name(&Installation::default())].get(self.next).cloned();
            if let Some(value) = value {
                self.next += 1;
                return Ok(LogRecord { offset: self.next as u64, value });
            }
            changed.changed().await.unwrap();
        }
    }
}

/// Returns all dead letters in one batch.
struct Scan {
    broker: SimulatedBroker,
    queue: String,
    is_read: bool,
}

#[async_trait]
impl DeadLetterScan for Scan {
    async fn next_batch(&mut self) -> Result<Vec<ReceivedMessage>, BackendError> {
        if self.is_read {
            return Ok(Vec::new());
        }
        self.is_read = true;
        let letters = self.broker.state.lock().queues[&self.queue].dead_letters.clone();
        Ok(letters
            .into_iter()
            .map(|(tag, message)| ReceivedMessage { tag, message, published_at: None, needs_renewal: false })
            .collect())
    }

    async fn remove(&mut self, tags: &[u64]) -> Result<(), BackendError> {
        let mut state = self.broker.state.lock();
        state.queues.get_mut(&self.queue).unwrap().dead_letters.retain(|tag, _| !tags.contains(tag));
        Ok(())
    }

    async fn finish(self: Box<Self>) {}
}
