//! Creates, inspects and deletes topics. A topic that exists is used as it is.

use super::admin::{AdminError, Description, NewTopic, Request};
use super::clients::{Clients, KIND, MESSAGE_BYTES_MAX, OffLoop, Reporter};
use crate::layout::{Purpose, REPLICAS};
use parking_lot::Mutex;
use queue_backend::BackendError;
use queue_broker::limits::BROKER_DEADLINE;
use rdkafka::admin::{AdminClient, AdminOptions, ResourceSpecifier};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::producer::{FutureProducer, Producer};
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Once};
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// How often a new topic is looked up until it has its leaders, or a group until it is empty.
pub(super) const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a consumer interrupts its work to check its topic. It checks again later.
pub(super) const CHECK_DEADLINE: Duration = Duration::from_secs(1);
/// Limits on messages that are tried in turn for a new internal topic: ours, and those that hosted clusters allow.
const MESSAGE_LIMITS: [&str; 5] = [MESSAGE_BYTES_MAX, "20971520", "8388608", "4194304", "2097152"];
/// Topics whose rules or ids are remembered. At the limit all are forgotten.
const REMEMBERED_MAX: usize = 10_000;

/// A topic and one of its partitions.
pub(super) type KafkaPartition = (String, i32);
/// The first offset of each partition, and the one after its last.
pub(super) type Watermarks = BTreeMap<KafkaPartition, (i64, i64)>;

/// The settings of a topic, and the user's rights on it.
#[derive(Debug)]
pub(super) struct TopicRules {
    /// `None` if the topic is missing.
    pub(super) description: Option<Description>,
    /// Empty if the user may not read them.
    pub(super) settings: HashMap<String, String>,
}

impl TopicRules {
    /// The value of a numeric setting; `None` if it is unknown, or -1 for no limit.
    pub(super) fn limit(&self, name: &str) -> Option<u64> {
        self.settings.get(name)?.parse().ok()
    }

    pub(super) fn message_bytes_max(&self) -> u64 {
        self.limit("max.message.bytes").unwrap_or(u64::MAX)
    }

    pub(super) fn is_compacted(&self) -> bool {
        self.settings.get("cleanup.policy").is_some_and(|policy| policy.contains("compact"))
    }
}

pub(super) struct Topics {
    clients: Clients,
    metadata: FutureProducer<Reporter>,
    /// Reads settings. It is made at its first use, since it has threads and connections of its own.
    admin: Mutex<Option<Arc<OffLoop<AdminClient<Reporter>>>>>,
    rules: Mutex<HashMap<String, (Instant, Arc<TopicRules>)>>,
    /// Each with the time at which it was read.
    ids: Mutex<HashMap<String, (Instant, Option<u64>)>>,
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
        Topics {
            clients,
            metadata,
            admin: Mutex::default(),
            rules: Mutex::default(),
            ids: Mutex::default(),
            small_warning: Once::new(),
        }
    }

    async fn look_up(&self, topic: &str) -> Result<TopicLookup, BackendError> {
        let client = self.metadata.clone();
        let topic = topic.to_owned();
        self.clients.blocking(move || look_up(&client, &topic)).await
    }

    fn shared_admin(&self) -> Result<Arc<OffLoop<AdminClient<Reporter>>>, BackendError> {
        match &mut *self.admin.lock() {
            Some(admin) => Ok(admin.clone()),
            missing => Ok(missing.insert(Arc::new(self.clients.admin()?)).clone()),
        }
    }

    /// Makes an admin request on a blocking thread. The inner result is the broker's.
    pub(super) async fn request<T: Send + 'static>(
        &self,
        send: impl FnOnce(Request<'_>) -> Result<T, AdminError> + Send + 'static,
    ) -> Result<Result<T, AdminError>, BackendError> {
        let client = self.metadata.clone();
        self.clients.blocking(move || Ok(Request::new(&client, BROKER_DEADLINE / 2).and_then(send))).await
    }

    /// `None` if the topic is missing.
    pub(super) async fn describe(&self, topic: &str) -> Result<Option<Description>, BackendError> {
        let name = topic.to_owned();
        let described = self.request(move |request| request.describe_topic(&name)).await?;
        described.map_err(|error| {
            KIND.unavailable(self.clients.explained(format!("cannot describe the topic {topic}: {error}")))
        })
    }

    /// The id that tells a topic from an earlier one of the same name; `None` if it is missing.
    pub(super) async fn id(&self, topic: &str) -> Result<Option<u64>, BackendError> {
        let id = self.describe(topic).await?.map(|found| found.id);
        let mut known = self.ids.lock();
        if known.len() >= REMEMBERED_MAX {
            known.clear();
        }
        known.insert(topic.to_owned(), (Instant::now(), id));
        Ok(id)
    }

    /// The id of a topic, read at most `age_max` ago.
    pub(super) async fn recent_id(&self, topic: &str, age_max: Duration) -> Result<Option<u64>, BackendError> {
        if let Some((read_at, id)) = self.ids.lock().get(topic)
            && read_at.elapsed() < age_max
        {
            return Ok(*id);
        }
        self.id(topic).await
    }

    /// Creates a topic if it is missing, and waits until it can be written.
    pub(super) async fn ensure(&self, topic: &str, purpose: Purpose) -> Result<(), BackendError> {
        if self.describe(topic).await?.is_some() {
            return Ok(());
        }
        self.create(self.new_topic(topic, purpose), purpose).await?;
        let end = Instant::now() + BROKER_DEADLINE;
        while !self.look_up(topic).await?.has_leaders {
            if Instant::now() > end {
                return Err(KIND.unavailable(format!("the new topic {topic} has no leader yet")));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Fails if the broker would refuse to create a topic.
    pub(super) async fn check_creation(&self, topic: &str, purpose: Purpose) -> Result<(), BackendError> {
        self.create(NewTopic { is_dry_run: true, ..self.new_topic(topic, purpose) }, purpose).await
    }

    fn new_topic(&self, topic: &str, purpose: Purpose) -> NewTopic {
        let settings = &self.clients.settings;
        NewTopic {
            name: topic.to_owned(),
            partitions: if purpose == Purpose::Messages { settings.partitions.map_or(-1, i32::from) } else { 1 },
            replicas: settings.replication_factor.map_or(REPLICAS, usize::from),
            settings: Vec::new(),
            is_dry_run: false,
        }
    }

    /// Creates a topic with the best settings that the cluster's policy allows.
    async fn create(&self, mut topic: NewTopic, purpose: Purpose) -> Result<(), BackendError> {
        use RDKafkaErrorCode::{
            InvalidConfig, InvalidReplicationFactor, InvalidTopic, PolicyViolation, TopicAlreadyExists,
        };
        let mut candidates = candidate_settings(purpose).into_iter();
        let mut settings = candidates.next().unwrap_or_default();
        let error = loop {
            let mut attempt = NewTopic { settings: settings.clone(), ..topic.clone() };
            // With one replica in sync, `acks=all` would confirm a message that only one broker has.
            attempt.settings.extend((topic.replicas >= REPLICAS).then_some(("min.insync.replicas", "2")));
            let Err(error) = self.request(move |request| request.create_topic(&attempt)).await? else { return Ok(()) };
            match error.code {
                TopicAlreadyExists => return Ok(()),
                InvalidReplicationFactor => match self.smaller_replication(&topic).await? {
                    Some(replicas) => topic.replicas = replicas,
                    None => break error,
                },
                PolicyViolation | InvalidConfig => match candidates.next() {
                    Some(next) => settings = next,
                    None => break error,
                },
                _ => break error,
            }
        };
        let name = topic.name;
        if error.code == InvalidTopic {
            let message = format!("Kafka refuses the name {name}; no two topics may differ only in `.` and `_`");
            return Err(queue_engine::QueueError::Invalid(message).into());
        }
        Err(KIND.unavailable(format!("cannot create the topic {name}: {error}")))
    }

    /// Kafka refuses three replicas only if fewer brokers have ever joined. The URL tells whether more are expected.
    async fn smaller_replication(&self, topic: &NewTopic) -> Result<Option<usize>, BackendError> {
        let settings = &self.clients.settings;
        let replicas = self.look_up(&topic.name).await?.broker_count.max(settings.addresses().len());
        if settings.replication_factor.is_some() || replicas >= topic.replicas {
            return Ok(None);
        }
        self.small_warning
            .call_once(|| tracing::warn!(replicas, "the cluster is too small for three replicas of each topic"));
        Ok(Some(replicas))
    }

    pub(super) async fn delete(&self, topic: &str) -> Result<(), BackendError> {
        self.rules.lock().remove(topic);
        let admin = self.clients.admin()?;
        let deleted = admin.delete_topics(&[topic], &options());
        match deleted.await.map_err(|error| self.clients.failed(&error))?.pop() {
            None | Some(Ok(_) | Err((_, RDKafkaErrorCode::UnknownTopicOrPartition))) => Ok(()),
            Some(Err((_, code))) => Err(KIND.unavailable(format!("cannot delete the topic {topic}: {code}"))),
        }
    }

    /// Deletes a group, as soon as its last member has left.
    pub(super) async fn delete_group(&self, group: &str) -> Result<(), BackendError> {
        use RDKafkaErrorCode::{GroupAuthorizationFailed, GroupIdNotFound};
        // A shared client would keep asking a coordinator that has moved.
        let admin = self.clients.admin()?;
        let end = Instant::now() + BROKER_DEADLINE / 2;
        loop {
            let deleted = admin.delete_groups(&[group], &options());
            let Some(Err((_, code))) = deleted.await.map_err(|error| self.clients.failed(&error))?.pop() else {
                return Ok(());
            };
            match code {
                GroupIdNotFound => return Ok(()),
                _ if code != GroupAuthorizationFailed && Instant::now() < end => sleep(4 * POLL_INTERVAL).await,
                _ => return Err(KIND.unavailable(format!("cannot delete the group {group}: {code}"))),
            }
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

    /// The rules of a topic, read at most `age_max` ago.
    pub(super) async fn rules(&self, topic: &str, age_max: Duration) -> Result<Arc<TopicRules>, BackendError> {
        if let Some((read_at, rules)) = self.rules.lock().get(topic)
            && read_at.elapsed() < age_max
        {
            return Ok(rules.clone());
        }
        let description = self.describe(topic).await?;
        if description.is_none() {
            return Ok(Arc::new(TopicRules { description, settings: HashMap::new() }));
        }
        let resources = [ResourceSpecifier::Topic(topic)];
        let admin = self.shared_admin()?;
        let described = admin.describe_configs(&resources, &options());
        // After a timeout, the client would keep using a connection that has gone silent.
        let described = described.await.inspect_err(|_| *self.admin.lock() = None);
        // rdkafka reports a refusal as a topic without settings.
        let resources = described.map_err(|error| self.clients.failed(&error))?;
        let entries = resources.into_iter().flatten().flat_map(|resource| resource.entries);
        let settings = entries.filter_map(|entry| Some((entry.name, entry.value?))).collect();
        let rules = Arc::new(TopicRules { description, settings });
        let mut known = self.rules.lock();
        if known.len() >= REMEMBERED_MAX {
            known.clear();
        }
        known.insert(topic.to_owned(), (Instant::now(), rules.clone()));
        Ok(rules)
    }
}

/// The settings to try for a new topic, from the best to the bare essentials.
fn candidate_settings(purpose: Purpose) -> Vec<Vec<(&'static str, &'static str)>> {
    let all = purpose.settings();
    let limits: &[&str] = if purpose.holds_copies() { &MESSAGE_LIMITS } else { &[] };
    let mut candidates = Vec::new();
    for count in (1..=all.len()).rev() {
        for limit in limits {
            candidates.push([&all[..count], &[("max.message.bytes", *limit)]].concat());
        }
        candidates.push(all[..count].to_vec());
    }
    candidates
}
