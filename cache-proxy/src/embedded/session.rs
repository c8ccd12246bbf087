//! One client's session state, and the dispatch of its commands: to the handlers for connection commands, into a
//! transaction, or to the engine.
//!
//! Start at [`Session::respond`].

mod catalogue;
mod client_command;
mod coverage;
mod info;
mod login;
mod scripts;
mod server_commands;
mod settings;
mod transaction;

use super::output::Output;
use crate::cache::Cache;
use crate::command::{all_keys, is_for_scripts};
use crate::credentials::Identity;
use crate::limits::{CONTROL_ARGUMENTS_MAX, CONTROL_BYTES_MAX, SCRIPT_EFFORT};
use crate::rules::prefix::KeysIn;
use crate::telemetry::KeySampler;
use crate::tenants::clients::Client;
use crate::tenants::{Tenant, Turn};
use basics::{MemoryBudget, TenantName};
use cache_engine::{Caller, CommandError, Ran};
use client_command::{CachingMode, Mute};
pub(crate) use login::is_login;
use resp::{Command, Group, Protocol, Request, Trust};
use service::Scope;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use transaction::Transaction;

/// What the connection does next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    GoOn,
    /// Blocked until the reply arrives, or until this timeout.
    Wait(Option<Duration>),
    /// The request turned out to be long, and has changed nothing. It must be repeated on another thread.
    Again,
    Close,
}

/// One client.
pub(crate) struct Session {
    client: Arc<Client>,
    tenant: Arc<Tenant>,
    /// As the engine knows it.
    caller: Caller,
    identity: Identity,
    transaction: Option<Transaction>,
    /// Keys that it watches for its next transaction.
    watched: usize,
    /// Its transaction ended while a script held the engine, which still has its watches.
    has_stale_watches: bool,
    /// Its next request has already counted against the rate limit; see [`Next::Again`].
    is_repeated: bool,
    /// Channels and patterns that it listens to.
    subscriptions: usize,
    caching: CachingMode,
    /// `CLIENT CACHING` was the command before.
    caching_is_fresh: bool,
    mute: Mute,
    key_sampler: KeySampler,
}

impl Session {
    pub(crate) fn new(cache: &Cache, client: Arc<Client>) -> Session {
        let tenant = cache.tenants.get(&TenantName::default_tenant());
        let caller =
            Caller { client: client.id, database: 0, protocol: Protocol::Two, is_tracking: false, may_wait: true };
        let identity = Identity::new(&cache.auth);
        {
            let mut info = client.info();
            // Until it has logged in, no tenant can list or kill it.
            info.tenant = (identity.trust == Trust::Known).then(|| Arc::clone(&tenant));
            info.user = "default".to_owned();
        }
        let mut session = Session {
            client,
            tenant,
            caller,
            identity,
            transaction: None,
            watched: 0,
            has_stale_watches: false,
            is_repeated: false,
            subscriptions: 0,
            caching: CachingMode::default(),
            caching_is_fresh: false,
            mute: Mute::default(),
            key_sampler: KeySampler::default(),
        };
        session.log_in_by_certificate(cache);
        session
    }

    /// The tenant whose keys it sees.
    pub(crate) fn tenant(&self) -> &Arc<Tenant> {
        &self.tenant
    }

    /// The memory that its requests and replies are charged to.
    pub(crate) fn budget<'s>(&'s self, cache: &'s Cache) -> &'s MemoryBudget {
        match self.identity.trust {
            Trust::Known => &self.tenant.budget,
            Trust::Anonymous => &cache.anonymous_budget,
        }
    }

    /// Whether it waits for what others publish.
    pub(crate) fn is_listening(&self) -> bool {
        self.subscriptions > 0
    }

    /// Whether it may see counts of all tenants.
    fn is_admin(&self) -> bool {
        self.client.info().caller.as_ref().is_none_or(|caller| caller.scopes.has(Scope::Admin))
    }

    /// How many steps a request is going to take; see [`cache_engine::LONG_EFFORT`].
    pub(crate) fn effort(&self, turn: &Turn<'_>, command: Option<Command>, request: &Request<'_>) -> usize {
        let Some(command) = command else { return 1 };
        match (command, &self.transaction) {
            (Command::Exec, Some(transaction)) => {
                self.watched.saturating_add(self.effort_of_transaction(turn, transaction))
            }
            (Command::Exec | Command::Unwatch | Command::Discard, _) => self.watched + 1,
            // A line is written for each connection.
            (Command::Client, _) => turn.tenant().clients() * (8 + request.len()),
            (_, Some(_)) => 1,
            (command, None) if is_for_scripts(command) => SCRIPT_EFFORT + request.len(),
            (_, None) => self.effort_of_one(turn, command, request),
        }
    }

    fn effort_of_one(&self, turn: &Turn<'_>, command: Command, request: &Request<'_>) -> usize {
        if !turn.engine.may_be_long(&self.caller, command, request.len()) {
            return request.len();
        }
        match self.identity.put_prefix_on(Some(command), request) {
            Some(prefixed) => turn.engine.effort(&self.caller, command, &prefixed.request.borrow()),
            None => turn.engine.effort(&self.caller, command, request),
        }
    }

    pub(crate) fn trust(&self) -> Trust {
        self.identity.trust
    }

    pub(crate) fn protocol(&self) -> Protocol {
        self.caller.protocol
    }

    /// Handles a request; `command` is what its name stands for.
    pub(crate) fn respond(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Option<Command>,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        if self.has_stale_watches {
            self.end_watch(turn);
        }
        let begun = out.len();
        let next = match self.admit(command, request) {
            Ok(command) => {
                self.client.note_command(command);
                if !self.is_repeated && self.key_sampler.picks() {
                    self.count_keys(command, request);
                }
                self.run(cache, turn, command, request, out)
            }
            Err(refusal) => {
                turn.tally.refused += 1;
                if let Some(command) = command {
                    turn.statistics.count_rejected(command);
                }
                self.refuse_request(&refusal, out)
            }
        };
        self.is_repeated = next == Next::Again;
        if self.is_repeated {
            return next;
        }
        self.end_caching();
        if self.mute != Mute::Off {
            // Confirmations of subscriptions are messages, which are never held back.
            let is_message = command.is_some_and(|command| command.name().ends_with("subscribe"))
                && matches!(out.bytes.get(begun), Some(b'*' | b'>'));
            self.hold_back(out, if is_message { out.len() } else { begun });
        }
        next
    }

    #[cold]
    fn count_keys(&mut self, command: Command, request: &Request<'_>) {
        let prefix = self.identity.prefix();
        let keys = all_keys(Some(command), request).into_iter();
        let mut stored = keys.map(|key| prefix.map_or_else(|| key.to_vec(), |prefix| prefix.with(key)));
        self.key_sampler.count(&self.tenant.hot, self.caller.database, &mut stored, Instant::now());
    }

    /// Handles a request other than a login from an unauthenticated client.
    pub(crate) fn refuse_connection(
        &mut self,
        command: Option<Command>,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        match self.admit(command, request) {
            Err(refusal) => self.refuse_request(&refusal, out),
            // The only other command allowed before authentication is `QUIT`.
            Ok(_) => {
                out.reply(self.caller.protocol).ok();
                Next::Close
            }
        }
    }

    fn refuse_request(&mut self, refusal: &Refusal, out: &mut Output) -> Next {
        if let Some(transaction) = &mut self.transaction {
            transaction.is_spoiled = true;
        }
        out.reply(self.caller.protocol).error(&refusal.text);
        if refusal.ends_connection { Next::Close } else { Next::GoOn }
    }

    /// Returns the request's command if this client may run it now.
    fn admit(&self, command: Option<Command>, request: &Request<'_>) -> Result<Command, Refusal> {
        let Some(command) = command else { return Err(unknown(request)) };
        if !command.takes(request.len()) {
            return Err(CommandError::Arity(command.name().into()).into());
        }
        check_size(command, request)?;
        if self.subscriptions > 0 && self.caller.protocol == Protocol::Two && !is_for_listeners(command) {
            let name = command.name();
            return Err(Refusal::new(format!(
                "ERR Can't execute '{name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
            )));
        }
        if self.is_repeated {
            self.identity.permit(command, request).map_err(Refusal::new)?;
        } else {
            self.identity.admit(Some(command), request).map_err(Refusal::new)?;
        }
        coverage::check(command, request)?;
        Ok(command)
    }

    fn run(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        if self.transaction.is_some() && !transaction::runs_at_once(command) {
            return self.put_off(command, request, out);
        }
        if let Some(words) = coverage::requested_help(command, request) {
            coverage::write_help(command, words, &mut out.reply(self.caller.protocol));
            return Next::GoOn;
        }
        self.run_counted(cache, turn, command, request, out)
    }

    /// Runs a command, counts it, and logs it if it is slow.
    fn run_counted(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        let began_at = turn.statistics.times(command, request).then(Instant::now);
        let begun = out.len();
        let next = self.run_with_prefix(cache, turn, command, request, out);
        if next == Next::Again {
            return next;
        }
        let has_failed = out.bytes.get(begun) == Some(&b'-');
        let took = began_at.map(|at| at.elapsed());
        turn.statistics.count(command, has_failed, took);
        // The commands of a transaction are logged themselves. A setting that is refused may be a password.
        if let Some(took) = took
            && command != Command::Exec
            && !(command == Command::Config && has_failed)
        {
            let now = turn.now;
            turn.statistics.log_if_slow(&self.client, request, took, now);
        }
        next
    }

    fn run_with_prefix(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        // A script sees keys by the names that its client knows. Its commands get the prefix.
        if is_for_scripts(command) {
            return self.run_script_command(cache, turn, command, request, out);
        }
        let Some(prefixed) = self.identity.put_prefix_on(Some(command), request) else {
            return self.run_as_it_is(cache, turn, command, request, out);
        };
        let begun = out.len();
        let next = self.run_as_it_is(cache, turn, command, &prefixed.request.borrow(), out);
        if let Some(prefix) = self.identity.prefix()
            && prefixed.keys_in_reply != KeysIn::Nowhere
        {
            let reply = prefix.take_off(&prefixed.keys_in_reply, out.bytes.get(begun..).unwrap_or_default());
            out.bytes.truncate(begun);
            out.bytes.extend_from_slice(&reply);
        }
        if matches!(next, Next::Wait(_)) {
            self.client.info().keys_in_late_reply = prefixed.keys_in_reply;
        }
        next
    }

    fn run_as_it_is(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        match command.group() {
            Group::Transactions => self.run_transaction_command(cache, turn, command, request, out),
            Group::Connection => self.run_connection_command(cache, turn, command, request, out),
            Group::Server | Group::Cluster | Group::Scripts if !is_for_engine(command) => {
                self.run_server_command(cache, turn, command, request, out);
                Next::GoOn
            }
            _ => self.run_in_engine(turn, command, request, out),
        }
    }

    fn run_in_engine(
        &mut self,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        let mut caller = self.caller;
        caller.is_tracking = self.caching.next_is_tracked();
        let ran = turn.engine.run(&caller, command, request, &mut out.reply(caller.protocol));
        if command.group() == Group::PubSub {
            self.note_subscriptions(turn);
        }
        let flags = command.flags();
        match ran {
            Ran::Refused => turn.tally.refused += 1,
            Ran::Done | Ran::Waits(_) if flags.reads() => turn.tally.reads += 1,
            Ran::Done | Ran::Waits(_) if flags.writes() => turn.tally.writes += 1,
            Ran::Done | Ran::Waits(_) => turn.tally.others += 1,
        }
        match ran {
            Ran::Waits(time) => Next::Wait(time),
            Ran::Done | Ran::Refused => Next::GoOn,
        }
    }

    fn note_subscriptions(&mut self, turn: &Turn<'_>) {
        let count = turn.engine.subscriptions(self.client.id);
        self.subscriptions = count.plain + count.shard;
        self.client.info().subscriptions = self.subscriptions;
    }
}

/// Why a request is refused before it runs.
#[derive(Debug)]
struct Refusal {
    text: String,
    ends_connection: bool,
}

impl Refusal {
    fn new(text: impl Into<String>) -> Refusal {
        Refusal { text: text.into(), ends_connection: false }
    }
}

impl From<CommandError> for Refusal {
    fn from(error: CommandError) -> Refusal {
        Refusal::new(error.to_string())
    }
}

/// The error for an unknown command, which quotes the start of the request.
fn unknown(request: &Request<'_>) -> Refusal {
    const REPEATED: usize = resp::limits::REPEATED_BYTES_MAX;
    let name = request.arg(0);
    // A web page can make a browser send this; nothing that follows may be taken for commands.
    if name.eq_ignore_ascii_case(b"post") || name.eq_ignore_ascii_case(b"host:") {
        return Refusal { text: "ERR this port uses the Redis protocol, not HTTP".to_owned(), ends_connection: true };
    }
    if let Some(lacking) = coverage::unlisted(name) {
        return lacking.into();
    }
    let mut arguments = String::new();
    for argument in request.from(1) {
        if arguments.len() >= REPEATED {
            break;
        }
        arguments.push_str(&format!("'{}' ", truncate_lossy(argument, REPEATED - arguments.len())));
    }
    let name = truncate_lossy(name, REPEATED);
    Refusal::new(format!("ERR unknown command '{name}', with args beginning with: {arguments}"))
}

/// Converts the first `limit` bytes to text for an error message.
fn truncate_lossy(text: &[u8], limit: usize) -> String {
    String::from_utf8_lossy(text.get(..limit).unwrap_or(text)).into_owned()
}

/// Refuses a command about the connection or the server that has too many arguments.
fn check_size(command: Command, request: &Request<'_>) -> Result<(), Refusal> {
    if is_control(command) && (request.len() > CONTROL_ARGUMENTS_MAX || request.payload_bytes() > CONTROL_BYTES_MAX) {
        let name = command.name();
        return Err(Refusal::new(format!(
            "LIMIT '{name}' takes at most {CONTROL_ARGUMENTS_MAX} arguments of {CONTROL_BYTES_MAX} bytes in total"
        )));
    }
    Ok(())
}

/// Commands that are about the connection or the server, and carry no data.
fn is_control(command: Command) -> bool {
    command.group() == Group::Server
        || matches!(command, Command::Client | Command::Hello | Command::Auth | Command::Object)
}

/// Commands that a subscribed RESP2 client may run.
fn is_for_listeners(command: Command) -> bool {
    matches!(
        command,
        Command::Subscribe
            | Command::Unsubscribe
            | Command::Psubscribe
            | Command::Punsubscribe
            | Command::Ssubscribe
            | Command::Sunsubscribe
            | Command::Ping
            | Command::Quit
            | Command::Reset
    )
}

/// Commands of the family `Server` that are about data.
fn is_for_engine(command: Command) -> bool {
    matches!(command, Command::Dbsize | Command::Flushall | Command::Flushdb | Command::Memory | Command::Swapdb)
}

#[cfg(test)]
mod tests;
