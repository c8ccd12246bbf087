//! Bounds the connections and the pages of running scrapes, so that targets that hang delay no others.
//!
//! A target has at most one connection, and normally there is room for all. Where open files or memory are short, targets that were
//! slow the last time wait among themselves, and leave a part of both to the others.

use crate::limits::{
    CONNECTION_BYTES, CONNECTIONS_SHARE_OF_BUDGET, CONNECTIONS_SHARE_OF_FILES, PROMPT_SHARE_OF_CONNECTIONS,
    SLOW_SHARE_OF_BUDGET, TARGETS_MAX,
};
use basics::MemoryBudget;
use std::sync::atomic::{AtomicBool, Ordering};
use tokio::sync::{Semaphore, SemaphorePermit};

/// How the last scrape of a target went.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pace {
    /// It ended within half of its timeout, with a page or an error.
    Prompt,
    /// It took longer, or there was none yet.
    Slow,
}

/// The connections of all targets.
pub(crate) struct Connections {
    count_max: usize,
    all: Semaphore,
    slow: Semaphore,
    budget: MemoryBudget,
    slow_budget: MemoryBudget,
    has_capacity_for_all: AtomicBool,
}

/// The right to one connection.
pub(crate) struct Turn<'a> {
    /// What the connection and the page are charged to: a fair share, so that a large page leaves memory to small ones.
    pub(crate) budget: MemoryBudget,
    /// The connection may stay open for the next scrape.
    pub(crate) keeps_connection: bool,
    _permits: [Option<SemaphorePermit<'a>>; 2],
}

impl Connections {
    pub(crate) fn new(open_files_max: u64, budget: &MemoryBudget) -> Connections {
        let by_memory = budget.limit_bytes() / CONNECTIONS_SHARE_OF_BUDGET / CONNECTION_BYTES;
        let count_max = by_memory.min(open_files_max / CONNECTIONS_SHARE_OF_FILES);
        let count_max = usize::try_from(count_max).unwrap_or(usize::MAX).clamp(2, 2 * TARGETS_MAX);
        Connections {
            count_max,
            all: Semaphore::new(count_max),
            slow: Semaphore::new(count_max - count_max.div_ceil(PROMPT_SHARE_OF_CONNECTIONS)),
            budget: budget.clone(),
            slow_budget: budget.share(budget.limit_bytes() / SLOW_SHARE_OF_BUDGET),
            has_capacity_for_all: AtomicBool::new(true),
        }
    }

    /// With more targets than connections, each is closed after its scrape, since an idle one holds a file too.
    pub(crate) fn set_target_count(&self, count: usize) {
        self.has_capacity_for_all.store(count <= self.count_max, Ordering::Relaxed);
    }

    /// Waits in the order of arrival. No turn lasts longer than the timeout of its scrape.
    pub(crate) async fn turn(&self, pace: Pace) -> Turn<'_> {
        // The semaphores are never closed.
        let (slow, budget) = match pace {
            Pace::Prompt => (None, &self.budget),
            Pace::Slow => (self.slow.acquire().await.ok(), &self.slow_budget),
        };
        let any = self.all.acquire().await.ok();
        Turn {
            budget: budget.fair_share(),
            keeps_connection: self.has_capacity_for_all.load(Ordering::Relaxed),
            _permits: [slow, any],
        }
    }
}
