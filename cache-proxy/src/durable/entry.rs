//! One entry in the log of durable namespaces; see docs/formats/cache-entry.md.
//!
//! Data that is too long for one log entry is split across consecutive ones; see [`pieces`] and [`Joiner`].

use basics::TenantName;
use bytes::Bytes;
use cache_engine::Saved;

const VERSION: u8 = 1;
/// Kinds of entries in the log: a whole one, or the pieces of a long one.
const WHOLE: u8 = 1;
const FIRST_PIECE: u8 = 2;
const NEXT_PIECE: u8 = 3;
const LAST_PIECE: u8 = 4;

/// A key and its state, as stored in an entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Kept {
    pub(crate) tenant: TenantName,
    pub(crate) database: usize,
    pub(crate) key: Vec<u8>,
    pub(crate) state: Vec<u8>,
}

pub(crate) fn encode(saved: &[Saved], tenant: &TenantName) -> Vec<u8> {
    let mut out = vec![VERSION];
    let name = tenant.as_str();
    for Saved { database, key, state } in saved {
        out.push(u8::try_from(name.len()).unwrap_or_default());
        out.extend_from_slice(name.as_bytes());
        out.push(u8::try_from(*database).unwrap_or_default());
        for part in [key, state] {
            out.extend_from_slice(&u32::try_from(part.len()).unwrap_or(u32::MAX).to_le_bytes());
            out.extend_from_slice(part);
        }
    }
    out
}

/// Cuts an entry into pieces of at most this length, each with its kind.
pub(crate) fn pieces(body: Bytes, most: usize) -> Vec<(u8, Bytes)> {
    if body.len() <= most {
        return vec![(WHOLE, body)];
    }
    let kind = |begin: usize| match begin {
        0 => FIRST_PIECE,
        begin if begin + most < body.len() => NEXT_PIECE,
        _ => LAST_PIECE,
    };
    let begins = (0..body.len()).step_by(most);
    begins.map(|begin| (kind(begin), body.slice(begin..body.len().min(begin + most)))).collect()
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

/// The keys of an entry; `None` if the bytes are invalid.
pub(crate) fn decode(body: &[u8]) -> Option<Vec<Kept>> {
    let (version, mut rest) = body.split_first()?;
    if *version != VERSION {
        return None;
    }
    let mut keys = Vec::new();
    while let Some((length, behind)) = rest.split_first() {
        let (name, behind) = behind.split_at_checked(usize::from(*length))?;
        let tenant = std::str::from_utf8(name).ok().and_then(service_tenant)?;
        let (database, behind) = behind.split_first()?;
        rest = behind;
        let key = take(&mut rest)?.to_vec();
        let state = take(&mut rest)?.to_vec();
        keys.push(Kept { tenant, database: usize::from(*database), key, state });
    }
    Some(keys)
}

/// A tenant's name, our own among them.
fn service_tenant(name: &str) -> Option<TenantName> {
    let own = TenantName::self_tenant();
    if name == own.as_str() { Some(own) } else { name.parse().ok() }
}

fn take<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (length, behind) = rest.split_first_chunk::<4>()?;
    let (bytes, behind) = behind.split_at_checked(usize::try_from(u32::from_le_bytes(*length)).ok()?)?;
    *rest = behind;
    Some(bytes)
}

#[cfg(test)]
mod tests;
