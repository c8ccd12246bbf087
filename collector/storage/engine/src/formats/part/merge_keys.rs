//! Chooses the columns of a merged part, and whether it is clustered by service.
//!
//! A row group that loses a column must be repacked. So a merge keeps the columns that its inputs have for the fields of
//! bodies, unless they are too many, or most records are repacked anyway. It then chooses from a sample, as a seal does.
//!
//! Start at [`merge_keys`].

use crate::formats::batch::{Batch, KeyCounts};
use crate::formats::layout::Layout;
use crate::formats::name_set::NameSet;
use crate::formats::part::clustering::{RecordSample, sampled};
use crate::formats::part::group::StoredGroup;
use crate::formats::part::merge_parts::{InputGroup, MergeFailure, go_on, is_share, sound};
use crate::formats::part::schema::ColumnKeys;
use crate::formats::part::selection::Selection;
use crate::formats::part::write::{LARGE_SHARE, PartSettings};
use crate::formats::shred::BodyKey;
use crate::limits::{
    ATTRIBUTE_COLUMNS_MAX, BODY_COLUMNS_MAX, FEW_FIELDS_MAX, PART_RECORDS_PER_VALUE_MAX, SAMPLED_LINES,
    STRIPE_GROUPS_MIN,
};

/// How a merged part is laid out.
pub(super) struct MergeKeys {
    pub(super) keys: ColumnKeys,
    pub(super) is_clustered: bool,
}

/// Chooses from the selected records of the inputs.
pub(super) fn merge_keys(
    sources: &[InputGroup],
    layout: &Layout,
    selection: Selection<'_>,
    settings: &PartSettings,
    is_stopped: &dyn Fn() -> bool,
) -> Result<MergeKeys, MergeFailure> {
    let mut counts = KeyCounts::default();
    let mut body = Vec::new();
    for source in sources {
        go_on(is_stopped)?;
        let batch = source.group.clone().open();
        let stays = selection.staying(layout, &batch);
        add_used_keys(&batch, stays.as_deref(), &mut body);
        match stays {
            Some(stays) => counts.add_some(&batch, &|row| stays[row]),
            None => counts.add(&batch),
        }
        sound(source.input, &batch)?;
    }
    let typed = layout.spellings().keep(counts.frequent(PART_RECORDS_PER_VALUE_MAX), ATTRIBUTE_COLUMNS_MAX);
    if !layout.has_bodies() {
        return Ok(MergeKeys { keys: ColumnKeys { typed, body: Vec::new() }, is_clustered: false });
    }
    let groups = || sources.iter().map(|source| &source.group);
    let has_large = groups().any(|group| is_share(group.records(), group.text_bytes(), LARGE_SHARE, settings));
    // Merging clustered row groups in time order would open a whole stripe of each input.
    let mut is_clustered = groups().any(StoredGroup::is_clustered);
    let has_small_parts = groups().all(|group| group.part_group_count() < STRIPE_GROUPS_MIN);
    // Each small part may have had columns for all of its fields, so only a sample of all shows whether they are mixed.
    if has_large
        && !(has_small_parts && body.len() > FEW_FIELDS_MAX)
        && body.len() <= BODY_COLUMNS_MAX
        && !sources.iter().any(InputGroup::has_older_format)
    {
        is_clustered |= has_many_rare_names(sources);
    } else {
        let sample = sample(sources, layout, selection, is_stopped)?;
        body = sample.lines.columns();
        is_clustered |= sample.is_mixed(typed.len());
    }
    Ok(MergeKeys { keys: ColumnKeys { typed, body }, is_clustered })
}

fn has_many_rare_names(sources: &[InputGroup]) -> bool {
    let mut names = NameSet::EMPTY;
    for inventory in sources.iter().flat_map(|source| source.inventory.iter()) {
        names.add_listed(&inventory.fields);
        names.add_listed(&inventory.attributes);
    }
    // An inventory also lists objects, lists and names that occur only once, which a sample does not count.
    names.has_more_than(2 * FEW_FIELDS_MAX)
}

/// Adds the columns in which a record that stays has a value.
fn add_used_keys(batch: &Batch, stays: Option<&[bool]>, used: &mut Vec<BodyKey>) {
    let Some(lines) = batch.shredded() else { return };
    for (column, key) in lines.keys().iter().enumerate() {
        if !lines.has_values(column) || used.contains(key) {
            continue;
        }
        let is_used = stays.is_none_or(|stays| {
            let values = lines.written(column);
            (0..stays.len()).any(|row| stays[row] && values.is_present(row))
        });
        if is_used {
            used.push(key.clone());
        }
    }
}

fn sample(
    sources: &[InputGroup],
    layout: &Layout,
    selection: Selection<'_>,
    is_stopped: &dyn Fn() -> bool,
) -> Result<RecordSample, MergeFailure> {
    let records: usize = sources.iter().map(|source| source.group.records()).sum();
    let mut sample = RecordSample::new();
    for source in sources {
        go_on(is_stopped)?;
        let batch = source.group.clone().open();
        let stays = selection.staying(layout, &batch);
        sound(source.input, &batch)?;
        let staying: Vec<usize> =
            (0..batch.len()).filter(|row| stays.as_ref().is_none_or(|stays| stays[*row])).collect();
        let rows: Vec<usize> = sampled(&staying, records.div_ceil(SAMPLED_LINES)).collect();
        let picked = source.group.clone().open_only(rows.as_slice());
        for row in 0..rows.len() {
            sample.add(layout, &picked, row);
        }
        sound(source.input, &picked)?;
    }
    Ok(sample)
}
