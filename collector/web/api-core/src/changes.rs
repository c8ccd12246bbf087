//! Reads the bodies of requests that change stored data, and waits for the disk on their behalf.

use crate::access::Access;
use crate::limits::BODY_BYTES_MAX;
use crate::params::is_json;
use crate::state::QueryState;
use axum::Form;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, FromRequest, Request};
use axum::http::{HeaderMap, header};
use basics::{ErrorClass, TenantName};
use pipeline::{BackupTarget, DataBackup};
use serde::de::DeserializeOwned;
use service::ApiError;
use service::Scope;
use std::sync::Arc;
use std::time::Duration;

/// How long acknowledged data may take to reach the store. Records are searchable within a tenth of a second.
const STORED_WITHIN: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl QueryState {
    /// Reads the JSON body of a change that needs `scope`. `what` names it in a message: "a view".
    pub async fn read_change<T: DeserializeOwned>(
        &self,
        access: &Access,
        scope: Scope,
        request: Request,
        what: &str,
    ) -> Result<T, ApiError> {
        access.require(scope)?;
        if !is_json(request.headers()) {
            return Err(ApiError::new(ErrorClass::Invalid, "the content type must be application/json"));
        }
        let body = self.read_body(access, request.into_body(), BODY_BYTES_MAX).await?;
        access.require_still(scope)?;
        serde_json::from_slice(&body)
            .map_err(|error| ApiError::new(ErrorClass::Invalid, format!("the body is not {what}: {error}")))
    }

    /// Runs a change of the caller's tenant on a thread that may wait for the disk.
    pub async fn change_on_disk<T: Send + 'static>(
        &self,
        access: &Access,
        alter: impl FnOnce(&TenantName) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let slot = self
            .disk_changes
            .take(access.tenant())
            .ok_or_else(|| ApiError::new(ErrorClass::Overloaded, wording::storage::too_many_changes()))?;
        let task = self.pool.threads().spawn(move || {
            let outcome = alter(&slot.tenant);
            drop(slot);
            outcome
        });
        task.await.unwrap_or_else(|error| {
            tracing::error!(error = %error, "a change panicked");
            let message = "the change was not saved; this is a bug, see the server log for details";
            Err(ApiError::new(ErrorClass::Internal, message))
        })
    }
}

/// Reads the parameters of a delete from a JSON body or a form.
pub async fn read_delete_params<T: DeserializeOwned>(headers: &HeaderMap, mut request: Request) -> Result<T, ApiError> {
    let content_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or("");
    let content_type = content_type.split(';').next().unwrap_or("").trim().to_ascii_lowercase();
    DefaultBodyLimit::max(BODY_BYTES_MAX).apply(&mut request);
    match content_type.as_str() {
        "application/json" => {
            let body = Bytes::from_request(request, &()).await;
            let body = body.map_err(|error| rejection_error(error.status().as_u16(), error.body_text()))?;
            serde_json::from_slice(&body)
                .map_err(|error| ApiError::new(ErrorClass::Invalid, format!("invalid delete request: {error}")))
        }
        "application/x-www-form-urlencoded" => {
            let Form(params) = Form::from_request(request, &())
                .await
                .map_err(|error| rejection_error(error.status().as_u16(), error.body_text()))?;
            Ok(params)
        }
        _ => {
            let message = "the content type must be application/json or application/x-www-form-urlencoded";
            Err(ApiError::new(ErrorClass::Invalid, message))
        }
    }
}

/// Converts an extractor's rejection, keeping a 413 apart from other client errors.
fn rejection_error(status: u16, text: String) -> ApiError {
    let class = if status == 413 { ErrorClass::TooLarge } else { ErrorClass::Invalid };
    ApiError::new(class, text)
}

/// Waits until everything that was acknowledged before `target` is in the stores.
pub async fn wait_until_stored(backup: &Arc<DataBackup>, target: &BackupTarget) -> Result<(), ApiError> {
    let waited = tokio::time::timeout(STORED_WITHIN, async {
        while !backup.has_stored(target) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    });
    waited.await.map_err(|_| {
        let message = "acknowledged data is not searchable yet because of a replay or an overload; try again";
        ApiError::new(ErrorClass::Overloaded, message)
    })
}
