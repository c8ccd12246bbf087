//! What operators see of individual commands: the live tail, the most requested keys, and spans.
//!
//! The code that answers a client reports each command to its [`Sampler`]. Without viewers this costs only a check of
//! whether the reply was an error or slow.
//!
//! Always true: of the data that clients send, only key names are ever shown.
//!
//! Start at [`Sampler::note`].

mod hot_keys;
mod spans;
mod tail;

use crate::limits::{COMMANDS_PER_SPAN, SHOWN_KEY_BYTES, SLOW_COMMAND};
use crate::tenants::clients::Client;
use basics::{Clock, TenantName};
pub(crate) use hot_keys::HotKeys;
use resp::{Command, Request};
use service::telemetry::TraceContext;
use spans::Spans;
use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
pub(crate) use tail::{Filter, Tail};
use tokio::time::Instant;

/// What was asked, and when: the command and the beginning of its first key.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Asked {
    at: Instant,
    command: Option<Command>,
    length: u8,
    key: [u8; SHOWN_KEY_BYTES],
}

impl Asked {
    pub(crate) fn of(command: Option<Command>, request: &Request<'_>, at: Instant) -> Asked {
        let key = first_key(command, request);
        let mut asked = Asked { at, command, length: 0, key: [0; SHOWN_KEY_BYTES] };
        if let Some(key) = key {
            let length = key.len().min(SHOWN_KEY_BYTES);
            if let (Some(to), Some(from)) = (asked.key.get_mut(..length), key.get(..length)) {
                to.copy_from_slice(from);
            }
            asked.length = u8::try_from(length).unwrap_or(u8::MAX);
        }
        asked
    }

    pub(crate) fn at(&self) -> Instant {
        self.at
    }

    pub(crate) fn command(&self) -> Option<Command> {
        self.command
    }

    /// Unknown command names are unbounded, so they share one name.
    fn name(&self) -> &'static str {
        self.command.map_or("other", Command::name)
    }

    /// The beginning of its first key.
    pub(crate) fn key(&self) -> &[u8] {
        self.key.get(..usize::from(self.length)).unwrap_or_default()
    }

    /// The key's prefix before its first colon, if it can name a group instead of a single item.
    fn namespace(&self) -> Option<&str> {
        let (name, _) = std::str::from_utf8(self.key()).ok()?.split_once(':')?;
        let is_plain = |sign: char| sign.is_ascii_alphabetic() || matches!(sign, '-' | '_');
        (!name.is_empty() && name.len() <= 32 && name.chars().all(is_plain)).then_some(name)
    }

    /// Whether it may block, so that its duration depends on other clients.
    fn may_wait(&self) -> bool {
        self.command.is_some_and(|command| command.flags().blocks() || command == Command::Wait)
    }
}

/// The first key that a request names.
pub(crate) fn first_key<'r>(command: Option<Command>, request: &Request<'r>) -> Option<&'r [u8]> {
    match command {
        // Commands of modules have their key in front.
        None => request.get(1),
        Some(command) if command.key_places().first == 1 => request.get(1),
        Some(command) => command.keys(request).first().map(|place| request.arg(*place)),
    }
}

/// The outcome of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome<'a> {
    Done,
    Hit,
    Miss,
    /// Answered with a value that is kept here.
    NearHit,
    /// Refused or failed, with the word that errors of Redis begin with.
    Error(&'a str),
}

impl<'a> Outcome<'a> {
    /// As metrics name them, which know all errors together.
    pub(crate) const COUNTED: [&'static str; 5] = ["ok", "hit", "miss", "near_hit", "error"];

    /// The index of its name in that list.
    pub(crate) fn place(self) -> usize {
        match self {
            Outcome::Done => 0,
            Outcome::Hit => 1,
            Outcome::Miss => 2,
            Outcome::NearHit => 3,
            Outcome::Error(_) => 4,
        }
    }

    /// What the beginning of a reply says.
    pub(crate) fn of(command: Option<Command>, reply: &'a [u8]) -> Outcome<'a> {
        match reply {
            [b'-', text @ ..] => Outcome::Error(first_word(text)),
            _ if !command.is_some_and(|command| command.flags().reads()) => Outcome::Done,
            [b'_', ..] | [b'$' | b'*', b'-', ..] => Outcome::Miss,
            _ => Outcome::Hit,
        }
    }

    fn name(self) -> &'a str {
        match self {
            Outcome::Done => "ok",
            Outcome::Hit => "hit",
            Outcome::Miss => "miss",
            Outcome::NearHit => "near_hit",
            Outcome::Error(word) => word,
        }
    }
}

/// `WRONGTYPE` of `WRONGTYPE Operation against ...`. Scripts choose their own texts, and those are not shown.
fn first_word(text: &[u8]) -> &str {
    let end = text.iter().position(|byte| !byte.is_ascii_uppercase()).unwrap_or(text.len());
    let word = text.get(..end).and_then(|word| std::str::from_utf8(word).ok()).unwrap_or_default();
    if (2..=24).contains(&word.len()) { word } else { "ERR" }
}

/// One command that was answered.
#[derive(Debug, Clone)]
pub(crate) struct Seen<'a> {
    pub(crate) service: Cow<'a, str>,
    pub(crate) tenant: &'a TenantName,
    pub(crate) asked: &'a Asked,
    pub(crate) outcome: Outcome<'a>,
    pub(crate) took: Duration,
}

/// The shared target of all samplers.
pub(crate) struct Observed {
    pub(crate) tail: Tail,
    pub(crate) hot: HotKeys,
    spans: Spans,
}

impl Observed {
    /// `server` names the answering server in spans.
    pub(crate) fn new(server: String, clock: Arc<dyn Clock>) -> Observed {
        let spans = Spans::new(server, Arc::clone(&clock));
        Observed { tail: Tail::new(clock), hot: HotKeys::default(), spans }
    }

    /// Shows a command to the tail's viewers, and reports its span if it gets one: in the current request's trace, or
    /// in a new one.
    pub(crate) fn show(&self, seen: &Seen<'_>, is_sampled: bool) {
        self.tail.show(seen);
        let is_notable = matches!(seen.outcome, Outcome::Error(_)) || is_slow(seen.asked, seen.took);
        if let Some(trace) = TraceContext::current() {
            self.spans.report(seen, &trace);
        } else if is_sampled || (is_notable && self.spans.has_room(Instant::now())) {
            self.spans.report(seen, &TraceContext::begin());
        }
    }
}

fn is_slow(asked: &Asked, took: Duration) -> bool {
    took >= SLOW_COMMAND && !asked.may_wait()
}

/// How many to skip until one in `mean` is sampled again; `picked` is how many were sampled so far. It varies, because
/// clients repeat the same commands in the same order.
pub(crate) fn pause(picked: u64, mean: u64) -> u64 {
    (picked.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32) % (mean * 2 - 1)
}

/// Sees the commands of one client over RESP.
pub(crate) struct Sampler {
    observed: Arc<Observed>,
    client: Arc<Client>,
    /// Commands until the next that is sampled.
    until_next: AtomicU64,
    picked: AtomicU64,
}

impl std::fmt::Debug for Sampler {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "Sampler({})", self.client.id)
    }
}

impl Sampler {
    pub(crate) fn new(observed: &Arc<Observed>, client: &Arc<Client>) -> Sampler {
        // Connections start at different offsets, so that short ones are sampled too.
        let until_next = AtomicU64::new(client.id.wrapping_mul(0x9e37_79b9) % COMMANDS_PER_SPAN);
        Sampler {
            observed: Arc::clone(observed),
            client: Arc::clone(client),
            until_next,
            picked: AtomicU64::new(client.id),
        }
    }

    /// Whether a viewer wants to see every command.
    pub(crate) fn is_asked(&self) -> bool {
        self.observed.tail.is_on()
    }

    /// Samples one command in many, for a span. Call it once per command.
    pub(crate) fn picks(&self) -> bool {
        let left = self.until_next.load(Ordering::Relaxed);
        // Two at once may pick both or none, which is as good.
        self.until_next.store(
            left.checked_sub(1)
                .unwrap_or_else(|| pause(self.picked.fetch_add(1, Ordering::Relaxed), COMMANDS_PER_SPAN)),
            Ordering::Relaxed,
        );
        left == 0
    }

    /// Counts a command for its service.
    pub(crate) fn count(&self, outcome: Outcome<'_>) {
        self.client.with_rules(|rules| rules.count(outcome));
    }

    /// Notes a command that was answered.
    pub(crate) fn note(&self, asked: &Asked, outcome: Outcome<'_>, now: Instant, is_sampled: bool) {
        let took = now.saturating_duration_since(asked.at);
        if is_sampled || self.is_asked() || matches!(outcome, Outcome::Error(_)) || is_slow(asked, took) {
            self.show(asked, outcome, took, is_sampled);
        }
    }

    #[cold]
    fn show(&self, asked: &Asked, outcome: Outcome<'_>, took: Duration, is_sampled: bool) {
        let (service, tenant) = {
            let facts = self.client.facts();
            match &facts.caller {
                Some(caller) => (caller.name.to_string(), caller.tenant.clone()),
                None => (facts.name.clone(), TenantName::default_tenant()),
            }
        };
        self.observed.show(&Seen { service: service.into(), tenant: &tenant, asked, outcome, took }, is_sampled);
    }
}

#[cfg(test)]
mod tests;
