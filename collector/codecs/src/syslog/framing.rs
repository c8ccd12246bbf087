//! Divides a stream into messages, which are counted (RFC 6587, 3.4.1), or end with a line break or a NUL.
//!
//! Senders leave line breaks in a message as they are. A message that begins with a priority therefore ends only at a line
//! break that another message follows, or when the sender pauses.

use crate::limits::LINE_BYTES_MAX;
use crate::translation::{Piece, piece_length};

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
    /// The last frame was of a message that ends with a terminator, and was not its end.
    is_within_message: bool,
}

/// A message, or a piece of one that is too long or has taken too long.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Frame<'b> {
    /// Its bytes, with their terminator.
    pub bytes: &'b [u8],
    /// Which piece of the message they are.
    pub piece: Piece,
}

impl<'b> Frame<'b> {
    /// A message that is not split.
    pub fn whole(bytes: &'b [u8]) -> Frame<'b> {
        Frame { bytes, piece: Piece::WHOLE }
    }
}

/// How a frame ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ending {
    Complete,
    Unfinished,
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
        LINE_BYTES_MAX + 1 + START_BYTES_MAX + read_bytes
    }

    /// What the stream begins with. Call it before the first message is taken.
    pub fn opening(&self) -> Opening {
        parse_opening(self.pending())
    }

    /// The next message that is known to be complete, or the next piece of a long one.
    pub fn next_message(&mut self) -> Option<Frame<'_>> {
        let (length, ending) = match self.next_start() {
            Start::Counted { prefix_bytes, bytes } => {
                // The byte after a piece shows whether the piece would end within a character.
                let known = self.pending().get(prefix_bytes..prefix_bytes + bytes.min(LINE_BYTES_MAX + 1))?;
                return self.take_counted(prefix_bytes, piece_length(known), bytes);
            }
            Start::Priority => self.terminated_length(true)?,
            Start::Other => self.terminated_length(false)?,
            Start::Unknown => return None,
        };
        self.take(length, ending)
    }

    /// The last message, if the sender has paused after a line break.
    pub fn after_pause(&mut self) -> Option<Frame<'_>> {
        let pending = self.pending();
        let is_counted = matches!(self.next_start(), Start::Counted { .. });
        (pending.ends_with(b"\n") && !is_counted).then_some(())?;
        self.take(pending.len(), Ending::Complete)
    }

    /// Ends a message that takes too long, and returns what there is of it. Its rest becomes the next frame.
    pub fn cut(&mut self) -> Frame<'_> {
        let length = self.pending().len();
        let frame = match self.next_start() {
            // These few bytes may be the length of a message.
            Start::Unknown => None,
            Start::Counted { prefix_bytes, bytes } => self.take_counted(prefix_bytes, length - prefix_bytes, bytes),
            Start::Priority | Start::Other => self.take(length, Ending::Unfinished),
        };
        frame.unwrap_or_default()
    }

    /// All that is left when the stream has ended.
    pub fn rest(&mut self) -> Frame<'_> {
        match self.next_start() {
            Start::Counted { .. } => self.cut(),
            Start::Priority | Start::Other | Start::Unknown => {
                self.take(self.pending().len(), Ending::Complete).unwrap_or_default()
            }
        }
    }

    fn next_start(&self) -> Start {
        match self.counted_rest {
            0 => parse_start(self.pending()),
            bytes => Start::Counted { prefix_bytes: 0, bytes },
        }
    }

    /// Takes `length` bytes of a counted message that has `bytes` left.
    fn take_counted(&mut self, prefix_bytes: usize, length: usize, bytes: usize) -> Option<Frame<'_>> {
        let frame_start = self.start + prefix_bytes;
        let piece = Piece { has_earlier: self.counted_rest > 0, has_later: length < bytes };
        self.counted_rest = bytes.saturating_sub(length);
        self.advance(prefix_bytes + length, false);
        Some(Frame { bytes: self.buffer.get(frame_start..self.start)?, piece })
    }

    /// Takes `length` bytes of a message that ends with a terminator.
    fn take(&mut self, length: usize, ending: Ending) -> Option<Frame<'_>> {
        let frame_start = self.start;
        // A sender that was only thought to be within a message begins the next one with a priority.
        let has_earlier = self.is_within_message && !matches!(self.next_start(), Start::Priority);
        let piece = Piece { has_earlier, has_later: ending == Ending::Unfinished };
        self.advance(length, piece.has_later);
        Some(Frame { bytes: self.buffer.get(frame_start..self.start)?, piece })
    }

    fn advance(&mut self, bytes: usize, is_within_message: bool) {
        self.start += bytes;
        self.searched = 0;
        self.is_within_message = is_within_message;
    }

    /// The length of the first message with its terminator, or of as much as a record may hold.
    fn terminated_length(&mut self, may_have_lines: bool) -> Option<(usize, Ending)> {
        let pending = self.buffer.get(self.start..)?;
        let window = pending.get(..=LINE_BYTES_MAX).unwrap_or(pending);
        while let Some(found) = memchr::memchr2(b'\n', 0, window.get(self.searched..)?) {
            let end = self.searched + found + 1;
            if !may_have_lines || window.get(end - 1) == Some(&0) {
                return Some((end, Ending::Complete));
            }
            match parse_start(pending.get(end..)?) {
                Start::Counted { .. } | Start::Priority => return Some((end, Ending::Complete)),
                Start::Other => self.searched = end,
                Start::Unknown => {
                    self.searched = end - 1;
                    return None;
                }
            }
        }
        self.searched = window.len();
        (window.len() > LINE_BYTES_MAX).then(|| (piece_length(window), Ending::Unfinished))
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
