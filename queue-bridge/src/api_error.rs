//! Errors of the API: their body, and the status of each reason.

use crate::limits::ERROR_BYTES_MAX;
use axum::Json;
use axum::response::{IntoResponse, Response};
use basics::ErrorClass;
use http::{HeaderValue, StatusCode, header};
use queue_backend::BackendError;
use queue_engine::QueueError;
use service::CollectError;
use service::api_error::{ErrorBody, ErrorDetails};

/// A failed request. It has the error body of all our APIs, and the queue's own statuses.
#[derive(Debug)]
pub(crate) struct ApiError {
    class: ErrorClass,
    code: &'static str,
    message: String,
}

impl ApiError {
    pub(crate) fn new(class: ErrorClass, code: &'static str, message: impl Into<String>) -> ApiError {
        let mut message: String = message.into();
        message.truncate(message.floor_char_boundary(ERROR_BYTES_MAX));
        ApiError { class, code, message }
    }

    /// The request contradicts itself or a rule.
    pub(crate) fn invalid(message: impl Into<String>) -> ApiError {
        ApiError::new(ErrorClass::Invalid, "invalid", message)
    }

    /// The reason, for people.
    pub(crate) fn message(&self) -> &str {
        &self.message
    }

    /// The status of its response.
    pub(crate) fn status(&self) -> StatusCode {
        status_for_class(self.class, self.code)
    }

    /// Converts it to an entry of a list of results.
    pub(crate) fn into_reason(self) -> ErrorDetails {
        service::ApiError::new(self.class, self.message).with_code(self.code).into_body().error
    }
}

/// The map from class and code to status. 507 tells a publisher that waiting alone does not help; 504 that the message may
/// have been stored.
fn status_for_class(class: ErrorClass, code: &str) -> StatusCode {
    match (class, code) {
        (_, "id_reused" | "has_dead_letters" | "has_grown") => StatusCode::CONFLICT,
        (_, "outcome_unknown") => StatusCode::GATEWAY_TIMEOUT,
        (_, "queue_full" | "disk_full") => StatusCode::INSUFFICIENT_STORAGE,
        (ErrorClass::Invalid, _) => StatusCode::BAD_REQUEST,
        (ErrorClass::TooLarge, _) => StatusCode::PAYLOAD_TOO_LARGE,
        (ErrorClass::Forbidden, _) => StatusCode::FORBIDDEN,
        (ErrorClass::NotFound, _) => StatusCode::NOT_FOUND,
        (ErrorClass::Quota, _) => StatusCode::TOO_MANY_REQUESTS,
        (ErrorClass::Overloaded | ErrorClass::Unavailable, _) => StatusCode::SERVICE_UNAVAILABLE,
        (ErrorClass::Corrupt | ErrorClass::Internal, _) => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

impl From<CollectError> for ApiError {
    fn from(error: CollectError) -> ApiError {
        BackendError::from(error).into()
    }
}

impl From<QueueError> for ApiError {
    fn from(error: QueueError) -> ApiError {
        BackendError::from(error).into()
    }
}

impl From<BackendError> for ApiError {
    fn from(error: BackendError) -> ApiError {
        // The maintenance thread logs a log that refuses entries, when that begins and when it ends.
        if error.is_of_disk() && !matches!(error, BackendError::Queue(QueueError::Refused(_))) {
            tracing::warn!(error = basics::error_chain(&error).as_str(), "the queue failed");
        }
        ApiError::new(error.class(), error.code(), error.public_text())
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let status = self.status();
        let is_retryable = self.class.is_retryable();
        let mut response = (status, Json(ErrorBody { error: self.into_reason() })).into_response();
        if is_retryable {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}
