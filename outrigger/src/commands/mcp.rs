//! `outrigger mcp`: the Model Context Protocol over standard input and output, for editors.
//!
//! It passes each line to a collector's `/api/mcp` and prints the response, so the tools exist once. Every request gets an
//! response, also while the collector is away, and nothing but responses is printed.

use crate::client::api::COLLECTOR;
use crate::client::connection::ConnectionArgs;
use crate::client::endpoint::Endpoint;
use crate::failure::Failure;
use http::{HeaderValue, header};
use serde_json::{Value, json};
use std::collections::HashMap;
use std::sync::Arc;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::task::{AbortHandle, JoinSet};

/// Most requests that wait for the collector. Beyond that, the input is not read.
const IN_FLIGHT_MAX: usize = 16;
/// Codes of JSON-RPC 2.0.
const PARSE_ERROR: i32 = -32700;
const INTERNAL_ERROR: i32 = -32603;

/// Serve the Model Context Protocol over standard input and output.
#[derive(Debug, clap::Args)]
pub(crate) struct McpArgs {
    #[command(flatten)]
    connection: ConnectionArgs,
}

/// `outrigger mcp`
pub(crate) async fn run(args: McpArgs) -> Result<(), Failure> {
    let endpoint = Arc::new(Endpoint::new(&COLLECTOR, &args.connection.resolve())?);
    if std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        crate::terminal::note("this command is meant to be run by an editor or agent; it reads JSON-RPC until Ctrl-D");
    }
    let mut lines = BufReader::new(tokio::io::stdin()).split(b'\n');
    let mut calls: JoinSet<Option<Value>> = JoinSet::new();
    let mut by_id: HashMap<String, AbortHandle> = HashMap::new();
    let mut negotiated = Value::Null;
    let mut is_open = true;
    while is_open || !calls.is_empty() {
        tokio::select! {
            Some(ended) = calls.join_next() => {
                by_id.retain(|_, call| !call.is_finished());
                let Ok(Some(reply)) = ended else { continue };
                if reply["result"]["protocolVersion"].is_string() {
                    negotiated = reply["result"]["protocolVersion"].clone();
                }
                crate::terminal::print(&format!("{reply}\n"))?;
            }
            line = lines.next_segment(), if is_open && calls.len() < IN_FLIGHT_MAX => {
                let line = line.map_err(|error| Failure::unavailable(format!("cannot read the input: {error}")))?;
                is_open = line.is_some();
                let Some(line) = line.filter(|line| !line.trim_ascii().is_empty()) else { continue };
                match serde_json::from_slice::<Value>(&line) {
                    Err(error) => crate::terminal::print(&format!("{}\n", failed(&Value::Null, PARSE_ERROR, &error.to_string())))?,
                    // Closing the connection is how HTTP cancels a request.
                    Ok(message) if message["method"] == "notifications/cancelled" => {
                        by_id.remove(&message["params"]["requestId"].to_string()).inspect(AbortHandle::abort);
                    }
                    Ok(message) => {
                        let id = message["id"].to_string();
                        by_id.insert(id, calls.spawn(respond(Arc::clone(&endpoint), message, negotiated.clone())));
                    }
                }
            }
        }
    }
    Ok(())
}

/// The response to a message; `None` for a notification.
async fn respond(endpoint: Arc<Endpoint>, message: Value, negotiated: Value) -> Option<Value> {
    let outcome = pass_on(&endpoint, &message, &negotiated).await;
    let id = if message.is_object() { message.get("method").and(message.get("id"))? } else { &Value::Null };
    Some(outcome.unwrap_or_else(|failure| failed(id, INTERNAL_ERROR, &failure.message)))
}

async fn pass_on(endpoint: &Endpoint, message: &Value, negotiated: &Value) -> Result<Value, Failure> {
    let mut request = endpoint.request("POST", "/api/mcp").header(header::CONTENT_TYPE, "application/json");
    // Since the protocol of July 2026 each request has its version, and HTTP repeats parts of the body as headers.
    let version = message["params"]["_meta"].get("io.modelcontextprotocol/protocolVersion").unwrap_or(negotiated);
    let version = if message["method"] == "initialize" { &Value::Null } else { version };
    let headers = [
        ("mcp-protocol-version", version),
        ("mcp-method", &message["method"]),
        ("mcp-name", &message["params"]["name"]),
    ];
    for (name, value) in headers {
        if let Some(value) = value.as_str().and_then(|value| HeaderValue::from_str(value).ok()) {
            request = request.header(name, value);
        }
    }
    let response = endpoint.send(request, message.to_string().into()).await?;
    let status = response.status();
    let mut reply = endpoint.json(response).await?;
    if reply["jsonrpc"].is_null() {
        return Err(endpoint.refusal(status, &reply, ""));
    }
    reply["id"] = message["id"].clone();
    Ok(reply)
}

fn failed(id: &Value, code: i32, message: &str) -> Value {
    json!({ "jsonrpc": "2.0", "id": id, "error": { "code": code, "message": message } })
}
