//! The collector service: configuration, start and stop. It wires up other crates and does no work of its own.
//!
//! Always true:
//! - requests are accepted as soon as the end of the log is found, while the entries of the previous run are replayed;
//! - stopping follows the flow of data: listeners, admission, write-ahead log, store; each is joined;
//! - a panic in a thread that owns data ends the process, and the next start replays.
//!
//! Start at [`Collector::prepare`]. `components` builds and connects the components; `threads` and `listeners` run
//! them.

mod access;
mod apps;
mod bucket;
mod clickhouse;
pub mod client;
mod components;
mod config;
mod error;
mod ingestion_rules;
mod lifecycle;
mod listeners;
mod log_watch;
mod metrics;
mod open_incident;
mod openapi;
mod own_metrics;
mod provisioned_dashboards;
mod read_only;
mod readiness;
mod share;
mod threads;

pub use crate::bucket::adopt::{adopt_into, evicted_parts, fetch_evicted};
pub use alerts::rule_files::{RulesReport, check_rules};
pub use alerts::{AlertReceiver, Matcher, TestResult};
pub use clickhouse::move_to_clickhouse;
pub use clickhouse_writer::{MoveProgress, has_written as uses_clickhouse};
pub use components::{check_alerting_files, check_data, rebuild_indexes, sql_views};
pub use config::{
    BridgeConfig, BridgesConfig, BucketConfig, ChatConfig, ClickHouseConfig, CollectorConfig, DashboardsConfig,
    ExceptionsConfig, ForwardConfig, ForwardSignal, GatewaysConfig, HttpConfig, InvalidMaskRule, LocalBridges,
    MaskConfig, MaskExceptionsConfig, MaskPreset, MaskRuleConfig, MetricsConfig, OtlpConfig, OtlpGrpcConfig,
    OtlpHttpConfig, QueryConfig, QuotaConfig, QuotasConfig, RetentionLevel, RetentionRuleConfig, RulesConfig,
    ScrapeConfig, SloConfig, StorageConfig, SyslogConfig, SyslogProtocol, TenantRetentionConfig, WalConfig,
};
pub use dashboard_api::{
    AppliedDashboard, ApplyOutcome, Dashboard, DashboardExport, DashboardList, DashboardSummary, ShownDashboard,
    read_dashboard_file,
};
pub use error::CollectorError;
pub use incident::{IncidentSummary, read_incident};
pub use ingestion_rules::{InvalidIngestionRules, read_ingestion_rules};
pub use lifecycle::{Collector, PreparedCollector};
pub use listeners::Addresses;
pub use metrics::Metric;
pub use open_incident::OpenIncident;
pub use openapi::openapi_document;
pub use pipeline::{Signal, Telemetry};
pub use record_store::{PartId, RebuildReport, StoreCheck};
pub use replication::{AdoptionResult, FetchStats};
pub use sign_in::{OidcConfig, ProviderError, ProviderReport, RoleConfig, SignInConfig, probe as probe_provider};

/// The SQL that creates the tables in ClickHouse.
pub mod clickhouse_schema {
    pub use clickhouse_store::{Deployment, is_identifier, migrations, schema};
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod whole_body;
