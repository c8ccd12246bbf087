//! Decides a text search for most shredded lines without rendering them.
//!
//! A value is bordered by quotes, white space or one of `=:,}`. So a piece of a term that has none of these is wholly within
//! one value, or within the skeleton, and a word of a value is a word of its line. Only the columns that the candidates use are read.

use super::bitmap::RowBitmap;
use super::memo::SearchedLines;
use super::prefilter::{Prefilter, Sight};
use super::slice::Slice;
use super::value_test::{PrefilterResult, ValueTest, WORK_PER_VALUE};
use crate::guard::{QueryGuard, Stop};
use arrow_array::Array;
use arrow_buffer::{BooleanBuffer, BooleanBufferBuilder};
use engine::{AttributeColumn, BodyKind, ShreddedLines, Strings};

/// The candidates whose line passes, and those whose line may.
pub(crate) fn prefilter_lines(
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<PrefilterResult, Stop> {
    let undecided = PrefilterResult { passed: RowBitmap::EMPTY, open: candidates };
    let batch = slice.columns().batch();
    let (Some(lines), Some(opened), Some(memo), Some(piece)) =
        (batch.shredded(), batch.opened_number(), test.memo(), test.piece())
    else {
        return Ok(undecided);
    };
    let rows = || candidates.rows().map(|row| slice.rows().start + row);
    if candidates.is_empty() || !lines.has_any(rows()) {
        return Ok(undecided);
    }
    // `columns` may read a skeleton for every row, and a query calls it once for each term.
    guard.check()?;
    // The result covers the whole row group, and is cached for its later slices. It is complete only for rows whose
    // columns have all been searched, so each slice adds the columns that its candidates still need.
    let mut searched = memo.lines(opened);
    let columns = lines.columns(rows()) & !searched.columns;
    if columns != 0 || searched.found.is_none() {
        let mut search = PieceSearch::resume(piece, &searched, batch.len());
        // The skeletons are searched only once, in the first call.
        if searched.found.is_none() {
            search.add_skeletons(lines.skeletons(), guard)?;
        }
        for column in (0..lines.keys().len()).filter(|column| columns >> column & 1 == 1) {
            search.add_column(lines, column, test.is_one_word().then_some(piece), guard)?;
        }
        *searched = SearchedLines {
            columns: searched.columns | columns,
            found: Some(search.found.finish()),
            passed: Some(search.passed.finish()),
        };
    }
    let found = searched.found.as_ref().map_or(candidates, |rows| slice.mask(rows).and(candidates));
    let passed = searched.passed.as_ref().map_or(RowBitmap::EMPTY, |rows| slice.mask(rows).and(candidates));
    Ok(PrefilterResult { passed, open: found.and_not(passed) })
}

/// The search for a folded piece in the lines of a batch.
struct PieceSearch<'p> {
    piece: &'p str,
    prefilter: Prefilter,
    /// See [`SearchedLines`].
    found: BooleanBufferBuilder,
    passed: BooleanBufferBuilder,
}

impl<'p> PieceSearch<'p> {
    fn resume(piece: &'p str, searched: &SearchedLines, records: usize) -> PieceSearch<'p> {
        PieceSearch {
            piece,
            prefilter: Prefilter::from_part(piece),
            found: copy_rows(searched.found.as_ref(), records),
            passed: copy_rows(searched.passed.as_ref(), records),
        }
    }

    /// Searches the keys, and the values without a column. Lines that are stored as text always count as found.
    fn add_skeletons(&mut self, skeletons: Strings<'_>, guard: &QueryGuard) -> Result<(), Stop> {
        for row in (0..self.found.len()).filter(|row| !skeletons.is_valid(*row) || skeletons.value(*row).is_empty()) {
            self.found.set_bit(row, true);
        }
        self.add_strings(skeletons, None, guard)
    }

    /// Searches values as the line spells them: numbers and bools as text, and strings with their escapes kept and their
    /// references expanded. A line passes if its string has `word`.
    fn add_column(
        &mut self,
        lines: ShreddedLines<'_>,
        column: usize,
        word: Option<&str>,
        guard: &QueryGuard,
    ) -> Result<(), Stop> {
        guard.spend(self.found.len() * WORK_PER_VALUE)?;
        if !matches!(lines.keys()[column].kind, BodyKind::Str | BodyKind::Json) {
            lines.scalars_with(column, self.piece, &mut |row| self.found.set_bit(row, true));
            return Ok(());
        }
        let has_two_letters = self.piece.as_bytes().windows(2).any(|pair| pair.iter().all(u8::is_ascii_alphabetic));
        if has_two_letters && lines.has_only_times(column) {
            return Ok(());
        }
        let AttributeColumn::Str(strings) = lines.written(column) else { return Ok(()) };
        self.add_strings(strings, word, guard)
    }

    fn add_strings(&mut self, strings: Strings<'_>, word: Option<&str>, guard: &QueryGuard) -> Result<(), Stop> {
        // A dictionary's strings are searched once each, and the matches are then mapped to rows. A column without a match
        // needs no pass over its rows.
        let texts = strings.texts();
        let mut by_code = Vec::new();
        self.prefilter.visit(texts, 0..texts.len(), guard, |code, _| {
            let is_certain = word.is_some_and(|word| has_word(texts.value(code), word));
            by_code.resize(texts.len(), None);
            by_code[code] = Some(if is_certain { Sight::Certain } else { Sight::Possible });
            Ok(())
        })?;
        if by_code.is_empty() {
            return Ok(());
        }
        for row in (0..self.found.len()).filter(|row| strings.is_valid(*row)) {
            let Some(sight) = by_code[strings.code(row)] else { continue };
            self.found.set_bit(row, true);
            if sight == Sight::Certain {
                self.passed.set_bit(row, true);
            }
        }
        Ok(())
    }
}

fn copy_rows(known: Option<&BooleanBuffer>, records: usize) -> BooleanBufferBuilder {
    let mut rows = BooleanBufferBuilder::new(records);
    match known {
        Some(known) => rows.append_buffer(known),
        None => rows.append_n(records, false),
    }
    rows
}

/// True when a text as written has a word of ASCII letters between characters that certainly end a word.
fn has_word(text: &str, word: &str) -> bool {
    let is_border = |byte: &u8| byte.is_ascii() && !byte.is_ascii_alphanumeric() && *byte != b'_';
    text.as_bytes().split(is_border).any(|run| run.eq_ignore_ascii_case(word.as_bytes()))
}
