//! Sends queries whose parameters are in the URL, and checks the environment that they select.

use super::api::{ApiClient, decode, encoded};
use super::connection::Connection;
use super::times::TimesArgs;
use crate::failure::Failure;
use crate::terminal::note;
use crate::terminal::text::escaped;
use api_types::no_results::Nothing;
use api_types::search::SearchResponse;
use serde_json::Value;
use std::sync::atomic::{AtomicBool, Ordering};

/// Finds out why no span matches.
pub(crate) async fn why_nothing(
    connection: &Connection,
    times: &TimesArgs,
    query: &str,
) -> Result<Option<Nothing>, Failure> {
    let why = [("limit", "1".to_owned()), ("why", "true".to_owned()), ("q", query.to_owned())];
    let parameters: Vec<_> = times.parameters().into_iter().chain(why).collect();
    let response: SearchResponse = decode(get(connection, "/api/v1/spans/search", &parameters, query).await?)?;
    Ok(response.summary.nothing)
}

pub(crate) async fn get(
    connection: &Connection,
    path: &str,
    parameters: &[(&str, String)],
    query: &str,
) -> Result<Value, Failure> {
    check_environment(connection, parameters).await;
    ApiClient::from_connection(connection, &with_parameters(path, parameters.iter()))?.get(query).await
}

fn with_parameters<'a>(path: &str, parameters: impl Iterator<Item = &'a (&'a str, String)>) -> String {
    let parameters: Vec<String> = parameters.map(|(name, value)| format!("{name}={}", encoded(value))).collect();
    if parameters.is_empty() { path.to_owned() } else { format!("{path}?{}", parameters.join("&")) }
}

/// Says once if the selected environment has sent nothing in the time range of `parameters`: a misspelt one would look healthy.
pub(crate) async fn check_environment(connection: &Connection, parameters: &[(&str, String)]) {
    static IS_CHECKED: AtomicBool = AtomicBool::new(false);
    let Some(environment) = connection.environment.as_deref() else { return };
    if IS_CHECKED.swap(true, Ordering::Relaxed) {
        return;
    }
    let times = parameters.iter().filter(|(name, _)| ["since", "start", "end", "tz"].contains(name));
    // The command's own request reports what is wrong with the connection.
    let Ok(client) = ApiClient::from_connection(connection, &with_parameters("/api/v1/environments", times)) else {
        return;
    };
    let Ok(known) = client.get("").await else { return };
    let names: Vec<&str> = list(&known, "environments").iter().filter_map(|entry| entry["name"].as_str()).collect();
    if !names.is_empty() && !names.contains(&environment) {
        note(&escaped(&format!(
            "environment {environment} has no recent logs or spans; these have: {}",
            names.join(", ")
        )));
    }
}

pub(crate) fn list<'a>(response: &'a Value, key: &str) -> &'a [Value] {
    response[key].as_array().map_or(&[], Vec::as_slice)
}
