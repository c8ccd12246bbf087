//! Responses that may be long: encoded off the event loop, and charged to the memory budget until they are written to the
//! socket.
//!
//! Always true: a response's memory is reserved before it is encoded, and a client that does not read holds only that
//! reservation.

use crate::api_error::ApiError;
use crate::limits::INLINE_BYTES_MAX;
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, KIB, MemoryBudget};
use bytes::Bytes;
use http::header;
use http_body_util::BodyExt;
use serde::Serialize;
use service::openapi::JSON;
use service::{BodyLimits, BoxError, ResponseBody, paid};
use std::io;

/// The body of a response.
pub(crate) trait Encode: Send + 'static {
    const CONTENT_TYPE: &str;

    /// Writes the same bytes at each call.
    fn encode(&self, out: &mut impl io::Write) -> serde_json::Result<()>;
}

struct Json<T>(T);

impl<T: Serialize + Send + 'static> Encode for Json<T> {
    const CONTENT_TYPE: &str = JSON;

    fn encode(&self, out: &mut impl io::Write) -> serde_json::Result<()> {
        serde_json::to_writer(out, &self.0)
    }
}

/// Counts the bytes written, and keeps them as long as they fit.
struct BoundedWriter {
    kept: Vec<u8>,
    capacity: usize,
    length: usize,
}

impl io::Write for BoundedWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.length += bytes.len();
        if self.length <= self.capacity {
            self.kept.extend_from_slice(bytes);
        }
        Ok(bytes.len())
    }

    #[inline]
    fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write(bytes).map(drop)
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
    encoded(budget, bytes, Json(value)).await
}

/// Responds with any body. `bytes` estimates its size.
pub(crate) async fn encoded<T: Encode>(budget: &MemoryBudget, bytes: u64, value: T) -> Result<Response, ApiError> {
    // Most responses fit an estimate. Escapes can make one six times as long; it is then measured, and encoded again.
    let estimate = bytes + bytes / 2 + KIB;
    let estimated = budget.try_reserve(0).and_then(|mut memory| memory.grow_if_free_to(estimate).then_some(memory));
    let capacity = estimated.as_ref().and_then(|_| usize::try_from(estimate).ok()).unwrap_or(0);
    let (BoundedWriter { mut kept, length, .. }, value) = off_loop(bytes, move || {
        let mut out = BoundedWriter { kept: Vec::with_capacity(capacity), capacity, length: 0 };
        value.encode(&mut out).map(|()| (out, value))
    })
    .await?
    .map_err(unwritable)?;
    if let Some(mut memory) = estimated
        && length <= capacity
    {
        kept.shrink_to_fit();
        memory.shrink_to(length as u64);
        return Ok(paid_response(T::CONTENT_TYPE, kept, memory));
    }
    drop(kept);
    let limits = BodyLimits { budget: budget.clone(), bytes_max: length as u64 };
    let memory = limits.reserve(length as u64).await?;
    let out = off_loop(bytes, move || {
        let mut out = Vec::with_capacity(length);
        value.encode(&mut out).map(|()| out)
    })
    .await?
    .map_err(unwritable)?;
    Ok(paid_response(T::CONTENT_TYPE, out, memory))
}

/// Builds a response whose body holds the reservation until it is dropped.
fn paid_response(content_type: &'static str, out: Vec<u8>, memory: basics::Reservation) -> Response {
    ([(header::CONTENT_TYPE, content_type)], paid(Bytes::from(out), memory)).into_response()
}

#[expect(clippy::needless_pass_by_value, reason = "it maps an error")]
pub(crate) fn unwritable(error: serde_json::Error) -> ApiError {
    tracing::error!(error = error.to_string().as_str(), "cannot serialise a response as JSON");
    ApiError::new(ErrorClass::Internal, "internal", "internal error")
}

/// Converts a response of axum into one of the server.
pub(crate) fn boxed(response: Response) -> Response<ResponseBody> {
    response.map(|body| body.map_err(BoxError::from).boxed_unsync())
}

#[cfg(test)]
mod tests;
