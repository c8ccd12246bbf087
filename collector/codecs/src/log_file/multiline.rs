//! Decides whether a line continues the record before it as part of a stack trace.
//!
//! An indented or blank line always does. Any other needs a reason, so that the plain output of a program stays one record a line.
//! A stack trace continues a warning or an error, which usually announces it. After any other line it is a record of its own.

use log_parser::crash;

/// The lines between the place of an error and its name in Node.js: the source, a marker and a blank line.
const NODE_PREAMBLE_LINES: u8 = 4;
/// The further lines that the message of an uncaught exception may have. Ruby prints no frames after an error at the top level.
const MESSAGE_LINES: u8 = 16;
const RUBY_MESSAGE_LINES: u8 = 3;
/// The same for `printStackTrace` of Java. They count only if a frame follows, since a program may print an exception without any.
const PRINTED_MESSAGE_LINES: u8 = 3;

/// Lines that only occur within a stack trace.
const WITHIN: [&str; 9] = [
    "Current thread 0x",
    "----- Native stack trace",
    "Caused by: ",
    "Stack trace:",
    "stack backtrace:",
    "note: run with",
    "note: Some details",
    "--- End of ",
    "Node.js v",
];
const WITHIN_GO: [&str; 6] =
    ["goroutine ", "created by ", "[signal ", "exit status ", "runtime stack:", "...additional"];
/// Python prints nothing after a message, so only these further lines of PostgreSQL's and SQLAlchemy's errors are known to be in one.
const WITHIN_SQL_ERRORS: [&str; 7] =
    ["DETAIL:  ", "HINT:  ", "CONTEXT:  ", "LINE ", "[SQL: ", "[parameters: ", "(Background on this error"];
/// How shells and the JVM report that a process has died.
const DEATHS: [&str; 5] =
    ["Segmentation fault", "Aborted", "Killed", "# A fatal error has been detected", "# There is insufficient memory"];
const PYTHON_CHAINS: [&str; 2] = ["During handling of the above exception", "The above exception was the direct cause"];

/// Where in a stack trace the last line of a record is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trace {
    /// In none.
    Outside {
        /// The record begins with a time.
        is_timed: bool,
    },
    /// After the name of an exception in a timed record. Its message may have further lines.
    Message,
    /// After the name of an uncaught exception, before its frames.
    Uncaught {
        lines_left: u8,
    },
    /// After the name of a Java exception in a record without a time, before its frames.
    Printed {
        lines_left: u8,
    },
    /// In the message of pydantic's error, which lists the invalid fields.
    InvalidFields,
    /// After the name of an exception, where only frames and causes follow.
    Frames,
    /// Before the line that names Python's exception.
    PythonFrames,
    /// Between the tracebacks of chained exceptions.
    PythonChain,
    Go,
    /// Before the message of Rust's panic.
    RustPanic,
    NodePreamble {
        lines_left: u8,
    },
}

impl Trace {
    /// The state after the first line of a record.
    pub(super) fn from_first(line: &str, is_timed: bool) -> Trace {
        match crash::uncaught(line, "") {
            Some(_) if line.starts_with("thread '") && line.ends_with(':') => Trace::RustPanic,
            Some(("panic" | "fatal error", _)) if !line.starts_with("thread '") => Trace::Go,
            Some(_) if is_ruby_frame(line) => Trace::Uncaught { lines_left: RUBY_MESSAGE_LINES },
            Some(_) if line.starts_with("Exception in thread") || line.starts_with("Unhandled ") => {
                Trace::Uncaught { lines_left: MESSAGE_LINES }
            }
            _ if crash::is_node_location(line) => Trace::NodePreamble { lines_left: NODE_PREAMBLE_LINES },
            _ if crash::is_traceback(line) || crash::is_python_frame(line) => Trace::PythonFrames,
            _ => Trace::from_untimed_headline(line).unwrap_or(Trace::Outside { is_timed }),
        }
    }

    /// The state after a line that names an exception, in a record without a time.
    fn from_untimed_headline(line: &str) -> Option<Trace> {
        let (kind, _) = crash::headline(line)?;
        let is_java = kind.contains('.') && crash::is_named_like_one(kind) && line.contains(':');
        Some(if is_java { Trace::Printed { lines_left: PRINTED_MESSAGE_LINES } } else { Trace::Frames })
    }

    /// The state after the line that names Python's exception.
    fn from_python_headline(line: &str) -> Trace {
        match line.split_once(": ").map(|(_, message)| message) {
            Some("") => Trace::Uncaught { lines_left: 1 },
            Some(message) if message.contains(" validation error") => Trace::InvalidFields,
            Some(_) | None => Trace::Frames,
        }
    }

    /// Tells whether a line without a time of its own belongs to the record. `is_problem` judges the record's level.
    pub(super) fn is_continued_by(self, line: &str, is_problem: &mut dyn FnMut() -> bool) -> bool {
        if crash::is_traceback(line) && !line.starts_with("    ") {
            return self == Trace::PythonChain || matches!(self, Trace::Outside { .. }) && is_problem();
        }
        if is_indented(line) || starts_with_any(line, &WITHIN) || matches!(line, "}" | "]") {
            return true;
        }
        if crash::uncaught(line, "").is_some() {
            return false;
        }
        let is_php_frame =
            line.strip_prefix('#').is_some_and(|rest| rest.starts_with(|first: char| first.is_ascii_digit()));
        match self {
            Trace::Outside { .. } => {
                is_php_frame
                    || crash::is_goroutine(line)
                    || (crash::headline(line).is_some() || is_ruby_frame(line)) && is_problem()
            }
            Trace::Message
            | Trace::PythonFrames
            | Trace::RustPanic
            | Trace::NodePreamble { .. }
            | Trace::Uncaught { .. } => true,
            Trace::Printed { .. } => crash::headline(line).is_none(),
            Trace::InvalidFields => !line.contains(' ') || starts_with_any(line, &PYTHON_CHAINS),
            Trace::Frames | Trace::PythonChain => {
                is_php_frame || starts_with_any(line, &PYTHON_CHAINS) || starts_with_any(line, &WITHIN_SQL_ERRORS)
            }
            Trace::Go => starts_with_any(line, &WITHIN_GO) || is_go_call(line),
        }
    }

    /// The state after a line that continues the record.
    pub(super) fn after(self, line: &str) -> Trace {
        match self {
            // An exception group ends with an indented rule.
            Trace::PythonFrames if line.trim_start().starts_with("+--") => Trace::Frames,
            _ if crash::is_traceback(line) && !line.starts_with("    ") || crash::is_python_frame(line) => {
                Trace::PythonFrames
            }
            _ if PYTHON_CHAINS.iter().any(|start| line.starts_with(start)) => Trace::PythonChain,
            _ if crash::is_goroutine(line) => Trace::Go,
            Trace::Outside { .. }
            | Trace::Message
            | Trace::NodePreamble { .. }
            | Trace::Uncaught { .. }
            | Trace::Printed { .. }
                if crash::is_frame(line) =>
            {
                Trace::Frames
            }
            Trace::Outside { is_timed: true } if crash::headline(line).is_some() => Trace::Message,
            Trace::Outside { is_timed: false } => Trace::from_untimed_headline(line).unwrap_or(self),
            Trace::Printed { lines_left } if lines_left > 1 => Trace::Printed { lines_left: lines_left - 1 },
            Trace::NodePreamble { .. } if crash::headline(line).is_some() => {
                Trace::Uncaught { lines_left: MESSAGE_LINES }
            }
            Trace::Uncaught { lines_left } if lines_left > 1 && !line.starts_with("Node.js v") => {
                Trace::Uncaught { lines_left: lines_left - 1 }
            }
            Trace::Uncaught { .. }
            | Trace::Printed { .. }
            | Trace::NodePreamble { lines_left: 1 }
            | Trace::RustPanic => Trace::Frames,
            Trace::NodePreamble { lines_left } => Trace::NodePreamble { lines_left: lines_left - 1 },
            Trace::PythonFrames if !is_indented(line) => Trace::from_python_headline(line),
            Trace::Outside { .. }
            | Trace::Message
            | Trace::InvalidFields
            | Trace::Frames
            | Trace::PythonFrames
            | Trace::PythonChain
            | Trace::Go => self,
        }
    }
}

/// Whether a runtime or a shell, and not a logger, begins a report with this line.
pub(super) fn begins_crash(line: &str) -> bool {
    crash::uncaught(line, "").is_some()
        || crash::is_traceback(line)
        || crash::is_node_location(line)
        || crash::headline(line).is_some()
        || starts_with_any(line, &DEATHS)
}

/// Whether a line has one of the given prefixes.
fn starts_with_any(line: &str, starts: &[&str]) -> bool {
    starts.iter().any(|start| line.starts_with(start))
}

/// loguru marks one frame with `>`, and the numbers of native frames are aligned to the right.
fn is_indented(line: &str) -> bool {
    line.is_empty() || line.starts_with([' ', '\t']) || line.starts_with("> File \"") || is_native_frame(line)
}

/// Whether a line begins like `12: 0x7f`.
fn is_native_frame(line: &str) -> bool {
    line.trim_start_matches(|digit: char| digit.is_ascii_digit()).starts_with(": 0x")
}

/// True for `shop.rb:7:in 'pay'`.
fn is_ruby_frame(line: &str) -> bool {
    line.split(' ').next().is_some_and(|index| index.ends_with(":in"))
}

/// True for `main.(*Cart).Pay(0xc000012345, {0x1, 0x2})`.
fn is_go_call(line: &str) -> bool {
    line.ends_with(')') && line.split_once('(').is_some_and(|(name, _)| !name.is_empty() && !name.contains(' '))
}
