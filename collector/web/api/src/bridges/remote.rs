//! A bridge in another process, reached by HTTP at the address of the configuration.

use super::BridgeFailure;
use basics::error_chain;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderName, Request, Response};
use http_body_util::{BodyExt, Full, LengthLimitError, Limited};
use service::auth::SCOPES_HEADER;
use service::http_client::HttpClient;
use service::tls::TlsError;
use service::{Body, BoxError, Caller, ResponseBody, Scope, Secret, ShownCredential};
use std::path::PathBuf;
use std::time::Duration;

/// Longest wait for a connection.
const CONNECT_DEADLINE: Duration = Duration::from_secs(3);
/// Longest body of a request: ten thousand sequences of dead letters.
const REQUEST_BYTES_MAX: usize = 256 * 1024;
/// The tenant that the caller was authorized for here. A bridge without credentials admits every local client as the tenant `default`, and
/// would otherwise show that tenant's data to callers of all other tenants.
const TENANT: HeaderName = HeaderName::from_static("x-scope-orgid");

/// A bridge in another process.
pub struct RemoteBridge {
    /// Without authorities to trust there is none; requests then fail with the reason.
    client: Result<HttpClient, TlsError>,
    /// Without a slash at its end.
    url: String,
    /// The collector's own token, for callers who have none.
    token: Option<Secret<String>>,
}

impl RemoteBridge {
    /// The bridge at a URL. `ca_file` names the authorities to trust instead of those of the system.
    pub fn new(url: &str, ca_file: Option<PathBuf>, token: Option<Secret<String>>) -> RemoteBridge {
        RemoteBridge {
            client: HttpClient::for_url(url, ca_file, CONNECT_DEADLINE),
            url: url.trim_end_matches('/').to_owned(),
            token,
        }
    }

    /// Asks for a path of the bridge, with the method, the body and the credential of a request.
    pub(super) async fn request(
        &self,
        target: &str,
        request: Request<Body>,
    ) -> Result<Response<ResponseBody>, BridgeFailure> {
        let (parts, body) = request.into_parts();
        let body = Limited::new(body, REQUEST_BYTES_MAX).collect().await;
        let body = body.map_err(|error| {
            if error.is::<LengthLimitError>() { BridgeFailure::TooLarge } else { BridgeFailure::Unclear }
        })?;
        let mut builder = Request::builder().method(parts.method).uri(format!("{}{target}", self.url));
        let caller = parts.extensions.get::<Caller>().ok_or(BridgeFailure::Unclear)?;
        let scopes: Vec<&str> = caller.scopes.iter().map(Scope::name).collect();
        builder = builder.header(TENANT, caller.tenant.as_str()).header(SCOPES_HEADER, scopes.join(","));
        if let Some(kind) = parts.headers.get(CONTENT_TYPE) {
            builder = builder.header(CONTENT_TYPE, kind);
        }
        // The client follows no redirects, so it is shown to this bridge alone.
        if let Some(credential) = parts.extensions.get::<ShownCredential>() {
            builder = builder.header(AUTHORIZATION, credential.expose());
        } else if let Some(token) = &self.token {
            builder = builder.header(AUTHORIZATION, format!("Bearer {}", token.expose()));
        }
        let outgoing = builder.body(Full::new(body.to_bytes())).map_err(|_| BridgeFailure::Unclear)?;
        let client = self.client.as_ref().map_err(|error| BridgeFailure::Unreachable(error_chain(error)))?;
        let response =
            client.request(outgoing).await.map_err(|error| BridgeFailure::Unreachable(error_chain(&error)))?;
        Ok(response.map(|body| body.map_err(BoxError::from).boxed_unsync()))
    }
}
