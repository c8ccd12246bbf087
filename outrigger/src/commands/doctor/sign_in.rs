//! Asks the identity provider for its description and keys, and finds settings that would disappoint after a sign-in.

use super::Finding;
use crate::config::OutriggerConfig;
use service::escape::escaped;

/// Finds nothing without `collector.sign_in.oidc`.
pub(super) async fn check(config: &OutriggerConfig) -> Vec<Finding> {
    let Some(oidc) = &config.collector.sign_in.oidc else { return Vec::new() };
    let name = oidc.shown_name();
    let mut found = Vec::new();
    match collector::probe_provider(oidc).await {
        Ok(report) if report.key_count == 0 => {
            found.push(Finding::fail(format!("{name} publishes no keys"), "configure a signing key at the provider"));
        }
        Ok(report) => {
            found.push(Finding::ok(format!(
                "{name} is reachable; it must allow the redirect URI {}",
                oidc.redirect_uri()
            )));
            let advice = "compare collector.sign_in.oidc with the client's settings at the provider";
            found.extend(
                report.missing.iter().map(|what| Finding::warn(format!("{name} does not list {what}"), advice)),
            );
        }
        Err(error) => {
            let advice = "check issuer and ca_file in collector.sign_in.oidc; no one can sign in with it now";
            found.push(Finding::fail(escaped(&error.to_string()), advice));
        }
    }
    let is_local = matches!(oidc.public_host().as_deref(), Some("localhost" | "127.0.0.1" | "[::1]"));
    if !oidc.public_origin().starts_with("https://") && !is_local {
        let advice =
            "serve the web UI over HTTPS, directly or behind a proxy, and change collector.sign_in.oidc.public_url";
        found.push(Finding::warn("session cookies are sent unencrypted", advice));
    }
    if config.security.token_file.is_none() {
        let advice = "set security.token_file; the CLI, Grafana and Prometheus need a token too";
        found.push(Finding::warn("no one can sign in while the provider is unavailable", advice));
    }
    let bridges = config.collector.bridges.caches.iter().chain(&config.collector.bridges.queues);
    found.extend(bridges.filter(|bridge| bridge.token_file.is_none()).map(|bridge| {
        let what = format!("users who sign in with {name} have no token for the bridge {}", bridge.name);
        Finding::warn(what, "set token_file in its entry of collector.bridges")
    }));
    found
}
