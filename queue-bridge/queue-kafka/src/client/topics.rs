//! Creates, inspects and deletes topics. A topic that exists is used as it is.

use super::clients::{Clients, KIND, MESSAGE_BYTES_MAX, Reporter};
use basics::{ByteSize, KIB};
use parking_lot::Mutex;
use queue_backend::BackendError;
use queue_broker::limits::BROKER_DEADLINE;
use rdkafka::admin::{AdminOptions, NewTopic, ResourceSpecifier, TopicReplication, TopicResult};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::producer::{FutureProducer, Producer};
use std::collections::{BTreeMap, HashMap};
use std::sync::Once;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const REPLICAS: usize = 3;
/// How often a new topic is looked up until it has its leaders, or a group until it is empty.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Every topic is taken to accept a message of this length.
const SMALL_BYTES: u64 = 16 * KIB;
/// What our headers and the batch around a message add to it.
const OVERHEAD_BYTES: u64 = KIB;
/// How long a topic's limit on messages is remembered.
const LIMIT_AGE_MAX: Duration = Duration::from_secs(60);

/// A topic and one of its partitions.
pub(super) type KafkaPartition = (String, i32);
/// The first offset of each partition, and the one after its last.
pub(super) type Watermarks = BTreeMap<KafkaPartition, (i64, i64)>;

/// What a topic is for, which decides its settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// A publisher's topic, with the broker's defaults.
    Messages,
    /// Retries and delayed messages, which are kept for 30 days.
    Waiting,
    /// Dead letters and the catalogue, which are kept until their keys are written again.
    Compacted,
    /// Announcements, which are kept for an hour.
    Announcements,
}

impl Purpose {
    fn settings(self) -> &'static [(&'static str, &'static str)] {
        const LARGE: (&str, &str) = ("max.message.bytes", MESSAGE_BYTES_MAX);
        match self {
            Purpose::Messages => &[],
            Purpose::Waiting => {
                &[LARGE, ("cleanup.policy", "delete"), ("retention.ms", "2592000000"), ("retention.bytes", "-1")]
            }
            Purpose::Compacted => &[LARGE, ("cleanup.policy", "compact")],
            Purpose::Announcements => {
                &[("cleanup.policy", "delete"), ("retention.ms", "3600000"), ("segment.ms", "14400000")]
            }
        }
    }
}

pub(super) struct Topics {
    clients: Clients,
    metadata: FutureProducer<Reporter>,
    limits: Mutex<HashMap<String, (Instant, u64)>>,
    small_warning: Once,
}

/// What the cluster says about a topic.
struct TopicLookup {
    /// `None` if the topic is missing.
    partitions: Option<Vec<i32>>,
    has_leaders: bool,
    broker_count: usize,
}

fn look_up(client: &FutureProducer<Reporter>, topic: &str) -> KafkaResult<TopicLookup> {
    let metadata = client.client().fetch_metadata(Some(topic), BROKER_DEADLINE / 2)?;
    let found = metadata.topics().first();
    let partitions = match found.and_then(|found| found.error()).map(RDKafkaErrorCode::from) {
        Some(RDKafkaErrorCode::UnknownTopicOrPartition | RDKafkaErrorCode::UnknownTopic) => None,
        None | Some(RDKafkaErrorCode::LeaderNotAvailable) => found.map(|found| found.partitions()),
        Some(code) => return Err(KafkaError::MetadataFetch(code)),
    };
    Ok(TopicLookup {
        has_leaders: partitions
            .is_some_and(|all| !all.is_empty() && all.iter().all(|partition| partition.leader() >= 0)),
        partitions: partitions.map(|all| all.iter().map(|partition| partition.id()).collect()),
        broker_count: metadata.brokers().len(),
    })
}

/// Retries for a second: the leader of a new partition takes a moment to know that it is.
fn fetch_watermarks(client: &FutureProducer<Reporter>, topic: &str, partition: i32) -> KafkaResult<(i64, i64)> {
    let end = Instant::now() + 20 * POLL_INTERVAL;
    loop {
        match client.client().fetch_watermarks(topic, partition, BROKER_DEADLINE / 2) {
            Err(_) if Instant::now() < end => std::thread::sleep(POLL_INTERVAL),
            outcome => return outcome,
        }
    }
}

fn options() -> AdminOptions {
    AdminOptions::new().request_timeout(Some(BROKER_DEADLINE)).operation_timeout(Some(BROKER_DEADLINE / 2))
}

impl Topics {
    pub(super) fn new(clients: Clients, metadata: FutureProducer<Reporter>) -> Topics {
        Topics { clients, metadata, limits: Mutex::default(), small_warning: Once::new() }
    }

    async fn look_up(&self, topic: &str) -> Result<TopicLookup, BackendError> {
        let client = self.metadata.clone();
        let topic = topic.to_owned();
        self.clients.blocking(move || look_up(&client, &topic)).await
    }

    /// Creates the topics that are missing, and waits until they can be written.
    pub(super) async fn ensure(&self, topics: &[(&str, Purpose)]) -> Result<(), BackendError> {
        let mut missing = Vec::new();
        let mut broker_count = 1;
        for (topic, purpose) in topics {
            let found = self.look_up(topic).await?;
            broker_count = found.broker_count;
            if found.partitions.is_none() {
                missing.push((*topic, *purpose));
            }
        }
        if missing.is_empty() {
            return Ok(());
        }
        let settings = &self.clients.settings;
        let mut created = self.create(&missing, settings.replication_factor.map_or(REPLICAS, usize::from)).await?;
        // Kafka refuses three replicas only if fewer brokers have ever joined. The URL tells whether more are expected.
        let replicas = broker_count.max(settings.addresses().len());
        if settings.replication_factor.is_none() && replicas < REPLICAS && created.iter().any(is_replication_refused) {
            self.small_warning
                .call_once(|| tracing::warn!(replicas, "the cluster is too small for three replicas of each topic"));
            created = self.create(&missing, replicas).await?;
        }
        self.all_done(Ok(created), RDKafkaErrorCode::TopicAlreadyExists, "create the topic")?;
        let end = Instant::now() + BROKER_DEADLINE;
        for (topic, _) in missing {
            while !self.look_up(topic).await?.has_leaders {
                if Instant::now() > end {
                    return Err(KIND.unavailable(format!("the new topic {topic} has no leader yet")));
                }
                sleep(POLL_INTERVAL).await;
            }
        }
        Ok(())
    }

    async fn create(&self, topics: &[(&str, Purpose)], replicas: usize) -> Result<Vec<TopicResult>, BackendError> {
        let partitions = self.clients.settings.partitions.map_or(-1, i32::from);
        // With one replica in sync, `acks=all` would confirm a message that only one broker has.
        let in_sync = (replicas >= REPLICAS).then_some(("min.insync.replicas", "2"));
        let new = Vec::from_iter(topics.iter().map(|(name, purpose)| NewTopic {
            name,
            num_partitions: if *purpose == Purpose::Messages { partitions } else { 1 },
            replication: TopicReplication::Fixed(i32::try_from(replicas).unwrap_or(1)),
            config: purpose.settings().iter().copied().chain(in_sync).collect(),
        }));
        let admin = self.clients.admin()?;
        let created = admin.create_topics(&new, &options());
        created.await.map_err(|error| self.clients.failed(&error))
    }

    pub(super) async fn delete(&self, topics: &[&str]) -> Result<(), BackendError> {
        let admin = self.clients.admin()?;
        let deleted = admin.delete_topics(topics, &options());
        self.all_done(deleted.await, RDKafkaErrorCode::UnknownTopicOrPartition, "delete the topic")
    }

    /// Deletes a group, as soon as its last member has left.
    pub(super) async fn delete_group(&self, group: &str) -> Result<(), BackendError> {
        let admin = self.clients.admin()?;
        let end = Instant::now() + BROKER_DEADLINE / 2;
        loop {
            let deleted = admin.delete_groups(&[group], &options());
            match self.all_done(deleted.await, RDKafkaErrorCode::GroupIdNotFound, "delete the group") {
                Err(_) if Instant::now() < end => sleep(4 * POLL_INTERVAL).await,
                outcome => return outcome,
            }
        }
    }

    fn all_done(
        &self,
        results: KafkaResult<Vec<Result<String, (String, RDKafkaErrorCode)>>>,
        harmless: RDKafkaErrorCode,
        action: &str,
    ) -> Result<(), BackendError> {
        let results = results.map_err(|error| self.clients.failed(&error))?;
        match results.into_iter().filter_map(Result::err).find(|(_, code)| *code != harmless) {
            Some((name, RDKafkaErrorCode::InvalidTopic)) => Err(queue_engine::QueueError::Invalid(format!(
                "Kafka refuses the name {name}; no two topics may differ only in `.` and `_`"
            ))
            .into()),
            Some((name, code)) => Err(KIND.unavailable(format!("cannot {action} {name}: {code}"))),
            None => Ok(()),
        }
    }

    /// The watermarks of all partitions of some topics. A missing topic has none.
    pub(super) async fn watermarks(&self, topics: Vec<String>) -> Result<Watermarks, BackendError> {
        let client = self.metadata.clone();
        self.clients
            .blocking(move || {
                let mut all = Watermarks::new();
                for topic in topics {
                    for partition in look_up(&client, &topic)?.partitions.unwrap_or_default() {
                        all.insert((topic.clone(), partition), fetch_watermarks(&client, &topic, partition)?);
                    }
                }
                Ok(all)
            })
            .await
    }

    pub(super) async fn check_size(&self, topic: &str, bytes: u64) -> Result<(), BackendError> {
        if bytes <= SMALL_BYTES {
            return Ok(());
        }
        let known = {
            let mut limits = self.limits.lock();
            limits.retain(|_, (at, _)| at.elapsed() < LIMIT_AGE_MAX);
            limits.get(topic).map(|(_, limit)| *limit)
        };
        let limit = match known {
            Some(limit) => limit,
            None => self.read_limit(topic).await?,
        };
        if bytes + OVERHEAD_BYTES > limit {
            return Err(BackendError::TooLarge {
                backend: KIND,
                reason: format!("max.message.bytes of the topic is {}", ByteSize(limit)),
            });
        }
        Ok(())
    }

    async fn read_limit(&self, topic: &str) -> Result<u64, BackendError> {
        let admin = self.clients.admin()?;
        let resources = [ResourceSpecifier::Topic(topic)];
        let options = options();
        let described = admin.describe_configs(&resources, &options);
        let described = described.await.map_err(|error| self.clients.failed(&error))?.pop().and_then(Result::ok);
        let limit = described.and_then(|config| config.get("max.message.bytes")?.value.as_ref()?.parse().ok());
        let limit = limit.ok_or_else(|| KIND.unavailable(format!("cannot read the settings of the topic {topic}")))?;
        self.limits.lock().insert(topic.to_owned(), (Instant::now(), limit));
        Ok(limit)
    }
}

/// Whether the broker refused a topic's replication factor.
fn is_replication_refused(result: &TopicResult) -> bool {
    matches!(result, Err((_, RDKafkaErrorCode::InvalidReplicationFactor)))
}
