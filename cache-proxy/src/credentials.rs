//! Treats a Redis password as a token of the process with the scope `cache`. A certificate also works, and needs no
//! password.
//!
//! The user name is the tenant to act for, the name of the token or certificate, or `default`.

use crate::cache::Cache;
use crate::rules::prefix::{Prefix, PrefixedRequest};
use crate::rules::{ConnectionPermit, Rules};
use crate::tenants::clients::Client;
use http::{HeaderMap, HeaderValue, header};
use resp::{Command, Request, Trust};
use service::auth::Auth;
use service::{Caller, Refusal, Scope};
use std::sync::Arc;
use tokio::time::Instant;

pub(crate) const NO_AUTH: &str = "NOAUTH Authentication required.";
pub(crate) const WRONG_PASSWORD: &str = "WRONGPASS invalid username-password pair or user is disabled.";
const TOO_MANY: &str = "ERR this service has reached its connection limit (cache.services)";
const NO_SCOPE: &str = "NOPERM this token may not use the cache; it needs the scope `cache`";

/// Who a Redis client is, and what follows from that for each of its requests: admission and the prefix of its keys.
pub(crate) struct Identity {
    pub(crate) trust: Trust,
    /// The error for a client that has not logged in.
    pub(crate) no_entry: &'static str,
    /// The rules of its service, if there are any.
    pub(crate) rules: Option<Arc<Rules>>,
}

impl Identity {
    /// Returns the identity of a client that has just connected.
    pub(crate) fn new(auth: &Auth) -> Identity {
        let trust = if auth.is_configured() { Trust::Anonymous } else { Trust::Known };
        Identity { trust, no_entry: NO_AUTH, rules: None }
    }

    /// Completes a login. The connection counts against its service until it ends.
    ///
    /// # Errors
    /// The service is at its limit of connections.
    pub(crate) fn enter(&mut self, cache: &Cache, client: &Client, caller: Caller) -> Result<(), &'static str> {
        let rules = cache.services.for_caller(&caller);
        let is_same =
            |connected: &Arc<ConnectionPermit>| rules.as_ref().is_some_and(|rules| rules.name == connected.0.name);
        let mut info = client.info();
        if !info.connected.as_ref().is_some_and(is_same) {
            info.connected = match &rules {
                Some(rules) => Some(Arc::new(rules.connect().ok_or(TOO_MANY)?)),
                None => None,
            };
        }
        info.caller = Some(caller);
        client.note_rules(rules.is_some());
        self.trust = Trust::Known;
        self.rules = rules;
        info.prefix = self.prefix().cloned();
        Ok(())
    }

    /// Admits a request. Must be called once for each, because it counts against the service's rate limit.
    ///
    /// # Errors
    /// The refusal, as Redis clients know it.
    pub(crate) fn admit(&self, command: Option<Command>, request: &Request<'_>) -> Result<(), String> {
        if self.trust == Trust::Anonymous && !command.is_some_and(|command| command.flags().is_allowed_before_login()) {
            return Err(self.no_entry.to_owned());
        }
        self.rules.as_ref().map_or(Ok(()), |rules| rules.admit(command, request, Instant::now()))
    }

    /// Like [`Identity::admit`] for a client that has logged in, without counting the request.
    pub(crate) fn permit(&self, command: Command, request: &Request<'_>) -> Result<(), String> {
        self.rules.as_ref().map_or(Ok(()), |rules| rules.permit(Some(command), request))
    }

    /// Tells whether a `CONFIG` request may only add kinds of keyspace notifications.
    pub(crate) fn only_adds_notifications(&self, request: &Request<'_>) -> bool {
        self.rules.as_ref().is_some_and(|rules| rules.only_adds_notifications(request))
    }

    pub(crate) fn prefix(&self) -> Option<&Arc<Prefix>> {
        self.rules.as_ref()?.prefix.as_ref()
    }

    /// Returns the request with the service's prefix on its keys; `None` if it stays as it is.
    pub(crate) fn put_prefix_on(&self, command: Option<Command>, request: &Request<'_>) -> Option<PrefixedRequest> {
        self.prefix()?.put_on(command, request)
    }
}

/// Authenticates a user and a password.
///
/// # Errors
/// The refusal, as Redis clients know it.
pub(crate) fn identify(auth: &Auth, client: &Client, user: &[u8], password: &[u8]) -> Result<Caller, &'static str> {
    let info = client.connection();
    let mut headers = HeaderMap::new();
    if !password.is_empty() || info.client_certificate.is_none() {
        let token = HeaderValue::from_bytes(&[b"Bearer ".as_slice(), password].concat());
        headers.insert(header::AUTHORIZATION, token.map_err(|_| WRONG_PASSWORD)?);
    }
    let mut caller = auth.authenticate(&headers, &info).map_err(|_| WRONG_PASSWORD)?;
    if user != b"default" && !user.is_empty() && user != caller.name.as_bytes() {
        let tenant = HeaderValue::from_bytes(user).map_err(|_| WRONG_PASSWORD)?;
        headers.insert("x-scope-orgid", tenant);
        caller = auth.authenticate(&headers, &info).map_err(|_| WRONG_PASSWORD)?;
    }
    caller.require(Scope::Cache).map_err(|_| NO_SCOPE)?;
    Ok(caller)
}

/// Logs a wrong password, and delays the reply if its sender has sent many.
pub(crate) async fn punish(auth: &Auth, client: &Client, refusal: &str) {
    if refusal == WRONG_PASSWORD {
        tracing::warn!(peer = %client.peer, "cache authentication failed: the password is not a known token");
        auth.punish(client.peer.ip(), &Refusal::UnknownCredential).await;
    }
}

/// Authenticates a client by its certificate. `None` unless the configuration names it; the client must then log in.
pub(crate) fn by_certificate(auth: &Auth, client: &Client) -> Option<Result<Caller, &'static str>> {
    if client.connection().client_certificate.is_none() || !auth.is_configured() {
        return None;
    }
    Some(identify(auth, client, b"default", b"")).filter(|outcome| !matches!(outcome, Err(WRONG_PASSWORD)))
}
