//! The section `cache` of the configuration file.

pub(crate) mod backend_url;

use backend_url::BackendUrl;
use basics::TenantName;
use cache_engine::limits::DATABASES;
use cache_scripts::ScriptSettings;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigDuration, ListenAddress, MemorySize};
use std::path::PathBuf;
use std::time::Duration;

pub(crate) const HTTP_KEY: &str = "cache.http.listen";
pub(crate) const RESP_KEY: &str = "cache.resp.listen";
const WITHOUT_BACKEND: &str = "without cache.backend.url; configure persistence on the backend instead";

/// The cache-proxy: a Redis-compatible cache, either embedded or in front of Redis or Valkey.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CacheProxyConfig {
    /// A Redis or Valkey server to proxy to, instead of using the embedded cache.
    pub backend: BackendConfig,
    /// Databases whose keys survive a crash, in every tenant: `[0]` for a job queue at redis://host:6380/0. Writes
    /// reach the disk before they are acknowledged, and these keys are never evicted. Without this key, the last setting
    /// holds; `[]` ends it.
    #[schemars(length(max = 16))]
    pub durable_databases: Option<Vec<u8>>,
    /// Tenants whose keys all survive a crash, in every database. Without this key, the last setting holds; `[]` ends it.
    #[schemars(length(max = 256))]
    pub durable_tenants: Option<Vec<String>>,
    /// The HTTP listener, which serves the API, health checks and metrics.
    pub http: HttpConfig,
    /// Memory limit for keys. It is part of memory.budget, at most half of it, and is used only as keys are added.
    pub memory: MemorySize,
    /// Groups of keys that share a `NAME:` prefix. Metrics are reported for each namespace.
    #[schemars(length(max = 16))]
    pub namespaces: Vec<NamespaceConfig>,
    /// The listener for Redis clients (RESP).
    pub resp: RespConfig,
    /// Save the keys of the embedded cache at an orderly stop, and load them at the next start. Only durable keys survive a crash.
    pub save_on_stop: bool,
    /// Limits for Lua scripts in the embedded cache.
    pub scripts: ScriptsConfig,
    /// Per-service access rules and limits. Services that are not listed are unrestricted.
    #[schemars(length(max = 256))]
    pub services: Vec<ServiceConfig>,
    /// What to do at the memory limit: `evict` removes rarely used keys, and `refuse` returns an error for new data. Without
    /// this key, the last setting holds, or else `evict`.
    pub when_full: Option<WhenFull>,
}

/// A Redis or Valkey server.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackendConfig {
    /// PEM file with the CA certificates to trust for rediss://. Defaults to the system's.
    pub ca_file: Option<PathBuf>,
    /// Redis Sentinels. When set, the host in `url` is the name of the monitored primary. A Sentinel given as host:port uses
    /// TLS and the login as `url` does; give it a URL of its own if it differs.
    #[schemars(length(max = 16))]
    pub sentinels: Vec<String>,
    /// Serve other tenants than `default` too, each with the key prefix `@TENANT:`. An unrestricted service of the tenant
    /// `default` can read their keys.
    pub tenant_prefixes: bool,
    /// The server's URL: redis://[user[:password]@]host[:port][/database], or rediss:// for TLS. Percent-encode special
    /// characters in the password.
    pub url: Option<String>,
    /// Timeout for a reply from the backend. Blocking commands use their own timeout.
    pub timeout: ConfigDuration,
}

impl Default for BackendConfig {
    fn default() -> Self {
        BackendConfig {
            ca_file: None,
            sentinels: Vec::new(),
            tenant_prefixes: false,
            url: None,
            timeout: ConfigDuration(Duration::from_secs(5)),
        }
    }
}

/// The HTTP listener.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HttpConfig {
    /// Address and port to listen on. Port 0 picks a free port.
    pub listen: ListenAddress,
}

/// The listener for Redis clients (RESP).
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RespConfig {
    /// Address and port to listen on. Port 0 picks a free port.
    pub listen: ListenAddress,
}

/// Limits for each Lua script. A script that exceeds a limit is stopped and rolled back.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ScriptsConfig {
    /// How long a script can block other clients of its tenant before they get a BUSY error and can send SCRIPT KILL.
    pub busy_after: ConfigDuration,
    /// Memory limit for a script's values and reply. Counts towards memory.budget only while in use.
    pub memory: MemorySize,
    /// Maximum run time of a script.
    pub timeout: ConfigDuration,
}

impl Default for ScriptsConfig {
    fn default() -> Self {
        ScriptsConfig {
            busy_after: ConfigDuration(Duration::from_secs(5)),
            memory: MemorySize::Bytes(128 * basics::MIB),
            timeout: ConfigDuration(Duration::from_secs(30)),
        }
    }
}

impl ScriptsConfig {
    pub(crate) fn settings(&self) -> ScriptSettings {
        let bytes_max = usize::try_from(self.memory.bytes(service::machine::memory_bytes())).unwrap_or(usize::MAX);
        ScriptSettings { timeout: self.timeout.0, busy_after: self.busy_after.0, bytes_max }
    }
}

/// A group of keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamespaceConfig {
    /// The prefix before the colon: `session` for `session:7`.
    pub name: String,
    /// Keep these keys across a crash. Writes reach the disk before they are acknowledged, and the keys are never
    /// evicted. A namespace stays durable until it is listed without this.
    #[serde(default)]
    pub durable: bool,
    /// Enable the near cache: keep backend values in this process until the backend invalidates them.
    #[serde(default)]
    pub near: bool,
    /// How long the near cache may serve stale values while the backend is down.
    #[serde(default)]
    pub old_values_while_down: Option<ConfigDuration>,
}

/// Access rules and limits for one service.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceConfig {
    /// The service's token name, or its certificate subject as listed in security.client_certificates.
    pub name: String,
    /// A prefix such as `shop:` that is added to the service's keys and channels and stripped from replies. The service
    /// cannot see other keys.
    #[serde(default)]
    pub prefix: Option<String>,
    /// Allowed key and channel prefixes, such as `shop:`. An empty list allows all.
    #[serde(default)]
    pub keys: Vec<String>,
    /// Allowed commands, by name or by category (`read`, `write`). An empty list allows all.
    #[serde(default)]
    pub commands: Vec<String>,
    /// The SHA-1 hashes of the Lua scripts that it may run on a backend, although it is restricted. Their declared keys are checked
    /// and get the prefix.
    #[serde(default)]
    pub scripts: Vec<String>,
    /// Maximum commands per second, across all of the service's connections.
    #[serde(default)]
    pub commands_per_second: Option<u32>,
    /// Maximum number of concurrent connections.
    #[serde(default)]
    pub connections: Option<u32>,
    /// Backend timeout for this service. Overrides cache.backend.timeout.
    #[serde(default)]
    pub timeout: Option<ConfigDuration>,
}

/// What happens when keys reach their memory limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WhenFull {
    /// Rarely used keys are evicted.
    Evict,
    /// New data is refused.
    Refuse,
}

impl CacheProxyConfig {
    /// The memory limit for keys under this budget. A cache fills all it is given, so it gets at most half.
    pub fn keys_bytes_max(&self, budget_bytes: u64) -> u64 {
        self.memory.bytes(service::machine::memory_bytes()).min(budget_bytes / 2)
    }
}

impl Default for CacheProxyConfig {
    fn default() -> Self {
        CacheProxyConfig {
            backend: BackendConfig::default(),
            durable_databases: None,
            durable_tenants: None,
            http: HttpConfig::default(),
            memory: MemorySize::Percent(10),
            namespaces: Vec::new(),
            resp: RespConfig::default(),
            save_on_stop: true,
            scripts: ScriptsConfig::default(),
            services: Vec::new(),
            when_full: None,
        }
    }
}

impl Default for HttpConfig {
    fn default() -> Self {
        HttpConfig { listen: ListenAddress::new("127.0.0.1", 7071) }
    }
}

impl Default for RespConfig {
    fn default() -> Self {
        RespConfig { listen: ListenAddress::new("127.0.0.1", 6380) }
    }
}

impl CacheProxyConfig {
    /// Reports values that conflict.
    pub fn check(&self, check: &mut Check<'_>) {
        self.check_services(check);
        if self.scripts.timeout.0 < Duration::from_millis(10) {
            check.refuse(&["cache.scripts.timeout"], "too low even for short scripts", "at least 10ms");
        }
        if self.scripts.settings().bytes_max < 1024 * 1024 {
            check.refuse(&["cache.scripts.memory"], "too low even for short scripts", "at least 1MiB");
        }
        self.check_durable(check);
        if let Some(Err(error)) = self.backend.url.as_deref().map(BackendUrl::parse) {
            check.refuse(&["cache.backend.url"], error, "redis://[user[:password]@]host[:port][/database]");
        }
        let is_encrypted =
            self.backend.url.iter().chain(&self.backend.sentinels).any(|url| url.starts_with("rediss://"));
        if self.backend.ca_file.is_some() && !is_encrypted {
            check.refuse(
                &["cache.backend.ca_file"],
                "the backend URL does not use TLS",
                "together with a rediss:// URL",
            );
        }
        let url = self.backend.url.as_deref().and_then(|url| BackendUrl::parse(url).ok());
        for (index, sentinel) in self.backend.sentinels.iter().enumerate() {
            if let Some(Err(error)) = url.as_ref().map(|url| url.sentinel(sentinel)) {
                let allowed = "host:port, or redis://[user:password@]host:port";
                check.refuse(&[&format!("cache.backend.sentinels[{index}]")], error, allowed);
            }
        }
        if !self.backend.sentinels.is_empty() && self.backend.url.is_none() {
            let allowed = "together with cache.backend.url, whose host is the name of the primary";
            check.refuse(&["cache.backend.sentinels"], "the name of the primary is missing", allowed);
        }
        for (index, NamespaceConfig { name, near, old_values_while_down, durable }) in
            self.namespaces.iter().enumerate()
        {
            let key = |field: &str| format!("cache.namespaces[{index}].{field}");
            if *near && self.backend.url.is_none() {
                let allowed = "together with cache.backend.url; the embedded cache is already local";
                check.refuse(&[&key("near")], "the near cache requires a backend", allowed);
            }
            if old_values_while_down.is_some() && !near {
                check.refuse(&[&key("old_values_while_down")], "the near cache is off", "together with near: true");
            }
            if *durable && self.backend.url.is_some() {
                check.refuse(&[&key("durable")], "durable keys require the embedded cache", WITHOUT_BACKEND);
            }
            if name.is_empty() || name.len() > 64 || !name.chars().all(is_namespace_char) {
                let key = format!("cache.namespaces[{index}].name");
                check.refuse(
                    &[&key],
                    format!("{name:?} is not a valid namespace"),
                    "1 to 64 letters, digits, -, _ and .",
                );
            }
        }
    }

    fn check_durable(&self, check: &mut Check<'_>) {
        let databases = "cache.durable_databases";
        let tenants = "cache.durable_tenants";
        let numbers = self.durable_databases.as_deref().unwrap_or_default();
        let names = self.durable_tenants.as_deref().unwrap_or_default();
        for (key, count) in [(databases, numbers.len()), (tenants, names.len())] {
            if count > 0 && self.backend.url.is_some() {
                check.refuse(&[key], "durable keys require the embedded cache", WITHOUT_BACKEND);
            }
        }
        for number in numbers.iter().filter(|number| usize::from(**number) >= DATABASES) {
            check.refuse(&[databases], format!("there is no database {number}"), "0 to 15");
        }
        for name in names.iter().filter(|name| name.parse::<TenantName>().is_err()) {
            check.refuse(
                &[tenants],
                format!("{name:?} is not a valid tenant"),
                "the name of a tenant, such as default",
            );
        }
    }

    fn check_services(&self, check: &mut Check<'_>) {
        for (index, service) in self.services.iter().enumerate() {
            let mut refuse = |field: &str, error: String, allowed: &str| {
                check.refuse(&[&format!("cache.services[{index}].{field}")], error, allowed);
            };
            if self.services.iter().take(index).any(|other| other.name == service.name) {
                refuse("name", format!("{:?} is listed twice", service.name), "one entry for each service");
            }
            if service.keys.iter().any(|key| key.is_empty() || key.contains('*')) {
                refuse(
                    "keys",
                    "this is not a valid key prefix".to_owned(),
                    "a key prefix without a star, such as shop:",
                );
            }
            let is_hash = |text: &&String| text.len() == 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            if let Some(text) = service.scripts.iter().find(|text| !is_hash(text)) {
                refuse(
                    "scripts",
                    format!("{text:?} is not the hash of a script"),
                    "40 hex digits, as the log shows them",
                );
            }
            if let Some(prefix) = service.prefix.as_ref().filter(|prefix| !is_valid_prefix(prefix)) {
                refuse(
                    "prefix",
                    format!("{prefix:?} is not a valid prefix"),
                    "1 to 64 letters, digits, -, _, ., : and /",
                );
            }
            for (field, value) in
                [("commands_per_second", service.commands_per_second), ("connections", service.connections)]
            {
                if value == Some(0) {
                    refuse(
                        field,
                        "0 would block the service entirely".to_owned(),
                        "at least 1; to block the service, remove its token",
                    );
                }
            }
            if service.timeout.is_some_and(|timeout| timeout.0.is_zero() || timeout.0 > self.backend.timeout.0) {
                refuse(
                    "timeout",
                    "this timeout would never apply".to_owned(),
                    "above 0, and at most cache.backend.timeout",
                );
            }
        }
    }

    /// The listen addresses, each with its configuration key.
    pub fn listeners(&self) -> Vec<(&'static str, &ListenAddress)> {
        vec![(RESP_KEY, &self.resp.listen), (HTTP_KEY, &self.http.listen)]
    }
}

/// Checks the length and characters of a service's key prefix.
fn is_valid_prefix(prefix: &str) -> bool {
    (1..=64).contains(&prefix.len())
        && prefix.chars().all(|sign: char| sign.is_ascii_alphanumeric() || "-_.:/".contains(sign))
}

/// Whether the name of a namespace may contain this character.
fn is_namespace_char(sign: char) -> bool {
    sign.is_ascii_alphanumeric() || matches!(sign, '-' | '_' | '.')
}
