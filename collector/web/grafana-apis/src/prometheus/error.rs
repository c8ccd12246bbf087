//! Errors in Prometheus' envelope: `{"status":"error","errorType":"bad_data","error":"…"}`.

use api_core::json::value_text;
use api_core::response::{BufferedResponse, JSON};
use axum::Json;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use basics::ErrorClass;
use promql::PromqlError;
use schemars::JsonSchema;
use serde::Serialize;
use service::ApiError;
use service::api_error::shortened;

/// Why a request failed, with an error type that Prometheus clients know.
#[derive(Debug)]
pub struct PrometheusError {
    status: StatusCode,
    kind: &'static str,
    message: String,
}

/// An error in Prometheus' format.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "PrometheusError")]
pub(super) struct PrometheusErrorBody {
    error: String,
    error_type: &'static str,
    /// Always `error`.
    status: &'static str,
}

impl PrometheusError {
    /// Something is wrong with a parameter.
    pub(crate) fn parameter(name: &str, message: impl std::fmt::Display) -> PrometheusError {
        PrometheusError::new(ErrorClass::Invalid, format!("invalid parameter \"{name}\": {message}"))
    }

    pub(crate) fn new(class: ErrorClass, message: String) -> PrometheusError {
        let (status, kind) = match class {
            ErrorClass::Invalid | ErrorClass::TooLarge => (StatusCode::BAD_REQUEST, "bad_data"),
            ErrorClass::Forbidden => (StatusCode::FORBIDDEN, "forbidden"),
            ErrorClass::NotFound => (StatusCode::NOT_FOUND, "not_found"),
            ErrorClass::Quota | ErrorClass::Overloaded | ErrorClass::Unavailable => {
                (StatusCode::SERVICE_UNAVAILABLE, UNAVAILABLE)
            }
            ErrorClass::Corrupt | ErrorClass::Internal => (StatusCode::INTERNAL_SERVER_ERROR, "internal"),
        };
        PrometheusError { status, kind, message }
    }

    /// Adds the name of the parameter that contains the error.
    pub(crate) fn in_parameter(self, name: &str) -> PrometheusError {
        PrometheusError { message: format!("invalid parameter \"{name}\": {}", self.message), ..self }
    }

    pub(crate) fn wrong_method() -> PrometheusError {
        let message = "method not allowed for this path; use GET, or POST with a form".to_owned();
        PrometheusError { status: StatusCode::METHOD_NOT_ALLOWED, kind: "bad_data", message }
    }
}

impl PrometheusError {
    /// Converts it to a response that several callers can share. A retryable error stays an error, with its hint.
    pub(crate) fn finish(self) -> Result<BufferedResponse, ApiError> {
        if self.kind == UNAVAILABLE {
            return Err(ApiError::new(ErrorClass::Overloaded, self.message));
        }
        let text = value_text(&self.shown());
        Ok(BufferedResponse { status: self.status, content_type: JSON, chunks: vec![text.into()] })
    }

    fn shown(&self) -> PrometheusErrorBody {
        PrometheusErrorBody { error: shortened(&self.message), error_type: self.kind, status: "error" }
    }
}

const UNAVAILABLE: &str = "unavailable";

impl From<ApiError> for PrometheusError {
    fn from(error: ApiError) -> PrometheusError {
        let (class, message) = error.into_parts();
        PrometheusError::new(class, message)
    }
}

/// For the routes of Outrigger's own API that share code with this one.
impl From<PrometheusError> for ApiError {
    fn from(error: PrometheusError) -> ApiError {
        let class = match error.status {
            StatusCode::SERVICE_UNAVAILABLE => ErrorClass::Overloaded,
            StatusCode::NOT_FOUND => ErrorClass::NotFound,
            status if status.is_client_error() => ErrorClass::Invalid,
            _ => ErrorClass::Internal,
        };
        ApiError::new(class, error.message)
    }
}

impl From<PromqlError> for PrometheusError {
    fn from(error: PromqlError) -> PrometheusError {
        let message = error.to_string();
        match error {
            PromqlError::Text { .. } => PrometheusError::new(ErrorClass::Invalid, message),
            PromqlError::Evaluation(_) => {
                PrometheusError { status: StatusCode::UNPROCESSABLE_ENTITY, kind: "execution", message }
            }
            PromqlError::Stopped(_) => {
                PrometheusError { status: StatusCode::SERVICE_UNAVAILABLE, kind: "timeout", message }
            }
            PromqlError::Damaged(_) => PrometheusError::new(ErrorClass::Corrupt, message),
        }
    }
}

impl From<model::SeriesError> for PrometheusError {
    fn from(error: model::SeriesError) -> PrometheusError {
        PromqlError::from(error).into()
    }
}

impl IntoResponse for PrometheusError {
    fn into_response(self) -> Response {
        let mut response = (self.status, Json(self.shown())).into_response();
        if self.kind == UNAVAILABLE {
            response.headers_mut().insert(header::RETRY_AFTER, HeaderValue::from_static("1"));
        }
        response
    }
}
