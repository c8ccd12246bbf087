//! Output that waits to be sent to a client, and its memory.

use crate::tenants::clients::{Mail, Mailbox};
use basics::{MemoryBudget, Reservation};
use bytes::Bytes;
use resp::limits::UNCHARGED_REPLY_BYTES;
use resp::{Protocol, Reply};

/// Replies in the order in which they leave. Long ones are charged to the memory budget before they are written.
#[derive(Debug)]
pub(crate) struct Output {
    pub(crate) bytes: Vec<u8>,
    memory: Reservation,
    /// The memory of messages among the bytes.
    mail: Option<Reservation>,
}

impl Output {
    pub(crate) fn new(budget: &MemoryBudget) -> Output {
        Output {
            bytes: Vec::new(),
            mail: None,
            memory: budget.try_reserve(0).expect("an empty reservation always succeeds"),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Writes the next reply.
    pub(crate) fn reply(&mut self, protocol: Protocol) -> Reply<'_> {
        Reply::charged(&mut self.bytes, protocol, &mut self.memory)
    }

    /// Takes the messages that have come for the client, with their memory.
    pub(crate) fn take_mail(&mut self, mailbox: &Mailbox) -> Mail {
        let mut mail = mailbox.empty_into(&mut self.bytes);
        self.mail = mail.held.take();
        mail
    }

    /// Charges another budget from here on, as after a login.
    pub(crate) fn move_to(&mut self, budget: &MemoryBudget) {
        self.memory = Output::new(budget).memory;
    }

    /// Charges a buffer that many short replies have made long. `false` when there is no memory for it.
    pub(crate) fn charge(&mut self) -> bool {
        let bytes = u64::try_from(self.bytes.len()).unwrap_or(u64::MAX);
        let bytes = bytes.saturating_sub(self.mail.as_ref().map_or(0, Reservation::bytes));
        self.bytes.len() <= UNCHARGED_REPLY_BYTES * 8 || self.memory.try_grow_to(bytes)
    }

    /// Everything has left. Memory that only long replies needed is given back.
    pub(crate) fn clear(&mut self) {
        self.bytes.clear();
        if self.bytes.capacity() > UNCHARGED_REPLY_BYTES * 8 {
            self.bytes = Vec::new();
        }
        self.memory.shrink_to(0);
        self.mail = None;
    }

    /// The bytes, which hold their memory until the last copy of them is gone. `None` when there is none for them.
    pub(crate) fn into_paid(mut self) -> Option<Bytes> {
        // The `OK` of a write that was carried out must not become a refusal.
        if self.bytes.capacity() <= UNCHARGED_REPLY_BYTES / 16 {
            return Some(Bytes::from(self.bytes));
        }
        let bytes = u64::try_from(self.bytes.capacity()).unwrap_or(u64::MAX);
        if self.memory.try_grow_to(bytes) {
            self.memory.shrink_to(bytes);
            return Some(service::paid(Bytes::from(self.bytes), self.memory));
        }
        None
    }
}
