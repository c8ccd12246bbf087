//! Decides which query gets the next turn on a processor.
//!
//! A turn is the right of one thread to run. After a time slice, a thread yields its turn if others wait. Tenants are served
//! round robin, however much each asks. Within a tenant, the query that has run least goes first, so a short one is answered
//! beside any number of long ones. Long ones run in the order asked, so they finish one by one instead of all too late.
//!
//! Some work cannot pause, such as compiling a regular expression. One spare turn is therefore kept for a tenant that has none.
//!
//! This file has no thread and no clock; `turns` starts and wakes the chosen query.
//!
//! Start at [`Scheduler::next`].

use basics::TenantName;
use std::collections::VecDeque;
use std::time::Duration;

/// How long a query runs before yielding its turn to waiting ones. Queries that have run for less go before those that
/// have used a whole slice.
pub const SLICE: Duration = Duration::from_millis(10);
/// Beyond this a query counts as long, and further run time does not lower its priority.
pub const LONG: Duration = Duration::from_millis(500);
/// Every n-th turn of a tenant goes to its oldest query, however long that has run.
const OLDEST_EVERY: u32 = 4;

/// A query that waits for a turn.
#[derive(Debug)]
pub(crate) struct WaitingQuery<W> {
    /// Queries are numbered in order of arrival.
    pub(crate) number: u64,
    /// Its place in that order: its number, or a later one when it starts over.
    pub(crate) rank: u64,
    /// How long the query has worked so far.
    pub(crate) worked: Duration,
    /// It has a thread already, and goes on where it stopped.
    pub(crate) has_begun: bool,
    /// What starts or wakes it.
    pub(crate) wake: W,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Scheduler<W> {
    turns: usize,
    /// Turns in use, the spare one included.
    working: usize,
    /// Queries that may have begun at the same time: each has a thread and memory.
    begun_max: usize,
    begun: usize,
    /// The tenant in front is next.
    tenants: VecDeque<TenantQueue<W>>,
}

#[derive(Debug)]
struct TenantQueue<W> {
    tenant: TenantName,
    waiting: Vec<WaitingQuery<W>>,
    begun: usize,
    working: usize,
    turns: u32,
}

impl<W> Scheduler<W> {
    /// Creates a scheduler with this number of turns.
    pub(crate) fn new(turns: usize, begun_max: usize) -> Scheduler<W> {
        Scheduler { turns, working: 0, begun_max, begun: 0, tenants: VecDeque::new() }
    }

    /// How many wait.
    pub(crate) fn len(&self) -> usize {
        self.tenants.iter().map(|tenant| tenant.waiting.len()).sum()
    }

    /// Enqueues a query.
    pub(crate) fn wait(&mut self, tenant: &TenantName, waiting: WaitingQuery<W>) {
        let index = self.index(tenant);
        self.tenants[index].waiting.push(waiting);
    }

    /// Requeues a query whose turn has ended, and moves its tenant behind the others.
    pub(crate) fn wait_again(&mut self, tenant: &TenantName, waiting: WaitingQuery<W>) {
        self.give_back(tenant);
        let index = self.index(tenant);
        if let Some(mut of) = self.tenants.remove(index) {
            of.waiting.push(waiting);
            self.tenants.push_back(of);
        }
    }

    /// Counts the turns that are neither held nor awaited.
    pub(crate) fn free(&self) -> usize {
        if self.len() == 0 { self.turns.saturating_sub(self.working) } else { 0 }
    }

    /// Takes one of them.
    pub(crate) fn take_free(&mut self, tenant: &TenantName) -> bool {
        if self.free() == 0 {
            return false;
        }
        let index = self.index(tenant);
        self.tenants[index].working += 1;
        self.working += 1;
        true
    }

    /// A turn is over.
    pub(crate) fn give_back(&mut self, tenant: &TenantName) {
        let index = self.index(tenant);
        self.tenants[index].working -= 1;
        self.working -= 1;
    }

    /// Assigns the next turn, if one is free and a query is eligible.
    pub(crate) fn next(&mut self) -> Option<WaitingQuery<W>> {
        if self.working > self.turns {
            return None;
        }
        let is_spare = self.working == self.turns;
        // A tenant may start only as many queries as it leaves to others, so a tenant with none can always start one.
        let left = self.begun_max.saturating_sub(self.begun);
        let may_go = |of: &TenantQueue<W>, waiting: &WaitingQuery<W>| waiting.has_begun || of.begun < left;
        let index = self.tenants.iter().position(|tenant| {
            (!is_spare || tenant.working == 0) && tenant.waiting.iter().any(|waiting| may_go(tenant, waiting))
        })?;
        let mut of = self.tenants.remove(index)?;
        of.turns = of.turns.wrapping_add(1);
        let is_for_oldest = of.turns.is_multiple_of(OLDEST_EVERY);
        let order = |waiting: &WaitingQuery<W>| (if is_for_oldest { 0 } else { level(waiting.worked) }, waiting.rank);
        let those = of.waiting.iter().enumerate().filter(|(_, waiting)| may_go(&of, waiting));
        let chosen = those.min_by_key(|(_, waiting)| order(waiting)).map(|(chosen, _)| chosen);
        let next = chosen.map(|chosen| of.waiting.remove(chosen));
        if next.as_ref().is_some_and(|next| !next.has_begun) {
            of.begun += 1;
            self.begun += 1;
        }
        of.working += usize::from(next.is_some());
        self.working += usize::from(next.is_some());
        self.tenants.push_back(of);
        next
    }

    /// A query that had begun has ended, and gives its turn back.
    pub(crate) fn end(&mut self, tenant: &TenantName) {
        self.give_back(tenant);
        let index = self.index(tenant);
        let of = &mut self.tenants[index];
        of.begun = of.begun.saturating_sub(1);
        self.begun = self.begun.saturating_sub(1);
        self.tenants.retain(|tenant| tenant.begun > 0 || !tenant.waiting.is_empty());
    }

    /// Cancels a query. It is removed from the queue or, if it has begun, runs next to release what it holds.
    pub(crate) fn leave(&mut self, number: u64) -> Option<WaitingQuery<W>> {
        for of in &mut self.tenants {
            let Some(index) = of.waiting.iter().position(|waiting| waiting.number == number) else { continue };
            if !of.waiting[index].has_begun {
                return Some(of.waiting.remove(index));
            }
            for waiting in of.waiting.iter_mut().filter(|waiting| waiting.number == number) {
                waiting.rank = 0;
                waiting.worked = Duration::ZERO;
            }
        }
        None
    }

    fn index(&mut self, tenant: &TenantName) -> usize {
        self.tenants.iter().position(|of| of.tenant == *tenant).unwrap_or_else(|| {
            self.tenants.push_back(TenantQueue {
                tenant: tenant.clone(),
                waiting: Vec::new(),
                begun: 0,
                working: 0,
                turns: 0,
            });
            self.tenants.len() - 1
        })
    }
}

fn level(worked: Duration) -> u8 {
    u8::from(worked >= SLICE) + u8::from(worked >= LONG)
}

#[cfg(test)]
mod tests;
