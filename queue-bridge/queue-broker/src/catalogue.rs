//! The definitions of topics and subscriptions, as every replica reads them from [`crate::Log::Catalogue`].
//!
//! Always true: the last record of a key alone says what the key is, so the broker may drop the earlier ones.

use crate::delays::Step;
use crate::envelope::Envelope;
use crate::leases::Lease;
use crate::names;
use crate::queue::{Destination, Queue};
use crate::topic_ids::TopicIds;
use basics::{TenantName, Timestamp, unsigned_millis};
use queue_engine::{ConsumerSettings, Filter, KeyOrdering, Name, SubscriptionId, SubscriptionSettings};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// A record of the catalogue, as docs/formats/queue-broker.md describes it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Record {
    /// Lets the writer recognise this record when it reads it back.
    pub(crate) nonce: u64,
    #[serde(flatten)]
    pub(crate) change: Change,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
pub(crate) enum Change {
    Topic {
        tenant: String,
        topic: String,
        created_at: i64,
        generation: u32,
    },
    TopicDeleted {
        name: String,
        #[serde(flatten)]
        deletion: Deletion,
    },
    Subscription {
        tenant: String,
        topic: String,
        subscription: String,
        created_at: i64,
        generation: u32,
        takes_backlog: bool,
        #[serde(default, skip_serializing_if = "is_default")]
        is_managed: bool,
        settings: Box<StoredSettings>,
    },
    SubscriptionDeleted {
        name: String,
        #[serde(flatten)]
        deletion: Deletion,
    },
    DelayStep {
        seconds: u64,
    },
    /// The ids that the topics of a subscription or a delay step had when they were last compared.
    TopicIds {
        name: String,
        created_at: i64,
        ids: TopicIds,
    },
    /// The user at the broker of an installation without a name. The first record counts.
    Owner {
        user: String,
    },
    /// Some of the leases that a replica had when it stopped. Records with the same `id` belong together.
    Handover {
        name: String,
        generation: u32,
        id: u64,
        leases: Vec<Lease>,
    },
    /// A session has taken over those leases, or they have been ended.
    HandoverTaken {
        name: String,
        id: u64,
    },
    /// Changes nothing. When its writer reads it, it has read all earlier records.
    Marker,
}

/// The end of one generation of a topic or subscription.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Deletion {
    pub(crate) generation: u32,
    /// The topic, queue or group stays at the broker, so its messages were not deleted on purpose.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) is_kept: bool,
    /// Until this time, in nanoseconds since 1970, a refusal of the broker can undo the deletion.
    #[serde(default, skip_serializing_if = "is_default")]
    pub(crate) final_at: i64,
}

/// What to do with a message that leaves a delay step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Disposition {
    Send,
    /// Its subscription is being deleted, and may be back by this time.
    Postpone(Timestamp),
    /// Its destination was deleted together with its messages.
    Discard,
    /// Its queue or group still exists, but can no longer be reached.
    Lose,
}

/// The leases that wait for the next session of a queue.
#[derive(Debug, Default)]
pub(crate) struct Handover {
    pub(crate) id: u64,
    pub(crate) generation: u32,
    pub(crate) leases: Vec<Lease>,
}

pub(crate) fn topic_key(name: &str) -> String {
    format!("topic/{name}")
}

pub(crate) fn subscription_key(name: &str) -> String {
    format!("subscription/{name}")
}

pub(crate) fn step_key(step: Step) -> String {
    format!("step/{}", step.0)
}

pub(crate) fn topic_ids_key(name: &str) -> String {
    format!("topic-ids/{name}")
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "KeyOrdering", rename_all = "snake_case")]
enum StoredOrdering {
    Single,
    Runs,
    Ignored,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "ConsumerSettings")]
struct StoredConsumer {
    #[serde(with = "StoredOrdering")]
    ordering: KeyOrdering,
    in_flight_max: Option<u16>,
    in_flight_bytes_max: Option<u64>,
    source: Option<String>,
    binding_keys: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct StoredSettings {
    filter: Option<StoredFilter>,
    max_attempts: u32,
    lease_ms: u64,
    backoff_min_ms: u64,
    backoff_max_ms: u64,
    note: String,
    #[serde(default, skip_serializing_if = "is_default", with = "StoredConsumer")]
    consumer: ConsumerSettings,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum StoredFilter {
    Exact(String, String),
    Prefix(String, String),
    Suffix(String, String),
    All(Vec<StoredFilter>),
    Any(Vec<StoredFilter>),
    Not(Box<StoredFilter>),
}

#[derive(Debug, Clone)]
pub(crate) struct Topic {
    pub(crate) tenant: TenantName,
    pub(crate) name: Name,
    pub(crate) created_at: Timestamp,
    pub(crate) generation: u32,
}

#[derive(Debug, Clone)]
pub(crate) struct Subscription {
    pub(crate) id: SubscriptionId,
    pub(crate) queue: Queue,
    pub(crate) settings: SubscriptionSettings,
}

/// All definitions, by their names at the broker.
#[derive(Debug, Default)]
pub(crate) struct Catalogue {
    pub(crate) topics: BTreeMap<String, Topic>,
    pub(crate) subscriptions: BTreeMap<String, Arc<Subscription>>,
    pub(crate) steps: BTreeSet<Step>,
    pub(crate) owner: Option<String>,
    pub(crate) handovers: BTreeMap<String, Handover>,
    /// By the names of their queues, each with the time at which its queue was created.
    topic_ids: BTreeMap<String, (Timestamp, TopicIds)>,
    /// The last deletion of each name.
    deleted: BTreeMap<Destination, Deletion>,
    /// The offset of the last record.
    pub(crate) offset: u64,
}

impl Catalogue {
    /// Applies a change; `None` if its names or settings are invalid.
    pub(crate) fn apply(&mut self, change: Change) -> Option<()> {
        match change {
            Change::Topic { tenant, topic, created_at, generation } => {
                let topic = Topic {
                    tenant: tenant.parse().ok()?,
                    name: topic.parse().ok()?,
                    created_at: Timestamp(created_at),
                    generation,
                };
                self.topics.insert(names::topic(&topic.tenant, &topic.name), topic);
            }
            Change::TopicDeleted { name, deletion } => {
                self.topics.remove(&name);
                self.deleted.insert(Destination::Topic(name), deletion);
            }
            Change::Subscription {
                tenant,
                topic,
                subscription,
                created_at,
                generation,
                takes_backlog,
                is_managed,
                settings,
            } => {
                let id = SubscriptionId {
                    tenant: tenant.parse().ok()?,
                    topic: topic.parse().ok()?,
                    subscription: subscription.parse().ok()?,
                };
                let settings = settings.into_settings();
                settings.check().ok()?;
                let name = names::queue(id.as_ref());
                let topic = names::topic(&id.tenant, &id.topic);
                // Of two subscriptions that are created at once, the first record wins.
                let is_taken = self
                    .subscriptions(&topic)
                    .any(|subscription| subscription.queue.takes_backlog && subscription.queue.name != name);
                let queue = Queue {
                    name,
                    topic: Some(topic),
                    takes_backlog: takes_backlog && !is_taken,
                    generation,
                    source: settings.consumer.source.clone(),
                    binding_keys: settings.consumer.binding_keys.clone(),
                    is_managed,
                    created_at: Timestamp(created_at),
                };
                let subscription = Subscription { id, queue, settings };
                self.subscriptions.insert(subscription.queue.name.clone(), Arc::new(subscription));
            }
            Change::SubscriptionDeleted { name, deletion } => {
                self.subscriptions.remove(&name);
                self.handovers.remove(&name);
                self.topic_ids.remove(&name);
                self.deleted.insert(Destination::Queue(name), deletion);
            }
            Change::DelayStep { seconds } => {
                self.steps.insert(Step(seconds));
            }
            Change::TopicIds { name, created_at, ids } => {
                self.topic_ids.insert(name, (Timestamp(created_at), ids));
            }
            Change::Owner { user } => {
                self.owner.get_or_insert(user);
            }
            Change::Handover { name, generation, id, leases } => {
                let handover = self.handovers.entry(name).or_default();
                if handover.id != id {
                    *handover = Handover { id, generation, leases: Vec::new() };
                }
                handover.leases.extend(leases);
            }
            Change::HandoverTaken { name, id } => {
                if self.handovers.get(&name).is_some_and(|handover| handover.id == id) {
                    self.handovers.remove(&name);
                }
            }
            Change::Marker => {}
        }
        Some(())
    }

    /// The records, with their keys, of the definitions that `other` neither has nor has deleted.
    pub(crate) fn missing_from(&self, other: &Catalogue) -> Vec<(String, Change)> {
        let mut missing = Vec::new();
        for (name, topic) in &self.topics {
            if other.lacks(&Destination::Topic(name.clone()), topic.generation) {
                missing.push((topic_key(name), topic.to_change()));
            }
        }
        for (name, subscription) in &self.subscriptions {
            if other.lacks(&Destination::Queue(name.clone()), subscription.queue.generation) {
                missing.push((subscription_key(name), subscription.to_change()));
            }
        }
        for step in self.steps.difference(&other.steps) {
            missing.push((step_key(*step), Change::DelayStep { seconds: step.0 }));
        }
        missing
    }

    fn lacks(&self, destination: &Destination, generation: u32) -> bool {
        self.generation(destination).is_none() && !self.is_deleted(destination, generation)
    }

    /// The queue of a subscription or of a delay step.
    pub(crate) fn queue(&self, name: &str) -> Option<Queue> {
        match self.subscriptions.get(name) {
            Some(subscription) => Some(subscription.queue.clone()),
            None => self.steps.iter().map(|step| step.queue()).find(|queue| queue.name == name),
        }
    }

    /// The ids that were recorded for a queue, and not for an earlier one of its name.
    pub(crate) fn topic_ids(&self, queue: &Queue) -> TopicIds {
        match self.topic_ids.get(&queue.name) {
            Some((created_at, ids)) if *created_at == queue.created_at => ids.clone(),
            Some(_) | None => TopicIds::new(),
        }
    }

    /// The subscriptions of a topic, by its name at the broker.
    pub(crate) fn subscriptions<'c>(&'c self, topic: &'c str) -> impl Iterator<Item = &'c Arc<Subscription>> {
        // `/` follows `.` in ASCII, so this range holds the names that start with the topic and a dot.
        self.subscriptions
            .range(format!("{topic}.")..format!("{topic}/"))
            .map(|(_, subscription)| subscription)
            .filter(move |subscription| subscription.queue.topic.as_deref() == Some(topic))
    }

    /// How many topics and subscriptions a tenant has.
    pub(crate) fn count_for(&self, tenant: &TenantName) -> usize {
        self.topics.values().filter(|topic| topic.tenant == *tenant).count()
            + self.subscriptions.values().filter(|subscription| subscription.id.tenant == *tenant).count()
    }

    /// The generation of a destination; `None` if it does not exist.
    pub(crate) fn generation(&self, destination: &Destination) -> Option<u32> {
        match destination {
            Destination::Topic(name) => Some(self.topics.get(name)?.generation),
            Destination::Queue(name) | Destination::DeadLetters(name) => {
                Some(self.subscriptions.get(name)?.queue.generation)
            }
        }
    }

    /// Tells whether that generation of a destination was deleted. One that is merely unknown was not.
    pub(crate) fn is_deleted(&self, destination: &Destination, generation: u32) -> bool {
        let defined = match destination {
            Destination::DeadLetters(queue) => &Destination::Queue(queue.clone()),
            Destination::Topic(_) | Destination::Queue(_) => destination,
        };
        match self.generation(defined) {
            Some(current) => generation < current,
            None => self.deleted.get(defined).is_some_and(|last| generation <= last.generation),
        }
    }

    /// Tells whether a destination is not defined any more, but was left at the broker.
    pub(crate) fn is_forgotten(&self, destination: &Destination) -> bool {
        self.generation(destination).is_none() && self.deleted.get(destination).is_some_and(|last| last.is_kept)
    }

    /// Decides on a message that waited in a delay step, or among the unrouted ones, for `destination`.
    pub(crate) fn disposition(&self, destination: &Destination, envelope: &Envelope, now: Timestamp) -> Disposition {
        if !self.is_deleted(destination, envelope.generation) {
            return Disposition::Send;
        }
        let deletion = self.deleted.get(destination).filter(|last| last.generation == envelope.generation);
        let Some(deletion) = deletion else { return Disposition::Discard };
        let is_replaced = self.generation(destination).is_some();
        let final_at = Timestamp(deletion.final_at);
        if !is_replaced && now < final_at {
            return Disposition::Postpone(final_at);
        }
        if !deletion.is_kept {
            return Disposition::Discard;
        }
        let is_reachable = match destination {
            // An unrouted message has no time of delivery, and would only come back.
            Destination::Topic(_) => envelope.deliver_at.is_some(),
            // The subscription may be created again before the message is due.
            Destination::Queue(_) | Destination::DeadLetters(_) => envelope.deliver_at > Some(now),
        };
        if is_reachable { Disposition::Send } else { Disposition::Lose }
    }

    /// The generation of a new topic or queue. Two replicas that create it at once arrive at the same.
    /// One that was kept at the broker continues its generation, and so still gets its delayed messages.
    pub(crate) fn next_generation(&self, destination: &Destination) -> u32 {
        self.deleted.get(destination).map_or(0, |last| last.generation.saturating_add(u32::from(!last.is_kept)))
    }
}

impl Topic {
    pub(crate) fn to_change(&self) -> Change {
        Change::Topic {
            tenant: self.tenant.to_string(),
            topic: self.name.to_string(),
            created_at: self.created_at.0,
            generation: self.generation,
        }
    }
}

impl Subscription {
    pub(crate) fn to_change(&self) -> Change {
        let settings = &self.settings;
        Change::Subscription {
            tenant: self.id.tenant.to_string(),
            topic: self.id.topic.to_string(),
            subscription: self.id.subscription.to_string(),
            created_at: self.queue.created_at.0,
            generation: self.queue.generation,
            takes_backlog: self.queue.takes_backlog,
            is_managed: self.queue.is_managed,
            settings: Box::new(StoredSettings {
                filter: settings.filter.as_ref().map(StoredFilter::new),
                max_attempts: settings.attempts_max,
                lease_ms: unsigned_millis(settings.lease),
                backoff_min_ms: unsigned_millis(settings.backoff_min),
                backoff_max_ms: unsigned_millis(settings.backoff_max),
                note: settings.note.clone(),
                consumer: settings.consumer.clone(),
            }),
        }
    }
}

impl StoredSettings {
    fn into_settings(self) -> SubscriptionSettings {
        SubscriptionSettings {
            filter: self.filter.map(StoredFilter::into_filter),
            attempts_max: self.max_attempts,
            lease: Duration::from_millis(self.lease_ms),
            backoff_min: Duration::from_millis(self.backoff_min_ms),
            backoff_max: Duration::from_millis(self.backoff_max_ms),
            note: self.note,
            consumer: self.consumer,
            ..SubscriptionSettings::default()
        }
    }
}

impl StoredFilter {
    fn new(filter: &Filter) -> StoredFilter {
        match filter {
            Filter::Exact(name, text) => StoredFilter::Exact(name.clone(), text.clone()),
            Filter::Prefix(name, text) => StoredFilter::Prefix(name.clone(), text.clone()),
            Filter::Suffix(name, text) => StoredFilter::Suffix(name.clone(), text.clone()),
            Filter::All(filters) => StoredFilter::All(filters.iter().map(StoredFilter::new).collect()),
            Filter::Any(filters) => StoredFilter::Any(filters.iter().map(StoredFilter::new).collect()),
            Filter::Not(filter) => StoredFilter::Not(Box::new(StoredFilter::new(filter))),
        }
    }

    fn into_filter(self) -> Filter {
        match self {
            StoredFilter::Exact(name, text) => Filter::Exact(name, text),
            StoredFilter::Prefix(name, text) => Filter::Prefix(name, text),
            StoredFilter::Suffix(name, text) => Filter::Suffix(name, text),
            StoredFilter::All(filters) => Filter::All(filters.into_iter().map(StoredFilter::into_filter).collect()),
            StoredFilter::Any(filters) => Filter::Any(filters.into_iter().map(StoredFilter::into_filter).collect()),
            StoredFilter::Not(filter) => Filter::Not(Box::new(filter.into_filter())),
        }
    }
}

#[cfg(test)]
mod tests;
