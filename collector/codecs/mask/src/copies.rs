//! Says which values of a record are copies of a masked field.
//!
//! A translation copies `hostname` to `host.name` and a shipper's `message` to the body, and admission copies the client of an
//! access log to `remote_addr`. `outrigger send` translates before it sends, so a copy is recognised here by its value, whatever the protocol was.
//!
//! Always true: a value that may be equal by chance, such as the password `postgres`, is followed only into the fields that
//! translations copy to, and only for a field that the operator named.

use crate::rule::MaskRule;
use codecs::otlp::schema::{any_value, key_value};
use codecs::{Fields, Malformation};

/// The fields from which translations take the service.
const SERVICE_SOURCES: &[&str] = &[
    "service",
    "service_name",
    "servicename",
    "application",
    "appname",
    "app_name",
    "program",
    "programname",
    "fields.service",
    "fields.app",
    "kubernetes.labels.app",
    "kubernetes.container.name",
    "app_kubernetes_io_name",
    "container_name",
    "k8s_container_name",
    "component",
    "workload",
    "job",
];

/// The attributes of a resource that translations fill.
pub(crate) const RESOURCE_COPIES: [ResourceCopy; 2] = [
    ResourceCopy { key: "service.name", sources: SERVICE_SOURCES, syslog_sources: &["app", "appname", "app_name"] },
    ResourceCopy { key: "host.name", sources: &["hostname", "host", "fromhost"], syslog_sources: &["hostname"] },
];

/// The field that is the body in a shipper's document and in a syslog message.
pub(crate) const MESSAGE_KEY: &[u8] = b"message";
/// The tag of Zipkin's that is copied to the status.
pub(crate) const ERROR_KEY: &[u8] = b"error";
/// A record has one of these if its body was the field `message`.
const SHIPPER_KEYS: [&[u8]; 4] = [b"agent.ephemeral_id", b"fromhost", b"FACILITY", b"syslog.facility"];
/// A record has one of these, or `protocol=HTTP/…`, if its attributes were read from its line.
const ACCESS_LOG_KEYS: [&[u8]; 2] = [b"remote_addr", b"upstream_addr"];
/// A shorter secret is not followed.
const DISTINCT_BYTES_MIN: usize = 6;
/// A shorter piece of an access log's line is equal to others by chance.
const PIECE_BYTES_MIN: usize = 3;

/// An attribute of a resource, and the fields that it may be a copy of.
pub(crate) struct ResourceCopy {
    pub(crate) key: &'static str,
    sources: &'static [&'static str],
    /// The names of the part of a syslog header that it always comes from.
    syslog_sources: &'static [&'static str],
}

impl ResourceCopy {
    /// Tells whether the operator has named one of its sources in this rule.
    pub(crate) fn has_source_in(&self, rule: &MaskRule) -> bool {
        self.sources.iter().any(|source| rule.has_own_field(source.as_bytes()))
    }

    /// Like [`ResourceCopy::has_source_in`], for the header of a syslog message.
    pub(crate) fn has_syslog_source_in(&self, rule: &MaskRule) -> bool {
        self.syslog_sources.iter().any(|source| rule.has_own_field(source.as_bytes()))
    }
}

/// The part of a secret that no other text has by chance: `hunter2`, `10.0.0.7`, `kim@a.kr`, or the token after `Bearer`.
pub(crate) fn distinct_part(secret: &str) -> Option<&str> {
    let word = secret.rsplit(' ').next()?;
    let has_sign = word.bytes().any(|byte| byte.is_ascii_digit() || b"!@#$%^&*+".contains(&byte));
    let is_number = word.parse::<f64>().is_ok();
    let is_marker = word.contains(crate::TAGGED_MARKER);
    (word.len() >= DISTINCT_BYTES_MIN && has_sign && !is_number && !is_marker).then_some(word)
}

/// The pieces of a secret in the line of an access log that may have become attributes.
pub(crate) fn access_line_pieces(secret: &str) -> impl Iterator<Item = &str> {
    let words = secret.split([' ', '"', '?', '=']);
    // An address becomes a field without its port.
    let pieces = words.flat_map(|word| [Some(word), word.rsplit_once(':').map(|(address, _)| address)]).flatten();
    pieces.filter(|piece| piece.len() >= PIECE_BYTES_MIN && !crate::MARKER.contains(piece))
}

/// True for a log record whose body was the field `message`. `number` is that of its attributes.
pub(crate) fn is_from_shipper(record: &[u8], number: u32) -> bool {
    text_attributes(record, number).any(|(key, _)| SHIPPER_KEYS.contains(&key))
}

/// True for a log record whose attributes were read from the line of an access log.
pub(crate) fn is_access_line(record: &[u8], number: u32) -> bool {
    text_attributes(record, number)
        .any(|(key, value)| ACCESS_LOG_KEYS.contains(&key) || key == b"protocol" && value.starts_with(b"HTTP/"))
}

/// The keys and values of the attributes that are texts.
pub(crate) fn text_attributes(message: &[u8], number: u32) -> impl Iterator<Item = (&[u8], &[u8])> {
    let mut fields = Fields::new(message);
    std::iter::from_fn(move || fields.next_numbered(number).ok()?).filter_map(|field| {
        let attribute = field.bytes().ok()?;
        Some((last_bytes(attribute, key_value::KEY).ok()??, text_value(attribute)?))
    })
}

/// The value of an attribute, if that is a text.
pub(crate) fn text_value(attribute: &[u8]) -> Option<&[u8]> {
    last_bytes(last_bytes(attribute, key_value::VALUE).ok()??, any_value::STRING).ok()?
}

/// The last field of a message that has this number.
pub(crate) fn last_bytes(message: &[u8], number: u32) -> Result<Option<&[u8]>, Malformation> {
    let mut fields = Fields::new(message);
    let mut last = None;
    while let Some(field) = fields.next()? {
        if field.number == number {
            last = Some(field.bytes()?);
        }
    }
    Ok(last)
}
