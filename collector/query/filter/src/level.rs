//! The level: up to two texts, and an order.

use super::bitmap::RowBitmap;
use super::field::nonempty_strings;
use super::slice::Slice;
use super::value_test::{ValueTest, scalars_that_pass, stored_passes};
use crate::guard::{QueryGuard, Stop};
use arrow_array::Array;
use engine::Strings;
use model::{Level, Severity, ValueKind};

/// Severities, 0 (none) among them.
const SEVERITIES: usize = 25;

/// The result of a test for each severity.
#[derive(Debug, Clone)]
pub(crate) struct BySeverity([bool; SEVERITIES]);

impl BySeverity {
    /// Tests the level of each severity.
    pub(crate) fn new(passes: impl Fn(Level) -> bool) -> BySeverity {
        let mut holds = [false; SEVERITIES];
        for (severity, holds) in (0..).zip(&mut holds) {
            *holds = Severity(severity).level().is_some_and(&passes);
        }
        BySeverity(holds)
    }

    /// Whether a severity passes.
    pub(crate) fn holds(&self, severity: u8) -> bool {
        self.0.get(usize::from(severity)).is_some_and(|holds| *holds)
    }

    /// The candidates whose severity passes.
    pub(crate) fn rows(&self, slice: Slice<'_>, candidates: RowBitmap, guard: &QueryGuard) -> Result<RowBitmap, Stop> {
        let severities = &slice.columns().severity()[slice.rows()];
        scalars_that_pass(candidates, guard, |row| self.holds(severities[row]))
    }
}

/// The candidates whose level's name or severity text passes.
pub(crate) fn level(
    test: &impl ValueTest,
    slice: Slice<'_>,
    candidates: RowBitmap,
    guard: &QueryGuard,
) -> Result<RowBitmap, Stop> {
    let named = BySeverity::new(|level| test.text(level.name())).rows(slice, candidates, guard)?;
    if let Some(Strings::Distinct { numbers, values }) = slice.columns().coded_severity_texts()
        && values.len() <= SEVERITIES
        && numbers.null_count() == 0
    {
        let mut passing = [false; SEVERITIES];
        for (passes, text) in passing.iter_mut().zip(values.iter().flatten()) {
            *passes = !text.is_empty() && stored_passes(test, ValueKind::Str, text, guard)?;
        }
        if !passing.contains(&true) {
            return Ok(named);
        }
        let codes = &numbers.values()[slice.rows()];
        return Ok(named.or(scalars_that_pass(candidates, guard, |row| passing[codes[row].cast_unsigned() as usize])?));
    }
    let open = candidates.and_not(named);
    Ok(named.or(nonempty_strings(test, slice.columns().severity_texts(), slice, open, guard)?))
}
