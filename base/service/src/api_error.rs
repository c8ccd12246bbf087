//! The error response of all our HTTP APIs: `{"error": {"class": …, "code": …, "message": …}}`.
//!
//! APIs that follow another project's protocol, such as Prometheus' or OTLP, keep that protocol's errors.
//!
//! Start at [`ApiError::new`].

use crate::limits::MESSAGE_BYTES_MAX;
use axum::Json;
use axum::response::{IntoResponse, Response};
use basics::{ClientError, ErrorClass};
use http::{HeaderValue, StatusCode, header};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::ops::Range;
use wording::Wording;

/// A failed request. Its response has an [`ErrorBody`], the usual status of its class, and `Retry-After` if a retry may help.
#[derive(Debug, Clone)]
pub struct ApiError {
    class: ErrorClass,
    details: Box<ErrorDetails>,
}

/// The body of every response with a status of 400 or above.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Error")]
pub struct ErrorBody {
    /// What went wrong.
    pub error: ErrorDetails,
}

/// Describes one error.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ErrorDetails {
    /// The kind of error, such as `invalid`, `not_found` or `overloaded`.
    pub class: Cow<'static, str>,
    /// A stable, machine-readable error code. Equals `class` when there is no more specific code.
    pub code: Cow<'static, str>,
    /// A human-readable description.
    pub message: String,
    /// The message in each language, if it has a translation.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wording: Option<Wording>,
    /// The invalid parameter.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub parameter: Option<Cow<'static, str>>,
    /// The invalid part of the query.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub span: Option<QuerySpan>,
    /// A suggested correction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub suggestion: Option<String>,
}

/// The position of an error in the query text, in bytes.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct QuerySpan {
    /// Inclusive.
    pub start: usize,
    /// Exclusive.
    pub end: usize,
}

impl ApiError {
    /// Creates an error whose code is the name of its class. A long message is [`shortened`].
    pub fn new(class: ErrorClass, message: impl Into<Wording>) -> ApiError {
        let name = Cow::Borrowed(class.name());
        let mut wording = message.into();
        wording.change_texts(shortened);
        let details = ErrorDetails {
            class: name.clone(),
            code: name,
            message: wording.to_string(),
            wording: wording.code().is_some().then_some(wording),
            parameter: None,
            span: None,
            suggestion: None,
        };
        ApiError { class, details: Box::new(details) }
    }

    /// Creates the error for an invalid parameter.
    pub fn parameter(parameter: &'static str, message: impl Into<Wording>) -> ApiError {
        ApiError::new(ErrorClass::Invalid, message).about(parameter)
    }

    /// Sets a code that is more specific than the class.
    #[must_use]
    pub fn with_code(mut self, code: &'static str) -> ApiError {
        self.details.code = code.into();
        self
    }

    /// Attributes the error to a parameter.
    #[must_use]
    pub fn about(mut self, parameter: &'static str) -> ApiError {
        self.details.parameter = Some(parameter.into());
        self
    }

    /// Attributes the error to a range of bytes in the parameter `q`. An overlong suggestion is left out.
    #[must_use]
    pub fn in_query(mut self, Range { start, end }: Range<usize>, suggestion: Option<String>) -> ApiError {
        self.details.span = Some(QuerySpan { start, end });
        self.details.suggestion = suggestion.filter(|text| text.len() <= MESSAGE_BYTES_MAX);
        self.about("q")
    }

    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        self.class
    }

    /// Returns the class and the message, for errors of another protocol.
    pub fn into_parts(self) -> (ErrorClass, String) {
        (self.class, self.details.message)
    }

    /// Returns the message in each language, for a response that reports the error beside its result.
    pub fn into_wording(self) -> Wording {
        let ErrorDetails { message, wording, .. } = *self.details;
        wording.unwrap_or_else(|| message.into())
    }

    /// Returns the body alone, for callers that build the response themselves.
    pub fn into_body(self) -> ErrorBody {
        ErrorBody { error: *self.details }
    }
}

impl<E: ClientError> From<E> for ApiError {
    fn from(error: E) -> ApiError {
        ApiError::new(error.class(), error.to_string())
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let class = self.class;
        let mut response = (status_for_class(class), Json(self.into_body())).into_response();
        if class.is_retryable() {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}

/// Cuts the middle out of a message that quotes a long text.
pub fn shortened(message: &str) -> String {
    if message.len() <= MESSAGE_BYTES_MAX {
        return message.to_owned();
    }
    let head = message.floor_char_boundary(MESSAGE_BYTES_MAX / 2);
    let tail = message.ceil_char_boundary(message.len() - MESSAGE_BYTES_MAX / 2);
    format!("{}…{}", &message[..head], &message[tail..])
}

fn status_for_class(class: ErrorClass) -> StatusCode {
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
