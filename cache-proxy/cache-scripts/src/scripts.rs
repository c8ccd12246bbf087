//! One tenant's scripts: handles `EVAL` and `SCRIPT`, and decides what each attempt to run a script may take.
//!
//! Lua's allocator cannot ask the budget for more, and most scripts need a few kilobytes. So a script starts with a small
//! allowance. When it outgrows one, it is rolled back and runs again with the next; no client can observe the first attempt.
//!
//! Start at [`Scripts::evaluate`].

use crate::error::ScriptError;
use crate::host::{Host, LogLine, Pace};
use crate::interpreter::{Interpreter, Invocation, Owner};
use crate::limits::{
    EVALUATED_MAX, GROWTH_FACTOR, LOG_LINES_PER_SECOND, MEDIUM_BYTES, SHORT_BYTES, SHORT_TIME, SOURCE_BYTES_MAX,
};
use crate::meter::{Allowance, Stop};
use crate::script::{Digest, Script, WriteDeclaration, digest};
use crate::store::Store;
use basics::{Clock, MemoryBudget};
use parking_lot::{Mutex, MutexGuard};
use resp::{Command, Protocol, Reply, Request, parse_integer};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// The limits of one script.
#[derive(Debug, Clone, Copy)]
pub struct ScriptSettings {
    /// How long it may run.
    pub timeout: Duration,
    /// After this time, other clients of its tenant are told `BUSY`.
    pub busy_after: Duration,
    /// What its values and its reply may take.
    pub bytes_max: usize,
}

/// The scripts of one tenant. Its caller must run them one at a time; [`Scripts::is_busy`] and [`Scripts::kill`] are for other
/// threads meanwhile.
pub struct Scripts {
    owner: Owner,
    state: Mutex<State>,
}

struct State {
    settings: ScriptSettings,
    store: Store,
    /// When the script began that runs at [`Pace::Long`].
    running_since: Option<Duration>,
    /// Makes each run's random numbers from a secret.
    seeds: DefaultHasher,
    /// A second, and how many lines were logged in it.
    logged: (u64, usize),
}

impl Scripts {
    /// Charges scripts, interpreters and their work to `budget`. `seed` is a secret for `math.random`.
    pub fn new(settings: ScriptSettings, budget: &MemoryBudget, clock: Arc<dyn Clock>, seed: u64) -> Scripts {
        let mut seeds = DefaultHasher::new();
        seed.hash(&mut seeds);
        let state = State { settings, store: Store::new(budget), running_since: None, seeds, logged: (0, 0) };
        Scripts { owner: Owner { clock, budget: budget.clone(), is_killed: Arc::default() }, state: Mutex::new(state) }
    }

    /// Handles `EVAL`, `EVALSHA` or one of their read-only forms. The script's result, or its own error, is appended to `out`.
    ///
    /// # Errors
    /// The script did not run or was stopped. Nothing has changed, and nothing was appended.
    pub fn evaluate(
        &self,
        command: Command,
        request: &Request<'_>,
        protocol: Protocol,
        pace: Pace,
        host: &mut dyn Host,
        out: &mut Vec<u8>,
    ) -> Result<(), ScriptError> {
        let key_count = key_count(request)?;
        let script = match command {
            Command::Eval | Command::EvalRo => self.compiled(request.arg(1), pace)?,
            _ => self.find(request.arg(1)).ok_or(ScriptError::Unknown)?,
        };
        let is_read_only = match (script.declared, command.flags().reads()) {
            (WriteDeclaration::Writes, true) => {
                return Err(ScriptError::invalid("Can not execute a script with write flag using *_ro command."));
            }
            (declared, is_requested) => is_requested || declared == WriteDeclaration::NoWrites,
        };
        if pace == Pace::Short && script.is_long.load(Ordering::Relaxed) {
            return Err(ScriptError::Long);
        }
        let begun = self.owner.clock.monotonic();
        let (settings, seed) = {
            let mut state = self.lock();
            self.owner.is_killed.store(false, Ordering::Relaxed);
            state.running_since = (pace == Pace::Long).then_some(begun);
            state.seeds.write_u8(0);
            (state.settings, state.seeds.finish())
        };
        let invocation = Invocation { script: &script, request, key_count, is_read_only, protocol, seed };
        let bytes = SHORT_BYTES.min(settings.bytes_max);
        if pace == Pace::Short {
            let allowance = Allowance { pace, deadline: begun + SHORT_TIME, bytes };
            return self.attempt(&invocation, &allowance, host, out).map_err(|stop| match stop {
                Stop::Time | Stop::Memory => ScriptError::Long,
                Stop::Final(error) => error,
            });
        }
        let _running = RunningGuard(self);
        let allowance = Allowance { pace, deadline: begun.saturating_add(settings.timeout), bytes };
        let ran = self.run_long(&invocation, allowance, &settings, host, out);
        script.is_long.store(self.owner.clock.monotonic() > begun + SHORT_TIME, Ordering::Relaxed);
        ran
    }

    /// Runs a script with more and more memory. All attempts share its time.
    fn run_long(
        &self,
        invocation: &Invocation<'_>,
        mut allowance: Allowance,
        settings: &ScriptSettings,
        host: &mut dyn Host,
        out: &mut Vec<u8>,
    ) -> Result<(), ScriptError> {
        let ScriptSettings { timeout, bytes_max, .. } = *settings;
        loop {
            let reserved = self.owner.budget.try_reserve(allowance.bytes as u64).ok_or(ScriptError::NoMemory)?;
            match self.attempt(invocation, &allowance, host, out) {
                Ok(()) => return Ok(()),
                Err(Stop::Time) => return Err(ScriptError::Timeout(timeout)),
                Err(Stop::Final(error)) => return Err(error),
                Err(Stop::Memory) if allowance.bytes >= bytes_max => return Err(ScriptError::TooLarge(bytes_max)),
                Err(Stop::Memory) => drop(reserved),
            }
            // The other half is for the replies of its commands, the record of its changes, and other clients.
            let spare = usize::try_from(self.owner.budget.free_bytes() / 2).unwrap_or(usize::MAX);
            let wanted = allowance.bytes.saturating_mul(GROWTH_FACTOR).max(MEDIUM_BYTES).min(bytes_max);
            if wanted > spare && spare < allowance.bytes * 2 {
                return Err(ScriptError::NoMemory);
            }
            allowance.bytes = wanted.min(spare);
        }
    }

    fn attempt(
        &self,
        invocation: &Invocation<'_>,
        allowance: &Allowance,
        host: &mut dyn Host,
        out: &mut Vec<u8>,
    ) -> Result<(), Stop> {
        let mut interpreter = Interpreter::take(&self.owner).map_err(Stop::Final)?;
        host.begin();
        let ran = interpreter.run(invocation, allowance, host, out);
        interpreter.put_back(&self.owner.budget);
        match &ran {
            Ok(log) => host.commit(self.admit_lines(log)),
            Err(_) => host.roll_back(),
        }
        ran.map(drop)
    }

    /// The lines that the tenant may still log in this second.
    fn admit_lines<'l>(&self, lines: &'l [LogLine]) -> &'l [LogLine] {
        if lines.is_empty() {
            return lines;
        }
        let second = self.owner.clock.monotonic().as_secs();
        let mut state = self.lock();
        let before = if state.logged.0 == second { state.logged.1 } else { 0 };
        let count = lines.len().min(LOG_LINES_PER_SECOND - before);
        state.logged = (second, before + count);
        &lines[..count]
    }

    /// Handles `SCRIPT` while no script runs.
    ///
    /// # Errors
    /// The request is refused, and nothing was written.
    pub fn manage(&self, request: &Request<'_>, pace: Pace, reply: &mut Reply<'_>) -> Result<(), ScriptError> {
        let shown = request.arg(1).get(..resp::limits::REPEATED_BYTES_MAX).unwrap_or(request.arg(1));
        let shown = String::from_utf8_lossy(shown);
        match (shown.to_ascii_lowercase().as_str(), request.len()) {
            ("load", 3) => {
                let script = self.compiled(request.arg(2), pace)?;
                self.lock().store.load(&script)?;
                reply.bulk(&script.digest);
            }
            ("exists", 3..) => {
                reply.array(request.len() - 2);
                for digest in request.from(2) {
                    reply.flag(self.find(digest).is_some());
                }
            }
            ("flush", ..=3)
                if request
                    .from(2)
                    .all(|word| word.eq_ignore_ascii_case(b"sync") || word.eq_ignore_ascii_case(b"async")) =>
            {
                if pace == Pace::Short && self.count() > EVALUATED_MAX {
                    return Err(ScriptError::Long);
                }
                self.lock().store.flush();
                reply.ok();
            }
            ("flush", _) => return Err(ScriptError::invalid("SCRIPT FLUSH only support SYNC|ASYNC option")),
            ("kill", 2) => self.kill(reply),
            (word @ ("load" | "exists" | "kill" | "help"), _) => {
                return Err(ScriptError::invalid(format!("wrong number of arguments for 'script|{word}' command")));
            }
            _ => return Err(ScriptError::invalid(format!("unknown subcommand '{shown}'. Try SCRIPT HELP."))),
        }
        Ok(())
    }

    /// Handles `SCRIPT KILL`. A script that has written can be killed too, since it is rolled back.
    pub fn kill(&self, reply: &mut Reply<'_>) {
        let state = self.lock();
        if state.running_since.is_none() {
            return reply.error("NOTBUSY No scripts in execution right now.");
        }
        self.owner.is_killed.store(true, Ordering::Relaxed);
        reply.ok();
    }

    /// Whether a script has run for so long that other clients are told `BUSY`. For one that was killed they wait.
    pub fn is_busy(&self) -> bool {
        let state = self.lock();
        let is_late = |since| self.owner.clock.monotonic().saturating_sub(since) >= state.settings.busy_after;
        state.running_since.is_some_and(is_late) && !self.owner.is_killed.load(Ordering::Relaxed)
    }

    /// The time after which other clients are told `BUSY`.
    pub fn busy_after(&self) -> Duration {
        self.lock().settings.busy_after
    }

    /// Changes that time for this tenant.
    pub fn set_busy_after(&self, time: Duration) {
        self.lock().settings.busy_after = time;
    }

    /// How many scripts are stored.
    pub fn count(&self) -> usize {
        self.lock().store.len()
    }

    fn find(&self, name: &[u8]) -> Option<Arc<Script>> {
        let mut digest = Digest::try_from(name).ok()?;
        digest.make_ascii_lowercase();
        self.lock().store.find(&digest)
    }

    fn compiled(&self, source: &[u8], pace: Pace) -> Result<Arc<Script>, ScriptError> {
        if source.len() > SOURCE_BYTES_MAX {
            return Err(ScriptError::SourceTooLong);
        }
        let digest = digest(source);
        if let Some(script) = self.find(&digest) {
            return Ok(script);
        }
        let script = Arc::new(Script::compile(digest, source, pace, &self.owner.budget)?);
        self.lock().store.remember(&script);
        Ok(script)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

/// Marks the end of a long script, also after a panic.
struct RunningGuard<'s>(&'s Scripts);

impl Drop for RunningGuard<'_> {
    fn drop(&mut self) {
        self.0.lock().running_since = None;
    }
}

fn key_count(request: &Request<'_>) -> Result<usize, ScriptError> {
    match parse_integer(request.arg(2)).map(usize::try_from) {
        None => Err(ScriptError::invalid("value is not an integer or out of range")),
        Some(Err(_)) => Err(ScriptError::invalid("Number of keys can't be negative")),
        Some(Ok(count)) if count <= request.from(3).len() => Ok(count),
        Some(Ok(_)) => Err(ScriptError::invalid("Number of keys can't be greater than number of args")),
    }
}
