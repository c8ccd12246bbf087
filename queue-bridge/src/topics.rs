//! Lists, shows, sets and deletes topics, and browses their messages without consuming them.

use crate::access::Right;
use crate::api_error::ApiError;
use crate::api_state::ApiState;
use crate::body;
use crate::body::named;
use crate::limits::{PAGE_BYTES_MAX, PAGE_MESSAGES, PAGE_MESSAGES_MAX};
use crate::message_json::{MessageBody, MessageFields};
use crate::operations::{READ_ERRORS, Routes, WRITE_ERRORS, on_topic};
use crate::portability::Portability;
use crate::responses;
use crate::subscription_json::SubscriptionBody;
use crate::target::Target;
use axum::Extension;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, Request, State};
use axum::response::Response;
use basics::Timestamp;
use http::{Method, StatusCode};
use queue_backend::{BackendKind, Capability};
use queue_engine::limits::DEFINITION_BYTES;
use queue_engine::{Overflow, Page, PageSize, TopicSettings, TopicView};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::Caller;
use service::openapi::Operation;
use std::time::Duration;

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Topics<T = TopicBody> {
    pub topics: Vec<T>,
}

/// A topic.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "Topic")]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct TopicBody {
    pub name: String,
    #[schemars(extend("format" = "date-time"))]
    pub created_at: String,
    /// Messages that are kept, including settled ones. With RabbitMQ, those that wait for a first subscription.
    pub messages: u64,
    /// The total size of the stored messages; absent with a broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bytes: Option<u64>,
    /// The sequence of the next message; absent with a broker.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_sequence: Option<u64>,
    #[serde(flatten)]
    settings: Option<SettingsBody>,
    pub subscriptions: Vec<SubscriptionBody>,
}

#[derive(Debug, Serialize, Deserialize, JsonSchema)]
struct SettingsBody {
    /// How long messages that every subscription has settled are kept for replay.
    retention_ms: u64,
    /// The disk space that the topic may use; without it, only `queue.storage` limits it.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_bytes: Option<u64>,
    overflow: OverflowName,
}

/// Changes to the settings of a topic. An omitted setting keeps its value.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct TopicChanges {
    /// How long messages that every subscription has settled are kept for replay; one hour for a new topic.
    retention_ms: Option<u64>,
    /// The disk space that the topic may use. `null` removes the limit.
    #[schemars(with = "Option<u64>")]
    #[serde(deserialize_with = "named")]
    max_bytes: Option<Option<u64>>,
    overflow: Option<OverflowName>,
}

/// What happens at `max_bytes`. The default is `refuse`.
#[derive(Debug, Clone, Copy, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "Overflow")]
enum OverflowName {
    Refuse,
    DropOldest,
}

impl TopicChanges {
    fn is_empty(&self) -> bool {
        self.retention_ms.is_none() && self.max_bytes.is_none() && self.overflow.is_none()
    }

    /// Fails if a backend does not have one of the given settings.
    pub(crate) fn check(&self, portability: &Portability) -> Result<(), ApiError> {
        let has_values = self.retention_ms.is_some() || self.max_bytes.flatten().is_some() || self.overflow.is_some();
        if has_values { portability.require(Capability::TopicSettings) } else { Ok(()) }
    }

    fn apply(self, settings: &mut TopicSettings) {
        settings.retention = self.retention_ms.map_or(settings.retention, Duration::from_millis);
        settings.bytes_max = self.max_bytes.unwrap_or(settings.bytes_max);
        settings.overflow = match self.overflow {
            Some(OverflowName::Refuse) => Overflow::Refuse,
            Some(OverflowName::DropOldest) => Overflow::DropOldest,
            None => settings.overflow,
        };
    }
}

impl From<&TopicSettings> for SettingsBody {
    fn from(settings: &TopicSettings) -> SettingsBody {
        SettingsBody {
            retention_ms: basics::unsigned_millis(settings.retention),
            max_bytes: settings.bytes_max,
            overflow: match settings.overflow {
                Overflow::Refuse => OverflowName::Refuse,
                Overflow::DropOldest => OverflowName::DropOldest,
            },
        }
    }
}

impl TopicBody {
    /// An estimated upper bound of its size as JSON.
    fn bytes(&self) -> u64 {
        (1 + self.subscriptions.len() as u64) * DEFINITION_BYTES
    }

    fn new(view: &TopicView, backend: BackendKind, now: Timestamp) -> TopicBody {
        let has_settings = backend.supports(Capability::TopicSettings);
        TopicBody {
            name: view.name.to_string(),
            created_at: view.created_at.to_string(),
            messages: view.messages,
            bytes: has_settings.then_some(view.bytes),
            next_sequence: backend.supports(Capability::SequencePositions).then_some(view.next_sequence),
            settings: has_settings.then(|| SettingsBody::from(&view.settings)),
            subscriptions: view.subscriptions.iter().map(|view| SubscriptionBody::new(view, backend, now)).collect(),
        }
    }
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/queue/topics", "List topics and their subscriptions")
        .named("topics", "list_topics")
        .json::<Topics>(200, "The topics.");
    routes.add(operation.errors(&[503]), list);

    let operation =
        on_topic(Method::GET, "", "Get a topic").named("topics", "get_topic").json::<TopicBody>(200, "The topic.");
    routes.add(operation.errors(READ_ERRORS), show);

    let operation = on_topic(Method::PUT, "", "Create or update a topic")
        .named("topics", "put_topic")
        .description("The first publish or pull also creates a topic.")
        .body::<TopicChanges>()
        .body_is_optional()
        .body_example(r#"{"retention_ms": 600000}"#)
        .json::<TopicBody>(200, "The topic with its new settings.");
    routes.add(operation.errors(WRITE_ERRORS), set);

    let operation = on_topic(Method::DELETE, "", "Delete a topic with its messages and subscriptions")
        .named("topics", "delete_topic")
        .query::<DeleteParams>()
        .empty(204, "Deleted.");
    routes.add(operation.errors(WRITE_ERRORS), delete);

    let operation = on_topic(Method::GET, "/messages", "List messages without consuming them")
        .named("messages", "browse_messages")
        .query::<PageParams>()
        .json::<Messages>(200, "The messages, oldest first.");
    routes.add(operation.errors(READ_ERRORS), browse);
}

/// `GET …/topics`.
async fn list(State(state): State<ApiState>, Extension(caller): Extension<Caller>) -> Result<Response, ApiError> {
    let share = state.shares.for_tenant(&caller.tenant);
    let _turn = share.page_turn().await;
    let mut views = state.backend.topics(&caller.tenant).await?;
    views.retain(|view| state.services.allows(&caller, Right::See, &view.name, None));
    let topics = response_bodies(&state, views).await?;
    responses::json(&share.responses, topics.iter().map(TopicBody::bytes).sum(), Topics { topics }).await
}

/// `GET …/topics/{topic}`.
async fn show(State(state): State<ApiState>, target: Target) -> Result<Response, ApiError> {
    let share = state.shares.for_tenant(&target.tenant);
    let _turn = share.page_turn().await;
    let view = state.backend.topic(&target.tenant, &target.topic).await?;
    let topic = response_bodies(&state, vec![view]).await?.remove(0);
    responses::json(&share.responses, topic.bytes(), topic).await
}

/// Shows topics, with the counts of each subscription as its owner has them.
pub(crate) async fn response_bodies(state: &ApiState, mut views: Vec<TopicView>) -> Result<Vec<TopicBody>, ApiError> {
    if let Some(forwarder) = &state.forwarder {
        forwarder.fill_in_counts(&mut views, state.clock.now()).await?;
    }
    let backend = state.backend.kind();
    let now = state.clock.now();
    let work = views.iter().map(|view| (1 + view.subscriptions.len() as u64) * DEFINITION_BYTES).sum();
    responses::off_loop(work, move || views.iter().map(|view| TopicBody::new(view, backend, now)).collect()).await
}

/// `PUT …/topics/{topic}`.
async fn set(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    request: Request,
) -> Result<Response, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    let changes: TopicChanges = body::json(&whole.bytes)?;
    let has_settings = !changes.is_empty();
    if has_settings {
        state.services.require(&caller, Right::Administer, &target.topic, None)?;
    }
    changes.check(&state.portability)?;
    state.backend.change_topic(&target.tenant, &target.topic, Box::new(|of| changes.apply(of))).await?;
    if has_settings {
        target.audit(&caller, None, "topic settings set");
    }
    show(State(state), target).await
}

/// What deleting a topic does at the broker.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
struct DeleteParams {
    /// With a broker: delete only the subscriptions, and keep the exchange or Kafka topic for its other users.
    forget: bool,
}

/// `DELETE …/topics/{topic}`.
async fn delete(
    State(state): State<ApiState>,
    Extension(caller): Extension<Caller>,
    target: Target,
    params: Result<Query<DeleteParams>, QueryRejection>,
) -> Result<StatusCode, ApiError> {
    let Query(params) = params.map_err(|error| ApiError::invalid(error.body_text()))?;
    if params.forget {
        state.portability.require(Capability::Forgetting)?;
        state.backend.forget_topic(&target.tenant, &target.topic).await?;
        target.audit(&caller, None, "topic forgotten");
    } else {
        state.backend.delete_topic(&target.tenant, &target.topic).await?;
        target.audit(&caller, None, "topic deleted");
    }
    Ok(StatusCode::NO_CONTENT)
}

/// A page of messages.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PageParams {
    /// The sequence number to start from.
    #[serde(default)]
    pub(crate) from: u64,
    /// Maximum number of entries in the page.
    #[schemars(range(min = 1, max = PAGE_MESSAGES_MAX), extend("default" = PAGE_MESSAGES))]
    pub(crate) limit: Option<usize>,
}

/// The parameters of a query string.
pub(crate) type Params = Result<Query<PageParams>, QueryRejection>;

impl PageParams {
    /// Takes the parameters, or says what is wrong with them.
    pub(crate) fn read(params: Params) -> Result<(u64, usize), ApiError> {
        let Query(PageParams { from, limit }) = params.map_err(|error| ApiError::invalid(error.body_text()))?;
        let limit = limit.unwrap_or(PAGE_MESSAGES);
        if !(1..=PAGE_MESSAGES_MAX).contains(&limit) {
            return Err(ApiError::invalid(format!("limit must be an integer from 1 to {PAGE_MESSAGES_MAX}")));
        }
        Ok((from, limit))
    }
}

/// A page of the messages in a topic.
#[derive(Serialize, Deserialize, JsonSchema)]
#[expect(missing_docs, reason = "JSON fields are documented only where their names do not suffice")]
pub struct Messages<M = MessageFields> {
    pub messages: Vec<M>,
    /// The `from` value for the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
}

/// `GET …/messages`.
async fn browse(State(state): State<ApiState>, target: Target, params: Params) -> Result<Response, ApiError> {
    let (from, limit) = PageParams::read(params)?;
    state.portability.require(Capability::Browsing)?;
    let most = PageSize { messages: limit, bytes: PAGE_BYTES_MAX };
    let share = state.shares.for_tenant(&target.tenant);
    let turn = share.page_turn().await;
    let Page { messages, next } = state.backend.browse(&target.tenant, &target.topic, from, most).await?;
    let bytes = messages.iter().map(|message| message.stored_len() as u64).sum();
    let messages = messages.into_iter().map(MessageBody).collect();
    let response = responses::json(&share.responses, bytes, Messages { messages, next }).await;
    drop(turn);
    response
}
