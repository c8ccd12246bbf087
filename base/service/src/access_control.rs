//! The checks before every handler: the guard, authentication, and the access that a route declares.

use std::fmt;
use std::sync::Arc;

use http::request::Parts;
use http::{HeaderName, HeaderValue, Method, Response, Version, header};

use crate::auth::{AWS_TOKEN_HEADER, Auth};
use crate::caller::{Access, Caller, Proof};
use crate::connection_info::ConnectionInfo;
use crate::cors;
use crate::guard::Guard;
use crate::refusal::{Refusal, refuse_in_json};
use crate::response_body::ResponseBody;
use crate::secret::Secret;
use crate::session::{Cookies, Sessions};

/// The request's `authorization` header, moved to its extensions so that code that logs headers cannot see it.
///
/// It may only be sent to a process named in the configuration, which authenticates the caller again.
#[derive(Debug, Clone)]
pub struct ShownCredential(Secret<HeaderValue>);

impl ShownCredential {
    /// Wraps the value of an `authorization` header.
    pub fn new(mut value: HeaderValue) -> ShownCredential {
        value.set_sensitive(true);
        ShownCredential(Secret::new(value))
    }

    /// The value of the header, for a request on behalf of the same caller.
    pub fn expose(&self) -> &HeaderValue {
        self.0.expose()
    }
}

/// Renders a refusal in the listener's protocol.
pub type RefusalRenderer = Arc<dyn Fn(&Refusal, &Parts) -> Response<ResponseBody> + Send + Sync>;

/// Returns the access that a route requires, by method and path.
pub type AccessTable = Arc<dyn Fn(&Method, &str) -> Access + Send + Sync>;

/// The guard, the credentials and the access table of one listener.
#[derive(Clone)]
pub struct AccessControl {
    guard: Guard,
    auth: Arc<Auth>,
    access: AccessTable,
    refuse: RefusalRenderer,
    sessions: Option<Arc<dyn Sessions>>,
}

impl AccessControl {
    /// Creates an access control that renders refusals as JSON.
    pub fn new(guard: Guard, auth: Arc<Auth>, access: AccessTable) -> AccessControl {
        AccessControl { guard, auth, access, refuse: Arc::new(refuse_in_json), sessions: None }
    }

    /// Also admits callers by the cookie of a session.
    #[must_use]
    pub fn with_sessions(mut self, sessions: Arc<dyn Sessions>) -> AccessControl {
        self.sessions = Some(sessions);
        self
    }

    /// Renders refusals in the listener's own protocol instead.
    #[must_use]
    pub fn refusing_with(mut self, refuse: RefusalRenderer) -> AccessControl {
        self.refuse = refuse;
        self
    }

    /// Admits a request and identifies its sender.
    ///
    /// # Errors
    /// The [`Refusal`] to answer with.
    pub async fn admit(&self, request: &mut Parts, connection: &ConnectionInfo) -> Result<Caller, Refusal> {
        let checked = self.guard.check(request);
        if let Some(cookies) = Cookies::take(&mut request.headers)
            && self.sessions.is_some()
        {
            request.extensions.insert(cookies);
        }
        checked?;
        let access = (self.access)(&request.method, request.uri.path());
        let caller = match self.identify(request, connection, access).await {
            Ok(caller) => caller,
            Err(_) if access == Access::Open => Caller::unauthenticated(connection.peer),
            Err(refusal) => {
                self.auth.punish(connection.peer.ip(), &refusal).await;
                return Err(refusal);
            }
        };
        // No browser uses HTTP/2 without TLS, so no page sent this request; and a gateway may use any host name for us.
        let is_beyond_pages = request.version == Version::HTTP_2 && !connection.is_tls;
        // Where credentials are required, a page that rebinds its name reaches only open routes, which show no data.
        if caller.proof == Proof::None && !is_beyond_pages && !self.wants_credentials() {
            self.guard.check_host(request)?;
        }
        // From here on, only code that calls another process on the caller's behalf needs the credential.
        if let Some(credential) = request.headers.remove(header::AUTHORIZATION) {
            request.extensions.insert(ShownCredential::new(credential));
        }
        request.headers.remove(AWS_TOKEN_HEADER);
        match access {
            Access::Open => Ok(caller),
            Access::Needs(scope) => caller.require(scope).map(|()| caller),
            Access::Denied => Err(Refusal::Closed),
        }
    }

    /// A token comes first, then a session, then a certificate. Open routes never wait for a session to be checked.
    async fn identify(
        &self,
        request: &mut Parts,
        connection: &ConnectionInfo,
        access: Access,
    ) -> Result<Caller, Refusal> {
        let Some(sessions) = &self.sessions else { return self.auth.authenticate(&request.headers, connection) };
        let has_token = request.headers.contains_key(header::AUTHORIZATION);
        if !has_token
            && access != Access::Open
            && let Some(caller) = sessions.caller(request, connection).await?
        {
            return Ok(caller);
        }
        let caller = self.auth.authenticate(&request.headers, connection)?;
        if caller.proof == Proof::None && sessions.are_required() {
            return Err(if has_token { Refusal::UnknownCredential } else { Refusal::NoCredential });
        }
        Ok(caller)
    }

    /// Tells whether callers need a credential.
    pub(crate) fn wants_credentials(&self) -> bool {
        self.auth.is_configured() || self.sessions.as_ref().is_some_and(|sessions| sessions.are_required())
    }

    /// The origin of the page that made the request, when the operator listed it.
    pub(crate) fn listed_origin(&self, request: &Parts) -> Option<HeaderValue> {
        self.guard.listed_origin(request)
    }

    /// Renders a refusal in the listener's protocol.
    pub fn refuse(&self, refusal: &Refusal, request: &Parts) -> Response<ResponseBody> {
        (self.refuse)(refusal, request)
    }

    /// Adds the headers of every response, the CORS headers for `listed_origin`, and the security headers of our pages.
    pub fn finish(
        &self,
        mut response: Response<ResponseBody>,
        listed_origin: Option<&HeaderValue>,
    ) -> Response<ResponseBody> {
        let headers = response.headers_mut();
        if let Some(origin) = listed_origin {
            cors::allow(headers, origin);
        }
        headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        let content_type = headers.get(header::CONTENT_TYPE).map(HeaderValue::as_bytes).unwrap_or_default();
        if content_type.get(..9).is_some_and(|start| start.eq_ignore_ascii_case(b"text/html")) {
            for (name, value) in PAGE_HEADERS {
                if !headers.contains_key(&name) {
                    headers.insert(name, HeaderValue::from_static(value));
                }
            }
        }
        response
    }
}

impl fmt::Debug for AccessControl {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("AccessControl").field("guard", &self.guard).finish_non_exhaustive()
    }
}

/// Our pages run only their own scripts, cannot be framed, and send no referrer. A handler that needs a nonce sets its
/// own policy.
const PAGE_HEADERS: [(HeaderName, &str); 4] = [
    (
        header::CONTENT_SECURITY_POLICY,
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; \
         frame-ancestors 'none'; base-uri 'none'; form-action 'self'; require-trusted-types-for 'script'",
    ),
    (header::REFERRER_POLICY, "no-referrer"),
    (HeaderName::from_static("cross-origin-opener-policy"), "same-origin"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
];

#[cfg(test)]
mod tests;
