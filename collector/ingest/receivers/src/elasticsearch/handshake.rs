//! What shippers ask before they send: the version, the licence, the health, and whether their templates exist.
//!
//! Templates and policies have no effect here. Every one is said to exist, so that shippers do not upload theirs. Of ingest
//! pipelines only those of Filebeat's modules are: the upload of any other is [checked](super::ingest_pipeline).

use super::{failure, json_reply};
use crate::reply::ReplyBody;
use http::{Method, Response, StatusCode};
use serde_json::json;

/// The last of version 8, which clients and shippers of the versions 7.17, 8 and 9 accept.
const VERSION: &str = "8.19.0";
const SETUP: [&str; 5] = ["_index_template", "_template", "_component_template", "_ilm", "_data_stream"];

/// True for `winlogbeat-8.19.0-routing`. A Beat uploads the pipelines of its modules unless they exist, and sends nothing if that fails.
fn is_pipeline_of_beat(name: &str) -> bool {
    name.split_once('-').is_some_and(|(program, _)| program.ends_with("beat"))
}

/// Answers a request that carries no documents.
pub(super) fn respond(method: &Method, path: &str) -> Response<ReplyBody> {
    let is_read = matches!(*method, Method::GET | Method::HEAD);
    let licence = json!({ "uid": "outrigger", "type": "basic", "mode": "basic", "status": "active" });
    let names: Vec<&str> = path.split('/').filter(|name| !name.is_empty()).take(3).collect();
    let body = match names[..] {
        [] if is_read => json!({
            "name": "outrigger",
            "cluster_name": "outrigger",
            "cluster_uuid": "outrigger",
            "version": { "number": VERSION, "build_flavor": "default" },
            "tagline": "You Know, for Search",
            "note": "This port accepts telemetry. The web UI is at collector.http.listen (port 7070 by default).",
        }),
        ["_cluster" | "_cat", "health", ..] if is_read => {
            json!({ "cluster_name": "outrigger", "status": "green", "timed_out": false, "number_of_nodes": 1 })
        }
        ["_license"] if is_read => json!({ "license": licence }),
        ["_xpack"] if is_read => {
            json!({ "license": licence, "features": { "ilm": { "available": false, "enabled": false } } })
        }
        ["_ingest", "pipeline", name] if is_read && is_pipeline_of_beat(name) => json!({ "acknowledged": true }),
        ["_ingest", "pipeline", ..] if is_read => return json_reply(StatusCode::NOT_FOUND, "{}"),
        [kind, _, ..] if SETUP.contains(&kind) && *method != Method::DELETE => json!({ "acknowledged": true }),
        // Acknowledged records are durable, and are found without either.
        ["_refresh" | "_flush"] | [_, "_refresh" | "_flush"] => {
            json!({ "_shards": { "total": 1, "successful": 1, "failed": 0 } })
        }
        // An index is created by its first document.
        [index] if !index.starts_with('_') && matches!(*method, Method::HEAD | Method::PUT) => {
            json!({ "acknowledged": true })
        }
        _ => {
            let endpoint = names.iter().find(|name| name.starts_with('_')).map_or("", |name| name);
            let message = format!(
                "{method} /{endpoint:.40} is not supported: of Elasticsearch's API there are only _bulk and _doc; turn off \
                 sniffing, and search in the web UI"
            );
            return failure(StatusCode::NOT_FOUND, &message);
        }
    };
    json_reply(StatusCode::OK, body.to_string())
}
