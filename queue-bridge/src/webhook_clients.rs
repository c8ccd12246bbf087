//! HTTP clients for webhooks, with a ceiling on idle connections.
//!
//! The pool of the library limits connections for each host, and callers can name any number of hosts. So each client here keeps one
//! connection to one URL, and the number of idle clients is limited.

use crate::webhook_address::GuardedResolver;
use basics::error_chain;
use bytes::Bytes;
use http::{Request, Response, Uri};
use http_body_util::Full;
use hyper::body::Incoming;
use hyper_rustls::HttpsConnector;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::client::legacy::{Client, Error};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use service::tls::{ClientTlsFiles, client_config};
use std::collections::VecDeque;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// An idle connection is closed after this time.
const IDLE_TIMEOUT: Duration = Duration::from_secs(30);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

type Connector = HttpsConnector<HttpConnector<GuardedResolver>>;
type HttpClient = Client<Connector, Full<Bytes>>;

/// Sends the requests of all subscriptions.
pub(crate) struct WebhookClients {
    connector: Connector,
    /// The most recently used first.
    idle: Mutex<VecDeque<(Uri, HttpClient)>>,
    idle_max: usize,
}

impl WebhookClients {
    pub(crate) fn new(resolver: GuardedResolver, idle_max: usize) -> WebhookClients {
        let tls = client_config(&ClientTlsFiles::default()).inspect_err(|error| {
            // There may be no webhooks at all; one that uses https reports this on each attempt.
            tracing::debug!(error = error_chain(error).as_str(), "webhooks by https will fail");
        });
        let connector =
            service::http_client::connector(HttpConnector::new_with_resolver(resolver), tls.ok(), CONNECT_TIMEOUT);
        WebhookClients { connector, idle: Mutex::default(), idle_max }
    }

    pub(crate) async fn request(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>, Error> {
        let uri = request.uri().clone();
        let client = self.take_idle(&uri).unwrap_or_else(|| {
            let mut builder = Client::builder(TokioExecutor::new());
            builder.pool_max_idle_per_host(1).pool_timer(TokioTimer::new()).pool_idle_timeout(IDLE_TIMEOUT);
            builder.build(self.connector.clone())
        });
        let response = client.request(request).await?;
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        idle.push_front((uri, client));
        idle.truncate(self.idle_max);
        Ok(response)
    }

    fn take_idle(&self, uri: &Uri) -> Option<HttpClient> {
        let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let index = idle.iter().position(|(other, _)| other == uri)?;
        idle.remove(index).map(|(_, client)| client)
    }
}
