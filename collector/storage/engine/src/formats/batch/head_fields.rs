//! Builds the index of fields for a batch of the head when a query first needs it, and charges its memory.
//!
//! The index is optional. A batch does without it, and queries parse its lines, when the budget has no room.

use super::{Batch, Columns};
use crate::formats::layout::Layout;
use crate::formats::shred::{Bodies, FieldIndex};
use crate::limits::INDEXED_BODY_BYTES_MAX;
use arrow_array::cast::AsArray;
use arrow_array::types::UInt8Type;
use basics::Reservation;
use parking_lot::Mutex;
use std::sync::OnceLock;

/// The index of a batch, before or after it is built.
#[derive(Debug)]
pub(super) struct HeadFields {
    /// The own columns with the bodies and with their types.
    text_column: usize,
    kind_column: usize,
    text_bytes: usize,
    index: OnceLock<Option<FieldIndex>>,
    /// `None` in a store without a budget.
    memory: Option<Mutex<Reservation>>,
}

impl Batch {
    /// Lets queries index the fields of its bodies. `memory` grows by the size of that index.
    pub(crate) fn allow_field_index(&mut self, layout: &Layout, memory: Option<Reservation>) {
        let Some(message) = layout.message() else { return };
        let Some(kind_column) = message.kind else { return };
        let text_bytes = self.own_column(message.text).as_string::<i32>().value_data().len();
        if let Columns::InMemory(columns) = &mut self.columns
            && text_bytes <= INDEXED_BODY_BYTES_MAX
        {
            let memory = memory.map(Mutex::new);
            let fields =
                HeadFields { text_column: message.text, kind_column, text_bytes, index: OnceLock::new(), memory };
            columns.fields = Some(Box::new(fields));
        }
    }

    /// The bytes that [`Batch::field_index`] has yet to parse.
    pub(super) fn unindexed_bytes(&self) -> usize {
        self.head_fields().filter(|fields| fields.index.get().is_none()).map_or(0, |fields| fields.text_bytes)
    }

    pub(super) fn field_index(&self) -> Option<&FieldIndex> {
        let fields = self.head_fields()?;
        fields.index.get_or_init(|| self.build_field_index(fields)).as_ref()
    }

    fn head_fields(&self) -> Option<&HeadFields> {
        let Columns::InMemory(columns) = &self.columns else { return None };
        columns.fields.as_deref()
    }

    fn build_field_index(&self, fields: &HeadFields) -> Option<FieldIndex> {
        // An index may be as large as its batch. It is usually half of that.
        let bytes_max = self.memory_bytes();
        if fields.memory.as_ref().is_some_and(|memory| !memory.lock().grow_if_free_to(bytes_max)) {
            return None;
        }
        let texts = self.own_column(fields.text_column).as_string();
        let kinds = self.own_column(fields.kind_column).as_primitive::<UInt8Type>().values();
        let index = FieldIndex::build(Bodies { texts, kinds }, usize::try_from(bytes_max).unwrap_or(usize::MAX));
        if let Some(memory) = &fields.memory {
            memory.lock().shrink_to(index.as_ref().map_or(0, |index| index.memory_bytes as u64));
        }
        index
    }
}
