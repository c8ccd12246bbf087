//! HTTP/1.1, as far as a client of S3 needs it.

use super::SeenRequest;
use std::collections::BTreeMap;
use std::io::BufRead;

pub(super) struct Request {
    pub(super) method: String,
    pub(super) bucket: String,
    /// Empty in a request about the bucket.
    pub(super) key: String,
    pub(super) query: BTreeMap<String, String>,
    /// By their names in lower case.
    pub(super) headers: BTreeMap<String, String>,
    pub(super) body: Vec<u8>,
}

pub(super) struct Response {
    pub(super) status: u16,
    /// Whole lines.
    pub(super) headers: String,
    pub(super) body: Vec<u8>,
}

impl Request {
    /// `None` when the connection ends before the request does.
    pub(super) fn read(reader: &mut impl BufRead) -> Option<Request> {
        let mut lines = reader.by_ref().lines().map_while(Result::ok);
        let first = lines.next()?;
        let mut headers = BTreeMap::new();
        while let Some((name, value)) = lines.next()?.split_once(':') {
            headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
        }
        drop(lines);
        let mut words = first.split(' ');
        let method = words.next()?.to_owned();
        let target = words.next()?.strip_prefix('/')?;
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let (bucket, key) = path.split_once('/').unwrap_or((path, ""));
        let pairs = query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
        let query = pairs.map(|(name, value)| (name.to_owned(), decode(value))).collect();
        let mut body = vec![0; headers.get("content-length").map_or(Some(0), |length| length.parse().ok())?];
        reader.read_exact(&mut body).ok()?;
        Some(Request { method, bucket: bucket.to_owned(), key: decode(key), query, headers, body })
    }

    pub(super) fn seen(&self) -> SeenRequest {
        let credential = self.headers.get("authorization").and_then(|text| text.split_once("Credential="));
        let client = credential.and_then(|(_, rest)| rest.split('/').next()).unwrap_or_default().to_owned();
        match self.query.get("prefix") {
            Some(prefix) => SeenRequest { client, method: "LIST".to_owned(), key: prefix.clone() },
            None => SeenRequest { client, method: self.method.clone(), key: self.key.clone() },
        }
    }
}

impl Response {
    pub(super) fn new(status: u16, body: impl Into<Vec<u8>>) -> Response {
        Response { status, headers: String::new(), body: body.into() }
    }

    pub(super) fn error(status: u16, code: &str) -> Response {
        Response::new(status, format!("<Error><Code>{code}</Code><Message>A test says so.</Message></Error>"))
    }

    pub(super) fn with(mut self, name: &str, value: &str) -> Response {
        self.headers.push_str(&format!("{name}: {value}\r\n"));
        self
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        let Response { status, headers, body } = self;
        let head = format!("HTTP/1.1 {status} S3\r\n{headers}content-length: {}\r\n\r\n", body.len());
        [head.as_bytes(), body].concat()
    }
}

fn decode(text: &str) -> String {
    let mut pieces = text.split('%');
    let mut bytes = pieces.next().unwrap_or_default().as_bytes().to_vec();
    for (code, rest) in pieces.filter_map(|piece| piece.split_at_checked(2)) {
        bytes.extend(u8::from_str_radix(code, 16));
        bytes.extend(rest.bytes());
    }
    String::from_utf8_lossy(&bytes).into_owned()
}
