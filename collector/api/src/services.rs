//! `GET /api/v1/services`, `…/services/{service}/operations` and `…/services/graph`: how requests went, and who calls whom.

use crate::answer_text::Answer;
use crate::error::ApiError;
use crate::json::{Range, Time};
use crate::params::{Params, QuestionParams, given};
use crate::question::{QUESTION_ERRORS, Question, Selection, add_question};
use crate::routes::{Access, ApiState, Routes};
use crate::work::Effort;
use axum::extract::{Path, State};
use insights::{Figures, GroupFigures, NodeKind, ServicesRequest};
use model::TimeRange;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use service::openapi::{Example, Operation};

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ServicesParams {
    #[serde(flatten)]
    question: QuestionParams,
}

#[derive(Serialize, JsonSchema)]
struct Services<'a> {
    services: Vec<ServiceFigures<'a>>,
    range: Range,
    #[serde(flatten)]
    effort: Effort,
}

#[derive(Serialize, JsonSchema)]
struct ServiceFigures<'a> {
    service: &'a str,
    /// All spans, whether requests or not.
    spans: u64,
    /// When the last span started.
    last_time: Time,
    #[serde(flatten)]
    requests: RequestFigures,
}

#[derive(Serialize, JsonSchema)]
struct Operations<'a> {
    operations: Vec<OperationFigures<'a>>,
    range: Range,
    #[serde(flatten)]
    effort: Effort,
}

#[derive(Serialize, JsonSchema)]
struct OperationFigures<'a> {
    name: &'a str,
    /// The span kind; empty if unspecified.
    kind: &'static str,
    #[serde(flatten)]
    figures: ServiceFigures<'a>,
}

#[derive(Serialize, JsonSchema)]
struct ServiceGraph<'a> {
    nodes: Vec<GraphNode<'a>>,
    edges: Vec<GraphEdge<'a>>,
    range: Range,
    #[serde(flatten)]
    effort: Effort,
}

#[derive(Serialize, JsonSchema)]
struct GraphNode<'a> {
    name: &'a str,
    kind: NodeKindName,
    #[serde(flatten)]
    requests: RequestFigures,
}

/// Calls from one node to another, as the caller saw them.
#[derive(Serialize, JsonSchema)]
struct GraphEdge<'a> {
    from: &'a str,
    to: &'a str,
    #[serde(flatten)]
    requests: RequestFigures,
}

#[derive(Serialize, JsonSchema)]
struct RequestFigures {
    requests: u64,
    errors: u64,
    rate_per_s: f64,
    /// Percentiles are accurate to half a per cent, and null without requests.
    p50_nano: Option<i64>,
    p95_nano: Option<i64>,
    p99_nano: Option<i64>,
}

#[derive(Serialize, JsonSchema)]
#[schemars(inline, extend("enum" = ["service", "database", "cache", "queue", "external"]))]
pub(crate) struct NodeKindName(&'static str);

impl NodeKindName {
    pub(crate) fn of(kind: NodeKind) -> NodeKindName {
        NodeKindName(kind.name())
    }
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/services", "Requests, errors and durations of each service")
        .description("A request is a span of kind server or consumer, or a span without a parent. `q` selects spans.")
        .json::<Services<'_>>(200, "The services.")
        .examples(&[Example::new("all", "/api/v1/services?since=1h", include_str!("examples/services.json"))]);
    add_question(routes, operation.errors(QUESTION_ERRORS), "services", services);

    let operation =
        Operation::get("/api/v1/services/{service}/operations", "The figures of each operation of a service")
            .query::<ServicesParams>()
            .json::<Operations<'_>>(200, "The operations; each of their spans counts as a request.");
    routes.add(operation.errors(QUESTION_ERRORS), get_operations);

    let operation = Operation::get("/api/v1/services/graph", "Which service calls which")
        .json::<ServiceGraph<'_>>(200, "Services, with the databases, caches, queues and servers that they call.")
        .examples(&[Example::new(
            "all",
            "/api/v1/services/graph?since=1h",
            include_str!("examples/services-graph.json"),
        )]);
    add_question(routes, operation.errors(QUESTION_ERRORS), "graph", graph);
}

fn services(question: &Question<'_>, params: ServicesParams) -> Result<Answer, ApiError> {
    let Selection { filter, closed_range: range, is_explained, .. } = question.select(&params.question)?;
    let answer = insights::services(&question.snapshot(), &ServicesRequest { filter, range }, question.guard)?;
    question.json(&Services {
        services: answer.groups.iter().map(|group| service_figures(group, range)).collect(),
        range: Range::of(range),
        effort: question.effort(answer.scanned, answer.cut_short, is_explained.then_some(&answer.work)),
    })
}

async fn get_operations(
    State(state): State<ApiState>,
    access: Access,
    Path(service): Path<String>,
    params: Params<ServicesParams>,
) -> Result<Answer, ApiError> {
    state.ask(&access, "operations", (service, given(params)?), operations).await
}

fn operations(question: &Question<'_>, (service, params): (String, ServicesParams)) -> Result<Answer, ApiError> {
    let Selection { filter, closed_range: range, is_explained, .. } = question.select(&params.question)?;
    let request = ServicesRequest { filter, range };
    let answer = insights::operations(&question.snapshot(), &service, &request, question.guard)?;
    let operations = answer.groups.iter().filter_map(|group| {
        let operation = group.operation.as_ref()?;
        Some(OperationFigures {
            name: &operation.name,
            kind: operation.kind.name(),
            figures: service_figures(group, range),
        })
    });
    question.json(&Operations {
        operations: operations.collect(),
        range: Range::of(range),
        effort: question.effort(answer.scanned, answer.cut_short, is_explained.then_some(&answer.work)),
    })
}

fn graph(question: &Question<'_>, params: ServicesParams) -> Result<Answer, ApiError> {
    let Selection { filter, closed_range: range, is_explained, .. } = question.select(&params.question)?;
    let graph = insights::service_graph(&question.snapshot(), &ServicesRequest { filter, range }, question.guard)?;
    let nodes = graph.nodes.iter().map(|node| GraphNode {
        name: &node.name,
        kind: NodeKindName::of(node.kind),
        requests: request_figures(&node.figures, range),
    });
    let edges = graph.edges.iter().map(|edge| GraphEdge {
        from: &edge.from,
        to: &edge.to,
        requests: request_figures(&edge.figures, range),
    });
    question.json(&ServiceGraph {
        nodes: nodes.collect(),
        edges: edges.collect(),
        range: Range::of(range),
        effort: question.effort(graph.scanned, graph.cut_short, is_explained.then_some(&graph.work)),
    })
}

fn service_figures(group: &GroupFigures, range: TimeRange) -> ServiceFigures<'_> {
    let requests = request_figures(&group.figures, range);
    ServiceFigures { service: &group.service, spans: group.spans, last_time: Time::of(group.last), requests }
}

fn request_figures(figures: &Figures, range: TimeRange) -> RequestFigures {
    let Figures { requests, errors, p50_nanos, p95_nanos, p99_nanos } = *figures;
    let seconds = range.end.since(range.start).as_secs_f64();
    // Counts of spans are far below 2^53.
    let rate_per_s = if seconds > 0.0 { requests as f64 / seconds } else { 0.0 };
    RequestFigures { requests, errors, rate_per_s, p50_nano: p50_nanos, p95_nano: p95_nanos, p99_nano: p99_nanos }
}
