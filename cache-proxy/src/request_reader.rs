//! Buffers and parses the requests of one Redis client, for the embedded engine and for a backend alike.
//!
//! Always true: the buffer is charged to the memory budget before it grows, and an announced length reserves nothing.
//!
//! Start at [`RequestReader::peek`].

use crate::charge::Charge;
use crate::limits::{LONG_REQUEST_TIMEOUT, READ_BYTES, UNCHARGED_BYTES};
use basics::MemoryBudget;
use resp::{Command, ParseOutcome, Parser, ProtocolError, Request, Trust};
use tokio::time::Instant;

/// The error for a request that [`RequestReader::free_capacity`] has no memory for.
pub(crate) const NO_MEMORY_FOR_REQUEST: &str =
    "OOM the request does not fit in the remaining memory (memory.budget); try again later";

/// The error for a request that has missed its [deadline](RequestReader::deadline).
pub(crate) const REQUEST_TOO_SLOW: &str = "ERR the request did not arrive completely within 30 seconds";
const _: () = assert!(LONG_REQUEST_TIMEOUT.as_secs() == 30);

#[derive(Default)]
pub(crate) struct RequestReader {
    parser: Parser,
    input: Vec<u8>,
    /// Where the first unhandled request begins.
    begin: usize,
    /// Its length, once it is parsed. A request that has to wait is not parsed again.
    length: Option<usize>,
    charge: Charge,
    /// When the first request must be complete, if it is long.
    deadline: Option<Instant>,
}

/// A complete request. It has no arguments if the client sent an empty line.
#[derive(Clone, Copy)]
pub(crate) struct IncomingRequest<'r> {
    /// `None` for names that are not in the list of commands.
    pub(crate) command: Option<Command>,
    pub(crate) request: Request<'r>,
    /// The request as it is on the wire.
    pub(crate) raw: &'r [u8],
    /// What the client has sent behind it.
    pub(crate) rest: &'r [u8],
}

/// What is at the front of the buffer.
pub(crate) enum PeekOutcome<'r> {
    Request(IncomingRequest<'r>),
    /// The beginning of a request of at least this many bytes.
    Incomplete {
        at_least: usize,
    },
    /// The client is told this error and disconnected.
    Invalid(ProtocolError),
}

impl RequestReader {
    /// Returns the first request. It stays the first until [`RequestReader::advance`].
    #[inline]
    pub(crate) fn peek(&mut self, trust: Trust) -> PeekOutcome<'_> {
        let bytes = &self.input[self.begin..];
        let length = match self.length {
            Some(length) => length,
            None => match self.parser.parse(bytes, trust) {
                Ok(ParseOutcome::Complete { length }) => *self.length.insert(length),
                Ok(ParseOutcome::Incomplete { at_least }) => return PeekOutcome::Incomplete { at_least },
                Err(error) => return PeekOutcome::Invalid(error),
            },
        };
        let request = self.parser.request(bytes);
        let (raw, rest) = bytes.split_at(length);
        PeekOutcome::Request(IncomingRequest { command: Command::find(request.arg(0)), request, raw, rest })
    }

    /// Moves on to the next request.
    pub(crate) fn advance(&mut self) {
        self.begin += self.length.take().unwrap_or_default();
        self.deadline = None;
    }

    /// When the incomplete request at the front must have arrived. A short one holds no memory of the budget, and has no deadline.
    pub(crate) fn deadline(&mut self) -> Option<Instant> {
        if self.deadline.is_none() && self.charge.is_held() && self.len() > READ_BYTES {
            self.deadline = Some(Instant::now() + LONG_REQUEST_TIMEOUT);
        }
        self.deadline
    }

    /// Drops the requests that were passed, and frees memory that only a long one needed.
    pub(crate) fn compact(&mut self) {
        // A long backlog behind a waiting request must not be moved again and again.
        if self.begin == 0 || (self.length.is_some() && self.len() > self.begin.max(UNCHARGED_BYTES)) {
            return;
        }
        let begin = std::mem::take(&mut self.begin);
        let is_rest_short = self.input.len() - begin <= READ_BYTES;
        if is_rest_short && self.input.capacity() > UNCHARGED_BYTES {
            self.input = self.input[begin..].to_vec();
        } else {
            self.input.drain(..begin);
        }
        if is_rest_short && self.length.is_none() {
            self.parser.shrink();
            self.release();
        }
    }

    /// Makes room for a request of `at_least` bytes, but at most doubles the buffer, because an announced length may be false.
    /// Returns `false` if the budget refuses.
    pub(crate) fn free_capacity(&mut self, at_least: usize, budget: &MemoryBudget) -> bool {
        let length = self.input.len();
        let capacity = self.input.capacity();
        let wanted = at_least.min(length * 2 + READ_BYTES).max(length + READ_BYTES / 4).max(READ_BYTES);
        // A long request of short arguments announces little, and must not be moved at each read.
        let wanted = if wanted <= capacity { capacity } else { wanted.max(length + length / 8) };
        if !self.charge.set(wanted + self.parser.held_bytes(), budget) {
            return false;
        }
        self.input.reserve_exact(wanted - length);
        true
    }

    /// Releases the charge until the next [`RequestReader::free_capacity`], which may name another budget.
    pub(crate) fn release(&mut self) {
        self.charge = Charge::default();
    }

    /// Returns the buffer, to read into its spare capacity.
    pub(crate) fn buffer(&mut self) -> &mut Vec<u8> {
        &mut self.input
    }

    /// Returns the bytes that were not passed yet.
    pub(crate) fn len(&self) -> usize {
        self.input.len() - self.begin
    }
}

#[cfg(test)]
mod tests;
