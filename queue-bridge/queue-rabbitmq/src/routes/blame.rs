//! Finds the cause when the broker closes a channel or connection with messages in flight.

use crate::error::RabbitError;
use lapin::ErrorKind;

/// What a failure says about the only message in flight.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Blame {
    /// The broker accepts other messages but never this one.
    Message(String),
    /// The connection broke, and the same message may break it again.
    Unclear(String),
    /// The broker is down, or needs an operator's action.
    Broker,
}

/// AMQP 0-9-1 reply codes caused by the message: content too large, precondition failed (RabbitMQ's reply to a message
/// above its `max_message_size`), frame error, syntax error, unexpected frame.
const ABOUT_THE_MESSAGE: [u16; 5] = [311, 406, 501, 502, 505];
/// Not implemented, and internal error: a single message may cause these.
const UNCLEAR: [u16; 2] = [540, 541];

pub(super) fn blame(error: &RabbitError) -> Blame {
    let text = error.to_string();
    match error {
        RabbitError::Broker(error) => match error.kind() {
            ErrorKind::ProtocolError(reply) if ABOUT_THE_MESSAGE.contains(&reply.get_id()) => {
                Blame::Message(format!("{} {}", reply.get_id(), reply.get_message()))
            }
            ErrorKind::ProtocolError(reply) if !UNCLEAR.contains(&reply.get_id()) => Blame::Broker,
            ErrorKind::SerialisationError(_) => Blame::Message(text),
            _ => Blame::Unclear(text),
        },
        RabbitError::Lost => Blame::Unclear(text),
        RabbitError::Late { .. }
        | RabbitError::Unreadable(_)
        | RabbitError::Cancelled
        | RabbitError::QueueGone(_)
        | RabbitError::NotStored(_)
        | RabbitError::Queue(_) => Blame::Broker,
    }
}

#[cfg(test)]
mod tests;
