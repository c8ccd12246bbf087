//! The query API of Prometheus (`/api/v1/query`, `/api/v1/labels` and their kin, also under `/prometheus`), so that Grafana's data
//! source and every other tool that asks a Prometheus works on the metrics here.
//!
//! Always true:
//! - answers and errors have the frame that Prometheus gives them, whoever refuses the request;
//! - times are in seconds, values are texts, and labels stand in the order of their names;
//! - an answer that is not whole is an error, and says which limit it met.
//!
//! Start at [`routes`].

mod answer;
mod error;
mod listings;
mod numbers;
mod otel_names;
mod params;
mod queries;
mod rules;

use crate::answer_text::Answer;
use crate::question::Question;
use crate::routes::{Access, ApiState};
use axum::Router;
use axum::routing::get;
use error::PrometheusError;
use params::Params;

pub(crate) use answer::labels as labels_as_json;

/// Answers a question of this API, whose errors have its frame too.
async fn ask(
    state: &ApiState,
    access: &Access,
    route: &'static str,
    params: Params,
    work: impl Fn(&Question<'_>, &Params) -> Result<Answer, PrometheusError> + Send + 'static,
) -> Result<Answer, PrometheusError> {
    let work = move |question: &Question<'_>, params| work(question, &params).or_else(PrometheusError::into_answer);
    Ok(state.ask(access, route, params, work).await?)
}

/// All of its routes.
pub(crate) fn routes() -> Router<ApiState> {
    Router::new()
        .route("/query", get(queries::instant).post(queries::instant))
        .route("/query_range", get(queries::range).post(queries::range))
        .route("/query_exemplars", get(queries::exemplars).post(queries::exemplars))
        .route("/series", get(listings::series).post(listings::series))
        .route("/labels", get(listings::labels).post(listings::labels))
        .route("/label/{name}/values", get(listings::label_values))
        .route("/metadata", get(listings::metadata))
        .route("/status/buildinfo", get(listings::build_info))
        .route("/rules", get(rules::rules))
        .route("/alerts", get(rules::alerts))
        .method_not_allowed_fallback(async || PrometheusError::wrong_method())
}
