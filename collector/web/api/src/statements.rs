//! `GET /api/v1/statements`: database statements by their total time.

use crate::limits::{GROUPS_DEFAULT, GROUPS_MAX};
use api_core::json::to_range;
use api_core::params::{RangeParams, closed, flag, number};
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::statements::{Statement, StatementCaller, StatementService, Statements};
use insights::StatementsRequest;
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::json::Time;
use service::openapi::Operation;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StatementsParams {
    #[serde(flatten)]
    time: RangeParams,
    /// Only those that this service ran.
    service: Option<Box<str>>,
    /// Only those at this database, by its name in the service graph, such as `postgresql/shop`.
    database: Option<Box<str>>,
    /// Maximum number of statements.
    #[schemars(with = "Option<usize>", range(min = 1, max = GROUPS_MAX), extend("default" = GROUPS_DEFAULT))]
    limit: Option<String>,
    /// Adds `explain` to the response: what was skipped and why, and what was read.
    #[schemars(with = "Option<bool>")]
    explain: Option<String>,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/statements", "Database statements, by their total time")
        .named("analysis", "list_statements")
        .description(
            "Reads `db.query.text` or `db.statement` of spans. The commands of caches such as Redis are left out.",
        )
        .json::<Statements>(200, "The statements.");
    add_query(routes, operation, "statements", list);
}

fn list(ctx: &QueryContext<'_>, params: StatementsParams) -> Result<BufferedResponse, ApiError> {
    let present = ctx.state.present(params.time.tz.as_deref())?;
    let range = closed(params.time.range(present)?, params.time.end.is_some(), present.now);
    let limit = number("limit", params.limit.as_deref(), 1..=GROUPS_MAX, GROUPS_DEFAULT)?;
    let is_explained = flag("explain", params.explain.as_deref())?;
    ctx.is_about(range);
    let request = StatementsRequest { range, service: params.service, database: params.database, limit };
    let found = insights::statements(&ctx.snapshot(), &request, ctx.guard)?;
    ctx.json(&Statements {
        statements: found.statements.iter().map(render_statement).collect(),
        total: found.count,
        total_nano: found.total_nanos,
        is_sampled: found.is_sampled,
        range: to_range(range),
        effort: ctx.effort(found.scanned, found.cut_short, is_explained.then_some(&found.work)),
    })
}

fn render_statement(statement: &insights::Statement) -> Statement {
    let services = statement.services.iter().cloned().map(|(service, calls)| StatementService { service, calls });
    let callers = statement.callers.iter().map(|caller| StatementCaller {
        service: caller.service.clone(),
        operation: caller.operation.clone(),
        requests: caller.requests,
        calls_p50: caller.calls_p50,
        calls_p90: caller.calls_p90,
        is_n_plus_one: caller.is_n_plus_one(),
    });
    Statement {
        id: format!("{:016x}", statement.id),
        database: statement.database.clone(),
        text: statement.text.clone(),
        calls: statement.stats.requests,
        errors: statement.stats.errors,
        total_nano: statement.total_nanos,
        p50_nano: statement.stats.p50_nanos,
        p95_nano: statement.stats.p95_nanos,
        services: services.collect(),
        callers: callers.collect(),
        has_more_callers: statement.has_more_callers,
        is_n_plus_one: statement.callers.iter().any(insights::StatementCaller::is_n_plus_one),
        trace_id: statement.example.map(|(_, id)| id.to_string()),
        trace_time: statement.example.map(|(time, _)| Time::new(time)),
        q: statement.query.clone(),
    }
}
