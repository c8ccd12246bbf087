//! Gives a job to one collector at a time, and carries the state of that job to the next.
//!
//! The holder writes a new version when its state has changed, or when its collector's heartbeats have stopped. Another collector
//! takes over when it has seen neither a new version nor a new heartbeat for [`EXPIRY`] of its own monotonic clock, so no clocks
//! are compared.
//!
//! Always true:
//! - state is published only by the holder, since the lease and the state are one object;
//! - a holder that cannot reach the database continues, and after [`EXPIRY`] so does every other collector that cannot:
//!   the job is done twice rather than not at all.
//!
//! Start at [`Lease`], which the thread that does the job owns. [`LeaseRenewer`] talks to the database.

use basics::{ByteReader, Clock, Timestamp};
use bytes::Bytes;
use model::CollectorId;
use service::BoxError;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::timeout;

/// How often the document is checked for a new version.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A new version or heartbeat may take this long to show.
const READ_DELAY_MAX: Duration = Duration::from_secs(3);
/// How often the holder writes the document while its state changes, or while it has no new heartbeat.
const RENEW_INTERVAL: Duration = Duration::from_secs(5);
/// Heartbeats extend a version for this long. They may be those of a later process that knows nothing of the lease.
const EXTENSION_MAX: Duration = Duration::from_secs(60);
/// A lease without a new version or heartbeat for this long is free.
const EXPIRY: Duration = Duration::from_secs(15);
/// The longest wait for a confirmation, and for the release at a stop.
const WAIT_MAX: Duration = Duration::from_secs(2);

const _: () =
    assert!(2 * (RENEW_INTERVAL.as_secs() + POLL_INTERVAL.as_secs()) + READ_DELAY_MAX.as_secs() <= EXPIRY.as_secs());

/// A document that all collectors share. Of two that write the same version, one fails. Errors are only logged.
pub trait LeaseDocument: Send {
    /// The number of the newest version that is known, which is 0 for none, and its content.
    fn newest(&self) -> (u64, Option<&Bytes>);

    /// A value that changes with each heartbeat of a collector that the others can read. It does not wait for the database.
    fn last_heartbeat(&self, collector: CollectorId) -> Option<Timestamp>;

    /// Reads the newest version. It may miss those of the last three seconds, except after a lost write.
    fn refresh(&mut self) -> impl Future<Output = Result<(), BoxError>> + Send;

    /// Writes the successor of the known version. False when another collector was first.
    fn try_write(&mut self, content: Bytes) -> impl Future<Output = Result<bool, BoxError>> + Send;
}

/// What this process is to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Role {
    /// It leaves the job to others.
    #[default]
    Follower,
    /// It does the job.
    Holder,
    /// It does the job and cannot reach the database, so others may do it too.
    CutOff,
}

/// Whether this process wants the job.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Need {
    /// It is not ready to take the lease, and keeps one that it has.
    #[default]
    NotYet,
    /// It has nothing to do, and releases the lease.
    None,
    /// It wants the lease, and takes it at once from a holder of a lower rank.
    Rank(u8),
}

/// The side of the thread that does the job. Dropping it releases the lease.
pub struct Lease {
    runtime: Handle,
    wish: watch::Sender<Wish>,
    status: watch::Receiver<Status>,
    /// The state of another holder that was last returned.
    followed: Option<Arc<Bytes>>,
}

/// The side that talks to the database.
pub struct LeaseRenewer<D> {
    document: D,
    clock: Arc<dyn Clock>,
    run: u64,
    collector: CollectorId,
    wish: watch::Receiver<Wish>,
    status: watch::Sender<Status>,
    seen: Option<SeenVersion>,
    /// That version is from an earlier run of this collector, whose own files have the state.
    is_inherited: bool,
    /// The state that the next renewal carries.
    state: Bytes,
    edition: u64,
    failing_since: Option<Duration>,
}

/// The version that was seen last. Its times are monotonic, and start again after a failure of the database.
#[derive(Clone, Copy)]
struct SeenVersion {
    number: u64,
    since: Duration,
    /// The last heartbeat of its writer.
    heartbeat: Option<Timestamp>,
    /// When the version or that heartbeat was new.
    alive_at: Duration,
}

#[derive(Clone, Default)]
struct Wish {
    need: Need,
    state: Bytes,
    /// Counts the states.
    edition: u64,
    /// The newest edition that must not wait for the next renewal.
    urgent: u64,
}

#[derive(Clone, Default)]
struct Status {
    role: Role,
    of_another: Option<Arc<Bytes>>,
    /// The collector that holds the newest version, unless that is this process.
    other_holder: Option<CollectorId>,
    /// The newest edition that is in the database.
    published: u64,
}

/// The content of the document.
#[derive(Debug, PartialEq, Eq)]
struct Record {
    run: u64,
    collector: CollectorId,
    /// `None` when the lease is released.
    rank: Option<u8>,
    state: Bytes,
}

impl Lease {
    /// A lease that is kept in `document`. Must be called inside a runtime.
    pub fn new<D>(document: D, collector: CollectorId, clock: Arc<dyn Clock>) -> (Lease, LeaseRenewer<D>) {
        let (wish, wishes) = watch::channel(Wish::default());
        let (statuses, status) = watch::channel(Status::default());
        let lease = Lease { runtime: Handle::current(), wish, status, followed: None };
        let renewer = LeaseRenewer {
            document,
            clock,
            run: service::clock::random_u64(),
            collector,
            wish: wishes,
            status: statuses,
            seen: None,
            is_inherited: false,
            state: Bytes::new(),
            edition: 0,
            failing_since: None,
        };
        (lease, renewer)
    }

    /// The role, and the state of another holder if that has changed since the last call. That state replaces the caller's.
    pub fn poll(&mut self) -> (Role, Option<Bytes>) {
        let Status { role, of_another, .. } = self.status.borrow().clone();
        let new = of_another.filter(|new| self.followed.as_ref().is_none_or(|old| !Arc::ptr_eq(old, new)));
        self.followed = new.clone().or(self.followed.take());
        (role, new.as_deref().cloned())
    }

    /// The other collector that holds the lease, as far as this process knows.
    pub fn other_holder(&self) -> Option<CollectorId> {
        self.status.borrow().other_holder
    }

    /// Says whether this process wants the job.
    pub fn set_need(&self, need: Need) {
        self.wish.send_if_modified(|wish| {
            let has_changed = wish.need != need;
            wish.need = need;
            has_changed
        });
    }

    /// Publishes the state within a few seconds.
    pub fn publish(&self, state: Bytes) {
        self.wish.send_if_modified(|wish| {
            wish.state = state;
            wish.edition += 1;
            false
        });
    }

    /// Publishes the last state at once, and waits a moment for the database. False when another has the lease.
    pub fn confirm(&mut self) -> bool {
        self.wish.send_modify(|wish| wish.urgent = wish.edition);
        let edition = self.wish.borrow().edition;
        let decided = async {
            timeout(
                WAIT_MAX,
                self.status.wait_for(|status: &Status| status.role != Role::Holder || status.published >= edition),
            )
            .await
            .map(drop)
        };
        basics::ignore_error(self.runtime.block_on(decided), "a slow database must not hold up the job");
        self.status.borrow().role != Role::Follower
    }
}

impl<D: LeaseDocument> LeaseRenewer<D> {
    /// Keeps the lease until the [`Lease`] is dropped.
    pub async fn run(mut self) {
        let mut dropped = self.wish.clone();
        let keep = async {
            loop {
                self.step().await;
                if let Ok(Err(_)) = timeout(POLL_INTERVAL, self.wish.changed()).await {
                    break;
                }
            }
        };
        tokio::select! {
            () = keep => {}
            () = async { drop(dropped.wait_for(|_| false).await) } => {}
        }
        if self.status.borrow().role == Role::Holder {
            let wish = Wish { need: Need::None, ..self.wish.borrow().clone() };
            basics::ignore_error(timeout(WAIT_MAX, self.exchange(&wish)).await, "the lease expires");
        }
    }

    async fn step(&mut self) {
        let wish = self.wish.borrow_and_update().clone();
        let begun = self.clock.monotonic();
        let Err(error) = self.exchange(&wish).await else { return self.failing_since = None };
        let now = self.clock.monotonic();
        if self.failing_since.is_none() {
            tracing::warn!(error = basics::error_chain(&*error), "cannot read or renew a lease; retrying");
        }
        // The holder may be unable to renew, and gets its full time when the database is back.
        self.seen = self.seen.map(|seen| SeenVersion { since: now, alive_at: now, ..seen });
        let is_expired = now >= *self.failing_since.get_or_insert(begun) + EXPIRY;
        let role = self.status.borrow().role;
        if role == Role::Holder || (is_expired && matches!(wish.need, Need::Rank(_))) {
            self.set_role(Role::CutOff);
        }
    }

    async fn exchange(&mut self, wish: &Wish) -> Result<(), BoxError> {
        // After a lost race the winner's version is read at once.
        for _ in 0..2 {
            self.document.refresh().await?;
            let record = self.document.newest().1.and_then(Record::decode);
            let seen = self.observe(record.as_ref());
            let is_following = self.status.borrow().role == Role::Follower;
            let is_new_edition = self.edition != wish.edition;
            self.edition = wish.edition;
            if is_new_edition && !is_following {
                self.state = wish.state.clone();
            }
            let Some(rank) = self.decide(wish, record.as_ref(), seen) else { return Ok(()) };
            let state = if self.is_inherited && rank.is_none() { Bytes::new() } else { self.state.clone() };
            let record = Record { run: self.run, collector: self.collector, rank, state };
            if self.document.try_write(record.encode()).await? {
                self.observe(Some(&record));
                self.set_role(if rank.is_some() { Role::Holder } else { Role::Follower });
                self.status.send_modify(|status| status.published = wish.edition);
                break;
            }
        }
        Ok(())
    }

    /// Notes a new version, or a new heartbeat of its writer.
    fn observe(&mut self, record: Option<&Record>) -> SeenVersion {
        let number = self.document.newest().0;
        let now = self.clock.monotonic();
        let heartbeat = record.and_then(|record| self.document.last_heartbeat(record.collector));
        if let Some(seen) = &mut self.seen
            && seen.number == number
        {
            if heartbeat != seen.heartbeat && now <= seen.since + EXTENSION_MAX {
                seen.heartbeat = heartbeat;
                seen.alive_at = now;
            }
            return *seen;
        }
        let seen = SeenVersion { number, since: now, heartbeat, alive_at: now };
        let is_first = self.seen.replace(seen).is_none();
        let foreign = record.filter(|record| record.run != self.run);
        self.is_inherited = is_first && foreign.is_some_and(|record| record.collector == self.collector);
        let holder =
            foreign.filter(|record| record.rank.is_some() && !self.is_inherited).map(|record| record.collector);
        self.status.send_modify(|status| status.other_holder = holder);
        if let Some(Record { state, .. }) = foreign {
            self.state = state.clone();
            if !self.is_inherited {
                let of_another = Some(Arc::new(state.clone()));
                self.status.send_modify(|status| {
                    status.role = Role::Follower;
                    status.of_another = of_another;
                });
            }
        }
        seen
    }

    /// The rank to write, which is `None` for a release; or `None` when nothing is to be written.
    fn decide(&self, wish: &Wish, record: Option<&Record>, seen: SeenVersion) -> Option<Option<u8>> {
        let now = self.clock.monotonic();
        let silence = now.saturating_sub(seen.alive_at);
        let Status { role, published, .. } = *self.status.borrow();
        let held = record.and_then(|record| record.rank);
        let is_mine = held.is_some() && record.is_some_and(|record| record.run == self.run);
        let needs_versions = wish.edition > published;
        let is_version_due = wish.urgent > published || (needs_versions && now >= seen.since + RENEW_INTERVAL);
        let is_due = role != Role::Holder || silence >= RENEW_INTERVAL || is_version_due;
        let is_free = self.is_inherited || silence >= EXPIRY;
        match wish.need {
            Need::None => {
                let is_shown = self.is_inherited && record.is_some_and(|record| !record.state.is_empty());
                (is_mine || is_shown).then_some(None)
            }
            Need::NotYet => (is_mine && is_due).then_some(held),
            Need::Rank(rank) if is_mine => (is_due || held != Some(rank)).then_some(Some(rank)),
            Need::Rank(rank) => (is_free || held < Some(rank)).then_some(Some(rank)),
        }
    }

    fn set_role(&self, role: Role) {
        self.status.send_if_modified(|status| {
            let has_changed = status.role != role;
            status.role = role;
            has_changed
        });
    }
}

impl Record {
    fn encode(&self) -> Bytes {
        let rank = [u8::from(self.rank.is_some()), self.rank.unwrap_or(0)];
        [&self.run.to_le_bytes()[..], &self.collector.0.to_le_bytes(), &rank, &self.state].concat().into()
    }

    fn decode(content: &Bytes) -> Option<Record> {
        let mut input = ByteReader(content);
        let run = input.u64()?;
        let collector = CollectorId(input.u32()?);
        let [is_held, rank] = input.array()?;
        Some(Record { run, collector, rank: (is_held != 0).then_some(rank), state: content.slice_ref(input.rest()) })
    }
}

#[cfg(test)]
mod tests;
