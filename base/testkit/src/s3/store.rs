//! The objects of the bucket, and the meaning of each request.

use super::wire::{Request, Response};
use super::{BUCKET, Lie};
use std::collections::BTreeMap;

/// The names in one page of a list, as at AWS.
const PAGE_NAMES: usize = 1000;
/// S3 refuses a smaller piece of an upload, unless it is the last.
const PIECE_BYTES_MIN: usize = 5 << 20;

#[derive(Default)]
pub(super) struct Store {
    pub(super) objects: BTreeMap<String, Object>,
    pub(super) uploads: BTreeMap<String, BTreeMap<u32, Vec<u8>>>,
    pub(super) writes: u64,
}

pub(super) struct Object {
    pub(super) bytes: Vec<u8>,
    /// The number of the write that made it.
    write: u64,
}

impl Store {
    pub(super) fn put(&mut self, key: &str, bytes: Vec<u8>) {
        self.writes += 1;
        self.objects.insert(key.to_owned(), Object { bytes, write: self.writes });
    }

    /// Each lie comes with the number of writes before it was told.
    pub(super) fn serve(&mut self, request: &Request, lies: &[(Lie, u64)]) -> Response {
        let is_conditional =
            request.headers.contains_key("if-none-match") && lies.iter().all(|(lie, _)| *lie != Lie::IgnoreConditions);
        let key = request.key.as_str();
        match (request.method.as_str(), request.query.get("uploadId")) {
            _ if request.bucket != BUCKET => Response::error(404, "NoSuchBucket"),
            (_, Some(id)) => self.serve_upload(request, id),
            ("GET", _) if key.is_empty() => self.list(request, lies),
            ("GET", _) => self.get(request),
            ("PUT", _) if is_conditional && self.objects.contains_key(key) => {
                Response::error(412, "PreconditionFailed")
            }
            ("PUT", _) => {
                self.put(key, request.body.clone());
                Response::new(200, "").with("etag", &format!("\"{}\"", self.writes))
            }
            ("DELETE", _) => {
                self.objects.remove(key);
                Response::new(204, "")
            }
            ("POST", _) if request.query.contains_key("uploads") => {
                self.writes += 1;
                self.uploads.insert(self.writes.to_string(), BTreeMap::new());
                let id = format!("<UploadId>{}</UploadId>", self.writes);
                Response::new(200, format!("<InitiateMultipartUploadResult>{id}</InitiateMultipartUploadResult>"))
            }
            _ => Response::error(501, "NotImplemented"),
        }
    }

    fn get(&self, request: &Request) -> Response {
        let Some(Object { bytes, write }) = self.objects.get(&request.key) else {
            return Response::error(404, "NoSuchKey");
        };
        let range = request.headers.get("range").and_then(|range| {
            let (first, last) = range.strip_prefix("bytes=")?.split_once('-')?;
            Some(first.parse::<usize>().ok()?..bytes.len().min(last.parse::<usize>().ok()? + 1))
        });
        let response = match range {
            None => Response::new(200, bytes.clone()),
            Some(range) if range.is_empty() => return Response::error(416, "InvalidRange"),
            Some(range) => {
                let location = format!("bytes {}-{}/{}", range.start, range.end - 1, bytes.len());
                Response::new(206, &bytes[range]).with("content-range", &location)
            }
        };
        response.with("etag", &format!("\"{write}\""))
    }

    fn list(&self, request: &Request, lies: &[(Lie, u64)]) -> Response {
        let prefix = request.query.get("prefix").map_or("", String::as_str);
        let mut page_names = PAGE_NAMES;
        let mut writes_max = u64::MAX;
        let mut slash = "/";
        for (lie, writes) in lies {
            match lie {
                Lie::ShortPages(names) => page_names = *names,
                Lie::StaleLists => writes_max = *writes,
                Lie::ListByFolder => slash = "!",
                _ => {}
            }
        }
        // By the text that orders them, which is also the token of the next page.
        let mut entries = BTreeMap::new();
        let below = self.objects.range(prefix.to_owned()..).take_while(|(key, _)| key.starts_with(prefix));
        for (key, object) in below.filter(|(_, object)| object.write <= writes_max) {
            let folder_end = if request.query.contains_key("delimiter") { key[prefix.len()..].find('/') } else { None };
            let name = folder_end.map_or(key.as_str(), |end| &key[..=prefix.len() + end]);
            entries.insert(name.replace('/', slash), (name, folder_end.is_none().then_some(object.bytes.len())));
        }
        let mut rest =
            entries.split_off(request.query.get("continuation-token").map_or("", String::as_str)).into_iter();
        let mut objects = String::new();
        let mut folders = String::new();
        for (_, (name, bytes)) in rest.by_ref().take(page_names) {
            let time = "<LastModified>2026-01-01T00:00:00.000Z</LastModified>";
            match bytes {
                Some(bytes) => objects += &format!("<Contents><Key>{name}</Key><Size>{bytes}</Size>{time}</Contents>"),
                None => folders += &format!("<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>"),
            }
        }
        let next = rest.next().map(|(token, _)| format!("<NextContinuationToken>{token}</NextContinuationToken>"));
        let next = next.unwrap_or_default();
        Response::new(200, format!("<ListBucketResult>{next}{objects}{folders}</ListBucketResult>"))
    }

    fn serve_upload(&mut self, request: &Request, id: &str) -> Response {
        let Some(pieces) = self.uploads.get_mut(id) else { return Response::error(404, "NoSuchUpload") };
        if let Some(number) = request.query.get("partNumber").and_then(|number| number.parse().ok()) {
            pieces.insert(number, request.body.clone());
            return Response::new(200, "").with("etag", &format!("\"{number}\""));
        }
        let pieces: Vec<Vec<u8>> = self.uploads.remove(id).unwrap_or_default().into_values().collect();
        if request.method == "DELETE" {
            return Response::new(204, "");
        } else if String::from_utf8_lossy(&request.body).matches("<PartNumber>").count() != pieces.len() {
            return Response::error(400, "InvalidPart");
        } else if pieces.iter().rev().skip(1).any(|piece| piece.len() < PIECE_BYTES_MIN) {
            return Response::error(400, "EntityTooSmall");
        }
        self.put(&request.key, pieces.concat());
        Response::new(200, "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>")
    }
}
