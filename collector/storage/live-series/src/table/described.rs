//! The metadata of metrics that arrive by remote write. Their samples go straight to the history.

use crate::labels::cut;
use crate::limits::{DESCRIBED_MAX, HELP_BYTES_MAX, METRIC_NAME_BYTES_MAX, NAME_CHARGE_BYTES};
use crate::table::Table;
use basics::Timestamp;
use codecs::remote_write::{MetricType, WrittenMetadata};

/// What was last said about a metric.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LastDescription {
    pub(crate) kind: MetricType,
    pub(crate) unit: Box<str>,
    pub(crate) help: Box<str>,
    pub(crate) seen: Timestamp,
}

impl LastDescription {
    fn bytes(&self, name: &str) -> u64 {
        NAME_CHARGE_BYTES + (name.len() + self.unit.len() + self.help.len()) as u64
    }
}

impl Table {
    /// Keeps metadata, as far as the limits allow. The last sender wins.
    pub(crate) fn describe(&mut self, sent: &WrittenMetadata<'_>, seen: Timestamp) {
        let kind = sent.kind;
        let unit = cut(sent.unit, METRIC_NAME_BYTES_MAX);
        let help = cut(sent.help, HELP_BYTES_MAX);
        let has_capacity = self.described.len() < DESCRIBED_MAX && sent.name.len() <= METRIC_NAME_BYTES_MAX;
        let before = match self.described.get_mut(sent.name) {
            Some(known) if (known.kind, &*known.unit, &*known.help) == (kind, unit, help) => {
                known.seen = seen;
                return;
            }
            Some(known) => known.bytes(sent.name),
            None if has_capacity => 0,
            None => return,
        };
        let new = LastDescription { kind, unit: unit.into(), help: help.into(), seen };
        if self.bytes < self.bytes_max || new.bytes(sent.name) <= before {
            self.bytes = (self.bytes + new.bytes(sent.name)).saturating_sub(before);
            self.described.insert(sent.name.into(), new);
        }
    }

    /// Forgets the metadata that was not repeated since `oldest`.
    pub(crate) fn sweep_described(&mut self, oldest: Timestamp) {
        for (name, old) in self.described.extract_if(.., |_, described| described.seen < oldest) {
            self.bytes = self.bytes.saturating_sub(old.bytes(&name));
        }
    }
}
