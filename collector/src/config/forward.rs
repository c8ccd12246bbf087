//! The section `collector.forward`: destinations that get a copy of incoming telemetry.

use basics::TenantName;
use forwarder::{Destination, DestinationError};
use pipeline::Telemetry;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;
use std::path::PathBuf;

const KEY: &str = "collector.forward";

/// A destination that gets a copy of incoming telemetry.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ForwardConfig {
    /// The name of the destination, used in metrics and to save its position in the write-ahead log.
    #[schemars(length(min = 1))]
    pub name: String,
    /// An endpoint for OTLP over HTTP, without `/v1/logs`: `https://central.example:4318`.
    #[schemars(length(min = 1))]
    pub endpoint: String,
    /// The signals to forward.
    #[serde(default = "all_signals")]
    #[schemars(length(min = 1))]
    pub signals: Vec<ForwardSignal>,
    /// Forward only the data of these tenants; all tenants by default.
    #[serde(default)]
    pub tenants: Vec<String>,
    /// A file with the token to send to the destination.
    #[serde(default)]
    pub token_file: Option<PathBuf>,
    /// A PEM file with the CA certificates to trust for `https://`. Defaults to the system's certificates.
    #[serde(default)]
    pub ca_file: Option<PathBuf>,
}

/// The name of a signal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ForwardSignal {
    /// Log records.
    Logs,
    /// Spans.
    Traces,
    /// Metric points.
    Metrics,
}

fn all_signals() -> Vec<ForwardSignal> {
    vec![ForwardSignal::Logs, ForwardSignal::Traces, ForwardSignal::Metrics]
}

/// The checked settings of one destination.
pub(crate) struct ForwardSettings {
    pub(crate) destination: Result<Destination, DestinationError>,
    pub(crate) signals: Vec<Telemetry>,
    pub(crate) tenants: Vec<TenantName>,
}

impl ForwardConfig {
    pub(super) fn settings(&self) -> ForwardSettings {
        ForwardSettings {
            destination: Destination::new(&self.name, &self.endpoint, self.token_file.clone(), self.ca_file.clone()),
            signals: self.signals.iter().map(to_telemetry).collect(),
            tenants: self.tenants.iter().filter_map(|name| name.parse().ok()).collect(),
        }
    }
}

/// Converts a signal as the configuration names it.
fn to_telemetry(signal: &ForwardSignal) -> Telemetry {
    match signal {
        ForwardSignal::Logs => Telemetry::Logs,
        ForwardSignal::Traces => Telemetry::Spans,
        ForwardSignal::Metrics => Telemetry::Metrics,
    }
}

/// Reports invalid or duplicate names, and invalid addresses.
pub(super) fn check(all: &[ForwardConfig], check: &mut Check<'_>) {
    for (index, destination) in all.iter().enumerate() {
        let key = format!("{KEY}[{index}]");
        let is_taken = all.iter().take(index).any(|earlier| earlier.name == destination.name);
        if is_taken || !super::bridges::is_name(&destination.name) {
            let what = if is_taken { "is used twice" } else { "is not a valid name" };
            check.refuse(
                &[&format!("{key}.name")],
                format!("{:?} {what}", destination.name),
                "a unique name of letters, digits, - and _",
            );
        }
        if !super::bridges::is_address(&destination.endpoint) {
            let allowed = "http://host:port or https://host:port, without a user";
            check.refuse(
                &[&format!("{key}.endpoint")],
                format!("{:?} is not a valid address", destination.endpoint),
                allowed,
            );
        }
        for tenant in destination.tenants.iter().filter(|tenant| tenant.parse::<TenantName>().is_err()) {
            let allowed = "1 to 64 of a-z, 0-9, _ and -, beginning with a letter or digit";
            check.refuse(&[&format!("{key}.tenants")], format!("{tenant:?} is not a valid tenant name"), allowed);
        }
    }
}
