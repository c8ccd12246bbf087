//! Addresses for servers that cannot bind port 0: outside programs, and servers whose address is needed before they start.
//!
//! Every other server binds port 0 and reports its address.
//!
//! Always true:
//! - a reserved port is below the kernel's ephemeral range, so neither port 0 nor an outgoing connection gets it;
//! - no other test gets it until this process ends, even while no server listens on it. The lock is the UDP port of the
//!   same number, which works across processes and users and leaves no file behind.

use parking_lot::Mutex;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};

const FIRST_PORT: u16 = 20_000;
const PORT_COUNT: u16 = 12_000;

static LOCKS: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());

/// Reserves a loopback TCP address for the rest of this process.
///
/// # Errors
/// When all ports of the range are taken.
pub fn reserve_address() -> io::Result<SocketAddr> {
    // Processes start at different ports, so that a port is rarely reused right after its last owner has ended.
    let start = std::process::id().wrapping_mul(97) % u32::from(PORT_COUNT);
    let ports = (FIRST_PORT..FIRST_PORT + PORT_COUNT).cycle().skip(start as usize).take(usize::from(PORT_COUNT));
    for address in ports.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port))) {
        if let Ok(lock) = UdpSocket::bind(address)
            && TcpListener::bind(address).is_ok()
        {
            LOCKS.lock().push(lock);
            return Ok(address);
        }
    }
    Err(io::Error::new(io::ErrorKind::AddrInUse, "all ports for tests are taken"))
}

#[cfg(test)]
mod tests;
