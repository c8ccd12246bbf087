//! One tenant's calls of each command (`INFO commandstats`), and its slowest recent commands (`SLOWLOG`).
//!
//! Every call is counted. Reading the clock is a noticeable part of a short command, so commands that run in constant
//! time are timed once in [`CALLS_PER_TIMING`] calls, and that time stands for the calls between.
//!
//! Start at [`Statistics::count`].

use super::clients::Client;
use crate::command::may_take_long;
use crate::limits::{
    CALLS_PER_TIMING, SLOWLOG_ARGUMENT_BYTES_MAX, SLOWLOG_ARGUMENTS_MAX, SLOWLOG_ENTRIES_MAX, SLOWLOG_MICROS,
};
use basics::Timestamp;
use resp::{Command, Reply, Request, parse_integer};
use std::collections::VecDeque;
use std::time::Duration;

#[derive(Debug)]
pub(crate) struct Statistics {
    /// In the order of [`Command::ALL`].
    calls: Vec<Calls>,
    /// While a script runs: the commands that it has called, with their counts before it.
    before_script: Vec<(Command, Calls)>,
    /// The newest first.
    slow: VecDeque<SlowEntry>,
    next_id: i64,
    /// `slowlog-log-slower-than`; -1 turns the log off.
    pub(crate) slow_micros: i64,
    /// `slowlog-max-len`.
    pub(crate) slow_entries_max: usize,
}

#[derive(Debug, Clone, Copy, Default)]
struct Calls {
    count: u64,
    /// The count when a call was last timed.
    timed_at: u64,
    nanos: u64,
    rejected: u64,
    failed: u64,
}

#[derive(Debug)]
struct SlowEntry {
    id: i64,
    at_s: i64,
    micros: i64,
    arguments: Vec<Vec<u8>>,
    peer: String,
    client_name: String,
}

impl Default for Statistics {
    fn default() -> Statistics {
        Statistics {
            calls: vec![Calls::default(); Command::ALL.len()],
            before_script: Vec::new(),
            slow: VecDeque::new(),
            next_id: 0,
            slow_micros: SLOWLOG_MICROS,
            slow_entries_max: SLOWLOG_ENTRIES_MAX,
        }
    }
}

impl Statistics {
    /// Whether this call is timed. A low threshold of the slow log requires the time of every call.
    pub(crate) fn times(&self, command: Command, request: &Request<'_>) -> bool {
        self.calls[command as usize].count.is_multiple_of(CALLS_PER_TIMING)
            || may_take_long(command)
            || request.len() > SLOWLOG_ARGUMENTS_MAX
            || (0..SLOWLOG_MICROS).contains(&self.slow_micros)
    }

    pub(crate) fn count(&mut self, command: Command, has_failed: bool, took: Option<Duration>) {
        let calls = &mut self.calls[command as usize];
        calls.count += 1;
        calls.failed += u64::from(has_failed);
        if let Some(took) = took {
            let untimed = calls.count - std::mem::replace(&mut calls.timed_at, calls.count);
            let nanos = u64::try_from(took.as_nanos()).unwrap_or(u64::MAX);
            calls.nanos = calls.nanos.saturating_add(nanos.saturating_mul(untimed));
        }
    }

    pub(crate) fn log_if_slow(&mut self, client: &Client, request: &Request<'_>, took: Duration, now: Timestamp) {
        let micros = i64::try_from(took.as_micros()).unwrap_or(i64::MAX);
        let at_s = now.0 / 1_000_000_000;
        if !(0..=micros).contains(&self.slow_micros) {
            return;
        }
        let client_name = client.info().name.chars().take(SLOWLOG_ARGUMENT_BYTES_MAX).collect();
        let id = self.next_id;
        let peer = client.peer.to_string();
        self.slow.push_front(SlowEntry { id, at_s, micros, arguments: shortened(request), peer, client_name });
        self.slow.truncate(self.slow_entries_max);
        self.next_id += 1;
    }

    /// Remembers the counts of a command that a script is about to call.
    pub(crate) fn save(&mut self, command: Command) {
        if self.before_script.iter().all(|(saved, _)| *saved != command) {
            self.before_script.push((command, self.calls[command as usize]));
        }
    }

    /// Keeps the counts of a script's commands.
    pub(crate) fn commit(&mut self) {
        self.before_script.clear();
    }

    /// Forgets them, since a second attempt counts them again.
    pub(crate) fn roll_back(&mut self) {
        for (command, calls) in self.before_script.drain(..) {
            self.calls[command as usize] = calls;
        }
    }

    /// Counts a command that was refused before it ran.
    pub(crate) fn count_rejected(&mut self, command: Command) {
        self.calls[command as usize].rejected += 1;
    }

    pub(crate) fn reset_counts(&mut self) {
        self.calls.fill(Calls::default());
    }

    /// The lines of `INFO commandstats`.
    pub(crate) fn lines(&self) -> Vec<String> {
        let used = Command::ALL.iter().zip(&self.calls).filter(|(_, calls)| calls.count + calls.rejected > 0);
        used.map(|(command, Calls { count, nanos, rejected, failed, .. })| {
            let name = command.name();
            let micros = nanos / 1000;
            let mean = nanos / count.max(&1);
            let mean = format!("{}.{:02}", mean / 1000, mean % 1000 / 10);
            format!(
                "cmdstat_{name}:calls={count},usec={micros},usec_per_call={mean},rejected_calls={rejected},failed_calls={failed}"
            )
        }).collect()
    }

    /// Handles `SLOWLOG`.
    pub(crate) fn respond(&mut self, request: &Request<'_>, reply: &mut Reply<'_>) -> Result<(), String> {
        match (request.arg(1).to_ascii_lowercase().as_slice(), request.len()) {
            (b"len", 2) => reply.count(self.slow.len()),
            (b"reset", 2) => {
                self.slow.clear();
                reply.ok();
            }
            (b"get", 2 | 3) => {
                let count = request.get(2).map_or(Some(10), parse_integer).filter(|count| *count >= -1);
                let count = count.ok_or("ERR count should be greater than or equal to -1")?;
                let entries = self.slow.iter().take(usize::try_from(count).unwrap_or(usize::MAX));
                reply.array(entries.len());
                for entry in entries {
                    entry.write(reply);
                }
            }
            (word, _) => {
                let word = String::from_utf8_lossy(word);
                return Err(format!(
                    "ERR unknown subcommand or wrong number of arguments for '{word}'. Try SLOWLOG HELP."
                ));
            }
        }
        Ok(())
    }
}

impl SlowEntry {
    fn write(&self, reply: &mut Reply<'_>) {
        reply.array(6);
        for number in [self.id, self.at_s, self.micros] {
            reply.integer(number);
        }
        reply.array(self.arguments.len());
        for argument in &self.arguments {
            reply.bulk(argument);
        }
        reply.bulk(self.peer.as_bytes());
        reply.bulk(self.client_name.as_bytes());
    }
}

/// The arguments of a request, cut as Redis cuts them.
fn shortened(request: &Request<'_>) -> Vec<Vec<u8>> {
    let kept = if request.len() > SLOWLOG_ARGUMENTS_MAX { SLOWLOG_ARGUMENTS_MAX - 1 } else { request.len() };
    let more = (kept < request.len()).then(|| format!("... ({} more arguments)", request.len() - kept).into_bytes());
    request
        .from(0)
        .take(kept)
        .map(|argument| match argument.split_at_checked(SLOWLOG_ARGUMENT_BYTES_MAX) {
            Some((start, rest)) if !rest.is_empty() => {
                [start, format!("... ({} more bytes)", rest.len()).as_bytes()].concat()
            }
            _ => argument.to_vec(),
        })
        .chain(more)
        .collect()
}
