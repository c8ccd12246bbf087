//! Why work over a connection to RabbitMQ ended.

/// Why work over a connection to RabbitMQ ended.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RabbitError {
    /// The broker refused, or the connection broke.
    #[error("{0}")]
    Broker(#[from] lapin::Error),
    /// The broker did not respond in time.
    #[error("the broker did not {what} in time")]
    Late {
        /// What was waited for.
        what: &'static str,
    },
    /// The connection is gone.
    #[error("the connection was lost")]
    Lost,
    /// The broker ended the consumer, as it does when its queue is deleted.
    #[error("the broker cancelled the consumer; check that the queue still exists")]
    Cancelled,
    /// The search for messages that the library cannot parse failed.
    #[error("cannot set aside messages with unreadable properties: {0}")]
    Unreadable(#[from] std::io::Error),
}

impl RabbitError {
    /// The reply code, if the broker closed the channel or the connection with one.
    pub(crate) fn reply_code(&self) -> Option<u16> {
        match self {
            RabbitError::Broker(error) => match error.kind() {
                lapin::ErrorKind::ProtocolError(reply) => Some(reply.get_id()),
                _ => None,
            },
            _ => None,
        }
    }
}

impl From<RabbitError> for queue_backend::BackendError {
    fn from(error: RabbitError) -> queue_backend::BackendError {
        queue_backend::BackendKind::RabbitMq.unavailable(error)
    }
}

/// Reply codes of AMQP 0-9-1.
pub(crate) const ACCESS_REFUSED: u16 = 403;
pub(crate) const NOT_FOUND: u16 = 404;
pub(crate) const PRECONDITION_FAILED: u16 = 406;
