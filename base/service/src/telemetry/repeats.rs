//! Counts repeated log records instead of writing them.
//!
//! A broken disk or a faulty client can make one call site log ten thousand times a second. The first few of each
//! window pass; the number of the others is logged when the window ends.

use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::Duration;

use crate::limits::{REPEAT_SITES_MAX, REPEAT_WINDOW, REPEATS_PER_WINDOW};
use crate::metrics::Counter;

/// A call site that logs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Site {
    pub(crate) file: &'static str,
    pub(crate) line: u32,
}

/// A site's count in its current window, and the count suppressed in earlier windows and not yet reported.
#[derive(Debug, Clone, Copy)]
struct Window {
    started: Duration,
    passed: u32,
    suppressed: u64,
    owed: u64,
}

/// How many records of one site were suppressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Summary {
    pub(crate) site: Site,
    pub(crate) suppressed: u64,
}

/// The windows of all sites that logged recently.
#[derive(Debug, Default)]
pub(crate) struct Repeats {
    windows: Mutex<HashMap<Site, Window>>,
    suppressed: Counter,
}

impl Repeats {
    /// Tells whether a record of `site` is written, and counts it when it is not.
    pub(crate) fn passes(&self, site: Site, now: Duration) -> bool {
        let mut windows = self.windows.lock();
        // Sites are lines of code, so the limit is out of reach; beyond it nothing is suppressed.
        if windows.len() >= REPEAT_SITES_MAX && !windows.contains_key(&site) {
            return true;
        }
        let window = windows.entry(site).or_insert(Window { started: now, passed: 0, suppressed: 0, owed: 0 });
        if is_over(window, now) {
            *window = Window { started: now, passed: 0, suppressed: 0, owed: window.owed + window.suppressed };
        }
        if window.passed < REPEATS_PER_WINDOW {
            window.passed += 1;
            return true;
        }
        window.suppressed += 1;
        self.suppressed.inc();
        false
    }

    /// Returns the suppressed counts of finished windows, each once, and forgets sites that have been silent since.
    pub(crate) fn summaries(&self, now: Duration) -> Vec<Summary> {
        let mut summaries = Vec::new();
        let mut windows = self.windows.lock();
        windows.retain(|site, window| {
            let is_over = is_over(window, now);
            let suppressed = std::mem::take(&mut window.owed) + if is_over { window.suppressed } else { 0 };
            if suppressed > 0 {
                summaries.push(Summary { site: *site, suppressed });
            }
            !is_over
        });
        summaries
    }

    /// Counts the records that were not written.
    pub(crate) fn suppressed(&self) -> Counter {
        self.suppressed.clone()
    }
}

fn is_over(window: &Window, now: Duration) -> bool {
    now.saturating_sub(window.started) >= REPEAT_WINDOW
}

#[cfg(test)]
mod tests;
