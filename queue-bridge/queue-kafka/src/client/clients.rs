//! Configures the clients of librdkafka, keeps their blocking calls off the event loop, and explains their errors.

use crate::settings::KafkaSettings;
use parking_lot::Mutex;
use queue_backend::{BackendError, BackendKind};
use queue_broker::BrokerContext;
use queue_broker::limits::BROKER_DEADLINE;
use rdkafka::admin::AdminClient;
use rdkafka::config::{ClientConfig, RDKafkaLogLevel};
use rdkafka::consumer::{Consumer, ConsumerContext, StreamConsumer};
use rdkafka::error::{KafkaError, KafkaResult, RDKafkaErrorCode};
use rdkafka::producer::{FutureProducer, Producer as _};
use rdkafka::{ClientContext, Offset, TopicPartitionList};
use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

pub(super) const KIND: BackendKind = BackendKind::Kafka;
/// The largest message of our own topics, which have to take every message that a publisher's topic took.
pub(super) const MESSAGE_BYTES_MAX: &str = "67108864";

/// Defaults for every client, which the operator's properties replace.
const DEFAULTS: [(&str, &str); 6] = [
    ("client.id", "outrigger"),
    ("message.max.bytes", MESSAGE_BYTES_MAX),
    ("reconnect.backoff.max.ms", "1000"),
    ("socket.keepalive.enable", "true"),
    ("topic.metadata.propagation.max.ms", "3000"),
    // Messages in a partition that was just added wait this long.
    ("topic.metadata.refresh.interval.ms", "30000"),
];
const PRODUCER_DEFAULTS: [(&str, &str); 4] = [
    // The partitioner of the Java client, so that a key has the same partition for most native publishers.
    ("partitioner", "murmur2_random"),
    ("linger.ms", "0"),
    ("delivery.timeout.ms", "10000"),
    ("queue.buffering.max.kbytes", "262144"),
];
/// librdkafka's default for the size of a batch, which Kafka's default for `max.message.bytes` allows.
const BATCH_BYTES: u64 = 1_000_000;
/// librdkafka fetches ahead by these, on top of what a session holds. Its own defaults take 64 MiB for each consumer.
const CONSUMER_DEFAULTS: [(&str, &str); 6] = [
    ("queued.min.messages", "1000"),
    ("queued.max.messages.kbytes", "1024"),
    ("max.partition.fetch.bytes", "262144"),
    ("fetch.max.bytes", MESSAGE_BYTES_MAX),
    ("fetch.queue.backoff.ms", "2"),
    ("fetch.wait.max.ms", "500"),
];
/// With `group.protocol: consumer`, these are settings of the broker, and librdkafka refuses them.
const CLASSIC_GROUP_DEFAULTS: [(&str, &str); 2] = [
    // A replica that dies holds its partitions this long. The broker's minimum is six seconds.
    ("session.timeout.ms", "10000"),
    ("heartbeat.interval.ms", "1000"),
];

/// Makes clients.
#[derive(Clone)]
pub(super) struct Clients {
    pub(super) settings: Arc<KafkaSettings>,
    pub(super) context: BrokerContext,
    pub(super) reporter: Reporter,
}

/// Keeps what the clients report. Their errors say only that a call timed out; the reason comes this way.
#[derive(Clone, Default)]
pub(super) struct Reporter {
    last_error: Arc<Mutex<Option<String>>>,
    /// Set for the one client that is never idle, and so knows.
    is_down: Option<Arc<AtomicBool>>,
}

impl ClientContext for Reporter {
    fn log(&self, level: RDKafkaLogLevel, facility: &str, text: &str) {
        tracing::debug!(level = level as i32, facility, text, "librdkafka");
    }

    fn error(&self, error: KafkaError, reason: &str) {
        match (error.rdkafka_error_code(), &self.is_down) {
            (Some(RDKafkaErrorCode::AllBrokersDown), Some(is_down)) => is_down.store(true, Ordering::Relaxed),
            (_, Some(_)) => *self.last_error.lock() = Some(reason.to_owned()),
            (_, None) => tracing::debug!(reason, "librdkafka"),
        }
    }
}

impl ConsumerContext for Reporter {}

pub(super) struct Producers {
    messages: Producer,
    /// For topics with a low `max.message.bytes`, by the size of their batches, which is a power of four.
    small: Mutex<BTreeMap<u64, Producer>>,
    /// For the logs, whose records must not wait behind large messages, and for metadata.
    pub(super) control: Producer,
    /// No broker has been reachable since the last record of a log was confirmed.
    pub(super) is_down: Arc<AtomicBool>,
}

impl Producers {
    /// A producer whose batches stay within `bytes_max`, unless they have only one message. Kafka applies a topic's limit on
    /// messages to whole batches, and librdkafka never splits one that is refused.
    pub(super) fn with_batch_limit(&self, bytes_max: u64) -> FutureProducer<Reporter> {
        let usual_bytes = self.messages.config.get("batch.size").and_then(|text| text.parse().ok());
        if bytes_max >= usual_bytes.unwrap_or(BATCH_BYTES) {
            return self.messages.get();
        }
        let bytes = 4_u64.pow(bytes_max.max(1).ilog(4));
        let mut small = self.small.lock();
        if let Some(producer) = small.get(&bytes) {
            return producer.get();
        }
        let mut config = self.messages.config.clone();
        config.set("batch.size", bytes.to_string());
        match create_producer(&config, self.messages.reporter.clone()) {
            Ok(producer) => small.entry(bytes).or_insert(producer).get(),
            Err(_) => self.messages.get(),
        }
    }
}

/// An idempotent producer. After a fatal error, such as a gap in its sequence numbers, it is replaced by a new one.
pub(super) struct Producer {
    config: ClientConfig,
    current: Mutex<FutureProducer<Reporter>>,
    reporter: Reporter,
}

impl Producer {
    pub(super) fn get(&self) -> FutureProducer<Reporter> {
        let mut current = self.current.lock();
        if let Some((_, reason)) = current.client().fatal_error()
            && let Ok(new) = self.config.create_with_context(self.reporter.clone())
        {
            tracing::warn!(reason = reason.as_str(), "a producer of Kafka failed, and is replaced");
            drop(OffLoop::new(std::mem::replace(&mut *current, new)));
        }
        current.clone()
    }
}

/// Validates properties without showing their values.
pub(crate) fn check_properties(properties: &BTreeMap<String, String>) -> Result<(), String> {
    for (name, value) in properties {
        match ClientConfig::new().set(name, value).create_native_config() {
            Err(KafkaError::ClientConfig(_, reason, ..)) => return Err(format!("librdkafka refuses {name}: {reason}")),
            Err(_) => return Err(format!("librdkafka refuses the value of {name}")),
            Ok(_) => {}
        }
    }
    Ok(())
}

impl Clients {
    pub(super) fn new(settings: KafkaSettings, context: BrokerContext) -> Clients {
        Clients { settings: Arc::new(settings), context, reporter: Reporter::default() }
    }

    fn config(&self, defaults: &[(&str, &str)]) -> ClientConfig {
        let mut config = ClientConfig::new();
        for (name, value) in DEFAULTS.iter().chain(defaults) {
            config.set(*name, *value);
        }
        for (name, value) in &self.settings.properties {
            config.set(name, value);
        }
        config.set("allow.auto.create.topics", "false");
        config
    }

    pub(super) fn producers(&self) -> Result<Producers, String> {
        let is_down = Arc::new(AtomicBool::new(false));
        let mut config = self.config(&PRODUCER_DEFAULTS);
        config.set("acks", "all").set("enable.idempotence", "true");
        let watching = Reporter { is_down: Some(is_down.clone()), ..self.reporter.clone() };
        Ok(Producers {
            messages: create_producer(&config, self.reporter.clone())?,
            control: create_producer(&config, watching)?,
            small: Mutex::default(),
            is_down,
        })
    }

    pub(super) fn admin(&self) -> Result<OffLoop<AdminClient<Reporter>>, BackendError> {
        self.config(&[])
            .create_with_context(self.reporter.clone())
            .map(OffLoop::new)
            .map_err(|error| self.failed(&error))
    }

    /// A consumer of a group, which it does not join until it subscribes.
    pub(super) fn consumer<C: ConsumerContext + 'static>(
        &self,
        group: &str,
        context: C,
    ) -> Result<OffLoop<StreamConsumer<C>>, BackendError> {
        let mut defaults = CONSUMER_DEFAULTS.to_vec();
        if self.settings.properties.get("group.protocol").is_none_or(|name| !name.eq_ignore_ascii_case("consumer")) {
            defaults.extend(CLASSIC_GROUP_DEFAULTS);
        }
        let mut config = self.config(&defaults);
        config.set("group.id", group).set("auto.offset.reset", "earliest").set("enable.partition.eof", "true");
        config.set("enable.auto.commit", "false").set("enable.auto.offset.store", "false");
        config.create_with_context(context).map(OffLoop::new).map_err(|error| self.failed(&error))
    }

    /// librdkafka needs a group even for a consumer that never joins it.
    pub(super) fn reader_group(&self) -> String {
        self.context.installation.singleton("reader")
    }

    /// A consumer of the first partition of one of our topics, which commits nothing.
    pub(super) fn reader(&self, topic: &str, from: Offset) -> Result<OffLoop<StreamConsumer<Reporter>>, BackendError> {
        let consumer = self.consumer(&self.reader_group(), self.reporter.clone())?;
        let mut partitions = TopicPartitionList::new();
        let assigned = partitions.add_partition_offset(topic, 0, from).and_then(|()| consumer.assign(&partitions));
        assigned.map(|()| consumer).map_err(|error| self.failed(&error))
    }

    /// Runs a call of librdkafka that blocks. It has twice the deadline, since it may make several requests.
    pub(super) async fn blocking<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> KafkaResult<T> + Send + 'static,
    ) -> Result<T, BackendError> {
        match tokio::time::timeout(2 * BROKER_DEADLINE, tokio::task::spawn_blocking(call)).await {
            Ok(Ok(outcome)) => outcome.map_err(|error| self.failed(&error)),
            Ok(Err(_)) => Err(BackendError::Internal),
            Err(_) => Err(KIND.unavailable(self.explained("it did not respond in time"))),
        }
    }

    pub(super) fn note_success(&self) {
        self.reporter.last_error.lock().take();
    }

    pub(super) fn explained(&self, error: impl std::fmt::Display) -> String {
        match &*self.reporter.last_error.lock() {
            Some(reason) => format!("{error}; {reason}"),
            None => error.to_string(),
        }
    }

    pub(super) fn failed(&self, error: &KafkaError) -> BackendError {
        KIND.unavailable(self.explained(error))
    }

    /// Tells the errors after which a message is certainly not stored from the others.
    pub(super) fn write_failed(&self, error: &KafkaError) -> BackendError {
        use RDKafkaErrorCode::*;
        match error.rdkafka_error_code() {
            Some(MessageSizeTooLarge | MessageBatchTooLarge) => {
                BackendError::TooLarge { backend: KIND, reason: "raise max.message.bytes of the topic".to_owned() }
            }
            Some(InvalidRecord) => {
                let message = "Kafka refuses the message; a compacted topic needs an ordering key";
                queue_engine::QueueError::Invalid(message.to_owned()).into()
            }
            Some(GaplessGuarantee) => {
                KIND.unavailable("it refused this message's batch, but stored a later message of its key")
            }
            Some(InvalidTimestamp) => KIND.unavailable("the topic refuses the time of the message; check the clocks"),
            Some(
                AllBrokersDown
                | QueueFull
                | UnknownTopic
                | UnknownTopicOrPartition
                | UnknownPartition
                | TopicAuthorizationFailed,
            ) => self.failed(error),
            _ => KIND.unconfirmed(self.explained(error)),
        }
    }
}

/// Creates a producer that keeps its config, so that it can be replaced.
fn create_producer(config: &ClientConfig, reporter: Reporter) -> Result<Producer, String> {
    let first = config.create_with_context(reporter.clone()).map_err(|error| error.to_string())?;
    Ok(Producer { config: config.clone(), current: Mutex::new(first), reporter })
}

/// A client that is destroyed on a blocking thread, because that waits for its threads and for the broker.
pub(super) struct OffLoop<T: Send + Sync + 'static>(Option<Arc<T>>);

impl<T: Send + Sync + 'static> OffLoop<T> {
    fn new(client: T) -> OffLoop<T> {
        OffLoop(Some(Arc::new(client)))
    }

    /// Destroys it, and waits for that up to the deadline.
    pub(super) async fn close(mut self) {
        let client = self.0.take();
        let closed = tokio::time::timeout(BROKER_DEADLINE, tokio::task::spawn_blocking(move || drop(client))).await;
        basics::ignore_error(closed, "the broker ends its session");
    }
}

impl<T: Send + Sync + 'static> Deref for OffLoop<T> {
    type Target = Arc<T>;

    fn deref(&self) -> &Arc<T> {
        self.0.as_ref().expect("only closing and dropping take the client")
    }
}

impl<T: Send + Sync + 'static> Drop for OffLoop<T> {
    fn drop(&mut self) {
        if let Some(client) = self.0.take()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            drop(runtime.spawn_blocking(move || drop(client)));
        }
    }
}
