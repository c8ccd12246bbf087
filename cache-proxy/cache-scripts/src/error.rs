//! Why a script did not run to its end. Clients branch on the first word, and some on the whole text of Redis.

use crate::limits::SOURCE_BYTES_MAX;
use basics::ErrorClass;
use std::time::Duration;

/// Why a script did not run, or was stopped. In each case it has changed nothing.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ScriptError {
    /// The request takes too long for [`Pace::Short`](crate::Pace::Short), and must be repeated on another thread.
    #[error("ERR this script needs a thread of its own")]
    Long,
    /// No stored script has this digest.
    #[error("NOSCRIPT No matching script. Please use EVAL.")]
    Unknown,
    /// The request or the source is invalid.
    #[error("ERR {0}")]
    Invalid(String),
    /// The source is too long to compile.
    #[error("LIMIT a script may have at most {SOURCE_BYTES_MAX} bytes; pass data as arguments")]
    SourceTooLong,
    /// Loaded scripts fill the tenant's store.
    #[error("OOM the script cache is full; clear it with SCRIPT FLUSH")]
    StoreFull,
    /// `SCRIPT KILL` stopped it.
    #[error("ERR Script killed by user with SCRIPT KILL; no changes were made")]
    Killed,
    /// It reached the limit of time.
    #[error("LIMIT the script was stopped after {0:?} (cache.scripts.timeout); no changes were made")]
    Timeout(Duration),
    /// It reached the limit of memory.
    #[error("OOM the script needs more than {0} bytes (cache.scripts.memory); no changes were made")]
    TooLarge(usize),
    /// The process cannot spare the memory at the moment.
    #[error("OOM not enough free memory (memory.budget) for this script; no changes were made")]
    NoMemory,
    /// A command was refused for lack of memory after the script had written. This is that refusal.
    #[error("{0}")]
    CacheFull(String),
}

impl ScriptError {
    pub(crate) fn invalid(text: impl Into<String>) -> ScriptError {
        ScriptError::Invalid(text.into())
    }

    /// Whether the script was stopped by a kill or at a limit.
    pub fn is_stop(&self) -> bool {
        use ScriptError::{CacheFull, Killed, NoMemory, Timeout, TooLarge};
        matches!(self, Killed | Timeout(_) | TooLarge(_) | NoMemory | CacheFull(_))
    }

    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            ScriptError::Long => ErrorClass::Internal,
            ScriptError::Unknown => ErrorClass::NotFound,
            ScriptError::Invalid(_) | ScriptError::Killed => ErrorClass::Invalid,
            ScriptError::SourceTooLong | ScriptError::Timeout(_) | ScriptError::TooLarge(_) => ErrorClass::TooLarge,
            ScriptError::StoreFull => ErrorClass::Quota,
            ScriptError::NoMemory | ScriptError::CacheFull(_) => ErrorClass::Overloaded,
        }
    }
}
