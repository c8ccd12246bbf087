//! Callers that mean no harm and come all at once. None of them may be refused.

use super::{Endpoints, ask, ask_on};
use crate::dashboards::panel_queries;
use std::sync::Barrier;
use std::thread;
use std::time::{Duration, Instant, UNIX_EPOCH};
use testkit::DEADLINE;
use testkit::http_client::{HttpConnection, HttpResponse, percent_encoded};
use testkit::log_load::LogLoad;
use tests::environment::repository;
use tests::senders::start_time;
use tests::span_load::SpanLoad;

const PEOPLE: usize = 20;
/// As many as a browser opens.
const CONNECTIONS_PER_PERSON: usize = 6;
const SENDERS: u64 = 4;
const RECORDS_PER_REQUEST: u64 = 1_000;

/// What a crowd saw.
pub(super) struct CrowdReport {
    pub(super) requests: usize,
    pub(super) worst_wait: Duration,
    pub(super) refusals: Vec<String>,
}

/// Sends spans, of which the series are made that the dashboard shows.
pub(super) fn send_spans(endpoints: &Endpoints) {
    let mut load = SpanLoad::new("board", start_time());
    for _ in 0..20 {
        let response =
            ask(endpoints.otlp_http, &endpoints.ingest, "POST", "/v1/traces", &load.request(100).body).unwrap();
        assert_eq!(response.status, 200, "{}", response.text());
    }
}

/// Twenty people open the charts of the dashboard of services. Their time ranges differ, so they share no response.
pub(super) fn open_dashboard(endpoints: &Endpoints) -> CrowdReport {
    let mut queries = panel_queries(&repository().join("dashboards/services.json"));
    queries.retain(|query| !query.is_of_logs());
    let now = UNIX_EPOCH.elapsed().unwrap().as_secs();
    let bodies = (0..PEOPLE * CONNECTIONS_PER_PERSON).map(|number| {
        let start = now - 3_600 - 15 * (number / CONNECTIONS_PER_PERSON) as u64;
        let share = queries.iter().skip(number % CONNECTIONS_PER_PERSON).step_by(CONNECTIONS_PER_PERSON);
        share.map(move |query| {
            format!("query={}&start={start}&end={now}&step=15", percent_encoded(&query.expression)).into_bytes()
        })
    });
    at_once(endpoints.web, bodies.collect(), |connection, body| {
        ask_on(connection, &endpoints.query, "POST", "/api/v1/query_range", body)
    })
}

/// Four connections send log records as fast as they are acknowledged. The requests are made beforehand.
pub(super) fn send_records(endpoints: &Endpoints, record_count: u64) -> CrowdReport {
    let bodies = (0..SENDERS).map(|number| {
        let mut load = LogLoad::new(&format!("rush-{number}"), number, start_time());
        (0..record_count / SENDERS / RECORDS_PER_REQUEST)
            .map(|_| load.request(RECORDS_PER_REQUEST).body)
            .collect::<Vec<_>>()
    });
    let bearer = format!("Bearer {}", endpoints.ingest);
    let headers = [("content-type", "application/x-protobuf"), ("authorization", &bearer)];
    at_once(endpoints.otlp_http, bodies.collect(), |connection, body| {
        connection.request("POST", "/v1/logs", &headers, body)
    })
}

/// Sends each list of bodies on a connection of its own.
fn at_once(
    address: std::net::SocketAddr,
    lists: Vec<impl IntoIterator<Item = Vec<u8>> + Send>,
    send: impl Fn(&mut HttpConnection, &[u8]) -> std::io::Result<HttpResponse> + Sync,
) -> CrowdReport {
    let served = std::sync::Mutex::new(CrowdReport { requests: 0, worst_wait: Duration::ZERO, refusals: Vec::new() });
    let start = Barrier::new(lists.len());
    thread::scope(|scope| {
        for bodies in lists {
            scope.spawn(|| {
                start.wait();
                let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
                for body in bodies {
                    let begun = Instant::now();
                    let response = send(&mut connection, &body);
                    let mut served = served.lock().unwrap();
                    served.requests += 1;
                    served.worst_wait = served.worst_wait.max(begun.elapsed());
                    match response {
                        Ok(response) if response.status == 200 => {}
                        Ok(response) => served.refusals.push(format!("{} {}", response.status, response.text())),
                        Err(error) => served.refusals.push(error.to_string()),
                    }
                }
            });
        }
    });
    served.into_inner().unwrap()
}
