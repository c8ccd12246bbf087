//! Who a client is, how its connection is set up, and what each of its requests needs.
//!
//! Start at [`ClientState::plan`].

use crate::backend::{ConnectionSettings, encode};
use crate::cache::Cache;
use crate::command::OK;
use crate::credentials::{Identity, NO_AUTH, by_certificate, identify};
use crate::rules::prefix::KeysIn;
use crate::tenants::clients::{Client, client_name};
use basics::TenantName;
use resp::{Command, Group, Request, Trust};
use std::sync::Arc;
use std::time::Duration;

/// State that ties a client to its dedicated connection, and would be lost with that connection.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct ServerState {
    /// The client has sent a password of the backend, which the proxy does not keep.
    has_logged_in: bool,
    pub(super) in_multi: bool,
    pub(super) is_watching: bool,
    /// Tracking, or another flag of the connection.
    pub(super) has_flags: bool,
    /// A setting was queued in a transaction, so only the server knows whether it has taken effect.
    pub(super) has_unknown_settings: bool,
    /// The proxy drops the replies itself. They need the flow control of a dedicated connection all the same.
    mute: Mute,
}

/// Which replies `CLIENT REPLY` has switched off.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Mute {
    #[default]
    None,
    Next,
    All,
}

impl ServerState {
    pub(super) fn exists(self) -> bool {
        self.has_flags || self.exists_besides_flags()
    }

    pub(super) fn exists_besides_flags(self) -> bool {
        self.has_logged_in || self.in_transaction() || self.has_unknown_settings || self.mute != Mute::None
    }

    pub(super) fn in_transaction(self) -> bool {
        self.in_multi || self.is_watching
    }

    /// Notes what a command leaves behind on its connection.
    pub(super) fn note(&mut self, command: Option<Command>, request: &Request<'_>) {
        match command {
            Some(Command::Auth) => self.has_logged_in = true,
            Some(Command::Hello) => self.has_logged_in |= request.is_word(2, "auth"),
            Some(Command::Multi) => self.in_multi = true,
            // The server refuses these, and the transaction stays open.
            Some(Command::Discard | Command::Unwatch) if request.len() > 1 => {}
            Some(Command::Watch) if !self.in_multi => self.is_watching = true,
            Some(Command::Unwatch) if !self.in_multi => self.is_watching = false,
            Some(Command::Exec | Command::Discard) if self.in_multi => {
                self.in_multi = false;
                self.is_watching = false;
            }
            Some(Command::Client) if request.is_word(1, "tracking") => self.has_flags = !request.is_word(2, "off"),
            Some(Command::Client) if request.is_word(1, "no-evict") || request.is_word(1, "no-touch") => {
                self.has_flags = true
            }
            _ => {}
        }
    }
}

/// A change of the [`ConnectionSettings`].
#[derive(Debug)]
pub(super) enum Setting {
    Protocol(Vec<u8>),
    Database(Vec<u8>),
    Name(Vec<u8>),
}

impl Setting {
    pub(super) fn apply(self, settings: &mut ConnectionSettings) {
        match self {
            Setting::Protocol(version) => settings.hello = Some(version),
            Setting::Database(database) => settings.database = Some(database),
            Setting::Name(name) => settings.name = Some(name),
        }
    }
}

/// What a request needs.
#[derive(Debug)]
pub(super) enum Plan {
    /// Any connection.
    Stateless,
    /// The dedicated connection. The setting applies if the request succeeds.
    Stateful(Option<Setting>),
    /// The dedicated connection, on which everything is passed on from then on.
    Subscribe,
    /// `HELLO`, to be sent as `request`, or as `named_request` over a dedicated connection.
    Hello {
        version: Option<Vec<u8>>,
        request: Vec<u8>,
        named_request: Vec<u8>,
    },
    SetName(Vec<u8>),
    /// A new connection, because it ends or shows what other requests are waiting for.
    Urgent,
    /// This reply of the proxy.
    Reply(Vec<u8>),
    /// No reply at all.
    Silence,
    /// This reply of the proxy, and then the end of the connection.
    End(&'static [u8]),
    /// The state of a client that has just connected.
    Reset,
}

pub(super) struct ClientState {
    client: Arc<Client>,
    cache: Arc<Cache>,
    pub(super) identity: Identity,
    pub(super) settings: ConnectionSettings,
    pub(super) server_state: ServerState,
    /// Why the last login failed, until the delay for that has been applied.
    pub(super) failed_login: Option<&'static str>,
    /// Between `MULTI` and `EXEC`: where the deferred replies name keys.
    queued_keys: Vec<KeysIn>,
}

impl ClientState {
    pub(super) fn new(cache: &Arc<Cache>, client: &Arc<Client>) -> ClientState {
        let mut state = ClientState {
            client: Arc::clone(client),
            cache: Arc::clone(cache),
            identity: Identity::new(&cache.auth),
            settings: ConnectionSettings::default(),
            server_state: ServerState::default(),
            failed_login: None,
            queued_keys: Vec::new(),
        };
        client.info().tenant = Some(cache.tenants.get(&TenantName::default_tenant()));
        if let Some(caller) = by_certificate(&cache.auth, client) {
            state.identity.no_entry = caller.and_then(|caller| state.enter(caller)).err().unwrap_or(NO_AUTH);
        }
        state
    }

    /// Returns to the state of a client that has just connected.
    pub(super) fn reset(&mut self) {
        self.client.info().forget_caller();
        *self = ClientState::new(&self.cache, &self.client);
    }

    /// Returns how long a reply may take.
    pub(super) fn timeout(&self, default: Duration) -> Duration {
        self.identity.rules.as_ref().and_then(|rules| rules.timeout).unwrap_or(default)
    }

    /// Tells whether the reply to the current request is switched off. Must be called once for each reply.
    pub(super) fn take_mute(&mut self) -> bool {
        let mute = self.server_state.mute;
        if mute == Mute::Next {
            self.server_state.mute = Mute::None;
        }
        mute != Mute::None
    }

    /// Returns where the next reply names keys, given where the reply to this command does: a transaction defers replies to
    /// `EXEC`. Must be called before [`ServerState::note`].
    pub(super) fn keys_in_reply(&mut self, command: Option<Command>, keys: &KeysIn) -> KeysIn {
        match command {
            _ if !self.server_state.in_multi || self.identity.prefix().is_none() => return keys.clone(),
            Some(Command::Exec) => return KeysIn::Replies(std::mem::take(&mut self.queued_keys)),
            Some(Command::Discard) => self.queued_keys.clear(),
            // The server refuses these without queueing them.
            Some(Command::Multi | Command::Watch) => {}
            _ => self.queued_keys.push(keys.clone()),
        }
        KeysIn::Nowhere
    }

    /// Decides what an admitted request needs, and carries out logins. A request that has to wait is planned again.
    #[inline]
    pub(super) fn plan(&mut self, command: Option<Command>, request: &Request<'_>) -> Plan {
        let Some(command) = command else { return plan_unlisted(request) };
        match command {
            Command::Quit => Plan::End(OK),
            Command::Reset => Plan::Reset,
            Command::Auth if self.cache.auth.is_configured() => {
                let (user, password) = match request.len() {
                    2 => (b"default".as_slice(), request.arg(1)),
                    _ => (request.arg(1), request.arg(2)),
                };
                self.log_in(user, password).map_or_else(error, |()| Plan::Reply(OK.to_vec()))
            }
            Command::Hello => self.plan_hello(request),
            Command::Script | Command::Function if request.is_word(1, "kill") => Plan::Urgent,
            Command::Function if request.is_word(1, "stats") => Plan::Urgent,
            Command::Config if self.identity.only_adds_notifications(request) => {
                if self.server_state.in_multi {
                    return error("ERR a restricted service cannot set notify-keyspace-events in a transaction");
                }
                Plan::Urgent
            }
            Command::Client => self.plan_client_command(request),
            Command::Select => Plan::Stateful(Some(Setting::Database(request.arg(1).to_vec()))),
            Command::Auth | Command::Debug | Command::Wait => Plan::Stateful(None),
            Command::Subscribe
            | Command::Psubscribe
            | Command::Ssubscribe
            | Command::Unsubscribe
            | Command::Punsubscribe
            | Command::Sunsubscribe
            | Command::Monitor => Plan::Subscribe,
            Command::Script if request.is_word(1, "debug") => error("ERR SCRIPT DEBUG is not supported with a backend"),
            Command::Set if request.len() > 5 && !self.server_state.in_multi && has_two_replies(request) => {
                error(resp::BAD_DIGEST)
            }
            command if command.group() == Group::Transactions || command.flags().blocks() => Plan::Stateful(None),
            _ => Plan::Stateless,
        }
    }

    fn plan_client_command(&mut self, request: &Request<'_>) -> Plan {
        match request.arg(1).get(..32).unwrap_or(request.arg(1)).to_ascii_lowercase().as_slice() {
            b"setname" if request.len() == 3 => match client_name(request.arg(2)) {
                Ok(name) => {
                    self.client.info().name.clone_from(&name);
                    Plan::SetName(name.into_bytes())
                }
                Err(refusal) => error(&refusal),
            },
            b"setinfo" => Plan::Reply(OK.to_vec()),
            // The notifications would name servers behind this address.
            b"maint_notifications" => error("ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP."),
            b"unpause" => Plan::Urgent,
            b"reply" => self.plan_mute(request.arg(2)),
            _ => Plan::Stateful(None),
        }
    }

    fn plan_mute(&mut self, mode: &[u8]) -> Plan {
        let mute = &mut self.server_state.mute;
        if mode.eq_ignore_ascii_case(b"off") || mode.eq_ignore_ascii_case(b"skip") {
            *mute = if mode.eq_ignore_ascii_case(b"off") || *mute == Mute::All { Mute::All } else { Mute::Next };
            return Plan::Silence;
        }
        *mute = Mute::None;
        if mode.eq_ignore_ascii_case(b"on") { Plan::Reply(OK.to_vec()) } else { error("ERR syntax error") }
    }

    /// Takes the name out of `HELLO`, and the password if it is a token of this process.
    fn plan_hello(&mut self, request: &Request<'_>) -> Plan {
        let version = request.get(1).map(<[u8]>::to_vec);
        let mut words: Vec<&[u8]> = request.from(0).take(2).collect();
        let mut index = 2;
        let mut naming = Vec::new();
        while let Some(word) = request.get(index) {
            if word.eq_ignore_ascii_case(b"auth") {
                if !self.cache.auth.is_configured() {
                    return Plan::Stateful(version.map(Setting::Protocol));
                }
                if let Err(refusal) = self.log_in(request.arg(index + 1), request.arg(index + 2)) {
                    return error(refusal);
                }
                index += 3;
            } else if word.eq_ignore_ascii_case(b"setname")
                && let Ok(name) = client_name(request.arg(index + 1))
            {
                self.client.info().name.clone_from(&name);
                self.settings.name = Some(name.into_bytes());
                naming = vec![word, request.arg(index + 1)];
                index += 2;
            } else {
                words.push(word);
                index += 1;
            }
        }
        match version.as_deref() {
            _ if self.identity.trust == Trust::Anonymous => error(self.identity.no_entry),
            None | Some(b"2" | b"3") => {
                let named_request = encode([words.as_slice(), &naming].concat());
                Plan::Hello { version, request: encode(words), named_request }
            }
            Some(_) => error("NOPROTO unsupported protocol version"),
        }
    }

    fn log_in(&mut self, user: &[u8], password: &[u8]) -> Result<(), &'static str> {
        let caller = identify(&self.cache.auth, &self.client, user, password);
        self.failed_login = caller.as_ref().err().copied();
        self.enter(caller?)
    }

    fn enter(&mut self, caller: service::Caller) -> Result<(), &'static str> {
        if !self.cache.services.serves(&caller.tenant) {
            let refusal = "NOPERM the keys of a backend belong to the tenant `default`; set cache.backend.tenant_prefixes to \
                           serve other tenants too";
            tracing::warn!(service = &*caller.name, refusal, "the cache refused a login");
            return Err(refusal);
        }
        self.identity.enter(&self.cache, &self.client, caller)
    }
}

fn error(text: &str) -> Plan {
    Plan::Reply(format!("-{text}\r\n").into_bytes())
}

/// Plans commands that are not in the list: those of newer servers and of modules.
fn plan_unlisted(request: &Request<'_>) -> Plan {
    if request.is_word(0, "sync") || request.is_word(0, "psync") || request.is_word(0, "replconf") {
        // The server would send a copy of all data, which is no reply.
        return error("ERR replication is not supported through the proxy; connect to the backend directly");
    }
    if request.is_word(0, "post") || request.is_word(0, "host:") {
        return Plan::End(b"-ERR this port uses the Redis protocol, not HTTP\r\n");
    }
    if request.is_word(0, "waitaof") { Plan::Stateful(None) } else { Plan::Stateless }
}

/// Whether a `SET` has `GET` and a digest of the wrong length. Redis 8.8 then sends the old value and an error, and each
/// later reply on a shared connection would go to the wrong request.
fn has_two_replies(request: &Request<'_>) -> bool {
    let mut options = request.from(3).zip(request.from(4));
    options.any(|(word, digest)| {
        (word.eq_ignore_ascii_case(b"ifdeq") || word.eq_ignore_ascii_case(b"ifdne"))
            && digest.len() != resp::DIGEST_BYTES
    }) && request.from(3).any(|word| word.eq_ignore_ascii_case(b"get"))
}
