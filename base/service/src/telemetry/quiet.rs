//! Suppresses telemetry about the process's own telemetry, so that one report does not cause the next.

use std::cell::Cell;

thread_local! {
    static QUIET: Cell<bool> = const { Cell::new(false) };
}

/// Tells whether the current code works on the process's own telemetry.
pub fn is_quiet() -> bool {
    QUIET.get()
}

/// Runs `work` without a log record, span or measurement of its own.
pub fn quietly<T>(work: impl FnOnce() -> T) -> T {
    let _restore = Restore(QUIET.replace(true));
    work()
}

/// Logs despite the suppression. For export failures, which never cause another report.
pub(crate) fn aloud<T>(work: impl FnOnce() -> T) -> T {
    let _restore = Restore(QUIET.replace(false));
    work()
}

struct Restore(bool);

impl Drop for Restore {
    fn drop(&mut self) {
        QUIET.set(self.0);
    }
}
