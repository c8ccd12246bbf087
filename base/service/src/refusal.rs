//! Why a request is refused before it reaches its handler.

use crate::api_error::ApiError;
use std::convert::Infallible;

use basics::ErrorClass;
use bytes::Bytes;
use http::{HeaderValue, Response, StatusCode, header};
use http_body_util::{BodyExt, Full};

use crate::response_body::ResponseBody;
use crate::scope::Scope;
use wording::Wording;

/// Why access control refuses a request.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The path is written in a way that routers and files read differently.
    #[error("invalid path: it must begin with a single / and contain no //, dot segments, or encoded / \\ . or NUL")]
    Path,
    /// The `Host` is none of ours; a web page may have rebound a name of its own to this address.
    #[error("this Host is not allowed; add it to security.allowed_hosts")]
    Host,
    /// The request was made by a page of another origin.
    #[error("cross-origin request refused; add the origin to allowed_origins")]
    Origin,
    /// The header block is too large.
    #[error("the request headers are larger than {} bytes", crate::limits::HEADER_BYTES_MAX)]
    HeaderTooLarge,
    /// A credential is needed and none was sent.
    #[error("a token is required: send `authorization: Bearer otr_...`")]
    NoCredential,
    /// The credential is not known.
    #[error("unknown token; send the whole token as `authorization: Bearer otr_...`")]
    UnknownCredential,
    /// The cookie belongs to a session that is over; the text says why.
    #[error("{0}; sign in again")]
    SessionEnded(&'static str),
    /// A session cannot be confirmed.
    #[error("{}", wording::access::provider_unavailable())]
    ProviderUnreachable,
    /// The certificate of the client is mapped to nothing.
    #[error("the client certificate is valid, but no rule maps its subject names to scopes")]
    UnmappedCertificate,
    /// The credential may not do this.
    #[error("{}", wording::access::scope_missing(.0))]
    Scope(Scope),
    /// The credential may not act for the named tenant, or it is no tenant name.
    #[error("{}", wording::access::tenant_refused())]
    Tenant,
    /// The route declares no access.
    #[error("access to this route is denied")]
    Closed,
    /// A handler panicked.
    #[error("internal error")]
    Internal,
}

impl Refusal {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            Refusal::Path | Refusal::HeaderTooLarge => ErrorClass::Invalid,
            Refusal::Host
            | Refusal::Origin
            | Refusal::NoCredential
            | Refusal::UnknownCredential
            | Refusal::SessionEnded(_)
            | Refusal::UnmappedCertificate
            | Refusal::Scope(_)
            | Refusal::Tenant
            | Refusal::Closed => ErrorClass::Forbidden,
            Refusal::ProviderUnreachable => ErrorClass::Unavailable,
            Refusal::Internal => ErrorClass::Internal,
        }
    }

    /// The message, with a translation for the refusals that a signed-in user of the web UI can meet.
    pub fn wording(&self) -> Wording {
        match self {
            Refusal::ProviderUnreachable => wording::access::provider_unavailable(),
            Refusal::Scope(scope) => wording::access::scope_missing(scope),
            Refusal::Tenant => wording::access::tenant_refused(),
            Refusal::Path
            | Refusal::Host
            | Refusal::Origin
            | Refusal::HeaderTooLarge
            | Refusal::NoCredential
            | Refusal::UnknownCredential
            | Refusal::SessionEnded(_)
            | Refusal::UnmappedCertificate
            | Refusal::Closed
            | Refusal::Internal => self.to_string().into(),
        }
    }

    /// The HTTP status: 401 when a credential would help, 403 when this one does not.
    pub fn status(&self) -> StatusCode {
        match self {
            Refusal::Path => StatusCode::BAD_REQUEST,
            Refusal::HeaderTooLarge => StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE,
            Refusal::NoCredential | Refusal::UnknownCredential | Refusal::SessionEnded(_) => StatusCode::UNAUTHORIZED,
            Refusal::ProviderUnreachable => StatusCode::SERVICE_UNAVAILABLE,
            Refusal::Host
            | Refusal::Origin
            | Refusal::UnmappedCertificate
            | Refusal::Scope(_)
            | Refusal::Tenant
            | Refusal::Closed => StatusCode::FORBIDDEN,
            Refusal::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        }
    }

    /// The reason as a metric label.
    pub fn name(&self) -> &'static str {
        match self {
            Refusal::Path => "path",
            Refusal::Host => "host",
            Refusal::Origin => "origin",
            Refusal::HeaderTooLarge => "header_too_large",
            Refusal::NoCredential => "no_credential",
            Refusal::UnknownCredential => "unknown_credential",
            Refusal::SessionEnded(_) => "session_ended",
            Refusal::ProviderUnreachable => "provider_away",
            Refusal::UnmappedCertificate => "unmapped_certificate",
            Refusal::Scope(_) => "scope",
            Refusal::Tenant => "tenant",
            Refusal::Closed => "closed",
            Refusal::Internal => "internal",
        }
    }
}

/// Responds to a refusal with our error body. Listeners with another protocol supply their own renderer.
pub fn refuse_in_json(refusal: &Refusal, _request: &http::request::Parts) -> Response<ResponseBody> {
    let error = ApiError::new(refusal.class(), refusal.wording()).with_code(refusal.name());
    let mut response = Response::new(full(serde_json::json!(error.into_body()).to_string()));
    *response.status_mut() = refusal.status();
    response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
    if refusal.status() == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    response
}

/// A response body of known bytes.
pub fn full(bytes: impl Into<Bytes>) -> ResponseBody {
    Full::new(bytes.into()).map_err(|never: Infallible| match never {}).boxed_unsync()
}
