//! Reads a span's peer from columns and records: a callee that sends no spans itself.

use model::{PEER_KEYS, Peer, Record, Value};
use parts::{AttributeColumn, Batch};

/// The columns of a batch that tell of peers.
pub(super) struct PeerColumns<'a> {
    batch: &'a Batch,
    /// Each with the number of its key.
    typed: Vec<(usize, AttributeColumn<'a>)>,
}

impl<'a> PeerColumns<'a> {
    /// Reads them.
    pub(super) fn of(batch: &'a Batch) -> PeerColumns<'a> {
        let columns = PEER_KEYS.iter().enumerate();
        let typed = columns.flat_map(|(number, key)| batch.attribute_columns(key).map(move |column| (number, column)));
        PeerColumns { batch, typed: typed.collect() }
    }

    /// What a span calls, as far as it says so.
    pub(super) fn peer(&self, row: usize) -> Option<Peer> {
        let mut found: [Option<Box<str>>; PEER_KEYS.len()] = Default::default();
        for (number, column) in self.typed.iter().filter(|(_, column)| column.is_present(row)) {
            found[*number] = text_of(column.value(row));
        }
        let rest = self.batch.rest();
        for entry in rest.entries(row) {
            if let Some(number) = PEER_KEYS.iter().position(|key| *key == rest.key(entry)) {
                found[number] = found[number].take().or_else(|| text_of(rest.value(entry)));
            }
        }
        Peer::named_by(&mut found)
    }
}

/// Attributes and their values.
pub(crate) type NamedBy = Vec<(&'static str, Box<str>)>;

/// The peer of a record in memory, with the attributes that name it.
pub(crate) fn peer_of(record: &Record) -> Option<(Peer, NamedBy)> {
    let found = PEER_KEYS.map(|key| record.attribute(key).cloned().and_then(text_of));
    let mut rest = found.clone();
    let peer = Peer::named_by(&mut rest)?;
    let used = PEER_KEYS.into_iter().zip(found).zip(rest).filter(|(_, rest)| rest.is_none());
    Some((peer, used.filter_map(|((key, value), _)| Some((key, value?))).collect()))
}

fn text_of(value: Value) -> Option<Box<str>> {
    match value {
        Value::Str(text) if !text.is_empty() => Some(text),
        _ => None,
    }
}
