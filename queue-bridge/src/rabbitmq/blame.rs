//! Whose fault it is when the broker ends a channel or connection on which messages were on their way.

use super::RouteError;
use lapin::ErrorKind;

/// What a failure says about the only message that was on its way.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Blame {
    /// The broker takes every other message, and never this one.
    Message(String),
    /// The connection broke, and may break again of the same message.
    Unclear(String),
    /// The broker is away, or lacks something that an operator gives it.
    Broker,
}

/// Replies of AMQP 0-9-1 that are about what was sent: content too large, precondition failed (RabbitMQ's word for a message
/// beyond its `max_message_size`), frame error, syntax error, unexpected frame.
const ABOUT_THE_MESSAGE: [u16; 5] = [311, 406, 501, 502, 505];
/// Not implemented, and internal error: a broker may fail of one message.
const UNCLEAR: [u16; 2] = [540, 541];

pub(super) fn blame(error: &RouteError) -> Blame {
    let text = error.to_string();
    match error {
        RouteError::Broker(error) => match error.kind() {
            ErrorKind::ProtocolError(reply) if ABOUT_THE_MESSAGE.contains(&reply.get_id()) => {
                Blame::Message(format!("{} {}", reply.get_id(), reply.get_message()))
            }
            ErrorKind::ProtocolError(reply) if !UNCLEAR.contains(&reply.get_id()) => Blame::Broker,
            ErrorKind::SerialisationError(_) => Blame::Message(text),
            _ => Blame::Unclear(text),
        },
        RouteError::Lost => Blame::Unclear(text),
        RouteError::Late { .. }
        | RouteError::Unreadable(_)
        | RouteError::Cancelled
        | RouteError::QueueGone(_)
        | RouteError::NotStored(_)
        | RouteError::Queue(_) => Blame::Broker,
    }
}

#[cfg(test)]
mod tests;
