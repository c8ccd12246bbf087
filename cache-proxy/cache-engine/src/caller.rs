//! The client that runs a command.

use resp::Protocol;

/// Identifies a connection while it is open. 0 means none.
pub type ClientId = u64;

/// The client that runs a command.
#[derive(Debug, Clone, Copy)]
pub struct Caller {
    /// The connection.
    pub client: ClientId,
    /// The number of the database that it has selected.
    pub database: usize,
    /// The protocol version of its replies.
    pub protocol: Protocol,
    /// Whether it is notified when a key that this command reads changes.
    pub is_tracking: bool,
    /// Whether it may block. Between `MULTI` and `EXEC` no command may.
    pub may_wait: bool,
}
