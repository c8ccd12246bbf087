//! Loads the samples of many series with one statement, and keeps them compressed until PromQL's workers ask for them.
//!
//! PromQL takes series in the order of their labels, but the table has them in the order of their hashes. So even a few hundred series
//! touch nearly every granule of their metric, and a statement for each such batch would read the metric many times.
//!
//! For the long steps of a long range, ClickHouse leaves out the floats that no step looks at.

use super::{Series, StopWatcher, series_error};
use crate::client::{Rows, Shards};
use crate::commits::CommittedRun;
use crate::error::ClickHouseError;
use crate::limits::{
    LOAD_BYTES_MAX, LOADS_BYTES_MAX, PORTION_BYTES, SAMPLES_PER_LOAD, SERIES_BYTES_MAX, SERIES_PER_LOAD_MAX,
    SERIES_TIMEOUT, THINNED_STEP_MS_MIN, WATCH_INTERVAL,
};
use crate::row_binary::{RowReader, RowWriter};
use crate::sample_detail::{read_histogram, read_labels};
use crate::sample_insert::{FLOAT, HISTOGRAM, series_id};
use crate::statement::{Parameters, Statement};
use bytes::Bytes;
use engine::series::RowKinds;
use metric_store::{FetchedSeries, SeriesFetchError};
use model::{Exemplar, LabelSet, NAME_LABEL, QueryWatch, Sample, SampleValue, StepWindows, TimeRange};
use record_store::{FetchError, FetchWatch};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use zstd::bulk::Compressor;

/// The SQL for what [`read_row`] reads. The later of two samples is the greater.
const SAMPLE: &str = "(time, sequence, kind, start, value, detail)";
/// The interval between samples that the size of a statement is planned for.
const USUAL_INTERVAL_MS: u64 = 15_000;

/// Which rows of a series are wanted.
pub(super) struct SampleScope {
    pub(super) runs: Vec<CommittedRun>,
    /// In milliseconds.
    pub(super) range: TimeRange,
    pub(super) kinds: RowKinds,
    pub(super) windows: Option<StepWindows>,
}

/// The series that one statement has returned, by their ids.
#[derive(Debug)]
pub(super) struct Load {
    range: TimeRange,
    kinds: RowKinds,
    windows: Option<StepWindows>,
    series: HashMap<u64, PackedSeries>,
    has_only_floats: bool,
    bytes: u64,
}

/// The rows of a series in their order, compressed.
#[derive(Debug, Clone, Default)]
struct PackedSeries {
    bytes: Bytes,
    unpacked_length: usize,
}

struct SampleRow<'a> {
    time_ms: i64,
    sequence: u64,
    kind: u8,
    start_ms: i64,
    value: f64,
    detail: &'a [u8],
}

impl Series {
    /// Returns the samples of the first series. If that has to be loaded, those after it are too.
    pub(super) fn read_samples(
        &self,
        series: &[LabelSet],
        scope: &SampleScope,
        watch: &dyn QueryWatch,
    ) -> Result<FetchedSeries, SeriesFetchError> {
        // Workers wait for each other, or they would all load the same series. They keep yielding to other queries meanwhile.
        let mut loads = loop {
            match self.loads.try_lock_for(WATCH_INTERVAL) {
                Some(loads) => break loads,
                None => watch.worked(0)?,
            }
        };
        let id = series_id(&series[0]);
        let load = if let Some(index) = loads.iter().rposition(|load| load.has(id, scope)) {
            loads.remove(index)
        } else {
            // Histograms are never thinned, so a load grows only after one that had none.
            let has_only_floats = loads.last().is_some_and(|last| last.is_for(scope) && last.has_only_floats);
            let usual_samples = if has_only_floats { scope.thinned_samples() } else { scope.stored_samples() };
            let count = usize::try_from(SAMPLES_PER_LOAD / usual_samples).unwrap_or(0).clamp(1, SERIES_PER_LOAD_MAX);
            let ids = series.iter().take(count).map(series_id);
            let ids = Vec::from_iter(ids.take_while(|id| !loads.iter().any(|load| load.has(*id, scope))));
            let loaded = self.load(series, ids, scope, &StopWatcher(watch));
            watch.worked(0)?;
            loaded.map_err(|error| series_error(error, "a series has too many samples in this range"))?
        };
        let packed = load.series.get(&id).cloned();
        loads.push(load);
        while loads.iter().map(|load| load.bytes).sum::<u64>() > LOADS_BYTES_MAX {
            loads.remove(0);
        }
        drop(loads);
        packed.and_then(|packed| packed.unpack()).ok_or_else(|| self.malformed("a sample is invalid"))
    }

    /// Loads the first series, and as many of the others with these ids as ClickHouse and the limits allow.
    fn load(
        &self,
        series: &[LabelSet],
        mut ids: Vec<u64>,
        scope: &SampleScope,
        watch: &dyn FetchWatch,
    ) -> Result<Load, FetchError> {
        loop {
            let statement = self.statement(&series[..ids.len()], &ids, scope);
            if ids.len() == 1 || statement.fits() {
                let select = self.view.client().select(&statement, Shards::All, SERIES_TIMEOUT, PORTION_BYTES);
                match self.view.watched(select, watch)? {
                    Ok(response) => return self.receive(response, &ids, scope, watch),
                    // The series may be denser than was assumed, or the server may have limits.
                    Err(ClickHouseError::Refused(_) | ClickHouseError::RequestTooLarge { .. }) if ids.len() > 1 => {}
                    Err(error) => return Err(self.view.report_failure(&error)),
                }
            }
            ids.truncate(ids.len().div_ceil(4));
        }
    }

    /// Selects a row for each series that has samples, in their order.
    fn statement(&self, series: &[LabelSet], ids: &[u64], scope: &SampleScope) -> Statement {
        let mut parameters = Parameters::default();
        // The ids alone would select the same rows, but the table is sorted by metric name first.
        let names = parameters.texts(BTreeSet::from_iter(series.iter().map(|labels| labels.get(NAME_LABEL))));
        let count = ids.len();
        let ids = parameters.long_list(ids.iter().copied());
        let rows = format!(
            "FROM {} WHERE {} AND name IN {names} AND series IN {ids}",
            self.view.client().table("samples"),
            self.visible(&scope.runs, scope.range, scope.kinds, &mut parameters)
        );
        let (sample, rows) = match scope.windows {
            Some(windows) => thinned(&rows, windows, &mut parameters),
            None => (SAMPLE, rows),
        };
        // Separate lists would be cheaper, but that of a column with mostly zeros has its rows in another order.
        let sql = format!(
            "SELECT transform(series, {ids}, range(toUInt32({count})), toUInt32(0)) AS place, groupArray({sample}) \
             {rows} GROUP BY series ORDER BY place"
        );
        Statement { sql, parameters }
    }

    fn receive(
        &self,
        mut response: Rows,
        ids: &[u64],
        scope: &SampleScope,
        watch: &dyn FetchWatch,
    ) -> Result<Load, FetchError> {
        let mut compressor = Compressor::new(1).expect("zstd has this level");
        let mut all = Vec::new();
        let mut has_only_floats = true;
        let mut bytes = (2 * ids.len() * size_of::<PackedSeries>()) as u64;
        loop {
            let mut input = RowReader(&response.bytes);
            for (index, rows) in input.whole_rows(|row| Some((row.u32()? as usize, row.list(read_row)?))) {
                has_only_floats &= rows.iter().all(|row| row.kind == FLOAT);
                let packed = PackedSeries::new(rows, &mut compressor);
                bytes += packed.bytes.len() as u64;
                all.resize(index.min(ids.len()), PackedSeries::default());
                all.push(packed);
            }
            let left = input.0.len() as u64;
            let rest = match response.rest {
                None if left > 0 => return Err(self.view.malformed("a sample is invalid")),
                None => {
                    all.resize(ids.len(), PackedSeries::default());
                    break;
                }
                Some(_) if bytes > LOAD_BYTES_MAX => break,
                Some(_) if left > SERIES_BYTES_MAX => return Err(FetchError::TooLarge),
                Some(rest) => rest,
            };
            // Doubling keeps a long row from being decoded again for each portion.
            let more = self.view.client().read(rest, input.0.to_vec(), PORTION_BYTES.max(2 * left));
            response = self.view.watched(more, watch)?.map_err(|error| self.view.report_failure(&error))?;
        }
        let series = ids.iter().copied().zip(all).collect();
        Ok(Load { range: scope.range, kinds: scope.kinds, windows: scope.windows, series, has_only_floats, bytes })
    }
}

impl SampleScope {
    /// About how many samples a series has; at least 1.
    fn stored_samples(&self) -> u64 {
        self.range.end.0.abs_diff(self.range.start.0) / USUAL_INTERVAL_MS + 1
    }

    /// About how many of those are returned if they are floats; at least 1.
    fn thinned_samples(&self) -> u64 {
        let Some(windows) = self.windows else { return self.stored_samples() };
        let step_count = self.range.end.0.abs_diff(self.range.start.0) / windows.step_ms.unsigned_abs() + 1;
        if windows.needs_only_newest {
            return step_count;
        }
        step_count * (windows.length_ms.unsigned_abs() / USUAL_INTERVAL_MS + 1)
    }
}

/// Whether windows usually leave out enough floats to pay for finding those.
pub(super) fn is_worth_thinning(windows: &StepWindows) -> bool {
    windows.length_ms < windows.step_ms || (windows.needs_only_newest && windows.step_ms >= THINNED_STEP_MS_MIN)
}

/// Leaves the floats that no window needs out of some `FROM` and `WHERE` clauses. Returns the SQL for a sample, and the new clauses.
fn thinned(rows: &str, windows: StepWindows, parameters: &mut Parameters) -> (&'static str, String) {
    let end = parameters.number("Int64", windows.end_ms);
    let until_end = format!("toInt64(positiveModulo({end} - time, {}))", parameters.number("Int64", windows.step_ms));
    let is_needed = format!("(kind != {FLOAT} OR {until_end} < {})", parameters.number("Int64", windows.length_ms));
    if !windows.needs_only_newest {
        return (SAMPLE, format!("{rows} AND {is_needed}"));
    }
    // The newest float of a window is also the newest one before the next end of any window. Other rows get a group each.
    let keys = format!("kind, if(kind = {FLOAT}, time + {until_end}, time), if(kind = {FLOAT}, 0, sequence)");
    ("newest", format!("FROM (SELECT series, max({SAMPLE}) AS newest {rows} AND {is_needed} GROUP BY series, {keys})"))
}

impl Load {
    fn is_for(&self, scope: &SampleScope) -> bool {
        self.range == scope.range && self.kinds == scope.kinds && self.windows == scope.windows
    }

    fn has(&self, id: u64, scope: &SampleScope) -> bool {
        self.is_for(scope) && self.series.contains_key(&id)
    }
}

impl PackedSeries {
    fn new(mut rows: Vec<SampleRow<'_>>, compressor: &mut Compressor<'_>) -> PackedSeries {
        // `groupArray` guarantees no order. Samples of equal time are sorted by sequence, so the latest write is last.
        rows.sort_by_key(|row| (row.time_ms, row.sequence));
        let mut encoded = Vec::new();
        let mut previous_ms = 0;
        for row in rows {
            encoded.extend(row.time_ms.wrapping_sub(previous_ms).to_le_bytes());
            encoded.push(row.kind);
            encoded.extend(row.start_ms.to_le_bytes());
            encoded.bytes(row.detail);
            encoded.extend(row.value.to_le_bytes());
            previous_ms = row.time_ms;
        }
        // The copy leaves the spare capacity behind.
        let bytes =
            Bytes::copy_from_slice(&compressor.compress(&encoded).expect("compression into memory does not fail"));
        PackedSeries { bytes, unpacked_length: encoded.len() }
    }

    /// `None` if a histogram or an exemplar is invalid.
    fn unpack(&self) -> Option<FetchedSeries> {
        let mut series = FetchedSeries::default();
        if self.unpacked_length == 0 {
            return Some(series);
        }
        let encoded = zstd::bulk::decompress(&self.bytes, self.unpacked_length).ok()?;
        let mut input = RowReader(&encoded);
        let mut time_ms = 0_i64;
        while !input.0.is_empty() {
            time_ms = time_ms.wrapping_add(input.i64()?);
            let kind = input.u8()?;
            let start_ms = input.i64()?;
            let detail = input.bytes()?;
            let value = input.f64()?;
            match kind {
                FLOAT => series.samples.push_sample(Sample { time_ms, start_ms, value: SampleValue::Float(value) }),
                HISTOGRAM => {
                    let histogram = Arc::new(read_histogram(&mut RowReader(detail), value)?);
                    series.samples.push_sample(Sample { time_ms, start_ms, value: SampleValue::Histogram(&histogram) });
                }
                _ => {
                    let labels = read_labels(&mut RowReader(detail), &mut |text| text.into())?;
                    series.exemplars.push(Exemplar { time_ms, value, labels });
                }
            }
        }
        Some(series)
    }
}

fn read_row<'a>(row: &mut RowReader<'a>) -> Option<SampleRow<'a>> {
    Some(SampleRow {
        time_ms: row.i64()?,
        sequence: row.u64()?,
        kind: row.u8()?,
        start_ms: row.i64()?,
        value: row.f64()?,
        detail: row.bytes()?,
    })
}
