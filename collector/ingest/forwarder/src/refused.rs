//! Requests that a destination refused permanently, kept in files until an operator resends them or they expire.
//!
//! Each file holds the request as an HTTP message, so that people can read it and send it by hand
//! ([format](../../../../docs/formats/refused-request.md)).
//!
//! Always true:
//! - a request is durable here before the position of its destination moves past it;
//! - at most [`KEPT_BYTES_MAX`] bytes and [`KEPT_REQUESTS_MAX`] requests stay, for [`KEPT_FOR`]; beyond that the oldest
//!   expire, and are counted.
//!
//! Start at [`RefusedStore::keep`].

use crate::destination::{content_type, endpoint_path};
use crate::limits::{KEPT_BYTES_MAX, KEPT_FOR, KEPT_REQUESTS_MAX, REASON_CHARACTERS_MAX};
use basics::{Disk, OpenMode, TenantId, Timestamp, ignore_error};
use bytes::Bytes;
use codecs::inflate::Coding;
use pipeline::{Format, SentRequest, Telemetry};
use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;

const ENDING: &str = ".http";
const END_OF_HEADERS: &[u8] = b"\r\n\r\n";
/// We write the headers ourselves, and they are short.
const HEADER_BYTES_MAX: usize = 8 * 1024;

/// The metadata of a kept request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeptMetadata {
    pub(crate) position: u64,
    pub(crate) tenant: String,
    pub(crate) refused_at: Timestamp,
    pub(crate) reason: String,
    pub(crate) body_bytes: u64,
}

/// The requests of one signal that one destination refused.
pub(crate) struct RefusedStore {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    signal: Telemetry,
    /// The oldest first.
    kept: VecDeque<KeptMetadata>,
    expired: u64,
}

impl RefusedStore {
    /// Reads the requests that earlier runs kept.
    pub(crate) fn open(disk: Arc<dyn Disk>, dir: PathBuf, signal: Telemetry) -> RefusedStore {
        let mut store = RefusedStore { disk, dir, signal, kept: VecDeque::new(), expired: 0 };
        // Usually there is no such directory.
        let names = store.disk.list(&store.dir).unwrap_or_default();
        for entry in &names {
            let Some(stem) = entry.name.strip_suffix(ENDING) else { continue };
            let Ok(position) = stem.parse::<u64>() else { continue };
            match store.read(position) {
                Ok((kept, _)) => store.kept.push_back(kept),
                Err(error) => tracing::error!(
                    file = %store.path(position).display(),
                    error = %error,
                    "cannot read a saved refused request; its file is kept"
                ),
            }
        }
        store.kept.make_contiguous().sort_by_key(|kept| kept.position);
        store
    }

    /// The kept requests, oldest first.
    pub(crate) fn kept(&self) -> &VecDeque<KeptMetadata> {
        &self.kept
    }

    /// Requests that expired since the start.
    pub(crate) fn expired(&self) -> u64 {
        self.expired
    }

    /// Makes a refused request durable, or notes the newest reason of one that is kept already.
    pub(crate) fn keep(&mut self, request: &SentRequest, kept: KeptMetadata) -> io::Result<()> {
        let mut headers = format!(
            "POST {} HTTP/1.1\r\ncontent-type: {}\r\ncontent-length: {}\r\n",
            endpoint_path(request.format, self.signal),
            content_type(request.format),
            request.body.len(),
        );
        if request.is_compressed() {
            headers.push_str(&format!("content-encoding: {}\r\n", request.coding.name()));
        }
        let reason = one_line(&kept.reason);
        headers.push_str(&format!(
            "outrigger-tenant: {}\r\noutrigger-refused-at: {}\r\noutrigger-reason: {reason}\r\noutrigger-crc32c: {:08x}",
            kept.tenant,
            kept.refused_at,
            crc32c::crc32c(&request.body),
        ));
        self.write(kept.position, headers.as_bytes(), &request.body)?;
        let kept = KeptMetadata { reason, ..kept };
        match self.kept.iter_mut().find(|known| known.position == kept.position) {
            Some(known) => *known = kept,
            None => self.kept.push_back(kept),
        }
        Ok(())
    }

    fn write(&self, position: u64, headers: &[u8], body: &[u8]) -> io::Result<()> {
        self.disk.create_dir_all(&self.dir)?;
        let path = self.path(position);
        let new_path = self.dir.join("new");
        ignore_error(self.disk.remove_file(&new_path), "usually there is none; one that stays cannot be created below");
        let file = self.disk.open(&new_path, OpenMode::CreateTelemetry)?;
        file.write_all_at(&mut [headers, END_OF_HEADERS, body].map(IoSlice::new), 0)?;
        file.sync_data()?;
        self.disk.rename(&new_path, &path)?;
        // The directory itself may be new.
        if let Some(parent) = self.dir.parent()
            && self.kept.is_empty()
        {
            self.disk.sync_dir(parent)?;
        }
        self.disk.sync_dir(&self.dir)
    }

    /// Removes requests that are too old, and the oldest beyond the size limits.
    pub(crate) fn expire(&mut self, now: Timestamp) {
        let mut bytes: u64 = self.kept.iter().map(|kept| kept.body_bytes).sum();
        while let Some(oldest) = self.kept.front()
            && (now.since(oldest.refused_at) > KEPT_FOR
                || bytes > KEPT_BYTES_MAX
                || self.kept.len() > KEPT_REQUESTS_MAX)
        {
            bytes -= oldest.body_bytes;
            let position = oldest.position;
            self.forget(position);
            self.expired += 1;
        }
    }

    /// Removes a request that has been sent.
    pub(crate) fn forget(&mut self, position: u64) {
        self.kept.retain(|kept| kept.position != position);
        let removed = self.disk.remove_file(&self.path(position));
        ignore_error(removed, "it is found again by the next start, and may be sent twice");
    }

    /// A kept request as it was sent.
    pub(crate) fn request(&self, position: u64) -> io::Result<SentRequest> {
        self.read(position).map(|(_, request)| request)
    }

    fn path(&self, position: u64) -> PathBuf {
        self.dir.join(format!("{position}{ENDING}"))
    }

    fn read(&self, position: u64) -> io::Result<(KeptMetadata, SentRequest)> {
        let bytes = Bytes::from(read_whole(&*self.disk, &self.path(position))?);
        let start = bytes.get(..bytes.len().min(HEADER_BYTES_MAX)).unwrap_or_default();
        let end = start.windows(END_OF_HEADERS.len()).position(|window| window == END_OF_HEADERS);
        let end = end.ok_or_else(|| invalid_data("its headers are truncated"))?;
        let headers = std::str::from_utf8(start.get(..end).unwrap_or_default())
            .map_err(|_| invalid_data("its headers are not text"))?;
        let body = bytes.slice(end + END_OF_HEADERS.len()..);
        if find_header(headers, "outrigger-crc32c")? != format!("{:08x}", crc32c::crc32c(&body)) {
            return Err(invalid_data("its checksum does not match its body"));
        }
        let format = match (headers.starts_with("POST /api/v1/write "), find_header(headers, "content-type")?) {
            (true, sent) if sent == content_type(Format::RemoteWrite2) => Format::RemoteWrite2,
            (true, _) => Format::RemoteWrite,
            (false, "application/json") => Format::Json,
            (false, _) => Format::Protobuf,
        };
        let coding = match find_header(headers, "content-encoding") {
            Ok(name) if name == Coding::Snappy.name() => Coding::Snappy,
            Ok(name) => Coding::parse(name).ok_or_else(|| invalid_data("its compression is unknown"))?,
            Err(_) => Coding::Identity,
        };
        let kept = KeptMetadata {
            position,
            tenant: find_header(headers, "outrigger-tenant")?.to_owned(),
            refused_at: Timestamp::parse_rfc3339(find_header(headers, "outrigger-refused-at")?)
                .ok_or_else(|| invalid_data("its time is invalid"))?,
            reason: find_header(headers, "outrigger-reason")?.to_owned(),
            body_bytes: body.len() as u64,
        };
        // The target depends only on the destination, so the tenant id is not needed.
        Ok((kept, SentRequest { position, tenant: TenantId::DEFAULT, format, coding, body }))
    }
}

/// Returns the value of a header of a stored request.
fn find_header<'a>(headers: &'a str, name: &str) -> io::Result<&'a str> {
    headers
        .lines()
        .find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
        .ok_or_else(|| invalid_data("a header is missing"))
}

/// Builds the error for a damaged file.
fn invalid_data(what: &'static str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}

/// A reason as the value of a header.
fn one_line(text: &str) -> String {
    let line = text.split(char::is_control).filter(|piece| !piece.is_empty()).collect::<Vec<_>>().join(" ");
    line.chars().take(REASON_CHARACTERS_MAX).collect()
}

fn read_whole(disk: &dyn Disk, path: &Path) -> io::Result<Vec<u8>> {
    let file = disk.open(path, OpenMode::Read)?;
    let bytes = usize::try_from(file.len()?).map_err(io::Error::other)?;
    let mut whole = vec![0; bytes];
    file.read_exact_at(&mut whole, 0)?;
    Ok(whole)
}

#[cfg(test)]
mod tests;
