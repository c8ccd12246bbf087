//! Why an HTTP request is refused, and the one table that maps errors to statuses.

use crate::backend::CallError;
use crate::limits::ERROR_MESSAGE_BYTES_MAX;
use axum::response::{IntoResponse, Response};
use basics::ErrorClass;
use http::StatusCode;
use std::fmt::{self, Write};
use wording::Wording;

/// Why an HTTP request is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum ApiError {
    /// The request is malformed. Built by [`ApiError::invalid`].
    #[error("{0}")]
    Invalid(String),
    /// The engine or the backend replied with this Redis error.
    #[error("{0}")]
    Refused(String),
    #[error("{}", wording::bridge::key_not_found())]
    NotFound,
    #[error(
        "no such path on the cache-proxy; see /v1/openapi.json for its API. Log search is served by the \
         collector, on port 7070 by default (collector.http.listen)"
    )]
    NoRoute,
    #[error("the value has changed; read it again, and retry with its ETag")]
    Changed,
    #[error("this lease has ended: it expired, or the value was set or deleted in the meantime")]
    NoLease,
    #[error("the body exceeds the limit of 16 MiB; use the Redis protocol for larger values")]
    TooLarge,
    #[error("the values of this batch exceed the limit of 16 MiB; request fewer keys at a time")]
    LongBatch,
    #[error("the cache or the process is out of memory; try again later")]
    NoMemory,
    #[error("{0}")]
    Backend(Wording),
    /// The rules of the caller's service forbid the request.
    #[error("{0}")]
    NotAllowed(Wording),
    /// The caller is over a rate limit.
    #[error("{0}")]
    TooOften(String),
    #[error("the change could not be made durable, and may be in memory; see the server log for details")]
    NotDurable,
    #[error("method not allowed for this path; see /v1/openapi.json")]
    Method,
    #[error("internal error; see the server log for details")]
    Internal,
}

impl ApiError {
    /// Reports a malformed request. The message is cut short, because it may quote megabytes of that request.
    pub(super) fn invalid(message: impl fmt::Display) -> ApiError {
        let mut text = BoundedText(String::new());
        if write!(text, "{message}").is_err() {
            text.0.push('…');
        }
        ApiError::Invalid(text.0)
    }

    /// Translates a Redis error reply.
    pub(super) fn from_reply(text: String) -> ApiError {
        match text.split(' ').next() {
            Some("OOM") => ApiError::NoMemory,
            Some("MISCONF") => ApiError::NotDurable,
            _ => ApiError::Refused(text),
        }
    }

    fn class(&self) -> ErrorClass {
        match self {
            ApiError::NotFound | ApiError::NoRoute => ErrorClass::NotFound,
            ApiError::TooLarge | ApiError::LongBatch => ErrorClass::TooLarge,
            ApiError::NoMemory => ErrorClass::Overloaded,
            ApiError::NotDurable | ApiError::Backend(_) => ErrorClass::Unavailable,
            ApiError::NotAllowed(_) => ErrorClass::Forbidden,
            ApiError::TooOften(_) => ErrorClass::Quota,
            ApiError::Internal => ErrorClass::Internal,
            ApiError::Invalid(_) | ApiError::Refused(_) | ApiError::Changed | ApiError::NoLease | ApiError::Method => {
                ErrorClass::Invalid
            }
        }
    }

    /// Returns the status and the name of the error.
    pub(super) fn status(&self) -> (StatusCode, &'static str) {
        match self {
            ApiError::Invalid(_) => (StatusCode::BAD_REQUEST, "invalid"),
            ApiError::Refused(_) => (StatusCode::CONFLICT, "refused"),
            ApiError::NotFound | ApiError::NoRoute => (StatusCode::NOT_FOUND, "not_found"),
            ApiError::Changed => (StatusCode::PRECONDITION_FAILED, "changed"),
            ApiError::NoLease => (StatusCode::CONFLICT, "no_lease"),
            ApiError::TooLarge | ApiError::LongBatch => (StatusCode::PAYLOAD_TOO_LARGE, "too_large"),
            ApiError::NoMemory => (StatusCode::SERVICE_UNAVAILABLE, "no_memory"),
            ApiError::NotDurable => (StatusCode::SERVICE_UNAVAILABLE, "not_durable"),
            ApiError::Backend(_) => (StatusCode::SERVICE_UNAVAILABLE, "backend"),
            ApiError::NotAllowed(_) => (StatusCode::FORBIDDEN, "not_allowed"),
            ApiError::TooOften(_) => (StatusCode::TOO_MANY_REQUESTS, "too_often"),
            ApiError::Method => (StatusCode::METHOD_NOT_ALLOWED, "method"),
            ApiError::Internal => (StatusCode::INTERNAL_SERVER_ERROR, "internal"),
        }
    }
}

impl From<CallError> for ApiError {
    fn from(error: CallError) -> ApiError {
        match error {
            CallError::Refused(text) => ApiError::from_reply(text),
            CallError::NoMemory => ApiError::NoMemory,
            CallError::Unavailable(text) => ApiError::Backend(text),
        }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let (status, code) = self.status();
        let message = match &self {
            ApiError::Backend(message) | ApiError::NotAllowed(message) => message.clone(),
            ApiError::NotFound => wording::bridge::key_not_found(),
            other => other.to_string().into(),
        };
        (status, service::ApiError::new(self.class(), message).with_code(code)).into_response()
    }
}

/// Fails once more than [`ERROR_MESSAGE_BYTES_MAX`] were written, and keeps the beginning.
struct BoundedText(String);

impl Write for BoundedText {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let fits = text.floor_char_boundary(ERROR_MESSAGE_BYTES_MAX - self.0.len());
        self.0.push_str(&text[..fits]);
        if fits == text.len() { Ok(()) } else { Err(fmt::Error) }
    }
}
