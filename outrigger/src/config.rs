//! The whole configuration file: the settings of the process, and a section for each service.

use crate::failure::Failure;
use basics::{MIB, TenantName};
use cache_proxy::CacheProxyConfig;
use clap::Args;
use collector::CollectorConfig;
use queue_bridge::QueueBridgeConfig;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::BindError;
use service::auth::ScopeWord;
use service::bind::{BindRequest, evaluate};
use service::config::{Check, Config, ListenAddress, MemorySize};
use service::telemetry::TelemetryConfig;
use std::fmt;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The file that is read when none is named.
const USUAL_FILE: &str = "outrigger.yaml";
/// Below this no useful request fits.
const MEMORY_BUDGET_MIN: u64 = 64 * MIB;

/// The configuration of Outrigger.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct OutriggerConfig {
    /// The cache-proxy: a Redis-compatible cache, either embedded or in front of Redis or Valkey.
    pub(crate) cache: CacheProxyConfig,
    /// The collector: ingests, stores and queries logs, traces and metrics.
    pub(crate) collector: CollectorConfig,
    /// Directory for all persistent data, created if missing. Two processes of the same service cannot share it.
    #[schemars(length(min = 1))]
    pub(crate) data_dir: PathBuf,
    /// Memory limits.
    pub(crate) memory: MemoryConfig,
    /// The queue-bridge: a message queue with an HTTP API, either embedded or on RabbitMQ or Kafka.
    pub(crate) queue: QueueBridgeConfig,
    /// Authentication and access control. Without these settings, only clients on this machine can connect.
    pub(crate) security: SecurityConfig,
    /// Self-telemetry: Outrigger's own logs, traces and metrics, and where to send them.
    pub(crate) telemetry: TelemetryConfig,
    /// TLS for all listeners. The files are reloaded when they change.
    pub(crate) tls: TlsConfig,
}

/// Memory limits.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct MemoryConfig {
    /// Total memory for requests, recent records and queries; at least 64MiB. A percentage is relative to the memory of
    /// the machine or cgroup.
    pub(crate) budget: MemorySize,
}

/// Authentication and access control.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct SecurityConfig {
    /// File that lists the accepted tokens, reloaded when it changes. Generate entries with `outrigger token new`.
    pub(crate) token_file: Option<PathBuf>,
    /// Create `token_file` at start-up if it is missing, with one token that has every scope. The token is printed
    /// once.
    pub(crate) create_token_file: bool,
    /// Permissions of clients that authenticate with a certificate. Requires `tls.client_authority_file`.
    pub(crate) client_certificates: Vec<ClientCertificateConfig>,
    /// Host names, besides localhost, that clients may use to reach this process when authentication is off.
    pub(crate) allowed_hosts: Vec<String>,
    /// Origins that may make cross-origin (CORS) requests, such as https://grafana.example.
    pub(crate) allowed_origins: Vec<String>,
}

/// The permissions of a client certificate.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ClientCertificateConfig {
    /// A subject alternative name: `dns:gateway.example`, `uri:spiffe://fleet/gateway`, `email:...` or `ip:...`.
    #[schemars(length(min = 1))]
    pub(crate) subject: String,
    /// Scopes granted to the client.
    #[schemars(length(min = 1))]
    pub(crate) scopes: Vec<ScopeWord>,
    /// Tenants that the client may access. The first is the default, and `"*"` allows every tenant.
    #[serde(default = "default_tenants")]
    #[schemars(length(min = 1))]
    pub(crate) tenants: Vec<String>,
}

/// TLS for all listeners.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct TlsConfig {
    /// PEM file with the certificate chain, server certificate first.
    pub(crate) certificate_file: Option<PathBuf>,
    /// PEM file with the certificate's private key.
    pub(crate) key_file: Option<PathBuf>,
    /// PEM file with the certificate authority (CA) that verifies client certificates.
    pub(crate) client_authority_file: Option<PathBuf>,
}

fn default_tenants() -> Vec<String> {
    vec!["default".to_owned()]
}

impl Default for OutriggerConfig {
    fn default() -> Self {
        OutriggerConfig {
            cache: CacheProxyConfig::default(),
            collector: CollectorConfig::default(),
            data_dir: PathBuf::from("./outrigger-data"),
            memory: MemoryConfig::default(),
            queue: QueueBridgeConfig::default(),
            security: SecurityConfig::default(),
            telemetry: TelemetryConfig::default(),
            tls: TlsConfig::default(),
        }
    }
}

impl Default for MemoryConfig {
    fn default() -> Self {
        MemoryConfig { budget: MemorySize::Percent(50) }
    }
}

impl SecurityConfig {
    /// The token file, if the next start has to create it.
    pub(crate) fn token_file_to_create(&self) -> Option<&Path> {
        if !self.create_token_file {
            return None;
        }
        self.token_file
            .as_deref()
            .filter(|path| path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound))
    }
}

impl OutriggerConfig {
    /// Whether callers must authenticate.
    pub(crate) fn has_credentials(&self) -> bool {
        self.security.token_file.is_some() || !self.security.client_certificates.is_empty()
    }

    /// The listen addresses of all services, each with its configuration key.
    pub(crate) fn listeners(&self) -> Vec<(&'static str, &ListenAddress)> {
        let collector = self.collector.listeners().into_iter();
        collector.chain(self.cache.listeners()).chain(self.queue.listeners()).collect()
    }

    /// Two services of one process cannot share a port.
    fn check_ports(&self, check: &mut Check<'_>) {
        let listeners = self.listeners();
        for (index, (key, address)) in listeners.iter().enumerate() {
            let earlier = listeners.iter().take(index).find(|(_, other)| other == address && address.port() != 0);
            if let Some((other, _)) = earlier {
                let message = format!("{address} is used by two listeners");
                check.refuse(&[key, other], message, "a different address or port for each listener");
            }
        }
    }

    /// A listener that is open to the network without authentication is a configuration error, reported with its
    /// location.
    fn check_listeners(&self, check: &mut Check<'_>) {
        // Invalid credentials were left out. Reporting them as missing would only be a consequence of the first error.
        if check.is_invalid("security.token_file") || check.is_invalid("security.client_certificates") {
            return;
        }
        for (key, address) in self.listeners() {
            let has_credentials = self.has_credentials() || self.collector.requires_sign_in(key);
            let request = BindRequest { key, address, has_credentials, tls: None };
            match evaluate(&request) {
                Err(BindError::Open { address, port, .. }) => check.refuse(
                    &[key],
                    format!("{address} is reachable from the network, but authentication is not configured"),
                    format!(
                        "127.0.0.1:{port}, or any address together with the line `security: {{ token_file: \
                         /etc/outrigger/tokens.yaml }}` (`outrigger token new` generates its entries) or with \
                         tls.client_authority_file and security.client_certificates"
                    ),
                ),
                Err(BindError::Unresolvable { source, .. }) => check.refuse(
                    &[key],
                    format!("cannot resolve the host of {address} ({source})"),
                    "host:port, where the host is this machine",
                ),
                Ok(_) | Err(BindError::Taken { .. } | BindError::NotAllowed { .. } | BindError::Failed { .. }) => {}
            }
        }
    }

    fn check_security(&self, check: &mut Check<'_>) {
        let SecurityConfig { token_file, create_token_file, client_certificates, .. } = &self.security;
        match token_file {
            Some(file) if self.security.token_file_to_create().is_none() => {
                check.require_readable("security.token_file", file);
            }
            None if *create_token_file => {
                let keys = ["security.create_token_file", "security.token_file"];
                check.refuse(&keys, "no token file is set", "together with security.token_file");
            }
            Some(_) | None => {}
        }
        if !client_certificates.is_empty() && self.tls.client_authority_file.is_none() {
            check.refuse(
                &["security.client_certificates"],
                "client certificates are not requested",
                "together with tls.client_authority_file",
            );
        }
        for (index, rule) in client_certificates.iter().enumerate() {
            let kinds = ["dns:", "uri:", "email:", "ip:"];
            if !kinds.iter().any(|kind| rule.subject.len() > kind.len() && rule.subject.starts_with(kind)) {
                let key = format!("security.client_certificates[{index}].subject");
                check.refuse(
                    &[&key],
                    format!("{:?} is not a valid subject", rule.subject),
                    "dns:NAME, uri:URI, email:ADDRESS, ip:ADDRESS",
                );
            }
            for (at, tenant) in rule.tenants.iter().enumerate() {
                if parse_tenant(tenant).is_none() {
                    let key = format!("security.client_certificates[{index}].tenants[{at}]");
                    let allowed = "1 to 64 of a-z, 0-9, _ and -, or \"*\" for every tenant";
                    check.refuse(&[&key], format!("{tenant:?} is not a valid tenant name"), allowed);
                }
            }
        }
        for (at, origin) in self.security.allowed_origins.iter().enumerate() {
            let host = origin.strip_prefix("https://").or_else(|| origin.strip_prefix("http://"));
            if host.is_none_or(|host| host.is_empty() || host.trim_end_matches('/').contains('/')) {
                let key = format!("security.allowed_origins[{at}]");
                check.refuse(
                    &[&key],
                    format!("{origin:?} is not a valid origin"),
                    "https://host or http://host, with an optional :port",
                );
            }
        }
    }

    fn check_tls(&self, check: &mut Check<'_>) {
        let TlsConfig { certificate_file, key_file, client_authority_file } = &self.tls;
        let files = [
            ("tls.certificate_file", certificate_file),
            ("tls.key_file", key_file),
            ("tls.client_authority_file", client_authority_file),
        ];
        for (key, file) in files {
            if let Some(file) = file {
                check.require_readable(key, file);
            }
        }
        if certificate_file.is_some() != key_file.is_some() {
            let key = if certificate_file.is_some() { "tls.certificate_file" } else { "tls.key_file" };
            check.refuse(
                &[key],
                "TLS requires both a certificate and a key",
                "tls.certificate_file and tls.key_file together",
            );
        }
        if client_authority_file.is_some() && certificate_file.is_none() && key_file.is_none() {
            let allowed = "together with tls.certificate_file and tls.key_file";
            check.refuse(&["tls.client_authority_file"], "client certificates require TLS", allowed);
        }
    }
}

impl Config for OutriggerConfig {
    fn check(&self, check: &mut Check<'_>) {
        if let MemorySize::Bytes(bytes) = self.memory.budget
            && bytes < MEMORY_BUDGET_MIN
        {
            let message = format!("{} is too small", self.memory.budget);
            check.refuse(&["memory.budget"], message, "at least 64MiB, or a percentage such as 50%");
        }
        self.cache.check(check);
        self.collector.check(check);
        self.queue.check(check);
        self.check_ports(check);
        self.telemetry.check(check);
        self.check_tls(check);
        self.check_security(check);
        self.check_listeners(check);
    }
}

/// A configuration and its source.
#[derive(Debug)]
pub(crate) struct LoadedConfig {
    pub(crate) config: OutriggerConfig,
    pub(crate) source: Source,
}

/// The source of a configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Source {
    /// A file.
    File(PathBuf),
    /// No file was named, and the default file does not exist.
    Defaults,
}

impl fmt::Display for Source {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Source::File(path) => write!(out, "{}", service::escape::escaped(&path.display().to_string())),
            Source::Defaults => write!(out, "built-in defaults (no ./{USUAL_FILE})"),
        }
    }
}

/// Reads the file that the command line names, else the default file, else uses the built-in defaults.
pub(crate) fn load(args: &ConfigArgs) -> Result<LoadedConfig, Failure> {
    let usual = Path::new(USUAL_FILE);
    let path = match &args.config {
        Some(path) => path,
        // A file that exists but cannot be read is an error, not a reason to use the defaults.
        None if usual.symlink_metadata().is_ok() => usual,
        None => return Ok(LoadedConfig { config: OutriggerConfig::default(), source: Source::Defaults }),
    };
    match service::config::load(path, &|name| std::env::var(name).ok()) {
        Ok(config) => Ok(LoadedConfig { config, source: Source::File(path.to_owned()) }),
        Err(errors) => Err(Failure::from_errors("the configuration", &errors)),
    }
}

/// Parses a tenant: a name, `_self` included, or `*` for every tenant (`Some(None)`).
pub(crate) fn parse_tenant(text: &str) -> Option<Option<TenantName>> {
    let self_tenant = TenantName::self_tenant();
    match text {
        "*" => Some(None),
        text if text == self_tenant.as_str() => Some(Some(self_tenant)),
        text => text.parse().ok().map(Some),
    }
}

/// The option that selects a configuration.
#[derive(Debug, Args)]
pub(crate) struct ConfigArgs {
    /// Path to the configuration file [default: ./outrigger.yaml, if it exists]
    #[arg(long, short, env = "OUTRIGGER_CONFIG", value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,
}

#[cfg(test)]
mod tests;
