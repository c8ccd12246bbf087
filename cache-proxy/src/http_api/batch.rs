//! `/v1/batch`: puts, deletes and gets of many keys in one atomic step.
//!
//! Always true:
//! - the whole request is parsed and admitted before anything is written, so an invalid one changes nothing;
//! - a reservation travels with the data that it covers, so work that outlives its caller stays charged.

mod request;

use super::batch_writer::{BatchResponse, BatchValue, BatchWriter};
use super::context::{ApiResult, ApiState, RequestContext, duration, off_loop_if_long};
use super::error::ApiError;
use super::keys::{Batch, Entry, context_keys};
use crate::limits::BATCH_KEYS_MAX;
use axum::body::Body;
use basics::Reservation;
use http::HeaderMap;
use request::{BatchRequest, Put};
use resp::Command;
use service::openapi::{Operation, Routes};

pub(super) fn add_routes(routes: &mut Routes<ApiState>) {
    let operation = Operation::post("/v1/batch", "Set, delete and get multiple keys at once")
        .named("values", "run_batch")
        .description("Use full keys, such as `user:7`. In a cluster, all keys must hash to the same slot.")
        .body::<BatchRequest>()
        .json::<BatchResponse<BatchValue<'static>>>(200, "The values of the requested keys.")
        .errors(&[400, 409, 413, 429, 503]);
    routes.add(operation, batch);
}

async fn batch(context: RequestContext, headers: HeaderMap, body: Body) -> ApiResult {
    let handler = async {
        let keys = context_keys(&context)?;
        let body = context.read_body(&headers, body).await?;
        let bytes = body.len();
        // The parser unescapes a string into a buffer of its own before it copies it.
        let memory = context.reserve(bytes * 2)?;
        let (request, memory) = off_loop_if_long(&context, bytes, move || Ok((parse(&body)?, memory))).await?;
        let (batch, names) = admit(&context, request, bytes, memory)?;
        context.count_keys(&mut batch.keys().map(<[u8]>::to_vec));
        let writer = BatchWriter::new(names, &context.tenant.budget)?;
        keys.batch(batch, writer).await?.finish()
    };
    context.observe(Command::Mget, b"", handler).await
}

fn parse(body: &[u8]) -> Result<BatchRequest, ApiError> {
    let mut request: BatchRequest = serde_json::from_slice(body).map_err(|error| {
        ApiError::invalid(format_args!("invalid batch: expected an object with the lists get, put and delete: {error}"))
    })?;
    if request.get.len() + request.put.len() + request.delete.len() > BATCH_KEYS_MAX {
        return Err(ApiError::invalid(format_args!("a batch may have at most {BATCH_KEYS_MAX} keys")));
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
        let ttl = duration("ttl", ttl.as_deref())?;
        let value = value.into_bytes(&key)?.into();
        puts.push(Entry { key: context.admit(Command::Set, key.as_bytes())?, value, ttl });
    }
    let deletes = request.delete.into_iter().map(|key| context.admit(Command::Del, key.as_bytes()));
    let gets = request.get.iter().map(|key| context.admit(Command::Get, key.as_bytes()));
    let deletes = deletes.collect::<Result<_, _>>()?;
    let gets = gets.collect::<Result<_, _>>()?;
    Ok((Batch { puts, deletes, gets, bytes, _memory: memory }, request.get))
}

#[cfg(test)]
mod tests;
