//! The API over HTTP when a backend has the keys: the same requests, as commands and small scripts for that server.
//!
//! What is one step for others on the embedded cache is one script here, so it is one step there too. In a cluster the keys of a
//! batch must lie in one slot.

use super::batch::NewValue;
use super::desk::{ApiError, Visit};
use super::values::{Condition, Found, condition, respond, tag, written_tag};
use super::{Answer, Query, empty, leases, millis, reserve};
use crate::limits::{BATCH_ANSWER_BYTES_MAX, LEASE_LOOK_INTERVAL, LEASE_WAIT_MAX};
use bytes::Bytes;
use http::request::Parts;
use http::{HeaderMap, Response, StatusCode};
use resp::Answer as Told;
use service::clock::random_u64;
use service::{full, paid};
use std::time::Duration;
use tokio::time::Instant;

/// Sets or deletes a value when it is still the one that the caller knows.
const SET_IF: &str = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end \
    if ARGV[3] == '' then redis.call('SET', KEYS[1], ARGV[2]) else redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3]) end return 1";
const DELETE_IF: &str =
    "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end redis.call('DEL', KEYS[1]) return 1";
/// Adds to a counter, whose time begins with it.
const COUNT: &str = "local new = redis.call('EXISTS', KEYS[1]) == 0 local sum = redis.call('INCRBY', KEYS[1], ARGV[1]) \
    if new and ARGV[2] ~= '' then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end return sum";
/// Fills a value with the lease for it, when nobody has set it meanwhile.
const FILL: &str = "if redis.call('GET', KEYS[2]) ~= ARGV[1] or redis.call('EXISTS', KEYS[1]) == 1 then return 0 end \
    redis.call('DEL', KEYS[2]) \
    if ARGV[3] == '' then redis.call('SET', KEYS[1], ARGV[2]) else redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3]) end return 1";
/// Sets, deletes and gets many keys. The first two arguments say how many are set and deleted. It changes nothing and
/// returns 0 when the values to get have more bytes than the last argument.
const BATCH: &str = "local puts, deletes = tonumber(ARGV[1]), tonumber(ARGV[2]) local left = tonumber(ARGV[#ARGV]) \
    for i = puts + deletes + 1, #KEYS do left = left - (tonumber(redis.pcall('STRLEN', KEYS[i])) or 0) end \
    if left < 0 then return 0 end \
    for i = 1, puts do local value, ttl = ARGV[1 + 2 * i], ARGV[2 + 2 * i] \
    if ttl == '' then redis.call('SET', KEYS[i], value) else redis.call('SET', KEYS[i], value, 'PX', ttl) end end \
    for i = puts + 1, puts + deletes do redis.call('DEL', KEYS[i]) end local found = {} \
    for i = puts + deletes + 1, #KEYS do found[#found + 1] = redis.call('MGET', KEYS[i])[1] end return found";

/// Asks the backend.
pub(super) async fn ask(visit: &Visit, words: &[&[u8]]) -> Result<Told, ApiError> {
    visit.admit_to_backend()?;
    // A copy of the request waits for the shared connection.
    let _memory = reserve(visit, words.iter().map(|word| word.len()).sum())?;
    match visit.lanes()?.ask(words, &visit.tenant().budget).await {
        Ok(Told::Error(text)) if text.starts_with(b"OOM") => Err(ApiError::NoMemory),
        Ok(Told::Error(text)) if text.starts_with(b"UNAVAILABLE ") => {
            Err(ApiError::Backend(String::from_utf8_lossy(&text).into_owned()))
        }
        Ok(Told::Error(text)) => Err(ApiError::Refused(String::from_utf8_lossy(&text).into_owned())),
        Ok(told) => Ok(told),
        Err(reason) => Err(ApiError::Backend(reason)),
    }
}

/// Runs a script, and tells whether it did what it is for.
async fn has_done(visit: &Visit, script: &str, keys: &[&[u8]], arguments: &[&[u8]]) -> Result<bool, ApiError> {
    Ok(run(visit, script, keys, arguments).await? == Told::Number(1))
}

async fn run(visit: &Visit, script: &str, keys: &[&[u8]], arguments: &[&[u8]]) -> Result<Told, ApiError> {
    let count = keys.len().to_string();
    let words = [b"EVAL".as_slice(), script.as_bytes(), count.as_bytes()];
    let words: Vec<&[u8]> = words.into_iter().chain(keys.iter().copied()).chain(arguments.iter().copied()).collect();
    ask(visit, &words).await
}

async fn text(visit: &Visit, key: &[u8]) -> Result<Option<Bytes>, ApiError> {
    match ask(visit, &[b"GET", key]).await? {
        Told::Text(text) => {
            let memory = reserve(visit, text.capacity())?;
            Ok(Some(paid(text.into(), memory)))
        }
        Told::Nothing | Told::Number(_) | Told::List(_) | Told::Error(_) => Ok(None),
    }
}

async fn read(visit: &Visit, key: &[u8]) -> Result<Option<Found>, ApiError> {
    let Some(value) = text(visit, key).await? else { return Ok(None) };
    let left_ms = ask(visit, &[b"PTTL", key]).await?.number().unwrap_or(-1);
    Ok(Some(Found { tag: tag(&value), value, left_ms }))
}

/// Where the lease for a key lies: in its slot.
fn lease_key(key: &[u8]) -> Vec<u8> {
    let wrapped = [b"outrigger:lease:{".as_slice(), key, b"}"].concat();
    let plain = [b"outrigger:lease:".as_slice(), key].concat();
    if resp::slot_of(&wrapped) == resp::slot_of(key) { wrapped } else { plain }
}

pub(super) async fn get(visit: &Visit, parts: &Parts, key: &[u8], query: &Query) -> Answer {
    query.only(&["lease", "wait"])?;
    let Some(lease) = query.duration("lease")? else {
        return read(visit, key).await?.map(|found| respond(parts, found)).ok_or(ApiError::NotFound);
    };
    let deadline = Instant::now() + query.duration("wait")?.unwrap_or_default().min(LEASE_WAIT_MAX);
    let (token, lease_key, lease) = (format!("{:016x}", random_u64()), lease_key(key), millis(lease));
    let mut pause = LEASE_LOOK_INTERVAL;
    loop {
        if let Some(found) = read(visit, key).await? {
            return Ok(respond(parts, found));
        }
        let taking: [&[u8]; 6] = [b"SET", &lease_key, token.as_bytes(), b"NX", b"PX", lease.as_bytes()];
        if ask(visit, &taking).await? != Told::Nothing {
            return Ok(leases::granted(&token));
        }
        if Instant::now() >= deadline {
            return Err(ApiError::NotFound);
        }
        tokio::time::sleep(pause).await;
        // Many may wait, and the backend has other things to do.
        pause = (pause * 2).min(Duration::from_millis(200));
    }
}

pub(super) async fn put(visit: &Visit, parts: &Parts, key: &[u8], query: &Query, value: &[u8]) -> Answer {
    query.only(&["ttl"])?;
    let ttl = query.duration("ttl")?.map(millis).unwrap_or_default();
    let condition = condition(&parts.headers)?;
    let mut words: Vec<&[u8]> = vec![b"SET", key, value];
    if !ttl.is_empty() {
        words.extend([b"PX".as_slice(), ttl.as_bytes()]);
    }
    match (condition, lease_of(&parts.headers)) {
        (Condition::None, None) => {
            ask(visit, &words).await?;
        }
        (Condition::None, Some(token)) => {
            let arguments = [token.as_bytes(), value, ttl.as_bytes()];
            if !has_done(visit, FILL, &[key, &lease_key(key)], &arguments).await? {
                return Err(ApiError::NoLease);
            }
        }
        (_, Some(_)) => {
            let told = "a lease is a condition by itself; send it without If-Match and If-None-Match";
            return Err(ApiError::Invalid(told.to_owned()));
        }
        (Condition::Absent, None) => {
            words.push(b"NX");
            if ask(visit, &words).await? == Told::Nothing {
                return Err(ApiError::Changed);
            }
        }
        (condition @ Condition::Tag(_), None) => {
            let old = text(visit, key).await?.filter(|old| condition.is_met_by(old)).ok_or(ApiError::Changed)?;
            if !has_done(visit, SET_IF, &[key], &[&old, value, ttl.as_bytes()]).await? {
                return Err(ApiError::Changed);
            }
        }
    }
    Ok(written_tag(&tag(value)))
}

fn lease_of(headers: &HeaderMap) -> Option<String> {
    headers.get("cache-lease").map(|token| String::from_utf8_lossy(token.as_bytes()).into_owned())
}

pub(super) async fn delete(visit: &Visit, parts: &Parts, key: &[u8]) -> Answer {
    match condition(&parts.headers)? {
        Condition::None => {
            ask(visit, &[b"DEL", key]).await?;
        }
        Condition::Absent => {
            return Err(ApiError::Invalid("there is nothing to delete where no value is".to_owned()));
        }
        condition @ Condition::Tag(_) => {
            let old = text(visit, key).await?.filter(|old| condition.is_met_by(old)).ok_or(ApiError::Changed)?;
            if !has_done(visit, DELETE_IF, &[key], &[&old]).await? {
                return Err(ApiError::Changed);
            }
        }
    }
    Ok(empty(StatusCode::NO_CONTENT))
}

pub(super) async fn add(visit: &Visit, key: &[u8], query: &Query) -> Answer {
    query.only(&["by", "ttl"])?;
    let by = query.get("by").unwrap_or("1");
    let ttl = query.duration("ttl")?.map(millis).unwrap_or_default();
    if by.parse::<i64>().is_err() {
        return Err(ApiError::Invalid(format!("by={by:?} is no whole number")));
    }
    let sum = run(visit, COUNT, &[key], &[by.as_bytes(), ttl.as_bytes()]).await?;
    Ok(Response::new(full(sum.number().unwrap_or_default().to_string())))
}

/// Sets, deletes and gets in one step; returns the values that were asked for, in order.
pub(super) async fn batch(
    visit: &Visit,
    puts: &[NewValue],
    deletes: &[String],
    gets: &[String],
) -> Result<Vec<Option<Vec<u8>>>, ApiError> {
    let keys = puts.iter().map(|(key, ..)| key).chain(deletes).chain(gets);
    let keys: Vec<&[u8]> = keys.map(|key| key.as_bytes()).collect();
    if keys.is_empty() {
        return Ok(Vec::new());
    }
    let counts = [puts.len().to_string(), deletes.len().to_string()];
    let most = BATCH_ANSWER_BYTES_MAX.to_string();
    let values =
        puts.iter().flat_map(|(_, value, ttl)| [value.as_slice(), ttl.as_deref().unwrap_or_default().as_bytes()]);
    let arguments: Vec<&[u8]> =
        counts.iter().map(|count| count.as_bytes()).chain(values).chain([most.as_bytes()]).collect();
    let Told::List(found) = run(visit, BATCH, &keys, &arguments).await? else { return Err(ApiError::LongBatch) };
    Ok(found.into_iter().map(|told| if let Told::Text(text) = told { Some(text) } else { None }).collect())
}
