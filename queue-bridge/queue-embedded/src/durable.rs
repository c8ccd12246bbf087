//! Waits until an engine operation is durable.

use crate::limits::DURABLE_DEADLINE;
use basics::ignore_error;
use queue_backend::BackendError;
use queue_engine::{QueueError, WhenDurable};
use tokio::sync::oneshot;

/// The callback that an engine operation takes.
type Completion<T> = Box<dyn FnOnce(Result<T, QueueError>) + Send>;

/// Returns a callback for the engine, and a future that waits for it up to the deadline for disk writes.
pub(crate) fn callback<T: Send + 'static>() -> (Completion<T>, impl Future<Output = Result<T, BackendError>>) {
    let (sender, receiver) = oneshot::channel();
    let done = move |outcome| {
        ignore_error(sender.send(outcome).map_err(|_| "gone"), "the caller has gone; the change is kept");
    };
    let waiting = async {
        match tokio::time::timeout(DURABLE_DEADLINE, receiver).await {
            Ok(Ok(outcome)) => Result::map_err(outcome, BackendError::Queue),
            // The log was closed, or the disk missed the deadline.
            Ok(Err(_)) | Err(_) => Err(BackendError::WriteLate),
        }
    };
    (Box::new(done), waiting)
}

/// Runs an engine operation and returns its result once it is durable.
pub(crate) async fn durable<T>(
    operation: impl FnOnce(WhenDurable) -> Result<T, QueueError>,
) -> Result<T, BackendError> {
    let (done, waiting) = callback();
    let value = operation(done)?;
    waiting.await.map(|()| value)
}

/// Like [`durable`], but on a blocking thread, for operations that may change thousands of messages.
pub(crate) async fn durable_off_loop<T: Send + 'static>(
    operation: impl FnOnce(WhenDurable) -> Result<T, QueueError> + Send + 'static,
) -> Result<T, BackendError> {
    let (done, waiting) = callback();
    let value = blocking(move || operation(done)).await?;
    waiting.await.map(|()| value)
}

/// Runs work that may wait for the disk on a blocking thread.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, QueueError> + Send + 'static,
) -> Result<T, BackendError> {
    Ok(tokio::task::spawn_blocking(work).await.map_err(|_| BackendError::Internal)??)
}
