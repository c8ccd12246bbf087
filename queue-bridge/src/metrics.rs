//! What the queue-bridge shows at `/metrics`, in one list. docs/reference/metrics.md is written from it.

use service::Registry;

// The label sets that several metrics share.
const TOPIC: &[&str] = &["tenant", "topic"];
const SUBSCRIPTION: &[&str] = &["tenant", "topic", "subscription"];

service::define_metrics! {
    /// Every metric of the queue-bridge.
    pub enum Metric {
        PublishedMessages = counter("outrigger_queue_published_messages_total", "Messages stored.", TOPIC),
        DuplicateMessages = counter(
            "outrigger_queue_duplicate_messages_total",
            "Publishes deduplicated by idempotency key.",
            TOPIC,
        ),
        RefusedPublishes = counter(
            "outrigger_queue_refused_publishes_total",
            "Publishes refused because disk, log or memory were full.",
            TOPIC,
        ),
        DroppedMessages = counter(
            "outrigger_queue_dropped_messages_total",
            "Messages dropped to make room, in topics that are set to drop their oldest.",
            TOPIC,
        ),
        DamagedMessages = counter(
            "outrigger_queue_damaged_messages_total",
            "Messages that cannot be read because of damage. Anything above 0 is a fault.",
            TOPIC,
        ),
        StoredBytes = gauge(
            "outrigger_queue_stored_bytes",
            "Size of the stored messages, including those kept for replay.",
            TOPIC,
        ),
        Depth = gauge(
            "outrigger_queue_depth_messages",
            "Messages that are neither settled nor dead letters.",
            SUBSCRIPTION,
        ),
        OldestAge = gauge(
            "outrigger_queue_oldest_age_seconds",
            "Age of the oldest unsettled message; 0 if there is none.",
            SUBSCRIPTION,
        ),
        InFlightMessages = gauge(
            "outrigger_queue_in_flight_messages",
            "Messages that are leased to consumers.",
            SUBSCRIPTION,
        ),
        DeadLetters = gauge("outrigger_queue_dead_letters", "Current number of dead letters.", SUBSCRIPTION),
        DeliveredMessages = counter(
            "outrigger_queue_delivered_messages_total",
            "Messages delivered to consumers.",
            SUBSCRIPTION,
        ),
        RedeliveredMessages = counter(
            "outrigger_queue_redelivered_messages_total",
            "Messages redelivered after a failure or an expired lease.",
            SUBSCRIPTION,
        ),
        DoneMessages = counter(
            "outrigger_queue_done_messages_total",
            "Messages acknowledged by consumers.",
            SUBSCRIPTION,
        ),
        DeadLetteredMessages = counter(
            "outrigger_queue_dead_lettered_messages_total",
            "Messages that became dead letters.",
            SUBSCRIPTION,
        ),
        ExpiredMessages = counter(
            "outrigger_queue_expired_messages_total",
            "Messages that expired before a consumer settled them.",
            SUBSCRIPTION,
        ),
        ExpiredDeadLetters = counter(
            "outrigger_queue_expired_dead_letters_total",
            "Dead letters discarded, by reason: age, size, or dropped with their topic's oldest messages.",
            &["tenant", "topic", "subscription", "reason"],
        ),
        Pushes = counter(
            "outrigger_queue_pushes_total",
            "Messages sent to webhooks, by outcome: taken, failed, refused or unreachable.",
            &["outcome"],
        ),
        OmittedHeaders = counter(
            "outrigger_queue_omitted_headers_total",
            "Headers that were left out of a push, because HTTP cannot carry their name or value.",
            &[],
        ),
        BackendConnected = gauge(
            "outrigger_queue_backend_connected",
            "1 if this replica reaches the broker of queue.backend.url.",
            &[],
        ),
        Replicas = gauge(
            "outrigger_queue_replicas",
            "Replicas of the queue-bridge that this one knows, with itself.",
            &[],
        ),
        ForwardedRequests = counter(
            "outrigger_queue_forwarded_requests_total",
            "Requests passed on to the replica that owns their subscription, by outcome: answered or failed.",
            &["outcome"],
        ),
        DelayedMessages = gauge(
            "outrigger_queue_delayed_messages",
            "Delayed messages and retries that wait at the broker. Sum it over the replicas.",
            &[],
        ),
        LostMessages = counter(
            "outrigger_queue_lost_messages_total",
            "Unprocessed messages that are known to be lost, by reason: retention, deleted or unsubscribed.",
            &["source", "reason"],
        ),
        LastLoss = gauge(
            "outrigger_queue_last_loss_timestamp_seconds",
            "When this replica last noticed such a loss, even one of an unknown number of messages.",
            &["source", "reason"],
        ),
        UnexplainedMessages = counter(
            "outrigger_queue_unexplained_messages_total",
            "Messages that are missing without proof of a loss, by reason: shortfall, compaction, unbound or unrouted.",
            &["source", "reason"],
        ),
        LastUnexplained = gauge(
            "outrigger_queue_last_unexplained_timestamp_seconds",
            "When this replica last noticed such messages, even an unknown number of them.",
            &["source", "reason"],
        ),
        UnroutedMessages = gauge(
            "outrigger_queue_unrouted_messages",
            "Messages that matched no binding at RabbitMQ, and wait for a subscription. All replicas show the same.",
            TOPIC,
        ),
        SpooledMessages = gauge(
            "outrigger_queue_spooled_messages",
            "Messages in the spool that the broker does not have yet.",
            &[],
        ),
        SpoolRefusedMessages = gauge(
            "outrigger_queue_spool_refused_messages",
            "Messages in the spool that the broker refuses. They are tried again at the next start.",
            &[],
        ),
        WaitingPulls = gauge("outrigger_queue_waiting_pulls", "Pull requests waiting for messages.", &[]),
        WalUsedBytes = gauge(
            "outrigger_queue_wal_used_bytes",
            "Disk space of the live segments of the queue's write-ahead log.",
            &[],
        ),
        WalLimitBytes = gauge(
            "outrigger_queue_wal_limit_bytes",
            "Disk space limit of the queue's write-ahead log; publishes are refused at three quarters.",
            &[],
        ),
        WalSyncs = counter("outrigger_queue_wal_syncs_total", "Syncs of the queue's write-ahead log.", &[]),
        WalFailures = counter(
            "outrigger_queue_wal_failures_total",
            "Failed writes and syncs of the queue's write-ahead log.",
            &[],
        ),
    }
}

/// Counts pushes by outcome.
#[derive(Clone)]
pub(crate) struct PushCounts(Registry);

impl PushCounts {
    pub(crate) fn new(registry: &Registry) -> PushCounts {
        PushCounts(registry.clone())
    }

    pub(crate) fn note_omitted_header(&self) {
        self.0.counter(&Metric::OmittedHeaders.def(), &[]).inc();
    }

    pub(crate) fn note(&self, outcome: &str) {
        self.0.counter(&Metric::Pushes.def(), &[outcome]).inc();
    }
}
