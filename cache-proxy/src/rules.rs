//! The rules of each service: its allowed commands and keys, its rate limit, and its limit of connections.
//!
//! A service is identified by the name of its token or certificate. One without rules may do everything that the cache
//! supports.
//!
//! Always true of a service that is restricted to some keys, or has a prefix:
//! - a request is admitted only if all keys that it reads or writes are known and have an allowed prefix;
//! - commands that access all keys are refused, unless `commands` names them;
//! - in the embedded cache the same holds for each command of a script.
//!
//! Start at [`Rules::admit`].

pub(crate) mod prefix;

use crate::command::{Outcome, is_for_scripts};
use crate::config::{CacheProxyConfig, ServiceConfig};
use crate::metrics;
use basics::{Allowance, TokenBucket};
use parking_lot::Mutex;
use prefix::Prefix;
use resp::{Command, Group, Request};
use service::Registry;
use service::metrics::Histogram;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// A token bucket that refills at the allowed commands per second, and holds one second's worth.
#[derive(Debug)]
struct Quota {
    per_second: u32,
    started: Instant,
    bucket: Mutex<TokenBucket>,
}

impl Quota {
    fn new(per_second: u32) -> Quota {
        let rate = NonZeroU64::new(per_second.into()).expect("the configuration refuses a rate of 0");
        let bucket = TokenBucket::full(Allowance { per_second: rate, burst: rate.get() }, Duration::ZERO);
        Quota { per_second, started: Instant::now(), bucket: Mutex::new(bucket) }
    }

    fn take(&self, now: Instant) -> bool {
        let mut bucket = self.bucket.lock();
        bucket.refill(now.saturating_duration_since(self.started));
        let is_allowed = bucket.wait_for(1).is_zero();
        if is_allowed {
            bucket.take(1);
        }
        is_allowed
    }
}

/// The rules of one service.
#[derive(Debug)]
pub(crate) struct Rules {
    pub(crate) name: String,
    /// Allowed key prefixes; empty allows all.
    keys: Vec<Vec<u8>>,
    /// What is put before its keys.
    pub(crate) prefix: Option<Arc<Prefix>>,
    /// Names, and `read` and `write`; all are allowed when there is none.
    commands: BTreeSet<String>,
    /// Scripts run in the embedded cache, which applies these rules to each of their commands.
    checks_scripts: bool,
    quota: Option<Quota>,
    connections_max: usize,
    connections: AtomicUsize,
    /// How long a reply of the backend may take.
    pub(crate) timeout: Option<Duration>,
    pub(crate) admitted: AtomicU64,
    pub(crate) refused: AtomicU64,
    /// The outcomes of its commands, in the order of [`Outcome::COUNTED`].
    pub(crate) outcomes: [AtomicU64; Outcome::COUNTED.len()],
    /// How long they took.
    pub(crate) seconds: Option<Histogram>,
}

/// The rules of all services, by their names.
pub(crate) type Services = BTreeMap<String, Arc<Rules>>;

/// Reads them from the configuration.
pub(crate) fn services(cache: &CacheProxyConfig, registry: &Registry) -> Services {
    let checks_scripts = cache.backend.url.is_none();
    cache
        .services
        .iter()
        .map(|config| {
            let seconds = Some(metrics::service_seconds(registry, &config.name));
            (config.name.clone(), Arc::new(Rules { seconds, checks_scripts, ..Rules::new(config) }))
        })
        .collect()
}

impl Rules {
    fn new(config: &ServiceConfig) -> Rules {
        Rules {
            name: config.name.clone(),
            keys: config.keys.iter().map(|key| key.as_bytes().to_vec()).collect(),
            prefix: config.prefix.as_deref().map(|prefix| Arc::new(Prefix::new(prefix))),
            commands: config.commands.iter().map(|name| name.to_ascii_lowercase()).collect(),
            checks_scripts: false,
            quota: config.commands_per_second.map(Quota::new),
            connections_max: config
                .connections
                .map_or(usize::MAX, |count| usize::try_from(count).unwrap_or(usize::MAX)),
            connections: AtomicUsize::new(0),
            timeout: config.timeout.map(|timeout| timeout.0),
            admitted: AtomicU64::new(0),
            refused: AtomicU64::new(0),
            outcomes: Default::default(),
            seconds: None,
        }
    }

    /// Counts the outcome of a command.
    pub(crate) fn count(&self, outcome: Outcome<'_>) {
        if let Some(count) = self.outcomes.get(outcome.position()) {
            count.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Admits a request.
    ///
    /// # Errors
    /// The refusal, as Redis clients know it.
    pub(crate) fn admit(&self, command: Option<Command>, request: &Request<'_>, now: Instant) -> Result<(), String> {
        let admitted = self.permit(command, request).and_then(|()| self.take_quota(command, request, now));
        let count = if admitted.is_ok() { &self.admitted } else { &self.refused };
        count.fetch_add(1, Ordering::Relaxed);
        admitted
    }

    /// Checks a request against all rules but the rate limit.
    pub(crate) fn permit(&self, command: Option<Command>, request: &Request<'_>) -> Result<(), String> {
        if is_free(command, request) {
            return Ok(());
        }
        let name = String::from_utf8_lossy(request.arg(0)).to_ascii_lowercase();
        let is_named = self.commands.contains(&name);
        if !self.commands.is_empty() && !is_named && !command.is_some_and(|command| self.allows_kind(command)) {
            return Err(format!("NOPERM this user has no permissions to run the '{name}' command"));
        }
        if self.prefix.is_some() {
            Prefix::check(command, request)?;
        }
        if self.is_kept_to_some_keys() {
            match self.reach(command, request) {
                Reach::These(keys) if keys.iter().all(|key| self.may_touch(key)) => {}
                Reach::These(_) => {
                    return Err(format!(
                        "NOPERM this user has no permissions to access one of the keys used as arguments; service `{}` may \
                         use keys that begin with {}",
                        self.name,
                        self.beginnings()
                    ));
                }
                Reach::Unknown if is_named => {}
                Reach::Unknown => {
                    return Err(format!(
                        "NOPERM this user has no permissions to run the '{name}' command: it can reach any key, \
                         and service `{}` is restricted to some (cache.services)",
                        self.name
                    ));
                }
            }
        }
        Ok(())
    }

    fn take_quota(&self, command: Option<Command>, request: &Request<'_>, now: Instant) -> Result<(), String> {
        if let Some(quota) = self.quota.as_ref().filter(|quota| !is_free(command, request) && !quota.take(now)) {
            return Err(format!(
                "LIMIT service `{}` exceeded its rate limit of {} commands/s (cache.services); try again in a moment",
                self.name, quota.per_second
            ));
        }
        Ok(())
    }

    fn reach(&self, command: Option<Command>, request: &Request<'_>) -> Reach {
        match command.filter(|command| self.checks_scripts && is_for_scripts(*command)) {
            // These act on the scripts of other services too.
            Some(Command::Script) if request.is_word(1, "flush") || request.is_word(1, "kill") => Reach::Unknown,
            Some(_) => Reach::These(Vec::new()),
            None => reach(command, request),
        }
    }

    fn allows_kind(&self, command: Command) -> bool {
        if self.checks_scripts && is_for_scripts(command) {
            return self.commands.contains("write") || (self.commands.contains("read") && command != Command::Script);
        }
        let flags = command.flags();
        (flags.reads() && self.commands.contains("read"))
            || (flags.writes() && self.commands.contains("write"))
            || (command.group() == Group::Transactions)
    }

    /// Whether there are keys that it must not see.
    pub(crate) fn is_kept_to_some_keys(&self) -> bool {
        !self.keys.is_empty() || self.prefix.is_some()
    }

    fn may_touch(&self, key: &[u8]) -> bool {
        self.keys.is_empty() || self.keys.iter().any(|beginning| key.starts_with(beginning))
    }

    fn beginnings(&self) -> String {
        let shown: Vec<_> = self.keys.iter().map(|key| format!("`{}`", String::from_utf8_lossy(key))).collect();
        shown.join(", ")
    }

    /// Registers a connection; `None` if the service is at its limit.
    pub(crate) fn connect(self: &Arc<Self>) -> Option<ConnectionPermit> {
        let taken = self.connections.fetch_add(1, Ordering::AcqRel);
        let connected = ConnectionPermit(Arc::clone(self));
        (taken < self.connections_max).then_some(connected)
    }
}

/// A connection that counts against its service.
#[derive(Debug)]
pub(crate) struct ConnectionPermit(pub(crate) Arc<Rules>);

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Ordering::AcqRel);
    }
}

/// What a request can touch.
enum Reach {
    /// Keys and channels, or the prefixes that a pattern matches.
    These(Vec<Vec<u8>>),
    Unknown,
}

/// Whether no rule applies to a request.
fn is_free(command: Option<Command>, request: &Request<'_>) -> bool {
    command.is_some_and(|command| is_always_allowed(command) || is_connection_setup(command, request))
}

/// Commands that are about the connection, and show nothing of others.
fn is_always_allowed(command: Command) -> bool {
    matches!(
        command,
        Command::Auth
            | Command::Hello
            | Command::Ping
            | Command::Echo
            | Command::Quit
            | Command::Reset
            | Command::Select
            | Command::Command
            | Command::Time
            | Command::Multi
            | Command::Exec
            | Command::Discard
            | Command::Unwatch
            | Command::Unsubscribe
            | Command::Punsubscribe
            | Command::Sunsubscribe
    )
}

/// What clients send when they connect. Some do not start when it is refused.
fn is_connection_setup(command: Command, request: &Request<'_>) -> bool {
    let words: &[&str] = match command {
        Command::Info => return true,
        Command::Client => &["setname", "setinfo", "getname", "id", "info", "maint_notifications", "reply"],
        Command::Cluster => &["shards", "slots", "nodes", "info"],
        _ => return false,
    };
    words.iter().any(|word| request.arg(1).eq_ignore_ascii_case(word.as_bytes()))
}

fn reach(command: Option<Command>, request: &Request<'_>) -> Reach {
    let Some(command) = command else { return Reach::Unknown };
    match command {
        Command::Publish | Command::Spublish => Reach::These(vec![request.arg(1).to_vec()]),
        Command::Subscribe | Command::Ssubscribe => Reach::These(request.from(1).map(<[u8]>::to_vec).collect()),
        Command::Psubscribe => Reach::These(request.from(1).map(literal).collect()),
        Command::Keys => Reach::These(vec![literal(request.arg(1))]),
        // Without a pattern it finds all.
        Command::Scan => {
            Reach::These(vec![option_values(request, "match").last().copied().map(literal).unwrap_or_default()])
        }
        Command::Client => match request.arg(1).to_ascii_lowercase().as_slice() {
            b"tracking"
                if !option_values(request, "bcast").is_empty() || request.is_word(request.len() - 1, "bcast") =>
            {
                let prefixes: Vec<_> = option_values(request, "prefix").into_iter().map(<[u8]>::to_vec).collect();
                Reach::These(if prefixes.is_empty() { vec![Vec::new()] } else { prefixes })
            }
            b"setname"
            | b"setinfo"
            | b"getname"
            | b"id"
            | b"info"
            | b"tracking"
            | b"trackinginfo"
            | b"caching"
            | b"reply"
            | b"no-evict"
            | b"no-touch"
            | b"maint_notifications" => Reach::These(Vec::new()),
            _ => Reach::Unknown,
        },
        Command::Role | Command::Lastsave | Command::Wait => Reach::These(Vec::new()),
        Command::Sort | Command::SortRo
            if !option_values(request, "by").is_empty() || !option_values(request, "get").is_empty() =>
        {
            Reach::Unknown
        }
        _ if command.group() == Group::Scripts => Reach::Unknown,
        _ => match command.keys(request) {
            positions if positions.is_empty() => Reach::Unknown,
            positions => Reach::These(positions.into_iter().map(|index| request.arg(index).to_vec()).collect()),
        },
    }
}

/// Returns the argument after each occurrence of a keyword.
fn option_values<'r>(request: &Request<'r>, word: &str) -> Vec<&'r [u8]> {
    let positions = (1..request.len()).filter(move |index| request.is_word(*index, word));
    positions.map(|index| request.arg(index + 1)).collect::<Vec<_>>()
}

/// The literal prefix of everything that a pattern matches.
fn literal(pattern: &[u8]) -> Vec<u8> {
    pattern.iter().take_while(|byte| !b"*?[\\".contains(byte)).copied().collect()
}

#[cfg(test)]
mod tests;
