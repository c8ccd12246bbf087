use super::*;
use bytes::Bytes;
use http_body::Frame;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

/// A body that never has a message.
struct Silent;

impl http_body::Body for Silent {
    type Data = Bytes;
    type Error = crate::BoxError;

    fn poll_frame(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Self::Error>>> {
        Poll::Pending
    }
}

/// Everything that the server writes to a peer that sends `sent`.
async fn written(messages: ResponseBody, sent: &[u8]) -> Vec<u8> {
    let (server, mut peer) = tokio::io::duplex(1 << 20);
    let settings = ServerSettings { ping_interval: Duration::from_secs(3_600), ..ServerSettings::default() };
    let read = async move {
        let mut written = Vec::new();
        peer.write_all(sent).await.unwrap();
        peer.read_to_end(&mut written).await.unwrap();
        written
    };
    tokio::join!(serve(server, messages, &settings), read).1
}

#[test]
fn the_handshake_is_that_of_the_standard() {
    let mut headers = HeaderMap::new();
    headers.insert(SEC_WEBSOCKET_KEY, HeaderValue::from_static("dGhlIHNhbXBsZSBub25jZQ=="));
    headers.insert(SEC_WEBSOCKET_VERSION, HeaderValue::from_static("13"));
    assert!(accept_websocket(&headers, full("")).is_none());
    headers.insert(UPGRADE, HeaderValue::from_static("WebSocket"));
    let response = accept_websocket(&headers, full("")).unwrap();
    assert_eq!(response.headers()[SEC_WEBSOCKET_ACCEPT], "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
}

#[tokio::test]
async fn a_message_of_any_length_is_one_frame_and_the_end_is_announced() {
    let heads: [(usize, &[u8]); 3] =
        [(125, &[0x81, 125]), (126, &[0x81, 126, 0, 126]), (65_536, &[0x81, 127, 0, 0, 0, 0, 0, 1, 0, 0])];
    for (length, head) in heads {
        let text = "x".repeat(length);
        assert_eq!(written(full(text.clone()), &[]).await, [head, text.as_bytes(), &[0x88, 2, 3, 233]].concat());
    }
}

#[tokio::test]
async fn a_ping_and_a_close_are_answered_and_a_long_or_unmasked_frame_ends_the_connection() {
    let ping_and_close = [0x89, 0x82, 1, 2, 3, 4, b'h' ^ 1, b'i' ^ 2, 0x88, 0x80, 0, 0, 0, 0];
    assert_eq!(written(Silent.boxed_unsync(), &ping_and_close).await, [0x8a, 2, b'h', b'i', 0x88, 0]);
    assert_eq!(written(Silent.boxed_unsync(), &[0x81, 0xff]).await, [0x88, 2, 3, 241]);
    assert_eq!(written(Silent.boxed_unsync(), &[0x81, 0x00]).await, [0x88, 2, 3, 234]);
}

#[tokio::test]
async fn a_peer_that_does_not_read_is_given_up() {
    let (server, _peer) = tokio::io::duplex(16);
    let settings = ServerSettings { write_stalled: Duration::from_millis(1), ..ServerSettings::default() };
    let error = serve(server, full("x".repeat(100)), &settings).await.unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::TimedOut);
}
