//! `GET /api/v1/targets`: the targets and their last errors, in the format of Prometheus.

use crate::Labels;
use crate::target::{Target, TargetState};
use basics::TenantName;
use http::request::Parts;
use http::{HeaderValue, Response, header};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::value::RawValue;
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

/// How the targets of this collector are doing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TargetCounts {
    /// Targets whose last scrape succeeded.
    pub up: u64,
    /// Targets whose last scrape failed.
    pub down: u64,
    /// Targets that are new, or whose pod has ended.
    pub unknown: u64,
    /// Watches, DNS names, URLs and files whose targets cannot be updated.
    pub failing_sources: u64,
}

#[derive(Clone)]
pub(crate) struct ListedTarget {
    pub(crate) target: Arc<Target>,
    pub(crate) state: Arc<TargetState>,
}

#[derive(Default)]
struct Current {
    targets: Vec<ListedTarget>,
    errors: Vec<String>,
    failing_source_count: usize,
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
    /// The errors of the configuration files and of discovery. The last known jobs and targets stay in use.
    config_errors: &'a [String],
}

#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct ActiveTarget<'a> {
    /// The name of the job.
    scrape_pool: &'a str,
    /// Without the parts of the path and the values of parameters that may be secrets.
    scrape_url: &'a str,
    /// The labels that its series get.
    labels: Labels,
    /// The labels before relabelling.
    #[schemars(with = "Labels")]
    discovered_labels: &'a RawValue,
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

    /// Counts the targets by their state.
    pub fn counts(&self) -> TargetCounts {
        let current = self.current.lock().clone();
        let mut counts = TargetCounts { failing_sources: current.failing_source_count as u64, ..Default::default() };
        for listed in &current.targets {
            match listed.state.last.lock().as_ref().map(|last| last.is_up) {
                Some(true) => counts.up += 1,
                Some(false) => counts.down += 1,
                None => counts.unknown += 1,
            }
        }
        counts
    }

    /// Replaces the list, and logs the errors that are new.
    pub(crate) fn set(&self, targets: Vec<ListedTarget>, errors: Vec<String>, failing_source_count: usize) {
        let current = Arc::new(Current { targets, errors, failing_source_count });
        let earlier = std::mem::replace(&mut *self.current.lock(), current.clone());
        for error in current.errors.iter().filter(|error| !earlier.errors.contains(error)) {
            tracing::error!(error, "cannot update the scrape targets");
        }
        if earlier.failing_source_count > 0 && failing_source_count == 0 {
            tracing::info!("the discovery of scrape targets works again");
        }
    }
}

/// Writes the list of targets as JSON, in the format of Prometheus.
fn render_targets(targets: &[ListedTarget], config_errors: &[String]) -> String {
    let active_targets = targets.iter().map(shown).collect();
    let data = TargetList { active_targets, dropped_targets: Vec::new(), config_errors };
    serde_json::to_string(&TargetsResponse { status: "success", data }).expect("the keys of the response are strings")
}

fn shown(ListedTarget { target, state }: &ListedTarget) -> ActiveTarget<'_> {
    let last = state.last.lock().clone();
    ActiveTarget {
        scrape_pool: &target.job.name,
        scrape_url: &target.shown_url,
        labels: target.shown_labels(),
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
