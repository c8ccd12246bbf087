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
const WITHOUT_BACKEND: &str = "without cache.backend.url; the backend's own settings say what it keeps";

/// The cache-proxy: one address for the cache of every service.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CacheProxyConfig {
    /// A real server behind the same address, instead of the embedded cache.
    pub backend: BackendConfig,
    /// Databases whose keys all survive a restart, in every tenant: `[0]` for a job queue at redis://host:6380/0. A change is
    /// on disk before it is answered, and such keys are never evicted.
    #[schemars(length(max = 16))]
    pub durable_databases: Vec<u8>,
    /// Tenants whose keys all survive a restart, in every database.
    #[schemars(length(max = 256))]
    pub durable_tenants: Vec<String>,
    /// HTTP: the API, health and metrics.
    pub http: HttpConfig,
    /// Memory limit for keys. It is part of memory.budget, at most half of it, and is used only as keys are added.
    pub memory: MemorySize,
    /// Groups of keys that begin with a name and a colon. Metrics report each group separately.
    #[schemars(length(max = 16))]
    pub namespaces: Vec<NamespaceConfig>,
    /// The Redis protocol.
    pub resp: RespConfig,
    /// Ceilings of Lua scripts in the embedded cache.
    pub scripts: ScriptsConfig,
    /// Restrictions for individual services. Services that are not listed may do everything.
    #[schemars(length(max = 256))]
    pub services: Vec<ServiceConfig>,
    /// What happens when keys reach their memory limit: evict removes rarely used keys, refuse answers new data with an
    /// error.
    pub when_full: WhenFull,
}

/// A Redis or Valkey server.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackendConfig {
    /// The certificate authorities to trust for rediss://, in PEM; by default those of the system.
    pub ca_file: Option<PathBuf>,
    /// Sentinels to ask for the primary, each host:port. The host of the URL is then the name of the primary that they
    /// monitor.
    #[schemars(length(max = 16))]
    pub sentinels: Vec<String>,
    /// The server's URL: redis://[user[:password]@]host[:port][/database], or rediss:// for TLS
    pub url: Option<String>,
    /// How long a reply may take; blocking commands have their own timeout.
    pub timeout: ConfigDuration,
}

impl Default for BackendConfig {
    fn default() -> Self {
        BackendConfig {
            ca_file: None,
            sentinels: Vec::new(),
            url: None,
            timeout: ConfigDuration(Duration::from_secs(5)),
        }
    }
}

/// The listener for HTTP.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HttpConfig {
    /// Address and port; port 0 lets the system choose.
    pub listen: ListenAddress,
}

/// The listener for clients of Redis.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RespConfig {
    /// Address and port; port 0 lets the system choose.
    pub listen: ListenAddress,
}

/// Ceilings of one Lua script. A script that reaches one is stopped, and has changed nothing.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ScriptsConfig {
    /// How long other clients of its tenant wait for a script. After that they get a BUSY error, and may send SCRIPT KILL.
    pub busy_after: ConfigDuration,
    /// What its values and its reply may take. It is part of memory.budget, and reserved only while a script needs it.
    pub memory: MemorySize,
    /// How long it may run.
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
    /// Whether its keys survive a restart. A change is on disk before it is answered, and such keys are never evicted.
    #[serde(default)]
    pub durable: bool,
    /// Whether a backend's values are also cached in this process, until the backend invalidates them.
    #[serde(default)]
    pub near: bool,
    /// How long such cached values may be served while the backend is down.
    #[serde(default)]
    pub old_values_while_down: Option<ConfigDuration>,
}

/// What one service may do with the cache.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceConfig {
    /// The name of its token, or the subject of its certificate as security.client_certificates has it.
    pub name: String,
    /// A prefix such as `shop:` that is added to its keys and channels and removed in replies. It sees no other keys.
    #[serde(default)]
    pub prefix: Option<String>,
    /// Prefixes of the keys and channels that it may use, such as `shop:`. Empty allows all.
    #[serde(default)]
    pub keys: Vec<String>,
    /// Commands that it may run, by name, or `read` and `write` for all of that kind. Empty allows all.
    #[serde(default)]
    pub commands: Vec<String>,
    /// Commands that it may send in a second, over all its connections.
    #[serde(default)]
    pub commands_per_second: Option<u32>,
    /// Connections that it may have at once.
    #[serde(default)]
    pub connections: Option<u32>,
    /// How long a reply of the backend may take for it, instead of cache.backend.timeout.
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
            durable_databases: Vec::new(),
            durable_tenants: Vec::new(),
            http: HttpConfig::default(),
            memory: MemorySize::Percent(10),
            namespaces: Vec::new(),
            resp: RespConfig::default(),
            scripts: ScriptsConfig::default(),
            services: Vec::new(),
            when_full: WhenFull::Evict,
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
            check.refuse(&["cache.scripts.timeout"], "short scripts would be stopped", "at least 10ms");
        }
        if self.scripts.settings().bytes_max < 1024 * 1024 {
            check.refuse(&["cache.scripts.memory"], "short scripts would be stopped", "at least 1MiB");
        }
        self.check_durable(check);
        if let Some(Err(error)) = self.backend.url.as_deref().map(BackendUrl::parse) {
            check.refuse(&["cache.backend.url"], error, "redis://[user[:password]@]host[:port][/database]");
        }
        let is_encrypted = self.backend.url.as_ref().is_some_and(|url| url.starts_with("rediss://"));
        if self.backend.ca_file.is_some() && !is_encrypted {
            check.refuse(&["cache.backend.ca_file"], "the backend is reached without TLS", "with a url of rediss://");
        }
        for (index, sentinel) in self.backend.sentinels.iter().enumerate() {
            if sentinel.parse::<ListenAddress>().is_err() {
                check.refuse(&[&format!("cache.backend.sentinels[{index}]")], "this is not an address", "host:port");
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
                let allowed = "together with cache.backend.url; without one all values are here anyway";
                check.refuse(&[&key("near")], "there is no backend to keep values of", allowed);
            }
            if old_values_while_down.is_some() && !near {
                check.refuse(&[&key("old_values_while_down")], "no values are kept", "together with near: true");
            }
            if *durable && self.backend.url.is_some() {
                check.refuse(&[&key("durable")], "a backend has the keys", WITHOUT_BACKEND);
            }
            let is_plain = |sign: char| sign.is_ascii_alphanumeric() || matches!(sign, '-' | '_' | '.');
            if name.is_empty() || name.len() > 64 || !name.chars().all(is_plain) {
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
        let (databases, tenants) = ("cache.durable_databases", "cache.durable_tenants");
        for (key, count) in [(databases, self.durable_databases.len()), (tenants, self.durable_tenants.len())] {
            if count > 0 && self.backend.url.is_some() {
                check.refuse(&[key], "a backend has the keys", WITHOUT_BACKEND);
            }
        }
        for number in self.durable_databases.iter().filter(|number| usize::from(**number) >= DATABASES) {
            check.refuse(&[databases], format!("there is no database {number}"), "0 to 15");
        }
        for name in self.durable_tenants.iter().filter(|name| name.parse::<TenantName>().is_err()) {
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
            let is_plain = |sign: char| sign.is_ascii_alphanumeric() || "-_.:/".contains(sign);
            let is_prefix = |prefix: &String| (1..=64).contains(&prefix.len()) && prefix.chars().all(is_plain);
            if let Some(prefix) = service.prefix.as_ref().filter(|prefix| !is_prefix(prefix)) {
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
                        "0 would shut the service out".to_owned(),
                        "at least 1; remove its token to shut it out",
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
