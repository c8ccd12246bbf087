//! The inventory of a row group: its streams, and the names of its attributes and fields that have no named column.
//!
//! Queries use it to skip the row group. Where it is missing or damaged, the row group may have anything.

use crate::formats::attributes::{RestColumn, downcast};
use crate::formats::name_set::NameSet;
use crate::formats::part::rollup::CountedColumns;
use crate::formats::part::table::{TableReader, TableWriter};
use crate::formats::text_numbers::TextNumbers;
use arrow_array::UInt32Array;
use model::ValueKind;

/// What a row group holds.
#[derive(Debug)]
pub(crate) struct Inventory {
    /// The numbers of its streams, ascending.
    pub(crate) streams: Vec<u32>,
    /// The keys in the list of rare attributes.
    pub(crate) attributes: NameSet,
    /// The paths of bodies that have a value outside of their named columns.
    pub(crate) fields: NameSet,
}

impl Inventory {
    pub(crate) fn new(columns: &CountedColumns, fields: NameSet) -> Inventory {
        let runs = downcast::<UInt32Array>(&*columns.stream).values().chunk_by(|current, next| current == next);
        let mut streams: Vec<u32> = runs.map(|run| run[0]).collect();
        streams.sort_unstable();
        streams.dedup();
        let rest = RestColumn::new(&*columns.rest);
        let mut attributes = NameSet::EMPTY;
        let mut keys = TextNumbers::default();
        for entry in 0..rest.len() {
            let (_, is_new) = keys.number(rest.key(entry).as_bytes());
            if is_new {
                attributes.add(rest.key(entry));
            }
            if matches!(rest.kind(entry), ValueKind::Array | ValueKind::Map) {
                attributes.add_container(rest.key(entry));
            }
        }
        Inventory { streams, attributes, fields }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = TableWriter::default();
        out.number(self.streams.len() as u64);
        let mut previous = 0;
        for stream in &self.streams {
            out.number(u64::from(stream - previous));
            previous = *stream;
        }
        self.attributes.encode(&mut out);
        self.fields.encode(&mut out);
        out.0
    }

    /// Reads an inventory of a part with `stream_count` streams; `None` for invalid bytes.
    pub(crate) fn decode(bytes: &[u8], stream_count: usize) -> Option<Inventory> {
        let mut reader = TableReader(bytes);
        let mut streams = vec![0; reader.count()?];
        let mut previous = 0_u32;
        for stream in &mut streams {
            *stream = previous.checked_add(reader.narrow()?).filter(|stream| (*stream as usize) < stream_count)?;
            previous = *stream;
        }
        let attributes = NameSet::decode(&mut reader)?;
        let fields = NameSet::decode(&mut reader)?;
        reader.0.is_empty().then_some(Inventory { streams, attributes, fields })
    }
}
