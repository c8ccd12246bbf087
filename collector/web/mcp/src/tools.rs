//! The list of tools. Each has a description for the model, the routes that it calls, and a function that shortens their responses.

use crate::arguments::Call;
use crate::parameter::{Kind, Parameter, optional, required};
use crate::report::Report;
use crate::{docs, findings, infrastructure, metrics, records, services, traces};
use axum::body::Bytes;
use serde_json::{Map, Value};
use service::ApiError;

pub(crate) struct Tool {
    pub(crate) name: &'static str,
    pub(crate) description: &'static str,
    parameters: &'static [Parameter],
    has_range: bool,
    /// The routes to call, with their query strings.
    pub(crate) targets: fn(&Call) -> Result<Vec<String>, ApiError>,
    /// Gets one response body for each target.
    pub(crate) report: fn(&Call, &[Bytes]) -> serde_json::Result<Report>,
}

static RANGE: [Parameter; 3] = [
    optional("since", Kind::Text, "How far back from now: 15m, 6h, 7d. Default 1h. Not with start or end."),
    optional("start", Kind::Text, "RFC 3339, or relative: -2h."),
    optional("end", Kind::Text, "Like start, exclusive. Default now."),
];
const SIGNAL: Parameter = optional("signal", Kind::OneOf(&["logs", "spans"]), "Default logs.");
const FILTER: Parameter = optional("q", Kind::Text, "A filter as for `search`, without pipes. Default all.");
const LIMIT: Parameter = optional("limit", Kind::Count(100), "Maximum results.");
const TRACE_ID: Parameter = required("trace_id", "32 hexadecimal digits.");

pub(crate) static TOOLS: [Tool; 14] = [
    Tool {
        name: "findings",
        description: "What is wrong? Call this first. Lists failures and slowdowns at the service where they start, with \
                      the deployment before them and the attributes they share, and new error messages. It compares the \
                      range with the time before, so problems older than that are not listed: see `services` for those.",
        parameters: &[optional("service", Kind::Text, "Only findings that involve this service.")],
        has_range: true,
        targets: findings::targets,
        report: findings::report,
    },
    Tool {
        name: "search",
        description: "Finds log records or spans, newest first, or computes a table from them. Filters: `timeout`, \
                      `\"disk full\"`, `service=cart level>=warn`, `user.id in (7, 8)`, `a OR NOT b`; for spans also \
                      `status:error`, `duration>1s`, `kind=server`, `name=\"GET /cart\"`. Pipes: \
                      `| stats count(), p95(duration) by service`, `| stats count() by 5m`, `| top 5 http.route`.",
        parameters: &[
            optional("q", Kind::Text, "A filter, then pipes. Default all."),
            SIGNAL,
            LIMIT,
            optional("cursor", Kind::Text, "From `next` of the previous result."),
            optional("full", Kind::Flag, "Long texts and all resource attributes; use it with a small limit."),
        ],
        has_range: true,
        targets: records::search_targets,
        report: records::search,
    },
    Tool {
        name: "fields",
        description: "Lists the fields that matching log records or spans have, or the most frequent values of one field.",
        parameters: &[FILTER, SIGNAL, optional("field", Kind::Text, "List the values of this field."), LIMIT],
        has_range: true,
        targets: records::fields_targets,
        report: records::fields,
    },
    Tool {
        name: "patterns",
        description: "Groups matching log records by pattern, most frequent first. More compact than `search` for \
        learning what a service logs.",
        parameters: &[FILTER, LIMIT],
        has_range: true,
        targets: records::patterns_targets,
        report: records::patterns,
    },
    Tool {
        name: "compare",
        description: "Finds what failed or slow requests have in common: the attribute values (version, host, tenant) \
        that distinguish a selection from the other matches of `q`.",
        parameters: &[
            FILTER,
            optional(
                "selected",
                Kind::Text,
                "A filter for the selection, such as `status:error`. Default: the slowest.",
            ),
            optional("signal", Kind::OneOf(&["logs", "spans"]), "Default spans."),
        ],
        has_range: true,
        targets: records::compare_targets,
        report: records::compare,
    },
    Tool {
        name: "traces",
        description: "Lists traces with a span that matches a filter, such as `service=cart status:error`.",
        parameters: &[FILTER, optional("order", Kind::OneOf(&["newest", "slowest"]), "Default newest."), LIMIT],
        has_range: true,
        targets: traces::list_targets,
        report: traces::list,
    },
    Tool {
        name: "trace",
        description: "Shows the spans of one trace as a tree, with its log records. A large trace is reduced to its \
        failed and slowest spans.",
        parameters: &[TRACE_ID],
        has_range: false,
        targets: traces::trace_targets,
        report: traces::trace,
    },
    Tool {
        name: "journey",
        description: "Shows one request step by step through services, caches, databases and queues, with the time of \
                      each step, and follows it across queues into linked traces.",
        parameters: &[TRACE_ID],
        has_range: false,
        targets: traces::journey_targets,
        report: traces::journey,
    },
    Tool {
        name: "services",
        description: "Requests, errors and latency of all services that send spans; or the operations, callers and \
                      callees of one. For a gateway also its routes and clients.",
        parameters: &[
            optional("service", Kind::Text, "The name of one service."),
            optional("client", Kind::Text, "One client of a gateway."),
        ],
        has_range: true,
        targets: services::targets,
        report: services::report,
    },
    Tool {
        name: "infrastructure",
        description: "Hosts and Kubernetes workloads, worst first: readiness, restarts and their reason, CPU, memory and \
                      disks. Name one host, workload, pod or service to get its pods.",
        parameters: &[
            optional("kind", Kind::OneOf(&["service", "workload", "pod", "host"]), "What `name` is. Default service."),
            optional("name", Kind::Text, "Default: list all."),
            optional("namespace", Kind::Text, "Default any."),
        ],
        has_range: true,
        targets: infrastructure::targets,
        report: infrastructure::report,
    },
    Tool {
        name: "metrics",
        description: "Evaluates PromQL over a range, and summarises each series. The label `job` names the service. \
                      `names` finds the names of metrics.",
        parameters: &[required("query", "PromQL.")],
        has_range: true,
        targets: metrics::targets,
        report: metrics::report,
    },
    Tool {
        name: "names",
        description: "Finds services, operations, metrics, fields and values by partial name, and log messages and \
        exceptions by roughly what they say. Tolerates typos, and returns a query for each.",
        parameters: &[
            required("q", "Words of the name or the message."),
            optional(
                "kind",
                Kind::OneOf(&["service", "operation", "metric", "field", "value", "message"]),
                "Default all.",
            ),
            LIMIT,
        ],
        has_range: false,
        targets: services::names_targets,
        report: services::names,
    },
    Tool {
        name: "alerts",
        description: "Lists the alerts that are firing, pending or silenced now, with the queries of their rules.",
        parameters: &[
            optional("service", Kind::Text, "Only the alerts of this service."),
            optional("find", Kind::Text, "Only alerts with these words."),
        ],
        has_range: false,
        targets: metrics::alerts_targets,
        report: metrics::alerts,
    },
    Tool {
        name: "docs",
        description: "Reference for the search language, span fields, PromQL support and metric names.",
        parameters: &[
            optional("topic", Kind::OneOf(&docs::TOPICS), "Default search."),
            optional("section", Kind::Text, "A heading from `sections`. Default: an overview."),
        ],
        has_range: false,
        targets: docs::targets,
        report: docs::report,
    },
];

impl Tool {
    pub(crate) fn named(name: &str) -> Option<&'static Tool> {
        TOOLS.iter().find(|tool| tool.name == name)
    }

    pub(crate) fn parameters(&self) -> impl Iterator<Item = &'static Parameter> + use<> {
        self.parameters.iter().chain(if self.has_range { &RANGE[..] } else { &[] })
    }

    /// The JSON Schema of its arguments. It is flat, without references or unions, which some models refuse.
    pub(crate) fn input_schema(&self) -> Map<String, Value> {
        let properties: Map<String, Value> =
            self.parameters().map(|parameter| (parameter.name.to_owned(), parameter.schema())).collect();
        let required: Vec<&str> =
            self.parameters().filter(|parameter| parameter.is_required).map(|parameter| parameter.name).collect();
        let schema = [("type", "object".into()), ("properties", properties.into()), ("required", required.into())];
        schema.into_iter().map(|(key, value)| (key.to_owned(), value)).collect()
    }
}
