//! What a message broker has to provide.

use crate::envelope::Envelope;
use crate::names::INTERNAL_PREFIX;
use crate::session::Session;
use async_trait::async_trait;
use basics::Timestamp;
use queue_backend::{BackendError, BackendKind};
use queue_engine::{NewMessage, TopicPosition};

/// What a subscription consumes, or one step of the delay ladder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Queue {
    /// Its name at the broker.
    pub name: String,
    /// The topic that feeds it. A delay step has none, and no dead letters.
    pub topic: Option<String>,
    /// Whether it gets the messages that its topic received while it had no subscription.
    pub takes_backlog: bool,
    /// How many queues of the same name were deleted before it.
    pub generation: u32,
}

/// Where a message is published, by the name at the broker.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Destination {
    /// Every subscription of a topic.
    Topic(String),
    /// One queue.
    Queue(String),
    /// The dead letters of a queue.
    DeadLetters(String),
}

/// A message to publish. Its delay and expiry are those of the envelope.
#[derive(Debug, Clone)]
pub struct OutgoingMessage<'m> {
    /// The publisher's part.
    pub message: &'m NewMessage,
    /// Ours.
    pub envelope: Envelope,
}

/// A message as the broker delivers it, with our headers still among the others.
#[derive(Debug)]
pub struct ReceivedMessage {
    /// What it is acknowledged by. Tags grow in the order of delivery.
    pub tag: u64,
    /// The message; its id is empty if it has none.
    pub message: NewMessage,
    /// When it was published, if the broker knows.
    pub published_at: Option<Timestamp>,
}

/// What the broker holds for a queue.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct QueueCounts {
    /// Messages that no session has fetched.
    pub waiting: u64,
    /// Dead letters.
    pub dead: u64,
}

/// A sequence of small records that every replica reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Log {
    /// Definitions. It is read from its beginning, and keeps at least the last record of each key for ever.
    Catalogue,
    /// Announcements. It is read from its end, and need not keep any.
    Replicas,
}

impl Log {
    /// Its name at the broker.
    pub fn name(self) -> String {
        match self {
            Log::Catalogue => format!("{INTERNAL_PREFIX}catalogue"),
            Log::Replicas => format!("{INTERNAL_PREFIX}replicas"),
        }
    }
}

/// A record of a [`Log`].
#[derive(Debug)]
pub struct LogRecord {
    /// Its place in the catalogue, the same for every reader.
    pub offset: u64,
    /// Its JSON.
    pub value: Vec<u8>,
}

/// Follows a [`Log`].
#[async_trait]
pub trait LogReader: Send {
    /// Waits for the next record. Cancel safe. After an error the reader is dropped.
    async fn next(&mut self) -> Result<LogRecord, BackendError>;
}

/// Reads the dead letters that a queue had when the scan began. Those that are not removed stay.
#[async_trait]
pub trait DeadLetterScan: Send {
    /// The next dead letters, at most [`crate::limits::BATCH_MESSAGES`]; none at the end.
    async fn next_batch(&mut self) -> Result<Vec<ReceivedMessage>, BackendError>;

    /// Deletes dead letters of the last batch, by their tags.
    async fn remove(&mut self, tags: &[u64]) -> Result<(), BackendError>;

    /// Ends the scan, so that the next one and the counts see its effect.
    async fn finish(self: Box<Self>);
}

/// A client of a message broker. It connects and reconnects by itself, and every call has a deadline.
#[async_trait]
pub trait Broker: Send + Sync {
    /// Which broker it is.
    fn kind(&self) -> BackendKind;

    /// Tells whether the broker is reachable, but takes no publishes until consumers have made room.
    fn blocks_publishers(&self) -> bool {
        false
    }

    /// Creates a topic, unless it exists.
    async fn create_topic(&self, topic: &str) -> Result<(), BackendError>;

    /// Deletes a topic, if it exists.
    async fn delete_topic(&self, topic: &str) -> Result<(), BackendError>;

    /// Counts the messages that a topic keeps outside of its queues.
    async fn topic_size(&self, topic: &str) -> Result<u64, BackendError>;

    /// Fails if the broker's protocol cannot carry a message unchanged.
    ///
    /// # Errors
    /// Naming the field and its limit.
    fn check(&self, _message: &NewMessage) -> Result<(), BackendError> {
        Ok(())
    }

    /// Fails if a topic will refuse a message of this length, for a delayed one whose publisher is told now.
    async fn check_size(&self, _topic: &str, _bytes: u64) -> Result<(), BackendError> {
        Ok(())
    }

    /// Fits the queue of a new subscription to what other programs have declared, or fails if it would miss messages.
    async fn plan_queue(&self, _queue: &mut Queue) -> Result<(), BackendError> {
        Ok(())
    }

    /// Creates a queue with its dead letters, unless it exists.
    async fn create_queue(&self, queue: &Queue) -> Result<(), BackendError>;

    /// Deletes a queue with its dead letters, if it exists.
    async fn delete_queue(&self, queue: &Queue) -> Result<(), BackendError>;

    /// Moves a queue without a session. Only called if the broker supports seeking, and never with a sequence.
    async fn seek(&self, queue: &Queue, to: TopicPosition) -> Result<(), BackendError>;

    /// Drops the messages of a queue without a session.
    async fn purge(&self, queue: &Queue) -> Result<(), BackendError> {
        self.seek(queue, TopicPosition::Latest).await
    }

    /// Counts what a queue holds.
    async fn counts(&self, queue: &Queue) -> Result<QueueCounts, BackendError>;

    /// Publishes messages in order, and returns for each whether the broker has confirmed that it is stored. The error
    /// `NoTopic` asks the caller to create the topic and its queues again.
    async fn publish(&self, to: &Destination, messages: &[OutgoingMessage<'_>]) -> Vec<Result<(), BackendError>>;

    /// Feeds a session from its queue, and passes its acknowledgements on, until the session closes or the connection fails.
    /// What is not acknowledged by then goes back to the queue, in order. A missing queue is created again.
    async fn consume(&self, session: &Session) -> Result<(), BackendError>;

    /// Begins to read the dead letters of a queue.
    async fn scan_dead_letters(&self, queue: &Queue) -> Result<Box<dyn DeadLetterScan>, BackendError>;

    /// Appends a record to a log, and waits for the confirm.
    async fn append(&self, log: Log, key: &str, value: &[u8]) -> Result<(), BackendError>;

    /// Begins to read a log, which is created if it is missing.
    async fn follow(&self, log: Log) -> Result<Box<dyn LogReader>, BackendError>;

    /// Closes its connections.
    async fn close(&self);
}
