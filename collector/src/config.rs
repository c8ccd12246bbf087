//! The section `collector` of the configuration file.

mod bridges;
mod bucket;
mod chats;
mod clickhouse;
mod dashboards;
mod exceptions;
mod forward;
mod gateways;
mod mask;
mod quotas;
mod retention;
mod rules;
mod scrape;
mod slos;
mod syslog;

pub use self::bucket::BucketConfig;
pub use bridges::{BridgeConfig, BridgesConfig, LocalBridges};
pub use chats::ChatConfig;
pub use clickhouse::ClickHouseConfig;
pub use dashboards::DashboardsConfig;
pub use exceptions::ExceptionsConfig;
pub(crate) use forward::ForwardSettings;
pub use forward::{ForwardConfig, ForwardSignal};
pub use gateways::GatewaysConfig;
pub use mask::{InvalidMaskRule, MaskConfig, MaskExceptionsConfig, MaskPreset, MaskRuleConfig};
pub use quotas::{QuotaConfig, QuotasConfig};
pub use retention::{RetentionLevel, RetentionRuleConfig, TenantRetentionConfig};
pub use rules::RulesConfig;
pub use scrape::ScrapeConfig;
pub use slos::SloConfig;
pub use syslog::{SyslogConfig, SyslogProtocol};

use crate::components::ComponentSettings;
use crate::error::CollectorError;
use crate::ingestion_rules::read_ingestion_rules;
use basics::{KIB, TenantName};
use ingest_rules::ActiveRules;
use live_series::LiveSeriesSettings;
use maintenance::SealPolicy;
use pipeline::{IngestSettings, Telemetry};
use retention::RetentionKeys;
use scheduler::QuerySettings;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigDuration, ConfigSize, ListenAddress};
use sign_in::SignInConfig;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use wal::limits::{BUDGET_BYTES, SEGMENT_BYTES};

pub(crate) const OTLP_GRPC_KEY: &str = "collector.otlp.grpc.listen";
pub(crate) const OTLP_HTTP_KEY: &str = "collector.otlp.http.listen";
pub(crate) const WEB_KEY: &str = "collector.http.listen";

/// The log writes whole pages.
const SEGMENT_STEP_BYTES: u64 = 4 * KIB;

/// The collector, which ingests, stores and queries telemetry.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CollectorConfig {
    /// The cache-proxies and queue-bridges to show in the web UI. Bridges that run in this process need no entry.
    pub bridges: BridgesConfig,
    /// An object store that keeps a copy of all data, and can be the only place of old parts.
    pub bucket: Option<BucketConfig>,
    /// A ClickHouse database that stores the telemetry and the shared state of several collectors.
    #[serde(deserialize_with = "clickhouse::unless_empty")]
    pub clickhouse: Option<ClickHouseConfig>,
    /// Other OTLP endpoints that get a copy of incoming telemetry: a central Outrigger, a Collector, or a distributed
    /// store.
    pub forward: Vec<ForwardConfig>,
    /// The OTLP listeners and the request size limit.
    pub otlp: OtlpConfig,
    /// Syslog listeners; none by default.
    #[schemars(length(max = 16))]
    pub syslog: Vec<SyslogConfig>,
    /// Scraping of Prometheus exporters.
    pub scrape: ScrapeConfig,
    /// The HTTP API and the web UI.
    pub http: HttpConfig,
    /// Sign-in to the web UI.
    pub sign_in: SignInConfig,
    /// The write-ahead log, which all signals share.
    pub wal: WalConfig,
    /// Log storage and retention.
    pub logs: StorageConfig,
    /// Trace storage and retention.
    pub traces: StorageConfig,
    /// Metric storage and retention.
    pub metrics: MetricsConfig,
    /// Query limits.
    pub query: QueryConfig,
    /// How exceptions are grouped.
    pub exceptions: ExceptionsConfig,
    /// How the requests of API gateways are read.
    pub gateways: GatewaysConfig,
    /// Dashboards that are provisioned from files.
    pub dashboards: DashboardsConfig,
    /// Recording and alerting rules, and where alerts are sent.
    pub rules: RulesConfig,
    /// Service level objectives for the tenant of `rules`. Each gets an error budget over 30 days, and burn-rate alerts.
    pub slos: Vec<SloConfig>,
    /// Ingestion quotas per tenant; unlimited by default. Requests over a quota are refused with a retry hint.
    pub quotas: QuotasConfig,
    /// A file of rules that parse, change, sample or drop logs and spans before they are masked and stored. It is reloaded
    /// when it changes.
    pub ingestion_rules: Option<PathBuf>,
    /// Rules that mask secrets before anything is stored or forwarded.
    pub mask: MaskConfig,
}

/// The OTLP listeners. Both ports accept gRPC and HTTP, distinguished by content type.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpConfig {
    /// The OTLP/gRPC listener.
    pub grpc: OtlpGrpcConfig,
    /// The OTLP/HTTP listener.
    pub http: OtlpHttpConfig,
    /// Maximum request size, before and after decompression. Capped at a quarter of the memory for ingestion.
    #[schemars(extend("x-least" = "64KiB", "x-most" = "64MiB"))]
    pub request_size: ConfigSize,
}

/// A listener for OTLP over gRPC.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpGrpcConfig {
    /// The address and port to listen on. Port 0 selects a free port.
    pub listen: ListenAddress,
}

/// A listener for OTLP over HTTP.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpHttpConfig {
    /// The address and port to listen on. Port 0 selects a free port.
    pub listen: ListenAddress,
}

/// The listener for the HTTP API and the web UI.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HttpConfig {
    /// The address and port to listen on. Port 0 selects a free port.
    pub listen: ListenAddress,
}

/// The write-ahead log of logs, traces and metrics. A request is synced to it before it is acknowledged.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WalConfig {
    /// Size of a segment, the unit in which the log frees disk space.
    #[schemars(extend("x-least" = "1MiB", "x-most" = "1GiB"))]
    pub segment_size: ConfigSize,
    /// Maximum disk space. When the log is full, requests are refused with a retryable error.
    #[schemars(extend("x-least" = "4MiB"))]
    pub budget: ConfigSize,
}

/// Storage and retention of one signal.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct StorageConfig {
    /// How long to keep records that match no retention rule. By default 30 days, or longer if the data directory remembers a
    /// longer setting. Records older than their tenant's longest retention are rejected on arrival.
    #[schemars(extend("x-least" = "1h"))]
    pub retention: Option<ConfigDuration>,
    /// Retention overrides by tenant, service and level. The first matching rule applies, including to records that are
    /// already stored. Without this key, remembered rules go on keeping records for longer; `[]` ends them.
    #[schemars(length(max = 256))]
    pub retention_rules: Option<Vec<RetentionRuleConfig>>,
    /// Maximum disk space for records, across all tenants. Above this limit the oldest data is deleted, even today's.
    /// Unlimited by default.
    #[schemars(extend("x-least" = "64MiB"))]
    pub retention_bytes: Option<ConfigSize>,
    /// Maximum memory for recent records before they are written to parts on disk. Capped at an eighth of the memory
    /// budget.
    #[schemars(extend("x-least" = "1MiB"))]
    pub head_size: ConfigSize,
    /// Maximum time that a record stays in memory. Once records fill an eighth of head_size, they are also written to
    /// parts after 30 seconds without new records.
    #[schemars(extend("x-least" = "1s"))]
    pub head_age: ConfigDuration,
    /// If false, all records stay in memory and in the write-ahead log until either is full. A full log refuses all
    /// signals. For benchmarks.
    pub seal: bool,
}

/// Metric storage and retention.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MetricsConfig {
    /// Maximum number of series per tenant. Each uses about 0.8 KiB of memory, and a histogram uses more. New series
    /// beyond the limit are dropped, and the metric and label with the most series are reported.
    #[schemars(range(min = 1, max = 10_000_000))]
    pub series: u32,
    /// Resource attributes to add as labels to every OTLP series, such as `service.name`, which OpenTelemetry
    /// dashboards filter by. Attributes that tell resources apart are labels without being listed here.
    #[schemars(length(max = 64))]
    pub resource_labels: Vec<String>,
    /// Resource attributes that appear only in `target_info`, such as an id of your own that changes at each restart.
    /// Resources that differ in nothing else write the same series.
    #[schemars(length(max = 64))]
    pub resource_labels_excluded: Vec<String>,
    /// How long to keep samples. By default 30 days, or longer if the data directory remembers a longer setting. Older samples
    /// are rejected on arrival.
    #[schemars(extend("x-least" = "1h"))]
    pub retention: Option<ConfigDuration>,
    /// Retention overrides by tenant. The first matching rule applies, including to samples that are already stored. Without this
    /// key, remembered rules go on keeping samples for longer; `[]` ends them.
    #[schemars(length(max = 256))]
    pub retention_rules: Option<Vec<TenantRetentionConfig>>,
    /// Maximum disk space for samples, across all tenants. Above this limit the oldest data is deleted. Unlimited by
    /// default.
    #[schemars(extend("x-least" = "64MiB"))]
    pub retention_bytes: Option<ConfigSize>,
}

/// Query limits. Queries run on their own threads, so they never block ingestion.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct QueryConfig {
    /// Maximum run time of a query. A search that times out returns a partial result with `cut_short`.
    #[schemars(extend("x-least" = "100ms", "x-most" = "10m"))]
    pub timeout: ConfigDuration,
    /// Maximum memory for all queries together. Reserved from the memory budget, and capped at a quarter of the budget.
    /// By default an eighth of the budget, and at least 256MiB.
    #[schemars(extend("x-least" = "8MiB"))]
    pub memory: Option<ConfigSize>,
    /// Maximum number of queries that run at once. Additional queries take turns with the running ones.
    /// By default the number of processors, but at least 2, and at most one for each 128MiB of query memory.
    #[schemars(range(min = 1, max = 64))]
    pub concurrency: Option<u16>,
}

impl Default for OtlpConfig {
    fn default() -> Self {
        let request_size = ConfigSize(IngestSettings::default().request_bytes_max);
        OtlpConfig { grpc: OtlpGrpcConfig::default(), http: OtlpHttpConfig::default(), request_size }
    }
}

impl Default for OtlpGrpcConfig {
    fn default() -> Self {
        OtlpGrpcConfig { listen: ListenAddress::new("127.0.0.1", 4317) }
    }
}

impl Default for OtlpHttpConfig {
    fn default() -> Self {
        OtlpHttpConfig { listen: ListenAddress::new("127.0.0.1", 4318) }
    }
}

impl Default for HttpConfig {
    fn default() -> Self {
        HttpConfig { listen: ListenAddress::new("127.0.0.1", 7070) }
    }
}

impl Default for WalConfig {
    fn default() -> Self {
        WalConfig { segment_size: ConfigSize(SEGMENT_BYTES), budget: ConfigSize(BUDGET_BYTES) }
    }
}

impl Default for StorageConfig {
    fn default() -> Self {
        let SealPolicy { head_bytes, head_age, is_on, .. } = SealPolicy::default();
        StorageConfig {
            retention: None,
            retention_rules: None,
            retention_bytes: None,
            head_size: ConfigSize(head_bytes),
            head_age: ConfigDuration(head_age),
            seal: is_on,
        }
    }
}

impl Default for MetricsConfig {
    fn default() -> Self {
        MetricsConfig {
            series: LiveSeriesSettings::default().series_max,
            resource_labels: model::ENVIRONMENT_KEYS.map(String::from).into(),
            resource_labels_excluded: Vec::new(),
            retention: None,
            retention_rules: None,
            retention_bytes: None,
        }
    }
}

impl Default for QueryConfig {
    fn default() -> Self {
        QueryConfig { timeout: ConfigDuration(QuerySettings::default().query_timeout), memory: None, concurrency: None }
    }
}

impl QueryConfig {
    /// Fills in the defaults for a machine with this memory budget and this many processors.
    fn settings(&self, budget_bytes: u64, processors: usize) -> QuerySettings {
        let least = QuerySettings::default();
        let default_bytes = least.query_memory_bytes.max(budget_bytes / DEFAULT_QUERY_SHARE_OF_BUDGET);
        let query_memory_bytes = self.memory.map_or(default_bytes, |size| size.0);
        let fitting = usize::try_from(query_memory_bytes / QUERY_BYTES_PER_THREAD).unwrap_or(usize::MAX);
        let default_threads = processors.min(fitting).clamp(least.query_threads, QUERY_THREADS_MAX);
        QuerySettings {
            query_timeout: self.timeout.0.max(Duration::from_millis(1)),
            query_memory_bytes,
            query_threads: self.concurrency.map_or(default_threads, usize::from),
        }
    }
}

const DEFAULT_QUERY_SHARE_OF_BUDGET: u64 = 8;
/// A query thread holds a few row groups and its share of the result.
const QUERY_BYTES_PER_THREAD: u64 = 128 * basics::MIB;
const QUERY_THREADS_MAX: usize = 64;

impl CollectorConfig {
    /// Reports keys whose values conflict.
    pub fn check(&self, check: &mut Check<'_>) {
        let segment = self.wal.segment_size.0;
        let budget = self.wal.budget.0;
        if budget < 4 * segment {
            check.refuse(
                &["collector.wal.segment_size", "collector.wal.budget"],
                format!("{} is less than four segments of {}", self.wal.budget, self.wal.segment_size),
                "a budget of at least four segments",
            );
        }
        if !segment.is_multiple_of(SEGMENT_STEP_BYTES) {
            let message = format!("{} is not a multiple of the page size", self.wal.segment_size);
            check.refuse(&["collector.wal.segment_size"], message, "a multiple of 4KiB, such as 16MiB");
        }
        self.exceptions.check(check);
        self.gateways.check(check);
        self.dashboards.check(check);
        let lists = [
            ("resource_labels", &self.metrics.resource_labels),
            ("resource_labels_excluded", &self.metrics.resource_labels_excluded),
        ];
        for (list, keys) in lists {
            for (index, key) in keys.iter().enumerate().filter(|(_, key)| key.contains('*')) {
                let allowed = "the full name of each attribute, such as [service.name, k8s.namespace.name]";
                let message = format!("{key:?} is a pattern, and patterns are not supported here");
                check.refuse(&[&format!("collector.metrics.{list}[{index}]")], message, allowed);
            }
        }
        self.bridges.check(check);
        if let Some(bucket) = &self.bucket {
            bucket.check(check);
        }
        if let Some(clickhouse) = &self.clickhouse {
            clickhouse.check(check);
        }
        if self.bucket.is_some() && self.clickhouse.is_some() {
            let keys = ["collector.clickhouse.url", "collector.bucket.url"];
            check.refuse(&keys, "records cannot be stored in both ClickHouse and a bucket", "one of the two");
        }
        self.sign_in.check(check);
        self.quotas.check(check);
        self.mask.check(check);
        for signal in self.retention() {
            signal.check(check);
        }
        self.rules.check(check);
        slos::check(&self.slos, check);
        self.scrape.check(check);
        syslog::check(&self.syslog, check);
        forward::check(&self.forward, check);
    }

    /// The keys about retention of each signal.
    fn retention(&self) -> [RetentionKeys; 3] {
        let metrics = RetentionKeys {
            signal: Telemetry::Metrics,
            section: "collector.metrics",
            retention: self.metrics.retention,
            rules: self.metrics.retention_rules.as_ref().map(|rules| rules.iter().map(Into::into).collect()),
            bytes: self.metrics.retention_bytes,
        };
        let logs = self.logs.retention_keys(Telemetry::Logs, "collector.logs");
        [logs, self.traces.retention_keys(Telemetry::Spans, "collector.traces"), metrics]
    }

    /// The listen addresses, each with its configuration key.
    pub fn listeners(&self) -> [(&'static str, &ListenAddress); 3] {
        [(OTLP_GRPC_KEY, &self.otlp.grpc.listen), (OTLP_HTTP_KEY, &self.otlp.http.listen), (WEB_KEY, &self.http.listen)]
    }

    /// Tells whether an identity provider protects the listener with this key, even without tokens or certificates.
    pub fn requires_sign_in(&self, listener_key: &str) -> bool {
        listener_key == WEB_KEY && self.sign_in.oidc.is_some()
    }

    /// The settings of the components.
    pub(crate) fn component_settings(
        &self,
        data_dir: PathBuf,
        budget_bytes: u64,
    ) -> Result<ComponentSettings, CollectorError> {
        let rules = ActiveRules::default();
        if let Some(path) = &self.ingestion_rules {
            rules.replace(read_ingestion_rules(path)?);
        }
        Ok(ComponentSettings {
            data_dir,
            segment_bytes: self.wal.segment_size.0,
            wal_budget_bytes: self.wal.budget.0,
            ingest: IngestSettings {
                request_bytes_max: self.otlp.request_size.0,
                quotas: self.quotas.settings(),
                rules: Arc::new(rules),
                mask: self.mask.settings()?.map(Arc::new),
                client_header: self.gateways.client_header.as_deref().map(Box::from),
                ..IngestSettings::default()
            },
            api: self.query.settings(budget_bytes, std::thread::available_parallelism().map_or(1, usize::from)),
            application_packages: self
                .exceptions
                .application_packages
                .iter()
                .map(|name| name.as_str().into())
                .collect(),
            logs: self.logs.sealing(),
            spans: self.traces.sealing(),
            metrics: LiveSeriesSettings {
                series_max: self.metrics.series,
                resource_labels: self.metrics.resource_labels.iter().map(|key| key.as_str().into()).collect(),
                resource_labels_excluded: self
                    .metrics
                    .resource_labels_excluded
                    .iter()
                    .map(|key| key.as_str().into())
                    .collect(),
            },
            rules: self.rules.settings(&self.slos),
            forward: self.forward.iter().map(ForwardConfig::settings).collect(),
            retention: self.retention().map(|keys| (keys.signal, keys.settings())).into(),
        })
    }
}

impl StorageConfig {
    fn sealing(&self) -> SealPolicy {
        SealPolicy {
            is_on: self.seal,
            head_bytes: self.head_size.0,
            head_age: self.head_age.0,
            ..SealPolicy::default()
        }
    }

    fn retention_keys(&self, signal: Telemetry, section: &'static str) -> RetentionKeys {
        let rules = self.retention_rules.clone();
        RetentionKeys { signal, section, retention: self.retention, rules, bytes: self.retention_bytes }
    }
}

/// Reports the invalid names in the list `tenants` of the section `key`.
fn check_tenants(tenants: &[String], key: &str, check: &mut Check<'_>) {
    for (index, tenant) in tenants.iter().enumerate().filter(|(_, tenant)| tenant.parse::<TenantName>().is_err()) {
        let allowed = "1 to 64 of a-z, 0-9, _ and -, beginning with a letter or digit";
        check.refuse(&[&format!("{key}.tenants[{index}]")], format!("{tenant:?} is not a valid tenant name"), allowed);
    }
}

/// The tenants of a checked list.
fn tenant_names(tenants: &[String]) -> Vec<TenantName> {
    tenants.iter().filter_map(|name| name.parse().ok()).collect()
}

#[cfg(test)]
mod tests;
