//! A JSON object that is one record: a document for Elasticsearch, or a line of a file.
//!
//! The line of a logger becomes the body as it is, and [`log_parser`] reads its level, message and ids. A shipper's
//! envelope is opened instead: its message is the body, as if it came from the file, and its other fields are attributes.

use super::{Attributes, COPIES_OF_LINE, HOST_NAME, LogRecord, RequestBuilder, SERVICE_NAME};
use crate::limits::{RECORD_BYTES_MAX, TRANSLATED_ATTRIBUTES_MAX};
use basics::Timestamp;
use log_parser::limits::LINE_NAME_BYTES_MAX;
use log_parser::time;
use log_parser::time::Window;
use model::conventions::RECORD_ID_KEY;
use model::{Zone, json};
use std::borrow::Cow;

/// The keys under which a structured line names its service.
pub(crate) const SERVICE_KEYS: [&str; 4] = [SERVICE_NAME, "service_name", "serviceName", "service"];

/// What an object says about itself. Texts still have their escapes.
#[derive(Debug, Default)]
pub(crate) struct Document<'t> {
    object: &'t str,
    time: RankedValue<'t>,
    service: RankedValue<'t>,
    host: RankedValue<'t>,
    message: Option<&'t str>,
    priority: &'t str,
    is_envelope: bool,
    /// The service that the metadata of a container suggests.
    of_container: RankedValue<'t>,
    /// It has a shipper's metadata of a pod. [`log_parser`] reads that, and the pod then names the service.
    has_pod: bool,
    /// It is Kong's, whose `service` is the upstream.
    is_of_kong: bool,
    members: usize,
    /// What the sender calls it; empty for nothing.
    pub(crate) id: &'t str,
    /// The severity number, if only its file shows it; otherwise 0.
    pub(crate) severity: u8,
}

/// The value of the most preferred key so far.
#[derive(Debug, Default)]
struct RankedValue<'t>(Option<(u8, &'t str)>);

impl<'t> RankedValue<'t> {
    fn offer(&mut self, rank: u8, value: Option<&'t str>) {
        let value = value.filter(|value| (1..=LINE_NAME_BYTES_MAX).contains(&value.len()));
        if let Some(value) = value
            && self.0.is_none_or(|(best, _)| rank < best)
        {
            self.0 = Some((rank, value));
        }
    }

    fn text(&self) -> Cow<'t, str> {
        json::unescaped(self.0.map_or("", |(_, value)| value))
    }
}

impl<'t> Document<'t> {
    /// Reads an object. If it breaks off, the members before the break count.
    pub(crate) fn read(object: &'t str) -> Document<'t> {
        let mut document = Document { object, ..Document::default() };
        let is_whole = json::members_while(object, &mut |key, value| {
            document.note(key, value);
            true
        });
        document.is_envelope &= is_whole.is_some() && document.members <= TRANSLATED_ATTRIBUTES_MAX;
        // Escapes at most triple real text, so a longer document is too large for a record either way.
        document.is_envelope &= object.len() as u64 <= 3 * RECORD_BYTES_MAX;
        document
    }

    /// The working memory that [`Document::write`] needs.
    pub(crate) fn scratch_bytes(&self) -> usize {
        if self.is_envelope { COPIES_OF_LINE * self.object.len() } else { 0 }
    }

    /// Its time, given the zone of times that name none.
    pub(crate) fn time(&self, zone: Zone) -> Option<Timestamp> {
        time::from_text(self.time.0?.1, Window::any(zone)).and_then(Timestamp::from_unsigned_nanos)
    }

    /// Writes its service and host. `otherwise` is the service if it names none.
    pub(crate) fn describe(&self, otherwise: &str, resource: &mut Attributes<'_, '_>) {
        let service = if self.service.0.is_some() && !self.is_of_kong {
            self.service.text()
        } else if self.has_pod {
            Cow::Borrowed("")
        } else if self.of_container.0.is_some() {
            self.of_container.text()
        } else {
            Cow::Borrowed(otherwise)
        };
        resource.text(SERVICE_NAME, &service);
        resource.text(HOST_NAME, &self.host.text());
    }

    /// Appends its record.
    pub(crate) fn write(&self, time: Option<Timestamp>, out: &mut RequestBuilder) {
        let message = match self.message {
            Some(message) if self.is_envelope => message,
            _ => {
                let record =
                    LogRecord { time, severity: self.severity, severity_text: "", body: self.object.as_bytes() };
                return out.log(record, |attributes| attributes.text(RECORD_ID_KEY, self.id));
            }
        };
        let text = json::unescaped(message);
        // rsyslog keeps the space after a tag, and escapes line breaks.
        let text = match self.priority {
            "" => Cow::Borrowed(&*text),
            _ => crate::syslog::unescaped(text.strip_prefix(' ').unwrap_or(&text)),
        };
        out.line(time, self.priority, &text, |attributes| {
            attributes.text(RECORD_ID_KEY, self.id);
            json::members(self.object, &mut |key, value| {
                let is_time = time.is_some() && self.time.0.is_some_and(|(_, taken)| is_source_of(value, taken));
                if !is_source_of(value, message) && !is_time {
                    attributes.json(&json::unescaped(key), value);
                }
            });
        });
    }

    #[inline]
    fn note(&mut self, key: &str, value: &'t str) {
        self.members += 1;
        let text = json::string(value);
        match key {
            "@timestamp" => self.time.offer(0, text.or(Some(value))),
            "timestamp" | "time" | "timereported" | "ISODATE" | "@t" => self.time.offer(1, text.or(Some(value))),
            "ts" => self.time.offer(2, text.or(Some(value))),
            "service" => self.service.offer(1, text.or_else(|| member(value, &["name"]))),
            _ if SERVICE_KEYS.contains(&key) => self.service.offer(0, text),
            "app" | "application" | "appname" | "app-name" | "programname" | "PROGRAM" => self.service.offer(2, text),
            // winston's metadata, and the fields that Filebeat adds.
            "fields" => self.service.offer(3, member(value, &["service"]).or_else(|| member(value, &["app"]))),
            "kubernetes" => {
                self.has_pod = member(value, &["pod_name"]).or_else(|| member(value, &["pod", "name"])).is_some();
                self.of_container
                    .offer(0, member(value, &["labels", "app"]).or_else(|| member(value, &["container", "name"])));
            }
            "container" => self.of_container.offer(1, member(value, &["name"])),
            "latencies" => self.is_of_kong = value.contains("\"kong\""),
            "host.name" | "hostname" | "HOST" => self.host.offer(0, text),
            // In an access log a text under `host` is the request's.
            "host" => self.host.offer(1, member(value, &["name"])),
            "fromhost" => {
                self.host.offer(2, text);
                self.is_envelope = true;
            }
            "FACILITY" => self.is_envelope = true,
            "agent" => self.is_envelope |= member(value, &["ephemeral_id"]).is_some(),
            "message" | "MESSAGE" => self.message = text,
            "priority" | "PRIORITY" => self.priority = text.unwrap_or(""),
            _ => {}
        }
    }
}

/// Whether `taken` was borrowed from this very JSON string.
fn is_source_of(value: &str, taken: &str) -> bool {
    json::string(value).is_some_and(|text| std::ptr::eq(text, taken))
}

/// The string at a path within a value.
fn member<'t>(value: &'t str, path: &[&str]) -> Option<&'t str> {
    let Some((name, rest)) = path.split_first() else { return json::string(value) };
    let mut found = None;
    json::members_while(value, &mut |key, value| {
        found = (key == *name).then_some(value);
        found.is_none()
    });
    member(found?, rest)
}
