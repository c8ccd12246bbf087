//! A running command: its arguments, its database and its reply.

use crate::caller::Caller;
use crate::context::{Class, EngineContext};
use crate::database::Database;
use crate::error::CommandError;
use resp::{Command, Reply, Request, parse_float, parse_integer};
use std::time::Duration;

/// Why a command did not end with its response.
#[derive(Debug)]
pub(crate) enum Stop {
    /// It is refused.
    Refused(CommandError),
    /// There is no data yet; the caller blocks for at most this long.
    Wait(Option<Duration>),
}

impl From<CommandError> for Stop {
    fn from(error: CommandError) -> Stop {
        Stop::Refused(error)
    }
}

/// One command that is being run.
pub(crate) struct Call<'c, 'r, 'o> {
    pub(crate) db: &'c mut Database,
    pub(crate) ctx: &'c mut EngineContext,
    pub(crate) request: Request<'r>,
    pub(crate) reply: &'c mut Reply<'o>,
    pub(crate) caller: &'c Caller,
}

impl<'r> Call<'_, 'r, '_> {
    pub(crate) fn arg(&self, index: usize) -> &'r [u8] {
        self.request.arg(index)
    }

    pub(crate) fn integer(&self, index: usize) -> Result<i64, CommandError> {
        parse_integer(self.arg(index)).ok_or(CommandError::NotInteger)
    }

    pub(crate) fn float(&self, index: usize) -> Result<f64, CommandError> {
        parse_float(self.arg(index)).ok_or(CommandError::NotFloat)
    }

    /// Tells whether the argument at an index is this word, ignoring case.
    pub(crate) fn is_word(&self, index: usize, word: &str) -> bool {
        self.request.get(index).is_some_and(|argument| argument.eq_ignore_ascii_case(word.as_bytes()))
    }

    /// The key that most commands have.
    pub(crate) fn key(&self) -> &'r [u8] {
        self.arg(1)
    }

    pub(crate) fn changed(&mut self, key: &[u8], class: Class, event: &'static str) {
        self.ctx.changed(self.db.id, key, class, event);
    }

    /// Reports a deletion when a collection has lost its last element.
    pub(crate) fn note_if_gone(&mut self, key: &[u8]) {
        if !self.db.contains(self.ctx, key) {
            self.changed(key, Class::Generic, "del");
        }
    }

    pub(crate) fn arity_error(&self, command: Command) -> Stop {
        CommandError::Arity(command.name().into()).into()
    }
}

/// An argument as it is quoted in an error.
pub(crate) fn quoted(word: &[u8]) -> String {
    const QUOTED_BYTES_MAX: usize = 1024;
    String::from_utf8_lossy(word.get(..QUOTED_BYTES_MAX).unwrap_or(word)).into_owned()
}

/// Parses a timeout in seconds, the last argument of many blocking commands; `None` means forever.
pub(crate) fn wait_time(text: &[u8]) -> Result<Option<Duration>, CommandError> {
    let seconds = parse_float(text).filter(|seconds| seconds.is_finite());
    let seconds = seconds.ok_or(CommandError::other("ERR timeout is not a float or out of range"))?;
    if seconds < 0.0 {
        return Err(CommandError::other("ERR timeout is negative"));
    }
    let time = Duration::try_from_secs_f64(seconds);
    let time = time.map_err(|_| CommandError::other("ERR timeout is out of range"))?;
    Ok(if time.is_zero() && seconds == 0.0 { None } else { Some(time) })
}
