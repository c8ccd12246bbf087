//! WebSocket (RFC 6455) for answers that only the server writes to, such as a live tail.
//!
//! A handler supplies a body, and each of its frames becomes one text message. The connection's own task sends them, so
//! the connection keeps its slot and its deadlines.
//!
//! Always true:
//! - the peer's pings and its close are answered; a frame longer than a control frame ends the connection;
//! - at most one message and two such frames are held.
//!
//! Start at [`accept_websocket`].

use parking_lot::Mutex;
use std::io;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::header::{CONNECTION, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE};
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use http_body_util::BodyExt;
use hyper::upgrade::OnUpgrade;
use hyper_util::rt::TokioIo;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, sleep_until, timeout};

use super::settings::ServerSettings;
use crate::limits::CLOSE_GRACE;
use crate::refusal::full;
use crate::response_body::ResponseBody;

/// RFC 6455, section 1.3.
const KEY_SUFFIX: &[u8] = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
const TEXT: u8 = 0x1;
const CLOSE: u8 = 0x8;
const PING: u8 = 0x9;
const PONG: u8 = 0xa;
const GOING_AWAY: u16 = 1001;
const PROTOCOL_ERROR: u16 = 1002;
const TOO_BIG: u16 = 1009;
/// The longest payload of a control frame.
const PAYLOAD_BYTES_MAX: u8 = 125;

/// The messages of an accepted WebSocket, as an extension of its response.
#[derive(Clone)]
struct Messages(Arc<Mutex<Option<ResponseBody>>>);

/// Passes an accepted WebSocket from its request to the task of its connection.
#[derive(Clone, Default)]
pub(crate) struct PendingUpgrade(Arc<Mutex<Option<(OnUpgrade, ResponseBody)>>>);

/// Answers the opening handshake; each frame of `messages` is then sent as a text message. `None` if the request is not
/// such a handshake.
pub fn accept_websocket(request: &HeaderMap, messages: ResponseBody) -> Option<Response<ResponseBody>> {
    let is_handshake = request.get(UPGRADE)?.as_bytes().eq_ignore_ascii_case(b"websocket")
        && request.get(SEC_WEBSOCKET_VERSION)? == "13";
    let key = request.get(SEC_WEBSOCKET_KEY)?;
    if !is_handshake {
        return None;
    }
    let proof = STANDARD.encode(digest(&SHA1_FOR_LEGACY_USE_ONLY, &[key.as_bytes(), KEY_SUFFIX].concat()));
    let mut response = Response::new(full(""));
    *response.status_mut() = StatusCode::SWITCHING_PROTOCOLS;
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("Upgrade"));
    response.headers_mut().insert(UPGRADE, HeaderValue::from_static("websocket"));
    response.headers_mut().insert(SEC_WEBSOCKET_ACCEPT, HeaderValue::from_str(&proof).ok()?);
    response.extensions_mut().insert(Messages(Arc::new(Mutex::new(Some(messages)))));
    Some(response)
}

impl PendingUpgrade {
    /// Takes the messages out of a response that accepts a WebSocket.
    pub(crate) fn note(&self, upgrade: OnUpgrade, response: &mut Response<ResponseBody>) {
        let Some(Messages(messages)) = response.extensions_mut().remove() else { return };
        let messages = messages.lock().take();
        *self.0.lock() = messages.map(|messages| (upgrade, messages));
    }

    /// Returns the work of serving the connection's WebSocket, if it has one.
    pub(crate) fn take(&self, settings: &ServerSettings) -> Option<impl Future<Output = ()>> {
        let (upgrade, messages) = self.0.lock().take()?;
        Some(async move {
            let Ok(stream) = upgrade.await else { return };
            let served = serve(TokioIo::new(stream), messages, settings).await;
            basics::ignore_error(served, "the peer has gone, or does not read");
        })
    }
}

/// Sends the messages until they end, the peer closes, or the connection is as old as any may be.
async fn serve(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    mut messages: ResponseBody,
    settings: &ServerSettings,
) -> io::Result<()> {
    let end = Instant::now() + settings.age_max + settings.retired;
    let mut next_ping = Instant::now() + settings.ping_interval;
    let mut received = Vec::new();
    let mut piece = [0; PAYLOAD_BYTES_MAX as usize];
    let status = 'open: loop {
        tokio::select! {
            frame = messages.frame() => match frame.and_then(|frame| frame.ok()?.into_data().ok()) {
                Some(message) => send(&mut stream, TEXT, &message, settings).await?,
                None => break GOING_AWAY,
            },
            length = stream.read(&mut piece) => {
                match length? {
                    0 => return Ok(()),
                    length => received.extend_from_slice(&piece[..length]),
                }
                while let Some(frame) = take_frame(&mut received) {
                    match frame {
                        Ok((PING, payload)) => send(&mut stream, PONG, &payload, settings).await?,
                        Ok((CLOSE, payload)) => return send(&mut stream, CLOSE, &payload, settings).await,
                        Ok(_) => {}
                        Err(status) => break 'open status,
                    }
                }
            }
            // Keeps proxies connected, and finds a peer that has vanished.
            () = sleep_until(next_ping) => {
                send(&mut stream, PING, &[], settings).await?;
                next_ping = Instant::now() + settings.ping_interval;
            }
            () = sleep_until(end) => break GOING_AWAY,
        }
    };
    drop(messages);
    send(&mut stream, CLOSE, &status.to_be_bytes(), settings).await?;
    // Closing with unread bytes would reset the connection, and the peer could lose the last messages.
    stream.shutdown().await?;
    timeout(CLOSE_GRACE, tokio::io::copy(&mut stream, &mut tokio::io::sink())).await?.map(drop)
}

async fn send(
    stream: &mut (impl AsyncWrite + Unpin),
    opcode: u8,
    payload: &[u8],
    settings: &ServerSettings,
) -> io::Result<()> {
    let mut head = vec![0x80 | opcode];
    match (u8::try_from(payload.len()), u16::try_from(payload.len())) {
        (Ok(length @ ..=PAYLOAD_BYTES_MAX), _) => head.push(length),
        (_, Ok(length)) => head.extend([126].into_iter().chain(length.to_be_bytes())),
        _ => head.extend([127].into_iter().chain((payload.len() as u64).to_be_bytes())),
    }
    let write = async {
        stream.write_all_buf(&mut bytes::Buf::chain(&head[..], payload)).await?;
        stream.flush().await
    };
    timeout(settings.write_stalled, write).await?
}

/// Removes the first frame once it is complete: its opcode and payload, or the status to close with.
fn take_frame(received: &mut Vec<u8>) -> Option<Result<(u8, Vec<u8>), u16>> {
    let &[first, second] = received.first_chunk()?;
    let length = match second.checked_sub(0x80) {
        // A client masks every frame.
        None => return Some(Err(PROTOCOL_ERROR)),
        Some(length @ ..=PAYLOAD_BYTES_MAX) => usize::from(length),
        Some(_) => return Some(Err(TOO_BIG)),
    };
    let (mask, masked) = received.get(2..6 + length)?.split_at(4);
    let payload = masked.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask).collect();
    received.drain(..6 + length);
    Some(Ok((first & 0x0f, payload)))
}

#[cfg(test)]
mod tests;
