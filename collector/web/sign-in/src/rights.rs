//! What a session may do, for which tenant.
//!
//! Always true: scopes never cross tenants. A person who may use the queues of one tenant and search another has no
//! access to the second one's queues.

use crate::config::RoleConfig;
use crate::holder::Identity;
use basics::TenantName;
use service::auth::{TokenRights, parse_tenants};
use service::{Scope, Scopes, Tenants};
use std::sync::Arc;

/// The rights of a token, or of all roles of a person.
#[derive(Debug, Clone)]
pub(crate) struct Rights {
    pub(crate) name: Arc<str>,
    grants: Vec<(Scopes, Tenants)>,
}

impl Rights {
    pub(crate) fn from_token(TokenRights { name, scopes, tenants }: TokenRights) -> Rights {
        Rights { name, grants: vec![(scopes, tenants)] }
    }

    pub(crate) fn for_person(identity: &Identity, roles: &[RoleConfig]) -> Rights {
        let grants = roles
            .iter()
            .filter(|role| applies(role, identity))
            .map(|role| (role.scopes.iter().map(|word| word.scope()).collect(), parse_tenants(&role.tenants)))
            .collect();
        Rights { name: identity.name.as_str().into(), grants }
    }

    /// The scopes for a tenant; `None` if no grant includes it.
    pub(crate) fn scopes_for(&self, tenant: &TenantName) -> Option<Scopes> {
        let mut grants = self.grants.iter().filter(|(_, tenants)| tenants.choose(Some(tenant)).is_some()).peekable();
        grants.peek()?;
        Some(grants.flat_map(|(scopes, _)| scopes.iter()).collect())
    }

    /// The tenant of a request that names none; `None` if the web UI could show no tenant at all.
    pub(crate) fn first_tenant(&self) -> Option<TenantName> {
        self.searchable_tenants().into_iter().next()
    }

    /// The tenants that the web UI offers, in the order of the configuration. `"*"` adds `default`.
    pub(crate) fn searchable_tenants(&self) -> Vec<TenantName> {
        let mut found = Vec::new();
        for tenants in self.searchable() {
            let named = match tenants {
                Tenants::Listed(listed) => listed.clone(),
                Tenants::Any => vec![TenantName::default_tenant()],
            };
            for tenant in named {
                if !found.contains(&tenant) {
                    found.push(tenant);
                }
            }
        }
        found
    }

    pub(crate) fn may_search_any_tenant(&self) -> bool {
        self.searchable().any(|tenants| *tenants == Tenants::Any)
    }

    fn searchable(&self) -> impl Iterator<Item = &Tenants> {
        self.grants.iter().filter(|(scopes, _)| scopes.has(Scope::Query)).map(|(_, tenants)| tenants)
    }
}

fn applies(role: &RoleConfig, identity: &Identity) -> bool {
    role.groups.iter().any(|group| identity.groups.contains(group))
        || role.emails.iter().any(|listed| matches_email(identity, listed))
}

/// Whether `listed` is the user's address or its `@domain`.
fn matches_email(identity: &Identity, listed: &str) -> bool {
    let domain = identity.email.rfind('@').map(|at| &identity.email[at..]);
    domain.is_some_and(|domain| listed.eq_ignore_ascii_case(domain) || listed.eq_ignore_ascii_case(&identity.email))
}

#[cfg(test)]
mod tests;
