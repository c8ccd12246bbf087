//! Accepts connections, one slot each, and survives running out of file descriptors.

use std::fs::File;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use tokio::net::{TcpListener, TcpStream};

use crate::limits::ACCEPT_PAUSE;
use crate::tls::Tls;

/// A bound port, with TLS or without.
#[derive(Debug)]
pub struct Listener {
    tcp: TcpListener,
    address: SocketAddr,
    tls: Option<Arc<Tls>>,
    /// Released when the process has no descriptor left, to accept and close a connection that would otherwise wait for
    /// ever.
    spare: Option<File>,
}

/// The result of waiting for a connection.
pub enum Arrival {
    /// A new connection.
    Connection {
        /// Its socket.
        stream: TcpStream,
        /// Its other end.
        peer: SocketAddr,
    },
    /// Nothing to serve; go on.
    Nothing,
}

/// What to do about an error of accept(2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum AfterError {
    /// The connection ended before it was taken: take the next.
    Next,
    /// No descriptor is left: give up the spare one.
    UseSpare,
    /// The machine is short of something else: wait.
    Pause,
}

impl Listener {
    /// Takes over a bound socket that listens and does not block. Must be called inside a runtime.
    ///
    /// # Errors
    /// When the socket cannot be handed to the runtime.
    pub fn new(socket: std::net::TcpListener, tls: Option<Arc<Tls>>) -> io::Result<Listener> {
        socket.set_nonblocking(true)?;
        let tcp = TcpListener::from_std(socket)?;
        let address = tcp.local_addr()?;
        Ok(Listener { tcp, address, tls, spare: open_spare() })
    }

    /// Where it listens, with the real port.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The TLS that its connections must speak.
    pub fn tls(&self) -> Option<Arc<Tls>> {
        self.tls.clone()
    }

    /// Waits for a connection. It is safe to cancel.
    pub async fn accept(&mut self) -> Arrival {
        match self.tcp.accept().await {
            Ok((stream, peer)) => {
                // Answers are small and written whole; waiting to fill a packet only delays them.
                basics::ignore_error(stream.set_nodelay(true), "slower, not wrong");
                Arrival::Connection { stream, peer }
            }
            Err(error) => {
                self.bear(&error).await;
                Arrival::Nothing
            }
        }
    }

    async fn bear(&mut self, error: &io::Error) {
        match after(error) {
            AfterError::Next => {}
            AfterError::UseSpare => {
                tracing::error!(error = ?error, "out of file descriptors; dropping a connection");
                if self.spare.take().is_some() {
                    // Without a limit this would wait for a connection that may have gone meanwhile.
                    let closed = tokio::time::timeout(ACCEPT_PAUSE, self.tcp.accept()).await;
                    drop(closed);
                }
                tokio::time::sleep(ACCEPT_PAUSE).await;
                self.spare = open_spare();
            }
            AfterError::Pause => {
                tracing::error!(error = ?error, "cannot accept connections; retrying");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
    }
}

fn open_spare() -> Option<File> {
    basics::ignore_error(File::open("/dev/null"), "without a spare descriptor, waiting connections wait longer")
}

fn after(error: &io::Error) -> AfterError {
    use rustix::io::Errno;
    match error.raw_os_error().map(Errno::from_raw_os_error) {
        Some(Errno::MFILE | Errno::NFILE) => AfterError::UseSpare,
        Some(Errno::NOBUFS | Errno::NOMEM) => AfterError::Pause,
        Some(Errno::CONNABORTED | Errno::CONNRESET | Errno::INTR | Errno::PROTO | Errno::PERM) => AfterError::Next,
        // An unknown error may come back at once and for ever.
        _ => AfterError::Pause,
    }
}

#[cfg(test)]
mod tests;
