//! Reads the request headers that several protocols share.

use codecs::inflate::Coding;
use http::HeaderMap;
use http::header::{CONTENT_ENCODING, CONTENT_LENGTH};

/// `application/grpc` with or without a suffix, in any case.
pub(crate) fn is_grpc(headers: &HeaderMap) -> bool {
    let Some(value) = headers.get(http::header::CONTENT_TYPE) else { return false };
    let value = value.as_bytes();
    let name = b"application/grpc";
    value.get(..name.len()).is_some_and(|start| start.eq_ignore_ascii_case(name))
        && matches!(value.get(name.len()), None | Some(b'+' | b';' | b' '))
}

/// The content coding of the body; `None` if it is unknown or there are several.
pub(crate) fn coding_from_headers(headers: &HeaderMap) -> Option<Coding> {
    let mut values = headers.get_all(CONTENT_ENCODING).iter();
    let coding = match values.next() {
        None => Coding::Identity,
        Some(value) => Coding::parse(value.to_str().ok()?.trim())?,
    };
    values.next().is_none().then_some(coding)
}

pub(crate) fn content_length(headers: &HeaderMap) -> Option<u64> {
    headers.get(CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}
