//! What the protocols share whose requests are translated before they are admitted.
//!
//! Their clients do not retry as OTLP's do. Of eleven, none followed `Retry-After`, six gave up after 429 and four after 503, and
//! three repeated a request after 400. Hence three rules:
//! - a request waits out an overload or a quota, and is refused only then, with 503;
//! - an odd record is kept rather than rejected, and one that is too large is split or truncated;
//! - a record that is rejected all the same never gets a success. Its item fails, or else the request does with 400, although its
//!   other records are stored. A repetition of that request is recognised as a retry.
//!
//! Start at [`ReceiverState::receive`].

use crate::body::{self, BodyError, CountedBody, ReservedBody, off_the_loop};
use crate::error::ReceiveError;
use crate::headers::content_length;
use crate::limits::{
    ATTEMPT_PAUSE_MAX, ATTEMPT_PAUSE_MIN, SENDER_WAIT, TRANSLATION_GROWTH, TRANSLATION_QUARTERS,
    TRANSLATION_SHARE_OF_BUDGET, TRANSLATION_SPARE_BYTES,
};
use crate::reply::{ReplyBody, with_message, with_reason};
use crate::state::{BodyEncoding, ReceiverState};
use basics::{ErrorClass, Reservation, TenantId};
use bytes::Bytes;
use codecs::CodecError;
use codecs::inflate::Coding;
use codecs::translation::RequestBuilder;
use http::header::{ALLOW, CONTENT_TYPE, HeaderValue, RETRY_AFTER, WARNING};
use http::{HeaderMap, Request, Response, StatusCode};
use http_body::Body;
use http_body_util::{BodyExt, Full};
use pipeline::{Format, IngestError, Protocol, Receipt, RefuseReason, Submission, Telemetry};
use service::server::BodyLimits;
use service::{Backoff, Caller, CollectError};
use std::fmt::Display;
use std::time::Duration;
use tokio::time::Instant;

/// The reason of a request of which some records are rejected.
const REJECTED: &str = "rejected";

/// Renders an error in a protocol's format.
pub(crate) type Failure = fn(StatusCode, &str) -> Response<ReplyBody>;

/// A request in OTLP or remote write, made by a translation or a scrape.
pub(crate) struct TranslatedRequest {
    pub(crate) signal: Telemetry,
    pub(crate) protocol: Protocol,
    pub(crate) message: Bytes,
    /// Covers the message while it waits.
    pub(crate) reservation: Reservation,
}

/// What a translation tells the protocol's response.
pub(crate) trait TranslationResult {
    /// The memory that it and the response take, where that depends on the request.
    fn response_bytes(&self) -> u64;
}

impl TranslationResult for () {
    fn response_bytes(&self) -> u64 {
        0
    }
}

/// A request that was translated and admitted.
pub(crate) struct AdmittedRequest<T> {
    pub(crate) result: T,
    pub(crate) receipt: Receipt,
    /// Covers [`TranslationResult::response_bytes`].
    pub(crate) response_memory: Reservation,
}

impl ReceiverState {
    /// Reads, translates and admits a request. `coding` is `None` if the request has an unknown one.
    pub(crate) async fn receive<B, T: TranslationResult>(
        &self,
        mut request: Request<B>,
        signal: Telemetry,
        protocol: Protocol,
        coding: Option<Coding>,
        translate: impl Fn(&[u8], &mut RequestBuilder) -> Result<T, CodecError>,
    ) -> Result<AdmittedRequest<T>, ReceiveError>
    where
        B: Body<Data = Bytes> + Unpin,
        B::Error: Display,
    {
        let (caller, tenant) = self.sender(signal, request.extensions_mut().remove::<Caller>()).await?;
        let Some(coding) = coding else {
            self.refuse(signal, tenant, RefuseReason::Unsupported);
            return Err(ReceiveError::Coding);
        };
        let claimed_bytes = content_length(request.headers());
        let mut unread = CountedBody::new(request.into_body());
        let allowance = self.allowance(tenant);
        let read = async {
            let ReservedBody { raw, plain, mut reservation } =
                body::read(&mut unread, claimed_bytes, coding, &allowance).await?;
            drop(raw);
            reservation.shrink_to(plain.len() as u64);
            let limits = &allowance.body;
            let (result, message) = translate_within(
                limits,
                &mut reservation,
                plain.len(),
                || RequestBuilder::new(self.ingest(signal).now()),
                |out| translate(&plain, out),
            )
            .await?;
            drop(plain);
            if message.len() as u64 > limits.bytes_max {
                return Err(CodecError::TranslationTooLarge { limit_bytes: limits.bytes_max }.into());
            }
            // A response must not fail for memory once the records are stored.
            let kept_bytes = message.capacity() as u64 + result.response_bytes();
            reservation.shrink_to(kept_bytes);
            limits.grow(&mut reservation, kept_bytes).await?;
            let response_memory = reservation.split_off(result.response_bytes());
            Ok((result, response_memory, TranslatedRequest { signal, protocol, message: message.into(), reservation }))
        };
        let (result, response_memory, request) = read.await.map_err(|error| {
            self.count_unread(signal, tenant, unread.read_bytes(), &error);
            ReceiveError::Body(error)
        })?;
        let receipt = self.admit_within(request, &caller, tenant, SENDER_WAIT).await?;
        Ok(AdmittedRequest { result, receipt, response_memory })
    }

    /// Admits a request, and repeats that after retryable errors for up to `within`.
    pub(crate) async fn admit_within(
        &self,
        mut request: TranslatedRequest,
        caller: &Caller,
        tenant: TenantId,
        within: Duration,
    ) -> Result<Receipt, ReceiveError> {
        let end = Instant::now() + within;
        let mut backoff = Backoff::new(ATTEMPT_PAUSE_MIN, ATTEMPT_PAUSE_MAX);
        loop {
            let is_last_attempt = Instant::now() >= end;
            if is_last_attempt {
                // The message waits no longer. Counted twice, a large one might never fit.
                request.reservation.shrink_to(0);
            }
            match self.attempt(&request, caller, tenant, is_last_attempt).await {
                Err(error) if !is_last_attempt && error.class().is_retryable() => {
                    let pause = backoff.next_pause();
                    let wait = match error {
                        ReceiveError::Ingest(IngestError::Quota(over)) => over.wait().max(ATTEMPT_PAUSE_MIN),
                        // A listener that stops waits for its requests.
                        ReceiveError::Ingest(IngestError::Stopping) => {
                            return self.attempt(&request, caller, tenant, true).await;
                        }
                        _ => pause,
                    };
                    tokio::time::sleep_until(end.min(Instant::now() + wait)).await;
                }
                outcome => return outcome,
            }
        }
    }

    /// Admits a request once. Only the last attempt counts a retryable error as a refusal.
    pub(crate) async fn attempt(
        &self,
        TranslatedRequest { signal, protocol, message, reservation }: &TranslatedRequest,
        caller: &Caller,
        tenant: TenantId,
        is_last_attempt: bool,
    ) -> Result<Receipt, ReceiveError> {
        // Every series of a scrape repeats the labels of its target, which would fill the write-ahead log.
        let (format, coding) = match signal {
            Telemetry::Metrics => (Format::RemoteWrite, Coding::Snappy),
            Telemetry::Logs | Telemetry::Spans => (Format::Protobuf, Coding::Identity),
        };
        let packed = off_the_loop(message.len(), || codecs::deflate::deflate(coding, message)).map(Bytes::from);
        // Admission keeps a reservation of its own until the records are stored, or drops it with an error.
        let budget = self.allowance(tenant).body.budget;
        let bytes = reservation.bytes().max(message.len() as u64) + packed.as_ref().map_or(0, Bytes::len) as u64;
        let Some(reservation) = budget.try_reserve(bytes) else {
            let error = BodyError::Collect(CollectError::Memory { limit_bytes: budget.limit_bytes() });
            if is_last_attempt {
                self.count_unread(*signal, tenant, bytes, &error);
            }
            return Err(ReceiveError::Body(error));
        };
        let body =
            ReservedBody { raw: vec![packed.unwrap_or_else(|| message.clone())], plain: message.clone(), reservation };
        let submission = Submission { protocol: *protocol, is_last_attempt };
        self.admit_as(submission, *signal, caller, tenant, BodyEncoding { format, coding }, body).await
    }
}

/// Runs a translation of about `input_bytes` within the memory budget, and repeats it with a higher limit while it needs one.
///
/// `reservation` covers the input. Afterwards it also covers what the last attempt was allowed, until the caller shrinks it.
pub(crate) async fn translate_within<T>(
    limits: &BodyLimits,
    reservation: &mut Reservation,
    input_bytes: usize,
    new_builder: impl Fn() -> RequestBuilder,
    translate: impl Fn(&mut RequestBuilder) -> Result<T, CodecError>,
) -> Result<(T, Vec<u8>), BodyError> {
    let held_bytes = reservation.bytes();
    let highest = usize::try_from(limits.budget.limit_bytes() / TRANSLATION_SHARE_OF_BUDGET).unwrap_or(usize::MAX);
    let mut bytes_max = (input_bytes / 4 * TRANSLATION_QUARTERS + TRANSLATION_SPARE_BYTES).min(highest);
    loop {
        limits.grow(reservation, held_bytes + RequestBuilder::memory_bytes(bytes_max)).await?;
        let translated = off_the_loop(input_bytes.max(bytes_max / 2), || {
            let mut out = new_builder().limited_to(bytes_max);
            translate(&mut out).map(|result| (result, out.finish()))
        });
        let Err(CodecError::TooMuchMemory { needed_bytes, .. }) = translated else { return Ok(translated?) };
        let needed_bytes = usize::try_from(needed_bytes).unwrap_or(usize::MAX);
        if needed_bytes > highest {
            return Err(CodecError::TranslationTooLarge { limit_bytes: highest as u64 }.into());
        }
        bytes_max = (needed_bytes + needed_bytes / 4).max(TRANSLATION_GROWTH * bytes_max).min(highest);
    }
}

/// Answers in plain text, as Loki and Zipkin do. Loki also answers 400 when it has stored the other entries.
pub(crate) fn text_outcome(
    shared: &ReceiverState,
    outcome: Result<AdmittedRequest<()>, ReceiveError>,
    success: StatusCode,
) -> Response<ReplyBody> {
    match outcome {
        Ok(AdmittedRequest { receipt, .. }) if receipt.rejected > 0 => {
            let others = if receipt.rejected < receipt.received { "; the others are stored" } else { "" };
            let message = format!("{}{others}", receipt.message);
            with_rejections(text_failure(StatusCode::BAD_REQUEST, &message), &receipt)
        }
        Ok(_) => empty_reply(success),
        Err(error) => refused(shared, &error, text_failure),
    }
}

/// Tells the sender about rejected records in a header, and lists the request for operators.
pub(crate) fn with_rejections(mut reply: Response<ReplyBody>, receipt: &Receipt) -> Response<ReplyBody> {
    if receipt.rejected == 0 {
        return reply;
    }
    if let Ok(warning) = HeaderValue::from_str(&format!("299 outrigger {:?}", receipt.message)) {
        reply.headers_mut().insert(WARNING, warning);
    }
    // The counts and ordinals would give each request a line of its own.
    let reason = receipt.message.split_once("rejected: ").map_or(&*receipt.message, |(_, reason)| reason);
    let message = format!("records were rejected: {}", reason.split(" (record ").next().unwrap_or(reason));
    with_reason(with_message(reply, &message), REJECTED)
}

/// The table from error class to status, also for remote write. An exceeded quota is 503, because senders drop a request that is
/// answered with 429.
pub(crate) fn refused(shared: &ReceiverState, error: &ReceiveError, failure: Failure) -> Response<ReplyBody> {
    let class = error.class();
    let status = match class {
        ErrorClass::Invalid if matches!(error, ReceiveError::Coding) => StatusCode::UNSUPPORTED_MEDIA_TYPE,
        ErrorClass::Invalid => StatusCode::BAD_REQUEST,
        ErrorClass::TooLarge => StatusCode::PAYLOAD_TOO_LARGE,
        ErrorClass::Forbidden => StatusCode::FORBIDDEN,
        ErrorClass::NotFound => StatusCode::NOT_FOUND,
        ErrorClass::Quota | ErrorClass::Overloaded | ErrorClass::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        ErrorClass::Corrupt | ErrorClass::Internal => StatusCode::INTERNAL_SERVER_ERROR,
    };
    let mut reply = failure(status, &error.message());
    if class.is_retryable() {
        reply.headers_mut().insert(RETRY_AFTER, HeaderValue::from(error.retry_seconds(&shared.hints)));
    }
    with_reason(reply, error.reason())
}

/// Senders print the first line of a response into their logs.
pub(crate) fn text_failure(status: StatusCode, message: &str) -> Response<ReplyBody> {
    with_message(reply(status, "text/plain; charset=utf-8", format!("{message}\n").into()), message)
}

pub(crate) fn only_post(message: &str) -> Response<ReplyBody> {
    let mut reply = text_failure(StatusCode::METHOD_NOT_ALLOWED, message);
    reply.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
    reply
}

pub(crate) fn empty_reply(status: StatusCode) -> Response<ReplyBody> {
    let mut reply = Response::new(Full::default().boxed_unsync());
    *reply.status_mut() = status;
    reply
}

pub(crate) fn reply(status: StatusCode, content_type: &'static str, body: Bytes) -> Response<ReplyBody> {
    let mut reply = empty_reply(status).map(|_| Full::new(body).boxed_unsync());
    reply.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    reply
}

/// The media type of a request, in lower case; empty if it names none.
pub(crate) fn media_type(headers: &HeaderMap) -> String {
    let value = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or("");
    value.split(';').next().unwrap_or("").trim().to_ascii_lowercase()
}
