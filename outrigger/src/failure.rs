//! How a command ends when it fails: a message for the person, an exit code for the script.

use crate::plural::counted;
use basics::{ErrorClass, error_chain};
use service::ExitCode;
use service::config::ValidationErrors;
use std::error::Error;

/// The exit code of a command that has done only a part of its work: some records were rejected, or its result was cut short.
pub(crate) const INCOMPLETE: u8 = 3;

/// A message and an exit code (docs/reference/exit-codes.md).
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) message: String,
    pub(crate) exit_code: u8,
    /// The collector refused the credential, so a retry does not help.
    pub(crate) is_of_credential: bool,
}

impl Failure {
    /// The command line is wrong.
    pub(crate) fn usage(message: String) -> Failure {
        Failure::with(ExitCode::Usage, message)
    }

    /// The collector refuses this caller.
    pub(crate) fn credential(message: String) -> Failure {
        Failure { is_of_credential: true, ..Failure::usage(message) }
    }

    /// An external service does not respond.
    pub(crate) fn unavailable(message: String) -> Failure {
        Failure::with(ExitCode::Unavailable, message)
    }

    /// The command has stored or printed only a part of what it was asked for.
    pub(crate) fn incomplete(message: String) -> Failure {
        Failure { message, exit_code: INCOMPLETE, is_of_credential: false }
    }

    /// A gate did not pass.
    pub(crate) fn verdict(exit_code: u8, message: String) -> Failure {
        Failure { message, exit_code, is_of_credential: false }
    }

    /// Whether a later attempt may succeed.
    pub(crate) fn is_unavailable(&self) -> bool {
        self.exit_code == Failure::unavailable(String::new()).exit_code
    }

    /// A file of the operator has errors.
    pub(crate) fn invalid(message: String) -> Failure {
        Failure::with(ExitCode::from_class(ErrorClass::Invalid), message)
    }

    /// Stored data is damaged.
    pub(crate) fn corrupt(message: String) -> Failure {
        Failure::with(ExitCode::from_class(ErrorClass::Corrupt), message)
    }

    /// A start-up error of this class, on one line with its chain of causes.
    pub(crate) fn new(class: ErrorClass, error: &dyn Error) -> Failure {
        Failure::with(ExitCode::from_class(class), error_chain(error))
    }

    /// Every error in a file, one per line.
    pub(crate) fn from_errors(what: &str, errors: &ValidationErrors) -> Failure {
        let count = counted(errors.list().len(), "error");
        Failure::with(ExitCode::from_class(errors.class()), format!("{what} has {count}:\n{errors}"))
    }

    fn with(code: ExitCode, message: String) -> Failure {
        Failure { message, exit_code: u8::try_from(code.number()).unwrap_or(70), is_of_credential: false }
    }
}

#[cfg(test)]
mod tests;
