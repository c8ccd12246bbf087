//! The cursor of a search: the last record given out, as text that survives restarts.

use crate::error::ApiError;
use model::RecordPosition;

/// Reads the parameter `cursor`.
pub(crate) fn parameter(text: Option<&str>) -> Result<Option<RecordPosition>, ApiError> {
    let invalid =
        || ApiError::parameter("cursor", "a cursor is the `next` of an earlier answer, or the `id` of a record");
    text.map(|text| RecordPosition::parse(text).ok_or_else(invalid)).transpose()
}
