//! The entries of a batch request, and their results.

use super::error::{ErrorKind, SqsError};
use crate::bounded_json::List;
use crate::limits::SQS_BATCH_MAX;
use serde::Deserialize;
use serde_json::{Value, json};

/// A longer list is refused while it is parsed, with another error than SQS's.
const PARSED_ENTRIES_MAX: usize = 10 * SQS_BATCH_MAX;
const ID_BYTES_MAX: usize = 80;

/// The parameters of a batch.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Batch<E> {
    pub(super) queue_url: Option<String>,
    entries: Option<List<E, PARSED_ENTRIES_MAX>>,
}

impl<E> Batch<E> {
    /// Takes the entries out, with their ids.
    pub(super) fn take_entries(&mut self, id_of: fn(&E) -> Option<&str>) -> Result<(Vec<String>, Vec<E>), SqsError> {
        let entries = self.entries.take().map(|List(entries)| entries).unwrap_or_default();
        if entries.is_empty() {
            return Err(SqsError::new(ErrorKind::EmptyBatchRequest, "a batch must have at least one entry"));
        }
        if entries.len() > SQS_BATCH_MAX {
            let message = format!("a batch may have at most {SQS_BATCH_MAX} entries, not {}", entries.len());
            return Err(SqsError::new(ErrorKind::TooManyEntriesInBatchRequest, message));
        }
        let mut ids: Vec<String> = Vec::new();
        for id in entries.iter().map(|entry| id_of(entry).unwrap_or_default()) {
            let is_plain = id.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_'));
            if !is_plain || !(1..=ID_BYTES_MAX).contains(&id.len()) {
                let message = format!("the Id of an entry has 1 to {ID_BYTES_MAX} letters, digits, `-` and `_`");
                return Err(SqsError::new(ErrorKind::InvalidBatchEntryId, message));
            }
            if ids.iter().any(|earlier| earlier == id) {
                return Err(SqsError::new(
                    ErrorKind::BatchEntryIdsNotDistinct,
                    format!("two entries have the Id {id}"),
                ));
            }
            ids.push(id.to_owned());
        }
        Ok((ids, entries))
    }
}

/// The response to a batch. The result of an entry that has succeeded is an object.
pub(super) fn results(ids: Vec<String>, outcomes: Vec<Result<Value, SqsError>>) -> Value {
    let mut successful = Vec::new();
    let mut failed = Vec::new();
    for (id, outcome) in ids.into_iter().zip(outcomes) {
        match outcome {
            Ok(mut result) => {
                result["Id"] = id.into();
                successful.push(result);
            }
            Err(error) => {
                let is_fault_of_sender = error.is_fault_of_sender();
                failed.push(json!({ "Id": id, "SenderFault": is_fault_of_sender, "Code": error.code(), "Message": error.message }));
            }
        }
    }
    json!({ "Successful": successful, "Failed": failed })
}
