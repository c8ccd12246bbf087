//! A running service as a command reaches it: its URL, the credential, and the advice for each way that a request can fail.
//!
//! Every command that is a client goes through here, so all of them check URLs and tokens alike. A request goes only to the URL
//! that the user gave: no redirect is followed, and no address is taken from a response.
//!
//! Start at [`Endpoint::send`].

mod tls_advice;

use super::connection::Connection;
use crate::failure::Failure;
use bytes::Bytes;
use http::{HeaderValue, Request, Response, StatusCode, Uri, header};
use http_body_util::{BodyExt, Full, Limited};
use serde::Deserialize;
use serde_json::Value;
use service::api_error::ErrorBody;
use service::escape::escaped;
use service::http_client::{HttpClient, HttpClientError, Incoming};
use service::secret::{is_host_and_port, shown, shown_file};
use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Longer than a query or a pull may take at the server, so that the server's own response arrives first.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// What differs between the services, for messages and limits.
#[derive(Debug)]
pub(crate) struct ServiceKind {
    /// Its name in a sentence.
    pub(crate) name: &'static str,
    /// The option that gives its URL.
    pub(crate) url_option: &'static str,
    pub(crate) url_examples: &'static str,
    /// The scopes that a token for it needs.
    pub(crate) scopes: &'static str,
    /// The largest response that is read whole.
    pub(crate) response_bytes_max: usize,
}

/// A connection to one service.
pub(crate) struct Endpoint {
    kind: &'static ServiceKind,
    client: HttpClient,
    /// Without a slash at its end.
    url: String,
    host: String,
    token: Option<Token>,
    tenant: Option<HeaderValue>,
    /// Percent-encoded.
    environment: Option<String>,
}

struct Token {
    text: String,
    /// The file that it was read from.
    file: PathBuf,
}

impl Endpoint {
    pub(crate) fn new(kind: &'static ServiceKind, connection: &Connection) -> Result<Endpoint, Failure> {
        let url = connection.whole_url();
        let parsed: Uri = url.parse().map_err(|_| invalid_url(kind, connection))?;
        let host = parsed.authority().ok_or_else(|| invalid_url(kind, connection))?.to_string();
        // Credentials in the URL would never be sent, but would appear in messages.
        if !is_host_and_port(&host) || url.contains(['?', '#']) {
            let message =
                "the URL must not contain a user name or password, or a query; pass a token with --token-file";
            return Err(Failure::usage(message.to_owned()));
        }
        let tls = match parsed.scheme_str() {
            Some("https") => Some(connection.tls()?),
            Some("http") => connection.refuse_tls_options().map(|()| None)?,
            Some(_) | None => return Err(invalid_url(kind, connection)),
        };
        let token = connection.token_file.as_deref().map(|file| read_token(file, kind)).transpose()?;
        let tenant = connection.tenant.as_deref().map(HeaderValue::from_str).transpose();
        let tenant = tenant.map_err(|_| {
            Failure::usage("a tenant name must be 1 to 64 characters from a-z, 0-9, _ and -".to_owned())
        })?;
        let environment = connection.environment.as_deref().map(super::api::encoded);
        Ok(Endpoint { kind, client: HttpClient::new(tls, CONNECT_TIMEOUT), url, host, token, tenant, environment })
    }

    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// Host and port, for messages.
    pub(crate) fn host(&self) -> &str {
        &self.host
    }

    /// Starts a request for a path, with the token, the tenant and the environment.
    pub(crate) fn request(&self, method: &str, path: &str) -> http::request::Builder {
        let mut request = Request::builder().method(method).uri(format!("{}{path}", self.url));
        if let Some(token) = &self.token {
            request = request.header(header::AUTHORIZATION, format!("Bearer {}", token.text));
        }
        if let Some(environment) = &self.environment {
            request = request.header(api_types::environments::ENVIRONMENT_HEADER, environment);
        }
        match &self.tenant {
            Some(tenant) => request.header("x-scope-orgid", tenant),
            None => request,
        }
    }

    /// Posts JSON, and returns when the head of the response has arrived.
    pub(crate) async fn post(&self, path: &str, json: impl Into<Bytes>) -> Result<Response<Incoming>, Failure> {
        self.send(self.request("POST", path).header(header::CONTENT_TYPE, "application/json"), json.into()).await
    }

    /// Sends a request, and returns when the head of the response has arrived.
    pub(crate) async fn send(
        &self,
        request: http::request::Builder,
        body: Bytes,
    ) -> Result<Response<Incoming>, Failure> {
        let request = request.body(Full::new(body));
        let request = request.map_err(|error| Failure::usage(format!("cannot build the request: {error}")))?;
        let response = tokio::time::timeout(RESPONSE_TIMEOUT, self.client.request(request)).await;
        let response = response.map_err(|_| self.late())?.map_err(|error| self.unreachable(&error))?;
        match response.headers().get(header::LOCATION) {
            Some(location) if response.status().is_redirection() => Err(self.redirected(location)),
            Some(_) | None => Ok(response),
        }
    }

    /// Reads a response whole. An empty body is `null`.
    pub(crate) async fn json(&self, response: Response<Incoming>) -> Result<Value, Failure> {
        let status = response.status();
        match self.bytes(response).await? {
            body if body.is_empty() => Ok(Value::Null),
            body => serde_json::from_slice(&body).map_err(|_| self.not_json(status)),
        }
    }

    /// Reads a response whole.
    pub(crate) async fn bytes(&self, response: Response<Incoming>) -> Result<Bytes, Failure> {
        let body = Limited::new(response.into_body(), self.kind.response_bytes_max).collect();
        let body = tokio::time::timeout(RESPONSE_TIMEOUT, body).await.map_err(|_| self.late())?;
        body.map(http_body_util::Collected::to_bytes)
            .map_err(|error| Failure::unavailable(format!("the response from {} was interrupted: {error}", self.host)))
    }

    /// Returns a successful response, and turns any other into its [`Endpoint::refusal`].
    pub(crate) async fn accepted(&self, response: Response<Incoming>) -> Result<Response<Incoming>, Failure> {
        let status = response.status();
        if status.is_success() { Ok(response) } else { Err(self.refusal(status, &self.json(response).await?, "")) }
    }

    pub(crate) fn not_json(&self, status: StatusCode) -> Failure {
        let host = &self.host;
        let name = self.kind.name;
        Failure::unavailable(format!("{host} returned {status} with a body that is not JSON; is it a {name}?"))
    }

    /// Turns a refusal into a message for the user. `more` is appended to the reason that the service gave.
    pub(crate) fn refusal(&self, status: StatusCode, response: &Value, more: &str) -> Failure {
        let host = &self.host;
        let ServiceKind { name, scopes, .. } = self.kind;
        // The services, OTLP and the Prometheus API put the reason in different places.
        let reason = [&response["error"]["message"], &response["message"], &response["error"]]
            .into_iter()
            .find_map(Value::as_str);
        let reason = reason.map_or_else(
            || format!("no reason given; is this the port of a {name}?"),
            |text| escaped(text).to_string(),
        );
        let text = format!("the {name} returned {}: {reason}{more}", status.as_u16());
        let how_to_get_one = format!("create a token with `outrigger token new NAME --scope {scopes}`");
        match (status, &self.token) {
            (StatusCode::UNAUTHORIZED, None) => Failure::credential(format!(
                "{host} requires a token (401)\n  pass --token-file FILE, or set OUTRIGGER_TOKEN_FILE; \
                 {how_to_get_one}"
            )),
            (StatusCode::UNAUTHORIZED, Some(Token { file, .. })) => Failure::credential(format!(
                "{host} does not recognise the token in {} (401)\n  add its hash to the {name}'s security.token_file",
                file.display()
            )),
            (StatusCode::FORBIDDEN, _)
                if ErrorBody::deserialize(response).is_ok_and(|body| body.error.code == "scope") =>
            {
                Failure::credential(format!("{text}\n  {how_to_get_one}"))
            }
            (StatusCode::FORBIDDEN, _) => Failure::credential(text),
            _ if status.is_client_error() => Failure::usage(text),
            _ => Failure::unavailable(text),
        }
    }

    fn redirected(&self, location: &HeaderValue) -> Failure {
        // The query of a login page may hold a secret.
        let location = location.to_str().unwrap_or_default().split('?').next().unwrap_or_default();
        Failure::usage(format!(
            "{} redirects to {}\n  redirects are not followed; if that is the {}, pass its URL with {}",
            self.host,
            escaped(&shown(location)),
            self.kind.name,
            self.kind.url_option
        ))
    }

    fn late(&self) -> Failure {
        Failure::unavailable(format!("no response from {} within {RESPONSE_TIMEOUT:?}", self.host))
    }

    fn unreachable(&self, error: &HttpClientError) -> Failure {
        let host = &self.host;
        let ServiceKind { name, url_option, .. } = self.kind;
        // The root cause: `connection refused` says more than `connect error`.
        let cause = causes(error).last().unwrap_or(error);
        let is_not_http = causes(error).any(|cause| cause.downcast_ref().is_some_and(hyper::Error::is_parse));
        let advice = match tls_advice::for_error(error) {
            Some(advice) => advice.to_owned(),
            None if matches!(error, HttpClientError::AmbiguousPath | HttpClientError::InvalidProxy(_)) => {
                return Failure::usage(error.to_string());
            }
            None if matches!(error, HttpClientError::Proxied(..)) => {
                format!("{error}; to connect directly, add the host to NO_PROXY")
            }
            None if error.is_connect() && !is_broken_off(cause) => {
                return Failure::unavailable(format!(
                    "cannot connect to a {name} at {host}: {cause}\n  start one with `outrigger`, or set its \
                     address with {url_option}"
                ));
            }
            None if is_not_http && self.url.starts_with("http:") => {
                "if the server uses TLS, use an https:// URL".to_owned()
            }
            None => format!("try again, or choose another {name} with {url_option}"),
        };
        Failure::unavailable(format!("request to {host} failed: {cause}\n  {advice}"))
    }
}

/// Reports a malformed URL, with examples for this kind of service.
fn invalid_url(kind: &ServiceKind, connection: &Connection) -> Failure {
    Failure::usage(format!("{:?} is not a URL; examples: {}", shown(&connection.url), kind.url_examples))
}

/// An error and its sources.
fn causes<'e>(error: &'e (dyn Error + 'static)) -> impl Iterator<Item = &'e (dyn Error + 'static)> {
    std::iter::successors(Some(error), |error| (*error).source())
}

/// Whether the peer accepted the connection and then closed it.
fn is_broken_off(cause: &(dyn Error + 'static)) -> bool {
    use std::io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    let kind = cause.downcast_ref::<std::io::Error>().map(std::io::Error::kind);
    matches!(kind, Some(BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof))
}

fn read_token(path: &Path, kind: &ServiceKind) -> Result<Token, Failure> {
    let text = std::fs::read_to_string(path)
        .map_err(|error| Failure::usage(format!("cannot read the token file {}: {error}", shown_file(path))))?;
    let text = text.trim();
    // Most often it is the server's own file, which holds hashes.
    if text.is_empty() || !text.bytes().all(|byte| byte.is_ascii_graphic()) {
        return Err(Failure::usage(format!(
            "{} does not contain a token: expected a single word, as written by `outrigger token new NAME \
             --scope {} > FILE`",
            path.display(),
            kind.scopes
        )));
    }
    Ok(Token { text: text.to_owned(), file: path.to_owned() })
}
