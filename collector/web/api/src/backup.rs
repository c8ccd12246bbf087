//! `POST /api/v1/backup`: a copy of all data, made on the collector's own disk.
//!
//! The caller cannot choose the path: that would let any token holder write wherever the process can.

use api_core::access::Access;
use api_core::changes::wait_until_stored;
use api_core::state::{QueryState, Routes};
use api_types::backup::Backup;
use axum::Json;
use axum::extract::FromRef;
use axum::extract::State;
use basics::{ErrorClass, error_chain};
use pipeline::{BACKUPS_DIR, BackedUp, BackupError, DataBackup};
use service::ApiError;
use service::Scope;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::sync::Arc;

pub(crate) fn declare<S: Clone + Send + Sync + 'static>(routes: &mut Routes<S>)
where
    QueryState: FromRef<S>,
    Arc<DataBackup>: FromRef<S>,
{
    let operation = Operation::post("/api/v1/backup", "Backs up all data on the collector's own disk")
        .named("admin", "create_backup")
        .description(
            "The backup holds everything acknowledged before the request, for all tenants. It is made of hard links in `backups` \
             in the data directory, so it takes almost no time or space. `outrigger data backup DIR` calls this and moves the \
             result.",
        )
        .needs(Scope::Admin)
        .json::<Backup>(200, "The backup is complete and durable.")
        .errors(&[404, 503]);
    routes.add(operation, by_post);
}

async fn by_post(
    State(state): State<QueryState>,
    State(backup): State<Arc<DataBackup>>,
    access: Access,
) -> Result<Json<Backup>, ApiError> {
    access.require(Scope::Admin)?;
    let name = format!("backup-{}", state.clock.now().0 / 1_000_000);
    let target = backup.target();
    wait_until_stored(&backup, &target).await?;
    access.require_still(Scope::Admin)?;
    let given = name.clone();
    let caller = access.name().to_owned();
    let task = state.pool.threads().spawn(move || backup.write(&given, &target));
    match task.await {
        Ok(Ok(made)) => {
            let BackedUp { parts, records, file_bytes } = made;
            tracing::info!(target: AUDIT_TARGET, caller = caller.as_str(), name = name.as_str(), parts, records, file_bytes, "backup created");
            Ok(Json(Backup { directory: format!("{BACKUPS_DIR}/{name}"), parts, records, bytes: file_bytes }))
        }
        Ok(Err(error)) => Err(refused(&error)),
        Err(error) => {
            tracing::error!(error = %error, "a backup panicked");
            Err(ApiError::new(ErrorClass::Internal, "the backup failed; this is a bug, see the server log for details"))
        }
    }
}

fn refused(error: &BackupError) -> ApiError {
    let causes = error_chain(error);
    tracing::warn!(error = causes.as_str(), "backup failed");
    match error {
        BackupError::Busy | BackupError::Replaying | BackupError::NameTaken { .. } => {
            ApiError::new(ErrorClass::Overloaded, error.to_string())
        }
        // Their messages contain file paths.
        BackupError::Metrics(_) | BackupError::Store(_) | BackupError::Log(_) | BackupError::Disk { .. } => {
            ApiError::new(ErrorClass::Unavailable, "the backup could not be written; see the server log for details")
        }
    }
}
