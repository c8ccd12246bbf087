//! The section `cache` of the configuration file.

use crate::backend::BackendUrl;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::{Check, ConfigDuration, ListenAddress, MemorySize};
use std::path::PathBuf;
use std::time::Duration;

pub(crate) const HTTP_KEY: &str = "cache.http.listen";
pub(crate) const RESP_KEY: &str = "cache.resp.listen";

/// The cache-proxy: one address for the cache of every service.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CacheProxyConfig {
    /// A real server behind the same address, instead of the embedded cache.
    pub backend: BackendConfig,
    /// HTTP: the API, health and metrics.
    pub http: HttpConfig,
    /// What keys may take of the machine's memory. It is part of memory.budget, at most half of it, and taken as keys come.
    pub memory: MemorySize,
    /// Groups of keys: those that begin with a name and a colon. Metrics tell them apart.
    #[schemars(length(max = 16))]
    pub namespaces: Vec<NamespaceConfig>,
    /// The protocol of Redis.
    pub resp: RespConfig,
    /// What single services may do. Those that are not named may do everything.
    #[schemars(length(max = 256))]
    pub services: Vec<ServiceConfig>,
    /// What happens when keys have taken their memory: evict removes those that are seldom used, refuse answers new data with
    /// an error.
    pub when_full: WhenFull,
}

/// A Redis or Valkey server.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackendConfig {
    /// The authorities to trust for rediss://, in PEM; without it those of the system.
    pub ca_file: Option<PathBuf>,
    /// Sentinels that know where the primary is, each host:port. The host of the URL is then the name that they know.
    #[schemars(length(max = 16))]
    pub sentinels: Vec<String>,
    /// Where it is: redis://[user[:password]@]host[:port][/database], or rediss:// for TLS
    pub url: Option<String>,
    /// How long a reply may take; commands that wait for data have a time of their own.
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

/// A group of keys.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamespaceConfig {
    /// What stands before the colon: `session` for `session:7`.
    pub name: String,
    /// Whether its keys outlive the process. A change is on disk before it is answered, and such keys are never evicted.
    #[serde(default)]
    pub durable: bool,
    /// Whether values of a backend are kept here too, until it says that they have changed.
    #[serde(default)]
    pub near: bool,
    /// For how long such values may be given out while the backend is down.
    #[serde(default)]
    pub old_values_while_down: Option<ConfigDuration>,
}

/// What one service may do with the cache.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceConfig {
    /// The name of its token, or the subject of its certificate as security.client_certificates has it.
    pub name: String,
    /// What is put before its keys and channels, and taken off in replies, such as `shop:`. It sees no others.
    #[serde(default)]
    pub prefix: Option<String>,
    /// How the keys and channels begin that it may use, such as `shop:`. Without any: all.
    #[serde(default)]
    pub keys: Vec<String>,
    /// Commands that it may run, by name, and `read` and `write` for all of a kind. Without any: all.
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

/// What happens when keys have taken their memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WhenFull {
    /// Seldom used keys go.
    Evict,
    /// New data is refused.
    Refuse,
}

impl CacheProxyConfig {
    /// What keys may take in a process with this memory budget. A cache fills all it is given, so it gets at most half.
    pub fn keys_bytes_max(&self, budget_bytes: u64) -> u64 {
        self.memory.bytes(service::machine::memory_bytes()).min(budget_bytes / 2)
    }
}

impl Default for CacheProxyConfig {
    fn default() -> Self {
        CacheProxyConfig {
            backend: BackendConfig::default(),
            http: HttpConfig::default(),
            memory: MemorySize::Percent(10),
            namespaces: Vec::new(),
            resp: RespConfig::default(),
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
    /// Notes values that do not go together.
    pub fn check(&self, check: &mut Check<'_>) {
        self.check_services(check);
        if let Some(Err(mistake)) = self.backend.url.as_deref().map(BackendUrl::parse) {
            check.refuse(&["cache.backend.url"], mistake, "redis://[user[:password]@]host[:port][/database]");
        }
        let is_encrypted = self.backend.url.as_ref().is_some_and(|url| url.starts_with("rediss://"));
        if self.backend.ca_file.is_some() && !is_encrypted {
            check.refuse(&["cache.backend.ca_file"], "the backend is reached without TLS", "with a url of rediss://");
        }
        for (index, sentinel) in self.backend.sentinels.iter().enumerate() {
            if sentinel.parse::<ListenAddress>().is_err() {
                check.refuse(&[&format!("cache.backend.sentinels[{index}]")], "this is no address", "host:port");
            }
        }
        if !self.backend.sentinels.is_empty() && self.backend.url.is_none() {
            let allowed = "together with cache.backend.url, whose host is the name of the primary";
            check.refuse(&["cache.backend.sentinels"], "nobody knows which primary is meant", allowed);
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
                let allowed = "without cache.backend.url; the backend's own settings say what it keeps";
                check.refuse(&[&key("durable")], "a backend has the keys", allowed);
            }
            let is_plain = |sign: char| sign.is_ascii_alphanumeric() || matches!(sign, '-' | '_' | '.');
            if name.is_empty() || name.len() > 64 || !name.chars().all(is_plain) {
                let key = format!("cache.namespaces[{index}].name");
                check.refuse(&[&key], format!("{name:?} is no namespace"), "1 to 64 letters, digits, -, _ and .");
            }
        }
    }

    fn check_services(&self, check: &mut Check<'_>) {
        for (index, service) in self.services.iter().enumerate() {
            let mut refuse = |field: &str, mistake: String, allowed: &str| {
                check.refuse(&[&format!("cache.services[{index}].{field}")], mistake, allowed);
            };
            if self.services.iter().take(index).any(|other| other.name == service.name) {
                refuse("name", format!("{:?} stands here twice", service.name), "one entry for each service");
            }
            if service.keys.iter().any(|key| key.is_empty() || key.contains('*')) {
                refuse("keys", "this is no beginning of a key".to_owned(), "how keys begin, without a star: shop:");
            }
            let is_plain = |sign: char| sign.is_ascii_alphanumeric() || "-_.:/".contains(sign);
            let is_prefix = |prefix: &String| (1..=64).contains(&prefix.len()) && prefix.chars().all(is_plain);
            if let Some(prefix) = service.prefix.as_ref().filter(|prefix| !is_prefix(prefix)) {
                refuse("prefix", format!("{prefix:?} is no prefix"), "1 to 64 letters, digits, -, _, ., : and /");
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
                refuse("timeout", "this timeout never counts".to_owned(), "above 0, and at most cache.backend.timeout");
            }
        }
    }

    /// Where it listens, with the key that says so.
    pub fn listeners(&self) -> Vec<(&'static str, &ListenAddress)> {
        vec![(RESP_KEY, &self.resp.listen), (HTTP_KEY, &self.http.listen)]
    }
}
