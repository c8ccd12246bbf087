//! Reads the samples of rows, page by page.

use crate::formats::part::PartError;
use crate::formats::part::chunk_pages::{ChunkPages, PageKind, PagePacking};
use crate::formats::part::index_cache::IndexCache;
use crate::formats::part::index_file::{check, read_at};
use crate::formats::part::packed_numbers::DeltaReader;
use crate::formats::series::histograms::read_row;
use crate::formats::series::index::{GroupRows, RowFacts, ValueForm};
use crate::formats::series::lists::{BASIC_LISTS, LISTS, List, RowKind};
use crate::formats::series::pages::ListForm;
use crate::formats::series::part::Contents;
use crate::formats::series::write::ROW_SAMPLES_MAX;
use crate::formats::series::{PartDeletes, unscaled};
use crate::limits::PAGE_BYTES_MAX;
use basics::DiskFile;
use bytes::Bytes;
use model::{Bucket, Exemplar, LabelSet, Samples};
use std::ops::Range;
use std::sync::Arc;

/// Reads rows of one part. It is fastest in row order, because the last unpacked page is cached.
pub struct RowReader {
    contents: Arc<Contents>,
    file: Box<dyn DiskFile>,
    cache: Arc<IndexCache>,
    group: Option<(u32, Arc<GroupRows>)>,
    pages: Box<[OpenPage; LISTS]>,
    deletes: PartDeletes,
}

/// A page that is unpacked.
#[derive(Default)]
struct OpenPage {
    /// Its rows; none when nothing is unpacked.
    rows: Range<usize>,
    /// How many elements it has.
    count: usize,
    elements: Elements,
    texts: String,
    /// As stored in the file.
    packed: Vec<u8>,
    /// The row that was read last, and where its numbers are.
    at: (usize, Range<usize>),
}

/// The elements of a page. Those of a page of texts are the ends of the texts.
enum Elements {
    Decoded(Vec<u64>),
    /// Differences are decoded on demand, because a query for a few series wants few rows of each page.
    Deltas {
        bytes: Bytes,
        reader: DeltaReader,
    },
}

impl Default for Elements {
    fn default() -> Elements {
        Elements::Decoded(Vec::new())
    }
}

impl OpenPage {
    /// Some elements. Of differences, only those of the row that was opened last are decoded.
    fn elements(&self, range: Range<usize>) -> &[u64] {
        match &self.elements {
            Elements::Decoded(numbers) => &numbers[range],
            Elements::Deltas { reader, .. } => reader.get(range),
        }
    }

    /// Its memory once all elements are decoded.
    fn memory_bytes(&self) -> usize {
        let encoded = if let Elements::Deltas { bytes, .. } = &self.elements { bytes.len() } else { 0 };
        self.count * size_of::<u64>() + encoded + self.texts.len() + self.packed.len()
    }
}

/// The memory of an exemplar without its labels, and of one name or value of a label.
const EXEMPLAR_BYTES: usize = 64;

impl RowReader {
    pub(crate) fn new(
        contents: Arc<Contents>,
        file: Box<dyn DiskFile>,
        cache: Arc<IndexCache>,
        deletes: PartDeletes,
    ) -> RowReader {
        RowReader { contents, file, cache, group: None, pages: Box::default(), deletes }
    }

    pub(crate) fn contents(&self) -> &Arc<Contents> {
        &self.contents
    }

    pub(crate) fn group_rows(&self, group: usize) -> Result<Arc<GroupRows>, PartError> {
        self.contents.rows(group, &self.cache)
    }

    /// About the most memory that reading a row of histograms or exemplars takes; 0 for a row of floats.
    pub fn row_bytes(&mut self, group: u32, row: u32) -> Result<usize, PartError> {
        let rows = self.rows(group)?;
        let row = row as usize;
        Ok(match self.facts(&rows, row)?.kind {
            RowKind::Floats => 0,
            RowKind::Exponential | RowKind::CustomBounds => rows.counts(row) * (size_of::<Bucket>() + size_of::<u64>()),
            RowKind::Exemplars => (rows.length(row, List::Times) + rows.length(row, List::LabelTexts)) * EXEMPLAR_BYTES,
        })
    }

    /// The memory of its unpacked pages.
    pub fn memory_bytes(&self) -> usize {
        self.pages.iter().map(OpenPage::memory_bytes).sum()
    }

    /// What deletes have left of a row's times within a range. `None` when they have removed none.
    pub(crate) fn left_of(
        &mut self,
        group: u32,
        row: u32,
        range: (i64, i64),
    ) -> Result<Option<Vec<(i64, i64)>>, PartError> {
        if self.deletes.0.is_empty() {
            return Ok(None);
        }
        let rows = self.rows(group)?;
        self.facts(&rows, row as usize)?;
        Ok(self.contents.left_of(&rows, row as usize, range, &self.deletes))
    }

    /// Appends to `samples` the samples of a row that are in a range, both ends included. After an error the caller
    /// truncates `samples` to their former length.
    pub fn read(&mut self, row: (u32, u32), range: (i64, i64), samples: &mut Samples) -> Result<(), PartError> {
        let (group, row) = row;
        let left = self.left_of(group, row, range)?;
        for range in left.as_deref().unwrap_or(&[range]) {
            self.read_range(group, row, *range, samples)?;
        }
        Ok(())
    }

    /// Like [`RowReader::read`], for a row of exemplars.
    pub fn read_exemplars(
        &mut self,
        row: (u32, u32),
        range: (i64, i64),
        exemplars: &mut Vec<Exemplar>,
    ) -> Result<(), PartError> {
        let (group, row) = row;
        let left = self.left_of(group, row, range)?;
        for range in left.as_deref().unwrap_or(&[range]) {
            self.read_exemplar_range(group, row, *range, exemplars)?;
        }
        Ok(())
    }

    fn read_range(&mut self, group: u32, row: u32, range: (i64, i64), samples: &mut Samples) -> Result<(), PartError> {
        let rows = self.rows(group)?;
        let row = row as usize;
        let before = samples.times_ms.len();
        let kind = self.facts(&rows, row)?.kind;
        let wanted = self.read_values(&rows, group, row, range.0, range.1, samples)?;
        if wanted.is_empty() {
            return Ok(());
        }
        if rows.length(row, List::Starts) > 0 {
            self.open(&rows, group, row, List::Starts)?;
            let starts = self.list(List::Starts).get(wanted.clone()).ok_or_else(|| self.mismatch())?;
            samples.starts_ms.resize(before, 0);
            samples.starts_ms.extend(starts.iter().map(|start| start.cast_signed()));
        } else if !samples.starts_ms.is_empty() {
            samples.starts_ms.resize(samples.times_ms.len(), 0);
        }
        if kind == RowKind::Floats {
            if !samples.histograms.is_empty() {
                samples.histograms.resize(samples.times_ms.len(), None);
            }
            return Ok(());
        }
        for (list, _) in &List::ALL[BASIC_LISTS..] {
            self.open(&rows, group, row, *list)?;
        }
        let lists = List::ALL.map(|(list, _)| self.list(list));
        let histograms = read_row(&lists, kind, wanted, &samples.values[before..]).ok_or_else(|| self.mismatch())?;
        samples.values[before..].fill(f64::NAN);
        samples.histograms.resize(before, None);
        samples.histograms.extend(histograms.into_iter().map(|histogram| Some(Arc::new(histogram))));
        Ok(())
    }

    fn read_exemplar_range(
        &mut self,
        group: u32,
        row: u32,
        range: (i64, i64),
        exemplars: &mut Vec<Exemplar>,
    ) -> Result<(), PartError> {
        let rows = self.rows(group)?;
        let row = row as usize;
        let mut points = Samples::default();
        let wanted = self.read_values(&rows, group, row, range.0, range.1, &mut points)?;
        if wanted.is_empty() {
            return Ok(());
        }
        self.open(&rows, group, row, List::LabelCounts)?;
        self.open(&rows, group, row, List::LabelTexts)?;
        let page = &self.pages[List::LabelTexts as usize];
        let mut texts = page.at.1.clone().map(|index| &page.texts[texts_end(page, index)..texts_end(page, index + 1)]);
        let counts = self.list(List::LabelCounts).get(..wanted.end).ok_or_else(|| self.mismatch())?;
        for (index, count) in counts.iter().enumerate() {
            let pairs: Option<Vec<_>> = (0..*count).map(|_| Some((texts.next()?, texts.next()?))).collect();
            let pairs = pairs.ok_or_else(|| self.mismatch())?.into_iter();
            if let Some(index) = index.checked_sub(wanted.start) {
                let labels = LabelSet::new(pairs.map(|(name, value)| (name.into(), value.into())).collect());
                exemplars.push(Exemplar { time_ms: points.times_ms[index], value: points.values[index], labels });
            }
        }
        Ok(())
    }

    /// Appends the times and values in a range, and returns their places in the row.
    fn read_values(
        &mut self,
        rows: &GroupRows,
        group: u32,
        row: usize,
        first_ms: i64,
        last_ms: i64,
        samples: &mut Samples,
    ) -> Result<Range<usize>, PartError> {
        let facts = self.facts(rows, row)?;
        if facts.first_ms > last_ms || facts.last_ms < first_ms {
            return Ok(0..0);
        }
        self.open(rows, group, row, List::Times)?;
        let times = self.list(List::Times);
        let from = times.partition_point(|time| time.cast_signed() < first_ms);
        let to = times.partition_point(|time| time.cast_signed() <= last_ms).max(from);
        samples.times_ms.extend(times[from..to].iter().map(|time| time.cast_signed()));
        match facts.form {
            ValueForm::Scaled(exponent) => {
                self.open(rows, group, row, List::Numbers)?;
                let numbers = &self.list(List::Numbers)[from..to];
                let value = |number: &u64, exponent| unscaled(facts.base.wrapping_add(number.cast_signed()), exponent);
                match exponent {
                    // Most are whole numbers, and the compiler knows that these are divided by one.
                    0 => samples.values.extend(numbers.iter().map(|number| value(number, 0))),
                    _ => samples.values.extend(numbers.iter().map(|number| value(number, exponent))),
                }
            }
            ValueForm::Bits => {
                self.open(rows, group, row, List::Doubles)?;
                samples.values.extend(self.list(List::Doubles)[from..to].iter().map(|bits| f64::from_bits(*bits)));
            }
        }
        Ok(from..to)
    }

    fn facts(&self, rows: &GroupRows, row: usize) -> Result<RowFacts, PartError> {
        rows.rows.get(row).copied().ok_or_else(|| PartError::malformed(&self.contents.path, "it has no such row"))
    }

    fn mismatch(&self) -> PartError {
        PartError::malformed(&self.contents.path, "a page does not match its index")
    }

    fn rows(&mut self, group: u32) -> Result<Arc<GroupRows>, PartError> {
        match &self.group {
            Some((number, rows)) if *number == group => Ok(rows.clone()),
            _ => {
                let rows = self.contents.rows(group as usize, &self.cache)?;
                self.group = Some((group, rows.clone()));
                // The next row group may reuse the unpacked page.
                for list in &mut self.pages {
                    list.rows = 0..0;
                }
                Ok(rows)
            }
        }
    }

    /// The list of the row that was opened last.
    fn list(&self, list: List) -> &[u64] {
        let page = &self.pages[list as usize];
        page.elements(page.at.1.clone())
    }

    /// Unpacks the page with a row's list, for [`RowReader::list`].
    fn open(&mut self, rows: &GroupRows, group: u32, row: usize, list: List) -> Result<(), PartError> {
        if !self.pages[list as usize].rows.contains(&row) {
            let last = std::mem::take(&mut self.pages[list as usize]);
            if rows.length(row, list) == 0 {
                return Ok(());
            }
            self.pages[list as usize] = self.unpack(rows, group, row, list, last)?;
        }
        let open = &mut self.pages[list as usize];
        // Rows are mostly read in order.
        let (from_row, from) = if open.at.0 <= row { (open.at.0, open.at.1.start) } else { (open.rows.start, 0) };
        let start = from + rows.total_length(from_row..row, list);
        open.at = (row, start..start + rows.length(row, list));
        if let Elements::Deltas { bytes, reader } = &mut open.elements
            && reader.decode(bytes, open.at.1.clone()).is_err()
        {
            *open = OpenPage::default();
            return Err(self.mismatch());
        }
        Ok(())
    }

    fn unpack(
        &self,
        rows: &GroupRows,
        group: u32,
        row: usize,
        list: List,
        mut last: OpenPage,
    ) -> Result<OpenPage, PartError> {
        let path = &self.contents.path;
        let pages = &rows.pages[list as usize];
        let page = pages.get(pages.partition_point(|page| page.rows.end <= row)).ok_or_else(|| self.mismatch())?;
        let chunk = self.contents.groups[group as usize].chunks.get(list.leaf()).ok_or_else(|| self.mismatch())?;
        let start = chunk.start.checked_add(page.bytes.start as u64).ok_or_else(|| self.mismatch())?;
        if page.bytes.end as u64 > chunk.bytes {
            return Err(self.mismatch());
        }
        let bytes = read_at(&*self.file, path, start, page.bytes.len())?;
        check(path, "page", start, &bytes, page.crc32c)?;
        let count = rows.total_length(page.rows.clone(), list);
        let at = (page.rows.start, 0..0);
        // Series that are measured at one moment have the same times.
        if last.packed == bytes && last.count == count {
            if let Elements::Deltas { bytes, reader } = &mut last.elements {
                reader.rewind(bytes).map_err(|_| self.mismatch())?;
            }
            return Ok(OpenPage { rows: page.rows.clone(), at, ..last });
        }
        let is_possible = count <= ROW_SAMPLES_MAX;
        let (elements, texts) = if is_possible {
            unpacked(&bytes, count, list.form()).ok_or_else(|| self.mismatch())?
        } else {
            return Err(self.mismatch());
        };
        Ok(OpenPage { rows: page.rows.clone(), count, elements, texts, packed: bytes, at })
    }
}

/// Returns the offset at which the first `count` texts of a page end.
fn texts_end(page: &OpenPage, count: usize) -> usize {
    page.elements(0..count).last().and_then(|end| usize::try_from(*end).ok()).unwrap_or(0)
}

/// The elements of a page; `None` unless there are exactly `count`.
fn unpacked(bytes: &[u8], count: usize, form: ListForm) -> Option<(Elements, String)> {
    let page = ChunkPages::new(bytes, PagePacking::Zstd, PAGE_BYTES_MAX).next().ok()??;
    let plain = page.unpack(bytes).ok()?;
    if page.kind != PageKind::Data {
        return None;
    }
    // The levels of repetition and definition only repeat what the index says.
    let mut rest = behind_levels(behind_levels(&plain)?)?;
    let mut texts = String::new();
    let numbers = match form {
        ListForm::Deltas | ListForm::AlignedDeltas | ListForm::NarrowDeltas => {
            let reader = DeltaReader::new(rest, count).ok()?;
            let start = plain.len() - rest.len();
            return Some((Elements::Deltas { bytes: Bytes::from(plain).slice(start..), reader }, texts));
        }
        ListForm::Split if rest.len() != count.checked_mul(8)? => return None,
        ListForm::Split => {
            let mut numbers = vec![0u64; count];
            for (index, bytes) in rest.chunks_exact(count.max(1)).enumerate() {
                for (number, byte) in numbers.iter_mut().zip(bytes) {
                    *number |= u64::from(*byte) << (8 * index);
                }
            }
            numbers
        }
        ListForm::Texts => {
            let ends = (0..count).map(|_| {
                let length = u32::from_le_bytes(*rest.split_off(..4)?.first_chunk()?);
                texts.push_str(std::str::from_utf8(rest.split_off(..length as usize)?).ok()?);
                Some(texts.len() as u64)
            });
            ends.collect::<Option<_>>()?
        }
    };
    Some((Elements::Decoded(numbers), texts))
}

fn behind_levels(bytes: &[u8]) -> Option<&[u8]> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    rest.get(usize::try_from(u32::from_le_bytes(*length)).ok()?..)
}
