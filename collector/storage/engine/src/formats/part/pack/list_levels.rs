//! Cuts a column of lists into pages, and writes their levels. [`list_column`] reads them.
//!
//! Always true: all pages but the last have the same number of records, which is the number of records over the number of
//! pages, rounded up. So a reader finds the page of a record without unpacking any other.
//!
//! [`list_column`]: crate::formats::part::list_column

use super::numbers::put_levels;
use crate::formats::attributes::entry_index;
use crate::limits::LIST_PAGE_ENTRIES;
use arrow_buffer::{BooleanBufferBuilder, NullBuffer};
use std::ops::Range;

/// The pages of a column of lists, which are the same for each of its leaves.
pub(super) struct ListLevels {
    pub(super) pages: Vec<ListPage>,
}

pub(super) struct ListPage {
    pub(super) entries: Range<usize>,
    /// One for each entry, and one for each empty list.
    pub(super) level_count: usize,
    /// The repetition levels and the definition levels, as a page begins with them.
    pub(super) levels: Vec<u8>,
}

impl ListLevels {
    /// `offsets` are where the entries of each record begin, and where the last ones end.
    pub(super) fn new(offsets: &[i32]) -> ListLevels {
        let records = offsets.len() - 1;
        let entries = entry_index(offsets[records]) - entry_index(offsets[0]);
        let page_records = records.div_ceil((entries / LIST_PAGE_ENTRIES).max(1)).max(1);
        let mut pages = Vec::new();
        for start in (0..records).step_by(page_records) {
            let end = records.min(start + page_records);
            pages.push(ListPage::new(&offsets[start..=end], entry_index(offsets[0])));
        }
        ListLevels { pages }
    }

    pub(super) fn level_count(&self) -> usize {
        self.pages.iter().map(|page| page.level_count).sum()
    }
}

impl ListPage {
    /// Entries are counted from `first_entry`.
    fn new(offsets: &[i32], first_entry: usize) -> ListPage {
        let entries = entry_index(offsets[0]) - first_entry..entry_index(offsets[offsets.len() - 1]) - first_entry;
        let mut continues = BooleanBufferBuilder::new(offsets.len() + entries.len());
        let mut is_entry = BooleanBufferBuilder::new(offsets.len() + entries.len());
        if entries.is_empty() {
            continues.append_n(offsets.len() - 1, false);
            is_entry.append_n(offsets.len() - 1, false);
        } else {
            for ends in offsets.windows(2) {
                let further_entries = entry_index(ends[1] - ends[0]).saturating_sub(1);
                continues.append(false);
                continues.append_n(further_entries, true);
                is_entry.append_n(further_entries + 1, ends[0] != ends[1]);
            }
        }
        let level_count = continues.len();
        let mut levels = Vec::new();
        for mut bits in [continues, is_entry] {
            put_levels(&mut levels, Some(&NullBuffer::new(bits.finish())), 0..level_count);
        }
        ListPage { entries, level_count, levels }
    }
}
