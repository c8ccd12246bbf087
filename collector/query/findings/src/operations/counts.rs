//! Counts spans by class and cell, from a cached table for each piece of the store.

use crate::cache::Piece;
use crate::context::FindingsContext;
use basics::Reservation;
use executor::{CutShort, QueryError, Work};
use insights::traffic::{CountScope, Selection, count};
use model::{Filter, TimeRange};
use record_store::Snapshot;
use record_store::traffic::{Classes, TimeSeriesSet};

/// The memory of the operation that a class becomes, without its cells.
const OPERATION_BYTES: u64 = 1_024;

/// The spans of a range, in slots as wide as the cells.
pub(super) struct SpanCounts {
    pub(super) classes: Classes,
    pub(super) slots: TimeSeriesSet,
    /// How many spans were scanned.
    pub(super) spans: u64,
    pub(super) memory: Reservation,
}

/// The counts of one piece. They are encoded, because the slots of a large fleet would not fit into the cache.
struct Table {
    bytes: Box<[u8]>,
    spans: u64,
}

impl SpanCounts {
    /// `None` if the spans could not all be counted.
    pub(super) fn read(
        context: &mut FindingsContext<'_>,
        snapshot: &Snapshot,
        range: TimeRange,
    ) -> Result<Option<SpanCounts>, QueryError> {
        let width = context.grid.width();
        let Some(memory) = context.reserve(0)? else { return Ok(None) };
        let mut all = SpanCounts { classes: Classes::default(), slots: TimeSeriesSet::new(width), spans: 0, memory };
        for piece in context.pieces(snapshot, range) {
            let Some(table) = context.cached(&piece, &width.to_string(), |context| count_piece(context, &piece))?
            else {
                return Ok(None);
            };
            // A table holds counts of 32 bits: billions of like spans in one cell exceed it.
            if all.slots.absorb_table(&table.bytes, &mut all.classes).is_none() {
                context.count(0, Some(CutShort::Memory), Work::default());
                return Ok(None);
            }
            all.spans += table.spans;
            let bytes =
                all.slots.memory_bytes() + all.classes.memory_bytes() + all.classes.len() as u64 * OPERATION_BYTES;
            let Some(more) = context.reserve(bytes.saturating_sub(all.memory.bytes()))? else { return Ok(None) };
            all.memory.absorb(more);
        }
        context.scanned += all.spans;
        Ok(Some(all))
    }
}

/// Returns the table of a piece with its bytes. `None` if it could not all be counted.
fn count_piece(context: &mut FindingsContext<'_>, piece: &Piece) -> Result<Option<(Table, u64)>, QueryError> {
    let selection = Selection { snapshot: &piece.snapshot, filter: &Filter::All, range: piece.range };
    let traffic = count(selection, CountScope::TimeSeriesByPeer(context.grid.width()), context.guard)?;
    if !context.count(0, traffic.cut_short, traffic.work) {
        return Ok(None);
    }
    let bytes = traffic.counts.time_series.encode(traffic.counts.classes());
    let size = bytes.len() as u64;
    Ok(Some((Table { bytes: bytes.into(), spans: traffic.scanned }, size)))
}
