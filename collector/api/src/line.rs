//! Who works next: questions wait in a line for the turns of the processor.
//!
//! A turn is the right of one thread to work. Whoever has worked for a while gives its turn back when somebody waits, and
//! waits for the next one. Tenants take turns one after the other, however much each of them asks. Of one tenant the question
//! goes first that has worked least, so a short one is answered beside any number of long ones; long ones come in the order in
//! which they were asked, so that they end one after the other and not all of them too late.
//!
//! Some work cannot pause, such as compiling a regular expression. One spare turn is therefore kept for a tenant that has no turn.
//!
//! This is the order alone: no thread, no clock. Who is next is started or woken by `turns`.
//!
//! Start at [`Line::next`].

use basics::TenantName;
use std::collections::VecDeque;
use std::time::Duration;

/// How long a question works before others get its turn, if any wait. One that is done by then is short: it goes before those that
/// have worked so long already.
pub(crate) const SLICE: Duration = Duration::from_millis(10);
/// Beyond this a question is long: what it has worked more does not count against it.
pub(crate) const LONG: Duration = Duration::from_millis(500);
/// Of a tenant's turns, one in so many goes to its oldest question, however long that has worked.
const OLDEST_EVERY: u32 = 4;

/// One that waits for a turn.
#[derive(Debug)]
pub(crate) struct Waiting<W> {
    /// Questions are numbered as they are asked.
    pub(crate) number: u64,
    /// Its place in that order: its number, or a later one when it starts over.
    pub(crate) rank: u64,
    /// How long the question has worked so far.
    pub(crate) worked: Duration,
    /// It has a thread already, and goes on where it stopped.
    pub(crate) has_begun: bool,
    /// What starts or wakes it.
    pub(crate) wake: W,
}

/// See the module.
#[derive(Debug)]
pub(crate) struct Line<W> {
    turns: usize,
    /// Turns in use, the spare one included.
    working: usize,
    /// Questions that may have begun at the same time: each has a thread and memory.
    begun_max: usize,
    begun: usize,
    /// The tenant in front is next.
    tenants: VecDeque<OfTenant<W>>,
}

#[derive(Debug)]
struct OfTenant<W> {
    tenant: TenantName,
    waiting: Vec<Waiting<W>>,
    begun: usize,
    working: usize,
    turns: u32,
}

impl<W> Line<W> {
    /// A line for so many turns.
    pub(crate) fn new(turns: usize, begun_max: usize) -> Line<W> {
        Line { turns, working: 0, begun_max, begun: 0, tenants: VecDeque::new() }
    }

    /// How many wait.
    pub(crate) fn len(&self) -> usize {
        self.tenants.iter().map(|of| of.waiting.len()).sum()
    }

    /// Puts one into the line.
    pub(crate) fn wait(&mut self, tenant: &TenantName, waiting: Waiting<W>) {
        let place = self.place_of(tenant);
        self.tenants[place].waiting.push(waiting);
    }

    /// A turn is over, and its question is not: it waits for the next one, and its tenant goes behind the others.
    pub(crate) fn wait_again(&mut self, tenant: &TenantName, waiting: Waiting<W>) {
        self.give_back(tenant);
        let place = self.place_of(tenant);
        if let Some(mut of) = self.tenants.remove(place) {
            of.waiting.push(waiting);
            self.tenants.push_back(of);
        }
    }

    /// Turns that nobody has or waits for.
    pub(crate) fn free(&self) -> usize {
        if self.len() == 0 { self.turns.saturating_sub(self.working) } else { 0 }
    }

    /// Takes one of them.
    pub(crate) fn take_free(&mut self, tenant: &TenantName) -> bool {
        if self.free() == 0 {
            return false;
        }
        let place = self.place_of(tenant);
        self.tenants[place].working += 1;
        self.working += 1;
        true
    }

    /// A turn is over.
    pub(crate) fn give_back(&mut self, tenant: &TenantName) {
        let place = self.place_of(tenant);
        self.tenants[place].working -= 1;
        self.working -= 1;
    }

    /// Gives the next turn away, if one is free and somebody may have it.
    pub(crate) fn next(&mut self) -> Option<Waiting<W>> {
        if self.working > self.turns {
            return None;
        }
        let is_spare = self.working == self.turns;
        // One tenant may begin as many as it leaves to others, so there is always room for one who has none.
        let left = self.begun_max.saturating_sub(self.begun);
        let may_go = |of: &OfTenant<W>, waiting: &Waiting<W>| waiting.has_begun || of.begun < left;
        let is_next =
            |of: &OfTenant<W>| (!is_spare || of.working == 0) && of.waiting.iter().any(|waiting| may_go(of, waiting));
        let place = self.tenants.iter().position(is_next)?;
        let mut of = self.tenants.remove(place)?;
        of.turns = of.turns.wrapping_add(1);
        let is_for_oldest = of.turns.is_multiple_of(OLDEST_EVERY);
        let order = |waiting: &Waiting<W>| (if is_for_oldest { 0 } else { level(waiting.worked) }, waiting.rank);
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

    /// A question that had begun has ended, and gives its turn back.
    pub(crate) fn end(&mut self, tenant: &TenantName) {
        self.give_back(tenant);
        let place = self.place_of(tenant);
        let of = &mut self.tenants[place];
        of.begun = of.begun.saturating_sub(1);
        self.begun = self.begun.saturating_sub(1);
        self.tenants.retain(|of| of.begun > 0 || !of.waiting.is_empty());
    }

    /// Nobody waits for the answer of a question any more. It leaves the line, or goes next when it has begun: then it has things to
    /// give back.
    pub(crate) fn leave(&mut self, number: u64) -> Option<Waiting<W>> {
        for of in &mut self.tenants {
            let Some(place) = of.waiting.iter().position(|waiting| waiting.number == number) else { continue };
            if !of.waiting[place].has_begun {
                return Some(of.waiting.remove(place));
            }
            of.waiting.iter_mut().filter(|waiting| waiting.number == number).for_each(|waiting| {
                (waiting.rank, waiting.worked) = (0, Duration::ZERO);
            });
        }
        None
    }

    fn place_of(&mut self, tenant: &TenantName) -> usize {
        self.tenants.iter().position(|of| of.tenant == *tenant).unwrap_or_else(|| {
            self.tenants.push_back(OfTenant {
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
