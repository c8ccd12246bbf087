//! Creates the log objects of a run: entries, heartbeats, and the states that are offered.
//!
//! Start at [`run`].

use super::claim::claim;
use super::{Offer, PublishError, SharedState, Work};
use crate::format::{LogObject, State, StateName};
use crate::limits::{HEARTBEAT_INTERVAL, KEPT_OBJECTS_MAX, LOG_BYTES, LOG_BYTES_MIN, LONG_SLEEP, WAITERS_INTERVAL};
use crate::published::{LogEnd, read_log};
use basics::{Reservation, Timestamp};
use bucket::CreateOutcome;
use bytes::Bytes;
use pipeline::OutboxEntries;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

/// An entry is in memory as it was read, and compressed.
const COPIES: u64 = 2;

struct LogWriter<'a> {
    shared: &'a SharedState,
    /// The first log object of this run.
    first: u64,
    /// The last one.
    number: u64,
    written_at: Timestamp,
    /// When the last one was begun.
    begun: Duration,
    in_force: (StateName, Arc<State>),
    /// The objects that the state in force needs, oldest first.
    kept: VecDeque<KeptObject>,
    /// The last object was full.
    has_more: bool,
}

/// What decides how long a log object is needed.
struct KeptObject {
    number: u64,
    positions_end: u64,
}

/// Publishes until the last object of the run exists.
pub(super) async fn run(shared: &SharedState) -> Result<(), PublishError> {
    let LogEnd { number, last, state } = claim(shared).await?;
    shared.outbox.confirm(last.positions.end);
    tracing::info!(collector = &**shared.folder.name(), number, "publishing to the bucket");
    // The objects of earlier runs count as one.
    let earlier = KeptObject { number: state.first_log, positions_end: last.positions.end };
    let mut writer = LogWriter {
        shared,
        first: number,
        number,
        written_at: last.written_at,
        begun: shared.data.clock.monotonic(),
        in_force: (last.state, Arc::new(state)),
        kept: VecDeque::from([earlier]),
        has_more: true,
    };
    shared.progress().in_force = Some(writer.in_force.clone());
    loop {
        writer.wait_until_due().await;
        if writer.publish().await? {
            return Ok(());
        }
    }
}

impl LogWriter<'_> {
    async fn wait_until_due(&mut self) {
        let SharedState { outbox, settings, data, wake, files_ended, .. } = self.shared;
        let interval = settings.log_interval;
        let waiters_interval = settings.log_interval.min(WAITERS_INTERVAL);
        while !self.has_more && !files_ended.is_requested() {
            let since = data.clock.monotonic().saturating_sub(self.begun);
            let is_awaited = outbox.has_waiters() && !outbox.ready().is_empty();
            if since >= HEARTBEAT_INTERVAL
                || (since >= waiters_interval && is_awaited)
                || (since >= interval && self.has_updates())
            {
                return;
            }
            let due = if is_awaited { waiters_interval } else { interval };
            let pause = due.checked_sub(since).unwrap_or(interval).min(HEARTBEAT_INTERVAL - since);
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                () = wake.notified() => {}
                () = files_ended.requested() => {}
            }
        }
    }

    /// True when more than the process's own telemetry is unpublished.
    fn has_updates(&self) -> bool {
        let outbox = &self.shared.outbox;
        let ready = self.shared.outbox.ready();
        (outbox.has_sent_data() && !ready.is_empty()) || self.offer_within(ready.end).is_some()
    }

    /// The offered manifests, unless they are ahead of the log: an adoption needs the entries of the other stores up to there.
    fn offer_within(&self, next: u64) -> Option<Arc<Offer>> {
        let offer = self.shared.progress().offer.clone();
        offer.filter(|offer| offer.stores.iter().all(|store| store.manifest.reached() <= next))
    }

    /// Creates the next object. True when it was the last of the run.
    async fn publish(&mut self) -> Result<bool, PublishError> {
        let shared = self.shared;
        let SharedState { outbox, data, settings, .. } = shared;
        let number = self.number + 1;
        let is_ending = shared.files_ended.is_requested();
        self.begun = data.clock.monotonic();
        let ready_end = outbox.ready().end;
        let (bytes_max, _memory) = self.reserve();
        let OutboxEntries { positions, entries } =
            shared.retry(Work::Log, async || Ok(outbox.read(bytes_max)?)).await?;
        self.has_more = positions.end < ready_end;
        self.keep(number, positions.end);
        let offer = self.offer_within(positions.end);
        let new_state = self.new_state(offer.as_deref(), number);
        let state_bytes = new_state.as_ref().map(State::encode);
        if let Some(state) = new_state {
            self.in_force = (StateName { number, run: shared.run }, Arc::new(state));
        }
        let is_last = is_ending && !self.has_more;
        let next = positions.end;
        let acknowledged_end = match (is_last, settings.senders_wait) {
            (true, _) => Some(data.ingest.log().kept().end),
            (false, true) => Some(outbox.opened_with().end),
            (false, false) => None,
        };
        let object = LogObject {
            run: shared.run,
            collector: data.collector,
            written_at: data.clock.now(),
            state: self.in_force.0,
            is_complete: acknowledged_end.is_some_and(|end| next >= end) && !self.in_force.1.is_partial,
            is_last,
            positions,
            entries: Vec::new(),
        };
        let written_at = object.written_at;
        let bytes = object.encode_with(&entries);
        drop((object, entries));
        shared.retry(Work::Log, async || self.create(number, state_bytes.clone(), bytes.clone()).await).await?;
        self.number = number;
        self.written_at = written_at;
        outbox.confirm(next);
        let mut progress = shared.progress();
        progress.in_force = Some(self.in_force.clone());
        progress.owned_at = self.begun;
        if offer.is_some() {
            progress.offer = None;
        }
        if !self.has_more {
            progress.caught_up_at = self.begun;
        }
        Ok(is_last)
    }

    /// How many bytes of entries the next object may hold, and their memory. It never waits for memory: publishing frees some.
    fn reserve(&self) -> (u64, Option<Reservation>) {
        let SharedState { outbox, data, .. } = self.shared;
        let bytes = outbox.ready_bytes().min(LOG_BYTES).min(data.budget.free_bytes() / (2 * COPIES)).max(LOG_BYTES_MIN);
        (bytes, data.budget.try_reserve(bytes * COPIES))
    }

    fn keep(&mut self, number: u64, positions_end: u64) {
        let is_full = self.kept.len() >= KEPT_OBJECTS_MAX;
        match self.kept.back_mut() {
            Some(last) if is_full => last.positions_end = positions_end,
            _ => self.kept.push_back(KeptObject { number, positions_end }),
        }
    }

    /// The state for log object `number`, if there is an offer or a new tenant.
    fn new_state(&mut self, offer: Option<&Offer>, number: u64) -> Option<State> {
        let tenants = self.shared.data.ingest.tenants();
        if offer.is_none() && tenants.count() == self.in_force.1.tenants.len() {
            return None;
        }
        let mut state = State { tenants: tenants.all(), ..State::clone(&self.in_force.1) };
        if let Some(&Offer { ref stores, first_position, is_partial }) = offer {
            state = State { stores: stores.clone(), first_position, is_partial, ..state };
            while self.kept.pop_front_if(|kept| kept.positions_end <= first_position).is_some() {}
            state.first_log = self.kept.front().map_or(number, |kept| kept.number);
        }
        Some(state)
    }

    async fn create(&self, number: u64, state: Option<Bytes>, object: Bytes) -> Result<(), PublishError> {
        let SharedState { bucket, folder, data, run, .. } = self.shared;
        if let Some(state) = state {
            bucket.put(&folder.state(self.in_force.0), state).await?;
        }
        if let CreateOutcome::Taken(_) = bucket.create(&folder.log(number), object).await? {
            return Err(PublishError::Replaced { name: self.shared.name() });
        }
        // The whole folder, with the object that would have stopped this run, may have been removed meanwhile.
        let has_slept = data.clock.now().since(self.written_at) >= LONG_SLEEP;
        if has_slept && read_log(bucket, folder, self.first).await?.is_none_or(|first| first.run != *run) {
            return Err(PublishError::Replaced { name: self.shared.name() });
        }
        Ok(())
    }
}
