//! Conditions on a record's stream, decided once for each stream of a slice or of a part.

use super::bitmap::RowBitmap;
use super::memo::Memo;
use super::slice::Slice;
use crate::guard::{QueryGuard, Stop};
use model::Stream;

/// The candidates whose stream passes.
pub(crate) fn stream(
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
    passes: impl Fn(&Stream) -> Result<bool, Stop>,
) -> Result<RowBitmap, Stop> {
    known_stream(None, slice, candidates, guard, passes)
}

/// Like [`stream`]. With a memo, which no other condition on streams may use, each stream of a part is decided once.
pub(crate) fn known_stream(
    memo: Option<&Memo>,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
    passes: impl Fn(&Stream) -> Result<bool, Stop>,
) -> Result<RowBitmap, Stop> {
    if candidates.is_empty() {
        return Ok(RowBitmap::EMPTY);
    }
    let batch = slice.columns().batch();
    if let [only] = batch.streams() {
        return Ok(if passes(only)? { candidates } else { RowBitmap::EMPTY });
    }
    guard.spend(candidates.count())?;
    let streams = &batch.stream_indexes()[slice.rows()];
    // In the head, the streams take turns from record to record.
    if batch.is_sorted() && batch.streams().len() <= candidates.count() {
        let mut verdicts = Vec::with_capacity(batch.streams().len());
        for stream in batch.streams() {
            verdicts.push(passes(stream)?);
        }
        if !verdicts.contains(&true) {
            return Ok(RowBitmap::EMPTY);
        }
        return Ok(candidates.retain(|row| verdicts[streams[row] as usize]));
    }
    let mut of_part = memo.zip(batch.group()).map(|(memo, group)| memo.streams(group.part_key()));
    let mut of_slice = Vec::new();
    let verdicts = of_part.as_deref_mut().unwrap_or(&mut of_slice);
    verdicts.resize(batch.streams().len(), None);
    let mut passed = RowBitmap::EMPTY;
    let span = candidates.span();
    let mut start = span.start;
    // The records of a stream mostly follow each other.
    while start < span.end {
        let index = streams[start] as usize;
        let end = start + run_length(&streams[start..span.end]);
        let verdict = match verdicts[index] {
            Some(verdict) => verdict,
            None => *verdicts[index].insert(passes(&batch.streams()[index])?),
        };
        if verdict {
            passed.set_range(start..end);
        }
        start = end;
    }
    Ok(passed.and(candidates))
}

/// How many numbers equal the first, which exists. Whole blocks are compared without a branch.
fn run_length(numbers: &[u32]) -> usize {
    let first = numbers[0];
    let blocks = 16 * numbers.as_chunks::<16>().0.iter().take_while(|block| all_equal(first, block)).count();
    blocks + numbers[blocks..].iter().take_while(|number| **number == first).count()
}

/// Whether every number equals `first`, tested without a branch per number.
fn all_equal(first: u32, block: &[u32; 16]) -> bool {
    block.iter().fold(0, |differences, number| differences | (number ^ first)) == 0
}
