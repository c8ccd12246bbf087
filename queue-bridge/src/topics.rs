//! Topics: listed, shown, set, deleted; and their messages, to look at without consuming them.

use crate::answers;
use crate::api_error::ApiError;
use crate::body;
use crate::durable::{blocking, durable};
use crate::limits::{PAGE_BYTES_MAX, PAGE_MESSAGES, PAGE_MESSAGES_MAX};
use crate::message_json::MessageBody;
use crate::routes::{ApiState, Target, Tenant};
use crate::subscriptions::SubscriptionBody;
use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, Request, State};
use axum::response::Response;
use basics::Timestamp;
use http::StatusCode;
use queue_engine::limits::DEFINITION_BYTES;
use queue_engine::{Message, Overflow, Page, PageSize, TopicSettings, TopicView};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::time::Duration;

/// Topics.
#[derive(Debug, Serialize)]
pub(crate) struct Topics {
    topics: Vec<TopicBody>,
}

/// A topic.
#[derive(Debug, Serialize)]
pub(crate) struct TopicBody {
    name: String,
    created_at: String,
    messages: u64,
    bytes: u64,
    next_sequence: u64,
    #[serde(flatten)]
    settings: SettingsBody,
    subscriptions: Vec<SubscriptionBody>,
}

/// What is set of a topic.
#[derive(Debug, Serialize)]
struct SettingsBody {
    retention_ms: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    max_bytes: Option<u64>,
    overflow: OverflowName,
}

/// What is to be changed of it. What is not named stays as it is.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ChangesBody {
    retention_ms: Option<u64>,
    #[serde(deserialize_with = "named")]
    max_bytes: Option<Option<u64>>,
    overflow: Option<OverflowName>,
}

/// A setting that may be `null`, which takes it away, where one that is not named stays as it is.
pub(crate) fn named<'de, T: Deserialize<'de>, D: Deserializer<'de>>(value: D) -> Result<Option<Option<T>>, D::Error> {
    Option::deserialize(value).map(Some)
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum OverflowName {
    Refuse,
    DropOldest,
}

impl ChangesBody {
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
            retention_ms: u64::try_from(settings.retention.as_millis()).unwrap_or(u64::MAX),
            max_bytes: settings.bytes_max,
            overflow: match settings.overflow {
                Overflow::Refuse => OverflowName::Refuse,
                Overflow::DropOldest => OverflowName::DropOldest,
            },
        }
    }
}

impl TopicBody {
    /// About the most that it takes as JSON.
    fn bytes(&self) -> u64 {
        (1 + self.subscriptions.len() as u64) * DEFINITION_BYTES
    }

    fn new(view: &TopicView, now: Timestamp) -> TopicBody {
        TopicBody {
            name: view.name.to_string(),
            created_at: view.created_at.to_string(),
            messages: view.messages,
            bytes: view.bytes,
            next_sequence: view.next_sequence,
            settings: SettingsBody::from(&view.settings),
            subscriptions: view.subscriptions.iter().map(|view| SubscriptionBody::new(view, now)).collect(),
        }
    }
}

/// `GET …/topics`.
pub(crate) async fn list(State(state): State<ApiState>, Tenant(tenant): Tenant) -> Result<Response, ApiError> {
    let (now, engine, share) = (state.clock.now(), state.engine.clone(), state.shares.of(&tenant));
    let _turn = share.page_turn().await;
    let topics = blocking(move || {
        let views = engine.topics(Some(&tenant));
        Ok(views.iter().map(|view| TopicBody::new(view, now)).collect::<Vec<TopicBody>>())
    });
    let topics = topics.await?;
    answers::json(&share.answers, topics.iter().map(TopicBody::bytes).sum(), Topics { topics }).await
}

/// `GET …/topics/{topic}`.
pub(crate) async fn show(State(state): State<ApiState>, target: Target) -> Result<Response, ApiError> {
    let share = state.shares.of(&target.tenant);
    let _turn = share.page_turn().await;
    let topic = TopicBody::new(&state.engine.topic(&target.tenant, &target.topic)?, state.clock.now());
    answers::json(&share.answers, topic.bytes(), topic).await
}

/// `PUT …/topics/{topic}`.
pub(crate) async fn set(State(state): State<ApiState>, target: Target, request: Request) -> Result<Response, ApiError> {
    let whole = body::read(request.into_body(), &state.budget).await?;
    let changes: ChangesBody = body::json(&whole.bytes)?;
    durable(|done| state.engine.change_topic(&target.tenant, &target.topic, |of| changes.apply(of), done)).await?;
    show(State(state), target).await
}

/// `DELETE …/topics/{topic}`.
pub(crate) async fn delete(State(state): State<ApiState>, target: Target) -> Result<StatusCode, ApiError> {
    durable(|done| state.engine.delete_topic(&target.tenant, &target.topic, done)).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// A page of messages.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PageParams {
    #[serde(default)]
    pub(crate) from: u64,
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
            return Err(ApiError::invalid(format!("limit is a whole number from 1 to {PAGE_MESSAGES_MAX}")));
        }
        Ok((from, limit))
    }
}

/// Messages as they lie in the topic.
#[derive(Serialize)]
struct Messages {
    #[serde(serialize_with = "show_all")]
    messages: Vec<Message>,
    /// Where the next page begins; missing at the end.
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<u64>,
}

fn show_all<S: Serializer>(messages: &[Message], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(messages.iter().map(MessageBody))
}

/// `GET …/messages`.
pub(crate) async fn browse(
    State(state): State<ApiState>,
    target: Target,
    params: Params,
) -> Result<Response, ApiError> {
    let (from, limit) = PageParams::read(params)?;
    let engine = state.engine.clone();
    let most = PageSize { messages: limit, bytes: PAGE_BYTES_MAX };
    let share = state.shares.of(&target.tenant);
    let turn = share.page_turn().await;
    let Page { messages, next } = blocking(move || engine.browse(&target.tenant, &target.topic, from, most)).await?;
    let bytes = messages.iter().map(|message| message.stored_len() as u64).sum();
    let answer = answers::json(&share.answers, bytes, Messages { messages, next }).await;
    drop(turn);
    answer
}
