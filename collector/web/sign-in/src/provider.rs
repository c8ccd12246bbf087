//! The client side of OpenID Connect: discovery, the code flow with PKCE (RFC 7636), refresh and userinfo.
//!
//! Always true:
//! - only addresses from the issuer's own description are called, and only if they are encrypted or on this machine;
//! - no error repeats a code, a token or the client's secret.
//!
//! Start at [`Provider::login_url`].

use crate::config::{OidcConfig, is_protected};
use crate::cookie::BrowserKey;
use crate::holder::{Identity, Person, Renewal};
use crate::id_token::{self, ALGORITHMS, ExpectedClaims, IdTokenError, claim_at, resolve_identity};
use crate::limits::{
    DOCUMENT_AGE_MAX, FETCH_INTERVAL_MIN, PROVIDER_DEADLINE, PROVIDER_TOKEN_BYTES_MAX, RESPONSE_BYTES_MAX,
};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use basics::{Clock, ErrorClass, error_chain};
use bytes::Bytes;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, USER_AGENT};
use http::{Request, StatusCode, request};
use http_body_util::{BodyExt, Full, Limited};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use ring::digest::{SHA256, digest};
use serde_json::Value;
use service::http_client::HttpClient;
use service::{Secret, SystemClock};
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Mutex;

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
/// The fields of a token request that no message may repeat, besides the client's secret.
const SECRET_FIELDS: [&str; 3] = ["code", "code_verifier", "refresh_token"];

/// Why the provider has not identified a person.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ProviderError {
    /// A file of the configuration cannot be used.
    #[error("cannot set up collector.sign_in.oidc: {0}")]
    Settings(String),
    /// It cannot be reached, or it fails.
    #[error("the identity provider is not responding: {0}")]
    Unreachable(String),
    /// It says that the code or token is not valid.
    #[error("the identity provider refused the request: {0}")]
    Refused(String),
    /// It answers in a way that we cannot use.
    #[error("invalid response from the identity provider: {0}")]
    Unusable(String),
    /// Its ID token fails a check.
    #[error("the identity provider's ID token was rejected: {0}")]
    IdToken(IdTokenError),
}

impl ProviderError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            ProviderError::Settings(_) => ErrorClass::Invalid,
            ProviderError::Refused(_) => ErrorClass::Forbidden,
            ProviderError::Unreachable(_) | ProviderError::Unusable(_) | ProviderError::IdToken(_) => {
                ErrorClass::Unavailable
            }
        }
    }
}

/// What `outrigger doctor` learns from a provider without signing in.
#[derive(Debug, Clone)]
pub struct ProviderReport {
    /// How many keys it publishes.
    pub key_count: usize,
    /// What it does not list as supported, although the collector relies on it.
    pub missing: Vec<String>,
}

/// Fetches the provider's description and keys.
///
/// # Errors
/// When no one could sign in with it now.
pub async fn probe(config: &OidcConfig) -> Result<ProviderReport, ProviderError> {
    let provider = Provider::new(config.clone(), Arc::new(SystemClock::new()))?;
    let description = provider.description().await?;
    let keys = provider.fetch(endpoint(&description, "jwks_uri")?).await?;
    let scopes = config.request_scopes.iter().filter(|scope| lacks(&description, "scopes_supported", scope));
    let mut missing: Vec<String> = scopes.map(|scope| format!("the scope {scope}")).collect();
    if lacks(&description, "grant_types_supported", "refresh_token") {
        missing.push("refresh tokens".to_owned());
    }
    if lacks(&description, "code_challenge_methods_supported", "S256") {
        missing.push("PKCE with S256".to_owned());
    }
    if ALGORITHMS.iter().all(|name| lacks(&description, "id_token_signing_alg_values_supported", name)) {
        missing.push("ID tokens signed with RS256, PS256, ES256 or EdDSA".to_owned());
    }
    Ok(ProviderReport { key_count: keys["keys"].as_array().map_or(0, Vec::len), missing })
}

/// Whether the provider publishes this list, and `wanted` is not in it.
fn lacks(description: &Value, list: &str, wanted: &str) -> bool {
    description[list].is_array() && !lists(description, list, wanted)
}

/// The configured provider. It is first asked when someone signs in, so the collector starts without it.
pub(crate) struct Provider {
    pub(crate) config: OidcConfig,
    client: HttpClient,
    secret: Option<Secret<String>>,
    clock: Arc<dyn Clock>,
    description: Document,
    keys: Document,
}

impl Provider {
    pub(crate) fn new(config: OidcConfig, clock: Arc<dyn Clock>) -> Result<Provider, ProviderError> {
        let client = HttpClient::for_url(&config.issuer, config.ca_file.clone(), PROVIDER_DEADLINE);
        let client = client.map_err(|error| ProviderError::Settings(error_chain(&error)))?;
        let secret = config.client_secret_file.as_deref().map(Secret::read).transpose();
        let secret = secret.map_err(|error| ProviderError::Settings(format!("client_secret_file: {error}")))?;
        Ok(Provider { config, client, secret, clock, description: Document::default(), keys: Document::default() })
    }

    /// What [`Person::client`] must be.
    pub(crate) fn client_name(&self) -> String {
        format!("{} {}", self.config.issuer, self.config.client_id)
    }

    /// The provider's login page. State, nonce and verifier derive from `login`, so nothing is stored here.
    pub(crate) async fn login_url(&self, login: &BrowserKey, prompt: Option<&str>) -> Result<String, ProviderError> {
        let description = self.description().await?;
        let url = endpoint(&description, "authorization_endpoint")?;
        let challenge = URL_SAFE_NO_PAD.encode(digest(&SHA256, login.derive_text("verifier").as_bytes()));
        let mut parameters = self.config.request_parameters.clone();
        if let Some(prompt) = prompt {
            let configured = parameters.entry("prompt".to_owned()).or_default();
            *configured = format!("{prompt} {configured}").trim_end().to_owned();
        }
        let own_parameters = [
            ("response_type", "code".to_owned()),
            ("client_id", self.config.client_id.clone()),
            ("redirect_uri", self.config.redirect_uri()),
            ("scope", self.config.request_scopes.join(" ")),
            ("state", login.derive_text("state")),
            ("nonce", login.derive_text("nonce")),
            ("code_challenge", challenge),
            ("code_challenge_method", "S256".to_owned()),
        ];
        parameters.extend(own_parameters.map(|(name, value)| (name.to_owned(), value)));
        let query = form(parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())));
        Ok(format!("{url}{}{query}", if url.contains('?') { '&' } else { '?' }))
    }

    /// Exchanges the code with which a browser came back.
    pub(crate) async fn redeem(&self, code: &str, login: &BrowserKey) -> Result<Person, ProviderError> {
        let redirect_uri = self.config.redirect_uri();
        let verifier = login.derive_text("verifier");
        let grant = vec![
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", redirect_uri.as_str()),
            ("code_verifier", verifier.as_str()),
        ];
        let tokens = self.grant(grant).await?;
        let id_token = tokens["id_token"].as_str().ok_or_else(|| unusable("it has no ID token"))?;
        let claims = self.verify(id_token, Some(&login.derive_text("nonce"))).await?;
        let identity = self.identify(Some(claims), tokens["access_token"].as_str()).await?;
        let renewal = match kept_token(&tokens, "refresh_token")? {
            Some(token) => Renewal::Refresh(token),
            None => Renewal::Access(kept_token(&tokens, "access_token")?.ok_or_else(|| unusable("it has no token"))?),
        };
        Ok(Person { client: self.client_name(), identity, confirmed: self.clock.now(), renewal })
    }

    /// Asks about a person again. Their refresh token may be replaced even if this fails, and the old one is then spent.
    pub(crate) async fn confirm(&self, person: &mut Person) -> Result<(), ProviderError> {
        let identity = match person.renewal.clone() {
            Renewal::Access(token) => self.identify(None, Some(token.expose())).await?,
            Renewal::Refresh(token) => {
                let grant = vec![("grant_type", "refresh_token"), ("refresh_token", token.expose().as_str())];
                let tokens = self.grant(grant).await?;
                person.renewal = Renewal::Refresh(kept_token(&tokens, "refresh_token")?.unwrap_or(token));
                let claims = match tokens["id_token"].as_str() {
                    Some(id_token) => Some(self.verify(id_token, None).await?),
                    None => None,
                };
                self.identify(claims, tokens["access_token"].as_str()).await?
            }
        };
        if identity.subject != person.identity.subject {
            return Err(ProviderError::Refused("it identifies a different user".to_owned()));
        }
        person.identity = identity;
        person.confirmed = self.clock.now();
        Ok(())
    }

    /// Reads the identity from an ID token's claims, and asks userinfo for what they lack.
    async fn identify(&self, claims: Option<Value>, access_token: Option<&str>) -> Result<Identity, ProviderError> {
        let uses_groups = self.config.roles.iter().any(|role| !role.groups.is_empty());
        let uses_emails = self.config.roles.iter().any(|role| !role.emails.is_empty());
        let is_complete = claims.as_ref().is_some_and(|claims| {
            let has = |name: &str| !claim_at(claims, name).is_null();
            has("email") && (has("email_verified") || !uses_emails) && (has(&self.config.groups_claim) || !uses_groups)
        });
        let mut sources = Vec::from_iter(claims);
        let description = self.description().await?;
        if let Some(token) = access_token
            && !is_complete
            && !description["userinfo_endpoint"].is_null()
        {
            let request = Request::get(endpoint(&description, "userinfo_endpoint")?);
            let (status, info) =
                self.send(request.header(AUTHORIZATION, format!("Bearer {token}")), String::new()).await?;
            if matches!(status, StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN) {
                return Err(ProviderError::Refused(format!("userinfo returned {status}")));
            }
            let info = successful("userinfo", status, info)?;
            if sources.iter().any(|claims| claims["sub"] != info["sub"]) {
                return Err(unusable("userinfo and the ID token identify different users"));
            }
            sources.push(info);
        }
        resolve_identity(&sources, &self.config).ok_or_else(|| ProviderError::Refused("it has no subject".to_owned()))
    }

    async fn verify(&self, token: &str, nonce: Option<&str>) -> Result<Value, ProviderError> {
        let description = self.description().await?;
        let url = endpoint(&description, "jwks_uri")?;
        let issuer = &self.config.issuer;
        let client_id = &self.config.client_id;
        let expected = ExpectedClaims { issuer, client_id, nonce, now: self.clock.now() };
        let keys = self.keys.get(None, self.fetch(url)).await?;
        let verified = match id_token::verify(token, &keys, expected) {
            Err(IdTokenError::Signature) => {
                let new_keys = self.keys.get(Some(&keys), self.fetch(url)).await?;
                id_token::verify(token, &new_keys, expected)
            }
            other => other,
        };
        verified.map_err(ProviderError::IdToken)
    }

    /// Calls the token endpoint as our client.
    async fn grant<'a>(&'a self, mut fields: Vec<(&'a str, &'a str)>) -> Result<Value, ProviderError> {
        const METHODS: &str = "token_endpoint_auth_methods_supported";
        let description = self.description().await?;
        let mut request = Request::post(endpoint(&description, "token_endpoint")?)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let client_id = self.config.client_id.as_str();
        let wants_post =
            lists(&description, METHODS, "client_secret_post") && !lists(&description, METHODS, "client_secret_basic");
        match self.secret.as_ref().map(|secret| secret.expose().as_str()) {
            None => fields.push(("client_id", client_id)),
            Some(secret) if wants_post => fields.extend([("client_id", client_id), ("client_secret", secret)]),
            Some(secret) => {
                let pair = format!("{}:{}", encoded(client_id), encoded(secret));
                request = request.header(AUTHORIZATION, format!("Basic {}", STANDARD.encode(pair)));
            }
        }
        let (status, mut response) = self.send(request, form(fields.iter().copied())).await?;
        let secrets = fields.iter().filter(|(name, _)| SECRET_FIELDS.contains(name)).map(|(_, value)| *value);
        hide(&mut response, secrets.chain(self.secret.as_ref().map(|secret| secret.expose().as_str())));
        if is_about_the_person(status, &response) {
            return Err(ProviderError::Refused(oauth_error(&response)));
        }
        successful("the token endpoint", status, response)
    }

    async fn description(&self) -> Result<Arc<Value>, ProviderError> {
        let issuer = &self.config.issuer;
        let fetch = async {
            let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
            let description = self.fetch(&url).await?;
            if description["issuer"] != issuer.as_str() {
                let written = shortened(description["issuer"].as_str().unwrap_or_default());
                return Err(unusable(format!(
                    "it reports the issuer {written:?}, but the configured issuer is {issuer:?}"
                )));
            }
            Ok(description)
        };
        self.description.get(None, fetch).await
    }

    async fn fetch(&self, url: &str) -> Result<Value, ProviderError> {
        let (status, response) = self.send(Request::get(url), String::new()).await?;
        successful(url, status, response)
    }

    /// Returns the status, and the body as JSON; null if it is something else.
    async fn send(&self, request: request::Builder, body: String) -> Result<(StatusCode, Value), ProviderError> {
        let request = request.header(ACCEPT, "application/json").header(USER_AGENT, "outrigger");
        let request = request.body(Full::new(Bytes::from(body))).map_err(|error| unusable(error.to_string()))?;
        let exchange = async {
            let response = self.client.request(request).await.map_err(|error| error_chain(&error))?;
            let (head, body) = response.into_parts();
            let body = Limited::new(body, usize::try_from(RESPONSE_BYTES_MAX).unwrap_or(usize::MAX));
            let bytes = body.collect().await.map_err(|error| error.to_string())?.to_bytes();
            Ok((head.status, serde_json::from_slice(&bytes).unwrap_or_default()))
        };
        tokio::time::timeout(PROVIDER_DEADLINE, exchange)
            .await
            .unwrap_or_else(|_| Err(format!("no response within {} s", PROVIDER_DEADLINE.as_secs())))
            .map_err(ProviderError::Unreachable)
    }
}

/// A cached document of the provider. One caller fetches it while the others wait.
#[derive(Default)]
struct Document(Mutex<Option<FetchedDocument>>);

struct FetchedDocument {
    /// The last good copy, or the error if there has never been one.
    result: Result<Arc<Value>, ProviderError>,
    at: Instant,
}

impl Document {
    /// Fetches anew if the copy is old, or is the one that the caller found `outdated`.
    async fn get(
        &self,
        outdated: Option<&Arc<Value>>,
        fetch: impl Future<Output = Result<Value, ProviderError>>,
    ) -> Result<Arc<Value>, ProviderError> {
        let mut last = self.0.lock().await;
        if let Some(FetchedDocument { result, at }) = &*last {
            let is_good = result.as_ref().is_ok_and(|copy| !outdated.is_some_and(|old| Arc::ptr_eq(old, copy)));
            if at.elapsed() < if is_good { DOCUMENT_AGE_MAX } else { FETCH_INTERVAL_MIN } {
                return result.clone();
            }
        }
        let fetched = fetch.await.map(Arc::new);
        let result = fetched.or_else(|error| last.take().and_then(|last| last.result.ok()).ok_or(error));
        *last = Some(FetchedDocument { result: result.clone(), at: Instant::now() });
        result
    }
}

fn endpoint<'a>(description: &'a Value, name: &str) -> Result<&'a str, ProviderError> {
    let url = description[name].as_str().filter(|url| is_protected(url));
    url.ok_or_else(|| unusable(format!("its discovery document has no https:// URL for {name}")))
}

fn lists(description: &Value, list: &str, wanted: &str) -> bool {
    description[list].as_array().is_some_and(|values| values.iter().any(|value| value == wanted))
}

fn successful(what: &str, status: StatusCode, response: Value) -> Result<Value, ProviderError> {
    if status.is_success() {
        return if response.is_object() { Ok(response) } else { Err(unusable(format!("{what} did not return JSON"))) };
    }
    let message = format!("{what} returned {status} {}", oauth_error(&response)).trim_end().to_owned();
    Err(if status.is_server_error() { ProviderError::Unreachable(message) } else { ProviderError::Unusable(message) })
}

/// Tells whether the token endpoint refuses this person. Errors about our client or the provider's load must not sign
/// everyone out.
fn is_about_the_person(status: StatusCode, response: &Value) -> bool {
    // RFC 6749 prescribes the first. Dex uses the second for a revoked refresh token. Policies cause the others.
    const ERRORS: [&str; 6] = [
        "invalid_grant",
        "invalid_request",
        "access_denied",
        "interaction_required",
        "login_required",
        "consent_required",
    ];
    let is_refusal = matches!(status, StatusCode::BAD_REQUEST | StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN);
    is_refusal && ERRORS.iter().any(|error| response["error"] == *error)
}

/// Removes secrets from the description of an error. Some providers quote the token that they refuse.
fn hide<'a>(response: &mut Value, secrets: impl Iterator<Item = &'a str>) {
    let Some(Value::String(description)) = response.get_mut("error_description") else { return };
    for secret in secrets.filter(|secret| !secret.is_empty()) {
        *description = description.replace(secret, "*");
    }
}

/// The error of RFC 6749 in a response, in the provider's words.
pub(crate) fn oauth_error(response: &Value) -> String {
    let words: Vec<&str> = ["error", "error_description"].iter().filter_map(|key| response[key].as_str()).collect();
    shortened(&words.join(": "))
}

fn shortened(text: &str) -> String {
    text.chars().filter(|sign| !sign.is_control()).take(200).collect()
}

fn kept_token(tokens: &Value, name: &str) -> Result<Option<Secret<String>>, ProviderError> {
    match tokens[name].as_str().filter(|token| !token.is_empty()) {
        Some(token) if token.len() > PROVIDER_TOKEN_BYTES_MAX => {
            Err(unusable(format!("its {name} is longer than {PROVIDER_TOKEN_BYTES_MAX} bytes")))
        }
        token => Ok(token.map(|token| Secret::new(token.to_owned()))),
    }
}

fn unusable(why: impl Into<String>) -> ProviderError {
    ProviderError::Unusable(why.into())
}

fn encoded(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

fn form<'a>(fields: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    fields.map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect::<Vec<_>>().join("&")
}

#[cfg(test)]
mod tests;
