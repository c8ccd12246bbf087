//! Syslog messages of RFC 5424 and RFC 3164, translated into OTLP log records.
//!
//! No message is refused. Where the header cannot be read, the rest is the text of the record. That is why `syslog_loose` is not
//! used: it loses the priority of a message without a timestamp, and drops malformed structured data.
//!
//! Start at [`Framer`] for a stream, and at [`MessageBatch`] for the messages.

mod device;
mod framing;
mod zones;

pub use framing::{Frame, Framer, Opening};
pub use zones::{SenderZone, SenderZones};

use crate::CodecError;
use crate::limits::TRANSLATED_ATTRIBUTES_MAX;
use crate::protobuf::text;
use crate::translation::{Attributes, COPIES_OF_LINE, HOST_NAME, Piece, RequestBuilder, SERVICE_NAME};
use basics::Timestamp;
use chrono::FixedOffset;
use core::net::IpAddr;
use log_parser::header_time::HeaderTime;
use log_parser::limits::LINE_NAME_BYTES_MAX;
use log_parser::time::parse_month;
use log_parser::{header_time, id_key, level};
use model::find_closing_quote;
use std::borrow::Cow;

/// The names of the severities, by their numbers.
pub(crate) const SEVERITIES: [&str; 8] = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];
const FACILITIES: [&str; 24] = [
    "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp", "ntp",
    "audit", "alert", "clock", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
];

/// The service of a message that names no program.
const UNNAMED: &str = "syslog";
/// The time of a message whose record may have another one.
const SENT_TIME_KEY: &str = "syslog.timestamp";
/// The offset from UTC in which that time was read, if neither the message nor the operator has named a zone.
const GUESSED_ZONE_KEY: &str = "outrigger.guessed_zone";
/// What a message takes besides its text while a batch is translated: its parts, its sender and time, and its record.
const PARSED_MESSAGE_BYTES: usize = size_of::<Message<'_>>() + 128;

/// Messages that are translated together. Seen together, buffered messages can be told from those of another zone.
#[derive(Debug, Default)]
pub struct MessageBatch {
    text: String,
    frames: Vec<BatchedFrame>,
}

/// A message of a batch.
#[derive(Debug, Clone, Copy)]
struct BatchedFrame {
    peer: IpAddr,
    piece: Piece,
    /// Where it ends in the batch's text.
    end: usize,
}

/// The parts of a message. A missing text is empty.
#[derive(Debug, Default)]
pub(crate) struct Message<'t> {
    /// Eight times the facility, plus the severity.
    priority: Option<u8>,
    pub(crate) time: Option<HeaderTime>,
    /// The time as it is written.
    time_text: &'t str,
    pub(crate) host: &'t str,
    pub(crate) program: &'t str,
    pub(crate) process: &'t str,
    message_id: &'t str,
    /// The code of a device's event, if it stands in the place of the program.
    event: &'t str,
    /// Its well-formed structured data, as it is written.
    data: &'t str,
    pub(crate) text: &'t str,
    /// The header is beyond doubt: it has a priority, or a host and a tag with a colon.
    pub(crate) is_certain: bool,
}

impl MessageBatch {
    /// Adds a message, unless it is blank. `peer` is the address of its sender, and names the host if the message does not.
    pub fn push(&mut self, message: &[u8], peer: IpAddr) {
        self.push_frame(Frame::whole(message), peer);
    }

    /// Like [`MessageBatch::push`], for what may be a piece of a message.
    pub fn push_frame(&mut self, frame: Frame<'_>, peer: IpAddr) {
        let length = frame.bytes.iter().rposition(|byte| !matches!(byte, b'\n' | b'\r' | 0)).map_or(0, |last| last + 1);
        if length == 0 {
            return;
        }
        let (message, _terminator) = frame.bytes.split_at(length);
        text::push_escaped(message, &mut self.text);
        self.frames.push(BatchedFrame { peer, piece: frame.piece, end: self.text.len() });
    }

    /// The number of messages.
    pub fn message_count(&self) -> usize {
        self.frames.len()
    }

    /// The memory that the batch holds.
    pub fn memory_bytes(&self) -> usize {
        self.text.capacity() + self.frames.capacity() * size_of::<BatchedFrame>()
    }

    /// The most that the batch holds while this message is added. Both copies of a buffer exist while it doubles.
    pub fn memory_bytes_with(&self, frame: &[u8]) -> usize {
        3 * (self.text.len() + text::escaped_length(frame) + (self.frames.len() + 2) * size_of::<BatchedFrame>())
    }

    /// About the limit that [`MessageBatch::translate`] needs, in bytes.
    pub fn translated_bytes(&self) -> usize {
        self.text.len() + self.frames.len() * PARSED_MESSAGE_BYTES
    }

    /// Appends a record for each message. The builder's time must be that at which they arrived.
    ///
    /// # Errors
    /// When the records grow beyond the builder's limit.
    pub fn translate(&self, zones: &SenderZones, out: &mut RequestBuilder) -> Result<(), CodecError> {
        out.hold(self.frames.len() * PARSED_MESSAGE_BYTES)?;
        let mut messages = Vec::with_capacity(self.frames.len());
        let mut start = 0;
        for frame in &self.frames {
            messages.push((frame.peer, Message::parse(self.text.get(start..frame.end).unwrap_or(""), out.now())));
            start = frame.end;
        }
        let times = zones.times(&messages, out.now());
        for (((peer, message), time), frame) in messages.iter().zip(times).zip(&self.frames) {
            out.reserve_scratch(COPIES_OF_LINE * (message.text.len() + message.data.len()))?;
            out.next_is(frame.piece);
            let guessed_zone = message.time.zip(time).and_then(|(sent, time)| zones.guess(sent, time, out.now()));
            message.write(*peer, time, guessed_zone, out);
        }
        out.check_size()
    }
}

/// True for a datagram that begins with a priority, as every syslog message does.
pub fn is_message(datagram: &[u8]) -> bool {
    framing::parse_opening(datagram) == Opening::Syslog
}

/// Writes the id of a process, which is not always a number.
pub(crate) fn write_process(process: &str, attributes: &mut Attributes<'_, '_>) {
    match process.parse() {
        Ok(pid) => attributes.int("process.pid", pid),
        Err(_) => attributes.text("syslog.procid", process),
    }
}

/// Restores the line breaks and tabs that rsyslog writes as `#012` and `#011`.
///
/// It takes an indented or a blank line, as stack traces have them, since `#012` may also be a colour or a number.
pub(crate) fn unescaped(text: &str) -> Cow<'_, str> {
    if memchr::memchr(b'#', text.as_bytes()).is_none() || !has_escaped_lines(text) {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.replace("#012", "\n").replace("#011", "\t").replace("#015", "\r"))
}

/// Whether a text has an escaped line break followed by indentation or a blank line.
fn has_escaped_lines(text: &str) -> bool {
    ["#012#011", "#012#012", "#012  "].iter().any(|lines| text.contains(lines))
}

impl<'t> Message<'t> {
    /// Reads a message. `now` gives the year to a date without one.
    pub(crate) fn parse(frame: &'t str, now: Timestamp) -> Message<'t> {
        let (priority, rest) = frame_priority(frame).map_or((None, frame), |(priority, rest)| (Some(priority), rest));
        let with_header = priority.and_then(|_| Message::rfc5424(rest)).or_else(|| {
            let usual = Message::rfc3164(rest, now);
            let has_program = usual.as_ref().is_some_and(Message::has_clear_program);
            if has_program || priority.is_none() { usual } else { device::parse(rest, now).or(usual) }
        });
        let message = with_header.unwrap_or_else(|| Message { text: rest, ..Message::default() });
        Message { priority, is_certain: message.is_certain || priority.is_some(), ..message }
    }

    /// Whether it has a host, and a program that a colon or a process id marks as one.
    fn has_clear_program(&self) -> bool {
        !self.host.is_empty() && !self.program.is_empty() && (self.is_certain || !self.process.is_empty())
    }

    fn write(
        &self,
        peer: IpAddr,
        time: Option<Timestamp>,
        guessed_zone: Option<FixedOffset>,
        out: &mut RequestBuilder,
    ) {
        out.resource(|resource| {
            resource.text(SERVICE_NAME, if self.program.is_empty() { UNNAMED } else { self.program });
            match self.host {
                "" => resource.text(HOST_NAME, &peer.to_string()),
                host => resource.text(HOST_NAME, host),
            }
        });
        // The sender cannot be told of a rejection, and a device whose clock was never set has no other way to be heard.
        let rejected_time = time.filter(|time| !out.accepts(*time));
        let time = if rejected_time.is_some() { None } else { time };
        out.line(time, self.severity(), &unescaped(self.text), |attributes| {
            if let Some(sent) = rejected_time {
                attributes.text(SENT_TIME_KEY, &sent.to_string());
            } else if let Some(zone) = guessed_zone {
                attributes.text(SENT_TIME_KEY, self.time_text);
                attributes.text(GUESSED_ZONE_KEY, &zone.to_string());
            }
            self.each_field(&mut |key, value| attributes.text(key, value));
            write_process(self.process, attributes);
        });
    }

    /// The name of its severity; empty without a priority.
    pub(crate) fn severity(&self) -> &'static str {
        self.priority.and_then(|priority| SEVERITIES.get(usize::from(priority % 8))).unwrap_or(&"")
    }

    /// Passes on its facility, its message id and its structured data.
    ///
    /// An element and a parameter are joined with a dot. That gives the same key after syslog-ng has relayed a message, which
    /// moves the start of a dotted name into the element.
    pub(crate) fn each_field(&self, each: &mut dyn FnMut(&str, &str)) {
        each(
            "syslog.facility",
            self.priority.and_then(|priority| FACILITIES.get(usize::from(priority / 8))).unwrap_or(&""),
        );
        each("syslog.msgid", self.message_id);
        each("syslog.event", self.event);
        structured_data(self.data, &mut |element, name, value| {
            let key = match id_key(name) {
                Some(key) => key.to_owned(),
                None if name.is_empty() => element.to_owned(),
                None => format!("{element}.{name}"),
            };
            each(&key, &parameter_value(value));
        });
    }

    /// Reads `1 TIME HOST PROGRAM PROCESS ID DATA TEXT`, where a dash is a missing value.
    fn rfc5424(rest: &'t str) -> Option<Message<'t>> {
        let mut parts = rest.strip_prefix("1 ")?.splitn(6, ' ');
        let time_text = next_field(&mut parts)?;
        let host = next_field(&mut parts)?;
        let program = next_field(&mut parts)?;
        let process = next_field(&mut parts)?;
        let message_id = next_field(&mut parts)?;
        let time = match time_text {
            "" => None,
            written => Some(header_time::find(written, Timestamp(0))?),
        };
        let rest = parts.next().unwrap_or("");
        let (data, text) = match rest.strip_prefix("- ").or((rest == "-").then_some("")) {
            Some(text) => ("", text),
            None => structured_data(rest, &mut |_, _, _| ()).unwrap_or(("", rest)),
        };
        // rsyslog keeps the space that followed the tag.
        let text = text.strip_prefix(' ').unwrap_or(text).trim_start_matches('\u{feff}');
        let message =
            Message { time, time_text, host, process, message_id, data, text, is_certain: true, ..Message::default() };
        // A relay takes the code of a device's event for the name of a program.
        if program.starts_with('%') || device::is_event_code(program) {
            return Some(Message { event: program, ..message });
        }
        Some(Message { program, ..message })
    }

    /// Reads `TIME HOST PROGRAM[PROCESS]: TEXT`. Senders leave out the host, the process or the colon, so a word that may also
    /// begin the text stays in the text.
    fn rfc3164(rest: &'t str, now: Timestamp) -> Option<Message<'t>> {
        let start = rest.strip_prefix(' ').unwrap_or(rest);
        let time = header_time::find(start, now).filter(|time| time.bytes.0 == 0)?;
        let (written, header) = start.split_at_checked(time.bytes.1)?;
        let is_rfc3339 = time.zone.is_some() && !written.contains(' ');
        let header = header.strip_prefix(' ')?;
        if !is_rfc3339 && parse_month(written.as_bytes().get(..3).unwrap_or_default()).is_none() {
            return None;
        }
        let (first, after) = header.split_once(' ').unwrap_or((header, ""));
        // An application's own line may begin with a time too, but has its level where a host would be.
        if level::from_text(first.trim_matches(['[', ']', ':'])).is_some() || first.starts_with(['[', '-', '|']) {
            return None;
        }
        let has_host = is_name(first) && !first.ends_with([':', ']']) && !after.is_empty();
        let (host, after_host) = if has_host { (first, after) } else { ("", header) };
        let (tag, text) = after_host.split_once(' ').unwrap_or((after_host, ""));
        let name = tag.strip_suffix(':').unwrap_or(tag);
        let (program, process) = name.split_once('[').map_or((name, ""), |(name, id)| (name, id.trim_end_matches(']')));
        let message = Message { time: Some(time), time_text: written, text: header, ..Message::default() };
        if is_program(program) && (tag.ends_with(':') || !process.is_empty()) {
            // `payment failed: no card` has the same form, so a file needs another sign. Applications write `Z` or
            // milliseconds, and syslog daemons an offset and microseconds.
            let is_time_of_daemon = !is_rfc3339 || written.len() == "2026-12-29T10:00:00.000000+09:00".len();
            let is_word_of_daemon = is_time_of_daemon && !host.starts_with(char::is_uppercase);
            let has_sign = !process.is_empty() || program == "kernel" || is_host_name(host) || is_word_of_daemon;
            let is_certain = has_host && tag.ends_with(':') && !written.ends_with('Z') && has_sign;
            return Some(Message { host, program, process, text, is_certain, ..message });
        }
        // A level or a kind of event begins the text, so the word before it is the host.
        let begins_text = tag.ends_with(':')
            && (tag.starts_with('%') || device::is_event_code(name) || level::from_text(name).is_some());
        let has_plain_host = has_host && begins_text && !name.starts_with(char::is_lowercase);
        if !is_host_name(host) && !has_plain_host {
            return Some(message);
        }
        // Relaying a message of RFC 5424, rsyslog writes the tag without a colon.
        let is_bare_tag = is_program(program) && !text.is_empty() && tag.starts_with(char::is_lowercase);
        // A daemon has written a device's message to a file.
        let is_certain = tag.ends_with(':') && device::is_event_code(name) && after_host.contains('%') && !is_rfc3339;
        Some(Message { host, program: if is_bare_tag { program } else { "" }, text: after_host, is_certain, ..message })
    }
}

/// Takes a header field. The nil value `-` becomes empty.
fn next_field<'t>(parts: &mut impl Iterator<Item = &'t str>) -> Option<&'t str> {
    parts.next().filter(|part| is_name(part)).map(|part| if part == "-" { "" } else { part })
}

/// True for a word that is more likely a host than the start of a sentence: `web-1`, `db.shop` or `localhost`.
fn is_host_name(word: &str) -> bool {
    let has_sign = word.trim_end_matches('.').bytes().any(|byte| !byte.is_ascii_alphabetic());
    word.bytes().all(|byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.' | b'_' | b':'))
        && (has_sign || word == "localhost")
}

/// False for what begins a text instead: a level, JSON, a pair, or the kind of event that switches write as `%LINK-3-UPDOWN`.
fn is_program(word: &str) -> bool {
    let is_level = word.bytes().all(|byte| byte.is_ascii_uppercase()) && level::from_text(word).is_some();
    is_name(word) && !is_level && !word.contains(['%', '{', '"', '=']) && !device::is_event_code(word)
}

/// Reads `<134>`.
fn frame_priority(frame: &str) -> Option<(u8, &str)> {
    let (digits, rest) = frame.strip_prefix('<')?.split_once('>')?;
    Some((digits.parse().ok().filter(|priority| usize::from(*priority) < 8 * FACILITIES.len())?, rest))
}

fn is_name(word: &str) -> bool {
    (1..=LINE_NAME_BYTES_MAX).contains(&word.len())
}

/// Reads `[id name="value"]…`, and returns it and the text after it.
///
/// `each` gets the element, name and escaped value of each parameter. An element without parameters has the value `true`.
fn structured_data<'t>(written: &'t str, each: &mut dyn FnMut(&str, &str, &str)) -> Option<(&'t str, &'t str)> {
    let mut rest = written;
    let mut count = 0;
    while let Some(element) = rest.strip_prefix('[') {
        let id;
        (id, rest) = element.split_at_checked(element.find([' ', ']'])?).filter(|(id, _)| is_name(id))?;
        if rest.starts_with(']') {
            each(id, "", "true");
            count += 1;
        }
        while !rest.starts_with(']') {
            let (name, quoted) =
                rest.strip_prefix(' ')?.split_once("=\"").filter(|(name, _)| !name.contains([' ', ']']))?;
            let end = find_closing_quote(quoted.as_bytes(), 0, b'"')?;
            each(id, name, quoted.get(..end)?);
            count += 1;
            rest = quoted.get(end + 1..)?;
        }
        rest = rest.get(1..)?;
    }
    if !(1..=TRANSLATED_ATTRIBUTES_MAX).contains(&count) {
        return None;
    }
    Some((written.get(..written.len() - rest.len())?, rest.strip_prefix(' ').unwrap_or(rest)))
}

/// Resolves `\"`, `\\` and `\]`. Any other backslash is an ordinary character.
fn parameter_value(written: &str) -> String {
    let mut value = String::with_capacity(written.len());
    let mut characters = written.chars().peekable();
    while let Some(character) = characters.next() {
        value.push(
            characters.next_if(|next| character == '\\' && matches!(next, '"' | '\\' | ']')).unwrap_or(character),
        );
    }
    value
}

#[cfg(test)]
mod tests;
