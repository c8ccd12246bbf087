//! Saves the recent requests whose entries are trimmed from the write-ahead log. Drawn in docs/formats/retries.md.
//!
//! The file is written whole, before the log is trimmed. Losing it loses no data: a retry of a request from the minutes
//! before a restart is then stored twice, as in other collectors.

use super::{KnownRequest, RequestKey, Retries};
use crate::limits::{MESSAGE_BYTES_MAX, RETRIES_MAX, RETRY_MESSAGE_BYTES_MAX};
use crate::request::Receipt;
use basics::{ByteReader, Disk, StateError, StateFormat, StateLayout, TenantId, Timestamp};
use codecs::remote_write::WrittenCounts;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Both counts.
const HEADER_BYTES: usize = 8;
/// A request without its message.
const REQUEST_BYTES: usize = 54;
/// Allows for the requests that arrived since the limits in memory were last enforced.
const STATE_BYTES_MAX: usize = HEADER_BYTES + 2 * (RETRIES_MAX * (REQUEST_BYTES + 8) + RETRY_MESSAGE_BYTES_MAX);
const FORMAT: StateFormat =
    StateFormat { magic: *b"OTRRETRY", version: 3, bytes_max: STATE_BYTES_MAX as u64, layout: StateLayout::Single };

/// The location of the file.
pub(crate) struct RetriesFile {
    disk: Arc<dyn Disk>,
    path: PathBuf,
}

impl RetriesFile {
    pub(crate) fn in_dir(disk: Arc<dyn Disk>, dir: &Path) -> RetriesFile {
        RetriesFile { disk, path: dir.join("retries") }
    }

    /// Reads the file into `retries`; there may be none.
    pub(crate) fn load(&self, retries: &Retries) -> Result<(), StateError> {
        let Some(bytes) = FORMAT.read(&*self.disk, &self.path)? else { return Ok(()) };
        let (requests, repeats) = parse(&bytes).map_err(|reason| StateError::damaged(&self.path, reason))?;
        retries.restore(requests, repeats);
        Ok(())
    }

    /// Writes the state that a start needs once the log is trimmed to `trimmed`.
    pub(crate) fn save(&self, retries: &Retries, trimmed: u64, now: Timestamp) -> Result<(), StateError> {
        let (requests, repeats) = retries.kept(trimmed, now);
        FORMAT.write(&*self.disk, &self.path, &[&render(&requests, &repeats)])
    }
}

fn render(requests: &[(RequestKey, KnownRequest)], repeats: &[u64]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(HEADER_BYTES + requests.len() * REQUEST_BYTES + repeats.len() * 8);
    bytes.extend_from_slice(&encode_count(requests.len()));
    bytes.extend_from_slice(&encode_count(repeats.len()));
    for (key, known) in requests {
        let Receipt { received, rejected, message, written, .. } = &known.receipt;
        bytes.extend_from_slice(&known.masked_key.as_deref().unwrap_or(key).hash().to_le_bytes());
        bytes.extend_from_slice(&key.tenant.0.to_le_bytes());
        bytes.extend_from_slice(&known.position.to_le_bytes());
        bytes.extend_from_slice(&known.received_at.0.to_le_bytes());
        bytes.extend_from_slice(&received.to_le_bytes());
        bytes.extend_from_slice(&rejected.to_le_bytes());
        bytes.extend([written.histograms, written.exemplars].map(u32::to_le_bytes).as_flattened());
        bytes.extend_from_slice(&u16::try_from(message.len()).expect("messages are limited").to_le_bytes());
        bytes.extend_from_slice(message.as_bytes());
    }
    for position in repeats {
        bytes.extend_from_slice(&position.to_le_bytes());
    }
    bytes
}

/// Encodes the length of a list in little-endian order.
fn encode_count(length: usize) -> [u8; 4] {
    u32::try_from(length).expect("requests are limited").to_le_bytes()
}

type Content = (Vec<(RequestKey, KnownRequest)>, Vec<u64>);

fn parse(bytes: &[u8]) -> Result<Content, &'static str> {
    const SHORT: &str = "it is truncated";
    let mut input = ByteReader(bytes);
    let request_count = input.u32().ok_or(SHORT)?;
    let repeat_count = input.u32().ok_or(SHORT)?;
    let mut requests = Vec::new();
    for _ in 0..request_count {
        requests.push(take_request(&mut input).ok_or(SHORT)?);
    }
    let mut repeats = Vec::new();
    for _ in 0..repeat_count {
        repeats.push(input.u64().ok_or(SHORT)?);
    }
    if input.0.is_empty() { Ok((requests, repeats)) } else { Err("unexpected bytes after its last entry") }
}

fn take_request(input: &mut ByteReader<'_>) -> Option<(RequestKey, KnownRequest)> {
    let hash = input.u128()?;
    let tenant = TenantId(input.u32()?);
    let position = input.u64()?;
    let received_at = Timestamp(input.i64()?);
    let received = input.u32()?;
    let rejected = input.u32()?;
    let written = WrittenCounts { histograms: input.u32()?, exemplars: input.u32()? };
    let message = input.text().filter(|message| message.len() <= MESSAGE_BYTES_MAX)?.to_owned();
    Some((
        RequestKey { hash, tenant },
        KnownRequest {
            position,
            received_at,
            receipt: Receipt { received, rejected, message, written, ..Receipt::default() },
            masked_key: None,
        },
    ))
}

/// For fuzzers: reads any bytes as the file.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz_retries(bytes: &[u8]) {
    if let Ok(content) = parse(bytes) {
        assert_eq!(parse(&render(&content.0, &content.1)), Ok(content), "what was read is written and read alike");
    }
}

#[cfg(test)]
mod tests;
