//! What is wrong, where, and since when. `R` is a log record.
//!
//! Incident files store this response, so a field that is added must be optional when it is read.

use crate::infrastructure::ProblemFacts;
use crate::range::Range;
use crate::services::NodeKindName;
use crate::stats::Effort;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use service::json::Time;
use wording::Wording;

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Findings<R = Value> {
    pub range: Range,
    pub compared_with: Range,
    /// Findings with one cause, joined: ongoing incidents first, then critical ones, then by their harm.
    #[serde(default)]
    pub incidents: Vec<Incident>,
    /// Findings about spans and metrics, each at the service where it originates. They are in the order of their incidents.
    pub faults: Vec<Fault>,
    /// Messages of level warn or above that are new, or were far rarer before.
    pub patterns: Vec<NewPattern<R>>,
    /// Each `service.version` that appeared in the range after another version of its service.
    pub releases: Vec<Release>,
    /// There may be more than `limit` findings of some kind.
    pub has_more: bool,
    #[serde(flatten)]
    pub effort: Effort,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Incident {
    /// The `incident` of its findings, and the label `incident` of its alert.
    pub id: String,
    /// The suspect.
    pub service: String,
    /// Present when some service runs in several environments, which are then examined apart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub environment: Option<Box<str>>,
    /// Receivers are notified from `warning` upwards.
    #[schemars(extend("enum" = ["info", "warning", "critical"]))]
    pub severity: String,
    /// The `title` of the finding that is nearest to the cause.
    pub title: String,
    /// The `id` of that finding.
    pub finding: String,
    pub since: Time,
    /// Null while any of its findings continues.
    pub until: Option<Time>,
    /// Other services that suffer from it.
    pub affects: Vec<Box<str>>,
    /// It is tracked, and stays open until its recovery is seen or it is closed.
    pub is_open: bool,
    /// It was closed without a recovery, so its end is the time of that.
    #[serde(default)]
    pub is_dismissed: bool,
}

/// Names an incident.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IncidentId {
    pub id: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Fault {
    /// Identifies the fault by kind and location. The ID is stable across time ranges, and a recurrence has the same ID.
    pub id: String,
    /// The id of its incident.
    #[serde(default)]
    pub incident: String,
    /// The finding as one line of English.
    #[serde(default)]
    pub title: String,
    /// The finding in each language. An incident file does not store it, because it is made from the masked facts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wording: Option<FaultWording>,
    #[schemars(extend("enum" = [
        "failure", "delay", "refusals", "wait", "missing", "silence", "traffic", "backlog", "down", "cpu", "memory",
        "heap", "gc", "pool", "threads", "workers", "instance", "dead_letters", "unsettled", "out_of_memory", "crash_loop",
        "rollout", "unavailable", "node_not_ready", "node_pressure", "disk", "volume", "host_cpu", "host_memory",
        "breaker",
    ]))]
    pub kind: String,
    /// For a finding about a queue this is the consumer group or subscription, and for a target that is `down` its job.
    /// A fault of a workload that sends no records has the name of that workload, and one of a host the name of that host.
    pub service: String,
    /// The dependency that the service calls, if that dependency has no span with more detail; or the queue that it reads.
    pub calls: Option<Callee>,
    /// The caller, if its calls get no response or take longer than the service's spans. `operations`, `during`, `before` and `q`
    /// then refer to the caller's spans.
    pub caller: Option<FaultCaller>,
    /// Why a proxy refused the requests; null if none did.
    #[schemars(extend("enum" = ["circuit_breaker", "rate_limit", "unauthorised", "no_healthy_host", "no_route", null]))]
    pub refusal: Option<String>,
    /// The one value of an attribute that is affected, if the other spans of these operations are fine. `during`, `before` and
    /// `q` then refer to the spans with that value. `before` has no spans if the value is a new version or instance.
    pub only: Option<FaultValue>,
    /// The names of the spans.
    pub operations: Vec<Box<str>>,
    pub since: Time,
    /// When the last affected span started; null while the fault continues.
    pub until: Option<Time>,
    /// The number of separate bursts; 1 if the fault had no pause.
    pub episodes: usize,
    /// All such spans in `counted`.
    pub during: FaultStats,
    /// The time of the fault, from the start of `compared_with` at the earliest. It leaves out the time before the fault got
    /// clearly worse, and times in which another fault distorts its figures.
    pub counted: Option<Range>,
    /// All such spans in `baseline`.
    pub before: FaultStats,
    /// A time before the fault.
    pub baseline: Option<Range>,
    /// The spans stand for different numbers of requests, so the share of affected spans is not a rate.
    #[serde(default)]
    pub is_sampled_unevenly: bool,
    /// The threshold for slow spans; null if the fault has only errors.
    pub slow_from_nano: Option<i64>,
    /// Other services that failed or slowed down as a result, nearest first. For a fault of a host, those that run on it.
    pub passed_on_by: Vec<Box<str>>,
    /// A version of the service that appeared at most 15 minutes earlier.
    pub release: Option<Release>,
    pub shared: Vec<SharedAttribute>,
    pub detail: Option<FaultDetail>,
    /// The exception of the failures as `Type: message`, or the error with which a consumer settled a message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<Box<str>>,
    /// The database statement that nearly all affected spans run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statement: Option<Box<str>>,
    /// Present for the faults of hosts and of Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub infrastructure: Option<ProblemFacts>,
    /// The query for the affected spans.
    pub q: String,
    /// The query for all such spans.
    #[serde(default)]
    pub q_all: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FaultWording {
    /// The `title` without its service.
    pub headline: Wording,
    /// The spans that the fault is about, with all their names, such as `calls to redis`.
    pub work: Wording,
}

/// What traces or metrics say about a fault. Unused fields are empty or 0.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FaultDetail {
    /// `exception`, `status`: the fault is about these types or codes. `span`: the time is spent in this span. `callees`: the service
    /// waits longer for all of these, whose own spans are as fast as before. `repeats`: a sampled request makes this call `value`
    /// times. `missing_spans`, `missing_lines`: `value` is the share of sampled requests that still have the first of these. `wait`:
    /// the median wait of sampled messages, in nanoseconds. `sent`: what was sent to a silent service. `metric`: the latest value.
    /// `frequent`: the share of sampled requests that have this step. `instances`: these `value` of `before` instances have stopped.
    /// `expired_leases`: the consumer did not settle its messages. `messages`: the failures are attempts at the messages with these ids.
    #[schemars(extend("enum" = [
        "exception", "status", "span", "callees", "repeats", "missing_spans", "missing_lines", "wait", "sent", "metric",
        "frequent", "instances", "expired_leases", "messages",
    ]))]
    pub kind: String,
    pub names: Vec<Box<str>>,
    pub value: f64,
    /// The same figure before the fault.
    pub before: f64,
    /// The query behind `value`: PromQL for `metric`, and otherwise a search for spans.
    pub q: String,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Callee {
    pub name: String,
    pub kind: NodeKindName,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FaultCaller {
    pub name: String,
    /// Some calls were refused on the way, by a proxy or with 503. `refusal` has the reason, if a proxy gave one.
    pub refused: bool,
    /// The calls fail after waiting for the service in vain.
    #[serde(default)]
    pub unanswered: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct FaultValue {
    /// The key of an attribute of the spans or their resource.
    pub field: String,
    pub value: String,
    /// The spans of the same operations without that value, since the fault started. Among many millions of spans, this and
    /// `before` cover only the latest part of their time.
    pub others: FaultStats,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "FaultFigures")]
pub struct FaultStats {
    pub spans: u64,
    /// Spans that `q` finds.
    #[serde(default)]
    pub affected: u64,
    /// Of a fault about an exception, only its failures count.
    pub errors: u64,
    /// Spans that took at least `slow_from_nano`. Of a failure, only its failed spans count.
    pub slow: u64,
    pub p50_nano: Option<i64>,
    pub p95_nano: Option<i64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "PatternFinding")]
pub struct NewPattern<R = Value> {
    #[serde(default)]
    pub id: String,
    /// The id of its incident.
    #[serde(default)]
    pub incident: String,
    pub service: String,
    /// With `<_>` for the parts that can vary.
    pub pattern: String,
    /// The pattern with the values that all its records share, and `…` for the rest. For exceptions it is their type and
    /// message, and for access logs their statuses and path.
    pub message: String,
    /// The finding as one line in each language, without its service. An incident file does not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub wording: Option<Wording>,
    pub since: Time,
    /// The time of its last record; null while it continues.
    pub until: Option<Time>,
    /// Records in `counted`.
    pub records: u64,
    pub counted: Option<Range>,
    /// Records in `baseline`.
    pub before: u64,
    pub baseline: Option<Range>,
    pub shared: Vec<SharedAttribute>,
    /// Whether its level is below error. Older incident files lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_warning: Option<bool>,
    /// Set for an exception that was resolved and has occurred again: the signal that `q` searches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("enum" = ["logs", "spans", null]))]
    pub returned_in: Option<String>,
    /// The newest record.
    pub record: Option<R>,
    /// The query for its records.
    pub q: String,
}

/// An attribute value that nearly all records of a finding share, while other records of the service have another.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SharedAttribute {
    pub field: String,
    pub value: String,
    /// Records that have the value.
    pub records: u64,
    /// Records that were sampled: the newest ones.
    pub of: u64,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Release {
    pub service: String,
    pub version: String,
    /// The time of its first record or span.
    pub time: Time,
    /// The query for its records and spans.
    pub q: String,
}
