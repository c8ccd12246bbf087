//! Begins a run: checks that the data directory continues what the bucket has, and creates the first log object.
//!
//! That object has no entries and is never deleted. An earlier run of the name can only ever try that number next, so it stops
//! there however long it has slept.

use super::files::put_side_files;
use super::{PublishError, SharedState, Starts, Work};
use crate::format::{LogObject, State, StateName, StoreState};
use crate::keys::Folder;
use crate::limits::FENCES_MAX;
use crate::published::{LogEnd, find_end};
use basics::ignore_error;
use bucket::{Bucket, BucketError, CreateOutcome};
use bytes::Bytes;
use engine::PartId;
use std::sync::Arc;

/// The first log object of a run, with its state.
pub(crate) struct FirstObject {
    pub(crate) end: LogEnd,
    bytes: [Bytes; 2],
}

/// Makes `object` the first of its run, with the number `object.state.number`.
pub(crate) fn begin_run(object: LogObject, mut state: State) -> FirstObject {
    let number = object.state.number;
    state.fences.push(number);
    state.fences.drain(..state.fences.len().saturating_sub(FENCES_MAX));
    let last = LogObject { positions: object.positions.end..object.positions.end, entries: Vec::new(), ..object };
    FirstObject { bytes: [state.encode(), last.encode()], end: LogEnd { number, last, state } }
}

impl FirstObject {
    /// Writes the state, then tries to create the object.
    pub(crate) async fn create(&self, bucket: &Bucket, folder: &Folder) -> Result<CreateOutcome, BucketError> {
        let [state, object] = self.bytes.clone();
        bucket.put(&folder.state(self.end.last.state), state).await?;
        bucket.create(&folder.log(self.end.number), object).await
    }
}

/// Creates the first log object of this run, and returns it with its state.
pub(super) async fn claim(shared: &SharedState) -> Result<LogEnd, PublishError> {
    let SharedState { bucket, folder, data, .. } = shared;
    let mut taken = 0;
    loop {
        let first = shared.retry(Work::Log, async || prepare(shared, taken).await).await?;
        match shared.retry(Work::Log, async || Ok(first.create(bucket, folder).await?)).await? {
            // The last request of the previous run may have arrived late.
            CreateOutcome::Taken(_) => taken = first.end.number,
            CreateOutcome::Yes => {
                let latest = Starts(shared.starts.0.last().copied().into_iter().collect());
                ignore_error(
                    latest.write_as(folder.name(), &*data.disk, &data.dir),
                    "the longer list holds this start too",
                );
                return Ok(first.end);
            }
        }
    }
}

/// Checks that this data directory is the one that published up to `end`, and has lost nothing since.
pub(super) fn check(shared: &SharedState, end: Option<&LogEnd>) -> Result<(), PublishError> {
    let name = shared.name();
    let Some(LogEnd { last, state, .. }) = end else {
        let parts = if shared.starts.0.len() > 1 { shared.data.evicted_parts()? } else { 0 };
        return if parts == 0 { Ok(()) } else { Err(PublishError::Evicted { parts }) };
    };
    if state.collector != shared.data.collector {
        return Err(PublishError::OtherCollector { name });
    }
    let commits = state.stores.iter().map(|store| store.manifest.commit_number()).fold(0, u64::saturating_add);
    match shared.starts.after(last.run) {
        Some(start) if start.next >= last.positions.end && start.commits >= commits => Ok(()),
        Some(_) | None => Err(PublishError::Behind { name }),
    }
}

async fn prepare(shared: &SharedState, taken: u64) -> Result<FirstObject, PublishError> {
    let SharedState { bucket, folder, data, settings, .. } = shared;
    let end = find_end(bucket, folder).await?;
    check(shared, end.as_ref())?;
    let number = end.as_ref().map_or(0, |end| end.number) + 1;
    if number <= taken {
        // The list of states is behind, or the states were deleted.
        return Err(crate::published::ReadError::Missing { key: folder.section(crate::keys::Section::State) }.into());
    }
    let kept = shared.outbox.opened_with();
    let (mut state, next) = match end {
        Some(LogEnd { last, state, .. }) if last.positions.end >= kept.start => (state, last.positions.end),
        // The entries in between are only in parts: the directory is new to the bucket, or has run without it.
        end => (state_of_backlog(shared, number, end.map(|end| end.state)).await?, kept.start),
    };
    state.tenants = data.ingest.tenants().all();
    let object = LogObject {
        run: shared.run,
        collector: data.collector,
        written_at: data.clock.now(),
        state: StateName { number, run: shared.run },
        is_complete: settings.senders_wait && next >= kept.end && !state.is_partial,
        is_last: false,
        positions: next..next,
        entries: Vec::new(),
    };
    Ok(begin_run(object, state))
}

/// The present manifests without the parts that `earlier` does not name. Those are uploaded in the background.
async fn state_of_backlog(shared: &SharedState, number: u64, earlier: Option<State>) -> Result<State, PublishError> {
    let mut stores = <[StoreState; 3]>::default();
    let mut is_partial = false;
    for ((signal, store), published) in shared.data.stores().into_iter().zip(&mut stores) {
        let held = store.hold()?;
        let known = earlier.as_ref().map(|state| &state.store(signal).manifest);
        let backlog = held.parts.iter().map(|part| part.entry().id);
        let backlog: Vec<PartId> = backlog.filter(|id| !known.is_some_and(|known| known.is_live(*id))).collect();
        is_partial |= !backlog.is_empty();
        let side_files = put_side_files(shared, signal, held.side_files, &|_| false).await?;
        *published = StoreState { manifest: Arc::new(held.state.without(&backlog)), side_files };
    }
    let fences = earlier.map(|state| state.fences).unwrap_or_default();
    Ok(State {
        collector: shared.data.collector,
        tenants: Vec::new(),
        stores,
        first_log: number,
        first_position: shared.outbox.opened_with().start,
        is_partial,
        fences,
    })
}
