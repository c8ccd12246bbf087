//! The committed offsets of a group: reading them, counting what lies beyond them, and moving them.

use super::Kafka;
use super::audit::PartitionState;
use super::clients::{Clients, KIND};
use super::topics::{KafkaPartition, POLL_INTERVAL, Watermarks};
use super::verify::RULES_AGE_MAX;
use crate::progress::Progress;
use basics::Timestamp;
use queue_backend::{BackendError, Capability};
use queue_broker::Queue;
use queue_broker::limits::BROKER_DEADLINE;
use queue_engine::TopicPosition;
use rdkafka::consumer::{CommitMode, Consumer, ConsumerContext, StreamConsumer};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::{Offset, TopicPartitionList};
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

/// The progress in each partition.
pub(super) type Positions = Vec<(KafkaPartition, Progress)>;

/// How long the depth of a subscription without a session can miss that another program has set its group back.
const COMMITS_AGE_MAX: Duration = Duration::from_secs(300);

/// What a group had committed when it was last read.
pub(super) struct KnownCommits {
    positions: Positions,
    /// When its queue was created.
    created_at: Timestamp,
    read_at: Instant,
}

impl KnownCommits {
    fn is_at_end(&self, watermarks: &Watermarks) -> bool {
        let ends = self.positions.iter().filter(|(partition, progress)| {
            watermarks.get(partition).is_some_and(|(_, high)| *high == progress.next().unwrap_or(0))
        });
        self.read_at.elapsed() < COMMITS_AGE_MAX && ends.count() == watermarks.len()
    }
}

fn partition_list<'p>(
    partitions: impl Iterator<Item = (&'p KafkaPartition, Offset)>,
) -> KafkaResult<TopicPartitionList> {
    let mut list = TopicPartitionList::new();
    for ((topic, partition), offset) in partitions {
        list.add_partition_offset(topic, *partition, offset)?;
    }
    Ok(list)
}

/// Repeats a blocking call to a group's coordinator, which may be starting, moving, or waiting for a member to leave.
fn patiently<T>(call: impl Fn() -> KafkaResult<T>) -> KafkaResult<T> {
    let end = Instant::now() + BROKER_DEADLINE;
    loop {
        match call() {
            Err(error)
                if Instant::now() < end
                    && error.rdkafka_error_code() != Some(RDKafkaErrorCode::GroupAuthorizationFailed) =>
            {
                std::thread::sleep(4 * POLL_INTERVAL);
            }
            outcome => return outcome,
        }
    }
}

/// Reads what a group has committed for some partitions.
pub(super) async fn committed<C: ConsumerContext + 'static>(
    clients: &Clients,
    consumer: &Arc<StreamConsumer<C>>,
    partitions: Vec<KafkaPartition>,
) -> Result<Positions, BackendError> {
    if partitions.is_empty() {
        return Ok(Positions::new());
    }
    let consumer = consumer.clone();
    clients.blocking(move || patiently(|| read_committed(&consumer, &partitions))).await
}

/// Asks the broker for the committed offsets, blocking the thread.
fn read_committed<C: ConsumerContext + 'static>(
    consumer: &StreamConsumer<C>,
    partitions: &[KafkaPartition],
) -> KafkaResult<Positions> {
    let wanted = partition_list(partitions.iter().map(|partition| (partition, Offset::Invalid)))?;
    let found = consumer.committed_offsets(wanted, BROKER_DEADLINE / 2)?;
    let mut positions = Positions::new();
    for element in found.elements() {
        element.error()?;
        let offset = if let Offset::Offset(offset) = element.offset() { Some(offset) } else { None };
        // The library panics at metadata that is not UTF-8, which another client may have written.
        let metadata = basics::contain_panic(|| element.metadata()).unwrap_or_default();
        positions.push(((element.topic().to_owned(), element.partition()), Progress::resume(offset, metadata)));
    }
    Ok(positions)
}

/// Tells whether a queue's group has committed an offset for any partition of the published topic.
pub(super) async fn has_commits(kafka: &Kafka, queue: &Queue) -> Result<bool, BackendError> {
    let watermarks = kafka.topics.watermarks(queue.topic.iter().cloned().collect()).await?;
    let owned = kafka.clients.consumer(&kafka.installation().source(queue), kafka.clients.reporter.clone())?;
    let consumer = Arc::clone(&owned);
    let positions = committed(&kafka.clients, &consumer, watermarks.into_keys().collect()).await?;
    Ok(positions.iter().any(|(_, progress)| progress.next().is_some()))
}

/// Commits the beginning of each partition for which a new queue's group has no offset. Without an offset, nothing would show
/// that retention has removed messages before the first pull.
pub(super) async fn commit_beginning(kafka: &Kafka, queue: &Queue) -> Result<(), BackendError> {
    let group = kafka.installation().source(queue);
    let watermarks = kafka.topics.watermarks(kafka.read_topics(queue)).await?;
    let owned = kafka.clients.consumer(&group, kafka.clients.reporter.clone())?;
    let consumer = Arc::clone(&owned);
    let mut positions = committed(&kafka.clients, &consumer, watermarks.keys().cloned().collect()).await?;
    positions.retain(|(_, progress)| progress.next().is_none());
    for (partition, progress) in &mut positions {
        progress.pass(watermarks.get(partition).map_or(0, |(low, _)| *low));
    }
    if positions.is_empty() {
        return Ok(());
    }
    kafka.clients.blocking(move || consumer.commit(&to_commit(&positions)?, CommitMode::Sync)).await
}

/// The offsets to commit; empty if nothing has been fetched.
pub(super) fn to_commit(positions: &Positions) -> KafkaResult<TopicPartitionList> {
    let mut list = TopicPartitionList::new();
    for ((topic, partition), progress) in positions {
        let Some((offset, metadata)) = progress.commit() else { continue };
        let mut element = list.add_partition(topic, *partition);
        element.set_offset(Offset::Offset(offset))?;
        element.set_metadata(metadata);
    }
    Ok(list)
}

/// Counts the messages of a queue that no session has fetched, and reports those that the broker has removed.
pub(super) async fn waiting(kafka: &Kafka, queue: &Queue) -> Result<u64, BackendError> {
    let audit = kafka.audit(queue);
    let topic_ids = topic_ids(kafka, queue).await?;
    let gap_counts = audit.lock().gap_counts();
    let watermarks = kafka.topics.watermarks(kafka.read_topics(queue)).await?;
    let running = kafka.running.lock().get(&queue.name).and_then(Weak::upgrade);
    let mut positions = running.map(|positions| positions.lock().clone()).unwrap_or_default();
    // A session that shares its group with native consumers knows only some partitions.
    if positions.len() != watermarks.len() {
        positions = group_positions(kafka, queue, &watermarks).await?;
    }
    let mut total = 0;
    for (partition, progress) in &mut positions {
        let Some(&(low, high)) = watermarks.get(partition) else { continue };
        progress.identify(topic_ids.get(&partition.0).copied());
        let gap_count = gap_counts.get(partition).copied().unwrap_or(0);
        let is_compacted = gap_count > 0 && kafka.topics.rules(&partition.0, RULES_AGE_MAX).await?.is_compacted();
        audit.lock().observe_partition(partition, &PartitionState { progress, low, high, gap_count, is_compacted });
        total += progress.waiting(low, high);
    }
    Ok(total)
}

/// Reads the commits of a group. That takes a new client, so it is skipped while the group is known to be at its end.
async fn group_positions(kafka: &Kafka, queue: &Queue, watermarks: &Watermarks) -> Result<Positions, BackendError> {
    if let Some(known) = kafka.known_commits.lock().get(&queue.name)
        && known.created_at == queue.created_at
        && known.is_at_end(watermarks)
    {
        return Ok(known.positions.clone());
    }
    let consumer = kafka.clients.consumer(&kafka.installation().source(queue), kafka.clients.reporter.clone())?;
    let positions = committed(&kafka.clients, &consumer, watermarks.keys().cloned().collect()).await?;
    let known = KnownCommits { positions: positions.clone(), created_at: queue.created_at, read_at: Instant::now() };
    let mut all = kafka.known_commits.lock();
    all.retain(|_, other| other.read_at.elapsed() < COMMITS_AGE_MAX);
    all.insert(queue.name.clone(), known);
    Ok(positions)
}

/// Reads the ids of the existing topics of a queue, and reports a topic that was deleted.
pub(super) async fn topic_ids(kafka: &Kafka, queue: &Queue) -> Result<HashMap<String, u64>, BackendError> {
    let mut ids = HashMap::new();
    for topic in kafka.read_topics(queue) {
        let id = kafka.topics.id(&topic).await?;
        kafka.audit(queue).lock().observe_topic(&topic, id);
        ids.extend(id.map(|id| (topic, id)));
    }
    Ok(ids)
}

/// Commits a new position for a group without members. Retries that are due are dropped.
pub(super) async fn seek(kafka: &Kafka, queue: &Queue, to: TopicPosition) -> Result<(), BackendError> {
    if matches!(to, TopicPosition::Sequence(_)) {
        return Err(KIND.unsupported(Capability::SequencePositions));
    }
    let watermarks = kafka.topics.watermarks(kafka.read_topics(queue)).await?;
    let topic = queue.topic.clone();
    let owned = kafka.clients.consumer(&kafka.installation().source(queue), kafka.clients.reporter.clone())?;
    let consumer = Arc::clone(&owned);
    if kafka.clients.blocking(move || commit_position(&consumer, &watermarks, topic.as_deref(), to)).await? {
        Ok(())
    } else {
        Err(KIND.unavailable("the subscription's group has other members; stop them to seek"))
    }
}

/// Commits the offsets at `to`, blocking the thread. Returns `false` if the group has members.
fn commit_position<C: ConsumerContext + 'static>(
    consumer: &StreamConsumer<C>,
    watermarks: &Watermarks,
    topic: Option<&str>,
    to: TopicPosition,
) -> KafkaResult<bool> {
    let is_published = |partition: &KafkaPartition| Some(partition.0.as_str()) == topic;
    let mut at_time = TopicPartitionList::new();
    if let TopicPosition::Time(at) = to {
        let millis = Offset::Offset((at.0 / 1_000_000).max(0));
        let times = partition_list(watermarks.keys().filter(|key| is_published(key)).map(|key| (key, millis)))?;
        at_time = consumer.offsets_for_times(times, BROKER_DEADLINE / 2)?;
        for element in &at_time.elements() {
            element.error()?;
        }
    }
    // A partition without a record at or after the time moves to its end. The retry topic always does, since a seek
    // refers only to the published topic.
    let offsets = partition_list(watermarks.iter().map(|(partition, (low, high))| {
        match at_time.find_partition(&partition.0, partition.1).map(|element| element.offset()) {
            Some(found @ Offset::Offset(_)) => (partition, found),
            _ if to == TopicPosition::Earliest && is_published(partition) => (partition, Offset::Offset(*low)),
            _ => (partition, Offset::Offset(*high)),
        }
    }))?;
    match patiently(|| consumer.commit(&offsets, CommitMode::Sync)) {
        // This client has not joined the group, and Kafka accepts such a commit only while the group is empty.
        Err(KafkaError::ConsumerCommit(RDKafkaErrorCode::UnknownMemberId)) => Ok(false),
        committed => committed.map(|()| true),
    }
}
