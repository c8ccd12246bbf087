//! Finds the records whose text is one of a few, in the pages where they are. No text is copied or checked for UTF-8.

use super::prefixed::{PrefixedTexts, read_prefix_length};
use super::texts::next_text;
use super::{Dictionary, Gather, PageValues, Rows};
use crate::formats::part::chunk_pages::{Layout, PackedPage};
use crate::formats::part::packed_numbers::read_values;
use crate::formats::part::thrift::Unfamiliar;
use arrow_array::{ArrayRef, BooleanArray};
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};
use memchr::memmem;
use std::ops::Range;
use std::sync::Arc;

/// Gathers a flag for each record of a chunk: true where its text is wanted.
pub(crate) struct EqualTexts<'a> {
    wanted: &'a [Box<str>],
    found: BooleanBufferBuilder,
    /// For each text of the dictionary whether it is wanted; empty when none is.
    in_dictionary: Option<Vec<bool>>,
}

impl<'a> EqualTexts<'a> {
    pub(crate) fn new(wanted: &'a [Box<str>], records: usize) -> EqualTexts<'a> {
        let mut found = BooleanBufferBuilder::new(records);
        found.append_n(records, false);
        EqualTexts { wanted, found, in_dictionary: None }
    }

    fn in_plain(&self, page: &[u8], count: usize) -> Result<Vec<bool>, Unfamiliar> {
        if count > page.len() {
            return Err(Unfamiliar);
        }
        let mut flags = vec![false; count];
        for wanted in self.wanted.iter().filter(|wanted| memmem::find(page, wanted.as_bytes()).is_some()) {
            let wanted = WantedText::new(wanted.as_bytes());
            let mut rest = page;
            for flag in &mut flags {
                let length = next_text(&mut rest)?.len();
                let end = page.len() - rest.len();
                *flag |= wanted.is_at(page, end - length..end);
            }
            // A count that is too low would hide texts.
            if !rest.is_empty() {
                return Err(Unfamiliar);
            }
        }
        Ok(flags)
    }

    fn in_prefixed(&self, page: &[u8], count: usize) -> Result<Vec<bool>, Unfamiliar> {
        // Most pages have none of the suffixes anywhere, and a search for bytes needs no lengths.
        let (prefix_bytes, rest) = read_prefix_length(page, count)?;
        let occurring: Vec<&[u8]> = self
            .wanted
            .iter()
            .map(|wanted| wanted.as_bytes())
            .filter(|text| text.get(prefix_bytes..).is_some_and(|suffix| memmem::find(rest, suffix).is_some()))
            .collect();
        let mut flags = vec![false; count];
        if occurring.is_empty() {
            return Ok(flags);
        }
        let texts = PrefixedTexts::read(page, count)?;
        for suffix in occurring.iter().filter_map(|wanted| wanted.strip_prefix(texts.prefix)) {
            if let Some(length) = texts.common_length().filter(|length| *length > 0) {
                if length == suffix.len() {
                    flag_aligned(texts.bytes, suffix, &mut flags);
                }
                continue;
            }
            let wanted = WantedText::new(suffix);
            for (flag, suffix) in flags.iter_mut().zip(texts.suffixes()) {
                if wanted.is_at(texts.bytes, suffix) {
                    *flag = true;
                }
            }
        }
        Ok(flags)
    }
}

impl Gather for EqualTexts<'_> {
    fn needs(&mut self, page: &PackedPage, dictionary: Option<&Dictionary<'_>>) -> Result<bool, Unfamiliar> {
        if page.layout != Layout::Numbers {
            return Ok(true);
        }
        if self.in_dictionary.is_none() {
            let (count, bytes) = dictionary.ok_or(Unfamiliar)?.values()?;
            let flags = self.in_plain(bytes, count)?;
            self.in_dictionary = Some(if has_any(&flags) { flags } else { Vec::new() });
        }
        Ok(self.in_dictionary.as_ref().is_some_and(|flags| !flags.is_empty()))
    }

    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar> {
        if values.there == 0 {
            return Ok(());
        }
        let flags = match values.page.layout {
            Layout::Plain => self.in_plain(values.bytes, values.there)?,
            Layout::Prefixed => self.in_prefixed(values.bytes, values.there)?,
            Layout::Numbers => read_values(values.bytes, values.there, self.in_dictionary.as_ref().ok_or(Unfamiliar)?)?,
            Layout::Delta | Layout::Split => return Err(Unfamiliar),
        };
        if !has_any(&flags) {
            return Ok(());
        }
        let flags = BooleanBuffer::collect_bool(flags.len(), |index| flags[index]);
        let valid: Option<Vec<usize>> = values.nulls.as_ref().map(|nulls| nulls.valid_indices().collect());
        for index in flags.set_indices() {
            self.found.set_bit(rows.first + valid.as_ref().map_or(index, |valid| valid[index]), true);
        }
        Ok(())
    }

    fn finish(mut self: Box<Self>) -> Result<ArrayRef, Unfamiliar> {
        Ok(Arc::new(BooleanArray::new(self.found.finish(), None)))
    }
}

/// Flags the places of `wanted` among concatenated texts of its length, which is not zero.
fn flag_aligned(texts: &[u8], wanted: &[u8], flags: &mut [bool]) {
    let finder = memmem::Finder::new(wanted);
    let mut index = 0;
    while let Some(found) = texts.get(index * wanted.len()..).and_then(|rest| finder.find(rest)) {
        index += found / wanted.len();
        // An occurrence may also span two texts.
        flags[index] |= found % wanted.len() == 0;
        index += 1;
    }
}

/// Without an early exit, many flags are checked at once.
fn has_any(flags: &[bool]) -> bool {
    flags.iter().fold(false, |any, flag| any | flag)
}

/// A text, with its first eight bytes as a number: one comparison rules out most other texts.
struct WantedText<'a> {
    bytes: &'a [u8],
    head: u64,
    mask: u64,
}

impl WantedText<'_> {
    fn new(bytes: &[u8]) -> WantedText<'_> {
        let head = u64::from_le_bytes(std::array::from_fn(|index| bytes.get(index).copied().unwrap_or_default()));
        let mask = u64::from_le_bytes(std::array::from_fn(|index| if index < bytes.len() { u8::MAX } else { 0 }));
        WantedText { bytes, head, mask }
    }

    #[inline]
    fn is_at(&self, page: &[u8], text: Range<usize>) -> bool {
        let head = page[text.start..].first_chunk();
        head.is_none_or(|head| u64::from_le_bytes(*head) & self.mask == self.head) && page[text] == *self.bytes
    }
}
