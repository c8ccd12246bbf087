//! `GET /api/v1/environments`: the deployment environments that have sent logs or spans.

use api_core::params::RangeParams;
use api_core::query::{QueryContext, add_query};
use api_core::response::BufferedResponse;
use api_core::state::Routes;
use api_types::environments::{EnvironmentInfo, Environments};
use schemars::JsonSchema;
use serde::Deserialize;
use service::ApiError;
use service::openapi::Operation;

#[derive(Debug, Clone, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct EnvironmentsParams {
    #[serde(flatten)]
    time: RangeParams,
}

pub(crate) fn declare(routes: &mut Routes) {
    let operation = Operation::get("/api/v1/environments", "The deployment environments of a time range")
        .named("services", "list_environments")
        .description("To limit any query to one of them, send its name in the header `X-Outrigger-Environment`.")
        .json::<Environments>(200, "The environments, by name.");
    add_query(routes, operation, "environments", list);
}

fn list(ctx: &QueryContext<'_>, params: EnvironmentsParams) -> Result<BufferedResponse, ApiError> {
    let range = params.time.range(ctx.state.present(params.time.tz.as_deref())?)?;
    let known = insights::Environments::new(ctx.state.snapshots(ctx.tenant).each_ref(), range, ctx.guard);
    let environments = known.0.iter().map(|(environment, senders)| EnvironmentInfo {
        name: environment.0.clone(),
        services: senders.services.len(),
        q: known.query(environment),
    });
    ctx.json(&Environments {
        environments: environments.collect(),
        primary: known.primary().map(|environment| environment.0.clone()),
        are_mixed: known.are_mixed(),
    })
}
