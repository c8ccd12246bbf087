//! The bytes of a connection, noted as they pass.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::watch::Watch;
use crate::limits::JOINED_WRITE_BYTES_MAX;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// A plain or an encrypted stream. Behind a pointer, both share one copy of hyper.
pub(crate) trait Stream: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Stream for S {}

/// A stream that notes what passes, and whether it begins with the preface of HTTP/2.
pub(crate) struct WatchedStream {
    inner: Box<dyn Stream>,
    watch: Arc<Watch>,
    /// Bytes of the preface seen so far; `None` once the first bytes are known.
    preface_seen: Option<usize>,
}

impl WatchedStream {
    pub(crate) fn new(inner: Box<dyn Stream>, watch: Arc<Watch>) -> WatchedStream {
        WatchedStream { inner, watch, preface_seen: Some(0) }
    }

    fn read_and_note(&mut self, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = buf.filled().len();
        let result = Pin::new(&mut self.inner).poll_read(cx, buf);
        let fresh = buf.filled().get(before..).unwrap_or_default();
        if !fresh.is_empty() {
            self.watch.note_read(fresh.len());
            self.check_at(fresh);
        }
        result
    }

    fn check_at(&mut self, bytes: &[u8]) {
        let Some(seen) = self.preface_seen else { return };
        let expected = PREFACE.get(seen..).unwrap_or_default();
        let length = expected.len().min(bytes.len());
        if expected.get(..length) != bytes.get(..length) {
            self.preface_seen = None;
            return;
        }
        let is_whole = length == expected.len();
        self.watch.note_http2(is_whole);
        self.preface_seen = (!is_whole).then_some(seen + length);
    }

    fn note<T>(&self, result: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        match &result {
            Poll::Pending => self.watch.note_write_blocked(),
            Poll::Ready(_) => self.watch.note_write_progress(),
        }
        result
    }
}

impl AsyncRead for WatchedStream {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        // hyper takes half a preface for a malformed request, so it gets the first bytes only when they tell the protocol.
        while let Some(seen) = self.preface_seen {
            let before = buf.filled().len();
            buf.put_slice(&PREFACE[..seen]);
            let result = self.read_and_note(cx, buf);
            if self.preface_seen.is_none() {
                return result;
            }
            let has_read = buf.filled().len() > before + seen;
            buf.set_filled(before);
            if !has_read {
                return result;
            }
        }
        self.read_and_note(cx, buf)
    }
}

impl AsyncWrite for WatchedStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let result = Pin::new(&mut self.inner).poll_write(cx, buf);
        self.note(result)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if bufs.iter().map(|slice| slice.len()).sum::<usize>() <= JOINED_WRITE_BYTES_MAX {
            let mut joined = [0u8; JOINED_WRITE_BYTES_MAX];
            let length = io::Write::write_vectored(&mut joined.as_mut_slice(), bufs)?;
            return self.poll_write(cx, &joined[..length]);
        }
        let result = Pin::new(&mut self.inner).poll_write_vectored(cx, bufs);
        self.note(result)
    }

    fn is_write_vectored(&self) -> bool {
        self.inner.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let result = Pin::new(&mut self.inner).poll_flush(cx);
        self.note(result)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}
