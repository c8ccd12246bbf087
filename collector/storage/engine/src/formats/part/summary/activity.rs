//! When records were written: the first time of each stream, and the seconds that have any record.
//!
//! Every summary has this table after those of its signal. Releases and pauses are found from it without reading
//! records. Drawn in docs/formats/part.md.
//!
//! Start at [`ActivityCounter`] for writing, at [`Activity::decode`] for reading.

use crate::formats::batch::Batch;
use crate::formats::part::table::{TableReader, TableWriter};

const SECOND: i64 = 1_000_000_000;
/// A part holds the records of one UTC day.
const DAY_SECONDS: u32 = 86_400;

/// The activity in one piece of a part. All times are nanoseconds since 1970.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Activity {
    /// For each stream with records, its number in the part and the time of its first record.
    pub first_times: Vec<(u32, i64)>,
    /// The start of each second that has a record, ascending.
    pub seconds: Vec<i64>,
}

impl Activity {
    /// The number of its table in a summary.
    pub const TABLE: usize = super::TABLES_MAX - 1;
    /// Decoded, it takes at most this many times the bytes of its table.
    pub const BYTES_PER_TABLE_BYTE: u64 = 8;

    /// Decodes the table of a part with `stream_count` streams; `None` for invalid bytes.
    pub fn decode(bytes: &[u8], stream_count: usize) -> Option<Activity> {
        let mut reader = TableReader(bytes);
        let start = reader.number()?.cast_signed();
        let mut first_times = vec![(0, 0); reader.count().filter(|count| count * 2 <= bytes.len())?];
        let mut next = 0_u32;
        for (stream, time) in &mut first_times {
            *stream = next.checked_add(reader.narrow()?).filter(|stream| (*stream as usize) < stream_count)?;
            *time = start.checked_add_unsigned(reader.number()?)?;
            next = stream.checked_add(1)?;
        }
        let mut seconds = vec![0; reader.count()?];
        let mut second = start.div_euclid(SECOND);
        for time in &mut seconds {
            second = second.checked_add_unsigned(reader.number()?)?;
            *time = second.checked_mul(SECOND)?;
        }
        reader.0.is_empty().then_some(Activity { first_times, seconds })
    }
}

/// Collects the activity of a piece.
#[derive(Default)]
pub(super) struct ActivityCounter {
    /// By stream.
    first_times: Vec<Option<i64>>,
    /// By second of the day.
    has_record: Vec<bool>,
}

impl ActivityCounter {
    pub(super) fn add(&mut self, batch: &Batch) {
        self.has_record.resize(DAY_SECONDS as usize, false);
        self.first_times.resize(batch.streams().len(), None);
        for (time, stream) in batch.times().iter().zip(batch.stream_indexes()) {
            let first = &mut self.first_times[*stream as usize];
            *first = Some(first.map_or(*time, |first| first.min(*time)));
            self.has_record[second_of_day(*time)] = true;
        }
    }

    /// The table; `None` without records.
    pub(super) fn encode(self) -> Option<Vec<u8>> {
        let start = *self.first_times.iter().flatten().min()?;
        let mut table = TableWriter::default();
        table.number(start.cast_unsigned());
        table.number(self.first_times.iter().flatten().count() as u64);
        let mut next = 0;
        for (stream, time) in (0..).zip(&self.first_times).filter_map(|(stream, time)| Some((stream, (*time)?))) {
            table.number(stream - next);
            table.number(time.abs_diff(start));
            next = stream + 1;
        }
        let has_record = &self.has_record[second_of_day(start)..];
        table.number(has_record.iter().filter(|has_record| **has_record).count() as u64);
        let mut previous = 0;
        for (second, _) in (0..).zip(has_record).filter(|(_, has_record)| **has_record) {
            table.number(second - previous);
            previous = second;
        }
        Some(table.0)
    }
}

fn second_of_day(time: i64) -> usize {
    usize::try_from(time.div_euclid(SECOND).rem_euclid(i64::from(DAY_SECONDS))).unwrap_or(0)
}
