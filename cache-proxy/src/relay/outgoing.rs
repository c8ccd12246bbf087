//! A request on its way to the backend, and the result of trying to send it.

use crate::backend::reply_queue::QueueStatus;
use crate::rules::prefix::KeysIn;
use resp::{Command, OwnedRequest, Request, SeveralSlots};
use std::ops::ControlFlow;
use tokio::time::Instant;

/// What has to happen before more requests can be dispatched.
pub(super) enum Next {
    /// The client has to send more of a request of at least this length.
    Read {
        at_least: usize,
    },
    /// Earlier requests have to be sent or completed, or their replies read.
    Wait,
    LearnTopology,
    /// A wrong password is refused only after a delay.
    Punish(&'static str),
    /// This request goes over a new connection, and is completed before the next one is looked at.
    CallUrgently(OwnedRequest),
}

/// `Continue` if the request is dealt with. After `Break` it is dispatched again.
pub(super) type DispatchFlow = ControlFlow<Next>;

/// A request as the backend will see it.
#[derive(Clone, Copy)]
pub(super) struct OutgoingRequest<'r> {
    pub(super) command: Option<Command>,
    pub(super) request: Request<'r>,
    pub(super) raw: &'r [u8],
    /// What the client has sent behind it.
    pub(super) rest: &'r [u8],
    /// Where the reply names keys, whose prefix must be removed.
    pub(super) keys_in_reply: &'r KeysIn,
    pub(super) arrived: Instant,
    /// The client's reply queue just before this request.
    pub(super) queue: QueueStatus,
}

impl OutgoingRequest<'_> {
    /// Returns the slot of the request; `None` if any node will do.
    pub(super) fn slot(&self) -> Result<Option<u16>, SeveralSlots> {
        match self.command {
            Some(command) => command.slot(&self.request),
            // Commands of modules have their key first.
            None => Ok(self.request.get(1).map(resp::key_slot)),
        }
    }

    pub(super) fn may_block(&self) -> bool {
        self.command.is_some_and(|command| command.flags().blocks() || command == Command::Wait)
    }

    pub(super) fn is_read(&self) -> bool {
        self.command.is_some_and(|command| command.flags().reads())
    }
}
