//! The body of a request, with a minimum transfer rate and a deadline.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use http_body::{Body as HttpBody, Frame, SizeHint};
use http_body_util::combinators::UnsyncBoxBody;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use tokio::time::{Instant, Sleep};

use super::settings::Pace;
use super::watch::Watch;
use crate::response_body::BoxError;

/// Why the body of a request ended early.
#[derive(Debug, thiserror::Error)]
pub enum BodyError {
    /// The sender is too slow; its connection is closed after the response.
    #[error("the request body arrived too slowly: {received_bytes} bytes in {waited_ms} ms")]
    TooSlow {
        /// Bytes received.
        received_bytes: u64,
        /// Time spent waiting for them.
        waited_ms: u128,
    },
    /// The connection ended, or broke its protocol.
    #[error("the request body was interrupted")]
    Broken(#[source] BoxError),
}

/// The body of a request as handlers receive it. Only time spent waiting for the sender counts against its pace.
pub struct Body {
    source: Source,
}

enum Source {
    Socket(Incoming, Pacer),
    Other(UnsyncBoxBody<Bytes, BoxError>),
}

struct Pacer {
    pace: Pace,
    watch: Arc<Watch>,
    received_bytes: u64,
    waited: Duration,
    waiting: Option<Instant>,
    alarm: Option<Pin<Box<Sleep>>>,
}

impl Body {
    /// A body of known bytes.
    pub fn full(bytes: impl Into<Bytes>) -> Body {
        Body::new(Full::new(bytes.into()))
    }

    /// A body around another, without a pace.
    pub fn new<B>(inner: B) -> Body
    where
        B: HttpBody<Data = Bytes> + Send + 'static,
        B::Error: Into<BoxError>,
    {
        Body { source: Source::Other(inner.map_err(Into::into).boxed_unsync()) }
    }

    pub(crate) fn paced(incoming: Incoming, pace: Pace, watch: Arc<Watch>) -> Body {
        let pacer = Pacer { pace, watch, received_bytes: 0, waited: Duration::ZERO, waiting: None, alarm: None };
        Body { source: Source::Socket(incoming, pacer) }
    }
}

impl HttpBody for Body {
    type Data = Bytes;
    type Error = BodyError;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, BodyError>>> {
        match &mut self.source {
            Source::Other(inner) => Pin::new(inner).poll_frame(cx).map_err(BodyError::Broken),
            Source::Socket(incoming, pacer) => match Pin::new(incoming).poll_frame(cx) {
                Poll::Ready(next) => {
                    let bytes = next.as_ref().and_then(|frame| frame.as_ref().ok()).and_then(Frame::data_ref);
                    pacer.note_arrival(bytes.map_or(0, Bytes::len));
                    Poll::Ready(next.map(|frame| frame.map_err(|error| BodyError::Broken(error.into()))))
                }
                Poll::Pending => pacer.poll_alarm(cx).map(|error| Some(Err(error))),
            },
        }
    }

    fn is_end_stream(&self) -> bool {
        match &self.source {
            Source::Socket(incoming, _) => incoming.is_end_stream(),
            Source::Other(inner) => inner.is_end_stream(),
        }
    }

    fn size_hint(&self) -> SizeHint {
        match &self.source {
            Source::Socket(incoming, _) => incoming.size_hint(),
            Source::Other(inner) => inner.size_hint(),
        }
    }
}

impl Pacer {
    fn note_arrival(&mut self, bytes: usize) {
        self.received_bytes += u64::try_from(bytes).unwrap_or(u64::MAX);
        if let Some(since) = self.waiting.take() {
            self.waited += since.elapsed();
            self.watch.note_body_came();
        }
    }

    fn poll_alarm(&mut self, cx: &mut Context<'_>) -> Poll<BodyError> {
        let now = Instant::now();
        let since = match self.waiting {
            Some(since) => since,
            None => {
                let deadline = now + read_timeout(&self.pace, self.received_bytes, self.waited);
                match &mut self.alarm {
                    Some(alarm) => alarm.as_mut().reset(deadline),
                    None => self.alarm = Some(Box::pin(tokio::time::sleep_until(deadline))),
                }
                self.watch.note_body_awaited();
                *self.waiting.insert(now)
            }
        };
        let Some(alarm) = &mut self.alarm else { return Poll::Pending };
        match alarm.as_mut().poll(cx) {
            Poll::Pending => Poll::Pending,
            Poll::Ready(()) => {
                self.watch.close_after_response();
                let waited = self.waited + (now - since);
                Poll::Ready(BodyError::TooSlow { received_bytes: self.received_bytes, waited_ms: waited.as_millis() })
            }
        }
    }
}

impl Drop for Pacer {
    fn drop(&mut self) {
        if self.waiting.is_some() {
            self.watch.note_body_came();
        }
    }
}

/// How long a sender may keep us waiting for its next byte.
fn read_timeout(pace: &Pace, received_bytes: u64, waited: Duration) -> Duration {
    let earned_ms = received_bytes.saturating_mul(1_000) / pace.bytes_per_second_min.max(1);
    let allowed = pace.grace.saturating_add(Duration::from_millis(earned_ms)).min(pace.total);
    pace.idle.min(allowed.saturating_sub(waited))
}

#[cfg(test)]
mod tests;
