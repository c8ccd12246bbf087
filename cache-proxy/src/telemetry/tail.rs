//! The live tail of commands: one line per command, or as many as a person can read.
//!
//! Always true:
//! - a viewer is never waited for: lines that it cannot take are dropped and counted;
//! - a command is shown only to viewers that may see its tenant.

use super::CompletedCommand;
use crate::command::Outcome;
use crate::limits::{TAIL_LINES_PER_SECOND, TAIL_LINES_WAITING, TAILS_MAX};
use basics::Clock;
use bytes::Bytes;
use http_body::{Body, Frame};
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};
use serde_json::json;
use service::{Caller, Scope};
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::time::Instant;

/// The commands that a viewer wants to see.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    pub(crate) service: Option<String>,
    /// What the key begins with, before its first colon.
    pub(crate) namespace: Option<String>,
    /// In lower case.
    pub(crate) command: Option<String>,
}

impl Filter {
    fn admits(&self, completed: &CompletedCommand<'_>) -> bool {
        let key = completed.summary.key();
        self.service.as_ref().is_none_or(|service| *service == completed.service)
            && self.command.as_ref().is_none_or(|command| command == completed.summary.name())
            && self.namespace.as_ref().is_none_or(|namespace| {
                key.strip_prefix(namespace.as_bytes()).is_some_and(|rest| rest.first() == Some(&b':'))
            })
    }
}

/// A completed command, as one line of `/v1/tail`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct TailLine {
    /// The command's name, in lower case.
    pub command: String,
    /// Whether the reply was an error.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_error: bool,
    /// The command's first key.
    pub key: String,
    /// The number of commands omitted before this one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub left_out: Option<u64>,
    /// The outcome, such as `hit`.
    pub outcome: String,
    /// The client's service; empty if it is unknown.
    pub service: String,
    /// The time of completion, in RFC 3339 format.
    pub time: String,
    /// The duration in microseconds.
    pub took_us: u64,
}

/// A client of the tail.
struct Viewer {
    caller: Caller,
    filter: Filter,
    lines: Sender<Bytes>,
    /// Lines that may be sent at once, and when that was computed.
    allowance: (f64, Instant),
    left_out: u64,
}

pub(crate) struct Tail {
    clock: Arc<dyn Clock>,
    count: AtomicUsize,
    viewers: Mutex<Vec<Viewer>>,
}

impl Tail {
    pub(super) fn new(clock: Arc<dyn Clock>) -> Tail {
        Tail { clock, count: AtomicUsize::new(0), viewers: Mutex::default() }
    }

    /// Whether there is any viewer.
    pub(crate) fn is_on(&self) -> bool {
        self.count.load(Ordering::Relaxed) > 0
    }

    /// Starts showing commands to a caller; `None` if there are too many viewers.
    pub(crate) fn begin(&self, caller: &Caller, filter: Filter) -> Option<Lines> {
        let mut viewers = self.viewers.lock();
        viewers.retain(|viewer| !viewer.lines.is_closed());
        if viewers.len() >= TAILS_MAX {
            return None;
        }
        let (lines, shown) = channel(TAIL_LINES_WAITING);
        let allowance = (f64::from(TAIL_LINES_PER_SECOND), Instant::now());
        viewers.push(Viewer { caller: caller.clone(), filter, lines, allowance, left_out: 0 });
        self.count.store(viewers.len(), Ordering::Relaxed);
        Some(Lines(shown))
    }

    /// Shows a command to those who want to see it.
    pub(super) fn show(&self, completed: &CompletedCommand<'_>) {
        if !self.is_on() {
            return;
        }
        let now = Instant::now();
        let mut viewers = self.viewers.lock();
        let wanting = viewers.iter_mut().filter(|viewer| viewer.caller.tenant == *completed.tenant);
        for viewer in wanting.filter(|viewer| viewer.filter.admits(completed)) {
            if !viewer.takes_one(now) {
                viewer.left_out += 1;
                continue;
            }
            let line = self.line(completed, viewer.left_out);
            match viewer.lines.try_send(line) {
                Ok(()) => viewer.left_out = 0,
                Err(_) => viewer.left_out += 1,
            }
        }
        self.settle(viewers);
    }

    /// Removes viewers that have disconnected or lost their permission.
    pub(crate) fn close_revoked(&self) {
        let mut viewers = self.viewers.lock();
        viewers.retain(|viewer| viewer.caller.may_still(Scope::Cache));
        self.settle(viewers);
    }

    /// Ends the tail for all viewers.
    pub(crate) fn end(&self) {
        let mut viewers = self.viewers.lock();
        viewers.clear();
        self.settle(viewers);
    }

    fn settle(&self, mut viewers: MutexGuard<'_, Vec<Viewer>>) {
        viewers.retain(|viewer| !viewer.lines.is_closed());
        self.count.store(viewers.len(), Ordering::Relaxed);
    }

    fn line(&self, completed: &CompletedCommand<'_>, left_out: u64) -> Bytes {
        let line = TailLine {
            command: completed.summary.name().to_owned(),
            is_error: matches!(completed.outcome, Outcome::Error(_)),
            key: String::from_utf8_lossy(completed.summary.key()).into_owned(),
            left_out: (left_out > 0).then_some(left_out),
            outcome: completed.outcome.name().to_string(),
            service: completed.service.to_string(),
            time: self.clock.now().to_string(),
            took_us: u64::try_from(completed.took.as_micros()).unwrap_or(u64::MAX),
        };
        Bytes::from(json!(line).to_string() + "\n")
    }
}

impl Viewer {
    /// Lines are picked evenly over the time when there are too many.
    fn takes_one(&mut self, now: Instant) -> bool {
        let (left, since) = self.allowance;
        let gained = now.saturating_duration_since(since).as_secs_f64() * f64::from(TAIL_LINES_PER_SECOND);
        let left = (left + gained).min(f64::from(TAIL_LINES_PER_SECOND));
        let is_allowed = left >= 1.0;
        self.allowance = (if is_allowed { left - 1.0 } else { left }, now);
        is_allowed
    }
}

/// The lines for one viewer, as the body of a response that goes on until either side ends it.
pub(crate) struct Lines(Receiver<Bytes>);

impl Body for Lines {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        self.0.poll_recv(context).map(|line| line.map(|line| Ok(Frame::data(line))))
    }
}

#[cfg(test)]
mod tests;
