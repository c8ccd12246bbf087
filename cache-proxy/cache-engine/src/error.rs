//! Why a command is refused, in the words of Redis: clients and their tests compare them.

use basics::ErrorClass;
use std::borrow::Cow;

/// Why a command is refused. Its text begins with the prefix that clients branch on.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The key holds another kind of value.
    #[error("WRONGTYPE Operation against a key holding the wrong kind of value")]
    WrongType,
    /// An argument is not an integer, or is too large.
    #[error("ERR value is not an integer or out of range")]
    NotInteger,
    /// An argument is not a number.
    #[error("ERR value is not a valid float")]
    NotFloat,
    /// Options that do not go together, or unknown ones.
    #[error("ERR syntax error")]
    Syntax,
    /// The key must be there.
    #[error("ERR no such key")]
    NoSuchKey,
    /// An index outside a list.
    #[error("ERR index out of range")]
    OutOfRange,
    /// The memory limit is reached and nothing may be evicted.
    #[error("OOM command not allowed when used memory > 'maxmemory'.")]
    OutOfMemory,
    /// The reply would repeat values until it is larger than all keys may be.
    #[error("ERR the reply would be larger than cache.memory; request less data at a time")]
    ReplyTooLong,
    /// What the command needs while it runs, or its reply, does not fit into the memory of the process.
    #[error("OOM not enough free memory (memory.budget) for this command; try again later")]
    NoMemory,
    /// The log of durable keys accepts no changes.
    #[error("MISCONF durable keys cannot be changed while their log cannot be written; see the server log for details")]
    LogStalled,
    /// An invalid key count.
    #[error("ERR numkeys should be greater than 0")]
    NoKeys,
    /// A command with too few or too many arguments.
    #[error("ERR wrong number of arguments for '{0}' command")]
    Arity(Cow<'static, str>),
    /// The engine does not support this Redis command. The prefix is deliberately unknown to clients: phpredis turns an
    /// error that begins with `ERR` into `false`, which programs built on it treat as a stored job.
    #[error(
        "UNSUPPORTED unknown command '{0}' in the embedded cache; to use it, set cache.backend.url to a Redis or \
         Valkey server"
    )]
    Lacking(Cow<'static, str>),
    /// Anything else, prefix included.
    #[error("{0}")]
    Other(Cow<'static, str>),
}

impl CommandError {
    /// An error with a text of its own, prefix included.
    pub(crate) fn other(text: impl Into<Cow<'static, str>>) -> CommandError {
        CommandError::Other(text.into())
    }

    /// Who must act.
    pub fn class(&self) -> ErrorClass {
        match self {
            CommandError::OutOfMemory | CommandError::NoMemory => ErrorClass::Overloaded,
            CommandError::LogStalled => ErrorClass::Unavailable,
            CommandError::NoSuchKey => ErrorClass::NotFound,
            CommandError::WrongType
            | CommandError::NotInteger
            | CommandError::NotFloat
            | CommandError::Syntax
            | CommandError::OutOfRange
            | CommandError::NoKeys
            | CommandError::ReplyTooLong
            | CommandError::Arity(_)
            | CommandError::Lacking(_)
            | CommandError::Other(_) => ErrorClass::Invalid,
        }
    }
}
