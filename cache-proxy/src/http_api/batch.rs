//! `/v1/batch`: puts, deletes and gets of many keys in one atomic step.
//!
//! Always true:
//! - the whole request is parsed and admitted before anything is written, so a mistake changes nothing;
//! - a reservation travels with the data that it covers, so work that outlives its caller stays charged.

mod request;

use super::ApiState;
use super::batch_writer::BatchResponse;
pub(super) use super::batch_writer::BatchWriter;
use super::context::{ApiResult, RequestContext, duration};
use super::error::ApiError;
use super::keys::Entry;
use crate::limits::{BATCH_KEYS_MAX, LONG_REQUEST_BYTES};
use axum::body::Body;
use basics::Reservation;
use http::HeaderMap;
use request::{BatchRequest, Put};
use resp::Command;
use service::openapi::{Operation, Routes};

/// An admitted batch. Its keys include the prefix of the caller's service.
pub(super) struct Batch {
    pub(super) puts: Vec<Entry>,
    pub(super) deletes: Vec<Vec<u8>>,
    /// In the order in which the [`BatchWriter`] expects their values.
    pub(super) gets: Vec<Vec<u8>>,
    /// The length of the request body.
    pub(super) bytes: usize,
    /// Covers the keys and values, and one more copy of them.
    _memory: Reservation,
}

impl Batch {
    /// Lists the keys of the puts, the deletes and the gets, in this order.
    pub(super) fn keys(&self) -> impl Iterator<Item = &[u8]> + Clone {
        self.puts.iter().map(|entry| &entry.key).chain(&self.deletes).chain(&self.gets).map(Vec::as_slice)
    }
}

pub(super) fn add_routes(routes: &mut Routes<ApiState>) {
    let operation = Operation::post("/v1/batch", "Set, delete and get many keys in one step")
        .description("Keys are whole keys here, such as `user:7`. In a cluster they must be in one slot.")
        .body::<BatchRequest>()
        .json::<BatchResponse>(200, "The values of the keys to get.")
        .errors(&[400, 409, 413, 429, 503]);
    routes.add(operation, batch);
}

async fn batch(context: RequestContext, headers: HeaderMap, body: Body) -> ApiResult {
    let handler = async {
        let keys = context.keys()?;
        let body = context.read_body(&headers, body).await?;
        let bytes = body.len();
        // The parser unescapes a string into a buffer of its own before it copies it.
        let memory = context.reserve(bytes * 2)?;
        let (request, memory) = off_loop_if_long(&context, bytes, move || Ok((parse(&body)?, memory))).await?;
        let (batch, names) = admit(&context, request, bytes, memory)?;
        let writer = BatchWriter::new(names, &context.tenant.budget)?;
        keys.batch(batch, writer).await?.finish()
    };
    context.observe(Command::Mget, b"", handler).await
}

fn parse(body: &[u8]) -> Result<BatchRequest, ApiError> {
    let mut request: BatchRequest = serde_json::from_slice(body).map_err(|error| {
        ApiError::invalid(format_args!("the body is not a batch of the lists get, put and delete: {error}"))
    })?;
    if request.get.len() + request.put.len() + request.delete.len() > BATCH_KEYS_MAX {
        return Err(ApiError::invalid(format_args!("a batch may have {BATCH_KEYS_MAX} keys")));
    }
    request.get.sort_unstable();
    request.get.dedup();
    Ok(request)
}

/// Applies the rules of the caller's service. Also returns the keys to get as the caller named them.
fn admit(
    context: &RequestContext,
    request: BatchRequest,
    bytes: usize,
    memory: Reservation,
) -> Result<(Batch, Vec<String>), ApiError> {
    let mut puts = Vec::with_capacity(request.put.len());
    for Put { key, value, ttl } in request.put {
        let (ttl, value) = (duration("ttl", ttl.as_deref())?, value.into_bytes(&key)?.into());
        puts.push(Entry { key: context.admit(Command::Set, key.as_bytes())?, value, ttl });
    }
    let deletes = request.delete.into_iter().map(|key| context.admit(Command::Del, key.as_bytes()));
    let gets = request.get.iter().map(|key| context.admit(Command::Get, key.as_bytes()));
    let (deletes, gets) = (deletes.collect::<Result<_, _>>()?, gets.collect::<Result<_, _>>()?);
    Ok((Batch { puts, deletes, gets, bytes, _memory: memory }, request.get))
}

/// Runs `work` at once if it handles few bytes, else on a background thread.
pub(super) async fn off_loop_if_long<T: Send + 'static>(
    context: &RequestContext,
    bytes: usize,
    work: impl FnOnce() -> Result<T, ApiError> + Send + 'static,
) -> Result<T, ApiError> {
    if bytes <= LONG_REQUEST_BYTES {
        return work();
    }
    context.cache.tenants.common().threads.spawn(work).await.map_err(|_| ApiError::Internal)?
}

#[cfg(test)]
mod tests;
