//! The caller: the result of authentication, which every handler finds in the request's extensions.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use basics::TenantName;

use crate::refusal::Refusal;
pub use crate::scope::{Scope, Scopes, UnknownScope};

/// The tenants a credential may act for; the first is the default when a request names none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Tenants {
    /// A list of at least one tenant.
    Listed(Vec<TenantName>),
    /// Every tenant but our own; `default` when a request names none.
    Any,
}

impl Tenants {
    /// The tenant of a request: the one it names, if the credential allows that; the first if it names none.
    pub fn choose(&self, named: Option<&TenantName>) -> Option<TenantName> {
        match (self, named) {
            (Tenants::Listed(allowed), None) => allowed.first().cloned(),
            (Tenants::Listed(allowed), Some(named)) => allowed.contains(named).then(|| named.clone()),
            (Tenants::Any, None) => Some(TenantName::default_tenant()),
            (Tenants::Any, Some(named)) => (*named != TenantName::self_tenant()).then(|| named.clone()),
        }
    }
}

/// How a caller was authenticated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proof {
    /// Not at all: the listener is on loopback and no credentials are configured.
    None,
    /// By a token.
    Token,
    /// By a client certificate.
    Certificate,
    /// By the cookie of a person who has signed in.
    Session,
    /// It is this process itself.
    Own,
}

/// A caller's identity, tenant and scopes.
#[derive(Debug, Clone)]
pub struct Caller {
    /// The tenant that this request acts for.
    pub tenant: TenantName,
    /// The name of the token, certificate or person, for logs and for "by whom"; `anonymous` without a credential.
    pub name: Arc<str>,
    /// What it may do.
    pub scopes: Scopes,
    /// How it was authenticated.
    pub proof: Proof,
    /// Where it calls from.
    pub peer: SocketAddr,
    /// For checking whether the credential is still valid.
    pub standing: CredentialCheck,
}

/// Checks whether a credential is still valid: a stream may outlive the token that it was opened with.
#[derive(Debug, Clone, Default)]
pub struct CredentialCheck(Option<Arc<dyn Revocable>>);

/// A credential that can end while a request is being answered.
pub trait Revocable: fmt::Debug + Send + Sync {
    /// Tells whether it permits this now. Must not block.
    fn permits(&self, scope: Scope, tenant: &TenantName) -> bool;
}

impl CredentialCheck {
    /// The standing of this credential.
    pub fn from_credential(credential: impl Revocable + 'static) -> CredentialCheck {
        CredentialCheck(Some(Arc::new(credential)))
    }
}

impl Caller {
    /// The caller on loopback where no credentials are configured: tenant `default`, every scope.
    pub fn local(peer: SocketAddr) -> Caller {
        Caller {
            tenant: TenantName::default_tenant(),
            name: "anonymous".into(),
            scopes: Scopes::all(),
            proof: Proof::None,
            peer,
            standing: CredentialCheck::default(),
        }
    }

    /// An unauthenticated caller on a listener that requires credentials: it may only reach open routes.
    pub(crate) fn unauthenticated(peer: SocketAddr) -> Caller {
        Caller { scopes: Scopes::default(), ..Caller::local(peer) }
    }

    /// Checks that the caller has `scope`.
    ///
    /// # Errors
    /// `Forbidden`, for a missing scope and for sending telemetry as our own tenant.
    pub fn require(&self, scope: Scope) -> Result<(), Refusal> {
        let poses_as_us =
            scope == Scope::Ingest && self.proof != Proof::Own && self.tenant == TenantName::self_tenant();
        if poses_as_us || !self.scopes.has(scope) { Err(Refusal::Scope(scope)) } else { Ok(()) }
    }

    /// Tells whether the credential still permits `scope` for this tenant. A token that was removed from the token file
    /// does not, nor does a session that has ended; a client certificate is valid as long as its connection.
    pub fn may_still(&self, scope: Scope) -> bool {
        self.standing.0.as_ref().is_none_or(|credential| credential.permits(scope, &self.tenant))
    }

    /// Tells whether this request carries the process's own telemetry, which must not itself be reported.
    pub fn is_own(&self) -> bool {
        self.proof == Proof::Own
    }
}

/// What a route requires of its caller. A route that declares nothing is [`Access::Denied`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Access {
    /// Open to all callers: health checks and the shell of the web UI.
    Open,
    /// Callers with this scope.
    Needs(Scope),
    /// Closed to all. Authenticated callers get the router's 404 instead of 403.
    Denied,
}
