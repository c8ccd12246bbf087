//! Responses that may be long: encoded off the event loop, and charged to the memory budget until they are written to the
//! socket.
//!
//! Always true: a response's memory is reserved before it is encoded, and a client that does not read holds only that
//! reservation.

use crate::api_error::ApiError;
use crate::limits::INLINE_BYTES_MAX;
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, MemoryBudget};
use bytes::Bytes;
use http::header;
use serde::Serialize;
use service::{BodyLimits, paid};
use std::io;

/// Counts the bytes written and discards them.
struct Counter(usize);

impl io::Write for Counter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0 += bytes.len();
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Runs work that takes time in proportion to `bytes`: inline if small, otherwise on a blocking thread.
pub(crate) async fn off_loop<T: Send + 'static>(
    bytes: u64,
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, ApiError> {
    if bytes <= INLINE_BYTES_MAX {
        return Ok(work());
    }
    let done = tokio::task::spawn_blocking(work).await;
    done.map_err(|_| ApiError::new(ErrorClass::Internal, "internal", "internal error"))
}

/// Responds with JSON. `bytes` estimates its size.
pub(crate) async fn json<T: Serialize + Send + 'static>(
    budget: &MemoryBudget,
    bytes: u64,
    value: T,
) -> Result<Response, ApiError> {
    // Encoded twice, first only to measure the length: escapes and base64 make any estimate too high or too low.
    let count = move || {
        let mut counter = Counter(0);
        serde_json::to_writer(&mut counter, &value).map(|()| (counter.0, value))
    };
    let (length, value) = off_loop(bytes, count).await?.map_err(unwritable)?;
    let limits = BodyLimits { budget: budget.clone(), bytes_max: length as u64 };
    let memory = limits.reserve(length as u64).await?;
    let encode = move || {
        let mut out = Vec::with_capacity(length);
        serde_json::to_writer(&mut out, &value).map(|()| out)
    };
    let out = off_loop(bytes, encode).await?.map_err(unwritable)?;
    Ok(([(header::CONTENT_TYPE, "application/json")], paid(Bytes::from(out), memory)).into_response())
}

#[expect(clippy::needless_pass_by_value, reason = "it maps an error")]
pub(crate) fn unwritable(error: serde_json::Error) -> ApiError {
    tracing::error!(error = error.to_string().as_str(), "cannot serialise a response as JSON");
    ApiError::new(ErrorClass::Internal, "internal", "internal error")
}

#[cfg(test)]
mod tests;
