//! Documents the requests that are forwarded to bridges. Their bodies are described by the bridges' own documents.

use super::{CACHES, QUEUES};
use api_core::state::Routes;
use http::Method;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::{Map, Value};
use service::Scope;
use service::openapi::Operation;

#[derive(Serialize, JsonSchema)]
pub(super) struct BridgeList<'a> {
    /// The bridge names; `local` is the one in this process.
    pub(super) bridges: Vec<&'a str>,
}

const KEY: &str = "The whole key, such as `user:7`.";
const NAMES: &str = r"With `escaped`, `\xNN` stands for one byte in the keys of the request and the response.";
const DATABASE: &str = "The number of the database.";

type AnyObject = Map<String, Value>;

pub(crate) fn declare(routes: &mut Routes) {
    let list = Operation::get(CACHES, "The cache-proxies that this collector can reach")
        .named("bridges", "list_caches")
        .json::<BridgeList<'_>>(200, "The entries of `collector.bridges.caches`, or else the one in this process.");
    routes.describe(list.needs(Scope::Cache));
    for operation in [
        cache_operation("overview", "Statistics of a cache since start-up: counts, memory, namespaces and latency")
            .named("bridges", "get_cache_overview"),
        cache_operation("hot", "The most used keys of a cache")
            .named("bridges", "list_hot_cache_keys")
            .query_parameter("limit", "Maximum number of keys: up to 100, and 10 by default.")
            .query_parameter("names", NAMES),
        cache_operation("key", "The type, TTL and value of a key")
            .named("bridges", "inspect_cache_key")
            .query_parameter("key", KEY)
            .query_parameter("database", DATABASE)
            .query_parameter("names", NAMES),
        Operation::new(Method::DELETE, &format!("{CACHES}/{{bridge}}/key"), "Deletes a key of any type")
            .named("bridges", "delete_cache_key")
            .query_parameter("key", KEY)
            .query_parameter("database", DATABASE)
            .query_parameter("names", NAMES),
        cache_operation("databases", "The databases of a cache, with their numbers of keys")
            .named("bridges", "list_cache_databases"),
        cache_operation("keys", "One step of a scan of the keys with a prefix")
            .named("bridges", "browse_cache_keys")
            .query_parameter("prefix", "The beginning of the keys, such as `user:`.")
            .query_parameter("database", DATABASE)
            .query_parameter("cursor", "The `cursor` of the previous response.")
            .query_parameter("names", NAMES),
        cache_operation("slow-commands", "The latest slow commands of a cache")
            .named("bridges", "list_slow_cache_commands"),
    ] {
        routes.describe(forwarded(operation).needs(Scope::Cache));
    }

    let list = Operation::get(QUEUES, "The queue-bridges that this collector can reach")
        .named("bridges", "list_queues")
        .json::<BridgeList<'_>>(200, "The entries of `collector.bridges.queues`, or else the one in this process.");
    routes.describe(list.needs(Scope::Queue));
    let topics = format!("{QUEUES}/{{bridge}}/topics");
    let subscription = format!("{topics}/{{topic}}/subscriptions/{{subscription}}");
    let dead_letters = format!("{subscription}/dead-letters");
    let post = |rest: &str, summary| Operation::post(&format!("{dead_letters}/{rest}"), summary).body::<AnyObject>();
    for operation in [
        Operation::get(&topics, "The topics of a queue, with their subscriptions")
            .named("bridges", "list_queue_topics"),
        Operation::post(&format!("{topics}/{{topic}}/messages"), "Publishes the body as one message")
            .named("bridges", "publish_queue_message"),
        Operation::get(&format!("{subscription}/messages"), "The oldest unsettled messages of a subscription")
            .named("bridges", "peek_queue_messages")
            .query_parameter("limit", "Maximum number of messages: up to 1,000, and 100 by default."),
        Operation::get(&format!("{subscription}/consumers"), "Who has pulled from a subscription in the last hour")
            .named("bridges", "list_queue_consumers"),
        Operation::post(&format!("{subscription}/purge"), "Drops all unsettled messages of a subscription")
            .named("bridges", "purge_queue_subscription")
            .query_parameter("depth_max", "Drop nothing if the subscription has more messages than this."),
        Operation::get(&dead_letters, "A page of the dead letters of a subscription")
            .named("bridges", "list_dead_letters")
            .query_parameter("from", "The first sequence.")
            .query_parameter("limit", "Maximum number of dead letters: up to 1,000, and 100 by default."),
        post("redrive", "Redrives dead letters, selected by `all`, `sequences` or `reason`")
            .named("bridges", "redrive_dead_letters"),
        post("delete", "Deletes dead letters, selected by `all`, `sequences` or `reason`")
            .named("bridges", "delete_dead_letters"),
    ] {
        routes.describe(forwarded(operation).needs(Scope::Queue));
    }
}

/// Declares a GET below the path of a cache.
fn cache_operation(rest: &str, summary: &'static str) -> Operation {
    Operation::get(&format!("{CACHES}/{{bridge}}/{rest}"), summary)
}

fn forwarded(operation: Operation) -> Operation {
    operation
        .description(
            "Forwarded to the bridge with the same credential. The bridge's own OpenAPI document describes the bodies.",
        )
        .json::<AnyObject>(200, "The bridge's response.")
        .errors(&[400, 404, 503])
}
