//! Rewrites the replies that are not passed on as they came: those of several nodes, and those that name prefixed keys.

use super::split_reply::Split;
use crate::rules::prefix::{KeysIn, Prefix};
use resp::{parse_integer, parse_unsigned};
use std::sync::Arc;

/// In the cursor of a cluster scan, the server's index is stored above this many bits.
const CURSOR_BITS: u32 = 48;

/// How a reply is rewritten, or those of all nodes of a cluster.
#[derive(Debug)]
pub(crate) enum Rewrite {
    /// One reply out of those of all servers.
    Join {
        left: usize,
        how: Join,
        first: Option<Vec<u8>>,
        error: Option<Vec<u8>>,
        sum: i64,
        items: Vec<u8>,
        count: i64,
    },
    /// One reply out of those for single keys, which have all been put into it.
    Split(Split),
    /// The cursor of a server becomes one of the cluster.
    Scan { position: usize, servers: usize },
    /// A cluster node reports cluster mode, which would make clients look for the other nodes.
    Alone,
    /// The keys in it have a prefix that their service knows nothing of.
    Prefixed { prefix: Arc<Prefix>, keys: KeysIn, first: Option<Box<Rewrite>> },
}

/// How replies become one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Join {
    /// All said the same: `OK`.
    Any,
    /// Numbers.
    Sum,
    /// Lists.
    List,
}

impl Rewrite {
    pub(crate) fn join(left: usize, how: Join) -> Rewrite {
        Rewrite::Join { left, how, first: None, error: None, sum: 0, items: Vec::new(), count: 0 }
    }

    /// Takes a whole reply; after the last one, returns the reply for the client.
    pub(crate) fn take(&mut self, reply: &[u8]) -> Option<Vec<u8>> {
        match self {
            Rewrite::Join { left, how, first, error, sum, items, count } => {
                *left = left.saturating_sub(1);
                let end = reply.iter().position(|byte| *byte == b'\n').map_or(reply.len(), |end| end + 1);
                let (line, rest) = reply.split_at(end);
                match line.first() {
                    Some(b'-') => *error = Some(reply.to_vec()),
                    Some(b':') if *how == Join::Sum => *sum += header_number(line),
                    Some(b'*') if *how == Join::List => {
                        *count += header_number(line);
                        items.extend_from_slice(rest);
                    }
                    _ => {}
                }
                if first.is_none() && *how == Join::Any {
                    *first = Some(reply.to_vec());
                }
                if *left > 0 {
                    return None;
                }
                // What one server refuses has not happened on all.
                Some(match (error.take(), how) {
                    (Some(error), _) => error,
                    (None, Join::Any) => first.take().unwrap_or_default(),
                    (None, Join::Sum) => format!(":{sum}\r\n").into_bytes(),
                    (None, Join::List) => [format!("*{count}\r\n").as_bytes(), items].concat(),
                })
            }
            Rewrite::Split(split) => Some(split.joined(reply)),
            Rewrite::Scan { position, servers } => Some(scanned(reply, *position, *servers)),
            Rewrite::Alone => Some(alone(reply)),
            Rewrite::Prefixed { prefix, keys, first: None } => Some(prefix.take_off(keys, reply)),
            Rewrite::Prefixed { prefix, keys, first: Some(first) } => {
                first.take(reply).map(|reply| prefix.take_off(keys, &reply))
            }
        }
    }

    /// What it keeps until the other servers have replied.
    pub(crate) fn held_bytes(&self) -> usize {
        match self {
            Rewrite::Join { items, first, .. } => items.len() + first.as_ref().map_or(0, Vec::len),
            Rewrite::Split(split) => split.held_bytes(),
            Rewrite::Prefixed { first: Some(first), .. } => first.held_bytes(),
            Rewrite::Scan { .. } | Rewrite::Alone | Rewrite::Prefixed { first: None, .. } => 0,
        }
    }
}

/// Parses the integer after a reply's type marker, or returns zero.
fn header_number(line: &[u8]) -> i64 {
    line.get(1..).and_then(|digits| parse_integer(digits.trim_ascii_end())).unwrap_or_default()
}

/// The server that a cluster cursor points to, and that server's cursor.
pub(crate) fn parse_cursor(text: &[u8]) -> Option<(usize, u64)> {
    let cursor = parse_unsigned(text)?;
    Some((usize::try_from(cursor >> CURSOR_BITS).ok()?, cursor & ((1 << CURSOR_BITS) - 1)))
}

/// Adds the server's index to the cursor of a reply; when its scan ends, the next server's begins.
fn scanned(reply: &[u8], index: usize, servers: usize) -> Vec<u8> {
    const WRONG: &[u8] = b"-ERR a cluster node returned a SCAN cursor that cannot be forwarded\r\n";
    if reply.first() == Some(&b'-') {
        return reply.to_vec();
    }
    let mut lines = reply.splitn(4, |byte| *byte == b'\n');
    let (Some(head), Some(_length), Some(cursor), Some(rest)) =
        (lines.next(), lines.next(), lines.next(), lines.next())
    else {
        return WRONG.to_vec();
    };
    let cursor = parse_unsigned(cursor.trim_ascii_end()).filter(|cursor| *cursor < 1 << CURSOR_BITS);
    let Some(cursor) = cursor else { return WRONG.to_vec() };
    let Ok(here) = u64::try_from(index) else { return WRONG.to_vec() };
    let next = match cursor {
        0 if index + 1 >= servers => 0,
        0 => (here + 1) << CURSOR_BITS,
        cursor => (here << CURSOR_BITS) | cursor,
    };
    let text = next.to_string();
    [head, format!("\n${}\r\n{text}\r\n", text.len()).as_bytes(), rest].concat()
}

/// Replaces "cluster" with "standalone", and rewrites the length prefixes.
fn alone(reply: &[u8]) -> Vec<u8> {
    const MODE: &[u8] = b"$7\r\ncluster\r\n";
    if let Some(index) = reply.windows(MODE.len()).position(|part| part == MODE) {
        let before = reply.get(..index);
        let behind = reply.get(index + MODE.len()..);
        return [before.unwrap_or_default(), b"$10\r\nstandalone\r\n", behind.unwrap_or_default()].concat();
    }
    let Some(end) = reply.iter().position(|byte| *byte == b'\n') else { return reply.to_vec() };
    let (line, rest) = reply.split_at(end + 1);
    let Some(mark @ (b'$' | b'=')) = line.first() else { return reply.to_vec() };
    let Ok(text) = std::str::from_utf8(rest) else { return reply.to_vec() };
    let text = text.strip_suffix("\r\n").unwrap_or(text);
    let text =
        text.replace("redis_mode:cluster", "redis_mode:standalone").replace("cluster_enabled:1", "cluster_enabled:0");
    format!("{}{}\r\n{text}\r\n", char::from(*mark), text.len()).into_bytes()
}

#[cfg(test)]
mod tests;
