//! `POST /api/v1/logs/delete` and `/api/v1/spans/delete`: matching records are hidden at once and removed from disk
//! later.
//!
//! Always true: without `partial`, either all matches are deleted or none is, unless ClickHouse or the disk fails half way, which
//! is an error. The process log records what was deleted, by whom, and for which query.

use crate::records::paths::signal_path;
use api_core::access::Access;
use api_core::changes::read_delete_params;
use api_core::json::milliseconds;
use api_core::missing::DataGaps;
use api_core::params::{TextOrNumber, parse_filter, parse_range, text_or_number};
use api_core::query::QUERY_ERRORS;
use api_core::state::{QueryState, Routes};
use api_types::delete::DeleteResponse;
use axum::extract::{Request, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use basics::{ErrorClass, TenantId, Timestamp, error_chain};
use executor::{CutShort, MatchingRequest, MatchingResult, QueryGuard};
use model::{Present, Signal, TimeRange};
use record_store::{RecordStore, Snapshot, StoreError};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::openapi::Operation;
use service::telemetry::AUDIT_TARGET;
use std::time::Duration;

/// What to delete. Without `since`, `start` and `end`, records of all times match.
#[derive(Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("required" = ["q"]))]
struct DeleteParams {
    /// The records to delete; `*` for all. Pipes are not allowed.
    #[serde(default)]
    q: String,
    /// How far back from now, such as `15m`. Cannot be combined with `start` or `end`.
    since: Option<String>,
    /// The start of the range, inclusive: RFC 3339, a Unix time, or `-2h`.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<TextOrNumber>")]
    start: Option<String>,
    /// The end of the range, exclusive.
    #[serde(default, deserialize_with = "text_or_number")]
    #[schemars(with = "Option<TextOrNumber>")]
    end: Option<String>,
    /// The time zone for dates and times without an offset.
    tz: Option<String>,
    /// Only counts the matches.
    #[serde(default)]
    dry_run: bool,
    /// Deletes what was found even if that is not everything: more than 1,048,576 records match, the search was cut
    /// short, or data of another collector is missing. Repeat the request while the response has `has_more` or
    /// `cut_short`.
    #[serde(default)]
    partial: bool,
}

/// A delete request and its caller.
struct Deletion {
    signal: Signal,
    query: String,
    partial: bool,
    tenant_name: String,
    caller: String,
    peer: String,
    now: Timestamp,
}

pub(crate) fn declare(routes: &mut Routes, signal: Signal) {
    let operation = Operation::post(&signal_path(signal, "delete"), "Deletes the matching records")
        .named("admin", &format!("delete_{}", signal.name()))
        .description(
            "Once the response is sent, the records appear in no result, even after a crash. They are removed from \
             disk within minutes. Either all stored matches are deleted or none is, unless `partial` is set.",
        )
        .needs(Scope::Admin)
        .body::<DeleteParams>()
        .body_as::<DeleteParams>("application/x-www-form-urlencoded")
        .json::<DeleteResponse>(200, "What was deleted, or would be deleted in a dry run.")
        .errors(QUERY_ERRORS);
    routes.add(operation, by_post);
}

async fn by_post(
    State(state): State<QueryState>,
    access: Access,
    headers: HeaderMap,
    request: Request,
) -> Result<Response, ApiError> {
    access.require(Scope::Admin)?;
    access.require_all_environments()?;
    let params: DeleteParams = read_delete_params(&headers, request).await?;
    access.require_still(Scope::Admin)?;
    if state.store.is_replaying() && !params.dry_run && !params.partial {
        return Err(nothing_deleted(CutShort::Replaying));
    }
    let started = state.clock.monotonic();
    if params.dry_run {
        state.prepare_query().await;
    } else {
        state.prepare_delete().await;
    }
    let store = state.store.clone();
    let tenant = state.ingest.tenants().find(access.tenant());
    let deletion = Deletion {
        signal: store.signal(),
        query: params.q.clone(),
        partial: params.partial,
        tenant_name: access.tenant().to_string(),
        caller: access.name().to_owned(),
        peer: access.peer().to_string(),
        now: state.clock.now(),
    };
    let shared = state.clone();
    let dry_run = params.dry_run;
    let (response, lacks) = state
        .pool
        .run(state.pool.job_spec(access.tenant()), move |guard: &QueryGuard| {
            let request = request_from_params(&params, shared.present(params.tz.as_deref())?)?;
            let lacks = shared.lacks(request.range);
            let snapshot = store.snapshot_for(tenant);
            let mut response = executor::matching(&snapshot, &request, guard)?;
            if !dry_run {
                deletion.check(&response, &lacks)?;
                if response.matched > 0 {
                    shared.ingest.log().note_delete(deletion.signal);
                }
                deletion.hide(&store, tenant, &snapshot, &mut response)?;
                if response.matched > 0 {
                    deletion.say_done(&response, &lacks);
                }
            }
            Ok::<_, ApiError>((response, lacks))
        })
        .await?;
    if !dry_run && response.matched > 0 {
        state.finish_delete().await;
    }
    let took = state.clock.monotonic().saturating_sub(started);
    Ok(axum::Json(render(&response, &lacks, dry_run, took)).into_response())
}

fn request_from_params(params: &DeleteParams, present: Present) -> Result<MatchingRequest, ApiError> {
    if params.q.trim().is_empty() {
        return Err(ApiError::parameter("q", "q is required; use * to delete all records"));
    }
    let has_range = params.since.is_some() || params.start.is_some() || params.end.is_some();
    let range = if has_range {
        parse_range(params.since.as_deref(), params.start.as_deref(), params.end.as_deref(), present)?
    } else {
        TimeRange::ALL
    };
    let records_max = (!params.dry_run).then_some(record_store::DELETE_RECORDS_MAX);
    Ok(MatchingRequest { filter: parse_filter(&params.q, present)?, range, records_max })
}

fn nothing_deleted(reason: CutShort) -> ApiError {
    let why = match reason {
        CutShort::Replaying => "the write-ahead log is still being replayed after a restart; try again later",
        CutShort::Damaged => "a damaged part could not be searched; it is quarantined now, so try again",
        CutShort::Unreachable => "some data could not be fetched from remote storage; try again",
        CutShort::Memory => "query memory is exhausted; try again, or delete shorter ranges",
        CutShort::Deadline => "the search timed out; delete shorter ranges",
    };
    let message = format!("nothing was deleted: {why} (or use --in-steps or partial=true to delete what is found)");
    ApiError::new(ErrorClass::Overloaded, message)
}

impl Deletion {
    /// Fails if not all matches were found, unless the caller is content with those that were.
    fn check(&self, response: &MatchingResult, lacks: &DataGaps) -> Result<(), ApiError> {
        if self.partial {
            return Ok(());
        }
        if let Some(reason) = response.cut_short {
            return Err(nothing_deleted(reason));
        }
        if let Some(why) = lacks.text() {
            let message = format!(
                "nothing was deleted: {why}; try again when it is back (or use --in-steps or partial=true to delete what is found)"
            );
            return Err(ApiError::new(ErrorClass::Unavailable, message));
        }
        if response.has_more {
            let message = format!(
                "nothing was deleted: more than {} records match, which is the limit of one delete; delete shorter \
                 ranges (start, end), or use --in-steps, or set partial=true and repeat while the response has has_more",
                record_store::DELETE_RECORDS_MAX
            );
            return Err(ApiError::new(ErrorClass::TooLarge, message));
        }
        Ok(())
    }

    fn hide(
        &self,
        store: &RecordStore,
        tenant: Option<TenantId>,
        snapshot: &Snapshot,
        response: &mut MatchingResult,
    ) -> Result<(), ApiError> {
        let Some(tenant) = tenant else { return Ok(()) };
        let Some(times) = response.times else { return Ok(()) };
        let range = TimeRange { start: times.0, end: Timestamp(times.1.0.saturating_add(1)) };
        snapshot
            .delete_external(&response.sequences, range)
            .map_err(|error| ApiError::new(error.class(), error.to_string()))?;
        let is_local = !snapshot.has_external() || !snapshot.parts().is_empty();
        if let Some(sequences) = response.sequences.remove(&store.collector())
            && is_local
        {
            store.hide(tenant, sequences, times, self.now).map_err(|error| self.say_failed(&error))?;
        }
        Ok(())
    }

    fn say_done(&self, response: &MatchingResult, lacks: &DataGaps) {
        let is_whole = response.cut_short.is_none() && !response.has_more && lacks.is_empty();
        tracing::warn!(
            target: AUDIT_TARGET,
            tenant = self.tenant_name.as_str(),
            caller = self.caller.as_str(),
            peer = self.peer.as_str(),
            signal = self.signal.name(),
            query = self.query.as_str(),
            records = response.matched,
            oldest = response.times.map(|times| times.0.to_string()),
            newest = response.times.map(|times| times.1.to_string()),
            is_whole,
            "records deleted"
        );
    }

    fn say_failed(&self, error: &StoreError) -> ApiError {
        let causes = error_chain(error);
        tracing::warn!(
            target: AUDIT_TARGET,
            tenant = self.tenant_name.as_str(),
            caller = self.caller.as_str(),
            signal = self.signal.name(),
            query = self.query.as_str(),
            error = causes.as_str(),
            "records could not be deleted"
        );
        match error {
            StoreError::TooManyHidden { .. } | StoreError::TooManyDeleted { .. } => {
                ApiError::new(error.class(), format!("nothing was deleted: {error}"))
            }
            // Its message contains file paths.
            _ => {
                let message = "the delete could not be written to disk, so nothing was deleted; check the server log \
                    and try again";
                ApiError::new(ErrorClass::Unavailable, message)
            }
        }
    }
}

fn render(response: &MatchingResult, lacks: &DataGaps, dry_run: bool, took: Duration) -> DeleteResponse {
    DeleteResponse {
        cut_short: lacks.with(response.cut_short),
        deleted: if dry_run { 0 } else { response.matched },
        dry_run,
        has_more: response.has_more,
        matched: response.matched,
        newest: response.times.map(|(_, newest)| Time::new(newest)),
        oldest: response.times.map(|(oldest, _)| Time::new(oldest)),
        took_ms: milliseconds(took),
    }
}

#[cfg(test)]
mod tests;
