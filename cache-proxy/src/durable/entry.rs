//! One entry in the log of durable namespaces; see docs/formats/cache-entry.md.
//!
//! Data that is too long for one log entry is split across consecutive ones; see [`pieces`] and [`Joiner`].

use basics::TenantName;
use bytes::Bytes;
use std::borrow::Cow;

const VERSION: u8 = 2;
/// Its entries hold the whole state of each changed key. They are read, but not written.
const WHOLE_STATES_VERSION: u8 = 1;
/// Kinds of entries in the log: a whole one, or the pieces of a long one.
const WHOLE: u8 = 1;
const FIRST_PIECE: u8 = 2;
const NEXT_PIECE: u8 = 3;
const LAST_PIECE: u8 = 4;

/// The records of one tenant in an entry.
pub(crate) type Part<'e> = (TenantName, Cow<'e, [u8]>);

/// Adds records to an entry, which is empty at first.
pub(crate) fn append(entry: &mut Vec<u8>, tenant: &TenantName, records: &[u8]) {
    if entry.is_empty() {
        entry.push(VERSION);
    }
    let name = tenant.as_str();
    entry.push(u8::try_from(name.len()).expect("the name of a tenant is short"));
    entry.extend_from_slice(name.as_bytes());
    entry.extend_from_slice(&(records.len() as u64).to_le_bytes());
    entry.extend_from_slice(records);
}

/// Cuts an entry into pieces of at most this length, each with its kind.
pub(crate) fn pieces(body: Bytes, limit: usize) -> Vec<(u8, Bytes)> {
    if body.len() <= limit {
        return vec![(WHOLE, body)];
    }
    let mut pieces = Vec::with_capacity(body.len().div_ceil(limit));
    for begin in (0..body.len()).step_by(limit) {
        let end = body.len().min(begin + limit);
        let kind = match begin {
            0 => FIRST_PIECE,
            _ if end < body.len() => NEXT_PIECE,
            _ => LAST_PIECE,
        };
        pieces.push((kind, body.slice(begin..end)));
    }
    pieces
}

/// Why there is no entry to read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NotWhole {
    /// More pieces follow. If they do not, the entry was never acknowledged.
    GoesOn,
    /// A kind that this version does not know, or a piece without its beginning.
    Unknown,
}

/// Puts the pieces of long entries together.
#[derive(Debug, Default)]
pub(crate) struct Joiner {
    begun: Option<Vec<u8>>,
}

impl Joiner {
    /// Takes the next entry of the log.
    pub(crate) fn join(&mut self, kind: u8, body: Vec<u8>) -> Result<Vec<u8>, NotWhole> {
        let begun = self.begun.take();
        match (kind, begun) {
            (WHOLE, _) => Ok(body),
            (FIRST_PIECE, _) => {
                self.begun = Some(body);
                Err(NotWhole::GoesOn)
            }
            (NEXT_PIECE | LAST_PIECE, Some(mut begun)) => {
                begun.extend_from_slice(&body);
                if kind == LAST_PIECE {
                    return Ok(begun);
                }
                self.begun = Some(begun);
                Err(NotWhole::GoesOn)
            }
            _ => Err(NotWhole::Unknown),
        }
    }
}

/// The version of an entry that a later release has written.
pub(crate) fn later_version(body: &[u8]) -> Option<u8> {
    body.first().copied().filter(|version| *version > VERSION)
}

/// The parts of an entry; `None` if the bytes are invalid.
pub(crate) fn decode(body: &[u8]) -> Option<Vec<Part<'_>>> {
    let (version, mut rest) = body.split_first()?;
    let mut parts = Vec::new();
    while let Some(length) = rest.split_off_first() {
        let name = rest.split_off(..usize::from(*length))?;
        let tenant = std::str::from_utf8(name).ok().and_then(service_tenant)?;
        let records = match *version {
            VERSION => {
                let length = u64::from_le_bytes(rest.split_off(..8)?.try_into().ok()?);
                rest.split_off(..usize::try_from(length).ok()?)?.into()
            }
            WHOLE_STATES_VERSION => cache_engine::record_of_whole_state(&mut rest)?.into(),
            _ => return None,
        };
        parts.push((tenant, records));
    }
    Some(parts)
}

/// A tenant's name, our own among them.
fn service_tenant(name: &str) -> Option<TenantName> {
    let self_tenant = TenantName::self_tenant();
    if name == self_tenant.as_str() { Some(self_tenant) } else { name.parse().ok() }
}

#[cfg(test)]
mod tests;
