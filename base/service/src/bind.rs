//! Binds listeners, and refuses those that would be open to the network.
//!
//! An address counts as loopback by what it resolves to, never by its name. Everything else needs a token
//! file or client certificates; there is no switch that turns this off.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::fd::AsFd;
use std::sync::Arc;

use basics::ErrorClass;
use socket2::{Domain, Protocol, SockRef, Socket, TcpKeepalive, Type};

use crate::config::ListenAddress;
use crate::limits::{ACCEPT_BACKLOG, KEEPALIVE_AFTER, KEEPALIVE_INTERVAL};
use crate::server::Listener;
use crate::tls::Tls;

/// A listener as it is configured.
#[derive(Debug, Clone)]
pub struct BindRequest<'a> {
    /// The key that sets the address, for messages.
    pub key: &'a str,
    /// Where to listen.
    pub address: &'a ListenAddress,
    /// Whether callers must present a token or a mapped certificate.
    pub has_credentials: bool,
    /// TLS, when the listener speaks it.
    pub tls: Option<Arc<Tls>>,
}

/// Why a listener cannot be bound.
#[derive(Debug, thiserror::Error)]
pub enum BindError {
    /// The host has no address.
    #[error("cannot resolve {address} (set in {key})")]
    Unresolvable {
        /// The key that sets the address.
        key: String,
        /// The address as configured.
        address: String,
        /// The resolver's error.
        source: io::Error,
    },
    /// The listener would be open to the network.
    #[error(
        "{key}: {address} can be reached from the network, and callers would not have to authenticate; add either\n  \
         security: {{ token_file: /etc/outrigger/tokens.yaml }}   # `outrigger token new` generates the entries\nor \
         client certificates (security.client_certificates and tls.client_authority_file), or listen on \
         127.0.0.1:{port}"
    )]
    Open {
        /// The key that sets the address.
        key: String,
        /// What it resolves to.
        address: SocketAddr,
        /// Its port.
        port: u16,
    },
    /// Another process has the port.
    #[error("cannot listen on {address}: the port is in use{owner}; stop that process, or set another port in {key}")]
    Taken {
        /// The key that sets the address.
        key: String,
        /// The address.
        address: SocketAddr,
        /// ` by process 17 (name)` when it can be known.
        owner: String,
    },
    /// The process may not use the port.
    #[error(
        "cannot listen on {address}: ports below 1024 need the capability CAP_NET_BIND_SERVICE; set another port in {key}"
    )]
    NotAllowed {
        /// The key that sets the address.
        key: String,
        /// The address.
        address: SocketAddr,
    },
    /// Something else.
    #[error("cannot listen on {address} (set in {key})")]
    Failed {
        /// The key that sets the address.
        key: String,
        /// The address.
        address: SocketAddr,
        /// The operating system's error.
        source: io::Error,
    },
}

impl BindError {
    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            BindError::Unresolvable { .. } | BindError::Open { .. } => ErrorClass::Invalid,
            BindError::Taken { .. } | BindError::Failed { .. } => ErrorClass::Unavailable,
            BindError::NotAllowed { .. } => ErrorClass::Forbidden,
        }
    }
}

/// Binds a listener. Must be called inside a runtime.
///
/// # Errors
/// [`BindError`]; an address that is open to the network without credentials is one.
pub fn bind(request: BindRequest<'_>) -> Result<Listener, BindError> {
    let address = evaluate(&request)?;
    let cannot = |source: io::Error| explain(request.key, address, source);
    let socket = listen(address).map_err(cannot)?;
    Listener::new(socket, request.tls.clone()).map_err(cannot)
}

/// Binds a UDP socket under the same rule, and asks for a receive buffer of this size. Must be called inside a runtime.
///
/// # Errors
/// As for [`bind`].
pub fn bind_udp(request: &BindRequest<'_>, buffer_bytes: usize) -> Result<tokio::net::UdpSocket, BindError> {
    let address = evaluate(request)?;
    open_udp_socket(address, buffer_bytes).map_err(|source| explain(request.key, address, source))
}

/// Binds a non-blocking socket. The buffer size is best effort.
fn open_udp_socket(address: SocketAddr, buffer_bytes: usize) -> io::Result<tokio::net::UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    basics::ignore_error(socket.set_recv_buffer_size(buffer_bytes), "the system's own size is smaller");
    socket.set_nonblocking(true)?;
    socket.bind(&address.into())?;
    tokio::net::UdpSocket::from_std(socket.into())
}

/// Returns the address to bind, if the rule permits it. `outrigger check` calls this too, without binding.
///
/// # Errors
/// `Unresolvable` and `Open`.
pub fn evaluate(request: &BindRequest<'_>) -> Result<SocketAddr, BindError> {
    let key = request.key.to_owned();
    let unresolvable =
        |source| BindError::Unresolvable { key: key.clone(), address: request.address.to_string(), source };
    let found = request.address.resolve().map_err(unresolvable)?;
    let Some(address) = found.first().copied() else {
        return Err(unresolvable(io::Error::new(io::ErrorKind::NotFound, "the host name resolves to no address")));
    };
    if let Some(public) = found.iter().find(|address| !is_loopback(address.ip())) {
        if !request.has_credentials {
            return Err(BindError::Open { key, address: *public, port: public.port() });
        }
        if request.tls.is_none() {
            tracing::warn!(listen = %public, key = request.key, "this listener is unencrypted; set \
                tls.certificate_file and tls.key_file unless a service mesh encrypts the traffic");
        }
    }
    Ok(address)
}

/// Makes the kernel close a TCP connection whose peer has vanished. Accepted connections inherit this from their listener.
///
/// # Errors
/// When the system refuses the socket options.
pub fn keep_alive(socket: &impl AsFd) -> io::Result<()> {
    SockRef::from(socket)
        .set_tcp_keepalive(&TcpKeepalive::new().with_time(KEEPALIVE_AFTER).with_interval(KEEPALIVE_INTERVAL))
}

fn is_loopback(ip: IpAddr) -> bool {
    ip.to_canonical().is_loopback()
}

fn listen(address: SocketAddr) -> io::Result<std::net::TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    // Lingering connections of the previous run must not prevent a restart.
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    keep_alive(&socket)?;
    socket.bind(&address.into())?;
    socket.listen(ACCEPT_BACKLOG)?;
    Ok(socket.into())
}

fn explain(key: &str, address: SocketAddr, source: io::Error) -> BindError {
    let key = key.to_owned();
    match source.kind() {
        io::ErrorKind::AddrInUse => {
            let owner = crate::platform::port_owner(address.port()).map(crate::machine::describe_process);
            let owner = owner.map(|owner| format!(" by {owner}")).unwrap_or_default();
            BindError::Taken { key, address, owner }
        }
        io::ErrorKind::PermissionDenied => BindError::NotAllowed { key, address },
        _ => BindError::Failed { key, address, source },
    }
}

#[cfg(test)]
mod tests;
