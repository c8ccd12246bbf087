//! Finds the streams that records name by their ids, and caches them.

use super::View;
use crate::client::Shards;
use crate::condition::{StreamAspect, StreamSource, Streams};
use crate::insert::unix_hour;
use crate::limits::{
    CACHED_STREAMS_BYTES_MAX, LISTED_STREAMS_MAX, LOOKUP_BYTES_MAX, NAMED_STREAMS_MAX, STREAM_LISTS_MAX,
    STREAMS_PER_PARAMETER_MAX,
};
use crate::row_binary::RowReader;
use crate::statement::{Parameters, Statement};
use engine::stream_text;
use model::{Stream, TimeRange};
use record_store::{FetchError, FetchWatch};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

/// Streams by tenant and id. An id is the hash of its stream, so an entry never goes stale.
#[derive(Debug, Default)]
pub(super) struct StreamCache {
    tenants: HashMap<String, HashMap<u64, Arc<Stream>>>,
    text_bytes: u64,
}

/// The ids of the streams of a snapshot. One request may make dozens of scans.
pub(super) type StreamLists = HashMap<ListKey, Vec<u64>>;

#[derive(Debug, PartialEq, Eq, Hash)]
pub(super) struct ListKey {
    /// The first and the last.
    hours: [u32; 2],
    aspect: StreamAspect,
    limit: usize,
}

/// The streams with records in the hours of a range.
pub(super) struct RangeStreams<'a> {
    pub(super) view: &'a View,
    pub(super) range: TimeRange,
    pub(super) watch: &'a dyn FetchWatch,
}

impl StreamSource for RangeStreams<'_> {
    fn list(&self, aspect: &StreamAspect) -> Option<Streams> {
        let limit = if *aspect == StreamAspect::Whole { NAMED_STREAMS_MAX } else { LISTED_STREAMS_MAX };
        let ids = self.view.list_stream_ids(self.range, aspect, limit, self.watch).ok()?;
        // A list that has reached the limit may have been truncated, and a condition from it would lose records.
        if ids.len() >= limit {
            return None;
        }
        self.view.find_streams(ids.into_iter().collect(), self.range, self.watch).ok()
    }

    fn condition(&self, aspect: &StreamAspect, ids: &[u64], parameters: &mut Parameters) -> String {
        let is_listed = format!("stream IN {}", parameters.long_list(ids.iter().copied()));
        if *aspect == StreamAspect::Whole {
            return is_listed;
        }
        let key = aspect_key(aspect, parameters);
        let within = self.view.streams_within(self.range, parameters);
        format!("stream GLOBAL IN (SELECT stream {within} AND {key} GLOBAL IN (SELECT {key} {within} AND {is_listed}))")
    }
}

/// The SQL for a number that is equal for the streams that agree in an aspect.
fn aspect_key(aspect: &StreamAspect, parameters: &mut Parameters) -> String {
    match aspect {
        StreamAspect::Whole => "stream".to_owned(),
        StreamAspect::Resource => "xxh3(resource)".to_owned(),
        StreamAspect::Scope => "xxh3(scope)".to_owned(),
        StreamAspect::Attribute(word) => {
            format!("if(position(scope, {}) > 0, stream, xxh3(resource))", parameters.text(&format!("\"{word}")))
        }
    }
}

impl View {
    /// The streams with records in the hours of a range, up to a limit.
    pub(super) fn list_streams(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Streams, FetchError> {
        let mut ids = self.list_stream_ids(range, &StreamAspect::Whole, NAMED_STREAMS_MAX, watch)?;
        if ids.len() >= NAMED_STREAMS_MAX {
            ids = self.list_stream_ids(range, &StreamAspect::Whole, LISTED_STREAMS_MAX, watch)?;
        }
        self.find_streams(ids.into_iter().collect(), range, watch)
    }

    fn list_stream_ids(
        &self,
        range: TimeRange,
        aspect: &StreamAspect,
        limit: usize,
        watch: &dyn FetchWatch,
    ) -> Result<Vec<u64>, FetchError> {
        let key = ListKey { hours: [range.start, range.end].map(unix_hour), aspect: aspect.clone(), limit };
        if let Some(ids) = self.stream_lists.lock().get(&key) {
            return Ok(ids.clone());
        }
        let mut parameters = Parameters::default();
        let within = self.streams_within(range, &mut parameters);
        let sql = format!("SELECT min(stream) {within} GROUP BY {} LIMIT {limit}", aspect_key(aspect, &mut parameters));
        let statement = Statement { sql, parameters };
        let ids = self.fetch_rows(&statement, Shards::Reachable, LOOKUP_BYTES_MAX, watch, |row| row.u64())?;
        let mut lists = self.stream_lists.lock();
        if lists.len() < STREAM_LISTS_MAX {
            lists.insert(key, ids.clone());
        }
        Ok(ids)
    }

    /// The streams with these ids, which have records in a range.
    pub(super) fn find_streams(
        &self,
        ids: BTreeSet<u64>,
        range: TimeRange,
        watch: &dyn FetchWatch,
    ) -> Result<Streams, FetchError> {
        let cache = self.shared.streams.lock();
        let cached = cache.tenants.get(&self.tenant);
        let mut found: Streams = ids.iter().filter_map(|id| Some((*id, cached?.get(id)?.clone()))).collect();
        drop(cache);
        let missing = Vec::from_iter(ids.into_iter().filter(|id| !found.contains_key(id)));
        // Every shard has a copy of the streams, so any reachable shard is enough. The cache is not locked during the
        // fetch; two queries may fetch the same stream, and get equal results.
        for ids in missing.chunks(STREAMS_PER_PARAMETER_MAX) {
            let mut parameters = Parameters::default();
            let within = self.streams_within(range, &mut parameters);
            let ids = parameters.list("UInt64", ids);
            let sql = format!("SELECT stream, resource, scope {within} AND stream IN {ids} LIMIT 1 BY stream");
            let mut text_bytes = 0;
            let streams = self.fetch_rows(
                &Statement { sql, parameters },
                Shards::Reachable,
                LOOKUP_BYTES_MAX,
                watch,
                |row: &mut RowReader<'_>| {
                    let id = row.u64()?;
                    let resource = row.text()?;
                    let scope = row.text()?;
                    text_bytes += (resource.len() + scope.len()) as u64;
                    Some((id, Arc::new(stream_text::read(resource, scope)?)))
                },
            );
            let streams = self.required(streams)?;
            let mut cache = self.shared.streams.lock();
            if cache.text_bytes >= CACHED_STREAMS_BYTES_MAX {
                *cache = StreamCache::default();
            }
            cache.text_bytes += text_bytes;
            cache.tenants.entry(self.tenant.clone()).or_default().extend(streams.iter().cloned());
            found.extend(streams);
        }
        // An operator may have emptied the table. Such records are shown without their resource, in a result that is marked.
        for id in missing {
            found.entry(id).or_insert_with(|| {
                self.malformed("the table `streams` lacks the resource of some records");
                Arc::default()
            });
        }
        Ok(found)
    }

    fn streams_within(&self, range: TimeRange, parameters: &mut Parameters) -> String {
        let tenant = parameters.text(&self.tenant);
        let signal = parameters.text(self.signal.name());
        let first = parameters.number("UInt32", unix_hour(range.start));
        let last = parameters.number("UInt32", unix_hour(range.end));
        let table = self.shared.client.table("streams");
        format!(
            "FROM {table} WHERE tenant = {tenant} AND signal = {signal} AND hour BETWEEN toDateTime({first}) AND toDateTime({last})"
        )
    }
}
