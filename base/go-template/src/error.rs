//! Why a template cannot be parsed or run. The messages are for the template's author.

/// A syntax error, an unknown function or an undefined variable.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ParseError(pub(crate) String);

/// Why a template or one of its functions failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RunError {
    /// An action or a function cannot use its arguments.
    #[error("{0}")]
    Invalid(String),
    /// The run has exceeded a limit on steps, depth, time or bytes.
    #[error("{0}")]
    Limit(String),
    /// The [`Runtime`](crate::Runtime) has failed, or has stopped the run.
    #[error("{0}")]
    Runtime(String),
    /// The function of this name failed.
    #[error("error calling {0}: {1}")]
    Call(Box<str>, Box<RunError>),
    /// The command with this source text failed.
    #[error("at <{0}>: {1}")]
    Command(Box<str>, Box<RunError>),
}
