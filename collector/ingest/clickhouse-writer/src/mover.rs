//! Moves the parts of a data directory that is not in use into ClickHouse.
//!
//! A step inserts the data of some parts, saves its commit with the ids of those parts, publishes the commit, and removes the parts.
//!
//! Always true: a record or a sample is visible either in a part or in ClickHouse, unless [`is_moving`]. No collector may start then.
//!
//! Start at [`Mover::move_records`].

use crate::error::WriterError;
use crate::limits::{MOVE_SLICE_RECORDS, MOVE_STEP_RECORDS};
use crate::position_file::{DIR, PositionFile};
use crate::writer::WriterResources;
use basics::{ByteReader, Disk, OpenMode, StateError, TenantName, error_chain};
use clickhouse_store::{ClickHouseError, Commit, Insert, KnownSeries, Run, SampleInsert};
use engine::Lifecycle;
use engine::manifest::PartEntry;
use metric_store::MetricStore;
use model::{CollectorId, QueryWatch, SeriesError, Telemetry};
use pipeline::TenantDirectory;
use record_store::{PartId, RecordColumns, RecordStore, RetentionRules};
use std::collections::BTreeMap;
use std::path::Path;
use tokio::runtime::Handle;

/// Moved samples are older than all that a writer stores. A writer's sequences are times in milliseconds, so its sample
/// wins over a moved one of the same series and time.
const SAMPLE_SEQUENCE: u64 = 1;
const DAY_MS: i64 = 86_400_000;

/// Moves the stores of one data directory. Its methods block.
pub struct Mover<'a> {
    /// The directory and ClickHouse.
    pub resources: WriterResources<'a>,
    /// The tenants of the directory.
    pub tenants: &'a TenantDirectory,
    /// The id of its collector.
    pub collector: CollectorId,
    /// When the move began.
    pub now: basics::Timestamp,
    /// The runtime of the client, which must have several threads.
    pub runtime: &'a Handle,
    /// Is told how far the move has come.
    pub report: &'a dyn Fn(MoveProgress),
}

/// How far the move of one signal has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MoveProgress {
    /// The signal.
    pub signal: Telemetry,
    /// The records or samples that have been read.
    pub done: u64,
    /// Those that its parts held at the start, including deleted ones.
    pub all: u64,
}

/// A move has no deadline, and takes the memory that it needs.
struct UnlimitedWatch;

impl QueryWatch for UnlimitedWatch {
    fn worked(&self, _: usize) -> Result<(), SeriesError> {
        Ok(())
    }

    fn holds(&self, _: isize) -> Result<(), SeriesError> {
        Ok(())
    }
}

/// Whether a move was interrupted in the middle of a commit, and must be repeated.
pub fn is_moving(disk: &dyn Disk, data_dir: &Path) -> bool {
    Telemetry::ALL
        .into_iter()
        .any(|signal| disk.open(&data_dir.join(DIR).join(file_name(signal)), OpenMode::Read).is_ok())
}

fn file_name(signal: Telemetry) -> String {
    format!("moving-{}", signal.name())
}

/// Repeats a move while a proxy refuses ever smaller requests. After each refusal the client splits its inserts further.
fn with_smaller_inserts(attempt: impl Fn() -> Result<(), WriterError>) -> Result<(), WriterError> {
    let mut refused_bytes = usize::MAX;
    loop {
        match attempt() {
            Err(WriterError::ClickHouse(ClickHouseError::RequestTooLarge { request_bytes }))
                if request_bytes < refused_bytes =>
            {
                refused_bytes = request_bytes;
            }
            outcome => return outcome,
        }
    }
}

impl Mover<'_> {
    /// Moves all log records or spans of a store that are in parts.
    pub fn move_records(&self, store: &RecordStore, rules: &RetentionRules) -> Result<(), WriterError> {
        with_smaller_inserts(|| self.try_move_records(store, rules))
    }

    /// Moves all samples of a store that are in parts, one day of one tenant at a time.
    pub fn move_samples(&self, store: &MetricStore, rules: &RetentionRules) -> Result<(), WriterError> {
        with_smaller_inserts(|| self.try_move_samples(store, rules))
    }

    fn try_move_records(&self, store: &RecordStore, rules: &RetentionRules) -> Result<(), WriterError> {
        let lifecycle = store.parts().lifecycle();
        let client = self.resources.client;
        let mut progress = self.begin(store.signal().into(), lifecycle)?;
        for (name, tenant) in self.tenants.all() {
            let snapshot = store.parts().snapshot(tenant);
            let retention = rules.for_name(Some(&name));
            let mut parts = snapshot.parts().iter().peekable();
            while parts.peek().is_some() {
                // Each step has a run of its own. If the step is interrupted before its commit is saved, its rows never
                // become visible, and the next move reads the same parts again.
                let mut insert = Insert::new(store.signal(), self.collector);
                let run = Run::random();
                insert.outlasted = self.now;
                let mut moved = Vec::new();
                let step_end = progress.done + MOVE_STEP_RECORDS;
                while let Some(part) = parts.next_if(|_| progress.done < step_end) {
                    for group in part.part().groups().map_err(|error| WriterError::Part(error_chain(&error)))? {
                        let batch = group.open();
                        // Deleted records stay in a part until it is rewritten. ClickHouse does not get the tombstones,
                        // so those records are left out here.
                        let kept = Vec::from_iter(
                            (0..batch.len()).filter(|row| !snapshot.hidden().hides(batch.sequences()[*row])),
                        );
                        for rows in kept.chunks(MOVE_SLICE_RECORDS) {
                            let records =
                                Vec::from_iter(rows.iter().map(|row| RecordColumns::from_batch(&batch).record(*row)));
                            insert.add_stored(&name, &records, &retention);
                            if insert.is_full() {
                                self.runtime.block_on(insert.send(client, run))?;
                                insert.clear_rows();
                            }
                        }
                        // Columns are decoded on first use, so damage shows only after the records were read. The rows
                        // that were already sent stay uncommitted.
                        if let Some(damage) = batch.damage() {
                            return Err(WriterError::Part(error_chain(damage)));
                        }
                        progress.done += batch.len() as u64;
                        (self.report)(progress);
                    }
                    moved.push(part.entry().id);
                }
                self.runtime.block_on(insert.send(client, run))?;
                // All records in parts precede the sealed position, so a commit up to there covers the whole run.
                self.commit(progress.signal, lifecycle, &insert.commit(run, store.parts().sealed()), &moved)?;
            }
        }
        Ok(())
    }

    fn try_move_samples(&self, store: &MetricStore, rules: &RetentionRules) -> Result<(), WriterError> {
        let mut progress = self.begin(Telemetry::Metrics, store.lifecycle())?;
        let manifest = store.lifecycle().manifest();
        let mut days = BTreeMap::<_, Vec<&PartEntry>>::new();
        for part in manifest.parts().filter(|part| manifest.is_live(part.id)) {
            days.entry((part.tenant, part.time_min.0.div_euclid(DAY_MS * 1_000_000))).or_default().push(part);
        }
        for ((tenant, day), parts) in days {
            let name: TenantName =
                self.tenants.name_for(tenant).ok_or_else(|| WriterError::Part("its tenant is unknown".to_owned()))?;
            let mut insert = SampleInsert::new(self.collector, SAMPLE_SEQUENCE);
            let run = Run::random();
            let mut known = KnownSeries::default();
            let keep = rules.for_name(Some(&name)).longest();
            let mut sent = Ok(());
            let done = progress.done + parts.iter().map(|part| part.records).sum::<u64>();
            let read = store.snapshot(tenant).each_stored(
                day * DAY_MS,
                (day + 1) * DAY_MS - 1,
                &UnlimitedWatch,
                &mut |labels, samples| {
                    insert.add(&name, keep, labels, samples, &mut known);
                    progress.done += samples.samples.times_ms.len() as u64;
                    if insert.is_full() {
                        sent = self.runtime.block_on(insert.send(self.resources.client, run));
                        (self.report)(progress);
                    }
                    sent.as_ref().map_err(|_| SeriesError::Stopped(String::new())).copied()
                },
            );
            // A failed insert stops the read with an empty error, so the error of the insert is reported first.
            sent?;
            read.map_err(|error| WriterError::Part(error.to_string()))?;
            self.runtime.block_on(insert.send(self.resources.client, run))?;
            self.commit(
                progress.signal,
                store.lifecycle(),
                &insert.commit(run),
                &Vec::from_iter(parts.iter().map(|part| part.id)),
            )?;
            // The total includes deleted samples, which the read has skipped.
            progress.done = done;
            (self.report)(progress);
        }
        Ok(())
    }

    /// Finishes the step that an earlier move was interrupted in.
    fn begin(&self, signal: Telemetry, store: &dyn Lifecycle) -> Result<MoveProgress, WriterError> {
        let mut file = self.file(signal)?;
        if let Some((count, Commit(bytes))) = file.read()? {
            let mut input = ByteReader(&bytes);
            let parts: Option<Vec<PartId>> = (0..count).map(|_| input.u64().map(PartId)).collect();
            let parts = parts.ok_or_else(|| StateError::damaged(&file.path, "it is cut"))?;
            self.commit(signal, store, &Commit(input.rest().to_vec()), &parts)?;
        }
        let manifest = store.manifest();
        let all = manifest.parts().filter(|part| manifest.is_live(part.id)).map(|part| part.records).sum();
        let progress = MoveProgress { signal, done: 0, all };
        (self.report)(progress);
        Ok(progress)
    }

    /// Replaces parts with their rows in ClickHouse. Every step can be repeated after a crash.
    fn commit(
        &self,
        signal: Telemetry,
        store: &dyn Lifecycle,
        commit: &Commit,
        parts: &[PartId],
    ) -> Result<(), WriterError> {
        let mut file = self.file(signal)?;
        let disk = self.resources.disk;
        let saved = parts.iter().flat_map(|part| part.0.to_le_bytes()).chain(commit.0.iter().copied());
        // From the publication until the parts are removed, the data is visible twice. The file is written before that
        // and removed afterwards. While it exists, no collector starts, and the next move finishes this step instead of
        // inserting the parts again.
        file.write(parts.len() as u64, &Commit(saved.collect()))?;
        self.runtime.block_on(commit.publish(self.resources.client))?;
        store.remove_parts(parts)?;
        let removed = disk.remove_file(&file.path).and_then(|()| disk.sync_dir(&self.resources.data_dir.join(DIR)));
        Ok(removed.map_err(|source| StateError::Disk { action: "remove", path: file.path, source })?)
    }

    fn file(&self, signal: Telemetry) -> Result<PositionFile, StateError> {
        PositionFile::open(self.resources.disk.clone(), self.resources.data_dir, &file_name(signal))
    }
}
