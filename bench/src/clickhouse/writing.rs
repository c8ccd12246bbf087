//! What storing log records costs the collectors, and what it costs ClickHouse.

use super::{Servers, wait_count};
use crate::harness::load::{OTLP_LOGS, Sender, in_parallel, open_loop};
use crate::harness::process::{process_cpu, process_memory_mib, read_metric};
use crate::harness::stats::seconds_per_million;
use crate::harness::time::now;
use crate::harness::waiting::{wait_until, wake_machine};
use crate::harness::{OURS, Run};
use crate::workloads::log_fleet::{Fleet, FleetSettings};
use std::io;
use std::thread;
use std::time::Duration;
use testkit::DEADLINE;
use testkit::http_client::HttpConnection;
use testkit::outrigger_process::OutriggerProcess;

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

/// The indexes of such a table.
struct PlainTable {
    name: &'static str,
    of_trace: &'static str,
    of_maps: &'static str,
    of_body: &'static str,
}

/// Since its version 0.151, the exporter creates text indexes on ClickHouse 26.2 and later, and Bloom filters on older servers
/// (pull request 47720 of opentelemetry-collector-contrib).
const PLAIN_TABLES: [PlainTable; 2] = [
    PlainTable {
        name: "with_text_indexes",
        of_trace: "text(tokenizer = 'array')",
        of_maps: "text(tokenizer = 'array')",
        of_body: "text(tokenizer = 'splitByNonAlpha')",
    },
    PlainTable {
        name: "with_bloom_filters",
        of_trace: "bloom_filter(0.001) GRANULARITY 1",
        of_maps: "bloom_filter(0.01) GRANULARITY 1",
        of_body: "tokenbf_v1(32768, 3, 0) GRANULARITY 8",
    },
];

impl PlainTable {
    fn sql(&self) -> String {
        let PlainTable { name, of_trace, of_maps, of_body } = self;
        format!(
            "CREATE TABLE default.{name} ({PLAIN_COLUMNS}, INDEX a trace TYPE {of_trace}, INDEX b lower(body) TYPE {of_body},
                INDEX c mapKeys(resource) TYPE {of_maps}, INDEX d mapValues(resource) TYPE {of_maps},
                INDEX e mapKeys(attributes) TYPE {of_maps}, INDEX f mapValues(attributes) TYPE {of_maps}
            ) ENGINE = MergeTree PARTITION BY toDate(time) ORDER BY (toStartOfFiveMinutes(time), service, time)"
        )
    }
}

/// Sends records of the last half minute to each collector at a steady rate, and waits until ClickHouse has them.
fn load(collectors: &[OutriggerProcess], rate: u64, run: &Run) -> io::Result<u64> {
    let records = run.size(rate * LOAD_TIME.as_secs());
    let span = run.duration(LOAD_TIME);
    let start = now().saturating_sub(2 * LOAD_TIME);
    // Making requests must take no time of the measurement.
    let mut all: Vec<Vec<Vec<u8>>> = Vec::new();
    for seed in 1..=collectors.len() as u64 {
        let fleet = Fleet::new(FleetSettings { seed, records, records_per_request: RECORDS_PER_REQUEST, start, span });
        all.push((0..fleet.requests()).map(|number| fleet.request(number).body).collect());
    }
    let requests = u32::try_from(records / RECORDS_PER_REQUEST).map_err(io::Error::other)?;
    in_parallel(collectors.iter().zip(&all), |(process, bodies)| {
        let senders = vec![Sender::connect(process.otlp_http)?, Sender::connect(process.otlp_http)?];
        open_loop(senders, requests, span / requests, |sender, number| {
            sender.send(OTLP_LOGS, &bodies[number as usize])
        })?;
        wait_until("ClickHouse to have the records", || {
            Ok(read_metric(process, "outrigger_clickhouse_records_total{signal=\"logs\"}")? >= records)
        })
    })?;
    Ok(records)
}

/// Each collector gets the same load, whether it is alone or one of six.
pub(super) fn scale(run: &mut Run) -> io::Result<()> {
    for (side, count) in [("one of six", 6), ("alone", 1)] {
        let servers = Servers::start(1, run)?;
        let collectors = (0..count).map(|number| servers.collector(number)).collect::<io::Result<Vec<_>>>()?;
        wake_machine();
        let before = total_cpu(&collectors)?;
        let records = load(&collectors, SCALE_RATE, run)? * count as u64;
        let cpu = total_cpu(&collectors)?.saturating_sub(before);
        let memory = collectors.iter().map(|process| process_memory_mib(process.id())).sum::<io::Result<f64>>()?;
        wait_count(&collectors[0], records)?;
        let table = run.table("a collector");
        table.add("CPU s per million records", side, seconds_per_million(cpu, records));
        table.add("memory, MiB", side, memory / count as f64);
    }
    Ok(())
}

fn total_cpu(collectors: &[OutriggerProcess]) -> io::Result<Duration> {
    collectors.iter().map(|process| process_cpu(process.id())).sum()
}

/// The time of both sides includes the merges, and ours also the commits and heartbeats.
pub(super) fn insert(run: &mut Run) -> io::Result<()> {
    let servers = Servers::start(1, run)?;
    let node = &servers.clickhouse.nodes[0];
    let collector = [servers.collector(0)?];
    let before = servers.cpu()?[0];
    let records = load(&collector, INSERT_RATE, run)?;
    let collector_cpu = process_cpu(collector[0].id())?;
    drop(collector);
    servers.settle()?;
    let own_cpu = servers.cpu()?[0].saturating_sub(before);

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
    run.note(&format!("insert: {records} records of {sent} bytes"));
    let costs = run.table("inserts");
    costs.add("collector, CPU s", OURS, collector_cpu.as_secs_f64());
    costs.add("ClickHouse, CPU s", OURS, own_cpu.as_secs_f64());
    costs.add("bytes per record", OURS, own_bytes);
    for table in PLAIN_TABLES {
        let name = table.name;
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
        costs.add("ClickHouse, CPU s", name, cpu.as_secs_f64());
        costs.add("bytes per record", name, bytes);
    }
    Ok(())
}
