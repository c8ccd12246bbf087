//! The section `collector.bridges`: the caches and queues that the web UI shows.

use api::{BridgesOfKind, RemoteBridge};
use http::Uri;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::config::Check;
use service::{LocalService, Secret};
use std::net::SocketAddr;
use std::path::PathBuf;

const KEY: &str = "collector.bridges";

/// The cache-proxies and queue-bridges to show in the web UI. Bridges that run in this process need no entry.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BridgesConfig {
    /// Remote cache-proxies: `{ name: shop, url: "http://cache.internal:7071" }`. They replace the one in this process.
    pub caches: Vec<BridgeConfig>,
    /// Remote queue-bridges: `{ name: shop, url: "http://queue.internal:7072" }`. They replace the one in this process.
    pub queues: Vec<BridgeConfig>,
}

/// A bridge in another process. Requests to the bridge use the signed-in user's token, if there is one.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BridgeConfig {
    /// The name shown in the web UI.
    #[schemars(length(min = 1))]
    pub name: String,
    /// The URL of the bridge's HTTP API.
    #[schemars(length(min = 1))]
    pub url: String,
    /// A PEM file with the CA certificates to trust for `https://`. Defaults to the system's certificates.
    #[serde(default)]
    pub ca_file: Option<PathBuf>,
    /// A file with the collector's own token for this bridge, read at start-up. The token is used for users who signed
    /// in with OpenID Connect or a certificate. Each request is limited to the user's tenant and scopes.
    #[serde(default)]
    pub token_file: Option<PathBuf>,
}

impl BridgesConfig {
    /// Reports invalid or duplicate names, and invalid addresses.
    pub(super) fn check(&self, check: &mut Check<'_>) {
        for (list, bridges) in [("caches", &self.caches), ("queues", &self.queues)] {
            for (index, bridge) in bridges.iter().enumerate() {
                let key = format!("{KEY}.{list}[{index}]");
                let is_taken = bridges.iter().take(index).any(|earlier| earlier.name == bridge.name);
                if is_taken || !is_name(&bridge.name) {
                    let what = if is_taken { "is used twice" } else { "is not a valid name" };
                    let allowed = "a unique name of letters, digits, - and _";
                    check.refuse(&[&format!("{key}.name")], format!("{:?} {what}", bridge.name), allowed);
                }
                if let Some(Err(error)) = bridge.token_file.as_deref().map(Secret::read) {
                    let allowed = "a readable file that contains a token";
                    check.refuse(&[&format!("{key}.token_file")], format!("cannot read the file: {error}"), allowed);
                }
                if !is_address(&bridge.url) {
                    let allowed = "http://host:port or https://host:port, without a user";
                    check.refuse(
                        &[&format!("{key}.url")],
                        format!("{:?} is not a valid bridge address", bridge.url),
                        allowed,
                    );
                }
            }
        }
    }

    /// The checked settings of caches and queues, including those in the same process.
    pub(crate) fn settings(&self, beside: LocalBridges) -> [BridgesOfKind; 2] {
        let LocalBridges { cache, queue, .. } = beside;
        [
            BridgesOfKind { named: self.caches.iter().map(remote_bridge).collect(), beside: cache },
            BridgesOfKind { named: self.queues.iter().map(remote_bridge).collect(), beside: queue },
        ]
    }
}

/// Returns the name of a configured bridge and a client for it.
fn remote_bridge(bridge: &BridgeConfig) -> (String, RemoteBridge) {
    // The check of the configuration has reported a file that cannot be read.
    let token = bridge.token_file.as_deref().and_then(|path| Secret::read(path).ok());
    (bridge.name.clone(), RemoteBridge::new(&bridge.url, bridge.ca_file.clone(), token))
}

/// The bridges that run in the same process.
#[derive(Clone, Default)]
pub struct LocalBridges {
    /// The cache-proxy.
    pub cache: Option<LocalService>,
    /// The queue-bridge.
    pub queue: Option<LocalService>,
    /// Where the queue-bridge listens for applications.
    pub queue_address: Option<SocketAddr>,
}

pub(super) fn is_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'))
}

pub(super) fn is_address(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else { return false };
    // `Uri` also takes `user:password` for a host and a port.
    let has_host = uri.authority().is_some_and(|authority| service::secret::is_host_and_port(authority.as_str()));
    matches!(uri.scheme_str(), Some("http" | "https")) && has_host && uri.query().is_none()
}
