//! Reads the samples of rows, page by page.

use crate::limits::PAGE_BYTES_MAX;
use crate::part::PartError;
use crate::part::chunk_pages::{ChunkPages, Packing, PageKind};
use crate::part::index_cache::IndexCache;
use crate::part::index_file::{check, read_at};
use crate::part::packed_numbers::read_deltas;
use crate::series::index::{GroupRows, RowFacts, ValueForm};
use crate::series::part::Contents;
use crate::series::schema::{DOUBLES, NUMBERS, TIMES};
use crate::series::unscaled;
use crate::series::write::ROW_SAMPLES_MAX;
use basics::DiskFile;
use model::Samples;
use std::ops::Range;
use std::sync::Arc;

/// Reads rows of one part. It is fastest in row order, because the last unpacked page is cached.
pub struct RowReader {
    contents: Arc<Contents>,
    file: Box<dyn DiskFile>,
    cache: Arc<IndexCache>,
    group: Option<(u32, Arc<GroupRows>)>,
    lists: [OpenPage; 3],
}

/// The leaves of lists, in the order of their pages in the index.
const LEAVES: [usize; 3] = [TIMES, NUMBERS, DOUBLES];
const OF_TIMES: usize = 0;
const OF_NUMBERS: usize = 1;
const OF_DOUBLES: usize = 2;

/// A page that is unpacked.
#[derive(Default)]
struct OpenPage {
    /// Its rows; none when nothing is unpacked.
    rows: Range<usize>,
    numbers: Vec<u64>,
    /// As stored in the file.
    packed: Vec<u8>,
    /// A row, and where its numbers begin.
    at: (usize, usize),
}

impl RowReader {
    pub(crate) fn new(contents: Arc<Contents>, file: Box<dyn DiskFile>, cache: Arc<IndexCache>) -> RowReader {
        RowReader { contents, file, cache, group: None, lists: Default::default() }
    }

    pub(crate) fn contents(&self) -> &Arc<Contents> {
        &self.contents
    }

    pub(crate) fn group_rows(&self, group: usize) -> Result<Arc<GroupRows>, PartError> {
        self.contents.rows(group, &self.cache)
    }

    /// Appends to `samples` the samples of a row that are in a range, both ends included.
    pub fn read(
        &mut self,
        (group, row): (u32, u32),
        (first_ms, last_ms): (i64, i64),
        samples: &mut Samples,
    ) -> Result<(), PartError> {
        let rows = self.rows(group)?;
        let row = row as usize;
        let malformed = |what: &str| PartError::malformed(&self.contents.path, what);
        let facts = *rows.rows.get(row).ok_or_else(|| malformed("it has no such row"))?;
        if facts.first_ms > last_ms || facts.last_ms < first_ms {
            return Ok(());
        }
        let times = self.numbers(&rows, group, row, OF_TIMES)?;
        let times = &self.lists[OF_TIMES].numbers[times];
        let from = times.partition_point(|time| time.cast_signed() < first_ms);
        let to = times.partition_point(|time| time.cast_signed() <= last_ms).max(from);
        samples.times_ms.extend(times[from..to].iter().map(|time| time.cast_signed()));
        match facts.form {
            ValueForm::Scaled(exponent) => {
                let numbers = self.numbers(&rows, group, row, OF_NUMBERS)?;
                let numbers = &self.lists[OF_NUMBERS].numbers[numbers][from..to];
                let value = |number: &u64, exponent| unscaled(facts.base.wrapping_add(number.cast_signed()), exponent);
                match exponent {
                    // Most are whole numbers, and the compiler knows that these are divided by one.
                    0 => samples.values.extend(numbers.iter().map(|number| value(number, 0))),
                    _ => samples.values.extend(numbers.iter().map(|number| value(number, exponent))),
                }
            }
            ValueForm::Bits => {
                let doubles = self.numbers(&rows, group, row, OF_DOUBLES)?;
                let doubles = &self.lists[OF_DOUBLES].numbers[doubles][from..to];
                samples.values.extend(doubles.iter().map(|bits| f64::from_bits(*bits)));
            }
        }
        Ok(())
    }

    fn rows(&mut self, group: u32) -> Result<Arc<GroupRows>, PartError> {
        match &self.group {
            Some((number, rows)) if *number == group => Ok(rows.clone()),
            _ => {
                let rows = self.contents.rows(group as usize, &self.cache)?;
                self.group = Some((group, rows.clone()));
                // The next row group may reuse the unpacked page.
                self.lists.iter_mut().for_each(|list| list.rows = 0..0);
                Ok(rows)
            }
        }
    }

    /// Unpacks the page with a row's list, and says where in it that is.
    fn numbers(&mut self, rows: &GroupRows, group: u32, row: usize, list: usize) -> Result<Range<usize>, PartError> {
        if !self.lists[list].rows.contains(&row) {
            let last = std::mem::take(&mut self.lists[list]);
            self.lists[list] = self.unpack(rows, group, row, list, last)?;
        }
        let open = &mut self.lists[list];
        // Rows are mostly read in order.
        let (mut at_row, mut at) = if open.at.0 <= row { open.at } else { (open.rows.start, 0) };
        while at_row < row {
            at += length(&rows.rows[at_row], list);
            at_row += 1;
        }
        open.at = (at_row, at);
        let range = at..at + length(&rows.rows[row], list);
        match range.end <= open.numbers.len() {
            true => Ok(range),
            false => Err(PartError::malformed(&self.contents.path, "a row is longer than its page")),
        }
    }

    fn unpack(
        &self,
        rows: &GroupRows,
        group: u32,
        row: usize,
        list: usize,
        last: OpenPage,
    ) -> Result<OpenPage, PartError> {
        let path = &self.contents.path;
        let malformed = || PartError::malformed(path, "a page does not match its index");
        let pages = &rows.pages[list];
        let page = pages.get(pages.partition_point(|page| page.rows.end <= row)).ok_or_else(malformed)?;
        let chunk = self.contents.groups[group as usize].chunks.get(LEAVES[list]).ok_or_else(malformed)?;
        let start = chunk.start.checked_add(page.bytes.start as u64).ok_or_else(malformed)?;
        if page.bytes.end as u64 > chunk.bytes {
            return Err(malformed());
        }
        let bytes = read_at(&*self.file, path, start, page.bytes.len())?;
        check(path, "page", start, &bytes, page.crc32c)?;
        let count = rows.rows[page.rows.clone()].iter().map(|row| length(row, list)).sum();
        let at = (page.rows.start, 0);
        // Series that are measured at one moment have the same times.
        if last.packed == bytes && last.numbers.len() == count {
            return Ok(OpenPage { rows: page.rows.clone(), at, ..last });
        }
        let is_possible = count <= ROW_SAMPLES_MAX;
        let numbers =
            is_possible.then(|| unpacked(&bytes, count, list == OF_DOUBLES)).flatten().ok_or_else(malformed)?;
        Ok(OpenPage { rows: page.rows.clone(), numbers, packed: bytes, at })
    }
}

/// How many numbers a row has in a list.
fn length(row: &RowFacts, list: usize) -> usize {
    let has_some = match row.form {
        ValueForm::Scaled(_) => list != OF_DOUBLES,
        ValueForm::Bits => list != OF_NUMBERS,
    };
    if has_some { row.count as usize } else { 0 }
}

/// The numbers of a page; `None` unless there are exactly `count`.
fn unpacked(bytes: &[u8], count: usize, is_split: bool) -> Option<Vec<u64>> {
    let page = ChunkPages::new(bytes, Packing::Zstd, PAGE_BYTES_MAX).next().ok()??;
    let plain = page.unpack(bytes).ok().filter(|_| page.kind == PageKind::Data)?;
    // The levels of repetition and definition only repeat what the index says.
    let rest = behind_levels(behind_levels(&plain)?)?;
    if !is_split {
        return if count == 0 { Some(Vec::new()) } else { read_deltas(rest, count).ok() };
    }
    if rest.len() != count.checked_mul(8)? {
        return None;
    }
    let mut numbers = vec![0u64; count];
    for (place, bytes) in rest.chunks_exact(count.max(1)).enumerate() {
        for (number, byte) in numbers.iter_mut().zip(bytes) {
            *number |= u64::from(*byte) << (8 * place);
        }
    }
    Some(numbers)
}

fn behind_levels(bytes: &[u8]) -> Option<&[u8]> {
    let (length, rest) = bytes.split_first_chunk::<4>()?;
    rest.get(usize::try_from(u32::from_le_bytes(*length)).ok()?..)
}
