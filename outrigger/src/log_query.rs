//! Runs a query over logs that may have pipes, and prints a table or records. `outrigger query` and `outrigger logs` share it.

use crate::client::api::{ApiClient, decode};
use crate::client::connection::ConnectionArgs;
use crate::client::times::TimesArgs;
use crate::failure::Failure;
use crate::output::follow_up::FollowUp;
use crate::output::query_result::shown;
use crate::output::records::View;
use crate::output::response::note_completeness;
use crate::output::{explain, nothing};
use crate::terminal::text::json_line;
use crate::terminal::{note, print};
use api_types::no_results::Nothing;
use api_types::search::{QueryRecords, QueryResponse, QueryTable, SearchResponse};
use basics::Clock;
use basics::quantity::parse_duration;
use collector::client::Signal;
use serde_json::{Value, json};
use service::SystemClock;

/// A query with its options.
pub(crate) struct LogQuery<'a> {
    pub(crate) query: &'a str,
    pub(crate) times: &'a TimesArgs,
    pub(crate) limit: Option<usize>,
    pub(crate) is_json: bool,
    pub(crate) is_explained: bool,
    pub(crate) view: View,
}

/// Tells whether a `|` begins a pipe, and is not part of a word or in quotes. A query with an error counts, so that the error is
/// about its pipes.
pub(crate) fn has_pipes(query: &str) -> bool {
    query.contains('|')
        && !collector::client::parse_pipeline(query, SystemClock::new().now()).is_ok_and(|(_, pipes)| pipes.is_empty())
}

impl LogQuery<'_> {
    /// Runs the query and prints the response.
    pub(crate) async fn run(&self, connection: &ConnectionArgs) -> Result<(), Failure> {
        let client = ApiClient::from_connection(&connection.resolve(), "/api/v1/logs/query")?;
        let response = client.post(&self.body(), self.query).await.inspect_err(|_| self.suggest_metrics())?;
        let response: QueryResponse = decode(response)?;
        let text = if self.is_json {
            json_lines(&response, self.view.columns.is_some())
        } else {
            shown(&response, self.query, Signal::Logs, &self.view)
        };
        print(&text)?;
        note_completeness(response.completeness());
        if matches!(&response, QueryResponse::Table(table) if table.summary.approximate) {
            note(
                "the result is approximate: percentiles and distinct counts are within 1% for the records read, and `top` may lack rare values",
            );
        }
        let has_rows = matches!(&response, QueryResponse::Table(table) if !table.rows.is_empty());
        if let Some(nothing) = response.nothing() {
            eprint!("{}", why_nothing(nothing));
        } else if response.completeness().reason().is_none() && !has_rows && response.records().is_empty() {
            note("no rows found");
        }
        if !has_rows && response.records().is_empty() {
            self.suggest_metrics();
        }
        let (explained, scanned, took_ms, has_more) = match response {
            QueryResponse::Table(QueryTable { summary, .. }) | QueryResponse::Records(QueryRecords { summary, .. }) => {
                (summary.explain, summary.scanned, summary.took_ms, summary.has_more)
            }
            QueryResponse::WithoutPipes(SearchResponse { summary, .. }) => {
                (summary.explain, summary.scanned, summary.took_ms, summary.next.is_some())
            }
        };
        if let Some(explained) = &explained {
            eprint!("{}", explain::describe(explained, scanned, took_ms));
        }
        if has_more {
            note("there are more rows; raise --limit to see them");
        }
        Ok(())
    }

    fn body(&self) -> Value {
        let mut body = json!({ "q": self.query, "why": true });
        for (key, value) in self.times.parameters() {
            body[key] = json!(value);
        }
        if let Some(limit) = self.limit {
            body["limit"] = json!(limit.to_string());
        }
        if self.is_explained {
            body["explain"] = json!(true);
        }
        body
    }

    fn suggest_metrics(&self) {
        if resembles_promql(self.query) {
            let command = FollowUp::new("metrics").in_same_range().argument(self.query);
            note(&format!("this command searches logs; for PromQL, run `{command}`"));
        }
    }
}

/// True for a query with a range such as `[5m]`, with matchers such as `up{job="a"}`, or that begins with an aggregation.
fn resembles_promql(query: &str) -> bool {
    let mut brackets = query.split('[').skip(1).filter_map(|rest| rest.split_once(']'));
    let first = query.trim_start().split(['(', ' ']).next().unwrap_or_default();
    brackets.any(|(inside, _)| parse_duration(inside).is_ok())
        || (query.contains('{') && query.contains("=\""))
        || (["sum", "avg", "min", "max", "count", "topk"].contains(&first) && query.contains('('))
        || query.trim_end().ends_with("_total")
}

/// Explains an empty result: the query matched nothing, or no record has a field that the pipes use.
fn why_nothing(why: &Nothing) -> String {
    let is_of_query = !why.conditions.is_empty();
    match nothing::unknown_fields(why) {
        Some(text) if !is_of_query => format!("note: {text}\n"),
        Some(_) | None => nothing::describe(Some(why)),
    }
}

/// Rows of a table as objects, records as the API gives them.
fn json_lines(response: &QueryResponse, is_for_terminal: bool) -> String {
    let QueryResponse::Table(table) = response else {
        return response.records().iter().map(|record| json_line(record, is_for_terminal)).collect();
    };
    let rows = table.rows.iter().map(|row| table.columns.iter().cloned().zip(row.iter().cloned()).collect::<Value>());
    rows.map(|row| json_line(&row, is_for_terminal)).collect()
}

#[cfg(test)]
mod tests;
