//! The bytes of an inbox object: one delete for the owner of the inbox.

use super::{FormatError, damaged, frame, put_count, put_text, read_bytes, read_list};
use basics::{ByteReader, TenantName, Timestamp};
use bytes::Bytes;
use model::{CollectorId, Signal};
use record_store::DELETE_RECORDS_MAX;

const MAGIC: [u8; 8] = *b"ORBUCDEL";
const KIND_LOGS: u8 = 1;
const KIND_SPANS: u8 = 2;
const KIND_SERIES: u8 = 3;
/// Largest inbox object, with and without compression: the hashes of the largest delete, and room for the rest.
pub const DELETE_BYTES_MAX: u64 = 16 * DELETE_RECORDS_MAX as u64 + (1 << 20);

/// A delete that one collector asks of another.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeleteRequest {
    /// The collector whose data is meant. Another one that has the same name later ignores it.
    pub owner: CollectorId,
    /// When it was asked for.
    pub requested_at: Timestamp,
    /// Whose data it is.
    pub tenant: TenantName,
    /// What is deleted.
    pub deleted: Deleted,
}

/// What a [`DeleteRequest`] deletes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Deleted {
    /// Log records or spans.
    Records {
        /// Which of them.
        signal: Signal,
        /// The owner's sequences.
        sequences: Vec<u64>,
        /// No record is older than the first time, or newer than the second.
        times: (Timestamp, Timestamp),
    },
    /// Samples of series.
    Series {
        /// PromQL selectors.
        selectors: Vec<String>,
        /// Both ends included.
        range_ms: (i64, i64),
        /// The [`stored_hash`](metric_store::stored_hash) of each series that matched. Readers hide these until the owner has
        /// applied the selectors.
        hashes: Vec<u128>,
    },
}

impl DeleteRequest {
    /// Encodes the request.
    pub fn encode(&self) -> Bytes {
        let mut out = self.owner.0.to_le_bytes().to_vec();
        out.extend(self.requested_at.0.to_le_bytes());
        put_text(&mut out, self.tenant.as_str());
        match &self.deleted {
            Deleted::Records { signal, sequences, times } => {
                out.push(match signal {
                    Signal::Logs => KIND_LOGS,
                    Signal::Spans => KIND_SPANS,
                });
                out.extend([times.0.0, times.1.0].map(i64::to_le_bytes).as_flattened());
                put_count(&mut out, sequences.len());
                out.extend(sequences.iter().flat_map(|sequence| sequence.to_le_bytes()));
            }
            Deleted::Series { selectors, range_ms, hashes } => {
                out.push(KIND_SERIES);
                out.extend([range_ms.0, range_ms.1].map(i64::to_le_bytes).as_flattened());
                put_count(&mut out, selectors.len());
                for selector in selectors {
                    put_count(&mut out, selector.len());
                    out.extend(selector.bytes());
                }
                out.extend(hashes.iter().flat_map(|hash| hash.to_le_bytes()));
            }
        }
        frame::wrap(MAGIC, &out)
    }

    /// Decodes a request.
    pub fn decode(bytes: &[u8]) -> Result<DeleteRequest, FormatError> {
        if frame::plain_bytes(bytes) > DELETE_BYTES_MAX {
            return Err(damaged("it exceeds the maximum size of a delete request"));
        }
        read_request(&frame::open(MAGIC, bytes)?).ok_or_else(|| damaged("its fields are inconsistent"))
    }
}

/// For fuzzers: reads any bytes as a request, with and without its frame.
pub(super) fn fuzz(bytes: &[u8]) {
    drop(DeleteRequest::decode(bytes));
    if let Some(request) = read_request(bytes).filter(|_| bytes.len() as u64 <= DELETE_BYTES_MAX) {
        assert_eq!(DeleteRequest::decode(&request.encode()), Ok(request), "a valid delete reads back");
    }
}

fn read_request(plain: &[u8]) -> Option<DeleteRequest> {
    let input = &mut ByteReader(plain);
    let (owner, requested_at) = (CollectorId(input.u32()?), Timestamp(input.i64()?));
    let tenant = match input.text()? {
        "_self" => TenantName::self_tenant(),
        "default" => TenantName::default_tenant(),
        name => name.parse().ok()?,
    };
    let (kind, first, last) = (input.u8()?, input.i64()?, input.i64()?);
    let deleted = match kind {
        KIND_LOGS | KIND_SPANS if first <= last => Deleted::Records {
            signal: if kind == KIND_LOGS { Signal::Logs } else { Signal::Spans },
            sequences: read_list(input, ByteReader::u64).filter(|sequences| sequences.len() <= DELETE_RECORDS_MAX)?,
            times: (Timestamp(first), Timestamp(last)),
        },
        KIND_SERIES => Deleted::Series {
            selectors: read_list(input, |input| String::from_utf8(read_bytes(input)?.to_vec()).ok())?,
            range_ms: (first, last),
            hashes: std::iter::from_fn(|| input.array().map(u128::from_le_bytes)).collect(),
        },
        _ => return None,
    };
    input.0.is_empty().then_some(DeleteRequest { owner, requested_at, tenant, deleted })
}
