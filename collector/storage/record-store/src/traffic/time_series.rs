//! The course of each class over time: for each time slot its spans, their durations in coarse steps, and an example.

use super::ClassifiedRow;
use super::class::Classes;
use super::classifier::ClassColumns;
use engine::{TableReader, TableWriter};

const SECOND: i64 = 1_000_000_000;
/// The widths of slots in a stored table, each with the longest time that a piece with such slots covers. Each width
/// divides the next. Slots are wide where spans are few, and a query that needs narrower ones reads these few spans.
const WIDTHS: [(i64, i64); 4] = [
    (30 * SECOND, 120 * SECOND),
    (60 * SECOND, 1_920 * SECOND),
    (600 * SECOND, 9_600 * SECOND),
    (3_600 * SECOND, i64::MAX),
];
/// A shorter span is no example of a delay, since users cannot feel it. Trace ids do not compress, so few are stored.
pub const EXAMPLE_NANOS_MIN: i64 = 50_000_000;
/// The memory of a slot in its table, with a dozen steps.
const SLOT_BYTES: u64 = 256;

/// The spans of one class, or of several, that began in one time slot.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Slot {
    /// How many there are.
    pub spans: u64,
    /// How many there are in each step that has any, ascending; see [`duration_step`].
    pub steps: Vec<(u8, u64)>,
    /// The duration and the trace of the slowest one, if it failed or took noticeably long.
    pub example: Option<(i64, [u8; 16])>,
}

impl Slot {
    /// Adds other spans.
    pub fn absorb(&mut self, other: &Slot) {
        let mut from = 0;
        for (step, count) in &other.steps {
            from = self.count(from, *step, *count);
        }
        self.example = self.example.max(other.example);
    }

    /// Counts spans of a step that is not before place `from` of the list, and returns its place.
    #[inline]
    fn count(&mut self, from: usize, step: u8, count: u64) -> usize {
        self.spans += count;
        // A slot with many spans has few gaps between its steps, so a search is seldom needed.
        let distance = self.steps.get(from).map_or(0, |(known, _)| step.saturating_sub(*known));
        let without_gaps = from + usize::from(distance);
        if let Some((known, spans)) = self.steps.get_mut(without_gaps)
            && *known == step
        {
            *spans += count;
            return without_gaps;
        }
        let index = from + self.steps[from..].iter().take_while(|(known, _)| *known < step).count();
        match self.steps.get_mut(index) {
            Some((known, spans)) if *known == step => *spans += count,
            _ => self.steps.insert(index, (step, count)),
        }
        index
    }
}

/// Slots by class and time. A slot begins at a multiple of its width.
#[derive(Debug)]
pub struct TimeSeriesSet {
    width: i64,
    /// The first and the last time so far, if the width is to follow them.
    covered: Option<(i64, i64)>,
    /// For each class its slots with their numbers since 1970, ascending.
    by_class: Vec<Vec<(i64, Slot)>>,
    slots: u64,
}

impl TimeSeriesSet {
    /// Courses with slots of this many nanoseconds.
    pub fn new(width: i64) -> TimeSeriesSet {
        TimeSeriesSet { width, covered: None, by_class: Vec::new(), slots: 0 }
    }

    /// Courses whose slots widen as their spans cover more time.
    pub(super) fn for_a_piece() -> TimeSeriesSet {
        TimeSeriesSet { covered: Some((i64::MAX, i64::MIN)), ..TimeSeriesSet::new(WIDTHS[0].0) }
    }

    /// The width of the slots that a piece stores whose spans began within this many nanoseconds.
    fn stored_width(covered: i64) -> i64 {
        WIDTHS.iter().find(|(_, longest)| covered <= *longest).map_or(WIDTHS[0].0, |(width, _)| *width)
    }

    /// Counts spans.
    pub fn add(
        &mut self,
        columns: &ClassColumns<'_>,
        trace_ids: &[[u8; 16]],
        classes: &Classes,
        rows: &[ClassifiedRow],
    ) {
        let ClassColumns { times, durations, .. } = *columns;
        self.widen_for(rows.iter().map(|(row, _)| times[*row]));
        for (row, class) in rows {
            let nanos = durations[*row];
            let slot = self.slot(*class, times[*row]);
            slot.count(0, duration_step(nanos), 1);
            let is_slowest = slot.example.is_none_or(|(slowest, _)| nanos >= slowest);
            if is_slowest && (nanos >= EXAMPLE_NANOS_MIN || classes[*class].is_error) {
                let trace_id = trace_ids[*row];
                slot.example = slot.example.max(Some((nanos, trace_id)));
            }
        }
    }

    /// Adds spans of one class that a database has counted in one slot.
    pub fn add_counted(&mut self, class: u32, counted: &crate::SlotCounts) {
        let slot = self.slot(class, counted.times.start.0);
        for (nanos, spans) in &counted.durations {
            _ = slot.count(0, duration_step(*nanos), *spans);
        }
        slot.example = slot.example.max(counted.example);
    }

    /// Adds the counts of another worker, whose classes have these numbers here.
    pub fn absorb(&mut self, other: &TimeSeriesSet, numbers: &[u32]) {
        for (class, start, slot) in other.iter() {
            self.slot(numbers[class as usize], start).absorb(slot);
        }
    }

    /// True when each slot of a stored table is within one slot of these courses.
    pub fn can_absorb(&self, table: &[u8]) -> bool {
        let width = TableReader(table).number().map(u64::cast_signed);
        width.is_some_and(|width| width > 0 && self.width % width == 0)
    }

    /// Adds a stored table that [`TimeSeriesSet::can_absorb`]; `None` for invalid bytes.
    pub fn absorb_table(&mut self, table: &[u8], classes: &mut Classes) -> Option<()> {
        let table = &mut TableReader(table);
        let width = table.number()?.cast_signed();
        let first = table.number()?.cast_signed();
        while !table.0.is_empty() {
            let class = classes.read(table)?;
            for _ in 0..table.count()? {
                let start = first.checked_add(table.narrow()?.into())?.saturating_mul(width);
                let slot = self.slot(class, start);
                let steps = table.count()?;
                slot.steps.reserve(steps.saturating_sub(slot.steps.len()));
                let mut step = 0u8;
                let mut index = 0;
                for _ in 0..steps {
                    step = step.checked_add(u8::try_from(table.number()?).ok()?)?;
                    index = slot.count(index, step, table.narrow()?.into());
                }
                if let Ok(trace_id) = <[u8; 16]>::try_from(table.text()?) {
                    slot.example = slot.example.max(Some((table.number()?.cast_signed(), trace_id)));
                }
            }
        }
        Some(())
    }

    /// Forgets the slots of other classes.
    pub fn retain(&mut self, is_kept: impl Fn(u32) -> bool) {
        for (_, slots) in (0..).zip(&mut self.by_class).filter(|(class, _)| !is_kept(*class)) {
            slots.clear();
        }
    }

    /// Each slot with its class and its start, by class and time.
    pub fn iter(&self) -> impl Iterator<Item = (u32, i64, &Slot)> {
        (0..).zip(&self.by_class).flat_map(move |(class, slots)| {
            slots.iter().map(move |(number, slot)| (class, number.saturating_mul(self.width), slot))
        })
    }

    /// Like [`TimeSeriesSet::iter`], leaving no slots.
    pub fn drain(&mut self) -> impl Iterator<Item = (u32, i64, Slot)> + use<> {
        let width = self.width;
        let by_class = std::mem::replace(self, TimeSeriesSet::new(self.width)).by_class;
        (0..).zip(by_class).flat_map(move |(class, slots)| {
            slots.into_iter().map(move |(number, slot)| (class, number.saturating_mul(width), slot))
        })
    }

    /// The memory that it holds.
    pub fn memory_bytes(&self) -> u64 {
        self.slots * SLOT_BYTES
    }

    /// Writes the table that [`TimeSeriesSet::absorb_table`] reads. It takes about a fifth of the memory of the slots.
    pub fn encode(&self, classes: &Classes) -> Vec<u8> {
        let first =
            self.by_class.iter().filter_map(|slots| slots.first()).map(|(number, _)| *number).min().unwrap_or(0);
        let mut table = TableWriter::default();
        table.number(self.width.cast_unsigned());
        table.number(first.cast_unsigned());
        for (class, of_class) in (0..).zip(&self.by_class).filter(|(_, slots)| !slots.is_empty()) {
            classes.write(class, &mut table);
            table.number(of_class.len() as u64);
            for (number, slot) in of_class {
                table.number(number.abs_diff(first));
                table.number(slot.steps.len() as u64);
                let mut before = 0;
                for (step, count) in &slot.steps {
                    table.number((step - before).into());
                    table.number(*count);
                    before = *step;
                }
                table.text(slot.example.as_ref().map_or(&[], |(_, trace_id)| trace_id));
                if let Some((nanos, _)) = &slot.example {
                    table.number(nanos.cast_unsigned());
                }
            }
        }
        table.0
    }

    /// The slot of a time. Spans come in rough order of time, so it is usually the last one of its class.
    #[inline]
    fn slot(&mut self, class: u32, time: i64) -> &mut Slot {
        if class as usize >= self.by_class.len() {
            self.by_class.resize_with(class as usize + 1, Vec::new);
        }
        let slots = &mut self.by_class[class as usize];
        let number = time.div_euclid(self.width);
        let index = match slots.last() {
            Some((last, _)) if *last <= number => slots.len() - usize::from(*last == number),
            _ => slots.partition_point(|(known, _)| *known < number),
        };
        if slots.get(index).is_none_or(|(known, _)| *known != number) {
            slots.insert(index, (number, Slot::default()));
            self.slots += 1;
        }
        &mut slots[index].1
    }

    fn widen_for(&mut self, times: impl Iterator<Item = i64>) {
        let Some(covered) = self.covered else { return };
        let (first, last) = times.fold(covered, |(first, last), time| (first.min(time), last.max(time)));
        let width = TimeSeriesSet::stored_width(last.saturating_sub(first));
        if width > self.width {
            let narrow = std::mem::replace(self, TimeSeriesSet::new(width));
            for (class, start, slot) in narrow.iter() {
                self.slot(class, start).absorb(slot);
            }
        }
        self.covered = Some((first, last));
    }
}

/// The step of a duration. There are four for each doubling.
#[inline]
pub fn duration_step(nanos: i64) -> u8 {
    let nanos = u64::try_from(nanos).unwrap_or(0).max(4);
    let doubles = u64::BITS - 1 - nanos.leading_zeros();
    let quarter = (nanos >> (doubles - 2)) & 3;
    u8::try_from(u64::from(doubles) * 4 + quarter).expect("64 bits have 256 quarters")
}

/// The shortest duration of a step.
pub fn nanos_of_step(step: u8) -> i64 {
    let doubles = u32::from(step) / 4;
    let quarter = u64::from(step) % 4;
    let nanos = (4 + quarter).checked_shl(doubles.saturating_sub(2)).unwrap_or(u64::MAX);
    i64::try_from(nanos).unwrap_or(i64::MAX)
}
