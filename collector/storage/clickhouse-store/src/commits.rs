//! Makes rows visible, and reads what the collectors have committed and how far each of them is behind.
//!
//! Every row has the id of a *run*, and a commit says up to which sequence the rows of a run count. A writer starts a new run
//! whenever it does not know whether an insert has arrived. So no row counts twice, whichever shards got it and whenever they do.
//! docs/design/clickhouse-and-bucket.md#commits has the alternatives.
//!
//! Start at [`Commit`].

use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::row_binary::{RowReader, RowWriter};
use crate::statement::{Parameters, Statement};
use crate::table_insert::TableInsert;
use basics::{TenantName, Timestamp};
use model::{CollectorId, Signal, Telemetry, TimeRange};
use service::tenant_file::tenant_named;

/// The id of a writer's inserts between two failures, or of a delete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Run(pub u64);

/// Makes an insert visible. It can be saved, and published any number of times.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Commit(pub Vec<u8>);

/// Where a small table is read. Every shard has a copy of its rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Copies {
    /// Only on the server that gets the statement. That costs a sixth of a read of three shards, but a new shard lacks the earlier rows.
    Nearest,
    Of(Shards),
}

/// What the rows of a run are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Subject {
    Stored(Telemetry),
    Deleted(Telemetry),
}

/// The visible rows of one run, tenant and subject.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CommittedRun {
    pub(crate) collector: CollectorId,
    pub(crate) run: u64,
    /// Rows with a lower sequence are visible. For a delete of series: samples with a lower one are hidden.
    pub(crate) next_sequence: u64,
    /// When they began. For samples these are milliseconds.
    pub(crate) times: TimeRange,
    /// The duration of the longest span, in nanoseconds.
    pub(crate) longest: i64,
    /// When the last of them expires, as Unix time in seconds.
    pub(crate) expires: u32,
}

impl Run {
    /// One that has never been used.
    pub fn random() -> Run {
        Run(service::clock::random_u64())
    }
}

impl Copies {
    fn table(self, client: &Client, name: &str) -> String {
        if self == Copies::Nearest { client.local_table(name) } else { client.table(name) }
    }

    fn shards(self) -> Shards {
        match self {
            Copies::Nearest => Shards::All,
            Copies::Of(shards) => shards,
        }
    }
}

impl Subject {
    fn from_name(name: &str) -> Option<Subject> {
        let mut all = Telemetry::ALL.into_iter().flat_map(|signal| [Subject::Stored(signal), Subject::Deleted(signal)]);
        all.find(|subject| subject.name() == name)
    }

    fn name(self) -> String {
        match self {
            Subject::Stored(signal) => signal.name().to_owned(),
            Subject::Deleted(signal) => format!("deleted {}", signal.name()),
        }
    }
}

impl CommittedRun {
    /// The run of a first row.
    pub(crate) fn at(time: i64) -> CommittedRun {
        let times = TimeRange { start: Timestamp(time), end: Timestamp(time) };
        CommittedRun { collector: CollectorId(0), run: 0, next_sequence: 0, times, longest: 0, expires: 0 }
    }

    /// Whether it shows all rows that another state of the same run does.
    pub(crate) fn covers(&self, other: &CommittedRun) -> bool {
        self.next_sequence >= other.next_sequence
            && self.times.start <= other.times.start
            && self.times.end >= other.times.end
            && self.longest >= other.longest
            && self.expires >= other.expires
    }

    /// Makes it cover a further row.
    pub(crate) fn cover(&mut self, time: i64, expires: u32) {
        self.times.start.0 = self.times.start.0.min(time);
        self.times.end.0 = self.times.end.0.max(time.saturating_add(1));
        self.expires = self.expires.max(expires);
    }
}

impl Commit {
    pub(crate) fn push(&mut self, tenant: &str, subject: Subject, run: CommittedRun) {
        let rows = &mut self.0;
        rows.text(tenant);
        rows.text(&subject.name());
        rows.extend(run.collector.0.to_le_bytes());
        rows.extend([run.run, run.next_sequence].map(u64::to_le_bytes).as_flattened());
        // The table has the time of the last row, whereas the range in memory excludes its end.
        rows.extend(
            [run.times.start.0, run.times.end.0.saturating_sub(1), run.longest].map(i64::to_le_bytes).as_flattened(),
        );
        rows.extend(run.expires.to_le_bytes());
    }

    /// Makes its rows visible to all collectors.
    pub async fn publish(&self, client: &Client) -> Result<(), ClickHouseError> {
        let columns = "tenant String, signal String, collector UInt32, run UInt64, next_sequence UInt64, first_time Int64, \
            last_time Int64, longest Int64, expires UInt32";
        TableInsert::new("commits", columns).send_copies(client, &self.0).await
    }
}

/// How far a collector has come.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heartbeat {
    /// Its id.
    pub collector: CollectorId,
    /// What people call it.
    pub name: String,
    /// All records that it has acknowledged before this time are visible. [`Timestamp::MAX`] after a clean stop.
    pub complete_until: Timestamp,
}

impl Heartbeat {
    /// Replaces the collector's previous one.
    pub async fn publish(&self, client: &Client) -> Result<(), ClickHouseError> {
        let mut row = self.collector.0.to_le_bytes().to_vec();
        row.text(&self.name);
        row.extend(self.complete_until.0.to_le_bytes());
        TableInsert::new("collectors", "collector UInt32, name String, complete_until Int64")
            .with("seen", "now64(3)")
            .send_copies(client, &row)
            .await
    }

    /// The latest one of each collector, from all shards that are reachable.
    pub async fn read_all(client: &Client) -> Result<Vec<Heartbeat>, ClickHouseError> {
        client.look_up(&Statement::plain(Heartbeat::latest_sql(client)), Shards::Reachable, Heartbeat::read).await
    }

    pub(crate) fn latest_sql(client: &Client) -> String {
        // Older heartbeats remain until ClickHouse merges them away, so the statement picks the latest itself.
        let table = client.table("collectors");
        format!("SELECT collector, argMax(name, seen), argMax(complete_until, seen) FROM {table} GROUP BY collector")
    }

    pub(crate) fn read(row: &mut RowReader<'_>) -> Option<Heartbeat> {
        Some(Heartbeat {
            collector: CollectorId(row.u32()?),
            name: row.text()?.to_owned(),
            complete_until: Timestamp(row.i64()?),
        })
    }
}

/// A run with its tenant and subject.
pub(crate) type TenantRun = (TenantName, Subject, CommittedRun);

/// The runs of all tenants.
pub(crate) async fn read_runs(client: &Client, copies: Copies) -> Result<Vec<TenantRun>, ClickHouseError> {
    client.look_up(&Statement::plain(runs_sql(client, copies)), copies.shards(), read_run).await
}

pub(crate) fn runs_sql(client: &Client, copies: Copies) -> String {
    // A run has a row for each commit and shard until ClickHouse merges them. Only minima and maxima are taken, so a
    // commit that was published twice, or has reached only some shards, gives the same result.
    format!(
        "SELECT tenant, signal, collector, run, max(next_sequence), min(first_time), max(last_time), max(longest), \
         toUInt32(max(expires)) FROM {} GROUP BY tenant, signal, collector, run",
        copies.table(client, "commits")
    )
}

pub(crate) fn read_run(row: &mut RowReader<'_>) -> Option<TenantRun> {
    let tenant = tenant_named(row.text()?)?;
    let subject = Subject::from_name(row.text()?)?;
    let collector = CollectorId(row.u32()?);
    let run = row.u64()?;
    let next_sequence = row.u64()?;
    let times = TimeRange { start: Timestamp(row.i64()?), end: Timestamp(row.i64()?.saturating_add(1)) };
    let run = CommittedRun { collector, run, next_sequence, times, longest: row.i64()?, expires: row.u32()? };
    Some((tenant, subject, run))
}

/// The position in a collector's write-ahead log up to which the records of a signal are visible; 0 without any.
pub async fn committed_position(
    client: &Client,
    collector: CollectorId,
    signal: Signal,
) -> Result<u64, ClickHouseError> {
    let mut parameters = Parameters::default();
    let collector = parameters.number("UInt32", collector.0);
    let signal = parameters.text(signal.name());
    let table = client.table("commits");
    let sql = format!("SELECT max(next_sequence) FROM {table} WHERE collector = {collector} AND signal = {signal}");
    // The read needs every shard. A commit may have reached only some of them, and a position that is too low would
    // make the writer store visible records again.
    let found = client.look_up(&Statement { sql, parameters }, Shards::All, |row| row.u64()).await?;
    Ok(found.into_iter().max().map_or(0, record_store::position_from_sequence))
}
