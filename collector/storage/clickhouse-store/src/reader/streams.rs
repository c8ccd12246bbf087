//! Finds the streams that records name by their ids, and caches them.

use super::View;
use crate::client::Shards;
use crate::condition::Streams;
use crate::insert::unix_hour;
use crate::limits::{
    CACHED_STREAMS_BYTES_MAX, LISTED_STREAMS_MAX, LOOKUP_BYTES_MAX, STREAM_LISTS_MAX, STREAMS_PER_PARAMETER_MAX,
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

/// The ids of the streams of a snapshot, by the first and the last hour of a range. One request may make dozens of scans.
pub(super) type StreamLists = HashMap<[u32; 2], Vec<u64>>;

impl View {
    /// The streams with records in the hours of a range, and whether those are all.
    pub(super) fn list_streams(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<(Streams, bool), FetchError> {
        let ids = self.list_stream_ids(range, watch)?;
        // A list that has reached the limit may have been truncated.
        let are_all = ids.len() < LISTED_STREAMS_MAX;
        Ok((self.find_streams(ids.into_iter().collect(), range, watch)?, are_all))
    }

    fn list_stream_ids(&self, range: TimeRange, watch: &dyn FetchWatch) -> Result<Vec<u64>, FetchError> {
        let hours = [range.start, range.end].map(unix_hour);
        if let Some(ids) = self.stream_lists.lock().get(&hours) {
            return Ok(ids.clone());
        }
        let mut parameters = Parameters::default();
        let within = self.streams_within(range, &mut parameters);
        let statement =
            Statement { sql: format!("SELECT DISTINCT stream {within} LIMIT {LISTED_STREAMS_MAX}"), parameters };
        let ids = self.fetch_rows(&statement, Shards::Reachable, LOOKUP_BYTES_MAX, watch, |row| row.u64())?;
        let mut lists = self.stream_lists.lock();
        if lists.len() < STREAM_LISTS_MAX {
            lists.insert(hours, ids.clone());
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
