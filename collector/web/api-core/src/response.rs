//! The text of a large response, written in chunks. Each is charged to the query memory until it is written to the
//! socket.
//!
//! Always true:
//! - a chunk is reserved before it is allocated, and released when the server, its last holder, has passed it to the
//!   operating system;
//! - a piece that does not fit is rolled back whole: the text never ends within a piece that [`ResponseWriter::piece`]
//!   refused.
//!
//! Start at [`ResponseWriter::piece`].

use crate::limits::CHUNK_BYTES;
use axum::body::Body;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, MemoryBudget, Reservation};
use bytes::Bytes;
use executor::{QueryError, QueryGuard};
use http_body::{Frame, SizeHint};
use serde::Serialize;
use service::ApiError;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::io;
use std::io::Write;
use std::pin::Pin;
use std::task::{Context, Poll};

pub use service::openapi::JSON;

/// A text that grows under a budget.
pub struct ResponseWriter<'a> {
    memory: MemoryBudget,
    guard: &'a QueryGuard,
    chunks: Vec<Chunk>,
    stopped: Option<StopReason>,
    may_pause: bool,
}

/// Why a piece was not written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StopReason {
    /// The memory of queries is in use.
    Memory,
    /// The caller has gone.
    Cancelled,
}

/// Bytes and what was reserved for them.
struct Chunk {
    bytes: Vec<u8>,
    _memory: Reservation,
}

impl AsRef<[u8]> for Chunk {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl<'a> ResponseWriter<'a> {
    /// An empty text. Its chunks are reserved from `memory`; it ends early when `guard` is cancelled.
    pub fn new(memory: MemoryBudget, guard: &'a QueryGuard) -> ResponseWriter<'a> {
        ResponseWriter { memory, guard, chunks: Vec::new(), stopped: None, may_pause: true }
    }

    /// Appends what `write` writes, or nothing of it.
    pub fn piece(&mut self, write: impl FnOnce(&mut Self) -> io::Result<()>) -> Result<(), StopReason> {
        self.check()?;
        let chunk_count = self.chunks.len();
        let last_bytes = self.chunks.last().map_or(0, |chunk| chunk.bytes.len());
        if write(self).is_ok() {
            return Ok(());
        }
        self.chunks.truncate(chunk_count);
        if let Some(last) = self.chunks.last_mut() {
            last.bytes.truncate(last_bytes);
        }
        // Writing can only fail because we stopped it.
        Err(self.stopped.take().unwrap_or(StopReason::Memory))
    }

    /// A value as JSON, whole. It is written within one turn: the value is not charged, and each parked query would hold one.
    pub fn json(mut self, value: &impl Serialize) -> Result<BufferedResponse, ApiError> {
        self.may_pause = false;
        self.piece(|text| Ok(serde_json::to_writer(text, value)?))?;
        Ok(self.finish(JSON, String::new()))
    }

    /// Turns the text and its ending into a response. The ending is short and always fits.
    pub fn finish(self, content_type: &'static str, end: String) -> BufferedResponse {
        let last = (!end.is_empty()).then(|| Bytes::from(end));
        let chunks = self.chunks.into_iter().map(Bytes::from_owner).chain(last).collect();
        BufferedResponse { status: StatusCode::OK, content_type, chunks }
    }

    /// Returns only the chunks, for texts that are streamed in several steps.
    pub fn into_chunks(self) -> VecDeque<Bytes> {
        self.chunks.into_iter().map(Bytes::from_owner).collect()
    }

    /// Whether nothing has been written.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The bytes that have been written.
    pub fn len(&self) -> usize {
        let whole = self.chunks.len().saturating_sub(1) * CHUNK_BYTES;
        whole + self.chunks.last().map_or(0, |chunk| chunk.bytes.len())
    }

    fn check(&self) -> Result<(), StopReason> {
        let is_wanted = if self.may_pause { self.guard.may_continue() } else { !self.guard.is_cancelled() };
        if is_wanted { Ok(()) } else { Err(StopReason::Cancelled) }
    }

    fn begin_chunk(&mut self) -> Result<(), StopReason> {
        self.check()?;
        let memory = self.memory.try_reserve(CHUNK_BYTES as u64).ok_or(StopReason::Memory)?;
        self.chunks.push(Chunk { bytes: Vec::with_capacity(CHUNK_BYTES), _memory: memory });
        Ok(())
    }
}

impl io::Write for ResponseWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.chunks.last().is_none_or(|chunk| free_bytes(chunk) == 0)
            && let Err(stopped) = self.begin_chunk()
        {
            self.stopped = Some(stopped);
            return Err(io::ErrorKind::OutOfMemory.into());
        }
        let Some(chunk) = self.chunks.last_mut() else { return Ok(0) };
        let count = free_bytes(chunk).min(bytes.len());
        chunk.bytes.extend_from_slice(&bytes[..count]);
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns how much more the chunk can hold.
fn free_bytes(chunk: &Chunk) -> usize {
    CHUNK_BYTES - chunk.bytes.len()
}

impl From<StopReason> for ApiError {
    fn from(stopped: StopReason) -> ApiError {
        match stopped {
            StopReason::Cancelled => QueryError::Cancelled.into(),
            StopReason::Memory => {
                let message = "query memory is exhausted; try again, or request fewer records";
                ApiError::new(ErrorClass::Overloaded, message)
            }
        }
    }
}

/// A response that is written. Clones share its text, which is charged until the last of them is sent.
#[derive(Debug, Clone)]
pub struct BufferedResponse {
    /// The HTTP status.
    pub status: StatusCode,
    /// The media type of the body.
    pub content_type: &'static str,
    /// The body.
    pub chunks: Vec<Bytes>,
}

impl IntoResponse for BufferedResponse {
    fn into_response(self) -> Response {
        let body = Body::new(Chunks { left: self.chunks.into() });
        (self.status, [(header::CONTENT_TYPE, self.content_type)], body).into_response()
    }
}

/// The chunks that are not sent yet.
struct Chunks {
    left: VecDeque<Bytes>,
}

impl http_body::Body for Chunks {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        Poll::Ready(self.left.pop_front().map(|chunk| Ok(Frame::data(chunk))))
    }

    fn is_end_stream(&self) -> bool {
        self.left.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.left.iter().map(|chunk| chunk.len() as u64).sum())
    }
}

/// Writes `begin`, then the items with commas between them.
pub fn put_list(
    text: &mut ResponseWriter<'_>,
    begin: &str,
    items: impl Iterator<Item: Serialize>,
) -> Result<(), StopReason> {
    text.piece(|text| text.write_all(begin.as_bytes()))?;
    for (index, item) in items.enumerate() {
        text.piece(|text| {
            text.write_all(if index > 0 { b"," } else { b"" })?;
            Ok(serde_json::to_writer(&mut *text, &item)?)
        })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests;
