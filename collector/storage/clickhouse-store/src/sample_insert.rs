//! Writes samples and exemplars as [`Insert`](crate::Insert) writes records: rows that no query sees, and then a [`Commit`].

use crate::client::{Client, Shards};
use crate::commits::{Commit, CommittedRun, Run, Subject};
use crate::error::ClickHouseError;
use crate::insert::{GRACE, insert_rows, unix_seconds};
use crate::limits::{CHECK_TIMEOUT, INSERT_BYTES, KNOWN_SERIES_MAX, WITNESS_COUNT};
use crate::row_binary::RowWriter;
use crate::sample_detail::{write_histogram, write_labels};
use crate::schema::{SAMPLES, SERIES};
use crate::statement::{Parameters, Statement};
use basics::{TenantName, TextHash, Timestamp};
use metric_store::{FetchedSeries, stored_hash};
use model::{CollectorId, LabelSet, NAME_LABEL, SampleValue, Telemetry};
use std::collections::{BTreeMap, HashSet};
use std::time::Duration;
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

/// The kinds of rows.
pub(crate) const FLOAT: u8 = 0;
pub(crate) const HISTOGRAM: u8 = 1;
pub(crate) const EXEMPLAR: u8 = 2;
pub(crate) const HOUR_MS: i64 = 3_600_000;

/// The rows of `series` that a writer has stored, by their hashes.
#[derive(Debug, Default)]
pub struct KnownSeries {
    hashes: HashSet<u64, TextHash>,
    /// Some recent ones. If one is gone, the table may have been emptied.
    witnesses: BTreeMap<u64, SeriesKey>,
}

#[derive(Debug)]
struct SeriesKey {
    tenant: TenantName,
    name: String,
    id: u64,
    hour: i64,
}

impl KnownSeries {
    /// Forgets all rows if ClickHouse has lost one of some recent ones. Call it before each insert.
    pub async fn verify(&mut self, client: &Client) {
        if self.witnesses.is_empty() {
            return;
        }
        let mut parameters = Parameters::default();
        let sql = format!(
            "SELECT DISTINCT series, hour FROM {} WHERE tenant IN {} AND name IN {} AND series IN {} AND hour IN {}",
            client.table("series"),
            parameters.texts(self.witnesses.values().map(|key| key.tenant.as_str())),
            parameters.texts(self.witnesses.values().map(|key| key.name.as_str())),
            parameters.list("UInt64", self.witnesses.values().map(|key| key.id)),
            parameters.list("Int64", self.witnesses.values().map(|key| key.hour)),
        );
        let statement = Statement { sql, parameters };
        let read = client.look_up(&statement, Shards::All, |row| Some((row.u64()?, row.i64()?)));
        // After an error, the next insert checks again.
        if let Ok(Ok(found)) = tokio::time::timeout(CHECK_TIMEOUT, read).await
            && !self.witnesses.values().all(|key| found.contains(&(key.id, key.hour)))
        {
            *self = KnownSeries::default();
        }
    }
}

/// Samples that arrived together, encoded.
#[derive(Debug)]
pub struct SampleInsert {
    collector: CollectorId,
    sequence: u64,
    samples: Vec<u8>,
    series: Vec<u8>,
    /// What the samples of each tenant cover.
    tenants: BTreeMap<TenantName, CommittedRun>,
}

impl SampleInsert {
    /// An insert without samples. Of two samples of one series and time, the one with the higher `sequence` wins.
    pub fn new(collector: CollectorId, sequence: u64) -> SampleInsert {
        SampleInsert { collector, sequence, samples: Vec::new(), series: Vec::new(), tenants: BTreeMap::new() }
    }

    /// Adds what a series has, to be kept this long. It counts as `known` from here on, so that must be reset if the insert is given up.
    pub fn add(
        &mut self,
        tenant: &TenantName,
        keep: Duration,
        labels: &LabelSet,
        all: &FetchedSeries,
        known: &mut KnownSeries,
    ) {
        // Forgetting is safe. It only costs repeated rows in `series`, which ClickHouse merges.
        if known.hashes.len() >= KNOWN_SERIES_MAX {
            *known = KnownSeries::default();
        }
        let mut detail = Vec::new();
        let extent = self.tenants.get(tenant).copied();
        let mut series = OpenSeries {
            tenant,
            keep,
            labels,
            id: series_id(labels),
            name: labels.get(NAME_LABEL),
            known,
            listed: None,
            extent,
        };
        for sample in all.samples.iter() {
            match sample.value {
                SampleValue::Float(value) => {
                    self.write_row(&mut series, FLOAT, sample.time_ms, sample.start_ms, value, &[])
                }
                SampleValue::Histogram(histogram) => {
                    detail.clear();
                    write_histogram(&mut detail, histogram);
                    self.write_row(&mut series, HISTOGRAM, sample.time_ms, sample.start_ms, histogram.count, &detail);
                }
            }
        }
        for exemplar in &all.exemplars {
            detail.clear();
            write_labels(&mut detail, &exemplar.labels);
            self.write_row(&mut series, EXEMPLAR, exemplar.time_ms, 0, exemplar.value, &detail);
        }
        let extent = series.extent;
        match self.tenants.get_mut(tenant).zip(extent) {
            Some((known, extent)) => *known = extent,
            None => self.tenants.extend(extent.map(|extent| (tenant.clone(), extent))),
        }
    }

    /// Writes a sample or an exemplar, and the labels of its series where they are needed.
    fn write_row(
        &mut self,
        series: &mut OpenSeries<'_>,
        kind: u8,
        time_ms: i64,
        start_ms: i64,
        value: f64,
        detail: &[u8],
    ) {
        let OpenSeries { tenant, keep, labels, id, name, .. } = *series;
        // Samples carry only the id of their series. The labels are stored once for each hour and kind, which is
        // how queries find the series of a range.
        let hour = time_ms.div_euclid(HOUR_MS);
        let key = [id, hour.cast_unsigned(), kind.into()].map(u64::to_le_bytes);
        let has_changed = series.listed != Some((hour, kind));
        series.listed = Some((hour, kind));
        if has_changed
            && series.known.hashes.insert(xxh3_64_with_seed(key.as_flattened(), xxh3_64(tenant.as_str().as_bytes())))
        {
            series
                .known
                .witnesses
                .insert(id % WITNESS_COUNT, SeriesKey { tenant: tenant.clone(), name: name.to_owned(), id, hour });
            self.series.text(tenant.as_str());
            self.series.text(name);
            self.series.extend(hour.to_le_bytes());
            self.series.extend(id.to_le_bytes());
            self.series.push(kind);
            write_labels(&mut self.series, labels);
            self.series.extend(expiry_seconds(time_ms, keep.saturating_add(GRACE)).to_le_bytes());
        }
        self.samples.text(tenant.as_str());
        self.samples.text(name);
        self.samples.extend([id, self.sequence].map(u64::to_le_bytes).as_flattened());
        self.samples.push(kind);
        self.samples.extend([time_ms, start_ms].map(i64::to_le_bytes).as_flattened());
        self.samples.extend(value.to_le_bytes());
        self.samples.bytes(detail);
        self.samples.extend(expiry_seconds(time_ms, keep).to_le_bytes());
        series
            .extent
            .get_or_insert(CommittedRun::at(time_ms))
            .cover(time_ms, expiry_seconds(time_ms, keep.saturating_add(GRACE)));
    }

    /// Whether its rows should be sent before more are added.
    pub fn is_full(&self) -> bool {
        (self.samples.len() + self.series.len()) as u64 >= INSERT_BYTES / 2
    }

    /// Sends the rows so far, and drops them. After an error, any of them may be stored or arrive later, so all samples of the insert
    /// must be sent again in another run.
    pub async fn send(&mut self, client: &Client, run: Run) -> Result<(), ClickHouseError> {
        // Rows of `series` have no run, so a failed insert can leave a listed series without visible samples.
        insert_rows(client, "series", SERIES.into_iter(), None, &std::mem::take(&mut self.series)).await?;
        insert_rows(client, "samples", SAMPLES.into_iter(), Some(run), &std::mem::take(&mut self.samples)).await
    }

    /// The commit for the run in which all its rows were sent.
    pub fn commit(&self, run: Run) -> Commit {
        let mut commit = Commit::default();
        for (tenant, extent) in &self.tenants {
            // All samples of the insert share one sequence, and a commit names the first sequence that it excludes.
            let run =
                CommittedRun { collector: self.collector, run: run.0, next_sequence: self.sequence + 1, ..*extent };
            commit.push(tenant.as_str(), Subject::Stored(Telemetry::Metrics), run);
        }
        commit
    }
}

/// The series whose samples are being written.
struct OpenSeries<'a> {
    tenant: &'a TenantName,
    keep: Duration,
    labels: &'a LabelSet,
    id: u64,
    name: &'a str,
    known: &'a mut KnownSeries,
    /// The hour and kind of the previous row.
    listed: Option<(i64, u8)>,
    extent: Option<CommittedRun>,
}

/// Returns when a sample expires, in seconds since 1970.
fn expiry_seconds(time_ms: i64, keep: Duration) -> u32 {
    unix_seconds(Timestamp(time_ms.saturating_mul(1_000_000)).saturating_add(keep))
}

/// The id of a series in ClickHouse.
pub(crate) fn series_id(labels: &LabelSet) -> u64 {
    u64::try_from(stored_hash(labels) >> 64).expect("64 bits are left")
}
