//! Gets the page of a target, under the memory budget.

use crate::config::HttpSettings;
use crate::connections::Turn;
use crate::limits::{CONNECTION_BYTES, INFLATER_BYTES, INLINE_BYTES_MAX, REDIRECTS_MAX};
use crate::memory::{Charge, NoMemory};
use crate::target::Target;
use basics::error_chain;
use bytes::Bytes;
use codecs::exposition::Syntax;
use codecs::inflate::{Coding, InflateStep, Inflater};
use codecs::limits::INFLATE_STEP_BYTES;
use http::header::{
    ACCEPT, ACCEPT_ENCODING, CONNECTION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, LOCATION, USER_AGENT,
};
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode};
use http_body_util::Full;
use service::http_client::{HttpClient, Incoming, Url};
use service::{BodyLimits, CollectError, collect};
use std::net::IpAddr;
use tokio::time::Instant;

const TYPES: &str = "application/openmetrics-text;version=1.0.0,application/openmetrics-text;version=0.0.1;q=0.75,\
    text/plain;version=0.0.4;q=0.5,*/*;q=0.1";
/// Pages compress ten to twenty times.
const COMPRESSION_RATIO: usize = 20;
const AGENT: &str = concat!("Outrigger/", env!("CARGO_PKG_VERSION"));

/// A page, with the memory that it takes.
pub(crate) struct FetchedPage {
    pub(crate) body: Bytes,
    pub(crate) syntax: Syntax,
    /// When the head of the response arrived.
    pub(crate) answered: Instant,
    _charge: Charge,
}

/// Gets and decompresses a page. The error is for the operator.
pub(crate) async fn fetch(target: &Target, client: &HttpClient, turn: &Turn<'_>) -> Result<FetchedPage, String> {
    let limits = BodyLimits { budget: turn.budget.clone(), bytes_max: target.job.limits.bytes };
    let _connection = limits.reserve(CONNECTION_BYTES).await.map_err(explain)?;
    let headers = |url: &Url| scrape_headers(target, turn, url);
    let (head, body) = final_response(client, &target.url, &target.job.http, &headers).await?.into_parts();
    let answered = Instant::now();
    if head.status != StatusCode::OK {
        return Err(format!("the server returned the status {}", head.status));
    }
    let syntax = match header_text(&head.headers, CONTENT_TYPE).split(';').next().unwrap_or("").trim() {
        "application/openmetrics-text" => Syntax::OpenMetrics,
        "application/vnd.google.protobuf" => {
            return Err("the server sent protobuf, although text was requested".to_owned());
        }
        _ => Syntax::Text,
    };
    let (mut body, reservation) =
        collect(body, header_text(&head.headers, CONTENT_LENGTH).parse().ok(), &limits).await.map_err(explain)?;
    let mut charge = Charge::new(reservation);
    if header_text(&head.headers, CONTENT_ENCODING).eq_ignore_ascii_case("gzip") {
        let bytes = COMPRESSION_RATIO * body.len();
        let mut decompress = || inflate(&body, limits.bytes_max, &mut charge);
        let plain = if bytes > INLINE_BYTES_MAX { tokio::task::block_in_place(decompress) } else { decompress() };
        let plain = plain.map_err(explain)?;
        let held_bytes = plain.capacity();
        body = plain.into();
        charge.shrink_to(held_bytes);
    }
    Ok(FetchedPage { body, syntax, answered, _charge: charge })
}

/// Returns the value of a header, which is empty if it is missing or not text.
pub(crate) fn header_text(headers: &HeaderMap, name: HeaderName) -> &str {
    headers.get(name).and_then(|value| value.to_str().ok()).unwrap_or("")
}

fn explain(error: CollectError) -> String {
    match error {
        CollectError::TooLarge { limit_bytes } => {
            format!("the page is larger than {limit_bytes} bytes (body_size_limit)")
        }
        CollectError::Memory { .. } => "the page does not fit into the memory budget".to_owned(),
        CollectError::Incomplete(cause) => format!("the page ended early: {cause}"),
    }
}

fn scrape_headers(target: &Target, turn: &Turn<'_>, url: &Url) -> HeaderMap {
    let mut headers = HeaderMap::new();
    headers.insert(ACCEPT, HeaderValue::from_static(TYPES));
    // Within one machine, compression only costs time.
    let coding = if target.job.wants_compression && !is_local(url) { "gzip" } else { "identity" };
    headers.insert(ACCEPT_ENCODING, HeaderValue::from_static(coding));
    if let Ok(seconds) = HeaderValue::try_from(target.timeout.as_secs_f64().to_string()) {
        headers.insert("x-prometheus-scrape-timeout-seconds", seconds);
    }
    if !turn.keeps_connection {
        headers.insert(CONNECTION, HeaderValue::from_static("close"));
    }
    headers
}

/// Gets a URL with the credentials of `http`, and follows its redirects. `headers` builds the other headers of each request.
pub(crate) async fn final_response(
    client: &HttpClient,
    first_url: &Url,
    http: &HttpSettings,
    headers: &(dyn Fn(&Url) -> HeaderMap + Sync),
) -> Result<Response<Incoming>, String> {
    let mut url = first_url.clone();
    for _ in 0..=REDIRECTS_MAX {
        let mut request =
            Request::get(url.as_str()).body(Full::default()).map_err(|error| format!("invalid URL: {error}"))?;
        *request.headers_mut() = headers(&url);
        request.headers_mut().insert(USER_AGENT, HeaderValue::from_static(AGENT));
        // A redirect must not lead a credential to another server.
        if url.origin() == first_url.origin() {
            request.headers_mut().extend(http.credentials.to_headers()?);
        }
        let response = client.request(request).await.map_err(|error| error_chain(&error))?;
        let location = response.headers().get(LOCATION).and_then(|location| url.join(location.to_str().ok()?).ok());
        match location {
            Some(location) if response.status().is_redirection() && http.follows_redirects => url = location,
            _ => return Ok(response),
        }
    }
    Err(format!("the server redirected more than {REDIRECTS_MAX} times"))
}

fn is_local(url: &Url) -> bool {
    let host = url.host_str().unwrap_or("").trim_matches(['[', ']']);
    host == "localhost" || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Decompresses a page of gzip. The capacity of the result stays charged.
pub(crate) fn inflate(mut packed: &[u8], bytes_max: u64, charge: &mut Charge) -> Result<Vec<u8>, CollectError> {
    // The decoder of a further member is made while that of the one before still exists.
    charge.add(2 * INFLATER_BYTES).map_err(memory_error)?;
    let mut inflater = Inflater::new(Coding::Gzip, bytes_max);
    let mut plain = Vec::new();
    charge.reserve(&mut plain, expected_bytes(packed, bytes_max) + INFLATE_STEP_BYTES).map_err(memory_error)?;
    loop {
        charge.reserve(&mut plain, INFLATE_STEP_BYTES).map_err(memory_error)?;
        if inflater.step(&mut packed, &mut plain).map_err(inflate_error)? == InflateStep::NeedsInput {
            charge.reserve(&mut plain, INFLATE_STEP_BYTES).map_err(memory_error)?;
            inflater.finish(&mut plain).map_err(inflate_error)?;
            return Ok(plain);
        }
    }
}

/// The length that ends a member of gzip (RFC 1952), as far as it is plausible. A buffer of that size is never copied to grow.
fn expected_bytes(packed: &[u8], bytes_max: u64) -> usize {
    let declared = packed.last_chunk().map_or(0, |length| u32::from_le_bytes(*length));
    let allowed = usize::try_from(u64::from(declared).min(bytes_max)).unwrap_or(usize::MAX);
    allowed.min(COMPRESSION_RATIO * packed.len())
}

/// Reports a failed decompression as an error of reading the body.
fn inflate_error(error: codecs::CodecError) -> CollectError {
    match error {
        codecs::CodecError::BodyTooLarge { limit_bytes } => CollectError::TooLarge { limit_bytes },
        _ => CollectError::Incomplete("it is not valid gzip".to_owned()),
    }
}

/// Reports a failed reservation as an error of reading the body.
fn memory_error(_: NoMemory) -> CollectError {
    CollectError::Memory { limit_bytes: 0 }
}
