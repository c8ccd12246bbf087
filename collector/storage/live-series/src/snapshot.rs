//! Serialises all series. Drawn in docs/formats/fleet-metrics.md.
//!
//! Exemplars are left out, and so are the totals that scrapers see of counted series: both start afresh with the process.

mod calls;
mod remote_sides;

pub(crate) use remote_sides::{read_remote, write_remote};

use crate::history::HistoryNumbers;
use crate::native::Native;
use crate::series::{Histogram, Sender, Series, SeriesValue};
use crate::starts::StartWatch;
use crate::table::{EvictedSeries, Family, FamilyKind, Source, Table};
use crate::tally::Tally;
use basics::{TenantId, Timestamp};
use codecs::remote_write::{MetricType, WrittenMetadata};
use model::{Bucket, BucketLayout, HISTOGRAM_SCALES, NativeHistogram, SummaryPoint};
use std::collections::HashMap;
use std::ops::Deref;

const MAGIC: &[u8; 8] = b"OTRFLEET";
const VERSION: u32 = 5;
/// This version has one source for each job and instance, and no evicted series.
const UNDIVIDED_VERSION: u32 = 4;
const CHECKSUM_BYTES: usize = 4;

/// A value's kind in the file.
const ENDED: u8 = 0;
const NUMBER: u8 = 1;
const HISTOGRAM: u8 = 2;
const SUMMARY: u8 = 3;
const NATIVE: u8 = 4;
const COUNTED: u8 = 5;
/// Marks a sum that is not known.
const NO_SUM: u64 = u64::MAX;

/// What a snapshot holds.
#[derive(Debug)]
pub(crate) struct SnapshotContent {
    pub(crate) position: u64,
    pub(crate) tables: Vec<(TenantId, Table)>,
}

pub(crate) fn write<T: Deref<Target = Table>>(position: u64, tables: impl Iterator<Item = (TenantId, T)>) -> Vec<u8> {
    let mut out = SnapshotWriter(MAGIC.to_vec());
    out.u32(VERSION);
    out.u64(position);
    for (tenant, table) in tables {
        out.u32(1);
        out.u32(tenant.0);
        write_table(&mut out, &table);
    }
    out.u32(0);
    let checksum = crc32c::crc32c(&out.0);
    out.u32(checksum);
    out.0
}

fn write_table(out: &mut SnapshotWriter, table: &Table) {
    let sources: Vec<(u32, &Source)> = table.sources.iter().collect();
    out.count(sources.len());
    for (_, source) in &sources {
        out.text(&source.labels);
        out.text(&source.info);
        out.u64(source.seen.0.cast_unsigned());
        out.0.push(u8::from(source.is_recorded));
        out.text(&source.replaced);
        out.text(&source.identity);
    }
    let mut source_indexes: HashMap<u32, usize> = HashMap::with_capacity(sources.len());
    for (index, (number, _)) in sources.iter().enumerate() {
        source_indexes.insert(*number, index);
    }
    let families = table.families.iter().map(|(_, family)| (family, family_series(table, family)));
    let families: Vec<(&Family, Vec<&Series>)> = families.filter(|(_, series)| !series.is_empty()).collect();
    out.count(families.len());
    for (family, series) in families {
        out.text(&family.name);
        out.text(&family.unit);
        out.text(&family.help);
        out.0.push(family.kind as u8);
        out.count(series.len());
        for series in series {
            out.count(source_indexes.get(&series.source).copied().unwrap_or_default());
            write_series(out, series);
        }
    }
    out.count(table.described.len());
    for (name, described) in &table.described {
        for text in [name, &described.unit, &described.help] {
            out.text(text);
        }
        out.0.push(described.kind as u8);
        out.u64(described.seen.0.cast_unsigned());
    }
    for time in [table.counting.recorded, table.counting.received] {
        out.u64(time.0.cast_unsigned());
    }
    calls::write(out, &table.counted.calls);
    out.u64(table.evicted.seen.0.cast_unsigned());
    out.count(table.evicted.series.len());
    for (hash, series) in &table.evicted.series {
        out.u64(*hash);
        out.u64(series.time);
        out.u64(series.total.to_bits());
    }
}

/// Looks up the series that belong to a family.
fn family_series<'a>(table: &'a Table, family: &Family) -> Vec<&'a Series> {
    family.series.iter().filter_map(|index| table.series.get(*index)).collect()
}

fn write_series(out: &mut SnapshotWriter, series: &Series) {
    out.text(&series.labels);
    out.u64(series.seen.0.cast_unsigned());
    out.u64(series.time);
    out.u64(series.start);
    out.u64(series.born.0.cast_unsigned());
    out.u64(series.since_ms.cast_unsigned());
    out.0.extend(match series.starts {
        StartWatch::Unknown => [0, 0],
        StartWatch::Steady => [1, 0],
        StartWatch::Moving => [2, 0],
        StartWatch::Suspected { delay_ms } => [3, delay_ms],
        StartWatch::Restarted => [4, 0],
    });
    out.0.push(u8::from(series.is_repeated));
    if let Some(tally) = &series.tally {
        out.0.extend([COUNTED, u8::from(tally.has_begun)]);
        out.u64(tally.since_ms.cast_unsigned());
        for native in &[tally.total(&series.value), tally.moved.settled()] {
            write_native(out, native);
        }
        return;
    }
    match &series.value {
        SeriesValue::Ended => out.0.push(ENDED),
        SeriesValue::Number(number, _) => {
            out.0.push(NUMBER);
            out.u64(number.to_bits());
        }
        SeriesValue::Histogram(histogram) => {
            out.0.push(HISTOGRAM);
            out.u64(histogram.count);
            out.u64(histogram.sum.map_or(NO_SUM, f64::to_bits));
            out.count(histogram.bounds.values.len());
            for bound in &histogram.bounds.values {
                out.u64(bound.to_bits());
            }
            for count in &histogram.counts {
                out.u64(*count);
            }
        }
        SeriesValue::Native(native) => {
            out.0.push(NATIVE);
            write_native(out, native);
        }
        SeriesValue::Summary(summary) => {
            out.0.push(SUMMARY);
            out.u64(summary.count);
            out.u64(summary.sum.to_bits());
            out.count(summary.quantiles.len());
            for (quantile, value) in &summary.quantiles {
                out.u64(quantile.to_bits());
                out.u64(value.to_bits());
            }
        }
    }
}

fn write_native(out: &mut SnapshotWriter, native: &Native) {
    let histogram = &native.histogram;
    out.0.push(native.scale().cast_unsigned());
    for number in [histogram.layout.zero_threshold(), histogram.zero_count, histogram.count, histogram.sum] {
        out.u64(number.to_bits());
    }
    for buckets in [&histogram.positive, &histogram.negative] {
        out.count(buckets.len());
        for bucket in buckets {
            out.u32(bucket.index.cast_unsigned());
            out.u64(bucket.count.to_bits());
        }
    }
}

struct SnapshotWriter(Vec<u8>);

impl SnapshotWriter {
    fn u32(&mut self, number: u32) {
        self.0.extend_from_slice(&number.to_le_bytes());
    }

    fn u64(&mut self, number: u64) {
        self.0.extend_from_slice(&number.to_le_bytes());
    }

    fn count(&mut self, count: usize) {
        self.u32(u32::try_from(count).expect("series are limited"));
    }

    fn text(&mut self, text: &str) {
        self.count(text.len());
        self.0.extend_from_slice(text.as_bytes());
    }
}

/// Why a snapshot of series cannot be restored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// The bytes end too early.
    #[error("it is truncated")]
    Truncated,
    /// They do not begin with the magic bytes.
    #[error("it is not a snapshot of series")]
    Magic,
    /// Another version of the program wrote them.
    #[error("its version is not supported")]
    Version,
    /// They have changed since they were written.
    #[error("its checksum does not match")]
    Checksum,
    /// The series of a tenant cannot be decoded.
    #[error("one of its series cannot be read")]
    InvalidSeries,
    /// They continue after the last tenant.
    #[error("unexpected bytes after its last series")]
    TrailingBytes,
}

/// Reads a snapshot. Series beyond the current limit are left out, unless their totals are added up here.
pub(crate) fn read(bytes: &[u8], seed: u64, series_max: u32) -> Result<SnapshotContent, SnapshotError> {
    let (content, checksum) = bytes.split_last_chunk::<CHECKSUM_BYTES>().ok_or(SnapshotError::Truncated)?;
    let mut rest = SnapshotReader(content.strip_prefix(MAGIC).ok_or(SnapshotError::Magic)?);
    let version = rest.u32().ok_or(SnapshotError::Truncated)?;
    if version != VERSION && version != UNDIVIDED_VERSION {
        return Err(SnapshotError::Version);
    }
    if crc32c::crc32c(content) != u32::from_le_bytes(*checksum) {
        return Err(SnapshotError::Checksum);
    }
    let position = rest.u64().ok_or(SnapshotError::Truncated)?;
    let mut tables = Vec::new();
    while rest.u32().ok_or(SnapshotError::Truncated)? != 0 {
        let tenant = TenantId(rest.u32().ok_or(SnapshotError::Truncated)?);
        let mut table = Table::new(seed, series_max);
        rest.table(&mut table, version).ok_or(SnapshotError::InvalidSeries)?;
        table.find_writers();
        tables.push((tenant, table));
    }
    if rest.0.is_empty() { Ok(SnapshotContent { position, tables }) } else { Err(SnapshotError::TrailingBytes) }
}

struct SnapshotReader<'a>(&'a [u8]);

impl<'a> SnapshotReader<'a> {
    fn take<const COUNT: usize>(&mut self) -> Option<[u8; COUNT]> {
        let (taken, rest) = self.0.split_first_chunk::<COUNT>()?;
        self.0 = rest;
        Some(*taken)
    }

    fn byte(&mut self) -> Option<u8> {
        self.take::<1>().map(|[byte]| byte)
    }

    fn u32(&mut self) -> Option<u32> {
        self.take().map(u32::from_le_bytes)
    }

    fn u64(&mut self) -> Option<u64> {
        self.take().map(u64::from_le_bytes)
    }

    fn time(&mut self) -> Option<Timestamp> {
        self.u64().map(|nanos| Timestamp(nanos.cast_signed()))
    }

    fn double(&mut self) -> Option<f64> {
        self.u64().map(f64::from_bits)
    }

    fn text(&mut self) -> Option<Box<str>> {
        let length = usize::try_from(self.u32()?).ok()?;
        let (text, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        std::str::from_utf8(text).ok().map(Box::from)
    }

    fn table(&mut self, table: &mut Table, version: u32) -> Option<()> {
        let mut sources = Vec::new();
        for _ in 0..self.u32()? {
            let mut source = Source::new(self.text()?, Box::default(), Timestamp::MIN);
            source.info = self.text()?;
            source.seen = self.time()?;
            source.is_recorded = self.byte()? != 0;
            source.replaced = self.text()?;
            source.is_undivided = version == UNDIVIDED_VERSION;
            if !source.is_undivided {
                source.identity = self.text()?;
            }
            sources.push(table.add_source(source));
        }
        for _ in 0..self.u32()? {
            let name = self.text()?;
            let unit = self.text()?;
            let help = self.text()?;
            let code = self.byte()?;
            let kind = FamilyKind::ALL.into_iter().find(|kind| *kind as u8 == code)?;
            let family = Family::new(name, kind, unit, help);
            let count = self.u32()?;
            let number = table.add_family(family);
            for _ in 0..count {
                let source = *sources.get(usize::try_from(self.u32()?).ok()?)?;
                let series = self.series(number, source, table)?;
                if table.has_capacity() || !series.is_repeated {
                    table.add_series(series);
                } else {
                    table.note_evicted(&series);
                }
            }
        }
        for _ in 0..self.u32()? {
            let name = self.text()?;
            let unit = self.text()?;
            let help = self.text()?;
            let kind = MetricType::from_number(self.byte()?.into());
            table.describe(&WrittenMetadata { name: &name, kind, help: &help, unit: &unit }, self.time()?);
        }
        table.counting.recorded = self.time()?;
        table.counting.received = self.time()?;
        table.recount_shares();
        calls::read(self, &mut table.counted.calls, table.seed, table.counting.received)?;
        if version == UNDIVIDED_VERSION {
            return Some(());
        }
        table.evicted.seen = table.evicted.seen.max(self.time()?);
        for _ in 0..self.u32()? {
            let hash = self.u64()?;
            table.evicted.series.insert(hash, EvictedSeries { time: self.u64()?, total: self.double()? });
        }
        Some(())
    }

    fn native(&mut self) -> Option<Native> {
        let scale = Some(self.byte()?.cast_signed()).filter(|scale| HISTOGRAM_SCALES.contains(scale))?;
        let zero_threshold = self.double().filter(|threshold| *threshold >= 0.0)?;
        let zero_count = self.double()?;
        let count = self.double()?;
        let sum = self.double()?;
        let positive = self.sorted_buckets()?;
        let negative = self.sorted_buckets()?;
        let layout = BucketLayout::Exponential { scale, zero_threshold };
        let histogram =
            NativeHistogram { layout, count, sum, zero_count, positive, negative, ..NativeHistogram::default() };
        Some(Native { histogram, ..Native::default() })
    }

    /// Reads a list of buckets, whose indexes must ascend.
    fn sorted_buckets(&mut self) -> Option<Vec<Bucket>> {
        let read = self.list(|reader| Some(Bucket { index: reader.u32()?.cast_signed(), count: reader.double()? }));
        read.filter(|buckets| buckets.is_sorted_by(|current, next| current.index < next.index))
    }

    fn millis(&mut self) -> Option<i64> {
        i64::try_from(self.u64()?).ok()
    }

    fn series(&mut self, family: u32, source: u32, table: &mut Table) -> Option<Series> {
        let labels = self.text()?;
        let seen = self.time()?;
        let time = self.u64()?;
        let start = self.u64()?;
        let born = self.time()?;
        let since_ms = self.millis()?;
        let starts = match self.take()? {
            [0, _] => StartWatch::Unknown,
            [1, _] => StartWatch::Steady,
            [2, _] => StartWatch::Moving,
            [3, delay_ms] => StartWatch::Suspected { delay_ms },
            [4, _] => StartWatch::Restarted,
            _ => return None,
        };
        let is_repeated = self.byte()? != 0;
        let mut tally = None;
        let value = match self.byte()? {
            COUNTED => {
                let mut read = Tally::default();
                read.has_begun = self.byte()? != 0;
                read.since_ms = self.millis()?;
                read.unscraped = self.native()?;
                read.moved = self.native()?;
                tally = Some(Box::new(read));
                SeriesValue::Ended
            }
            ENDED => SeriesValue::Ended,
            NUMBER => SeriesValue::Number(self.double()?, None),
            HISTOGRAM => {
                let count = self.u64()?;
                let sum = self.u64()?;
                let sum = (sum != NO_SUM).then(|| f64::from_bits(sum));
                let bounds = self.list(|reader| reader.double())?;
                let counts = (0..=bounds.len()).map(|_| self.u64()).collect::<Option<Box<[u64]>>>()?;
                let bounds = table.bounds.shared(&bounds);
                SeriesValue::Histogram(Box::new(Histogram { bounds, counts, count, sum, exemplars: Vec::new() }))
            }
            NATIVE => SeriesValue::Native(Box::new(self.native()?)),
            SUMMARY => {
                let count = self.u64()?;
                let sum = self.double()?;
                let quantiles = self.list(|reader| Some((reader.double()?, reader.double()?)))?;
                SeriesValue::Summary(Box::new(SummaryPoint { count, sum, quantiles }))
            }
            _ => return None,
        };
        Some(Series {
            family,
            source,
            labels,
            sender: Sender::NONE,
            seen,
            time,
            start,
            born,
            since_ms,
            oldest_ms: i64::MIN,
            starts,
            is_repeated,
            tally,
            value,
            recorded: HistoryNumbers::default(),
        })
    }

    fn list<T>(&mut self, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        // Collected one by one, so that a false count allocates nothing.
        let mut items = Vec::new();
        for _ in 0..self.u32()? {
            items.push(item(self)?);
        }
        Some(items)
    }
}

/// For fuzzers: reads any bytes as a snapshot.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_snapshot(bytes: &[u8]) {
    read_remote(bytes, &mut |id, proxy, _| crate::calls::Service::new(id, "".into(), proxy, 0).into());
    if let Ok(content) = read(bytes, 7, 1_000) {
        let tables = content.tables.iter().map(|(tenant, table)| (*tenant, table));
        let again = write(content.position, tables);
        assert!(read(&again, 7, 1_000).is_ok(), "what was read is written and can be read");
    }
}
