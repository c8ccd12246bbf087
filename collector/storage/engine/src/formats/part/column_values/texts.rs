//! Decodes texts from pages of each layout, page by page.

use super::prefixed::PrefixedTexts;
use super::{Gather, Nulls, PageValues, Rows, spread, to_index};
use crate::formats::part::chunk_pages::Layout;
use crate::formats::part::thrift::Unfamiliar;
use arrow_array::types::{ByteArrayType, Int32Type};
use arrow_array::{ArrayRef, DictionaryArray, GenericByteArray, PrimitiveArray, StringArray};
use arrow_buffer::{Buffer, NullBuffer, OffsetBuffer, ScalarBuffer};
use std::sync::Arc;

/// Concatenated texts.
#[derive(Debug)]
struct JoinedTexts {
    ends: Vec<i32>,
    bytes: Vec<u8>,
}

impl Default for JoinedTexts {
    fn default() -> Self {
        JoinedTexts { ends: vec![0], bytes: Vec::new() }
    }
}

impl JoinedTexts {
    fn len(&self) -> usize {
        self.ends.len() - 1
    }

    fn push(&mut self, text: &[u8]) -> Result<(), Unfamiliar> {
        self.bytes.extend_from_slice(text);
        self.ends.push(i32::try_from(self.bytes.len()).map_err(|_| Unfamiliar)?);
        Ok(())
    }

    #[inline]
    fn push_repeated(&mut self, text: &[u8], count: usize) -> Result<(), Unfamiliar> {
        if !text.is_empty() {
            return (0..count).try_for_each(|_| self.push(text));
        }
        // Several columns are empty in all records of most senders.
        self.ends.resize(self.ends.len() + count, self.ends[self.len()]);
        Ok(())
    }

    /// All texts of a page whose texts share a prefix.
    fn push_prefixed(
        &mut self,
        texts: &PrefixedTexts<'_>,
        count: usize,
        nulls: Option<&NullBuffer>,
    ) -> Result<(), Unfamiliar> {
        let mut end = self.bytes.len();
        texts.append_to(&mut self.bytes);
        let mut suffixes = texts.suffixes();
        self.ends.reserve(count);
        for row in 0..count {
            if nulls.is_none_or(|nulls| nulls.is_valid(row)) {
                end += texts.prefix.len() + suffixes.next().ok_or(Unfamiliar)?.len();
            }
            self.ends.push(i32::try_from(end).map_err(|_| Unfamiliar)?);
        }
        Ok(())
    }

    /// All texts of a plain page.
    fn push_plain(&mut self, page: &[u8], count: usize, nulls: Option<&NullBuffer>) -> Result<(), Unfamiliar> {
        // Without nulls each text takes at least its length prefix, so a false count is refused before it allocates.
        if nulls.is_none() && count > page.len() / LENGTH_BYTES {
            return Err(Unfamiliar);
        }
        self.ends.reserve(count);
        self.bytes.reserve(page.len().saturating_sub(count.saturating_mul(LENGTH_BYTES)));
        let mut rest = page;
        for row in 0..count {
            let is_there = nulls.is_none_or(|nulls| nulls.is_valid(row));
            self.push(if is_there { next_text(&mut rest)? } else { &[] })?;
        }
        // A count that is too low would hide texts.
        if rest.is_empty() { Ok(()) } else { Err(Unfamiliar) }
    }

    fn finish<T: ByteArrayType<Offset = i32>>(
        self,
        nulls: Option<NullBuffer>,
    ) -> Result<GenericByteArray<T>, Unfamiliar> {
        let ends = OffsetBuffer::new(ScalarBuffer::from(self.ends));
        GenericByteArray::try_new(ends, Buffer::from_vec(self.bytes), nulls).map_err(|_| Unfamiliar)
    }
}

/// Texts, or bytes, of each record.
#[derive(Debug)]
pub(super) struct Texts<T> {
    texts: JoinedTexts,
    nulls: Nulls,
    of: std::marker::PhantomData<T>,
}

impl<T> Default for Texts<T> {
    fn default() -> Self {
        Texts { texts: JoinedTexts::default(), nulls: Nulls::default(), of: std::marker::PhantomData }
    }
}

impl<T: ByteArrayType<Offset = i32>> Gather for Texts<T> {
    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar> {
        let picked = values.pick(rows);
        let nulls = values.wanted_nulls(picked.as_ref());
        self.nulls.take(self.texts.len(), nulls, rows);
        if !values.has_wanted(picked.as_ref()) {
            return self.texts.push_repeated(&[], rows.len());
        }
        match (values.page.layout, &picked) {
            (Layout::Plain, None) => self.texts.push_plain(values.bytes, rows.count, values.nulls.as_ref()),
            (Layout::Plain, Some(picked)) => {
                let mut rest = values.bytes;
                let mut passed = 0;
                picked.by_record(&picked.indexes).try_for_each(|index| {
                    let Some(&index) = index else { return self.texts.push(&[]) };
                    for _ in passed..index {
                        next_text(&mut rest)?;
                    }
                    passed = index + 1;
                    self.texts.push(next_text(&mut rest)?)
                })
            }
            (Layout::Prefixed, None) => self.texts.push_prefixed(
                &PrefixedTexts::read(values.bytes, values.there)?,
                rows.count,
                values.nulls.as_ref(),
            ),
            (Layout::Prefixed, Some(picked)) => {
                let texts = PrefixedTexts::read(values.bytes, values.there)?;
                let mut suffixes = texts.suffixes();
                let mut passed = 0;
                picked.by_record(&picked.indexes).try_for_each(|index| {
                    let Some(&index) = index else { return self.texts.push(&[]) };
                    let skipped = index - std::mem::replace(&mut passed, index + 1);
                    let suffix = suffixes.nth(skipped).ok_or(Unfamiliar)?;
                    self.texts.bytes.extend_from_slice(texts.prefix);
                    self.texts.push(&texts.bytes[suffix])
                })
            }
            (Layout::Numbers, _) => {
                let distinct = values.dictionary()?.texts()?;
                let numbers = values.codes(picked.as_ref())?;
                if nulls.is_none() {
                    let mut runs = numbers.chunk_by(|current, next| current == next);
                    return runs.try_for_each(|run| self.texts.push_repeated(distinct.get(run.first())?, run.len()));
                }
                let mut numbers = numbers.iter();
                for row in 0..rows.len() {
                    let is_there = nulls.is_none_or(|nulls| nulls.is_valid(row));
                    self.texts.push(if is_there { distinct.get(numbers.next())? } else { &[] })?;
                }
                Ok(())
            }
            (Layout::Delta | Layout::Split, _) => Err(Unfamiliar),
        }
    }

    fn finish(self: Box<Self>) -> Result<ArrayRef, Unfamiliar> {
        Ok(Arc::new(self.texts.finish::<T>(self.nulls.finish())?))
    }
}

/// The distinct texts, and an index into them for each record.
#[derive(Debug, Default)]
pub(super) struct DistinctTexts {
    /// The whole dictionary, if it was read already.
    known: Option<StringArray>,
    /// Only the wanted texts, when few records are read.
    distinct: Option<JoinedTexts>,
    /// For each entry of the dictionary, its index into those texts.
    picked: Vec<Option<i32>>,
    positions: Vec<i32>,
    nulls: Nulls,
}

impl DistinctTexts {
    /// `known` is the dictionary, if it was read already.
    pub(super) fn new(known: Option<StringArray>) -> DistinctTexts {
        DistinctTexts { known, ..DistinctTexts::default() }
    }

    /// Copies the texts that these codes stand for, and replaces each code by the number of its copy.
    fn renumber(&mut self, codes: &mut [i32], texts: &DictionaryTexts<'_>) -> Result<(), Unfamiliar> {
        let distinct = self.distinct.get_or_insert_default();
        self.picked.resize(texts.starts.len(), None);
        for code in codes {
            let picked = self.picked.get_mut(to_index(Some(code))?).ok_or(Unfamiliar)?;
            *code = match *picked {
                Some(number) => number,
                None => {
                    distinct.push(texts.get(Some(code))?)?;
                    *picked.insert(i32::try_from(distinct.len() - 1).map_err(|_| Unfamiliar)?)
                }
            };
        }
        Ok(())
    }
}

impl Gather for DistinctTexts {
    fn take(&mut self, values: &PageValues<'_>, rows: Rows<'_>) -> Result<(), Unfamiliar> {
        let picked = values.pick(rows);
        let nulls = values.wanted_nulls(picked.as_ref());
        self.nulls.take(self.positions.len(), nulls, rows);
        if !values.has_wanted(picked.as_ref()) {
            self.positions.resize(self.positions.len() + rows.len(), 0);
            return Ok(());
        }
        if values.page.layout != Layout::Numbers {
            return Err(Unfamiliar);
        }
        let mut codes = values.codes(picked.as_ref())?;
        let dictionary = values.dictionary()?;
        if picked.is_some() {
            self.renumber(&mut codes, &dictionary.texts()?)?;
        } else if self.known.is_none() {
            self.known = Some(dictionary.distinct()?);
        }
        spread(&mut self.positions, codes, rows.len(), nulls)
    }

    fn finish(self: Box<Self>) -> Result<ArrayRef, Unfamiliar> {
        let distinct: StringArray = match self.known {
            Some(known) if self.distinct.is_none() => known,
            _ => self.distinct.unwrap_or_default().finish(None)?,
        };
        let positions = PrimitiveArray::<Int32Type>::try_new(self.positions.into(), self.nulls.finish());
        // Refuses indexes that are out of bounds.
        let array = DictionaryArray::try_new(positions.map_err(|_| Unfamiliar)?, Arc::new(distinct));
        Ok(Arc::new(array.map_err(|_| Unfamiliar)?))
    }
}

/// The length prefix of a plain text.
pub(crate) const LENGTH_BYTES: usize = 4;

/// The texts of a plain page: each has a length prefix of four bytes, and nothing follows the last.
pub(crate) fn plain_texts<T: ByteArrayType<Offset = i32>>(
    page: &[u8],
    count: usize,
) -> Result<GenericByteArray<T>, Unfamiliar> {
    let mut texts = JoinedTexts::default();
    texts.push_plain(page, count, None)?;
    texts.finish(None)
}

/// Takes the next text, which has a length prefix of four bytes.
#[inline]
pub(super) fn next_text<'a>(rest: &mut &'a [u8]) -> Result<&'a [u8], Unfamiliar> {
    let (length, behind) = rest.split_first_chunk::<LENGTH_BYTES>().ok_or(Unfamiliar)?;
    let length = usize::try_from(u32::from_le_bytes(*length)).map_err(|_| Unfamiliar)?;
    let (text, behind) = behind.split_at_checked(length).ok_or(Unfamiliar)?;
    *rest = behind;
    Ok(text)
}

/// Where each text of a plain page begins.
pub(super) fn value_starts(page: &[u8], count: usize) -> Result<Vec<usize>, Unfamiliar> {
    if count > page.len() / LENGTH_BYTES {
        return Err(Unfamiliar);
    }
    let mut rest = page;
    (0..count)
        .map(|_| {
            let start = page.len() - rest.len();
            next_text(&mut rest).map(|_| start)
        })
        .collect()
}

/// The texts of a dictionary, each to be found by its number.
#[derive(Debug)]
pub(super) struct DictionaryTexts<'a> {
    pub(super) bytes: &'a [u8],
    pub(super) starts: &'a [usize],
}

impl<'a> DictionaryTexts<'a> {
    fn get(&self, number: Option<&i32>) -> Result<&'a [u8], Unfamiliar> {
        let start = self.starts.get(to_index(number)?).ok_or(Unfamiliar)?;
        let mut rest = self.bytes.get(*start..).ok_or(Unfamiliar)?;
        next_text(&mut rest)
    }
}
