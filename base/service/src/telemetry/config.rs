//! The section `telemetry` of the configuration file.

use std::path::PathBuf;

use http::Uri;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::config::{Check, ConfigDuration};
use crate::limits::{METRICS_INTERVAL, TRACE_SHARE};

/// The process's own telemetry, and where it is sent.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct TelemetryConfig {
    /// Logging to standard error.
    pub log: LogConfig,
    /// Where the spans, metrics and log records of this process are sent over OTLP.
    pub otlp: OtlpExportConfig,
    /// Whether this process keeps its own log records in its own collector, as tenant `_self`.
    pub self_logs: bool,
    /// Whether this process keeps its own spans in its own collector. Each request with a sampled trace gets a span in
    /// that trace, in the caller's tenant.
    pub self_traces: bool,
}

/// Log records on standard error.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LogConfig {
    /// The lowest level that is written and exported.
    pub level: LogLevel,
    /// The log format.
    pub format: LogFormat,
}

/// How much the process logs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogLevel {
    /// An operator must act.
    Error,
    /// Also logs events that affected data or service.
    Warn,
    /// Also logs lifecycle events.
    #[default]
    Info,
    /// Also logs individual requests.
    Debug,
    /// Also logs messages from libraries.
    Trace,
}

/// How log records are written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum LogFormat {
    /// One human-readable line per record.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// Another collector that monitors this process.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtlpExportConfig {
    /// The OTLP gRPC endpoint, such as http://127.0.0.1:14317 or https://telemetry.example:4317. If empty, nothing is
    /// exported.
    pub endpoint: String,
    /// A file that contains the token for the endpoint. The file is read for each request.
    pub token_file: Option<PathBuf>,
    /// A PEM file with the CA certificates to trust for https. Defaults to the system's certificates.
    pub ca_file: Option<PathBuf>,
    /// The sampling ratio for requests that arrive without a trace. A caller's sampled trace is always continued.
    #[schemars(range(min = 0.0, max = 1.0))]
    pub trace_share: f64,
    /// How often metrics are sent.
    #[schemars(extend("x-least" = "1s", "x-most" = "1h"))]
    pub metrics_interval: ConfigDuration,
}

impl Default for TelemetryConfig {
    fn default() -> Self {
        TelemetryConfig {
            log: LogConfig::default(),
            otlp: OtlpExportConfig::default(),
            self_logs: true,
            self_traces: true,
        }
    }
}

impl Default for OtlpExportConfig {
    fn default() -> Self {
        OtlpExportConfig {
            endpoint: String::new(),
            token_file: None,
            ca_file: None,
            trace_share: TRACE_SHARE,
            metrics_interval: ConfigDuration(METRICS_INTERVAL),
        }
    }
}

impl TelemetryConfig {
    /// Checks what the schema cannot express; the section is `telemetry`.
    pub fn check(&self, check: &mut Check<'_>) {
        let otlp = &self.otlp;
        if !otlp.endpoint.is_empty() && parse_endpoint(&otlp.endpoint).is_none() {
            let message = format!("{:?} is not an OTLP gRPC endpoint", otlp.endpoint);
            check.refuse(&["telemetry.otlp.endpoint"], message, ENDPOINT_ALLOWED);
        }
        for (key, path) in [("telemetry.otlp.token_file", &otlp.token_file), ("telemetry.otlp.ca_file", &otlp.ca_file)]
        {
            let Some(path) = path else { continue };
            if otlp.endpoint.is_empty() {
                check.refuse(
                    &[key, "telemetry.otlp.endpoint"],
                    "the key has no effect without an endpoint",
                    ENDPOINT_ALLOWED,
                );
            } else {
                check.require_readable(key, path);
            }
        }
    }
}

pub(crate) const ENDPOINT_ALLOWED: &str = "http://host:port or https://host:port, without a path";

/// The endpoint as a URI, when it is one that gRPC can be sent to.
pub(crate) fn parse_endpoint(text: &str) -> Option<Uri> {
    let uri: Uri = text.parse().ok()?;
    let has_scheme = matches!(uri.scheme_str(), Some("http" | "https"));
    let is_bare = matches!(uri.path(), "" | "/") && uri.query().is_none();
    let authority = uri.authority()?;
    let has_host = !authority.host().is_empty() && !authority.as_str().contains('@');
    (has_scheme && is_bare && has_host && uri.port_u16().is_some()).then_some(uri)
}

#[cfg(test)]
mod tests;
