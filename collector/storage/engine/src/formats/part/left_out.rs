//! What a merge leaves out: deleted or expired records, and the keys and shapes that only they had.
//!
//! A key or a shape that no other record has would reveal a deleted record. So they are identified before a merge
//! writes anything, and only in the inputs that hold deleted records.

use crate::formats::batch::Batch;
use crate::formats::layout::Layout;
use crate::formats::part::merge_parts::MergeFailure;
use crate::formats::part::open::Part;
use crate::formats::part::selection::Selection;
use arrow_array::Array;

/// What is known of an input's deleted records.
#[derive(Debug, Default)]
pub(crate) struct DeletedRecords {
    /// How many there are.
    pub(crate) records: u64,
    /// All of its records.
    all: u64,
    /// For each shape whether another record has it; `None` when nothing is left out.
    used_shapes: Option<Vec<bool>>,
    /// For each shape whether a record that is left out has it.
    left_shapes: Vec<bool>,
}

impl DeletedRecords {
    /// Examines an input. Reads a few columns of the row groups that may lose records; if some do, also the shapes of all row
    /// groups.
    pub(crate) fn new(
        number: usize,
        part: &Part,
        selection: Selection<'_>,
        layout: &Layout,
    ) -> Result<DeletedRecords, MergeFailure> {
        let groups = part.groups().map_err(|error| MergeFailure::input(number, &error))?;
        let all = groups.iter().map(|group| group.records() as u64).sum();
        let mut left_out = DeletedRecords { all, ..DeletedRecords::default() };
        for group in &groups {
            let may_lose_records = selection.window.is_some() || selection.hidden.meets(group.sequence_range());
            if !may_lose_records {
                continue;
            }
            let batch = group.clone().open();
            let stays = selection.staying(layout, &batch).unwrap_or_default();
            sound(number, &batch)?;
            left_out.records += stays.iter().filter(|stays| !**stays).count() as u64;
        }
        if left_out.records > 0 && layout.message().is_some() {
            let mut used = Vec::new();
            let mut left = Vec::new();
            for group in groups {
                let batch = group.open();
                mark_shapes(&batch, selection.staying(layout, &batch), &mut used, &mut left);
                sound(number, &batch)?;
            }
            left_out.used_shapes = Some(used);
            left_out.left_shapes = left;
        }
        Ok(left_out)
    }

    /// True when none of the input's records is left.
    pub(crate) fn is_all(&self) -> bool {
        self.records == self.all
    }

    /// True when a record that stays has the shape.
    pub(crate) fn has_shape(&self, number: usize) -> bool {
        self.used_shapes.as_ref().is_none_or(|used| used.get(number).copied().unwrap_or(false))
    }

    /// True when a record that is left out has the shape.
    pub(crate) fn had_shape(&self, number: usize) -> bool {
        self.left_shapes.get(number).copied().unwrap_or(false)
    }
}

fn mark_shapes(batch: &Batch, stays: Option<Vec<bool>>, used: &mut Vec<bool>, left: &mut Vec<bool>) {
    let Some(shapes) = batch.shapes() else { return };
    for row in (0..shapes.len()).filter(|row| shapes.is_valid(*row)) {
        let is_kept = stays.as_ref().is_none_or(|stays| stays[row]);
        let marked = if is_kept { &mut *used } else { &mut *left };
        let number = shapes.value(row) as usize;
        if marked.len() <= number {
            marked.resize(number + 1, false);
        }
        marked[number] = true;
    }
}

fn sound(number: usize, batch: &Batch) -> Result<(), MergeFailure> {
    batch.damage().map_or(Ok(()), |error| Err(MergeFailure::input(number, error)))
}
