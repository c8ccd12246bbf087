//! Sends queries, and checks that their results are complete and right.

use serde_json::Value;
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};
use testkit::http_client::HttpConnection;

/// Longest wait for a response: longer than a query may be configured to take.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(700);

/// A collector that is queried over one connection.
pub(crate) struct QueryClient(HttpConnection);

impl QueryClient {
    pub(crate) fn connect(web: SocketAddr) -> io::Result<QueryClient> {
        Ok(QueryClient(HttpConnection::connect(web, RESPONSE_TIMEOUT)?))
    }

    /// Asks for `target`, and fails when the response is not whole. `query` is what the query is called when it fails.
    pub(crate) fn ask(&mut self, query: &str, target: &str) -> io::Result<Value> {
        let begun = Instant::now();
        let response = self.0.request("GET", target, &[], &[])?;
        let delay = begun.elapsed();
        if response.status != 200 {
            return Err(io::Error::other(format!("{query} was answered {}: {}", response.status, response.text())));
        }
        let page = response.json()?;
        match page["cut_short"].as_str() {
            Some(reason) => {
                let after = delay.as_secs_f64();
                Err(io::Error::other(format!("the answer to {query} was cut short after {after:.1} s: {reason}")))
            }
            None => Ok(page),
        }
    }
}

/// Fails when a response is not what is known to be right.
pub(crate) fn same<T: PartialEq + std::fmt::Debug>(query: &str, found: &T, known: &T) -> io::Result<()> {
    if found == known {
        return Ok(());
    }
    let shortened = |value: &T| format!("{value:?}").chars().take(200).collect::<String>();
    Err(io::Error::other(format!("wrong answer to {query}: {} where {} is right", shortened(found), shortened(known))))
}

#[cfg(test)]
mod tests;
