//! SQS's JSON protocol, as a translation in front of the API, so that AWS's SDKs are the clients of every backend.
//!
//! A queue is a topic with one of its subscriptions; see [`queue_name`]. Whatever concerns a subscription becomes a [`call`] of the
//! API, which finds the replica that owns it.
//!
//! Always true: a setting that the queue cannot keep is refused.
//!
//! Start at [`respond`].

mod attributes;
mod batch;
mod call;
mod error;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod misses;
mod queue_name;
mod queues;
mod receive;
mod send;
mod settle;
mod trace_header;

pub(crate) use misses::Misses;

use crate::responses::boxed;
use crate::routes::Api;
use axum::response::IntoResponse;
use call::Call;
use error::{ErrorKind, SqsError};
use http::request::Parts;
use http::{Method, Request, Response};
use service::{Body, Refusal, ResponseBody, refuse_in_json};

/// The header with the action, as in `AmazonSQS.SendMessage`.
const TARGET_HEADER: &str = "x-amz-target";

/// Whether a request is one of SQS. The queue is named in its body. Older SDKs name no action in a header, but sign with a date.
pub(crate) fn is_request(request: &Request<Body>) -> bool {
    let is_of_aws = || [TARGET_HEADER, "x-amz-date"].iter().any(|name| request.headers().contains_key(*name));
    request.method() == Method::POST && request.uri().path() == "/" && is_of_aws()
}

/// Handles one request; never fails, since every failure has a response.
pub(crate) async fn respond(api: &Api, request: Request<Body>) -> Response<ResponseBody> {
    let (parts, body) = request.into_parts();
    boxed(run(api, parts, body).await.unwrap_or_else(IntoResponse::into_response))
}

/// Renders the refusal of a request in the protocol of that request.
pub(crate) fn refuse(refusal: &Refusal, request: &Parts) -> Response<ResponseBody> {
    if !request.headers.contains_key(TARGET_HEADER) {
        return refuse_in_json(refusal, request);
    }
    boxed(SqsError::from(refusal).into_response())
}

async fn run(api: &Api, parts: Parts, body: Body) -> Result<axum::response::Response, SqsError> {
    let target = parts.headers.get(TARGET_HEADER).and_then(|target| target.to_str().ok());
    let Some(action) = target.and_then(|target| target.strip_prefix("AmazonSQS.")) else {
        let message = "this path takes SQS's JSON protocol, which AWS's SDKs have used since November 2023; \
                       for the HTTP API, see /api/v1/openapi.json";
        return Err(SqsError::new(ErrorKind::InvalidAction, message));
    };
    let call = &Call::new(api, &parts)?;
    match action {
        "SendMessage" => send::one(call, body).await,
        "SendMessageBatch" => send::batch(call, body).await,
        "ReceiveMessage" => receive::receive(call, call.read(body).await?).await,
        "DeleteMessage" => settle::one(call, settle::Change::Delete, call.read(body).await?).await,
        "DeleteMessageBatch" => settle::batch(call, settle::Change::Delete, call.read(body).await?).await,
        "ChangeMessageVisibility" => settle::one(call, settle::Change::Visibility, call.read(body).await?).await,
        "ChangeMessageVisibilityBatch" => settle::batch(call, settle::Change::Visibility, call.read(body).await?).await,
        "CreateQueue" => queues::create(call, call.read(body).await?).await,
        "GetQueueUrl" => queues::url(call, call.read(body).await?).await,
        "ListQueues" => queues::list(call, call.read(body).await?).await,
        "GetQueueAttributes" => queues::attributes(call, call.read(body).await?).await,
        "SetQueueAttributes" => queues::set_attributes(call, call.read(body).await?).await,
        "PurgeQueue" => queues::purge(call, call.read(body).await?).await,
        "DeleteQueue" => queues::delete(call, call.read(body).await?).await,
        _ => Err(SqsError::new(ErrorKind::UnsupportedOperation, format!("the action {action} is not supported"))),
    }
}
