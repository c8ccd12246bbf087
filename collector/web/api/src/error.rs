//! Errors of the native API: their body, and the status of each class.

use crate::limits::MESSAGE_BYTES_MAX;
use axum::Json;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use basics::ErrorClass;
use executor::QueryError;
use schemars::JsonSchema;
use search_lang::SearchLangError;
use serde::Serialize;

/// The body of every answer with a status of 400 or above.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "Error")]
pub(crate) struct ApiError {
    #[serde(skip)]
    class: ErrorClass,
    error: ErrorDetails,
}

#[derive(Debug, Clone, Serialize, JsonSchema)]
struct ErrorDetails {
    /// The kind of error, such as `invalid`, `not_found` or `overloaded`.
    class: &'static str,
    message: String,
    /// The parameter that is wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    parameter: Option<&'static str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    span: Option<QuerySpan>,
    /// What may have been meant.
    #[serde(skip_serializing_if = "Option::is_none")]
    suggestion: Option<String>,
}

/// The position of a mistake in the query text, in bytes.
#[derive(Debug, Clone, Serialize, JsonSchema)]
struct QuerySpan {
    start: usize,
    end: usize,
}

impl ApiError {
    pub(crate) fn new(class: ErrorClass, message: impl Into<String>) -> ApiError {
        let body = ErrorDetails {
            class: class.name(),
            message: shortened(&message.into()),
            parameter: None,
            span: None,
            suggestion: None,
        };
        ApiError { class, error: body }
    }

    /// Who must act.
    pub(crate) fn class(&self) -> ErrorClass {
        self.class
    }

    /// Returns the class and the message, for errors in another envelope.
    pub(crate) fn into_parts(self) -> (ErrorClass, String) {
        (self.class, self.error.message)
    }

    pub(crate) fn parameter(parameter: &'static str, message: impl Into<String>) -> ApiError {
        let mut error = ApiError::new(ErrorClass::Invalid, message);
        error.error.parameter = Some(parameter);
        error
    }

    /// Attributes the error to another parameter.
    pub(crate) fn about(mut self, parameter: &'static str) -> ApiError {
        self.error.parameter = Some(parameter);
        self
    }

    /// A mistake in the query text, with its position.
    pub(crate) fn query(mistake: &SearchLangError) -> ApiError {
        let mut error = ApiError::new(mistake.class(), mistake.message.clone());
        error.error.parameter = Some("q");
        error.error.span = Some(QuerySpan { start: mistake.span.start, end: mistake.span.end });
        error.error.suggestion = mistake.suggestion.clone().filter(|text| text.len() <= MESSAGE_BYTES_MAX);
        error
    }
}

impl From<QueryError> for ApiError {
    fn from(error: QueryError) -> ApiError {
        ApiError::new(error.class(), error.to_string())
    }
}

/// Cuts the middle out of a message that quotes a long text.
pub(crate) fn shortened(message: &str) -> String {
    if message.len() <= MESSAGE_BYTES_MAX {
        return message.to_owned();
    }
    let head = message.floor_char_boundary(MESSAGE_BYTES_MAX / 2);
    let tail = message.ceil_char_boundary(message.len() - MESSAGE_BYTES_MAX / 2);
    format!("{}…{}", &message[..head], &message[tail..])
}

/// The native API's map from class to status.
fn status_of(class: ErrorClass) -> StatusCode {
    match class {
        ErrorClass::Invalid => StatusCode::BAD_REQUEST,
        ErrorClass::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        ErrorClass::Forbidden => StatusCode::FORBIDDEN,
        ErrorClass::NotFound => StatusCode::NOT_FOUND,
        ErrorClass::Quota => StatusCode::TOO_MANY_REQUESTS,
        ErrorClass::Overloaded | ErrorClass::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        ErrorClass::Corrupt | ErrorClass::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let class = self.class;
        let mut response = (status_of(class), Json(self)).into_response();
        if class.is_retryable() {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}
