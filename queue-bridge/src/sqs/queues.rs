//! The actions on whole queues: create, look up, list, get and set attributes, purge and delete.
//!
//! The default queue of a topic exists as soon as the topic does. Its subscription is created by `CreateQueue`, a receive, a purge or a
//! setting. A look-up creates none, because publishers make one too; see [`super::misses`].

use super::call::{Call, short_response};
use super::error::{ErrorKind, SqsError, required, within};
use super::queue_name::{ACCOUNT, DEFAULT_SUBSCRIPTION, QueueName};
use crate::access::Right;
use crate::limits::{SQS_MESSAGE_BYTES_MAX, SQS_QUEUES_MAX, SQS_VISIBILITY_SECONDS_MAX};
use crate::subscription_json::SubscriptionBody;
use crate::topics::{TopicBody, Topics};
use axum::response::Response;
use basics::Timestamp;
use http::Method;
use queue_engine::SubscriptionSettings;
use serde::Deserialize;
use serde_json::{Map, Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// The attributes that have one value for every queue.
const FIXED_ATTRIBUTES: [(&str, &str); 3] =
    [("DelaySeconds", "0"), ("ReceiveMessageWaitTimeSeconds", "0"), ("MaximumMessageSize", "1048576")];
const _: () = assert!(SQS_MESSAGE_BYTES_MAX == 1_048_576);

/// The parameters of all these actions.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Parameters {
    queue_name: Option<String>,
    queue_url: Option<String>,
    attributes: Option<BTreeMap<String, String>>,
    attribute_names: Option<Vec<String>>,
    #[serde(rename = "tags")]
    tags: Option<BTreeMap<String, String>>,
    queue_name_prefix: Option<String>,
    max_results: Option<i64>,
    next_token: Option<String>,
}

/// `CreateQueue`. An existing queue gets the given attributes.
pub(super) async fn create(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let queue = QueueName::parse(required(parameters.queue_name, "QueueName")?)?;
    if parameters.tags.is_some_and(|tags| !tags.is_empty()) {
        return Err(SqsError::invalid("queues have no tags"));
    }
    let settings = settings(&queue, parameters.attributes.unwrap_or_default())?;
    check_unambiguous(call, &queue).await?;
    // Spring creates whatever it fails to find, such as a misspelt name.
    if !call.state().creates_on_use && settings.is_empty() && call.misses_of_spring().is_some() {
        find(call, &queue).await?;
    }
    let is_for_topic = queue.is_default() && settings.is_empty() && is_of_publisher(call, &queue);
    let path = if is_for_topic { queue.topic_path() } else { queue.subscription_path("") };
    call.api_bytes(Method::PUT, &path, &Value::Object(settings)).await?;
    Ok(short_response(&json!({ "QueueUrl": call.queue_url(&queue.text) })))
}

/// Tells whether the caller of `CreateQueue` may only want to send.
fn is_of_publisher(call: &Call<'_>, queue: &QueueName) -> bool {
    let state = call.state();
    call.misses_of_spring()
        .is_some_and(|misses| misses.take(&call.caller.tenant, &queue.topic, state.clock.monotonic()))
        || !state.services.allows(call.caller, Right::Consume, &queue.topic, Some(&queue.subscription))
}

/// `GetQueueUrl`.
pub(super) async fn url(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let queue = QueueName::parse(required(parameters.queue_name, "QueueName")?)?;
    check_unambiguous(call, &queue).await?;
    let found = find(call, &queue).await;
    if let Some(misses) = call.misses_of_spring()
        && queue.is_default()
        && found.as_ref().is_err_and(SqsError::is_missing_queue)
    {
        misses.note(&call.caller.tenant, &queue.topic, call.state().clock.monotonic());
    }
    found?;
    Ok(short_response(&json!({ "QueueUrl": call.queue_url(&queue.text) })))
}

/// `ListQueues`. The token of the next page is the last name of this one.
pub(super) async fn list(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let count_max =
        parameters.max_results.map_or(Ok(SQS_QUEUES_MAX), |count| within(count, 1..=SQS_QUEUES_MAX, "MaxResults"))?;
    let listed: Topics = call.api(Method::GET, "/api/v1/queue/topics", &Value::Null).await?;
    let mut names: BTreeSet<String> = BTreeSet::new();
    for topic in &listed.topics {
        let subscriptions = topic.subscriptions.iter().map(|subscription| subscription.name.as_str());
        names.extend(
            subscriptions.chain([DEFAULT_SUBSCRIPTION]).filter_map(|name| QueueName::text_for(&topic.name, name)),
        );
    }
    let prefix = parameters.queue_name_prefix.unwrap_or_default();
    let last_listed = parameters.next_token.unwrap_or_default();
    let mut wanted = names.iter().filter(|name| name.starts_with(&prefix) && **name > last_listed);
    let page: Vec<&String> = wanted.by_ref().take(usize::try_from(count_max).unwrap_or(usize::MAX)).collect();
    let urls: Vec<String> = page.iter().map(|name| call.queue_url(name)).collect();
    let bytes: usize = urls.iter().map(String::len).sum();
    let mut result = json!({ "QueueUrls": urls });
    if wanted.next().is_some() {
        result["NextToken"] = json!(page.last());
    }
    call.respond(bytes as u64, result).await
}

/// `GetQueueAttributes`. A name without a value here is left out, as one that was never set is at SQS.
pub(super) async fn attributes(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let queue = QueueName::from_url(parameters.queue_url)?;
    let (topic, subscription) = find(call, &queue).await?;
    let defaults = SubscriptionSettings::default();
    let subscription = subscription.as_ref();
    let in_flight = subscription.map_or(0, |subscription| subscription.in_flight);
    let depth = subscription.map_or(topic.messages, |subscription| subscription.depth);
    let lease = subscription.map_or(defaults.lease, SubscriptionBody::lease);
    let attempts_max = subscription.map_or(defaults.attempts_max, SubscriptionBody::attempts_max);
    let created_at = Timestamp::parse_rfc3339(subscription.map_or(&topic.created_at, |found| &found.created_at));
    let mut all: BTreeMap<&str, String> = BTreeMap::from([
        ("QueueArn", format!("arn:aws:sqs:us-east-1:{ACCOUNT}:{}", queue.text)),
        ("ApproximateNumberOfMessages", depth.saturating_sub(in_flight).to_string()),
        ("ApproximateNumberOfMessagesNotVisible", in_flight.to_string()),
        ("VisibilityTimeout", lease.as_secs().to_string()),
        ("RedrivePolicy", json!({ "maxReceiveCount": attempts_max }).to_string()),
    ]);
    all.extend(created_at.map(|time| ("CreatedTimestamp", (time.0 / 1_000_000_000).to_string())));
    all.extend(FIXED_ATTRIBUTES.map(|(name, value)| (name, value.to_owned())));
    if queue.is_fifo {
        // Spring then gives each message an id of its own, so equal bodies are not taken for duplicates.
        all.extend([("FifoQueue", "true".to_owned()), ("ContentBasedDeduplication", "false".to_owned())]);
    }
    let wanted = parameters.attribute_names.unwrap_or_default();
    all.retain(|name, _| wanted.iter().any(|wanted| wanted == "All" || wanted == name));
    Ok(short_response(&json!({ "Attributes": all })))
}

/// `SetQueueAttributes`.
pub(super) async fn set_attributes(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let queue = QueueName::from_url(parameters.queue_url)?;
    let settings = settings(&queue, parameters.attributes.ok_or_else(|| SqsError::missing("Attributes"))?)?;
    find(call, &queue).await?;
    if !settings.is_empty() {
        call.api_bytes(Method::PUT, &queue.subscription_path(""), &Value::Object(settings)).await?;
    }
    Ok(short_response(&json!({})))
}

/// `PurgeQueue`.
pub(super) async fn purge(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let queue = QueueName::from_url(parameters.queue_url)?;
    call.state().services.require(call.caller, Right::Administer, &queue.topic, Some(&queue.subscription))?;
    let (_, subscription) = find(call, &queue).await?;
    if subscription.is_none() {
        call.api_bytes(Method::PUT, &queue.subscription_path(""), &Value::Null).await?;
    }
    call.api_bytes(Method::POST, &queue.subscription_path("/purge"), &Value::Null).await?;
    Ok(short_response(&json!({})))
}

/// `DeleteQueue`. Deleting the default queue also deletes its topic, unless that has other subscriptions.
pub(super) async fn delete(call: &Call<'_>, parameters: Parameters) -> Result<Response, SqsError> {
    let queue = QueueName::from_url(parameters.queue_url)?;
    let services = &call.state().services;
    services.require(call.caller, Right::Administer, &queue.topic, Some(&queue.subscription))?;
    let (topic, subscription) = find(call, &queue).await?;
    if let Some(subscription) = subscription {
        if subscription.dead_letters > 0 {
            let count = subscription.dead_letters;
            return Err(SqsError::invalid(format!(
                "the queue has dead letters ({count}); redrive or delete them first"
            )));
        }
        call.api_bytes(Method::DELETE, &queue.subscription_path(""), &Value::Null).await?;
    }
    if queue.is_default()
        && topic.subscriptions.is_empty()
        && services.allows(call.caller, Right::Administer, &queue.topic, None)
    {
        call.api_bytes(Method::DELETE, &queue.topic_path(), &Value::Null).await?;
    }
    Ok(short_response(&json!({})))
}

/// The topic of an existing queue with its other subscriptions, and the queue's own if that has been created.
async fn find(call: &Call<'_>, queue: &QueueName) -> Result<(TopicBody, Option<SubscriptionBody>), SqsError> {
    let missing = || SqsError::new(ErrorKind::QueueDoesNotExist, format!("the queue {} does not exist", queue.text));
    call.state().declared().await?;
    let found: Result<TopicBody, SqsError> = call.api(Method::GET, &queue.topic_path(), &Value::Null).await;
    let mut topic = found.map_err(|error| if error.is_missing_queue() { missing() } else { error })?;
    let index = topic.subscriptions.iter().position(|subscription| subscription.name == queue.subscription.as_str());
    let subscription = index.map(|index| topic.subscriptions.remove(index));
    if subscription.is_none() && !queue.is_default() {
        return Err(missing());
    }
    Ok((topic, subscription))
}

/// Refuses `shop.orders` while a topic has that whole name, because its messages would go to the topic `shop`.
pub(super) async fn check_unambiguous(call: &Call<'_>, queue: &QueueName) -> Result<(), SqsError> {
    let name = queue.stem();
    let Ok(whole) = name.parse() else { return Ok(()) };
    if whole == queue.topic || call.state().backend.topic(&call.caller.tenant, &whole).await.is_err() {
        return Ok(());
    }
    Err(SqsError::invalid(format!(
        "the last dot of a queue's name precedes its subscription; for the topic {name}, use {name}.{DEFAULT_SUBSCRIPTION}"
    )))
}

/// Translates the attributes of a queue into the settings of a subscription, in the JSON of the API.
pub(super) fn settings(
    queue: &QueueName,
    attributes: BTreeMap<String, String>,
) -> Result<Map<String, Value>, SqsError> {
    let mut settings = Map::new();
    for (name, value) in attributes {
        let invalid = |reason: &str| SqsError::new(ErrorKind::InvalidAttributeValue, format!("{name} {reason}"));
        match name.as_str() {
            "VisibilityTimeout" => {
                let seconds = value.parse::<u64>().ok().filter(|seconds| *seconds <= SQS_VISIBILITY_SECONDS_MAX);
                let seconds = seconds.ok_or_else(|| invalid("must be from 0 to 43200 seconds"))?;
                settings.insert("lease_ms".to_owned(), (1_000 * seconds).max(1).into());
            }
            "RedrivePolicy" => {
                settings.insert("max_attempts".to_owned(), receive_count_max(&value).map_err(invalid)?.into());
            }
            "FifoQueue" if value == queue.is_fifo.to_string() => {}
            "FifoQueue" => return Err(invalid("must be true if and only if the name ends with .fifo")),
            // A message without an id is always deduplicated by its content.
            "ContentBasedDeduplication" if queue.is_fifo => {}
            _ => match FIXED_ATTRIBUTES.iter().find(|(fixed, _)| *fixed == name) {
                Some((_, fixed)) if *fixed == value => {}
                Some((_, fixed)) => return Err(invalid(&format!("is always {fixed} for a queue"))),
                None => {
                    let message = format!("the attribute {name} cannot be set on this queue");
                    return Err(SqsError::new(ErrorKind::InvalidAttributeName, message));
                }
            },
        }
    }
    Ok(settings)
}

/// Reads `{"maxReceiveCount": 3}`, where the number may be a string. The error completes a sentence that begins with the attribute.
fn receive_count_max(policy: &str) -> Result<u32, &'static str> {
    const EXAMPLE: &str = r#"must be like {"maxReceiveCount": 3}"#;
    let policy: Map<String, Value> = serde_json::from_str(policy).map_err(|_| EXAMPLE)?;
    if policy.contains_key("deadLetterTargetArn") {
        return Err(
            "cannot have deadLetterTargetArn, because dead letters stay with their queue; give only maxReceiveCount",
        );
    }
    policy.get("maxReceiveCount").ok_or(EXAMPLE)?.to_string().trim_matches('"').parse().map_err(|_| EXAMPLE)
}
