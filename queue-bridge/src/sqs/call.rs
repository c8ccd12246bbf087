//! A request in SQS's protocol: reads its parameters, calls the API on behalf of its sender, and writes its response.

use super::error::{CONTENT_TYPE, ErrorKind, SqsError};
use super::misses::Misses;
use super::queue_name::ACCOUNT;
use crate::api_state::ApiState;
use crate::body::{self, WholeBody};
use crate::limits::BODY_BYTES_MAX;
use crate::responses;
use crate::routes::Api;
use axum::response::Response;
use http::request::Parts;
use http::{HeaderMap, HeaderValue, Method, Request, header};
use http_body_util::Full;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use service::api_error::ErrorBody;
use service::{Body, Caller, ConnectionInfo};

/// A request without its body.
pub(super) struct Call<'c> {
    api: &'c Api,
    parts: &'c Parts,
    pub(super) caller: &'c Caller,
}

impl<'c> Call<'c> {
    pub(super) fn new(api: &'c Api, parts: &'c Parts) -> Result<Call<'c>, SqsError> {
        let caller = parts.extensions.get::<Caller>();
        let caller = caller.ok_or_else(|| SqsError::new(ErrorKind::AccessDenied, "authentication is required"))?;
        Ok(Call { api, parts, caller })
    }

    pub(super) fn state(&self) -> &ApiState {
        &self.api.state
    }

    pub(super) fn headers(&self) -> &HeaderMap {
        &self.parts.headers
    }

    /// The look-ups that have failed, if the caller is Spring Cloud AWS.
    pub(super) fn misses_of_spring(&self) -> Option<&Misses> {
        let agent = self.parts.headers.get(header::USER_AGENT)?.to_str().ok()?;
        agent.contains("spring-cloud-aws").then_some(&self.api.misses)
    }

    /// The URL of a queue, at the address that the caller has used. An SDK may send its next request there.
    pub(super) fn queue_url(&self, name: &str) -> String {
        let host = self.parts.headers.get(header::HOST).and_then(|host| host.to_str().ok());
        let host = self.parts.uri.authority().map(|authority| authority.as_str()).or(host).unwrap_or("localhost");
        let is_behind_tls = self.parts.headers.get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
        let is_tls = self.parts.extensions.get::<ConnectionInfo>().is_some_and(|connection| connection.is_tls);
        let scheme = if is_tls || is_behind_tls { "https" } else { "http" };
        format!("{scheme}://{host}/{ACCOUNT}/{name}")
    }

    /// Reads parameters without messages. They are not charged to the tenant's share: a flooded queue must be able to drain.
    pub(super) async fn read<T: DeserializeOwned>(&self, incoming: Body) -> Result<T, SqsError> {
        let whole = body::read(axum::body::Body::new(incoming), &self.state().budget).await?;
        Ok(body::json(&whole.bytes)?)
    }

    /// Makes a request of the API, and returns the body of its response.
    pub(super) async fn api_bytes(&self, method: Method, path: &str, content: &Value) -> Result<WholeBody, SqsError> {
        let text = if content.is_null() { String::new() } else { content.to_string() };
        let mut request = Request::builder().method(method).uri(path).extension(self.caller.clone());
        if let Some(agent) = self.parts.headers.get(header::USER_AGENT) {
            request = request.header(header::USER_AGENT, agent);
        }
        let request = request.body(Body::new(Full::new(text.into()))).expect("paths consist of checked names");
        let response = self.api.respond(request).await;
        let status = response.status();
        let share = self.state().shares.for_tenant(&self.caller.tenant);
        let whole = body::read_long(response.into_body(), &share.responses, BODY_BYTES_MAX).await?;
        if status.is_success() {
            return Ok(whole);
        }
        let ErrorBody { error } = parse_response(&whole.bytes)?;
        Err(SqsError::from_api(status, error))
    }

    /// Like [`Call::api_bytes`], for a response in JSON.
    pub(super) async fn api<T: DeserializeOwned + Send + 'static>(
        &self,
        method: Method,
        path: &str,
        content: &Value,
    ) -> Result<T, SqsError> {
        let whole = self.api_bytes(method, path, content).await?;
        responses::off_loop(whole.bytes.len() as u64, move || parse_response(&whole.bytes)).await?
    }

    /// Responds with a result. `bytes` estimates its size.
    pub(super) async fn respond(
        &self,
        bytes: u64,
        result: impl Serialize + Send + 'static,
    ) -> Result<Response, SqsError> {
        let share = self.state().shares.for_tenant(&self.caller.tenant);
        Ok(as_sqs(responses::json(&share.responses, bytes, result).await?))
    }
}

/// Gives a response in JSON the media type of SQS.
pub(super) fn as_sqs(mut response: Response) -> Response {
    response.headers_mut().insert(header::CONTENT_TYPE, const { HeaderValue::from_static(CONTENT_TYPE) });
    response
}

/// Responds with a few bytes. Completed work must not be refused for lack of memory, so they are not charged.
pub(super) fn short_response(result: &Value) -> Response {
    as_sqs(Response::new(result.to_string().into()))
}

/// Parses JSON that the API has written.
pub(super) fn parse_response<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, SqsError> {
    serde_json::from_slice(bytes)
        .map_err(|error| SqsError::new(ErrorKind::InternalError, format!("cannot read the queue's response: {error}")))
}
