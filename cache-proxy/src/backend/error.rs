//! The errors of connecting to a backend and of calling it.

use std::io;

/// Why a backend cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BackendError {
    #[error("it is not responding ({0})")]
    Unreachable(#[from] io::Error),
    #[error("it refused the credentials or the database in cache.backend.url ({0})")]
    Login(String),
    #[error("its reply is not in the protocol of Redis; check the port, and whether it needs rediss://")]
    Protocol,
    /// This concerns only the clients that have chosen the setting.
    #[error("it refused a connection setting ({0})")]
    Setting(String),
    #[error("it is BUSY running a script, which SCRIPT KILL or FUNCTION KILL can end")]
    Busy,
    #[error("no Sentinel in cache.backend.sentinels has named its primary ({0})")]
    NoPrimary(String),
    #[error("it does not say whether it is the primary ({0})")]
    UnknownRole(String),
    #[error("it reports that it is not a primary")]
    Replica,
    #[error("it failed recently and will be retried shortly")]
    Paused,
    #[error("its reply does not fit in the remaining memory (memory.budget)")]
    NoMemory,
}
