//! `GET /metrics/fleet`: the latest value of each series that services have sent, for any Prometheus to scrape.
//!
//! It takes turns with queries instead of queueing behind them: a scraper waits only a few seconds, and then has a gap.

use crate::limits::SCRAPE_TIMEOUT;
use api_core::access::Access;
use api_core::response::ResponseWriter;
use api_core::state::{QueryState, Routes};
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use executor::QueryGuard;
use http::header::{ACCEPT, CACHE_CONTROL};
use http::{HeaderMap, HeaderValue};
use live_series::Format;
use scheduler::JobSpec;
use service::ApiError;
use service::Scope;
use service::openapi::Operation;
use std::io::Write;

/// Prometheus and compatible scrapers send their timeout in this header. People do not, and see each value unchanged.
const SCRAPER: &str = "x-prometheus-scrape-timeout-seconds";

pub(crate) fn declare(routes: &mut Routes) {
    let operation =
        Operation::get("/metrics/fleet", "The latest value of each series that services sent, for scraping")
            .named("prometheus", "scrape_fleet_metrics")
            .text(200, "text/plain", "Prometheus' text format.")
            .text(200, "application/openmetrics-text", "OpenMetrics, if the Accept header asks for it.")
            .text(
                200,
                "application/vnd.google.protobuf",
                "Prometheus' protobuf format with native histograms, if the Accept header asks for it.",
            )
            .errors(&[404, 503]);
    routes.add(operation, scrape);
}

async fn scrape(State(state): State<QueryState>, access: Access, headers: HeaderMap) -> Result<Response, ApiError> {
    access.require(Scope::Query)?;
    let metrics = state.metrics.latest.clone();
    let format = Format::accepted(header_text(&headers, ACCEPT.as_str()));
    let environment = access.environment().cloned();
    // One Prometheus may have a job for each environment.
    let job = environment.as_ref().map(|environment| format!("{} ", environment.0)).unwrap_or_default();
    let scraper = headers
        .contains_key(SCRAPER)
        .then(|| format!("{} {job}{}", access.peer().ip(), header_text(&headers, "user-agent")));
    let tenant = state.ingest.tenants().find(access.tenant());
    let now = state.clock.now();
    let memory = state.pool.text_memory(access.tenant());
    let job_spec = JobSpec { within: SCRAPE_TIMEOUT, ..state.pool.job_spec(access.tenant()) };
    let job = state.pool.run(job_spec, move |guard: &QueryGuard| {
        let mut text = ResponseWriter::new(memory, guard);
        let mut piece = Vec::new();
        // A tenant that never sent anything has no number, and no series.
        let Some(tenant) = tenant else {
            let end = if format == Format::OpenMetrics { "# EOF\n" } else { "" };
            return Ok::<_, ApiError>(text.finish(format.content_type(), end.to_owned()));
        };
        let mut scrape = metrics.scrape(tenant, format, scraper.as_deref(), now).in_environment(environment);
        while scrape.step(&mut piece) {
            text.piece(|text| text.write_all(&piece))?;
            piece.clear();
        }
        Ok(text.finish(format.content_type(), String::new()))
    });
    let response = job.await?;
    Ok(([(CACHE_CONTROL, "no-store")], response).into_response())
}

/// Returns a header's value, or an empty string.
fn header_text<'h>(headers: &'h HeaderMap, name: &str) -> &'h str {
    headers.get(name).and_then(|value: &HeaderValue| value.to_str().ok()).unwrap_or("")
}
