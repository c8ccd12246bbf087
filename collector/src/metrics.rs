//! The metrics that the collector exposes at `/metrics`. docs/reference/metrics.md is generated from this list.
//!
//! Ledger, log, head and parts keep their own counters, which are read at each scrape. Metrics of requests, connections
//! and memory come from `service::request_metrics`.

use crate::bucket::OpenBucket;
use crate::components::{MetricComponents, RecordComponents};
use alerts::AlertReceivers;
use basics::Clock;
use bucket::Operation;
use clickhouse_writer::Presence;
use forwarder::ForwardRoute;
use pipeline::{AccountView, Ingest, Telemetry, TelemetryLog};
use record_store::RecordStore;
use replication::Publisher;
use service::metrics::Samples;
use service::{MetricDef, Registry};
use std::sync::Arc;
use std::sync::atomic::Ordering;

/// Every metric of the collector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Metric {
    /// Ledger: records in acknowledged requests.
    ReceivedRecords,
    /// Ledger: records that can be searched.
    StoredRecords,
    /// Ledger: records that were reported to their senders as rejected.
    RejectedRecords,
    /// Ledger: records that were acknowledged and are not stored.
    DroppedRecords,
    /// Ledger: records on their way to the store.
    InFlightRecords,
    /// Secrets that a rule masked.
    MaskedValues,
    /// Records that a rule dropped.
    RuleDroppedRecords,
    /// Requests refused as a whole.
    RefusedRequests,
    /// Their bytes.
    RefusedBytes,
    /// Requests recognised as retries.
    Retries,
    /// Acknowledged requests that wait for the writer of the store.
    QueuedRequests,
    /// Log: space of the live segments.
    WalUsedBytes,
    /// Log: the most they may take.
    WalLimitBytes,
    /// Log: entries made durable.
    WalEntries,
    /// Log: syncs.
    WalSyncs,
    /// Log: failed writes and syncs.
    WalFailures,
    /// Log: entries found lost.
    WalLostEntries,
    /// Log: damaged files kept for the operator.
    WalQuarantinedBytes,
    /// Log: its condition.
    WalConditionInfo,
    /// Replay: entries left to read.
    ReplayLeftEntries,
    /// Head: records.
    HeadRecords,
    /// Head: batches.
    HeadBatches,
    /// Head: bytes held.
    HeadMemoryBytes,
    /// Head: bytes beyond the budget.
    HeadUnchargedBytes,
    /// Parts: how many.
    Parts,
    /// Parts: their records.
    PartRecords,
    /// Parts: bytes of their files.
    PartBytes,
    /// Parts: how many are in quarantine.
    QuarantinedParts,
    /// Parts: how many have a damaged index.
    DamagedIndexes,
    /// Records deleted and not removed yet.
    HiddenRecords,
    /// Parts: days until their space is used up.
    StorageLeftDays,
    /// Fleet: series in memory.
    FleetSeries,
    /// Fleet: their memory.
    FleetMemoryBytes,
    /// Fleet: points that are not shown.
    FleetLeftOutPoints,
    /// Fleet: points that show two writers of one series.
    FleetFurtherWriterPoints,
    /// Fleet: points that show two resources in one series.
    FleetCollidingPoints,
    /// Fleet: records that were counted as `(other)`.
    FleetOtherRecords,
    /// Records stored in ClickHouse.
    ClickHouseRecords,
    /// Failed attempts to store there.
    ClickHouseFailures,
    /// How far ClickHouse is behind the write-ahead log.
    ClickHouseLagSeconds,
    /// Forwarded requests, by outcome.
    ForwardedRequests,
    /// Requests waiting to be forwarded.
    ForwardWaitingRequests,
    /// Refused requests that are kept for a destination.
    ForwardKeptRequests,
    /// Alerts for a receiver, by outcome.
    NotifiedAlerts,
    /// Alerts waiting to be sent.
    WaitingAlerts,
    /// Refused alerts that are kept.
    KeptAlerts,
    /// Bucket: requests.
    BucketRequests,
    /// Bucket: requests that failed.
    BucketFailures,
    /// Bucket: bytes read and written.
    BucketBytes,
    /// Bucket: disk space of the cache.
    BucketCacheBytes,
    /// Bucket: blocks that were requested from the cache.
    BucketCacheRequests,
    /// Publishing: bytes that wait for the bucket.
    UnpublishedBytes,
    /// Publishing: time since the bucket had everything.
    PublishLagSeconds,
    /// ClickHouse: requests that another collector had stored.
    ClickHouseRetries,
    /// ClickHouse: collectors whose data is overdue.
    MissingCollectors,
}

impl Metric {
    /// All metrics, in the order of the documentation page.
    pub const ALL: [Metric; 55] = [
        Metric::ReceivedRecords,
        Metric::StoredRecords,
        Metric::RejectedRecords,
        Metric::DroppedRecords,
        Metric::InFlightRecords,
        Metric::MaskedValues,
        Metric::RuleDroppedRecords,
        Metric::RefusedRequests,
        Metric::RefusedBytes,
        Metric::Retries,
        Metric::QueuedRequests,
        Metric::WalUsedBytes,
        Metric::WalLimitBytes,
        Metric::WalEntries,
        Metric::WalSyncs,
        Metric::WalFailures,
        Metric::WalLostEntries,
        Metric::WalQuarantinedBytes,
        Metric::WalConditionInfo,
        Metric::ReplayLeftEntries,
        Metric::HeadRecords,
        Metric::HeadBatches,
        Metric::HeadMemoryBytes,
        Metric::HeadUnchargedBytes,
        Metric::Parts,
        Metric::PartRecords,
        Metric::PartBytes,
        Metric::QuarantinedParts,
        Metric::DamagedIndexes,
        Metric::HiddenRecords,
        Metric::StorageLeftDays,
        Metric::FleetSeries,
        Metric::FleetMemoryBytes,
        Metric::FleetLeftOutPoints,
        Metric::FleetFurtherWriterPoints,
        Metric::FleetCollidingPoints,
        Metric::FleetOtherRecords,
        Metric::ClickHouseRecords,
        Metric::ClickHouseFailures,
        Metric::ClickHouseLagSeconds,
        Metric::ForwardedRequests,
        Metric::ForwardWaitingRequests,
        Metric::ForwardKeptRequests,
        Metric::NotifiedAlerts,
        Metric::WaitingAlerts,
        Metric::KeptAlerts,
        Metric::BucketRequests,
        Metric::BucketFailures,
        Metric::BucketBytes,
        Metric::BucketCacheBytes,
        Metric::BucketCacheRequests,
        Metric::UnpublishedBytes,
        Metric::PublishLagSeconds,
        Metric::ClickHouseRetries,
        Metric::MissingCollectors,
    ];

    /// Name, meaning, kind and labels.
    pub const fn def(self) -> MetricDef {
        const ACCOUNT: &[&str] = &["tenant", "signal"];
        const ACCOUNT_REASON: &[&str] = &["tenant", "signal", "reason"];
        const ACCOUNT_RULE: &[&str] = &["tenant", "signal", "rule"];
        const SIGNAL: &[&str] = &["signal"];
        match self {
            Metric::ReceivedRecords => MetricDef::counter(
                "outrigger_received_records_total",
                "Records in acknowledged requests; always stored + rejected + dropped + in flight.",
                ACCOUNT,
            ),
            Metric::StoredRecords => {
                MetricDef::counter("outrigger_stored_records_total", "Records that can be searched.", ACCOUNT)
            }
            Metric::RejectedRecords => MetricDef::counter(
                "outrigger_rejected_records_total",
                "Records that were reported to their sender as rejected.",
                ACCOUNT_REASON,
            ),
            Metric::DroppedRecords => MetricDef::counter(
                "outrigger_dropped_records_total",
                "Records that were acknowledged but not stored. Any reason other than `rule`, `duplicate` and `series_limit` indicates a problem.",
                ACCOUNT_REASON,
            ),
            Metric::InFlightRecords => MetricDef::gauge(
                "outrigger_in_flight_records",
                "Records that are durable but not searchable yet.",
                ACCOUNT,
            ),
            Metric::MaskedValues => MetricDef::counter(
                "outrigger_masked_values_total",
                "Secrets that a preset or rule of collector.mask has masked.",
                ACCOUNT_RULE,
            ),
            Metric::RuleDroppedRecords => MetricDef::counter(
                "outrigger_rule_dropped_records_total",
                "Records that a rule of collector.mask.drop has dropped.",
                ACCOUNT_RULE,
            ),
            Metric::RefusedRequests => MetricDef::counter(
                "outrigger_refused_requests_total",
                "Requests refused entirely, without storing any record.",
                ACCOUNT_REASON,
            ),
            Metric::RefusedBytes => MetricDef::counter(
                "outrigger_refused_bytes_total",
                "Bytes of refused requests, as far as they were read.",
                ACCOUNT_REASON,
            ),
            Metric::Retries => MetricDef::counter(
                "outrigger_retried_requests_total",
                "Duplicate requests within ten minutes; each gets the original response and is stored once.",
                ACCOUNT,
            ),
            Metric::QueuedRequests => MetricDef::gauge(
                "outrigger_queued_requests",
                "Acknowledged requests waiting for the store writer.",
                &[],
            ),
            Metric::WalUsedBytes => MetricDef::gauge(
                "outrigger_wal_used_bytes",
                "Disk space of the live segments of the write-ahead log.",
                &[],
            ),
            Metric::WalLimitBytes => MetricDef::gauge(
                "outrigger_wal_limit_bytes",
                "Maximum disk space for the write-ahead log; requests are refused beyond this limit.",
                &[],
            ),
            Metric::WalEntries => {
                MetricDef::counter("outrigger_wal_entries_total", "Entries made durable; each is one request.", &[])
            }
            Metric::WalSyncs => MetricDef::counter(
                "outrigger_wal_syncs_total",
                "Syncs of the write-ahead log; each makes all waiting entries durable.",
                &[],
            ),
            Metric::WalFailures => MetricDef::counter(
                "outrigger_wal_failures_total",
                "Writes and syncs of the write-ahead log that failed.",
                &[],
            ),
            Metric::WalLostEntries => MetricDef::counter(
                "outrigger_wal_lost_entries_total",
                "Acknowledged entries that cannot be read because of damage. Any value above 0 indicates data loss.",
                &[],
            ),
            Metric::WalQuarantinedBytes => MetricDef::gauge(
                "outrigger_wal_quarantined_bytes",
                "Damaged write-ahead log files that are kept for inspection.",
                &[],
            ),
            Metric::WalConditionInfo => MetricDef::gauge(
                "outrigger_wal_condition_info",
                "1 for the current condition: ok, disk_full, log_full or read_only.",
                &["condition"],
            ),
            Metric::ReplayLeftEntries => {
                MetricDef::gauge("outrigger_replay_left_entries", "Entries left to replay after a restart.", &[])
            }
            Metric::HeadRecords => MetricDef::gauge("outrigger_head_records", "Records held in memory.", SIGNAL),
            Metric::HeadBatches => {
                MetricDef::gauge("outrigger_head_batches", "Batches of records held in memory.", SIGNAL)
            }
            Metric::HeadMemoryBytes => {
                MetricDef::gauge("outrigger_head_memory_bytes", "Memory used by recent records.", SIGNAL)
            }
            Metric::HeadUnchargedBytes => MetricDef::gauge(
                "outrigger_head_uncharged_bytes",
                "Memory used by recent records beyond the memory budget.",
                SIGNAL,
            ),
            Metric::Parts => MetricDef::gauge("outrigger_parts", "Parts on disk, including quarantined parts.", SIGNAL),
            Metric::PartRecords => MetricDef::gauge("outrigger_part_records", "Records in parts.", SIGNAL),
            Metric::PartBytes => MetricDef::gauge("outrigger_part_bytes", "Disk space of parts.", SIGNAL),
            Metric::QuarantinedParts => MetricDef::gauge(
                "outrigger_quarantined_parts",
                "Damaged parts that are not searched and whose files are kept. Any value above 0 needs attention.",
                SIGNAL,
            ),
            Metric::DamagedIndexes => MetricDef::gauge(
                "outrigger_damaged_index_parts",
                "Parts with a damaged index, which queries must scan. Run `outrigger data rebuild-index`.",
                SIGNAL,
            ),
            Metric::HiddenRecords => MetricDef::gauge(
                "outrigger_hidden_records",
                "Deleted records that are hidden from queries but not yet removed from disk.",
                SIGNAL,
            ),
            Metric::StorageLeftDays => MetricDef::gauge(
                "outrigger_storage_left_days",
                "Days until there is no space for more parts, at the current rate; absent when old parts expire by age first.",
                SIGNAL,
            ),
            Metric::FleetSeries => MetricDef::gauge(
                "outrigger_fleet_series",
                "Series whose newest value is served at /metrics/fleet.",
                &[],
            ),
            Metric::FleetMemoryBytes => MetricDef::gauge(
                "outrigger_fleet_memory_bytes",
                "Estimated memory of the series served at /metrics/fleet.",
                &[],
            ),
            Metric::FleetLeftOutPoints => MetricDef::counter(
                "outrigger_fleet_left_out_points_total",
                "Points dropped because a new series exceeds collector.metrics.series (limit), or because a metric \
                 of another type has the same name (conflict).",
                &["reason"],
            ),
            Metric::FleetFurtherWriterPoints => MetricDef::counter(
                "outrigger_fleet_further_writer_points_total",
                "Points that a second process wrote to the same series, stored separately with the label \
                 outrigger_writer. Set service.instance.id.",
                &[],
            ),
            Metric::FleetCollidingPoints => MetricDef::counter(
                "outrigger_fleet_colliding_points_total",
                "Points that were written to a series of another resource, because the two differ only in attributes \
                 that are not labels. outrigger doctor names the attributes.",
                &[],
            ),
            Metric::FleetOtherRecords => MetricDef::counter(
                "outrigger_fleet_other_records_total",
                "Spans, calls and log records that were counted as (other), because a service has too many span names or \
                 callees, or there are too many services. The log names the service.",
                &[],
            ),
            Metric::ClickHouseRecords => MetricDef::counter(
                "outrigger_clickhouse_records_total",
                "Records that this collector has stored in ClickHouse.",
                &["signal"],
            ),
            Metric::ClickHouseFailures => MetricDef::counter(
                "outrigger_clickhouse_failures_total",
                "Failed attempts to store records in ClickHouse. Each is repeated.",
                &["signal"],
            ),
            Metric::ClickHouseLagSeconds => MetricDef::gauge(
                "outrigger_clickhouse_lag_seconds",
                "Records that were acknowledged within this time may not be in ClickHouse yet. It is about a second while all is well.",
                &["signal"],
            ),
            Metric::ForwardedRequests => MetricDef::counter(
                "outrigger_forwarded_requests_total",
                "Requests for a destination of collector.forward: `sent`; `refused` permanently, and kept; `skipped` because the log could \
                 not be kept for it any longer; refused and `expired` before they were sent again.",
                &["destination", "signal", "outcome"],
            ),
            Metric::ForwardWaitingRequests => MetricDef::gauge(
                "outrigger_forward_waiting_requests",
                "Requests that a destination of collector.forward has not received yet.",
                &["destination", "signal"],
            ),
            Metric::ForwardKeptRequests => MetricDef::gauge(
                "outrigger_forward_kept_requests",
                "Requests that a destination refused permanently and that are kept to be sent again; /api/v1/forward lists them.",
                &["destination", "signal"],
            ),
            Metric::NotifiedAlerts => MetricDef::counter(
                "outrigger_notified_alerts_total",
                "Alerts for an Alertmanager or webhook: `sent`; `refused` permanently, and kept; `dropped` because \
                 the queue was full; refused and `expired`.",
                &["receiver", "outcome"],
            ),
            Metric::WaitingAlerts => MetricDef::gauge(
                "outrigger_waiting_alerts",
                "Alerts that a receiver has not received yet.",
                &["receiver"],
            ),
            Metric::BucketRequests => MetricDef::counter(
                "outrigger_bucket_requests_total",
                "Requests to the bucket, including retries: `read`, `write`, `list` or `delete`. Object stores bill \
                 per request.",
                &["operation"],
            ),
            Metric::BucketFailures => MetricDef::counter(
                "outrigger_bucket_failures_total",
                "Requests to the bucket that were refused or got no complete response.",
                &["operation"],
            ),
            Metric::BucketBytes => MetricDef::counter(
                "outrigger_bucket_bytes_total",
                "Bytes of objects that were read from the bucket or written to it.",
                &["operation"],
            ),
            Metric::BucketCacheBytes => {
                MetricDef::gauge("outrigger_bucket_cache_bytes", "Disk space of files fetched from the bucket.", &[])
            }
            Metric::BucketCacheRequests => MetricDef::counter(
                "outrigger_bucket_cache_requests_total",
                "Blocks of bucket files read by queries, by cache `hit` or `miss`.",
                &["outcome"],
            ),
            Metric::UnpublishedBytes => MetricDef::gauge(
                "outrigger_unpublished_bytes",
                "Bytes of the write-ahead `log` and of `parts` that are not in the bucket yet.",
                &["kind"],
            ),
            Metric::PublishLagSeconds => MetricDef::gauge(
                "outrigger_publish_lag_seconds",
                "Time since the bucket last had every acknowledged request.",
                &[],
            ),
            Metric::MissingCollectors => MetricDef::gauge(
                "outrigger_missing_collectors",
                "Collectors whose newest data is overdue in ClickHouse. Results name them as missing.",
                &[],
            ),
            Metric::ClickHouseRetries => MetricDef::counter(
                "outrigger_clickhouse_retried_requests_total",
                "Requests that were not stored in ClickHouse again, because their sender had sent them to another collector before.",
                &["signal"],
            ),
            Metric::KeptAlerts => MetricDef::gauge(
                "outrigger_kept_alerts",
                "Alerts that a receiver refused permanently; /api/v1/alerts/receivers lists them.",
                &["receiver"],
            ),
        }
    }
}

/// What the figures are read from.
pub(crate) struct MetricSources {
    pub(crate) signals: Vec<RecordComponents>,
    pub(crate) metrics: MetricComponents,
    pub(crate) forwarded: Vec<Arc<ForwardRoute>>,
    pub(crate) alert_receivers: AlertReceivers,
    pub(crate) bucket: Option<OpenBucket>,
    pub(crate) clock: Arc<dyn Clock>,
}

/// Registers the metrics that are read from existing counters.
pub(crate) fn show(registry: &Registry, sources: MetricSources) {
    registry.source(move |samples| {
        // The signals share one ledger.
        if let Some(first) = sources.signals.first() {
            read_ledger(samples, &first.ingest);
        }
        for of in &sources.signals {
            read_head(samples, &of.store);
            read_parts(samples, &of.store);
        }
        read_log(samples, sources.metrics.ingest.log());
        read_fleet(samples, &sources.metrics);
        read_forwarded(samples, &sources.forwarded);
        read_alerts(samples, &sources.alert_receivers);
        sources.bucket.iter().for_each(|open| read_bucket(samples, open));
        read_storage_left(samples, &sources);
    });
}

/// Registers the metrics of writing to ClickHouse.
pub(crate) fn show_clickhouse(registry: &Registry, presence: Presence, clock: Arc<dyn Clock>) {
    let started = clock.now();
    registry.source(move |samples| {
        let missing = presence.known.lock().iter().filter(|one| presence.is_overdue(one)).count();
        set(samples, Metric::MissingCollectors, &[], missing as u64);
        for writer in &presence.writers {
            let signal = [writer.signal.name()];
            set(samples, Metric::ClickHouseRecords, &signal, writer.records.load(Ordering::Relaxed));
            set(samples, Metric::ClickHouseFailures, &signal, writer.failures.load(Ordering::Relaxed));
            set(samples, Metric::ClickHouseRetries, &signal, writer.retries.load(Ordering::Relaxed));
            // The age of the previous run's requests is unknown until the first of them is stored.
            let since = Some(writer.complete_until()).filter(|time| *time > basics::Timestamp::MIN).unwrap_or(started);
            samples.set(&Metric::ClickHouseLagSeconds.def(), &signal, clock.now().since(since).as_secs_f64());
        }
    });
}

/// Registers the metrics of publishing to the bucket.
pub(crate) fn show_publisher(registry: &Registry, publisher: Publisher) {
    registry.source(move |samples| {
        let status = publisher.status();
        set(samples, Metric::UnpublishedBytes, &["log"], status.log_bytes);
        set(samples, Metric::UnpublishedBytes, &["parts"], status.part_bytes);
        samples.set(&Metric::PublishLagSeconds.def(), &[], status.lag.as_secs_f64());
    });
}

// Exact up to 2^53, which none of our counters reaches in a century.
#[allow(clippy::cast_precision_loss)]
fn set(samples: &mut Samples, metric: Metric, labels: &[&str], value: u64) {
    samples.set(&metric.def(), labels, value as f64);
}

fn read_ledger(samples: &mut Samples, ingest: &Ingest) {
    for ((tenant, signal), account) in ingest.ledger().view() {
        let name = ingest.tenants().name_of(tenant).map_or_else(|| tenant.to_string(), |name| name.to_string());
        show_account(samples, &name, signal, &account);
    }
}

fn show_account(samples: &mut Samples, tenant: &str, signal: Telemetry, account: &AccountView) {
    let labels = [tenant, signal.name()];
    set(samples, Metric::ReceivedRecords, &labels, account.received);
    set(samples, Metric::StoredRecords, &labels, account.stored);
    set(samples, Metric::InFlightRecords, &labels, account.in_flight);
    set(samples, Metric::Retries, &labels, account.retries);
    for (reason, count) in &account.rejected {
        set(samples, Metric::RejectedRecords, &[tenant, signal.name(), reason], *count);
    }
    for (reason, count) in &account.dropped {
        set(samples, Metric::DroppedRecords, &[tenant, signal.name(), reason], *count);
    }
    for (rule, count) in &account.by_rule.masked {
        set(samples, Metric::MaskedValues, &[tenant, signal.name(), rule], *count);
    }
    for (rule, count) in &account.by_rule.dropped {
        set(samples, Metric::RuleDroppedRecords, &[tenant, signal.name(), rule], *count);
    }
    for (reason, refused) in &account.refused {
        set(samples, Metric::RefusedRequests, &[tenant, signal.name(), reason], refused.requests);
        set(samples, Metric::RefusedBytes, &[tenant, signal.name(), reason], refused.bytes);
    }
}

fn read_log(samples: &mut Samples, log: &TelemetryLog) {
    let (replay, queued_requests, log) = (log.replay_progress(), log.queued_requests(), log.view());
    let figures = [
        (Metric::QueuedRequests, u64::try_from(queued_requests).unwrap_or(u64::MAX)),
        (Metric::WalUsedBytes, log.used_bytes),
        (Metric::WalLimitBytes, log.limit_bytes),
        (Metric::WalEntries, log.entries),
        (Metric::WalSyncs, log.syncs),
        (Metric::WalFailures, log.failures),
        (Metric::WalLostEntries, log.lost_entries),
        (Metric::WalQuarantinedBytes, log.quarantined_bytes),
        (Metric::ReplayLeftEntries, replay.entries - replay.replayed_entries),
    ];
    for (metric, value) in figures {
        set(samples, metric, &[], value);
    }
    for condition in ["ok", "disk_full", "log_full", "read_only"] {
        set(samples, Metric::WalConditionInfo, &[condition], u64::from(log.condition == condition));
    }
}

fn read_head(samples: &mut Samples, store: &RecordStore) {
    let signal = store.signal().name();
    let head = store.stats();
    let figures = [
        (Metric::HeadRecords, head.records),
        (Metric::HeadBatches, head.batches),
        (Metric::HeadMemoryBytes, head.memory_bytes),
        (Metric::HeadUnchargedBytes, head.uncharged_bytes),
    ];
    for (metric, value) in figures {
        set(samples, metric, &[signal], value);
    }
}

fn read_parts(samples: &mut Samples, store: &RecordStore) {
    let signal = store.signal().name();
    let parts = store.part_stats();
    let figures = [
        (Metric::Parts, parts.parts),
        (Metric::PartRecords, parts.records),
        (Metric::PartBytes, parts.file_bytes),
        (Metric::QuarantinedParts, parts.quarantined),
        (Metric::DamagedIndexes, parts.damaged_indexes),
        (Metric::HiddenRecords, parts.hidden_records),
    ];
    for (metric, value) in figures {
        set(samples, metric, &[signal], value);
    }
}

fn read_fleet(samples: &mut Samples, metrics: &MetricComponents) {
    let stats = metrics.fleet.stats();
    set(samples, Metric::FleetSeries, &[], stats.series);
    set(samples, Metric::FleetMemoryBytes, &[], stats.memory_bytes);
    set(samples, Metric::FleetLeftOutPoints, &["limit"], stats.over_limit);
    set(samples, Metric::FleetLeftOutPoints, &["conflict"], stats.conflicting);
    set(samples, Metric::FleetFurtherWriterPoints, &[], stats.further_writer_points);
    set(samples, Metric::FleetCollidingPoints, &[], stats.colliding_points);
    set(samples, Metric::FleetOtherRecords, &[], stats.overflowed);
}

fn read_forwarded(samples: &mut Samples, forwarded: &[Arc<ForwardRoute>]) {
    for route in forwarded {
        let (labels, stats) = ([route.destination(), route.signal().name()], route.stats());
        let outcomes = [
            ("sent", &stats.sent),
            ("refused", &stats.refused),
            ("skipped", &stats.skipped),
            ("expired", &stats.expired),
        ];
        for (outcome, count) in outcomes {
            let [destination, signal] = labels;
            set(samples, Metric::ForwardedRequests, &[destination, signal, outcome], count.load(Ordering::Relaxed));
        }
        set(samples, Metric::ForwardWaitingRequests, &labels, stats.lag.load(Ordering::Relaxed));
        set(samples, Metric::ForwardKeptRequests, &labels, stats.kept.load(Ordering::Relaxed));
    }
}

fn read_alerts(samples: &mut Samples, receivers: &AlertReceivers) {
    for (receiver, counts) in receivers.counts() {
        let outcomes = [
            ("sent", counts.sent),
            ("refused", counts.refused),
            ("dropped", counts.dropped),
            ("expired", counts.expired),
        ];
        for (outcome, count) in outcomes {
            set(samples, Metric::NotifiedAlerts, &[receiver, outcome], count);
        }
        set(samples, Metric::WaitingAlerts, &[receiver], counts.waiting);
        set(samples, Metric::KeptAlerts, &[receiver], counts.kept);
    }
}

fn read_bucket(samples: &mut Samples, open: &OpenBucket) {
    for operation in Operation::ALL {
        let (labels, stats) = ([operation.name()], open.bucket.stats(operation));
        set(samples, Metric::BucketRequests, &labels, stats.requests);
        set(samples, Metric::BucketFailures, &labels, stats.failures);
        if matches!(operation, Operation::Read | Operation::Write) {
            set(samples, Metric::BucketBytes, &labels, stats.bytes);
        }
    }
    let cache = open.cache.stats();
    set(samples, Metric::BucketCacheBytes, &[], cache.disk_bytes);
    set(samples, Metric::BucketCacheRequests, &["hit"], cache.hits);
    set(samples, Metric::BucketCacheRequests, &["miss"], cache.misses);
}

fn read_storage_left(samples: &mut Samples, MetricSources { signals, clock, .. }: &MetricSources) {
    let left = record_store::days_left(signals.iter().map(|of| (&*of.store, of.retention)), clock.now());
    for (of, left) in signals.iter().zip(left) {
        if let Some(days) = left.and_then(|left| left.days) {
            samples.set(&Metric::StorageLeftDays.def(), &[of.signal().name()], days);
        }
    }
}

#[cfg(test)]
mod tests;
