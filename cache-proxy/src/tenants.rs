//! One engine for each tenant, with a lock of its own, made when the tenant first comes.
//!
//! Work on an engine is done in turns. A short turn runs where its caller is, also on an event loop: see [`Tenant::turn`]. A long
//! one runs on a thread of its own ([`Tenant::aside`]), so that an event loop serves other connections meanwhile.
//!
//! Always true:
//! - no thread that serves an event loop waits for a lock: its task does, and others go on;
//! - no tenant waits for a turn of another one;
//! - a tenant has at most one long turn at a time and one that tidies up, so it cannot take all threads.

use crate::clients::Clients;
use crate::metrics::{Figures, Tally};
use basics::{Clock, MemoryBudget, TenantName, Timestamp};
use cache_engine::{ClientId, Engine, EngineSettings, LONG_EFFORT};
use service::metrics::Histogram;
use service::{BackgroundThreads, ExitCode, Registry};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::{Deref, DerefMut};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering, fence};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, TryLockError, Weak};
use tokio::sync::{Notify, Semaphore};

/// How often a taken lock is looked at before its task waits: about ten microseconds, in which most turns end.
const LOOKS: usize = 200;
/// Where the change of one key may take more steps, keys expire and are evicted for other tenants in long turns only.
const UPKEEP_CHANGE_EFFORT_MAX: usize = 16;
/// Sweeps in one such turn.
const SWEEPS_ASIDE_MAX: usize = 8;
/// From so many tenants on, those without keys and connections are forgotten when a new one comes.
const IDLE_TENANTS_MAX: usize = 1_000;

/// What the engines of all tenants have in common.
pub(crate) struct Common {
    pub(crate) settings: EngineSettings,
    pub(crate) clients: Arc<Clients>,
    pub(crate) clock: Arc<dyn Clock>,
    /// Keys of some namespaces outlive the process.
    pub(crate) has_durable: bool,
    pub(crate) threads: BackgroundThreads,
}

/// All tenants that have come so far.
pub(crate) struct Tenants {
    common: Arc<Common>,
    known: Mutex<Known>,
}

#[derive(Default)]
struct Known {
    tenants: BTreeMap<TenantName, Arc<Tenant>>,
    last_number: u32,
    /// What has happened to those that are forgotten.
    forgotten: Figures,
}

impl Known {
    /// Forgets tenants without keys and connections. A caller that may act for any can name new ones without end.
    fn forget_idle(&mut self) {
        let forgotten = &mut self.forgotten;
        self.tenants.retain(|_, tenant| {
            let is_idle =
                Arc::strong_count(tenant) == 1 && tenant.try_turn().is_some_and(|turn| turn.engine.key_count() == 0);
            if is_idle {
                forgotten.add(&tenant.figures());
            }
            !is_idle
        });
    }
}

/// What the lock of a tenant guards.
pub(crate) struct State {
    pub(crate) engine: Engine,
    pub(crate) tally: Tally,
}

pub(crate) struct Tenant {
    pub(crate) name: TenantName,
    /// Clients are told apart by it.
    pub(crate) number: u32,
    /// Its share of the memory for requests and replies.
    pub(crate) budget: MemoryBudget,
    itself: Weak<Tenant>,
    common: Arc<Common>,
    state: Mutex<State>,
    /// Tasks that wait for the lock.
    waiting: AtomicUsize,
    freed: Notify,
    long_turn: Arc<Semaphore>,
    /// Connections that ended while the engine was busy.
    left: Mutex<Vec<ClientId>>,
    has_left: AtomicBool,
    /// A thread is about to take a turn for [`Tenant::tidy_aside`].
    is_tidying: AtomicBool,
    /// As they were when somebody last could look.
    figures: Mutex<Figures>,
    /// How long its requests take.
    pub(crate) seconds: Histogram,
}

impl Tenants {
    pub(crate) fn new(common: Common) -> Tenants {
        let forgotten = Figures::new(&common.settings.namespaces);
        let known = Known { forgotten, ..Known::default() };
        Tenants { common: Arc::new(common), known: Mutex::new(known) }
    }

    pub(crate) fn common(&self) -> &Common {
        &self.common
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
        let tenant = Tenant::new(name.clone(), known.last_number, Arc::clone(&self.common));
        known.tenants.insert(name.clone(), Arc::clone(&tenant));
        tenant
    }

    pub(crate) fn all(&self) -> Vec<Arc<Tenant>> {
        self.lock().tenants.values().cloned().collect()
    }

    /// What has happened to all of them.
    pub(crate) fn figures(&self) -> Figures {
        let mut sum = self.lock().forgotten.clone();
        self.all().iter().for_each(|tenant| sum.add(&tenant.figures()));
        sum
    }

    /// The same for somebody who has the turn of one of them, with its figures.
    pub(crate) fn figures_beside(&self, tenant: &Tenant, own: Figures) -> Figures {
        let others = self.all().into_iter().filter(|other| other.number != tenant.number);
        others.fold(own, |mut sum, other| {
            sum.add(&other.figures());
            sum
        })
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Tenant {
    fn new(name: TenantName, number: u32, common: Arc<Common>) -> Arc<Tenant> {
        let engine = Engine::new(&common.settings);
        let budget = engine.in_flight().clone();
        let state = State { engine, tally: Tally::default() };
        Arc::new_cyclic(|itself| Tenant {
            name,
            budget,
            itself: Weak::clone(itself),
            number,
            figures: Mutex::new(Figures::new(&common.settings.namespaces)),
            state: Mutex::new(state),
            common,
            waiting: AtomicUsize::new(0),
            freed: Notify::new(),
            long_turn: Arc::new(Semaphore::new(1)),
            left: Mutex::default(),
            has_left: AtomicBool::new(false),
            is_tidying: AtomicBool::new(false),
            seconds: crate::metrics::turn_seconds(&Registry::new()),
        })
    }

    /// The engine for a short turn, when nobody else has it.
    pub(crate) fn try_turn(&self) -> Option<Turn<'_>> {
        for _ in 0..LOOKS {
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
            let _waiting = Waiting::begin(&self.waiting);
            // It may have been given back before anybody knew that this task waits.
            if let Some(turn) = self.try_turn() {
                return turn;
            }
            freed.await;
        }
    }

    /// Runs a long turn where no event loop waits for it. It goes on when nobody waits for what comes of it; `None` when it
    /// panicked.
    pub(crate) async fn aside<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&mut Turn<'_>) -> T + Send + 'static,
    ) -> Option<T> {
        let permit = Arc::clone(&self.long_turn).acquire_owned().await.ok()?;
        let tenant = Arc::clone(self);
        let running = self.common.threads.spawn(move || {
            let done = work(&mut tenant.blocking_turn());
            drop(permit);
            done
        });
        running.await.ok()
    }

    /// For threads that may wait.
    fn blocking_turn(&self) -> Turn<'_> {
        let state = self.state.lock().unwrap_or_else(|poisoned| self.renew(poisoned.into_inner()));
        Turn::begin(self, state)
    }

    /// A panic of ours may leave an engine between two states. It is a cache, so it begins anew, without keys and connections.
    /// With durable namespaces the process ends instead, and reads them back at its next start.
    fn renew<'s>(&self, mut state: MutexGuard<'s, State>) -> MutexGuard<'s, State> {
        if self.common.has_durable {
            tracing::error!("a panic in a command left the cache in doubt; the process ends, a restart reads the log");
            std::process::exit(ExitCode::Internal.number());
        }
        tracing::error!(
            tenant = %self.name,
            "the cache of a tenant is emptied and its connections are closed, after a panic in a command"
        );
        state.engine = Engine::new(&self.common.settings);
        self.common.clients.close_of(self);
        self.state.clear_poison();
        state
    }

    /// Forgets a connection that has ended or begins anew, before the next turn.
    pub(crate) fn forget(&self, client: ClientId) {
        self.note_left(client);
        drop(self.try_turn());
    }

    fn has_much_to_forget(&self, engine: &Engine) -> bool {
        if !self.has_left.load(Ordering::Acquire) {
            return false;
        }
        let left = self.left.lock().unwrap_or_else(PoisonError::into_inner);
        left.iter().map(|client| engine.forget_effort(*client)).sum::<usize>() > LONG_EFFORT
    }

    /// Expires some keys and gives memory back to other tenants. Tells whether it is worth going on at once.
    pub(crate) fn sweep(&self) -> bool {
        let Some(mut turn) = self.try_turn() else { return false };
        if turn.engine.change_effort(0) <= UPKEEP_CHANGE_EFFORT_MAX {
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
        drop(self.common.threads.spawn(move || {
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
        self.left.lock().unwrap_or_else(PoisonError::into_inner).push(client);
        self.has_left.store(true, Ordering::Release);
    }

    /// How many connections there are, of all tenants.
    pub(crate) fn clients(&self) -> usize {
        self.common.clients.count()
    }

    /// What has happened to its keys. While the engine is busy: until it was.
    pub(crate) fn figures(&self) -> Figures {
        let fresh = self.try_turn().map(|turn| Figures::of(&turn.engine, turn.tally));
        let mut known = self.figures.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(fresh) = fresh {
            *known = fresh;
        }
        known.clone()
    }
}

/// A task that waits for a lock.
struct Waiting<'w>(&'w AtomicUsize);

impl<'w> Waiting<'w> {
    fn begin(count: &'w AtomicUsize) -> Waiting<'w> {
        count.fetch_add(1, Ordering::SeqCst);
        fence(Ordering::SeqCst);
        Waiting(count)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// The engine of a tenant for one turn.
pub(crate) struct Turn<'t> {
    tenant: &'t Tenant,
    /// There until this is dropped.
    state: Option<MutexGuard<'t, State>>,
    pub(crate) now: Timestamp,
}

impl<'t> Turn<'t> {
    fn begin(tenant: &'t Tenant, mut state: MutexGuard<'t, State>) -> Turn<'t> {
        let now = tenant.common.clock.now();
        state.engine.set_time(now);
        if tenant.has_left.load(Ordering::Acquire) {
            let left = {
                let mut left = tenant.left.lock().unwrap_or_else(PoisonError::into_inner);
                tenant.has_left.store(false, Ordering::Release);
                std::mem::take(&mut *left)
            };
            left.into_iter().for_each(|client| state.engine.forget(client));
        }
        if state.engine.is_in_debt() && state.engine.change_effort(0) <= UPKEEP_CHANGE_EFFORT_MAX {
            state.engine.pay_debt();
        }
        Turn { tenant, state: Some(state), now }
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

    /// Brings to others what this turn has for them.
    pub(crate) fn deliver(&mut self) {
        if self.engine.has_messages() {
            let messages = self.engine.take_messages();
            self.tenant.common.clients.deliver(messages.into_iter(), &self.tenant.budget);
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
        drop(self.state.take());
        fence(Ordering::SeqCst);
        if self.tenant.waiting.load(Ordering::SeqCst) > 0 {
            self.tenant.freed.notify_one();
        }
        if let Some(discarded) = discarded {
            drop(self.tenant.common.threads.spawn(move || drop(discarded)));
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
