//! The whole state of a key as bytes, which the log of durable keys holds for a new key and in a rewrite.
//!
//! docs/formats/cache-entry.md describes it.

use crate::encoding::{put_bytes as put, take_bytes as take};
use crate::limits::NEVER;
use crate::sorted_set::SortedSet;
use crate::stream::Stream;
use crate::value::{End, Hash, Kind, List, Set, Value};

const TEXT: u8 = 1;
const HASH: u8 = 2;
const LIST: u8 = 3;
const SET: u8 = 4;
const SORTED: u8 = 5;
const STREAM: u8 = 6;
const HASH_WITH_TIMES: u8 = 7;

/// Time and value as bytes.
pub(crate) fn encode(value: &Value, expires_at: u64) -> Vec<u8> {
    let mut out = Vec::new();
    write(&mut out, value, expires_at);
    out
}

/// Appends time and value.
pub(crate) fn write(out: &mut Vec<u8>, value: &Value, expires_at: u64) {
    let kind = match value {
        Value::Text(_) => TEXT,
        Value::Hash(hash) if hash.first_time() == NEVER => HASH,
        Value::Hash(_) => HASH_WITH_TIMES,
        Value::Stream(_) => STREAM,
        Value::List(_) => LIST,
        Value::Set(_) => SET,
        Value::Sorted(_) => SORTED,
    };
    out.push(kind);
    out.extend_from_slice(&(if expires_at == NEVER { 0 } else { expires_at }).to_le_bytes());
    match value {
        Value::Text(text) => put(out, text),
        Value::Hash(hash) => {
            for (field, value) in hash.iter() {
                put(out, field);
                put(out, value);
                if kind == HASH_WITH_TIMES {
                    out.extend_from_slice(&hash.time(field).to_le_bytes());
                }
            }
        }
        Value::Stream(stream) => stream.encode(out),
        Value::List(list) => {
            for element in list.elements() {
                put(out, element);
            }
        }
        Value::Set(set) => {
            for member in set.keys() {
                put(out, member);
            }
        }
        Value::Sorted(set) => {
            for (member, score) in set.iter() {
                out.extend_from_slice(&score.to_le_bytes());
                put(out, member);
            }
        }
    }
}

/// Reads what [`encode`] wrote; `None` for anything else.
pub(crate) fn decode(state: &[u8], seed: u64) -> Option<(Value, u64)> {
    let (kind, rest) = state.split_first()?;
    let (time, mut rest) = rest.split_first_chunk::<8>()?;
    let expires_at = match u64::from_le_bytes(*time) {
        0 => NEVER,
        time => time,
    };
    let rest = &mut rest;
    let value = match *kind {
        TEXT => Value::Text(take(rest)?.to_vec()),
        STREAM => Stream::decode(std::mem::take(rest))?.wrap(),
        HASH | HASH_WITH_TIMES => {
            let mut hash = Hash::new(seed);
            while !rest.is_empty() {
                let field = take(rest)?;
                hash.insert(field, take(rest)?.into());
                if *kind == HASH_WITH_TIMES {
                    hash.set_time(field, u64::from_le_bytes(crate::encoding::take_array(rest)?));
                }
            }
            hash.wrap()
        }
        LIST => {
            let mut list = List::default();
            while !rest.is_empty() {
                list.push(End::Right, take(rest)?);
            }
            list.wrap()
        }
        SET => {
            let mut set = Set::new(seed);
            while !rest.is_empty() {
                set.insert(take(rest)?, ());
            }
            set.wrap()
        }
        SORTED => {
            let mut set = SortedSet::new(seed);
            while !rest.is_empty() {
                let (score, behind) = rest.split_first_chunk::<8>()?;
                *rest = behind;
                let score = Some(f64::from_le_bytes(*score)).filter(|score| !score.is_nan())?;
                set.insert(take(rest)?, score);
            }
            set.wrap()
        }
        _ => return None,
    };
    rest.is_empty().then_some((value, expires_at))
}

/// For libFuzzer and the ordinary tests: no input causes a panic, and a decoded state encodes to the same again.
#[cfg(any(test, feature = "fuzz"))]
pub fn fuzz(input: &[u8]) {
    let Some((value, expires_at)) = decode(input, 7) else { return };
    let written = encode(&value, expires_at);
    let (again, time) = decode(&written, 7).expect("what was written is read");
    assert_eq!((encode(&again, time), time), (written, expires_at));
}

#[cfg(test)]
mod tests;
