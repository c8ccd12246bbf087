//! SQS's errors, and the one that each error of the API becomes.

use crate::api_error::ApiError;
use crate::limits::ERROR_BYTES_MAX;
use axum::response::{IntoResponse, Response};
use basics::ErrorClass;
use http::{HeaderName, StatusCode, header};
use serde_json::json;
use service::Refusal;
use service::api_error::ErrorDetails;

/// The media type of requests and responses.
pub(super) const CONTENT_TYPE: &str = "application/x-amz-json-1.0";
/// The code that the error had in SQS's earlier protocol, and whose fault it is. SDKs choose their exception by it.
const QUERY_ERROR: HeaderName = HeaderName::from_static("x-amzn-query-error");

/// The errors of SQS that can occur here.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ErrorKind {
    InvalidAction,
    UnsupportedOperation,
    MissingParameter,
    InvalidParameterValue,
    InvalidAttributeName,
    InvalidAttributeValue,
    InvalidMessageContents,
    QueueDoesNotExist,
    ReceiptHandleIsInvalid,
    MessageNotInflight,
    EmptyBatchRequest,
    TooManyEntriesInBatchRequest,
    BatchEntryIdsNotDistinct,
    InvalidBatchEntryId,
    BatchRequestTooLong,
    AccessDenied,
    OverLimit,
    RequestThrottled,
    ServiceUnavailable,
    InternalError,
}

/// A failed request, or a failed entry of a batch.
#[derive(Debug)]
pub(super) struct SqsError {
    kind: ErrorKind,
    pub(super) message: String,
}

impl SqsError {
    pub(super) fn new(kind: ErrorKind, message: impl Into<String>) -> SqsError {
        let mut message: String = message.into();
        message.truncate(message.floor_char_boundary(ERROR_BYTES_MAX));
        SqsError { kind, message }
    }

    pub(super) fn invalid(message: impl Into<String>) -> SqsError {
        SqsError::new(ErrorKind::InvalidParameterValue, message)
    }

    pub(super) fn missing(parameter: &str) -> SqsError {
        SqsError::new(ErrorKind::MissingParameter, format!("the request must have the parameter {parameter}"))
    }

    /// Translates a response of the API.
    pub(super) fn from_api(status: StatusCode, details: ErrorDetails) -> SqsError {
        let kind = match status {
            StatusCode::NOT_FOUND => ErrorKind::QueueDoesNotExist,
            StatusCode::FORBIDDEN => ErrorKind::AccessDenied,
            StatusCode::TOO_MANY_REQUESTS => ErrorKind::RequestThrottled,
            StatusCode::INSUFFICIENT_STORAGE => ErrorKind::OverLimit,
            StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT => ErrorKind::ServiceUnavailable,
            _ if status.is_server_error() => ErrorKind::InternalError,
            _ => ErrorKind::InvalidParameterValue,
        };
        SqsError::new(kind, details.message)
    }

    pub(super) fn is_missing_queue(&self) -> bool {
        self.kind == ErrorKind::QueueDoesNotExist
    }

    pub(super) fn is_fault_of_sender(&self) -> bool {
        self.status().is_client_error()
    }

    /// Its name in SQS's JSON protocol.
    pub(super) fn code(&self) -> String {
        format!("{:?}", self.kind)
    }

    /// SDKs retry a throttled request, and each status from 500.
    fn status(&self) -> StatusCode {
        let statuses = [
            (ErrorKind::AccessDenied, StatusCode::FORBIDDEN),
            (ErrorKind::OverLimit, StatusCode::FORBIDDEN),
            (ErrorKind::RequestThrottled, StatusCode::TOO_MANY_REQUESTS),
            (ErrorKind::ServiceUnavailable, StatusCode::SERVICE_UNAVAILABLE),
            (ErrorKind::InternalError, StatusCode::INTERNAL_SERVER_ERROR),
        ];
        statuses.into_iter().find(|(kind, _)| *kind == self.kind).map_or(StatusCode::BAD_REQUEST, |(_, status)| status)
    }

    fn query_code(&self) -> String {
        match self.kind {
            ErrorKind::QueueDoesNotExist => "AWS.SimpleQueueService.NonExistentQueue".to_owned(),
            ErrorKind::UnsupportedOperation
            | ErrorKind::MessageNotInflight
            | ErrorKind::EmptyBatchRequest
            | ErrorKind::TooManyEntriesInBatchRequest
            | ErrorKind::BatchEntryIdsNotDistinct
            | ErrorKind::InvalidBatchEntryId
            | ErrorKind::BatchRequestTooLong => format!("AWS.SimpleQueueService.{}", self.code()),
            ErrorKind::InvalidAction
            | ErrorKind::MissingParameter
            | ErrorKind::InvalidParameterValue
            | ErrorKind::InvalidAttributeName
            | ErrorKind::InvalidAttributeValue
            | ErrorKind::InvalidMessageContents
            | ErrorKind::ReceiptHandleIsInvalid
            | ErrorKind::AccessDenied
            | ErrorKind::OverLimit
            | ErrorKind::RequestThrottled
            | ErrorKind::ServiceUnavailable
            | ErrorKind::InternalError => self.code(),
        }
    }
}

/// Returns a parameter that must be given, and must not be empty.
pub(super) fn required(value: Option<String>, parameter: &str) -> Result<String, SqsError> {
    value.filter(|text| !text.is_empty()).ok_or_else(|| SqsError::missing(parameter))
}

/// Returns a parameter that must lie in a range.
pub(super) fn within(value: i64, range: std::ops::RangeInclusive<u64>, parameter: &str) -> Result<u64, SqsError> {
    let error =
        || SqsError::invalid(format!("{parameter} must be from {} to {}, not {value}", range.start(), range.end()));
    u64::try_from(value).ok().filter(|value| range.contains(value)).ok_or_else(error)
}

impl From<ApiError> for SqsError {
    fn from(error: ApiError) -> SqsError {
        SqsError::from_api(error.status(), error.into_reason())
    }
}

impl From<&Refusal> for SqsError {
    fn from(refusal: &Refusal) -> SqsError {
        if refusal.status() == StatusCode::UNAUTHORIZED {
            return SqsError::new(ErrorKind::AccessDenied, "a valid token is required: set AWS_SESSION_TOKEN to it");
        }
        let kind = match refusal.class() {
            ErrorClass::Forbidden | ErrorClass::NotFound => ErrorKind::AccessDenied,
            ErrorClass::Invalid | ErrorClass::TooLarge => ErrorKind::InvalidParameterValue,
            ErrorClass::Quota => ErrorKind::RequestThrottled,
            ErrorClass::Overloaded | ErrorClass::Unavailable => ErrorKind::ServiceUnavailable,
            ErrorClass::Corrupt | ErrorClass::Internal => ErrorKind::InternalError,
        };
        SqsError::new(kind, refusal.to_string())
    }
}

impl IntoResponse for SqsError {
    fn into_response(self) -> Response {
        let fault = if self.is_fault_of_sender() { "Sender" } else { "Receiver" };
        let headers =
            [(header::CONTENT_TYPE, CONTENT_TYPE.to_owned()), (QUERY_ERROR, format!("{};{fault}", self.query_code()))];
        let body = json!({ "__type": format!("com.amazonaws.sqs#{}", self.code()), "message": self.message });
        (self.status(), headers, body.to_string()).into_response()
    }
}
