//! What a message broker has to provide.

use crate::envelope::Envelope;
use crate::losses::Losses;
use crate::names::Installation;
use crate::queue::{Destination, Queue, ReceivedMessage};
use crate::requirements::{Check, Workload};
use crate::session::Session;
use crate::topic_ids::TopicIds;
use async_trait::async_trait;
use queue_backend::{BackendError, BackendKind};
use queue_engine::{NewMessage, TopicPosition};
use std::time::Duration;

/// What a broker's client shares with its backend.
#[derive(Clone)]
pub struct BrokerContext {
    /// Gives the internal names.
    pub installation: Installation,
    /// Whether a missing topic or subscription is created when it is used.
    pub creates_on_use: bool,
    /// Where lost messages are reported.
    pub losses: Losses,
}

/// A message to publish. Its delay and expiry are those of the envelope.
#[derive(Debug, Clone)]
pub struct OutgoingMessage<'m> {
    /// The publisher's part.
    pub message: &'m NewMessage,
    /// Ours.
    pub envelope: Envelope,
}

/// What the broker holds for a queue.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct QueueCounts {
    /// Messages that no session has fetched.
    pub waiting: u64,
    /// Dead letters.
    pub dead: u64,
    /// Whether messages wait in a queue of ours that a policy may delete while it has no consumer.
    pub needs_consumer: bool,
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
    pub fn name(self, installation: &Installation) -> String {
        match self {
            Log::Catalogue => installation.singleton("catalogue"),
            Log::Replicas => installation.singleton("replicas"),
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

    /// Tells whether a topic exists.
    async fn has_topic(&self, topic: &str) -> Result<bool, BackendError>;

    /// Creates a topic, unless it exists.
    async fn create_topic(&self, topic: &str) -> Result<(), BackendError>;

    /// Makes an existing topic deliver to all its queues, after a publish has failed with `NoTopic`.
    async fn connect_topic(&self, _topic: &str, _queues: &[Queue]) -> Result<(), BackendError> {
        Ok(())
    }

    /// Deletes a topic, if it exists.
    async fn delete_topic(&self, topic: &str) -> Result<(), BackendError>;

    /// Deletes what the queue-bridge keeps for a topic, but not the topic.
    async fn release_topic(&self, _topic: &str) -> Result<(), BackendError> {
        Ok(())
    }

    /// Drops what this replica remembers of an earlier topic of the same name, whose messages were deleted on purpose.
    fn forget_topic(&self, _topic: &str) {}

    /// Counts the messages that a topic keeps outside of its queues.
    async fn topic_size(&self, topic: &str) -> Result<u64, BackendError>;

    /// Fails if the broker's protocol cannot carry a message unchanged.
    ///
    /// # Errors
    /// Naming the field and its limit.
    fn check(&self, _message: &NewMessage) -> Result<(), BackendError> {
        Ok(())
    }

    /// Fails if a topic would refuse a delayed message when it is due, so that its publisher can be told now.
    async fn check_delayed(&self, _topic: &str, _message: &NewMessage) -> Result<(), BackendError> {
        Ok(())
    }

    /// Fits the queue of a new subscription to what other programs have declared, or fails if it would miss messages.
    async fn plan_queue(&self, _queue: &mut Queue) -> Result<(), BackendError> {
        Ok(())
    }

    /// Fails if another program's queue is of a kind whose messages a subscription would lose. Changes nothing.
    async fn check_takeover(&self, _queue: &Queue) -> Result<(), BackendError> {
        Ok(())
    }

    /// Tells whether a new queue would continue at a position that other consumers have reached in its topic.
    async fn has_position(&self, _queue: &Queue) -> Result<bool, BackendError> {
        Ok(false)
    }

    /// Creates a queue with its dead letters, unless it exists.
    async fn create_queue(&self, queue: &Queue) -> Result<(), BackendError>;

    /// Like [`Broker::create_queue`], for a queue that should exist. If it does not, that is reported as a loss.
    async fn restore_queue(&self, queue: &Queue) -> Result<(), BackendError> {
        self.create_queue(queue).await
    }

    /// Binds a queue to its topic again, and removes the bindings that only its `previous` definition had.
    async fn bind_queue(&self, _queue: &Queue, _previous: &Queue) -> Result<(), BackendError> {
        Ok(())
    }

    /// Fails if the broker would refuse [`Broker::delete_queue`]. Changes nothing.
    async fn check_deletion(&self, _queue: &Queue) -> Result<(), BackendError> {
        Ok(())
    }

    /// Deletes a queue with its dead letters, if it exists.
    async fn delete_queue(&self, queue: &Queue) -> Result<(), BackendError>;

    /// Tells whether [`Broker::delete_queue`] leaves the queue or group to the program that it was taken over from.
    fn keeps_source(&self, _queue: &Queue) -> bool {
        false
    }

    /// Stops sending retries to a queue that stays at the broker.
    async fn release_queue(&self, _queue: &Queue) -> Result<(), BackendError> {
        Ok(())
    }

    /// Moves a queue without a session. Only called if the broker supports seeking, and never with a sequence.
    async fn seek(&self, queue: &Queue, to: TopicPosition) -> Result<(), BackendError>;

    /// Drops the messages of a queue without a session.
    async fn purge(&self, queue: &Queue) -> Result<(), BackendError> {
        self.seek(queue, TopicPosition::Latest).await
    }

    /// Counts what a queue holds.
    async fn counts(&self, queue: &Queue) -> Result<QueueCounts, BackendError>;

    /// The ids of the existing topics that hold a queue's messages, read at most `age_max` ago. Empty if topics have no ids.
    async fn topic_ids(&self, _queue: &Queue, _age_max: Duration) -> Result<TopicIds, BackendError> {
        Ok(TopicIds::new())
    }

    /// Publishes messages in order, and returns for each whether the broker has confirmed that it is stored. The error
    /// `NoTopic` asks the caller to restore the destination.
    async fn publish(&self, to: &Destination, messages: &[OutgoingMessage<'_>]) -> Vec<Result<(), BackendError>>;

    /// Feeds a session from its queue, and passes its acknowledgements on, until the session closes or the connection fails.
    /// What is not acknowledged by then goes back to the queue, in order. A missing queue is created again.
    async fn consume(&self, session: &Session) -> Result<(), BackendError>;

    /// Begins to read the dead letters of a queue.
    async fn scan_dead_letters(&self, queue: &Queue) -> Result<Box<dyn DeadLetterScan>, BackendError>;

    /// Begins to read the delayed and unrouted messages that a policy has evicted from their queues; `None` without any.
    async fn scan_evicted(&self) -> Result<Option<Box<dyn DeadLetterScan>>, BackendError> {
        Ok(None)
    }

    /// Tells whether a replica of this installation has ever started, or its catalogue was prepared.
    async fn has_catalogue(&self) -> Result<bool, BackendError>;

    /// Verifies the permissions and settings that a workload needs. Leaves nothing behind at the broker.
    async fn verify(&self, workload: &Workload) -> Vec<Check>;

    /// Appends a record to a log, and waits for the confirm.
    async fn append(&self, log: Log, key: &str, value: &[u8]) -> Result<(), BackendError>;

    /// Begins to read a log, which is created if it is missing.
    async fn follow(&self, log: Log) -> Result<Box<dyn LogReader>, BackendError>;

    /// Closes its connections.
    async fn close(&self);
}
