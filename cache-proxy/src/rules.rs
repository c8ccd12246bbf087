//! The rules of each service: its allowed commands and keys, its rate limit, and its limit of connections.
//!
//! A service is identified by the name of its token or certificate. One without rules may do everything that the cache
//! supports.
//!
//! Always true of a service that is restricted to some keys, or has a prefix:
//! - a request is admitted only if all keys that it reads or writes are known and have an allowed prefix;
//! - commands that access all keys are refused, unless `commands` names them;
//! - in the embedded cache the same holds for each command of a script. On a backend, it runs only the scripts that `scripts` lists.
//!
//! Start at [`Rules::admit`].

pub(crate) mod prefix;

use crate::command::{Outcome, is_for_scripts};
use crate::config::{CacheProxyConfig, ServiceConfig};
use crate::limits::REFUSALS_REMEMBERED_MAX;
use crate::metrics;
use basics::{Allowance, TenantName, TokenBucket};
use cache_scripts::digest;
use parking_lot::Mutex;
use prefix::Prefix;
use resp::{Command, Group, Request};
use service::metrics::Histogram;
use service::{Caller, Registry};
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU64;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// The one setting that a restricted service may read and extend. Spring Session does not start otherwise.
pub(crate) const NOTIFICATIONS: &[u8] = b"notify-keyspace-events";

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

/// The rules of one service. Clones share its limits and counts.
#[derive(Debug, Clone)]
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
    /// The prefix separates tenants, which not even a command that is allowed by name may cross.
    is_of_tenant: bool,
    /// The refusals that have been logged as new.
    logged: Arc<Mutex<BTreeSet<String>>>,
    /// The hashes of the scripts that it may run on a backend.
    scripts: BTreeSet<String>,
    quota: Option<Arc<Quota>>,
    connections_max: usize,
    connections: Arc<AtomicUsize>,
    /// How long a reply of the backend may take.
    pub(crate) timeout: Option<Duration>,
    pub(crate) admitted: Arc<AtomicU64>,
    pub(crate) refused: Arc<AtomicU64>,
    /// The outcomes of its commands, in the order of [`Outcome::COUNTED`].
    pub(crate) outcomes: Arc<[AtomicU64; Outcome::COUNTED.len()]>,
    /// How long they took.
    pub(crate) seconds: Option<Histogram>,
}

/// The rules of all services.
pub(crate) struct Services {
    pub(crate) by_name: BTreeMap<String, Arc<Rules>>,
    has_backend: bool,
    has_tenant_prefixes: bool,
}

impl Services {
    pub(crate) fn new(cache: &CacheProxyConfig, registry: &Registry) -> Services {
        let has_backend = cache.backend.url.is_some();
        let mut by_name = BTreeMap::new();
        for config in &cache.services {
            let seconds = Some(metrics::service_seconds(registry, &config.name));
            by_name.insert(
                config.name.clone(),
                Arc::new(Rules { seconds, checks_scripts: !has_backend, ..Rules::new(config) }),
            );
        }
        Services { by_name, has_backend, has_tenant_prefixes: cache.backend.tenant_prefixes }
    }

    /// Tells whether a tenant has keys at the backend.
    pub(crate) fn serves(&self, tenant: &TenantName) -> bool {
        self.has_tenant_prefixes || *tenant == TenantName::default_tenant()
    }

    /// The rules of a caller; `None` if it is unrestricted. At a backend, its tenant comes before its prefix.
    pub(crate) fn for_caller(&self, caller: &Caller) -> Option<Arc<Rules>> {
        let own = self.by_name.get(&*caller.name);
        if !self.has_backend || !self.has_tenant_prefixes || caller.tenant == TenantName::default_tenant() {
            return own.cloned();
        }
        let unlisted = || Rules::new(&ServiceConfig { name: caller.name.to_string(), ..ServiceConfig::default() });
        let mut rules = own.map_or_else(unlisted, |own| Rules::clone(own));
        rules.is_of_tenant = true;
        rules.prefix = Some(Arc::new(Prefix::for_tenant(&caller.tenant, rules.prefix.as_deref())));
        Some(Arc::new(rules))
    }
}

impl Rules {
    fn new(config: &ServiceConfig) -> Rules {
        Rules {
            name: config.name.clone(),
            keys: config.keys.iter().map(|key| key.as_bytes().to_vec()).collect(),
            prefix: config.prefix.as_deref().map(|prefix| Arc::new(Prefix::new(prefix))),
            commands: config.commands.iter().map(|name| name.to_ascii_lowercase()).collect(),
            checks_scripts: false,
            is_of_tenant: false,
            logged: Arc::default(),
            scripts: config.scripts.iter().map(|hash| hash.to_ascii_lowercase()).collect(),
            quota: config.commands_per_second.map(Quota::new).map(Arc::new),
            connections_max: config
                .connections
                .map_or(usize::MAX, |count| usize::try_from(count).unwrap_or(usize::MAX)),
            connections: Arc::default(),
            timeout: config.timeout.map(|timeout| timeout.0),
            admitted: Arc::default(),
            refused: Arc::default(),
            outcomes: Arc::default(),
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
        let permitted = self.permit(command, request);
        if let Err(refusal) = &permitted {
            self.log(refusal);
        }
        let admitted = permitted.and_then(|()| self.take_quota(command, request, now));
        let count = if admitted.is_ok() { &self.admitted } else { &self.refused };
        count.fetch_add(1, Ordering::Relaxed);
        admitted
    }

    /// Logs a refusal, since some clients swallow the error: Spring's rate limiter then admits every request.
    fn log(&self, refusal: &str) {
        let is_new = {
            let mut logged = self.logged.lock();
            logged.len() < REFUSALS_REMEMBERED_MAX && logged.insert(refusal.to_owned())
        };
        // Each of these lines has its own rate limit, so a frequent refusal does not hide the hash of another script.
        if is_new {
            tracing::warn!(service = self.name, refusal, "the cache refused a command");
        } else {
            tracing::warn!(service = self.name, refusal, "the cache refused a command again");
        }
    }

    /// Checks a request against all rules but the rate limit.
    pub(crate) fn permit(&self, command: Option<Command>, request: &Request<'_>) -> Result<(), String> {
        if is_free(command, request) {
            return Ok(());
        }
        let name = String::from_utf8_lossy(request.arg(0)).to_ascii_lowercase();
        let is_named = self.commands.contains(&name);
        let may_reach_any_key = is_named && !self.is_of_tenant;
        if !self.checks_scripts
            && !may_reach_any_key
            && let Some(command) = command.filter(|command| is_for_scripts(*command))
            && (self.is_kept_to_some_keys() || !(self.commands.is_empty() || self.allows_kind(command)))
        {
            return self.permit_script(command, request);
        }
        if !self.commands.is_empty() && !is_named && !command.is_some_and(|command| self.allows_kind(command)) {
            return Err(format!("NOPERM this user has no permissions to run the '{name}' command"));
        }
        if self.prefix.is_some() {
            Prefix::check(command, request)?;
        }
        if self.is_kept_to_some_keys() {
            match self.reach(command, request) {
                Reach::These(keys) => self.permit_keys(keys.iter().map(Vec::as_slice))?,
                Reach::Unknown if may_reach_any_key => {}
                Reach::Unknown => return Err(self.reaches_any_key(&name)),
            }
        }
        Ok(())
    }

    fn permit_keys<'k>(&self, mut keys: impl Iterator<Item = &'k [u8]>) -> Result<(), String> {
        if keys.all(|key| self.may_touch(key)) {
            return Ok(());
        }
        Err(format!(
            "NOPERM this user has no permissions to access one of the keys used as arguments; service `{}` may use keys that \
             begin with {}",
            self.name,
            self.beginnings()
        ))
    }

    /// Checks a command for scripts that goes to a backend, where no rule can follow the script.
    fn permit_script(&self, command: Command, request: &Request<'_>) -> Result<(), String> {
        let hash = match command {
            Command::Script if request.is_word(1, "exists") => return Ok(()),
            Command::Script if request.is_word(1, "load") => digest(request.arg(2)).to_vec(),
            Command::Script => return Err(self.reaches_any_key("script")),
            Command::Eval | Command::EvalRo => digest(request.arg(1)).to_vec(),
            _ => request.arg(1).iter().take(64).map(u8::to_ascii_lowercase).collect(),
        };
        let hash = hash.escape_ascii().to_string();
        if !self.scripts.contains(&hash) {
            return Err(format!(
                "NOPERM the script {hash} can reach any key of the backend, and service `{}` is restricted; if you trust the \
                 script, add that hash to the service's `scripts` (cache.services)",
                self.name
            ));
        }
        self.permit_keys(command.keys(request).into_iter().map(|index| request.arg(index)))
    }

    fn reaches_any_key(&self, name: &str) -> String {
        format!(
            "NOPERM this user has no permissions to run the '{name}' command: it can reach any key, and service `{}` is \
             restricted to some (cache.services)",
            self.name
        )
    }

    /// Tells whether a request may only add kinds of keyspace notifications, because other services may need the rest.
    pub(crate) fn only_adds_notifications(&self, request: &Request<'_>) -> bool {
        self.is_kept_to_some_keys() && request.is_word(1, "set") && is_for_notifications(request)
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
        Command::Config if is_for_notifications(request) => Reach::These(Vec::new()),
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

/// Whether a `CONFIG` request reads or sets [`NOTIFICATIONS`], and nothing else.
fn is_for_notifications(request: &Request<'_>) -> bool {
    let has_form =
        (request.is_word(1, "get") && request.len() == 3) || (request.is_word(1, "set") && request.len() == 4);
    has_form && request.arg(2).eq_ignore_ascii_case(NOTIFICATIONS)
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
