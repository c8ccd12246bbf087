//! `DeleteMessage`, `ChangeMessageVisibility` and their batch forms: settles messages.

use super::batch::{self, Batch};
use super::call::{Call, short_response};
use super::error::{ErrorKind, SqsError, required, within};
use super::queue_name::QueueName;
use crate::limits::SQS_VISIBILITY_SECONDS_MAX;
use crate::settle::{ResultBody, Results};
use axum::response::Response;
use http::Method;
use queue_engine::Receipt;
use serde::Deserialize;
use serde_json::{Value, json};

/// What a request does with its messages.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Change {
    Delete,
    Visibility,
}

/// The parameters of a request for one message, or an entry of a batch.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Entry {
    id: Option<String>,
    queue_url: Option<String>,
    receipt_handle: Option<String>,
    visibility_timeout: Option<i64>,
}

pub(super) async fn one(call: &Call<'_>, change: Change, mut entry: Entry) -> Result<Response, SqsError> {
    let queue = QueueName::from_url(entry.queue_url.take())?;
    Ok(short_response(&settle(call, &queue, change, vec![entry]).await?.remove(0)?))
}

pub(super) async fn batch(call: &Call<'_>, change: Change, mut batch: Batch<Entry>) -> Result<Response, SqsError> {
    let queue = QueueName::from_url(batch.queue_url.take())?;
    let (ids, entries) = batch.take_entries(|entry| entry.id.as_deref())?;
    Ok(short_response(&batch::results(ids, settle(call, &queue, change, entries).await?)))
}

/// Returns a result for each entry.
async fn settle(
    call: &Call<'_>,
    queue: &QueueName,
    change: Change,
    entries: Vec<Entry>,
) -> Result<Vec<Result<Value, SqsError>>, SqsError> {
    let mut outcomes: Vec<Result<Value, SqsError>> =
        entries.into_iter().map(|entry| entry.settlement(change)).collect();
    let settlements: Vec<&Value> = outcomes.iter().flatten().collect();
    if settlements.is_empty() {
        return Ok(outcomes);
    }
    let Results { results } = call.api(Method::POST, &queue.subscription_path("/settle"), &json!(settlements)).await?;
    for (outcome, result) in outcomes.iter_mut().filter(|outcome| outcome.is_ok()).zip(results) {
        *outcome = check_result(result, change).map(|()| json!({}));
    }
    Ok(outcomes)
}

/// As at SQS, deleting a message again is no error, and neither is deleting it with a handle that is out of date.
fn check_result(result: ResultBody, change: Change) -> Result<(), SqsError> {
    let is_done = result.is_done();
    if let Some(error) = result.error {
        return Err(SqsError::new(ErrorKind::ReceiptHandleIsInvalid, error.message));
    }
    if is_done || change == Change::Delete {
        return Ok(());
    }
    Err(SqsError::new(ErrorKind::MessageNotInflight, "the message was deleted, or has been received again"))
}

impl Entry {
    /// The settlement in the JSON of the API.
    fn settlement(self, change: Change) -> Result<Value, SqsError> {
        let receipt = required(self.receipt_handle, "ReceiptHandle")?;
        if receipt.parse::<Receipt>().is_err() {
            return Err(SqsError::new(ErrorKind::ReceiptHandleIsInvalid, format!("{receipt:?} is no receipt handle")));
        }
        if change == Change::Delete {
            return Ok(json!({ "receipt": receipt, "action": "ack" }));
        }
        let seconds = self.visibility_timeout.ok_or_else(|| SqsError::missing("VisibilityTimeout"))?;
        Ok(match within(seconds, 0..=SQS_VISIBILITY_SECONDS_MAX, "VisibilityTimeout")? {
            // Consumers do this after a failure, so the attempt counts.
            0 => {
                json!({ "receipt": receipt, "action": "nack", "delay_ms": 0, "error": "its consumer made it visible again" })
            }
            seconds => json!({ "receipt": receipt, "action": "extend", "lease_ms": 1_000 * seconds }),
        })
    }
}
