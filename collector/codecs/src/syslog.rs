//! Syslog messages of RFC 5424 and RFC 3164, translated into OTLP log records.
//!
//! No message is refused. Where the header cannot be read, the rest is the text of the record. That is why `syslog_loose` is not
//! used: it loses the priority of a message without a timestamp, and drops malformed structured data.
//!
//! Start at [`Framer`] for a stream, and at [`write`] for one message.

mod framing;

pub use framing::Framer;

use crate::limits::{LINE_NAME_BYTES_MAX, SYSLOG_SKEW_MAX, TRANSLATED_ATTRIBUTES_MAX};
use crate::log_line::header_time::{self, HeaderTime};
use crate::log_line::time::month_of;
use crate::log_line::{id_key, level};
use crate::protobuf::text;
use crate::translation::{Attributes, HOST_NAME, RequestBuilder, SERVICE_NAME};
use basics::Timestamp;
use model::Zone;
use std::borrow::Cow;

/// The names of the severities, by their numbers.
pub(crate) const SEVERITIES: [&str; 8] = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];
const FACILITIES: [&str; 24] = [
    "kern", "user", "mail", "daemon", "auth", "syslog", "lpr", "news", "uucp", "cron", "authpriv", "ftp", "ntp",
    "audit", "alert", "clock", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7",
];

/// The service of a message that names no program.
const UNNAMED: &str = "syslog";
const QUARTER_HOUR_NANOS: i64 = 15 * 60 * 1_000_000_000;

/// The zone of times that name none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SenderZone {
    /// This one.
    Fixed(Zone),
    /// The zone whose clocks show that time at the moment, or else this one.
    Detected(Zone),
}

/// The parts of a message. A missing text is empty.
#[derive(Debug, Default)]
pub(crate) struct Message<'t> {
    /// Eight times the facility, plus the severity.
    priority: Option<u8>,
    pub(crate) time: Option<HeaderTime>,
    pub(crate) host: &'t str,
    pub(crate) program: &'t str,
    pub(crate) process: &'t str,
    message_id: &'t str,
    /// The element, name and escaped value of each parameter.
    parameters: Vec<(&'t str, &'t str, &'t str)>,
    pub(crate) text: &'t str,
    /// The header is beyond doubt: it has a priority, or a host and a tag with a colon.
    pub(crate) is_certain: bool,
}

/// Appends a message as a record. `peer` is the address of its sender, and names the host if the message does not.
pub fn write(frame: &[u8], peer: &str, zone: SenderZone, out: &mut RequestBuilder) {
    let frame = text::lossy(frame);
    let frame = frame.trim_end_matches(['\n', '\r', '\0']);
    if frame.is_empty() {
        return;
    }
    let message = Message::parse(frame, out.now());
    let time = message.time.map(|time| moment_of(time, zone, out.now()));
    out.resource(|resource| {
        resource.text(SERVICE_NAME, if message.program.is_empty() { UNNAMED } else { message.program });
        resource.text(HOST_NAME, if message.host.is_empty() { peer } else { message.host });
    });
    out.line((time, message.severity(), &unescaped(message.text)), |attributes| {
        message.each_field(&mut |key, value| attributes.text(key, value));
        write_process(message.process, attributes);
    });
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
    let has_lines = || ["#012#011", "#012#012", "#012  "].iter().any(|lines| text.contains(lines));
    if memchr::memchr(b'#', text.as_bytes()).is_none() || !has_lines() {
        return Cow::Borrowed(text);
    }
    Cow::Owned(text.replace("#012", "\n").replace("#011", "\t").replace("#015", "\r"))
}

impl<'t> Message<'t> {
    /// Reads a message. `now` gives the year to a date without one.
    pub(crate) fn parse(frame: &'t str, now: Timestamp) -> Message<'t> {
        let (priority, rest) = priority_of(frame).map_or((None, frame), |(priority, rest)| (Some(priority), rest));
        let with_header = priority.and_then(|_| Message::rfc5424(rest)).or_else(|| Message::rfc3164(rest, now));
        let message = with_header.unwrap_or_else(|| Message { text: rest, ..Message::default() });
        Message { priority, is_certain: message.is_certain || priority.is_some(), ..message }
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
        for (element, name, value) in &self.parameters {
            let key = match id_key(name) {
                Some(key) => key.to_owned(),
                None if name.is_empty() => (*element).to_owned(),
                None => format!("{element}.{name}"),
            };
            each(&key, &parameter_value(value));
        }
    }

    /// Reads `1 TIME HOST PROGRAM PROCESS ID DATA TEXT`, where a dash is a missing value.
    fn rfc5424(rest: &'t str) -> Option<Message<'t>> {
        let mut parts = rest.strip_prefix("1 ")?.splitn(6, ' ');
        let mut field = || parts.next().filter(|part| is_name(part)).map(|part| if part == "-" { "" } else { part });
        let (time, host, program, process, message_id) = (field()?, field()?, field()?, field()?, field()?);
        let time = match time {
            "" => None,
            written => Some(header_time::find(written, Timestamp(0))?),
        };
        let rest = parts.next().unwrap_or("");
        let (parameters, text) = match rest.strip_prefix("- ").or((rest == "-").then_some("")) {
            Some(text) => (Vec::new(), text),
            None => structured_data(rest).unwrap_or((Vec::new(), rest)),
        };
        // rsyslog keeps the space that followed the tag.
        let text = text.strip_prefix(' ').unwrap_or(text).trim_start_matches('\u{feff}');
        Some(Message { priority: None, time, host, program, process, message_id, parameters, text, is_certain: true })
    }

    /// Reads `TIME HOST PROGRAM[PROCESS]: TEXT`. Senders leave out the host, the process or the colon.
    fn rfc3164(rest: &'t str, now: Timestamp) -> Option<Message<'t>> {
        let start = rest.strip_prefix(' ').unwrap_or(rest);
        let time = header_time::find(start, now).filter(|time| time.bytes.0 == 0)?;
        let (written, header) = start.split_at_checked(time.bytes.1)?;
        let is_rfc3339 = time.zone.is_some() && !written.contains(' ');
        let header = header
            .strip_prefix(' ')
            .filter(|_| is_rfc3339 || month_of(written.as_bytes().get(..3).unwrap_or_default()).is_some())?;
        let (first, after) = header.split_once(' ').unwrap_or((header, ""));
        // An application's own line may begin with a time too, but has its level where a host would be.
        if level::of_text(first.trim_matches(['[', ']', ':'])).is_some() || first.starts_with(['[', '-', '|']) {
            return None;
        }
        let has_host = is_name(first) && !first.ends_with([':', ']']) && !after.is_empty();
        let (host, header) = if has_host { (first, after) } else { ("", header) };
        let (tag, text) = header.split_once(' ').unwrap_or((header, ""));
        let mut message = Message { time: Some(time), host, text: header, ..Message::default() };
        let name = tag.strip_suffix(':').unwrap_or(tag);
        let (program, process) = name.split_once('[').map_or((name, ""), |(name, id)| (name, id.trim_end_matches(']')));
        // Relaying a message of RFC 5424, rsyslog writes the tag without a colon.
        let is_bare_tag = has_host && !text.is_empty() && tag.starts_with(char::is_alphabetic);
        if is_name(program) && (tag.ends_with(':') || !process.is_empty() || is_bare_tag) {
            (message.program, message.process, message.text) = (program, process, text);
            // Applications write `Z`, and syslog daemons an offset.
            message.is_certain = has_host && tag.ends_with(':') && !written.ends_with('Z');
        }
        Some(message)
    }
}

/// Reads `<134>`.
fn priority_of(frame: &str) -> Option<(u8, &str)> {
    let (digits, rest) = frame.strip_prefix('<')?.split_once('>')?;
    Some((digits.parse().ok().filter(|priority| usize::from(*priority) < 8 * FACILITIES.len())?, rest))
}

fn is_name(word: &str) -> bool {
    (1..=LINE_NAME_BYTES_MAX).contains(&word.len())
}

type Parameters<'t> = Vec<(&'t str, &'t str, &'t str)>;

/// Reads `[id name="value"]…`, and returns the text after it. An element without parameters has the value `true`.
fn structured_data(mut rest: &str) -> Option<(Parameters<'_>, &str)> {
    let mut parameters = Vec::new();
    rest.starts_with('[').then_some(())?;
    while let Some(element) = rest.strip_prefix('[') {
        let id;
        (id, rest) = element.split_at_checked(element.find([' ', ']'])?).filter(|(id, _)| is_name(id))?;
        parameters.extend(rest.starts_with(']').then_some((id, "", "true")));
        while !rest.starts_with(']') {
            let (name, quoted) =
                rest.strip_prefix(' ')?.split_once("=\"").filter(|(name, _)| !name.contains([' ', ']']))?;
            let mut is_escaped = false;
            let end = quoted.bytes().position(|byte| {
                let is_end = byte == b'"' && !is_escaped;
                is_escaped = byte == b'\\' && !is_escaped;
                is_end
            })?;
            parameters.push((id, name, quoted.get(..end)?));
            rest = quoted.get(end + 1..).filter(|_| parameters.len() <= TRANSLATED_ATTRIBUTES_MAX)?;
        }
        rest = rest.get(1..).filter(|_| parameters.len() <= TRANSLATED_ATTRIBUTES_MAX)?;
    }
    Some((parameters, rest.strip_prefix(' ').unwrap_or(rest)))
}

/// Resolves `\"`, `\\` and `\]`. Any other backslash is an ordinary character.
fn parameter_value(written: &str) -> String {
    let (mut value, mut characters) = (String::with_capacity(written.len()), written.chars().peekable());
    while let Some(character) = characters.next() {
        value.push(
            characters.next_if(|next| character == '\\' && matches!(next, '"' | '\\' | ']')).unwrap_or(character),
        );
    }
    value
}

fn moment_of(time: HeaderTime, zone: SenderZone, now: Timestamp) -> Timestamp {
    match (zone, time.zone) {
        (SenderZone::Detected(usual), None) => {
            let ahead = time.shown.0.saturating_sub(now.0);
            let quarters = ahead.saturating_add(QUARTER_HOUR_NANOS / 2).div_euclid(QUARTER_HOUR_NANOS);
            // Zones are whole or half hours apart, except Nepal's.
            let is_zone = (-48..=56).contains(&quarters) && (quarters % 2 == 0 || quarters == 23);
            let moment = is_zone.then(|| Timestamp(time.shown.0 - quarters * QUARTER_HOUR_NANOS));
            let is_now = |moment: &Timestamp| u128::from(moment.0.abs_diff(now.0)) <= SYSLOG_SKEW_MAX.as_nanos();
            moment.filter(is_now).unwrap_or_else(|| time.in_zone(usual))
        }
        (SenderZone::Detected(zone) | SenderZone::Fixed(zone), _) => time.in_zone(zone),
    }
}

#[cfg(test)]
mod tests;
