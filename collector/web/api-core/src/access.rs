//! The caller of a request, the scopes that it has, and the environment that it asks about.

use api_types::environments::ENVIRONMENT_HEADER;
use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use basics::{ErrorClass, TenantName};
use model::Environment;
use percent_encoding::percent_decode;
use service::ApiError;
use service::telemetry::AUDIT_TARGET;
use service::{Caller, Scope};
use std::net::SocketAddr;

/// The caller of a request. A request without one is refused.
pub struct Access(Caller, Option<Environment>);

impl Access {
    /// Wraps an authenticated caller.
    pub fn from_caller(caller: Caller) -> Access {
        Access(caller, None)
    }

    /// The environment that the request is limited to.
    pub fn environment(&self) -> Option<&Environment> {
        self.1.as_ref()
    }

    /// Fails for a request that is limited to an environment. A delete would ignore that limit.
    pub fn require_all_environments(&self) -> Result<(), ApiError> {
        let message = "a delete cannot be limited to an environment this way; put a condition on \
                       deployment.environment.name into its query instead";
        self.1.as_ref().map_or(Ok(()), |_| Err(ApiError::new(ErrorClass::Invalid, message)))
    }

    /// The authenticated caller.
    pub fn caller(&self) -> &Caller {
        &self.0
    }

    /// Fails unless the caller has this scope.
    pub fn require(&self, scope: Scope) -> Result<(), ApiError> {
        self.0.require(scope).map_err(|refusal| ApiError::new(refusal.class(), refusal.wording()))
    }

    /// Whether the caller has this scope.
    pub fn allows(&self, scope: Scope) -> bool {
        self.0.scopes.has(scope)
    }

    /// Whether the credential still permits it, for long-running answers.
    pub fn may_still(&self, scope: Scope) -> bool {
        self.0.may_still(scope)
    }

    /// Fails unless the credential still permits it after the request has been read.
    pub fn require_still(&self, scope: Scope) -> Result<(), ApiError> {
        if self.may_still(scope) {
            return Ok(());
        }
        Err(ApiError::new(ErrorClass::Forbidden, "the credential no longer permits this"))
    }

    /// Logs that a response was ended because its token was revoked.
    pub fn tell_revoked(&self, response: &'static str) {
        let Caller { tenant, name, peer, .. } = &self.0;
        tracing::info!(target: AUDIT_TARGET, response, caller = &**name, %tenant, %peer, "ended: the token no longer permits it");
    }

    /// The tenant whose data the caller sees.
    pub fn tenant(&self) -> &TenantName {
        &self.0.tenant
    }

    /// The name of the credential, for logs.
    pub fn name(&self) -> &str {
        &self.0.name
    }

    /// Like [`Access::name`], but `None` for a caller without credentials.
    pub fn known_name(&self) -> Option<&str> {
        (!matches!(self.0.proof, service::Proof::None)).then(|| self.name())
    }

    /// Where the call comes from, for logs.
    pub fn peer(&self) -> SocketAddr {
        self.0.peer
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Access {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Access, ApiError> {
        let caller = parts.extensions.get::<Caller>().cloned();
        let caller = caller.ok_or_else(|| ApiError::new(ErrorClass::Forbidden, "authentication is required"))?;
        let name = parts.headers.get(ENVIRONMENT_HEADER).filter(|name| !name.is_empty());
        Ok(Access(caller, name.map(|name| Environment(percent_decode(name.as_bytes()).decode_utf8_lossy().into()))))
    }
}
