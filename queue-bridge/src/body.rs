//! Request bodies: read whole, up to a limit, with memory reserved as they arrive.

use crate::api_error::ApiError;
use crate::limits::SETTINGS_BYTES_MAX;
use crate::responses::{off_loop, unwritable};
use axum::body::Body;
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, MemoryBudget, Reservation};
use bytes::Bytes;
use http::header;
use http_body::Body as HttpBody;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use service::{BodyLimits, CollectError, collect, paid};
use std::fmt::Display;

/// A body is in memory three times: as received, parsed and stored.
const COPIES: u64 = 3;

/// A body and its memory reservation.
pub(crate) struct WholeBody {
    pub(crate) bytes: Bytes,
    limits: BodyLimits,
    memory: Reservation,
}

impl WholeBody {
    /// Reserves more, for parsed values that need more memory than their text.
    pub(crate) fn charge(&mut self, bytes: u64) -> Result<(), ApiError> {
        let total = self.memory.bytes() + bytes;
        let limit_bytes = self.limits.budget.limit_bytes();
        if total > limit_bytes {
            let message = "this request needs more memory than a tenant's share of memory.budget; send smaller batches";
            return Err(ApiError::new(ErrorClass::TooLarge, "too_large", message));
        }
        if self.memory.try_grow_to(total) { Ok(()) } else { Err(CollectError::Memory { limit_bytes }.into()) }
    }

    /// Responds within the request's reservation: completed work must not be refused for lack of memory.
    pub(crate) async fn respond(self, value: impl Serialize + Send + 'static) -> Result<Response, ApiError> {
        let mut memory = self.memory;
        let text = off_loop(memory.bytes() / COPIES, move || serde_json::to_vec(&value)).await?.map_err(unwritable)?;
        memory.shrink_to(text.capacity() as u64);
        Ok(([(header::CONTENT_TYPE, "application/json")], paid(text.into(), memory)).into_response())
    }
}

/// Reads a short body, such as settings.
pub(crate) async fn read(body: Body, budget: &MemoryBudget) -> Result<WholeBody, ApiError> {
    read_within(body, BodyLimits { budget: budget.clone(), bytes_max: SETTINGS_BYTES_MAX }).await
}

/// Reads a body of messages or receipts, and reserves memory for its copies.
pub(crate) async fn read_long(
    body: impl HttpBody<Data = Bytes, Error: Display> + Unpin,
    budget: &MemoryBudget,
    bytes_max: u64,
) -> Result<WholeBody, ApiError> {
    let bytes_max = bytes_max.min(budget.limit_bytes() / COPIES);
    let mut whole = read_within(body, BodyLimits { budget: budget.clone(), bytes_max }).await?;
    whole.limits.grow(&mut whole.memory, whole.bytes.len() as u64 * COPIES).await?;
    Ok(whole)
}

async fn read_within(
    body: impl HttpBody<Data = Bytes, Error: Display> + Unpin,
    limits: BodyLimits,
) -> Result<WholeBody, ApiError> {
    let announced = body.size_hint().exact();
    let (bytes, memory) = collect(body, announced, &limits).await?;
    Ok(WholeBody { bytes, limits, memory })
}

/// Reads JSON; an empty body is an empty object.
pub(crate) fn json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, ApiError> {
    let bytes = if bytes.trim_ascii().is_empty() { b"{}" } else { bytes };
    serde_json::from_slice(bytes).map_err(|error| {
        // Tracking the path costs time, so only a body that has failed is read that way.
        let tracked = serde_path_to_error::deserialize::<_, T>(&mut serde_json::Deserializer::from_slice(bytes));
        match tracked.err().filter(|tracked| tracked.path().iter().len() > 0) {
            Some(tracked) => ApiError::invalid(format!("invalid request body: {}: {error}", tracked.path())),
            None => misunderstood(error),
        }
    })
}

#[expect(clippy::needless_pass_by_value, reason = "it maps an error")]
pub(crate) fn misunderstood(error: serde_json::Error) -> ApiError {
    ApiError::invalid(format!("invalid request body: {error}"))
}

/// Reads a setting that `null` removes, as opposed to an omitted one.
pub(crate) fn named<'de, T: Deserialize<'de>, D: Deserializer<'de>>(value: D) -> Result<Option<Option<T>>, D::Error> {
    Option::deserialize(value).map(Some)
}

/// Reads `null` like an omitted field. Generated clients send it for the fields that are not set.
pub(crate) fn or_default<'de, T: Deserialize<'de> + Default, D: Deserializer<'de>>(value: D) -> Result<T, D::Error> {
    Option::deserialize(value).map(Option::unwrap_or_default)
}
