//! The part of the collector's HTTP API that the command line uses.

use super::connection::Connection;
use super::endpoint::{Endpoint, ServiceKind};
use crate::failure::Failure;
use crate::terminal::text::{display_width, escaped};
use api_types::completeness::MissingCollector;
use api_types::no_results::Nothing;
use api_types::search::SearchResponse;
use api_types::stats::Explanation;
use bytes::Bytes;
use http::{Response, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Deserializer};
use serde_json::{Value, json};
use service::api_error::ErrorBody;
use service::http_client::Incoming;

/// The most exceptions or statements that the API lists. An id is looked for among these.
pub(crate) const LIMIT_MAX: usize = 500;

pub(crate) const COLLECTOR: ServiceKind = ServiceKind {
    name: "collector",
    url_option: "--url",
    url_examples: "http://127.0.0.1:7070, https://collector.example:7070",
    scopes: "query",
    // 5,000 records of 64 KiB are beyond any use in a terminal.
    response_bytes_max: 256 * 1024 * 1024,
};

/// A client for one path of a collector's API.
pub(crate) struct ApiClient {
    endpoint: Endpoint,
    path: String,
}

/// One search request.
pub(crate) struct SearchCall<'a> {
    pub(crate) query: &'a str,
    /// The parameters of the time range.
    pub(crate) times: &'a [(&'static str, String)],
    pub(crate) limit: usize,
    pub(crate) cursor: Option<&'a str>,
    pub(crate) is_explained: bool,
    pub(crate) explains_no_results: bool,
}

/// Records, newest first.
#[derive(Default)]
pub(crate) struct Page {
    pub(crate) records: Vec<Value>,
    pub(crate) next: Option<String>,
    pub(crate) cut_short: Option<String>,
    /// The collectors whose data may be missing.
    pub(crate) missing: Vec<MissingCollector>,
    /// Ingestion rules keep only a share of these records.
    pub(crate) is_sampled: bool,
    /// The newest sequence in the collector's store at the time; `None` when it is empty or still replaying.
    pub(crate) newest_sequence: Option<String>,
    pub(crate) scanned: u64,
    pub(crate) took_ms: f64,
    /// What was skipped and what was read, if requested.
    pub(crate) explain: Option<Explanation>,
    /// Why nothing was found.
    pub(crate) nothing: Option<Nothing>,
}

/// Encodes a text for the query string of a URL.
pub(crate) fn encoded(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Deserializes a response from a [`Value`], or from a reference to one that `--json` still needs.
pub(crate) fn decode<'de, T: Deserialize<'de>>(json: impl Deserializer<'de>) -> Result<T, Failure> {
    T::deserialize(json).map_err(|error| {
        // The error may quote the response.
        let error = escaped(&error.to_string());
        Failure::unavailable(format!(
            "cannot read the response: {error}\n  the server runs another version of Outrigger, or is a \
             different service"
        ))
    })
}

#[cfg(test)]
pub(crate) fn record_sequence(record: &Value) -> u64 {
    record["sequence"].as_str().and_then(|text| text.parse().ok()).unwrap_or(0)
}

impl ApiClient {
    /// A client of the search.
    pub(crate) fn new(connection: &Connection) -> Result<ApiClient, Failure> {
        ApiClient::from_connection(connection, "/api/v1/logs/search")
    }

    /// A client of one path of the API.
    pub(crate) fn from_connection(connection: &Connection, path: &str) -> Result<ApiClient, Failure> {
        // Advice about a missing token names the scope that this path needs.
        let kind = match path.rsplit('/').next() {
            Some("backup" | "delete") => &ServiceKind { scopes: "admin", ..COLLECTOR },
            Some("add" | "end") => &ServiceKind { scopes: "alerts", ..COLLECTOR },
            Some("marks") => &ServiceKind { scopes: "ingest", ..COLLECTOR },
            _ => &COLLECTOR,
        };
        Ok(ApiClient { endpoint: Endpoint::new(kind, connection)?, path: path.to_owned() })
    }

    pub(crate) async fn search(&self, call: &SearchCall<'_>) -> Result<Page, Failure> {
        let mut body = json!({ "q": call.query, "limit": call.limit });
        for (key, value) in call.times {
            body[*key] = json!(value);
        }
        if let Some(cursor) = call.cursor {
            body["cursor"] = json!(cursor);
        }
        for (key, flag) in [("explain", call.is_explained), ("why", call.explains_no_results)] {
            if flag {
                body[key] = json!(true);
            }
        }
        self.post(&body, call.query).await.and_then(decode).map(page_from_response)
    }

    /// Sends parameters, and returns the response if the request succeeded.
    pub(crate) async fn post(&self, body: &Value, query: &str) -> Result<Value, Failure> {
        let response = self.endpoint.post(&self.path, body.to_string()).await?;
        self.endpoint.json(self.accepted(response, query).await?).await
    }

    /// Opens a streamed response.
    pub(crate) async fn open(&self, query: &str) -> Result<Incoming, Failure> {
        self.start_get(query).await.map(Response::into_body)
    }

    /// Returns the response to a request whose parameters are in the path.
    pub(crate) async fn get(&self, query: &str) -> Result<Value, Failure> {
        self.endpoint.json(self.start_get(query).await?).await
    }

    pub(crate) async fn start_get(&self, query: &str) -> Result<Response<Incoming>, Failure> {
        let response = self.endpoint.send(self.endpoint.request("GET", &self.path), Bytes::new()).await?;
        self.accepted(response, query).await
    }

    async fn accepted(&self, response: Response<Incoming>, query: &str) -> Result<Response<Incoming>, Failure> {
        let status = response.status();
        if status.is_success() {
            return Ok(response);
        }
        Err(self.refusal(status, &self.endpoint.json(response).await?, query))
    }

    /// Turns a refusal into a message, with a mark under the place in the query that the collector names.
    fn refusal(&self, status: StatusCode, response: &Value, query: &str) -> Failure {
        if is_of_otlp(response) {
            let host = self.endpoint.host();
            let scheme = self.endpoint.url().split(':').next().unwrap_or("http");
            return Failure::usage(format!(
                "{host} is an OTLP endpoint and does not serve queries ({})\n  use the address in \
                 collector.http.listen, 127.0.0.1:7070 by default: --url {scheme}://127.0.0.1:7070, or \
                 OUTRIGGER_URL",
                status.as_u16()
            ));
        }
        let error = ErrorBody::deserialize(response).map(|body| (body.error.span, body.error.suggestion));
        let (span, suggestion) = error.unwrap_or_default();
        let mut more = span.map(|span| marked(query, span.start, span.end)).unwrap_or_default();
        if let Some(suggestion) = &suggestion {
            more.push_str(&format!("\n  did you mean: {}", escaped(suggestion)));
        }
        self.endpoint.refusal(status, response, &more)
    }
}

/// The OTLP ports respond in the form of a gRPC status.
fn is_of_otlp(response: &Value) -> bool {
    response["code"].is_u64() && response["message"].is_string() && response["error"].is_null()
}

fn page_from_response(SearchResponse { records, summary }: SearchResponse) -> Page {
    Page {
        next: summary.next,
        cut_short: summary.cut_short.reason().map(str::to_owned),
        is_sampled: summary.cut_short.sampled,
        missing: summary.cut_short.missing,
        newest_sequence: summary.newest_sequence.filter(|text| is_cursor(text)),
        scanned: summary.scanned,
        took_ms: summary.took_ms,
        explain: summary.explain,
        nothing: summary.nothing,
        records,
    }
}

fn marked(query: &str, start: usize, end: usize) -> String {
    let Some(before) = query.get(..start) else { return String::new() };
    let Some(inside) = query.get(start..end) else { return String::new() };
    let mark = "^".repeat(escaped_width(inside).max(1));
    format!("\n  {}\n  {:indent$}{mark}", escaped(query), "", indent = escaped_width(before))
}

/// Returns the columns that a text takes once it is escaped.
fn escaped_width(text: &str) -> usize {
    display_width(&escaped(text))
}

/// True for a place in the order of arrival that can be sent back as it is.
pub(crate) fn is_cursor(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_'))
}

#[cfg(test)]
mod tests;
