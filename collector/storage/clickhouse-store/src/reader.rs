//! The telemetry of each tenant at one moment, and the reads that its snapshots make.
//!
//! A snapshot holds the commits that were last read. Committed rows never change, so all its statements see the same data, apart from a later delete.
//!
//! Start at [`ClickHouseStore::refresh`], then at `records.rs` or `series.rs`.

mod counts;
mod deletes;
mod families;
mod open_response;
mod plan;
mod projection;
mod records;
mod remote_spans;
mod rollups;
mod sample;
mod series;
mod streams;
mod summaries;

pub use deletes::CommittedDelete;
pub use rollups::{RollupBuilder, RollupError, RollupSweeper};

use crate::client::{Client, Rows, Shards};
use crate::commits::{CommittedRun, Copies, Subject, TenantRun, read_runs};
use crate::error::ClickHouseError;
use crate::insert::unix_seconds;
use crate::limits::{ALL_COPIES_INTERVAL, COMMITS_AGE_MAX, LOG_INTERVAL, PORTION_BYTES, WATCH_INTERVAL};
use crate::row_binary::RowReader;
use crate::schema::check_tables;
use crate::small_tables::SmallTables;
use crate::statement::{Parameters, Statement};
use basics::{Clock, TenantId, TenantName, Timestamp, error_chain};
use model::{Telemetry, TimeRange};
use parking_lot::{Mutex, RwLock};
use record_store::{FetchError, FetchWatch};
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use streams::{StreamCache, StreamLists};
use tokio::runtime::Handle;

/// Reads the telemetry of all collectors. Clones share their state.
#[derive(Debug, Clone)]
pub struct ClickHouseStore(Arc<SharedState>);

struct SharedState {
    client: Client,
    runtime: Handle,
    clock: Arc<dyn Clock>,
    committed: RwLock<CommittedRuns>,
    streams: Mutex<StreamCache>,
    /// By the name of their tenant.
    metric_names: Mutex<HashMap<String, Arc<series::MetricNames>>>,
    /// When a failed read was last logged.
    logged: Mutex<Option<Duration>>,
}

/// Gives the number that this process has for a tenant.
type TenantLookup<'a> = &'a (dyn Fn(&TenantName) -> Option<TenantId> + Sync);

/// The runs of a tenant, after its name.
type NamedRuns = (TenantName, Arc<[CommittedRun]>);

#[derive(Debug, Default)]
struct CommittedRuns {
    runs: HashMap<(TenantId, Subject), NamedRuns>,
    /// When their read began; `None` before the first one.
    read_at: Option<Duration>,
    /// The same for the last read that asked all shards.
    all_read_at: Option<Duration>,
}

/// One signal of one tenant at one moment. Clones share what they lack.
#[derive(Debug, Clone)]
struct View {
    shared: Arc<SharedState>,
    signal: Telemetry,
    tenant: String,
    runs: Arc<[CommittedRun]>,
    deletes: Arc<[CommittedRun]>,
    now: Timestamp,
    is_incomplete: Arc<AtomicBool>,
    stream_lists: Arc<Mutex<StreamLists>>,
    days: Arc<Mutex<rollups::DayCache>>,
}

impl ClickHouseStore {
    /// A store whose queries use the current runtime, which must have several threads. Its results are incomplete until the first
    /// [`ClickHouseStore::refresh`].
    pub fn new(client: Client, clock: Arc<dyn Clock>) -> ClickHouseStore {
        let (committed, streams, metric_names, logged) = Default::default();
        ClickHouseStore(Arc::new(SharedState {
            client,
            runtime: Handle::current(),
            clock,
            committed,
            streams,
            metric_names,
            logged,
        }))
    }

    /// Reads the commits, which later snapshots then show. `id_of` gives the number that this process has for a tenant; if it has
    /// none, the results of that tenant are empty. Call it, or one of the next two methods, every few seconds.
    pub async fn refresh(&self, id_of: TenantLookup<'_>) -> Result<(), ClickHouseError> {
        let read_at = self.begin_read().await?;
        let runs = read_runs(&self.0.client, Copies::Of(Shards::Reachable)).await?;
        self.refresh_from_reachable(runs, read_at, id_of).await
    }

    /// Like [`ClickHouseStore::refresh`], but mostly asks only one server of a cluster. If that has just left the cluster, the commits
    /// since the last read of all shards are missing.
    pub async fn refresh_cheaply(&self, id_of: TenantLookup<'_>) -> Result<(), ClickHouseError> {
        let read_at = self.begin_read().await?;
        let Some(runs) = self.read_nearest_runs().await else { return self.refresh(id_of).await };
        self.replace_runs(runs, Copies::Nearest, read_at, id_of);
        Ok(())
    }

    /// Like [`ClickHouseStore::refresh`], with the commits that [`ClickHouseStore::read_small_tables`] has read.
    pub async fn refresh_from(&self, tables: SmallTables, id_of: TenantLookup<'_>) -> Result<(), ClickHouseError> {
        self.refresh_from_reachable(tables.runs, tables.read_at, id_of).await
    }

    /// Reads the commits and all else that collectors tell each other, in one statement.
    pub async fn read_small_tables(&self) -> Result<SmallTables, ClickHouseError> {
        let read_at = self.begin_read().await?;
        SmallTables::read(&self.0.client, read_at).await
    }

    /// Returns the time of a read that follows. Its response may lack any commit that is published while it runs.
    async fn begin_read(&self) -> Result<Duration, ClickHouseError> {
        // After a start without ClickHouse, the cluster is not known yet. Snapshots need it to name the local tables.
        if self.0.client.cluster.get().is_none() {
            check_tables(&self.0.client).await?;
        }
        Ok(self.0.clock.monotonic())
    }

    /// Every shard has a copy of the commits, so queries can continue while a shard is down.
    async fn refresh_from_reachable(
        &self,
        mut runs: Vec<TenantRun>,
        read_at: Duration,
        id_of: TenantLookup<'_>,
    ) -> Result<(), ClickHouseError> {
        // Two results cannot be trusted. Without any reachable shard, ClickHouse returns no rows and no error. And a
        // shard that was added later lacks the earlier commits, which shows as a known run that is missing before its
        // expiry. A read of all shards then gives either the whole list or an error.
        if runs.is_empty() || self.knows_other_runs(&runs.iter().map(|(_, _, run)| run.run).collect()) {
            runs = read_runs(&self.0.client, Copies::Of(Shards::All)).await?;
        }
        self.replace_runs(runs, Copies::Of(Shards::Reachable), read_at, id_of);
        Ok(())
    }

    fn replace_runs(&self, runs: Vec<TenantRun>, copies: Copies, read_at: Duration, id_of: TenantLookup<'_>) {
        let mut all: HashMap<(TenantName, Subject), Vec<CommittedRun>> = HashMap::new();
        for (tenant, subject, run) in runs {
            all.entry((tenant, subject)).or_default().push(run);
        }
        let mut by_id: HashMap<(TenantId, Subject), NamedRuns> = HashMap::new();
        for ((name, subject), runs) in all {
            let Some(id) = id_of(&name) else { continue };
            by_id.insert((id, subject), (name, runs.into()));
        }
        let mut committed = self.0.committed.write();
        // Refreshes can overlap. A slow one must not replace a newer result, which would hide visible rows again.
        if committed.read_at <= Some(read_at) {
            committed.runs = by_id;
            committed.read_at = Some(read_at);
            if copies != Copies::Nearest {
                committed.all_read_at = Some(read_at);
            }
        }
    }

    /// The runs that one server of a cluster has; `None` if all shards have to be asked.
    async fn read_nearest_runs(&self) -> Option<Vec<TenantRun>> {
        self.0.client.cluster()?;
        // A server that was taken out of the cluster gets no further commits. Only a read of the others reveals that.
        let all_read_at = self.0.committed.read().all_read_at?;
        if self.0.clock.monotonic() > all_read_at + ALL_COPIES_INTERVAL {
            return None;
        }
        let runs = read_runs(&self.0.client, Copies::Nearest).await.ok()?;
        if runs.is_empty() || self.knows_later_commits(&runs) { None } else { Some(runs) }
    }

    /// Whether some runs lack anything that the last read had, and that has not expired.
    fn knows_later_commits(&self, runs: &[TenantRun]) -> bool {
        let found: HashMap<_, _> =
            runs.iter().map(|(tenant, subject, run)| ((tenant, *subject, run.run), run)).collect();
        let now = unix_seconds(self.0.clock.now());
        for ((_, subject), (tenant, known_runs)) in &self.0.committed.read().runs {
            for known in known_runs.iter().filter(|known| known.expires > now) {
                if !found.get(&(tenant, *subject, known.run)).is_some_and(|run| run.covers(known)) {
                    return true;
                }
            }
        }
        false
    }

    /// Whether new snapshots show all that was committed before this monotonic time.
    pub fn shows_commits_until(&self, time: Duration) -> bool {
        self.0.committed.read().read_at >= Some(time)
    }

    /// Whether new snapshots show all that was committed up to this long ago.
    pub fn is_fresh(&self, age_max: Duration) -> bool {
        self.shows_commits_until(self.0.clock.monotonic().saturating_sub(age_max))
    }

    fn knows_other_runs(&self, ids: &HashSet<u64>) -> bool {
        let committed = self.0.committed.read();
        let now = unix_seconds(self.0.clock.now());
        committed
            .runs
            .values()
            .flat_map(|(_, runs)| runs.iter())
            .any(|run| run.expires > now && !ids.contains(&run.run))
    }

    fn view(&self, signal: Telemetry, tenant: TenantId) -> View {
        let shared = self.0.clone();
        let committed = self.0.committed.read();
        let stored = committed.runs.get(&(tenant, Subject::Stored(signal)));
        let deleted = committed.runs.get(&(tenant, Subject::Deleted(signal)));
        let (tenant, runs) = stored.map(|(name, runs)| (name.to_string(), runs.clone())).unwrap_or_default();
        let deletes = deleted.map(|(_, runs)| runs.clone()).unwrap_or_default();
        // Old commits still give a consistent snapshot, but it may lack recent data and recent deletes.
        let is_stale = committed.read_at.is_none_or(|at| shared.clock.monotonic().saturating_sub(at) > COMMITS_AGE_MAX);
        let now = shared.clock.now();
        let is_incomplete = Arc::new(is_stale.into());
        View {
            shared,
            signal,
            tenant,
            runs,
            deletes,
            now,
            is_incomplete,
            stream_lists: Arc::default(),
            days: Arc::default(),
        }
    }
}

impl View {
    fn client(&self) -> &Client {
        &self.shared.client
    }

    /// The conditions for the tenant's rows that some runs have committed, and that have not expired.
    fn committed_by(&self, runs: &[CommittedRun], parameters: &mut Parameters) -> [String; 3] {
        // `transform` maps the run of a row to the end of its committed sequences. An unknown run maps to 0, which
        // hides all its rows. The expiry is tested too, because ClickHouse removes expired rows only in later merges.
        let ids = parameters.long_list(runs.iter().map(|run| run.run));
        let ends = parameters.long_list(runs.iter().map(|run| run.next_sequence));
        [
            format!("tenant = {}", parameters.text(&self.tenant)),
            format!("expires > toDateTime({})", parameters.number("UInt32", unix_seconds(self.now))),
            format!("sequence < transform(run, {ids}, {ends}, toUInt64(0))"),
        ]
    }

    /// Runs a read on the calling thread.
    fn fetch(
        &self,
        statement: &Statement,
        shards: Shards,
        bytes_max: u64,
        watch: &dyn FetchWatch,
    ) -> Result<Rows, FetchError> {
        tracing::debug!(sql = statement.sql, "reading from ClickHouse");
        let timeout = watch.time_left().ok_or(FetchError::Cancelled)?;
        let error = match self.watched(self.client().select(statement, shards, timeout, bytes_max), watch)? {
            Ok(rows) => return Ok(rows),
            Err(error) => error,
        };
        // ClickHouse does not report a shard that it has skipped. So a read of data first demands all shards, and its
        // failure marks the snapshot as incomplete. Only then is the read repeated on the reachable ones.
        let failure = self.report_failure(&error);
        if shards == Shards::All && matches!(error, ClickHouseError::Shard(_)) {
            return self.fetch(statement, Shards::Reachable, bytes_max, watch);
        }
        Err(failure)
    }

    /// Like [`View::fetch`], but a response of more than `bytes_max` is too large.
    fn fetch_whole(
        &self,
        statement: &Statement,
        shards: Shards,
        bytes_max: u64,
        watch: &dyn FetchWatch,
    ) -> Result<Rows, FetchError> {
        let response = self.fetch(statement, shards, bytes_max, watch)?;
        if response.rest.is_some() {
            return Err(FetchError::TooLarge);
        }
        Ok(response)
    }

    /// Like [`View::fetch_whole`], and decodes the rows.
    fn fetch_rows<T>(
        &self,
        statement: &Statement,
        shards: Shards,
        bytes_max: u64,
        watch: &dyn FetchWatch,
        row: impl FnMut(&mut RowReader<'_>) -> Option<T>,
    ) -> Result<Vec<T>, FetchError> {
        let response = self.fetch_whole(statement, shards, bytes_max, watch)?;
        let rows = RowReader(&response.bytes).all(row).ok_or_else(|| self.malformed("a row is invalid"))?;
        watch.note_fetch(&statement.sql, rows.len() as u64, response.bytes.len() as u64);
        Ok(rows)
    }

    /// Like [`View::fetch`], for a response of any length. `take` reads the whole rows at the start of each portion, and returns their
    /// number. A row of more than `row_bytes_max` is too large.
    fn fetch_portions(
        &self,
        statement: &Statement,
        row_bytes_max: u64,
        watch: &dyn FetchWatch,
        mut take: impl FnMut(&mut RowReader<'_>) -> Result<usize, FetchError>,
    ) -> Result<(), FetchError> {
        let mut rows = 0;
        let mut used_bytes = 0;
        let result = self.read_portions(statement, row_bytes_max, watch, &mut take, &mut rows, &mut used_bytes);
        watch.note_fetch(&statement.sql, rows, used_bytes);
        result
    }

    /// Passes a response to `take` in portions. The counters keep their values after an error.
    fn read_portions(
        &self,
        statement: &Statement,
        row_bytes_max: u64,
        watch: &dyn FetchWatch,
        take: &mut impl FnMut(&mut RowReader<'_>) -> Result<usize, FetchError>,
        rows: &mut u64,
        used_bytes: &mut u64,
    ) -> Result<(), FetchError> {
        let portion_bytes = PORTION_BYTES.min(row_bytes_max);
        let mut response = self.fetch(statement, Shards::All, portion_bytes, watch)?;
        loop {
            let Rows { mut bytes, rest } = response;
            let mut input = RowReader(&bytes);
            *rows += take(&mut input)? as u64;
            // A portion may end within a row. Those bytes are kept for the next portion; at the end of the response
            // they are an error.
            let used = bytes.len() - input.0.len();
            *used_bytes += bytes.drain(..used).len() as u64;
            let left = bytes.len() as u64;
            let Some(rest) = rest else {
                return if left == 0 { Ok(()) } else { Err(self.malformed("a row is invalid")) };
            };
            if left > row_bytes_max {
                return Err(FetchError::TooLarge);
            }
            // Doubling keeps a long row from being decoded again for each portion.
            let more = self.watched(self.client().read(rest, bytes, portion_bytes.max(2 * left)), watch)?;
            response = more.map_err(|error| self.report_failure(&error))?;
        }
    }

    /// Waits on the calling thread, until the work is done or the watch cancels it.
    fn watched<T>(&self, work: impl Future<Output = T>, watch: &dyn FetchWatch) -> Result<T, FetchError> {
        // The watch can only be polled. Returning drops the request, and the closed connection cancels the read in
        // ClickHouse.
        self.wait(async {
            let mut work = std::pin::pin!(work);
            loop {
                watch.time_left().ok_or(FetchError::Cancelled)?;
                if let Ok(result) = tokio::time::timeout(WATCH_INTERVAL, &mut work).await {
                    return Ok(result);
                }
            }
        })
    }

    /// Waits for a read that only saves work. Its failure does not make the snapshot incomplete.
    fn optional<T>(&self, read: impl Future<Output = Result<T, ClickHouseError>>, watch: &dyn FetchWatch) -> Option<T> {
        let result = self.watched(read, watch).ok()?;
        result.inspect_err(|error| tracing::debug!(error = error_chain(error), "a shortcut has failed")).ok()
    }

    fn wait<T>(&self, work: impl Future<Output = T>) -> T {
        tokio::task::block_in_place(|| self.shared.runtime.block_on(work))
    }

    /// Logs a failed read. It also marks the snapshot, because the later reads of a query build on the earlier ones.
    fn report_failure(&self, error: &ClickHouseError) -> FetchError {
        self.is_incomplete.store(true, Ordering::Relaxed);
        let now = self.shared.clock.monotonic();
        let mut logged = self.shared.logged.lock();
        if logged.is_none_or(|at| now.saturating_sub(at) >= LOG_INTERVAL) {
            *logged = Some(now);
            drop(logged);
            tracing::warn!(error = error_chain(error), "a result is incomplete");
        }
        FetchError::Failed
    }

    /// Reports a response that cannot be used.
    fn malformed(&self, why: &'static str) -> FetchError {
        self.report_failure(&ClickHouseError::Malformed(why))
    }

    /// Treats a list that is too large as a failure, for callers that have no other way to get it.
    fn required<T>(&self, rows: Result<T, FetchError>) -> Result<T, FetchError> {
        if matches!(rows, Err(FetchError::TooLarge)) {
            return Err(self.malformed("a list is missing or too long"));
        }
        rows
    }
}

impl std::fmt::Debug for SharedState {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Shared").field("client", &self.client).finish_non_exhaustive()
    }
}

fn covering<'a>(runs: impl Iterator<Item = &'a CommittedRun>) -> Option<TimeRange> {
    runs.map(|run| run.times)
        .reduce(|left, right| TimeRange { start: left.start.min(right.start), end: left.end.max(right.end) })
}
