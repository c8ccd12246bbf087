//! The operations of the web port, which are the source of both its OpenAPI document and its access rules.

use serde_json::Value;
use service::openapi::Operation;
use std::sync::LazyLock;

pub(crate) static OPERATIONS: LazyLock<Vec<Operation>> = LazyLock::new(|| {
    let of_ingestion = forwarder::operations().into_iter().chain([scraper::operation(), receivers::mark_operation()]);
    api::operations().into_iter().chain(of_ingestion).chain(sign_in::operations()).collect()
});

/// Generates the document that the collector serves at `/api/v1/openapi.json`.
pub fn openapi_document() -> Value {
    api::document(&OPERATIONS)
}
