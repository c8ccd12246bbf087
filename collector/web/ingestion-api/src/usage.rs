//! `GET /api/v1/ingest/usage`: the services and patterns that take the most space, each with a rule that would keep less.

use crate::limits::{USAGE_ROWS_DEFAULT, USAGE_ROWS_MAX};
use api_core::params::{FilterParams, number};
use api_core::query::{QUERY_ERRORS, QueryContext, Selection, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::ingestion_rules::{StorageUsage, UsageRow};
use basics::TenantName;
use insights::UsageGroup;
use model::{Present, Signal};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::Operation;
use std::cmp::Reverse;

/// A suggested name has at most so many words of the service and the pattern.
const NAME_WORDS_MAX: usize = 5;
const NAME_BYTES_MAX: usize = 48;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct UsageParams {
    #[serde(flatten)]
    filter: FilterParams,
    /// Maximum number of services, and of patterns.
    #[schemars(with = "Option<usize>", range(min = 1, max = USAGE_ROWS_MAX), extend("default" = USAGE_ROWS_DEFAULT))]
    limit: Option<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/ingest/usage", "The services and patterns that take the most space")
        .named("ingestion", "get_storage_usage")
        .json::<StorageUsage>(
            200,
            "Estimates for the logs and spans in the range, each with a rule that would keep less.",
        )
        .errors(QUERY_ERRORS);
    add_query(routes, operation, "usage", usage);
}

fn usage(ctx: &QueryContext<'_>, params: UsageParams) -> Result<BufferedResponse, ApiError> {
    let Selection { present, range, .. } = ctx.select(&params.filter)?;
    let limit = number("limit", params.limit.as_deref(), 1..=USAGE_ROWS_MAX, USAGE_ROWS_DEFAULT)?;
    let mut rows = Vec::new();
    let mut cut_short = None;
    let tenant = ctx.tenant.and_then(|tenant| ctx.state.ingest.tenants().name_for(tenant));
    // A tenant without a name has sent nothing, and gets no row.
    let tenant = tenant.unwrap_or_else(TenantName::default_tenant);
    for snapshot in ctx.state.snapshots(ctx.tenant) {
        let signal = snapshot.signal();
        let filter = ctx.filter(&params.filter.q, Present { signal, ..present })?;
        let usage = insights::usage(&snapshot, &filter, range, ctx.guard)?;
        cut_short = cut_short.or(usage.cut_short);
        rows.extend(usage.groups.into_iter().map(|group| row(signal, group, &tenant)));
    }
    rows.sort_by_key(|row| Reverse(row.bytes));
    let (mut patterns, mut services): (Vec<_>, Vec<_>) = rows.into_iter().partition(|row| row.pattern.is_some());
    let bytes = services.iter().map(|row| row.bytes).sum();
    services.truncate(limit);
    patterns.truncate(limit);
    ctx.json(&StorageUsage { bytes, services, patterns, cut_short: ctx.lacks().with(cut_short) })
}

fn row(signal: Signal, group: UsageGroup, tenant: &TenantName) -> UsageRow {
    let rule = rule(signal, &group, tenant);
    let UsageGroup { service, pattern, records, bytes, query, .. } = group;
    UsageRow { signal: signal.name().to_owned(), service, pattern, records, bytes, query, rule }
}

fn rule(signal: Signal, group: &UsageGroup, tenant: &TenantName) -> String {
    let (signal, remark) = match signal {
        Signal::Logs => ("logs", ""),
        Signal::Spans => {
            ("traces", "  # The other spans of these traces are all kept. For whole traces, use the query '*'.\n")
        }
    };
    let subject = format!("{} {}", group.service, group.pattern.as_deref().unwrap_or(signal)).to_lowercase();
    let words = subject.split(|next: char| !next.is_alphanumeric()).filter(|word| !word.is_empty());
    let mut name = words.take(NAME_WORDS_MAX).collect::<Vec<_>>().join("-");
    name.truncate(name.floor_char_boundary(NAME_BYTES_MAX));
    let query = group.query.replace('\'', "''");
    // Warnings and errors are all kept unless the rule says otherwise, so it would save nothing.
    let share = if group.is_mostly_problems { "{ share: 10%, problems: sample }" } else { "10%" };
    format!(
        "rules:\n{remark}  - name: sample-{name}\n    tenants: ['{tenant}']\n    signal: {signal}\n    \
         query: '{query}'\n    steps:\n      - keep: {share}\n"
    )
}
