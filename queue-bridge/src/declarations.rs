//! The file of `queue.topics_file`: topics and subscriptions that each start creates and configures.
//!
//! Each entry becomes a `PUT` of the API, so it has the API's settings, and reaches the replica that owns it.
//!
//! Always true:
//! - nothing is deleted, and a setting that the file omits keeps its value;
//! - until the file is applied, no publish reaches the backend, because RabbitMQ keeps none for a later subscription.
//!
//! Start at [`Declarations::load`].

use crate::api_error::ApiError;
use crate::body;
use crate::config::QueueBridgeConfig;
use crate::error::QueueBridgeError;
use crate::limits::DECLARATION_PAUSE;
use crate::portability::Portability;
use crate::requirements::split_tenant;
use crate::routes::Api;
use crate::subscribing::name_taken;
use crate::subscription_json::{ChangesBody, PositionBody};
use crate::target::{TOPICS, readings};
use crate::topics::TopicChanges;
use basics::TenantName;
use futures_util::{StreamExt, TryStreamExt, stream};
use http::Request;
use http_body_util::Full;
use queue_engine::{Name, SubscriptionRef, SubscriptionSettings, TopicPosition};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use service::api_error::ErrorBody;
use service::config::{Check, Config};
use service::{Body, Caller, Proof};
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};

/// Topics that are declared at once. RabbitMQ takes about two seconds for each new queue.
const TOPICS_AT_ONCE: usize = 16;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct TopicsFile {
    /// The topics by their names. That of another tenant than `default` is `TENANT:TOPIC`.
    topics: BTreeMap<String, TopicEntry>,
}

#[derive(Deserialize, JsonSchema)]
struct TopicEntry {
    #[serde(flatten)]
    #[schemars(with = "TopicChanges")]
    settings: Map<String, Value>,
    #[serde(default)]
    #[schemars(with = "BTreeMap<String, ChangesBody>")]
    subscriptions: BTreeMap<String, Value>,
}

impl Config for TopicsFile {
    /// The entries are checked against the backend, which this function does not know.
    fn check(&self, _: &mut Check<'_>) {}
}

/// The checked entries of the file.
#[derive(Default)]
pub(crate) struct Declarations(Vec<DeclaredTopic>);

struct DeclaredTopic {
    tenant: TenantName,
    name: Name,
    settings: Value,
    subscriptions: Vec<(Name, Value)>,
}

impl Declarations {
    /// Reads the file, if the configuration names one, and checks it against the backend.
    ///
    /// # Errors
    /// All errors of the file at once.
    pub(crate) fn load(config: &QueueBridgeConfig) -> Result<Declarations, QueueBridgeError> {
        let Some(path) = &config.topics_file else { return Ok(Declarations::default()) };
        let file: TopicsFile = service::config::load(path, &|name| std::env::var(name).ok())
            .map_err(|errors| QueueBridgeError::Declarations(errors.to_string()))?;
        let portability = Portability::new(config);
        let mut topics = Vec::new();
        let mut problems: Vec<String> = Vec::new();
        let mut note =
            |key: &str, error: ApiError| problems.push(format!("{}: {key}: {}", path.display(), error.message()));
        for (key, entry) in file.topics {
            let mut topic = match DeclaredTopic::new(&key, entry.settings.into(), &portability) {
                Ok(topic) => topic,
                Err(error) => {
                    note(&key, error);
                    continue;
                }
            };
            if topics.iter().any(|other: &DeclaredTopic| other.tenant == topic.tenant && other.name == topic.name) {
                note(&key, ApiError::invalid("this topic is listed twice, with and without its tenant"));
            }
            for (name, settings) in entry.subscriptions {
                if let Err(error) = topic.add(&name, settings, config, &portability) {
                    note(&format!("{key}/{name}"), error);
                }
            }
            topics.push(topic);
        }
        let declarations = Declarations(topics);
        for of in declarations.subscriptions() {
            for (topic, subscription) in readings(of) {
                let other = SubscriptionRef { topic: &topic, subscription: &subscription, ..of };
                if other.topic < of.topic && declarations.has(other) {
                    note(&format!("{}/{}", of.topic, of.subscription), name_taken(other));
                }
            }
        }
        if problems.is_empty() { Ok(declarations) } else { Err(QueueBridgeError::Declarations(problems.join("\n"))) }
    }

    pub(crate) fn topic_count(&self) -> usize {
        self.0.len()
    }

    fn subscriptions(&self) -> impl Iterator<Item = SubscriptionRef<'_>> {
        self.0.iter().flat_map(|topic| {
            let subscriptions = topic.subscriptions.iter();
            subscriptions.map(|(subscription, _)| SubscriptionRef {
                tenant: &topic.tenant,
                topic: &topic.name,
                subscription,
            })
        })
    }

    /// Tells whether the file has a subscription.
    pub(crate) fn has(&self, of: SubscriptionRef<'_>) -> bool {
        let mut topics = self.0.iter().filter(|topic| topic.tenant == *of.tenant && topic.name == *of.topic);
        topics.any(|topic| topic.subscriptions.iter().any(|(name, _)| name == of.subscription))
    }

    /// Applies the entries. Waits for a broker that is down.
    ///
    /// # Errors
    /// When the backend refuses an entry.
    pub(crate) async fn apply(self, api: Api) -> Result<(), QueueBridgeError> {
        let applied = stream::iter(self.0).map(|topic| topic.apply(api.clone()));
        applied.buffer_unordered(TOPICS_AT_ONCE).try_collect().await
    }
}

impl DeclaredTopic {
    fn new(key: &str, settings: Value, portability: &Portability) -> Result<DeclaredTopic, ApiError> {
        let (tenant, name) = split_tenant(key)?;
        read::<TopicChanges>(&settings)?.check(portability)?;
        Ok(DeclaredTopic { tenant, name: name.parse()?, settings, subscriptions: Vec::new() })
    }

    fn add(
        &mut self,
        name: &str,
        settings: Value,
        config: &QueueBridgeConfig,
        portability: &Portability,
    ) -> Result<(), ApiError> {
        let name: Name = name.parse()?;
        portability.require_names(SubscriptionRef { tenant: &self.tenant, topic: &self.name, subscription: &name })?;
        let mut changes: ChangesBody = read(&settings)?;
        changes.check(portability, config.webhooks.allow_private)?;
        let start = changes.start.take().map(PositionBody::read).transpose()?;
        if let Some(position @ (TopicPosition::Time(_) | TopicPosition::Sequence(_))) = start {
            portability.require_position(position)?;
        }
        let mut changed = SubscriptionSettings::default();
        changes.apply(&mut changed);
        changed.check()?;
        self.subscriptions.push((name, settings));
        Ok(())
    }

    async fn apply(self, api: Api) -> Result<(), QueueBridgeError> {
        self.put(&api, self.name.as_str(), &self.settings).await?;
        for (name, settings) in &self.subscriptions {
            self.put(&api, &format!("{}/subscriptions/{name}", self.name), settings).await?;
        }
        Ok(())
    }

    /// Repeats a request until it succeeds or is refused.
    async fn put(&self, api: &Api, path: &str, settings: &Value) -> Result<(), QueueBridgeError> {
        let caller = Caller {
            tenant: self.tenant.clone(),
            name: "queue.topics_file".into(),
            proof: Proof::Own,
            ..Caller::local(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)))
        };
        loop {
            let request = Request::put(format!("{TOPICS}{path}")).extension(caller.clone());
            let request = request.body(Body::new(Full::new(settings.to_string().into())));
            let response = api.route(request.expect("paths consist of checked names")).await;
            let status = response.status();
            if status.is_success() {
                return Ok(());
            }
            let whole = body::read(axum::body::Body::new(response.into_body()), &api.state.budget).await;
            let refusal = whole.and_then(|whole| body::json::<ErrorBody>(&whole.bytes));
            let error = refusal.map_or_else(|_| status.to_string(), |refusal| refusal.error.message);
            if status.is_client_error() {
                return Err(QueueBridgeError::Declarations(format!("{path}: {error}")));
            }
            tracing::warn!(path, error, "cannot apply queue.topics_file yet; publishes and pulls wait for it");
            tokio::time::sleep(DECLARATION_PAUSE).await;
        }
    }
}

fn read<T: DeserializeOwned>(settings: &Value) -> Result<T, ApiError> {
    serde_path_to_error::deserialize(settings).map_err(|error| ApiError::invalid(error.to_string()))
}
