//! A message below the cursor of a subscription that is not settled.

use crate::bytes_at::{Reader, length_u32, put_text};
use crate::clocks::Moment;
use crate::message::Message;
use basics::Timestamp;

/// The due time of messages that are deliverable immediately. They all share it, so that they stay in sequence order
/// and precede those that waited for a time.
pub(crate) const AT_ONCE: Timestamp = Timestamp::MIN;

/// Why a message is a dead letter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeadReason {
    /// It used up its attempts.
    AttemptsUsed,
    /// A consumer said that no attempt will help.
    Rejected,
    /// RabbitMQ had no queue for it. Only data of earlier builds, which exported topics, has this reason.
    Unroutable,
    /// The broker that it was to be forwarded to takes everything but this message.
    Refused,
}

impl DeadReason {
    /// All of them.
    pub const ALL: [DeadReason; 4] =
        [DeadReason::AttemptsUsed, DeadReason::Rejected, DeadReason::Unroutable, DeadReason::Refused];

    /// The reason as programs read it.
    pub fn name(self) -> &'static str {
        match self {
            DeadReason::AttemptsUsed => "max_attempts",
            DeadReason::Rejected => "rejected",
            DeadReason::Unroutable => "unroutable",
            DeadReason::Refused => "refused",
        }
    }

    fn code(self) -> u8 {
        match self {
            DeadReason::AttemptsUsed => 16,
            DeadReason::Rejected => 17,
            DeadReason::Unroutable => 18,
            DeadReason::Refused => 19,
        }
    }
}

/// The state of an open message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OpenState {
    /// A consumer has it, until it is due.
    Leased,
    /// It is handed out once it is due.
    Waiting,
    /// It is handed out once it is due by the wall clock.
    Scheduled,
    /// It comes after another message with its ordering key.
    Blocked,
    /// It is a dead letter since the moment in `due`.
    Dead(DeadReason),
}

/// A message below the cursor that is not settled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OpenMessage {
    pub(crate) state: OpenState,
    /// On the steady clock, unless it is scheduled.
    pub(crate) due: Timestamp,
    pub(crate) published_at: Timestamp,
    /// The expiry time. A redriven dead letter has none.
    pub(crate) expires: Option<Moment>,
    /// Its length.
    pub(crate) bytes: u32,
    /// Attempts that count.
    pub(crate) attempts: u32,
    /// How often it was handed out: tells an old receipt from the latest.
    pub(crate) deliveries: u32,
    /// Of its ordering key; 0 for none.
    pub(crate) key: u64,
    /// The error reported by the last consumer.
    pub(crate) error: Box<str>,
    /// The start of the queue that handed it out last; 0 for none.
    pub(crate) run_id: u64,
}

impl OpenMessage {
    /// A message that has never been handed out, and waits for its earliest delivery time, if any.
    pub(crate) fn new(message: &Message) -> OpenMessage {
        let (state, due) = match message.not_before() {
            Some(Moment::Steady(due)) => (OpenState::Waiting, due),
            Some(Moment::Wall(due)) => (OpenState::Scheduled, due),
            None => (OpenState::Waiting, AT_ONCE),
        };
        OpenMessage {
            state,
            due,
            published_at: message.published_at(),
            expires: message.expires(),
            bytes: length_u32(message.bytes().len()),
            attempts: 0,
            deliveries: 0,
            key: message.key_hash(),
            error: "".into(),
            run_id: 0,
        }
    }

    pub(crate) fn is_dead(&self) -> bool {
        matches!(self.state, OpenState::Dead(_))
    }

    /// Tells whether other messages with its key must wait for it. A message that is only scheduled has not started.
    pub(crate) fn holds_key(&self) -> bool {
        self.key != 0
            && match self.state {
                OpenState::Leased => true,
                OpenState::Waiting => self.deliveries > 0 || self.due == AT_ONCE,
                OpenState::Scheduled | OpenState::Blocked | OpenState::Dead(_) => false,
            }
    }

    /// When it is handed out, unless something else has to come first.
    pub(crate) fn due(&self) -> Moment {
        if self.state == OpenState::Scheduled { Moment::Wall(self.due) } else { Moment::Steady(self.due) }
    }

    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        let state = match self.state {
            OpenState::Leased => 1,
            OpenState::Waiting => 2,
            OpenState::Blocked => 3,
            OpenState::Scheduled => 4,
            OpenState::Dead(reason) => reason.code(),
        };
        out.push(state);
        out.extend_from_slice(&self.due.0.to_le_bytes());
        out.extend_from_slice(&self.published_at.0.to_le_bytes());
        put_moment(out, self.expires);
        out.extend_from_slice(&self.bytes.to_le_bytes());
        out.extend_from_slice(&self.attempts.to_le_bytes());
        out.extend_from_slice(&self.deliveries.to_le_bytes());
        out.extend_from_slice(&self.key.to_le_bytes());
        put_text(out, &self.error);
        out.extend_from_slice(&self.run_id.to_le_bytes());
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Option<OpenMessage> {
        let state = match reader.u8()? {
            1 => OpenState::Leased,
            2 => OpenState::Waiting,
            3 => OpenState::Blocked,
            4 => OpenState::Scheduled,
            code => OpenState::Dead(DeadReason::ALL.into_iter().find(|reason| reason.code() == code)?),
        };
        Some(OpenMessage {
            state,
            due: Timestamp(reader.i64()?),
            published_at: Timestamp(reader.i64()?),
            expires: read_moment(reader)?,
            bytes: reader.u32()?,
            attempts: reader.u32()?,
            deliveries: reader.u32()?,
            key: reader.u64()?,
            error: reader.text()?.into(),
            run_id: if reader.0.is_empty() { 0 } else { reader.u64()? },
        })
    }
}

/// A moment: which clock, and the time on it.
pub(crate) fn put_moment(out: &mut Vec<u8>, moment: Option<Moment>) {
    let (clock, at) = match moment {
        None => (0, Timestamp::default()),
        Some(Moment::Steady(at)) => (1, at),
        Some(Moment::Wall(at)) => (2, at),
    };
    out.push(clock);
    out.extend_from_slice(&at.0.to_le_bytes());
}

/// The outer `None` is for bytes that are no moment.
pub(crate) fn read_moment(reader: &mut Reader<'_>) -> Option<Option<Moment>> {
    let clock = reader.u8()?;
    let at = Timestamp(reader.i64()?);
    match clock {
        0 => Some(None),
        1 => Some(Some(Moment::Steady(at))),
        2 => Some(Some(Moment::Wall(at))),
        _ => None,
    }
}
