//! The front door of the telemetry house: configuration, start, stop. It does no work of its own.
//!
//! Always true:
//! - requests are taken as soon as the end of the log is found, while what an earlier life acknowledged is read back;
//! - stopping follows the way of the data: listeners, admission, write-ahead log, store; each is joined;
//! - a thread that owns data does not limp: its panic ends the process, and the next start replays.
//!
//! Start at [`Collector::prepare`]. `rooms` connects the rooms, `threads` and `listeners` set them in motion.

mod access;
mod apps;
mod config;
mod error;
mod front_door;
mod listeners;
mod log_watch;
mod maintenance;
mod metrics;
mod metrics_rooms;
mod openapi;
mod own_metrics;
mod readiness;
mod rooms;
mod rules_file;
mod rules_rooms;
mod threads;

pub use config::{
    Beside, BridgeConfig, BridgesConfig, CollectorConfig, ForwardConfig, ForwardSignal, HttpConfig, KeepingConfig,
    MetricsConfig, OtlpConfig, OtlpGrpcConfig, OtlpHttpConfig, QueryConfig, QuotaConfig, QuotasConfig, RulesConfig,
    WalConfig,
};
pub use error::CollectorError;
pub use front_door::{Collector, Prepared};
pub use ingest::{Signal, Telemetry};
pub use listeners::Addresses;
pub use metrics::Metric;
pub use openapi::openapi_document;
pub use rooms::{check_data, rebuild_indexes};
pub use signals::{PartId, RebuildReport, StoreCheck};

#[cfg(test)]
mod tests;
#[cfg(test)]
mod whole_body;
