//! The index of a part with series: the texts of labels, a summary of each row group, and for each row its labels, its
//! times and the location of its samples. Drawn in docs/formats/series-part.md.

use crate::formats::part::pack::numbers::{put_varint, put_zigzag};
use crate::formats::part::records_file::ChunkLocation;
use crate::formats::part::thrift::{read_varint, unzigzag};
use crate::formats::series::labels::{LabelTexts, Pair};
use crate::formats::series::lists::{BASIC_LISTS, LISTS, List, RowKind, RowKinds};
use crate::formats::series::pages::PageAt;
use crate::formats::series::{EXPONENT_MAX, HISTOGRAM_COUNTS, LabelHash, SeriesColumns};
use std::collections::HashMap;
use std::ops::Range;

/// How the values of a row are written: as whole numbers with this exponent, or with all of their bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ValueForm {
    Scaled(u8),
    Bits,
}

/// A row without its labels.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct RowFacts {
    pub(crate) first_ms: i64,
    pub(crate) last_ms: i64,
    pub(crate) count: u32,
    pub(crate) kind: RowKind,
    /// Of floats, the sums of histograms, or the values of exemplars.
    pub(crate) form: ValueForm,
    /// What whole numbers are stored as differences from.
    pub(crate) base: i64,
}

/// A row group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct GroupFacts {
    pub(crate) rows: u32,
    pub(crate) kinds: RowKinds,
    /// Including exemplars.
    pub(crate) samples: u64,
    pub(crate) least_ms: i64,
    pub(crate) most_ms: i64,
    /// Number of the name of the first row's metric, and of the last one's.
    pub(crate) names: (u32, u32),
    /// In the order of the leaves.
    pub(crate) chunks: Vec<ChunkLocation>,
}

/// The rows of a row group.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct GroupRows {
    pub(crate) rows: Vec<RowFacts>,
    /// Which names of labels each row has, by their number among [`KeySets`].
    pub(crate) keys: Vec<u32>,
    /// The numbers of label values, row after row; within a row in the order of their names.
    pub(crate) values: Vec<u32>,
    /// Where the values of each row begin, and where the last ones end.
    pub(crate) starts: Vec<u32>,
    /// The length of each further list in each row; empty when no row has that list.
    pub(crate) lengths: [Vec<u32>; LISTS - BASIC_LISTS],
    /// By list.
    pub(crate) pages: [Vec<PageAt>; LISTS],
}

impl RowFacts {
    /// How many elements it has in one of the lists that every file has.
    fn basic_length(&self, list: List) -> u32 {
        let is_used = list == List::Times || (list == List::Doubles) == (self.form == ValueForm::Bits);
        if is_used { self.count } else { 0 }
    }
}

impl GroupFacts {
    pub(crate) fn columns(&self) -> SeriesColumns {
        if self.chunks.len() > List::Starts.leaf() { SeriesColumns::Extended } else { SeriesColumns::Basic }
    }
}

/// The distinct lists of label names that series have. Each holds the numbers of names, sorted by name.
#[derive(Debug, Default)]
pub(crate) struct KeySets {
    pub(crate) sets: Vec<Vec<u32>>,
    numbers: HashMap<Vec<u32>, u32>,
}

impl KeySets {
    /// The number of the names of these labels.
    pub(crate) fn number(&mut self, labels: &[Pair]) -> u32 {
        let names: Vec<u32> = labels.iter().map(|(name, _)| *name).collect();
        if let Some(number) = self.numbers.get(&names) {
            return *number;
        }
        let number = u32::try_from(self.sets.len()).expect("memory ends long before four billion sets");
        self.numbers.insert(names.clone(), number);
        self.sets.push(names);
        number
    }
}

/// Most unpacked bytes of a section, so that a false length cannot allocate more.
const SECTION_BYTES_MAX: usize = 1 << 30;
const BITS_FORM: u8 = u8::MAX;

fn packed(plain: &[u8], zstd_level: i32) -> Vec<u8> {
    let length = u32::try_from(plain.len()).expect("a section is shorter than 4 GiB");
    let mut out = length.to_le_bytes().to_vec();
    out.extend(zstd::bulk::compress(plain, zstd_level).expect("packing into memory does not fail"));
    out
}

fn unpacked(bytes: &[u8]) -> Option<Vec<u8>> {
    let (length, packed) = bytes.split_first_chunk::<4>()?;
    let length = usize::try_from(u32::from_le_bytes(*length)).ok().filter(|length| *length <= SECTION_BYTES_MAX)?;
    zstd::bulk::decompress(packed, length).ok().filter(|plain| plain.len() == length)
}

/// Takes numbers from the front of some bytes.
struct NumberReader<'a>(&'a [u8]);

impl NumberReader<'_> {
    fn number(&mut self) -> Option<u64> {
        let (number, rest) = read_varint(self.0).ok()?;
        self.0 = rest;
        Some(number)
    }

    fn short(&mut self) -> Option<u32> {
        u32::try_from(self.number()?).ok()
    }

    fn position(&mut self) -> Option<usize> {
        usize::try_from(self.number()?).ok()
    }

    /// A count of items, each of which takes at least a byte.
    fn count(&mut self) -> Option<usize> {
        self.position().filter(|count| *count <= self.0.len())
    }

    fn signed(&mut self) -> Option<i64> {
        self.number().map(unzigzag)
    }

    fn byte(&mut self) -> Option<u8> {
        let (byte, rest) = self.0.split_first()?;
        self.0 = rest;
        Some(*byte)
    }

    fn checksum(&mut self) -> Option<u32> {
        let (sum, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(u32::from_le_bytes(*sum))
    }
}

pub(crate) fn encode_texts(texts: &LabelTexts, zstd_level: i32) -> Vec<u8> {
    let mut plain = Vec::new();
    put_varint(&mut plain, texts.all().len() as u64);
    for text in texts.all() {
        put_varint(&mut plain, text.len() as u64);
    }
    for text in texts.all() {
        plain.extend(text.as_bytes());
    }
    packed(&plain, zstd_level)
}

/// The texts of a part, concatenated.
#[derive(Debug)]
pub(crate) struct StoredTexts {
    texts: String,
    /// Where each begins, and where the last one ends.
    starts: Vec<u32>,
    hashes: Vec<u64>,
}

impl StoredTexts {
    pub(crate) fn decode(bytes: &[u8], hash: &LabelHash) -> Option<StoredTexts> {
        let plain = unpacked(bytes)?;
        let mut reader = NumberReader(&plain);
        let count = reader.count()?;
        let mut starts = Vec::with_capacity(count + 1);
        let mut end = 0u32;
        for _ in 0..count {
            starts.push(end);
            end = end.checked_add(reader.short()?)?;
        }
        starts.push(end);
        let texts = String::from_utf8(reader.0.to_vec()).ok()?;
        let is_cut_well = starts.iter().all(|start| texts.is_char_boundary(*start as usize));
        if texts.len() != end as usize || !is_cut_well {
            return None;
        }
        let mut stored = StoredTexts { texts, starts, hashes: Vec::new() };
        stored.hashes = (0u32..).take(count).map(|number| hash.text(stored.text(number))).collect();
        Some(stored)
    }

    pub(crate) fn len(&self) -> usize {
        self.hashes.len()
    }

    /// Numbers are checked when they are read.
    pub(crate) fn text(&self, number: u32) -> &str {
        let number = number as usize;
        &self.texts[self.starts[number] as usize..self.starts[number + 1] as usize]
    }

    pub(crate) fn hash(&self, number: u32) -> u64 {
        self.hashes[number as usize]
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        self.texts.len() + self.starts.len() * 12
    }
}

pub(crate) fn encode_groups(keys: &KeySets, groups: &[GroupFacts], zstd_level: i32) -> Vec<u8> {
    let mut plain = Vec::new();
    put_varint(&mut plain, keys.sets.len() as u64);
    for names in &keys.sets {
        put_varint(&mut plain, names.len() as u64);
        for name in names {
            put_varint(&mut plain, u64::from(*name));
        }
    }
    put_varint(&mut plain, groups.len() as u64);
    for group in groups {
        put_varint(&mut plain, u64::from(group.rows));
        plain.push(group.kinds.0);
        put_varint(&mut plain, group.samples);
        put_zigzag(&mut plain, group.least_ms);
        put_zigzag(&mut plain, group.most_ms);
        put_varint(&mut plain, u64::from(group.names.0));
        put_varint(&mut plain, u64::from(group.names.1));
        put_varint(&mut plain, group.chunks.len() as u64);
        for chunk in &group.chunks {
            put_varint(&mut plain, chunk.start);
            put_varint(&mut plain, chunk.bytes);
            plain.extend(chunk.crc32c.to_le_bytes());
        }
    }
    packed(&plain, zstd_level)
}

/// The lists of names and the row groups; `None` for invalid bytes.
pub(crate) fn decode_groups(bytes: &[u8], texts: usize) -> Option<(Vec<Vec<u32>>, Vec<GroupFacts>)> {
    let plain = unpacked(bytes)?;
    let mut reader = NumberReader(&plain);
    let mut sets = Vec::new();
    for _ in 0..reader.count()? {
        let count = reader.count()?;
        sets.push((0..count).map(|_| read_text_number(texts, &mut reader)).collect::<Option<Vec<u32>>>()?);
    }
    let mut groups = Vec::new();
    for _ in 0..reader.count()? {
        let rows = reader.short()?;
        let kinds = RowKinds(reader.byte()?);
        let samples = reader.number()?;
        let least_ms = reader.signed()?;
        let most_ms = reader.signed()?;
        // A series without a name has an empty one, which is a text too.
        let names = (read_text_number(texts, &mut reader)?, read_text_number(texts, &mut reader)?);
        let mut chunks = Vec::new();
        for _ in 0..reader.count()? {
            let start = reader.number()?;
            let bytes = reader.number()?;
            chunks.push(ChunkLocation { start, bytes, crc32c: reader.checksum()? });
        }
        groups.push(GroupFacts { rows, kinds, samples, least_ms, most_ms, names, chunks });
    }
    reader.0.is_empty().then_some((sets, groups))
}

/// Reads the number of a text, which must be less than `texts`.
fn read_text_number(texts: usize, reader: &mut NumberReader<'_>) -> Option<u32> {
    reader.short().filter(|number| (*number as usize) < texts)
}

impl GroupRows {
    pub(crate) fn encode(&self, columns: SeriesColumns, zstd_level: i32) -> Vec<u8> {
        let mut plain = Vec::new();
        put_varint(&mut plain, self.rows.len() as u64);
        // Column by column, so that neighbouring numbers are alike.
        for keys in &self.keys {
            put_varint(&mut plain, u64::from(*keys));
        }
        for value in &self.values {
            put_varint(&mut plain, u64::from(*value));
        }
        let mut last = 0i64;
        for row in &self.rows {
            put_zigzag(&mut plain, row.first_ms.wrapping_sub(last));
            put_zigzag(&mut plain, row.last_ms.wrapping_sub(row.first_ms));
            last = row.first_ms;
        }
        for row in &self.rows {
            put_varint(&mut plain, u64::from(row.count));
        }
        plain.extend(self.rows.iter().map(|row| match row.form {
            ValueForm::Scaled(exponent) => exponent,
            ValueForm::Bits => BITS_FORM,
        }));
        for row in &self.rows {
            put_zigzag(&mut plain, row.base);
        }
        if columns == SeriesColumns::Extended {
            plain.extend(self.rows.iter().map(|row| row.kind as u8));
            for lengths in &self.lengths {
                plain.push(u8::from(!lengths.is_empty()));
                for length in lengths {
                    put_varint(&mut plain, u64::from(*length));
                }
            }
        }
        for pages in self.pages.iter().filter(|pages| !pages.is_empty()) {
            put_varint(&mut plain, pages.len() as u64);
            for page in pages {
                put_varint(&mut plain, page.rows.len() as u64);
                put_varint(&mut plain, page.bytes.len() as u64);
                plain.extend(page.crc32c.to_le_bytes());
            }
        }
        packed(&plain, zstd_level)
    }

    /// The rows; `None` for invalid bytes.
    pub(crate) fn decode(bytes: &[u8], columns: SeriesColumns, sets: &[Vec<u32>], texts: usize) -> Option<GroupRows> {
        let plain = unpacked(bytes)?;
        let mut reader = NumberReader(&plain);
        let count = reader.count()?;
        let mut keys = Vec::with_capacity(count);
        let mut starts = Vec::with_capacity(count + 1);
        let mut end = 0u32;
        for _ in 0..count {
            let set = reader.short()?;
            starts.push(end);
            end = end.checked_add(u32::try_from(sets.get(set as usize)?.len()).ok()?)?;
            keys.push(set);
        }
        starts.push(end);
        if end as usize > reader.0.len() {
            return None;
        }
        let mut values = Vec::with_capacity(end as usize);
        for _ in 0..end {
            values.push(reader.short().filter(|value| (*value as usize) < texts)?);
        }
        let mut rows = Vec::with_capacity(count);
        let mut last = 0i64;
        for _ in 0..count {
            let first_ms = last.wrapping_add(reader.signed()?);
            let last_ms = first_ms.wrapping_add(reader.signed()?);
            rows.push(RowFacts { first_ms, last_ms, count: 0, kind: RowKind::Floats, form: ValueForm::Bits, base: 0 });
            last = first_ms;
        }
        for row in &mut rows {
            row.count = reader.short().filter(|count| *count > 0)?;
        }
        for row in &mut rows {
            row.form = match reader.byte()? {
                BITS_FORM => ValueForm::Bits,
                exponent if exponent <= EXPONENT_MAX => ValueForm::Scaled(exponent),
                _ => return None,
            };
        }
        for row in &mut rows {
            row.base = reader.signed()?;
        }
        let mut group = GroupRows { rows, keys, values, starts, ..GroupRows::default() };
        if columns == SeriesColumns::Extended {
            group.decode_extension(&mut reader)?;
        }
        group.decode_pages(&mut reader)?;
        reader.0.is_empty().then_some(group)
    }

    fn decode_extension(&mut self, reader: &mut NumberReader<'_>) -> Option<()> {
        for row in &mut self.rows {
            row.kind = *RowKind::ALL.get(usize::from(reader.byte()?))?;
        }
        for lengths in &mut self.lengths {
            if reader.byte()? != 0 {
                *lengths = self.rows.iter().map(|_| reader.short()).collect::<Option<_>>()?;
            }
        }
        Some(())
    }

    fn decode_pages(&mut self, reader: &mut NumberReader<'_>) -> Option<()> {
        for (list, pages) in self.pages.iter_mut().enumerate() {
            if list.checked_sub(BASIC_LISTS).is_some_and(|further| self.lengths[further].is_empty()) {
                continue;
            }
            let mut row = 0usize;
            let mut at = 0usize;
            for _ in 0..reader.count()? {
                let rows = reader.position()?;
                let bytes = reader.position()?;
                let crc32c = reader.checksum()?;
                let page = PageAt { rows: row..row.checked_add(rows)?, bytes: at..at.checked_add(bytes)?, crc32c };
                row = page.rows.end;
                at = page.bytes.end;
                pages.push(page);
            }
            if row != self.rows.len() {
                return None;
            }
        }
        Some(())
    }

    pub(crate) fn memory_bytes(&self) -> usize {
        let pages: usize = self.pages.iter().map(Vec::len).sum();
        let numbers = self.values.len() + self.lengths.iter().map(Vec::len).sum::<usize>();
        self.rows.len() * (size_of::<RowFacts>() + 8) + numbers * 4 + pages * size_of::<PageAt>()
    }

    /// How many elements a row has in a list.
    pub(crate) fn length(&self, row: usize, list: List) -> usize {
        let facts = &self.rows[row];
        let length = match (list as usize).checked_sub(BASIC_LISTS) {
            Some(further) => self.lengths[further].get(row).copied().unwrap_or(0),
            None => facts.basic_length(list),
        };
        length as usize
    }

    /// How many elements some rows have in a list.
    pub(crate) fn total_length(&self, rows: Range<usize>, list: List) -> usize {
        if let Some(further) = (list as usize).checked_sub(BASIC_LISTS) {
            return self.lengths[further].get(rows).unwrap_or_default().iter().map(|length| *length as usize).sum();
        }
        self.rows[rows].iter().map(|facts| facts.basic_length(list) as usize).sum()
    }

    /// The most memory of a row's histograms, in buckets; 0 for other rows.
    pub(crate) fn counts(&self, row: usize) -> usize {
        let lists = [List::Counts, List::FloatCounts, List::Bounds].map(|list| self.length(row, list));
        let is_histogram = RowKinds::HISTOGRAMS.has(self.rows[row].kind);
        if is_histogram { lists.iter().sum::<usize>() + self.length(row, List::Times) * HISTOGRAM_COUNTS } else { 0 }
    }

    /// Numbers of the values of a row's labels.
    pub(crate) fn values(&self, row: usize) -> &[u32] {
        &self.values[self.starts[row] as usize..self.starts[row + 1] as usize]
    }
}
