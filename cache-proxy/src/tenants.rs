//! One engine per tenant, each with its own lock, created on the tenant's first request. `clients` lists the connections.
//!
//! Work on an engine is done in turns. A short turn runs on its caller's thread, even an event loop: see
//! [`Tenant::turn`]. A long one runs on its own thread ([`Tenant::aside`]), so that the event loop serves other
//! connections meanwhile.
//!
//! Always true:
//! - no event loop thread blocks on a lock: its task waits, and others continue;
//! - no tenant waits for another tenant's turn;
//! - a tenant has at most one long turn and one cleanup turn at a time, so it cannot take all threads.

pub(crate) mod clients;
pub(crate) mod counters;
pub(crate) mod durable_keys;
pub(crate) mod freed;
mod statistics;

use crate::limits::BUSY_POLL_INTERVAL;
use crate::telemetry::HotKeys;
use basics::{Clock, MemoryBudget, TenantName, Timestamp};
use cache_engine::{ClientId, Engine, EngineSettings, LONG_EFFORT};
use cache_scripts::{Pace, ScriptSettings, Scripts};
use clients::Clients;
use counters::{Counters, Tally};
use durable_keys::DurableKeys;
use freed::FreedBytes;
use parking_lot::Mutex;
use service::clock::random_u64;
use service::metrics::Histogram;
use service::{BackgroundThreads, ExitCode, Registry};
use statistics::Statistics;
use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering, fence};
use std::sync::{Arc, MutexGuard, TryLockError, Weak};
use tokio::sync::{Notify, Semaphore};

/// Spins on a held lock before its task waits: about ten microseconds, in which most turns end.
const LOCK_SPINS: usize = 200;
/// Where the change of one key may take more steps, keys expire and are evicted for other tenants in long turns only.
const MAINTENANCE_CHANGE_EFFORT_MAX: usize = 16;
/// Sweeps in one such turn.
const SWEEPS_ASIDE_MAX: usize = 8;
/// From this many tenants on, those without keys and connections are removed when a new one arrives.
const IDLE_TENANTS_MAX: usize = 1_000;

/// What the engines of all tenants have in common.
pub(crate) struct SharedState {
    pub(crate) settings: EngineSettings,
    pub(crate) scripts: ScriptSettings,
    pub(crate) clients: Arc<Clients>,
    pub(crate) clock: Arc<dyn Clock>,
    /// `None` if no key outlives the process.
    pub(crate) durable: Option<DurableKeys>,
    pub(crate) threads: BackgroundThreads,
    pub(crate) freed: FreedBytes,
}

/// All tenants that have come so far.
pub(crate) struct Tenants {
    shared: Arc<SharedState>,
    known: Mutex<TenantTable>,
}

#[derive(Default)]
struct TenantTable {
    tenants: BTreeMap<TenantName, Arc<Tenant>>,
    last_number: u32,
    /// The counters of tenants that were removed.
    forgotten: Counters,
}

impl TenantTable {
    /// Forgets tenants without keys and connections. A caller that may act for any can name new ones without end.
    fn forget_idle(&mut self) {
        let forgotten = &mut self.forgotten;
        self.tenants.retain(|_, tenant| {
            let is_idle =
                Arc::strong_count(tenant) == 1 && tenant.try_turn().is_some_and(|turn| turn.engine.key_count() == 0);
            if is_idle {
                forgotten.add(&tenant.counters());
            }
            !is_idle
        });
    }
}

/// What the lock of a tenant guards.
pub(crate) struct State {
    pub(crate) engine: Engine,
    pub(crate) tally: Tally,
    /// The number of the log entry with its latest durable change.
    pub(crate) last_entry: u64,
    pub(crate) statistics: Statistics,
}

pub(crate) struct Tenant {
    pub(crate) name: TenantName,
    /// Clients are told apart by it.
    pub(crate) number: u32,
    /// Its share of the memory for requests and replies.
    pub(crate) budget: MemoryBudget,
    /// They run in turns too, but are watched and killed from outside.
    pub(crate) scripts: Scripts,
    itself: Weak<Tenant>,
    shared: Arc<SharedState>,
    /// The standard lock is poisoned by a panic, which is how an interrupted command is noticed.
    state: std::sync::Mutex<State>,
    /// Tasks that wait for the lock.
    waiting: AtomicUsize,
    freed: Notify,
    long_turn: Arc<Semaphore>,
    /// Connections that ended while the engine was busy.
    left: Mutex<Vec<ClientId>>,
    has_left: AtomicBool,
    /// A thread is about to take a turn for [`Tenant::tidy_aside`].
    is_tidying: AtomicBool,
    /// The counters as last read.
    counters: Mutex<Counters>,
    /// How long its requests take.
    pub(crate) seconds: Histogram,
    /// Its most requested keys. Those of a backend belong to the tenant `default`.
    pub(crate) hot: HotKeys,
}

impl Tenants {
    pub(crate) fn new(shared: SharedState) -> Tenants {
        let forgotten = Counters::new(&shared.settings.namespaces);
        let known = TenantTable { forgotten, ..TenantTable::default() };
        Tenants { shared: Arc::new(shared), known: Mutex::new(known) }
    }

    pub(crate) fn shared(&self) -> &SharedState {
        &self.shared
    }

    /// The tenant of this name.
    pub(crate) fn get(&self, name: &TenantName) -> Arc<Tenant> {
        let mut known = self.lock();
        if let Some(tenant) = known.tenants.get(name) {
            return Arc::clone(tenant);
        }
        if known.tenants.len() >= IDLE_TENANTS_MAX {
            known.forget_idle();
        }
        known.last_number = known.last_number.wrapping_add(1);
        let tenant = Tenant::new(name.clone(), known.last_number, Arc::clone(&self.shared));
        known.tenants.insert(name.clone(), Arc::clone(&tenant));
        tenant
    }

    pub(crate) fn all(&self) -> Vec<Arc<Tenant>> {
        self.lock().tenants.values().cloned().collect()
    }

    /// The counters of all tenants.
    pub(crate) fn counters(&self) -> Counters {
        let mut sum = self.lock().forgotten.clone();
        for tenant in &self.all() {
            sum.add(&tenant.counters());
        }
        sum
    }

    /// Like [`Tenants::counters`], for a caller that holds one tenant's turn and supplies its counters.
    pub(crate) fn counters_beside(&self, tenant: &Tenant, tenant_counters: Counters) -> Counters {
        let others = self.all().into_iter().filter(|other| other.number != tenant.number);
        others.fold(tenant_counters, |mut sum, other| {
            sum.add(&other.counters());
            sum
        })
    }

    fn lock(&self) -> parking_lot::MutexGuard<'_, TenantTable> {
        self.known.lock()
    }
}

impl Tenant {
    fn new(name: TenantName, number: u32, shared: Arc<SharedState>) -> Arc<Tenant> {
        let mut engine = Engine::new(&shared.settings);
        for database in shared.durable.iter().flat_map(|durable| durable.databases(&name)) {
            engine.make_durable(database);
        }
        let budget = engine.in_flight().clone();
        let state = State { engine, tally: Tally::default(), last_entry: 0, statistics: Statistics::default() };
        Arc::new_cyclic(|itself| Tenant {
            name,
            scripts: Scripts::new(shared.scripts, &budget, Arc::clone(&shared.clock), random_u64()),
            budget,
            itself: Weak::clone(itself),
            number,
            counters: Mutex::new(Counters::new(&shared.settings.namespaces)),
            state: std::sync::Mutex::new(state),
            shared,
            waiting: AtomicUsize::new(0),
            freed: Notify::new(),
            long_turn: Arc::new(Semaphore::new(1)),
            left: Mutex::default(),
            has_left: AtomicBool::new(false),
            is_tidying: AtomicBool::new(false),
            seconds: crate::metrics::turn_seconds(&Registry::new()),
            hot: HotKeys::default(),
        })
    }

    /// Locks the engine for a short turn, if it is free.
    pub(crate) fn try_turn(&self) -> Option<Turn<'_>> {
        for _ in 0..LOCK_SPINS {
            match self.state.try_lock() {
                Ok(state) if self.has_much_to_forget(&state.engine) => {
                    self.tidy_aside();
                    return None;
                }
                Ok(state) => return Some(Turn::begin(self, state)),
                Err(TryLockError::Poisoned(poisoned)) => {
                    return Some(Turn::begin(self, self.renew(poisoned.into_inner())));
                }
                Err(TryLockError::WouldBlock) => std::hint::spin_loop(),
            }
        }
        None
    }

    /// The engine for a short turn.
    pub(crate) async fn turn(&self) -> Turn<'_> {
        loop {
            if let Some(turn) = self.try_turn() {
                return turn;
            }
            let mut freed = std::pin::pin!(self.freed.notified());
            freed.as_mut().enable();
            let _waiting = LockWaiter::begin(&self.waiting);
            // The lock may have been released before this task was registered as waiting.
            if let Some(turn) = self.try_turn() {
                return turn;
            }
            freed.await;
        }
    }

    /// Like [`Tenant::turn`], but `None` once a script has held the engine for `cache.scripts.busy_after`.
    pub(crate) async fn turn_unless_busy(&self) -> Option<Turn<'_>> {
        if let Some(turn) = self.try_turn() {
            return Some(turn);
        }
        while !self.scripts.is_busy() {
            if let Ok(turn) = tokio::time::timeout(BUSY_POLL_INTERVAL, self.turn()).await {
                return Some(turn);
            }
        }
        None
    }

    /// Whether a task waits for the engine.
    pub(crate) fn has_waiting_tasks(&self) -> bool {
        self.waiting.load(Ordering::SeqCst) > 0
    }

    /// Runs a long turn off the event loop. It continues even if its result is no longer awaited; `None` if it
    /// panicked.
    pub(crate) async fn aside<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&mut Turn<'_>) -> T + Send + 'static,
    ) -> Option<T> {
        let permit = Arc::clone(&self.long_turn).acquire_owned().await.ok()?;
        let tenant = Arc::clone(self);
        let running = self.shared.threads.spawn(move || {
            let done = work(&mut tenant.blocking_turn());
            drop(permit);
            done
        });
        running.await.ok()
    }

    /// For threads that may wait.
    fn blocking_turn(&self) -> Turn<'_> {
        let state = self.state.lock().unwrap_or_else(|poisoned| self.renew(poisoned.into_inner()));
        let mut turn = Turn::begin(self, state);
        turn.pace = Pace::Long;
        turn
    }

    /// A panic may leave an engine inconsistent. It is a cache, so it restarts empty, without keys and connections.
    /// With durable namespaces the process exits instead, and restores them at its next start.
    fn renew<'s>(&self, mut state: MutexGuard<'s, State>) -> MutexGuard<'s, State> {
        if self.shared.durable.is_some() {
            tracing::error!(
                "a panic in a command may have corrupted the cache; the process exits, and a restart replays the log"
            );
            std::process::exit(ExitCode::Internal.number());
        }
        tracing::error!(
            tenant = %self.name,
            "a command panicked; cleared the tenant's cache and closed its connections"
        );
        state.engine = Engine::new(&self.shared.settings);
        self.shared.clients.close_for(self);
        self.state.clear_poison();
        state
    }

    /// Forgets a closed or reset connection before the next turn.
    pub(crate) fn forget(&self, client: ClientId) {
        self.note_left(client);
        drop(self.try_turn());
    }

    fn has_much_to_forget(&self, engine: &Engine) -> bool {
        if !self.has_left.load(Ordering::Acquire) {
            return false;
        }
        let left = self.left.lock();
        left.iter().map(|client| engine.forget_effort(*client)).sum::<usize>() > LONG_EFFORT
    }

    /// Expires some keys and gives memory back to other tenants. Tells whether it is worth going on at once.
    pub(crate) fn sweep(&self) -> bool {
        let Some(mut turn) = self.try_turn() else { return false };
        if turn.engine.change_effort(0) <= MAINTENANCE_CHANGE_EFFORT_MAX && !turn.engine.has_much_to_claim() {
            return turn.sweep();
        }
        self.tidy_aside();
        false
    }

    /// Forgets ended connections and sweeps on another thread. The caller holds the lock, so that turn is still to come, and its
    /// end wakes the tasks that wait.
    fn tidy_aside(&self) {
        let Some(tenant) = self.itself.upgrade() else { return };
        if self.is_tidying.swap(true, Ordering::Relaxed) {
            return;
        }
        drop(self.shared.threads.spawn(move || {
            let mut turn = tenant.blocking_turn();
            tenant.is_tidying.store(false, Ordering::Relaxed);
            for _ in 0..SWEEPS_ASIDE_MAX {
                if !turn.sweep() {
                    break;
                }
            }
        }));
    }

    fn note_left(&self, client: ClientId) {
        self.left.lock().push(client);
        self.has_left.store(true, Ordering::Release);
    }

    /// How many connections there are, of all tenants.
    pub(crate) fn clients(&self) -> usize {
        self.shared.clients.count()
    }

    /// Its key counters. While the engine is busy, these are the last ones read.
    pub(crate) fn counters(&self) -> Counters {
        let fresh = self.try_turn().map(|turn| Counters::from_engine(&turn.engine, turn.tally));
        let mut known = self.counters.lock();
        if let Some(fresh) = fresh {
            *known = fresh;
        }
        known.clone()
    }
}

/// A task that waits for a lock.
struct LockWaiter<'w>(&'w AtomicUsize);

impl<'w> LockWaiter<'w> {
    fn begin(count: &'w AtomicUsize) -> LockWaiter<'w> {
        count.fetch_add(1, Ordering::SeqCst);
        fence(Ordering::SeqCst);
        LockWaiter(count)
    }
}

impl Drop for LockWaiter<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The engine of a tenant for one turn.
pub(crate) struct Turn<'t> {
    tenant: &'t Tenant,
    /// `Some` until the turn is dropped.
    state: Option<MutexGuard<'t, State>>,
    pub(crate) now: Timestamp,
    pub(crate) pace: Pace,
}

impl<'t> Turn<'t> {
    fn begin(tenant: &'t Tenant, mut state: MutexGuard<'t, State>) -> Turn<'t> {
        let now = tenant.shared.clock.now();
        state.engine.set_time(now);
        if let Some(durable) = &tenant.shared.durable {
            state.engine.set_log_stalled(durable.is_stalled());
        }
        if tenant.has_left.load(Ordering::Acquire) {
            let left = {
                let mut left = tenant.left.lock();
                tenant.has_left.store(false, Ordering::Release);
                std::mem::take(&mut *left)
            };
            for client in left {
                state.engine.forget(client);
            }
        }
        if state.engine.is_in_debt() && state.engine.change_effort(0) <= MAINTENANCE_CHANGE_EFFORT_MAX {
            state.engine.pay_debt();
        }
        Turn { tenant, state: Some(state), now, pace: Pace::Short }
    }

    pub(crate) fn tenant(&self) -> &'t Tenant {
        self.tenant
    }

    fn sweep(&mut self) -> bool {
        let is_more = self.engine.sweep();
        self.engine.pay_debt();
        self.deliver();
        is_more || self.engine.is_in_debt()
    }

    /// Delivers this turn's messages to other clients.
    pub(crate) fn deliver(&mut self) {
        if self.engine.has_messages() {
            let messages = self.engine.take_messages();
            self.tenant.shared.clients.deliver(messages.into_iter(), &self.tenant.budget);
        }
    }
}

const HELD: &str = "the lock is held until the turn is dropped";

impl Deref for Turn<'_> {
    type Target = State;

    fn deref(&self) -> &State {
        self.state.as_deref().expect(HELD)
    }
}

impl DerefMut for Turn<'_> {
    fn deref_mut(&mut self) -> &mut State {
        self.state.as_deref_mut().expect(HELD)
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let discarded = self.engine.take_discarded();
        let freed_bytes = self.engine.take_freed_bytes();
        drop(self.state.take());
        fence(Ordering::SeqCst);
        if self.tenant.waiting.load(Ordering::SeqCst) > 0 {
            self.tenant.freed.notify_one();
        }
        self.tenant.shared.freed.add(freed_bytes, &self.tenant.shared.settings.memory);
        if let Some(discarded) = discarded {
            drop(self.tenant.shared.threads.spawn(move || drop(discarded)));
        }
    }
}

impl fmt::Debug for Tenant {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "Tenant({})", self.name)
    }
}

#[cfg(test)]
mod tests;
