//! `MULTI` to `EXEC`: commands are checked and queued, then run with no other client's commands in between.

use super::{Next, Session};
use crate::cache::Cache;
use crate::charge::Charge;
use crate::command::is_for_scripts;
use crate::embedded::output::Output;
use crate::limits::TRANSACTION_BYTES_MAX;
use crate::tenants::Turn;
use cache_engine::{Caller, LONG_EFFORT};
use resp::{Command, Group, OwnedRequest, Reply, Request, Span};

const NO_MEMORY_FOR_REPLIES: &str =
    "OOM the transaction was executed, but its replies do not fit into memory (memory.budget)";
const CLIENT_LEFT: &str = "UNAVAILABLE the writes of the transaction were executed, but not all of its reads, because the client had \
 closed its side of the connection";

/// Commands that wait for `EXEC`.
#[derive(Debug, Default)]
pub(super) struct Transaction {
    queue: Vec<(Command, OwnedRequest)>,
    bytes: usize,
    charge: Charge,
    /// A command was refused, so the transaction will be.
    pub(super) is_spoiled: bool,
}

/// Commands that are not queued.
pub(super) fn runs_at_once(command: Command) -> bool {
    matches!(
        command,
        Command::Exec | Command::Discard | Command::Multi | Command::Watch | Command::Quit | Command::Reset
    )
}

/// Whether a short request can make later commands long: it puts a large value under another name, or adds subscribers.
fn spoils_estimates(command: Command) -> bool {
    use Command::{
        Config, Copy, Lcs, Move, Psubscribe, Rename, Renamenx, Restore, Select, Setrange, Sort, SortRo, Swapdb,
    };
    matches!(command, Select | Swapdb | Move | Rename | Renamenx | Copy | Restore | Setrange | Config | Psubscribe)
// These multiply the lengths of what earlier commands have written.
|| matches!(command, Lcs | Sort | SortRo | Command::Keys)
|| ["store", "scan", "randmember", "randfield"].iter().any(|end| command.name().ends_with(end))
}

impl Session {
    /// How many steps its commands are going to take, by what is there before the first.
    pub(super) fn effort_of_transaction(&self, turn: &Turn<'_>, transaction: &Transaction) -> usize {
        let mut effort = transaction.bytes / 512;
        let mut written = 0;
        for (command, request) in &transaction.queue {
            // A script could not start again on another thread, since the commands before it have run.
            if effort > LONG_EFFORT || spoils_estimates(*command) || is_for_scripts(*command) {
                return usize::MAX;
            }
            let request = request.borrow();
            effort = effort.saturating_add(self.effort_of_one(turn, *command, &request));
            // It may also go through all that the commands before it have written.
            if !command.flags().is_fast() && command.group() != Group::Strings {
                effort = effort.saturating_add(written);
            }
            written += request.len();
        }
        effort
    }

    /// Queues a command until `EXEC`.
    pub(super) fn put_off(&mut self, command: Command, request: &Request<'_>, out: &mut Output) -> Next {
        let Some(transaction) = &mut self.transaction else { return Next::GoOn };
        let mut reply = out.reply(self.caller.protocol);
        if command.flags().is_refused_in_multi() {
            transaction.is_spoiled = true;
            reply.error("ERR Command not allowed inside a transaction");
            return Next::GoOn;
        }
        transaction.bytes +=
            request.payload_bytes() + request.len() * size_of::<Span>() + size_of::<(Command, OwnedRequest)>() * 2;
        if transaction.bytes > TRANSACTION_BYTES_MAX {
            transaction.is_spoiled = true;
            transaction.queue = Vec::new();
            reply.error("ERR the commands of a transaction must total at most 64 MiB");
            return Next::GoOn;
        }
        if !transaction.charge.grow_to(transaction.bytes, &self.tenant.budget) {
            *transaction = Transaction { is_spoiled: true, ..Transaction::default() };
            reply.error("OOM the commands of this transaction do not fit in the remaining memory (memory.budget)");
            return Next::GoOn;
        }
        transaction.queue.push((command, request.to_owned()));
        reply.simple("QUEUED");
        Next::GoOn
    }

    pub(super) fn run_transaction_command(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        let mut reply = out.reply(self.caller.protocol);
        match command {
            Command::Multi if self.transaction.is_some() => reply.error("ERR MULTI calls can not be nested"),
            Command::Multi => self.begin_transaction(&mut reply),
            Command::Watch if self.transaction.is_some() => reply.error("ERR WATCH inside MULTI is not allowed"),
            Command::Watch => {
                match turn.engine.watch(&self.caller, request) {
                    Ok(()) => reply.ok(),
                    Err(refusal) => reply.error(&refusal.to_string()),
                }
                self.watched += request.len();
            }
            Command::Unwatch => {
                self.end_watch(turn);
                reply.ok();
            }
            Command::Discard if self.transaction.is_none() => reply.error("ERR DISCARD without MULTI"),
            Command::Discard => {
                self.end_transaction(turn);
                reply.ok();
            }
            _ => return self.execute(cache, turn, out),
        }
        Next::GoOn
    }

    pub(super) fn begin_transaction(&mut self, reply: &mut Reply<'_>) {
        self.transaction = Some(Transaction::default());
        self.client.info().is_in_transaction = true;
        reply.ok();
    }

    /// Forgets the transaction without the engine. Its watches end at the next turn.
    pub(super) fn abandon_transaction(&mut self) {
        self.transaction = None;
        self.has_stale_watches = true;
        self.client.info().is_in_transaction = false;
    }

    /// Forgets what is watched, and tells whether any of it has changed.
    pub(super) fn end_watch(&mut self, turn: &mut Turn<'_>) -> bool {
        self.has_stale_watches = false;
        std::mem::take(&mut self.watched) > 0 && turn.engine.unwatch(self.client.id)
    }

    /// Forgets the transaction, and tells whether anything that is watched has changed.
    pub(super) fn end_transaction(&mut self, turn: &mut Turn<'_>) -> bool {
        if self.transaction.take().is_some() {
            self.client.info().is_in_transaction = false;
        }
        self.end_watch(turn)
    }

    fn execute(&mut self, cache: &Cache, turn: &mut Turn<'_>, out: &mut Output) -> Next {
        let transaction = self.transaction.take();
        let has_changed = self.end_transaction(turn);
        self.client.info().is_in_transaction = false;
        let mut reply = out.reply(self.caller.protocol);
        let Some(transaction) = transaction else {
            reply.error("ERR EXEC without MULTI");
            return Next::GoOn;
        };
        if transaction.is_spoiled {
            reply.error("EXECABORT Transaction discarded because of previous errors.");
            return Next::GoOn;
        }
        if has_changed {
            reply.null_array();
            return Next::GoOn;
        }
        let begun = reply.position();
        reply.array(transaction.queue.len());
        self.caller = Caller { may_wait: false, ..self.caller };
        let mut next = Next::GoOn;
        let mut refusal = None;
        for (command, request) in &transaction.queue {
            if command.flags().reads() && self.client.has_left() {
                refusal = refusal.or(Some(CLIENT_LEFT));
            }
            // Every change is made, whatever becomes of the replies. A read has no other effect than its reply.
            if refusal.is_some() && command.flags().reads() {
                continue;
            }
            if self.run(cache, turn, *command, &request.borrow(), out) == Next::Close {
                next = Next::Close;
            }
            if refusal.is_some() || !out.charge() {
                refusal = refusal.or(Some(NO_MEMORY_FOR_REPLIES));
                out.bytes.truncate(begun);
            }
        }
        if let Some(refusal) = refusal {
            out.bytes.truncate(begun);
            out.reply(self.caller.protocol).error(refusal);
        }
        self.caller = Caller { may_wait: true, ..self.caller };
        next
    }
}
