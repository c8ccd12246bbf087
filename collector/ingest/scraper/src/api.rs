//! `GET /api/v1/targets`: the targets and their last errors, in the format of Prometheus.

use crate::Labels;
use crate::target::Target;
use basics::TenantName;
use http::request::Parts;
use http::{HeaderValue, Response, header};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;
use service::config::ConfigDuration;
use service::json::Time;
use service::openapi::Operation;
use service::{Caller, ResponseBody, Scope, full};
use std::sync::Arc;

/// The path of the list.
pub const TARGETS_PATH: &str = "/api/v1/targets";

/// The current targets. Clones share them.
#[derive(Clone)]
pub struct Targets {
    tenant: TenantName,
    current: Arc<Mutex<Arc<Current>>>,
}

#[derive(Default)]
struct Current {
    targets: Vec<Arc<Target>>,
    errors: Vec<String>,
}

#[derive(Serialize, JsonSchema)]
struct TargetsResponse<'a> {
    /// Always `success`.
    status: &'static str,
    data: TargetList<'a>,
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct TargetList<'a> {
    active_targets: Vec<ActiveTarget<'a>>,
    /// Always empty: targets that relabelling has dropped are not kept.
    dropped_targets: Vec<Labels>,
    /// The errors of the configuration files and the files of targets. Their last valid contents stay in use.
    config_errors: &'a [String],
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct ActiveTarget<'a> {
    /// The name of the job.
    scrape_pool: &'a str,
    /// Without the values of parameters, unless a label has them too.
    scrape_url: &'a str,
    /// The labels that its series get.
    labels: &'a Labels,
    /// The labels before relabelling.
    discovered_labels: &'a Labels,
    #[schemars(extend("enum" = ["up", "down", "unknown"]))]
    health: &'static str,
    /// Why the last scrape failed, or why some of its samples are not stored; empty if all are.
    last_error: String,
    /// Missing before the first scrape.
    #[serde(skip_serializing_if = "Option::is_none")]
    last_scrape: Option<Time>,
    /// In seconds.
    last_scrape_duration: f64,
    last_samples_scraped: usize,
    scrape_interval: String,
    scrape_timeout: String,
}

/// The operation that [`Targets`] answers.
pub fn operation() -> Operation {
    Operation::get(TARGETS_PATH, "Lists the scrape targets and their last errors")
        .named("ingestion", "list_scrape_targets")
        .json::<TargetsResponse<'_>>(200, "The targets, for callers of their tenant and for those with scope admin.")
        .needs(Scope::Query)
}

impl Targets {
    /// No targets yet, whose samples will belong to this tenant.
    pub fn from_tenant(tenant: TenantName) -> Targets {
        Targets { tenant, current: Arc::default() }
    }

    /// Answers a request to [`TARGETS_PATH`].
    pub fn respond(&self, request: &Parts) -> Response<ResponseBody> {
        let may_see = request
            .extensions
            .get::<Caller>()
            .is_some_and(|caller| caller.tenant == self.tenant || caller.scopes.has(Scope::Admin));
        let current = if may_see { self.current.lock().clone() } else { Arc::default() };
        let write = || render_targets(&current.targets, &current.errors);
        let body = if current.targets.len() > 100 { tokio::task::block_in_place(write) } else { write() };
        let mut response = Response::new(full(body));
        response.headers_mut().insert(header::CONTENT_TYPE, HeaderValue::from_static("application/json"));
        response
    }

    pub(crate) fn set(&self, targets: Vec<Arc<Target>>, errors: Vec<String>) {
        *self.current.lock() = Arc::new(Current { targets, errors });
    }
}

/// Writes the list of targets as JSON, in the format of Prometheus.
fn render_targets(targets: &[Arc<Target>], config_errors: &[String]) -> String {
    let active_targets = targets.iter().map(|target| shown(target)).collect();
    let data = TargetList { active_targets, dropped_targets: Vec::new(), config_errors };
    serde_json::to_string(&TargetsResponse { status: "success", data }).expect("the keys of the response are strings")
}

fn shown(target: &Target) -> ActiveTarget<'_> {
    let last = target.last.lock().clone();
    ActiveTarget {
        scrape_pool: &target.job.name,
        scrape_url: &target.shown_url,
        labels: &target.labels,
        discovered_labels: &target.discovered,
        health: last.as_ref().map_or("unknown", |last| if last.is_up { "up" } else { "down" }),
        last_scrape: last.as_ref().map(|last| Time::new(last.time)),
        last_scrape_duration: last.as_ref().map_or(0.0, |last| last.duration.as_secs_f64()),
        last_samples_scraped: last.as_ref().map_or(0, |last| last.samples),
        last_error: last.map(|last| last.error).unwrap_or_default(),
        scrape_interval: ConfigDuration(target.interval).to_string(),
        scrape_timeout: ConfigDuration(target.timeout).to_string(),
    }
}
