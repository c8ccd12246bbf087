//! The life of a session: how it begins, what it may do now, when the provider is asked again, and how it ends.
//!
//! Always true:
//! - rights are never stored, so a changed token file or role counts for the next request and for open streams;
//! - no request is served on a provider's word that is older than `recheck` and `grace` together;
//! - a recheck runs as a task of its own, so a request that is cancelled cannot lose a rotated refresh token.
//!
//! Start at [`SignIn::current`].

use crate::config::SignInConfig;
use crate::cookie::{BrowserKey, Cookie, Jar, is_from_own_page};
use crate::holder::{Holder, Person};
use crate::limits::{PROVIDER_DEADLINE, RECHECK_RETRY, RECHECK_WAIT, RECHECKS_MAX};
use crate::provider::{Provider, ProviderError};
use crate::rights::Rights;
use crate::store::{Ending, Session, SessionStore};
use crate::turns::Turns;
use basics::{Clock, TenantName, Timestamp};
use http::request::Parts;
use http::{HeaderValue, Uri};
use service::auth::{Auth, named_tenant};
use service::session::{SessionLookup, Sessions};
use service::telemetry::AUDIT_TARGET;
use service::{
    Caller, ConnectionInfo, CredentialCheck, ProcessContext, Proof, Refusal, Revocable, Scope, Secret, ShownCredential,
    Tasks,
};
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::{Mutex, Semaphore};
use tokio::time::timeout;

/// The header that names a tenant. A link cannot set a header, so downloads give it as a query parameter.
const TENANT: &str = "x-scope-orgid";

/// The sessions of the web listener. Clones share them.
#[derive(Clone)]
pub struct SignIn(pub(crate) Arc<SharedState>);

pub(crate) struct SharedState {
    pub(crate) auth: Arc<Auth>,
    pub(crate) provider: Option<Provider>,
    pub(crate) max_age: Duration,
    store: SessionStore,
    clock: Arc<dyn Clock>,
    /// Counts the changes to sessions, so that one write serves all who wait for it.
    changes: AtomicU64,
    /// The last change that is on disk. Locked during a write.
    saved: Arc<Mutex<u64>>,
    codes: Turns,
    rechecks: Semaphore,
    tasks: Tasks,
    /// Streams check their session from threads outside the runtime too.
    runtime: Handle,
}

/// A session together with the key that opens it.
#[derive(Clone)]
pub(crate) struct OpenSession {
    sign_in: SignIn,
    session: Arc<Session>,
    key: BrowserKey,
}

/// What a session may do at this moment.
pub(crate) struct Current {
    pub(crate) rights: Rights,
    token: Option<Secret<String>>,
    /// A recheck is under way, and worth waiting for.
    is_pending: bool,
    /// The provider's last word is too old to act on.
    is_overdue: bool,
}

impl SignIn {
    /// Reads the sessions of the previous run. Must be called inside a runtime.
    ///
    /// # Errors
    /// When the client's secret or the provider's authorities cannot be read.
    pub fn open(config: &SignInConfig, context: &ProcessContext) -> Result<SignIn, ProviderError> {
        let ProcessContext { auth, clock, disk, data_dir, .. } = context;
        let max_age = config.max_age.0;
        Ok(SignIn(Arc::new(SharedState {
            auth: auth.clone(),
            provider: config.oidc.clone().map(|oidc| Provider::new(oidc, clock.clone())).transpose()?,
            max_age,
            store: SessionStore::open(disk.clone(), data_dir, clock.now().saturating_sub(max_age)),
            clock: clock.clone(),
            changes: AtomicU64::new(0),
            saved: Arc::default(),
            codes: Turns::new(),
            rechecks: Semaphore::new(RECHECKS_MAX),
            tasks: Tasks::new(),
            runtime: Handle::current(),
        })))
    }

    /// Waits for running rechecks and writes; returns the names of those that were late.
    pub async fn stop(&self, within: Duration) -> Vec<&'static str> {
        self.0.tasks.join(within).await
    }

    pub(crate) fn jar<'a>(&self, request: &'a Parts) -> Jar<'a> {
        Jar::new(request, self.0.provider.as_ref().map(|provider| provider.config.public_origin()).as_deref())
    }

    /// The session of a request; `None` if no cookie counts for it.
    pub(crate) fn session(&self, request: &Parts) -> Option<Result<OpenSession, Ending>> {
        let is_possible = self.0.auth.has_tokens() || self.0.provider.is_some();
        let cookie = self.jar(request).get(Cookie::Session)?;
        if !is_possible || !is_from_own_page(request) {
            return None;
        }
        Some(
            BrowserKey::parse(&cookie)
                .and_then(|key| Some(OpenSession { sign_in: self.clone(), session: self.0.store.find(&key)?, key }))
                .ok_or(Ending::Unknown),
        )
    }

    /// The rights of a request's session, after a recheck if one is due. Unknown cookies are throttled like wrong tokens.
    pub(crate) async fn current(
        &self,
        request: &Parts,
        peer: IpAddr,
    ) -> Option<Result<(OpenSession, Current), Ending>> {
        match self.session(request)? {
            Ok(open) => Some(open.checked().await.map(|current| (open, current))),
            Err(ending) => {
                self.0.auth.punish(peer, &Refusal::UnknownCredential).await;
                Some(Err(ending))
            }
        }
    }

    /// Begins a session in the place of the request's own, and returns its key.
    pub(crate) async fn begin(&self, request: &Parts, holder: &Holder, name: &str, peer: IpAddr) -> BrowserKey {
        if let Some(Ok(old)) = self.session(request) {
            old.session.end(Ending::SignedOut);
        }
        let (by, owner) = match holder {
            Holder::Token(_) => ("token", name),
            Holder::Person(person) => ("oidc", person.identity.subject.as_str()),
        };
        let key = self.0.store.add(&format!("{by} {owner}"), holder, self.0.clock.now());
        // People may choose their own user name, so only the subject tells two of them apart.
        let subject = matches!(holder, Holder::Person(_)).then_some(owner);
        tracing::info!(target: AUDIT_TARGET, caller = name, by, subject, %peer, "signed in");
        // A full disk must not lock out the people who come to look at it, so a failed write is only logged.
        self.save().await;
        key
    }

    /// Exchanges a code when it is its turn.
    pub(crate) async fn redeem(
        &self,
        provider: &Provider,
        code: &str,
        login: &BrowserKey,
        peer: IpAddr,
    ) -> Result<Person, ProviderError> {
        let turn = timeout(PROVIDER_DEADLINE, self.0.codes.take(peer)).await;
        let _turn = turn.map_err(|_| ProviderError::Unreachable("too many sign-ins are waiting for it".to_owned()))?;
        provider.redeem(code, login).await
    }

    /// Makes all changes so far durable. False if a restart might bring an ended session back.
    async fn save(&self) -> bool {
        let wanted = self.0.changes.fetch_add(1, Ordering::SeqCst) + 1;
        let mut saved = self.0.saved.clone().lock_owned().await;
        if *saved >= wanted {
            return true;
        }
        let shared = self.0.clone();
        let write = tokio::task::spawn_blocking(move || {
            let changes = shared.changes.load(Ordering::SeqCst);
            shared.store.expire(shared.clock.now().saturating_sub(shared.max_age));
            shared.store.save().map(|()| *saved = changes).is_ok()
        });
        write.await.unwrap_or(false)
    }

    fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + Send + 'static) {
        let _entered = self.0.runtime.enter();
        self.0.tasks.spawn(name, work);
    }

    async fn find_caller(&self, request: &mut Parts, connection: &ConnectionInfo) -> Result<Option<Caller>, Refusal> {
        move_tenant_to_header(request)?;
        let Some(found) = self.current(request, connection.peer.ip()).await else { return Ok(None) };
        let (open, Current { rights, token, is_overdue, .. }) =
            found.map_err(|ending| Refusal::SessionEnded(ending.message()))?;
        if is_overdue {
            return Err(Refusal::ProviderUnreachable);
        }
        let tenant = named_tenant(&request.headers)?.or_else(|| rights.first_tenant()).ok_or(Refusal::Tenant)?;
        let scopes = rights.scopes_for(&tenant).ok_or(Refusal::Tenant)?;
        if let Some(Ok(bearer)) = token.map(|token| HeaderValue::try_from(format!("Bearer {}", token.expose()))) {
            request.extensions.insert(ShownCredential::new(bearer));
        }
        let name = rights.name;
        let peer = connection.peer;
        let standing = CredentialCheck::from_credential(open);
        Ok(Some(Caller { tenant, name, scopes, proof: Proof::Session, peer, standing }))
    }
}

impl Sessions for SignIn {
    fn are_required(&self) -> bool {
        self.0.provider.is_some()
    }

    fn caller<'a>(&'a self, request: &'a mut Parts, connection: &'a ConnectionInfo) -> SessionLookup<'a> {
        Box::pin(self.find_caller(request, connection))
    }
}

impl OpenSession {
    /// Ends the session for good. False if that could not be made durable.
    pub(crate) async fn sign_out(&self) -> bool {
        self.end(Ending::SignedOut);
        self.sign_in.save().await
    }

    /// Like [`OpenSession::now`], but waits a while for a recheck that is due.
    async fn checked(&self) -> Result<Current, Ending> {
        let current = self.now()?;
        if !current.is_pending {
            return Ok(current);
        }
        if timeout(RECHECK_WAIT, self.session.recheck_turn.acquire()).await.is_err() {
            *self.session.failed_at.lock() = Some(self.sign_in.0.clock.now());
        }
        self.now()
    }

    /// What the session may do. Ends it if that is nothing, and starts a recheck if one is due.
    fn now(&self) -> Result<Current, Ending> {
        let evaluated = self.evaluate(self.session.holder(&self.key)?);
        evaluated.inspect_err(|ending| self.end(*ending))
    }

    fn evaluate(&self, holder: Holder) -> Result<Current, Ending> {
        let SharedState { auth, provider, max_age, clock, .. } = &*self.sign_in.0;
        let now = clock.now();
        if now.since(self.session.started) >= *max_age {
            return Err(Ending::Expired);
        }
        let person = match holder {
            Holder::Person(person) => person,
            Holder::Token(token) => {
                let rights = auth.rights(token.expose()).map(Rights::from_token);
                let rights = rights.filter(|rights| rights.first_tenant().is_some()).ok_or(Ending::TokenRevoked)?;
                return Ok(Current { rights, token: Some(token), is_pending: false, is_overdue: false });
            }
        };
        let provider = provider.as_ref().filter(|provider| provider.client_name() == person.client);
        let config = &provider.ok_or(Ending::Unknown)?.config;
        let rights = Rights::for_person(&person.identity, &config.roles);
        rights.first_tenant().ok_or(Ending::RoleLost)?;
        let age = apart(now, person.confirmed);
        let is_due = age >= config.recheck.0;
        let is_overdue = age >= config.recheck.0 + config.grace.0;
        let failed_at = *self.session.failed_at.lock();
        if is_due && failed_at.is_none_or(|at| apart(now, at) >= RECHECK_RETRY.min(config.recheck.0)) {
            self.start_recheck(person.confirmed);
        }
        // Once the provider is known to be away, requests within the grace do not wait for it.
        Ok(Current { rights, token: None, is_pending: is_overdue || (is_due && failed_at.is_none()), is_overdue })
    }

    fn start_recheck(&self, confirmed: Timestamp) {
        let Ok(turn) = self.session.recheck_turn.clone().try_acquire_owned() else { return };
        let this = self.clone();
        self.sign_in.spawn("recheck of a session", async move {
            this.recheck(confirmed).await;
            drop(turn);
        });
    }

    async fn recheck(&self, confirmed: Timestamp) {
        let SharedState { provider, rechecks, clock, .. } = &*self.sign_in.0;
        let slot = rechecks.acquire().await;
        let Some(provider) = provider else { return };
        let Ok(Holder::Person(mut person)) = self.session.holder(&self.key) else { return };
        // Another recheck may have finished since the caller looked.
        if person.confirmed != confirmed {
            return;
        }
        let outcome = provider.confirm(&mut person).await;
        drop(slot);
        *self.session.failed_at.lock() = outcome.is_err().then(|| clock.now());
        if let Err(error) = &outcome {
            let caller = person.identity.name.as_str();
            let error = error.to_string();
            tracing::warn!(caller, error = error.as_str(), "cannot verify a session");
        }
        match outcome {
            Err(ProviderError::Refused(_)) => self.end(Ending::ProviderEnded),
            Ok(()) | Err(_) => self.session.update(&self.key, &Holder::Person(person)),
        }
        self.sign_in.save().await;
    }

    fn end(&self, ending: Ending) {
        let caller = match self.session.holder(&self.key) {
            Ok(Holder::Person(person)) => Some(person.identity.name),
            Ok(Holder::Token(token)) => {
                self.sign_in.0.auth.rights(token.expose()).map(|rights| rights.name.to_string())
            }
            Err(_) => None,
        };
        if self.session.end(ending) {
            tracing::info!(target: AUDIT_TARGET, caller = caller.as_deref(), reason = ending.message(), "session ended");
            let sign_in = self.sign_in.clone();
            self.sign_in.spawn("write of sessions", async move {
                sign_in.save().await;
            });
        }
    }
}

impl Revocable for OpenSession {
    fn permits(&self, scope: Scope, tenant: &TenantName) -> bool {
        let current = self.now().ok().filter(|current| !current.is_overdue);
        current.and_then(|current| current.rights.scopes_for(tenant)).is_some_and(|scopes| scopes.has(scope))
    }
}

impl fmt::Debug for OpenSession {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("OpenSession(secret)")
    }
}

/// The time between two moments in either order, so that a clock that was set back does not postpone rechecks.
fn apart(timestamp: Timestamp, other: Timestamp) -> Duration {
    timestamp.since(other).max(other.since(timestamp))
}

/// Turns a last query parameter `x-scope-orgid` into the header, so that handlers never see it.
fn move_tenant_to_header(request: &mut Parts) -> Result<(), Refusal> {
    let Some(query) = request.uri.query() else { return Ok(()) };
    let (others, last) = query.rsplit_once('&').unwrap_or(("", query));
    let Some((TENANT, tenant)) = last.split_once('=') else { return Ok(()) };
    request.headers.insert(TENANT, tenant.parse().map_err(|_| Refusal::Tenant)?);
    let mut uri = request.uri.clone().into_parts();
    uri.path_and_query = Some(format!("{}?{others}", request.uri.path()).parse().map_err(|_| Refusal::Path)?);
    request.uri = Uri::from_parts(uri).map_err(|_| Refusal::Path)?;
    Ok(())
}
