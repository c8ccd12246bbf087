//! What storing log records costs the collectors, and what it costs ClickHouse.

use super::{Run, Servers};
use crate::bucket::wait_count;
use crate::day::{now, wake_machine};
use crate::fleet::{Fleet, FleetSettings};
use crate::load::{Bodies, OverHttp, Patient, open_loop};
use crate::process::{process_cpu, process_memory_kib, read_metric};
use std::io;
use std::thread;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::OutriggerProcess;

const SCALE_GOAL: f64 = 1.15;
const INSERT_GOAL: f64 = 1.5;
const LOAD_TIME: Duration = Duration::from_secs(30);
/// Records a second of each of six collectors, and of the one in `insert`. Two cores keep up with these.
const SCALE_RATE: u64 = 5_000;
const INSERT_RATE: u64 = 30_000;
const RECORDS_PER_REQUEST: u64 = 500;
/// The plain inserts are as large as those of the collector.
const PLAIN_INSERTS: u64 = 43;

/// The kind of table that the OpenTelemetry Collector's exporter creates: strings in maps.
const PLAIN_COLUMNS: &str = "time DateTime64(9) CODEC(Delta, ZSTD(1)), trace String CODEC(ZSTD(1)), span String CODEC(ZSTD(1)),
    level LowCardinality(String) CODEC(ZSTD(1)), severity UInt8, service LowCardinality(String) CODEC(ZSTD(1)), body String CODEC(ZSTD(1)),
    resource Map(LowCardinality(String), String) CODEC(ZSTD(1)), attributes Map(LowCardinality(String), String) CODEC(ZSTD(1))";

/// The indexes of such a table, and the names of the figures that compare with it.
struct PlainTable {
    name: &'static str,
    stats: [&'static str; 2],
    of_trace: &'static str,
    of_maps: &'static str,
    of_body: &'static str,
}

/// Since its version 0.151, the exporter creates text indexes on ClickHouse 26.2 and later, and Bloom filters on older servers
/// (pull request 47720 of opentelemetry-collector-contrib).
const PLAIN_TABLES: [PlainTable; 2] = [
    PlainTable {
        name: "with_text_indexes",
        stats: ["clickhouse_cpu_over_plain_text", "clickhouse_bytes_over_plain_text"],
        of_trace: "text(tokenizer = 'array')",
        of_maps: "text(tokenizer = 'array')",
        of_body: "text(tokenizer = 'splitByNonAlpha')",
    },
    PlainTable {
        name: "with_bloom_filters",
        stats: ["clickhouse_cpu_over_plain_bloom", "clickhouse_bytes_over_plain_bloom"],
        of_trace: "bloom_filter(0.001) GRANULARITY 1",
        of_maps: "bloom_filter(0.01) GRANULARITY 1",
        of_body: "tokenbf_v1(32768, 3, 0) GRANULARITY 8",
    },
];

impl PlainTable {
    fn sql(&self) -> String {
        let PlainTable { name, of_trace, of_maps, of_body, .. } = self;
        format!(
            "CREATE TABLE default.{name} ({PLAIN_COLUMNS}, INDEX a trace TYPE {of_trace}, INDEX b lower(body) TYPE {of_body},
                INDEX c mapKeys(resource) TYPE {of_maps}, INDEX d mapValues(resource) TYPE {of_maps},
                INDEX e mapKeys(attributes) TYPE {of_maps}, INDEX f mapValues(attributes) TYPE {of_maps}
            ) ENGINE = MergeTree PARTITION BY toDate(time) ORDER BY (toStartOfFiveMinutes(time), service, time)"
        )
    }
}

/// Sends records of the last half minute to each collector at a steady rate, and waits until ClickHouse has them.
fn load(collectors: &[OutriggerProcess], rate: u64) -> io::Result<u64> {
    let records = rate * LOAD_TIME.as_secs();
    let start = now().saturating_sub(2 * LOAD_TIME);
    let bodies_of = |seed| {
        let records_per_request = RECORDS_PER_REQUEST;
        let span = LOAD_TIME;
        let fleet = Fleet::new(FleetSettings { seed, records, records_per_request, start, span, rare_keys: 0 });
        Bodies::new((0..fleet.requests()).map(|number| fleet.request(number).body.into()).collect())
    };
    let all = Vec::from_iter((1..=collectors.len() as u64).map(bodies_of));
    let requests = u32::try_from(records / RECORDS_PER_REQUEST).map_err(io::Error::other)?;
    let send = |process: &OutriggerProcess, bodies| {
        let mut senders =
            [Patient(OverHttp::connect(process.otlp_http)?), Patient(OverHttp::connect(process.otlp_http)?)];
        open_loop(&mut senders, bodies, requests as usize, LOAD_TIME / requests)?;
        crate::bucket::wait_until("ClickHouse has the records", Duration::from_millis(200), || {
            Ok(read_metric(process, "outrigger_clickhouse_records_total{signal=\"logs\"}")? >= records)
        })
        .map(drop)
    };
    thread::scope(|scope| {
        let senders =
            Vec::from_iter(collectors.iter().zip(&all).map(|(process, bodies)| scope.spawn(|| send(process, bodies))));
        senders.into_iter().try_for_each(|sender| sender.join().expect("a sender does not panic"))
    })?;
    Ok(records)
}

/// Each collector gets the same load, whether it is alone or one of six.
pub(super) fn scale(run: &mut Run) -> io::Result<()> {
    let mut each_of = |count: usize| {
        let servers = Servers::start(1)?;
        let collectors = (0..count).map(|number| servers.collector(number)).collect::<io::Result<Vec<_>>>()?;
        let mean = |of: &dyn Fn(u32) -> io::Result<f64>| {
            collectors.iter().map(|process| of(process.id())).sum::<io::Result<f64>>().map(|sum| sum / count as f64)
        };
        wake_machine();
        let before = mean(&|id| Ok(process_cpu(id)?.as_secs_f64()))?;
        let records = load(&collectors, SCALE_RATE)?;
        let cpu = mean(&|id| Ok(process_cpu(id)?.as_secs_f64()))? - before;
        let memory = mean(&|id| Ok(process_memory_kib(id)? as f64 / 1024.0))?;
        wait_count(&collectors[0], records * count as u64)?;
        run.report.line(&format!("scale: each of {count} took {cpu:.2} s and {memory:.0} MiB for {records} records"));
        io::Result::Ok((cpu, memory))
    };
    let single = each_of(1)?;
    let six = each_of(6)?;
    run.put("cpu_six_over_one", six.0 / single.0, SCALE_GOAL);
    run.put("memory_six_over_one", six.1 / single.1, SCALE_GOAL);
    Ok(())
}

/// The time of both sides includes the merges, and ours also the commits and heartbeats.
pub(super) fn insert(run: &mut Run) -> io::Result<()> {
    let servers = Servers::start(1)?;
    let node = &servers.clickhouse.nodes[0];
    let collector = [servers.collector(0)?];
    let before = servers.cpu()?[0];
    let records = load(&collector, INSERT_RATE)?;
    let collector_cpu = process_cpu(collector[0].id())?;
    drop(collector);
    servers.settle()?;
    let own_collector_cpu = servers.cpu()?[0].saturating_sub(before);

    let post = |target: &str, body: &[u8]| {
        let response = HttpConnection::connect(node.http, DEADLINE)?.request("POST", target, &[], body)?;
        if response.status == 200 { Ok(response.body) } else { Err(io::Error::other(response.text())) }
    };
    let rows = |number: u64| {
        let sql = format!(
            "SELECT time, if(empty(trace_id), '', lower(hex(trace_id))), if(empty(span_id), '', lower(hex(span_id))), severity_text,
                severity, service, body, JSONExtract(resource, 'Map(String, String)'), attributes
            FROM (SELECT * FROM outrigger.logs WHERE sequence IN (
                SELECT sequence FROM outrigger.logs WHERE tenant = 'default' ORDER BY sequence LIMIT {size} OFFSET {}
            )) AS logs ANY LEFT JOIN outrigger.streams USING stream ORDER BY sequence FORMAT RowBinary",
            number * records.div_ceil(PLAIN_INSERTS),
            size = records.div_ceil(PLAIN_INSERTS),
        );
        post("/", sql.as_bytes())
    };
    let inserts = (0..PLAIN_INSERTS).map(rows).collect::<io::Result<Vec<_>>>()?;
    let merged_bytes = |table: &str, counted: &str| {
        node.sql(&format!("OPTIMIZE TABLE {table} FINAL"))?;
        servers.number(&format!("SELECT sum(bytes_on_disk) / {records} FROM system.parts WHERE active AND {counted}"))
    };
    let own_bytes = merged_bytes("outrigger.logs", "database = 'outrigger' AND table NOT IN ('samples', 'series')")?;
    let sent = inserts.iter().map(|rows| rows.len() as u64).sum::<u64>() / records;
    run.report.line(&format!(
        "insert: {records} records of {sent} bytes; the collector took {collector_cpu:.1?}; ClickHouse {own_collector_cpu:.1?} and {own_bytes:.0} bytes a record"
    ));
    for table @ PlainTable { name, stats: [of_cpu, of_bytes], .. } in PLAIN_TABLES {
        node.sql(&table.sql())?;
        let before = servers.cpu()?[0];
        for rows in &inserts {
            post(&format!("/?async_insert=0&query=INSERT+INTO+default.{name}+FORMAT+RowBinary"), rows)?;
            thread::sleep(Duration::from_millis(300));
        }
        servers.settle()?;
        let cpu = servers.cpu()?[0].saturating_sub(before);
        if servers.number(&format!("SELECT count() FROM default.{name}"))? != records as f64 {
            return Err(io::Error::other("the plain table lacks records"));
        }
        let bytes = merged_bytes(&format!("default.{name}"), &format!("table = '{name}'"))?;
        run.report.line(&format!("insert: the plain table {name} took {cpu:.1?} and {bytes:.0} bytes a record"));
        run.put(of_cpu, own_collector_cpu.div_duration_f64(cpu), INSERT_GOAL);
        run.put(of_bytes, own_bytes / bytes, INSERT_GOAL);
    }
    Ok(())
}
