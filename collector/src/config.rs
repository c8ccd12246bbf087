//! The section `collector` of the configuration file.

mod bridges;
mod bucket;
mod chats;
mod forward;
mod mask;
mod quotas;
mod retention;
mod rules;

pub use self::bucket::BucketConfig;
pub use bridges::{BridgeConfig, BridgesConfig, LocalBridges};
pub use chats::ChatConfig;
pub(crate) use forward::ForwardSettings;
pub use forward::{ForwardConfig, ForwardSignal};
pub use mask::{DropRuleConfig, DropSignal, InvalidMaskRule, MaskConfig, MaskPreset, MaskRuleConfig};
pub use quotas::{QuotaConfig, QuotasConfig};
pub use retention::{RetentionLevel, RetentionRuleConfig, TenantRetentionConfig};
pub use rules::RulesConfig;

use crate::components::{ComponentSettings, StorageSettings};
use basics::{KIB, TenantName};
use engine::retention::RetentionSettings;
use live_series::LiveSeriesSettings;
use maintenance::Sealing;
use pipeline::{IngestSettings, Telemetry};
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

/// The collector: telemetry in, searches out.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CollectorConfig {
    /// The cache-proxies and queue-bridges that the pages Caches and Queues show. Those that run in this process need no entry.
    pub bridges: BridgesConfig,
    /// An object store that keeps a copy of all data, and through which several collectors answer as one.
    pub bucket: Option<BucketConfig>,
    /// Other OTLP endpoints that get a copy of incoming telemetry: a central Outrigger, a Collector, or a distributed
    /// store.
    pub forward: Vec<ForwardConfig>,
    /// The OTLP listeners and the request size limit.
    pub otlp: OtlpConfig,
    /// The search API and the pages for operators.
    pub http: HttpConfig,
    /// How people sign in to the page.
    pub sign_in: SignInConfig,
    /// The write-ahead log, which all signals share.
    pub wal: WalConfig,
    /// How logs are kept.
    pub logs: StorageConfig,
    /// How traces are kept.
    pub traces: StorageConfig,
    /// How metrics are kept.
    pub metrics: MetricsConfig,
    /// Searches.
    pub query: QueryConfig,
    /// Recording and alerting rules, and where alerts are sent.
    pub rules: RulesConfig,
    /// How much tenants may send; unlimited by default. Requests over a quota are refused with a retry hint.
    pub quotas: QuotasConfig,
    /// Secrets that are masked, and records that are dropped, before anything is written or forwarded.
    pub mask: MaskConfig,
}

/// OTLP, OpenTelemetry's protocol. gRPC and HTTP are told apart by content type on either port.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpConfig {
    /// The port where senders expect gRPC.
    pub grpc: OtlpGrpcConfig,
    /// The port where senders expect HTTP.
    pub http: OtlpHttpConfig,
    /// Largest request, on the wire and decompressed. Never above a quarter of the memory budget.
    #[schemars(extend("x-least" = "64KiB", "x-most" = "64MiB"))]
    pub request_size: ConfigSize,
}

/// A listener for OTLP over gRPC.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpGrpcConfig {
    /// Address and port; port 0 lets the system choose.
    pub listen: ListenAddress,
}

/// A listener for OTLP over HTTP.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpHttpConfig {
    /// Address and port; port 0 lets the system choose.
    pub listen: ListenAddress,
}

/// The listener of the search API.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HttpConfig {
    /// Address and port; port 0 lets the system choose.
    pub listen: ListenAddress,
}

/// The write-ahead log of logs, traces and metrics. A request is synced to it before it is acknowledged.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WalConfig {
    /// Size of a segment, the unit in which the log frees disk space.
    #[schemars(extend("x-least" = "1MiB", "x-most" = "1GiB"))]
    pub segment_size: ConfigSize,
    /// Space on disk. When it is used up, senders are refused with a retry hint.
    #[schemars(extend("x-least" = "4MiB"))]
    pub budget: ConfigSize,
}

/// How the records of a signal are kept.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct StorageConfig {
    /// How long records are kept that no rule matches. Records older than any retention of their tenant are rejected when they
    /// arrive.
    #[schemars(extend("x-least" = "1h"))]
    pub retention: ConfigDuration,
    /// Other retentions by tenant, service and level. The first rule that matches counts, also for records already stored.
    #[schemars(length(max = 256))]
    pub retention_rules: Vec<RetentionRuleConfig>,
    /// Most disk space for records, over all tenants. Above this limit the oldest data is deleted, even today's. By
    /// default only the disk limits it.
    #[schemars(extend("x-least" = "64MiB"))]
    pub retention_bytes: Option<ConfigSize>,
    /// How much memory recent records may take before they are written to parts on disk. At most an eighth of the memory
    /// budget.
    #[schemars(extend("x-least" = "1MiB"))]
    pub head_size: ConfigSize,
    /// Longest time that a record waits in memory. Records that fill an eighth of head_size are written to parts after
    /// half a minute without new ones.
    #[schemars(extend("x-least" = "1s"))]
    pub head_age: ConfigDuration,
    /// If false, all records stay in memory and in the write-ahead log until either is full. A full log refuses all
    /// signals. For benchmarks.
    pub seal: bool,
}

/// How metrics are kept.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MetricsConfig {
    /// Most series per tenant; each takes about half a KiB of memory, a histogram more. Further series are left out,
    /// and the metric and label with the most series are reported.
    #[schemars(range(min = 1, max = 10_000_000))]
    pub series: u32,
    /// Attributes of resources that become labels of each series sent by OTLP, such as `service.name`, which boards made
    /// for OpenTelemetry filter by. Otherwise only `target_info` has them.
    #[schemars(length(max = 64))]
    pub resource_labels: Vec<String>,
    /// How long their history is kept. Older samples are rejected when they arrive.
    #[schemars(extend("x-least" = "1h"))]
    pub retention: ConfigDuration,
    /// Other retentions by tenant. The first rule that matches counts, also for samples already stored.
    #[schemars(length(max = 256))]
    pub retention_rules: Vec<TenantRetentionConfig>,
    /// Most disk space for the history, over all tenants. Above this limit the oldest data is deleted. By default only
    /// the disk limits it.
    #[schemars(extend("x-least" = "64MiB"))]
    pub retention_bytes: Option<ConfigSize>,
}

/// Searches. They run on their own threads, so they never block ingestion.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct QueryConfig {
    /// Longest run time of one search; its answer then says `cut_short`.
    #[schemars(extend("x-least" = "100ms", "x-most" = "10m"))]
    pub timeout: ConfigDuration,
    /// Most memory of all searches together. Set aside from the memory budget, and at most a quarter of it.
    #[schemars(extend("x-least" = "8MiB"))]
    pub memory: ConfigSize,
    /// Searches that run at the same time; further ones take turns with them.
    #[schemars(range(min = 1, max = 64))]
    pub concurrency: u16,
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
        let Sealing { head_bytes, head_age, is_on, .. } = Sealing::default();
        StorageConfig {
            retention: ConfigDuration(IngestSettings::default().retention),
            retention_rules: Vec::new(),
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
            resource_labels: Vec::new(),
            retention: ConfigDuration(IngestSettings::default().retention),
            retention_rules: Vec::new(),
            retention_bytes: None,
        }
    }
}

impl Default for QueryConfig {
    fn default() -> Self {
        let settings = QuerySettings::default();
        QueryConfig {
            timeout: ConfigDuration(settings.query_timeout),
            memory: ConfigSize(settings.query_memory_bytes),
            concurrency: 2,
        }
    }
}

impl CollectorConfig {
    /// Reports keys whose values conflict.
    pub fn check(&self, check: &mut Check<'_>) {
        let (segment, budget) = (self.wal.segment_size.0, self.wal.budget.0);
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
        for (index, key) in self.metrics.resource_labels.iter().enumerate().filter(|(_, key)| key.contains('*')) {
            let allowed = "the full name of each attribute, such as [service.name, k8s.namespace.name]";
            let message = format!("{key:?} is a pattern, and patterns are not supported here");
            check.refuse(&[&format!("collector.metrics.resource_labels[{index}]")], message, allowed);
        }
        self.bridges.check(check);
        self.bucket.iter().for_each(|bucket| bucket.check(check));
        self.sign_in.check(check);
        self.quotas.check(check);
        self.mask.check(check);
        for (_, section, rules) in self.retention_rules() {
            retention::check(section, &rules, check);
        }
        self.rules.check(check);
        forward::check(&self.forward, check);
    }

    /// The retention rules of each signal, with the key of its section.
    pub(crate) fn retention_rules(&self) -> [(Telemetry, &'static str, Vec<RetentionRuleConfig>); 3] {
        [
            (Telemetry::Logs, "collector.logs", self.logs.retention_rules.clone()),
            (Telemetry::Spans, "collector.traces", self.traces.retention_rules.clone()),
            (Telemetry::Metrics, "collector.metrics", self.metrics.retention_rules.iter().map(Into::into).collect()),
        ]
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
    pub(crate) fn component_settings(&self, data_dir: PathBuf) -> Result<ComponentSettings, InvalidMaskRule> {
        Ok(ComponentSettings {
            data_dir,
            segment_bytes: self.wal.segment_size.0,
            wal_budget_bytes: self.wal.budget.0,
            ingest: IngestSettings {
                request_bytes_max: self.otlp.request_size.0,
                quotas: self.quotas.settings(),
                mask: self.mask.settings()?.map(Arc::new),
                ..IngestSettings::default()
            },
            api: QuerySettings {
                query_timeout: self.query.timeout.0.max(Duration::from_millis(1)),
                query_memory_bytes: self.query.memory.0,
                query_threads: usize::from(self.query.concurrency),
            },
            logs: self.logs.settings(),
            spans: self.traces.settings(),
            metrics: LiveSeriesSettings {
                series_max: self.metrics.series,
                resource_labels: self.metrics.resource_labels.iter().map(|key| key.as_str().into()).collect(),
            },
            rules: self.rules.settings(),
            forward: self.forward.iter().map(ForwardConfig::settings).collect(),
            retention_rules: self
                .retention_rules()
                .map(|(signal, _, rules)| (signal, rules.iter().map(RetentionRuleConfig::settings).collect()))
                .into(),
            metrics_retention: RetentionSettings {
                keep: self.metrics.retention.0,
                bytes_max: self.metrics.retention_bytes.map(|size| size.0),
            },
        })
    }
}

impl StorageConfig {
    fn settings(&self) -> StorageSettings {
        StorageSettings {
            sealing: Sealing {
                is_on: self.seal,
                head_bytes: self.head_size.0,
                head_age: self.head_age.0,
                ..Sealing::default()
            },
            retention: RetentionSettings { keep: self.retention.0, bytes_max: self.retention_bytes.map(|size| size.0) },
        }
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
fn tenants_of(tenants: &[String]) -> Vec<TenantName> {
    tenants.iter().filter_map(|name| name.parse().ok()).collect()
}
