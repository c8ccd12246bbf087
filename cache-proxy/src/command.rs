//! Classifies commands and their replies, for the embedded cache, the relay and the HTTP API alike.

use crate::limits::SHOWN_KEY_BYTES;
use resp::{Command, Group, Request};
use tokio::time::Instant;

pub(crate) const OK: &[u8] = b"+OK\r\n";

/// A request's command, the beginning of its first key, and its time of arrival.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RequestSummary {
    at: Instant,
    command: Option<Command>,
    length: u8,
    key: [u8; SHOWN_KEY_BYTES],
}

impl RequestSummary {
    pub(crate) fn new(command: Option<Command>, request: &Request<'_>, at: Instant) -> RequestSummary {
        let key = first_key(command, request);
        let mut summary = RequestSummary { at, command, length: 0, key: [0; SHOWN_KEY_BYTES] };
        if let Some(key) = key {
            let length = key.len().min(SHOWN_KEY_BYTES);
            if let Some(to) = summary.key.get_mut(..length)
                && let Some(from) = key.get(..length)
            {
                to.copy_from_slice(from);
            }
            summary.length = u8::try_from(length).unwrap_or(u8::MAX);
        }
        summary
    }

    pub(crate) fn at(&self) -> Instant {
        self.at
    }

    pub(crate) fn command(&self) -> Option<Command> {
        self.command
    }

    /// Unknown command names are unbounded, so they share one name.
    pub(crate) fn name(&self) -> &'static str {
        self.command.map_or("other", Command::name)
    }

    /// The beginning of its first key.
    pub(crate) fn key(&self) -> &[u8] {
        self.key.get(..usize::from(self.length)).unwrap_or_default()
    }

    /// The key's prefix before its first colon, if it can name a group instead of a single item.
    pub(crate) fn namespace(&self) -> Option<&str> {
        let (name, _) = std::str::from_utf8(self.key()).ok()?.split_once(':')?;
        if name.is_empty() || name.len() > 32 {
            return None;
        }
        let is_plain = name.chars().all(|sign| sign.is_ascii_alphabetic() || matches!(sign, '-' | '_'));
        is_plain.then_some(name)
    }

    /// Whether it may block, so that its duration depends on other clients.
    pub(crate) fn may_wait(&self) -> bool {
        self.command.is_some_and(|command| command.flags().blocks() || command == Command::Wait)
    }
}

/// The first key that a request names.
pub(crate) fn first_key<'r>(command: Option<Command>, request: &Request<'r>) -> Option<&'r [u8]> {
    match command {
        // Commands of modules have their key in front.
        None => request.get(1),
        Some(command) if command.key_locations().first == 1 => request.get(1),
        Some(command) => command.keys(request).first().map(|index| request.arg(*index)),
    }
}

/// All keys of a request.
pub(crate) fn all_keys<'r>(command: Option<Command>, request: &Request<'r>) -> Vec<&'r [u8]> {
    match command {
        None => first_key(command, request).into_iter().collect(),
        Some(command) => command.keys(request).into_iter().filter_map(|index| request.get(index)).collect(),
    }
}

/// The outcome of a command.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outcome<'a> {
    Done,
    Hit,
    Miss,
    /// Served with a value that is kept here.
    NearHit,
    /// Refused or failed, with the word that errors of Redis begin with.
    Error(&'a str),
}

impl<'a> Outcome<'a> {
    /// As metrics name them, which know all errors together.
    pub(crate) const COUNTED: [&'static str; 5] = ["ok", "hit", "miss", "near_hit", "error"];

    /// The index of its name in that list.
    pub(crate) fn position(self) -> usize {
        match self {
            Outcome::Done => 0,
            Outcome::Hit => 1,
            Outcome::Miss => 2,
            Outcome::NearHit => 3,
            Outcome::Error(_) => 4,
        }
    }

    /// What the beginning of a reply says.
    pub(crate) fn new(command: Option<Command>, reply: &'a [u8]) -> Outcome<'a> {
        match reply {
            [b'-', text @ ..] => Outcome::Error(first_word(text)),
            _ if !command.is_some_and(|command| command.flags().reads()) => Outcome::Done,
            [b'_', ..] | [b'$' | b'*', b'-', ..] => Outcome::Miss,
            _ => Outcome::Hit,
        }
    }

    pub(crate) fn name(self) -> &'a str {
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

/// Whether a command runs or manages Lua scripts.
pub(crate) fn is_for_scripts(command: Command) -> bool {
    matches!(command, Command::Eval | Command::EvalRo | Command::Evalsha | Command::EvalshaRo | Command::Script)
}

/// Whether a command may go through much data.
pub(crate) fn may_take_long(command: Command) -> bool {
    !command.flags().is_fast() && command.group() != Group::Strings
}

#[cfg(test)]
mod tests;
