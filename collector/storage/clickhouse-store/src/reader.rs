//! The records in ClickHouse as a source of the scan: pages of the newest records that may match.
//!
//! A snapshot holds the commits that were last read. Committed rows never change, so all its statements see the same records.
//!
//! Start at [`ClickHouseStore::refresh`], then at `Pages::page`.

mod streams;

use crate::client::{Client, Rows, Shards};
use crate::commits::{CommittedRun, read_runs};
use crate::condition::{all_of, any_of, condition};
use crate::error::ClickHouseError;
use crate::insert::seconds_of;
use crate::limits::{COMMITS_AGE_MAX, LOG_INTERVAL, LOOKUP_BYTES_MAX, WATCH_INTERVAL};
use crate::row_binary::RowReader;
use crate::rows::{Row, batches_of};
use crate::schema::read_columns;
use crate::statement::{Parameters, Statement};
use basics::{Clock, TenantId, TenantName, Timestamp, error_chain};
use model::{CollectorId, Signal, Stream, TimeRange};
use parking_lot::{Mutex, RwLock};
use record_store::{ExternalPages, ExternalRecords, ExternalStore, FetchWatch, Page, PageRequest, Selection};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use streams::StreamCache;
use tokio::runtime::Handle;

/// Reads the log records and spans of all collectors. Clones share their state.
#[derive(Debug, Clone)]
pub struct ClickHouseStore(Arc<Shared>);

struct Shared {
    client: Client,
    runtime: Handle,
    clock: Arc<dyn Clock>,
    committed: RwLock<Committed>,
    streams: Mutex<StreamCache>,
    /// When a failed read was last logged.
    logged: Mutex<Option<Duration>>,
}

/// The runs of a tenant, after its name.
type NamedRuns = (TenantName, Arc<[CommittedRun]>);

#[derive(Debug, Default)]
struct Committed {
    runs: HashMap<(TenantId, Signal), NamedRuns>,
    /// When their read began; `None` before the first one.
    read_at: Option<Duration>,
}

/// The records of one tenant and signal at one moment.
#[derive(Debug, Clone)]
struct Records {
    shared: Arc<Shared>,
    signal: Signal,
    tenant: String,
    runs: Arc<[CommittedRun]>,
    /// Only records of these collectors with a higher sequence count.
    after: BTreeMap<CollectorId, u64>,
    now: Timestamp,
    is_incomplete: Arc<AtomicBool>,
}

/// The records that one condition selects.
#[derive(Debug)]
struct Pages {
    records: Records,
    condition: String,
    parameters: Parameters,
}

impl ClickHouseStore {
    /// A store whose queries use the current runtime, which must have several threads. Its results are incomplete until the first
    /// [`ClickHouseStore::refresh`].
    pub fn new(client: Client, clock: Arc<dyn Clock>) -> ClickHouseStore {
        let (committed, streams, logged) = Default::default();
        ClickHouseStore(Arc::new(Shared { client, runtime: Handle::current(), clock, committed, streams, logged }))
    }

    /// Reads the commits, which later snapshots then show. `id_of` gives the number that this process has for a tenant; if it has
    /// none, the results of that tenant are empty. Call it at least once a second.
    pub async fn refresh(
        &self,
        id_of: &(dyn Fn(&TenantName) -> Option<TenantId> + Sync),
    ) -> Result<(), ClickHouseError> {
        let read_at = Some(self.0.clock.monotonic());
        let mut all: HashMap<(TenantName, Signal), Vec<CommittedRun>> = HashMap::new();
        for (tenant, signal, run) in read_runs(&self.0.client).await? {
            all.entry((tenant, signal)).or_default().push(run);
        }
        let runs =
            all.into_iter().filter_map(|((name, signal), runs)| Some(((id_of(&name)?, signal), (name, runs.into()))));
        let committed = Committed { runs: runs.collect(), read_at };
        *self.0.committed.write() = committed;
        Ok(())
    }
}

impl ExternalStore for ClickHouseStore {
    fn records(&self, signal: Signal, tenant: TenantId) -> Arc<dyn ExternalRecords> {
        let (shared, committed) = (self.0.clone(), self.0.committed.read());
        let own = committed.runs.get(&(tenant, signal));
        let (tenant, runs) = own.map(|(name, runs)| (name.to_string(), runs.clone())).unwrap_or_default();
        let is_stale = committed.read_at.is_none_or(|at| shared.clock.monotonic().saturating_sub(at) > COMMITS_AGE_MAX);
        let (now, is_incomplete) = (shared.clock.now(), Arc::new(is_stale.into()));
        Arc::new(Records { shared, signal, tenant, runs, after: BTreeMap::new(), now, is_incomplete })
    }
}

impl ExternalRecords for Records {
    fn newest_sequences(&self) -> BTreeMap<CollectorId, u64> {
        let mut newest = BTreeMap::new();
        for run in self.runs.iter() {
            let known = newest.entry(run.collector).or_default();
            *known = run.next_sequence.saturating_sub(1).max(*known);
        }
        newest
    }

    fn times(&self) -> Option<TimeRange> {
        covering(self.runs.iter())
    }

    fn after(&self, sequences: &BTreeMap<CollectorId, u64>) -> Arc<dyn ExternalRecords> {
        let mut after = self.after.clone();
        sequences.iter().for_each(|(id, sequence)| {
            _ = after.entry(*id).and_modify(|own| *own = *sequence.max(own)).or_insert(*sequence)
        });
        Arc::new(Records { after, ..self.clone() })
    }

    fn streams(&self, range: TimeRange, watch: &dyn FetchWatch) -> Vec<Arc<Stream>> {
        let Some((_, starts)) = self.runs_within(TimeRange { start: Timestamp::MIN, ..range }, range.start) else {
            return Vec::new();
        };
        self.list_streams(starts, watch).map(|(streams, _)| streams.into_values().collect()).unwrap_or_default()
    }

    fn keys(&self, range: TimeRange, watch: &dyn FetchWatch) -> Vec<String> {
        let Some((runs, starts)) = self.runs_within(range, Timestamp::MIN) else { return Vec::new() };
        let mut parameters = Parameters::default();
        let (table, condition) =
            (self.shared.client.table(self.signal.name()), self.visible(&runs, starts, &mut parameters));
        let sql = format!("SELECT DISTINCT toString(arrayJoin(attributes.keys)) FROM {table} WHERE {condition}");
        let response = self.fetch(&Statement { sql, parameters }, Shards::All, LOOKUP_BYTES_MAX, watch);
        let keys = response.and_then(|rows| {
            let keys = RowReader(&rows.bytes).all(|row| row.text().map(str::to_owned)).filter(|_| rows.is_whole);
            keys.or_else(|| self.malformed("its keys are invalid or too many"))
        });
        keys.unwrap_or_default()
    }

    fn select(&self, selection: Selection<'_>, watch: &dyn FetchWatch) -> Option<Box<dyn ExternalPages>> {
        let Selection { filter, range, since, judge } = selection;
        let (runs, starts) = self.runs_within(range, since)?;
        let mut parameters = Parameters::default();
        let mut conditions = vec![self.visible(&runs, starts, &mut parameters)];
        if since > starts.start {
            let end = "toUnixTimestamp64Nano(time) + toInt128(greatest(duration, 1))";
            conditions.push(format!("{end} > {}", parameters.number("Int64", since.0)));
        }
        let list_streams =
            || self.list_streams(starts, watch).filter(|(_, are_all)| *are_all).map(|(streams, _)| streams);
        conditions.push(condition(filter, self.signal, &mut parameters, judge, &list_streams));
        Some(Box::new(Pages { records: self.clone(), condition: all_of(conditions), parameters }))
    }

    fn is_incomplete(&self) -> bool {
        self.is_incomplete.load(Ordering::Relaxed)
    }
}

impl Records {
    /// The runs with records that began in a range and had not ended at `since`, and the times at which those may have begun.
    fn runs_within(&self, range: TimeRange, since: Timestamp) -> Option<(Vec<CommittedRun>, TimeRange)> {
        let within = |run: &CommittedRun| {
            let start = Timestamp(since.0.saturating_sub(run.longest)).max(range.start);
            let times = run.times.intersect(TimeRange { start, ..range });
            let has_new =
                self.after.get(&run.collector).is_none_or(|after| run.next_sequence.saturating_sub(1) > *after);
            (has_new && !times.is_empty()).then_some(CommittedRun { times, ..*run })
        };
        let runs = Vec::from_iter(self.runs.iter().filter_map(within));
        covering(runs.iter()).map(|starts| (runs, starts))
    }

    /// The condition for the committed records of some runs that began in a range.
    fn visible(&self, runs: &[CommittedRun], starts: TimeRange, parameters: &mut Parameters) -> String {
        let ids = parameters.list("UInt64", runs.iter().map(|run| run.run));
        let ends = parameters.list("UInt64", runs.iter().map(|run| run.next_sequence));
        let conditions = [
            format!("tenant = {}", parameters.text(&self.tenant)),
            format!("time >= {} AND time < {}", parameters.time(starts.start.0), parameters.time(starts.end.0)),
            format!("expires > toDateTime({})", parameters.number("UInt32", seconds_of(self.now))),
            format!("sequence < transform(run, {ids}, {ends}, toUInt64(0))"),
        ];
        // In this form the index of sequences applies.
        let of_collector = |id: CollectorId| {
            let is_own = format!("collector = {}", parameters.number("UInt32", id.0));
            let is_new = self.after.get(&id).map(|after| format!("sequence > {}", parameters.number("UInt64", after)));
            all_of([is_own].into_iter().chain(is_new))
        };
        let collectors = BTreeSet::from_iter(runs.iter().map(|run| run.collector));
        let are_new = (!self.after.is_empty()).then(|| any_of(collectors.into_iter().map(of_collector)));
        all_of(conditions.into_iter().chain(are_new))
    }

    /// Runs a read on the calling thread. `None` when the watch has ended it, or when it has failed.
    fn fetch(&self, statement: &Statement, shards: Shards, bytes_max: u64, watch: &dyn FetchWatch) -> Option<Rows> {
        tracing::debug!(sql = statement.sql, "reading from ClickHouse");
        let run = async {
            let mut select =
                std::pin::pin!(self.shared.client.select(statement, shards, watch.time_left()?, bytes_max));
            loop {
                match tokio::time::timeout(WATCH_INTERVAL, &mut select).await {
                    Ok(result) => return Some(result),
                    Err(_) => _ = watch.time_left()?,
                }
            }
        };
        let error = match tokio::task::block_in_place(|| self.shared.runtime.block_on(run))? {
            Ok(rows) => return Some(rows),
            Err(error) => error,
        };
        self.note_failure(&error);
        let may_skip = shards == Shards::All && matches!(error, ClickHouseError::Shard(_));
        may_skip.then(|| self.fetch(statement, Shards::Reachable, bytes_max, watch))?
    }

    fn note_failure(&self, error: &ClickHouseError) {
        self.is_incomplete.store(true, Ordering::Relaxed);
        let (now, mut logged) = (self.shared.clock.monotonic(), self.shared.logged.lock());
        if logged.is_none_or(|at| now.saturating_sub(at) >= LOG_INTERVAL) {
            *logged = Some(now);
            drop(logged);
            tracing::warn!(error = error_chain(error), "a result is incomplete");
        }
    }

    /// Reports a response that cannot be used.
    fn malformed<T>(&self, why: &'static str) -> Option<T> {
        self.note_failure(&ClickHouseError::Malformed(why));
        None
    }
}

impl ExternalPages for Pages {
    fn page(&self, request: PageRequest, watch: &dyn FetchWatch) -> Option<Page> {
        let (records, signal) = (&self.records, self.records.signal);
        let response = records.fetch(&self.statement(request), Shards::All, request.bytes_max, watch)?;
        let mut input = RowReader(&response.bytes);
        let mut rows = Vec::new();
        while !input.0.is_empty() {
            match Row::read(&mut input, signal) {
                Some(row) => rows.push(row),
                None if response.is_whole => return records.malformed("a record is invalid"),
                None if rows.is_empty() => {
                    // One record is larger than a page. Ingestion limits its size.
                    return self.page(PageRequest { records_max: 1, bytes_max: u64::MAX, ..request }, watch);
                }
                None => break,
            }
        }
        let Some((newest, oldest)) = rows.first().zip(rows.last()) else { return Some(Page::default()) };
        let times = TimeRange { start: Timestamp(oldest.time), end: Timestamp(newest.time.saturating_add(1)) };
        let streams = records.find_streams(rows.iter().map(|row| row.stream).collect(), times, watch)?;
        let batches = batches_of(signal, rows.iter().rev(), &|id| streams.get(&id).cloned());
        let Some(batches) = batches else { return records.malformed("a record has an invalid value, or no stream") };
        let may_follow = !response.is_whole || rows.len() == request.records_max;
        Some(Page { batches, next: may_follow.then(|| oldest.position()) })
    }
}

impl Pages {
    fn statement(&self, request: PageRequest) -> Statement {
        let (mut parameters, Records { shared, signal, .. }) = (self.parameters.clone(), &self.records);
        let is_before = request.before.map(|before| {
            let (time, sequence) = (parameters.time(before.time.0), parameters.number("UInt64", before.sequence));
            let collector = parameters.number("UInt32", before.collector.0);
            format!("time <= {time} AND (time < {time} OR (sequence, collector) < ({sequence}, {collector}))")
        });
        let sql = format!(
            "SELECT {} FROM {} WHERE {} ORDER BY time DESC, sequence DESC, collector DESC LIMIT {}",
            Vec::from_iter(read_columns(*signal).map(|(name, ..)| name)).join(", "),
            shared.client.table(signal.name()),
            all_of([self.condition.clone()].into_iter().chain(is_before)),
            parameters.number("UInt64", request.records_max),
        );
        Statement { sql, parameters }
    }
}

impl std::fmt::Debug for Shared {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Shared").field("client", &self.client).finish_non_exhaustive()
    }
}

fn covering<'a>(runs: impl Iterator<Item = &'a CommittedRun>) -> Option<TimeRange> {
    runs.map(|run| run.times)
        .reduce(|one, other| TimeRange { start: one.start.min(other.start), end: one.end.max(other.end) })
}
