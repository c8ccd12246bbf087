//! A line of a file without its wrapper, and the record that it becomes.

use super::kubectl::{self, Stamps};
use super::{Origin, journal, slow_query, w3c};
use crate::syslog::{self, Message};
use crate::translation::document::{Document, SERVICE_KEYS};
use crate::translation::{Attributes, HOST_NAME, LogRecord, Piece, RequestBuilder, SERVICE_NAME};
use basics::Timestamp;
use log_parser::limits::LINE_NAME_BYTES_MAX;
use log_parser::pod_name;
use model::logfmt::{self, RawValue};
use model::{LineSyntax, Zone, json};

/// A line, and what its wrapper says. A missing text is empty.
#[derive(Debug, Default)]
pub(super) struct Entry {
    pub(super) text: String,
    pub(super) time: Option<Timestamp>,
    /// When it was read, if it has no time and was written while the file was being followed.
    pub(super) read_at: Option<Timestamp>,
    /// The name of a syslog severity.
    pub(super) priority: &'static str,
    /// The severity number, if only the layout of its file shows it.
    pub(super) severity: Option<u8>,
    pub(super) program: String,
    pub(super) process: String,
    pub(super) host: String,
    pub(super) wrapper: Wrapper,
    /// Which piece of a long line it is.
    pub(super) piece: Piece,
}

#[derive(Debug, Default)]
pub(super) enum Wrapper {
    #[default]
    None,
    /// Docker's JSON, or the format of containerd and CRI-O.
    Container {
        is_stderr: bool,
        is_partial: bool,
        /// The text is in the line as it was written, and not in a JSON string.
        is_cri: bool,
        /// The object that Docker writes for its log options `tag`, `labels` and `env`.
        attributes: String,
    },
    Syslog {
        fields: Vec<(String, String)>,
    },
    /// The prefix of `docker compose logs`.
    Compose {
        container: String,
    },
    /// The prefix of `kubectl logs`, which joins the two names with a slash.
    Pod {
        pod_and_container: String,
    },
    /// A row of the W3C format.
    Columns {
        fields: Vec<(String, String)>,
    },
    /// An object of `journalctl -o json`.
    Journal {
        object: String,
        is_omitted: bool,
    },
}

impl Entry {
    /// Opens the wrapper of a line, if it has one.
    pub(super) fn from_line(line: &str, stamps: &mut Stamps, zone: Zone, now: Timestamp) -> Entry {
        let opened = match LineSyntax::new(line.as_bytes()) {
            LineSyntax::Json => docker(line).or_else(|| journal::entry(line)),
            LineSyntax::Plain => cri(line)
                .or_else(|| kubectl::open_prefixed(line))
                .or_else(|| stamps.open(line, now))
                .or_else(|| syslog(line, zone, now)),
            LineSyntax::Logfmt => None,
        };
        opened.unwrap_or_else(|| Entry { text: line.to_owned(), ..Entry::default() })
    }

    /// Tells apart the streams that a file interleaves.
    pub(super) fn writer_name(&self) -> &str {
        match &self.wrapper {
            Wrapper::Container { is_stderr: true, .. } => "stderr",
            Wrapper::Compose { container } => container,
            Wrapper::Pod { pod_and_container } => pod_and_container,
            Wrapper::None
            | Wrapper::Container { .. }
            | Wrapper::Syslog { .. }
            | Wrapper::Journal { .. }
            | Wrapper::Columns { .. } => "",
        }
    }

    /// True when a later line comes from the same process. A line without a wrapper may continue any.
    pub(super) fn has_writer_of(&self, later: &Entry) -> bool {
        matches!(later.wrapper, Wrapper::None)
            || (&self.host, &self.program, &self.process) == (&later.host, &later.program, &later.process)
    }

    pub(super) fn write(&self, origin: &Origin, out: &mut RequestBuilder) {
        let text = self.text.trim_end();
        let is_document = LineSyntax::new(text.as_bytes()) == LineSyntax::Json
            && matches!(
                self.wrapper,
                Wrapper::None | Wrapper::Container { .. } | Wrapper::Compose { .. } | Wrapper::Pod { .. }
            );
        let mut document = is_document.then(|| Document::read(text));
        if let Some(document) = &mut document {
            document.severity = self.severity.unwrap_or(0);
        }
        out.resource(|resource| {
            match (origin.service_for(&self.program), &document) {
                (None, Some(document)) => document.describe(origin.file_service(), resource),
                (service, _) => {
                    let service = service.or_else(|| logfmt_service(text));
                    resource.text(SERVICE_NAME, service.unwrap_or(origin.file_service()));
                    resource.text(HOST_NAME, &self.host);
                }
            }
            origin.describe(resource);
            match &self.wrapper {
                Wrapper::Container { is_stderr, attributes, .. } => {
                    resource.text("log.iostream", if *is_stderr { "stderr" } else { "stdout" });
                    json::members(attributes, &mut |key, value| resource.json(&json::unescaped(key), value));
                }
                Wrapper::Journal { object, .. } => journal::describe(object, resource),
                Wrapper::Compose { container } => resource.text("container.name", container),
                Wrapper::Pod { pod_and_container } => describe_pod(pod_and_container, resource),
                Wrapper::None | Wrapper::Syslog { .. } | Wrapper::Columns { .. } => {}
            }
        });
        out.next_is(self.piece);
        if let Some(document) = document {
            return document.write(self.time, out);
        }
        match self.severity {
            Some(severity) if self.priority.is_empty() => {
                let record = LogRecord { time: self.time, severity, severity_text: "", body: text.as_bytes() };
                out.log(record, |attributes| self.write_fields(attributes));
            }
            Some(_) | None => out.line(self.time, self.priority, text, |attributes| self.write_fields(attributes)),
        }
    }

    fn write_fields(&self, attributes: &mut Attributes<'_, '_>) {
        match &self.wrapper {
            Wrapper::Syslog { fields } => {
                for (key, value) in fields {
                    attributes.text(key, value);
                }
            }
            Wrapper::Journal { object, .. } => journal::write_fields(object, attributes),
            Wrapper::Columns { fields } => w3c::write_fields(fields, attributes),
            Wrapper::None | Wrapper::Container { .. } | Wrapper::Compose { .. } | Wrapper::Pod { .. } => {}
        }
        if slow_query::is_start(&self.text) {
            slow_query::write_fields(&self.text, attributes);
        }
        syslog::write_process(&self.process, attributes);
    }
}

/// The service that a line of logfmt names, under the keys that a line of JSON may use for it.
fn logfmt_service(text: &str) -> Option<&str> {
    if LineSyntax::new(text.as_bytes()) != LineSyntax::Logfmt {
        return None;
    }
    let mut service = None;
    logfmt::walk(text.lines().next()?, &mut |key, value| {
        if let RawValue::Plain(name) | RawValue::Quoted(name) = value
            && SERVICE_KEYS.contains(&key)
            && (1..=LINE_NAME_BYTES_MAX).contains(&name.len())
        {
            service.get_or_insert(name);
        }
    })?;
    service
}

fn describe_pod(pod_and_container: &str, resource: &mut Attributes<'_, '_>) {
    let (pod, container) = pod_and_container.split_once('/').unwrap_or_default();
    resource.text("k8s.pod.name", pod);
    resource.text("k8s.container.name", container);
    if let Some((key, name)) = pod_name::workload(pod, None) {
        resource.text(key, name);
    }
}

/// The bytes of the text in a line that [`cri`] has opened.
pub(super) fn cri_bytes(line: &[u8]) -> &[u8] {
    let text = line.splitn(4, |byte| *byte == b' ').nth(3).unwrap_or_default();
    let text = text.strip_suffix(b"\n").unwrap_or(text);
    text.strip_suffix(b"\r").unwrap_or(text)
}

/// Reads `2026-12-29T10:00:00.1Z stdout F text`.
fn cri(line: &str) -> Option<Entry> {
    let mut parts = line.splitn(4, ' ');
    let time = parts.next()?;
    let is_stderr = is_stderr(parts.next()?)?;
    let tag = parts.next().filter(|tag| matches!(*tag, "F" | "P"))?;
    Some(Entry {
        time: Some(Timestamp::parse_rfc3339(time)?),
        text: parts.next().unwrap_or("").to_owned(),
        wrapper: Wrapper::Container { is_stderr, is_partial: tag == "P", is_cri: true, attributes: String::new() },
        ..Entry::default()
    })
}

/// Reads `{"log":"text\n","stream":"stdout","time":"…"}`. Without the line break, the next line continues the text.
fn docker(line: &str) -> Option<Entry> {
    let mut log = None;
    let mut stream = None;
    let mut time = None;
    let mut attributes = "";
    json::members_while(line, &mut |key, value| {
        match key {
            "log" => log = json::string(value),
            "stream" => stream = json::string(value),
            "time" => time = json::string(value),
            "attrs" if value.starts_with('{') => attributes = value,
            _ => return false,
        }
        true
    })?;
    let text = json::unescaped(log?);
    Some(Entry {
        time: Timestamp::parse_rfc3339(time?),
        wrapper: Wrapper::Container {
            is_stderr: is_stderr(stream?)?,
            is_partial: !text.ends_with('\n'),
            is_cri: false,
            attributes: attributes.to_owned(),
        },
        text: text.strip_suffix("\r\n").or_else(|| text.strip_suffix('\n')).unwrap_or(&text).to_owned(),
        ..Entry::default()
    })
}

fn is_stderr(stream: &str) -> Option<bool> {
    matches!(stream, "stdout" | "stderr").then(|| stream == "stderr")
}

fn syslog(line: &str, zone: Zone, now: Timestamp) -> Option<Entry> {
    let message = Some(Message::parse(line, now)).filter(|message| message.is_certain)?;
    let mut fields = Vec::new();
    message.each_field(&mut |key, value| fields.push((key.to_owned(), value.to_owned())));
    Some(Entry {
        text: syslog::unescaped(message.text).into_owned(),
        time: message.time.map(|time| time.in_zone(zone)),
        read_at: None,
        severity: None,
        priority: message.severity(),
        program: message.program.to_owned(),
        process: message.process.to_owned(),
        host: message.host.to_owned(),
        wrapper: Wrapper::Syslog { fields },
        piece: Piece::WHOLE,
    })
}
