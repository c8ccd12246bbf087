//! `EVAL` and `SCRIPT`, and the `BUSY` replies that a tenant's other clients get during a long script.
//!
//! Always true: a script's commands take the same path as its client's own, with the rules and the prefix of its service. Only
//! the rate limit counts the whole script as one command, since a refusal half way would leave half of its writes.

use super::{Next, Refusal, Session, coverage};
use crate::cache::Cache;
use crate::embedded::output::Output;
use crate::limits::SCRIPT_EFFORT;
use crate::tenants::Turn;
use crate::tenants::counters::Tally;
use cache_engine::{Caller, LONG_EFFORT};
use cache_scripts::{Host, LogLine, Pace, ScriptError};
use resp::{Command, Protocol, Request};

const BUSY: &str = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";

impl Session {
    pub(super) fn run_script_command(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        let tenant = turn.tenant();
        let pace = turn.pace;
        let caller = self.caller;
        let handled = if command == Command::Script {
            tenant.scripts.manage(request, pace, &mut out.reply(caller.protocol))
        } else {
            let replies = Output::new(&tenant.budget);
            let tally = turn.tally;
            let mut host = ScriptHost { session: self, cache, turn, caller, tally, replies, effort: SCRIPT_EFFORT };
            tenant.scripts.evaluate(command, request, caller.protocol, pace, &mut host, &mut out.bytes)
        };
        match handled {
            Ok(()) => turn.tally.others += 1,
            Err(ScriptError::Long) => return Next::Again,
            Err(error) => {
                turn.tally.refused += 1;
                turn.tally.stopped_scripts += u64::from(error.is_stop());
                out.reply(caller.protocol).error(&error.to_string());
            }
        }
        Next::GoOn
    }

    /// Handles a request without the engine, which another client's script holds.
    pub(crate) fn respond_busy(&mut self, command: Option<Command>, request: &Request<'_>, out: &mut Output) -> Next {
        let begun = out.len();
        let admitted = self.admit(command, request);
        self.is_repeated = false;
        let is_kill = request.len() == 2 && request.arg(1).eq_ignore_ascii_case(b"kill");
        let mut reply = out.reply(self.caller.protocol);
        let mut next = Next::GoOn;
        match (admitted, self.transaction.is_some()) {
            (Ok(Command::Script), false) if is_kill => self.tenant.scripts.kill(&mut reply),
            // If it were refused, the rest of a pipeline could run outside of its transaction.
            (Ok(Command::Multi), false) => self.begin_transaction(&mut reply),
            (Ok(command @ (Command::Exec | Command::Discard)), true) => {
                self.abandon_transaction();
                match command {
                    Command::Exec => reply.error(&format!("EXECABORT Transaction discarded because of: {BUSY}")),
                    _ => reply.ok(),
                }
            }
            (Ok(Command::Quit), _) => {
                reply.ok();
                next = Next::Close;
            }
            (admitted, _) => next = self.refuse_request(&admitted.err().unwrap_or(Refusal::new(BUSY)), out),
        }
        self.hold_back(out, begun);
        next
    }
}

struct ScriptHost<'a, 't> {
    session: &'a mut Session,
    cache: &'a Cache,
    turn: &'a mut Turn<'t>,
    /// The client as it was before the script, which may select another database and protocol.
    caller: Caller,
    /// The tenant's counts of commands before the script.
    tally: Tally,
    replies: Output,
    /// The steps of its commands so far.
    effort: usize,
}

impl ScriptHost<'_, '_> {
    fn admit(&self, command: Command, request: &Request<'_>) -> Result<(), Refusal> {
        super::check_size(command, request)?;
        self.session.identity.permit(command, request).map_err(Refusal::new)?;
        Ok(coverage::check(command, request)?)
    }

    fn restore_caller(&mut self) {
        if self.session.caller.database != self.caller.database {
            self.session.client.info().database = self.caller.database;
        }
        self.session.caller = self.caller;
    }
}

impl Host for ScriptHost<'_, '_> {
    fn begin(&mut self) {
        self.session.caller.may_wait = false;
        self.turn.engine.begin();
    }

    fn call(&mut self, command: Command, request: &Request<'_>, protocol: Protocol) -> Option<&[u8]> {
        self.replies.clear();
        self.session.caller.protocol = protocol;
        if let Err(refusal) = self.admit(command, request) {
            self.replies.reply(protocol).error(&refusal.text);
            return Some(&self.replies.bytes);
        }
        if self.turn.pace == Pace::Short {
            self.effort = self.effort.saturating_add(self.session.effort_of_one(self.turn, command, request));
            if self.effort > LONG_EFFORT {
                return None;
            }
        }
        self.turn.statistics.save(command);
        self.session.run(self.cache, self.turn, command, request, &mut self.replies);
        Some(&self.replies.bytes)
    }

    fn permits(&self, command: Command, request: &Request<'_>) -> bool {
        self.session.identity.permit(command, request).is_ok()
    }

    fn commit(&mut self, log: &[LogLine]) {
        self.turn.engine.commit();
        self.turn.statistics.commit();
        self.restore_caller();
        let tenant = &self.turn.tenant().name;
        for LogLine { is_warning, text } in log {
            if *is_warning {
                tracing::info!(%tenant, ?text, "a script logged a warning");
            } else {
                tracing::debug!(%tenant, ?text, "a script logged a line");
            }
        }
    }

    fn roll_back(&mut self) {
        self.turn.engine.roll_back();
        self.turn.statistics.roll_back();
        self.turn.tally = self.tally;
        self.restore_caller();
    }
}
