//! Reads a text without its escapes, and carries marks from that reading back to the text.

use crate::slices::{run_end, tail};
use std::ops::Range;

const ESC: u8 = 0x1b;
/// What the escaping functions of HTML and XML write after `&`.
const ENTITIES: [(&str, char); 10] = [
    ("quot;", '"'),
    ("#34;", '"'),
    ("#x22;", '"'),
    ("apos;", '\''),
    ("#39;", '\''),
    ("#039;", '\''),
    ("#x27;", '\''),
    ("lt;", '<'),
    ("gt;", '>'),
    ("amp;", '&'),
];

/// The escapes that a text may have.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Escapes {
    /// Those of a JSON string.
    Json,
    /// Also those of URLs and HTML, and the colours of a terminal, which read as nothing.
    All,
}

impl Escapes {
    /// The text without one level of escapes; `None` when it has none.
    pub(crate) fn decode(self, text: &[u8]) -> Option<Vec<u8>> {
        let mut decoded = Vec::new();
        let mut from = 0;
        self.each(text, |escape, bytes| {
            if from == 0 {
                decoded.reserve_exact(text.len());
            }
            decoded.extend_from_slice(text.get(from..escape.start).unwrap_or_default());
            decoded.extend_from_slice(bytes);
            from = escape.end;
        });
        (from > 0).then(|| {
            decoded.extend_from_slice(tail(text, from));
            decoded
        })
    }

    /// Sets the marks of `text` from those of its decoded form. An escape is marked whole or not at all.
    pub(crate) fn carry_back(self, text: &[u8], decoded_marks: &[u8], marks: &mut [u8]) {
        let mut source = decoded_marks.iter().copied();
        let mut from = 0;
        let mut targets = marks.iter_mut();
        self.each(text, |escape, bytes| {
            for (target, mark) in targets.by_ref().take(escape.start - from).zip(source.by_ref()) {
                *target = mark;
            }
            let mark = source.by_ref().take(bytes.len()).max().unwrap_or(0);
            for target in targets.by_ref().take(escape.len()) {
                *target = mark;
            }
            from = escape.end;
        });
        for (target, mark) in targets.zip(source) {
            *target = mark;
        }
    }

    /// Calls back with each escape and the bytes that it stands for.
    fn each(self, text: &[u8], mut each: impl FnMut(Range<usize>, &[u8])) {
        let (percent, escape) = if self == Escapes::All { (b'%', ESC) } else { (b'\\', b'\\') };
        let mut others = memchr::memchr3_iter(b'\\', percent, escape, text).peekable();
        let mut entities = memchr::memchr_iter(b'&', if self == Escapes::All { text } else { &[] }).peekable();
        let mut from = 0;
        while let Some(start) =
            entities.next_if(|at| others.peek().is_none_or(|other| at < other)).or_else(|| others.next())
        {
            if start < from {
                continue;
            }
            let mut buffer = [0; 4];
            from = match read(tail(text, start), &mut buffer) {
                Some((length, bytes)) => {
                    each(start..start + length, bytes);
                    start + length
                }
                None => start + 1,
            };
        }
    }
}

/// The length of the escape that `text` begins with, and the bytes that it stands for.
fn read<'a>(text: &[u8], buffer: &'a mut [u8; 4]) -> Option<(usize, &'a [u8])> {
    let (length, character) = match text {
        [b'%', ..] => {
            *buffer = hex(text.get(1..3)?)?.to_le_bytes();
            return Some((3, buffer.get(..1)?));
        }
        [b'&', rest @ ..] => {
            let (name, character) = ENTITIES.iter().find(|(name, _)| rest.starts_with(name.as_bytes()))?;
            (1 + name.len(), *character)
        }
        [ESC, b'[', ..] => {
            let end = run_end(text, 2, |byte| byte.is_ascii_digit() || byte == b';');
            return (text.get(end) == Some(&b'm')).then_some((end + 1, &[]));
        }
        [b'\\', b'u', ..] => {
            let first = hex(text.get(2..6)?)?;
            let second = text.get(6..12).and_then(|next| hex(next.strip_prefix(b"\\u")?));
            match (first, second) {
                (0xd800..0xdc00, Some(low @ 0xdc00..0xe000)) => {
                    (12, char::from_u32(0x1_0000 + ((first - 0xd800) << 10) + (low - 0xdc00))?)
                }
                _ => (6, char::from_u32(first).unwrap_or(char::REPLACEMENT_CHARACTER)),
            }
        }
        // nginx writes a quote in its access log as \x22.
        [b'\\', b'x', ..] => {
            *buffer = hex(text.get(2..4)?)?.to_le_bytes();
            return Some((4, buffer.get(..1)?));
        }
        [b'\\', b'n', ..] => (2, '\n'),
        [b'\\', b'r', ..] => (2, '\r'),
        [b'\\', b't', ..] => (2, '\t'),
        [b'\\', b'b', ..] => (2, '\u{8}'),
        [b'\\', b'f', ..] => (2, '\u{c}'),
        [b'\\', same @ (b'\\' | b'"' | b'\'' | b'/'), ..] => (2, char::from(*same)),
        _ => return None,
    };
    Some((length, character.encode_utf8(buffer).as_bytes()))
}

fn hex(digits: &[u8]) -> Option<u32> {
    digits.iter().try_fold(0, |value, digit| Some(value << 4 | char::from(*digit).to_digit(16)?))
}
