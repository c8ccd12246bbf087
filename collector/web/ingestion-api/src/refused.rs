//! `GET /api/v1/ingest/refused`: the newest requests that were refused, and how to fix each.

use api_core::access::Access;
use api_core::query::QueryContext;
use api_core::response::BufferedResponse;
use api_core::state::{QueryState, Routes};
use api_types::ingestion::{RefusedRequest, RefusedRequests};
use axum::extract::State;
use basics::TenantName;
use pipeline::RefusedLine;
use service::ApiError;
use service::Scope;
use service::json::Time;
use service::openapi::Operation;
use std::borrow::Cow;

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/ingest/refused", "The newest refused requests, and how to fix each")
        .named("ingestion", "list_refused_requests")
        .description(
            "At most 50 entries per tenant, kept in memory. A request that is refused before its tenant is known, for example \
             for a missing token, is listed under the tenant `default`.",
        )
        .json::<RefusedRequests<'_>>(200, "Newest first: those of the caller's tenant, or of all tenants with scope admin.")
        .errors(&[503]);
    routes.add(operation, show);
}

/// Shows those of the caller's tenant; those of all tenants to a caller with scope admin.
async fn show(State(state): State<QueryState>, access: Access) -> Result<BufferedResponse, ApiError> {
    let only_tenant = (!access.allows(Scope::Admin)).then(|| access.tenant().clone());
    state.run_query(&access, "refused", only_tenant, |ctx, only_tenant| newest(ctx, only_tenant.as_ref())).await
}

fn newest(ctx: &QueryContext<'_>, only_tenant: Option<&TenantName>) -> Result<BufferedResponse, ApiError> {
    let lines = ctx.state.ingest.ledger().refused_requests().newest(only_tenant);
    let shown = lines.iter().map(|(tenant, line)| {
        let RefusedLine { request, first, last, requests } = line;
        RefusedRequest {
            address: Cow::Borrowed(&request.address),
            agent: Cow::Borrowed(&request.agent),
            first_time: Time::new(*first),
            message: Cow::Borrowed(&request.message),
            path: Cow::Borrowed(&request.path),
            protocol: request.protocol.into(),
            reason: request.reason.into(),
            remedy: remedy(request.reason).into(),
            requests: *requests,
            tenant: Cow::Borrowed(tenant.as_str()),
            time: Time::new(*last),
        }
    });
    ctx.json(&RefusedRequests { refused: shown.collect() })
}

/// How to fix a request that was refused for this reason; the message says what was wrong with it.
fn remedy(reason: &str) -> &'static str {
    match reason {
        "malformed" => "check that the path and the content type match what the sender writes",
        "too_large" => "send smaller batches",
        "unsupported" => "send application/x-protobuf or application/json; plain, gzip or zstd",
        "unknown_path" => {
            "send logs to /v1/logs, traces to /v1/traces and metrics to /v1/metrics; exporters append these paths to the endpoint"
        }
        "wrong_method" => "this port only accepts telemetry; the web UI and the API use a separate port",
        "wrong_port" => "send OTLP to port 4317 (gRPC) or 4318 (HTTP), unless others are configured",
        "rejected" => "the sender was not told, because it would repeat the whole request; see the error message",
        "not_allowed" => "add the sender's address to `allow` of the syslog listener",
        "tls" => "configure the sender for TLS, with the authority of this server's certificate",
        "quota" => "raise the tenant's quota, or send less data",
        "memory" | "log_busy" | "store_busy" | "stopping" | "new_tenant" => "senders retry automatically",
        "log_full" => "free disk space, or shorten the retention",
        "read_only" => "check the disk and the server log, then restart the process",
        "incomplete" => "look for timeouts and proxies between the sender and this server",
        "no_credential" | "unknown_credential" | "forbidden" | "scope" => {
            "give the sender a token with the scope ingest: outrigger token new NAME --scope ingest"
        }
        "tenant" => "use a tenant that the token has access to, or omit X-Scope-OrgID",
        "unmapped_certificate" => "map the subject of the certificate to scopes in the configuration",
        "path" => "correct the URL: it contains a double slash, a dot segment or an encoded slash",
        "host" => "add the name to security.allowed_hosts",
        "origin" => "add the page's origin to allowed_origins",
        _ => "see the error message",
    }
}
