//! The errors of connecting to a backend and of calling it.

use std::io;

/// Why a backend cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BackendError {
    #[error("it does not answer ({0})")]
    Away(#[from] io::Error),
    #[error("it refuses the login or the database of cache.backend.url")]
    Login,
    /// This concerns only the clients that have chosen the setting.
    #[error("it refuses a setting of this connection ({0})")]
    Setting(String),
    #[error("it is BUSY running a script, which SCRIPT KILL or FUNCTION KILL can end")]
    Busy,
    #[error("no Sentinel of cache.backend.sentinels knows its primary")]
    NoPrimary,
    #[error("it reports that it is not a primary")]
    Replica,
    #[error("it did not answer a moment ago, and is tried again soon")]
    Paused,
    #[error("its reply does not fit into the memory that is left (memory.budget)")]
    NoMemory,
}
