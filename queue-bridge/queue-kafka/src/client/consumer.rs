//! Feeds a session as a member of its queue's group, and commits what the session settles.
//!
//! Always true: the session ends at the first revocation, and commits nothing after it. The broker would accept a commit for a
//! partition that the member has just lost, and so set its new owner back.

use super::clients::{KIND, Reporter};
use super::offsets::{Positions, committed, to_commit};
use super::records::received;
use super::topics::{KafkaPartition, Purpose};
use super::{Kafka, read_topics};
use crate::progress::FetchAction;
use basics::ignore_error;
use futures_util::FutureExt;
use parking_lot::Mutex;
use queue_backend::BackendError;
use queue_broker::limits::{BATCH_MESSAGES, BROKER_DEADLINE};
use queue_broker::{Broker, ReceivedMessage, Session};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer, ConsumerContext, Rebalance, StreamConsumer};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::BorrowedMessage;
use rdkafka::{ClientContext, Message, Offset};
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior};

/// How often settlements are committed. A replica that dies has those of this time delivered again.
/// A shorter interval sends more commits to the group's coordinator.
const COMMIT_INTERVAL: Duration = Duration::from_millis(100);
/// A session that is full for this long pauses its partitions, so that it can poll for the events of its group. Pausing
/// sooner would cost throughput, since it drops what was fetched ahead.
const PAUSE_AFTER: Duration = Duration::from_secs(1);

/// What the callbacks of a member share with its session.
#[derive(Default)]
struct Member {
    reporter: Reporter,
    positions: Arc<Mutex<Positions>>,
    /// An assignment whose committed offsets have not been read yet.
    assigned: Mutex<Option<Vec<KafkaPartition>>>,
    is_revoked: AtomicBool,
    /// Positions have changed since the last commit, or that one failed.
    is_dirty: AtomicBool,
    changed: Notify,
}

impl ClientContext for Member {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, text: &str) {
        self.reporter.log(level, facility, text);
    }

    fn error(&self, error: KafkaError, reason: &str) {
        self.reporter.error(error, reason);
    }
}

impl ConsumerContext for Member {
    fn pre_rebalance(&self, consumer: &BaseConsumer<Self>, rebalance: &Rebalance<'_>) {
        // An assignment is only noted here. The callback runs inside a poll, and reading the committed offsets blocks.
        if let Rebalance::Assign(list) = rebalance {
            let partitions =
                list.elements().iter().map(|element| (element.topic().to_owned(), element.partition())).collect();
            *self.assigned.lock() = Some(partitions);
        } else if !self.is_revoked.swap(true, Ordering::Relaxed) && !consumer.assignment_lost() {
            // The partitions are still ours during this callback, and the client waits for the commit before it rejoins.
            ignore_error(self.commit(consumer, CommitMode::Async), "the settled messages are delivered again");
        }
        self.changed.notify_one();
    }
}

impl Member {
    fn commit(&self, consumer: &impl Consumer<Member>, mode: CommitMode) -> KafkaResult<()> {
        let offsets = to_commit(&self.positions.lock())?;
        if offsets.count() > 0 { consumer.commit(&offsets, mode) } else { Ok(()) }
    }
}

struct Feed<'f> {
    kafka: &'f Kafka,
    session: &'f Session,
    consumer: &'f Arc<StreamConsumer<Member>>,
    /// The index of the partition and the offset of each message that the session holds.
    positions: HashMap<u64, (usize, i64)>,
    last_tag: u64,
    /// Partitions whose end has to be reached before an empty session means an empty queue.
    unread_count: Option<usize>,
    has_reached_end: bool,
    full_since: Option<Instant>,
    is_paused: bool,
    /// The last commit.
    committing: Option<JoinHandle<()>>,
}

pub(super) async fn run(kafka: &Kafka, session: &Session) -> Result<(), BackendError> {
    let queue = session.queue();
    tokio::select! {
        created = kafka.create_queue(queue) => created?,
        () = session.closed() => return Ok(()),
    }
    let member = Member { reporter: kafka.clients.reporter.clone(), ..Member::default() };
    {
        // Counts of waiting messages use these positions, which are ahead of the committed offsets.
        let mut running = kafka.running.lock();
        running.retain(|_, positions| positions.strong_count() > 0);
        running.insert(queue.name.clone(), Arc::downgrade(&member.positions));
    }
    let consumer = kafka.clients.consumer(&queue.name, member)?;
    let topics = read_topics(queue);
    consumer
        .subscribe(&Vec::from_iter(topics.iter().map(String::as_str)))
        .map_err(|error| kafka.clients.failed(&error))?;
    let mut feed = Feed {
        kafka,
        session,
        consumer: &consumer,
        positions: HashMap::new(),
        last_tag: 0,
        unread_count: None,
        has_reached_end: false,
        full_since: None,
        is_paused: false,
        committing: None,
    };
    let outcome = tokio::select! {
        Err(error) = feed.run() => Err(error),
        () = session.closed() => Ok(()),
    };
    // Record the last settlements. Leaving the group revokes the partitions, and that callback commits them.
    feed.acknowledge();
    // Leases end before the member leaves the group, which can take seconds.
    session.close();
    // A running commit holds a reference to the client, which leaves the group only when the last one is dropped.
    if let Some(committing) = feed.committing {
        ignore_error(tokio::time::timeout(BROKER_DEADLINE, committing).await, "the client closes when the commit ends");
    }
    consumer.close().await;
    kafka.running.lock().remove(&queue.name);
    outcome
}

impl Feed<'_> {
    async fn run(&mut self) -> Result<std::convert::Infallible, BackendError> {
        let consumer = self.consumer;
        let session = self.session;
        let member = consumer.context();
        let mut ticks = tokio::time::interval(COMMIT_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let available = self.capacity();
            self.pause_or_resume(available).map_err(|error| self.kafka.clients.failed(&error))?;
            // Group changes come first and records last, so a busy topic cannot delay a revocation or a commit. A full
            // session stops polling until its partitions are paused, since a poll could return another record.
            tokio::select! {
                biased;
                () = member.changed.notified() => self.follow_group().await?,
                () = session.acks_due() => self.acknowledge(),
                _ = ticks.tick() => self.commit(),
                first = consumer.recv(), if available > 0 || self.is_paused => {
                    // Polling runs the callbacks.
                    self.follow_group().await?;
                    self.deliver(first, available)?;
                }
            }
        }
    }

    /// How many more messages the session may take.
    fn capacity(&self) -> usize {
        let free = usize::from(self.session.prefetch()).saturating_sub(self.session.held_count());
        if self.session.is_out_of_memory() { 0 } else { free }
    }

    fn pause_or_resume(&mut self, available: usize) -> KafkaResult<()> {
        self.full_since = (available == 0).then(|| self.full_since.unwrap_or_else(Instant::now));
        // Fetching resumes only when over a tenth of the prefetch is free. Otherwise a slow consumer would cause a
        // pause and a new fetch for every message that it settles.
        if !self.is_paused && self.full_since.is_some_and(|since| since.elapsed() > PAUSE_AFTER) {
            self.consumer.pause(&self.consumer.assignment()?)?;
            self.is_paused = true;
        } else if self.is_paused && available > usize::from(self.session.prefetch()) / 10 {
            self.consumer.resume(&self.consumer.assignment()?)?;
            self.is_paused = false;
        }
        Ok(())
    }

    async fn follow_group(&mut self) -> Result<(), BackendError> {
        let member = self.consumer.context();
        if member.is_revoked.load(Ordering::Relaxed) {
            return Err(KIND.unavailable("the group is rebalancing"));
        }
        let Some(partitions) = member.assigned.lock().take() else { return Ok(()) };
        // Other members hold all partitions, so no record and no end of a partition will arrive to open the session.
        if partitions.is_empty() {
            self.session.opened();
        }
        self.unread_count = Some(partitions.len());
        // The commits are read before any record is handled, because their metadata lists the records to skip.
        *member.positions.lock() = committed(&self.kafka.clients, self.consumer, partitions).await?;
        Ok(())
    }

    /// Hands a record, and those that are ready after it, to the session.
    fn deliver(&mut self, first: KafkaResult<BorrowedMessage<'_>>, available: usize) -> Result<(), BackendError> {
        let consumer = self.consumer;
        let mut batch = Vec::new();
        let mut bytes = 0;
        let mut next = Some(first);
        let mut step_count = 0;
        // Any poll may run the revocation callback. A record that comes after it is left to the partition's next owner.
        while let Some(polled) = next.take()
            && !consumer.context().is_revoked.load(Ordering::Relaxed)
        {
            match polled {
                Ok(record) => {
                    bytes += record.payload_len() as u64;
                    batch.extend(self.take(&record)?);
                }
                Err(error) => self.note(&error)?,
            }
            step_count += 1;
            // Before the first assignment is processed, another poll could return a record whose partition has no
            // position yet. The byte limit is needed because the session's memory is checked only between batches.
            let is_assigned = self.unread_count.is_some();
            if is_assigned && step_count < available.min(BATCH_MESSAGES.into()) && bytes < basics::MIB {
                next = consumer.recv().now_or_never();
            }
        }
        // The session opens with its first messages, or when all partitions are read to their ends. The messages are
        // handed over first, so that a waiting pull does not find an empty window.
        let is_open = !batch.is_empty() || self.unread_count == Some(0);
        self.session.deliver(batch);
        if is_open {
            self.session.opened();
        }
        Ok(())
    }

    fn take(&mut self, record: &BorrowedMessage<'_>) -> Result<Option<ReceivedMessage>, BackendError> {
        let member = self.consumer.context();
        let mut positions = member.positions.lock();
        let wanted = (record.topic(), record.partition());
        let found = positions.binary_search_by(|(assigned, _)| {
            let (topic, partition) = assigned;
            (topic.as_str(), *partition).cmp(&wanted)
        });
        let index = found.map_err(|_| KIND.unavailable("the group is rebalancing"))?;
        match positions[index].1.fetched(record.offset()) {
            // Offsets are unique only within a partition, so the session gets tags that grow in the order of delivery.
            FetchAction::Deliver => {
                self.last_tag += 1;
                self.positions.insert(self.last_tag, (index, record.offset()));
                Ok(Some(received(self.last_tag, record, Purpose::Messages)))
            }
            FetchAction::Skip => Ok(None),
            FetchAction::Rewound => Err(KIND.unavailable("a partition went back to an earlier offset")),
        }
    }

    /// The client retries after other errors by itself.
    fn note(&mut self, error: &KafkaError) -> Result<(), BackendError> {
        use RDKafkaErrorCode::*;
        match error {
            KafkaError::PartitionEOF(_) => {
                self.has_reached_end = true;
                self.unread_count = self.unread_count.map(|count| count.saturating_sub(1));
            }
            KafkaError::MessageConsumptionFatal(_)
            | KafkaError::MessageConsumption(
                TopicAuthorizationFailed
                | GroupAuthorizationFailed
                | UnknownTopicOrPartition
                | InconsistentGroupProtocol
                | InvalidSessionTimeout,
            ) => return Err(self.kafka.clients.failed(error)),
            other => {
                let queue = self.session.queue().name.as_str();
                let error = other.to_string();
                tracing::warn!(queue, error = error.as_str(), "a consumer of Kafka met an error, and keeps trying");
            }
        }
        Ok(())
    }

    fn acknowledge(&mut self) {
        let member = self.consumer.context();
        let tags = self.session.take_acks();
        let mut positions = member.positions.lock();
        for (index, offset) in tags.iter().filter_map(|tag| self.positions.remove(tag)) {
            positions[index].1.settle(offset);
        }
        member.is_dirty.fetch_or(!tags.is_empty(), Ordering::Relaxed);
    }

    fn commit(&mut self) {
        let member = self.consumer.context();
        // Transaction markers and aborted records have offsets but are never delivered. At the end of a partition the
        // client's position is adopted, or they would count as waiting messages.
        if self.has_reached_end {
            self.has_reached_end = false;
            let read = self.consumer.position().unwrap_or_default();
            for ((topic, partition), progress) in member.positions.lock().iter_mut() {
                if let Some(Offset::Offset(next)) = read.find_partition(topic, *partition).map(|entry| entry.offset()) {
                    member.is_dirty.fetch_or(progress.pass(next), Ordering::Relaxed);
                }
            }
        }
        // Only one commit runs at a time, so an older one cannot overwrite a newer one. The flag is cleared before the
        // positions are read, so a settlement during the commit causes another.
        if self.committing.as_ref().is_some_and(|last| !last.is_finished())
            || !member.is_dirty.swap(false, Ordering::Relaxed)
        {
            return;
        }
        // rdkafka 0.40 never reports the outcome of an asynchronous commit, so this one blocks a thread.
        let consumer = self.consumer.clone();
        self.committing = Some(tokio::task::spawn_blocking(move || {
            let member = consumer.context();
            if !member.is_revoked.load(Ordering::Relaxed) && member.commit(consumer.as_ref(), CommitMode::Sync).is_err()
            {
                member.is_dirty.store(true, Ordering::Relaxed);
            }
        }));
    }
}
