//! `GET /api/v1/ingest/refused`: the newest requests that were turned away whole, and what mends each.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::question::Question;
use crate::routes::{Access, ApiState};
use axum::extract::State;
use basics::TenantName;
use ingest::RefusedLine;
use serde_json::{Value as Json_, json};
use service::Scope;

/// Shows those of the caller's tenant; those of all tenants to a caller with scope admin.
pub(crate) async fn show(State(state): State<ApiState>, access: Access) -> Result<Answer, ApiError> {
    let own = (!access.allows(Scope::Admin)).then(|| access.tenant().clone());
    state.ask(&access, "refused", own, |question, own| newest(question, own.as_ref())).await
}

fn newest(question: &Question<'_>, own: Option<&TenantName>) -> Result<Answer, ApiError> {
    let lines = question.state.ingest.ledger().refused_requests().newest(own);
    let shown = lines.iter().map(|(tenant, line)| {
        let RefusedLine { request, first, last, requests } = line;
        json!({
            "time": last.to_string(),
            "first_time": first.to_string(),
            "requests": requests,
            "tenant": tenant.as_str(),
            "protocol": request.protocol,
            "path": request.path,
            "address": request.address,
            "agent": request.agent,
            "reason": request.reason,
            "message": request.message,
            "remedy": remedy(request.reason),
        })
    });
    question.json(&json!({ "refused": shown.collect::<Vec<Json_>>() }))
}

/// What mends a request that was refused for this reason; the message says what was wrong with it.
fn remedy(reason: &str) -> &'static str {
    match reason {
        "malformed" => "send OTLP as protobuf or JSON, with the content type that fits",
        "too_large" => "send smaller batches",
        "unsupported" => "send application/x-protobuf or application/json; plain, gzip or zstd",
        "unknown_path" => {
            "send logs to /v1/logs, traces to /v1/traces and metrics to /v1/metrics; exporters add that to the endpoint"
        }
        "wrong_method" => "this port takes telemetry; the page and the API have a port of their own",
        "wrong_port" => "send OTLP to port 4317 (gRPC) or 4318 (HTTP), unless others are configured",
        "quota" => "raise the quota of the tenant, or send less",
        "memory" | "log_busy" | "store_busy" | "stopping" | "new_tenant" => "senders try again by themselves",
        "log_full" => "free some room on the disk, or keep records for fewer days",
        "read_only" => "look at the disk and at the log of the process, then start it again",
        "incomplete" => "look for timeouts and proxies between the sender and this server",
        "no_credential" | "unknown_credential" | "forbidden" | "scope" => {
            "give the sender a token with the scope ingest: outrigger token new NAME --scope ingest"
        }
        "tenant" => "name a tenant that the token may act for, or leave X-Scope-OrgID out",
        "unmapped_certificate" => "map the subject of the certificate to scopes in the configuration",
        "path" => "correct the address: it holds a double slash, a dot segment or an encoded slash",
        "host" => "add the name to allowed_hosts, or send a token",
        "origin" => "add the page's origin to allowed_origins",
        _ => "the message says what is wrong",
    }
}
