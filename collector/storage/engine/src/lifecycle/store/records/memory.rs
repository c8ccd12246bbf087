//! Estimates the memory that writing a part of records allocates, so that it can be reserved beforehand.
//!
//! The factors were measured with a counting allocator (docs/design/write-path.md#seals-and-merges); a test in
//! `record-store` compares them with real seals and merges. Tables of shapes are not included: their size is unknown beforehand,
//! and [`PartSettings::fit_into`] limits it.

use crate::formats::manifest::PartEntry;
use crate::formats::part::{PART_FORMAT_VERSION, PartSettings, Summaries};
use crate::lifecycle::head::{Head, HeadSnapshot, HeadStats};
use crate::limits::STRIPE_GROUPS_MIN;
use basics::MIB;

/// An open row group takes this many times its text: the pages, the decoded columns and the copy that is written.
const GROUP_BYTES_PER_TEXT_BYTE: u64 = 3;
/// It also takes this much for each record: columns of fixed width, offsets and sort keys.
const GROUP_BYTES_PER_RECORD: u64 = 200;
/// Besides one row group, a seal holds the order, shapes and word sets of all records: this fraction of the head.
const SEAL_SHARE_OF_HEAD: u64 = 2;
/// Besides row groups, a merge holds footers, counts and buffers for checksums: this fraction of its text, up to a limit.
const MERGE_SHARE_OF_TEXT: u64 = 8;
const MERGE_BASE_BYTES_MAX: u64 = 4 * MIB;

/// The memory that sealing a head needs besides the head itself.
pub(crate) fn for_seal(head: &Head, settings: &PartSettings) -> u64 {
    head.stats().memory_bytes / SEAL_SHARE_OF_HEAD + for_seal_worker(head, settings)
}

/// The memory that each worker of a seal needs: one row group.
pub(crate) fn for_seal_worker(head: &Head, settings: &PartSettings) -> u64 {
    let HeadStats { memory_bytes, records, .. } = head.stats();
    let text_bytes = memory_bytes.max(head.snapshots().iter().map(|(_, head)| tenant_text_bytes(head)).sum());
    for_group(text_bytes, records, group_count(text_bytes, records, settings))
}

/// The same for a merge.
pub(crate) fn for_merge_worker(inputs: &[&PartEntry], settings: &PartSettings) -> u64 {
    let text_bytes = inputs.iter().map(|part| part.raw_bytes).sum();
    let records = inputs.iter().map(|part| part.records).sum();
    for_group(text_bytes, records, group_count(text_bytes, records, settings))
}

/// Adds up the text in the batches of one tenant.
///
/// A row group may have no dictionary where the batches have one.
fn tenant_text_bytes(head: &HeadSnapshot) -> u64 {
    head.batches().iter().map(|batch| batch.text_bytes()).sum::<u64>()
}

/// The memory that merging these parts needs: one row group of each input whose times overlap, and one of the output.
pub(crate) fn for_merge(inputs: &[&PartEntry], settings: &PartSettings) -> u64 {
    let open_bytes = inputs
        .iter()
        .map(|part| -> u64 {
            inputs
                .iter()
                .filter(|other| (other.time_min..=other.time_max).contains(&part.time_min))
                .map(|part| for_part_group(settings, part))
                .sum()
        })
        .max()
        .unwrap_or(0);
    let text_bytes: u64 = inputs.iter().map(|part| part.raw_bytes).sum();
    open_bytes + for_merge_worker(inputs, settings) + MERGE_BASE_BYTES_MAX.min(text_bytes / MERGE_SHARE_OF_TEXT)
}

/// The memory of the records that a merge of logs may hold to cluster them: those of small parts and of older formats.
pub(crate) fn for_stripe(inputs: &[&PartEntry], settings: &PartSettings) -> u64 {
    let mut text_bytes = 0;
    let mut records = 0;
    for part in inputs {
        if (part.row_groups as usize) < STRIPE_GROUPS_MIN || part.format_version < PART_FORMAT_VERSION {
            text_bytes += part.raw_bytes;
            records += part.records;
        }
    }
    let held_bytes = text_bytes.min(settings.group_text_bytes);
    let held_records = records.saturating_mul(held_bytes) / text_bytes.max(1);
    for_group(held_bytes, held_records, 1)
}

/// Estimates the memory for one row group of a part.
///
/// Row groups that are smaller than the settings allow have many columns, whose footers take what the rows save.
fn for_part_group(settings: &PartSettings, part: &PartEntry) -> u64 {
    let groups = group_count(part.raw_bytes, part.records, settings).min(part.row_groups.into());
    for_group(part.raw_bytes, part.records, groups)
}

/// The memory of the summarizer of one piece, for a part of this many records.
pub(crate) fn for_summarizer(summaries: Option<Summaries>, records: u64, settings: &PartSettings) -> u64 {
    let Some(Summaries { piece_groups, record_bytes, .. }) = summaries else { return 0 };
    let records = records.min(piece_groups.saturating_mul(settings.group_records) as u64);
    records.saturating_mul(record_bytes).min(settings.summary_bytes)
}

/// The memory of one of `groups` equal row groups that have this text and these records in all.
fn for_group(text_bytes: u64, records: u64, groups: u64) -> u64 {
    (text_bytes * GROUP_BYTES_PER_TEXT_BYTE + records * GROUP_BYTES_PER_RECORD) / groups.max(1)
}

/// The number of row groups that this text and these records are written as.
fn group_count(text_bytes: u64, records: u64, settings: &PartSettings) -> u64 {
    let by_records = records.div_ceil(settings.group_records.max(1) as u64);
    by_records.max(text_bytes.div_ceil(settings.group_text_bytes.max(1)))
}
