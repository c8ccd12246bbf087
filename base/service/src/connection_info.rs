//! The details of a connection that authentication and handlers need.

use std::net::SocketAddr;
use std::sync::Arc;

/// What is known about the connection a request came on; in the extensions of every request.
#[derive(Debug, Clone)]
pub struct ConnectionInfo {
    /// The other end.
    pub peer: SocketAddr,
    /// Whether the bytes are encrypted.
    pub is_tls: bool,
    /// The client certificate in DER, verified against the configured authority.
    pub client_certificate: Option<Arc<[u8]>>,
}
