//! The labels of a stream, and the service and level that they name.

use crate::CodecError;
use crate::limits::SENT_LABELS_MAX;
use crate::protobuf::text;
use crate::translation::{COPIES_OF_RESOURCE, RequestBuilder, SERVICE_NAME};
use log_parser::is_level_key;
use model::{Level, find_closing_quote, json};

const SERVICE_LABEL: &str = "service_name";

/// The labels that name a service, in the order of Loki's `discover_service_name`.
const SERVICE_LABELS: [&str; 14] = [
    SERVICE_LABEL,
    SERVICE_NAME,
    "service",
    "app",
    "application",
    "app_name",
    "name",
    "app_kubernetes_io_name",
    "container",
    "container_name",
    "k8s_container_name",
    "component",
    "workload",
    "job",
];

/// The memory of a label besides its text: its place in two lists, and its frame in the resource.
const LABEL_BYTES: usize = 256;

/// Names and values.
#[derive(Debug, Default)]
pub(super) struct Labels {
    pairs: Vec<(String, String)>,
    /// The length of their text as it was sent.
    sent_bytes: usize,
}

impl Labels {
    /// Reads `{app="shop", level="info"}`. Some clients leave quotes in a value unescaped, or numbers without quotes.
    pub(super) fn parse(written: &[u8], out: &mut RequestBuilder) -> Result<Labels, CodecError> {
        let mut labels = Labels::default();
        labels.reserve(written.len(), out)?;
        let text = text::escaped(written);
        let text = text.trim();
        let mut rest = text.strip_prefix('{').and_then(|inner| inner.strip_suffix('}')).unwrap_or(text);
        while let Some((name, after)) = rest.split_once('=') {
            let after = after.trim_start();
            let (value, next) = quoted(after).unwrap_or_else(|| after.split_once(',').unwrap_or((after, "")));
            labels.reserve(0, out)?;
            labels.push(name.trim().trim_matches('"'), &json::unescaped(value));
            rest = next;
        }
        Ok(labels)
    }

    /// Announces the memory for one more label, and for `sent_bytes` more of text.
    pub(super) fn reserve(&mut self, sent_bytes: usize, out: &mut RequestBuilder) -> Result<(), CodecError> {
        self.sent_bytes += sent_bytes;
        out.reserve_scratch(COPIES_OF_RESOURCE * self.sent_bytes + LABEL_BYTES * (self.pairs.len() + 1))
    }

    /// Adds a label. As in Loki, an empty value is the same as none.
    pub(super) fn push(&mut self, name: &str, value: &str) {
        if !name.is_empty() && !value.is_empty() && !self.are_too_many() {
            self.pairs.push((name.to_owned(), value.to_owned()));
        }
    }

    /// True when further labels were left out.
    pub(super) fn are_too_many(&self) -> bool {
        self.pairs.len() > SENT_LABELS_MAX
    }

    /// Makes the labels the resource of the following records.
    pub(super) fn begin_stream(&self, out: &mut RequestBuilder) {
        // Clients write the labels of one stream in any order.
        let mut sorted: Vec<_> =
            self.pairs.iter().filter(|(name, _)| name != SERVICE_LABEL && name != SERVICE_NAME).collect();
        sorted.sort_by_key(|(name, _)| name);
        out.resource(|resource| {
            resource.text(SERVICE_NAME, SERVICE_LABELS.iter().find_map(|wanted| self.find_value(wanted)).unwrap_or(""));
            for (name, value) in &sorted {
                resource.text(name, value);
            }
        });
    }

    /// Returns the value of the first label with this name.
    fn find_value(&self, wanted: &str) -> Option<&str> {
        self.pairs.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.as_str())
    }

    /// The level that they name, if any.
    pub(super) fn level(&self) -> &str {
        let level = self.pairs.iter().find(|(name, value)| is_level_key(name) && Level::parse(value).is_some());
        level.map_or("", |(_, value)| value)
    }
}

/// The text up to an unescaped quote that a comma or the end follows, and the text after the comma.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let inner = text.strip_prefix('"')?;
    let mut start = 0;
    while let Some(end) = find_closing_quote(inner.as_bytes(), start, b'"') {
        start = end + 1;
        let rest = inner.get(start..)?.trim_start();
        if let Some(rest) = rest.strip_prefix(',').or(rest.is_empty().then_some("")) {
            return Some((inner.get(..end)?, rest));
        }
    }
    Some((inner, ""))
}
