//! A connection to a client or a backend server, in plain text or over TLS.
//!
//! TLS may buffer written bytes, so a writer must flush when it has written everything.

use crate::limits::{CLOSE_TIMEOUT, HANDSHAKE_TIMEOUT, PEER_CHECK_INTERVAL};
use service::tls::Tls;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, Interest, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::{TlsConnector, TlsStream};

/// The first byte of a connection that begins with TLS.
const TLS_MARK: u8 = 0x16;
const CLEAR: &[u8] =
    b"-ERR this port requires TLS; connect with rediss:// instead of redis://, or `redis-cli --tls`\r\n";

#[derive(Debug)]
pub(crate) enum Stream {
    Clear(TcpStream),
    Encrypted(Box<TlsStream<TcpStream>>),
}

impl Stream {
    /// Connects to an address. With TLS the certificate must name its host.
    pub(crate) async fn connect(address: &str, tls: Option<&TlsConnector>) -> io::Result<Stream> {
        let stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        service::bind::keep_alive(&stream)?;
        let Some(tls) = tls else { return Ok(Stream::Clear(stream)) };
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        Ok(Stream::Encrypted(Box::new(tls.connect(name, stream).await?.into())))
    }

    /// Accepts a client. If TLS is required and the client does not use it, it gets an error message.
    pub(crate) async fn accept(mut stream: TcpStream, tls: Option<&Tls>) -> io::Result<Stream> {
        let Some(tls) = tls else { return Ok(Stream::Clear(stream)) };
        let handshake = async {
            let mut first = [0];
            if stream.peek(&mut first).await? == 1 && first != [TLS_MARK] {
                // Closing with unread input would reset the connection and discard our error message.
                let _said = stream.read(&mut [0; 1024]).await?;
                stream.write_all(CLEAR).await?;
                return Err(io::Error::other("the client did not use TLS"));
            }
            Ok(Stream::Encrypted(Box::new(tls.acceptor().accept(stream).await?.into())))
        };
        timeout(HANDSHAKE_TIMEOUT, handshake).await?
    }

    /// The certificate that the other side has shown, in DER.
    pub(crate) fn certificate(&self) -> Option<Arc<[u8]>> {
        match self {
            Stream::Clear(_) => None,
            Stream::Encrypted(stream) => {
                stream.get_ref().1.peer_certificates()?.first().map(|leaf| Arc::from(leaf.as_ref()))
            }
        }
    }

    pub(crate) fn is_encrypted(&self) -> bool {
        matches!(self, Stream::Encrypted(_))
    }

    /// Returns once the peer has closed its side, but not before [`PEER_CHECK_INTERVAL`]. Reads nothing.
    pub(crate) async fn closed_by_peer(&self) {
        loop {
            // A socket with unread bytes is always ready, so it is polled.
            sleep(PEER_CHECK_INTERVAL).await;
            if !self.socket().ready(Interest::READABLE).await.is_ok_and(|ready| !ready.is_read_closed()) {
                return;
            }
        }
    }

    /// Tells whether the event loop has seen the peer close its side, perhaps behind unread bytes. Makes no system call.
    pub(crate) fn is_closed_by_peer(&self) -> bool {
        let ready = pin!(self.socket().ready(Interest::READABLE)).poll(&mut Context::from_waker(Waker::noop()));
        matches!(ready, Poll::Ready(Ok(ready)) if ready.is_read_closed())
    }

    /// Tells whether the peer has reset the connection, as it does when bytes arrive after it has left.
    pub(crate) fn is_reset(&self) -> bool {
        self.socket().peer_addr().is_err()
    }

    fn socket(&self) -> &TcpStream {
        match self {
            Stream::Clear(socket) => socket,
            Stream::Encrypted(stream) => stream.get_ref().0,
        }
    }

    /// Closes gracefully: without a close notification the peer would treat the end of a TLS connection as an attack.
    pub(crate) async fn close(mut self) {
        if self.is_encrypted() {
            let closed = timeout(CLOSE_TIMEOUT, self.shutdown()).await;
            basics::ignore_error(closed, "the connection ends either way");
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Clear(stream) => Pin::new(stream).poll_read(context, out),
            Stream::Encrypted(stream) => Pin::new(stream).poll_read(context, out),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Stream::Clear(stream) => Pin::new(stream).poll_write(context, bytes),
            Stream::Encrypted(stream) => Pin::new(stream).poll_write(context, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Clear(stream) => Pin::new(stream).poll_flush(context),
            Stream::Encrypted(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Stream::Clear(stream) => Pin::new(stream).poll_shutdown(context),
            Stream::Encrypted(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }
}
