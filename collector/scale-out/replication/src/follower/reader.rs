//! Reads the states and log objects of one collector, in order, into its replica.
//!
//! A reader starts at the newest state and asks for the next number until there is none. Three things can go wrong:
//!
//! | problem | answer |
//! |---|---|
//! | the next object cannot be taken yet: no memory, or its state cannot be read | it waits, and looks for a newer state, whose parts replace the records in memory |
//! | an object is damaged, missing or too new | it skips the object, and the collector is incomplete until a state no longer needs it |
//! | the log is no longer the one that it read: trimmed, restored or replaced | it builds a new replica |
//!
//! Start at [`PeerReader::step`].

use super::Follower;
use super::limits::{
    HEARTBEAT_LATE, LIST_INTERVAL, POLL_INTERVAL, READ_AHEAD_BYTES_MAX, READ_AHEAD_OBJECTS_MAX, RECHECK_INTERVAL,
    RETRY_INTERVAL, SIDE_FILE_READS_MAX, SLOW_POLL_INTERVAL,
};
use super::progress::{Heartbeat, Progress};
use super::replica::{LoadedState, Replica};
use crate::format::{LogObject, SideFile, StateName, plain_bytes};
use crate::keys::{self, Folder, Section};
use crate::limits::OBJECT_BYTES_MAX;
use crate::published::{ReadError, read_log, read_side_file, read_state, state_names};
use basics::{ErrorClass, contain_panic, error_chain};
use bucket::{Bucket, BucketError};
use bytes::Bytes;
use engine::SideFiles;
use futures_util::future::{join_all, try_join_all};
use model::Telemetry;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Why a reader cannot go on for now.
#[derive(Debug, thiserror::Error)]
pub(super) enum FollowError {
    #[error(transparent)]
    Bucket(#[from] BucketError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error("its last log object is listed, but cannot be found")]
    NoLog,
    #[error("not enough memory for its recent records; raise memory.budget if this persists")]
    Memory,
    #[error(transparent)]
    Tenants(#[from] pipeline::TenantDirectoryError),
    #[error(transparent)]
    Records(#[from] record_store::StoreError),
    #[error(transparent)]
    Metrics(#[from] metric_store::MetricStoreError),
    #[error(
        "it has the same id as {0}, so one data directory is a copy of the other; stop one, delete its folder from the bucket, \
         and start it with an empty directory"
    )]
    SameId(Arc<str>),
    #[error("its data caused a panic; this is a bug")]
    Panic,
}

/// The reader of one collector.
pub(super) struct PeerReader {
    follower: Arc<Follower>,
    folder: Folder,
    progress: Progress,
    place: Option<Place>,
    /// The replica was last rebuilt because of this log object. It is not rebuilt for it again.
    rebuilt_for: u64,
}

/// A replica, and its place in the log.
struct Place {
    replica: Replica,
    loaded: LoadedState,
    /// The next log object.
    number: u64,
    /// The end of the positions of the last object that was taken.
    position: u64,
    /// How many objects to ask for at once.
    read_ahead: u64,
    has_read_since_end: bool,
    /// When a listing last confirmed that the log ends here.
    checked_at: Option<Duration>,
    /// The next object was damaged at the first attempt.
    is_second_attempt: bool,
}

impl PeerReader {
    pub(super) fn new(follower: Arc<Follower>, folder: Folder) -> PeerReader {
        let progress = Progress { found_at: follower.resources.clock.monotonic(), ..Progress::default() };
        PeerReader { follower, folder, progress, place: None, rebuilt_for: 0 }
    }

    /// Follows the collector until its folder is gone.
    pub(super) async fn run(mut self) {
        let name = self.folder.name().clone();
        while !self.progress.is_absent || self.is_listed() {
            let outcome = self.step().await;
            let failure = outcome.as_ref().err().map(|error| error_chain(error));
            if let Some(error) = &failure {
                self.follower.failures.fetch_add(1, Ordering::Relaxed);
                if self.progress.failure.is_none() {
                    tracing::warn!(
                        collector = &*name,
                        error,
                        "cannot follow a collector; query results will report its data as missing"
                    );
                }
            }
            self.progress.failure = failure;
            self.note();
            let pause = outcome.unwrap_or(RETRY_INTERVAL);
            if !pause.is_zero() {
                tokio::time::sleep(pause).await;
            }
        }
        self.follower.change(|known| drop(known.peers.remove(&name)));
    }

    /// Takes the next log objects, and returns the pause before the next step.
    async fn step(&mut self) -> Result<Duration, FollowError> {
        if self.place.is_none() || self.progress.failure.is_some() {
            self.take_newest_state().await?;
        }
        let Some(place) = &mut self.place else { return Ok(LIST_INTERVAL) };
        let (first, count, requested_at) = (place.number, place.read_ahead, self.follower.resources.clock.monotonic());
        let (bucket, folder) = (&self.follower.resources.bucket, &self.folder);
        let fetch = |number| async move {
            let bytes_max = if number == first { OBJECT_BYTES_MAX } else { READ_AHEAD_BYTES_MAX / count };
            bucket.get(&folder.log(number), bytes_max).await
        };
        let fetched = join_all((first..first + count).map(fetch)).await;
        // After one object the end is likely; after two in a row the replica is behind.
        let is_behind = count > 1 || std::mem::replace(&mut place.has_read_since_end, true);
        place.read_ahead = if is_behind { READ_AHEAD_OBJECTS_MAX.min(count * 2) } else { 1 };
        for (number, object) in (first..).zip(fetched) {
            match object {
                Ok(Some(bytes)) => self.take(bytes).await?,
                Ok(None) => return self.reach_end(requested_at).await,
                Err(error) if number == first => return Err(error.into()),
                // It may be too large to be read ahead. The next step asks for it first.
                Err(_) => self.place.iter_mut().for_each(|place| place.read_ahead = (count / 4).max(1)),
            }
            if self.place.as_ref().is_none_or(|place| place.number != number + 1) {
                break;
            }
        }
        Ok(Duration::ZERO)
    }

    /// Takes the next log object, skips it, or gives up the replica.
    async fn take(&mut self, bytes: Bytes) -> Result<(), FollowError> {
        let follower = self.follower.clone();
        let ingestion = follower.resources.records[0].0.budget();
        let wanted_bytes = bytes.len() as u64 + plain_bytes(&bytes);
        let memory = (wanted_bytes <= ingestion.free_bytes()).then(|| ingestion.try_reserve(wanted_bytes));
        let _memory = memory.flatten().ok_or(FollowError::Memory)?;
        let decoded = off_loop(&follower, || Ok(LogObject::decode(&bytes))).await?;
        let Some(place) = &mut self.place else { return Ok(()) };
        let number = place.number;
        let object = match decoded {
            Ok(object) => object,
            Err(source) => {
                // The damage may have happened on the way.
                if std::mem::replace(&mut place.is_second_attempt, true) {
                    self.skip_to(number + 1, error_chain(&ReadError::Format { key: self.folder.log(number), source }));
                }
                return Ok(());
            }
        };
        let is_other_log = object.collector != place.replica.peer.id || object.positions.start < place.position;
        if is_other_log && number > place.loaded.name.number && number > self.rebuilt_for {
            self.start_again(number);
            return Ok(());
        }
        if object.collector != place.replica.peer.id {
            self.skip_to(number + 1, format!("{} belongs to another collector", self.folder.log(number)));
            return Ok(());
        }
        if object.state.number > place.loaded.name.number {
            self.take_state(object.state).await?;
        }
        let Some(place) = self.place.as_mut().filter(|place| place.number == number) else { return Ok(()) };
        // The second object of a run empties the heads of metrics, so answers must say so before it is applied.
        if place.loaded.state.fences.last().is_some_and(|first| first + 1 == number) {
            self.progress.awaits_replay = true;
            follower.note(self.folder.name(), &self.progress);
        }
        let skipped = match off_loop(&follower, || place.replica.apply(&follower, &object)).await {
            Err(FollowError::Panic) => Some(FollowError::Panic.to_string()),
            applied => applied?,
        };
        (place.number, place.position) = (number + 1, object.positions.end);
        (place.checked_at, place.is_second_attempt) = (None, false);
        if let Some(reason) = skipped {
            self.note_gap(number, format!("{}: {reason}", self.folder.log(number)));
        }
        self.hear(&object);
        Ok(())
    }

    /// Notes the object that was taken last.
    fn hear(&mut self, object: &LogObject) {
        let LogObject { written_at, is_complete, is_last, .. } = *object;
        let clock = &self.follower.resources.clock;
        let read_at = clock.monotonic();
        // The other clock counts only when there is nothing better: an object that follows a recent end is new.
        let age_ns = u64::try_from(clock.now().0.saturating_sub(written_at.0)).unwrap_or(0);
        let age = if self.progress.is_current(read_at) { Duration::ZERO } else { Duration::from_nanos(age_ns) };
        self.progress.newest = Some(Heartbeat { written_at, read_at, age, is_complete, is_last });
        self.note();
    }

    /// Decides what it means that the next object is not there.
    async fn reach_end(&mut self, requested_at: Duration) -> Result<Duration, FollowError> {
        let (now, is_listed) = (self.follower.resources.clock.monotonic(), self.is_listed());
        let Some(place) = &mut self.place else { return Ok(Duration::ZERO) };
        (place.read_ahead, place.has_read_since_end) = (1, false);
        let is_checked = place.checked_at.is_some_and(|checked_at| now.saturating_sub(checked_at) < RECHECK_INTERVAL);
        let is_plausible = self.progress.silence(now) < HEARTBEAT_LATE || (is_checked && self.progress.is_current(now));
        let is_end = (is_plausible && is_listed && place.number > place.loaded.name.number) || self.check_end().await?;
        let Some(place) = self.place.as_ref().filter(|_| is_end) else { return Ok(Duration::ZERO) };
        place.replica.records.iter().for_each(|replica| replica.set_replaying(false));
        place.replica.refetch_damaged();
        self.progress.current_at = Some(requested_at);
        Ok(if self.progress.has_ended(now) { SLOW_POLL_INTERVAL } else { POLL_INTERVAL })
    }

    /// Confirms by a listing that the log ends before the next number. Otherwise finds the place to go on from.
    async fn check_end(&mut self) -> Result<bool, FollowError> {
        let Some(number) = self.place.as_ref().map(|place| place.number) else { return Ok(false) };
        let numbers = self.log_numbers().await?;
        if let Some(later) = numbers.iter().copied().filter(|other| *other >= number).min() {
            // The owner may have deleted the object, or written it since it was asked for.
            self.take_newest_state().await?;
            let is_same_place = self.place.as_ref().is_some_and(|place| place.number == number);
            if is_same_place && !self.has_log(number).await? {
                if later == number {
                    return Err(ReadError::Missing { key: self.folder.log(number) }.into());
                }
                self.skip_to(later, ReadError::Missing { key: self.folder.log(number) }.to_string());
            }
            return Ok(false);
        }
        // A listing may lack the newest objects, so it alone does not prove that the log was replaced.
        if !numbers.contains(&(number.saturating_sub(1))) && !self.has_log(number.saturating_sub(1)).await? {
            self.start_again(0);
            return Ok(false);
        }
        let now = self.follower.resources.clock.monotonic();
        self.place.iter_mut().for_each(|place| place.checked_at = Some(now));
        Ok(true)
    }

    /// Takes the newest state that a log object names, if it is newer than the one in force. Without a log there is no replica.
    async fn take_newest_state(&mut self) -> Result<(), FollowError> {
        let in_force = self.place.as_ref().map(|place| place.loaded.name.number);
        let mut names = state_names(self.bucket(), &self.folder).await?;
        while let Some(name) = names.pop_if(|name| Some(name.number) > in_force) {
            match read_log(self.bucket(), &self.folder, name.number).await {
                Ok(Some(first)) if first.state == name => return self.take_state(name).await,
                Err(error) if error.class() != ErrorClass::Corrupt => return Err(error.into()),
                // A run that crashed or lost its name leaves a state that no log object names.
                Ok(_) | Err(_) => {}
            }
        }
        if self.place.is_some() {
            return Ok(());
        }
        if let Some(last) = self.log_numbers().await?.into_iter().max() {
            // No listed state is usable, but every log object names the one in force.
            self.progress.is_absent = false;
            let last = read_log(self.bucket(), &self.folder, last).await?;
            return self.take_state(last.ok_or(FollowError::NoLog)?.state).await;
        }
        Replica::remove(&self.follower, self.folder.name());
        self.progress = Progress { is_absent: true, ..Progress::default() };
        Ok(())
    }

    /// Applies a state to the replica, or to a new one if the replica cannot get there from what it has.
    async fn take_state(&mut self, name: StateName) -> Result<(), FollowError> {
        let (follower, loaded) = (self.follower.clone(), self.load_state(name).await?);
        let (first_log, is_partial) = (loaded.state.first_log.min(name.number), loaded.state.is_partial);
        match self.place.as_mut().filter(|place| place.leads_to(&loaded)) {
            Some(place) => {
                off_loop(&follower, || place.replica.follow(&follower, &loaded)).await?;
                let Replica { peer, records, metrics, .. } = &place.replica;
                follower.inboxes.follow(&self.folder, Some((peer, metrics)), records, loaded.state.inbox_next);
                place.loaded = loaded;
                self.progress.gap.take_if(|gap| gap.last_number < first_log);
            }
            None => {
                self.start_again(self.rebuilt_for);
                let mut replica = Replica::new(&follower, &self.folder, loaded.state.collector);
                off_loop(&follower, || replica.follow(&follower, &loaded)).await?;
                // Deleted records must not appear, not even until the next poll.
                let Replica { peer, records, metrics, .. } = &replica;
                follower.inboxes.follow(&self.folder, Some((peer, metrics)), records, loaded.state.inbox_next);
                follower.inboxes.read(&self.folder).await?;
                replica.show(&follower)?;
                self.place = Some(Place {
                    replica,
                    loaded,
                    number: first_log,
                    position: 0,
                    read_ahead: (name.number.saturating_sub(first_log) + 2).min(READ_AHEAD_OBJECTS_MAX),
                    has_read_since_end: true,
                    checked_at: None,
                    is_second_attempt: false,
                });
            }
        }
        self.progress.is_partial = is_partial;
        Ok(())
    }

    /// Reads a state and its tombstones.
    async fn load_state(&self, name: StateName) -> Result<LoadedState, FollowError> {
        let state = read_state(self.bucket(), &self.folder, name).await?;
        let mut side_files: [SideFiles; 3] = Default::default();
        for (index, store) in state.stores.iter().enumerate() {
            let (tombstones, mut reads) = (engine::tombstone_files(&store.manifest), Vec::new());
            for file in &store.side_files {
                if tombstones.binary_search(&PathBuf::from(&file.path)).is_ok() {
                    reads.push(self.side_file(index, file));
                }
                if reads.len() == SIDE_FILE_READS_MAX {
                    side_files[index].0.extend(try_join_all(std::mem::take(&mut reads)).await?);
                }
            }
            side_files[index].0.extend(try_join_all(reads).await?);
        }
        Ok(LoadedState { name, state, side_files })
    }

    /// A side file of one of [`State::stores`](crate::format::State::stores). One of the state in force is not fetched again.
    async fn side_file(&self, store: usize, file: &SideFile) -> Result<(PathBuf, Arc<[u8]>), ReadError> {
        let path = PathBuf::from(&file.path);
        let in_force = self.place.as_ref().filter(|place| place.loaded.state.stores[store].side_files.contains(file));
        let bytes = match in_force.and_then(|place| place.loaded.side_files[store].0.get(&path)) {
            Some(known) => known.clone(),
            None => Arc::from(&*read_side_file(self.bucket(), &self.folder, Telemetry::ALL[store], file).await?),
        };
        Ok((path, bytes))
    }

    /// Gives up the replica. Answers show it until there is a new one, and name the collector as missing.
    fn start_again(&mut self, rebuilt_for: u64) {
        let (found_at, failure) = (self.follower.resources.clock.monotonic(), self.progress.failure.take());
        self.progress = Progress { found_at, failure, ..Progress::default() };
        (self.place, self.rebuilt_for) = (None, rebuilt_for);
        self.note();
    }

    /// Goes on at log object `number` without those before it.
    fn skip_to(&mut self, number: u64, reason: String) {
        if let Some(place) = &mut self.place {
            place.replica.metrics.skip_changes();
            (place.number, place.checked_at, place.is_second_attempt) = (number, None, false);
        }
        self.note_gap(number - 1, reason);
    }

    fn note_gap(&mut self, number: u64, reason: String) {
        self.follower.failures.fetch_add(1, Ordering::Relaxed);
        let collector = &**self.folder.name();
        tracing::error!(
            collector,
            reason,
            "skipped data from another collector; query results will report it as missing until it is written to parts"
        );
        self.progress.skip(number, reason);
        self.note();
    }

    fn note(&mut self) {
        if let Some(place) = &self.place {
            let since =
                self.progress.lacks_samples_since.or(self.progress.newest.map(|heartbeat| heartbeat.written_at));
            self.progress.lacks_samples_since = since.filter(|_| !place.replica.metrics.is_complete());
            self.progress.awaits_replay = place.replica.metrics.awaits_replay();
        }
        self.follower.note(self.folder.name(), &self.progress);
    }

    async fn log_numbers(&self) -> Result<Vec<u64>, BucketError> {
        let listed = self.bucket().list(&self.folder.section(Section::Log)).await?;
        Ok(listed
            .iter()
            .filter_map(|object| keys::number_of(&object.name))
            .filter(|number| *number < 1 << 62)
            .collect())
    }

    async fn has_log(&self, number: u64) -> Result<bool, BucketError> {
        Ok(self.bucket().get(&self.folder.log(number), OBJECT_BYTES_MAX).await?.is_some())
    }

    fn is_listed(&self) -> bool {
        self.follower.known().listed.contains(self.folder.name())
    }

    fn bucket(&self) -> &Bucket {
        &self.follower.resources.bucket
    }
}

impl Place {
    /// True when the replica will have all data of a later state once it has read on.
    fn leads_to(&self, next: &LoadedState) -> bool {
        let (old, new) = (&self.loaded.state, &next.state);
        let is_ahead = |signal| new.store(signal).manifest.sealed() >= old.store(signal).manifest.sealed();
        new.collector == old.collector && new.first_log <= self.number && Telemetry::ALL.into_iter().all(is_ahead)
    }
}

/// Runs work that takes processor time. Bytes from the bucket are untrusted, so a panic costs only this work.
async fn off_loop<T>(follower: &Follower, work: impl FnOnce() -> Result<T, FollowError>) -> Result<T, FollowError> {
    let _turn = follower.decoders.acquire().await;
    tokio::task::block_in_place(|| contain_panic(work)).unwrap_or(Err(FollowError::Panic))
}
