//! Says before a start what the configured backend would lose or refuse, for `outrigger check`.

use crate::config::{CacheProxyConfig, ServiceConfig};
use crate::lifecycle::FOLDER;
use crate::saved_keys::SAVED_KEYS_FILE;
use basics::TenantName;
use service::auth::Auth;
use service::{Scope, Tenants};
use std::path::Path;
use std::sync::Arc;

/// Checks the names in `cache.services`, and compares the embedded cache in `data_dir` with the configured backend. Returns the lines
/// to print.
pub fn preflight(config: &CacheProxyConfig, data_dir: &Path, auth: &Auth) -> Vec<String> {
    let holders = auth.holders(Scope::Cache);
    let mut warnings: Vec<String> = Vec::new();
    for ServiceConfig { name, .. } in &config.services {
        if !holders.iter().any(|(holder, _)| **holder == **name) {
            warnings.push(format!("cache.services lists `{name}`, but no token with the scope `cache` has that name"));
        }
    }
    if config.backend.url.is_some() {
        warnings.extend(differences(config, data_dir, &holders));
    }
    warnings.into_iter().map(|warning| format!("warning: {warning}")).collect()
}

/// What the backend would not get or would refuse. `holders` are the credentials for the cache.
fn differences(config: &CacheProxyConfig, data_dir: &Path, holders: &[(Arc<str>, Tenants)]) -> Vec<String> {
    let mut warnings: Vec<String> = Vec::new();
    let dir = data_dir.join(FOLDER);
    if dir.join(SAVED_KEYS_FILE).is_file() {
        warnings.push(
            "the backend does not get the keys that the embedded cache has saved; a start discards them".to_owned(),
        );
    }
    if dir.join("wal").is_dir() {
        warnings.push(
            "the backend does not get the durable keys of the embedded cache; they stay in the data directory"
                .to_owned(),
        );
    }
    let is_default =
        |tenants: &Tenants| matches!(tenants, Tenants::Listed(all) if *all == [TenantName::default_tenant()]);
    for (name, tenants) in holders {
        let service = config.services.iter().find(|service| service.name == **name);
        // A credential for every tenant is an operator's, and acts for `default` unless it names another.
        let has_other_tenant = !is_default(tenants) && *tenants != Tenants::Any;
        if has_other_tenant && !config.backend.tenant_prefixes {
            warnings.push(format!(
                "the backend refuses `{name}` for other tenants than `default`; set cache.backend.tenant_prefixes to serve them"
            ));
        }
        let is_confined =
            has_other_tenant || service.is_some_and(|service| is_restricted(service) && !names_eval(service));
        if is_confined && service.is_none_or(|service| service.scripts.is_empty()) {
            warnings.push(format!(
                "the backend refuses all Lua scripts of `{name}`, such as those of Spring's rate limiter and locks; list their \
                 hashes in the `scripts` of an entry for it in cache.services"
            ));
        }
    }
    warnings
}

fn is_restricted(service: &ServiceConfig) -> bool {
    service.prefix.is_some() || !service.keys.is_empty() || !service.commands.is_empty()
}

fn names_eval(service: &ServiceConfig) -> bool {
    service.commands.iter().any(|name| name.to_ascii_lowercase().starts_with("eval"))
}
