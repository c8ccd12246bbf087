//! The routes below `/api/v1/session`: who is signed in, signing in and signing out.
//!
//! Always true:
//! - only our own page can begin or end a session, so another site cannot sign a visitor in as someone else;
//! - the provider's answer counts only in the browser that began the sign-in;
//! - the return from the provider leads into the web UI and nowhere else.
//!
//! Start at [`SignIn::respond`].

mod schema;

pub use schema::operations;

use crate::cookie::{BrowserKey, Cookie, is_from_own_page};
use crate::holder::{Holder, Renewal};
use crate::limits::{COOKIE_EXTRA_TIME, COOKIE_TEXT_BYTES_MAX, FAILURE_TIME, LOGIN_TIME, REQUEST_BYTES_MAX};
use crate::paths::{CALLBACK_PATH, LOGIN_PATH, SESSION_PATH};
use crate::provider::{Provider, ProviderError, oauth_error};
use crate::rights::Rights;
use crate::sessions::SignIn;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use basics::ErrorClass;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, LOCATION, ORIGIN, REFERRER_POLICY, RETRY_AFTER, SET_COOKIE};
use http::request::Parts;
use http::{HeaderValue, Request, Response, StatusCode};
use http_body_util::{BodyExt, Limited};
use percent_encoding::percent_decode_str;
use schema::{LoginPage, LoginRequest, SessionState, SignInFailure, SignedIn, TokenSignIn};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use service::telemetry::AUDIT_TARGET;
use service::{Body, Caller, Refusal, ResponseBody, full};
use std::net::IpAddr;

const PAGE: &str = "/ui/";

type HttpResponse = Response<ResponseBody>;

/// Why a request to these routes fails.
struct RouteError(StatusCode, ErrorClass, String);

impl RouteError {
    fn new(status: StatusCode, message: impl Into<String>) -> RouteError {
        let class = match status {
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => ErrorClass::Forbidden,
            StatusCode::NOT_FOUND => ErrorClass::NotFound,
            StatusCode::SERVICE_UNAVAILABLE => ErrorClass::Unavailable,
            _ => ErrorClass::Invalid,
        };
        RouteError(status, class, message.into())
    }

    fn respond(self) -> HttpResponse {
        let RouteError(status, class, message) = self;
        let mut response = json_response(&json!(service::ApiError::new(class, message).into_body()));
        *response.status_mut() = status;
        if class.is_retryable() {
            response.headers_mut().insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}

impl SignIn {
    /// Answers a request to a path that begins with [`SESSION_PATH`].
    pub async fn respond(&self, request: Request<Body>) -> Response<ResponseBody> {
        let (request, body) = request.into_parts();
        let mut response = self.route(&request, body).await.unwrap_or_else(RouteError::respond);
        response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
        response
    }

    async fn route(&self, request: &Parts, body: Body) -> Result<HttpResponse, RouteError> {
        let peer = request.extensions.get::<Caller>().ok_or_else(foreign_origin_error)?.peer.ip();
        if !request.method.is_safe() && !is_from_own_page(request) {
            return Err(foreign_origin_error());
        }
        match (request.method.as_str(), request.uri.path()) {
            ("GET", SESSION_PATH) => Ok(self.state(request, peer).await),
            ("POST", SESSION_PATH) => self.sign_in_by_token(request, read(body).await?, peer).await,
            ("DELETE", SESSION_PATH) => self.sign_out(request).await,
            ("POST", LOGIN_PATH) => self.begin_login(request, read(body).await?).await,
            ("GET", CALLBACK_PATH) => Ok(self.finish_login(self.provider()?, request, peer).await),
            _ => {
                let message = "method not allowed for this path; see /api/v1/openapi.json";
                Err(RouteError::new(StatusCode::BAD_REQUEST, message))
            }
        }
    }

    fn provider(&self) -> Result<&Provider, RouteError> {
        self.0.provider.as_ref().ok_or_else(|| {
            RouteError::new(StatusCode::NOT_FOUND, "no identity provider is configured in collector.sign_in.oidc")
        })
    }

    async fn state(&self, request: &Parts, peer: IpAddr) -> HttpResponse {
        let jar = self.jar(request);
        let current = self.current(request, peer).await;
        let failure = if is_from_own_page(request) { jar.get(Cookie::Failure) } else { None };
        let state = SessionState {
            takes_tokens: self.0.auth.has_tokens(),
            provider: self.0.provider.as_ref().map(|provider| provider.config.shown_name()),
            ended: current.as_ref().and_then(|found| found.as_ref().err().copied()),
            signed_in: current.and_then(Result::ok).map(|(_, current)| SignedIn::from_rights(&current.rights)),
            failure: failure.as_ref().and_then(|text| serde_json::from_slice(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()),
        };
        with_cookies(json_response(&state), failure.map(|_| jar.remove(Cookie::Failure)))
    }

    async fn sign_in_by_token(
        &self,
        request: &Parts,
        typed: TokenSignIn,
        peer: IpAddr,
    ) -> Result<HttpResponse, RouteError> {
        let Some(rights) = self.0.auth.rights(typed.token.expose()).map(Rights::from_token) else {
            tracing::warn!(reason = Refusal::UnknownCredential.name(), ?peer, path = SESSION_PATH, "request refused");
            self.0.auth.punish(peer, &Refusal::UnknownCredential).await;
            return Err(RouteError::new(StatusCode::UNAUTHORIZED, "the token is unknown or was revoked"));
        };
        if rights.first_tenant().is_none() {
            let message = "this token may not use the web UI; it needs the scope `query`";
            return Err(RouteError::new(StatusCode::FORBIDDEN, message));
        }
        let cookie = self.begin_session(request, &Holder::Token(typed.token), &rights, peer).await;
        Ok(with_cookies(json_response(&SignedIn::from_rights(&rights)), [cookie]))
    }

    async fn begin_session(&self, request: &Parts, holder: &Holder, rights: &Rights, peer: IpAddr) -> HeaderValue {
        let key = self.begin(request, holder, &rights.name, peer).await;
        self.jar(request).set(Cookie::Session, &key.text(), self.0.max_age + COOKIE_EXTRA_TIME)
    }

    async fn sign_out(&self, request: &Parts) -> Result<HttpResponse, RouteError> {
        if let Some(Ok(session)) = self.session(request)
            && !session.sign_out().await
        {
            let message = "the session has ended, but this could not be saved to disk, so a restart would restore it";
            return Err(RouteError::new(StatusCode::SERVICE_UNAVAILABLE, message));
        }
        Ok(with_cookies(empty_response(StatusCode::NO_CONTENT), [self.jar(request).remove(Cookie::Session)]))
    }

    async fn begin_login(&self, request: &Parts, params: LoginRequest) -> Result<HttpResponse, RouteError> {
        let provider = self.provider()?;
        let return_to = inside_page(&params.return_to);
        let origin = provider.config.public_origin();
        // The provider sends people back to the public URL, where a cookie set under another name would be missing.
        if request.headers.get(ORIGIN).is_none_or(|sent| sent != origin.as_str()) {
            return Ok(json_response(&LoginPage {
                url: format!("{origin}{}{return_to}", provider.config.base_path()),
            }));
        }
        let login = BrowserKey::random();
        let url = provider.login_url(&login, params.other_account.then_some("login")).await;
        let url = url.map_err(|error| RouteError::new(StatusCode::SERVICE_UNAVAILABLE, logged(&error)))?;
        let value = format!("{}.{}", login.text(), URL_SAFE_NO_PAD.encode(return_to));
        let cookie = self.jar(request).set(Cookie::Login(&login.derive_text("state")), &value, LOGIN_TIME);
        Ok(with_cookies(json_response(&LoginPage { url }), [cookie]))
    }

    /// Always leads back to the web UI. The reason of a failure travels in a cookie, where no link can forge it.
    async fn finish_login(&self, provider: &Provider, request: &Parts, peer: IpAddr) -> HttpResponse {
        let jar = self.jar(request);
        let query = request_query(request);
        let state = query["state"].as_str().unwrap_or_default();
        let login = jar.get(Cookie::Login(state)).and_then(|cookie| {
            let (key, return_to) = cookie.split_once('.')?;
            let key = BrowserKey::parse(key).filter(|key| key.derive_text("state") == state)?;
            Some((key, String::from_utf8(URL_SAFE_NO_PAD.decode(return_to).ok()?).ok()?))
        });
        let outcome = match &login {
            Some((key, _)) => self.admit(provider, request, key, peer).await,
            None => Err(SignInFailure::NotBegunHere),
        };
        let cookie = outcome.unwrap_or_else(|failure| {
            jar.set(Cookie::Failure, &URL_SAFE_NO_PAD.encode(json!(failure).to_string()), FAILURE_TIME)
        });
        let return_to = inside_page(login.as_ref().map_or(PAGE, |(_, return_to)| return_to));
        let return_to = provider.config.base_path() + return_to;
        let mut response = empty_response(StatusCode::SEE_OTHER);
        response.headers_mut().insert(LOCATION, return_to.parse().expect("an address inside the page is ASCII"));
        response.headers_mut().insert(REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
        with_cookies(response, [cookie, jar.remove(Cookie::Login(state))])
    }

    /// Redeems the provider's answer, and returns the cookie of the new session.
    async fn admit(
        &self,
        provider: &Provider,
        request: &Parts,
        login: &BrowserKey,
        peer: IpAddr,
    ) -> Result<HeaderValue, SignInFailure> {
        let query = request_query(request);
        let redeemed = match query["code"].as_str() {
            // RFC 9207.
            _ if query["iss"].as_str().is_some_and(|issuer| issuer != provider.config.issuer) => {
                Err(ProviderError::Unusable("it comes from another issuer".to_owned()))
            }
            Some(code) => self.redeem(provider, code, login, peer).await,
            None => Err(ProviderError::Refused(oauth_error(&query))),
        };
        let person = match redeemed {
            Ok(person) => person,
            Err(error) => {
                let message = logged(&error);
                self.0.auth.punish(peer, &Refusal::UnknownCredential).await;
                return Err(SignInFailure::Provider { message });
            }
        };
        let rights = Rights::for_person(&person.identity, &provider.config.roles);
        if rights.first_tenant().is_none() {
            tracing::info!(target: AUDIT_TARGET, caller = &*rights.name, %peer, "sign-in refused: no role");
            return Err(SignInFailure::no_role(person.identity));
        }
        if matches!(person.renewal, Renewal::Access(_)) {
            tracing::warn!(
                "the identity provider returned no refresh token, so the session ends with its access token; add \
                 offline_access to collector.sign_in.oidc.request_scopes"
            );
        }
        Ok(self.begin_session(request, &Holder::Person(person), &rights, peer).await)
    }
}

/// Returns the error for a request from another site.
fn foreign_origin_error() -> RouteError {
    RouteError::new(StatusCode::FORBIDDEN, "sign-in and sign-out are only allowed from this collector's web UI")
}

/// The address if it lies inside the web UI, else the web UI's start. Parameters that do not fit into a cookie are left out.
fn inside_page(address: &str) -> &str {
    let path = address.split(['?', '#']).next().unwrap_or_default();
    let is_inside = path.starts_with(PAGE)
        && address.bytes().all(|byte| byte.is_ascii_graphic())
        && !path.contains('\\')
        && !path.split('/').any(|segment| matches!(&*percent_decode_str(segment).decode_utf8_lossy(), "." | ".."));
    [address, path].into_iter().find(|kept| is_inside && kept.len() <= COOKIE_TEXT_BYTES_MAX).unwrap_or(PAGE)
}

/// The query parameters as a JSON object.
fn request_query(request: &Parts) -> Value {
    let pairs = request.uri.query().unwrap_or_default().split('&').filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| (decode_component(name), decode_component(value))).collect()
}

/// Decodes a name or value of a query string, in which `+` is a space.
fn decode_component(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned()
}

fn logged(error: &ProviderError) -> String {
    let message = error.to_string();
    tracing::warn!(error = message.as_str(), "a sign-in failed");
    message
}

/// Reads a JSON body. The error does not quote it, because it may hold a token.
async fn read<T: DeserializeOwned>(body: Body) -> Result<T, RouteError> {
    let bytes = Limited::new(body, REQUEST_BYTES_MAX).collect().await.ok().map(|body| body.to_bytes());
    bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()).ok_or_else(|| {
        let message = format!("the body must be JSON of at most {REQUEST_BYTES_MAX} bytes; see /api/v1/openapi.json");
        RouteError::new(StatusCode::BAD_REQUEST, message)
    })
}

fn json_response(body: &impl Serialize) -> HttpResponse {
    let mut response = Response::new(full(json!(body).to_string()));
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    response
}

fn empty_response(status: StatusCode) -> HttpResponse {
    let mut response = Response::new(full(""));
    *response.status_mut() = status;
    response
}

fn with_cookies(mut response: HttpResponse, cookies: impl IntoIterator<Item = HeaderValue>) -> HttpResponse {
    for cookie in cookies {
        response.headers_mut().append(SET_COOKIE, cookie);
    }
    response
}

#[cfg(test)]
mod tests;
