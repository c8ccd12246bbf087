//! Lists, redrives and deletes dead letters.

use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::body;
use crate::limits::PAGE_BYTES_MAX;
use crate::message_json::{MessageBody, MessageFields};
use crate::operations::{READ_ERRORS, Routes, WRITE_ERRORS, on_subscription};
use crate::responses;
use crate::target::Target;
use crate::topics::{PageParams, Params};
use axum::extract::{Request, State};
use axum::response::Response;
use axum::{Extension, Json};
use http::Method;
use queue_engine::{DeadLetter, DeadLetterSelection, DeadReason, Message, PageSize, Redriven};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Caller;
use std::borrow::Cow;

/// A page of dead letters.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct DeadLetters<L = DeadLetterBody> {
    pub dead_letters: Vec<L>,
    /// The `from` value for the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "DeadLetter")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct DeadLetterBody<M = MessageFields> {
    #[schemars(extend("enum" = DeadReason::ALL.map(DeadReason::name)))]
    pub reason: Cow<'static, str>,
    /// The error that the last consumer reported.
    pub error: String,
    pub attempts: u32,
    #[schemars(extend("format" = "date-time"))]
    pub dead_since: String,
    #[serde(flatten)]
    pub message: M,
}

fn dead_letter_body(letter: DeadLetter) -> DeadLetterBody<MessageBody<Message>> {
    DeadLetterBody {
        reason: letter.reason.name().into(),
        error: letter.error,
        attempts: letter.attempts,
        dead_since: letter.dead_since.to_string(),
        message: MessageBody(letter.message),
    }
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = on_subscription(Method::GET, "/dead-letters", "List dead letters")
        .named("dead-letters", "list_dead_letters")
        .query::<PageParams>()
        .json::<DeadLetters>(200, "The dead letters, by sequence.");
    routes.add(operation.errors(READ_ERRORS), list);

    let operation = on_subscription(Method::POST, "/dead-letters/redrive", "Redrive dead letters")
        .named("dead-letters", "redrive_dead_letters")
        .description(
            "Returns dead letters to the subscription. Their attempt count is reset, and they no longer expire.",
        )
        .body::<SelectedBody>()
        .body_example(r#"{"sequences": [2]}"#)
        .json::<Changed>(200, "The dead letters were returned to the subscription.");
    routes.add(operation.errors(WRITE_ERRORS), redrive);

    let operation = on_subscription(Method::POST, "/dead-letters/delete", "Delete dead letters")
        .named("dead-letters", "delete_dead_letters")
        .body::<SelectedBody>()
        .body_example(r#"{"all": true}"#)
        .json::<Changed>(200, "The dead letters were deleted.");
    routes.add(operation.errors(WRITE_ERRORS), delete);
}

/// `GET …/dead-letters`.
async fn list(State(state): State<ApiState>, target: Target, params: Params) -> Result<Response, ApiError> {
    let (from, limit) = PageParams::read(params)?;
    let most = PageSize { messages: limit, bytes: PAGE_BYTES_MAX };
    let share = state.shares.for_tenant(&target.tenant);
    let turn = share.page_turn().await;
    let (dead_letters, next) = state.backend.dead_letters(target.subscription(), from, most).await?;
    let bytes = dead_letters.iter().map(|letter| letter.message.stored_len() as u64).sum();
    let dead_letters = dead_letters.into_iter().map(dead_letter_body).collect();
    let response = responses::json(&share.responses, bytes, DeadLetters { dead_letters, next }).await;
    drop(turn);
    response
}

/// Selects dead letters. Exactly one field is required, so an empty body changes nothing.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct SelectedBody {
    #[serde(deserialize_with = "body::or_default")]
    all: bool,
    /// All dead letters with this reason.
    reason: Option<String>,
    sequences: Option<Vec<u64>>,
}

impl SelectedBody {
    fn read(self) -> Result<DeadLetterSelection, ApiError> {
        match self {
            SelectedBody { all: true, reason: None, sequences: None } => Ok(DeadLetterSelection::All),
            SelectedBody { all: false, reason: None, sequences: Some(sequences) } => {
                Ok(DeadLetterSelection::Sequences(sequences))
            }
            SelectedBody { all: false, reason: Some(name), sequences: None } => {
                let found = DeadReason::ALL.into_iter().find(|reason| reason.name() == name);
                let names = DeadReason::ALL.map(DeadReason::name).join(", ");
                found
                    .map(DeadLetterSelection::Reason)
                    .ok_or_else(|| ApiError::invalid(format!("reason must be one of {names}")))
            }
            SelectedBody { .. } => Err(ApiError::invalid(
                "select dead letters with one of {\"all\": true}, {\"sequences\": [7, 9]} or {\"reason\": \
                 \"rejected\"}",
            )),
        }
    }
}

/// How many dead letters were selected.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Changed {
    pub count: usize,
    /// For a redrive: how many of them had a time to live, which no longer applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ttl_removed: Option<usize>,
}

async fn selected(state: &ApiState, request: Request) -> Result<DeadLetterSelection, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    body::json::<SelectedBody>(&whole.bytes)?.read()
}

/// `POST …/dead-letters/redrive`.
async fn redrive(State(state): State<ApiState>, target: Target, request: Request) -> Result<Json<Changed>, ApiError> {
    let which = selected(&state, request).await?;
    let Redriven { count, without_ttl } = state.backend.redrive(target.subscription(), which).await?;
    Ok(Json(Changed { count, ttl_removed: Some(without_ttl) }))
}

/// `POST …/dead-letters/delete`.
async fn delete(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    request: Request,
) -> Result<Json<Changed>, ApiError> {
    let which = selected(&state, request).await?;
    let count = state.backend.delete_dead(target.subscription(), which).await?;
    target.audit(&caller, Some(count as u64), "dead letters deleted");
    Ok(Json(Changed { count, ttl_removed: None }))
}
