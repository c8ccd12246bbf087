//! Authentication and connection setup: `HELLO`, `AUTH`, `SELECT`, `RESET`, and related commands.
//!
//! A login happens between two turns, because it may switch to another tenant's engine, and the reply to a wrong
//! password is delayed.

use super::{Next, Session};
use crate::cache::Cache;
use crate::credentials::{NO_AUTH, WRONG_PASSWORD, by_certificate, identify, punish};
use crate::embedded::output::Output;
use crate::tenants::Turn;
use crate::tenants::clients::client_name;
use basics::TenantName;
use cache_engine::limits::DATABASES;
use resp::{Command, Protocol, Reply, Request, Trust, parse_integer};
use service::Caller;
use std::sync::Arc;

const NOT_CONFIGURED: &str = "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?";
const HELLO_FIRST: &str = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time";

/// Whether a command is handled by [`Session::log_in`], and not in a turn.
pub(crate) fn is_login(command: Command) -> bool {
    matches!(command, Command::Auth | Command::Hello | Command::Reset)
}

impl Session {
    /// Handles a command that is about who the client is.
    pub(crate) async fn log_in(
        &mut self,
        cache: &Cache,
        command: Option<Command>,
        request: &Request<'_>,
        out: &mut Output,
    ) {
        let begun = out.len();
        match self.admit(command, request) {
            Err(refusal) => {
                self.refuse_request(&refusal, out);
            }
            Ok(Command::Reset) => {
                self.reset(cache).await;
                // After this reply, a message would be mistaken for the reply to the next command.
                out.take_mail(&self.client.mailbox);
                out.reply(self.caller.protocol).simple("RESET");
            }
            Ok(_) if self.transaction.is_some() => {
                let refusal = super::Refusal::new("ERR Command not allowed inside a transaction");
                self.refuse_request(&refusal, out);
            }
            Ok(Command::Auth) => {
                let outcome = match request.len() {
                    2 => self.take_password(cache, b"default", request.arg(1)).await,
                    3 => self.take_password(cache, request.arg(1), request.arg(2)).await,
                    _ => Err("ERR syntax error"),
                };
                match outcome {
                    Ok(()) => out.reply(self.caller.protocol).ok(),
                    Err(refusal) => out.reply(self.caller.protocol).error(refusal),
                }
            }
            Ok(_) => self.hello(cache, request, out).await,
        }
        self.end_caching();
        self.hold_back(out, begun);
    }

    pub(super) fn run_connection_command(
        &mut self,
        cache: &Cache,
        turn: &mut Turn<'_>,
        command: Command,
        request: &Request<'_>,
        out: &mut Output,
    ) -> Next {
        turn.tally.others += 1;
        let mut reply = out.reply(self.caller.protocol);
        match command {
            Command::Ping => self.ping(request, &mut reply),
            Command::Echo => reply.bulk(request.arg(1)),
            Command::Quit => {
                reply.ok();
                return Next::Close;
            }
            Command::Select => self.select(request, &mut reply),
            Command::Client => self.run_client_command(cache, turn, request, &mut reply),
            // The others are logins, which are not queued in a transaction.
            _ => reply.error("ERR Command not allowed inside a transaction"),
        }
        Next::GoOn
    }

    fn ping(&self, request: &Request<'_>, reply: &mut Reply<'_>) {
        if request.len() > 2 {
            return reply.error("ERR wrong number of arguments for 'ping' command");
        }
        if self.subscriptions > 0 && self.caller.protocol == Protocol::Two {
            reply.array(2);
            reply.bulk(b"pong");
            return reply.bulk(request.arg(1));
        }
        match request.get(1) {
            Some(text) => reply.bulk(text),
            None => reply.simple("PONG"),
        }
    }

    fn select(&mut self, request: &Request<'_>, reply: &mut Reply<'_>) {
        let Some(number) = parse_integer(request.arg(1)) else {
            return reply.error("ERR value is not an integer or out of range");
        };
        match usize::try_from(number).ok().filter(|number| *number < DATABASES) {
            None => reply.error("ERR DB index is out of range"),
            Some(number) => {
                self.caller.database = number;
                self.client.info().database = number;
                reply.ok();
            }
        }
    }

    /// Authenticates a password as a token.
    async fn take_password(&mut self, cache: &Cache, user: &[u8], password: &[u8]) -> Result<(), &'static str> {
        if !cache.auth.is_configured() {
            // Redis without a password takes any for the default user, and none without a name.
            return if user == b"default" { Err(NOT_CONFIGURED) } else { Err(WRONG_PASSWORD) };
        }
        match identify(&cache.auth, &self.client, user, password) {
            Ok(caller) => self.enter(cache, caller, String::from_utf8_lossy(user).into_owned()),
            Err(refusal) => {
                punish(&cache.auth, &self.client, refusal).await;
                Err(refusal)
            }
        }
    }

    /// Takes a certificate for a login, when the configuration names it.
    pub(super) fn log_in_by_certificate(&mut self, cache: &Cache) {
        if let Some(caller) = by_certificate(&cache.auth, &self.client) {
            let entered = caller.and_then(|caller| {
                let name = caller.name.to_string();
                self.enter(cache, caller, name)
            });
            self.identity.no_entry = entered.err().unwrap_or(NO_AUTH);
        }
    }

    fn enter(&mut self, cache: &Cache, caller: Caller, user: String) -> Result<(), &'static str> {
        let tenant = caller.tenant.clone();
        self.identity.enter(cache, &self.client, caller)?;
        self.become_tenant(cache, &tenant);
        self.client.note_tenant(&tenant);
        self.client.info().tenant = Some(Arc::clone(&self.tenant));
        self.client.info().user = user;
        Ok(())
    }

    fn become_tenant(&mut self, cache: &Cache, name: &TenantName) {
        if *name == self.tenant.name {
            return;
        }
        // Its subscriptions and watches belong to its previous tenant.
        self.tenant.forget(self.client.id);
        self.subscriptions = 0;
        self.watched = 0;
        self.tenant = cache.tenants.get(name);
        self.client.info().subscriptions = 0;
    }

    /// Resets the session, as if the client had just connected.
    async fn reset(&mut self, cache: &Cache) {
        self.transaction = None;
        self.tenant.forget(self.client.id);
        self.subscriptions = 0;
        self.watched = 0;
        self.caching = Default::default();
        self.mute = Default::default();
        self.set_protocol(Protocol::Two).await;
        if cache.auth.is_configured() {
            self.identity.trust = Trust::Anonymous;
            self.identity.rules = None;
            self.client.info().tenant = None;
        }
        self.caller.database = 0;
        {
            let mut info = self.client.info();
            info.name.clear();
            info.database = 0;
            info.subscriptions = 0;
            info.is_in_transaction = false;
            info.forget_caller();
        }
        self.become_tenant(cache, &TenantName::default_tenant());
        self.log_in_by_certificate(cache);
    }

    async fn set_protocol(&mut self, protocol: Protocol) {
        self.caller.protocol = protocol;
        self.client.info().protocol = protocol;
        self.tenant.turn().await.engine.set_protocol(self.client.id, protocol);
    }

    async fn hello(&mut self, cache: &Cache, request: &Request<'_>, out: &mut Output) {
        match self.greet(cache, request).await {
            Err(refusal) => out.reply(self.caller.protocol).error(&refusal),
            Ok(protocol) => {
                self.set_protocol(protocol).await;
                self.introduce(&mut out.reply(protocol));
            }
        }
    }

    /// Reads `HELLO [2|3] [AUTH user password] [SETNAME name]`.
    async fn greet(&mut self, cache: &Cache, request: &Request<'_>) -> Result<Protocol, String> {
        let protocol = match request.get(1) {
            None => self.caller.protocol,
            Some(b"2") => Protocol::Two,
            Some(b"3") => Protocol::Three,
            Some(other) if parse_integer(other).is_none() => {
                return Err("ERR Protocol version is not an integer or out of range".to_owned());
            }
            Some(_) => return Err("NOPROTO unsupported protocol version".to_owned()),
        };
        let mut index = 2;
        let mut name = None;
        while let Some(word) = request.get(index) {
            let left = request.len() - index - 1;
            if word.eq_ignore_ascii_case(b"auth") && left >= 2 {
                self.take_password(cache, request.arg(index + 1), request.arg(index + 2)).await?;
                index += 3;
            } else if word.eq_ignore_ascii_case(b"setname") && left >= 1 {
                name = Some(client_name(request.arg(index + 1))?);
                index += 2;
            } else {
                return Err(format!("ERR Syntax error in HELLO option '{}'", String::from_utf8_lossy(word)));
            }
        }
        if self.identity.trust == Trust::Anonymous {
            let refusal = if self.identity.no_entry == NO_AUTH { HELLO_FIRST } else { self.identity.no_entry };
            return Err(refusal.to_owned());
        }
        if let Some(name) = name {
            self.client.info().name = name;
        }
        Ok(protocol)
    }

    fn introduce(&self, reply: &mut Reply<'_>) {
        reply.map(7);
        let words = [("server", "redis"), ("version", cache_scripts::REDIS_VERSION)];
        for (name, word) in &words {
            for text in &[name, word] {
                reply.bulk(text.as_bytes());
            }
        }
        reply.bulk(b"proto");
        reply.integer(if reply.protocol() == Protocol::Three { 3 } else { 2 });
        reply.bulk(b"id");
        reply.integer(i64::try_from(self.client.id).unwrap_or(i64::MAX));
        let words = [("mode", "standalone"), ("role", "master")];
        for (name, word) in &words {
            for text in &[name, word] {
                reply.bulk(text.as_bytes());
            }
        }
        reply.bulk(b"modules");
        reply.array(0);
    }
}
