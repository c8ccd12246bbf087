//! Subscriptions and their settings in JSON, as requests change them and responses show them.

use crate::api_error::ApiError;
use crate::body::named;
use crate::filter_json::{Conditions, FilterBody};
use crate::portability::Portability;
use crate::webhook::Webhook;
use basics::{Timestamp, unsigned_millis};
use queue_backend::{BackendKind, Capability};
use queue_engine::{KeyOrdering, SubscriptionSettings, SubscriptionView, TopicPosition};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// A subscription.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Subscription")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct SubscriptionBody {
    pub name: String,
    #[schemars(extend("format" = "date-time"))]
    pub created_at: String,
    /// Messages that are neither settled nor dead letters; with a filter, an upper bound.
    pub depth: u64,
    /// Messages that are leased to consumers.
    pub in_flight: u64,
    pub dead_letters: u64,
    /// The age of the oldest message counted in `depth`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub oldest_age_ms: Option<u64>,
    /// The first message that has not been examined; absent with a broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_sequence: Option<u64>,
    #[serde(flatten)]
    settings: SettingsBody,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
struct SettingsBody {
    #[serde(skip_serializing_if = "Option::is_none", default, deserialize_with = "ignored")]
    #[schemars(with = "Option<Conditions>")]
    filter: Option<FilterBody>,
    /// Maximum delivery attempts before a message becomes a dead letter.
    max_attempts: u32,
    /// The default lease duration for pulls.
    lease_ms: u64,
    /// The retry delay after the first failure. It doubles with each further failure.
    backoff_min_ms: u64,
    /// The maximum retry delay.
    backoff_max_ms: u64,
    /// How long dead letters are kept before they are dropped and counted; absent with a broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    dead_letter_retention_ms: Option<u64>,
    /// The size above which the oldest dead letters are dropped and counted; absent with a broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    dead_letter_max_bytes: Option<u64>,
    /// The webhook to push messages to. If absent, consumers pull.
    #[serde(skip_serializing_if = "Option::is_none", default, deserialize_with = "ignored")]
    push: Option<Webhook>,
    /// How messages with one ordering key are leased; absent for `single`.
    #[serde(skip_serializing_if = "Option::is_none")]
    ordering: Option<OrderingName>,
    /// How many messages may be leased at once; absent for the limit of the backend.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_in_flight: Option<u16>,
    /// How many bytes may be leased at once; absent for the limit of the backend.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_in_flight_bytes: Option<u64>,
    /// The Kafka consumer group, if the subscription has named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    group: Option<String>,
    /// The RabbitMQ queue, if the subscription has named one.
    #[serde(skip_serializing_if = "Option::is_none")]
    queue: Option<String>,
    /// The keys with which the RabbitMQ queue is bound, if the subscription has named some.
    #[serde(skip_serializing_if = "Option::is_none")]
    binding_keys: Option<Vec<String>>,
}

/// How messages with one ordering key are leased. `single`: one at a time. `runs`: several in one pull, in order. `none`: as
/// if they had no key.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
#[schemars(rename = "Ordering")]
enum OrderingName {
    Single,
    Runs,
    None,
}

/// Skips a field whose type refuses unknown keys, so that the command line can read the response of a newer server.
fn ignored<'de, D: serde::Deserializer<'de>, T>(deserializer: D) -> Result<Option<T>, D::Error> {
    serde::de::IgnoredAny::deserialize(deserializer).map(|_| None)
}

/// Changes to the settings of a subscription. An omitted setting keeps its value; `null` removes `filter` or `push`.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ChangesBody {
    #[schemars(with = "Option<Conditions>")]
    #[serde(deserialize_with = "named")]
    filter: Option<Option<FilterBody>>,
    /// Maximum delivery attempts before a message becomes a dead letter; initially 10.
    max_attempts: Option<u32>,
    /// The default lease duration for pulls; initially 30 seconds.
    lease_ms: Option<u64>,
    /// The retry delay after the first failure, which doubles with each further one; initially 1 second.
    backoff_min_ms: Option<u64>,
    /// The maximum retry delay; initially 10 minutes.
    backoff_max_ms: Option<u64>,
    /// How long dead letters are kept before they are dropped and counted; initially 30 days.
    dead_letter_retention_ms: Option<u64>,
    /// The size above which the oldest dead letters are dropped and counted; initially 1 GiB.
    dead_letter_max_bytes: Option<u64>,
    #[schemars(with = "Option<Webhook>")]
    #[serde(deserialize_with = "named")]
    push: Option<Option<Webhook>>,
    ordering: Option<OrderingName>,
    /// How many messages may be leased at once, up to 20,000. With a broker, it is initially `queue.backend.prefetch`.
    max_in_flight: Option<u16>,
    /// How many bytes may be leased at once, from 1 MiB. With a broker, it includes fetched messages, and is initially 64 MiB.
    max_in_flight_bytes: Option<u64>,
    /// With Kafka: the consumer group of a new subscription. An existing group continues at its offsets.
    group: Option<String>,
    /// With RabbitMQ: the queue of a new subscription. An existing queue keeps its messages and bindings.
    queue: Option<String>,
    /// With RabbitMQ: the keys with which the queue is bound. Without any, a queue that Outrigger declares is bound with `#`.
    binding_keys: Option<Vec<String>>,
    /// Where a new subscription starts: `earliest` (the default), `latest`, a sequence, or an RFC 3339 time.
    pub(crate) start: Option<PositionBody>,
}

/// A position in a topic: `earliest`, `latest`, a sequence, or an RFC 3339 time.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(rename = "PlaceBody")]
pub(crate) enum PositionBody {
    Sequence(u64),
    Named(String),
}

impl SettingsBody {
    fn new(settings: &SubscriptionSettings, backend: BackendKind) -> SettingsBody {
        let has_limits = backend.supports(Capability::DeadLetterLimits);
        let consumer = &settings.consumer;
        SettingsBody {
            filter: settings.filter.as_ref().map(FilterBody::from),
            max_attempts: settings.attempts_max,
            lease_ms: unsigned_millis(settings.lease),
            backoff_min_ms: unsigned_millis(settings.backoff_min),
            backoff_max_ms: unsigned_millis(settings.backoff_max),
            dead_letter_retention_ms: has_limits.then(|| unsigned_millis(settings.dead_kept_for)),
            dead_letter_max_bytes: has_limits.then_some(settings.dead_bytes_max),
            push: Webhook::from_note(&settings.note).map(Webhook::shown),
            ordering: match consumer.ordering {
                KeyOrdering::Single => None,
                KeyOrdering::Runs => Some(OrderingName::Runs),
                KeyOrdering::Ignored => Some(OrderingName::None),
            },
            max_in_flight: consumer.in_flight_max,
            max_in_flight_bytes: consumer.in_flight_bytes_max,
            group: if backend.supports(Capability::NamedGroups) { consumer.source.clone() } else { None },
            queue: if backend.supports(Capability::NamedQueues) { consumer.source.clone() } else { None },
            binding_keys: (!consumer.binding_keys.is_empty()).then(|| consumer.binding_keys.clone()),
        }
    }
}

impl ChangesBody {
    /// Fails if a backend does not have one of the given settings, or the webhook is invalid.
    pub(crate) fn check(&self, portability: &Portability, allows_private_webhooks: bool) -> Result<(), ApiError> {
        for (capability, is_used) in [
            (Capability::DeadLetterLimits, self.limits_dead_letters()),
            (Capability::NamedGroups, self.group.is_some()),
            (Capability::NamedQueues, self.queue.is_some() || self.binding_keys.is_some()),
        ] {
            if is_used {
                portability.require(capability)?;
            }
        }
        self.push.iter().flatten().try_for_each(|webhook| webhook.check(allows_private_webhooks))
    }

    /// Tells whether it can make dead letters expire.
    pub(crate) fn limits_dead_letters(&self) -> bool {
        self.dead_letter_retention_ms.or(self.dead_letter_max_bytes).is_some()
    }

    /// Tells whether it names a queue or group of the broker.
    pub(crate) fn takes_over(&self) -> bool {
        self.group.is_some() || self.queue.is_some()
    }

    pub(crate) fn apply(self, settings: &mut SubscriptionSettings) {
        if let Some(filter) = self.filter {
            settings.filter = filter.map(FilterBody::read);
        }
        settings.attempts_max = self.max_attempts.unwrap_or(settings.attempts_max);
        settings.lease = millis_or(self.lease_ms, settings.lease);
        settings.backoff_min = millis_or(self.backoff_min_ms, settings.backoff_min);
        settings.backoff_max = millis_or(self.backoff_max_ms, settings.backoff_max);
        settings.dead_kept_for = millis_or(self.dead_letter_retention_ms, settings.dead_kept_for);
        settings.dead_bytes_max = self.dead_letter_max_bytes.unwrap_or(settings.dead_bytes_max);
        let consumer = &mut settings.consumer;
        consumer.ordering = match self.ordering {
            Some(OrderingName::Single) => KeyOrdering::Single,
            Some(OrderingName::Runs) => KeyOrdering::Runs,
            Some(OrderingName::None) => KeyOrdering::Ignored,
            None => consumer.ordering,
        };
        consumer.in_flight_max = self.max_in_flight.or(consumer.in_flight_max);
        consumer.in_flight_bytes_max = self.max_in_flight_bytes.or(consumer.in_flight_bytes_max);
        if let Some(source) = self.group.or(self.queue) {
            consumer.source = Some(source);
        }
        if let Some(keys) = self.binding_keys {
            consumer.binding_keys = keys;
        }
        if let Some(push) = self.push {
            let before = Webhook::from_note(&settings.note);
            settings.note = push.map(|webhook| webhook.in_place_of(before).to_note()).unwrap_or_default();
        }
    }
}

/// Converts a changed setting from milliseconds, or keeps the old value.
fn millis_or(new: Option<u64>, old: Duration) -> Duration {
    new.map_or(old, Duration::from_millis)
}

impl PositionBody {
    pub(crate) fn read(self) -> Result<TopicPosition, ApiError> {
        match self {
            PositionBody::Sequence(sequence) => Ok(TopicPosition::Sequence(sequence)),
            PositionBody::Named(name) if name == "earliest" => Ok(TopicPosition::Earliest),
            PositionBody::Named(name) if name == "latest" => Ok(TopicPosition::Latest),
            PositionBody::Named(text) => Timestamp::parse_rfc3339(&text).map(TopicPosition::Time).ok_or_else(|| {
                ApiError::invalid(
                    "a position in a topic must be earliest, latest, a sequence, or a time such as \
                     2026-12-24T18:00:00Z",
                )
            }),
        }
    }
}

impl SubscriptionBody {
    pub(crate) fn lease(&self) -> Duration {
        Duration::from_millis(self.settings.lease_ms)
    }

    pub(crate) fn attempts_max(&self) -> u32 {
        self.settings.max_attempts
    }

    pub(crate) fn new(view: &SubscriptionView, backend: BackendKind, now: Timestamp) -> SubscriptionBody {
        SubscriptionBody {
            name: view.name.to_string(),
            created_at: view.created_at.to_string(),
            depth: view.depth,
            in_flight: view.in_flight,
            dead_letters: view.dead,
            oldest_age_ms: view.oldest_at.map(|at| unsigned_millis(now.since(at))),
            next_sequence: backend.supports(Capability::SequencePositions).then_some(view.next_sequence),
            settings: SettingsBody::new(&view.settings, backend),
        }
    }
}
