//! Waits until an engine operation is durable.

use crate::api_error::ApiError;
use crate::limits::DURABLE_DEADLINE;
use basics::{ErrorClass, ignore_error};
use queue_engine::{QueueError, WhenDurable};
use tokio::sync::oneshot;

/// Runs an engine operation and returns its result once it is durable.
pub(crate) async fn durable<T>(operation: impl FnOnce(WhenDurable) -> Result<T, QueueError>) -> Result<T, ApiError> {
    let (sender, receiver) = oneshot::channel();
    let done = move |outcome| {
        ignore_error(sender.send(outcome).map_err(|_| "gone"), "the caller has gone; the change is kept");
    };
    let value = operation(Box::new(done))?;
    wait_for(receiver).await?;
    Ok(value)
}

/// Like [`durable`], but on a blocking thread, for operations that may change thousands of messages.
pub(crate) async fn durable_off_loop<T: Send + 'static>(
    operation: impl FnOnce(WhenDurable) -> Result<T, QueueError> + Send + 'static,
) -> Result<T, ApiError> {
    let (sender, receiver) = oneshot::channel();
    let done = move |outcome| {
        ignore_error(sender.send(outcome).map_err(|_| "gone"), "the caller has gone; the change is kept");
    };
    let value = blocking(move || operation(Box::new(done))).await?;
    wait_for(receiver).await?;
    Ok(value)
}

/// Waits for the engine's callback, up to the deadline for disk writes.
pub(crate) async fn wait_for<T>(receiver: oneshot::Receiver<Result<T, QueueError>>) -> Result<T, ApiError> {
    match tokio::time::timeout(DURABLE_DEADLINE, receiver).await {
        Ok(Ok(outcome)) => Ok(outcome?),
        // The log was closed, or the disk missed the deadline.
        Ok(Err(_)) | Err(_) => Err(ApiError::new(
            ErrorClass::Unavailable,
            "outcome_unknown",
            "the write has not been confirmed yet; it is safe to retry with the same idempotency key",
        )),
    }
}

/// Runs work that may wait for the disk on a blocking thread.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, QueueError> + Send + 'static,
) -> Result<T, ApiError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(outcome) => Ok(outcome?),
        Err(_) => Err(ApiError::new(ErrorClass::Internal, "internal", "internal error")),
    }
}
