//! Writes to standard output and standard error, and finds the width of the terminal.

pub(crate) mod text;

use crate::failure::Failure;
use std::io::{self, IsTerminal, Write};

/// Widths below this are not worth fitting to.
const COLUMNS_MIN: usize = 40;
/// The width to use when the terminal reports none.
const COLUMNS_DEFAULT: usize = 100;

/// Prints a result. A closed pipe, as with `head`, is not a failure.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    let mut stdout = std::io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(Failure::unavailable(format!("cannot write to the output: {error}")))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Prints to standard error, so that pipes get only records.
pub(crate) fn note(text: &str) {
    eprintln!("note: {text}");
}

/// The width of the output terminal.
pub(crate) fn terminal_columns() -> usize {
    let columns = rustix::termios::tcgetwinsize(io::stdout()).map_or(0, |size| usize::from(size.ws_col));
    if columns >= COLUMNS_MIN { columns } else { COLUMNS_DEFAULT }
}

/// The width of the output, if it is a terminal.
pub(crate) fn columns() -> Option<usize> {
    io::stdout().is_terminal().then(terminal_columns)
}
