//! Who a client is, how its connection is set, and what each of its requests needs.

use crate::backend::{ConnectionSettings, encode};
use crate::cache::Cache;
use crate::clients::Client;
use crate::credentials::{NO_AUTH, by_certificate, identify, let_in};
use crate::prefix::{KeysIn, Prefix};
use crate::services::Rules;
use crate::session::client_name;
use basics::TenantName;
use resp::{Command, Group, Request, Trust};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// What lives in a connection to the backend and would be lost with it.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Bound {
    /// With a password of the backend, which is not kept here.
    pub(super) has_logged_in: bool,
    /// Between `MULTI` or `WATCH` and the end of the transaction.
    pub(super) in_transaction: bool,
    /// Tracking, and other wishes about the connection.
    pub(super) is_special: bool,
    /// `CLIENT REPLY` has switched replies off.
    pub(super) is_muted: bool,
}

impl Bound {
    pub(super) fn is_any(self) -> bool {
        self.has_logged_in || self.in_transaction || self.is_special || self.is_muted
    }
}

/// What a reply of the backend changes about the connection, when it is no error.
#[derive(Debug)]
pub(super) enum Note {
    Nothing,
    Hello(Vec<u8>),
    Select(Vec<u8>),
    Name(Vec<u8>),
}

/// What a request needs.
#[derive(Debug)]
pub(super) enum Plan {
    /// Nothing but a reply.
    Share,
    /// A connection of its own.
    Own(Note),
    /// A connection that passes on everything from here on.
    Pipe,
    /// To speak another version of the protocol, or to hear who the server is. The second is what to send.
    Hello(Option<Vec<u8>>, Vec<u8>),
    /// To be called so.
    Name(Vec<u8>),
    /// A connection that nothing else waits on, since it is to end what others wait for.
    Urgent,
    /// An answer from here.
    Answer(Vec<u8>),
    /// An answer from here, and the end of the connection.
    End(Vec<u8>),
    /// To begin anew, as if it had just connected.
    Reset,
}

pub(super) struct Guest {
    client: Arc<Client>,
    cache: Arc<Cache>,
    pub(super) trust: Trust,
    /// What a stranger hears.
    no_entry: &'static str,
    /// What its service may do, when there are rules for it.
    pub(super) rules: Option<Arc<Rules>>,
    pub(super) settled: ConnectionSettings,
    pub(super) bound: Bound,
    /// Why the last login failed, when nobody has looked at that yet.
    pub(super) failed_login: Option<&'static str>,
    /// Between `MULTI` and `EXEC`: where keys stand in the replies to come.
    queued: Option<Vec<KeysIn>>,
}

impl Guest {
    pub(super) fn new(cache: &Arc<Cache>, client: &Arc<Client>) -> Guest {
        let trust = if cache.auth.is_configured() { Trust::Stranger } else { Trust::Known };
        let mut guest = Guest {
            client: Arc::clone(client),
            cache: Arc::clone(cache),
            trust,
            no_entry: NO_AUTH,
            rules: None,
            settled: ConnectionSettings::default(),
            bound: Bound::default(),
            failed_login: None,
            queued: None,
        };
        client.facts().tenant = Some(cache.tenants.get(&TenantName::default_tenant()));
        if let Some(caller) = by_certificate(&cache.auth, client) {
            guest.no_entry = caller.and_then(|caller| guest.enter(caller)).err().unwrap_or(NO_AUTH);
        }
        guest
    }

    /// What stands before the keys of its service.
    pub(super) fn prefix(&self) -> Option<&Arc<Prefix>> {
        self.rules.as_ref()?.prefix.as_ref()
    }

    /// Notes where keys stand in the reply to a request, and says where they stand in what comes now: between `MULTI` and `EXEC`
    /// replies are put off.
    pub(super) fn put_off(&mut self, command: Option<Command>, keys: KeysIn) -> KeysIn {
        match (command, &mut self.queued) {
            (Some(Command::Multi), queued) => *queued = Some(Vec::new()),
            (Some(Command::Exec), queued) => return KeysIn::Replies(queued.take().unwrap_or_default()),
            (Some(Command::Discard), queued) => *queued = None,
            (_, Some(queued)) => queued.push(keys),
            (_, None) => return keys,
        }
        KeysIn::Nowhere
    }

    /// Decides what a request needs. Logs in when it says so; it may be asked twice of one request.
    pub(super) fn plan(&mut self, command: Option<Command>, request: &Request<'_>) -> Plan {
        let has_tokens = self.cache.auth.is_configured();
        if self.trust == Trust::Stranger && !command.is_some_and(|command| command.flags().is_for_strangers()) {
            return Plan::Answer(self.no_entry());
        }
        let Some(command) = command else { return unlisted(request) };
        let is_word = |place: usize, word: &str| request.arg(place).eq_ignore_ascii_case(word.as_bytes());
        match command {
            Command::Quit => Plan::End(b"+OK\r\n".to_vec()),
            Command::Reset => Plan::Reset,
            Command::Auth if has_tokens => {
                let (user, password) = match request.len() {
                    2 => (b"default".as_slice(), request.arg(1)),
                    _ => (request.arg(1), request.arg(2)),
                };
                Plan::Answer(match self.log_in(user, password) {
                    Ok(()) => b"+OK\r\n".to_vec(),
                    Err(refusal) => format!("-{refusal}\r\n").into_bytes(),
                })
            }
            Command::Hello => self.hello(request),
            Command::Script | Command::Function if is_word(1, "kill") => Plan::Urgent,
            Command::Client if is_word(1, "unpause") => Plan::Urgent,
            Command::Client => self.client_command(request),
            Command::Select => Plan::Own(Note::Select(request.arg(1).to_vec())),
            Command::Auth | Command::Debug | Command::Wait => Plan::Own(Note::Nothing),
            Command::Subscribe
            | Command::Psubscribe
            | Command::Ssubscribe
            | Command::Unsubscribe
            | Command::Punsubscribe
            | Command::Sunsubscribe
            | Command::Monitor => Plan::Pipe,
            Command::Script if is_word(1, "debug") => {
                Plan::Answer(b"-ERR SCRIPT DEBUG is not passed on to a backend\r\n".to_vec())
            }
            command if command.group() == Group::Transactions || command.flags().blocks() => Plan::Own(Note::Nothing),
            _ => Plan::Share,
        }
    }

    fn client_command(&self, request: &Request<'_>) -> Plan {
        let is_word = |word: &str| request.arg(1).eq_ignore_ascii_case(word.as_bytes());
        if is_word("setname") && request.len() == 3 {
            return match client_name(request.arg(2)) {
                Ok(name) => {
                    self.client.facts().name.clone_from(&name);
                    Plan::Name(name.into_bytes())
                }
                Err(error) => Plan::Answer(format!("-{error}\r\n").into_bytes()),
            };
        }
        if is_word("setinfo") {
            return Plan::Answer(b"+OK\r\n".to_vec());
        }
        if is_word("maint_notifications") {
            // They would tell the client of servers behind this address.
            return Plan::Answer(b"-ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.\r\n".to_vec());
        }
        Plan::Own(Note::Nothing)
    }

    /// `HELLO` without the password, which is one of ours and not of the backend, and without a name.
    fn hello(&mut self, request: &Request<'_>) -> Plan {
        let has_tokens = self.cache.auth.is_configured();
        let version = request.get(1).map(<[u8]>::to_vec);
        let mut words: Vec<&[u8]> = request.from(0).take(2).collect();
        let mut place = 2;
        while let Some(word) = request.get(place) {
            if word.eq_ignore_ascii_case(b"auth") {
                if !has_tokens {
                    return Plan::Own(version.map_or(Note::Nothing, Note::Hello));
                }
                if let Err(refusal) = self.log_in(request.arg(place + 1), request.arg(place + 2)) {
                    return Plan::Answer(format!("-{refusal}\r\n").into_bytes());
                }
                place += 3;
            } else if word.eq_ignore_ascii_case(b"setname")
                && let Ok(name) = client_name(request.arg(place + 1))
            {
                self.client.facts().name.clone_from(&name);
                self.settled.name = Some(name.into_bytes());
                place += 2;
            } else {
                words.push(word);
                place += 1;
            }
        }
        if self.trust == Trust::Stranger {
            return Plan::Answer(self.no_entry());
        }
        match version.as_deref() {
            None | Some(b"2" | b"3") => Plan::Hello(version, encode(words)),
            Some(_) => Plan::Answer(b"-NOPROTO unsupported protocol version\r\n".to_vec()),
        }
    }

    fn log_in(&mut self, user: &[u8], password: &[u8]) -> Result<(), &'static str> {
        let caller = identify(&self.cache.auth, &self.client, user, password);
        self.failed_login = caller.as_ref().err().copied();
        self.enter(caller?)
    }

    fn no_entry(&self) -> Vec<u8> {
        format!("-{}\r\n", self.no_entry).into_bytes()
    }

    /// A backend has one set of keys, which is that of the tenant `default`.
    fn enter(&mut self, caller: service::Caller) -> Result<(), &'static str> {
        if caller.tenant != TenantName::default_tenant() {
            return Err(
                "NOPERM the keys of a backend belong to the tenant `default`, for which this token may not act",
            );
        }
        self.rules = let_in(&self.cache, &self.client, caller)?;
        self.trust = Trust::Known;
        Ok(())
    }

    /// Begins anew, as if the client had just connected.
    pub(super) fn reset(&mut self) {
        self.client.facts().forget_caller();
        *self = Guest::new(&self.cache, &self.client);
    }

    /// Lets a request in by the rules of its service. To be asked once of each.
    pub(super) fn admit(&self, command: Option<Command>, request: &Request<'_>, now: Instant) -> Result<(), String> {
        self.rules.as_ref().map_or(Ok(()), |rules| rules.admit(command, request, now))
    }

    /// How long a reply may take.
    pub(super) fn timeout(&self, usual: Duration) -> Duration {
        self.rules.as_ref().and_then(|rules| rules.timeout).unwrap_or(usual)
    }

    /// Notes what a command that is passed on leaves behind in its connection.
    pub(super) fn bind(&mut self, command: Option<Command>, request: &Request<'_>) {
        let is_word = |place: usize, word: &str| request.arg(place).eq_ignore_ascii_case(word.as_bytes());
        match command {
            Some(Command::Auth) => self.bound.has_logged_in = true,
            Some(Command::Hello) => self.bound.has_logged_in |= is_word(2, "auth"),
            Some(Command::Multi | Command::Watch) => self.bound.in_transaction = true,
            Some(Command::Exec | Command::Discard | Command::Unwatch) => self.bound.in_transaction = false,
            Some(Command::Client) if is_word(1, "tracking") => self.bound.is_special = !is_word(2, "off"),
            Some(Command::Client) if is_word(1, "no-evict") || is_word(1, "no-touch") => self.bound.is_special = true,
            _ => {}
        }
    }

    /// Notes what the backend has agreed to.
    pub(super) fn settle(&mut self, note: Note) {
        match note {
            Note::Nothing => {}
            Note::Hello(version) => self.settled.hello = Some(version),
            Note::Select(database) => self.settled.database = Some(database),
            Note::Name(name) => self.settled.name = Some(name),
        }
    }
}

/// Commands that are not in the list: those of newer servers and of modules.
fn unlisted(request: &Request<'_>) -> Plan {
    let is_name = |name: &str| request.arg(0).eq_ignore_ascii_case(name.as_bytes());
    if is_name("sync") || is_name("psync") || is_name("replconf") {
        // What follows would be a copy of all data, and no reply.
        return Plan::Answer(b"-ERR replicas are not served here; connect to the backend itself\r\n".to_vec());
    }
    if is_name("post") || is_name("host:") {
        return Plan::End(b"-ERR this port speaks the protocol of Redis, not HTTP\r\n".to_vec());
    }
    if is_name("waitaof") { Plan::Own(Note::Nothing) } else { Plan::Share }
}
