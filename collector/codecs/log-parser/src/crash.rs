//! Finds a crash or a stack trace in plain text, as Python, Java, Node.js, .NET, Go, Rust, Ruby, PHP and C++ print it.
//!
//! The name of an exception is not enough, because sentences mention them too. It takes a runtime's own words, or frames.
//!
//! Start at [`find`].

use crate::limits::CRASH_LINES_BEFORE_MAX;

const TRACEBACK: &str = "Traceback (most recent call last):";

/// A stack trace, or the last words of a process.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Crash<'t> {
    /// The offset of its first line.
    pub start: usize,
    /// The type of the exception; empty if it is not named.
    pub kind: &'t str,
    /// The message of the exception.
    pub message: &'t str,
}

/// False when [`find`] would find nothing. It is quick, and needs no valid UTF-8.
#[inline]
pub fn may_be_in(text: &[u8]) -> bool {
    let text = text.trim_ascii_end();
    let is_uncaught = matches!(
        text.first_chunk::<4>(),
        Some(b"Exce" | b"Unha" | b"Unca" | b"pani" | b"fata" | b"Fata" | b"FATA" | b"thre" | b"PHP " | b"term")
    );
    is_uncaught || text.ends_with(b"Error)") || memchr::memchr(b'\n', text).is_some()
}

/// Finds the first crash in a text.
pub fn find(text: &str) -> Option<Crash<'_>> {
    if !may_be_in(text.as_bytes()) {
        return None;
    }
    let mut offset = 0;
    let mut preamble = None;
    let mut named = None;
    // The lines between the name of an exception and its frames are its message, which may quote other exceptions. Only the
    // first line of the text may be a logger's own message that looks like such a name.
    let mut message_start = None;
    for whole in text.split_inclusive('\n').take(CRASH_LINES_BEFORE_MAX) {
        let start = offset;
        let line = whole.trim_end();
        offset += whole.len();
        let rest = text.get(offset..)?;
        if is_traceback(line) && !rest.is_empty() {
            let (kind, message) = python_headline(text).unwrap_or_default();
            return Some(Crash { start, kind, message });
        }
        // A syntax error has a frame, but no first line.
        if let Some((kind, message)) = is_python_frame(line).then(|| after_python_frames(rest, false)).flatten() {
            return Some(Crash { start, kind, message });
        }
        if let Some((kind, message)) = uncaught(line, rest) {
            return Some(Crash { start, kind, message: message_or_below(message, line, rest) });
        }
        if is_goroutine(line)
            && let Some(crash) = recovered_panic(text, start)
        {
            return Some(crash);
        }
        if is_frame(line) && start > 0 {
            let crash = named.unwrap_or(Crash { start: 0, kind: "", message: "" });
            return Some(Crash { start: preamble.unwrap_or(crash.start), ..crash });
        }
        if is_node_location(line) {
            preamble = Some(start);
        } else if let Some((kind, message)) = headline(line)
            && matches!(message_start, None | Some(0))
        {
            named = Some(Crash { start, kind, message: message_or_below(message, line, rest) });
            message_start = Some(start);
        } else if let Some((kind, message)) = headline_within(line)
            && message_start.is_none()
        {
            named = Some(Crash { start, kind, message });
        }
    }
    None
}

/// True for the first line of a traceback of Python.
pub fn is_traceback(line: &str) -> bool {
    line.ends_with(TRACEBACK)
}

/// True for `  File "shop.py", line 7`.
pub fn is_python_frame(line: &str) -> bool {
    line.starts_with("  File \"") && line.contains("\", line ")
}

/// True for a frame of Java, Node.js, .NET or Ruby.
pub fn is_frame(line: &str) -> bool {
    let frame = line.trim_start();
    frame.len() < line.len()
        && (frame.starts_with("at ") && frame.contains(['(', ':'])
            || frame.starts_with("from ") && frame.contains(":in "))
}

/// True for `goroutine 7 [running]:`, which begins a stack trace of Go.
pub fn is_goroutine(line: &str) -> bool {
    line.starts_with("goroutine ") && line.ends_with("]:")
}

/// True for the message with which Go's `net/http` reports a panic. `slog` passes it on as an ordinary record.
#[inline]
pub fn is_handler_panic(message: &str) -> bool {
    message.starts_with("http: panic serving ") || message.starts_with("http2: panic serving ")
}

/// Reads a panic that a handler of Go has logged with its stack trace. `None` for a mere dump of goroutines.
fn recovered_panic(text: &str, stack_start: usize) -> Option<Crash<'_>> {
    let (header, stack) = text.split_at_checked(stack_start)?;
    if !stack.contains("\npanic(") {
        return None;
    }
    // An agent may have joined it to the line before.
    let before = header.rsplit_once("panic").map_or("", |(before, _)| before);
    let start = before.rfind('\n').map_or(0, |end| end + 1);
    let first = text.get(start..)?.lines().next()?;
    // net/http writes `http: panic serving 10.0.0.7:51234: MESSAGE`.
    let labelled = first.split_once("panic").and_then(|(_, rest)| rest.split_once(": "));
    Some(Crash { start, kind: "panic", message: labelled.map_or(first, |(_, message)| message) })
}

/// True for `/srv/shop.js:12`, which Node.js prints above the line that threw.
pub fn is_node_location(line: &str) -> bool {
    ["/", "file://", "node:"].iter().any(|start| line.starts_with(start))
        && !line.contains(' ')
        && line.rsplit_once(':').is_some_and(|(_, number)| number.parse::<u32>().is_ok())
}

/// The type and message of a line with which a runtime reports an uncaught error. `rest` is the text after the line.
pub fn uncaught<'t>(line: &'t str, rest: &'t str) -> Option<(&'t str, &'t str)> {
    let next = rest.lines().next().unwrap_or("").trim();
    if let Some(thread) = line.strip_prefix("Exception in thread \"") {
        return Some(typed(thread.split_once("\" ")?.1));
    }
    if let Some(text) =
        line.strip_prefix("Unhandled exception. ").or_else(|| line.strip_prefix("Unhandled Exception: "))
    {
        return Some(typed(text));
    }
    if let Some(text) = line.strip_prefix("PHP ").unwrap_or(line).strip_prefix("Fatal error: ") {
        return Some(text.trim_start().strip_prefix("Uncaught ").map_or(("Fatal error", text.trim_start()), typed));
    }
    if let Some(text) = line.strip_prefix("Uncaught ") {
        return headline(text);
    }
    if let Some(name) = line.strip_prefix("terminate called after throwing an instance of '") {
        return Some((name.trim_end_matches('\''), next.strip_prefix("what():").unwrap_or("").trim_start()));
    }
    if line.starts_with("thread '") && line.contains(" panicked at ") {
        return Some(("panic", if line.ends_with(':') { next } else { line.split_once(" panicked at ")?.1 }));
    }
    let labelled = line
        .split_once(": ")
        .filter(|(kind, _)| ["panic", "fatal error", "Fatal Python error", "FATAL ERROR"].contains(kind));
    labelled.or_else(|| ruby_headline(line))
}

/// Reads `shop.rb:7:in 'pay': no card (ArgumentError)`.
fn ruby_headline(line: &str) -> Option<(&str, &str)> {
    let (text, kind) = line.strip_suffix(')')?.rsplit_once(" (")?;
    let (index, message) = text.split_once("': ")?;
    let is_position = index.split_once(":in ").is_some_and(|(file, _)| !file.contains(' '));
    (is_position && is_type_name(kind)).then_some((kind, message))
}

/// The type and message in the first line without indentation after the last frames of Python.
pub(crate) fn python_headline(text: &str) -> Option<(&str, &str)> {
    match text.split_once("Exception Group Traceback (most recent call last):") {
        Some((_, frames)) => after_python_frames(frames, true),
        None => after_python_frames(text.rsplit_once(TRACEBACK)?.1, false),
    }
}

fn after_python_frames(frames: &str, is_group: bool) -> Option<(&str, &str)> {
    // An exception group draws a margin around its tracebacks.
    let mut lines =
        frames.lines().map(|line| if is_group { line.trim_start().strip_prefix("| ").unwrap_or(line) } else { line });
    let line = lines.find(|line| !line.is_empty() && !line.starts_with([' ', '>']))?;
    let (kind, message) = typed(line);
    let below = lines.find(|line| !line.trim().is_empty()).unwrap_or("");
    is_type_name(kind).then(|| (kind, message_or_below(message, line, below)))
}

/// Splits `KeyError: card` at its colon.
fn typed(text: &str) -> (&str, &str) {
    text.split_once(": ").unwrap_or((text.trim_end_matches(':'), ""))
}

/// The message on the line of an exception's name. If only a colon follows the name, it is the first line of `rest` with any text.
pub(crate) fn message_or_below<'t>(message: &'t str, line: &str, rest: &'t str) -> &'t str {
    if !message.is_empty() || !line.trim_end().ends_with(':') {
        return message;
    }
    rest.lines().find(|below| !below.trim().is_empty()).filter(|below| !is_frame(below)).map_or("", str::trim)
}

/// The type and the message in `java.io.IOException: disk full`.
pub fn headline(line: &str) -> Option<(&str, &str)> {
    let (kind, message) = typed(line);
    // Node.js adds a code, as in `Error [ERR_MODULE_NOT_FOUND]`, and .NET a number.
    let kind = kind.split_once(" [").or_else(|| kind.split_once(" (0x")).map_or(kind, |(kind, _)| kind);
    let class = exception_class(kind);
    // `Timeout: 5s` is a sentence, and a stack trace of Go begins with a function such as `main.Charge`.
    let is_type = is_named_like_one(class) || class.len() < kind.len() && !message.is_empty();
    (is_type_name(kind) && is_type).then_some((kind, message))
}

/// Like [`headline`], after a logger's header or message.
fn headline_within(line: &str) -> Option<(&str, &str)> {
    let mut starts = line.match_indices(' ').map(|(at, _)| at + 1);
    starts.find_map(|start| {
        let rest = line.get(start..)?;
        let kind = rest.split(' ').next()?.strip_suffix(':')?;
        (is_type_name(kind) && is_named_like_one(exception_class(kind))).then(|| headline(rest))?
    })
}

fn exception_class(kind: &str) -> &str {
    kind.rsplit(['.', ':', '\\']).next().unwrap_or(kind)
}

/// Whether a class has a name that is usual for exceptions.
pub fn is_named_like_one(class: &str) -> bool {
    class.contains("Error") || class.contains("Exception")
}

fn is_type_name(kind: &str) -> bool {
    kind.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b':' | b'_' | b'$' | b'<' | b'>'))
        && (exception_class(kind).starts_with(|first: char| first.is_ascii_uppercase()) || kind.ends_with("error"))
}
