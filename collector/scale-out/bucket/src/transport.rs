//! Carries the library's requests over our HTTP client.
//!
//! A response is read whole here, within its deadline and limit. A status other than 2xx becomes a [`Refusal`], because
//! the library would hide its code. Retries are not done here or by the library, but by `client`.

use crate::error::{BucketError, Refusal};
use crate::limits::{
    BYTES_PER_SECOND_MIN, CONNECT_TIMEOUT, IDLE_CONNECTIONS_MAX, READ_TIMEOUT, RESPONSE_BYTES_MAX, WRITE_TIMEOUT,
};
use async_trait::async_trait;
use bytes::Bytes;
use http::Method;
use http_body_util::{BodyExt, Full};
use object_store::client::{HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse, HttpService};
use object_store::{ClientConfigKey, ClientOptions};
use service::http_client::HttpClient;
use service::tls::{ClientTlsFiles, TlsError, client_config};
use std::path::PathBuf;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// Makes the clients for the store and for the sources of credentials.
#[derive(Debug)]
pub(crate) struct Connector {
    /// Only an `http://` store can do without authorities.
    pub(crate) needs_tls: bool,
    pub(crate) ca_file: Option<PathBuf>,
}

/// An extension of a request: the most bytes of its response.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ResponseBytesMax(pub(crate) u64);

#[derive(Debug)]
struct Transport {
    http: HttpClient,
    allows_plain_http: bool,
}

impl Connector {
    fn client(&self, connect_timeout: Duration) -> Result<HttpClient, TlsError> {
        let files = self.needs_tls.then(|| ClientTlsFiles { ca: self.ca_file.clone(), identity: None });
        let tls = files.as_ref().map(client_config).transpose()?;
        Ok(HttpClient::parallel(tls, connect_timeout, IDLE_CONNECTIONS_MAX))
    }
}

impl HttpConnector for Connector {
    fn connect(&self, options: &ClientOptions) -> object_store::Result<object_store::client::HttpClient> {
        // The library gives its deadline as text. It asks for one second for the address of an instance.
        let seconds = options.get_config_value(&ClientConfigKey::ConnectTimeout);
        let requested = seconds.and_then(|text| text.strip_suffix('s')?.parse().ok()).map(Duration::from_secs);
        let http = self.client(requested.unwrap_or(CONNECT_TIMEOUT).min(CONNECT_TIMEOUT));
        let http = http.map_err(|error| object_store::Error::Generic { store: "TLS", source: error.into() })?;
        let allows_plain_http = options.get_config_value(&ClientConfigKey::AllowHttp).is_some_and(|is| is == "true");
        Ok(object_store::client::HttpClient::new(Transport { http, allows_plain_http }))
    }
}

#[async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        if !self.allows_plain_http && request.uri().scheme_str() != Some("https") {
            return Err(HttpError::new_boxed(HttpErrorKind::Unknown, "this address must begin with https://".into()));
        }
        let (head, body) = request.into_parts();
        let body = body.collect().await?.to_bytes();
        let silence_max = if head.method.is_safe() { READ_TIMEOUT } else { WRITE_TIMEOUT };
        // A store joins the pieces of a large upload before it answers a POST.
        let silence_max = if head.method == Method::POST { 6 * silence_max } else { silence_max };
        let bytes_max = head.extensions.get::<ResponseBytesMax>().map_or(RESPONSE_BYTES_MAX, |most| most.0);
        let wait_max = silence_max + transfer_time(body.len() as u64);
        let sent = timeout(wait_max, self.http.request(http::Request::from_parts(head, Full::new(body)))).await;
        let response = sent.map_err(|_| timed_out(wait_max))?.map_err(|error| {
            // After a connection is made, nobody knows how much of the request has arrived.
            let kind = if error.is_connect() { HttpErrorKind::Connect } else { HttpErrorKind::Interrupted };
            HttpError::new(kind, error)
        })?;
        let (head, mut body) = response.into_parts();
        let bytes_max = if head.status.is_success() { bytes_max } else { RESPONSE_BYTES_MAX };
        let begun = Instant::now();
        let mut bytes = Vec::new();
        let announced =
            head.headers.get(http::header::CONTENT_LENGTH).and_then(|text| text.to_str().ok()?.parse().ok());
        // The body is not worth its transfer.
        if announced.is_some_and(|announced: u64| announced > bytes_max) {
            return Err(too_large(bytes_max));
        }
        bytes.reserve_exact(usize::try_from(announced.unwrap_or(0).min(RESPONSE_BYTES_MAX)).unwrap_or(0));
        loop {
            let end = (Instant::now() + silence_max).min(begun + silence_max + transfer_time(bytes.len() as u64));
            let Some(frame) = timeout_at(end, body.frame()).await.map_err(|_| timed_out(silence_max))? else { break };
            let frame = frame.map_err(|error| HttpError::new(HttpErrorKind::Interrupted, error))?;
            let data = frame.into_data().unwrap_or_default();
            if (bytes.len() + data.len()) as u64 > bytes_max {
                return Err(too_large(bytes_max));
            }
            bytes.extend_from_slice(&data);
        }
        if !head.status.is_success() {
            let region = head.headers.get("x-amz-bucket-region").and_then(|region| region.to_str().ok());
            return Err(HttpError::new(HttpErrorKind::Unknown, Refusal::new(head.status.as_u16(), &bytes, region)));
        }
        Ok(HttpResponse::from_parts(head, Bytes::from(bytes).into()))
    }
}

fn transfer_time(bytes: u64) -> Duration {
    Duration::from_secs(bytes / BYTES_PER_SECOND_MIN)
}

fn too_large(limit: u64) -> HttpError {
    HttpError::new(HttpErrorKind::Decode, BucketError::TooLarge { url: String::new(), limit, unit: "bytes" })
}

fn timed_out(after: Duration) -> HttpError {
    HttpError::new_boxed(HttpErrorKind::Timeout, format!("no response within {} s", after.as_secs()).into())
}
