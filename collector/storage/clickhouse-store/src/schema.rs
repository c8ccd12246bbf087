//! The tables and views in ClickHouse, and the checks of a server before it is used.
//!
//! In a cluster, each table has its rows in `NAME_local` on the shards, and `NAME` is a distributed table over those. The small tables
//! have a copy of each row on every shard, so they can be read while a shard is down.
//!
//! Start at [`schema`].

mod rollups;

pub(crate) use rollups::{ROLLUP_DAYS, ROLLUP_KEYS, select_arrivals};

use crate::client::{Client, Shards};
use crate::error::ClickHouseError;
use crate::limits::{ROLLUP_TIMEOUT, WRITE_TIMEOUT};
use crate::row_binary::RowReader;
use crate::statement::{Parameters, Statement};
use crate::table_insert::TableInsert;
use model::Signal;
use std::sync::atomic::Ordering;

/// The version of the tables. It changes only when earlier collectors can no longer use them.
pub(crate) const VERSION: u32 = 1;
/// The number of the latest of the [`migrations`]. A collector works with any revision of its version.
const REVISION: u64 = 2;
/// The first version of ClickHouse whose text index is not experimental.
pub(crate) const SERVER_VERSION_MIN: (u32, u32) = (26, 2);

/// The text in which words are looked for. ClickHouse uses the index only if a query repeats it exactly.
pub(crate) const SEARCHED: &str =
    "if(empty(words), lower(concat(body, ' ', arrayStringConcat(mapValues(attributes), ' '))), words)";

/// A column: its name, its type, and how it is compressed.
pub(crate) type Column = (&'static str, &'static str, &'static str);

const TIME: &str = "DateTime64(9, 'UTC')";
const NAME: &str = "LowCardinality(String)";
const PLAIN: &str = "ZSTD(1)";
const TEXT: &str = "ZSTD(3)";
const RISING: &str = "Delta, ZSTD(1)";

/// The columns of records that are only written.
const WRITTEN: [Column; 5] = [
    ("tenant", NAME, PLAIN),
    ("service", NAME, PLAIN),
    ("sender", "UInt64", PLAIN),
    ("expires", "DateTime('UTC')", RISING),
    ("words", "String", PLAIN),
];
const COMMON: [Column; 13] = [
    ("time", TIME, RISING),
    ("sequence", "UInt64", RISING),
    ("collector", "UInt32", PLAIN),
    ("stream", "UInt64", PLAIN),
    ("severity", "UInt8", PLAIN),
    ("body", "String", TEXT),
    ("body_kind", "UInt8", PLAIN),
    ("trace_id", "FixedString(16)", PLAIN),
    ("span_id", "FixedString(8)", PLAIN),
    ("flags", "UInt32", PLAIN),
    ("dropped_attributes", "UInt32", PLAIN),
    ("attributes", "Map(LowCardinality(String), String)", TEXT),
    ("attribute_kinds", "Array(UInt8)", PLAIN),
];
const OF_LOGS: [Column; 3] = [("observed", TIME, RISING), ("severity_text", NAME, PLAIN), ("event_name", NAME, PLAIN)];
const OF_SPANS: [Column; 5] = [
    ("duration", "Int64", PLAIN),
    ("parent_span_id", "FixedString(8)", PLAIN),
    ("kind", "UInt8", PLAIN),
    ("status", "UInt8", PLAIN),
    ("added_attributes", "UInt8", PLAIN),
];

/// What ClickHouse needs to count and pair spans; see [`record_store::traffic::SpanMarks`].
const MARKS: [Column; 3] = [("class", NAME, PLAIN), ("roles", "UInt8", PLAIN), ("links", "Array(UInt64)", PLAIN)];
/// A hash of the pattern of a log record's message; 0 without a message.
const PATTERN: [Column; 1] = [("pattern", "UInt64", PLAIN)];
/// The columns of `samples` before the run, in the order of `sample_insert.rs`.
pub(crate) const SAMPLES: [Column; 10] = [
    ("tenant", NAME, PLAIN),
    ("name", NAME, PLAIN),
    ("series", "UInt64", PLAIN),
    ("sequence", "UInt64", RISING),
    ("kind", "UInt8", PLAIN),
    ("time", "Int64", RISING),
    ("start", "Int64", PLAIN),
    ("value", "Float64", PLAIN),
    ("detail", "String", PLAIN),
    ("expires", "DateTime('UTC')", RISING),
];
/// The columns of `series`.
pub(crate) const SERIES: [Column; 7] = [
    ("tenant", NAME, PLAIN),
    ("name", NAME, PLAIN),
    ("hour", "Int64", PLAIN),
    ("series", "UInt64", PLAIN),
    ("kind", "UInt8", PLAIN),
    ("labels", "Map(LowCardinality(String), String)", PLAIN),
    ("expires", "DateTime('UTC')", PLAIN),
];
const RUN: Column = ("run", "UInt64", PLAIN);

/// A server that loses power keeps what it has acknowledged.
const DURABLE: &str = "fsync_after_insert = 1, fsync_part_directory = 1, min_rows_to_fsync_after_merge = 1";

/// The servers that the tables are for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deployment<'a> {
    /// One server.
    Server,
    /// The shards of the cluster with this name, without replicas. The statements must be run on each server.
    Shards(&'a str),
    /// The shards and replicas of the cluster with this name, which needs ClickHouse Keeper. The statements are run on one server.
    Replicas(&'a str),
}

impl<'a> Deployment<'a> {
    fn cluster(self) -> Option<&'a str> {
        match self {
            Deployment::Server => None,
            Deployment::Shards(cluster) | Deployment::Replicas(cluster) => Some(cluster),
        }
    }

    fn on_cluster(self) -> String {
        match self {
            Deployment::Server | Deployment::Shards(_) => String::new(),
            Deployment::Replicas(cluster) => format!(" ON CLUSTER `{cluster}`"),
        }
    }

    /// The beginning of the statement that creates a table or a view.
    fn create(self, kind: &str, database: &str, name: &str) -> String {
        format!("CREATE {kind} IF NOT EXISTS `{database}`.{name}{}", self.on_cluster())
    }

    fn local_table(self, database: &str, name: &str) -> String {
        format!("`{database}`.{name}{}", if self == Deployment::Server { "" } else { "_local" })
    }

    fn version_view(self) -> String {
        let cluster = self.cluster().unwrap_or_default();
        format!("SELECT toUInt32({VERSION}) AS version, '{cluster}' AS cluster, toUInt32({REVISION}) AS revision")
    }
}

struct Table {
    name: &'static str,
    columns: Vec<String>,
    /// Its engine without replication, and the argument of that.
    engine: (&'static str, &'static str),
    layout: &'static str,
    sharded_by: &'static str,
}

/// The columns of an insert of records, in the order of `rows.rs`.
pub(crate) fn written_columns(signal: Signal) -> impl Iterator<Item = Column> {
    let derived: &[Column] = if signal == Signal::Spans { &MARKS } else { &PATTERN };
    WRITTEN.into_iter().chain(read_columns(signal)).chain(derived.iter().copied())
}

/// The columns of records that are written and read, in the order of `rows.rs`.
pub(crate) fn read_columns(signal: Signal) -> impl Iterator<Item = Column> {
    let signal_columns: &[Column] = match signal {
        Signal::Logs => &OF_LOGS,
        Signal::Spans => &OF_SPANS,
    };
    COMMON.into_iter().chain(signal_columns.iter().copied())
}

/// Whether a text may be the name of a database or a cluster: letters, digits, `_` and `-`.
pub fn is_identifier(name: &str) -> bool {
    (1..=100).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-'))
}

/// The statements that create the database with its tables and views. They can be repeated. Names must pass [`is_identifier`].
pub fn schema(database: &str, deployment: Deployment<'_>) -> Vec<String> {
    let cluster = deployment.cluster();
    let on_cluster = deployment.on_cluster();
    let mut all = vec![format!("CREATE DATABASE IF NOT EXISTS `{database}`{on_cluster}")];
    all.extend(create_tables(database, deployment, tables()));
    all.extend(rollups::schema(database, deployment));
    // A distributed table picks the shard by the remainder of its key modulo the total weight. One copy for each
    // remainder therefore reaches every shard, whatever the weights are.
    let copies = cluster.map_or_else(
        || "1".to_owned(),
        |name| format!("assumeNotNull((SELECT sum(shard_weight) FROM system.clusters WHERE cluster = '{name}' AND replica_num = 1))"),
    );
    all.push(format!(
        "{} AS\nSELECT toUInt32(arrayJoin(range({copies}))) AS copy",
        deployment.create("VIEW", database, "copies")
    ));
    let deleted = deployment.local_table(database, "deleted");
    for (name, signal) in [("otel_logs", Signal::Logs), ("otel_traces", Signal::Spans)] {
        all.push(format!("{} AS\n{}", deployment.create("VIEW", database, name), view(database, &deleted, signal)));
    }
    all.push(format!("{} AS\n{}", deployment.create("VIEW", database, "metrics"), view_of_samples(database, &deleted)));
    // This view is created last, so its presence proves that all tables exist. An interrupted creation is repeated.
    all.push(format!("{} AS\n{}", deployment.create("VIEW", database, "schema_version"), deployment.version_view()));
    all
}

/// The statements that bring existing tables to the latest revision. They can be repeated, also while collectors run.
pub fn migrations(database: &str, deployment: Deployment<'_>) -> Vec<String> {
    let on_cluster = deployment.on_cluster();
    // Revision 1: a delete hides only the series of its own tenant.
    let metrics = view_of_samples(database, &deployment.local_table(database, "deleted"));
    let mut all = vec![format!("CREATE OR REPLACE VIEW `{database}`.metrics{on_cluster} AS\n{metrics}")];
    // Revision 2: rollups.
    all.extend(rollups::schema(database, deployment));
    all.extend(rollups::list_existing_records(database, deployment));
    all.push(format!(
        "CREATE OR REPLACE VIEW `{database}`.schema_version{on_cluster} AS\n{}",
        deployment.version_view()
    ));
    all
}

fn create_tables(database: &str, deployment: Deployment<'_>, tables: impl IntoIterator<Item = Table>) -> Vec<String> {
    let cluster = deployment.cluster();
    let on_cluster = deployment.on_cluster();
    let mut all = Vec::new();
    for Table { name, columns, engine: (engine, argument), layout, sharded_by } in tables {
        let local = format!("{name}{}", if cluster.is_some() { "_local" } else { "" });
        let engine = format!("{}{engine}({argument})", if on_cluster.is_empty() { "" } else { "Replicated" });
        let table = deployment.create("TABLE", database, &local);
        let columns = columns.join(",\n    ");
        // The compare-and-swap of documents needs ClickHouse to drop the second insert of a version. Replicated tables
        // deduplicate by default; other tables only with this setting.
        let window = if name == "documents" { ", non_replicated_deduplication_window = 1000" } else { "" };
        // All rows of such a partition expire within a day, so ClickHouse need not rewrite its parts for that.
        let expiry = if layout.contains("toDate(expires)") { ", ttl_only_drop_parts = 1" } else { "" };
        all.push(format!(
            "{table} (\n    {columns}\n)\nENGINE = {engine}\n{layout}\nSETTINGS {DURABLE}{window}{expiry}"
        ));
        all.extend(cluster.map(|cluster| {
            let engine = format!("Distributed('{cluster}', '{database}', '{local}', {sharded_by})");
            format!("{} AS `{database}`.{local}\nENGINE = {engine}", deployment.create("TABLE", database, name))
        }));
    }
    all
}

fn tables() -> [Table; 11] {
    // Spans are sharded by trace id, so that each shard can pair the spans of its traces. Samples and series share
    // their key, so that each shard can join them. A document's version replaces the one that is 32 numbers older; that
    // modulus must equal `VERSIONS_KEPT`.
    [
        records_table(Signal::Logs),
        records_table(Signal::Spans),
        Table {
            name: "samples",
            columns: SAMPLES.into_iter().chain([RUN]).map(define_column).collect(),
            engine: ("MergeTree", ""),
            layout: "PARTITION BY (intDiv(time, 86400000), toDate(expires))\nORDER BY (tenant, name, intDiv(time, 3600000), series, time)\nTTL expires",
            sharded_by: "series",
        },
        Table {
            name: "series",
            columns: SERIES.map(define_column).into(),
            engine: ("ReplacingMergeTree", "expires"),
            layout: "PARTITION BY intDiv(hour, 24)\nORDER BY (tenant, name, series, kind, hour)\nTTL expires",
            sharded_by: "series",
        },
        Table {
            name: "requests",
            columns: [
                "hash UInt64",
                "checksum UInt64",
                "received Int64",
                "sequence UInt64",
                "run UInt64",
                "stored DateTime('UTC')",
            ]
            .map(str::to_owned)
            .into(),
            engine: ("MergeTree", ""),
            layout: "PARTITION BY toStartOfHour(stored)\nORDER BY hash\nTTL stored + INTERVAL 1 DAY",
            sharded_by: "hash",
        },
        Table {
            name: "documents",
            columns: ["name String", "number UInt64", "shard UInt8", "nonce UInt64", "content String CODEC(ZSTD(1))"]
                .map(str::to_owned)
                .into(),
            engine: ("ReplacingMergeTree", "number"),
            layout: "ORDER BY (name, number % 32)",
            sharded_by: "shard",
        },
        Table {
            name: "deleted",
            columns: with_copy_column(&[
                "tenant LowCardinality(String)",
                "signal LowCardinality(String)",
                "run UInt64",
                "collector UInt32",
                "id UInt64 CODEC(Delta, ZSTD(1))",
                "expires DateTime('UTC')",
            ]),
            engine: ("MergeTree", ""),
            layout: "ORDER BY (run, collector, id)\nTTL expires",
            sharded_by: "copy",
        },
        Table {
            name: "descriptions",
            columns: with_copy_column(&[
                "tenant String",
                "name String",
                "type String",
                "unit String",
                "help String",
                "seen DateTime('UTC')",
            ]),
            engine: ("ReplacingMergeTree", "seen"),
            layout: "ORDER BY (tenant, name)\nTTL seen + INTERVAL 1 DAY",
            sharded_by: "copy",
        },
        Table {
            name: "streams",
            columns: with_copy_column(&[
                "tenant LowCardinality(String)",
                "signal LowCardinality(String)",
                "hour DateTime('UTC')",
                "stream UInt64",
                "resource String CODEC(ZSTD(1))",
                "scope String CODEC(ZSTD(1))",
                "expires DateTime('UTC')",
            ]),
            engine: ("ReplacingMergeTree", "expires"),
            layout: "PARTITION BY toMonday(hour)\nORDER BY (tenant, signal, hour, stream)\nTTL expires",
            sharded_by: "copy",
        },
        Table {
            name: "commits",
            columns: with_copy_column(&[
                "tenant String",
                "signal String",
                "collector UInt32",
                "run UInt64",
                "next_sequence SimpleAggregateFunction(max, UInt64)",
                "first_time SimpleAggregateFunction(min, Int64)",
                "last_time SimpleAggregateFunction(max, Int64)",
                "longest SimpleAggregateFunction(max, Int64)",
                "expires SimpleAggregateFunction(max, DateTime('UTC'))",
            ]),
            engine: ("AggregatingMergeTree", ""),
            layout: "ORDER BY (tenant, signal, collector, run, copy)\nTTL toDateTime(expires)",
            sharded_by: "copy",
        },
        Table {
            name: "collectors",
            columns: with_copy_column(&[
                "collector UInt32",
                "name String",
                "complete_until Int64",
                "seen DateTime64(3, 'UTC')",
            ]),
            engine: ("ReplacingMergeTree", "seen"),
            layout: "ORDER BY collector\nTTL toDateTime(seen) + INTERVAL 30 DAY",
            sharded_by: "copy",
        },
    ]
}

/// Defines the table of logs or spans, with its indexes.
fn records_table(signal: Signal) -> Table {
    let columns = written_columns(signal).chain([RUN]);
    let indexes = [
        format!("INDEX by_word {SEARCHED} TYPE text(tokenizer = splitByNonAlpha, posting_list_codec = 'bitpacking')"),
        "INDEX by_trace trace_id TYPE bloom_filter(0.001) GRANULARITY 1".to_owned(),
        "INDEX by_arrival sequence TYPE minmax GRANULARITY 1".to_owned(),
    ];
    Table {
        name: signal.name(),
        columns: columns.map(define_column).chain(indexes).collect(),
        engine: ("MergeTree", ""),
        layout: "PARTITION BY (toDate(time), toDate(expires))\nORDER BY (tenant, time)\nTTL expires",
        sharded_by: match signal {
            Signal::Logs => "cityHash64(collector, sequence)",
            Signal::Spans => "cityHash64(trace_id)",
        },
    }
}

/// Adds the column that numbers the copies of a small table's rows.
fn with_copy_column(columns: &[&str]) -> Vec<String> {
    columns.iter().chain(&["copy UInt32"]).map(|column| (*column).to_owned()).collect()
}

/// Formats a column for `CREATE TABLE`.
fn define_column(column: Column) -> String {
    let (name, kind, codec) = column;
    format!("{name} {kind} CODEC({codec})")
}

/// The committed records, with the column names of the OpenTelemetry Collector's exporter for ClickHouse.
fn view(database: &str, deleted: &str, signal: Signal) -> String {
    let signal_columns = match signal {
        Signal::Logs => {
            "severity_text AS SeverityText, severity AS SeverityNumber, body AS Body, event_name AS EventName,\n    \
             attributes AS LogAttributes"
                .to_owned()
        }
        Signal::Spans => format!(
            "{},\n    body AS SpanName, duration AS Duration, attributes AS SpanAttributes,\n    \
             ['Unspecified', 'Internal', 'Server', 'Client', 'Producer', 'Consumer'][kind + 1] AS SpanKind,\n    \
             ['Unset', 'Ok', 'Error'][status + 1] AS StatusCode",
            hex_column("parent_span_id", "ParentSpanId")
        ),
    };
    let name = signal.name();
    let trace = hex_column("trace_id", "TraceId");
    let span = hex_column("span_id", "SpanId");
    format!(
        "WITH (\n    SELECT maxMap([run], [toUInt64(next_sequence)]) FROM `{database}`.commits WHERE signal = '{name}'\n) AS committed\n\
         SELECT tenant AS Tenant, time AS Timestamp, service AS ServiceName, stream AS StreamId,\n    {trace},\n    {span},\n    {signal_columns}\n\
         FROM `{database}`.{name}\n\
         WHERE sequence < committed.2[indexOf(committed.1, run)] AND expires > now()\n    \
         AND (collector, sequence) NOT IN (SELECT collector, id FROM {deleted} WHERE signal = '{name}')"
    )
}

/// Builds the SQL that shows an id in lower-case hex.
fn hex_column(column: &str, name: &str) -> String {
    format!("if(empty({column}), '', lower(hex({column}))) AS {name}")
}

/// The committed samples that are floats, with their labels. Stale markers are left out.
fn view_of_samples(database: &str, deleted: &str) -> String {
    format!(
        "WITH (\n    SELECT maxMap([run], [toUInt64(next_sequence)]) FROM `{database}`.commits WHERE signal = 'metrics'\n) AS committed,\n\
         (\n    SELECT groupUniqArray((run, toInt64(first_time), toInt64(last_time), toUInt64(next_sequence))) FROM `{database}`.commits\n    \
         WHERE signal = 'deleted metrics'\n) AS deletes\n\
         SELECT tenant AS Tenant, name AS MetricName, labels AS Labels, fromUnixTimestamp64Milli(time, 'UTC') AS Timestamp, newest AS Value\n\
         FROM (\n    SELECT tenant, name, series, time, argMax(value, sequence) AS newest FROM `{database}`.samples\n    \
         WHERE kind = 0 AND sequence < committed.2[indexOf(committed.1, run)] AND expires > now()\n        \
         AND reinterpretAsUInt64(value) != 0x7ff0000000000002\n        \
         AND NOT arrayExists(one -> time BETWEEN one.2 AND one.3 AND sequence < one.4\n            \
         AND (one.1, tenant, series) IN (SELECT run, tenant, id FROM {deleted} WHERE signal = 'metrics'), deletes)\n    \
         GROUP BY tenant, name, series, time\n\
         ) AS visible\n\
         JOIN (SELECT tenant, name, series, any(labels) AS labels FROM `{database}`.series GROUP BY tenant, name, series) AS named\n\
         USING (tenant, name, series)"
    )
}

/// Checks the versions of the server and of its tables. Creates the tables on a server that is in no cluster.
pub async fn prepare(client: &Client) -> Result<(), ClickHouseError> {
    let server = query_text(client, "SELECT version()").await?.unwrap_or_default();
    let mut numbers = server.split('.').map(|number| number.parse().unwrap_or(0));
    if (numbers.next().unwrap_or(0), numbers.next().unwrap_or(0)) < SERVER_VERSION_MIN {
        return Err(ClickHouseError::OldServer(server));
    }
    match check_tables(client).await {
        Err(ClickHouseError::NoTable(_)) => {}
        checked => return checked,
    }
    // Behind a load balancer, tables on one server would hold a random share of the records.
    if let Some(cluster) =
        query_text(client, "SELECT cluster FROM system.clusters GROUP BY cluster HAVING count() > 1 ORDER BY cluster")
            .await?
    {
        return Err(ClickHouseError::NoClusterTables(cluster));
    }
    for sql in schema(client.database(), Deployment::Server) {
        client.execute(&sql, None).await?;
    }
    tracing::info!(database = client.database(), "tables created in ClickHouse");
    check_tables(client).await
}

/// Applies the [`migrations`] on a single server, once for each client. Where it cannot, it tells the operator how to. That may take
/// minutes. A further call notices when the operator has applied them.
pub async fn migrate(client: &Client) -> Result<(), ClickHouseError> {
    if client.revision.load(Ordering::Relaxed) < REVISION {
        check_tables(client).await?;
    }
    if client.revision.load(Ordering::Relaxed) >= REVISION || client.has_tried_migrations.swap(true, Ordering::Relaxed)
    {
        return Ok(());
    }
    let advice = "the tables in ClickHouse have an earlier revision; run the SQL of `outrigger data clickhouse-schema --upgrade`";
    if let Some(cluster) = client.cluster() {
        tracing::warn!(cluster, "{advice}");
        return Ok(());
    }
    for sql in migrations(client.database(), Deployment::Server) {
        let began = tokio::time::Instant::now();
        if let Err(error) = client.execute_long(&Statement::plain(sql), ROLLUP_TIMEOUT, None).await {
            // A lost connection is worth another attempt. A refusal or a timeout would only recur.
            let is_transient =
                matches!(error, ClickHouseError::Unreachable { .. }) && began.elapsed() < WRITE_TIMEOUT / 2;
            client.has_tried_migrations.store(!is_transient, Ordering::Relaxed);
            tracing::warn!(error = basics::error_chain(&error), "{advice}");
            return Ok(());
        }
    }
    tracing::info!(revision = REVISION, "tables upgraded in ClickHouse");
    check_tables(client).await
}

/// Runs a query and returns the text in its first row.
async fn query_text(client: &Client, sql: &str) -> Result<Option<String>, ClickHouseError> {
    let rows = client.look_up(&Statement::plain(sql), Shards::All, |row| row.text().map(str::to_owned)).await;
    rows.map(|rows| rows.into_iter().next())
}

/// Checks the version of the tables, and learns the name of their cluster and its quorum.
pub(crate) async fn check_tables(client: &Client) -> Result<(), ClickHouseError> {
    // The first tables have no column for the revision.
    let revision = "JSONExtractUInt(formatRow('JSONEachRow', *), 'revision')";
    let statement =
        Statement::plain(format!("SELECT version, cluster, {revision} FROM {}", client.table("schema_version")));
    let found =
        client.look_up(&statement, Shards::All, |row| Some((row.u32()?, row.text()?.to_owned(), row.u64()?))).await?;
    match found.into_iter().next().unwrap_or_default() {
        (VERSION, cluster, revision) if cluster.is_empty() || is_identifier(&cluster) => {
            client.revision.store(revision, Ordering::Relaxed);
            // The quorum is stored first, because inserts take a known cluster to mean that the quorum is known too.
            if !cluster.is_empty() {
                client.quorum.store(read_quorum(client, &cluster).await?, Ordering::Relaxed);
            }
            client.cluster.get_or_init(|| cluster);
            Ok(())
        }
        (VERSION, ..) => Err(ClickHouseError::Malformed("the name of the cluster is invalid")),
        (other, ..) => Err(ClickHouseError::SchemaVersion(other)),
    }
}

/// A read may go to any replica, so all of them must have a row before it is committed. 0 without replicas, and if the user's profile
/// sets a quorum.
async fn read_quorum(client: &Client, cluster: &str) -> Result<u64, ClickHouseError> {
    let mut parameters = Parameters::default();
    let name = parameters.text(cluster);
    let database = parameters.text(client.database());
    let sql = format!(
        "SELECT count(), toUInt8(min(internal_replication)), toString(getSetting('insert_quorum')), \
         toUInt8('MergeTree' IN (SELECT engine FROM system.tables WHERE database = {database} AND name = 'logs_local')) \
         FROM system.clusters WHERE cluster = {name} GROUP BY shard_num"
    );
    let shards = client
        .look_up(&Statement { sql, parameters }, Shards::All, |row: &mut RowReader<'_>| {
            Some((row.u64()?, row.u8()? == 1, row.text()? != "0", row.u8()? == 1))
        })
        .await?;
    let refuse = |remedy| Err(ClickHouseError::Replicas { cluster: cluster.to_owned(), remedy });
    let mut quorum = 0;
    for &(replicas, is_internal, has_quorum, is_plain) in shards.iter().filter(|(replicas, ..)| *replicas > 1) {
        if !is_internal {
            return refuse("set internal_replication to true for each shard, or records would be stored twice");
        }
        // One quorum applies to all shards of an insert. It can mean "all replicas" only if their numbers are equal.
        if !has_quorum && shards.iter().any(|(other, ..)| *other != replicas) {
            return refuse("give all shards the same number of replicas, or set insert_quorum in the user's profile");
        }
        // Tables that are not replicated would leave each row on one replica, and reads of the others would miss it.
        if is_plain {
            return refuse("create the tables with the SQL of `outrigger data clickhouse-schema --replicated`");
        }
        quorum = if has_quorum { 0 } else { replicas };
    }
    Ok(quorum)
}

/// Fails unless every server that an insert needs takes one.
pub async fn check_shards(client: &Client) -> Result<(), ClickHouseError> {
    // A read of the distributed table needs only one replica of each shard, but an insert with a quorum needs all.
    let table = match client.cluster() {
        Some(cluster) if client.quorum.load(Ordering::Relaxed) > 0 => {
            format!("clusterAllReplicas('{cluster}', {})", client.local_table("collectors"))
        }
        _ => client.table("collectors"),
    };
    let statement = Statement::plain(format!("SELECT count() FROM {table}"));
    client.look_up(&statement, Shards::All, |row| row.u64()).await?;
    // A shard without Keeper, or with a full disk, still answers reads. This row names no record, and has expired.
    TableInsert::new("deleted", "expires UInt32").send_copies(client, &1_u32.to_le_bytes()).await
}
