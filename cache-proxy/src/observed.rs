//! What operators see of single commands: those of this moment, the keys that are asked for most, and spans.
//!
//! Whoever answers a client tells its [`Sampler`] of each command. While nobody looks, that costs a glance at the reply: was it an
//! error, did it take long?
//!
//! Always true: the texts that clients send, other than names of keys, are shown nowhere.
//!
//! Start at [`Sampler::note`].

mod hot_keys;
mod spans;
mod tail;

use crate::clients::Client;
use crate::limits::{COMMANDS_PER_SPAN, SHOWN_KEY_BYTES, SLOW_COMMAND};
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

    /// Names that nobody knows are without number, so they have one together.
    fn name(&self) -> &'static str {
        self.command.map_or("other", Command::name)
    }

    /// The beginning of its first key.
    pub(crate) fn key(&self) -> &[u8] {
        self.key.get(..usize::from(self.length)).unwrap_or_default()
    }

    /// What stands before the first colon of the key, when it can be the name of a group and not of a single thing.
    fn namespace(&self) -> Option<&str> {
        let (name, _) = std::str::from_utf8(self.key()).ok()?.split_once(':')?;
        let is_plain = |sign: char| sign.is_ascii_alphabetic() || matches!(sign, '-' | '_');
        (!name.is_empty() && name.len() <= 32 && name.chars().all(is_plain)).then_some(name)
    }

    /// How long it takes is up to others.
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

/// What came of a command.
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

    /// The place of its name among them.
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

/// What all samplers tell to.
pub(crate) struct Observed {
    pub(crate) tail: Tail,
    pub(crate) hot: HotKeys,
    spans: Spans,
}

impl Observed {
    /// `server` is who answers, for spans.
    pub(crate) fn new(server: String, clock: Arc<dyn Clock>) -> Observed {
        let spans = Spans::new(server, Arc::clone(&clock));
        Observed { tail: Tail::new(clock), hot: HotKeys::default(), spans }
    }

    /// Shows a command to those who look, and reports its span when it is to have one: in the trace of the request at hand, or
    /// one of its own.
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

/// How many are passed over until one in `mean` is picked again; `picked` is how many were. It differs each time, since clients repeat
/// the same commands in the same order.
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
        // Connections begin at different places, so that short ones are seen too.
        let until_next = AtomicU64::new(client.id.wrapping_mul(0x9e37_79b9) % COMMANDS_PER_SPAN);
        Sampler {
            observed: Arc::clone(observed),
            client: Arc::clone(client),
            until_next,
            picked: AtomicU64::new(client.id),
        }
    }

    /// Whether somebody wants to see every command.
    pub(crate) fn is_asked(&self) -> bool {
        self.observed.tail.is_on()
    }

    /// Picks one command in many, for a span. To be asked once of each.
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
