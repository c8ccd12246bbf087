//! Feeds a session as a member of its queue's group, and commits what the session settles.
//!
//! Always true: nothing is committed during a rebalance, and the session ends if it loses a partition in one. The broker would
//! accept a commit for a partition that the member has just lost, and so set its new owner back.

use super::Kafka;
use super::audit::Gap;
use super::clients::{KIND, Reporter};
use super::offsets::{Positions, committed, to_commit, topic_ids};
use super::records::received;
use super::topics::{CHECK_DEADLINE, KafkaPartition};
use crate::layout::Purpose;
use crate::progress::FetchAction;
use crate::shares::{Demand, Load, Shares};
use basics::ignore_error;
use futures_util::{FutureExt, StreamExt};
use parking_lot::Mutex;
use queue_backend::BackendError;
use queue_broker::limits::{BATCH_MESSAGES, BROKER_DEADLINE};
use queue_broker::{Broker, Envelope, ReceivedMessage, Session};
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{
    BaseConsumer, CommitMode, Consumer, ConsumerContext, Rebalance, RebalanceProtocol, StreamConsumer,
};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::message::BorrowedMessage;
use rdkafka::{ClientContext, Message, Offset, TopicPartitionList};
use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, sleep_until};

/// How often settlements are committed. A replica that dies has those of this time delivered again.
/// A shorter interval sends more commits to the group's coordinator.
const COMMIT_INTERVAL: Duration = Duration::from_millis(100);
/// How often a full session decides which partitions to pause. A slow partition stalls the others for up to twice this time.
const REVIEW_INTERVAL: Duration = Duration::from_millis(500);
/// Records are delivered only if the ids of their topics were checked this recently. In a topic that was created again, the
/// client would continue at its old offsets.
const BUSY_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The same check while no records arrive, and after one that failed.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// What the callbacks of a member share with its session.
#[derive(Default)]
struct Member {
    reporter: Reporter,
    positions: Arc<Mutex<Positions>>,
    /// An assignment whose committed offsets have not been read yet.
    assigned: Mutex<Option<Vec<KafkaPartition>>>,
    /// From a revocation until the next assignment has been checked.
    is_revoked: AtomicBool,
    /// Another member has, or may have had, one of the partitions.
    has_lost_partition: AtomicBool,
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
            let mut assigned = self.assigned.lock();
            let partitions = assigned.get_or_insert_default();
            partitions.extend(list.elements().iter().map(|element| (element.topic().to_owned(), element.partition())));
        } else {
            self.revoke(consumer);
        }
        self.changed.notify_one();
    }
}

impl Member {
    fn revoke(&self, consumer: &BaseConsumer<Member>) {
        let was_revoked = self.is_revoked.swap(true, Ordering::Relaxed);
        let is_unsure = was_revoked || consumer.assignment_lost();
        if !is_unsure {
            // The partitions are still ours during this callback, and the client waits for the commit before it rejoins.
            ignore_error(self.commit(consumer, CommitMode::Async), "the settled messages are delivered again");
        }
        // The eager protocol revokes everything whenever any member comes or goes, and mostly gives it back.
        let is_final = matches!(consumer.rebalance_protocol(), RebalanceProtocol::Cooperative);
        self.has_lost_partition.fetch_or(is_unsure || is_final, Ordering::Relaxed);
        *self.assigned.lock() = None;
        for (_, progress) in self.positions.lock().iter_mut() {
            progress.begin_replay();
        }
    }

    fn commit(&self, consumer: &impl Consumer<Member>, mode: CommitMode) -> KafkaResult<()> {
        let offsets = to_commit(&self.positions.lock())?;
        if offsets.count() > 0 { consumer.commit(&offsets, mode) } else { Ok(()) }
    }
}

/// Where a message that the session holds came from.
struct HeldRecord {
    partition_index: usize,
    offset: i64,
    bytes: u64,
}

struct Feed<'f> {
    kafka: &'f Kafka,
    session: &'f Session,
    consumer: &'f Arc<StreamConsumer<Member>>,
    /// By their tags.
    held: hashbrown::HashMap<u64, HeldRecord>,
    shares: Shares,
    /// The partition of the last record, which is usually that of the next.
    last_index: usize,
    topic_ids: HashMap<String, u64>,
    checked_at: Instant,
    last_tag: u64,
    /// Partitions whose end has to be reached before an empty session means an empty queue.
    unread_count: Option<usize>,
    has_reached_end: bool,
    /// Whether it has replaced the commits for an earlier topic, and has to join again to fetch from the new ones.
    has_reset_offsets: bool,
    /// The last commit.
    committing: Option<JoinHandle<()>>,
}

pub(super) async fn run(kafka: &Kafka, session: &Session) -> Result<(), BackendError> {
    while run_member(kafka, session).await? {}
    Ok(())
}

/// Joins the group, and leaves it at the end of the session. Returns true if the session needs another member.
async fn run_member(kafka: &Kafka, session: &Session) -> Result<bool, BackendError> {
    let queue = session.queue();
    tokio::select! {
        biased;
        () = session.closed() => return Ok(false),
        restored = kafka.restore_queue(queue) => restored?,
    }
    let member = Member { reporter: kafka.clients.reporter.clone(), ..Member::default() };
    {
        // Counts of waiting messages use these positions, which are ahead of the committed offsets.
        let mut running = kafka.running.lock();
        running.retain(|_, positions| positions.strong_count() > 0);
        running.insert(queue.name.clone(), Arc::downgrade(&member.positions));
    }
    let consumer = kafka.clients.consumer(&kafka.installation().source(queue), member)?;
    let topics = kafka.read_topics(queue);
    consumer
        .subscribe(&Vec::from_iter(topics.iter().map(String::as_str)))
        .map_err(|error| kafka.clients.failed(&error))?;
    let mut feed = Feed {
        kafka,
        session,
        consumer: &consumer,
        held: hashbrown::HashMap::new(),
        shares: Shares::new(Load { count: session.prefetch().into(), bytes: session.bytes_max() }),
        last_index: 0,
        topic_ids: HashMap::new(),
        checked_at: Instant::now(),
        last_tag: 0,
        unread_count: None,
        has_reached_end: false,
        has_reset_offsets: false,
        committing: None,
    };
    let outcome = tokio::select! {
        Err(error) = feed.run() => Err(error),
        () = session.closed() => Ok(false),
    };
    let needs_member = feed.has_reset_offsets && feed.last_tag == 0;
    // Leasing stops before the member leaves the group, which can take seconds.
    if !needs_member {
        session.close();
    }
    // Record the last settlements. Leaving the group revokes the partitions, and that callback commits them.
    feed.acknowledge();
    // A running commit holds a reference to the client, which leaves the group only when the last one is dropped.
    if let Some(committing) = feed.committing {
        ignore_error(tokio::time::timeout(BROKER_DEADLINE, committing).await, "the client closes when the commit ends");
    }
    consumer.close().await;
    kafka.running.lock().remove(&queue.name);
    if needs_member { Ok(true) } else { outcome }
}

impl Feed<'_> {
    async fn run(&mut self) -> Result<std::convert::Infallible, BackendError> {
        let consumer = self.consumer;
        let session = self.session;
        let member = consumer.context();
        let mut ticks = tokio::time::interval(COMMIT_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut reviews = tokio::time::interval(REVIEW_INTERVAL);
        reviews.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let capacity = self.resume_partitions().map_err(|error| self.kafka.clients.failed(&error))?;
            // Group changes come first and records last, so a busy topic cannot delay a revocation or a commit. A full
            // session stops polling until partitions are paused, since a poll could return another record.
            tokio::select! {
                biased;
                () = member.changed.notified() => self.follow_group().await?,
                () = session.acks_due() => self.acknowledge(),
                _ = ticks.tick(), if self.may_need_commit() => self.commit(),
                _ = reviews.tick(), if !self.held.is_empty() => {
                    self.pause_partitions().map_err(|error| self.kafka.clients.failed(&error))?;
                }
                () = sleep_until(self.checked_at + IDLE_CHECK_INTERVAL), if !self.topic_ids.is_empty() => {
                    self.check_topics(Duration::ZERO).await?;
                }
                first = consumer.recv(), if capacity.is_some() || self.shares.are_all_paused() => {
                    // Polling runs the callbacks.
                    self.follow_group().await?;
                    self.check_topics(BUSY_CHECK_INTERVAL).await?;
                    // Consumers get a whole interval before their partitions can count as slow.
                    if self.held.is_empty() {
                        reviews.reset();
                    }
                    self.deliver(first, capacity.unwrap_or_default())?;
                }
            }
        }
    }

    /// Resumes the partitions that have drained, and returns how much the session may take.
    fn resume_partitions(&mut self) -> KafkaResult<Option<Load>> {
        if self.session.is_out_of_memory() {
            return Ok(None);
        }
        let resumed = self.shares.resume();
        if !resumed.is_empty() {
            self.consumer.resume(&self.partition_list(&resumed))?;
        }
        Ok(self.shares.capacity())
    }

    fn pause_partitions(&mut self) -> KafkaResult<()> {
        let demand = if self.session.is_out_of_memory() {
            Demand::OutOfMemory
        } else if self.session.has_ready() {
            Demand::Met
        } else {
            Demand::Starved
        };
        let paused = self.shares.review(demand);
        if paused.is_empty() { Ok(()) } else { self.consumer.pause(&self.partition_list(&paused)) }
    }

    fn partition_list(&self, indexes: &[usize]) -> TopicPartitionList {
        let positions = self.consumer.context().positions.lock();
        let mut list = TopicPartitionList::new();
        for index in indexes {
            let (topic, partition) = &positions[*index].0;
            list.add_partition(topic, *partition);
        }
        list
    }

    /// Fails if a topic was created again. The commits name the earlier topic, so the next session starts at the beginning.
    async fn check_topics(&mut self, interval: Duration) -> Result<(), BackendError> {
        if self.checked_at.elapsed() < interval || self.topic_ids.is_empty() {
            return Ok(());
        }
        let Ok(Ok(current)) = tokio::time::timeout(CHECK_DEADLINE, topic_ids(self.kafka, self.session.queue())).await
        else {
            self.checked_at = Instant::now() + IDLE_CHECK_INTERVAL;
            return Ok(());
        };
        self.checked_at = Instant::now();
        match current.iter().find(|(topic, id)| self.topic_ids.get(*topic) != Some(id)) {
            Some((topic, _)) => Err(KIND.unavailable(format!("the topic {topic} was deleted and created again"))),
            None => Ok(()),
        }
    }

    async fn follow_group(&mut self) -> Result<(), BackendError> {
        let member = self.consumer.context();
        if member.has_lost_partition.load(Ordering::Relaxed) {
            return Err(KIND.unavailable("the group is rebalancing"));
        }
        let Some(mut assigned) = member.assigned.lock().take() else { return Ok(()) };
        let known = Vec::from_iter(member.positions.lock().iter().map(|(partition, _)| partition.clone()));
        if member.is_revoked.load(Ordering::Relaxed) && !known.iter().all(|partition| assigned.contains(partition)) {
            return Err(KIND.unavailable("the group has given partitions to another member"));
        }
        member.is_revoked.store(false, Ordering::Relaxed);
        // Other members hold all partitions, so no record and no end of a partition will arrive to open the session.
        if assigned.is_empty() {
            self.session.opened();
        }
        self.unread_count = Some(assigned.len());
        assigned.retain(|partition| !known.contains(partition));
        self.add_partitions(assigned).await?;
        // A pause outlasts a rebalance.
        let resumed = self.shares.assign(member.positions.lock().len());
        self.consumer.resume(&self.partition_list(&resumed)).map_err(|error| self.kafka.clients.failed(&error))
    }

    /// Reads the commits of new partitions. That precedes their records, because the metadata lists the records to skip.
    async fn add_partitions(&mut self, partitions: Vec<KafkaPartition>) -> Result<(), BackendError> {
        let queue = self.session.queue();
        if self.topic_ids.is_empty() {
            self.topic_ids = topic_ids(self.kafka, queue).await?;
            self.checked_at = Instant::now();
        }
        let mut added = committed(&self.kafka.clients, self.consumer, partitions).await?;
        let mut is_stale = false;
        for ((topic, _), progress) in &mut added {
            let id =
                self.topic_ids.get(topic).ok_or_else(|| KIND.unavailable(format!("the topic {topic} is missing")))?;
            is_stale |= progress.identify(Some(*id));
        }
        self.consumer.context().positions.lock().extend(added);
        if !is_stale {
            return Ok(());
        }
        let consumer = self.consumer.clone();
        self.kafka.clients.blocking(move || consumer.context().commit(consumer.as_ref(), CommitMode::Sync)).await?;
        self.has_reset_offsets = true;
        Err(KIND.unavailable("a topic was deleted and created again"))
    }

    /// Hands a record, and those that are ready after it, to the session.
    fn deliver(&mut self, first: KafkaResult<BorrowedMessage<'_>>, capacity: Load) -> Result<(), BackendError> {
        let consumer = self.consumer;
        let mut batch = Vec::new();
        let mut bytes = 0;
        let mut next = Some(first);
        let mut step_count = 0;
        let mut records = consumer.stream();
        while let Some(polled) = next.take() {
            match polled {
                Ok(record) => {
                    bytes += record.payload_len() as u64;
                    batch.extend(self.take(&record)?);
                }
                Err(error) => self.note(&error)?,
            }
            step_count += 1;
            // Any poll may run a callback. Before an assignment is processed, another poll could return a record whose partition
            // has no position yet. The byte limit is needed because the session's memory is checked only between batches.
            let is_assigned = self.unread_count.is_some() && !consumer.context().is_revoked.load(Ordering::Relaxed);
            if is_assigned
                && step_count < capacity.count.min(BATCH_MESSAGES.into())
                && bytes < capacity.bytes.min(basics::MIB)
            {
                next = records.next().now_or_never().flatten();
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
        if !positions.get(self.last_index).is_some_and(|(partition, _)| is_from(record, partition)) {
            let found = positions.iter().position(|(partition, _)| is_from(record, partition));
            self.last_index = found.ok_or_else(|| KIND.unavailable("the group is rebalancing"))?;
        }
        let queue = self.session.queue();
        let (partition, progress) = &mut positions[self.last_index];
        let purpose = if queue.topic.is_some() { Purpose::Messages } else { Purpose::Waiting };
        // Offsets are unique only within a partition, so the session gets tags that grow in the order of delivery.
        let received = received(self.last_tag + 1, record, purpose);
        for offsets in progress.unread_below(record.offset()) {
            let is_confirmed = received.message.headers.iter().any(|(name, _)| Envelope::is_own_header(name));
            let precedes_confirmed = is_confirmed && received.published_at >= Some(queue.created_at);
            self.kafka.audit(queue).lock().add_gap(partition, Gap { offsets, precedes_confirmed });
        }
        match progress.fetched(record.offset()) {
            FetchAction::Deliver => {
                let bytes = record.payload_len() as u64;
                self.last_tag = received.tag;
                self.held.insert(
                    received.tag,
                    HeldRecord { partition_index: self.last_index, offset: record.offset(), bytes },
                );
                self.shares.add(self.last_index, bytes);
                Ok(Some(received))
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
        for record in tags.iter().filter_map(|tag| self.held.remove(tag)) {
            positions[record.partition_index].1.settle(record.offset);
            self.shares.settle(record.partition_index, record.bytes);
        }
        member.is_dirty.fetch_or(!tags.is_empty(), Ordering::Relaxed);
    }

    /// An idle member has nothing to commit, and needs no timer for that.
    fn may_need_commit(&self) -> bool {
        // A commit that fails sets the flag before it finishes.
        self.has_reached_end
            || self.committing.as_ref().is_some_and(|last| !last.is_finished())
            || self.consumer.context().is_dirty.load(Ordering::Relaxed)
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
            if member.is_revoked.load(Ordering::Relaxed) || member.commit(consumer.as_ref(), CommitMode::Sync).is_err()
            {
                member.is_dirty.store(true, Ordering::Relaxed);
            }
        }));
    }
}

fn is_from(record: &BorrowedMessage<'_>, partition: &KafkaPartition) -> bool {
    record.partition() == partition.1 && record.topic() == partition.0
}
