//! Joins the replies to a command that `relay::split` has sent as one command for each key.
//!
//! Always true: if any part fails, the reply has an error that names its keys; the other parts were carried out.

use crate::command::OK;
use crate::limits::SPLIT_NAMED_BYTES_MAX;
use resp::{Command, parse_integer};
use std::fmt::Write;

/// Collects the replies of the parts.
#[derive(Debug, Default)]
pub(crate) struct Split {
    /// Each command, and the number of its parts.
    commands: Vec<(Command, usize)>,
    is_transaction: bool,
    /// Each key as the client named it, and its reply; empty until that arrives.
    parts: Vec<(Box<[u8]>, Vec<u8>)>,
    missing: usize,
    held_bytes: usize,
}

impl Split {
    /// Creates the reply to `EXEC`: an array with one element for each command.
    pub(crate) fn for_transaction() -> Split {
        Split { is_transaction: true, ..Split::default() }
    }

    pub(crate) fn add<'k>(&mut self, command: Command, keys: impl Iterator<Item = &'k [u8]>) {
        let before = self.parts.len();
        self.parts.extend(keys.map(|key| (key.into(), Vec::new())));
        self.held_bytes += self.parts[before..].iter().map(|part| part.0.len() + size_of_val(part)).sum::<usize>();
        self.commands.push((command, self.parts.len() - before));
        self.missing = self.parts.len();
    }

    pub(super) fn held_bytes(&self) -> usize {
        self.held_bytes
    }

    /// Takes the whole reply of a part, and tells whether it was the last.
    pub(super) fn put(&mut self, part: usize, reply: &[u8]) -> bool {
        if let Some((_, kept)) = self.parts.get_mut(part).filter(|(_, kept)| kept.is_empty()) {
            *kept = reply.to_vec();
            self.held_bytes += reply.len();
            self.missing -= 1;
        }
        self.missing == 0
    }

    /// The reply for the client. `otherwise` stands for the replies that have not arrived.
    pub(super) fn joined(&self, otherwise: &[u8]) -> Vec<u8> {
        let mut all =
            if self.is_transaction { format!("*{}\r\n", self.commands.len()).into_bytes() } else { Vec::new() };
        let mut parts =
            self.parts.iter().map(|(key, reply)| (&**key, if reply.is_empty() { otherwise } else { reply }));
        for (command, count) in &self.commands {
            all.append(&mut joined(*command, &parts.by_ref().take(*count).collect::<Vec<_>>()));
        }
        all
    }
}

/// The reply to one command, from its keys and their replies.
fn joined(command: Command, parts: &[(&[u8], &[u8])]) -> Vec<u8> {
    let replies = || parts.iter().map(|(_, reply)| *reply);
    if let Some(error) = replies().find(|reply| reply.starts_with(b"-")) {
        let is_of_all = command.flags().reads() || replies().all(|reply| reply == error);
        return if is_of_all { error.to_vec() } else { partial_failure(command, parts) };
    }
    match (command, parts) {
        (_, [(_, only)]) => only.to_vec(),
        (Command::Mset, _) => OK.to_vec(),
        (Command::Mget, _) => {
            let mut joined = format!("*{}\r\n", parts.len()).into_bytes();
            for reply in replies() {
                joined.extend(reply.strip_prefix(b"*1\r\n").unwrap_or(reply));
            }
            joined
        }
        _ => format!(":{}\r\n", replies().filter_map(parse_integer_reply).sum::<i64>()).into_bytes(),
    }
}

/// Returns `None` for a reply of any other type.
fn parse_integer_reply(reply: &[u8]) -> Option<i64> {
    parse_integer(reply.strip_prefix(b":")?.trim_ascii_end())
}

/// Keeps the code of the first error, by which clients decide whether to retry, and names the keys under each error.
fn partial_failure(command: Command, parts: &[(&[u8], &[u8])]) -> Vec<u8> {
    let mut failed: Vec<(&[u8], &[u8])> = parts.iter().copied().filter(|(_, reply)| reply.starts_with(b"-")).collect();
    let code = failed.first().map(|(_, error)| error_text(error)).unwrap_or_default();
    let name = command.name().to_ascii_uppercase();
    let count = failed.len();
    let all = parts.len();
    let code = code.split(' ').next().unwrap_or("ERR");
    let mut error = format!("-{code} {name} failed for {count} of its {all} keys, and was executed for the others");
    failed.sort_by_key(|(_, error)| *error);
    let mut named = 0;
    for alike in failed.chunk_by(|left, right| left.1 == right.1) {
        let available = SPLIT_NAMED_BYTES_MAX.saturating_sub(error.len());
        let mut keys = String::new();
        for (key, _) in alike {
            if keys.len() + key.len() >= available {
                break;
            }
            basics::ignore_error(write!(keys, " \"{}\"", key.escape_ascii()), "a string takes any text");
            named += 1;
        }
        if !keys.is_empty() {
            error += &format!("; keys{keys}: {}", error_text(alike[0].1));
        }
    }
    if named < count {
        error += &format!("; and {} more", count - named);
    }
    (error + "\r\n").into_bytes()
}

/// Strips the type marker and line ending from an error reply.
fn error_text(reply: &[u8]) -> String {
    String::from_utf8_lossy(reply.get(1..).unwrap_or_default().trim_ascii_end()).into_owned()
}

#[cfg(test)]
mod tests;
