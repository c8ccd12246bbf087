//! Messages that a command has produced for clients, until the owner of the engine delivers them.
//!
//! One command can produce many copies of a long text: one for each matching pattern, or for each client that tracks a key.
//!
//! Always true: a message is reserved before it is written. Its receivers are disconnected when it does not fit, like
//! subscribers that read too slowly.

use super::PushMessage;
use crate::caller::ClientId;
use crate::limits::BORROWED_BYTES_FREE;
use basics::{MemoryBudget, Reservation};
use resp::{Protocol, Reply};
use std::collections::HashSet;
use std::sync::Arc;

/// What a message takes beside its texts.
const FRAME_BYTES: usize = 96;

#[derive(Debug)]
pub(crate) struct Outbox {
    messages: Vec<PushMessage>,
    bytes: usize,
    memory: Reservation,
    /// Clients that have missed a message.
    overflowed: HashSet<ClientId>,
    /// What is published now belongs to commands that may be undone.
    pub(crate) is_revocable: bool,
    /// The places of those messages, in ascending order.
    revocable: Vec<usize>,
}

impl Outbox {
    pub(crate) fn new(budget: &MemoryBudget) -> Outbox {
        let memory = budget.try_reserve(0).expect("an empty reservation always succeeds");
        Outbox {
            messages: Vec::new(),
            bytes: 0,
            memory,
            overflowed: HashSet::new(),
            is_revocable: false,
            revocable: Vec::new(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.messages.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Writes one message for all receivers. `text_bytes` is the length of the texts in it.
    pub(crate) fn send(
        &mut self,
        receivers: impl Iterator<Item = ClientId> + Clone,
        protocol: Protocol,
        text_bytes: usize,
        write: impl FnOnce(&mut Reply<'_>),
    ) {
        let count = receivers.clone().count();
        if count == 0 {
            return;
        }
        let wanted = self.bytes + text_bytes + FRAME_BYTES + count * size_of::<PushMessage>();
        if wanted > BORROWED_BYTES_FREE && !self.memory.try_grow_to(u64::try_from(wanted).unwrap_or(u64::MAX)) {
            let new = receivers.filter(|to| self.overflowed.insert(*to));
            return self.messages.extend(new.map(|to| PushMessage { to, bytes: Arc::default(), is_reply: false }));
        }
        self.bytes = wanted;
        let mut bytes = Vec::with_capacity(text_bytes + FRAME_BYTES);
        write(&mut Reply::new(&mut bytes, protocol));
        let bytes: Arc<[u8]> = bytes.into();
        self.messages.extend(receivers.map(|to| PushMessage { to, bytes: Arc::clone(&bytes), is_reply: false }));
    }

    /// Runs `send` for a published message, which [`Outbox::revoke_published`] may take back.
    pub(crate) fn publish(&mut self, send: impl FnOnce(&mut Outbox)) {
        let begin = self.messages.len();
        send(self);
        if self.is_revocable {
            self.revocable.extend((begin..self.messages.len()).filter(|index| !self.messages[*index].is_overflow()));
        }
    }

    pub(crate) fn keep_published(&mut self) {
        self.revocable = Vec::new();
    }

    pub(crate) fn revoke_published(&mut self) {
        let mut revoked = std::mem::take(&mut self.revocable).into_iter().peekable();
        let mut positions = 0..;
        self.messages.retain(|_| positions.next().is_none_or(|index| revoked.next_if_eq(&index).is_none()));
    }

    /// Reserves memory for a reply that copies data; `false` if there is none.
    pub(crate) fn reserve(&mut self, bytes: usize) -> bool {
        let wanted = self.bytes.saturating_add(bytes);
        let fits = wanted <= BORROWED_BYTES_FREE || self.memory.try_grow_to(u64::try_from(wanted).unwrap_or(u64::MAX));
        if fits {
            self.bytes = wanted;
        }
        fits
    }

    /// Adds the reply that a blocked client waits for, before the messages that its command has caused. `index` is what
    /// [`Outbox::len`] said before that command.
    pub(crate) fn reply(&mut self, index: usize, to: ClientId, bytes: Vec<u8>) {
        self.messages.insert(index, PushMessage { to, bytes: bytes.into(), is_reply: true });
    }

    /// Hands over all messages. The caller charges them to their receivers.
    pub(crate) fn take(&mut self) -> Vec<PushMessage> {
        self.bytes = 0;
        self.memory.shrink_to(0);
        self.overflowed.clear();
        std::mem::take(&mut self.messages)
    }
}
