//! Divides a stream into messages, which are counted (RFC 6587, 3.4.1), or end with a line break or a NUL.
//!
//! Senders leave line breaks in a message as they are. A message that begins with a priority therefore ends only at a line
//! break that another message follows, or when the sender pauses.

use crate::limits::LINE_BYTES_MAX;

/// The longest start of a message: `99999999 <191>`.
const START_BYTES_MAX: usize = 14;

/// The bytes of a stream that are not yet messages.
#[derive(Debug, Default)]
pub struct Framer {
    buffer: Vec<u8>,
    start: usize,
    /// No message ends within this many bytes after `start`.
    searched: usize,
    /// What is left of a counted message that is too long for one record.
    counted_rest: usize,
}

/// What the first bytes of a sender say about its protocol.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Opening {
    /// A priority, or a length and a priority.
    Syslog,
    /// Anything else.
    Other,
    /// More bytes are needed to tell.
    Unknown,
}

/// What a text begins with.
enum Start {
    Counted {
        prefix_bytes: usize,
        bytes: usize,
    },
    Priority,
    Other,
    /// More bytes are needed to tell.
    Unknown,
}

impl Framer {
    /// Appends what was read.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.drain(..std::mem::take(&mut self.start));
        self.buffer.extend_from_slice(bytes);
    }

    /// The bytes that are held.
    pub fn pending(&self) -> &[u8] {
        self.buffer.get(self.start..).unwrap_or_default()
    }

    /// Frees the memory that is not in use.
    pub fn shrink(&mut self) {
        self.push(&[]);
        self.buffer.shrink_to_fit();
    }

    /// Allocates at once for the longest message and one more read of `read_bytes`, so that the buffer never doubles.
    pub fn reserve_longest(&mut self, read_bytes: usize) {
        self.shrink();
        self.buffer.reserve_exact(Framer::longest_bytes(read_bytes).saturating_sub(self.buffer.len()));
    }

    /// The memory that [`Framer::reserve_longest`] allocates.
    pub const fn longest_bytes(read_bytes: usize) -> usize {
        LINE_BYTES_MAX + START_BYTES_MAX + read_bytes
    }

    /// What the stream begins with. Call it before the first message is taken.
    pub fn opening(&self) -> Opening {
        parse_opening(self.pending())
    }

    /// The next message that is known to be complete.
    pub fn next_message(&mut self) -> Option<&[u8]> {
        let (skipped, length) = match self.next_start() {
            Start::Counted { prefix_bytes, bytes } => {
                let length = bytes.min(LINE_BYTES_MAX);
                (self.pending().len() >= prefix_bytes + length).then(|| self.counted_rest = bytes - length)?;
                (prefix_bytes, length)
            }
            Start::Priority => (0, self.terminated_length(true)?),
            Start::Other => (0, self.terminated_length(false)?),
            Start::Unknown => return None,
        };
        self.take(skipped, length)
    }

    /// The last message, if the sender has paused after a line break.
    pub fn after_pause(&mut self) -> Option<&[u8]> {
        let pending = self.pending();
        let is_counted = matches!(self.next_start(), Start::Counted { .. });
        (pending.ends_with(b"\n") && !is_counted).then_some(())?;
        self.take(0, pending.len())
    }

    /// Ends a message that takes too long, and returns what there is of it. Its rest becomes the next message.
    pub fn cut(&mut self) -> &[u8] {
        match self.next_start() {
            // These few bytes may be the length of a message.
            Start::Unknown => return &[],
            Start::Counted { prefix_bytes, bytes } => {
                self.counted_rest = bytes.saturating_sub(self.pending().len() - prefix_bytes);
                return self.take(prefix_bytes, self.pending().len() - prefix_bytes).unwrap_or_default();
            }
            Start::Priority | Start::Other => {}
        }
        self.rest()
    }

    /// All that is left when the stream has ended.
    pub fn rest(&mut self) -> &[u8] {
        let skipped = match self.next_start() {
            Start::Counted { prefix_bytes, .. } => prefix_bytes,
            Start::Priority | Start::Other | Start::Unknown => 0,
        };
        self.take(skipped, self.pending().len() - skipped).unwrap_or_default()
    }

    fn next_start(&self) -> Start {
        match self.counted_rest {
            0 => parse_start(self.pending()),
            bytes => Start::Counted { prefix_bytes: 0, bytes },
        }
    }

    fn take(&mut self, skipped: usize, length: usize) -> Option<&[u8]> {
        let message = self.buffer.get(self.start + skipped..)?.get(..length)?;
        self.start = self.start + skipped + length;
        self.searched = 0;
        Some(message)
    }

    /// The length of the first message with its terminator, or of as much as a record may hold.
    fn terminated_length(&mut self, may_have_lines: bool) -> Option<usize> {
        let pending = self.buffer.get(self.start..)?;
        let window = pending.get(..LINE_BYTES_MAX).unwrap_or(pending);
        while let Some(found) = memchr::memchr2(b'\n', 0, window.get(self.searched..)?) {
            let end = self.searched + found + 1;
            if !may_have_lines || window.get(end - 1) == Some(&0) {
                return Some(end);
            }
            match parse_start(pending.get(end..)?) {
                Start::Counted { .. } | Start::Priority => return Some(end),
                Start::Other => self.searched = end,
                Start::Unknown => {
                    self.searched = end - 1;
                    return None;
                }
            }
        }
        self.searched = window.len();
        (window.len() == LINE_BYTES_MAX).then_some(LINE_BYTES_MAX)
    }
}

/// A few line breaks may come first, with which some senders probe a connection.
pub(super) fn parse_opening(bytes: &[u8]) -> Opening {
    let blanks = bytes.iter().take(START_BYTES_MAX).take_while(|byte| matches!(byte, b'\n' | b'\r')).count();
    match parse_start(bytes.split_at(blanks).1) {
        Start::Counted { .. } | Start::Priority => Opening::Syslog,
        Start::Other => Opening::Other,
        Start::Unknown => Opening::Unknown,
    }
}

fn parse_start(text: &[u8]) -> Start {
    let text = text.get(..START_BYTES_MAX).unwrap_or(text);
    let (count, rest) = text.split_at(text.iter().take_while(|byte| byte.is_ascii_digit()).count());
    let priority = match (count, rest) {
        ([], [b'<', rest @ ..]) | ([_, ..], [b' ', b'<', rest @ ..]) => rest,
        (_, []) | ([_, ..], [b' ']) if text.len() < START_BYTES_MAX => return Start::Unknown,
        _ => return Start::Other,
    };
    match priority.split_at(priority.iter().take_while(|byte| byte.is_ascii_digit()).count()) {
        (digits, []) if digits.len() <= 3 && text.len() < START_BYTES_MAX => Start::Unknown,
        ([_] | [_, _] | [_, _, _], [b'>', ..]) if count.is_empty() => Start::Priority,
        ([_] | [_, _] | [_, _, _], [b'>', ..]) => {
            let bytes = str::from_utf8(count).ok().and_then(|count| count.parse().ok());
            let bytes = bytes.filter(|bytes| *bytes > 0);
            bytes.map_or(Start::Other, |bytes| Start::Counted { prefix_bytes: count.len() + 1, bytes })
        }
        _ => Start::Other,
    }
}
