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
use service::Registry;
use service::metrics::Samples;
use std::sync::Arc;
use std::sync::atomic::Ordering;

// The label sets that several metrics share.
const ACCOUNT: &[&str] = &["tenant", "signal"];
const ACCOUNT_REASON: &[&str] = &["tenant", "signal", "reason"];
const ACCOUNT_RULE: &[&str] = &["tenant", "signal", "rule"];
const SIGNAL: &[&str] = &["signal"];

service::define_metrics! {
    /// Every metric of the collector.
    pub enum Metric {
        ReceivedRecords = counter(
            "outrigger_received_records_total",
            "Records in acknowledged requests; always stored + rejected + dropped + in flight.",
            ACCOUNT,
        ),
        StoredRecords = counter("outrigger_stored_records_total", "Records that can be searched.", ACCOUNT),
        RejectedRecords = counter(
            "outrigger_rejected_records_total",
            "Records that were reported to their sender as rejected.",
            ACCOUNT_REASON,
        ),
        DroppedRecords = counter(
            "outrigger_dropped_records_total",
            "Records that were acknowledged but not stored. Any reason other than `rule`, `duplicate` and `series_limit` indicates a problem.",
            ACCOUNT_REASON,
        ),
        InFlightRecords = gauge(
            "outrigger_in_flight_records",
            "Records that are durable but not searchable yet.",
            ACCOUNT,
        ),
        MaskedValues = counter(
            "outrigger_masked_values_total",
            "Secrets that a preset or rule of collector.mask has masked.",
            ACCOUNT_RULE,
        ),
        RuleDroppedRecords = counter(
            "outrigger_rule_dropped_records_total",
            "Records that an ingestion rule has dropped, or has not kept in its sample.",
            ACCOUNT_RULE,
        ),
        RuleMatchedRecords = counter(
            "outrigger_rule_matched_records_total",
            "Records that the query of an ingestion rule has selected.",
            ACCOUNT_RULE,
        ),
        RuleFailedRecords = counter(
            "outrigger_rule_failed_records_total",
            "Records that an ingestion rule has left unchanged, because one of its steps failed.",
            ACCOUNT_RULE,
        ),
        IngestionRulesLoadFailures = gauge(
            "outrigger_ingestion_rules_load_failures",
            "1 while the file of ingestion rules cannot be loaded, and its earlier rules stay in effect.",
            &[],
        ),
        RefusedRequests = counter(
            "outrigger_refused_requests_total",
            "Requests refused entirely, without storing any record.",
            ACCOUNT_REASON,
        ),
        RefusedBytes = counter(
            "outrigger_refused_bytes_total",
            "Bytes of refused requests, as far as they were read.",
            ACCOUNT_REASON,
        ),
        Retries = counter(
            "outrigger_retried_requests_total",
            "Duplicate requests within ten minutes; each gets the original response and is stored once.",
            ACCOUNT,
        ),
        QueuedRequests = gauge("outrigger_queued_requests", "Acknowledged requests waiting for the store writer.", &[]),
        WalUsedBytes = gauge(
            "outrigger_wal_used_bytes",
            "Disk space of the live segments of the write-ahead log.",
            &[],
        ),
        WalLimitBytes = gauge(
            "outrigger_wal_limit_bytes",
            "Maximum disk space for the write-ahead log; requests are refused beyond this limit.",
            &[],
        ),
        WalEntries = counter("outrigger_wal_entries_total", "Entries made durable; each is one request.", &[]),
        WalSyncs = counter(
            "outrigger_wal_syncs_total",
            "Syncs of the write-ahead log; each makes all waiting entries durable.",
            &[],
        ),
        WalFailures = counter(
            "outrigger_wal_failures_total",
            "Writes and syncs of the write-ahead log that failed.",
            &[],
        ),
        WalLostEntries = counter(
            "outrigger_wal_lost_entries_total",
            "Acknowledged entries that cannot be read because of damage. Any value above 0 indicates data loss.",
            &[],
        ),
        WalQuarantinedBytes = gauge(
            "outrigger_wal_quarantined_bytes",
            "Damaged write-ahead log files that are kept for inspection.",
            &[],
        ),
        WalConditionInfo = gauge(
            "outrigger_wal_condition_info",
            "1 for the current condition: ok, disk_full, log_full or read_only.",
            &["condition"],
        ),
        ReplayLeftEntries = gauge("outrigger_replay_left_entries", "Entries left to replay after a restart.", &[]),
        HeadRecords = gauge("outrigger_head_records", "Records held in memory.", SIGNAL),
        HeadBatches = gauge("outrigger_head_batches", "Batches of records held in memory.", SIGNAL),
        HeadMemoryBytes = gauge("outrigger_head_memory_bytes", "Memory used by recent records.", SIGNAL),
        HeadUnchargedBytes = gauge(
            "outrigger_head_uncharged_bytes",
            "Memory used by recent records beyond the memory budget.",
            SIGNAL,
        ),
        Parts = gauge("outrigger_parts", "Parts on disk, including quarantined parts.", SIGNAL),
        PartRecords = gauge("outrigger_part_records", "Records in parts.", SIGNAL),
        PartBytes = gauge("outrigger_part_bytes", "Disk space of parts.", SIGNAL),
        QuarantinedParts = gauge(
            "outrigger_quarantined_parts",
            "Damaged parts that are not searched and whose files are kept. Any value above 0 needs attention.",
            SIGNAL,
        ),
        DamagedIndexes = gauge(
            "outrigger_damaged_index_parts",
            "Parts with a damaged index, which queries must scan. Run `outrigger data rebuild-index`.",
            SIGNAL,
        ),
        HiddenRecords = gauge(
            "outrigger_hidden_records",
            "Deleted records that are hidden from queries but not yet removed from disk.",
            SIGNAL,
        ),
        StorageLeftDays = gauge(
            "outrigger_storage_left_days",
            "Days until there is no space for more parts, at the current rate; absent when old parts expire by age first.",
            SIGNAL,
        ),
        ExpiryHeldBytes = gauge(
            "outrigger_expiry_held_bytes",
            "Bytes of parts with data that is kept beyond its retention until `outrigger data confirm-expiry`; absent when there is none.",
            SIGNAL,
        ),
        FleetSeries = gauge("outrigger_fleet_series", "Series whose newest value is served at /metrics/fleet.", &[]),
        FleetMemoryBytes = gauge(
            "outrigger_fleet_memory_bytes",
            "Estimated memory of the series served at /metrics/fleet.",
            &[],
        ),
        FleetLeftOutPoints = counter(
            "outrigger_fleet_left_out_points_total",
            "Points dropped because a new series exceeds collector.metrics.series (limit), or because a metric \
             of another type has the same name (conflict).",
            &["reason"],
        ),
        FleetFurtherWriterPoints = counter(
            "outrigger_fleet_further_writer_points_total",
            "Points that a second process wrote to the same series, stored separately with the label \
             outrigger_writer. Set service.instance.id.",
            &[],
        ),
        FleetCollidingPoints = counter(
            "outrigger_fleet_colliding_points_total",
            "Points that were written to a series of another resource, because the two differ only in attributes \
             that are not labels. outrigger doctor names the attributes.",
            &[],
        ),
        FleetOtherRecords = counter(
            "outrigger_fleet_other_records_total",
            "Spans, calls and log records that were counted as (other), because a service has too many span names or \
             callees, or there are too many services. The log names the service.",
            &[],
        ),
        ClickHouseRecords = counter(
            "outrigger_clickhouse_records_total",
            "Records that this collector has stored in ClickHouse.",
            &["signal"],
        ),
        ClickHouseFailures = counter(
            "outrigger_clickhouse_failures_total",
            "Failed attempts to store records in ClickHouse. Each is repeated.",
            &["signal"],
        ),
        ClickHouseLagSeconds = gauge(
            "outrigger_clickhouse_lag_seconds",
            "Records that were acknowledged within this time may not be in ClickHouse yet. It is about a second while all is well.",
            &["signal"],
        ),
        ForwardedRequests = counter(
            "outrigger_forwarded_requests_total",
            "Requests for a destination of collector.forward: `sent`; `refused` permanently, and kept; `skipped` because the log could \
             not be kept for it any longer; refused and `expired` before they were sent again.",
            &["destination", "signal", "outcome"],
        ),
        ForwardWaitingRequests = gauge(
            "outrigger_forward_waiting_requests",
            "Requests that a destination of collector.forward has not received yet.",
            &["destination", "signal"],
        ),
        ForwardKeptRequests = gauge(
            "outrigger_forward_kept_requests",
            "Requests that a destination refused permanently and that are kept to be sent again; /api/v1/forward lists them.",
            &["destination", "signal"],
        ),
        NotifiedAlerts = counter(
            "outrigger_notified_alerts_total",
            "Alerts for an Alertmanager or webhook: `sent`; `refused` permanently, and kept; `dropped` because \
             the queue was full; refused and `expired`.",
            &["receiver", "outcome"],
        ),
        WaitingAlerts = gauge(
            "outrigger_waiting_alerts",
            "Alerts that a receiver has not received yet.",
            &["receiver"],
        ),
        KeptAlerts = gauge(
            "outrigger_kept_alerts",
            "Alerts that a receiver refused permanently; /api/v1/alerts/receivers lists them.",
            &["receiver"],
        ),
        BucketRequests = counter(
            "outrigger_bucket_requests_total",
            "Requests to the bucket, including retries: `read`, `write`, `list` or `delete`. Object stores bill \
             per request.",
            &["operation"],
        ),
        BucketFailures = counter(
            "outrigger_bucket_failures_total",
            "Requests to the bucket that were refused or got no complete response.",
            &["operation"],
        ),
        BucketBytes = counter(
            "outrigger_bucket_bytes_total",
            "Bytes of objects that were read from the bucket or written to it.",
            &["operation"],
        ),
        BucketCacheBytes = gauge("outrigger_bucket_cache_bytes", "Disk space of files fetched from the bucket.", &[]),
        BucketCacheRequests = counter(
            "outrigger_bucket_cache_requests_total",
            "Blocks of bucket files read by queries, by cache `hit` or `miss`.",
            &["outcome"],
        ),
        UnpublishedBytes = gauge(
            "outrigger_unpublished_bytes",
            "Bytes of the write-ahead `log` and of `parts` that are not in the bucket yet.",
            &["kind"],
        ),
        PublishLagSeconds = gauge(
            "outrigger_publish_lag_seconds",
            "Time since the bucket last had every acknowledged request.",
            &[],
        ),
        ClickHouseRetries = counter(
            "outrigger_clickhouse_retried_requests_total",
            "Requests that were not stored in ClickHouse again, because their sender had sent them to another collector before.",
            &["signal"],
        ),
        ClickHouseRollupFailures = counter(
            "outrigger_clickhouse_rollup_failures_total",
            "Failed attempts to update the rollups in ClickHouse. Results stay correct, but pages get slower.",
            &[],
        ),
        ScrapeTargets = gauge(
            "outrigger_scrape_targets",
            "The targets of this collector, by the outcome of their last scrape: up, down or unknown.",
            &["health"],
        ),
        ScrapeFailingSources = gauge(
            "outrigger_scrape_failing_sources",
            "Kubernetes watches, DNS names, URLs and files of targets that are failing. Their last known targets stay in use.",
            &[],
        ),
        MissingCollectors = gauge(
            "outrigger_missing_collectors",
            "Collectors whose newest data is overdue in ClickHouse. Results name them as missing.",
            &[],
        ),
    }
}

/// What the figures are read from.
pub(crate) struct MetricSources {
    pub(crate) signals: Vec<RecordComponents>,
    pub(crate) metrics: MetricComponents,
    pub(crate) expiry: Arc<maintenance::Expiry>,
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
            set(
                samples,
                Metric::IngestionRulesLoadFailures,
                &[],
                u64::from(first.ingest.active_rules().error().is_some()),
            );
        }
        for of in &sources.signals {
            read_head(samples, &of.store);
            read_parts(samples, &of.store);
        }
        read_log(samples, sources.metrics.ingest.log());
        read_fleet(samples, &sources.metrics);
        read_forwarded(samples, &sources.forwarded);
        read_alerts(samples, &sources.alert_receivers);
        if let Some(open) = &sources.bucket {
            read_bucket(samples, open);
        }
        read_storage_left(samples, &sources);
    });
}

/// Registers the metrics of writing to ClickHouse.
pub(crate) fn show_clickhouse(registry: &Registry, presence: Presence, clock: Arc<dyn Clock>) {
    let started = clock.now();
    registry.source(move |samples| {
        let missing = presence.known.lock().iter().filter(|heartbeat| presence.is_overdue(heartbeat)).count();
        set(samples, Metric::MissingCollectors, &[], missing as u64);
        set(samples, Metric::ClickHouseRollupFailures, &[], presence.rollup_failures.load(Ordering::Relaxed));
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

/// Registers the metrics of scraping.
pub(crate) fn show_scraper(registry: &Registry, targets: scraper::Targets) {
    registry.source(move |samples| {
        let counts = targets.counts();
        for (health, count) in [("up", counts.up), ("down", counts.down), ("unknown", counts.unknown)] {
            set(samples, Metric::ScrapeTargets, &[health], count);
        }
        set(samples, Metric::ScrapeFailingSources, &[], counts.failing_sources);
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
        let name = ingest.tenants().name_for(tenant).map_or_else(|| tenant.to_string(), |name| name.to_string());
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
    for (rule, count) in &account.by_rule.ingestion {
        set(samples, Metric::RuleMatchedRecords, &[tenant, signal.name(), rule], count.matched);
        set(samples, Metric::RuleDroppedRecords, &[tenant, signal.name(), rule], count.dropped);
        set(samples, Metric::RuleFailedRecords, &[tenant, signal.name(), rule], count.failed);
    }
    for (reason, refused) in &account.refused {
        set(samples, Metric::RefusedRequests, &[tenant, signal.name(), reason], refused.requests);
        set(samples, Metric::RefusedBytes, &[tenant, signal.name(), reason], refused.bytes);
    }
}

fn read_log(samples: &mut Samples, log: &TelemetryLog) {
    let replay = log.replay_progress();
    let queued_requests = log.queued_requests();
    let log = log.view();
    let stats = [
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
    for (metric, value) in stats {
        set(samples, metric, &[], value);
    }
    for condition in ["ok", "disk_full", "log_full", "read_only"] {
        set(samples, Metric::WalConditionInfo, &[condition], u64::from(log.condition == condition));
    }
}

fn read_head(samples: &mut Samples, store: &RecordStore) {
    let signal = store.signal().name();
    let head = store.stats();
    let stats = [
        (Metric::HeadRecords, head.records),
        (Metric::HeadBatches, head.batches),
        (Metric::HeadMemoryBytes, head.memory_bytes),
        (Metric::HeadUnchargedBytes, head.uncharged_bytes),
    ];
    for (metric, value) in stats {
        set(samples, metric, &[signal], value);
    }
}

fn read_parts(samples: &mut Samples, store: &RecordStore) {
    let signal = store.signal().name();
    let parts = store.part_stats();
    let stats = [
        (Metric::Parts, parts.parts),
        (Metric::PartRecords, parts.records),
        (Metric::PartBytes, parts.file_bytes),
        (Metric::QuarantinedParts, parts.quarantined),
        (Metric::DamagedIndexes, parts.damaged_indexes),
        (Metric::HiddenRecords, parts.hidden_records),
    ];
    for (metric, value) in stats {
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
        let labels = [route.destination(), route.signal().name()];
        let stats = route.stats();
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
        let labels = [operation.name()];
        let stats = open.bucket.stats(operation);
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

fn read_storage_left(samples: &mut Samples, MetricSources { signals, expiry, clock, .. }: &MetricSources) {
    for held in expiry.held() {
        set(samples, Metric::ExpiryHeldBytes, &[held.data.signal.name()], held.data.bytes);
    }
    let left = record_store::days_left(signals.iter().map(|signal| (&*signal.store, signal.retention)), clock.now());
    for (of, left) in signals.iter().zip(left) {
        if let Some(days) = left.and_then(|left| left.days) {
            samples.set(&Metric::StorageLeftDays.def(), &[of.signal().name()], days);
        }
    }
}

#[cfg(test)]
mod tests;
