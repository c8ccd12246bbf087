//! [`Keys`] on a backend, through the `redis` crate. An operation of several steps is one Lua script, so it is atomic there too.
//!
//! A lease is a key of its own, in the slot of the key that it is for. It ends when the value is set, but not on a delete.

use super::{
    Batch, Entry, Inspection, Keys, KeysFuture, Lease, Lookup, Precondition, Server, StoredValue, etag, matches, millis,
};
use crate::backend::{Backend, Call, Replies};
use crate::http_api::batch_writer::BatchWriter;
use crate::http_api::context::{RequestContext, off_loop_if_long};
use crate::http_api::error::ApiError;
use crate::http_api::usage::{KeyCounts, NamespaceCounts, Stats, Usage};
use crate::limits::{BATCH_RESPONSE_BYTES_MAX, LEASE_BACKEND_POLL_INTERVAL_MAX};
use bytes::Bytes;
use redis::{InfoDict, Value};
use resp::key_slot;
use service::paid;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Keys: the value, its lease. Arguments: value, ttl, `absent` or `equal` or nothing, the expected value, the lease token.
/// Returns 1 if it is set, 0 if the precondition fails, and -1 if the lease has ended.
const PUT_IF: &str = "
    local exists = redis.call('EXISTS', KEYS[1]) == 1
    if ARGV[3] == 'absent' and exists then return 0 end
    if ARGV[3] == 'equal' and redis.call('GET', KEYS[1]) ~= ARGV[4] then return 0 end
    if KEYS[2] then
        if exists or redis.call('GET', KEYS[2]) ~= ARGV[5] then return -1 end
        redis.call('DEL', KEYS[2])
    end
    if ARGV[2] == '' then redis.call('SET', KEYS[1], ARGV[1]) else redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) end
    return 1";
/// Argument: the expected value. Returns 1 if it is deleted.
const DELETE_IF: &str = "
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('DEL', KEYS[1])";
/// Argument: the database. A script's `SELECT` does not outlast it, and if it fails, nothing is deleted.
const UNLINK_IN: &str = "redis.call('SELECT', ARGV[1]) return redis.call('UNLINK', KEYS[1])";
/// Arguments: amount, ttl. The sum is read back as a string, because Lua's numbers have only 53 bits.
const COUNT: &str = "
    local is_new = redis.call('EXISTS', KEYS[1]) == 0
    local sum = redis.pcall('INCRBY', KEYS[1], ARGV[1])
    if type(sum) == 'table' then return sum end
    if is_new and ARGV[2] ~= '' then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
    return redis.call('GET', KEYS[1]) or sum";
/// Keys: puts, deletes, gets. Arguments: the numbers of puts and deletes, the limit on the bytes to get, then a value and a ttl
/// for each put. Returns the values; or 0, with nothing changed, if they exceed the limit.
const BATCH: &str = "
    local puts, deletes, left = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3])
    for i = puts + deletes + 1, #KEYS do left = left - (tonumber(redis.pcall('STRLEN', KEYS[i])) or 0) end
    if left < 0 then return 0 end
    for i = 1, puts do
        local value, ttl = ARGV[2 + 2 * i], ARGV[3 + 2 * i]
        if ttl == '' then redis.call('SET', KEYS[i], value) else redis.call('SET', KEYS[i], value, 'PX', ttl) end
    end
    for i = puts + 1, puts + deletes do redis.call('DEL', KEYS[i]) end
    local found = {}
    for i = puts + deletes + 1, #KEYS do found[#found + 1] = redis.call('MGET', KEYS[i])[1] end
    return found";

pub(super) struct RemoteKeys<'c> {
    context: &'c RequestContext,
    backend: &'c Backend,
}

impl<'c> RemoteKeys<'c> {
    pub(super) fn new(context: &'c RequestContext, backend: &'c Backend) -> RemoteKeys<'c> {
        RemoteKeys { context, backend }
    }

    /// Sends read commands for one key in one round trip.
    async fn query(&self, key: &[u8], commands: &[&[&[u8]]]) -> Result<Replies, ApiError> {
        Ok(self.backend.call(Call::read(key, commands, &self.context.tenant.budget)?).await?)
    }

    /// Copies a write command, so that the caller can free its arguments before the command is sent.
    fn prepare(&self, keys: &[&[u8]], command: &[&[u8]]) -> Result<Call, ApiError> {
        Ok(Call::write(keys, command, &self.context.tenant.budget)?)
    }

    fn prepare_script(&self, script: &str, keys: &[&[u8]], arguments: &[&[u8]]) -> Result<Call, ApiError> {
        let count = keys.len().to_string();
        self.prepare(keys, &[&[b"EVAL", script.as_bytes(), count.as_bytes()], keys, arguments].concat())
    }

    /// Returns the current value if it satisfies `If-Match: wanted`. A script compares it again when it writes.
    async fn matching_value(&self, key: &[u8], wanted: &str) -> Result<Bytes, ApiError> {
        let value = self.query(key, &[&[b"GET", key]]).await?.into_value()?;
        value.filter(|value| matches(wanted, value)).ok_or(ApiError::Changed)
    }

    async fn take_lease(&self, key: &[u8], Lease { token, duration }: Lease) -> Result<bool, ApiError> {
        let key = lease_key(key);
        let token = token_text(token);
        let duration = millis(duration);
        let call = self.prepare(&[&key], &[b"SET", &key, token.as_bytes(), b"NX", b"PX", duration.as_bytes()])?;
        Ok(self.backend.call(call).await?.take::<Value>(0)? != Value::Nil)
    }

    async fn prepare_put(
        &self,
        entry: Entry,
        precondition: Precondition,
        lease: Option<u64>,
    ) -> Result<Call, ApiError> {
        let key = entry.key.as_slice();
        let ttl = entry.ttl.map(millis).unwrap_or_default();
        let (mode, expected) = match (precondition, lease) {
            (precondition @ (Precondition::None | Precondition::Absent), None) => {
                let expiry: &[&[u8]] = if ttl.is_empty() { &[] } else { &[b"PX", ttl.as_bytes()] };
                let only_new: &[&[u8]] = if precondition == Precondition::Absent { &[b"NX"] } else { &[] };
                return self.prepare(&[key], &[&[b"SET", key, &entry.value], expiry, only_new].concat());
            }
            (Precondition::None, Some(_)) => ("", Bytes::new()),
            (Precondition::Absent, Some(_)) => ("absent", Bytes::new()),
            (Precondition::Matches(wanted), _) => ("equal", self.matching_value(key, &wanted).await?),
        };
        let lease_key = lease.map(|_| lease_key(key));
        let token = lease.map(token_text).unwrap_or_default();
        let keys: Vec<&[u8]> = std::iter::once(key).chain(lease_key.as_deref()).collect();
        self.prepare_script(
            PUT_IF,
            &keys,
            &[&entry.value, ttl.as_bytes(), mode.as_bytes(), &expected, token.as_bytes()],
        )
    }

    fn prepare_batch(&self, batch: Batch) -> Result<Call, ApiError> {
        let numbers =
            [batch.puts.len(), batch.deletes.len(), BATCH_RESPONSE_BYTES_MAX].map(|number| number.to_string());
        let ttls: Vec<String> = batch.puts.iter().map(|entry| entry.ttl.map(millis).unwrap_or_default()).collect();
        let values = batch.puts.iter().zip(&ttls).flat_map(|(entry, ttl)| [&*entry.value, ttl.as_bytes()]);
        let arguments: Vec<&[u8]> = numbers.iter().map(String::as_bytes).chain(values).collect();
        self.prepare_script(BATCH, &batch.keys().collect::<Vec<_>>(), &arguments)
    }
}

impl Keys for RemoteKeys<'_> {
    fn read(&self, key: Vec<u8>, lease: Option<Lease>) -> KeysFuture<'_, Lookup> {
        Box::pin(async move {
            let mut replies = self.query(&key, &[&[b"GET", &key], &[b"PTTL", &key]]).await?;
            let pttl = replies.take(1)?;
            let value = replies.into_value()?;
            self.backend.reads.count(self.backend.reads.group(&key), value.is_some());
            Ok(match (value, lease) {
                (Some(value), _) => Lookup::Found(StoredValue::new(value, pttl)),
                (None, Some(lease)) if self.take_lease(&key, lease).await? => Lookup::Leased,
                (None, _) => Lookup::Missing,
            })
        })
    }

    fn put(&self, entry: Entry, precondition: Precondition, lease: Option<u64>) -> KeysFuture<'_, String> {
        Box::pin(async move {
            let etag = etag(&entry.value);
            let call = self.prepare_put(entry, precondition, lease).await?;
            match self.backend.call(call).await?.take(0)? {
                Value::Nil | Value::Int(0) => Err(ApiError::Changed),
                Value::Int(-1) => Err(ApiError::NoLease),
                _ => Ok(etag),
            }
        })
    }

    fn delete(&self, key: Vec<u8>, precondition: Precondition) -> KeysFuture<'_, ()> {
        Box::pin(async move {
            let is_met = match precondition {
                Precondition::None => {
                    self.backend.call(self.prepare(&[&key], &[b"DEL", &key])?).await?.take::<i64>(0)?;
                    true
                }
                Precondition::Absent => self.query(&key, &[&[b"EXISTS", &key]]).await?.take::<i64>(0)? == 0,
                Precondition::Matches(wanted) => {
                    let expected = self.matching_value(&key, &wanted).await?;
                    let call = self.prepare_script(DELETE_IF, &[&key], &[&expected])?;
                    drop(expected);
                    self.backend.call(call).await?.take::<i64>(0)? == 1
                }
            };
            if is_met { Ok(()) } else { Err(ApiError::Changed) }
        })
    }

    fn add(&self, key: Vec<u8>, amount: i64, ttl: Option<Duration>) -> KeysFuture<'_, i64> {
        Box::pin(async move {
            let amount = amount.to_string();
            let ttl = ttl.map(millis).unwrap_or_default();
            let call = self.prepare_script(COUNT, &[&key], &[amount.as_bytes(), ttl.as_bytes()])?;
            Ok(self.backend.call(call).await?.take(0)?)
        })
    }

    fn batch(&self, batch: Batch, mut writer: BatchWriter) -> KeysFuture<'_, BatchWriter> {
        Box::pin(async move {
            if batch.keys().next().is_none() {
                return Ok(writer);
            }
            let mut replies = self.backend.call(self.prepare_batch(batch)?).await?;
            let Value::Array(values) = replies.take(0)? else { return Err(ApiError::LongBatch) };
            off_loop_if_long(self.context, replies.bytes(), move || {
                for value in values {
                    writer.add(if let Value::BulkString(bytes) = &value { Some(bytes) } else { None })?;
                }
                drop(replies);
                Ok(writer)
            })
            .await
        })
    }

    fn inspect(&self, Inspection { database, location, commands }: Inspection) -> KeysFuture<'_, Vec<Value>> {
        Box::pin(async move {
            if commands.is_empty() {
                return Ok(Vec::new());
            }
            // The connection returns to its pool in its own database.
            let default_database = self.backend.url.database;
            let selects = database
                .filter(|other| *other != default_database)
                .map(|other| [other, default_database].map(|number| number.to_string()));
            let select = |at: usize| selects.as_ref().map(|numbers| vec![b"SELECT".as_slice(), numbers[at].as_bytes()]);
            let words = commands.iter().map(|(command, arguments)| {
                std::iter::once(command.name().as_bytes()).chain(arguments.iter().map(Vec::as_slice)).collect()
            });
            let all: Vec<Vec<&[u8]>> = select(0).into_iter().chain(words).chain(select(1)).collect();
            let all: Vec<&[&[u8]]> = all.iter().map(Vec::as_slice).collect();
            let mut replies = match &location {
                Server::Key(key) => self.query(key, &all).await?,
                Server::Node(node) => {
                    self.backend.call_at(*node, Call::read(b"", &all, &self.context.tenant.budget)?).await?
                }
            };
            let values = (0..all.len()).map(|index| replies.take(index)).collect::<Result<Vec<Value>, _>>()?;
            Ok(values.into_iter().skip(usize::from(selects.is_some())).take(commands.len()).collect())
        })
    }

    fn unlink(&self, database: Option<usize>, key: Vec<u8>) -> KeysFuture<'_, bool> {
        Box::pin(async move {
            let call = match database.filter(|other| *other != self.backend.url.database) {
                Some(other) => self.prepare_script(UNLINK_IN, &[&key], &[other.to_string().as_bytes()])?,
                None => self.prepare(&[&key], &[b"UNLINK", &key])?,
            };
            Ok(self.backend.call(call).await?.take::<i64>(0)? == 1)
        })
    }

    fn databases(&self) -> KeysFuture<'_, (usize, BTreeMap<usize, u64>)> {
        Box::pin(async {
            let mut sizes = BTreeMap::new();
            for mut replies in self.backend.call_each(&[b"INFO", b"keyspace"], &self.context.tenant.budget).await? {
                for (database, keys) in key_counts(&replies.take(0)?) {
                    *sizes.entry(database).or_default() += keys;
                }
            }
            Ok((self.backend.url.database, sizes))
        })
    }

    fn node_count(&self) -> KeysFuture<'_, usize> {
        Box::pin(async { Ok(self.backend.node_count().await?) })
    }

    fn stats(&self) -> KeysFuture<'_, Stats> {
        Box::pin(async {
            let mut infos = Vec::new();
            for mut replies in self.backend.call_each(&[b"INFO"], &self.context.tenant.budget).await? {
                infos.push(replies.take::<InfoDict>(0)?);
            }
            let sum = |name: &str| infos.iter().filter_map(|info| info.get::<u64>(name)).sum::<u64>();
            let mut groups = self.backend.reads.groups().iter().map(|group| {
                let hits = group.hits.load(Ordering::Relaxed);
                let misses = group.misses.load(Ordering::Relaxed);
                NamespaceCounts { name: group.name.clone(), counts: KeyCounts { hits, misses, ..KeyCounts::default() } }
            });
            let counts = KeyCounts {
                bytes: Some(sum("used_memory")),
                expired: Some(sum("expired_keys")),
                evicted: Some(sum("evicted_keys")),
                // The first group stands for all keys.
                ..groups.next().map(|all| all.counts).unwrap_or_default()
            };
            let usage = Usage {
                counts,
                keys: infos.iter().flat_map(key_counts).map(|(_, keys)| keys).sum(),
                limit_bytes: sum("maxmemory"),
                clients: self.context.cache.clients.count(),
                namespaces: groups.collect(),
            };
            let refused = self.backend.failed.load(Ordering::Relaxed);
            Ok(Stats { usage, commands: self.backend.responses.load(Ordering::Relaxed) + refused, refused })
        })
    }

    fn poll_interval_max(&self) -> Duration {
        LEASE_BACKEND_POLL_INTERVAL_MAX
    }
}

impl Replies {
    /// Returns the first reply as a string value, which stays charged until its last clone is dropped.
    fn into_value(mut self) -> Result<Option<Bytes>, ApiError> {
        let Value::BulkString(value) = self.take(0)? else { return Ok(None) };
        Ok(Some(paid(value.into(), self.into_memory())))
    }
}

/// The keys of each database, which `INFO` lists as `db0:keys=12,...`.
fn key_counts(info: &InfoDict) -> impl Iterator<Item = (usize, u64)> {
    info.keys().filter_map(|name| {
        let keys = info.get::<String>(name)?.strip_prefix("keys=")?.split(',').next()?.parse().ok()?;
        Some((name.strip_prefix("db")?.parse().ok()?, keys))
    })
}

/// Names the key that holds the lease for `key`, in the same slot.
fn lease_key(key: &[u8]) -> Vec<u8> {
    let tagged = [b"outrigger:lease:{".as_slice(), key, b"}"].concat();
    if key_slot(&tagged) == key_slot(key) { tagged } else { [b"outrigger:lease:".as_slice(), key].concat() }
}

fn token_text(token: u64) -> String {
    format!("{token:016x}")
}
