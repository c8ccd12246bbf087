//! What the queue-bridge shows at `/metrics`, in one list. docs/reference/metrics.md is written from it.

use service::{MetricDef, Registry};

/// Every metric of the queue-bridge.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Metric {
    /// Topic: messages stored.
    PublishedMessages,
    /// Topic: messages that were there already.
    DuplicateMessages,
    /// Topic: publishes refused for lack of space.
    RefusedPublishes,
    /// Topic: messages dropped to make room.
    DroppedMessages,
    /// Topic: messages that cannot be read.
    DamagedMessages,
    /// Topic: bytes kept.
    StoredBytes,
    /// Subscription: messages to be settled.
    Depth,
    /// Subscription: age of the oldest of them.
    OldestAge,
    /// Subscription: messages with consumers.
    InFlightMessages,
    /// Subscription: dead letters at the moment.
    DeadLetters,
    /// Subscription: messages handed out.
    DeliveredMessages,
    /// Subscription: of these, not for the first time.
    RedeliveredMessages,
    /// Subscription: messages done.
    DoneMessages,
    /// Subscription: messages that became dead letters.
    DeadLetteredMessages,
    /// Subscription: messages that expired.
    ExpiredMessages,
    /// Subscription: dead letters given up.
    ExpiredDeadLetters,
    /// Webhooks: requests by outcome.
    Pushes,
    /// Broker: whether it is reachable.
    BackendConnected,
    /// Broker: replicas that run.
    Replicas,
    /// Broker: requests that went to another replica.
    ForwardedRequests,
    /// Broker: messages in the delay ladder.
    DelayedMessages,
    /// Spool: messages that wait for the broker.
    SpooledMessages,
    /// Spool: messages that the broker has refused.
    SpoolRefusedMessages,
    /// Pulls that wait.
    WaitingPulls,
    /// Log: space used.
    WalUsedBytes,
    /// Log: the most it may use.
    WalLimitBytes,
    /// Log: syncs.
    WalSyncs,
    /// Log: failed writes and syncs.
    WalFailures,
}

impl Metric {
    /// All of them, in the order of the metrics reference.
    pub const ALL: [Metric; 28] = [
        Metric::PublishedMessages,
        Metric::DuplicateMessages,
        Metric::RefusedPublishes,
        Metric::DroppedMessages,
        Metric::DamagedMessages,
        Metric::StoredBytes,
        Metric::Depth,
        Metric::OldestAge,
        Metric::InFlightMessages,
        Metric::DeadLetters,
        Metric::DeliveredMessages,
        Metric::RedeliveredMessages,
        Metric::DoneMessages,
        Metric::DeadLetteredMessages,
        Metric::ExpiredMessages,
        Metric::ExpiredDeadLetters,
        Metric::Pushes,
        Metric::BackendConnected,
        Metric::Replicas,
        Metric::ForwardedRequests,
        Metric::DelayedMessages,
        Metric::SpooledMessages,
        Metric::SpoolRefusedMessages,
        Metric::WaitingPulls,
        Metric::WalUsedBytes,
        Metric::WalLimitBytes,
        Metric::WalSyncs,
        Metric::WalFailures,
    ];

    /// Name, meaning, kind and labels.
    pub const fn def(self) -> MetricDef {
        const TOPIC: &[&str] = &["tenant", "topic"];
        const SUBSCRIPTION: &[&str] = &["tenant", "topic", "subscription"];
        let (name, help) = self.words();
        match self {
            Metric::PublishedMessages
            | Metric::DuplicateMessages
            | Metric::RefusedPublishes
            | Metric::DroppedMessages
            | Metric::DamagedMessages => MetricDef::counter(name, help, TOPIC),
            Metric::StoredBytes => MetricDef::gauge(name, help, TOPIC),
            Metric::Depth | Metric::OldestAge | Metric::InFlightMessages | Metric::DeadLetters => {
                MetricDef::gauge(name, help, SUBSCRIPTION)
            }
            Metric::DeliveredMessages
            | Metric::RedeliveredMessages
            | Metric::DoneMessages
            | Metric::DeadLetteredMessages
            | Metric::ExpiredMessages => MetricDef::counter(name, help, SUBSCRIPTION),
            Metric::ExpiredDeadLetters => {
                MetricDef::counter(name, help, &["tenant", "topic", "subscription", "reason"])
            }
            Metric::Pushes | Metric::ForwardedRequests => MetricDef::counter(name, help, &["outcome"]),
            Metric::BackendConnected
            | Metric::Replicas
            | Metric::DelayedMessages
            | Metric::SpooledMessages
            | Metric::SpoolRefusedMessages
            | Metric::WaitingPulls
            | Metric::WalUsedBytes
            | Metric::WalLimitBytes => MetricDef::gauge(name, help, &[]),
            Metric::WalSyncs | Metric::WalFailures => MetricDef::counter(name, help, &[]),
        }
    }

    const fn words(self) -> (&'static str, &'static str) {
        match self {
            Metric::PublishedMessages => ("outrigger_queue_published_messages_total", "Messages stored."),
            Metric::DuplicateMessages => {
                ("outrigger_queue_duplicate_messages_total", "Publishes deduplicated by idempotency key.")
            }
            Metric::RefusedPublishes => {
                ("outrigger_queue_refused_publishes_total", "Publishes refused because disk, log or memory were full.")
            }
            Metric::DroppedMessages => (
                "outrigger_queue_dropped_messages_total",
                "Messages dropped to make room, in topics that are set to drop their oldest.",
            ),
            Metric::DamagedMessages => (
                "outrigger_queue_damaged_messages_total",
                "Messages that cannot be read because of damage. Anything above 0 is a fault.",
            ),
            Metric::StoredBytes => {
                ("outrigger_queue_stored_bytes", "Size of the stored messages, including those kept for replay.")
            }
            Metric::Depth => ("outrigger_queue_depth_messages", "Messages that are neither settled nor dead letters."),
            Metric::OldestAge => {
                ("outrigger_queue_oldest_age_seconds", "Age of the oldest unsettled message; 0 if there is none.")
            }
            Metric::InFlightMessages => {
                ("outrigger_queue_in_flight_messages", "Messages that are leased to consumers.")
            }
            Metric::DeadLetters => ("outrigger_queue_dead_letters", "Current number of dead letters."),
            Metric::DeliveredMessages => {
                ("outrigger_queue_delivered_messages_total", "Messages delivered to consumers.")
            }
            Metric::RedeliveredMessages => (
                "outrigger_queue_redelivered_messages_total",
                "Messages redelivered after a failure or an expired lease.",
            ),
            Metric::DoneMessages => ("outrigger_queue_done_messages_total", "Messages acknowledged by consumers."),
            Metric::DeadLetteredMessages => {
                ("outrigger_queue_dead_lettered_messages_total", "Messages that became dead letters.")
            }
            Metric::ExpiredMessages => {
                ("outrigger_queue_expired_messages_total", "Messages that expired before a consumer settled them.")
            }
            Metric::ExpiredDeadLetters => (
                "outrigger_queue_expired_dead_letters_total",
                "Dead letters discarded, by reason: age, size, or dropped with their topic's oldest messages.",
            ),
            Metric::Pushes => (
                "outrigger_queue_pushes_total",
                "Messages sent to webhooks, by outcome: taken, failed, refused or unreachable.",
            ),
            Metric::BackendConnected => {
                ("outrigger_queue_backend_connected", "1 if this replica reaches the broker of queue.backend.url.")
            }
            Metric::Replicas => {
                ("outrigger_queue_replicas", "Replicas of the queue-bridge that this one knows, with itself.")
            }
            Metric::ForwardedRequests => (
                "outrigger_queue_forwarded_requests_total",
                "Requests passed on to the replica that owns their subscription, by outcome: answered or failed.",
            ),
            Metric::DelayedMessages => (
                "outrigger_queue_delayed_messages",
                "Delayed messages and retries that wait at the broker. Sum it over the replicas.",
            ),
            Metric::SpooledMessages => {
                ("outrigger_queue_spooled_messages", "Messages in the spool that the broker does not have yet.")
            }
            Metric::SpoolRefusedMessages => (
                "outrigger_queue_spool_refused_messages",
                "Messages in the spool that the broker refuses. They are tried again at the next start.",
            ),
            Metric::WaitingPulls => ("outrigger_queue_waiting_pulls", "Pull requests waiting for messages."),
            Metric::WalUsedBytes => {
                ("outrigger_queue_wal_used_bytes", "Disk space of the live segments of the queue's write-ahead log.")
            }
            Metric::WalLimitBytes => (
                "outrigger_queue_wal_limit_bytes",
                "Disk space limit of the queue's write-ahead log; publishes are refused at three quarters.",
            ),
            Metric::WalSyncs => ("outrigger_queue_wal_syncs_total", "Syncs of the queue's write-ahead log."),
            Metric::WalFailures => {
                ("outrigger_queue_wal_failures_total", "Failed writes and syncs of the queue's write-ahead log.")
            }
        }
    }
}

/// Counts pushes by outcome.
#[derive(Clone)]
pub(crate) struct PushCounts(Registry);

impl PushCounts {
    pub(crate) fn new(registry: &Registry) -> PushCounts {
        PushCounts(registry.clone())
    }

    pub(crate) fn note(&self, outcome: &str) {
        self.0.counter(&Metric::Pushes.def(), &[outcome]).inc();
    }
}
