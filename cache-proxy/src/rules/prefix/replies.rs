//! Takes the prefix off the keys in replies. Everything else is passed on as it came, in either version of the protocol.

use super::{KEY_EVENT, KeysIn, Prefix, split_keyspace};
use resp::{ReplyScanner, parse_integer};

impl Prefix {
    /// Removes the prefix from the keys in whole replies. Invalid data is passed on unchanged, and notifications about other keys are
    /// left out.
    pub(crate) fn take_off(&self, keys: &KeysIn, replies: &[u8]) -> Vec<u8> {
        let mut walk = Walk { prefix: &self.0, rest: replies, out: Vec::with_capacity(replies.len()) };
        while !walk.rest.is_empty() {
            if walk.value(keys).is_none() {
                walk.out.extend_from_slice(walk.rest);
                break;
            }
        }
        walk.out
    }
}

struct Walk<'a> {
    prefix: &'a [u8],
    rest: &'a [u8],
    out: Vec<u8>,
}

impl<'a> Walk<'a> {
    /// Passes on the next value. `None` when there is no whole one.
    fn value(&mut self, keys: &KeysIn) -> Option<()> {
        let is_map = self.rest.first() == Some(&b'%');
        match keys {
            KeysIn::Nowhere => return self.copy(),
            KeysIn::Itself => return self.key(),
            KeysIn::Message => return self.message(),
            KeysIn::Each | KeysIn::First | KeysIn::BehindCursor | KeysIn::Streams | KeysIn::Replies(_) => {}
        }
        for index in 0..self.open()? {
            let inner = match keys {
                KeysIn::Each => &KeysIn::Itself,
                KeysIn::First if index == 0 => &KeysIn::Itself,
                KeysIn::BehindCursor if index == 1 => &KeysIn::Each,
                // RESP3 has a map here, whose keys these are, and RESP2 a list of pairs.
                KeysIn::Streams if !is_map => &KeysIn::First,
                KeysIn::Streams if index % 2 == 0 => &KeysIn::Itself,
                KeysIn::Replies(replies) => replies.get(index).unwrap_or(&KeysIn::Nowhere),
                _ => &KeysIn::Nowhere,
            };
            self.value(inner)?;
        }
        Some(())
    }

    /// The first word of a message determines the positions of its channels.
    fn message(&mut self) -> Option<()> {
        let begin = self.out.len();
        let count = self.open()?;
        let kind = if count > 0 { self.text() } else { None };
        let channel_index = match kind {
            Some(b"message") => Some(1),
            Some(b"pmessage") => Some(2),
            _ => None,
        };
        let mut key_index = None;
        let mut is_foreign = false;
        for index in 0..count {
            let text = self.text().unwrap_or_default();
            if Some(index) == channel_index {
                key_index = text.starts_with(KEY_EVENT).then_some(index + 1);
                is_foreign = split_keyspace(text).is_some_and(|(_, key)| !key.starts_with(self.prefix));
            }
            is_foreign |= Some(index) == key_index && !text.starts_with(self.prefix);
            let is_list = self.rest.first() == Some(&b'*');
            let inner = match (kind, index) {
                _ if Some(index) == key_index => KeysIn::Itself,
                (Some(b"message" | b"smessage" | b"pmessage"), 1) | (Some(b"pmessage"), 2) => KeysIn::Itself,
                // A RESP2 client gets invalidations as a message whose payload is a list of keys.
                (Some(b"message"), 2) if is_list => KeysIn::Each,
                (Some(b"invalidate"), 1) => KeysIn::Each,
                (Some(word), 1) if word.ends_with(b"subscribe") => KeysIn::Itself,
                _ => KeysIn::Nowhere,
            };
            self.value(&inner)?;
        }
        if is_foreign {
            self.out.truncate(begin);
        }
        Some(())
    }

    /// Passes on the beginning of a list, and tells how many values it has. What is no list is passed on whole.
    fn open(&mut self) -> Option<usize> {
        let (mark, number, length) = self.line()?;
        if !b"*~>%".contains(&mark) {
            return self.copy().map(|()| 0);
        }
        self.pass(length)?;
        let count = usize::try_from(number).unwrap_or(0);
        Some(if mark == b'%' { count.saturating_mul(2) } else { count })
    }

    fn key(&mut self) -> Option<()> {
        let text = self.text().unwrap_or_default();
        let (head, key) = split_keyspace(text).unwrap_or((b"", text));
        let Some(key) = key.strip_prefix(self.prefix) else { return self.copy() };
        self.out.extend_from_slice(format!("${}\r\n", head.len() + key.len()).as_bytes());
        self.out.extend_from_slice(head);
        self.out.extend_from_slice(key);
        self.out.extend_from_slice(b"\r\n");
        let length = ReplyScanner::default().scan(self.rest).ok()?.length;
        self.rest = self.rest.get(length..)?;
        Some(())
    }

    /// The text that comes next, if it is one.
    fn text(&self) -> Option<&'a [u8]> {
        let (mark, length, begin) = self.line()?;
        let end = begin.checked_add(usize::try_from(length).ok()?)?;
        if mark == b'$' { self.rest.get(begin..end) } else { None }
    }

    fn copy(&mut self) -> Option<()> {
        let scanned = ReplyScanner::default().scan(self.rest).ok().filter(|scanned| scanned.is_complete)?;
        self.pass(scanned.length)
    }

    fn pass(&mut self, length: usize) -> Option<()> {
        let (passed, rest) = self.rest.split_at_checked(length)?;
        self.out.extend_from_slice(passed);
        self.rest = rest;
        Some(())
    }

    /// The mark and the number of the next line, and how long it is.
    fn line(&self) -> Option<(u8, i64, usize)> {
        let end = self.rest.iter().position(|byte| *byte == b'\n')? + 1;
        let (mark, number) = self.rest.get(..end)?.split_first()?;
        Some((*mark, parse_integer(number.trim_ascii_end()).unwrap_or(-1), end))
    }
}
