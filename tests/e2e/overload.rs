//! Requests made to hurt: each gets the right no, costs little memory, and others are served meanwhile.

use crate::endings::{balanced, stopped_cleanly};
use flate2::Compression;
use flate2::write::GzEncoder;
use std::fs;
use std::io::Write;
use std::time::Duration;
use testkit::http_client::{HttpConnection, HttpResponse};
use testkit::log_load::LogLoad;
use testkit::outrigger_process::{OutriggerProcess, ProcessPlan};
use testkit::{DEADLINE, eventually};
use tests::senders::start_time;

/// Resident memory may grow by this much under any of these.
const GROWTH_KIB_MAX: u64 = 64 * 1024;
/// The largest size of a decompressed body. It needs memory, and the allocator may still hold the previous body's when the next one
/// arrives.
const BODY_KIB_MAX: u64 = 64 * 1024;
/// Pause of a sender of good requests between two of them.
const GOOD_PAUSE: Duration = Duration::from_millis(5);
/// Memory that has changed so little in so long is at rest.
const REST: Duration = Duration::from_millis(300);
const REST_KIB: u64 = 256;

fn gzip(plain: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(plain).unwrap();
    encoder.finish().unwrap()
}

fn varint(mut number: usize) -> Vec<u8> {
    let mut out = Vec::new();
    while number >= 0x80 {
        out.push(number.to_le_bytes()[0] | 0x80);
        number >>= 7;
    }
    out.push(number.to_le_bytes()[0]);
    out
}

/// A field of wire type 2 with `content`.
fn field(number: u8, content: &[u8]) -> Vec<u8> {
    [vec![number << 3 | 2], varint(content.len()), content.to_vec()].concat()
}

/// One request with `count` records that hold nothing.
fn empty_records(count: usize) -> Vec<u8> {
    field(1, &field(2, &[0x12, 0x00].repeat(count)))
}

/// One record whose body is nested `depth` deep.
fn nested_record(depth: usize) -> Vec<u8> {
    let mut value = vec![0x0a, 0x01, b'x'];
    for _ in 0..depth {
        value = field(5, &field(1, &value));
    }
    field(1, &field(2, &field(2, &field(5, &value))))
}

/// A line of the process's status in KiB, such as `VmRSS:` (resident now) or `VmHWM:` (resident at its peak).
fn status_kib(process: &OutriggerProcess, key: &str) -> u64 {
    let status = fs::read_to_string(format!("/proc/{}/status", process.id())).unwrap();
    let line = status.lines().find(|line| line.starts_with(key)).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}

/// Makes the peak begin at what is resident now (proc(5), `clear_refs`).
fn begin_peak(process: &OutriggerProcess) -> u64 {
    fs::write(format!("/proc/{}/clear_refs", process.id()), "5").unwrap();
    status_kib(process, "VmRSS:")
}

/// Begins the peak once resident memory has settled: data that was just stored leaves memory behind that is released a little later.
fn begin_peak_at_rest(process: &OutriggerProcess) -> u64 {
    eventually("resident memory is at rest", || {
        let before = status_kib(process, "VmRSS:");
        std::thread::sleep(REST);
        status_kib(process, "VmRSS:").abs_diff(before) <= REST_KIB
    });
    begin_peak(process)
}

fn send(process: &OutriggerProcess, headers: &[(&str, &str)], body: &[u8]) -> HttpResponse {
    let mut all = vec![("content-type", "application/x-protobuf")];
    all.extend_from_slice(headers);
    let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
    connection.request("POST", "/v1/logs", &all, body).unwrap()
}

#[track_caller]
fn check_hurtful(status_wanted: u16, headers: &[(&str, &str)], body: &[u8], growth_kib_max: u64) {
    let dir = tempfile::tempdir().unwrap();
    let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
    let before = begin_peak(&process);
    let address = process.otlp_http;
    let stop = std::sync::atomic::AtomicBool::new(false);
    std::thread::scope(|scope| {
        let served = scope.spawn(|| {
            let mut load = LogLoad::new("good", 1, start_time());
            let mut connection = HttpConnection::connect(address, DEADLINE).unwrap();
            let mut sent = 0u64;
            while sent == 0 || !stop.load(std::sync::atomic::Ordering::Relaxed) {
                let body = load.request(1).body;
                let headers = [("content-type", "application/x-protobuf")];
                let response = connection.request("POST", "/v1/logs", &headers, &body).unwrap();
                assert_eq!(response.status, 200, "a good request was not served: {}", response.text());
                sent += 1;
                // What is measured is the memory of the hurtful requests, not of the records that this one stores.
                std::thread::sleep(GOOD_PAUSE);
            }
        });
        for _ in 0..10 {
            let response = send(&process, headers, body);
            assert_eq!(response.status, status_wanted, "{}", response.text());
            assert_eq!(response.header("retry-after"), None, "what can never be taken must not be sent again");
        }
        stop.store(true, std::sync::atomic::Ordering::Relaxed);
        served.join().unwrap();
    });
    let peak = status_kib(&process, "VmHWM:");
    assert!(peak.saturating_sub(before) <= growth_kib_max, "resident memory went from {before} to {peak} KiB");
    balanced(&process);
    stopped_cleanly(process);
}

/// One record whose trace id is `length` bytes long, where 16 are meant.
fn long_id_record(length: usize) -> Vec<u8> {
    field(1, &field(2, &field(2, &field(9, &vec![7; length]))))
}

/// Records each of which has an id of its own.
fn records_with_ids(numbers: std::ops::Range<usize>) -> Vec<u8> {
    let records = numbers.flat_map(|number| {
        let id = format!("{number:0>80}");
        field(2, &field(6, &[field(1, b"id"), field(2, &field(1, id.as_bytes()))].concat()))
    });
    field(1, &field(2, &records.collect::<Vec<u8>>()))
}

#[test]
fn a_full_log_refuses_with_a_hint_and_stays_searchable() {
    let dir = tempfile::tempdir().unwrap();
    let mut plan = ProcessPlan::in_dir(dir.path()).without_sealing();
    plan.collector_yaml.push_str("  wal: { segment_size: 1MiB, budget: 16MiB }\n");
    let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
    let mut load = LogLoad::new("full", 1, start_time());
    let mut acknowledged = 0;
    let refusal = loop {
        let response = send(&process, &[], &load.request(500).body);
        if response.status != 200 {
            break response;
        }
        acknowledged += 500;
        assert!(acknowledged < 100_000, "a log of 16 MiB took {acknowledged} records of 340 bytes");
    };
    assert_eq!(refusal.status, 503, "{}", refusal.text());
    let seconds: u64 = refusal.header("retry-after").expect("a hint when to come again").parse().unwrap();
    assert!(seconds > 0);
    let account = balanced(&process);
    assert_eq!((account.received, account.stored), (acknowledged, acknowledged));
    assert!(account.refused_requests >= 1);
    let last = format!("load.id=\"full-{}\"", acknowledged - 1);
    assert_eq!(testkit::api_client::search_all(process.web, &last).unwrap().records.len(), 1);
    stopped_cleanly(process);
}

mod suite_limits {
    use super::*;
    use crate::endings::start_ready;
    use crate::ways_in::{found, syslog_addresses};
    use std::io::Read;
    use std::net::{SocketAddr, TcpStream};

    const BUDGET_KIB: u64 = 256 * 1024;

    #[test]
    #[ignore = "suite limits"]
    fn a_small_gzip_body_of_two_million_empty_records_is_too_large() {
        let body = gzip(&empty_records(2_000_000));
        assert!(body.len() < 8 * 1024, "{} bytes", body.len());
        check_hurtful(413, &[("content-encoding", "gzip")], &body, GROWTH_KIB_MAX);
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_gzip_bomb_is_too_large() {
        let body = gzip(&vec![0; 256 << 20]);
        check_hurtful(413, &[("content-encoding", "gzip")], &body, 2 * BODY_KIB_MAX + GROWTH_KIB_MAX);
    }

    fn start_with_budget(dir: &std::path::Path, collector_yaml: &str) -> OutriggerProcess {
        let more_yaml = format!("memory: {{ budget: {}MiB }}\n", BUDGET_KIB / 1024);
        start_ready(&ProcessPlan { more_yaml, collector_yaml: collector_yaml.to_owned(), ..ProcessPlan::in_dir(dir) })
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_small_request_that_grows_while_it_is_decoded_stays_within_the_budget() {
        let members = vec![r#"\"\":1"#; 500].join(",");
        let annotation = format!(r#"{{"value":"{{\"e\":{{\"{}\":{{{members}}}}}}}"}}"#, "k".repeat(126));
        let span = |annotations: usize| {
            format!(r#"{{"id":"1","annotations":[{}]}}"#, vec![&*annotation; annotations].join(","))
        };
        let resource_without_records = field(1, &[0x0a, 0x00].repeat(8_000_000));
        let unused_resource = [field(1, &resource_without_records), empty_records(1)].concat();
        let dir = tempfile::tempdir().unwrap();
        let process = start_with_budget(dir.path(), "");
        for (path, content_type, body, status) in [
            ("/api/v2/spans", "application/json", format!("[{}]", span(4_000)).into_bytes(), 202),
            ("/api/v2/spans", "application/json", format!("[{}]", vec![span(10); 400].join(",")).into_bytes(), 413),
            ("/v1/logs", "application/x-protobuf", unused_resource, 200),
        ] {
            let headers = [("content-type", content_type), ("content-encoding", "gzip")];
            let body = gzip(&body);
            let mut connection = HttpConnection::connect(process.otlp_http, DEADLINE).unwrap();
            let response = connection.request("POST", path, &headers, &body).unwrap();
            balanced(&process);
            let peak = status_kib(&process, "VmHWM:");
            assert!(peak <= BUDGET_KIB, "{path}: {peak} KiB were resident");
            assert_eq!(response.status, status, "{path}: {}", response.text());
        }
        assert_eq!(crate::endings::balanced_spans(&process).stored, 1, "the large span is kept, truncated");
        stopped_cleanly(process);
    }

    /// Opens connections that each send `start`, as far as it is read, and then wait.
    fn stalled_connections(at: SocketAddr, count: usize, start: &[u8]) -> Vec<TcpStream> {
        (0..count)
            .map(|_| {
                let mut stream = TcpStream::connect(at).unwrap();
                stream.set_write_timeout(Some(Duration::from_millis(100))).unwrap();
                basics::ignore_error(stream.write_all(start), "a listener without memory stops reading");
                stream
            })
            .collect()
    }

    #[test]
    #[ignore = "suite limits"]
    fn unfinished_syslog_messages_stop_no_other_sender_and_are_stored_in_the_end() {
        let dir = tempfile::tempdir().unwrap();
        let process = start_with_budget(dir.path(), "  syslog: [{ protocol: tcp, listen: '127.0.0.1:0' }]\n");
        let syslog = syslog_addresses(&process)[0];
        let stalled = stalled_connections(syslog, 250, format!("<11>begun {}", "x ".repeat(250_000)).as_bytes());
        let response = send(&process, &[], &LogLoad::new("good", 1, start_time()).request(10_000).body);
        assert_eq!(response.status, 200, "{}", response.text());
        TcpStream::connect(syslog).unwrap().write_all(b"<14>ordinary\n").unwrap();
        found(&process, "ordinary", 1);
        eventually("every begun message is stored", || balanced(&process).stored >= 10_000 + 1 + 250);
        drop(stalled);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite limits"]
    fn unfinished_bodies_on_one_port_leave_memory_for_the_others() {
        let dir = tempfile::tempdir().unwrap();
        let process = start_with_budget(dir.path(), "");
        let head = "POST /api/v2/spans HTTP/1.1\r\nhost: localhost\r\ncontent-length: 1000000\r\n\r\n";
        let stalled = stalled_connections(process.web, 220, &[head.as_bytes(), &[b' '; 999_999]].concat());
        let response = send(&process, &[], &LogLoad::new("good", 1, start_time()).request(10_000).body);
        assert_eq!(response.status, 200, "{}", response.text());
        drop(stalled);
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_long_cache_request_that_stalls_is_ended() {
        let dir = tempfile::tempdir().unwrap();
        let process = start_with_budget(dir.path(), "");
        let mut stream = TcpStream::connect(process.cache_resp()).unwrap();
        stream.write_all(&[&b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1000000\r\n"[..], &[b'x'; 900_000]].concat()).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(30) + DEADLINE)).unwrap();
        let mut reply = String::new();
        stream.read_to_string(&mut reply).unwrap();
        assert!(reply.starts_with("-ERR the request did not arrive completely"), "{reply}");
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite limits"]
    fn lying_lengths_are_invalid() {
        check_hurtful(400, &[], &[0x0a, 0xff, 0xff, 0xff, 0xff, 0x07, 0x12], GROWTH_KIB_MAX);
        check_hurtful(400, &[("content-encoding", "gzip")], b"this is not gzip", GROWTH_KIB_MAX);
    }

    /// All of them counted would take several times of what queries may have.
    #[test]
    #[ignore = "suite limits"]
    fn a_query_about_very_many_values_takes_no_more_than_the_memory_of_queries() {
        const VALUES: usize = 200_000;
        const QUERY_KIB_MAX: u64 = 8 * 1024;
        let dir = tempfile::tempdir().unwrap();
        let mut plan = ProcessPlan::in_dir(dir.path()).without_sealing();
        plan.collector_yaml.push_str(&format!("  query: {{ memory: {}MiB, concurrency: 1 }}\n", QUERY_KIB_MAX / 1024));
        let process = OutriggerProcess::start_accepting(&plan, DEADLINE).unwrap();
        for first in (0..VALUES).step_by(50_000) {
            let response = send(&process, &[], &records_with_ids(first..first + 50_000));
            assert_eq!(response.status, 200, "{}", response.text());
        }
        assert_eq!(balanced(&process).stored, VALUES as u64);
        let ask = |query: &str| {
            let body = format!(r#"{{"q":"{query}","since":"1h","limit":10000}}"#);
            let mut connection = HttpConnection::connect(process.web, DEADLINE).unwrap();
            let headers = [("content-type", "application/json")];
            let response = connection.request("POST", "/api/v1/logs/query", &headers, body.as_bytes()).unwrap();
            response.json().unwrap()
        };
        // What the first query ever takes, such as pages of the program, is no query's own.
        assert_eq!(ask("| stats count()")["rows"][0][0], VALUES as u64);
        let before = begin_peak_at_rest(&process);
        for query in ["| stats count() by id", "| stats count(), max(id) by id | sort by id"] {
            let response = ask(query);
            assert_eq!(response["cut_short"], "memory", "{query}: a part is never given as the whole");
            // The first column is the id, where rows are groups.
            let rows = response["rows"].as_array().unwrap();
            let is_once = |row: &serde_json::Value| row.as_array().unwrap()[1] == 1;
            assert!(rows.iter().all(is_once), "{query}: each value is there once");
            assert!(rows.len() < VALUES, "{query}");
        }
        let distinct = ask("| stats count_distinct(id)");
        assert!(distinct["cut_short"].is_null() && distinct["approximate"] == true, "{distinct}");
        assert!(distinct["rows"][0][0].as_u64().unwrap().abs_diff(VALUES as u64) <= VALUES as u64 / 100, "{distinct}");
        let top = ask("| top 10 by id");
        assert!(top["cut_short"].is_null() && top["approximate"] == true, "{top}");
        assert_eq!(top["rows"][9][1], 1, "{top}");
        let peak = status_kib(&process, "VmHWM:");
        assert!(peak.saturating_sub(before) <= 2 * QUERY_KIB_MAX, "resident memory went from {before} to {peak} KiB");
        stopped_cleanly(process);
    }

    #[test]
    #[ignore = "suite limits"]
    fn a_deeply_nested_or_long_record_is_rejected_and_an_over_long_id_costs_only_itself() {
        let dir = tempfile::tempdir().unwrap();
        let process = OutriggerProcess::start_accepting(&ProcessPlan::in_dir(dir.path()), DEADLINE).unwrap();
        let before = begin_peak(&process);
        let hurtful = [
            nested_record(100),
            nested_record(1_000),
            nested_record(10_000),
            long_id_record(17),
            long_id_record(1 << 20),
            long_id_record(4 << 20),
        ];
        for (index, body) in hurtful.iter().enumerate() {
            let response = send(&process, &[], body);
            assert_eq!(response.status, 200, "body {index}: {}", response.text());
        }
        let peak = status_kib(&process, "VmHWM:");
        assert!(peak.saturating_sub(before) <= GROWTH_KIB_MAX, "resident memory went from {before} to {peak} KiB");
        let account = balanced(&process);
        assert_eq!((account.received, account.rejected, account.stored), (6, 5, 1));
        stopped_cleanly(process);
    }
}
