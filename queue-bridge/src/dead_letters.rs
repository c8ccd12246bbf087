//! Dead letters: listed, sent back, deleted.

use crate::answers;
use crate::api_error::ApiError;
use crate::body;
use crate::durable::{blocking, durable_off_loop};
use crate::limits::PAGE_BYTES_MAX;
use crate::message_json::MessageBody;
use crate::routes::{ApiState, Target};
use crate::topics::{PageParams, Params};
use axum::Json;
use axum::extract::{Request, State};
use axum::response::Response;
use queue_engine::{DeadLetter, DeadReason, PageSize, Redriven, Selected};
use serde::{Deserialize, Serialize, Serializer};

/// A page of dead letters.
#[derive(Serialize)]
struct DeadLetters {
    #[serde(serialize_with = "show_all")]
    dead_letters: Vec<DeadLetter>,
    /// Where the next page begins; missing at the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<u64>,
}

#[derive(Serialize)]
struct DeadLetterBody<'l> {
    reason: &'static str,
    error: &'l str,
    attempts: u32,
    dead_since: String,
    #[serde(flatten)]
    message: MessageBody<'l>,
}

fn show_all<S: Serializer>(letters: &[DeadLetter], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(letters.iter().map(|letter| DeadLetterBody {
        reason: letter.reason.name(),
        error: &letter.error,
        attempts: letter.attempts,
        dead_since: letter.dead_since.to_string(),
        message: MessageBody(&letter.message),
    }))
}

/// `GET …/dead-letters`.
pub(crate) async fn list(State(state): State<ApiState>, target: Target, params: Params) -> Result<Response, ApiError> {
    let (from, limit) = PageParams::read(params)?;
    let engine = state.engine.clone();
    let most = PageSize { messages: limit, bytes: PAGE_BYTES_MAX };
    let share = state.shares.of(&target.tenant);
    let turn = share.page_turn().await;
    let (dead_letters, next) = blocking(move || engine.dead_letters(target.subscription(), from, most)).await?;
    let bytes = dead_letters.iter().map(|letter| letter.message.stored_len() as u64).sum();
    let answer = answers::json(&share.answers, bytes, DeadLetters { dead_letters, next }).await;
    drop(turn);
    answer
}

/// Which dead letters; one of these has to be said, so that an empty body does nothing.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct SelectedBody {
    all: bool,
    reason: Option<String>,
    sequences: Option<Vec<u64>>,
}

impl SelectedBody {
    fn read(self) -> Result<Selected, ApiError> {
        match self {
            SelectedBody { all: true, reason: None, sequences: None } => Ok(Selected::All),
            SelectedBody { all: false, reason: None, sequences: Some(sequences) } => Ok(Selected::Sequences(sequences)),
            SelectedBody { all: false, reason: Some(name), sequences: None } => {
                let found = DeadReason::ALL.into_iter().find(|reason| reason.name() == name);
                let names = DeadReason::ALL.map(DeadReason::name).join(", ");
                found.map(Selected::Reason).ok_or_else(|| ApiError::invalid(format!("reason is one of {names}")))
            }
            SelectedBody { .. } => Err(ApiError::invalid(
                "say which dead letters are meant: {\"all\": true}, {\"sequences\": [7, 9]} or {\"reason\": \"rejected\"}",
            )),
        }
    }
}

/// How many were meant.
#[derive(Debug, Serialize)]
pub(crate) struct Changed {
    count: usize,
    /// Of these, how many had a time to live, which counts no more.
    #[serde(skip_serializing_if = "Option::is_none")]
    ttl_removed: Option<usize>,
}

async fn selected(state: &ApiState, request: Request) -> Result<Selected, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    body::json::<SelectedBody>(&whole.bytes)?.read()
}

/// `POST …/dead-letters/redrive`.
pub(crate) async fn redrive(
    State(state): State<ApiState>,
    target: Target,
    request: Request,
) -> Result<Json<Changed>, ApiError> {
    let (which, engine) = (selected(&state, request).await?, state.engine.clone());
    let redriven = durable_off_loop(move |done| engine.redrive(target.subscription(), &which, done)).await?;
    let Redriven { count, without_ttl } = redriven;
    Ok(Json(Changed { count, ttl_removed: Some(without_ttl) }))
}

/// `POST …/dead-letters/delete`.
pub(crate) async fn delete(
    State(state): State<ApiState>,
    target: Target,
    request: Request,
) -> Result<Json<Changed>, ApiError> {
    let (which, engine) = (selected(&state, request).await?, state.engine.clone());
    let count = durable_off_loop(move |done| engine.delete_dead(target.subscription(), &which, done)).await?;
    Ok(Json(Changed { count, ttl_removed: None }))
}
