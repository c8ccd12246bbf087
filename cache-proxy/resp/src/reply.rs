//! Writes replies in the protocol version that the client has chosen.
//!
//! Types that only RESP3 has (maps, sets, doubles, booleans) are converted for RESP2 clients as Redis does.

use crate::limits::UNCHARGED_REPLY_BYTES;
use crate::number::format_float;
use basics::Reservation;

/// The protocol version of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Protocol {
    /// RESP2: what a client speaks until it says otherwise.
    #[default]
    Two,
    /// RESP3: with maps, sets, doubles, and messages between replies.
    Three,
}

/// Why data was omitted from a reply, which must then be rolled back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// It would be longer than [`Reply::limit`] allows.
    TooLong,
    /// There is no memory for it.
    NoMemory,
}

/// Writes replies to the end of a buffer. Memory for long ones is reserved before they are written.
#[derive(Debug)]
pub struct Reply<'a> {
    out: &'a mut Vec<u8>,
    protocol: Protocol,
    /// The buffer takes no data beyond this size.
    most: usize,
    /// Up to this size no check or reservation is needed.
    free: usize,
    memory: Option<&'a mut Reservation>,
    cut: Option<Cut>,
}

/// The largest framing around data: its type byte, its length and two line ends.
const FRAME_BYTES: usize = 32;

/// From this length on, moving a buffer is charged to the memory budget, and is done as seldom as possible.
const LONG_BUFFER_BYTES: usize = 1024 * 1024;

impl<'a> Reply<'a> {
    /// Appends replies in this protocol to the buffer.
    pub fn new(out: &'a mut Vec<u8>, protocol: Protocol) -> Reply<'a> {
        Reply { out, protocol, most: usize::MAX, free: usize::MAX, memory: None, cut: None }
    }

    /// Like [`Reply::new`], but charges the buffer to `memory` when it grows large.
    pub fn charged(out: &'a mut Vec<u8>, protocol: Protocol, memory: &'a mut Reservation) -> Reply<'a> {
        let held = usize::try_from(memory.bytes()).unwrap_or(usize::MAX);
        let free = held.min(out.capacity()).max(UNCHARGED_REPLY_BYTES);
        Reply { out, protocol, most: usize::MAX, free, memory: Some(memory), cut: None }
    }

    /// The protocol it writes.
    pub fn protocol(&self) -> Protocol {
        self.protocol
    }

    /// Omits data that would grow the buffer beyond this size. The content is then not a valid reply; see
    /// [`Reply::cut`]. `usize::MAX` is for replies that must be sent whether or not there is memory for them.
    pub fn limit(&mut self, limit: usize) {
        self.most = limit;
        self.free = self.free.min(limit);
    }

    /// Why data was left out, when some was.
    pub fn cut(&self) -> Option<Cut> {
        self.cut
    }

    /// Reserves space for `more` bytes of data, or records why there is none.
    #[cold]
    fn extend(&mut self, more: usize) -> bool {
        if self.cut.is_some() {
            return false;
        }
        let length = self.out.len();
        let wanted = length.saturating_add(more);
        if wanted > self.most {
            self.cut = self.cut.or(Some(Cut::TooLong));
            return false;
        }
        let Some(memory) = &mut self.memory else {
            self.free = self.most;
            return true;
        };
        let wanted = wanted.saturating_add(FRAME_BYTES);
        let is_moving = wanted > self.out.capacity();
        // Reserving ahead saves calls. A long buffer needs as much anyway, because it exists twice while it moves.
        let ahead = wanted.max(length.saturating_mul(2));
        let needed = if is_moving && length >= LONG_BUFFER_BYTES { ahead } else { wanted };
        let reserved = if memory.try_grow_to(ahead as u64) {
            ahead
        } else if memory.try_grow_to(needed as u64) || self.most == usize::MAX {
            wanted
        } else {
            self.cut = Some(Cut::NoMemory);
            return false;
        };
        if is_moving {
            let capacity = if wanted < LONG_BUFFER_BYTES { reserved } else { long_capacity(length, wanted, memory) };
            self.out.reserve_exact(capacity.min(self.most).max(wanted) - length);
        }
        self.free = reserved.min(self.out.capacity());
        true
    }

    /// How many bytes the buffer holds.
    pub fn position(&self) -> usize {
        self.out.len()
    }

    /// Discards what was written after `position`.
    pub fn rewind(&mut self, position: usize) {
        self.out.truncate(position);
    }

    /// Writes a simple string, such as `OK`.
    pub fn simple(&mut self, text: &str) {
        self.line(b'+', text);
    }

    /// `OK`.
    pub fn ok(&mut self) {
        self.out.extend_from_slice(b"+OK\r\n");
    }

    /// An error: its class in capitals, and a text. A line end in it becomes a blank.
    pub fn error(&mut self, text: &str) {
        self.line(b'-', text);
    }

    fn line(&mut self, mark: u8, text: &str) {
        self.out.push(mark);
        self.out.extend(text.bytes().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { byte }));
        self.out.extend_from_slice(b"\r\n");
    }

    /// A whole number.
    pub fn integer(&mut self, number: i64) {
        self.out.push(b':');
        push_integer(self.out, number);
        self.out.extend_from_slice(b"\r\n");
    }

    /// Writes a count as an integer.
    pub fn count(&mut self, count: usize) {
        self.integer(i64::try_from(count).unwrap_or(i64::MAX));
    }

    /// 1 or 0.
    pub fn flag(&mut self, is_so: bool) {
        self.integer(i64::from(is_so));
    }

    /// Writes a bulk string.
    pub fn bulk(&mut self, bytes: &[u8]) {
        if bytes.len() > self.free.saturating_sub(self.out.len()) && !self.extend(bytes.len()) {
            return;
        }
        self.header(b'$', bytes.len());
        self.out.extend_from_slice(bytes);
        self.out.extend_from_slice(b"\r\n");
    }

    /// Writes an integer as a bulk string.
    pub fn bulk_integer(&mut self, number: i64) {
        let mut text = Vec::with_capacity(20);
        push_integer(&mut text, number);
        self.bulk(&text);
    }

    /// Writes a bulk string, or null.
    pub fn bulk_or_null(&mut self, bytes: Option<&[u8]>) {
        match bytes {
            Some(bytes) => self.bulk(bytes),
            None => self.null(),
        }
    }

    /// Writes null in place of a bulk string.
    pub fn null(&mut self) {
        self.out.extend_from_slice(match self.protocol {
            Protocol::Two => b"$-1\r\n",
            Protocol::Three => b"_\r\n",
        });
    }

    /// Writes null in place of an array.
    pub fn null_array(&mut self) {
        self.out.extend_from_slice(match self.protocol {
            Protocol::Two => b"*-1\r\n",
            Protocol::Three => b"_\r\n",
        });
    }

    /// Begins a list of `count` replies.
    pub fn array(&mut self, count: usize) {
        self.header(b'*', count);
    }

    /// Begins a list of `count` pairs.
    pub fn map(&mut self, count: usize) {
        match self.protocol {
            Protocol::Two => self.header(b'*', count * 2),
            Protocol::Three => self.header(b'%', count),
        }
    }

    /// Begins a list of `count` replies without an order.
    pub fn set(&mut self, count: usize) {
        self.header(if self.protocol == Protocol::Two { b'*' } else { b'~' }, count);
    }

    /// Begins a push message of `count` elements.
    pub fn push(&mut self, count: usize) {
        self.header(if self.protocol == Protocol::Two { b'*' } else { b'>' }, count);
    }

    /// Writes a double, such as a score.
    pub fn double(&mut self, number: f64) {
        let text = format_float(number);
        match self.protocol {
            Protocol::Two => self.bulk(text.as_bytes()),
            Protocol::Three => self.line(b',', &text),
        }
    }

    /// Writes a verbatim string, as for `INFO`.
    pub fn verbatim(&mut self, text: &str) {
        if self.protocol == Protocol::Two {
            return self.bulk(text.as_bytes());
        }
        if text.len() > self.free.saturating_sub(self.out.len()) && !self.extend(text.len()) {
            return;
        }
        self.header(b'=', text.len() + 4);
        self.out.extend_from_slice(b"txt:");
        self.out.extend_from_slice(text.as_bytes());
        self.out.extend_from_slice(b"\r\n");
    }

    /// Replies that were written before in the same protocol.
    pub fn raw(&mut self, bytes: &[u8]) {
        self.out.extend_from_slice(bytes);
    }

    fn header(&mut self, mark: u8, count: usize) {
        self.out.push(mark);
        push_integer(self.out, i64::try_from(count).unwrap_or(i64::MAX));
        self.out.extend_from_slice(b"\r\n");
    }
}

/// Chooses the next capacity of a long buffer. Pages that are never written take no memory, whereas each move leaves a used block
/// with the allocator. If the budget could not pay for another move, this one makes room for all that the budget allows.
fn long_capacity(length: usize, wanted: usize, memory: &mut Reservation) -> usize {
    let reserved = memory.bytes();
    let can_move_again = memory.grow_if_free_to(length.saturating_mul(8) as u64);
    memory.shrink_to(reserved);
    length.saturating_mul(if can_move_again { 4 } else { 8 }).max(wanted.saturating_add(wanted / 8))
}

/// Adds a number in decimal digits. (The formatting of the standard library takes several times as long, once a reply.)
fn push_integer(out: &mut Vec<u8>, number: i64) {
    if let Ok(digit @ 0..=9) = u8::try_from(number) {
        return out.push(b'0' + digit);
    }
    let mut digits = [0u8; 20];
    let mut rest = number.unsigned_abs();
    let mut used = 0;
    for index in digits.iter_mut().rev() {
        *index = b'0' + u8::try_from(rest % 10).unwrap_or_default();
        rest /= 10;
        used += 1;
        if rest == 0 {
            break;
        }
    }
    if number < 0 {
        out.push(b'-');
    }
    out.extend_from_slice(digits.get(digits.len() - used..).unwrap_or_default());
}

#[cfg(test)]
mod tests;
