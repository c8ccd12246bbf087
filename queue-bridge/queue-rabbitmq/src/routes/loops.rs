//! Keeps messages from circling between topics and the broker.
//!
//! A loop through the default exchange shows in the configuration, and is refused. Bindings of other exchanges cannot
//! be read over AMQP and change at any time, so each forwarded message carries a [`Mark`] of every topic that it has
//! left. A message that returns to one of those is not stored again.

use super::config::{ExportConfig, RoutesConfig};
use basics::TenantName;
use queue_engine::{HeaderValue, Name};
use std::collections::HashSet;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The marks of a message, oldest first and separated by commas.
const VIA_HEADER: &str = "outrigger-via";
/// Marks of one message. Beyond this the oldest is left out.
const MARKS_MAX: usize = 16;

/// Says that a payload has left a topic.
#[derive(Debug, Clone, Copy)]
pub(super) struct Mark {
    /// The start of the queue, because other queue-bridges may have topics of the same name.
    pub(super) run_id: u64,
    /// See [`digest`].
    pub(super) digest: u64,
}

/// The first route whose messages the configured routes lead back into its own topic.
pub(crate) fn first_looping(config: &RoutesConfig) -> Option<&ExportConfig> {
    config.export.iter().find(|start| {
        let (mut pending, mut reached) = (vec![*start], HashSet::new());
        while let Some(route) = pending.pop() {
            let readers =
                config.import.iter().filter(|read| route.exchange.is_empty() && read.queue == route.routing_key);
            for topic in readers.map(|read| (&read.tenant, &read.topic)).filter(|topic| reached.insert(*topic)) {
                pending.extend(config.export.iter().filter(|next| (&next.tenant, &next.topic) == topic));
            }
        }
        reached.contains(&(&start.tenant, &start.topic))
    })
}

/// Identifies a payload in a topic. The payload counts because services copy the headers of a request into their reply.
pub(super) fn digest(tenant: &TenantName, topic: &Name, payload: &[u8]) -> u64 {
    xxh3_64_with_seed(payload, xxh3_64(format!("{}/{topic}", tenant.as_str()).as_bytes()))
}

/// The marks in the headers of a message.
pub(super) fn marks(headers: &[(String, HeaderValue)]) -> Vec<Mark> {
    let Some((_, HeaderValue::Text(text))) = headers.iter().find(|(name, _)| name == VIA_HEADER) else {
        return Vec::new();
    };
    let parse = |mark: &str| {
        let (run_id, digest) = mark.split_once('.')?;
        Some(Mark { run_id: u64::from_str_radix(run_id, 16).ok()?, digest: u64::from_str_radix(digest, 16).ok()? })
    };
    text.split(',').take(MARKS_MAX).filter_map(parse).collect()
}

/// Adds a mark to the headers of a message that is forwarded.
pub(super) fn add_mark(headers: &mut Vec<(String, HeaderValue)>, mark: Mark) {
    let mut all = marks(headers);
    all.push(mark);
    let kept = all.iter().skip(all.len().saturating_sub(MARKS_MAX));
    let texts: Vec<String> = kept.map(|Mark { run_id, digest }| format!("{run_id:x}.{digest:x}")).collect();
    headers.retain(|(name, _)| name != VIA_HEADER);
    headers.push((VIA_HEADER.to_owned(), HeaderValue::Text(texts.join(","))));
}

#[cfg(test)]
mod tests;
